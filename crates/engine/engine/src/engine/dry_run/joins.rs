//! Lists the tokens that wait at joining gateways. They have no element instance, and some of their
//! changes have no record, so only the state knows them exactly.

use std::collections::{BTreeSet, VecDeque};

use skep_bpmn::model::{Element, ElementIndex, Process};
use skep_protocol::Key;
use skep_protocol::preview::{IncomingFlow, Preview, WaitingJoin};

use crate::behaviours::joins::is_join;
use crate::instances::{ElementInstance, element_type};
use crate::limits::{JOIN_BYTES_MAX, JOIN_SCOPES_MAX};
use crate::processing::{Processing, Result};
use crate::tables::{element_instances, taken_sequence_flows as taken};

/// The waiting joins of a process instance, outermost first; none if it has ended.
pub(super) fn waiting(p: &mut Processing, instance: Key) -> Result<Preview> {
    let mut preview = Preview::default();
    let Some(root) = p.instance(instance)?.filter(ElementInstance::is_process) else {
        return Ok(preview);
    };
    let with_joins = scopes_with_joins(&root.process);
    let has_nested_joins = with_joins.len() > 1;
    let (mut budget, mut bytes) = (JOIN_SCOPES_MAX, 0);
    let mut scopes = VecDeque::from([root.key]);
    while let Some(scope) = scopes.pop_front() {
        let scope = p.existing_instance(scope)?;
        if !with_joins.contains(&scope.element) {
            continue;
        }
        let gateways = taken::gateways(p.txn, scope.key)?;
        for gateway in gateways
            .iter()
            .filter_map(|id| scope.process.element_by_id(id))
        {
            if bytes > JOIN_BYTES_MAX {
                preview.is_truncated = true;
                return Ok(preview);
            }
            let join = describe(p, &scope, gateway)?;
            bytes += prost::Message::encoded_len(&join);
            preview.waiting_joins.push(join);
        }
        if has_nested_joins {
            let mut children = element_instances::children(p.txn, scope.key, Key(0), budget + 1)?;
            preview.is_truncated |= children.len() > budget;
            children.truncate(budget);
            budget -= children.len();
            scopes.extend(children);
        }
    }
    Ok(preview)
}

/// The process and sub-processes that contain a join, at any depth.
fn scopes_with_joins(process: &Process) -> BTreeSet<ElementIndex> {
    let joins = process.elements.iter().filter(|element| is_join(element));
    let scopes = joins.flat_map(|join| process.flow_scopes(join.index));
    scopes.map(|scope| scope.index).collect()
}

fn describe(p: &Processing, scope: &ElementInstance, gateway: &Element) -> Result<WaitingJoin> {
    let name = |element: &Element| element.name.as_deref().map(str::to_owned);
    let mut flows = Vec::new();
    for &flow in &gateway.incoming {
        let flow = scope.process.flow(flow);
        let source = scope.process.element(flow.source);
        flows.push(IncomingFlow {
            id: flow.id.to_string(),
            source_id: source.id.to_string(),
            source_name: name(source),
            tokens: taken::taken(p.txn, scope.key, &gateway.id, &flow.id)?,
        });
    }
    Ok(WaitingJoin {
        element_id: gateway.id.to_string(),
        element_name: name(gateway),
        element_type: element_type(gateway).into(),
        scope_key: scope.key.0,
        flows,
    })
}
