//! Finds restore points that a wrong clock has dated in the future.
//!
//! Cut ids never decrease, so after one leader's clock was ahead, all cuts are dated too late until
//! the true time has caught up. The time at which the store received a segment reveals that.

use std::time::UNIX_EPOCH;

use futures::StreamExt;
use skep_blob::{BlobError, BlobStore};
use skep_protocol::CutId;

use crate::journal::moment::Part;
use crate::journal::names::SegmentName;
use crate::limits::{CLOCK_JUMP_MS, SEGMENTS_LISTED_MAX};

/// Cloud stores round modification times down to seconds.
const ROUNDING_MS: i64 = 1_000;

/// The last cut that was archived before this time, although it is dated after it.
pub(crate) async fn misdated_cut(
    store: &dyn BlobStore,
    part: &Part,
    time_ms: i64,
) -> Result<Option<CutId>, BlobError> {
    let Some(beyond) = part.names.iter().position(|name| name.cut.0 > time_ms) else {
        return Ok(None);
    };
    let before = part.names[..beyond].iter();
    let before = before.rev().find(|name| name.cut != CutId::NONE);
    // Without an earlier segment, a wrong clock of the store would look the same.
    let Some(&SegmentName { first: from, .. }) = before else {
        return Ok(None);
    };
    let directory = part.journal.directory();
    let listing = store.list_after(&directory, &format!("{directory}/{from:020}"));
    let mut listing = listing.take(SEGMENTS_LISTED_MAX);
    // How far the store's own clock is behind.
    let (mut slow_ms, mut found) = (0, None);
    while let Some(meta) = listing.next().await.transpose()? {
        let name = SegmentName::parse(&meta.path, meta.size);
        let Some(cut) = name.map(|name| name.cut).filter(|cut| *cut != CutId::NONE) else {
            continue;
        };
        let stored = meta.modified.duration_since(UNIX_EPOCH).unwrap_or_default();
        let stored_ms = i64::try_from(stored.as_millis()).unwrap_or(i64::MAX);
        if stored_ms == 0 {
            // The store keeps no modification times.
            return Ok(None);
        }
        if cut.0 <= time_ms {
            slow_ms = cut.0.saturating_sub(stored_ms).max(0);
            continue;
        }
        let stored_ms = stored_ms.saturating_add(slow_ms);
        let is_misdated = cut.0.saturating_sub(stored_ms) > CLOCK_JUMP_MS as i64;
        if stored_ms > time_ms.saturating_sub(ROUNDING_MS) || found.is_none() && !is_misdated {
            break;
        }
        found = found.max(Some(cut));
    }
    Ok(found)
}
