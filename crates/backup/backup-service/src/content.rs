//! A replica's frozen state, as the source of backups and snapshots.

use std::sync::Arc;

use skep_backup::{Content, ContentError};
use skep_engine::tables::purge;
use skep_governor::give_way;
use skep_partition::BOOKKEEPING_PREFIXES;
use skep_state::{KeyRange, Snapshot};

/// A replica's state at one log entry.
pub struct SnapshotContent {
    pairs: Arc<dyn Snapshot>,
    with_bookkeeping: bool,
}

impl SnapshotContent {
    /// The complete state, for a replica that continues at the same log entry.
    pub fn whole(pairs: Arc<dyn Snapshot>) -> SnapshotContent {
        SnapshotContent {
            pairs,
            with_bookkeeping: true,
        }
    }

    /// The state without the replica's bookkeeping, which a backup has in its manifest.
    pub fn of_backup(pairs: Arc<dyn Snapshot>) -> SnapshotContent {
        SnapshotContent {
            pairs,
            with_bookkeeping: false,
        }
    }
}

/// Whether the key belongs to the replica's bookkeeping.
pub fn is_bookkeeping(key: &[u8]) -> bool {
    key.first()
        .is_some_and(|prefix| BOOKKEEPING_PREFIXES.contains(prefix))
}

impl Content for SnapshotContent {
    fn purged_at_ms(&self) -> Result<Option<u64>, ContentError> {
        purge::purged_at_ms(&*self.pairs).map_err(|error| ContentError {
            detail: error.to_string(),
        })
    }

    fn scan(
        &self,
        from: &[u8],
        visit: &mut dyn FnMut(&[u8], &[u8]) -> skep_backup::Visit,
    ) -> Result<(), ContentError> {
        let range = KeyRange { from, to: None };
        let scanned = self.pairs.scan(range, &mut |key, value| {
            if !self.with_bookkeeping && is_bookkeeping(key) {
                return skep_state::Visit::Next;
            }
            give_way();
            match visit(key, value) {
                skep_backup::Visit::Continue => skep_state::Visit::Next,
                skep_backup::Visit::Stop => skep_state::Visit::Stop,
            }
        });
        scanned.map_err(|error| ContentError {
            detail: error.to_string(),
        })
    }
}
