//! PROCESS_INSTANCE_BUSINESS_ID: gives a business id to a running process instance.

use skep_protocol::{Command, ProcessInstanceBusinessIdIntent, RecordValue};

use crate::behaviours::{banned, business_ids};
use crate::processing::{Processing, Result};

/// Evaluates a PROCESS_INSTANCE_BUSINESS_ID command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::ProcessInstanceBusinessId(value) = &command.value else {
        unreachable!("a PROCESS_INSTANCE_BUSINESS_ID command carries a business id");
    };
    if banned::refuses(p, command, command.key.0)? {
        return Ok(());
    }
    let lead = format!(
        "Expected to assign a business id to process instance with key '{}'",
        command.key
    );
    if let Some(rejection) = business_ids::refusal(p, command.key, &value.business_id, &lead)? {
        p.reject(command, rejection);
        return Ok(());
    }
    let assigned = business_ids::assign(p, command.key, &value.business_id)?;
    let intent = ProcessInstanceBusinessIdIntent::Assigned;
    p.respond(command.key, intent, assigned);
    Ok(())
}
