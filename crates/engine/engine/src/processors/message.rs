//! MESSAGE and MESSAGE_BATCH: publishes messages, and lets them expire.

use skep_protocol::{
    Command, Intent, Key, MessageBatchIntent, MessageIntent, RecordValue, Rejection, values,
};

use crate::behaviours::correlations;
use crate::behaviours::message_queues::{self, Turn};
use crate::json::Document;
use crate::processing::{Processing, Result};
use crate::tables::{message_queues as queues, messages};
use crate::traces;

/// Evaluates a MESSAGE or MESSAGE_BATCH command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    match (command.intent, &command.value) {
        (Intent::Message(MessageIntent::Publish), RecordValue::Message(message)) => {
            publish(p, command, message)
        }
        (Intent::Message(MessageIntent::Expire), RecordValue::Message(_)) => expire(p, command),
        (Intent::MessageBatch(MessageBatchIntent::Expire), RecordValue::MessageBatch(batch)) => {
            expire_batch(p, batch)
        }
        (intent, _) => unreachable!("{} is no command about a message", intent.name()),
    }
}

/// The rejection of a message whose id is taken.
pub(crate) fn duplicate(message: &values::Message) -> Rejection {
    Rejection::already_exists(format!(
        "Expected to publish a new message with id '{}', but a message with that id was already published",
        message.message_id
    ))
}

fn publish(p: &mut Processing, command: &Command, message: &values::Message) -> Result<()> {
    if messages::is_duplicate(p.txn, &p.tenant, message)? {
        p.reject(command, duplicate(message));
        return Ok(());
    }
    if message.is_consumed {
        return reserve_id(p, message);
    }
    if let Err(error) = Document::parse(&message.variables) {
        p.reject(
            command,
            Rejection::invalid_argument(format!(
                "Expected the variables to be a JSON object, but {error}"
            )),
        );
        return Ok(());
    }
    if let Some(rejection) = correlations::wrong_business_id(message) {
        p.reject(command, rejection);
        return Ok(());
    }
    let Some(turn) = message_queues::admit(p, command, message)? else {
        return Ok(());
    };
    let key = p.next_key()?;
    let deadline = p.now().saturating_add(message.time_to_live);
    let message = values::Message {
        deadline,
        trace_parent: traces::kept(p, &message.trace_parent),
        ..message.clone()
    };
    p.event(key, MessageIntent::Published, message.clone());
    let answer = values::Message {
        variables: String::new(),
        is_queued: matches!(turn, Turn::Later { is_stalled: false }),
        ..message.clone()
    };
    p.respond(key, MessageIntent::Published, answer);
    let is_buffered = message.time_to_live > 0;
    if is_buffered {
        messages::insert(p.txn, &p.tenant, key, &message);
    }
    let Turn::Now(receivers) = turn else {
        let queued = message_queues::entry(p, key, message);
        return queues::push(p.txn, &p.tenant, &queued);
    };
    correlations::deliver(p, key, &message, receivers)?;
    if !is_buffered {
        correlations::expired(p, key, &message);
    }
    Ok(())
}

fn reserve_id(p: &mut Processing, message: &values::Message) -> Result<()> {
    let key = p.next_key()?;
    let message = values::Message {
        deadline: p.now().saturating_add(message.time_to_live.max(0)),
        business_id: String::new(),
        variables: "{}".to_owned(),
        ..message.clone()
    };
    messages::insert(p.txn, &p.tenant, key, &message);
    p.event(key, MessageIntent::Published, message.clone());
    p.respond(key, MessageIntent::Published, message);
    Ok(())
}

fn expire(p: &mut Processing, command: &Command) -> Result<()> {
    if !expire_one(p, command.key)? {
        let reason = format!(
            "Expected to expire message with key '{}', but no such message was found",
            command.key
        );
        p.reject(command, Rejection::not_found(reason));
    }
    Ok(())
}

/// Messages that no longer exist were expired by an earlier command.
fn expire_batch(p: &mut Processing, batch: &values::MessageBatch) -> Result<()> {
    for key in &batch.message_keys {
        expire_one(p, Key(*key))?;
    }
    Ok(())
}

fn expire_one(p: &mut Processing, key: Key) -> Result<bool> {
    let Some(message) = messages::get(p.txn, key)? else {
        return Ok(false);
    };
    p.tenant = messages::tenant(p.txn, key, &message)?;
    messages::delete(p.txn, &p.tenant, key, &message)?;
    correlations::expired(p, key, &message);
    Ok(true)
}
