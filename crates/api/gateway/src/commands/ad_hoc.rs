//! Activation of elements in a running ad-hoc sub-process.

use skep_protocol::values::{ActivateElement, AdHocSubProcessInstruction};
use skep_protocol::{AdHocSubProcessInstructionIntent, Command, Key};

use super::{Gateway, Terms, check_name, variables_of};
use crate::failure::Failure;

/// Activates elements, given by their ids and variables. `cancels` terminates what has run before.
pub async fn activate(
    gateway: &Gateway,
    sub_process: i64,
    elements: Vec<(String, String)>,
    cancels: bool,
    terms: Terms,
) -> Result<(), Failure> {
    if elements.is_empty() {
        return Err(Failure::Invalid("No elements provided.".to_owned()));
    }
    let mut activate_elements = Vec::with_capacity(elements.len());
    for (element_id, variables) in elements {
        if element_id.is_empty() {
            return Err(Failure::Invalid("No elementId provided.".to_owned()));
        }
        check_name("elementId", &element_id)?;
        activate_elements.push(ActivateElement {
            element_id,
            variables: variables_of(variables)?,
        });
    }
    let instruction = AdHocSubProcessInstruction {
        ad_hoc_sub_process_instance_key: sub_process,
        activate_elements,
        cancel_remaining_instances: cancels,
        completion_condition_fulfilled: false,
    };
    let intent = AdHocSubProcessInstructionIntent::Activate;
    let command = Command::new(Key(sub_process), intent, instruction);
    gateway.on_referred(command, terms).await.map(drop)
}
