//! Commands of suspended process instances.

use super::{CommandDistribution, RecordValue};
use crate::{Intent, Key, PartitionId};

/// A command that waits until its process instance is resumed.
#[derive(Clone, PartialEq, prost::Message)]
pub struct BufferedCommand {
    /// The process instance.
    #[prost(int64, tag = "1")]
    pub process_instance_key: i64,
    /// Key of the command.
    #[prost(sint64, tag = "2")]
    pub command_key: i64,
    /// Its intent and value, written like those of a distributed command. Missing in the command to
    /// go on with the next ones.
    #[prost(message, optional, tag = "3")]
    pub command: Option<CommandDistribution>,
}

impl BufferedCommand {
    /// The record about a command that waits for its process instance.
    #[must_use]
    pub fn new(
        process_instance: Key,
        key: Key,
        intent: Intent,
        value: &RecordValue,
    ) -> BufferedCommand {
        let written = CommandDistribution::new(PartitionId(0), intent).with_value(value);
        BufferedCommand {
            process_instance_key: process_instance.0,
            command_key: key.0,
            command: Some(written),
        }
    }
}
