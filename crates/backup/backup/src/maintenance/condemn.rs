//! Marks damaged objects, so that no later backup uses them.
//!
//! The mark is the same as the collector's ([`crate::maintenance::collect`]): an upload that sees it does not
//! use the name, but stores the content again under the next generation. A mark can be written by
//! any process at any time, without the lease: it only makes uploads avoid a name and delays a
//! deletion.
//!
//! But a collector removes the mark of an object that a manifest refers to, and this is the case
//! for a damaged object. So a mark of damage has a different length, which is visible in a listing,
//! and it stays as long as the object exists and is referred to.

use std::collections::BTreeSet;

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::BlobStore;

use crate::error::BackupError;
use crate::format::layout::{ChunkName, MARKS};
use crate::inventory::fetch::DamageKind;
use crate::inventory::listing::{Listed, list_names};
use crate::limits::{DAMAGED_MARKS_MAX, MARKS_LISTED_MAX, MARKS_MAX};
use crate::maintenance::verify::Damage;
use crate::retry::RetryPolicy;

/// The content of a mark of damage. Its length distinguishes it from other marks.
const DAMAGED: &[u8] = b"damaged\n";

/// The content of the collector's marks. Listings show only lengths, so it differs in that.
pub(crate) const CONDEMNED: &[u8] = b"condemned\n";

const _: () = assert!(CONDEMNED.len() != DAMAGED.len());

/// Marks written in parallel.
const MARKS_AT_ONCE: usize = 16;

/// Whether the mark says that the object is damaged.
pub(crate) fn is_damaged(mark: &Listed) -> bool {
    mark.size == DAMAGED.len() as u64
}

/// Marks the damaged objects. Missing objects need no mark: every backup notices them and stores
/// them again.
///
/// Returns how many objects are marked now, and how many are not because there are too many marks.
pub async fn condemn_damaged(
    store: &dyn BlobStore,
    damages: &[Damage],
    retry: &RetryPolicy,
) -> Result<(u64, u64), BackupError> {
    let damaged = damages
        .iter()
        .filter(|damage| damage.kind != DamageKind::Missing);
    let names: BTreeSet<ChunkName> = damaged
        .filter_map(|damage| ChunkName::parse(&damage.path))
        .collect();
    if names.is_empty() {
        return Ok((0, 0));
    }
    let marks = list_names(store, MARKS, MARKS_LISTED_MAX, retry).await?;
    let is_condemned = |name: &ChunkName| marks.get(name).is_some_and(is_damaged);
    let (known, new): (Vec<_>, Vec<_>) = names.into_iter().partition(is_condemned);
    let room = (MARKS_MAX + DAMAGED_MARKS_MAX).saturating_sub(marks.len());
    let taken = &new[..new.len().min(room)];
    let puts: Vec<_> = taken.iter().map(|name| mark(store, *name, retry)).collect();
    stream::iter(puts)
        .buffer_unordered(MARKS_AT_ONCE)
        .try_collect::<()>()
        .await?;
    let condemned = known.len() + taken.len();
    Ok((condemned as u64, (new.len() - taken.len()) as u64))
}

async fn mark(
    store: &dyn BlobStore,
    name: ChunkName,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let path = name.mark_path();
    let bytes = Bytes::from_static(DAMAGED);
    Ok(retry.run(|| store.put(&path, bytes.clone())).await?)
}
