//! Process instances that have ended and come back as they were at a moment of the past.

use skep_protocol::values::ProcessInstanceCreation;
use skep_protocol::{Command, Key, ProcessInstanceCreationIntent, RecordValue};

use super::{Gateway, Terms};
use crate::failure::Failure;

/// The command that brings an instance back. `past` is what the engine has taken out of a backup.
pub fn restoration_of(key: i64, past: Vec<u8>) -> Command {
    let creation = ProcessInstanceCreation {
        version: -1,
        process_definition_key: -1,
        process_instance_key: -1,
        past,
        ..ProcessInstanceCreation::default()
    };
    // The partition of the ended instance knows whether it is back already.
    Command::new(Key(key), ProcessInstanceCreationIntent::Create, creation)
}

/// Brings an instance back, and returns what it has become.
pub async fn bring_back(
    gateway: &Gateway,
    command: Command,
    terms: Terms,
) -> Result<ProcessInstanceCreation, Failure> {
    let event = gateway.on_referred(command, terms).await?;
    match event.value {
        RecordValue::ProcessInstanceCreation(created) => Ok(created),
        _ => Err(Failure::unexpected_answer("CREATE", &event)),
    }
}
