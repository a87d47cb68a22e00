//! Clusters that began without data in a store with backups of the cluster before. Mostly, a broker
//! was started again after it had lost its disk. Its state is the newest one, and not the one that
//! is missed.

use serde::{Deserialize, Serialize};
use skep_blob::{BlobError, BlobStore};

use crate::error::BackupError;
use crate::format::document;
use crate::format::document::Format;
use crate::inventory::status::{BackupState, list_backups};
use crate::journal::find::begun_ms;
use crate::journal::moment::{Moment, shown};
use crate::journal::timelines::TIMELINES;
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

const FORMAT: Format = Format {
    name: "skep-empty-timeline",
    version: 1,
};

#[derive(Serialize, Deserialize)]
struct Empty {
    /// When the cluster took the store over, in milliseconds since 1970.
    began_ms: u64,
}

fn path(timeline: &str) -> String {
    format!("{TIMELINES}/{timeline}.empty")
}

/// Notes that a cluster without data takes over a store that was another's.
pub async fn note_empty(
    store: &dyn BlobStore,
    timeline: &str,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<(), BlobError> {
    let bytes = document::encode(FORMAT, &Empty { began_ms: now_ms });
    let path = path(timeline);
    retry.run(|| store.put(&path, bytes.clone())).await
}

/// Refuses the newest moment if it is one of such a cluster, and there are still backups of the one
/// before: only the operator knows which of them is wanted.
pub async fn refuse_if_ambiguous(
    store: &dyn BlobStore,
    newest: &Moment,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<(), RestoreError> {
    let Some(timeline) = &newest.timeline else {
        return Ok(());
    };
    let read = match document::read::<Empty>(store, &path(timeline), FORMAT, retry).await {
        // It is of no use, and does not stand in the way.
        Err(BackupError::Damaged { .. }) => None,
        read => read?,
    };
    let Some((Empty { began_ms }, _)) = read else {
        return Ok(());
    };
    let backups = list_backups(store, 0, now_ms, retry).await?;
    let before = backups
        .iter()
        .filter(|status| status.state == BackupState::Completed && begun_ms(status) < began_ms);
    match before.max_by_key(|status| begun_ms(status)) {
        None => Ok(()),
        Some(last) => Err(RestoreError::TwoClusters {
            began: shown(began_ms),
            last: last.backup_id,
            newest: shown(newest.time_ms),
        }),
    }
}
