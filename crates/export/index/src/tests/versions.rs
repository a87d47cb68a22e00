//! Files of earlier versions can be read.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use skep_exporter::{Exporter as _, Mark};
use skep_protocol::{PartitionId, Position};
use skep_query::{
    Answer, Condition, Entity, IncidentColumn, JobColumn, Pattern, Question, Test, VariableColumn,
    enums,
};

use super::segments::{NOW, sealed};
use super::{ask, count, keys, search};
use crate::export::{Cursor, Since};
use crate::manifest::Manifest;
use crate::{Settings, Storage};

fn golden(version: u32) -> PathBuf {
    let all = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../testdata/golden");
    PathBuf::from(all).join(format!("index-v{version}"))
}

/// Writes an index with a merged part and dead rows.
fn write() {
    let _ = std::fs::remove_dir_all(golden(2));
    let mut storage = Storage::new(&golden(2), Settings::default()).unwrap();
    storage.open(None).unwrap();
    let failed = enums::index_of(enums::JOB_STATE, "FAILED").unwrap();
    for key in 1..=120 {
        storage.change(|rows| {
            rows.insert(Entity::Job, key)
                .set(JobColumn::State, failed)
                .set(JobColumn::Retries, key % 3)
                .set_text(JobColumn::Type, &format!("type {}", key % 4));
            rows.insert(Entity::Variable, 1_000 * key)
                .set_text(VariableColumn::Value, &format!("value {key}"));
        });
        if key % 40 == 0 {
            storage.flush().unwrap();
        }
    }
    assert!(storage.merge().unwrap());
    storage.change(|rows| rows.delete(Entity::Job, 7)).unwrap();
    let mark = storage.flush().unwrap();
    storage.acknowledged(mark).unwrap();
}

/// Opens a copy, since opening removes what is not needed.
fn open(version: u32, generation: u64) -> (tempfile::TempDir, Storage) {
    let directory = tempfile::tempdir().unwrap();
    for file in std::fs::read_dir(golden(version)).unwrap() {
        let file = file.unwrap();
        std::fs::copy(file.path(), directory.path().join(file.file_name())).unwrap();
    }
    let manifest = Manifest::read(directory.path(), generation).unwrap();
    let mut storage = Storage::new(directory.path(), Settings::default()).unwrap();
    let mark = Mark([generation, manifest.index, 0]);
    storage.open(Some(mark)).unwrap();
    (directory, storage)
}

#[test]
fn index_of_version_1_can_be_read() {
    let (_directory, storage) = open(1, 2);
    let failed = Condition::is("state", "FAILED").and(Condition::is("type", "type 3"));
    let found = ask(&storage, search(Entity::Job, failed)).unwrap();
    assert_eq!(keys(&found), [3, 11, 15, 19, 23, 27, 31, 35, 39]);
    let value = Condition::is("value", "value value ");
    let found = ask(&storage, search(Entity::Variable, value)).unwrap();
    assert_eq!(keys(&found), [2_000]);
}

#[test]
fn index_of_version_2_can_be_read() {
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        write();
    }
    let (_directory, storage) = open(2, 4);
    let has_type = Condition::is("state", "FAILED").and(Condition::is("type", "type 3"));
    let groups = count(&storage, Entity::Job, has_type, &["type", "retries"]);
    let mut counts: Vec<u64> = groups.iter().map(|group| group.count).collect();
    counts.sort_unstable();
    assert_eq!(counts, [9, 10, 10]);
    let like = Test::Like(Pattern::new("*ue 11?"));
    let like = Condition::Field("value".to_owned(), like);
    let found = ask(&storage, search(Entity::Variable, like)).unwrap();
    let expected: Vec<i64> = (110..120).map(|key| 1_000 * key).collect();
    assert_eq!(keys(&found), expected);
}

#[test]
fn pending_segments_of_version_3_can_be_read() {
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        let _ = std::fs::remove_dir_all(golden(3));
        std::fs::create_dir(golden(3)).unwrap();
        let mut replica = sealed(120);
        let mark = replica.flush();
        for file in crate::pinned_files(replica.directory.path()).unwrap() {
            std::fs::copy(&file.path, golden(3).join(file.path.file_name().unwrap())).unwrap();
        }
        crate::defer_segments(&golden(3), NOW).unwrap();
        let mut manifest = Manifest::read(&golden(3), mark.0[0]).unwrap();
        manifest
            .pending
            .erased
            .insert(Entity::ProcessInstance, vec![2]);
        manifest.write(&golden(3)).unwrap();
    }
    let (_directory, storage) = open(3, crate::pinned_mark(&golden(3)).unwrap().0[0]);
    let found = ask(&storage, search(Entity::Variable, Condition::everything())).unwrap();
    assert_eq!(
        keys(&found),
        Vec::from_iter((0..120).filter(|key| *key != 2))
    );
}

#[test]
fn index_of_an_earlier_release_refuses_to_list_timers() {
    let (_directory, mut storage) = open(2, 4);
    storage.change(|rows| rows.clear(Entity::Job));
    let mark = storage.flush().unwrap();
    storage.open(Some(mark)).unwrap();
    let all = |entity| ask(&storage, search(entity, Condition::everything()));
    assert!(matches!(
        all(Entity::Timer),
        Err(crate::IndexError::Upgrading)
    ));
    assert!(keys(&all(Entity::Job).unwrap()).is_empty());
}

#[test]
fn incidents_get_the_number_of_their_cause_later() {
    let directory = tempfile::tempdir().unwrap();
    let mut storage = Storage::new(directory.path(), Settings::default()).unwrap();
    storage.open(None).unwrap();
    let no_retries = enums::index_of(enums::INCIDENT_ERROR_TYPE, "JOB_NO_RETRIES").unwrap();
    let mut add = |keys: std::ops::Range<i64>, cause: Option<&str>| {
        storage.change(|rows| {
            for key in keys {
                let mut row = rows.insert(Entity::Incident, key);
                row.set(IncidentColumn::ErrorType, no_retries).set_text(
                    IncidentColumn::ErrorMessage,
                    &format!("order {key} is closed"),
                );
                if let Some(cause) = cause {
                    row.set_text(IncidentColumn::Cause, cause);
                }
            }
        });
        storage.flush().unwrap()
    };
    add(1..300, None);
    // One whose number follows earlier rules gets a new one.
    let mark = add(300..301, Some("0"));
    drop(storage);
    let (mut writer, index) = crate::open(directory.path(), Settings::default()).unwrap();
    writer.open(Some(mark)).unwrap();
    let condition = Condition::is("cause", "64124076");
    let question = Question::Search(search(Entity::Incident, condition));
    let until = Instant::now() + Duration::from_secs(60);
    let Answer::Found(found) = index.answer(&question, until).unwrap() else {
        panic!("a search finds rows");
    };
    assert_eq!(found.items.len(), 300);
}

#[test]
fn rows_without_a_position_are_in_a_backfill_only() {
    let (_directory, mut storage) = open(2, 4);
    let before = storage.index().indexed();
    storage.change_at(Position(50), |rows| {
        rows.get(Entity::Job, 2).unwrap().unwrap();
        let mut row = rows.get(Entity::Job, 3).unwrap().unwrap();
        row.set(JobColumn::Retries, 9);
    });
    storage.reached(Position(50));
    let changes = storage.index().changes(Duration::ZERO).unwrap().unwrap();
    assert_eq!(changes.complete_after(), before);
    let count = |rows| {
        let since = Since {
            rows,
            deletions: rows,
        };
        let (mut cursor, mut count) = (Some(Cursor::START), 0);
        while let Some(after) = cursor {
            let (batch, next) = changes.portion(PartitionId(1), since, after).unwrap();
            count += batch.tables.iter().flat_map(|table| table.rows()).count();
            cursor = next;
        }
        count
    };
    assert_eq!((count(before), count(Position::NONE)), (1, 239));
}
