//! What a moment must have, according to the replicas' own logs: read from the disks of killed
//! brokers, and folded as simply as possible, without anything that a restore uses.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use skep_log::{GroupId, LogOptions, LogStore, RealFiles};
use skep_protocol::{
    Batch, CUT_KEY, Cut, Intent, LogEntry, ProcessInstanceIntent, RecordValue, WriteOp,
};

/// Version, kind and term of an entry, before what the partition has proposed.
const HEADER_BYTES: usize = 10;
/// The kind of an entry with something that was proposed.
const PROPOSAL: u8 = 1;

pub type Pairs = BTreeMap<Bytes, Bytes>;

/// The batches of one partition that every replica applies, with their cuts.
pub struct Shadow(Vec<(Batch, i64)>);

/// A partition's state at a moment.
#[derive(Default)]
pub struct Expected {
    pub pairs: Pairs,
    /// Epoch, sequence and position.
    pub applied: (u64, u64, i64),
    /// The last process instance that was completed.
    pub completed: Option<i64>,
}

/// The log of a partition in this data directory, and how far it goes by term and index.
fn read(data: &Path, partition: u32) -> ((u64, u64), Vec<Bytes>) {
    let options = LogOptions {
        marks: Some(data.join("log.synced")),
        ..LogOptions::default()
    };
    let (log, _) = LogStore::open(Arc::new(RealFiles), &data.join("log"), options).unwrap();
    let group = log.group(GroupId(partition));
    let (first, next) = (group.first_index().unwrap(), group.next_index().unwrap());
    assert_eq!(
        first, 0,
        "the log of partition {partition} was kept from its beginning"
    );
    let mut entries = Vec::new();
    while (entries.len() as u64) < next {
        let some = group.read(entries.len() as u64..next, 1 << 20).unwrap();
        entries.extend(some.into_iter().map(|(_, entry)| entry));
    }
    log.close();
    let term = entries.last().map_or(0, |last| {
        u64::from_le_bytes(last[2..HEADER_BYTES].try_into().unwrap())
    });
    ((term, next), entries)
}

impl Shadow {
    /// Reads the log of a partition from the replica whose log is the furthest: only that one
    /// certainly has everything that was committed.
    pub fn of(partition: u32, data: &[&Path]) -> Shadow {
        let logs = data.iter().map(|data| read(data, partition));
        let (_, entries) = logs.max_by_key(|(end, _)| *end).unwrap();
        let (mut epoch, mut sequence) = (0, 0);
        let mut batches = Vec::new();
        for entry in entries {
            if entry[1] != PROPOSAL {
                continue;
            }
            match LogEntry::decode(&entry[HEADER_BYTES..]).unwrap() {
                LogEntry::Epoch(_) => (epoch, sequence) = (epoch + 1, 0),
                LogEntry::Batch(batch) => {
                    if (batch.header.epoch.0, batch.header.sequence.0) == (epoch, sequence + 1) {
                        sequence += 1;
                        let cut = batch.writes.iter().find(|(key, _)| *key == CUT_KEY[..]);
                        let cut = cut.map_or(0, |(_, op)| match op {
                            WriteOp::Insert(value) | WriteOp::Put(value) => {
                                Cut::decode(value).unwrap().id.0
                            }
                            WriteOp::Delete => 0,
                        });
                        batches.push((batch, cut));
                    }
                }
            }
        }
        Shadow(batches)
    }

    /// The ids of all cuts.
    pub fn cuts(&self) -> BTreeSet<i64> {
        let cuts = self.0.iter().map(|(_, cut)| *cut);
        cuts.filter(|cut| *cut != 0).collect()
    }

    /// When the first batch behind a cut began.
    pub fn passed_at(&self, cut: i64) -> i64 {
        let first = self.0.iter().find(|(_, found)| *found >= cut);
        first.unwrap().0.header.time
    }

    /// The state right before the first batch with this cut or a later one.
    pub fn at(&self, cut: i64) -> Expected {
        // The first batch behind the cut says what it follows; a new epoch may have begun since the
        // batch before it.
        let behind = self.0.iter().find(|(_, found)| *found >= cut);
        let behind = &behind.unwrap().0.header;
        let mut expected = Expected {
            applied: (
                behind.epoch.0,
                behind.sequence.0 - 1,
                behind.first_position.0 - 1,
            ),
            ..Expected::default()
        };
        for (batch, _) in self.0.iter().take_while(|(_, found)| *found < cut) {
            for (key, op) in &batch.writes {
                match op {
                    WriteOp::Insert(value) | WriteOp::Put(value) => {
                        expected.pairs.insert(key.clone(), value.clone())
                    }
                    WriteOp::Delete => expected.pairs.remove(key),
                };
            }
            for record in &batch.records {
                if record.intent == Intent::ProcessInstance(ProcessInstanceIntent::ElementCompleted)
                    && let RecordValue::ProcessInstance(value) = &record.value
                    && value.process_instance_key == record.key.0
                {
                    expected.completed = Some(record.key.0);
                }
            }
        }
        expected
    }
}
