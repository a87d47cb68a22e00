//! Liveness: once all faults have ended and clients do their work, everything completes; only
//! definitions and bookkeeping remain.

use std::collections::BTreeMap;

use skep_engine::tables::{incidents, prefix};
use skep_protocol::Key;
use skep_state::{KeyRange, KeyReader, Read, StateError, Visit};

use crate::violation::{Check, Violation};

/// Tables that are empty when no work is left.
const TRANSIENT: &[(u8, &str)] = &[
    (prefix::ELEMENT_INSTANCES, "element instances"),
    (prefix::ELEMENT_INSTANCE_CHILDREN, "children"),
    (prefix::TAKEN_SEQUENCE_FLOWS, "tokens at joins"),
    (prefix::VARIABLES, "variables"),
    (prefix::JOBS, "jobs"),
    (prefix::ACTIVATABLE_JOBS, "activatable jobs"),
    (prefix::RANKED_JOBS, "activatable jobs with priorities"),
    (prefix::PROCESS_JOBS, "activatable jobs by process"),
    (prefix::BUSINESS_IDS, "business ids"),
    (prefix::INBOXES, "restored messages"),
    (prefix::TURNS, "turns of restored messages"),
    (prefix::AGENTS, "agent instances"),
    (prefix::AGENT_REPORTS, "reports of agents"),
    (prefix::JOB_DEADLINES, "deadlines of jobs"),
    (prefix::JOB_BACK_OFFS, "back-offs of jobs"),
    (prefix::INCIDENTS, "incidents"),
    (prefix::INCIDENT_BY_OWNER, "incidents by owner"),
    (prefix::TIMERS, "timers"),
    (prefix::TIMER_DUE_DATES, "due dates of timers"),
    (
        prefix::CONDITIONAL_SUBSCRIPTIONS,
        "conditional subscriptions",
    ),
    (prefix::CONDITIONS_BY_VARIABLE, "conditions by variable"),
    (prefix::EVENT_TRIGGERS, "event triggers"),
    (prefix::BANNED_INSTANCES, "banned instances"),
    (prefix::AWAITED_RESULTS, "awaited results"),
    (prefix::CONTINUATIONS, "continuations"),
    (prefix::AWAITED_CORRELATIONS, "awaited correlations"),
    (prefix::MESSAGES, "messages"),
    (prefix::MESSAGE_DELIVERIES, "messages in flight"),
    (prefix::MESSAGE_QUEUES, "queues of messages"),
    (prefix::QUEUED_MESSAGES, "queued messages"),
    (prefix::MESSAGE_DEADLINES, "deadlines of messages"),
    (prefix::CORRELATED_MESSAGES, "correlated messages"),
    (prefix::MESSAGE_SUBSCRIPTIONS, "message subscriptions"),
    (
        prefix::WAITING_MESSAGE_SUBSCRIPTIONS,
        "waiting message subscriptions",
    ),
    (
        prefix::PROCESS_MESSAGE_SUBSCRIPTIONS,
        "process message subscriptions",
    ),
    (
        prefix::MESSAGE_STARTED_INSTANCES,
        "instances started by message",
    ),
    (prefix::PENDING_DISTRIBUTIONS, "pending distributions"),
    (prefix::OUTBOX, "commands not acknowledged"),
    (prefix::DRAINING_PROCESSES, "processes that drain"),
    (prefix::BATCH_OPERATION_PARTS, "parts of batch operations"),
    (prefix::BATCH_OPERATION_ITEMS, "items of batch operations"),
    (prefix::BATCH_OPERATION_TOTALS, "totals of batch operations"),
    (prefix::SUSPENDED_INSTANCES, "suspended instances"),
    (
        prefix::WAITING_FOR_RESUMPTION,
        "what waits for a resumption",
    ),
    (prefix::TASK_TRANSITIONS, "pending changes of user tasks"),
];

/// Number of entries in these tables; empty when no work is left.
pub fn left(state: &dyn Read) -> Check<BTreeMap<&'static str, usize>> {
    let mut left = BTreeMap::new();
    for &(table, name) in TRANSIENT {
        let (from, to) = ([table], [table + 1]);
        let range = KeyRange {
            from: &from,
            to: Some(&to),
        };
        let mut count = 0;
        state
            .scan(range, &mut |_, _| {
                count += 1;
                Visit::Next
            })
            .map_err(|error| Violation::new("state", error.to_string()))?;
        if count > 0 {
            left.insert(name, count);
        }
    }
    Ok(left)
}

/// The first incident in a state, to explain why something does not complete.
pub fn an_incident(state: &dyn Read) -> Check<Option<String>> {
    let failed = |error: StateError| Violation::new("state", error.to_string());
    let (from, to) = ([prefix::INCIDENTS], [prefix::INCIDENTS + 1]);
    let range = KeyRange {
        from: &from,
        to: Some(&to),
    };
    let mut first = None;
    state
        .scan(range, &mut |key, _| {
            first = Some(Key(KeyReader::new(key).i64()));
            Visit::Stop
        })
        .map_err(failed)?;
    let Some(key) = first else {
        return Ok(None);
    };
    let incident = incidents::get(state, key).map_err(failed)?;
    Ok(incident.map(|incident| format!("incident {key}: {incident:?}")))
}
