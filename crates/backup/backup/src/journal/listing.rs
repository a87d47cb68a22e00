//! Lists parts of a partition's archive.
//!
//! **Invariant**: the number of requests depends on the part that is asked for, not on what was
//! archived before or after it.

use futures::StreamExt;
use skep_blob::{BlobError, BlobErrorKind, BlobStore};
use skep_protocol::CutId;

use crate::journal::names::{JOURNAL, JournalName, SUSPECT, SegmentName};
use crate::limits::SEGMENTS_LISTED_MAX;
use crate::retry::RetryPolicy;
use crate::testkit::Bug;

/// Names in one page of a cloud store's listing.
const PAGE: usize = 1_000;
/// Names are ordered by their first entry, so a listing starts this many entries early.
const WINDOW: u64 = 768;
/// How much wider the next window is if one had no segment.
const GROWTH: u64 = 16;
/// Later than all cuts.
pub(crate) const NO_END: CutId = CutId(i64::MAX);

/// A part of a listing.
#[derive(Debug, Default)]
pub(crate) struct Listed {
    /// The segments, in order.
    pub(crate) names: Vec<SegmentName>,
    /// Those in which a reader has found damage. They may have been repaired since.
    pub(crate) suspects: Vec<SegmentName>,
}

/// Which segments to list.
#[derive(Clone, Copy)]
struct Bounds {
    /// The range of their first entries.
    first: (u64, u64),
    count: usize,
    /// The listing ends with the first segment that reaches this entry and has a cut after this one.
    until: (u64, CutId),
}

async fn scan(
    store: &dyn BlobStore,
    journal: &JournalName,
    bounds: Bounds,
) -> Result<Listed, BlobError> {
    let (directory, (from, mut end)) = (journal.directory(), bounds.first);
    let mut listing = store.list_after(&directory, &format!("{directory}/{from:020}"));
    let mut listed = Listed::default();
    while listed.names.len() < bounds.count
        && let Some(meta) = listing.next().await.transpose()?
    {
        if let Some(path) = meta.path.strip_suffix(SUSPECT) {
            // A mark directly follows its segment.
            listed.suspects.extend(
                listed
                    .names
                    .last()
                    .filter(|name| name.path(journal) == path),
            );
        } else if let Some(name) = SegmentName::parse(&meta.path, meta.size) {
            if name.first >= end {
                break;
            }
            if name.last >= bounds.until.0 && name.cut > bounds.until.1 {
                // Another leader may have stored the same entries.
                end = end.min(name.last.saturating_add(1));
            }
            listed.names.push(name);
        }
    }
    Ok(listed)
}

/// Up to a page of the last segments that begin before `end`. The search starts at `near`.
pub(crate) async fn list_before(
    store: &dyn BlobStore,
    journal: &JournalName,
    (near, mut end): (u64, u64),
    retry: &RetryPolicy,
) -> Result<Listed, BlobError> {
    let page = |first| {
        let bounds = Bounds {
            first,
            count: PAGE,
            until: (0, NO_END),
        };
        retry.run(move || scan(store, journal, bounds))
    };
    let mut width = WINDOW;
    let mut found = loop {
        let from = near.saturating_sub(width);
        let found = page((from, end)).await?;
        if !found.names.is_empty() || from == 0 {
            break found;
        }
        (end, width) = (from, width.saturating_mul(GROWTH));
    };
    // After a full page, a binary search finds the last one.
    while let Some(next) = found
        .names
        .get(PAGE - 1)
        .map(|last| last.first.saturating_add(1))
        .filter(|next| *next < end)
    {
        let middle = match end - next {
            ..=WINDOW => next,
            _ => next.midpoint(end).min(next.saturating_mul(2)),
        };
        let later = page((middle, end)).await?;
        match later.names.is_empty() {
            true => end = middle,
            false => found = later,
        }
    }
    Ok(found)
}

/// The segments that have an entry from this index on, up to the first cut after `until`.
pub(crate) async fn list_from(
    store: &dyn BlobStore,
    journal: &JournalName,
    (from, until): (u64, CutId),
    retry: &RetryPolicy,
) -> Result<Listed, BlobError> {
    list_some(store, journal, (from, until), SEGMENTS_LISTED_MAX, retry).await
}

/// The first of the segments that have an entry from this index on, for a reader that continues.
pub(crate) async fn list_next(
    store: &dyn BlobStore,
    journal: &JournalName,
    from: u64,
    retry: &RetryPolicy,
) -> Result<Vec<SegmentName>, BlobError> {
    Ok(list_some(store, journal, (from, NO_END), 4 * PAGE, retry)
        .await?
        .names)
}

/// Up to a page of the segments that begin at or after this index.
pub(crate) async fn list_page(
    store: &dyn BlobStore,
    journal: &JournalName,
    first: u64,
    retry: &RetryPolicy,
) -> Result<Vec<SegmentName>, BlobError> {
    let bounds = Bounds {
        first: (first, u64::MAX),
        count: PAGE,
        until: (0, NO_END),
    };
    Ok(retry.run(|| scan(store, journal, bounds)).await?.names)
}

async fn list_some(
    store: &dyn BlobStore,
    journal: &JournalName,
    (from, until): (u64, CutId),
    count: usize,
    retry: &RetryPolicy,
) -> Result<Listed, BlobError> {
    if Bug::ArchiveListed.is_planted() {
        store.list(JOURNAL).count().await;
    }
    let start = from.saturating_sub(WINDOW);
    let bounds = Bounds {
        first: (start, u64::MAX),
        count,
        until: (from, until),
    };
    let mut listed = retry.run(|| scan(store, journal, bounds)).await?;
    if listed.names.len() == SEGMENTS_LISTED_MAX {
        let detail = format!(
            "there are more than {SEGMENTS_LISTED_MAX} segments behind the backup; take a new one"
        );
        let (location, directory) = (store.location(), journal.directory());
        return Err(BlobError::new(
            BlobErrorKind::Other,
            &location,
            &directory,
            detail,
        ));
    }
    let has_entry = |name: &SegmentName| (name.first..=name.last).contains(&from);
    if start > 0 && !listed.names.iter().any(has_entry) {
        let earlier = list_before(store, journal, (start, start), retry).await?;
        listed.names.splice(..0, earlier.names);
        listed.suspects.extend(earlier.suspects);
    }
    listed.names.retain(|name| name.last >= from);
    listed.suspects.retain(|name| name.last >= from);
    Ok(listed)
}
