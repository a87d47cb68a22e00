//! What has ended goes, and nothing else.

use std::time::Duration;

use skep_query::{
    AuditLogColumn, Condition, ElementInstanceColumn, Entity, IncidentColumn, ProcessInstanceColumn,
};

use super::{ask, keys, new, search};
use crate::merge::merge;
use crate::retention::expire;
use crate::{Retention, RetentionRule, Settings, Storage};

const HOUR: i64 = 3_600_000;

/// Instance `n` of processes `a` and `b` in turn ends after `n` hours; every fifth never does.
fn run(storage: &mut Storage, instances: i64) {
    storage.change(|rows| {
        for n in 0..instances {
            let mut row = rows.insert(Entity::ProcessInstance, n * 10);
            row.set(ProcessInstanceColumn::RootProcessInstanceKey, n * 10);
            row.set_text(
                ProcessInstanceColumn::DefinitionId,
                ["a", "b"][n as usize % 2],
            );
            if n % 5 != 0 {
                row.set(ProcessInstanceColumn::EndDate, n * HOUR);
            }
            for element in 1..3 {
                rows.insert(Entity::ElementInstance, n * 10 + element)
                    .set(ElementInstanceColumn::ProcessInstanceKey, n * 10);
            }
            if n == 7 {
                rows.insert(Entity::Incident, n * 10 + 3)
                    .set(IncidentColumn::RootProcessInstanceKey, n * 10)
                    .set(IncidentColumn::ProcessInstanceKey, n * 10);
            }
        }
    });
    storage.flush().unwrap();
}

fn left(storage: &Storage, entity: Entity) -> Vec<i64> {
    keys(&ask(storage, search(entity, Condition::everything())).unwrap())
}

#[test]
fn ended_instances_go_with_all_their_rows() {
    let retention = Retention {
        age: Duration::from_hours(10),
        rules: vec![RetentionRule {
            process_id: Some("b".to_owned()),
            only_without_incident: true,
            age: Duration::from_hours(1),
        }],
        ..Retention::default()
    };
    let settings = Settings {
        retention,
        ..Settings::default()
    };
    let (_directory, mut storage) = new(settings);
    run(&mut storage, 20);
    expire(&storage.shared, 13 * HOUR).unwrap();
    // Those of `a` from hour 4 on, and of `b` from hour 13 on and the one with the incident.
    let expected = [0, 4, 5, 6, 7, 8, 10, 12, 13, 14, 15, 16, 17, 18, 19].map(|n| n * 10);
    assert_eq!(left(&storage, Entity::ProcessInstance), expected);
    let elements = expected.iter().flat_map(|key| [key + 1, key + 2]);
    assert_eq!(
        left(&storage, Entity::ElementInstance),
        elements.collect::<Vec<_>>()
    );
    assert_eq!(left(&storage, Entity::Incident), [73]);
}

#[test]
fn audit_entries_stay_as_long_as_their_instance() {
    let retention = Retention {
        age: Duration::from_hours(10),
        ..Retention::default()
    };
    let settings = Settings {
        retention,
        ..Settings::default()
    };
    let (_directory, mut storage) = new(settings);
    storage.change(|rows| {
        // Running, ended recently, expired, and without an instance.
        for (key, end) in [(10, None), (20, Some(15 * HOUR)), (30, Some(HOUR))] {
            let mut row = rows.insert(Entity::ProcessInstance, key);
            row.set(ProcessInstanceColumn::RootProcessInstanceKey, key);
            row.set(ProcessInstanceColumn::StartDate, 0);
            if let Some(end) = end {
                row.set(ProcessInstanceColumn::EndDate, end);
            }
            rows.insert(Entity::AuditLog, key + 1)
                .set(AuditLogColumn::Timestamp, 0)
                .set(AuditLogColumn::ProcessInstanceKey, key);
        }
        rows.insert(Entity::AuditLog, 41)
            .set(AuditLogColumn::Timestamp, 0);
    });
    storage.flush().unwrap();
    expire(&storage.shared, 20 * HOUR).unwrap();
    assert_eq!(left(&storage, Entity::AuditLog), [11, 21]);
    expire(&storage.shared, 30 * HOUR).unwrap();
    assert_eq!(left(&storage, Entity::AuditLog), [11]);
}

#[test]
fn audit_entries_can_outlast_history() {
    let settings = Settings {
        retention: Retention {
            age: Duration::from_hours(10),
            ..Retention::default()
        },
        audit_extension: Duration::from_hours(20),
        ..Settings::default()
    };
    let (_directory, mut storage) = new(settings);
    storage.change(|rows| {
        rows.insert(Entity::AuditLog, 1)
            .set(AuditLogColumn::Timestamp, HOUR);
    });
    storage.flush().unwrap();
    for (now, expected) in [(30, &[1][..]), (32, &[])] {
        expire(&storage.shared, now * HOUR).unwrap();
        assert_eq!(left(&storage, Entity::AuditLog), expected);
    }
}

#[test]
fn the_oldest_go_when_files_are_too_large() {
    let bytes = 90_000;
    let retention = Retention {
        age: Duration::from_hours(1_000_000),
        bytes,
        ..Retention::default()
    };
    let settings = Settings {
        retention,
        ..Settings::default()
    };
    let (_directory, mut storage) = new(settings);
    run(&mut storage, 6_000);
    let before = storage.index().statistics().disk_bytes;
    assert!(before > bytes, "{before}");
    expire(&storage.shared, 0).unwrap();
    while merge(&storage.shared).unwrap() {}
    assert!(storage.index().statistics().disk_bytes <= bytes);
    let left = left(&storage, Entity::ProcessInstance);
    assert!(left.contains(&0), "running instances stay");
    let ended = left.iter().find(|key| *key % 50 != 0);
    let first = *ended.expect("the newest stay");
    assert!(
        left.iter()
            .filter(|key| **key % 50 != 0)
            .all(|key| *key >= first)
    );
}

#[test]
fn old_audit_lines_go_when_files_are_too_large() {
    let bytes = 90_000;
    let retention = Retention {
        age: Duration::from_hours(1_000_000),
        bytes,
        ..Retention::default()
    };
    let settings = Settings {
        retention,
        ..Settings::default()
    };
    let (_directory, mut storage) = new(settings);
    run(&mut storage, 100);
    storage.change(|rows| {
        for n in 0..60_000 {
            let mut row = rows.insert(Entity::AuditLog, n);
            row.set(AuditLogColumn::Timestamp, n * HOUR);
            row.set(AuditLogColumn::EntityKey, n * 7919 % 1_000_003);
        }
    });
    storage.flush().unwrap();
    assert!(storage.index().statistics().disk_bytes > bytes);
    expire(&storage.shared, 0).unwrap();
    while merge(&storage.shared).unwrap() {}
    assert!(storage.index().statistics().disk_bytes <= bytes);
    let mut has = |line| {
        let mut is_there = false;
        storage.change(|rows| is_there = rows.get(Entity::AuditLog, line).unwrap().is_some());
        is_there
    };
    assert_eq!([0, 59_000].map(&mut has), [false, true]);
}

#[test]
fn a_deleted_instance_goes_from_memory_and_files() {
    let (_directory, mut storage) = new(Settings::default());
    run(&mut storage, 3);
    storage.change(|rows| {
        rows.get(Entity::ElementInstance, 11).unwrap();
        rows.forget_instance(10);
        rows.forget_instance(0);
    });
    assert_eq!(left(&storage, Entity::ProcessInstance), [20]);
    assert_eq!(left(&storage, Entity::ElementInstance), [21, 22]);
}

/// Makes instances of [`run`] called ones: each pair has an instance and its root.
fn call(storage: &mut Storage, calls: impl IntoIterator<Item = (i64, i64)>) {
    storage.change(|rows| {
        for (n, root) in calls {
            let mut row = rows.get(Entity::ProcessInstance, n * 10).unwrap().unwrap();
            row.set(ProcessInstanceColumn::ParentProcessInstanceKey, root * 10)
                .set(ProcessInstanceColumn::RootProcessInstanceKey, root * 10);
            if let Some(mut row) = rows.get(Entity::Incident, n * 10 + 3).unwrap() {
                row.set(IncidentColumn::RootProcessInstanceKey, root * 10);
            }
        }
    });
    storage.flush().unwrap();
}

/// Those of ten instances that are left at an hour, with a default age of ten hours.
fn left_at(hour: i64, rule: Option<(&str, u64)>, calls: &[(i64, i64)]) -> Vec<i64> {
    let mut settings = Settings::default();
    settings.retention.age = Duration::from_hours(10);
    settings
        .retention
        .rules
        .extend(rule.map(|(process, hours)| RetentionRule {
            process_id: Some(process.to_owned()),
            only_without_incident: true,
            age: Duration::from_hours(hours),
        }));
    let (_directory, mut storage) = new(settings);
    run(&mut storage, 10);
    call(&mut storage, calls.iter().copied());
    expire(&storage.shared, hour * HOUR).unwrap();
    let left = left(&storage, Entity::ProcessInstance);
    left.iter().map(|key| key / 10).collect()
}

#[test]
fn called_instances_expire_with_their_root() {
    // Root 0 runs, root 9 ends last, and root 99 was deleted.
    let calls = [(1, 0), (2, 9), (3, 99)];
    assert_eq!(left_at(18, None, &calls), [0, 1, 2, 5, 9]);
    assert_eq!(left_at(19, None, &calls), [0, 1, 5]);
}

#[test]
fn retention_rules_apply_to_whole_call_trees() {
    // Root 4 takes 3 with it; root 8 stays for the incident of 7; 2 stays with root 9.
    let calls = [(3, 4), (7, 8), (2, 9)];
    assert_eq!(left_at(10, Some(("a", 1)), &calls), [0, 1, 2, 5, 7, 8, 9]);
    // The longer rule of the called instance 2 keeps its root.
    assert_eq!(left_at(50, Some(("a", 100)), &calls), [0, 2, 3, 4, 5, 6, 9]);
}

#[test]
fn the_size_limit_spares_calls_of_running_instances() {
    let mut settings = Settings::default();
    settings.retention.age = Duration::from_hours(1_000_000);
    settings.retention.bytes = 9_000_000;
    let (indexes, sizes) = (settings.indexes.clone(), settings.sizes.clone());
    let (_directory, mut storage) = new(settings);
    // The broker gets more replicas, with much history, while the index is open.
    indexes.store(100, std::sync::atomic::Ordering::Relaxed);
    sizes.set(2, 1 << 40);
    run(&mut storage, 6_000);
    call(
        &mut storage,
        (1..5_900).filter(|n| n % 50 != 0).map(|n| (n, n - n % 50)),
    );
    expire(&storage.shared, 0).unwrap();
    let mut has = |n: i64| {
        storage.change(|rows| rows.get(Entity::ProcessInstance, n * 10).unwrap().is_some())
    };
    assert_eq!([1, 5_899, 5_901].map(&mut has), [true, true, false]);
}
