//! Adds the work that an in-place restore would drop to its preview.

use std::time::Duration;

use skep_admin::RestoreCheck;
use skep_rest::RestorationClient;
use tokio::time::timeout;

use crate::management::ManagedNode;

/// A restore is often needed because the cluster does not answer, so it must not depend on this.
const TIME_LIMIT: Duration = Duration::from_secs(5);

/// Counts it, or says in a note why that is not possible.
pub async fn add(node: &ManagedNode, check: &mut RestoreCheck) {
    let is_empty = node.membership.awaits_decision();
    let Some(time_ms) = check.dropped_after_ms.filter(|_| !is_empty) else {
        return;
    };
    let client = RestorationClient::new(node.router.clone(), node.router.clone(), TIME_LIMIT, None);
    let reason = match timeout(TIME_LIMIT, client.work_after(time_ms)).await {
        Ok(Ok(dropped)) => return check.dropped = Some(dropped),
        Ok(Err((_, reason))) => reason,
        Err(_) => "the search index does not answer in time".to_owned(),
    };
    let note =
        format!("The work after the restore point is dropped, but cannot be counted: {reason}");
    check.notes.push(note);
}
