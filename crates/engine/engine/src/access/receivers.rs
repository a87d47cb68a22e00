//! Correlations and broadcasts need a permission on each process that they reach:
//! `CREATE_PROCESS_INSTANCE` for a start event, `UPDATE_PROCESS_INSTANCE` for a waiting instance.
//!
//! A caller who has neither on any process is refused without a lookup.

use skep_protocol::access::{Forbidden, IdSet, Permission, ResourceType, Rights};
use skep_protocol::{Key, names, values};

use crate::behaviours::correlations;
use crate::limits::SIGNAL_CHECKS_MAX;
use crate::processing::{Processing, Result};
use crate::tables::signal_subscriptions;

type Checked = std::result::Result<(), Forbidden>;

const PROCESS: ResourceType = ResourceType::ProcessDefinition;
const START: Permission = Permission::CreateProcessInstance;
const CATCH: Permission = Permission::UpdateProcessInstance;

pub(super) fn require_any_start(rights: &Rights) -> Checked {
    match rights.ids(PROCESS, START).is_empty() {
        true => rights.require(PROCESS, START, IdSet::WILDCARD),
        false => Ok(()),
    }
}

/// The result, if it is the same for all receivers.
fn without_lookup(rights: &Rights) -> Option<Checked> {
    match (rights.ids(PROCESS, START), rights.ids(PROCESS, CATCH)) {
        (IdSet::All, IdSet::All) => Some(Ok(())),
        (start, catch) if start.is_empty() && catch.is_empty() => {
            Some(rights.require(PROCESS, CATCH, IdSet::WILDCARD))
        }
        _ => None,
    }
}

pub(super) fn of_message(
    p: &Processing,
    rights: &Rights,
    value: &values::MessageCorrelation,
) -> Result<Checked> {
    if let Some(checked) = without_lookup(rights) {
        return Ok(checked);
    }
    let message = values::Message {
        name: value.name.clone(),
        correlation_key: value.correlation_key.clone(),
        business_id: value.business_id.clone(),
        ..values::Message::default()
    };
    let receivers = correlations::receivers(p, &message)?;
    for (_, waiting) in &receivers.subscriptions {
        if let Err(forbidden) = rights.require(PROCESS, CATCH, &waiting.bpmn_process_id) {
            return Ok(Err(forbidden));
        }
    }
    let mut starts = receivers.starts.iter();
    Ok(starts.try_for_each(|(_, start)| rights.require(PROCESS, START, &start.bpmn_process_id)))
}

/// Checks the receivers on this partition. The signal carries the permissions to the others.
pub(super) fn of_signal(p: &Processing, rights: &Rights, name: &str) -> Result<Checked> {
    if let Some(checked) = without_lookup(rights) {
        return Ok(checked);
    }
    if names::check("signal name", name).is_err() {
        // The processor rejects it.
        return Ok(Ok(()));
    }
    let found = signal_subscriptions::to(p.txn, &p.tenant, name, Key(0), SIGNAL_CHECKS_MAX)?;
    Ok(found.iter().try_for_each(|(_, subscription)| {
        let is_start = signal_subscriptions::is_of_start_event(subscription);
        let permission = if is_start { START } else { CATCH };
        rights.require(PROCESS, permission, &subscription.bpmn_process_id)
    }))
}
