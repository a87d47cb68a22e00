//! Migrates tokens that wait at joining gateways.
//!
//! A gateway with waiting tokens has to be mapped, like an active element, and so do their
//! sequence flows.

use std::collections::BTreeSet;

use skep_bpmn::model::Element;
use skep_protocol::ProcessInstanceIntent;

use super::Migration;
use super::checks::Possible;
use crate::behaviours::{joins as behaviour, lifecycle};
use crate::instances::{ElementInstance, element_type};
use crate::processing::{Processing, Result};
use crate::tables::taken_sequence_flows::{self as taken, TakenFlow};

pub(super) const CONCURRENT: &str =
    "a concurrent command was executed on the process instance. Please retry the migration.";

/// Checks that all tokens in a scope wait at gateways, and can wait in the target.
pub(super) fn check(
    p: &Processing,
    migration: &Migration,
    scope: &ElementInstance,
) -> Result<Possible> {
    let waiting = taken::of(p.txn, scope.key)?;
    let tokens: u32 = waiting.iter().map(|flow| flow.taken).sum();
    if tokens != scope.tokens {
        return Ok(Err(CONCURRENT.to_owned()));
    }
    let gateways: BTreeSet<&str> = waiting.iter().map(|flow| &*flow.gateway).collect();
    let mut goals = BTreeSet::new();
    for gateway in gateways {
        let of_gateway = waiting.iter().filter(|flow| flow.gateway == gateway);
        let flows: Vec<&TakenFlow> = of_gateway.collect();
        if let Err(problem) = check_gateway(migration, scope, gateway, &flows, &mut goals) {
            return Ok(Err(problem));
        }
    }
    Ok(Ok(()))
}

/// Checks one gateway. `goals` are the sequence flows on which tokens will wait.
fn check_gateway<'a>(
    migration: &'a Migration,
    scope: &ElementInstance,
    id: &str,
    waiting: &[&'a TakenFlow],
    goals: &mut BTreeSet<&'a str>,
) -> Possible {
    let Some(gateway) = scope.process.element_by_id(id) else {
        return Err(CONCURRENT.to_owned());
    };
    if waiting.len() == gateway.incoming.len() {
        // It is about to be activated.
        return Err(CONCURRENT.to_owned());
    }
    let Some(target) = migration.target_of(gateway) else {
        return Err(format!(
            "no mapping instruction defined for joining gateway with id '{id}', at which tokens wait. \
             Such gateways cannot be migrated without a mapping."
        ));
    };
    let (was, is) = (element_type(gateway), element_type(target));
    if was != is {
        return Err(format!(
            "joining gateway with id '{id}' and type '{}' is mapped to an element with id '{}' and different type '{}'. \
             Elements must be mapped to elements of the same type.",
            was.name(),
            target.id,
            is.name()
        ));
    }
    if target.incoming.len() < gateway.incoming.len() {
        return Err(format!(
            "joining gateway with id '{id}' is mapped to gateway with id '{}', which has fewer incoming sequence flows. \
             It needs at least {}.",
            target.id,
            gateway.incoming.len()
        ));
    }
    let expected = gateway
        .flow_scope
        .and_then(|scope_of| migration.target_of(scope.process.element(scope_of)))
        .map(|scope| scope.index);
    if target.flow_scope != expected {
        return Err(format!(
            "the flow scope of joining gateway with id '{id}' is changed, which is not possible yet."
        ));
    }
    for flow in waiting {
        let Some(goal) = migration.mapped(&flow.flow) else {
            return Err(format!(
                "taken sequence flow '{}' to gateway with id '{id}' is not mapped. \
                 Provide a mapping instruction for the sequence flow.",
                flow.flow
            ));
        };
        if !leads_to(migration, goal, target) {
            return Err(format!(
                "taken sequence flow '{}' has no counterpart that leads to gateway with id '{}'. \
                 Map it to one that does.",
                flow.flow, target.id
            ));
        }
        if !goals.insert(goal) {
            return Err(format!(
                "several taken sequence flows are mapped to the sequence flow '{goal}'. \
                 Each must be mapped to a sequence flow of its own."
            ));
        }
    }
    Ok(())
}

fn leads_to(migration: &Migration, flow: &str, gateway: &Element) -> bool {
    let mut incoming = gateway.incoming.iter();
    incoming.any(|&index| *migration.target.flow(index).id == *flow)
}

/// Moves the waiting tokens of a scope. `instance` is the scope after the migration.
pub(super) fn migrate(
    p: &mut Processing,
    migration: &Migration,
    before: &ElementInstance,
    instance: &ElementInstance,
) -> Result<()> {
    if before.tokens == 0 {
        return Ok(());
    }
    let waiting = taken::of(p.txn, instance.key)?;
    taken::delete_scope(p.txn, instance.key)?;
    for flow in waiting {
        let gateway = before.process.element_by_id(&flow.gateway);
        let target = gateway.and_then(|gateway| migration.target_of(gateway));
        let target = target.expect("gateways with waiting tokens were checked to be mapped");
        let goal = migration.mapped(&flow.flow);
        let moved = TakenFlow {
            gateway: target.id.to_string(),
            flow: goal.expect("so were their flows").to_owned(),
            taken: flow.taken,
        };
        if let Some(left) = before.process.flow_by_id(&flow.flow) {
            let key = p.next_key()?;
            p.event(
                key,
                ProcessInstanceIntent::SequenceFlowDeleted,
                before.flow_value(left),
            );
        }
        if let Some(taken) = migration.target.flow_by_id(&moved.flow) {
            lifecycle::flow_taken(p, instance, taken)?;
        }
        taken::create(p.txn, instance.key, &moved);
    }
    // Other elements may lead to an inclusive gateway now.
    behaviour::look_again(p, instance.key)
}
