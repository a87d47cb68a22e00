#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::fs;

use skep_protocol::{JobIntent, ProcessInstanceIntent, TimerIntent};
use tempfile::TempDir;

use super::*;

fn complete(job: i64) -> Subject {
    Subject::noted(JobIntent::Complete.into(), Key(job), 0, Key::NONE)
}

struct Place(TempDir);

impl Place {
    fn new() -> Place {
        Place(TempDir::new().unwrap())
    }

    fn path(&self) -> PathBuf {
        self.0.path().join("1.note")
    }

    /// Starts another process, after the one before has ended in any way.
    fn start(&self) -> CrashMarkerFile {
        CrashMarkerFile::open(&self.path()).unwrap()
    }
}

#[test]
fn second_crash_in_the_same_evaluation_is_reported() {
    let place = Place::new();
    let mut note = place.start();
    note.begins(&complete(1));
    let mut note = place.start();
    assert_eq!(note.crash_loops(), []);
    // Another evaluation comes first, and succeeds.
    note.begins(&complete(2));
    note.completed();
    note.begins(&complete(1));
    let note = place.start();
    assert_eq!(note.crash_loops(), [complete(1)]);
    assert_eq!(place.start().crash_loops(), [complete(1)], "it stays known");
}

#[test]
fn progress_within_an_evaluation_does_not_reset_its_crashes() {
    let place = Place::new();
    place.start().begins(&complete(1));
    let further = Subject::noted(JobIntent::Complete.into(), Key(1), 0, Key(77));
    let mut note = place.start();
    note.begins(&complete(1));
    note.begins(&further);
    assert_eq!(place.start().crash_loops(), [further]);
}

#[test]
fn erased_crash_marker_leaves_no_suspect() {
    let place = Place::new();
    for _ in 0..3 {
        let mut note = place.start();
        note.begins(&complete(1));
        note.completed();
        note.clear();
    }
    assert_eq!(place.start().suspects, []);
}

#[test]
fn suspect_is_cleared_when_its_evaluation_ends() {
    let place = Place::new();
    place.start().begins(&complete(1));
    let mut note = place.start();
    note.begins(&complete(1));
    note.completed();
    note.clear();
    place.start().begins(&complete(1));
    assert_eq!(place.start().crash_loops(), []);
}

#[test]
fn the_latest_suspects_are_kept() {
    let place = Place::new();
    for job in 0..20 {
        place.start().begins(&complete(job));
    }
    let suspects = place.start().suspects;
    let jobs: Vec<i64> = suspects
        .iter()
        .map(|suspect| suspect.subject.key.0)
        .collect();
    assert_eq!(jobs, [19, 18, 17, 16, 15, 14, 13, 12]);
}

#[test]
fn damaged_crash_marker_is_ignored() {
    let place = Place::new();
    place.start().begins(&complete(1));
    let bytes = fs::read(place.path()).unwrap();
    let used = (0..SLOT_AT + SLOT_BYTES + CHECKSUM_BYTES)
        .chain(SUSPECTS_AT..SUSPECTS_AT + LIST_BYTES + CHECKSUM_BYTES);
    for at in used {
        let mut damaged = bytes.clone();
        damaged[at] ^= 1;
        assert!(decode(&damaged).is_err(), "byte {at}");
    }
    for length in [0, 1, 40, 511] {
        fs::write(place.path(), &bytes[..length]).unwrap();
        assert_eq!(place.start().suspects, [], "{length} bytes");
    }
}

#[test]
fn the_format_has_not_changed() {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../testdata/golden/note-v1");
    let step = Subject::noted(TimerIntent::Trigger.into(), Key(5), 0, Key(1 << 51));
    let element = ProcessInstanceIntent::CompleteElement;
    let suspects = [
        Suspect {
            subject: Subject::noted(element.into(), Key(2), 9, Key(3)),
            deaths: 2,
        },
        Suspect {
            subject: complete(4),
            deaths: 1,
        },
    ];
    let bytes = encode(Some(step), &suspects);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(&golden, &bytes).unwrap();
    }
    assert_eq!(bytes, fs::read(&golden).unwrap());
    assert_eq!(decode(&bytes), Ok((Some(step), suspects.to_vec())));
}
