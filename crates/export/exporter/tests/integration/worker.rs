//! An exporter at work: order, fenced batches, crashes, gaps, release of the log.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;
use std::io::Write as _;
use std::sync::Arc;

use crate::support::{Log, NOTHING, Place, export_all};
use skep_exporter::thread::ExporterThread;
use skep_exporter::{CommittedLog as _, Feed, Filter, OtherReplica, Phase, Progress, Retained};
use skep_protocol::{Index, Position, ValueType};

#[test]
fn every_record_is_exported_in_order_and_fenced_batches_are_not() {
    let (place, log) = (Place::new(), Log::default());
    log.push(bytes::Bytes::new());
    log.epoch();
    log.batch(3);
    log.batch(1);
    log.epoch();
    log.fenced_batch(2);
    log.batch(2);
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(place.positions(), [1, 2, 3, 4, 5, 6]);
    assert_eq!(worker.status().acknowledged(), Position(6));
    assert_eq!(log.released(), log.end());
}

#[test]
fn recovery_after_a_crash_exports_every_record_exactly_once() {
    let (place, log) = (Place::new(), Log::default());
    log.epoch();
    log.batch(5);
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    let flushed = fs::read(&place.files()[0]).unwrap();
    drop(worker);
    log.batch(4);
    // What a crash may leave after the flushed part: nothing, garbage, a torn line, zeros.
    for left in [
        "",
        "{\"position\":6}\n",
        "{\"position\":6}\n{\"posi",
        "\0\0\0",
    ] {
        let mut file = fs::OpenOptions::new()
            .append(true)
            .open(&place.files()[0])
            .unwrap();
        file.write_all(left.as_bytes()).unwrap();
        let mut worker = place.worker(&log, NOTHING);
        worker.open().unwrap();
        assert_eq!(fs::read(&place.files()[0]).unwrap(), flushed, "{left:?}");
        export_all(&mut worker, &log);
    }
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(place.positions(), (1..=9).collect::<Vec<_>>());
}

#[test]
fn log_is_released_only_up_to_the_durable_position() {
    let (place, log) = (Place::new(), Log::default());
    log.epoch();
    log.batch(2);
    let mut worker = place.worker(&log, NOTHING);
    assert_eq!(log.released(), Index(0));
    worker.open().unwrap();
    export_all(&mut worker, &log);
    assert_eq!(log.released(), Index(0), "exported is not durable");
    worker.flush(Phase::SoftPaused).unwrap();
    assert_eq!(log.released(), Index(0), "soft pause keeps the position");
    assert!(worker.flush_in(Phase::SoftPaused).is_none());
    assert!(worker.flush_in(Phase::Exporting).is_some());
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(log.released(), Index(2));
    assert!(worker.flush_in(Phase::Exporting).is_none());
}

#[test]
fn files_are_rotated_by_size_and_the_oldest_go() {
    let (mut place, log) = (Place::new(), Log::default());
    (place.file_bytes_max, place.files_max) = (20_000, Some(2));
    log.epoch();
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    for _ in 0..20 {
        log.batch(10);
        export_all(&mut worker, &log);
        worker.flush(Phase::Exporting).unwrap();
    }
    assert_eq!(place.files().len(), 2);
    let positions = place.positions();
    let first = positions[0];
    assert!(first > 1, "the oldest file is gone");
    assert_eq!(positions, (first..=200).collect::<Vec<_>>());
    for file in place.files() {
        assert!(
            fs::metadata(file).unwrap().len() < 27_000,
            "a batch more at most"
        );
    }
    // Several files after the one of the mark are kept when the exporter goes back.
    drop(worker);
    place.files_max = None;
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    for _ in 0..20 {
        log.batch(10);
        export_all(&mut worker, &log);
        worker.flush(Phase::SoftPaused).unwrap();
    }
    assert!(place.files().len() > 4);
    worker.open().unwrap();
    assert_eq!(place.positions(), (first..=400).collect::<Vec<_>>());
    log.batch(1);
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(place.positions(), (first..=401).collect::<Vec<_>>());
}

#[test]
fn a_finished_file_is_never_touched_again() {
    let (mut place, log) = (Place::new(), Log::default());
    place.file_bytes_max = 10_000;
    log.epoch();
    log.batch(50);
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    export_all(&mut worker, &log);
    assert!(
        worker.flush_in(Phase::Exporting).unwrap().is_zero(),
        "it is full"
    );
    worker.flush(Phase::Exporting).unwrap();
    log.batch(1);
    export_all(&mut worker, &log);
    assert_eq!(place.files().len(), 2);
    let finished = fs::read(&place.files()[0]).unwrap();
    // A crash: the second file was not flushed.
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(place.files().len(), 2);
    assert_eq!(fs::read(&place.files()[0]).unwrap(), finished);
    assert_eq!(place.positions(), (1..=51).collect::<Vec<_>>());
}

#[test]
fn exporter_with_a_missing_file_starts_a_new_series() {
    let (place, log) = (Place::new(), Log::default());
    log.epoch();
    log.batch(2);
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    let first = place.files()[0].clone();
    fs::remove_file(&first).unwrap();
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    log.batch(1);
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(place.positions(), [3]);
}

#[test]
fn files_from_before_a_restore_are_left_alone() {
    let place = Place::new();
    let log = Log::default();
    log.epoch();
    log.batch(3);
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    let (before, content) = (place.files(), fs::read(&place.files()[0]).unwrap());
    // As after a restore: the position is gone, and the log starts again at the backup.
    fs::remove_file(place.directory.path().join("position.checkpoint")).unwrap();
    let restored = Log::default();
    restored.epoch();
    restored.batch(2);
    let mut worker = place.worker(&restored, NOTHING);
    worker.open().unwrap();
    export_all(&mut worker, &restored);
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(fs::read(&before[0]).unwrap(), content);
    assert_eq!(place.files().len(), 2);
    assert_eq!(place.positions(), [1, 2, 3, 1, 2]);
}

#[test]
fn exporter_continues_after_a_gap_in_the_compacted_log() {
    let (place, log) = (Place::new(), Log::default());
    log.epoch();
    log.batch(2);
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    drop(worker);
    // The exporter was missing in the configuration for a while.
    log.batch(3);
    log.batch(1);
    let stored = log.progress();
    log.compact(3);
    log.batch(1);
    let mut worker = place.worker(&log, stored);
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(place.positions(), [1, 2, 7]);
}

#[test]
fn a_filter_leaves_records_out_but_not_their_positions() {
    let (mut place, log) = (Place::new(), Log::default());
    place.filter = Filter::of_names(&["COMMAND".to_owned()], &[]).unwrap();
    log.epoch();
    log.batch(5);
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(place.positions(), [2, 4]);
    assert_eq!(worker.status().acknowledged(), Position(5));
    let counts = worker.status().counts();
    let counts = counts
        .iter()
        .map(|counted| (counted.value_type, counted.exported.count, counted.skipped));
    assert_eq!(counts.collect::<Vec<_>>(), [(ValueType::Variable, 2, 3)]);
}

#[test]
fn a_stopped_thread_has_exported_all_that_was_committed() {
    let (place, log) = (Place::new(), Log::default());
    log.epoch();
    log.batch(2);
    let worker = place.worker(&log, NOTHING);
    let status = worker.status();
    let feed = Arc::new(Feed::new(Index(0)));
    let thread = ExporterThread::spawn("export".to_owned(), worker, Arc::clone(&feed)).unwrap();
    for _ in 0..50 {
        log.batch(3);
        feed.committed(Index(log.end().0 - 1), 100);
    }
    feed.stop();
    thread.join();
    assert_eq!(place.positions(), (1..=152).collect::<Vec<_>>());
    assert_eq!(status.acknowledged(), Position(152));
    assert_eq!(status.failure(), None);
}

#[test]
fn a_paused_exporter_exports_nothing_until_it_goes_on() {
    let (place, log) = (Place::new(), Log::default());
    log.epoch();
    log.batch(2);
    let feed = Arc::new(Feed::new(log.end()));
    feed.set_phase(Phase::Paused);
    let worker = place.worker(&log, NOTHING);
    let thread = ExporterThread::spawn("export".to_owned(), worker, Arc::clone(&feed)).unwrap();
    feed.stop();
    thread.join();
    assert!(place.positions().is_empty());
    let feed = Arc::new(Feed::new(log.end()));
    let worker = place.worker(&log, NOTHING);
    let thread = ExporterThread::spawn("export".to_owned(), worker, Arc::clone(&feed)).unwrap();
    feed.stop();
    thread.join();
    assert_eq!(place.positions(), [1, 2]);
}

#[test]
fn exporter_without_progress_starts_where_it_was_configured() {
    let (place, log) = (Place::new(), Log::default());
    log.epoch();
    drop(place.worker(&log, NOTHING));
    log.batch(3);
    // The store has moved ahead meanwhile; the log has kept everything.
    let mut worker = place.worker(&log, log.progress());
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(place.positions(), [1, 2, 3]);
}

#[test]
fn unusable_output_is_reported_and_releases_no_log() {
    let (place, log) = (Place::new(), Log::default());
    log.epoch();
    log.batch(2);
    fs::write(place.output(), "in the way").unwrap();
    let mut worker = place.worker(&log, NOTHING);
    let error = worker.open().unwrap_err().to_string();
    assert!(error.contains("partition-1"), "{error}");
    worker.failed(error.clone());
    assert_eq!(worker.status().failure(), Some(error));
    assert_eq!(log.released(), Index(0));
    fs::remove_file(place.output()).unwrap();
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(worker.status().failure(), None);
    assert_eq!(place.positions(), [1, 2]);
}

#[test]
fn next_leaders_exporter_continues_at_the_durable_position() {
    let log = Log::default();
    log.epoch();
    log.batch(4);
    let places = [Place::new(), Place::new()];
    let [mut former, mut next] = [0, 1].map(|node| places[node].worker(&log, NOTHING));
    former.open().unwrap();
    export_all(&mut former, &log);
    former.flush(Phase::Exporting).unwrap();
    log.batch(2);
    export_all(&mut former, &log);
    // The former leader fails, and with it what it has not flushed.
    next.status().hear(
        &skep_exporter::Checkpoint::at(former.status().durable()),
        true,
    );
    next.adopt().unwrap();
    assert_eq!(next.status().acknowledged(), Position(4));
    assert_eq!(log.released(), Index(2));
    log.epoch();
    log.batch(1);
    next.open().unwrap();
    export_all(&mut next, &log);
    next.flush(Phase::Exporting).unwrap();
    assert_eq!(places[1].positions(), [5, 6, 7]);
    // Progress behind its own is ignored.
    next.status()
        .hear(&skep_exporter::Checkpoint::at(NOTHING), true);
    next.adopt().unwrap();
    assert_eq!(next.status().acknowledged(), Position(7));
}

#[test]
fn exporter_of_a_follower_exports_nothing_until_it_leads() {
    let (place, log) = (Place::new(), Log::default());
    log.epoch();
    log.batch(3);
    let feed = Arc::new(Feed::new(log.end()));
    feed.set_leads(false);
    let worker = place.worker(&log, NOTHING);
    let status = worker.status();
    let thread = ExporterThread::spawn("exporter".to_owned(), worker, Arc::clone(&feed)).unwrap();
    // The leader's exporter has exported the first entry; this shows that the thread follows it.
    let mut heard = NOTHING;
    heard.next = Index(1);
    heard.epoch = skep_protocol::Epoch(1);
    status.hear(&skep_exporter::Checkpoint::at(heard), true);
    while status.released() != Index(1) {
        std::thread::yield_now();
    }
    assert!(!place.output().exists());
    feed.set_leads(true);
    while status.acknowledged() != Position(3) {
        std::thread::yield_now();
    }
    feed.stop();
    thread.join();
    assert_eq!(place.positions(), [1, 2, 3]);
}

#[test]
fn exporter_skips_only_records_missing_after_a_snapshot() {
    for has_it in [true, false] {
        let (place, log) = (Place::new(), Log::default());
        log.epoch();
        log.batch(2);
        let mut worker = place.worker(&log, NOTHING);
        worker.open().unwrap();
        export_all(&mut worker, &log);
        log.batch(3);
        worker.status().log_begins_after(log.progress());
        if !has_it {
            log.compact(3);
        }
        log.batch(2);
        export_all(&mut worker, &log);
        worker.flush(Phase::Exporting).unwrap();
        let left_out = if has_it { 3..3 } else { 3..6 };
        let expected: Vec<i64> = (1..=7).filter(|at| !left_out.contains(at)).collect();
        assert_eq!(place.positions(), expected);
        assert_eq!(worker.status().lost(), if has_it { 0 } else { 3 });
        assert_eq!(log.released(), log.end());
    }
}

/// Another replica with its log and its exporter's position; `None` if it is down.
struct Peer(Option<(Log, Progress)>);

impl OtherReplica for Peer {
    fn read(&self, _: &str, from: Index) -> Result<Retained, String> {
        let (mut log, durable) = self.0.clone().ok_or("broker 2 is down")?;
        let entries = match log.first()? <= from {
            true => log.read(from, log.end(), 0)?,
            false => Vec::new(),
        };
        Ok(Retained {
            entries: entries.into_iter().map(|(_, entry)| entry).collect(),
            durable: Some(durable),
            first: Some(log.first()?),
        })
    }
}

fn peers<const N: usize>(all: [Peer; N]) -> Arc<dyn skep_exporter::OtherReplicas> {
    let all = all.map(|peer| Arc::new(peer) as Arc<dyn OtherReplica>);
    Arc::new(Vec::from(all))
}

#[test]
fn snapshot_of_exported_records_needs_no_other_replica() {
    let (place, log) = (Place::new(), Log::default());
    let mut worker = place.worker(&log, NOTHING);
    log.epoch();
    log.batch(1);
    log.batch(1);
    worker
        .status()
        .hear(&skep_exporter::Checkpoint::at(log.progress()), true);
    log.epoch();
    log.compact(4);
    worker.status().log_begins_after(log.progress());
    worker.adopt().unwrap();
    log.batch(2);
    // The store is now further than the beginning of the log.
    let mut worker = place.worker(&log, log.progress());
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!((place.positions(), worker.status().lost()), (vec![3, 4], 0));
}

#[test]
fn abandoned_worker_leaves_the_position_alone() {
    let (place, log) = (Place::new(), Log::default());
    let mut worker = place.worker(&log, NOTHING);
    log.epoch();
    log.batch(2);
    worker.status().close();
    worker
        .status()
        .hear(&skep_exporter::Checkpoint::at(log.progress()), true);
    assert!(worker.adopt().is_err() && worker.open().is_err());
    assert_eq!(place.worker(&log, NOTHING).status().durable(), NOTHING);
}

#[test]
fn records_before_a_snapshot_come_from_another_replica() {
    for restarts in [false, true] {
        let (place, own, other) = (Place::new(), Log::default(), Log::default());
        let mut worker = place.worker(&own, NOTHING);
        let both = |append: fn(&Log)| [&own, &other].into_iter().for_each(append);
        both(|log| log.push(bytes::Bytes::new()));
        both(Log::epoch);
        both(|log| log.batch(2));
        let exported = other.progress();
        other.compact(3);
        (0..3).for_each(|_| both(|log| log.batch(1)));
        own.compact(6);
        worker.status().log_begins_after(own.progress());
        if restarts {
            worker = place.worker(&own, own.progress());
        }
        both(|log| log.batch(2));

        worker.set_replicas("file".to_owned(), peers([Peer(None)]));
        worker.open().unwrap();
        let error = worker.export_piece(own.end()).unwrap_err().to_string();
        assert!(error.contains("broker 2 is down"), "{error}");
        assert_eq!(worker.status().durable(), NOTHING);

        let up = Peer(Some((other, exported)));
        worker.set_replicas("file".to_owned(), peers([Peer(None), up]));
        export_all(&mut worker, &own);
        worker.flush(Phase::Exporting).unwrap();
        assert_eq!(place.positions(), [3, 4, 5, 6, 7]);
        assert_eq!(worker.status().lost(), 0);
    }
}
