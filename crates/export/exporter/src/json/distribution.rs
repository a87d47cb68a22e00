//! Commands distributed to other partitions, and those that wait for their process instance.

use skep_protocol::Key;
use skep_protocol::values::{BufferedCommand, CommandDistribution};

use super::put_value;
use super::writer::Object;

pub(super) fn distribution(object: &mut Object<'_>, value: &CommandDistribution, key: Key) {
    object.number("partitionId", value.partition_id);
    command(object, value, key);
}

pub(super) fn buffered(object: &mut Object<'_>, value: &BufferedCommand) {
    object
        .number("processInstanceKey", value.process_instance_key)
        .optional("commandKey", value.command_key)
        .tenant();
    let written = value.command.clone().unwrap_or_default();
    command(object, &written, Key(value.command_key));
}

/// Writes a command with its type.
fn command(object: &mut Object<'_>, value: &CommandDistribution, key: Key) {
    // An unknown intent was written by a later release.
    let intent = value.command_intent().ok();
    let value_type = intent.map_or("SBE_UNKNOWN", |intent| intent.value_type().name());
    object
        .text("valueType", value_type)
        .text("intent", intent.map_or("UNKNOWN", |intent| intent.name()));
    match value.command_value() {
        Ok(Some(command)) => {
            object.object("commandValue", |object| put_value(object, &command, key));
        }
        Ok(None) | Err(_) => {
            object.document("commandValue", "null");
        }
    }
}
