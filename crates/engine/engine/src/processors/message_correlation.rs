//! MESSAGE_CORRELATION: correlates a message, and answers with the instance that received it.
//! The message is not buffered.

use skep_protocol::access::Permission;
use skep_protocol::{Command, Key, MessageCorrelationIntent, MessageIntent, RecordValue, values};

use crate::behaviours::correlations;
use crate::behaviours::message_queues::{self, Turn};
use crate::json::Document;
use crate::processing::{Processing, Result};
use crate::tables::message_queues::{self as queues, Queued};
use crate::traces;

/// Evaluates a MESSAGE_CORRELATION command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::MessageCorrelation(value) = &command.value else {
        unreachable!("a MESSAGE_CORRELATION command carries a message correlation");
    };
    let message = values::Message {
        name: value.name.clone(),
        correlation_key: value.correlation_key.clone(),
        message_id: String::new(),
        time_to_live: -1,
        deadline: p.now(),
        variables: value.variables.clone(),
        business_id: value.business_id.clone(),
        is_queued: false,
        is_consumed: false,
        trace_parent: traces::kept(p, &value.trace_parent),
    };
    let invalid = Document::from_client(&message.variables).err();
    if let Some(rejection) = invalid.or_else(|| correlations::wrong_business_id(&message)) {
        p.reject(command, rejection);
        return Ok(());
    }
    match message_queues::admit(p, command, &message)? {
        Some(Turn::Now(receivers)) if receivers.count() == 0 => {
            p.reject(command, correlations::nobody_waits(&message));
            Ok(())
        }
        Some(turn) => correlate(p, message, turn),
        None => Ok(()),
    }
}

fn correlate(p: &mut Processing, message: values::Message, turn: Turn) -> Result<()> {
    let key = p.next_key()?;
    p.event(key, MessageIntent::Published, message.clone());
    let correlating = correlations::value(key, &message, Key::NONE);
    p.event(key, MessageCorrelationIntent::Correlating, correlating);
    let waiting = correlations::wait(p, key, message);
    if let Turn::Now(receivers) = turn {
        return correlations::deliver_awaited(p, key, waiting, receivers);
    }
    let queued = Queued {
        may_start: p.permitted_processes(Permission::CreateProcessInstance),
        may_update: p.permitted_processes(Permission::UpdateProcessInstance),
        ..message_queues::entry(p, key, waiting.message)
    };
    queues::push(p.txn, &p.tenant, &queued)
}
