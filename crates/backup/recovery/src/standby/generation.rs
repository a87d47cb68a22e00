//! The open partitions of a standby, and how their changes become durable. Everything here blocks.
//!
//! **Invariants**
//! - Whoever changes the state holds the [`Writer`]. Readers wait only while memory is changed.
//! - After a panic of the writer, nothing more is committed.

use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::time::{Duration, Instant};

use prost::Message as _;
use skep_backup::{BackupId, RestoreError};
use skep_index::Index;
use skep_partition::limits::{LAYER_AGE_MS_MAX, LAYER_BYTES_MAX};
use skep_partition::replay::encode_frozen;
use skep_partition::{Bookkeeping, LocalPosition};
use skep_state::{FlushTicket, Layer, Overlay, StateError, View};
use skep_store::{Compact, WriteBack};
use tracing::warn;

use crate::standby::commit::{Commit, Head, Part};
use crate::standby::errors::{disk, failed};
use crate::standby::index::{FollowedIndex, IndexMark};
use crate::standby::limits::{DISK_CHECK_INTERVAL, WRITE_BACK_TIMEOUT};

/// A partition's state at a checkpoint.
#[derive(Clone)]
pub struct Frozen {
    pub id: BackupId,
    pub log: String,
    pub position: i64,
    pub view: View,
}

pub struct Partition {
    pub store: Arc<dyn Compact>,
    pub overlay: Overlay,
    pub applied: Bookkeeping,
    pub frozen: VecDeque<Frozen>,
    /// The index at the last commit.
    pub mark: Option<IndexMark>,
    /// The reader of the index, or why there is none.
    pub index: Result<Index, String>,
}

/// What readers see: all partitions at one cut.
#[derive(Default)]
pub struct State {
    /// `None` if the partitions are only a source of chunks.
    pub head: Option<Head>,
    pub partitions: BTreeMap<u32, Partition>,
}

type Written = Receiver<Result<(), StateError>>;

pub struct Writer {
    pub indexes: BTreeMap<u32, FollowedIndex>,
    /// Whether one of them was begun after the last commit.
    pub has_new_index: bool,
    /// A commit that the disk has refused, with its layers.
    unsaved: Option<(Commit, Vec<FlushTicket>)>,
    /// The layers of the last commit that the stores may lack.
    writing: VecDeque<(u32, FlushTicket, Written)>,
    committed_at: Instant,
    is_closed: bool,
}

/// The data between two rebases.
pub struct Generation {
    directory: PathBuf,
    /// Its own, so that no write is retried after its directory is gone.
    write_back: WriteBack,
    state: RwLock<State>,
    /// The standard mutex, whose poisoning marks a change that a panic has interrupted.
    writer: Mutex<Writer>,
    needs_rebase: AtomicBool,
}

/// Applies writes with code of the state's crate, which is optimised in every profile.
pub fn apply(overlay: &mut Overlay, writes: Layer) {
    overlay.begin_batch();
    overlay.absorb(writes);
    overlay.apply_pending();
}

impl Generation {
    pub fn new(
        directory: PathBuf,
        mut state: State,
        mut indexes: BTreeMap<u32, FollowedIndex>,
    ) -> Result<Generation, RestoreError> {
        for (id, partition) in &state.partitions {
            if let Some(index) = indexes.get_mut(id) {
                index.backfill(&partition.overlay);
            }
        }
        let writer = Writer {
            indexes,
            has_new_index: false,
            unsaved: None,
            writing: VecDeque::new(),
            committed_at: Instant::now(),
            is_closed: false,
        };
        state.publish_indexes(&writer);
        Ok(Generation {
            write_back: WriteBack::spawn()
                .map_err(disk("start the threads that write", &directory))?,
            directory,
            state: state.into(),
            writer: writer.into(),
            needs_rebase: false.into(),
        })
    }

    /// A change takes the head out until it is complete, so a panic leaves a state without one.
    pub fn state(&self) -> RwLockReadGuard<'_, State> {
        self.state.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn state_mut(&self) -> RwLockWriteGuard<'_, State> {
        self.state.write().unwrap_or_else(PoisonError::into_inner)
    }

    /// The head, unless the state needs a rebase.
    pub fn head(&self) -> Option<Head> {
        let is_unfit = self.needs_rebase.load(Ordering::Relaxed) || self.writer.is_poisoned();
        self.state().head.clone().filter(|_| !is_unfit)
    }

    pub fn writer(&self) -> Result<(MutexGuard<'_, Writer>, Head), RestoreError> {
        let writer = self.writer.lock().ok().filter(|writer| !writer.is_closed);
        let unloaded = || RestoreError::Internal("the standby's state is not loaded".to_owned());
        writer.zip(self.head()).ok_or_else(unloaded)
    }

    /// Asks for a rebase. Reads continue meanwhile.
    pub fn give_up(&self, reason: impl std::fmt::Display) -> RestoreError {
        let text = format!("the standby's state is loaded again: {reason}");
        if !self.needs_rebase.swap(true, Ordering::Relaxed) {
            warn!("{text}");
        }
        RestoreError::Internal(text)
    }

    /// Damage needs a rebase; other errors may pass.
    pub fn fault(&self, partition: u32) -> impl Fn(StateError) -> RestoreError {
        move |error| match error {
            StateError::Corrupt { place, reason, .. } => {
                self.give_up(format!("{place} is corrupt: {reason}"))
            }
            StateError::Io { .. } => failed(partition)(error),
        }
    }

    /// Commits when a replica would write its active layer.
    pub fn commit_if_due(&self, writer: &mut Writer) -> Result<(), RestoreError> {
        while self.collect(writer, Duration::ZERO)? {}
        let is_full = |one: &Partition| one.overlay.active_bytes() >= LAYER_BYTES_MAX;
        let is_full = self.state().partitions.values().any(is_full);
        let age = Duration::from_millis(LAYER_AGE_MS_MAX.unsigned_abs());
        match is_full || writer.unsaved.is_some() || writer.committed_at.elapsed() >= age {
            true => self.commit(writer),
            false => Ok(()),
        }
    }

    /// Makes the state durable with its cursor. The stores take it in the background.
    pub fn commit(&self, writer: &mut Writer) -> Result<(), RestoreError> {
        self.save(writer)?;
        self.await_stores(writer)?;
        let indexes = writer.indexes.iter_mut();
        let marks: BTreeMap<_, _> = indexes
            .filter_map(|(id, index)| Some((*id, index.flush()?)))
            .collect();
        let meta = bytes::Bytes::from(LocalPosition::RESTORED.encode_to_vec());
        let rotate = |one: &mut Partition| one.overlay.rotate(meta.clone());
        let tickets: Vec<_> = self
            .state_mut()
            .partitions
            .values_mut()
            .map(rotate)
            .collect();
        let (state, mut parts, mut writes) = (self.state(), Vec::new(), Vec::new());
        for ((id, one), ticket) in state.partitions.iter().zip(&tickets) {
            let encoded = encode_frozen(&one.overlay, ticket).expect("the layer is in memory");
            writes.extend_from_slice(&encoded);
            parts.push(Part {
                partition: *id,
                index: marks.get(id).copied(),
                epoch: one.applied.epoch,
                sequence: one.applied.sequence,
                position: one.applied.position,
                bytes: encoded.len(),
            });
        }
        let head = state.head.clone().expect("a writer has a head");
        drop(state);
        writer.unsaved = Some((Commit::new(head, parts, writes.into()), tickets));
        self.save(writer)
    }

    fn save(&self, writer: &mut Writer) -> Result<(), RestoreError> {
        if let Some((commit, _)) = &writer.unsaved {
            commit.write(&self.directory)?;
        }
        let Some((commit, tickets)) = writer.unsaved.take() else {
            return Ok(());
        };
        for (part, ticket) in commit.parts.iter().zip(tickets) {
            if let Some((index, mark)) = writer.indexes.get_mut(&part.partition).zip(part.index) {
                index.release(mark);
            }
            let mut state = self.state_mut();
            let partition = state.partition_mut(part.partition);
            partition.mark = part.index;
            let (done, written) = channel();
            // The generation may be gone by then.
            let done = Box::new(move |result| drop(done.send(result)));
            let submitted = self
                .write_back
                .submit(&partition.store, ticket.clone(), done);
            submitted.expect("the generation keeps the write-back open");
            writer.writing.push_back((part.partition, ticket, written));
        }
        writer.committed_at = Instant::now();
        writer.has_new_index = false;
        Ok(())
    }

    /// Waits until the stores have the last commit. They keep trying after an error.
    pub fn await_stores(&self, writer: &mut Writer) -> Result<(), RestoreError> {
        let begun = Instant::now();
        while let Some(&(id, ..)) = writer.writing.front() {
            if self.collect(writer, DISK_CHECK_INTERVAL)? {
                continue;
            }
            if let Some(error) = self.write_back.trouble() {
                return Err(failed(id)(error));
            }
            if begun.elapsed() > WRITE_BACK_TIMEOUT {
                return Err(failed(id)("the disk does not respond"));
            }
        }
        Ok(())
    }

    /// Drops the oldest frozen layer if its store has it in time. Returns whether it did.
    fn collect(&self, writer: &mut Writer, timeout: Duration) -> Result<bool, RestoreError> {
        let Some((id, ticket, written)) = writer.writing.front() else {
            return Ok(false);
        };
        let Ok(result) = written.recv_timeout(timeout) else {
            return Ok(false);
        };
        result.map_err(self.fault(*id))?;
        self.state_mut().partition_mut(*id).overlay.flushed(ticket);
        writer.writing.pop_front();
        Ok(true)
    }

    /// Ends all changes, and closes the indexes.
    pub fn close(&self) {
        let mut writer = self.writer.lock().unwrap_or_else(PoisonError::into_inner);
        writer.is_closed = true;
        writer.indexes.clear();
    }
}

impl State {
    pub fn partition_mut(&mut self, id: u32) -> &mut Partition {
        self.partitions
            .get_mut(&id)
            .expect("a generation keeps its partitions")
    }

    pub fn marks(&self) -> Vec<IndexMark> {
        self.partitions
            .values()
            .filter_map(|one| one.mark)
            .collect()
    }

    /// Shows readers the writer's indexes.
    pub fn publish_indexes(&mut self, writer: &Writer) {
        for (id, index) in &writer.indexes {
            let failure = index.failure();
            let reader = index.reader().filter(|_| failure.is_none());
            self.partition_mut(*id).index = reader.ok_or_else(|| failure.unwrap_or_default());
        }
    }
}
