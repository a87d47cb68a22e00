//! Whether the work of an instance that is to be restored is already running.

use skep_protocol::Key;

use crate::past::{Claim, PastInstance};
use crate::processing::{Processing, Result};
use crate::tables::{business_ids, element_instances, message_start_events, returned};

/// Why an instance would be a duplicate, as far as this partition knows.
pub(super) fn of_instance(
    p: &Processing,
    past: &PastInstance,
    process_id: &str,
    is_running: bool,
) -> Result<Option<String>> {
    for called in past.process_instances().skip(1).filter(|_| !past.again) {
        if let Some(copy) = running_copy(p, called)? {
            return Ok(Some(format!(
                "its called instance '{called}' was restored separately and is running as process instance '{copy}'. Cancel that instance first"
            )));
        }
    }
    match is_running {
        true => Ok(None),
        false => of_claim(p, &past.claim(process_id)),
    }
}

/// Names the instance that holds the business id or the correlation key on this partition.
pub(crate) fn of_claim(p: &Processing, claim: &Claim) -> Result<Option<String>> {
    let Claim {
        process_id,
        business_id,
        correlation_key,
    } = claim;
    if p.config.has_unique_business_ids
        && !business_id.is_empty()
        && let Some(holder) = business_ids::holder(p.txn, &p.tenant, process_id, business_id)?
    {
        return Ok(Some(format!(
            "active process instance '{holder}' has its business id. Cancel that instance first"
        )));
    }
    let holder = message_start_events::holder(p.txn, &p.tenant, process_id, correlation_key)?;
    Ok(holder.map(|holder| format!(
        "active process instance '{holder}' was started by a message with the same correlation key. Cancel that instance first"
    )))
}

/// The active root instance that continues an ended one, after any number of restores.
fn running_copy(p: &Processing, key: Key) -> Result<Option<Key>> {
    for copy in returned::lineage(p.txn, key)?.into_iter().skip(1) {
        if let Some(found) = element_instances::get(p.txn, copy)? {
            return Ok((found.parent_process_instance_key <= 0).then_some(copy));
        }
    }
    Ok(None)
}
