//! Applies a step of the archive.
//!
//! **Invariant**: everything that can fail comes before the first change, and all partitions change
//! under one lock.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use futures::future::try_join_all;
use skep_backup::journal::{Reached, Step};
use skep_backup::{BackupId, PartitionId, RestoreError, RetryPolicy, SinkError};
use skep_config::BrokerConfig;
use skep_partition::Bookkeeping;
use skep_partition::limits::FROZEN_VIEWS_MAX;
use skep_partition::replay::fold_batch;
use skep_protocol::{CheckpointId, DecodeError, GROWTH_KEY, Growth, LogEntry};
use skep_state::{Layer, Overlay, StateError, View};

use crate::restore::added::completion;
use crate::restore::grown::check_count;
use crate::restore::journal::{note_reached, source};
use crate::standby::commit::{Head, Stage};
use crate::standby::data::{StandbyData, partitions_of};
use crate::standby::generation::{Frozen, Generation, Partition, State, Writer, apply};
use crate::standby::growth::emptied;
use crate::standby::index::{FollowedIndex, IndexFault};
use crate::standby::limits::STEP_BYTES_MAX;

const TOO_LARGE: &str = "a step of the archive is too large for the memory";

/// The batches of a step, by the partition whose log has them.
type Batches = BTreeMap<PartitionId, (Vec<Bytes>, Reached)>;

/// What a step does to a partition.
#[derive(Default)]
struct Staged {
    writes: Layer,
    applied: Bookkeeping,
    /// For a partition that gets a log of its own: the writes that lead to the state before it.
    completion: Option<Layer>,
    /// Each checkpoint with its position, and the writes up to it.
    checkpoints: Vec<(BackupId, i64, Layer)>,
}

/// What is made from the states within a step.
#[derive(Default)]
struct Views {
    frozen: Vec<(u32, Frozen)>,
    indexes: Vec<(u32, Result<FollowedIndex, IndexFault>)>,
}

impl Views {
    fn install(self, state: &mut State, writer: &mut Writer) {
        for (id, view) in self.frozen {
            let views = &mut state.partition_mut(id).frozen;
            views.retain(|earlier| earlier.id != view.id);
            views.push_back(view);
            views.drain(..views.len().saturating_sub(FROZEN_VIEWS_MAX));
        }
        for (id, begun) in self.indexes {
            writer.indexes.remove(&id);
            match begun {
                Ok(index) => drop(writer.indexes.insert(id, index)),
                Err(error) => state.partition_mut(id).index = Err(error.to_string()),
            }
        }
    }
}

impl StandbyData {
    pub(super) async fn apply_step(&self, step: &Step) -> Result<(), RestoreError> {
        let grown = self.grown_for(step)?;
        let sources = partitions_of(&grown).into_iter().map(PartitionId);
        let sources: BTreeSet<_> = sources
            .map(|id| source(id, step.to.partition_count))
            .collect();
        let bytes = &AtomicUsize::new(0);
        let reads = sources.into_iter().map(|id| async move {
            let mut entries = Vec::new();
            let mut emit = |entry: Bytes| {
                if bytes.fetch_add(entry.len(), Ordering::Relaxed) > STEP_BYTES_MAX {
                    let detail = self.current().give_up(TOO_LARGE).to_string();
                    return Err(SinkError { detail });
                }
                entries.push(entry);
                Ok(())
            };
            // The follower repeats a failed step.
            let reached = step
                .read(&self.store, id, &RetryPolicy::never(), &mut emit)
                .await?;
            Ok::<_, RestoreError>((id, (entries, reached)))
        });
        let batches: Batches = try_join_all(reads).await?.into_iter().collect();
        let (step, room) = (
            step.clone(),
            STEP_BYTES_MAX.saturating_sub(bytes.load(Ordering::Relaxed)),
        );
        self.blocking(move |data| data.apply_batches(&step, &grown, &batches, room))
            .await
    }

    /// The configuration after a step.
    fn grown_for(&self, step: &Step) -> Result<BrokerConfig, RestoreError> {
        let generation = self.current();
        let head = generation.state().head.clone();
        let unloaded = || RestoreError::Internal("the standby's state is not loaded".to_owned());
        let spread = head.ok_or_else(unloaded)?.message_partitions;
        if step.initial_count > self.config.partitions_count() {
            // The partitions that a restore has added begin with a copy from partition 1.
            self.adopt_layout(&self.grown(step.initial_count, spread));
            self.store_layout()?;
            return Err(generation.give_up("the primary was restored with more partitions"));
        }
        Ok(self.grown(step.to.partition_count, spread))
    }

    fn apply_batches(
        &self,
        step: &Step,
        grown: &BrokerConfig,
        batches: &Batches,
        mut room: usize,
    ) -> Result<(), RestoreError> {
        let generation = self.current();
        let (mut writer, head) = generation.writer()?;
        if !head.cursor.is_at(&step.from.origin(0)) {
            return Err(RestoreError::Internal(
                "the step does not begin at the cursor".to_owned(),
            ));
        }
        if head.stage == Stage::Sealed {
            return Err(generation.give_up("it was prepared for a promotion that is outdated"));
        }
        generation.commit_if_due(&mut writer)?;
        let mut created = self.create_missing(&generation, grown)?;
        let mut all = BTreeMap::new();
        for (&id, partition) in generation.state().partitions.iter().chain(&created) {
            let staged = stage(&generation, (id, partition), step, batches, room)?;
            room = room.saturating_sub(staged.bytes());
            all.insert(id, staged);
        }
        let views = self.take_views(&generation, &mut writer, step, &created, &mut all)?;
        let mut state = generation.state_mut();
        state.head = None;
        state.partitions.append(&mut created);
        for (id, staged) in all {
            let partition = state.partition_mut(id);
            apply(&mut partition.overlay, staged.writes);
            partition.applied = staged.applied;
        }
        views.install(&mut state, &mut writer);
        state.head = Some(Head {
            cursor: step.to.clone(),
            stage: Stage::Following,
            ..head
        });
        drop(state);
        self.adopt_layout(grown);
        for (id, (entries, _)) in batches {
            if let Some(index) = writer.indexes.get_mut(&id.0) {
                entries.iter().for_each(|entry| index.feed(entry));
            }
        }
        generation.state_mut().publish_indexes(&writer);
        if step.to.partition_count > step.initial_count {
            generation.commit(&mut writer)?;
            self.store_layout()?;
        }
        Ok(())
    }

    /// Freezes the states at checkpoints, and begins the indexes of partitions that get a log.
    fn take_views(
        &self,
        generation: &Generation,
        writer: &mut Writer,
        step: &Step,
        created: &BTreeMap<u32, Partition>,
        all: &mut BTreeMap<u32, Staged>,
    ) -> Result<Views, RestoreError> {
        let mut views = Views::default();
        if all
            .values()
            .all(|one| one.checkpoints.is_empty() && one.completion.is_none())
        {
            return Ok(views);
        }
        generation.commit(writer)?;
        generation.await_stores(writer)?;
        for (&number, staged) in all {
            let store = match created.get(&number) {
                Some(partition) => partition.overlay.store(),
                None => generation.state().partitions[&number].overlay.store(),
            };
            let view = |writes| {
                view(Overlay::new(store.clone()), writes).map_err(generation.fault(number))
            };
            for (id, position, writes) in staged.checkpoints.drain(..) {
                let (log, view) = (step.to.log.clone(), view(writes)?);
                views.frozen.push((
                    number,
                    Frozen {
                        id,
                        log,
                        position,
                        view,
                    },
                ));
            }
            if let Some((folders, writes)) = self.folders.as_ref().zip(staged.completion.take()) {
                let begun = folders.begin(number, &view(writes)?);
                views.indexes.push((number, begun));
                writer.has_new_index = true;
            }
        }
        Ok(views)
    }
}

fn view(mut overlay: Overlay, writes: Layer) -> Result<View, StateError> {
    apply(&mut overlay, writes);
    overlay.rotate(Bytes::new());
    overlay.view()
}

fn stage(
    generation: &Generation,
    (id, partition): (u32, &Partition),
    step: &Step,
    batches: &Batches,
    room: usize,
) -> Result<Staged, RestoreError> {
    let (from, fault) = (
        source(PartitionId(id), step.to.partition_count),
        generation.fault(id),
    );
    let (mut staged, has_log) = (Staged::default(), from.0 == id);
    let is_grown = has_log && id > step.initial_count;
    let before = if is_grown {
        Bookkeeping {
            state_version: 1,
            ..Bookkeeping::default()
        }
    } else if step.start(from).map(|start| start.position) == Some(partition.applied.position()) {
        Bookkeeping::read(&partition.overlay).map_err(&fault)?
    } else {
        return Err(generation.give_up(format!("the archive does not continue partition {id}")));
    };
    if has_log && !is_grown && id > step.from.partition_count {
        staged.writes = completion(&partition.overlay).map_err(&fault)?;
        staged.completion = Some(staged.writes.clone());
    }
    let (entries, reached) = &batches[&from];
    for entry in entries {
        staged
            .add(entry, !has_log)
            .map_err(|error| unreadable(from, &error))?;
        if staged.bytes() > room {
            return Err(generation.give_up(TOO_LARGE));
        }
    }
    let known = staged.partition_count();
    let known = known.map_err(|error| unreadable(from, &error))?;
    check_count(from, known, step.to.partition_count)?;
    staged.applied = note_reached(before, &mut staged.writes, reached).map_err(&fault)?;
    if is_grown {
        // A standby with more partitions has kept a copy from partition 1 here.
        let emptied = emptied(&partition.overlay, room).map_err(fault)?;
        staged.begin_with(emptied.ok_or_else(|| generation.give_up(TOO_LARGE))?);
    }
    Ok(staged)
}

/// The barrier of a feature level precedes everything else that this release does not know.
fn unreadable(partition: PartitionId, error: &DecodeError) -> RestoreError {
    match *error {
        DecodeError::Unknown {
            what: "feature level",
            code,
        } => RestoreError::StateTooNew {
            found: u32::try_from(code).unwrap_or(u32::MAX),
            supported: Bookkeeping::VERSION,
            broker_version: "of the primary".to_owned(),
        },
        _ => RestoreError::JournalDamaged {
            partition,
            detail: error.to_string(),
        },
    }
}

impl Staged {
    fn add(&mut self, entry: &[u8], is_added: bool) -> Result<(), DecodeError> {
        fold_batch(&mut self.writes, entry, is_added)?;
        if let Some(header) = LogEntry::decode_header(entry)?
            && header.checkpoint != CheckpointId::NONE
            && !is_added
        {
            if self.checkpoints.len() == FROZEN_VIEWS_MAX {
                self.checkpoints.remove(0);
            }
            let id = BackupId::from(header.checkpoint);
            let position =
                header.first_position.0 + LogEntry::changes(entry, |_| ())?.records as i64 - 1;
            self.checkpoints.push((id, position, self.writes.clone()));
        }
        Ok(())
    }

    /// The number of partitions, if the writes raise it.
    fn partition_count(&self) -> Result<Option<u32>, DecodeError> {
        let written = self.writes.iter().find(|(key, _)| key[..] == GROWTH_KEY);
        let value = written.and_then(|(_, op)| op.value());
        value
            .map(|value| Ok(Growth::from_value(value)?.partition_count))
            .transpose()
    }

    /// Puts writes before all others.
    fn begin_with(&mut self, first: Layer) {
        let checkpoints = self.checkpoints.iter_mut().map(|(.., writes)| writes);
        for writes in checkpoints.chain([&mut self.writes]) {
            for (key, op) in std::mem::replace(writes, first.clone()) {
                writes.write(key, op);
            }
        }
        self.completion = Some(first);
    }

    fn bytes(&self) -> usize {
        self.writes.bytes() * (1 + self.checkpoints.len())
    }
}
