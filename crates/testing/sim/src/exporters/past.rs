//! A partition's log, its timelines, and the checkpoints in its backup store.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use antidote::Mutex;
use bytes::Bytes;
use skep_exporter::{
    ArchiveReader, ArchivedBatch, Checkpoint, CheckpointStore, Descent, Election, Epochs, Lineage,
    Progress, Relation, StoredCheckpoint,
};
use skep_protocol::values::Variable;
use skep_protocol::{
    Batch, BatchHeader, CheckpointId, EpochEntry, Hierarchy, Index, Key, LogEntry,
    OperationReference, Position, Record, RecordType, Sequence, Tenant, TimelineName,
    VariableIntent,
};

use super::cluster::Setup;

/// A batch, with the ids of its records.
#[derive(Clone)]
pub struct Written {
    pub header: BatchHeader,
    pub ids: Vec<i64>,
    pub archived: ArchivedBatch,
}

/// The committed log of the present cluster, and all batches of its ancestry.
#[derive(Clone, Default)]
pub struct Log {
    pub timeline: u64,
    pub parent: Option<u64>,
    pub descent: Descent,
    pub entries: Vec<Bytes>,

    pub end: Progress,
    pub batches: Vec<Written>,
    pub elections: Vec<Election>,
}

#[derive(Clone, Default)]
pub struct Store {
    /// The record ids of each timeline that it knows, as of when it was left.
    pub timelines: BTreeMap<u64, Vec<i64>>,
    pub checkpoints: BTreeMap<u64, StoredCheckpoint>,
}

impl Log {
    pub fn ids(&self) -> Vec<i64> {
        self.batches
            .iter()
            .flat_map(|one| one.ids.clone())
            .collect()
    }

    pub fn push(&mut self, entry: Bytes) {
        self.entries.push(entry);
        self.end.next = Index(self.entries.len() as u64);
    }

    pub fn elect(&mut self, setup: &Setup) {
        let nonce = setup.next_id().cast_unsigned();
        (self.end.epoch, self.end.sequence) = (self.end.epoch.next(), Sequence(0));
        self.elections.push(Election {
            epoch: self.end.epoch,
            nonce,
        });
        self.push(LogEntry::Epoch(EpochEntry { nonce, time: 1 }).encode());
    }

    pub fn append(&mut self, setup: &Setup, count: u64) {
        let ids = Vec::from_iter((0..count).map(|_| setup.next_id()));
        self.end.sequence = Sequence(self.end.sequence.0 + 1);
        let header = BatchHeader {
            epoch: self.end.epoch,
            sequence: self.end.sequence,
            time: setup.next_id(),
            first_position: self.end.position.next(),
            checkpoint: CheckpointId::NONE,
        };
        self.end.position.0 += count.cast_signed();
        let (records, writes) = (ids.iter().copied().map(record).collect(), Vec::new());
        let entry = LogEntry::Batch(Batch {
            header,
            records,
            writes,
        })
        .encode();
        self.push(entry.clone());
        let archived = ArchivedBatch {
            timeline: name(self.timeline),
            entry,
            after: self.end,
        };
        self.batches.push(Written {
            header,
            ids,
            archived,
        });
    }
}

const fn name(id: u64) -> TimelineName {
    TimelineName { number: 1, id }
}

fn record(id: i64) -> Record {
    Record {
        record_type: RecordType::Event,
        intent: VariableIntent::Created.into(),
        key: Key(id),
        source_position: Position::NONE,
        operation_reference: OperationReference::NONE,
        actor: None,
        tenant: Tenant::default(),
        hierarchy: Hierarchy::default(),
        rejection: None,
        value: Variable::default().into(),
    }
}

/// What the exporters of one cluster can ask.
pub struct Past {
    pub setup: Arc<Setup>,
    pub log: Mutex<Log>,
    pub store: Arc<Mutex<Store>>,
}

struct Reader(Vec<ArchivedBatch>);

impl ArchiveReader for Reader {
    fn read(&mut self) -> Result<Vec<ArchivedBatch>, String> {
        Ok(std::mem::take(&mut self.0))
    }
}

impl Lineage for Past {
    fn current(&self) -> Result<TimelineName, String> {
        Ok(name(self.timeline()))
    }

    fn now(&self) -> Instant {
        *self.setup.now.lock()
    }

    fn relation(&self, timeline: u64, position: Position) -> Result<Relation, String> {
        let (log, store) = (self.log.lock(), self.store.lock());
        if timeline == log.timeline {
            return Ok(Relation::Ancestor);
        }
        let Some(theirs) = store.timelines.get(&timeline) else {
            return Ok(Relation::Unrecorded);
        };
        let common = theirs.iter().zip(log.ids()).take_while(|(a, b)| *a == b);
        Ok(match Position(common.count() as i64) {
            agreed if position <= agreed => Relation::Ancestor,
            agreed => Relation::Branched(agreed),
        })
    }

    fn epochs(
        &self,
        _: Position,
        _: Option<Election>,
    ) -> Result<Option<(Epochs, Position)>, String> {
        let (log, mut epochs) = (self.log.lock(), Epochs::default());
        for batch in &log.batches {
            epochs.note(&batch.header, batch.archived.after.position);
        }
        for election in &log.elections {
            epochs.note_election(*election);
        }
        Ok(self.setup.has_index.then_some((epochs, log.end.position)))
    }

    fn descent(&self) -> Result<Descent, String> {
        Ok(self.log.lock().descent)
    }

    fn has_archive(&self) -> bool {
        self.setup.has_archive
    }

    fn read_after(&self, position: Position) -> Result<Box<dyn ArchiveReader>, String> {
        let log = self.log.lock();
        let all = log.batches.iter().map(|one| one.archived.clone());
        Ok(Box::new(Reader(
            all.filter(|one| one.after.position > position).collect(),
        )))
    }

    fn position_before(&self, _: i64) -> Result<Position, String> {
        Ok(Position(0))
    }

    fn archived_until(&self, _: Index) -> Result<Index, String> {
        Ok(self.log.lock().end.next)
    }

    fn hold(&self, _: i64) -> Result<(), String> {
        Ok(())
    }

    fn is_superseded(&self) -> Result<bool, String> {
        Ok(false)
    }
}

impl CheckpointStore for Past {
    fn read(&self) -> Result<Vec<StoredCheckpoint>, String> {
        Ok(self.store.lock().checkpoints.values().cloned().collect())
    }

    fn write(&self, checkpoint: &Checkpoint, since_ms: i64) -> Result<(), String> {
        let checkpoint = Checkpoint::of_stored(Some(&checkpoint.to_json()), checkpoint.exported);
        let timeline = self.timeline();
        let stored = StoredCheckpoint {
            timeline,
            since_ms,
            checkpoint,
        };
        self.store.lock().checkpoints.insert(timeline, stored);
        Ok(())
    }

    fn timeline(&self) -> u64 {
        self.log.lock().timeline
    }

    fn parent(&self) -> Option<u64> {
        self.log.lock().parent
    }

    fn has_parent(&self) -> Result<bool, String> {
        Ok(true)
    }

    fn is_admitted(&self) -> Result<bool, String> {
        Ok(self.setup.has_store)
    }

    fn has_timeline(&self) -> bool {
        self.setup.has_store
    }
}
