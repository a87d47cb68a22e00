//! No recovery destroys rows: they are set aside, and return with their history.

use skep_index::export::Cell::{Number, Text};
use skep_index::export::{Checkpoint, Deletion, Epochs, Resync, RowBatch, RowSink, RowTable};
use skep_postgres::PostgresSink;
use skep_protocol::Position;
use skep_query::Entity::{DecisionInstance, ProcessInstance, Variable};

use crate::harness::{Server, assert_fails, at, batch, key, push, row, sink, until, url};

/// The log of each test's first timeline, as the last position and the time of each epoch.
const FIRST: &[(i64, i64)] = &[(100, 1)];
/// Restored at position 50.
const RESTORED: &[(i64, i64)] = &[(50, 1), (90, 2)];
const UNDONE: &[(i64, i64)] = &[(100, 1), (110, 3)];
const BRANCH: Option<Resync> = Some(Resync::Branch(Position(50)));
const RECENT: i64 = 1 << 44;

fn checkpoint(log: &[(i64, i64)]) -> Checkpoint {
    let (mut numbers, mut end) = (Vec::new(), 0);
    for (epoch, (last, time)) in (1..).zip(log) {
        numbers.extend([epoch, end + 1, *last, *time, *time]);
        end = *last;
    }
    Checkpoint {
        timeline: format!("t{}", log[log.len() - 1].1),
        epochs: Epochs::from_numbers(&numbers),
        ..at(end)
    }
}

#[track_caller]
fn commit(sink: &mut PostgresSink, log: &[(i64, i64)], batch: RowBatch) {
    let stored = sink.open().unwrap();
    sink.commit(stored.as_ref(), &checkpoint(log), &batch)
        .unwrap();
}

/// A whole resynchronization with an index that has these rows.
fn resync(resync: Option<Resync>, tables: impl IntoIterator<Item = RowTable>) -> RowBatch {
    RowBatch {
        resync,
        sweeps: true,
        ..batch(tables)
    }
}

fn deleting(deletion: Deletion, batch: RowBatch) -> RowBatch {
    let deletions = vec![deletion];
    RowBatch { deletions, ..batch }
}

fn active(counter: u64, position: i64) -> RowTable {
    let fields = [("state", Text("ACTIVE"))];
    row(ProcessInstance, key(counter), position, &fields)
}

fn ended_at(counter: u64, position: i64, time: i64) -> RowTable {
    let fields = [("state", Text("COMPLETED")), ("endDate", Number(time))];
    row(ProcessInstance, key(counter), position, &fields)
}

fn ended(counter: u64, position: i64) -> RowTable {
    ended_at(counter, position, RECENT)
}

/// The instances, and after a slash those that are set aside.
fn instances(server: &Server) -> String {
    let of = |table, mark| {
        server.sql(&format!(
            "SELECT concat(process_instance_key & 15, left(state, 1), {mark}) FROM {table} ORDER BY 1"
        ))
    };
    let live = of("process_instance", "resync_mark");
    format!("{live} / {}", of("set_aside_process_instance", "NULL"))
}

#[test]
#[ignore = "needs PostgreSQL"]
fn undo_returns_the_rows_that_a_restore_has_removed() {
    let server = Server::start();
    let sink = &mut server.sink(1);
    // More than one statement handles.
    let mut variables = RowTable::new(Variable, None);
    for counter in 1_000..21_005 {
        let fields = [
            ("processInstanceKey", Number(key(3))),
            ("value", Text("null")),
        ];
        push(&mut variables, key(counter), 70, &fields);
    }
    let first = [
        ended(1, 10),
        ended(2, 60),
        ended(3, 80),
        active(4, 90),
        variables,
    ];
    commit(sink, FIRST, batch(first));
    let digest = || server.sql("SELECT count(*), sum(hashtext(v::text)) FROM variable v");
    let before = digest();

    commit(
        sink,
        RESTORED,
        resync(BRANCH, [active(2, 40), ended(5, 70)]),
    );
    assert_eq!(digest(), "0|");
    commit(sink, UNDONE, resync(BRANCH, []));
    assert_eq!(digest(), before);
    assert_eq!(instances(&server), "1C 2C 3C 4U / 5C");

    // A second undo, which a restore to the middle of the first timeline interrupts.
    let interrupted = RowBatch {
        sweeps: false,
        ..resync(BRANCH, [])
    };
    commit(sink, RESTORED, interrupted);
    assert!(instances(&server).ends_with(" 5C / 2C 3C 4U"));
    commit(sink, &[(65, 1), (66, 4)], resync(BRANCH, []));
    assert_eq!(instances(&server), "1C 2C / 3C 4U 5C");
    commit(
        sink,
        &[(65, 1)],
        resync(Some(Resync::Branch(Position(65))), []),
    );
    commit(sink, UNDONE, resync(Some(Resync::Gap), [active(4, 90)]));
    assert_eq!(instances(&server), "1C 2C 3C 4A / 5C");
    assert_eq!(digest(), before);

    // The undo of a restore without new records is a mere continuation.
    commit(sink, &[(50, 1)], resync(BRANCH, []));
    commit(sink, UNDONE, batch([]));
    assert_eq!(instances(&server), "1C 2C 3C 4A / 5C");

    // Another history with the same keys replaces rows, at once or later.
    let (other, unrelated) = (&[(30, 9)], Some(Resync::Unrelated));
    commit(sink, other, resync(unrelated, [active(1, 5)]));
    commit(sink, other, batch([active(2, 20)]));
    assert_eq!(instances(&server), "1A 2A 3C 4U / 1C 2C 5C");
    commit(sink, UNDONE, resync(unrelated, []));
    assert_eq!(instances(&server), "1C 2C 3C 4U / 1A 2A 5C");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn deletions_and_retention_reach_rows_that_are_set_aside() {
    let server = Server::start();
    let sink = &mut server.sink(1);
    let decision = |key, date| {
        let fields = [
            ("decisionEvaluationKey", Number(key)),
            ("evaluationDate", Number(date)),
        ];
        row(DecisionInstance, key, 80, &fields)
    };
    let called = [
        ("state", Text("COMPLETED")),
        ("endDate", Number(5)),
        ("rootProcessInstanceKey", Number(key(4))),
    ];
    let instances_of_first = [
        ended(1, 80),
        ended(2, 80),
        ended_at(3, 80, 5),
        active(4, 80),
        row(ProcessInstance, key(5), 80, &called),
    ];
    commit(sink, FIRST, batch(instances_of_first));
    let decisions = [decision(1, RECENT), decision(2, 5), decision(3, RECENT)];
    commit(sink, FIRST, batch(decisions));
    commit(sink, RESTORED, resync(BRANCH, [ended(6, 60)]));
    for deletion in [
        Deletion::ProcessInstance(key(1)),
        Deletion::DecisionEvaluation(1),
    ] {
        commit(sink, RESTORED, deleting(deletion, batch([])));
    }
    let expire = |expected: &str| {
        let sink = &mut server.sink(1);
        sink.open().unwrap();
        until(|| sink.maintain().is_ok());
        assert_eq!(instances(&server), expected);
    };
    expire("6C / 2C 4A 5C");
    let decisions = "SELECT row_key FROM set_aside_decision_instance";
    assert_eq!(server.sql(decisions), "3");

    // The undo sends a purge again that was earlier than the restore.
    let purge = |position| Deletion::Before(Position(position));
    commit(sink, UNDONE, deleting(purge(70), resync(BRANCH, [])));
    assert_eq!(instances(&server), "2C 4U 5C / 6C");
    commit(sink, UNDONE, deleting(purge(105), batch([active(7, 108)])));
    assert_eq!(instances(&server), "7A / ");

    // What has not ended expires by the time when it was set aside.
    commit(sink, RESTORED, resync(BRANCH, []));
    expire(" / 7A");
    server.sql("UPDATE set_aside SET created_at = now() - interval '2 days'");
    expire(" / ");
    assert_eq!(server.sql("SELECT count(*) FROM set_aside"), "0");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn released_schema_is_extended_without_a_new_version() {
    let server = Server::start();
    let released = include_str!("../../migrations/1.sql");
    server.sql(&format!(
        "CREATE SCHEMA skep; {released}; INSERT INTO schema_version VALUES (1); \
         ALTER TABLE job ADD note text NOT NULL DEFAULT ''; \
         CREATE ROLE writer LOGIN PASSWORD 'sink-secret'; GRANT USAGE ON SCHEMA skep TO writer; \
         GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA skep TO writer"
    ));
    // A role that may not migrate continues until rows have to be set aside.
    let writer = &mut sink(&url(server.port).replace("skep:", "writer:"), 1);
    let rows = batch([ended(1, 60), ended(2, 70)]);
    commit(writer, FIRST, deleting(Deletion::ProcessInstance(9), rows));
    writer.maintain().unwrap();
    writer.open().unwrap();
    assert!(writer.warning().unwrap().contains("GRANT CREATE"));
    let (first, restored) = (checkpoint(FIRST), checkpoint(RESTORED));
    assert_fails(
        writer.commit(Some(&first), &restored, &resync(BRANCH, [])),
        "GRANT CREATE",
    );

    // A broker of the earlier release has begun a resynchronization.
    server.sql("UPDATE process_instance SET resync_mark = 'ABANDONED' WHERE position = 70");
    commit(&mut server.sink(1), FIRST, resync(None, []));
    assert_eq!(instances(&server), "1C / 2C");
    // That release accepts only this version.
    assert_eq!(server.sql("SELECT max(version) FROM schema_version"), "1");
    server.sql("INSERT INTO set_aside_version VALUES (2)");
    assert_fails(server.sink(1).open(), "Upgrade the broker");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn rows_of_a_partition_that_a_restore_removes_are_set_aside_and_return() {
    let server = Server::start();
    let (mut first, mut added) = (server.sink(1), server.sink(3));
    let key = skep_protocol::Key::new(skep_protocol::PartitionId(3), 1).0;
    let fields = [("state", Text("ACTIVE"))];
    commit(&mut first, FIRST, batch([]));
    commit(
        &mut added,
        FIRST,
        batch([row(ProcessInstance, key, 10, &fields)]),
    );
    let counts = || {
        server.sql("SELECT count(*), (SELECT count(*) FROM skep.set_aside_process_instance) FROM skep.process_instance")
    };
    commit(&mut first, RESTORED, resync(BRANCH, []));
    assert_eq!(counts(), "0|1");
    commit(&mut added, UNDONE, batch([]));
    assert_eq!(counts(), "1|0");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_truncated_table_is_noticed_also_after_an_earlier_release_has_written() {
    let server = Server::start();
    let mut sink = server.sink(1);
    commit(&mut sink, FIRST, batch([active(1, 10), active(2, 20)]));
    server.sql("UPDATE skep.exporter_position SET witnesses = NULL");
    commit(&mut sink, FIRST, batch([]));
    for (change, is_incomplete) in [
        (
            "DELETE FROM skep.process_instance WHERE position = 20",
            false,
        ),
        ("TRUNCATE skep.process_instance", true),
    ] {
        server.sql(change);
        server.sql("VACUUM FULL");
        let written = sink.commit(Some(&checkpoint(FIRST)), &checkpoint(FIRST), &batch([]));
        sink.open().unwrap();
        assert_eq!([written.is_err(), sink.is_incomplete()], [is_incomplete; 2]);
    }
}
