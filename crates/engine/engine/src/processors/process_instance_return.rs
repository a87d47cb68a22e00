//! PROCESS_INSTANCE_CREATION with the content of an instance that has ended: brings it back.
//!
//! It is a creation, since whoever reads the records sees one, and since releases that cannot do it
//! refuse such a creation: it names no process.

use prost::Message;
use skep_protocol::{Command, Key, ProcessInstanceCreationIntent, Rejection, values};

use crate::behaviours::returns;
use crate::instances::ElementInstance;
use crate::past::PastInstance;
use crate::processing::{Processing, Result};

/// Evaluates the creation of an instance from `past`.
pub(crate) fn process(p: &mut Processing, command: &Command, past: &[u8]) -> Result<()> {
    let Some(past) = PastInstance::decode(past)
        .ok()
        .filter(|it| it.rewind.is_none())
    else {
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
    let Some(instance) = bring_back(p, command, past)? else {
        return Ok(());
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

/// Brings an instance back, or rejects the command.
pub(super) fn bring_back(
    p: &mut Processing,
    command: &Command,
    past: PastInstance,
) -> Result<Option<ElementInstance>> {
    let definitions = past.definitions.iter();
    let definitions = Vec::from_iter(definitions.map(|it| Key(it.process_definition_key)));
    match returns::bring_back(p, past)? {
        Ok(instance) => Ok(Some(instance)),
        Err(refused) => {
            p.take_back(command, refused.rejection);
            for definition in definitions {
                p.definitions.forget(definition);
            }
            Ok(None)
        }
    }
}
