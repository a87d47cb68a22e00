//! A checkpoint is stored, replicated, migrated and inherited.

use std::fs;
use std::path::PathBuf;

use super::*;

/// A store with the checkpoint of the parent timeline, and later of the current one.
struct Store {
    checkpoint: Mutex<Option<Checkpoint>>,
    is_admitted: bool,
}

impl CheckpointStore for Store {
    fn read(&self) -> Result<Vec<StoredCheckpoint>, String> {
        let stored = |checkpoint| StoredCheckpoint {
            timeline: TIMELINE.id,
            since_ms: 0,
            checkpoint,
        };
        Ok(Vec::from_iter(
            self.checkpoint.lock().unwrap().clone().map(stored),
        ))
    }
    fn write(&self, checkpoint: &Checkpoint, _: i64) -> Result<(), String> {
        *self.checkpoint.lock().unwrap() = Some(checkpoint.clone());
        Ok(())
    }
    fn timeline(&self) -> u64 {
        TIMELINE.id
    }
    fn parent(&self) -> Option<u64> {
        Some(1)
    }
    fn has_parent(&self) -> Result<bool, String> {
        Ok(true)
    }
    fn is_admitted(&self) -> Result<bool, String> {
        Ok(self.is_admitted)
    }
    fn has_timeline(&self) -> bool {
        true
    }
}

fn store(position: Option<i64>, is_admitted: bool) -> Arc<Store> {
    let checkpoint = position
        .map(|at| Checkpoint::of_stored(None, Position(at)))
        .into();
    Arc::new(Store {
        checkpoint,
        is_admitted,
    })
}

/// A worker whose empty log continues after position 10.
fn restored(place: &Place, store: &Arc<Store>) -> Worker {
    let (_, _, mut archive) = written();
    // The indexes are those of the parent's log.
    for batch in &mut archive.0 {
        batch.after.next = Index(0);
    }
    let position = Position(10);
    let mut worker = place.worker(
        &Log::default(),
        Progress {
            position,
            ..NOTHING
        },
    );
    worker.set_lineage(Arc::new(archive), Some(store.clone()));
    worker
}

#[test]
fn inherited_records_are_exported_or_reported() {
    for (stored, is_admitted, first, lost) in [
        (None, true, 11, 0),
        (Some(12), true, 11, 0),
        (Some(4), true, 5, 0),
        (Some(4), false, 11, 6),
    ] {
        let place = Place::new();
        let mut worker = restored(&place, &store(stored, is_admitted));
        worker.open().unwrap();
        drain(&mut worker, &Log::default()).unwrap();
        assert_eq!(place.positions(), Vec::from_iter(first..=10));
        assert_eq!(worker.status().lost(), lost);
    }
}

#[test]
fn interrupted_catch_up_continues_after_the_last_intact_line() {
    let (place, store) = (Place::new(), store(Some(2), true));
    let mut worker = restored(&place, &store);
    worker.open().unwrap();
    worker.open().unwrap();
    for phase in [Phase::Exporting, Phase::SoftPaused] {
        worker.export_piece(Index(0)).unwrap();
        worker.flush(phase).unwrap();
    }
    let text = fs::read(&place.files()[0]).unwrap();
    fs::write(&place.files()[0], &text[..text.len() - 9]).unwrap();
    let mut worker = restored(&place, &store);
    worker.open().unwrap();
    drain(&mut worker, &Log::default()).unwrap();
    assert_eq!(place.positions(), Vec::from_iter(3..=10));
    assert_eq!(place.files().len(), 1);
}

#[test]
fn published_position_never_passes_unexported_records() {
    let (place, store) = (Place::new(), store(Some(2), true));
    let mut worker = restored(&place, &store);
    let mut publisher = Publisher::new(store.clone(), worker.status(), SinkKind::Files);
    let mut published = || {
        publisher.publish(true).unwrap();
        store.read().unwrap()[0].checkpoint.exported.0
    };
    assert_eq!(published(), 2);
    worker.open().unwrap();
    worker.export_piece(Index(0)).unwrap();
    assert_eq!((published(), worker.status().lag().records), (2, 8));
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(published(), 4);
}

#[test]
fn an_exporter_of_an_earlier_release_is_not_taken_for_a_new_one() {
    let place = Place::new();
    let mut worker = restored(&place, &store(None, true));
    worker.status().may_predate_restore();
    worker.open().unwrap();
    drain(&mut worker, &Log::default()).unwrap();
    assert_eq!(place.positions(), Vec::from_iter(1..=10));
}

#[test]
fn a_restore_carries_the_checkpoint_to_a_cluster_with_another_store() {
    let place = Place::new();
    let stored = Checkpoint::of_stored(None, Position(6));
    stored.restore_to(&path(&place, "")).unwrap();
    let mut worker = restored(&place, &store(None, false));
    worker.open().unwrap();
    assert_eq!(worker.status().gaps(), [gap(7, 10)]);
}

fn path(place: &Place, extension: &str) -> PathBuf {
    place
        .directory
        .path()
        .join("position")
        .with_extension(extension)
}

fn golden(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
        .join("../../../testdata/golden")
        .join(name)
}

/// A log that reaches the position in the golden files.
fn long_log() -> Log {
    let log = Log::default();
    (0..5).for_each(|_| log.epoch());
    log
}

#[test]
fn the_files_of_level_3_become_one_checkpoint() {
    let (place, log) = (Place::new(), long_log());
    for (name, extension) in [
        ("position-v1", ""),
        ("replayed-v1", "replayed"),
        ("position-v1", "contested"),
        ("gaps-v2", "gaps"),
    ] {
        fs::copy(
            golden(&format!("export-{name}.bin")),
            path(&place, extension),
        )
        .unwrap();
    }
    let start = || place.worker(&log, NOTHING).status();
    let checkpoint = start().checkpoint();
    assert_eq!(
        (checkpoint.start, checkpoint.exported),
        (Some(Position(0)), Position(1234))
    );
    assert_eq!(
        (checkpoint.tenure, checkpoint.contested_until),
        (Tenure::Current, 5)
    );
    assert_eq!(checkpoint.replay.unwrap().at, Position(4));
    assert_eq!(
        (checkpoint.gaps[0].gap, checkpoint.gaps[0].id),
        (gap(3, 9), 1000)
    );
    // As after a kill between the new file and the deletion of the old ones.
    fs::copy(golden("export-gaps-v1.bin"), path(&place, "gaps")).unwrap();
    assert_eq!(start().checkpoint(), checkpoint);
    assert_eq!(
        crate::support::files(place.directory.path()),
        [path(&place, "checkpoint")]
    );
    let expected = golden("export-checkpoint-v1.bin");
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::copy(path(&place, "checkpoint"), &expected).unwrap();
    }
    assert_eq!(start().checkpoint(), checkpoint);
    fs::copy(expected, path(&place, "checkpoint")).unwrap();
    assert_eq!(start().checkpoint(), checkpoint);
}

#[test]
fn level_3_messages_carry_a_checkpoint() {
    let (_, log, _) = written();
    let status = Status::new(log.progress());
    status.add_gap(gap(3, 4));
    status.set_replay(ReplayProgress {
        id: 5,
        from: Position(0),
        at: Position(2),
        until: Position(6),
    });
    let sent = Checkpoint {
        tenure: Tenure::Current,
        contested_until: 9,
        ..status.checkpoint()
    };
    let heard = Status::new(NOTHING);
    let packed = |next, epoch, sequence, position| Progress {
        next: Index(next),
        epoch: skep_protocol::Epoch(epoch),
        sequence: skep_protocol::Sequence(sequence),
        position: Position(position),
    };
    for (suffix, packed) in [
        ("/gap", packed(3, sent.gaps[0].id, 0, 4)),
        ("", log.progress()),
        ("/replay", packed(5, 0, 6, 2)),
        ("/contested", packed(9, 0, 0, 0)),
    ] {
        let part = skep_exporter::migrations::of_message(suffix, packed, SinkKind::Records);
        heard.hear(&part.unwrap(), true);
    }
    assert_eq!(heard.heard(), Some((log.progress(), Position(10))));
    assert_eq!(
        Checkpoint {
            progress: sent.progress,
            exported: sent.exported,
            ..heard.checkpoint()
        },
        sent
    );
}

#[test]
fn a_torn_write_leaves_the_checkpoint_before_and_a_lost_one_skips_nothing() {
    let (place, log, archive) = written();
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    drain(&mut worker, &log).unwrap();
    let (file, start) = (path(&place, "checkpoint"), || {
        place.worker(&log, log.progress())
    });
    let mut bytes = fs::read(&file).unwrap();
    let exported = [30, 4096 + 30].map(|at| {
        let mut torn = bytes.clone();
        torn[at] ^= 1;
        fs::write(&file, torn).unwrap();
        start().status().checkpoint().exported.0
    });
    assert!([[8, 10], [10, 8]].contains(&exported), "{exported:?}");
    bytes.fill(0);
    fs::write(&file, bytes).unwrap();
    let mut worker = start();
    worker.set_lineage(Arc::new(archive), None);
    worker.open().unwrap();
    drain(&mut worker, &log).unwrap();
    assert_eq!(place.positions()[10..], Vec::from_iter(1..=10));
}

#[test]
fn gaps_are_stored_merged_acknowledged_and_bounded() {
    let (place, log) = (Place::new(), Log::default());
    let start = || place.worker(&log, NOTHING).status();
    fs::copy(golden("export-gaps-v1.bin"), path(&place, "gaps")).unwrap();
    let status = start();
    assert_eq!(status.gaps(), [gap(3, 9), gap(20, 21)]);
    status.acknowledge_gaps([(3, 9), (20, 21)].into());
    status.add_gap(gap(20, 23));
    status.store().unwrap();
    let listed = start().listed_gaps();
    assert_eq!(
        (
            listed[0].is_acknowledged,
            listed[1].is_acknowledged,
            status.lost()
        ),
        (true, false, 2)
    );

    let long = |at: i64| ListedGap {
        gap: gap(i64::MAX - 99 + at, i64::MAX),
        id: u64::MAX - 99 + at.cast_unsigned(),
        replay: u64::MAX,
        is_acknowledged: false,
    };
    let gaps = Vec::from_iter((0..40).map(long));
    status.hear(
        &Checkpoint {
            gaps: gaps.clone(),
            ..Checkpoint::default()
        },
        false,
    );
    status.store().unwrap();
    assert_eq!(
        start().listed_gaps(),
        gaps[gaps.len() - limits::GAPS_SHOWN..]
    );
}

#[test]
fn a_replica_that_got_the_exporter_later_does_not_skip_the_backlog() {
    let (place, log, archive) = written();
    let mut worker = place.worker(&log, log.progress());
    worker
        .status()
        .hear(&Checkpoint::at(archive.0[1].after), true);
    worker.set_lineage(Arc::new(archive), None);
    worker.adopt().unwrap();
    log.compact(log.end().0);
    worker.open().unwrap();
    drain(&mut worker, &log).unwrap();
    assert_eq!(place.positions(), Vec::from_iter(5..=10));
}

#[test]
fn a_follower_sends_only_what_the_leader_lacks() {
    let [leader, follower] = [NOTHING; 2].map(Status::new);
    follower.add_gap(gap(3, 4));
    follower.hear(&leader.news(true).unwrap(), true);
    leader.hear(&follower.news(false).unwrap(), false);
    follower.hear(&leader.news(true).unwrap(), true);
    assert_eq!(
        (leader.gaps(), follower.news(false)),
        (vec![gap(3, 4)], None)
    );
}
