//! What it costs to index an instance, from the log to a part, counted in allocations.

use std::time::Duration;

use bytes::Bytes;
use skep_bpmn::builder::ProcessBuilder;
use skep_exporter::{CommittedLog, Filter, Phase, Progress, Source, Worker};
use skep_index::Settings;
use skep_protocol::{
    Batch, BatchHeader, CheckpointId, Epoch, Index, LogEntry, PartitionId, Position, Sequence,
};

use crate::harness::Harness;

const INSTANCES: u64 = 100;

#[derive(Default)]
struct Log {
    entries: Vec<Bytes>,
    records: usize,
}

impl Log {
    /// A log with an entry for the start of each instance, and one for each job.
    fn of(instances: u64, tasks: usize, variable_bytes: usize) -> Log {
        let mut process = ProcessBuilder::new("p").start();
        for task in 0..tasks {
            process = process.service_task(&format!("task-{task}"), "work");
        }
        let (mut harness, mut log) = (Harness::with(&process.end().xml()), Log::default());
        harness.checks = false;
        for number in 0..instances {
            let text = format!("{number:0variable_bytes$}");
            harness.create("p", &format!(r#"{{"item":"honey","text":"{text}"}}"#));
            log.append(&harness);
            for _ in 0..tasks {
                harness.work("work", "{}");
                log.append(&harness);
            }
        }
        log
    }

    fn append(&mut self, harness: &Harness) {
        let header = BatchHeader {
            epoch: Epoch(1),
            sequence: Sequence(self.entries.len() as u64 + 1),
            time: harness.time,
            first_position: Position(self.records as i64 + 1),
            checkpoint: CheckpointId::NONE,
        };
        let batch = Batch {
            header,
            records: harness.records[self.records..].to_vec(),
            writes: Vec::new(),
        };
        self.entries.push(LogEntry::Batch(batch).encode());
        self.records = harness.records.len();
    }
}

impl CommittedLog for Log {
    fn first(&self) -> Result<Index, String> {
        Ok(Index(0))
    }

    fn end(&self) -> Result<Index, String> {
        Ok(Index(self.entries.len() as u64))
    }

    fn read(
        &mut self,
        from: Index,
        to: Index,
        bytes_max: usize,
    ) -> Result<Vec<(Index, Bytes)>, String> {
        let (mut read, mut bytes) = (Vec::new(), 0);
        for index in from.0..to.0 {
            let entry = std::mem::take(&mut self.entries[index as usize]);
            bytes += entry.len();
            read.push((Index(index), entry));
            if bytes >= bytes_max {
                break;
            }
        }
        Ok(read)
    }

    fn release(&mut self, _: Index) {}
}

/// Allocations to read a log, fold its records and flush the rows.
fn allocations(log: Log) -> u64 {
    let directory = tempfile::tempdir().unwrap();
    let (writer, index) =
        skep_index::open(&directory.path().join("index"), Settings::default()).unwrap();
    let (end, last) = (log.end().unwrap(), Position(log.records as i64));
    let source = Source {
        partition: PartitionId(1),
        log: Box::new(log),
        begin: Progress {
            next: Index(0),
            epoch: Epoch(1),
            sequence: Sequence(0),
            position: Position(0),
        },
        position: directory.path().join("position"),
    };
    let mut worker =
        Worker::new(source, Box::new(writer), Filter::default(), Duration::MAX).unwrap();
    worker.open().unwrap();
    let counted = allocation_counter::measure(|| {
        while worker.next() < end {
            worker.export_piece(end).unwrap();
        }
        worker.flush(Phase::Exporting).unwrap();
    });
    assert_eq!(index.indexed(), last);
    counted.count_total
}

/// Without the fixed cost of a part, which some thousand instances share in a broker.
fn allocations_per_instance(tasks: usize, variable_bytes: usize) -> f64 {
    let of = |instances| allocations(Log::of(instances, tasks, variable_bytes));
    (of(1 + INSTANCES) - of(1)) as f64 / INSTANCES as f64
}

#[test]
fn an_instance_with_one_task_needs_few_allocations() {
    let counted = allocations_per_instance(1, 10);
    assert!(counted < 3.0, "{counted} allocations");
}

#[test]
fn ten_tasks_with_5_kb_need_few_allocations() {
    let counted = allocations_per_instance(10, 5_000);
    assert!(counted < 8.0, "{counted} allocations");
}
