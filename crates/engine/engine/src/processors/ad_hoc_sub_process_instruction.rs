//! AD_HOC_SUB_PROCESS_INSTRUCTION: a client activates elements of a running ad-hoc sub-process.

use skep_protocol::values::AdHocSubProcessInstruction;
use skep_protocol::{
    AdHocSubProcessInstructionIntent, Command, Intent, Key, RecordValue, Rejection,
};

use crate::behaviours::ad_hoc::{self, Activations};
use crate::behaviours::banned;
use crate::instances::ElementInstance;
use crate::processing::{Processing, Result};

/// Evaluates an AD_HOC_SUB_PROCESS_INSTRUCTION command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::AdHocSubProcessInstruction(value) = &command.value else {
        unreachable!("an AD_HOC_SUB_PROCESS_INSTRUCTION command carries an instruction");
    };
    let activate = AdHocSubProcessInstructionIntent::Activate;
    if command.intent != Intent::AdHocSubProcessInstruction(activate) {
        let reason = "Only the worker of an ad-hoc sub-process can say that it is complete";
        p.reject(command, Rejection::invalid_argument(reason));
        return Ok(());
    }
    let key = value.ad_hoc_sub_process_instance_key;
    let found = p.instance(Key(key))?;
    let Some(sub_process) = found.filter(|found| ad_hoc::model(found).is_some()) else {
        let reason = format!(
            "Expected to activate activities for ad-hoc sub-process but no ad-hoc sub-process instance found with key '{key}'."
        );
        p.reject(command, Rejection::not_found(reason));
        return Ok(());
    };
    if banned::refuses(p, command, sub_process.process_instance_key.0)? {
        return Ok(());
    }
    let activations = match check(&sub_process, value) {
        Ok(activations) => activations,
        Err(rejection) => {
            p.reject(command, rejection);
            return Ok(());
        }
    };
    ad_hoc::activate(p, &sub_process, value.clone(), activations)?;
    let intent = AdHocSubProcessInstructionIntent::Activated;
    p.respond(sub_process.key, intent, value.clone());
    Ok(())
}

fn check(
    sub_process: &ElementInstance,
    value: &AdHocSubProcessInstruction,
) -> std::result::Result<Activations, Rejection> {
    let key = sub_process.key;
    let lead =
        format!("Expected to activate activities for ad-hoc sub-process with key '{key}', but");
    if !sub_process.admits(sub_process.element) {
        return Err(Rejection::invalid_state(format!(
            "{lead} it is not active."
        )));
    }

    let model = ad_hoc::model(sub_process).expect("it was found to be an ad-hoc sub-process");
    ad_hoc::check(sub_process, model, &value.activate_elements)
}
