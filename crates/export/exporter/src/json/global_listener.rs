//! Listeners of all user tasks.

use skep_protocol::ValueType;
use skep_protocol::values::{GlobalListener, GlobalListenerBatch};

use super::unrecorded;
use super::writer::Object;

pub(super) fn listener(object: &mut Object<'_>, value: &GlobalListener) {
    object
        .number("globalListenerKey", value.global_listener_key)
        .text("id", &value.id)
        .text("type", &value.job_type)
        .texts("eventTypes", &value.event_types)
        .number("retries", value.retries)
        .boolean("afterNonGlobal", value.after_non_global)
        .number("priority", value.priority)
        .text("source", value.source().name())
        .text("listenerType", "USER_TASK");
}

pub(super) fn batch(object: &mut Object<'_>, value: &GlobalListenerBatch) {
    object
        .number("globalListenerBatchKey", value.global_listener_batch_key)
        .objects("listeners", &value.task_listeners, |object, one| {
            listener(object, one);
            unrecorded::put(object, ValueType::GlobalListener);
        })
        .numbers("createdListenerKeys", value.created_keys.iter().copied())
        .numbers("updatedListenerKeys", value.updated_keys.iter().copied())
        .numbers("deletedListenerKeys", value.deleted_keys.iter().copied());
}
