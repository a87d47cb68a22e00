//! What a broker chooses before it first serves new content: its token and its key floor.

use std::path::Path;
use std::time::Duration;

use skep_admin::{Ownership, Verdict};
use skep_backup::history::{Recorded, key_ceiling, next_key_floor};
use skep_backup::testkit::Bug;
use skep_backup::{BackupError, ChunkHash, RetryPolicy};
use skep_blob::{BlobStore, hidden_backups};
use skep_data_dir::{Activation, Incarnation, RestoreMarker};
use skep_protocol::TimelineName;
use skep_system::clock::process_nonce;
use tokio::time::timeout;
use tracing::warn;

/// How long a start waits for the store. A restore has read the same facts before.
pub(super) const STORE_TIMEOUT: Duration = Duration::from_secs(3);

/// The content of a data directory at a start.
#[derive(Clone, Copy, Debug)]
pub struct StartingData<'a> {
    /// The data directory, which the caller has locked.
    pub directory: &'a Path,
    /// The restore that the content comes from.
    pub marker: Option<&'a RestoreMarker>,
    /// Whether no broker has run on the content.
    pub is_first_run: bool,
}

/// An activation with a new token, and no floor.
pub(super) fn blank(marker: Option<&RestoreMarker>, is_first_run: bool) -> Activation {
    Activation {
        incarnation: marker.map_or(Incarnation([0; 16]), |marker| marker.incarnation),
        token: format!("{:016x}{:016x}", process_nonce(), process_nonce()),
        is_first_run,
        key_floor: 0,
        next_timeline: marker.map_or(0, |marker| marker.next_timeline).max(1),
        timelines: Default::default(),
        evidence: None,
        isolated_from: None,
        ownership: None,
    }
}

/// The activation of this content: the recorded one, or a new one.
pub async fn activate(
    data: StartingData<'_>,
    store: Option<&dyn BlobStore>,
    now_ms: u64,
) -> Activation {
    let mut activation = blank(data.marker, data.is_first_run);
    let mut ceiling = data.marker.map_or(0, |marker| marker.key_ceiling);
    let has_gone_back = match Activation::read(data.directory) {
        Ok(Some(before)) if before.incarnation == activation.incarnation && !data.is_first_run => {
            return before;
        }
        Ok(Some(before)) => {
            ceiling = ceiling.max(before.key_floor);
            activation.timelines = before.timelines;
            before.incarnation != activation.incarnation
        }
        Ok(None) => false,
        Err(error) => {
            warn!(%error, "the activation of the data directory is replaced");
            true
        }
    };
    // A store that cannot be read may know of an earlier cluster.
    let mut has_predecessor = store.is_some();
    if let Some(store) = store {
        let reading = async {
            let retry = RetryPolicy::never();
            let recorded = Recorded::read(store, now_ms, &retry).await?;
            let ceiling = key_ceiling(store, &recorded.backups, &retry).await?;
            let is_used =
                recorded.history.current().is_some() || hidden_backups(store).await?.is_some();
            Ok::<_, BackupError>((ceiling, recorded.history, is_used))
        };
        if let Ok(Ok((known, history, is_used))) = timeout(STORE_TIMEOUT, reading).await {
            ceiling = ceiling.max(known);
            has_predecessor = is_used;
            activation.next_timeline = history.all().len() as u32
                + u32::from(data.is_first_run || history.all().is_empty());
            let current = history
                .current()
                .and_then(|current| history.first_of(&current.log));
            if let Some(first) = current {
                activation
                    .timelines
                    .entry(first.log.clone())
                    .or_insert(first.number);
            }
        }
    }
    // Only the first cluster of a store counts from 1.
    if has_gone_back
        || data.is_first_run && (data.marker.is_some() || ceiling > 0 || has_predecessor)
    {
        activation.key_floor = next_key_floor(ceiling, process_nonce());
    }
    activation.ownership = store.filter(|_| data.is_first_run).map(|store| Ownership {
        store: store.location(),
        revision: 0,
        verdict: Verdict::New,
    });
    if Bug::KeysReused.is_planted() {
        activation.key_floor = 0;
    }
    save(&activation, data.directory);
    activation
}

/// The name of a timeline whose log has this key.
pub fn timeline_name(number: u32, key: &[u8]) -> TimelineName {
    let hash = ChunkHash::of(key);
    let bytes = hash.as_bytes().iter().take(8);
    let id = bytes.fold(0, |id, byte| id << 8 | u64::from(*byte));
    TimelineName { number, id }
}

/// A full disk must not prevent a start.
pub(super) fn save(activation: &Activation, directory: &Path) {
    if let Err(error) = activation.write(directory) {
        warn!(%error, "the activation of the data directory could not be recorded");
    }
}
