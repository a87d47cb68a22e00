//! Changes of role with a crash after each step.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::BTreeSet;

use skep_backup::{BackupId, PartitionId, StoreOwner};

use super::*;
use crate::{Adopted, DataDir, DataDirState, Incarnation, inspect_data_dir};

/// What a change of role leaves in place.
const UNTOUCHED: &str = "activation.json exporting documents/1";
const OF_LOG: &str = "log/1 log.synced owner.json backup-store.json fence.json kept-identity.json \
    partitions/1.begun partitions/1.file.exported partitions/1.archived";
const STATE_AND_INDEX: &str = "partitions/1/STORE partitions/2/STORE index/partition-1/part";
const OF_UNDO: &str = "before-restore/a/log/1 index/before-restore/a/partition-1/part";

fn marker(partitions: &[u32]) -> RestoreMarker {
    RestoreMarker {
        backup_id: BackupId(7),
        cut: 0,
        timeline: None,
        cluster_id: "test".to_owned(),
        incarnation: Incarnation([1; 16]),
        nonce: String::new(),
        partition_count: 2,
        message_partitions: None,
        partitions: partitions.iter().copied().map(PartitionId).collect(),
        restored_at_ms: 0,
        started_at_ms: None,
        key_ceiling: 0,
        next_timeline: 2,
    }
}

fn seal(partitions: &[u32]) -> RoleChange {
    let owner = StoreOwner {
        cluster: "test".to_owned(),
        key: "second".to_owned(),
        place: String::new(),
        revision: None,
    };
    RoleChange::Seal {
        marker: Box::new(marker(partitions)),
        owner,
    }
}

fn adopt(keeps_previous: bool) -> RoleChange {
    RoleChange::Adopt {
        id: "id".to_owned(),
        keeps_previous,
    }
}

fn listed(lists: &[&str]) -> BTreeSet<String> {
    lists.join(" ").split(' ').map(str::to_owned).collect()
}

fn aside(lists: &[&str]) -> BTreeSet<String> {
    let all = listed(lists)
        .into_iter()
        .map(|path| match path.strip_prefix("index/") {
            Some(rest) => format!("index/set-aside/id/{rest}"),
            None => format!("set-aside/id/{path}"),
        });
    all.collect()
}

fn create(data: &Path, lists: &[&str]) -> Places {
    for path in listed(lists).iter().map(|name| data.join(name)) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, "").unwrap();
    }
    Places {
        data: data.to_owned(),
        index: Some(data.join("index")),
    }
}

fn files(folder: &Path) -> BTreeSet<String> {
    let all = names(folder)
        .unwrap()
        .into_iter()
        .flat_map(|name| match folder.join(&name) {
            path if path.is_dir() => files(&path)
                .iter()
                .map(|one| format!("{name}/{one}"))
                .collect(),
            _ => vec![name],
        });
    all.collect()
}

/// Records a change, crashes after so many steps, and starts again. Returns whether steps were left.
fn change(places: &Places, change: RoleChange, done: usize) -> bool {
    let adopted = Adopted {
        handover: None,
        partition_count: 2,
        marker: Some(marker(&[1, 2])),
    };
    let record = StandbyRecord {
        change: Some(change),
        adopted: Some(adopted),
        ..StandbyRecord::new(String::new(), 1)
    };
    record.write(&places.data).unwrap();
    let steps = places.steps(&record).unwrap();
    for step in steps.iter().take(done) {
        assert!(DataDir::open(&places.data).is_err(), "before {step:?}");
        step.run().unwrap();
    }
    if let DataDirState::Standby(record) = inspect_data_dir(&places.data).unwrap() {
        places.change_role(&record).unwrap();
    }
    done < steps.len()
}

#[test]
fn adopt_and_seal_survive_a_crash_after_each_step() {
    let directory = tempfile::tempdir().unwrap();
    let data = directory.path();
    create(data, &[UNTOUCHED, STATE_AND_INDEX]);
    for done in 0.. {
        let places = create(data, &[OF_LOG, OF_UNDO, STATE, "next-restore/log"]);
        let has_more = change(&places, adopt(false), done) | change(&places, seal(&[1, 2]), done);
        let expected = listed(&[UNTOUCHED, STATE_AND_INDEX, MARKER, STORE_KEY]);
        assert_eq!(
            files(data),
            &expected | &aside(&[OF_UNDO]),
            "after {done} steps"
        );
        assert_eq!(
            inspect_data_dir(data).unwrap(),
            DataDirState::Restored(marker(&[1, 2]))
        );
        assert_eq!(places.kept().unwrap(), []);
        places
            .aside("id")
            .both()
            .for_each(|one| fs::remove_dir_all(one).unwrap());
        if !has_more {
            break;
        }
    }
}

#[test]
fn a_forced_adoption_keeps_all_data_despite_crashes() {
    for done in 0.. {
        let directory = tempfile::tempdir().unwrap();
        let places = create(directory.path(), &[UNTOUCHED, OF_LOG, STATE_AND_INDEX]);
        let has_more = change(&places, adopt(true), done);
        let expected = &listed(&[UNTOUCHED, MARKER]) | &aside(&[OF_LOG, STATE_AND_INDEX, MARKER]);
        assert_eq!(files(&places.data), expected, "after {done} steps");
        if !has_more {
            break;
        }
    }
}

#[test]
fn a_broker_that_joins_has_an_incarnation_but_no_store() {
    let directory = tempfile::tempdir().unwrap();
    let places = create(directory.path(), &["standby/1/partitions/1/STORE"]);
    change(&places, seal(&[]), 1);
    let data = DataDir::open(&places.data).unwrap();
    assert_eq!((data.incarnation(), data.has(1)), ([1; 16], false));
}

#[test]
fn a_record_of_version_1_is_read_unless_damaged() {
    let golden = include_str!("../../../../testdata/golden/standby-data-v1.json");
    let directory = tempfile::tempdir().unwrap();
    let read = |text: &str| {
        fs::write(directory.path().join(MARKER), text).unwrap();
        inspect_data_dir(directory.path())
    };
    assert!(matches!(read(golden), Ok(DataDirState::Standby(record)) if record.generation == 1));
    assert!(read(&golden.replace("generation\":1", "generation\":2")).is_err());
}
