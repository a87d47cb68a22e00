//! Files that go beyond the stored position.

use std::fs;

use skep_exporter::Phase;

use crate::support::{Log, NOTHING, Place, export_all};

/// Logs with other batch sizes have other records at the same positions.
fn log(batches: &[usize]) -> Log {
    let log = Log::default();
    log.epoch();
    for records in batches {
        log.batch(*records);
    }
    log
}

fn run(place: &Place, batches: &[usize], phase: Phase) {
    let log = log(batches);
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(phase).unwrap();
}

fn contents(place: &Place) -> Vec<Vec<u8>> {
    let files = place.files().into_iter();
    files.map(|file| fs::read(file).unwrap()).collect()
}

#[test]
fn an_older_data_directory_deletes_no_records() {
    for file_bytes_max in [1, 1 << 20] {
        let mut place = Place::new();
        place.file_bytes_max = file_bytes_max;
        let position = place.directory.path().join("position.checkpoint");
        run(&place, &[2], Phase::Exporting);
        let copy = fs::read(&position).unwrap();
        run(&place, &[2, 3], Phase::Exporting);
        run(&place, &[2, 3, 1], Phase::Exporting);
        let before = contents(&place);

        fs::write(&position, copy).unwrap();
        run(&place, &[2, 1], Phase::Exporting);
        assert_eq!(place.positions(), [1, 2, 3, 4, 5, 6]);
        // The first two attempts end before their position is stored.
        for phase in [Phase::SoftPaused, Phase::SoftPaused, Phase::Exporting] {
            run(&place, &[2, 1, 2], phase);
            assert_eq!(place.positions(), [1, 2, 3, 4, 5, 6, 4, 5]);
            assert_eq!(contents(&place).split_last().unwrap().1, before);
        }
    }
}

#[test]
fn a_torn_or_zeroed_tail_is_repaired() {
    let place = Place::new();
    run(&place, &[2], Phase::Exporting);
    let synced = contents(&place)[0].len();
    run(&place, &[2, 3], Phase::SoftPaused);
    let whole = contents(&place);
    let ends = (synced..whole[0].len()).filter(|at| whole[0][*at] == b'\n');
    for at in ends.flat_map(|end| [end - 200, end - 1, end]) {
        let mut zeroed = whole[0].clone();
        zeroed[at] = 0;
        for damaged in [&whole[0][..=at], &zeroed] {
            fs::write(&place.files()[0], damaged).unwrap();
            run(&place, &[2, 3], Phase::SoftPaused);
            assert!(contents(&place) == whole, "damaged at byte {at}");
        }
    }
}

#[test]
fn a_returning_leader_continues_its_series() {
    let place = Place::new();
    run(&place, &[2], Phase::Exporting);
    run(&place, &[2, 2], Phase::SoftPaused);
    let log = log(&[2, 2, 2]);
    let mut worker = place.worker(&log, NOTHING);
    worker
        .status()
        .hear(&skep_exporter::Checkpoint::at(log.progress()), true);
    worker.adopt().unwrap();
    log.batch(1);
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(place.positions(), [1, 2, 3, 4, 7]);
    assert_eq!(place.files().len(), 1);
}

#[test]
fn records_after_an_undo_are_in_the_last_file() {
    let place = Place::new();
    let position = place.directory.path().join("position.checkpoint");
    run(&place, &[3], Phase::Exporting);
    let original = fs::read(&position).unwrap();
    fs::remove_file(&position).unwrap();
    run(&place, &[1, 1], Phase::Exporting);
    fs::write(&position, original).unwrap();
    for phase in [Phase::SoftPaused, Phase::Exporting] {
        run(&place, &[3, 1], phase);
        assert_eq!(place.positions(), [1, 2, 3, 1, 2, 4]);
        assert_eq!(place.files().len(), 3);
    }
}

#[test]
fn records_written_to_a_removed_file_are_exported_again() {
    let (place, log) = (Place::new(), log(&[2, 2]));
    run(&place, &[2], Phase::Exporting);
    let mut worker = place.worker(&log, NOTHING);
    worker.open().unwrap();
    fs::remove_file(&place.files()[0]).unwrap();
    export_all(&mut worker, &log);
    assert!(worker.flush(Phase::Exporting).is_err());
    worker.open().unwrap();
    export_all(&mut worker, &log);
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(place.positions(), [3, 4]);
}
