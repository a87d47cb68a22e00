//! PROCESS_INSTANCE_CREATION with the content of an instance that has ended: brings it back.
//!
//! It is a creation, since whoever reads the records sees one, and since releases that cannot do it
//! refuse such a creation: it names no process.

use prost::Message;
use skep_protocol::{Command, Key, ProcessInstanceCreationIntent, Rejection, values};

use crate::behaviours::returns;
use crate::past::PastInstance;
use crate::processing::{Processing, Result};

/// Evaluates the creation of an instance from `past`.
pub(crate) fn process(p: &mut Processing, command: &Command, past: &[u8]) -> Result<()> {
    let Ok(past) = PastInstance::decode(past) else {
        let reason = "Expected the content of a process instance, but it cannot be read";
        p.reject(command, Rejection::invalid_argument(reason));
        return Ok(());
    };
    if let Some(claim) = &past.probe {
        let rejection = match returns::duplicates::of_claim(p, claim)? {
            Some(reason) => Rejection::already_exists(format!(
                "Expected to restore a process instance, but {reason}"
            )),
            None => Rejection::not_found("No active process instance conflicts with the claim"),
        };
        let forbidden = returns::require_creation(p, &claim.process_id).err();
        p.reject(command, forbidden.unwrap_or(rejection));
        return Ok(());
    }
    let definitions: Vec<Key> = past
        .definitions
        .iter()
        .map(|definition| Key(definition.process_definition_key))
        .collect();
    let instance = match returns::bring_back(p, past)? {
        Ok(instance) => instance,
        Err(refused) => {
            p.take_back(command, refused.rejection);
            for definition in definitions {
                p.definitions.forget(definition);
            }
            return Ok(());
        }
    };
    let created = values::ProcessInstanceCreation {
        bpmn_process_id: instance.process.id.to_string(),
        version: instance.process.version,
        process_definition_key: instance.process.key.0,
        process_instance_key: instance.key.0,
        tags: instance.tags(),
        business_id: instance.business_id(),
        ..Default::default()
    };
    let key = p.next_key()?;
    p.event(key, ProcessInstanceCreationIntent::Created, created.clone());
    p.respond(key, ProcessInstanceCreationIntent::Created, created);
    Ok(())
}
