//! A flipped bit on the broker's disk: the affected partition stops and reports where the damage is
//! and what to do; the others continue.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use crate::common::restorable::files_below;
use crate::common::{PAUSE, Place, Running, TIMEOUT, repository};

/// The partition with the damaged data; the other one is partition 1.
const DAMAGED: u32 = 2;
/// Size of a variable, so that the content has many blocks.
const PAYLOAD_BYTES: usize = 4_000;

/// A place with two partitions and instances on both.
fn with_instances(count: u32) -> (Place, Running) {
    let place = Place::new(2);
    let broker = place.start();
    let order = repository().join("examples/order.bpmn");
    place.skep(&["deploy", order.to_str().unwrap()]);
    let payload = format!(r#"{{"payload": "{}"}}"#, letters(PAYLOAD_BYTES));
    let count = count.to_string();
    place.skep(&["start", "order", "--count", &count, "--variables", &payload]);
    (place, broker)
}

/// Incompressible letters.
fn letters(count: usize) -> String {
    let mut state = 1_u32;
    let mut letter = || {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        char::from(b'a' + (state >> 24) as u8 % 26)
    };
    (0..count).map(|_| letter()).collect()
}

fn flip(file: &Path, at: u64) {
    let mut bytes = fs::read(file).unwrap();
    bytes[at as usize] ^= 0x10;
    fs::write(file, bytes).unwrap();
}

/// The start of the block that contains this byte of a table file (docs/internals/formats/store.md).
fn block_at(file: &Path, at: u64) -> u64 {
    let bytes = fs::read(file).unwrap();
    let begins = |from: &usize| bytes[*from..].starts_with(b"LSM\x03");
    (0..=at as usize).rfind(begins).unwrap() as u64
}

/// The broker's report about its partitions, once it shows that these have stopped; they are logged
/// before.
#[track_caller]
fn await_failures(place: &Place, stopped: &[u32]) -> serde_json::Value {
    let end = Instant::now() + TIMEOUT;
    loop {
        let (status, partitions) = place.get("/actuator/partitions");
        assert_eq!(status, 200);
        let partitions: serde_json::Value = serde_json::from_str(&partitions).unwrap();
        let has_failed = |one: &u32| partitions[one.to_string()]["failure"].is_string();
        if stopped.iter().all(has_failed) {
            return partitions;
        }
        assert!(Instant::now() < end, "{partitions}");
        std::thread::sleep(PAUSE);
    }
}

/// Checks that the partition has stopped with a message that contains the file, the offset and the
/// advice, and that the other partition works.
fn assert_stopped(place: &Place, broker: &mut Running, file: &Path, offset: u64) {
    let said = broker.line("restore a backup");
    let place_named = format!("{} at offset {offset}", file.display());
    for part in [&place_named, "Other partitions continue", "directory aside"] {
        assert!(said.contains(part), "{part}: {said}");
    }
    let partitions = await_failures(place, &[DAMAGED]);
    let failure = |partition: u32| partitions[partition.to_string()]["failure"].clone();
    assert!(failure(1).is_null(), "{partitions}");
    assert!(
        failure(DAMAGED).as_str().unwrap().contains(&place_named),
        "{partitions}"
    );
    let (status, _) = place.get("/actuator/health/readiness");
    assert_eq!(status, 503, "not all partitions lead");
    let (status, _) = place.get("/actuator/health/liveness");
    assert_eq!(status, 200, "a restart would change nothing");

    place.skep(&["work", "payment", "--idle", "1s"]);
    place.skep(&["start", "order", "--count", "5"]);
    let worked = place.skep(&["work", "payment", "--idle", "1s"]);
    assert!(worked.contains("Completed 5 jobs"), "{worked}");
}

fn store_files(place: &Place) -> Vec<PathBuf> {
    let directory = place
        .data()
        .join(format!("partitions/{DAMAGED}/tree/tables"));
    files_below(&directory)
}

#[test]
fn store_damage_found_at_start_stops_the_partition() {
    let (place, broker) = with_instances(2);
    assert_eq!(broker.stop(), Some(0));
    let files = store_files(&place);
    // The last written pairs contain the position in the log. They are in the last data block,
    // which is the first one here because there is so little data.
    let file = files.last().unwrap();
    flip(file, 100);
    let mut broker = place.start();
    assert_stopped(&place, &mut broker, file, 0);
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn store_damage_found_while_running_stops_the_partition() {
    let (place, broker) = with_instances(40);
    assert_eq!(broker.stop(), Some(0));
    let files = store_files(&place);
    let file = files
        .iter()
        .max_by_key(|file| fs::metadata(file).unwrap().len());
    let file = file.unwrap();
    // The variables are in the middle. The first blocks are read at start.
    let at = fs::metadata(file).unwrap().len() / 2;
    let block = block_at(file, at);
    flip(file, at);
    let mut broker = place.start();
    let (status, _) = place.get("/actuator/health/readiness");
    assert_eq!(status, 200, "nobody has read it");
    // The jobs of that partition are unavailable; those of the other one are available.
    place.run(&["work", "payment", "--idle", "1s"]);
    assert_stopped(&place, &mut broker, file, block);
    assert_eq!(broker.stop(), Some(0));
}

/// An entry of the partition in the log: the file, the offset of its frame, and the middle of its
/// payload.
struct Frame {
    file: PathBuf,
    offset: u64,
    middle: u64,
}

/// The entries of the partition in the log, oldest first (docs/internals/formats/log.md).
fn frames(place: &Place) -> Vec<Frame> {
    const DATA_START: usize = 1024;
    const SECTOR: usize = 4096;
    const BATCH_HEADER: usize = 32;
    const FRAME_HEADER: usize = 36;
    const ENTRY: u8 = 1;
    let mut frames = Vec::new();
    for file in files_below(&place.data().join("log")) {
        let bytes = fs::read(&file).unwrap();
        let number = |at: usize| u32::from_le_bytes(bytes[at..at + 4].try_into().unwrap());
        let mut batch = DATA_START;
        while bytes.get(batch..batch + 4) == Some(b"SKB1") {
            let mut at = batch + BATCH_HEADER;
            for _ in 0..number(batch + 4) {
                let payload = number(at + 24) as usize;
                if bytes[at] == ENTRY && number(at + 4) == DAMAGED {
                    frames.push(Frame {
                        file: file.clone(),
                        offset: at as u64,
                        middle: (at + FRAME_HEADER + payload / 2) as u64,
                    });
                }
                at += FRAME_HEADER + payload;
            }
            batch = at.next_multiple_of(SECTOR);
        }
    }
    frames
}

#[test]
fn a_damaged_log_entry_stops_its_partition_at_start() {
    let (place, broker) = with_instances(10);
    broker.kill();
    let mut frames = frames(&place);
    // Not the last entry, which could not be distinguished from an incomplete write when the broker
    // was killed.
    let frame = frames.remove(frames.len() - 3);
    flip(&frame.file, frame.middle);
    let mut broker = place.start();
    assert_stopped(&place, &mut broker, &frame.file, frame.offset);
    assert_eq!(broker.stop(), Some(0));
}

/// Neither with its content nor without: otherwise acknowledged commands would be lost silently.
#[test]
fn a_broker_alone_does_not_begin_again_without_its_log() {
    for with_content in [true, false] {
        let (place, broker) = with_instances(2);
        broker.kill();
        fs::remove_dir_all(place.data().join("log")).unwrap();
        if !with_content {
            for partition in 1..=2 {
                fs::remove_dir_all(place.data().join(format!("partitions/{partition}"))).unwrap();
            }
        }
        let mut broker = place.start();
        broker.line("the log is gone");
        let partitions = await_failures(&place, &[1, 2]);
        for partition in ["1", "2"] {
            let failure = partitions[partition]["failure"].as_str().unwrap();
            assert!(failure.contains("restore a backup"), "{failure}");
        }
        assert_eq!(place.get("/actuator/health/readiness").0, 503);
        assert_eq!(broker.stop(), Some(0));
    }
}
