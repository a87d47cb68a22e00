//! Listeners of all processes.

use super::entity;
use crate::Class::{Choice, Ordered, Plain, Text};
use crate::enums::GLOBAL_LISTENER_SOURCE;
use crate::field::Field;

entity! {
    /// Fields of a listener of all user tasks.
    GlobalTaskListenerColumn, GLOBAL_TASK_LISTENER = GlobalTaskListener "global-task-listeners" {
        Row = Field::key("row").hidden(),
        Id = Field::text("id").by(Text).sorted(),
        Type = Field::text("type").by(Text).sorted(),
        EventTypes = Field::texts("eventTypes"),
        Retries = Field::number("retries").by(Ordered),
        AfterNonGlobal = Field::flag("afterNonGlobal").by(Plain).sorted(),
        Priority = Field::number("priority").by(Ordered).sorted(),
        Source = Field::choice("source", GLOBAL_LISTENER_SOURCE).by(Choice).sorted(),
    }
}
