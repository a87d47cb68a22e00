//! Sinks that keep their position, catch-up from the log archive, and replay.

mod checkpoint;
mod status;

use std::sync::{Arc, Barrier, Mutex};
use std::time::{Duration, Instant};

use skep_exporter::thread::ExporterThread;
use skep_exporter::*;
use skep_protocol::{Index, PartitionId, Position, TimelineName};

use crate::support::{Log, NOTHING, Place};

const TIMELINE: TimelineName = TimelineName { number: 3, id: 7 };

#[derive(Clone, Default)]
struct Archive(Vec<ArchivedBatch>);

impl ArchiveReader for Archive {
    fn read(&mut self) -> Result<Vec<ArchivedBatch>, String> {
        Ok(std::mem::take(&mut self.0))
    }
}

impl Lineage for Archive {
    fn current(&self) -> Result<TimelineName, String> {
        Ok(TIMELINE)
    }
    fn relation(&self, timeline: u64, _: Position) -> Result<Relation, String> {
        Ok(match timeline {
            7 => Relation::Ancestor,
            8 => Relation::Superseded,
            _ => Relation::Branched(Position(4)),
        })
    }
    fn has_archive(&self) -> bool {
        !self.0.is_empty()
    }
    fn read_after(&self, position: Position) -> Result<Box<dyn ArchiveReader>, String> {
        let later = self.0.iter().filter(|one| one.after.position > position);
        Ok(Box::new(Archive(later.cloned().collect())))
    }
    fn position_before(&self, time: i64) -> Result<Position, String> {
        Ok(Position(time))
    }
    fn archived_until(&self, _: Index) -> Result<Index, String> {
        let pairs = self.0.iter().zip(1..);
        let whole = pairs.take_while(|(one, count)| one.after.position.0 == 2 * count);
        Ok(whole.last().ok_or("the store is down")?.0.after.next)
    }
    fn hold(&self, _: i64) -> Result<(), String> {
        Ok(())
    }
    fn is_superseded(&self) -> Result<bool, String> {
        Ok(false)
    }
}

#[derive(Default)]
struct Stored {
    records: Vec<i64>,
    position: Option<SinkPosition>,
    has_diverged: bool,
    is_stream: bool,
    is_replaying: bool,
    /// The next record hangs between two waits at this barrier.
    hang: Option<Arc<Barrier>>,
}

#[derive(Clone, Default)]
struct Sink(Arc<Mutex<Stored>>);

impl Sink {
    fn position(&self) -> Option<SinkPosition> {
        self.0.lock().unwrap().position
    }
}

/// Makes a worker that of a cluster which has had the sink since the first record.
fn has_had_sink(worker: &Worker) {
    let checkpoint = Checkpoint {
        start: Some(Position(0)),
        tenure: Tenure::Current,
        ..Checkpoint::default()
    };
    worker.status().hear(&checkpoint, false);
}

impl Exporter for Sink {
    fn open(&mut self, _: Option<Mark>) -> Result<(), ExportError> {
        Ok(())
    }
    fn export(&mut self, record: &Exported<'_>) -> Result<(), ExportError> {
        let hang = self.0.lock().unwrap().hang.take();
        if let Some(hang) = hang {
            hang.wait();
            hang.wait();
        }
        self.0.lock().unwrap().records.push(record.position.0);
        Ok(())
    }
    fn is_full(&self) -> bool {
        false
    }
    fn flush(&mut self) -> Result<Mark, ExportError> {
        Ok(Mark([0; 3]))
    }
    fn acknowledged(&mut self, _: Mark) -> Result<(), ExportError> {
        Ok(())
    }
    fn kind(&self) -> SinkKind {
        match self.0.try_lock().is_ok_and(|stored| stored.is_stream) {
            true => SinkKind::Stream,
            false => SinkKind::Records,
        }
    }
    fn state(&self) -> SinkState {
        let claim = self.position().map(|at| Claim {
            timeline: Some(at.timeline),
            position: at.position,
            complete: at.position,
            time: at.time,
            ..Claim::default()
        });
        SinkState { claim, owner: None }
    }
    fn set_position(&mut self, position: SinkPosition) {
        self.0.lock().unwrap().position = Some(position);
    }
    fn set_replaying(&mut self, is_replaying: bool) {
        self.0.lock().unwrap().is_replaying = is_replaying;
    }
    fn diverged(&mut self) {
        self.0.lock().unwrap().has_diverged = true;
    }
}

/// Five epochs with two records each.
fn written() -> (Place, Log, Archive) {
    let (mut log, mut archive) = (Log::default(), Archive::default());
    for _ in 0..5 {
        log.epoch();
        log.fenced_batch(3);
        let index = Log::end(&log);
        log.batch(2);
        let after = log.progress();
        let entry = log.read(index, after.next, 0).unwrap().remove(0).1;
        archive.0.push(ArchivedBatch {
            timeline: TIMELINE,
            entry,
            after,
        });
    }
    (Place::new(), log, archive)
}

/// A worker whose own position is 6.
fn with_sink(
    place: &Place,
    log: &Log,
    archive: Archive,
    (timeline, position, time): (u64, i64, i64),
) -> (Worker, Sink) {
    let mut sink = Sink::default();
    sink.set_position(SinkPosition {
        timeline,
        position: Position(position),
        time,
    });
    let source = Source {
        partition: PartitionId(1),
        log: Box::new(log.clone()),
        begin: archive.0[2].after,
        position: place.directory.path().join("position"),
    };
    let mut worker = Worker::new(
        source,
        Box::new(sink.clone()),
        Filter::default(),
        Duration::ZERO,
    )
    .unwrap();
    worker.set_lineage(Arc::new(archive), None);
    has_had_sink(&worker);
    (worker, sink)
}

fn drain(worker: &mut Worker, log: &Log) -> Result<(), ExportError> {
    while worker.reads_archive() || worker.next() < log.end() {
        worker.export_piece(log.end())?;
        worker.flush(Phase::Exporting)?;
    }
    Ok(())
}

#[test]
fn export_continues_at_the_position_of_the_sink() {
    for (timeline, position, first) in [(7, 2, 3), (7, 6, 7), (7, 8, 9), (1, 50, 5)] {
        let (place, log, archive) = written();
        let (mut worker, sink) = with_sink(&place, &log, archive, (timeline, position, 1_000));
        worker.open().unwrap();
        drain(&mut worker, &log).unwrap();
        let found = sink.position().unwrap();
        assert_eq!((found.timeline, found.position.0), (7, 10));
        let stored = std::mem::take(&mut *sink.0.lock().unwrap());
        assert_eq!(stored.records, Vec::from_iter(first..=10));
        // The sink is empty now.
        worker.open().unwrap();
        drain(&mut worker, &log).unwrap();
        assert_eq!(sink.0.lock().unwrap().records, Vec::from_iter(1..=10));
    }
}

#[test]
fn a_lowered_position_may_be_within_a_batch() {
    for position in [3, 7, 8] {
        let (place, log, archive) = written();
        let (mut worker, sink) = with_sink(&place, &log, archive, (7, position, 0));
        worker.open().unwrap();
        drain(&mut worker, &log).unwrap();
        assert_eq!(
            sink.0.lock().unwrap().records,
            Vec::from_iter(position + 1..=10)
        );
        assert_eq!(sink.position().unwrap().position, Position(10));
    }
}

#[test]
fn a_paused_exporter_keeps_its_heartbeat() {
    let (place, log, archive) = written();
    let (mut worker, sink) = with_sink(&place, &log, archive, (7, 6, 0));
    worker.open().unwrap();
    for phase in [Phase::Paused, Phase::SoftPaused] {
        let before = sink.0.lock().unwrap().position.take();
        worker.flush(phase).unwrap();
        assert_eq!(sink.position(), before);
        assert!(worker.flush_in(phase).is_some());
    }
}

#[test]
fn a_superseded_site_leaves_the_sink_alone() {
    let (place, log, archive) = written();
    let error = with_sink(&place, &log, archive, (8, 2, 0))
        .0
        .open()
        .unwrap_err();
    assert!(error.to_string().contains("later timeline"), "{error}");
}

#[test]
fn another_history_under_the_same_name_hides_no_records() {
    for (position, time) in [(8, 999), (9, 1_000), (500, 1_000)] {
        let (place, log, archive) = written();
        let (mut worker, sink) = with_sink(&place, &log, archive, (7, position, time));
        worker.open().unwrap();
        log.batch(1);
        drain(&mut worker, &log).unwrap_err();
        worker.open().unwrap();
        drain(&mut worker, &log).unwrap();
        let stored = sink.0.lock().unwrap();
        assert!(stored.has_diverged);
        assert_eq!(stored.records, Vec::from_iter(1..=11));
    }
}

#[test]
fn the_log_is_released_only_if_it_is_archived_or_gaps_are_allowed() {
    for (archived, allows_gaps, is_enabled, released, first) in [
        (0, false, true, 0, 1),
        (3, false, true, 8, 1),
        (0, true, true, 14, 9),
        (5, true, true, 14, 1),
        (0, false, false, 14, 9),
    ] {
        let (place, log, mut archive) = written();
        archive.0.truncate(archived);
        let (archive, feed) = (Arc::new(archive), Arc::new(Feed::new(log.end())));
        feed.control(is_enabled, None);
        let mut worker = place.worker(&log, NOTHING);
        worker.set_lineage(archive.clone(), None);
        let status = worker.status();
        let policy = Policy {
            log_bytes: Some(0),
            allows_gaps,
            kind: SinkKind::Files,
        };
        Monitor::new(
            Box::new(log.clone()),
            (feed, status.clone()),
            archive,
            policy,
        )
        .check()
        .unwrap();
        assert_eq!((log.released().0, status.lag().records), (released, 10));
        log.compact(released);
        worker.open().unwrap();
        drain(&mut worker, &log).unwrap();
        assert_eq!(place.positions(), Vec::from_iter(first..=10));
        assert_eq!(
            (status.lost().cast_signed(), status.lag()),
            (first - 1, Lag::default())
        );
    }
}

#[test]
fn a_replay_begins_a_series_survives_restarts_and_reports_gaps() {
    let (place, log, mut archive) = written();
    archive.0.remove(3);
    let start = || {
        let mut worker = place.worker(&log, NOTHING);
        worker.set_lineage(Arc::new(archive.clone()), None);
        worker.open().unwrap();
        drain(&mut worker, &log).unwrap();
        worker.replay(Some(Replay { id: 1, from: 2 })).unwrap();
        worker
    };
    let mut worker = start();
    worker.export_piece(log.end()).unwrap();
    worker.flush(Phase::Exporting).unwrap();
    worker.export_piece(log.end()).unwrap();
    let mut worker = start();
    log.batch(1);
    drain(&mut worker, &log).unwrap();
    assert_eq!(
        worker.status().gaps(),
        [Gap {
            first: Position(7),
            last: Position(8)
        }]
    );
    assert!(!start().reads_archive());
    assert_eq!(place.files().len(), 2);
    assert_eq!(place.positions()[10..], [3, 4, 5, 6, 9, 10, 11]);
}

#[test]
fn a_hanging_sink_does_not_hold_up_a_stop() {
    let (place, log, archive) = written();
    let (worker, sink) = with_sink(&place, &log, archive, (7, 6, 0));
    let (hanging, feed) = (sink.0.lock().unwrap(), Arc::new(Feed::new(log.end())));
    let thread = ExporterThread::spawn("export".to_owned(), worker, feed.clone()).unwrap();
    feed.stop();
    thread.join_until(Instant::now());
    assert!(hanging.records.is_empty());
}

fn gap(first: i64, last: i64) -> Gap {
    Gap {
        first: Position(first),
        last: Position(last),
    }
}

/// One round of a monitor that keeps no more log than it must.
fn monitor(
    log: &Log,
    watched: (Arc<Feed>, Arc<Status>),
    archive: Archive,
    allows_gaps: bool,
) -> Result<(), String> {
    let policy = Policy {
        log_bytes: Some(0),
        allows_gaps,
        kind: SinkKind::Records,
    };
    Monitor::new(Box::new(log.clone()), watched, Arc::new(archive), policy).check()
}

#[test]
fn allowed_gaps_release_what_the_archive_cannot_confirm() {
    // Without its first batch, the archive answers with an error.
    for (missing, lost) in [(0, gap(1, 2)), (2, gap(5, 6))] {
        let (place, log, mut archive) = written();
        archive.0.remove(missing);
        let mut worker = place.worker(&log, NOTHING);
        worker.set_lineage(Arc::new(archive.clone()), None);
        let watched = (Arc::new(Feed::new(log.end())), worker.status());
        let checked = monitor(&log, watched.clone(), archive.clone(), false);
        assert_eq!(checked.is_err(), missing == 0);
        assert!(log.released().0 <= 3 * missing as u64);
        monitor(&log, watched, archive, true).unwrap();
        assert_eq!(log.released(), Index(14));
        log.compact(14);
        worker.open().unwrap();
        drain(&mut worker, &log).unwrap();
        assert_eq!(worker.status().gaps(), [lost]);
        assert_eq!(place.positions().len(), 8);
    }
}

#[test]
fn a_replay_continues_from_a_file_of_version_1() {
    let (place, log, archive) = written();
    let golden = include_bytes!("../../../../../../testdata/golden/export-replayed-v1.bin");
    std::fs::write(place.directory.path().join("position.replayed"), golden).unwrap();
    let (mut worker, sink) = with_sink(&place, &log, archive, (7, 6, 0));
    let read = worker.status().replay().unwrap();
    assert_eq!(
        (read.id, read.from.0, read.at.0, read.until.0),
        (5, 2, 4, 6)
    );
    worker.open().unwrap();
    worker.replay(Some(Replay { id: 5, from: 2 })).unwrap();
    drain(&mut worker, &log).unwrap();
    assert_eq!(sink.0.lock().unwrap().records, [5, 6, 7, 8, 9, 10]);
}

#[test]
fn new_records_follow_a_cancelled_or_replaced_replay() {
    for (next, expected) in [
        (None, &[1, 2, 7, 8, 9, 10][..]),
        (Some(Replay { id: 2, from: 4 }), &[1, 2, 5, 6, 7, 8, 9, 10]),
    ] {
        let (place, log, archive) = written();
        let (mut worker, sink) = with_sink(&place, &log, archive, (7, 6, 0));
        worker.open().unwrap();
        worker.replay(Some(Replay { id: 1, from: 0 })).unwrap();
        worker.export_piece(log.end()).unwrap();
        worker.replay(next).unwrap();
        assert_eq!(sink.0.lock().unwrap().is_replaying, next.is_some());
        assert_eq!(sink.position().unwrap().position, Position(6));
        drain(&mut worker, &log).unwrap();
        assert_eq!(sink.0.lock().unwrap().records, expected);
        assert_eq!(worker.status().replay().unwrap().is_done(), next.is_some());
        assert_eq!(worker.status().gaps(), []);
    }
}

/// Calls `meanwhile` while the sink hangs at record 7, and then stops the exporter.
fn while_hanging(meanwhile: impl FnOnce(&Log, Arc<Feed>, Arc<Status>)) -> (Log, Vec<i64>) {
    let (place, log, archive) = written();
    let (worker, sink) = with_sink(&place, &log, archive, (7, 6, 0));
    let (hang, feed) = (Arc::new(Barrier::new(2)), Arc::new(Feed::new(log.end())));
    sink.0.lock().unwrap().hang = Some(hang.clone());
    let status = worker.status();
    let thread = ExporterThread::spawn("export".to_owned(), worker, feed.clone()).unwrap();
    hang.wait();
    meanwhile(&log, feed.clone(), status);
    feed.stop();
    hang.wait();
    thread.join();
    let records = sink.0.lock().unwrap().records.clone();
    (log, records)
}

#[test]
fn disabling_releases_the_log_while_the_sink_hangs() {
    let (_, records) = while_hanging(|log, feed, status| {
        for (is_enabled, released) in [(true, 11), (false, 14)] {
            feed.control(is_enabled, None);
            monitor(
                log,
                (feed.clone(), status.clone()),
                Archive::default(),
                false,
            )
            .unwrap();
            assert_eq!(log.released(), Index(released));
        }
        log.compact(14);
    });
    assert_eq!(records, [7, 8], "only the call in flight is completed");
}

#[test]
fn a_leader_that_is_replaced_while_its_sink_hangs_follows_afterwards() {
    let (log, records) = while_hanging(|log, feed, status| {
        feed.set_leads(false);
        status.hear(&Checkpoint::at(log.progress()), true);
    });
    assert_eq!(records, [7, 8], "only the call in flight is completed");
    assert_eq!(log.released(), log.end());
}

#[test]
fn an_unverified_position_does_not_shorten_a_gap() {
    let (place, log, mut archive) = written();
    archive.0.drain(..4);
    let mut sink = Sink::default();
    sink.set_position(SinkPosition {
        timeline: 7,
        position: Position(4),
        time: 999,
    });
    let source = Source {
        partition: PartitionId(1),
        log: Box::new(log.clone()),
        begin: NOTHING,
        position: place.directory.path().join("position"),
    };
    let mut worker =
        Worker::new(source, Box::new(sink), Filter::default(), Duration::ZERO).unwrap();
    let (archive, feed) = (Arc::new(archive), Arc::new(Feed::new(log.end())));
    worker.set_lineage(archive.clone(), None);
    has_had_sink(&worker);
    let policy = Policy {
        log_bytes: Some(0),
        allows_gaps: true,
        kind: SinkKind::Files,
    };
    let mut monitor = Monitor::new(
        Box::new(log.clone()),
        (feed, worker.status()),
        archive,
        policy,
    );
    monitor.check().unwrap();
    log.compact(14);
    worker.open().unwrap();
    drain(&mut worker, &log).unwrap();
    assert_eq!(worker.status().lost(), 8);
}
