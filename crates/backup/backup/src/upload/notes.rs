//! Records which keys were written since which backup. A partition updates this with every flush.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::ids::BackupId;
use crate::upload::base::BaseBackup;
use crate::upload::dirty::DirtyChunks;
use crate::upload::index::ChunkIndex;

/// Keys written to one partition's store since its last backup, and since the checkpoints that are
/// being uploaded.
///
/// **Invariant**: every key written after a backup's checkpoint is dirty in the set that refers to
/// this backup. If the written keys are not known, all keys are dirty.
#[derive(Debug)]
pub struct WriteNotes {
    bytes_max: usize,
    /// The position of the content after the last write.
    written_at: Vec<u8>,
    /// The last completed backup, and the keys written since its checkpoint.
    base: Option<(BackupId, DirtyChunks)>,
    /// The checkpoints being uploaded, and the keys written since each, relative to the base's
    /// index (or to an empty one without a base).
    since: BTreeMap<BackupId, DirtyChunks>,
}

impl WriteNotes {
    /// Without any recorded keys. Each set takes up to `bytes_max` bytes for its keys; there is one
    /// set for each running backup, and one more.
    pub const fn new(bytes_max: usize) -> WriteNotes {
        WriteNotes {
            bytes_max,
            written_at: Vec::new(),
            base: None,
            since: BTreeMap::new(),
        }
    }

    /// Records that `keys`, in ascending order, are written and bring the content to position `at`.
    pub fn written<'a>(&mut self, at: &[u8], keys: impl Iterator<Item = &'a [u8]> + Clone) {
        at.clone_into(&mut self.written_at);
        let base = self.base.iter_mut().map(|(_, dirty)| dirty);
        for dirty in base.chain(self.since.values_mut()) {
            dirty.mark_sorted(keys.clone());
        }
    }

    /// Begins the upload of the content at position `at`. Returns the backup that it may build on.
    pub fn begin(&mut self, backup: BackupId, at: &[u8]) -> Option<BaseBackup> {
        skep_protocol::marks::hit_if("upload-after-later-backup", || {
            self.base.as_ref().is_some_and(|(base, _)| *base > backup)
        });
        // Keys written between this backup and a later one are not recorded.
        let base = self.base.as_ref().filter(|(base, _)| *base < backup);
        let base = base.map(|(backup_id, dirty)| BaseBackup {
            backup_id: *backup_id,
            dirty: Arc::new(dirty.clone()),
        });
        if self.since.contains_key(&backup) {
            return base;
        }
        // Without a base all keys are recorded under an index without chunks.
        let index = self
            .base
            .as_ref()
            .map(|(_, dirty)| Arc::clone(dirty.index()));
        let index = index.unwrap_or_default();
        // An upload may begin later than its checkpoint, for example of a checkpoint made by a
        // former leader.
        let since = if self.written_at == at {
            DirtyChunks::clean(index).bounded(self.bytes_max)
        } else {
            DirtyChunks::all(index)
        };
        self.since.insert(backup, since);
        base
    }

    /// A backup is complete and becomes the base, unless the base is a later one.
    pub fn completed(&mut self, backup: BackupId, index: ChunkIndex) {
        if self.base.as_ref().is_some_and(|(base, _)| *base >= backup) {
            return;
        }
        let index = Arc::new(index);
        let dirty = match self.since.remove(&backup) {
            Some(since) => since.rebase(index),
            // Another backup was completed first, and no keys were recorded against its index.
            None => DirtyChunks::all(index),
        };
        // The sets of other uploads refer to the former base.
        self.since.clear();
        self.base = Some((backup, dirty));
    }

    /// An upload has ended, successfully or not.
    pub fn ended(&mut self, backup: BackupId) {
        self.since.remove(&backup);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use crate::chunk::{ChunkHash, ChunkInfo};

    use super::*;

    /// An index of chunks that begin at these keys.
    fn index(first_keys: &[&str]) -> ChunkIndex {
        let info = |key: &&str| ChunkInfo {
            first_key: key.as_bytes().to_vec(),
            hash: ChunkHash::of(b""),
            raw_bytes: 1,
            pairs: 1,
        };
        ChunkIndex::new(first_keys.iter().map(info).collect())
    }

    fn dirty(notes: &WriteNotes) -> Vec<usize> {
        let (_, dirty) = notes.base.as_ref().unwrap();
        let slots = 0..dirty.index().chunks().len();
        slots.filter(|slot| dirty.is_dirty(*slot)).collect()
    }

    fn write(notes: &mut WriteNotes, at: &str, keys: &[&[u8]]) {
        notes.written(at.as_bytes(), keys.iter().copied());
    }

    #[test]
    fn second_backup_reads_only_writes_since_the_first_began() {
        let mut notes = WriteNotes::new(1_000);
        write(&mut notes, "1", &[b"a"]);
        assert!(notes.begin(BackupId::new(1), b"1").is_none());
        write(&mut notes, "2", &[b"d", b"e"]);
        notes.completed(BackupId::new(1), index(&["a", "c", "m"]));
        assert_eq!(dirty(&notes), [1]);
    }

    #[test]
    fn too_many_writes_during_the_first_backup_force_a_full_read() {
        let mut notes = WriteNotes::new(100);
        notes.begin(BackupId::new(1), b"");
        write(&mut notes, "1", &[&[b'd'; 100]]);
        notes.completed(BackupId::new(1), index(&["a", "c", "m"]));
        assert_eq!(dirty(&notes), [0, 1, 2]);
    }

    #[test]
    fn late_upload_makes_the_next_backup_read_everything() {
        let mut notes = WriteNotes::new(1_000);
        notes.begin(BackupId::new(1), b"");
        notes.completed(BackupId::new(1), index(&["a", "m"]));
        write(&mut notes, "2", &[b"n"]);
        let base = notes.begin(BackupId::new(2), b"1").unwrap();
        assert_eq!(base.dirty.dirty_count(), 1, "of the base all is known");
        notes.completed(BackupId::new(2), index(&["a", "m"]));
        assert_eq!(dirty(&notes), [0, 1]);
    }

    #[test]
    fn a_backup_does_not_build_on_a_later_one_nor_replace_it() {
        let mut notes = WriteNotes::new(1_000);
        notes.begin(BackupId::new(1), b"");
        write(&mut notes, "1", &[b"b"]);
        notes.begin(BackupId::new(2), b"1");
        notes.completed(BackupId::new(2), index(&["a", "m"]));
        write(&mut notes, "2", &[b"n"]);
        assert!(notes.begin(BackupId::new(1), b"").is_none());
        notes.completed(BackupId::new(1), index(&["a", "c", "m"]));
        assert_eq!(dirty(&notes), [1]);
        assert_eq!(
            notes.begin(BackupId::new(3), b"2").unwrap().backup_id,
            BackupId::new(2)
        );
    }

    #[test]
    fn an_upload_that_failed_leaves_the_base_as_it_was() {
        let mut notes = WriteNotes::new(1_000);
        notes.begin(BackupId::new(1), b"");
        notes.completed(BackupId::new(1), index(&["a", "m"]));
        notes.begin(BackupId::new(2), b"");
        write(&mut notes, "1", &[b"n"]);
        notes.ended(BackupId::new(2));
        assert_eq!(dirty(&notes), [1]);
        assert!(notes.since.is_empty());
    }
}
