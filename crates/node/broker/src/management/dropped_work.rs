//! Adds the work that an in-place restore would drop to its preview.

use std::time::Duration;

use skep_admin::{Dropped, ResolvedTarget, RestoreCheck, RestoreTarget, Selection};
use skep_data_dir::Places;
use skep_recovery::branches::kept_shared_until_ms;
use skep_recovery::diverged::archived_after;
use skep_rest::RestorationClient;
use tokio::time::timeout;

use crate::management::ManagedNode;

/// A restore is often needed because the cluster does not answer, so it must not depend on this.
const TIME_LIMIT: Duration = Duration::from_secs(5);

/// Counts it, or says in a note why that is not possible.
pub async fn add(node: &ManagedNode, target: &RestoreTarget, check: &mut RestoreCheck) {
    if let (ResolvedTarget::Undo { before }, Ok(store)) = (&check.back_to, node.store()) {
        let kept = Places::kept_in(&node.data, before);
        let shared = timeout(TIME_LIMIT, Box::pin(kept_shared_until_ms(&**store, &kept)));
        check.dropped_after_ms = shared.await.ok().flatten();
    }
    let counted = match target {
        RestoreTarget::Stored(selection) if node.membership.awaits_decision() => {
            in_archive(node, *selection).await
        }
        _ => in_index(node, check.dropped_after_ms).await,
    };
    match counted {
        Ok(dropped) => check.dropped = Some(dropped),
        Err(reason) => check.notes.push(format!(
            "The work after the restore point is dropped, but cannot be counted: {reason}"
        )),
    }
}

/// The index also has the work that has not reached the store, and needs no continuous backup.
async fn in_index(node: &ManagedNode, after_ms: Option<u64>) -> Result<Dropped, String> {
    let time_ms = after_ms.ok_or("the backup store does not show where the timelines branch")?;
    let client = RestorationClient::new(node.router.clone(), node.router.clone(), TIME_LIMIT, None);
    match timeout(TIME_LIMIT, client.work_after(time_ms)).await {
        Ok(counted) => counted.map_err(|(_, reason)| reason),
        Err(_) => Err("the search index does not answer in time".to_owned()),
    }
}

/// A cluster that has lost its data has an empty index.
async fn in_archive(node: &ManagedNode, selection: Selection) -> Result<Dropped, String> {
    let store = node.store().map_err(|error| error.to_string())?;
    let point = (selection.point.into(), selection.timeline);
    let counted = Box::pin(archived_after(store, point, 2 * TIME_LIMIT)).await;
    counted.map_err(|error| error.to_string())
}
