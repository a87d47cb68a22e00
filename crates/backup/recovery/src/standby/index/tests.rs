//! The followed index across crashes and role changes.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::os::unix::fs::MetadataExt as _;
use std::time::{Duration, Instant};

use bytes::Bytes;
use skep_config::Source;
use skep_protocol::{
    Batch, BatchHeader, CheckpointId, ClusterVariableIntent, Epoch, Key, OperationReference,
    Record, RecordType, Sequence, Tenant, values,
};
use skep_store::{PartitionStore, StoreOptions};
use tempfile::TempDir;

use super::*;

/// A data directory, an index directory outside of it, and an empty index.
fn begin() -> (TempDir, IndexFolders, FollowedIndex) {
    let root = tempfile::tempdir().unwrap();
    let directory = root.path().join("elsewhere").display().to_string();
    let variables = [("DIRECTORY", &*directory), ("RETENTION_MINIMUMAGE", "2h")];
    let variables =
        variables.map(|(name, value)| (format!("ZEEBE_BROKER_INDEX_{name}"), value.to_owned()));
    let config = BrokerConfig::from_source(&Source::new("", "", variables).unwrap()).unwrap();
    let folders = IndexFolders::new(&config).unwrap();
    let state = PartitionStore::open(
        &partition_directory(root.path(), 1),
        &StoreOptions::default(),
    );
    let index = folders.begin(1, &state.unwrap()).unwrap();
    (root, folders, index)
}

/// A batch with one record, which adds one row.
fn batch(position: i64) -> Bytes {
    let variable = values::ClusterVariable {
        name: format!("v{position}"),
        value: "1".to_owned(),
        variable_key: position,
        ..Default::default()
    };
    let record = Record {
        record_type: RecordType::Event,
        intent: ClusterVariableIntent::Created.into(),
        key: Key(position),
        source_position: Position(0),
        operation_reference: OperationReference::NONE,
        actor: None,
        tenant: Tenant::from_stored(""),
        hierarchy: skep_protocol::Hierarchy::default(),
        rejection: None,
        value: variable.into(),
    };
    let header = BatchHeader {
        epoch: Epoch(1),
        sequence: Sequence(1),
        time: now_ms() as i64,
        first_position: Position(position),
        checkpoint: CheckpointId::NONE,
    };
    LogEntry::Batch(Batch {
        header,
        records: vec![record],
        writes: Vec::new(),
    })
    .encode()
}

fn rows(index: &FollowedIndex) -> u64 {
    index.reader().unwrap().statistics().rows
}

#[test]
fn index_goes_back_to_the_stored_mark_after_a_crash() {
    let (_root, mut folders, mut index) = begin();
    index.feed(&batch(1));
    let stored = index.flush().unwrap();
    drop(index);
    // Every batch fills the memory, so later generations are written.
    folders.settings.memory_bytes = 0;
    for _ in 0..2 {
        let mut index = folders.open(1, stored).unwrap();
        assert_eq!(rows(&index), 1);
        for position in [1, 2, 3, 2] {
            index.feed(&batch(position));
        }
        assert_eq!((rows(&index), index.flush().unwrap().position), (3, 3));
    }
}

#[test]
fn index_that_would_miss_records_fails() {
    let (_root, _, mut index) = begin();
    index.feed(&batch(1));
    index.feed(&batch(3));
    assert!(index.failure().unwrap().contains("after position 1"));
    assert!(index.reader().is_none() && index.flush().is_none());
}

#[test]
fn upkeep_runs_with_the_configured_retention() {
    let (_root, folders, mut index) = begin();
    assert_eq!(folders.settings.retention.age, Duration::from_secs(7200));
    let (deadline, mut position) = (Instant::now() + Duration::from_secs(120), 0);
    while index.reader.statistics().merges == 0 {
        assert!(Instant::now() < deadline);
        position += 1;
        index.feed(&batch(position));
        let mark = index.flush().unwrap();
        index.release(mark);
    }
    assert_eq!(rows(&index), position.unsigned_abs());
}

#[test]
fn role_changes_copy_nothing_and_can_be_repeated() {
    let (root, folders, mut index) = begin();
    for position in 1..=2 {
        index.feed(&batch(position));
        let mark = index.flush().unwrap();
        drop(index);
        let inode = |folder| folders.path(1, folder).metadata().unwrap().ino();
        let (before, state) = (
            inode(mark.folder),
            Bookkeeping {
                position,
                ..Bookkeeping::default()
            },
        );
        for _ in 0..2 {
            folders.seal(1, Some(mark), root.path(), &state).unwrap();
        }
        assert_eq!(inode(PRIMARY), before);
        index = folders
            .open(1, folders.adopt(1, root.path()).unwrap())
            .unwrap();
        assert_eq!(rows(&index), position.unsigned_abs());
    }
    let (behind, state) = (
        index.flush(),
        Bookkeeping {
            position: 3,
            ..Bookkeeping::default()
        },
    );
    drop(index);
    folders.seal(1, behind, root.path(), &state).unwrap();
    assert_eq!(folders.adopt(1, root.path()), None);
}

#[test]
fn sweep_deletes_only_indexes_that_are_not_kept() {
    let (_root, folders, mut index) = begin();
    let mark = index.flush().unwrap();
    let names = [
        "partition-1",
        "partition-1.pinned",
        "standby-1-7",
        "standby-notes",
        "lost+found",
    ];
    let paths = names.map(|name| folders.directory.join(name));
    paths
        .iter()
        .for_each(|path| std::fs::create_dir(path).unwrap());
    folders.sweep(&[mark]);
    assert_eq!(
        paths.map(|path| path.exists()),
        [false, false, false, true, true]
    );
    assert!(folders.path(1, mark.folder).exists());
}
