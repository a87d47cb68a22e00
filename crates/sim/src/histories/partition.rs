//! A partition with a synthetic workload: each order stores its number under a new key. The log has
//! the production format, with epochs, cuts and checkpoints.

use std::collections::BTreeMap;
use std::io;

use bytes::Bytes;
use skep_backup::journal::{CommittedLog, FIRST_OF_RESTORED, LogHash, LogPlace, Reached};
use skep_backup::{Content, ContentError, Visit};
use skep_protocol::{
    Batch, BatchHeader, CUT_KEY, CheckpointId, Cut, CutId, Epoch, EpochEntry, Index, Key, LogEntry,
    MessageIntent, OperationReference, Position, Record, RecordType, Sequence, WriteOp, values,
};

use super::ledger::State;

const COUNTER_BITS: u32 = 51;

/// The state: numbers of orders by key.
#[derive(Clone, Debug, Default)]
pub struct Orders(pub BTreeMap<u64, State>);

impl Orders {
    /// Applies an archived batch.
    pub fn apply(&mut self, entry: &Bytes) {
        for (key, write) in LogEntry::writes(entry).expect("the archive has valid batches") {
            if let WriteOp::Put(value) = write {
                self.put(&key, &value);
            }
        }
    }

    /// Applies a write; that of a cut is ignored.
    pub fn put(&mut self, key: &[u8], value: &[u8]) {
        if let (Ok(key), Ok(value)) = (key.try_into(), value.try_into()) {
            self.0
                .insert(u64::from_be_bytes(key), State::from_be_bytes(value));
        }
    }
}

impl Content for Orders {
    fn scan(
        &self,
        from: &[u8],
        visit: &mut dyn FnMut(&[u8], &[u8]) -> Visit,
    ) -> Result<(), ContentError> {
        for (key, number) in &self.0 {
            let key = key.to_be_bytes();
            if &key[..] >= from && visit(&key, &number.to_be_bytes()) == Visit::Stop {
                break;
            }
        }
        Ok(())
    }
}

#[derive(Clone, Debug)]
pub struct Partition {
    pub orders: Orders,
    pub begin: LogPlace,
    pub end: LogPlace,
    entries: Vec<(Index, Bytes)>,
}

impl Partition {
    pub fn new(orders: Orders, begin: LogPlace) -> Partition {
        Partition {
            orders,
            begin,
            end: begin,
            entries: Vec::new(),
        }
    }

    pub fn restored(orders: Orders, reached: &Reached, cut: CutId) -> Partition {
        let begin = LogPlace {
            next: FIRST_OF_RESTORED,
            epoch: reached.epoch,
            sequence: reached.sequence,
            position: reached.position,
            time: reached.time,
            cut,
            hash: LogHash::NONE,
        };
        Partition::new(orders, begin)
    }

    pub fn empty() -> Partition {
        let begin = LogPlace {
            next: Index(0),
            epoch: Epoch(0),
            sequence: Sequence(0),
            position: Position(0),
            time: 0,
            cut: CutId::NONE,
            hash: LogHash::NONE,
        };
        Partition::new(Orders::default(), begin)
    }

    pub fn begin_epoch(&mut self, nonce: u64, now_ms: u64) {
        let time = now_ms as i64;
        self.push(Bytes::new());
        self.push(LogEntry::Epoch(EpochEntry { nonce, time }).encode());
        (self.end.epoch, self.end.sequence) = (self.end.epoch.next(), Sequence(0));
        self.end.time = self.end.time.max(time);
    }

    /// Stores an order, and returns its key.
    pub fn order(&mut self, id: u64, number: State, floor: u64, now_ms: u64) -> u64 {
        let last = self.orders.0.keys().next_back().copied().unwrap_or(0);
        let key = last.max((id << COUNTER_BITS) + floor) + 1;
        self.orders.0.insert(key, number);
        let value = WriteOp::Put(Bytes::copy_from_slice(&number.to_be_bytes()));
        let write = (Bytes::copy_from_slice(&key.to_be_bytes()), value);
        self.batch(vec![record(key)], vec![write], CheckpointId::NONE, now_ms);
        key
    }

    pub fn cut(&mut self, id: CutId, now_ms: u64) {
        let value = WriteOp::Put(Cut { id, is_last: false }.encode());
        self.batch(
            Vec::new(),
            vec![(Bytes::from_static(&CUT_KEY), value)],
            CheckpointId::NONE,
            now_ms,
        );
        self.end.cut = id;
    }

    pub fn checkpoint(&mut self, id: u64, now_ms: u64) {
        self.batch(
            vec![record(id)],
            Vec::new(),
            CheckpointId(id as i64),
            now_ms,
        );
    }

    /// Drops the log, whether or not it is archived.
    pub fn compact(&mut self) {
        self.entries.clear();
    }

    fn batch(
        &mut self,
        records: Vec<Record>,
        writes: Vec<(Bytes, WriteOp)>,
        checkpoint: CheckpointId,
        now_ms: u64,
    ) {
        let header = BatchHeader {
            epoch: self.end.epoch,
            sequence: self.end.sequence.next(),
            time: self.end.time.max(now_ms as i64),
            first_position: self.end.position.next(),
            checkpoint,
        };
        (self.end.sequence, self.end.time) = (header.sequence, header.time);
        self.end.position.0 += records.len() as i64;
        self.push(
            LogEntry::Batch(Batch {
                header,
                records,
                writes,
            })
            .encode(),
        );
    }

    fn push(&mut self, entry: Bytes) {
        self.entries.push((self.end.next, entry));
        self.end.next.0 += 1;
    }
}

fn record(key: u64) -> Record {
    Record {
        record_type: RecordType::Event,
        intent: MessageIntent::Published.into(),
        key: Key(key as i64),
        source_position: Position::NONE,
        operation_reference: OperationReference::NONE,
        actor: None,
        tenant: skep_protocol::Tenant::default(),
        hierarchy: skep_protocol::Hierarchy::default(),
        rejection: None,
        value: values::Message::default().into(),
    }
}

impl CommittedLog for Partition {
    fn first(&self) -> io::Result<Index> {
        Ok(self
            .entries
            .first()
            .map_or(self.end.next, |(index, _)| *index))
    }

    fn end(&self) -> Index {
        self.end.next
    }

    fn read(&self, from: Index, to: Index) -> io::Result<Vec<(Index, Bytes)>> {
        let wanted = self
            .entries
            .iter()
            .filter(|(index, _)| (from..to).contains(index));
        Ok(wanted.cloned().collect())
    }
}
