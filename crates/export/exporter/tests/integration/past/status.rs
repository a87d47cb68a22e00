//! What operators see of lag and gaps, and what is kept for an exporter of rows.

use super::*;

#[test]
fn lag_includes_inherited_records_that_the_sink_lacks() {
    let (place, log, archive) = written();
    let (mut worker, _) = with_sink(&place, &log, archive, (7, 2, 0));
    worker.open().unwrap();
    assert_eq!(worker.status().lag().records, 4);
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(worker.status().lag().records, 4);
}

#[test]
fn only_a_working_sink_shows_a_lag_of_0() {
    let (place, log, archive) = written();
    let (mut worker, _) = with_sink(&place, &log, archive, (7, 6, 0));
    for _ in 0..2 {
        assert_eq!(worker.status().reported_lag().0, None);
        worker.open().unwrap();
        worker.flush(Phase::Exporting).unwrap();
        assert_eq!(worker.status().reported_lag(), (Some(0), Duration::ZERO));
        worker.failed("refused".to_owned());
    }
    worker.status().committed(Position(10), 1_000);
    assert_eq!(worker.status().reported_lag().0, Some(4));
}

#[test]
fn a_connection_alone_does_not_end_the_failure_of_a_stream() {
    let (place, log, archive) = written();
    let (mut worker, sink) = with_sink(&place, &log, archive, (7, 6, 0));
    *sink.0.lock().unwrap() = Stored {
        is_stream: true,
        ..Stored::default()
    };
    worker.status().committed(Position(10), 1_000);
    worker.failed("refused".to_owned());
    worker.open().unwrap();
    worker.flush(Phase::Exporting).unwrap();
    assert!(worker.status().failure().is_some());
    drain(&mut worker, &log).unwrap();
    assert_eq!(worker.status().failure(), None);
}

const REPLAY: ReplayProgress = ReplayProgress {
    id: 5,
    from: Position(0),
    at: Position(2),
    until: Position(6),
};

#[test]
fn a_later_gap_is_listed_with_a_new_id_and_its_replay() {
    let status = Status::new(NOTHING);
    (10..40).for_each(|at| status.add_gap(gap(at, at)));
    status.add_gap(gap(3, 4));
    let before = status.listed_gaps()[0];
    assert_eq!((before.gap, before.replay), (gap(3, 4), 0));
    status.set_replay(REPLAY);
    status.add_gap(gap(3, 4));
    status.hear(
        &Checkpoint {
            gaps: vec![before],
            ..Checkpoint::default()
        },
        false,
    );
    let again = status.listed_gaps()[0];
    assert!(again.id > before.id && again.replay == 5, "{again:?}");
}

#[test]
fn rows_count_as_archived_up_to_a_gap_also_after_a_restart() {
    let (place, _, mut archive) = written();
    archive.0.remove(3);
    let start = || {
        let path = place.directory.path().join("position");
        let status = Arc::new(Status::of_rows(&path, NOTHING).unwrap());
        status.committed(Position(11), 1_000);
        (
            RowBacklog::new(status.clone(), Arc::new(archive.clone())),
            status,
        )
    };
    let (mut backlog, status) = start();
    backlog.check(true).unwrap();
    assert_eq!(status.archived(), Position::NONE, "a backfill");
    status.acknowledge(Position(8));
    backlog.check(false).unwrap();
    assert_eq!(status.archived(), Position::NONE);
    status.set_replay(REPLAY);
    status.store().unwrap();
    backlog.check(true).unwrap();
    assert_eq!(status.archived(), Position(10));

    let (mut backlog, status) = start();
    assert_eq!(status.replay(), Some(REPLAY));
    backlog.check(true).unwrap();
    assert_eq!(status.archived(), Position(10));
    status.acknowledge(Position(2));
    assert_eq!(status.archived(), Position::NONE, "the sink has gone back");
    assert!(backlog.check(true).unwrap_err().contains("gap"));
    backlog.check(true).unwrap();
    assert_eq!(status.archived(), Position(6));
}
