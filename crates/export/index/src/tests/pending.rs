//! An index that runs before its segments are restored.

use std::path::Path;
use std::time::{Duration, Instant};

use skep_query::{Answer, Condition, Entity, Question};
use tempfile::TempDir;

use super::search;
use super::segments::{NOW, Replica, rows, sealed, time};
use crate::retention::expire;
use crate::{
    defer_damaged_segments, defer_segments, pin, pinned_files, pinned_pending, segment_files,
};

/// An index, and a directory with the segments that it lacks.
fn deferred() -> (Replica, TempDir) {
    let (mut replica, away) = (sealed(900), tempfile::tempdir().unwrap());
    let mark = replica.flush();
    let directory = replica.directory.path();
    let names = defer_segments(directory, time(899)).unwrap();
    for name in &names {
        std::fs::rename(directory.join(name), away.path().join(name)).unwrap();
    }
    assert!(names.len() > 1 && !replica.segments().is_empty());
    replica.storage.open(Some(mark)).unwrap();
    (replica, away)
}

/// Changes a byte of a block, and returns the former content.
fn damage(file: &Path) -> Vec<u8> {
    let intact = std::fs::read(file).unwrap();
    let mut changed = intact.clone();
    changed[20] ^= 1;
    std::fs::write(file, changed).unwrap();
    intact
}

fn is_incomplete(replica: &Replica, entity: Entity, condition: Condition) -> bool {
    let (question, until) = (
        Question::Search(search(entity, condition)),
        Instant::now() + Duration::from_secs(60),
    );
    matches!(
        replica.storage.index().answer(&question, until).unwrap(),
        Answer::Incomplete(_)
    )
}

#[test]
fn late_segments_give_the_same_index_despite_work_deletions_and_crashes() {
    let ((mut late, away), mut whole) = (deferred(), sealed(900));
    let index = late.storage.index();
    for (step, name) in (0..).zip(index.pending()) {
        for replica in [&mut late, &mut whole] {
            replica.run(900 + step * 40..940 + step * 40);
            replica
                .storage
                .change(|rows| rows.forget_instance(7 + step));
            replica.settle();
        }
        let mark = late.flush();
        late.storage.open(Some(mark)).unwrap();
        index.attach(&away.path().join(name)).unwrap();
        if step % 2 == 0 {
            late.storage.open(Some(mark)).unwrap();
        }
    }
    assert!(rows(&late.storage) == rows(&whole.storage));
    late.settle();
    assert!(!late.has_bytes(7) && late.has_bytes(6));
}

#[test]
fn only_answers_that_a_segment_could_change_are_incomplete() {
    let (replica, _away) = deferred();
    let key = |key: i64| Condition::is("processInstanceKey", key);
    for (entity, condition, expected) in [
        (Entity::ProcessInstance, Condition::everything(), true),
        (Entity::ProcessInstance, key(7), true),
        (Entity::ProcessInstance, key(899), false),
        (
            Entity::ProcessInstance,
            Condition::is("state", "ACTIVE"),
            false,
        ),
        (
            Entity::ProcessInstance,
            !Condition::is("state", "ACTIVE"),
            true,
        ),
        (Entity::Variable, key(7), true),
        (Entity::AuditLog, Condition::everything(), true),
        (Entity::ProcessDefinition, Condition::everything(), false),
    ] {
        assert_eq!(
            is_incomplete(&replica, entity, condition.clone()),
            expected,
            "{entity:?}, {condition:?}"
        );
    }
}

#[test]
fn expiry_and_exporters_wait_until_the_segments_are_discarded() {
    let (replica, _away) = deferred();
    let index = replica.storage.index();
    let before = (index.pending(), index.statistics().rows);
    expire(&replica.storage.shared, NOW).unwrap();
    assert_eq!((index.pending(), index.statistics().rows), before);
    assert!(index.changes(Duration::ZERO).unwrap().is_none());

    index.discard_pending();
    assert!(index.usage().lost_until.is_some());
    assert!(index.changes(Duration::ZERO).unwrap().is_some());
    assert!(!is_incomplete(
        &replica,
        Entity::Variable,
        Condition::everything()
    ));
    expire(&replica.storage.shared, NOW).unwrap();
    assert!(index.statistics().rows < before.1);
}

#[test]
fn pinned_index_has_or_names_every_segment() {
    let ((mut replica, away), pinned) = (deferred(), tempfile::tempdir().unwrap());
    let (mark, index) = (replica.flush(), replica.storage.index());
    let names = index.pending();
    index.attach(&away.path().join(&names[0])).unwrap();
    pin(replica.directory.path(), mark, pinned.path()).unwrap();
    assert_eq!(pinned_pending(pinned.path()).unwrap(), names[1..]);
    assert!(
        pinned_files(pinned.path())
            .unwrap()
            .iter()
            .any(|it| it.path.ends_with(&names[0]))
    );
}

#[test]
fn damaged_segment_stays_outside() {
    let (mut replica, away) = deferred();
    let (mark, index) = (replica.flush(), replica.storage.index());
    let names = index.pending();
    let file = away.path().join(&names[0]);
    damage(&file);
    index.attach(&file).unwrap_err();
    replica.storage.open(Some(mark)).unwrap();
    assert_eq!(index.pending(), names);
}

#[test]
fn damaged_and_absent_segments_become_pending() {
    let (mut replica, away) = (sealed(900), tempfile::tempdir().unwrap());
    let (mark, expected) = (replica.flush(), rows(&replica.storage));
    let directory = replica.directory.path();
    assert!(defer_damaged_segments(directory, mark).unwrap().is_empty());
    let files = Vec::from_iter(segment_files(directory).into_values().take(2));
    for file in &files {
        std::fs::write(away.path().join(file.file_name().unwrap()), damage(file)).unwrap();
    }
    std::fs::remove_file(&files[1]).unwrap();
    let names = defer_damaged_segments(directory, mark).unwrap();
    assert_eq!(names.len(), 2);
    replica.storage.open(Some(mark)).unwrap();
    assert!(is_incomplete(
        &replica,
        Entity::Variable,
        Condition::everything()
    ));

    let index = replica.storage.index();
    for name in &names {
        index.attach(&away.path().join(name)).unwrap();
    }
    assert!(rows(&replica.storage) == expected);
    // The manifest still lists it as pending.
    damage(&directory.join(&names[0]));
    assert_eq!(defer_damaged_segments(directory, mark).unwrap(), names[..1]);
}

#[test]
fn unreadable_segment_is_not_taken_for_damaged() {
    let mut replica = sealed(900);
    let mark = replica.flush();
    let directory = replica.directory.path();
    let file = segment_files(directory).into_values().next().unwrap();
    let away = directory.join("away");
    std::fs::rename(&file, &away).unwrap();
    // Opening it fails as with too many open files: without a verdict on the content.
    std::os::unix::fs::symlink(&file, &file).unwrap();
    let error = defer_damaged_segments(directory, mark).unwrap_err();
    assert!(!error.is_loss());
    std::fs::rename(&away, &file).unwrap();
    replica.storage.open(Some(mark)).unwrap();
    assert!(replica.storage.index().pending().is_empty());
}
