//! Values, resynchronization, deletions and retention.

use skep_index::export::Cell::{Null, Number, Text};
use skep_index::export::{Deletion, EXPORTED, Resync, RowBatch, RowSink, RowTable};
use skep_protocol::{Key, PartitionId, Position};
use skep_query::Entity::{DecisionInstance, Job, ProcessInstance, UserTask, Variable};

use crate::harness::{Server, assert_fails, at, batch, commit, key, push, row, until};

fn variables<'a>(values: impl IntoIterator<Item = &'a str>) -> RowBatch {
    let mut table = RowTable::new(Variable, None);
    for (key, value) in (1..).zip(values) {
        push(&mut table, key, 1, &[("value", Text(value))]);
    }
    batch([table])
}

/// More variables of one instance than one statement handles.
fn many_variables(instance: i64, position: i64) -> RowTable {
    let mut table = RowTable::new(Variable, None);
    for counter in 1_000..21_005 {
        push(
            &mut table,
            key(counter),
            position,
            &[("processInstanceKey", Number(instance))],
        );
    }
    table
}

/// Letters that do not compress.
fn noise(length: usize) -> String {
    let states = std::iter::successors(Some(1u32), |n| {
        Some(n.wrapping_mul(1_664_525).wrapping_add(7))
    });
    states
        .take(length)
        .map(|n| char::from(b'a' + (n >> 24) as u8 % 26))
        .collect()
}

#[test]
#[ignore = "needs PostgreSQL"]
fn no_value_blocks_the_export() {
    let server = Server::with(&[], &["--max_stack_depth=200kB"]);
    let sink = &mut server.sink(1);
    assert_eq!(
        commit(sink, batch(EXPORTED.map(|entity| row(entity, 1, 1, &[])))),
        0
    );
    let nested = |depth| "[".repeat(depth) + &"]".repeat(depth);
    let large = format!("\"{}\"", noise(4 << 20));
    let (deepest, too_deep, tiny) = (
        nested(512),
        nested(100_000),
        format!("0.{}1", "0".repeat(15_999)),
    );
    for (value, stored, reduced) in [
        (
            r#"{"a\u0000":"\ud800é\udc00\ud800"}"#,
            r#"{"a�": "�é��"}"#,
            1,
        ),
        (
            r#"["\\u0000","\ud83d\ude00","\"1e999999"]"#,
            r#"["\\u0000", "😀", "\"1e999999"]"#,
            0,
        ),
        (
            "[1e999999,-1E-99999999999999999999,1.5]",
            r#"["1e999999", "-1E-99999999999999999999", 1.5]"#,
            1,
        ),
        ("1e-16000", &tiny, 0),
        ("NaN\0", "\"NaN�\"", 1),
        (
            "\"'); DROP TABLE job; --\"",
            "\"'); DROP TABLE job; --\"",
            0,
        ),
        (&deepest, &deepest, 0),
        (&too_deep, &format!("\"{too_deep}\""), 1),
        (&large, &large, 0),
    ] {
        assert_eq!(commit(sink, variables([value])), reduced, "{value:.80}");
        let found = server.sql("SELECT is_reduced::int, value FROM variable");
        assert!(found == format!("{reduced}|{stored}"), "{found:.80}");
    }
    let name = noise(10_000);
    let task = [
        ("name", Text(&name)),
        ("assignee", Text("a\0b")),
        ("dueDate", Number(i64::MAX)),
        ("followUpDate", Number(-i64::MAX)),
    ];
    assert_eq!(commit(sink, batch([row(UserTask, 1, 2, &task)])), 1);
    assert_eq!(
        server.sql("SELECT length(name), assignee, due_date, follow_up_date, tags FROM user_task"),
        "10000|a�b|9999-12-31 23:59:59.999+00|0001-01-01 00:00:00+00|[]"
    );

    // Users' indexes refuse more.
    server.sql("TRUNCATE variable, job; CREATE INDEX ON variable (value)");
    assert_eq!(
        commit(sink, variables(["1", "2", &format!("\"{name}\""), "4"])),
        1
    );
    let stored = server.sql("SELECT value, is_reduced FROM variable ORDER BY variable_key");
    assert_eq!(stored, "1|f 2|f |t 4|f");
    server.sql("CREATE INDEX ON job ((1 / retries))");
    let jobs = [0, 1].map(|retries| row(Job, retries, 1, &[("retries", Number(retries))]));
    assert_eq!(commit(sink, batch(jobs)), 1);
    assert_eq!(server.sql("SELECT job_key FROM job"), "1");
    // A table that takes no row stops the export instead of losing all of them.
    server.sql("ALTER TABLE job ALTER job_key TYPE integer");
    assert_fails(
        sink.commit(Some(&at(100)), &at(101), &batch([row(Job, key(1), 1, &[])])),
        "22003",
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn resynchronization_and_deletions_stay_in_the_partition() {
    let server = Server::start();
    let sink = &mut server.sink(1);
    let active = |key, position| {
        row(
            ProcessInstance,
            key,
            position,
            &[("state", Text("ACTIVE")), ("startDate", Number(1_000))],
        )
    };
    let ended = |key, position| {
        row(
            ProcessInstance,
            key,
            position,
            &[("state", Text("COMPLETED")), ("endDate", Number(5))],
        )
    };
    let decision = |key, position| {
        row(
            DecisionInstance,
            key,
            position,
            &[("decisionEvaluationKey", Number(key))],
        )
    };
    let instances = || {
        server.sql("SELECT concat(process_instance_key & 15, state, resync_mark) FROM process_instance ORDER BY 1")
    };
    let decisions = || server.sql("SELECT partition_id, row_key FROM decision_instance ORDER BY 1");
    commit(
        &mut server.sink(2),
        batch([active(Key::new(PartitionId(2), 9).0, 90), decision(1, 90)]),
    );
    commit(
        sink,
        batch([ended(key(1), 50), active(key(2), 20), active(key(3), 30)]),
    );
    commit(
        sink,
        batch([
            ended(key(4), 60),
            active(key(5), 70),
            many_variables(key(5), 70),
        ]),
    );
    commit(sink, batch([decision(1, 90), decision(2, 10)]));

    // These rows are of a history that does not return.
    let mut abandoned = at(100);
    abandoned.epochs = abandoned.epochs.until(Position(0));
    sink.commit(Some(&at(100)), &abandoned, &batch([])).unwrap();
    let resync = Some(Resync::Branch(Position(50)));
    commit(
        sink,
        RowBatch {
            resync,
            ..batch([active(key(3), 30)])
        },
    );
    commit(
        sink,
        RowBatch {
            sweeps: true,
            ..batch([active(key(4), 40)])
        },
    );
    assert_eq!(instances(), "1COMPLETED 2UNKNOWN 3ACTIVE 4ACTIVE 9ACTIVE");
    assert_eq!(server.sql("SELECT count(*) FROM variable"), "0");
    assert_eq!(decisions(), "1|2 2|1");

    commit(
        sink,
        RowBatch {
            keeps_newer: true,
            ..batch([active(key(1), 5), ended(key(2), 25)])
        },
    );
    let mut estimated = RowTable::new(ProcessInstance, Some(7_000));
    push(&mut estimated, key(3), 80, &[("startDate", Number(7_000))]);
    commit(sink, batch([estimated]));
    let start = server.sql("SELECT start_date::time FROM process_instance WHERE position = 80");
    assert_eq!(start, "00:00:01");

    let deletions = vec![
        Deletion::ProcessInstance(key(3)),
        Deletion::DecisionEvaluation(2),
    ];
    commit(
        sink,
        RowBatch {
            deletions,
            resync: Some(Resync::Unrelated),
            ..batch([])
        },
    );
    assert_eq!(
        instances(),
        "1COMPLETED 2COMPLETED 4ACTIVEUNCONFIRMED 9ACTIVE"
    );
    assert_eq!(decisions(), "2|1");
    let deletions = vec![Deletion::Before(Position(1))];
    commit(
        sink,
        RowBatch {
            deletions,
            ..batch([])
        },
    );
    assert_eq!(instances(), "9ACTIVE");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn retention_follows_the_end_of_the_root() {
    let server = Server::start();
    let sink = &mut server.sink(1);
    let (old, recent) = (Number(1_000), Number(1 << 44));
    let mut instances = RowTable::new(ProcessInstance, None);
    // These come first, and fill more than one portion.
    let of_running_root = (100..1_200).map(|counter| (counter, 1, Number(0)));
    let others = [
        (1, 1, Null),
        (2, 2, recent),
        (3, 2, old),
        (4, 4, old),
        (5, 4, old),
        (7, 6, old),
    ];
    for (counter, root, end) in of_running_root.chain(others) {
        let fields = [
            ("rootProcessInstanceKey", Number(key(root))),
            ("endDate", end),
        ];
        push(&mut instances, key(counter), 1, &fields);
    }
    commit(sink, batch([instances, many_variables(key(5), 1)]));
    let decisions = [
        (1, old, Null),
        (2, recent, Null),
        (3, old, Number(key(3))),
        (4, old, Number(key(4))),
    ];
    commit(
        sink,
        batch(decisions.map(|(key, date, instance)| {
            row(
                DecisionInstance,
                key,
                1,
                &[("evaluationDate", date), ("processInstanceKey", instance)],
            )
        })),
    );

    let mut successor = server.sink(1);
    successor
        .commit(Some(&at(100)), &at(101), &batch([]))
        .unwrap();
    assert_fails(sink.maintain(), "another writer");
    let roots = "SELECT root_process_instance_key & 15, count(*) FROM process_instance GROUP BY 1 ORDER BY 1";
    until(|| {
        successor.maintain().unwrap();
        server.sql(roots) == "1|1101 2|2"
    });
    assert_eq!(server.sql("SELECT count(*) FROM variable"), "0");
    assert_eq!(
        server.sql("SELECT row_key FROM decision_instance ORDER BY 1"),
        "2 3"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_hidden_value_stays_hidden_until_it_is_set_again() {
    let server = Server::with(&[], &[]);
    let sink = &mut server.sink(1);
    let stored = || server.sql("SELECT value, is_hidden FROM variable ORDER BY variable_key");
    // Rows of earlier releases have no flag.
    commit(sink, variables(["\"***\"", "2"]));
    assert_eq!(stored(), "\"***\"|t 2|f");
    for (value, is_hidden, set_at, expected) in [
        ("\"***\"", 1, 10, "\"***\"|t 2|f"),
        ("7", 0, 10, "\"***\"|t 2|f"),
        ("7", 0, 20, "\"***\"|t 2|f"),
        ("8", 0, 30, "8|f 2|f"),
    ] {
        let mut table = RowTable::new(Variable, Some(20));
        let fields = [
            ("value", Text(value)),
            ("isHidden", Number(is_hidden)),
            ("setAt", Number(set_at)),
        ];
        push(&mut table, 1, set_at, &fields);
        commit(sink, batch([table]));
        assert_eq!(stored(), expected);
    }
}
