//! MESSAGE_START_PROCESS_INSTANCE_REQUEST and MESSAGE_START_CORRELATION_KEY_LOCK_RELEASE: instances
//! that a message of another partition starts. All commands come from other partitions.

use skep_protocol::{
    Command, Intent, Key, MessageStartCorrelationKeyLockReleaseIntent as ReleaseIntent,
    MessageStartProcessInstanceRequestIntent as RequestIntent, RecordValue, values,
};

use crate::behaviours::{correlations, message_queues, message_starts, start_requests};
use crate::processing::{Processing, Result};

/// Evaluates a command of either value type.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    match (command.intent, &command.value) {
        (
            Intent::MessageStartProcessInstanceRequest(intent),
            RecordValue::MessageStartProcessInstanceRequest(request),
        ) => {
            message_queues::end_delivery(p, command, |p, _| handshake(p, command, intent, request))
        }
        (
            Intent::MessageStartCorrelationKeyLockRelease(ReleaseIntent::Release),
            RecordValue::MessageStartCorrelationKeyLockRelease(release),
        ) => {
            p.event(command.key, ReleaseIntent::Released, release.clone());
            message_starts::released(p, release)
        }
        (intent, _) => unreachable!("{} is no command between partitions", intent.name()),
    }
}

fn handshake(
    p: &mut Processing,
    command: &Command,
    intent: RequestIntent,
    request: &values::MessageStartProcessInstanceRequest,
) -> Result<()> {
    let event = match intent {
        RequestIntent::Request => RequestIntent::Requested,
        RequestIntent::Start => RequestIntent::Started,
        RequestIntent::RejectUniqueness => RequestIntent::UniquenessRejected,
        RequestIntent::RejectNoSubscription => RequestIntent::NoSubscriptionRejected,
        event => unreachable!("{event:?} is an event"),
    };
    p.event(
        command.key,
        event,
        start_requests::without_variables(request),
    );
    let message = Key(request.message_key);
    match event {
        RequestIntent::Requested => message_starts::requested(p, request),
        RequestIntent::Started => {
            message_starts::started(p, request);
            correlations::accepted(p, message, Key(request.process_instance_key))
        }
        _ => {
            message_starts::refused(p, request)?;
            correlations::not_started(p, message, &request.bpmn_process_id)
        }
    }
}
