//! Pages, rights and branch points. Tests of whole brokers cover the archive.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use skep_backup::BackupId;
use skep_backup::history::{Cause, History, Origin, Timeline};
use skep_protocol::access::{Grants, IdSet, Permission, ResourceType, Rights};
use skep_protocol::{
    HistoryDeletionIntent, Intent, JobIntent, Key, MessageIntent, OperationReference, Position,
    ProcessInstanceIntent, Record, RecordType, RecordValue, Tenant, UserIntent, values,
};

use super::work::Place;
use super::*;

const PLACE: Place = Place {
    partition: 1,
    time_ms: 5,
};

fn event(key: i64, intent: impl Into<Intent>, value: impl Into<RecordValue>) -> Record {
    Record {
        record_type: RecordType::Event,
        intent: intent.into(),
        key: Key(key),
        source_position: Position(0),
        operation_reference: OperationReference::NONE,
        actor: None,
        tenant: Tenant::from_stored("north"),
        hierarchy: skep_protocol::Hierarchy::default(),
        rejection: None,
        value: value.into(),
    }
}

fn completed_job(instance: i64, process: &str) -> Record {
    let job = values::Job {
        process_instance_key: instance,
        bpmn_process_id: process.into(),
        ..Default::default()
    };
    event(99, JobIntent::Completed, job)
}

fn first_page(work: &Work, is_operator: bool) -> Divergence {
    let head = Divergence {
        timeline: Some(1),
        ..Divergence::default()
    };
    page(&head, work, 0, 100, is_operator)
}

#[test]
fn pages_have_each_instance_once_with_all_its_events() {
    for (capacity, limit) in [(3, 2), (3, 5), (10, 10), (20, 4)] {
        let (mut listed, mut next) = (Vec::new(), Some(0));
        while let Some(after) = next {
            let mut work = Work::new(None, after, capacity);
            (0..30).for_each(|n| work.add(&completed_job(10 - n * 7 % 10, "order"), PLACE));
            assert!(work.instances.len() <= capacity);
            let page = page(&Divergence::default(), &work, after, limit, true);
            listed.extend(
                page.instances
                    .iter()
                    .map(|one| (one.process_instance_key.0, one.events["JOB COMPLETED"])),
            );
            next = page.next.map(|key| key.0);
        }
        assert_eq!(listed, Vec::from_iter((1..=10).map(|key| (key, 3))));
    }
}

#[test]
fn client_sees_only_instances_that_it_may_read() {
    let only = |id: &str| IdSet::Only([id.to_owned()].into());
    let read = (
        ResourceType::ProcessDefinition,
        Permission::ReadProcessInstance,
    );
    let grants = Grants {
        by_id: [(read, only("order"))].into(),
        ..Grants::default()
    };
    let rights = Rights {
        tenants: only("north"),
        grants: Some(grants),
        ..Rights::UNRESTRICTED
    };
    let mut work = Work::new(Some(Arc::new(rights)), 0, 1);
    work.add(&completed_job(1, "payroll"), PLACE);
    work.add(&completed_job(2, "order"), PLACE);
    work.add(
        &Record {
            tenant: Tenant::from_stored("south"),
            ..completed_job(3, "order")
        },
        PLACE,
    );
    work.add(
        &event(4, MessageIntent::Published, values::Message::default()),
        PLACE,
    );
    let page = first_page(&work, false);
    let listed: Vec<_> = page
        .instances
        .iter()
        .map(|one| (one.process_instance_key.0, &*one.tenant_id))
        .collect();
    assert_eq!(
        (listed, page.next, page.changes.len()),
        (vec![(2, "north")], None, 0)
    );
}

#[test]
fn many_messages_are_counted_and_hide_no_other_change() {
    let mut work = Work::new(None, 0, 1);
    let message = values::Message {
        name: "é".repeat(999),
        correlation_key: "secret".into(),
        variables: "secret".into(),
        ..Default::default()
    };
    (0..limits::CHANGES_MAX + 7)
        .for_each(|_| work.add(&event(1, MessageIntent::Published, message.clone()), PLACE));
    let user = values::IdentityEntry {
        id: "clerk".into(),
        password_hash: "secret".into(),
        ..Default::default()
    };
    work.add(
        &event(2, UserIntent::Deleted, RecordValue::User(user.into())),
        PLACE,
    );
    let page = first_page(&work, true);
    assert_eq!(page.changes_omitted, 7);
    assert!(
        page.changes
            .iter()
            .any(|one| one.event == "USER DELETED" && one.name == "clerk")
    );
    assert!(page.changes[0].name.ends_with('…'));
    assert!(!format!("{page:?}").contains("secret"));
}

#[test]
fn only_new_running_roots_are_suggested_for_a_restore() {
    let mut work = Work::new(None, 0, 10);
    let of_process = |key, intent: ProcessInstanceIntent, parent| {
        event(
            key,
            intent,
            values::ProcessInstance {
                process_instance_key: key,
                parent_process_instance_key: parent,
                ..Default::default()
            },
        )
    };
    for (key, parent) in [(1, -1), (2, 1), (3, -1), (4, -1)] {
        work.add(
            &of_process(key, ProcessInstanceIntent::ElementActivating, parent),
            PLACE,
        );
    }
    work.add(
        &of_process(3, ProcessInstanceIntent::ElementCompleted, -1),
        PLACE,
    );
    work.add(&completed_job(5, "order"), PLACE);
    work.add(&completed_job(4, "order"), PLACE);
    assert_eq!(
        first_page(&work, true).restore_command().unwrap(),
        "skep restore instances --timeline 1 1 4"
    );
}

#[test]
fn branch_point_is_the_last_shared_restore_point() {
    let mut history = History::default();
    history.push(Timeline::new(Cause::EmptyStart, "a", 0));
    history.push(Timeline::new(Cause::EmptyStart, "unrelated", 0));
    for (log, from, cut) in [
        ("b", "a", 10),
        ("c", "a", 30),
        ("d", "a", 20),
        ("e", "d", 40),
    ] {
        let origin = Origin {
            backup_id: BackupId::new(1),
            cut,
            from: Some(from.to_owned()),
            partition_count: 1,
        };
        history.push(Timeline {
            origin: Some(origin),
            ..Timeline::new(Cause::Promotion, log, 50)
        });
    }
    let cuts = history
        .all()
        .iter()
        .map(|side| crate::branches::branch_point(&history, side).map(|origin| origin.cut));
    assert_eq!(
        Vec::from_iter(cuts),
        [Some(20), None, Some(10), Some(20), Some(40), None]
    );
}

#[test]
fn promotion_from_before_a_switchover_leaves_out_its_timeline() {
    for (promoted_at, expected) in [(10, &[2][..]), (5, &[1, 2])] {
        let mut history = History::default();
        history.push(Timeline {
            closed: Some(10),
            ..Timeline::new(Cause::EmptyStart, "a", 0)
        });
        for (cause, log, cut) in [
            (Cause::Switchover, "b", 10),
            (Cause::Promotion, "c", promoted_at),
        ] {
            let origin = Some(Origin {
                backup_id: BackupId::new(1),
                cut,
                from: Some("a".to_owned()),
                partition_count: 1,
            });
            history.push(Timeline {
                origin,
                ..Timeline::new(cause, log, 50)
            });
        }
        let left = pass::left_by_last_promotion(&history).map(|one| one.number);
        assert_eq!(Vec::from_iter(left), expected);
    }
}

#[test]
fn dropped_work_lists_no_ids_of_erased_instances() {
    let (first, second) = (1 << 51, 2 << 51);
    let started = |key, id: &str| {
        let value = values::ProcessInstance {
            process_instance_key: key,
            business_id: id.into(),
            ..Default::default()
        };
        event(key, ProcessInstanceIntent::ElementActivating, value)
    };
    let published = |key, id: &str| {
        let value = values::Message {
            correlation_key: id.into(),
            ..Default::default()
        };
        event(key, MessageIntent::Published, value)
    };
    let deletion = |record_type, resource_key, message, only_messages| {
        let dependents = values::Dependents {
            messages: vec![message],
            only_messages,
            ..Default::default()
        };
        let value = values::HistoryDeletion {
            resource_key,
            dependents: Some(Box::new(dependents)),
            ..Default::default()
        };
        Record {
            record_type,
            ..event(resource_key, HistoryDeletionIntent::Deleted, value)
        }
    };
    let mut tally = tally::Tally::new(true);
    let of_first = [
        started(first + 1, "secret"),
        started(first + 2, "kept"),
        published(first + 3, "secret"),
        deletion(RecordType::Command, first + 1, first + 3, true),
        deletion(RecordType::Event, first + 1, second + 1, false),
        // It is rejected, because the instance is running.
        deletion(RecordType::Command, first + 2, second + 2, false),
    ];
    tally.add(&of_first, 1);
    let of_second = [
        published(second + 1, "secret"),
        published(second + 2, "kept"),
        published(second + 3, "secret"),
        // The archive of partition 1 ends before this erasure.
        deletion(RecordType::Command, first + 9, second + 3, false),
    ];
    tally.add(&of_second, 2);
    let listed = tally.finish(1, true).archived.unwrap();
    let ids = listed.instances.iter().map(|it| it.business_id.as_deref());
    assert_eq!(Vec::from_iter(ids), [None, Some("kept")]);
    let keys = listed.messages.iter().map(|it| &*it.correlation_key);
    assert_eq!(Vec::from_iter(keys), ["kept"]);
}
