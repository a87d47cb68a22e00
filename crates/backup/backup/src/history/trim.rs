//! Deletes the segments of the log archive that no restore point needs any longer.
//!
//! Log indexes decide what is needed (`protection`). In addition, a segment must have been stored some
//! time before the oldest needed backup, so that restores in progress keep theirs. One that takes
//! longer fails. The last segment of a needed log stays, because the next leader continues there.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use futures::StreamExt;
use skep_blob::{BlobError, BlobErrorKind, BlobMeta, BlobStore};
use skep_protocol::CutId;

use crate::error::BackupError;
use crate::history::holds::held_since;
use crate::history::protection::needed_archive;
use crate::history::record::Recorded;
use crate::ids::PartitionId;
use crate::inventory::status::read_backup;
use crate::journal::names::{JOURNAL, JournalName, SUSPECT, SegmentName};
use crate::limits::{DELETED_AT_ONCE, SEGMENTS_TRIMMED_MAX};
use crate::retry::RetryPolicy;

/// That time is the retention window, up to this limit.
const MARGIN_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// What was deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TrimReport {
    /// Number of segments.
    pub segments: u64,
    /// Their length.
    pub bytes: u64,
}

/// A part of a log that must stay.
struct Needed {
    log: String,
    /// The first index, by partition; 0 for the others.
    from: BTreeMap<PartitionId, u64>,
    until: Option<CutId>,
}

/// Deletes segments. Restore points since `since_ms` stay; 0 keeps all after the oldest backup. A
/// call deletes a limited number, and the next one continues.
pub async fn trim(
    store: &dyn BlobStore,
    since_ms: u64,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<TrimReport, BackupError> {
    trim_stored_from(store, 0, since_ms, now_ms, retry).await
}

/// The same, but segments that were stored before `from_ms` stay too.
pub async fn trim_stored_from(
    store: &dyn BlobStore,
    from_ms: u64,
    since_ms: u64,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<TrimReport, BackupError> {
    let mut report = TrimReport::default();
    if !store.deletes() {
        return Ok(report);
    }
    let recorded = Recorded::read(store, now_ms, retry).await?;
    let Some((spans, oldest)) = needed_archive(&recorded, since_ms) else {
        return Ok(report);
    };
    let margin = Duration::from_millis(now_ms.saturating_sub(since_ms)).min(MARGIN_MAX);
    let before = UNIX_EPOCH + Duration::from_millis(oldest.begun_ms).saturating_sub(margin);
    let held = held_since(store, now_ms, retry).await?;
    let before = held.map_or(before, |ms| {
        before.min(UNIX_EPOCH + Duration::from_millis(ms))
    });
    let stored = UNIX_EPOCH + Duration::from_millis(from_ms)..before;
    let mut needed = Vec::new();
    for span in spans {
        let manifests = match span.after {
            Some(base) => match read_backup(store, base, retry).await {
                Err(BackupError::Damaged { .. } | BackupError::NotFound { .. }) => Vec::new(),
                read => read?.1,
            },
            None => Vec::new(),
        };
        let from = manifests
            .iter()
            .filter_map(|one| Some((one.identity.partition, one.log.as_ref()?.index)));
        needed.push(Needed {
            log: span.log,
            from: from.collect(),
            until: span.until,
        });
    }
    let mut after = format!("{JOURNAL}/0");
    loop {
        let next =
            retry.run(|| async { store.list_after(JOURNAL, &after).next().await.transpose() });
        let Some(first) = next.await? else {
            return Ok(report);
        };
        let directory = first.path.rsplit_once('/').unwrap_or_default().0;
        let Some(journal) = JournalName::of_directory(directory) else {
            after = first.path;
            continue;
        };
        // Names of segments begin with a digit.
        after = format!("{directory}/z").max(first.path.clone());
        let expired = retry.run(|| list_expired(store, &journal, &needed, &stored));
        for some in expired.await?.chunks(DELETED_AT_ONCE) {
            let paths: Vec<_> = some.iter().map(|meta| meta.path.clone()).collect();
            match retry.run(|| store.delete(&paths)).await {
                // An object lock still protects them.
                Err(error) if error.kind() == BlobErrorKind::Locked => break,
                deleted => deleted?,
            }
            report.segments += some.len() as u64;
            report.bytes += some.iter().map(|meta| meta.size).sum::<u64>();
        }
    }
}

/// Lists a directory only up to the first segment from which on everything stays.
async fn list_expired(
    store: &dyn BlobStore,
    journal: &JournalName,
    needed: &[Needed],
    stored: &Range<SystemTime>,
) -> Result<Vec<BlobMeta>, BlobError> {
    let directory = journal.directory();
    let mut listing = store.list_after(&directory, &format!("{directory}/0"));
    let (mut expired, mut passed) = (Vec::new(), CutId::NONE);
    // A segment with its mark, until it is known not to be the last one.
    let mut previous: Vec<BlobMeta> = Vec::new();
    while let Some(meta) = listing.next().await.transpose()? {
        let Some(name) = SegmentName::parse(&meta.path, meta.size) else {
            if meta.path.ends_with(SUSPECT) && !previous.is_empty() {
                previous.push(meta);
            }
            continue;
        };
        expired.append(&mut previous);
        let begun = needed.iter().filter(|one| {
            one.log == journal.timeline
                && one
                    .from
                    .get(&journal.partition)
                    .is_none_or(|from| name.last >= *from)
        });
        let ends: Vec<Option<CutId>> = begun.map(|one| one.until).collect();
        if ends.contains(&None)
            || meta.modified >= stored.end
            || expired.len() >= SEGMENTS_TRIMMED_MAX
        {
            break;
        }
        if meta.modified >= stored.start && ends.iter().flatten().all(|until| passed >= *until) {
            previous.push(meta);
        }
        passed = passed.max(name.cut);
    }
    // A log that nothing needs is removed completely, unless later ones are counted from it.
    if !previous.is_empty()
        && needed.iter().all(|one| one.log != journal.timeline)
        && !journal.next().exists(store).await?
    {
        expired.append(&mut previous);
    }
    Ok(expired)
}
