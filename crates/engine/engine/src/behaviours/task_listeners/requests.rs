//! Clients that wait until the listeners of their change are done.

use std::sync::Arc;

use skep_protocol::values::AsyncRequest;
use skep_protocol::{
    AsyncRequestIntent, Command, Intent, Key, OperationReference, RecordValue, Rejection, RequestId,
};

use crate::processing::{Processing, Result};
use crate::tables::task_transitions::Asked;

/// Who waits for a change.
pub(super) enum Waiting {
    /// The client whose command is evaluated.
    Here,
    /// Nobody: the engine makes the change.
    Nobody,
    /// A client whose request is recorded, so that a later command can answer it.
    Parked(Asked),
}

impl Waiting {
    /// Writes an event that a client has caused.
    pub fn tell(
        &self,
        p: &mut Processing,
        key: Key,
        intent: impl Into<Intent>,
        value: impl Into<RecordValue>,
    ) {
        p.event(key, intent, value);
        if let (Waiting::Parked(asked), Some(record)) = (self, p.outcome.records.last_mut()) {
            record.actor = asked.actor().map(Arc::new);
            record.operation_reference = OperationReference(asked.request.operation_reference);
        }
    }

    /// Answers with an event.
    pub fn answer(
        self,
        p: &mut Processing,
        key: Key,
        intent: impl Into<Intent>,
        value: impl Into<RecordValue>,
    ) -> Result<()> {
        match self {
            Waiting::Here => p.respond(key, intent, value),
            Waiting::Nobody => {}
            Waiting::Parked(asked) => {
                let reference = OperationReference(asked.request.operation_reference);
                let event = Command::new(key, intent, value).referred_to_as(reference);
                respond(p, asked, Ok(event));
            }
        }
        Ok(())
    }
}

/// Notes who waits for the outcome of a command.
pub(super) fn receive(
    p: &mut Processing,
    scope: i64,
    command: &Command,
    request: RequestId,
) -> Result<Asked> {
    let key = p.next_key()?;
    let mut request = AsyncRequest::new(scope, command.intent, request);
    request.operation_reference = p.operation_reference.0;
    p.event(key, AsyncRequestIntent::Received, request.clone());
    let actor = p.actor.as_deref();
    Ok(Asked {
        key: key.0,
        request,
        tool: actor.and_then(|actor| actor.tool.clone()),
        actor_kind: actor.map_or(0, |actor| actor.kind as i32),
        actor_id: actor.map_or_else(String::new, |actor| actor.id.clone()),
    })
}

/// Tells a waiting client that its change is not made.
pub(super) fn refuse(p: &mut Processing, asked: Option<Asked>, rejection: Rejection) {
    if let Some(asked) = asked {
        respond(p, asked, Err(rejection));
    }
}

fn respond(p: &mut Processing, asked: Asked, result: skep_protocol::ResponseResult) {
    p.respond_to(asked.request.request(), result);
    p.event(Key(asked.key), AsyncRequestIntent::Processed, asked.request);
}
