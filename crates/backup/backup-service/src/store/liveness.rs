//! Evidence about a store's writers that needs no answer from them.

use std::fs;
use std::io::ErrorKind;
use std::time::Duration;

use futures::future::try_join;
use skep_admin::{Writer, WriterProcess};
use skep_backup::history::{Recorded, archive_tip};
use skep_backup::{BackupError, PartitionId, RetryPolicy};
use skep_blob::BlobStore;
use skep_protocol::{FeatureLevel, Index};
use skep_standby::sites::Heartbeat;

/// Longer than the default interval between the heartbeats of an idle cluster.
pub(super) const ACTIVITY_WAIT: Duration = Duration::from_secs(12);
/// An owner that has been silent for this long is not awaited. It allows for clock skew.
const ACTIVITY_AGE_MS_MAX: u64 = 60_000;

/// This process, if `/proc` shows all processes of its namespace.
pub(super) fn own_process() -> Option<WriterProcess> {
    let id = std::process::id();
    let is_complete = fs::read_link("/proc/self").ok()?.to_str()? == id.to_string()
        && fs::metadata("/proc/1/stat").is_ok();
    let boot = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    let ids = fs::read_link("/proc/self/ns/pid").ok()?;
    let namespace = format!("{} {}", boot.trim(), ids.display());
    is_complete.then_some(WriterProcess { namespace, id })
}

/// Whether a writer ran beside this process, and has ended. Host names, paths and inodes prove
/// nothing: a cloned volume in another pod has the same ones.
pub(super) fn has_ended(writer: &Writer, own: &Writer) -> bool {
    let both = writer.process.as_ref().zip(own.process.as_ref());
    both.is_some_and(|(theirs, ours)| {
        let found = fs::metadata(format!("/proc/{}", theirs.id));
        theirs.namespace == ours.namespace && found.is_err_and(|e| e.kind() == ErrorKind::NotFound)
    })
}

/// The time of a log's last heartbeat or archived entry; 0 if it has none.
pub(super) async fn last_activity(store: &dyn BlobStore, log: &str) -> Result<u64, BackupError> {
    let (heartbeat, tip) =
        try_join(Heartbeat::read(store), archive_tip(store, log, 1, Index(0))).await?;
    let heartbeat = heartbeat.filter(|one| one.log == log);
    let archived = tip.and_then(|tip| u64::try_from(tip.time?).ok());
    Ok(archived.max(heartbeat.map(|one| one.time_ms)).unwrap_or(0))
}

/// The same if it is recent, later than `after_ms`, and possibly that of a release without sessions.
pub(super) async fn sessionless_activity(
    store: &dyn BlobStore,
    log: &str,
    after_ms: u64,
    now_ms: u64,
) -> Result<Option<u64>, BackupError> {
    let last = last_activity(store, log).await?;
    if last <= after_ms || now_ms.saturating_sub(last) > ACTIVITY_AGE_MS_MAX {
        return Ok(None);
    }
    let recorded = Recorded::read(store, now_ms, &RetryPolicy::never()).await?;
    let manifest = recorded.newest_manifest(store, log, PartitionId(1)).await?;
    let level = manifest.map_or(0, |manifest| manifest.identity.state_version);
    Ok((level < FeatureLevel::V4.0).then_some(last))
}
