//! Measures the processor time that it takes to decode and fold the records of an instance with one
//! task: `cargo run --release -p skep-index --example fold`.

#![allow(clippy::unwrap_used, reason = "a measurement may panic")]

#[allow(dead_code, reason = "the engine's tests use the rest")]
#[path = "../../../engine/engine/tests/conformance/harness.rs"]
mod harness;
#[allow(unused, reason = "the engine's tests use the rest")]
#[path = "../../../engine/engine/tests/conformance/helpers.rs"]
mod helpers;
#[allow(unused, reason = "the engine's tests use the rest")]
#[path = "../../../engine/engine/tests/conformance/hierarchy.rs"]
mod hierarchy;

use std::time::Duration;

use skep_bpmn::builder::ProcessBuilder;
use skep_exporter::Exported;
use skep_index::{Folder, Rows};
use skep_protocol::{
    Batch, BatchHeader, CheckpointId, Epoch, LogEntry, Need, PartitionId, Position, Sequence,
};

use harness::Harness;

const INSTANCES: u32 = 5_000;
/// Instances whose jobs a worker takes together.
const AT_ONCE: u32 = 50;

/// What the kernel has counted for this thread, so that others on the machine matter less.
fn processor_time() -> Duration {
    let counted = std::fs::read_to_string("/proc/thread-self/schedstat").unwrap();
    let nanos = counted.split(' ').next().unwrap().parse().unwrap();
    Duration::from_nanos(nanos)
}

/// Log entries, each with the position of its first record.
fn entries() -> Vec<(i64, Vec<u8>)> {
    let task = ProcessBuilder::new("p")
        .start()
        .service_task("task", "work")
        .end();
    let mut harness = Harness::with(&task.xml());
    harness.checks = false;
    let (mut entries, mut first) = (Vec::new(), 0);
    for _ in 0..INSTANCES / AT_ONCE {
        for index in 0..AT_ONCE {
            harness.create("p", &format!(r#"{{"item":"honey","amount":{index}}}"#));
        }
        for (job, _) in harness.activate("work", AT_ONCE as i32) {
            harness.complete(job, r#"{"done":true}"#).unwrap();
        }
        let header = BatchHeader {
            epoch: Epoch(1),
            sequence: Sequence(1),
            time: harness.time,
            first_position: Position(first as i64 + 1),
            checkpoint: CheckpointId::NONE,
        };
        let records = harness.records[first..].to_vec();
        let batch = Batch {
            header,
            records,
            writes: Vec::new(),
        };
        entries.push((first as i64, LogEntry::Batch(batch).encode().to_vec()));
        first = harness.records.len();
    }
    let encoded = harness.records.iter().map(|record| {
        let mut out = Vec::new();
        record.encode(&mut out);
        out.len()
    });
    let of_each = |number: usize| number as f64 / f64::from(INSTANCES);
    println!(
        "an instance has {} records of {} bytes, compressed {}",
        of_each(first),
        of_each(encoded.sum()),
        of_each(entries.iter().map(|(_, entry)| entry.len()).sum())
    );
    entries
}

fn run(entries: &[(i64, Vec<u8>)], need: Option<Need>, with_rows: bool) -> Duration {
    let (mut rows, mut folder) = (Rows::default(), Folder::new(&[]));
    let begin = processor_time();
    for (first, entry) in entries {
        let mut position = *first;
        let mut records = LogEntry::records(entry).unwrap();
        let needs = |record_type, intent| need.unwrap_or(Folder::needs(record_type, intent));
        while let Some((_, record)) = records.next(needs).unwrap() {
            position += 1;
            if let Some(record) = record.filter(|_| with_rows) {
                let exported = Exported {
                    partition: PartitionId(1),
                    position: Position(position),
                    timestamp: 1_700_000_000_000,
                    record,
                    hidden: None,
                };
                folder.apply(&mut rows, &exported).unwrap();
            }
        }
    }
    (processor_time() - begin) / INSTANCES
}

fn decompress(entries: &[(i64, Vec<u8>)]) -> Duration {
    let begin = processor_time();
    for (_, entry) in entries {
        std::hint::black_box(LogEntry::records(entry).unwrap());
    }
    (processor_time() - begin) / INSTANCES
}

fn main() {
    let entries = entries();
    for _ in 0..5 {
        println!(
            "an instance: decompressed {:?}, passed over {:?}, decoded whole {:?}, as needed {:?}, and folded {:?}",
            decompress(&entries),
            run(&entries, Some(Need::Nothing), false),
            run(&entries, Some(Need::All), false),
            run(&entries, None, false),
            run(&entries, None, true),
        );
    }
}
