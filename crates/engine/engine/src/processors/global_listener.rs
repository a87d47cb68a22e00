//! GLOBAL_LISTENER and GLOBAL_LISTENER_BATCH: listeners of all user tasks, from clients and from the
//! configuration.
//!
//! The first partition executes a command, and distributes it to the others. What arrives there is
//! never refused, so that all partitions have the same listeners.
//!
//! A configuration replaces the listeners of the one before, and those of clients with the same ids.

use skep_protocol::values::{GlobalListener, GlobalListenerBatch, GlobalListenerSource};
use skep_protocol::{
    Command, GlobalListenerBatchIntent, GlobalListenerIntent, Intent, Key, RecordValue, Rejection,
};

use skep_bpmn::model::TaskEvent;

use crate::behaviours::{distribution, global_listeners as behaviour};
use crate::limits::GLOBAL_LISTENERS_MAX;
use crate::processing::{Processing, Result};
use crate::tables::global_listeners;

/// Highest priority of a listener.
const PRIORITY_MAX: i32 = 100;

/// Evaluates a GLOBAL_LISTENER command: a client's, or a distributed one, which has a key.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::GlobalListener(value) = &command.value else {
        unreachable!("a GLOBAL_LISTENER command carries a listener");
    };
    let Intent::GlobalListener(intent) = command.intent else {
        unreachable!("a GLOBAL_LISTENER command has an intent of listeners");
    };
    let is_distributed = command.key.is_some();
    let before = global_listeners::get(p.txn, &value.id)?;
    if !is_distributed && let Err(rejection) = check(p, intent, value, before.as_ref())? {
        p.reject(command, rejection);
        return Ok(());
    }
    let key = match is_distributed {
        true => command.key,
        false => p.next_key()?,
    };
    let listener_key = before
        .as_ref()
        .map_or(key.0, |before| before.global_listener_key);
    let mut listener = GlobalListener {
        global_listener_key: listener_key,
        ..value.clone()
    };
    let event = match intent {
        GlobalListenerIntent::Delete => {
            listener = before.unwrap_or(listener);
            behaviour::delete(p, &value.id);
            GlobalListenerIntent::Deleted
        }
        GlobalListenerIntent::Update => {
            behaviour::set(p, &listener);
            GlobalListenerIntent::Updated
        }
        _ => {
            behaviour::set(p, &listener);
            GlobalListenerIntent::Created
        }
    };
    p.event(Key(listener.global_listener_key), event, listener.clone());
    p.respond(Key(listener.global_listener_key), event, listener.clone());
    if is_distributed {
        return distribution::acknowledge(p, command);
    }
    let others = distribution::others(p)?;
    distribution::distribute(p, &Command::new(key, intent, listener), &others)
}

/// Why a client's command cannot be executed.
fn check(
    p: &mut Processing,
    intent: GlobalListenerIntent,
    value: &GlobalListener,
    before: Option<&GlobalListener>,
) -> Result<std::result::Result<(), Rejection>> {
    let id = &value.id;
    let problem = match (intent, before) {
        _ if id.is_empty() => Some("Missing id of the global listener".to_owned()),
        (GlobalListenerIntent::Delete, _) => None,
        _ => problem(value),
    };
    if let Some(problem) = problem {
        return Ok(Err(Rejection::invalid_argument(problem)));
    }
    let rejection = match (intent, before) {
        (GlobalListenerIntent::Create, Some(_)) => Rejection::already_exists(format!(
            "Expected to create a global listener with id '{id}', but a listener with this id already exists"
        )),
        (GlobalListenerIntent::Create, None)
            if behaviour::known(p)?.len() >= GLOBAL_LISTENERS_MAX =>
        {
            Rejection::invalid_state(format!(
                "Expected to create a global listener with id '{id}', but there are {GLOBAL_LISTENERS_MAX} already"
            ))
        }
        (GlobalListenerIntent::Update | GlobalListenerIntent::Delete, None) => {
            Rejection::not_found(format!(
                "Expected to find a global listener with id '{id}', but no such listener was found"
            ))
        }
        _ => return Ok(Ok(())),
    };
    Ok(Err(rejection))
}

fn problem(value: &GlobalListener) -> Option<String> {
    let id = &value.id;
    if value.job_type.is_empty() {
        return Some(format!("Missing type of the global listener '{id}'"));
    }
    if value.event_types.is_empty() {
        return Some(format!("Missing event types of the global listener '{id}'"));
    }
    // The first versions of models had other names too; here they were never possible.
    let is_known = |name: &String| {
        name == behaviour::ALL || TaskEvent::named(name).is_some_and(|event| event.name() == name)
    };
    if let Some(unknown) = value.event_types.iter().find(|name| !is_known(name)) {
        return Some(format!(
            "Invalid event types of the global listener '{id}': '{unknown}' is not one of \
             [creating, assigning, updating, completing, canceling, all]"
        ));
    }
    if value.retries < 1 {
        return Some(format!(
            "Expected retries of the global listener '{id}' to be at least 1, but found '{}'",
            value.retries
        ));
    }
    (!(0..=PRIORITY_MAX).contains(&value.priority)).then(|| {
        format!(
            "Expected the priority of the global listener '{id}' to be in the range [0,{PRIORITY_MAX}], but found '{}'",
            value.priority
        )
    })
}

/// Evaluates a GLOBAL_LISTENER_BATCH command: the listeners of the configuration.
pub(crate) fn configure(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::GlobalListenerBatch(value) = &command.value else {
        unreachable!("a GLOBAL_LISTENER_BATCH command carries a configuration");
    };
    let is_distributed = command.key.is_some();
    let before = behaviour::known(p)?;
    let configured = before
        .iter()
        .filter(|listener| listener.source() == GlobalListenerSource::Configuration);
    if !is_distributed && global_listeners::are_configured(p.txn, &value.task_listeners)? {
        let intent = GlobalListenerBatchIntent::Configured;
        p.respond(Key::NONE, intent, value.clone());
        return Ok(());
    }
    let key = match is_distributed {
        true => command.key,
        false => p.next_key()?,
    };
    let mut batch = GlobalListenerBatch {
        global_listener_batch_key: key.0,
        ..value.clone()
    };
    let mut recorded = batch.clone();
    for listener in configured {
        let mut kept = batch.task_listeners.iter();
        if !kept.any(|kept| kept.id == listener.id) {
            behaviour::delete(p, &listener.id);
            let key = Key(listener.global_listener_key);
            recorded.deleted_keys.push(key.0);
            p.event(key, GlobalListenerIntent::Deleted, listener.clone());
        }
    }
    for listener in &mut batch.task_listeners {
        let known = before.iter().find(|known| known.id == listener.id);
        let (event, keys) = match known {
            Some(_) => (GlobalListenerIntent::Updated, &mut recorded.updated_keys),
            None => (GlobalListenerIntent::Created, &mut recorded.created_keys),
        };
        if !is_distributed {
            listener.global_listener_key = match known {
                Some(known) => known.global_listener_key,
                None => p.next_key()?.0,
            };
        }
        keys.push(listener.global_listener_key);
        behaviour::set(p, listener);
        p.event(Key(listener.global_listener_key), event, listener.clone());
    }
    recorded.task_listeners.clone_from(&batch.task_listeners);
    p.event(key, GlobalListenerBatchIntent::Configured, recorded);
    p.respond(key, GlobalListenerBatchIntent::Configured, batch.clone());
    if is_distributed {
        return distribution::acknowledge(p, command);
    }
    let intent = GlobalListenerBatchIntent::Configure;
    let others = distribution::others(p)?;
    distribution::distribute(p, &Command::new(key, intent, batch), &others)
}
