//! The reference of a partition: the expected state after each entry of the committed log.
//!
//! It applies the log by its own rules, and evaluates every batch again with its own engine on the
//! state before it. It remembers a hash of the state after each entry, so that replicas can be
//! compared at any point.

mod empty_batches;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use skep_engine::{Context, Engine, EngineConfig, Input, Rules, TimeZone};
use skep_partition::testkit::EmptyBatch;
use skep_partition::{BOOKKEEPING_PREFIXES, Bookkeeping};
use skep_protocol::{
    Batch, CheckpointId, CutId, Epoch, Index, LogEntry, PartitionId, Position, RequestId,
    ResponseResult, Sequence, WriteOp,
};
use skep_state::{KeyRange, MemoryStore, Op, Overlay, Read, Visit};

use crate::cuts::{self, Cuts, Made};
use crate::invariants::indexed::Indexed;
use crate::invariants::{exactly_once, positions, shadow};
use crate::violation::{Check, Violation};

/// Size of the reference's active layer at which it is written to its store.
const LAYER_BYTES_MAX: usize = 1 << 20;

/// A batch as its leader has evaluated it.
#[derive(Debug)]
pub struct Evaluated {
    /// Inputs in order, each with its context.
    pub inputs: Vec<(Input, Context)>,
    /// The resulting batch.
    pub batch: Batch,
}

/// The state of a partition at a checkpoint.
#[derive(Debug, Clone)]
pub struct Cut {
    /// Position of the checkpoint.
    pub position: Position,
    /// The state without the keys that a backup has in its manifest.
    pub pairs: Arc<Vec<(Bytes, Bytes)>>,
}

/// The expected answer to a request.
#[derive(Debug, Clone)]
pub struct Answer {
    /// The answer.
    pub result: ResponseResult,
    /// Index of the entry that causes it.
    pub index: u64,
    /// Position of the last record of that entry's batch.
    pub position: Position,
}

/// The reference of one partition.
pub struct Reference {
    partition: PartitionId,
    config: EngineConfig,
    overlay: Overlay,
    store: MemoryStore,
    engine: Engine,
    /// Progress after the last entry.
    pub progress: Bookkeeping,
    /// Index of the last entry.
    pub applied: u64,
    hash: u128,
    /// The same without the keys that a backup has in its manifest.
    content: u128,
    /// After each entry, from the first on: the progress, and a hash of the state.
    history: Vec<(Bookkeeping, u128)>,
    evaluated: BTreeMap<(Epoch, Sequence), Evaluated>,
    /// Batches that were not proposed, by the one that they wait for.
    empty: BTreeMap<(Epoch, Sequence), Vec<EmptyBatch>>,
    /// Expected answers to the requests of applied batches.
    pub answers: BTreeMap<RequestId, Answer>,
    /// Messages to other partitions: a hash by target and number.
    pub sent: BTreeMap<(PartitionId, u64), u128>,
    /// The applied and refused commands.
    pub once: exactly_once::Seen,
    /// The partition's index.
    pub index: Indexed,
    /// The state at each checkpoint.
    pub cuts: BTreeMap<CheckpointId, Cut>,
    /// The cuts in the log that are no checkpoints.
    pub cuts_made: Cuts,
    /// Number of applied batches.
    pub batches: u64,
    /// Number of commands in them.
    pub commands: u64,
}

/// Hash of a key-value pair. The hash of a state is the sum, so that each write can update it.
pub fn pair_hash(key: &[u8], value: &[u8]) -> u128 {
    let mut hasher = xxhash_rust::xxh3::Xxh3::new();
    hasher.update(&(key.len() as u64).to_le_bytes());
    hasher.update(key);
    hasher.update(value);
    hasher.digest128()
}

/// Whether a backup has this key in its manifest.
pub fn is_bookkeeping(key: &[u8]) -> bool {
    key.first()
        .is_some_and(|prefix| BOOKKEEPING_PREFIXES.contains(prefix))
}

/// Hash of the state without the replica's own progress, which is compared separately.
pub fn content_hash(state: &dyn Read) -> Check<u128> {
    let mut sum = 0u128;
    let progress = Bookkeeping::default().to_pair().0;
    let scanned = state.scan(KeyRange::ALL, &mut |key, value| {
        if key != progress {
            sum = sum.wrapping_add(pair_hash(key, value));
        }
        Visit::Next
    });
    scanned.map_err(|error| Violation::new("state", error.to_string()))?;
    Ok(sum)
}

/// Hash of the pairs that a backup has in its chunks.
fn stored_hash(state: &dyn Read) -> Check<u128> {
    let pairs = content_pairs(state)?;
    let hashes = pairs.iter().map(|(key, value)| pair_hash(key, value));
    Ok(hashes.fold(0, u128::wrapping_add))
}

/// All pairs except those that a backup has in its manifest.
pub fn content_pairs(state: &dyn Read) -> Check<Vec<(Bytes, Bytes)>> {
    let mut pairs = Vec::new();
    let scanned = state.scan(KeyRange::ALL, &mut |key, value| {
        if !is_bookkeeping(key) {
            pairs.push((Bytes::copy_from_slice(key), Bytes::copy_from_slice(value)));
        }
        Visit::Next
    });
    scanned.map_err(|error| Violation::new("state", error.to_string()))?;
    Ok(pairs)
}

impl Reference {
    /// Creates the reference of a partition whose replicas all start with the state of `store`,
    /// which includes the entries up to `applied`.
    pub fn new(
        partition: PartitionId,
        partition_count: u32,
        store: MemoryStore,
        applied: u64,
    ) -> Check<Reference> {
        let config = EngineConfig {
            partition,
            partition_count,
            message_partitions: partition_count,
            time_zone: TimeZone::UTC,
            controls_clock: false,
            rules: Rules::default(),
            has_unique_business_ids: false,
        };
        let overlay = Overlay::new(Arc::new(store.clone()));
        let progress = Bookkeeping::read(&overlay)
            .map_err(|error| Violation::new("state", error.to_string()))?;
        let hash = content_hash(&overlay)?;
        let content = stored_hash(&overlay)?;
        let begin = Made {
            id: CutId::NONE,
            index: Index(applied + 1),
            progress: progress.clone(),
            content,
        };
        // A replica that has lost everything starts before them, with an empty state.
        let nothing = Bookkeeping::read(&Overlay::new(Arc::new(MemoryStore::default())))
            .map_err(|error| Violation::new("state", error.to_string()))?;
        let mut history = vec![(nothing, 0); applied as usize];
        history.push((progress.clone(), hash));
        let once = exactly_once::Seen::begin(&overlay, partition_count)?;
        let index = Indexed::begin(partition, &overlay)?;
        Ok(Reference {
            partition,
            engine: Engine::new(config.clone()),
            config,
            overlay,
            store,
            history,
            progress,
            applied,
            hash,
            content,
            evaluated: BTreeMap::new(),
            empty: BTreeMap::new(),
            answers: BTreeMap::new(),
            sent: BTreeMap::new(),
            once,
            index,
            cuts: BTreeMap::new(),
            cuts_made: Cuts::new(begin),
            batches: 0,
            commands: 0,
        })
    }

    /// The state after the last entry.
    pub fn state(&self) -> &Overlay {
        &self.overlay
    }

    /// Progress and hash of the state after an entry; `None` if it is not committed.
    pub fn after(&self, index: u64) -> Option<&(Bookkeeping, u128)> {
        self.history.get(index as usize)
    }

    /// Notes a batch that a leader has evaluated.
    pub fn evaluated(&mut self, evaluated: Evaluated) {
        let header = &evaluated.batch.header;
        self.evaluated
            .insert((header.epoch, header.sequence), evaluated);
    }

    /// Replaces the engine by a new one without any memory.
    pub fn forget_memory(&mut self) {
        self.engine = Engine::new(self.config.clone());
    }

    /// Compares the index with the state after the last entry.
    pub fn check_index(&mut self) -> Check {
        self.index.check(&self.overlay)
    }

    /// Applies the next committed entry. Returns its batch, unless it has none or is fenced.
    pub fn apply(&mut self, entry: &Bytes) -> Check<Option<Batch>> {
        self.applied += 1;
        let applied = self.apply_entry(entry)?;
        self.history.push((self.progress.clone(), self.hash));
        if self.overlay.active_bytes() > LAYER_BYTES_MAX {
            let ticket = self.overlay.rotate(Bytes::new());
            ticket
                .write_to(&self.store)
                .map_err(|error| Violation::new("state", error.to_string()))?;
            self.overlay.flushed(&ticket);
        }
        Ok(applied)
    }

    fn apply_entry(&mut self, bytes: &Bytes) -> Check<Option<Batch>> {
        if bytes.is_empty() {
            return Ok(None);
        }
        let entry = LogEntry::decode(bytes)
            .map_err(|error| Violation::new("codec", format!("a committed entry: {error}")))?;
        let batch = match entry {
            LogEntry::Epoch(epoch) => {
                self.progress.epoch += 1;
                self.progress.sequence = 0;
                self.progress.time = self.progress.time.max(epoch.time);
                let current = self.progress.epoch();
                self.evaluated
                    .retain(|(epoch, _), _| epoch.0 + 2 >= current.0);
                self.empty.retain(|(epoch, _), _| *epoch >= current);
                return Ok(None);
            }
            LogEntry::Batch(batch) => batch,
        };
        let header = batch.header;
        let next = (self.progress.epoch(), self.progress.sequence().next());
        if (header.epoch, header.sequence) != next {
            return Ok(None);
        }
        self.apply_batch(&batch)?;
        self.check_empty_batches()?;
        self.index.follow(bytes, &header)?;
        if header.checkpoint != CheckpointId::NONE {
            self.index.check(&self.overlay)?;
        }
        Ok(Some(batch))
    }

    fn apply_batch(&mut self, batch: &Batch) -> Check {
        let header = batch.header;
        positions::check(self.partition, &self.progress, batch)?;
        let Some(evaluated) = self.evaluated.remove(&(header.epoch, header.sequence)) else {
            return Err(Violation::new(
                "shadow",
                format!(
                    "partition {}: no leader has evaluated batch {}/{}",
                    self.partition, header.epoch, header.sequence
                ),
            ));
        };
        let before = Made {
            id: CutId::NONE,
            index: Index(self.applied),
            progress: self.progress.clone(),
            content: self.content,
        };
        self.cuts_made.follow(&evaluated, before, &self.overlay)?;
        self.overlay.begin_batch();
        self.overlay.absorb(cuts::write_of(batch));
        let level = shadow::level_write(&evaluated);
        let adopted = self.progress.adopt_level_of(&level);
        adopted.map_err(|error| Violation::new("state", error.to_string()))?;
        self.overlay.absorb(level);
        let outcomes = shadow::evaluate(&mut self.engine, &mut self.overlay, &evaluated.inputs)?;
        shadow::compare(
            self.partition,
            &outcomes,
            self.overlay.batch_writes(),
            &evaluated,
            batch,
        )?;
        let position = Position(header.first_position.0 + batch.records.len() as i64 - 1);
        for ((input, _), outcome) in evaluated.inputs.iter().zip(outcomes) {
            self.once.check(self.partition, input, &outcome)?;
            for response in outcome.responses {
                let answer = Answer {
                    result: response.result,
                    index: self.applied,
                    position,
                };
                self.answers.insert(response.request, answer);
            }
            for send in outcome.sends {
                let mut bytes = Vec::new();
                send.command.encode(&mut bytes);
                self.sent
                    .insert((send.target, send.number), pair_hash(&[], &bytes));
            }
        }
        self.commands += evaluated.inputs.len() as u64;
        self.batches += 1;
        self.hash_writes(batch)?;
        self.overlay.apply_pending();
        self.progress.sequence = header.sequence.0;
        self.progress.position = position.0;
        self.progress.time = header.time;
        let (key, value) = self.progress.to_pair();
        self.overlay.apply([(&key[..], Op::Put(value.into()))]);
        if header.checkpoint != CheckpointId::NONE {
            let pairs = Arc::new(content_pairs(&self.overlay)?);
            let position = self.progress.position();
            self.cuts.insert(header.checkpoint, Cut { position, pairs });
        }
        Ok(())
    }

    /// Updates the hash of the state. It must be called before the batch is applied, since it needs
    /// the old values.
    fn hash_writes(&mut self, batch: &Batch) -> Check {
        let before = self.overlay.applied();
        for (key, op) in &batch.writes {
            let old = before
                .get(key)
                .map_err(|error| Violation::new("state", error.to_string()))?;
            let is_stored = !is_bookkeeping(key);
            if let Some(old) = &old {
                let hash = pair_hash(key, old);
                self.hash = self.hash.wrapping_sub(hash);
                if is_stored {
                    self.content = self.content.wrapping_sub(hash);
                }
            }
            match op {
                WriteOp::Insert(_) if old.is_some() => {
                    return Err(Violation::new(
                        "state",
                        format!(
                            "partition {}: key {key:02x?} is inserted but exists",
                            self.partition
                        ),
                    ));
                }
                WriteOp::Insert(value) | WriteOp::Put(value) => {
                    let hash = pair_hash(key, value);
                    self.hash = self.hash.wrapping_add(hash);
                    if is_stored {
                        self.content = self.content.wrapping_add(hash);
                    }
                }
                WriteOp::Delete => {}
            }
        }
        Ok(())
    }
}
