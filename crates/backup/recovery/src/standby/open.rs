//! Opens a generation: at its last commit, or as a former primary has left it. Everything here
//! blocks.
//!
//! **Invariant**: data that is damaged, or does not fit the configuration, gets no cursor. It is then
//! only a source of chunks for the rebase that replaces it.

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::sync::Arc;

use prost::Message as _;
use skep_backup::RestoreError;
use skep_backup::history::Origin;
use skep_backup::journal::Cursor;
use skep_data_dir::{Adopted, StandbyRecord, partition_directory};
use skep_engine::tables::{growth, prefix};
use skep_partition::Bookkeeping;
use skep_partition::replay::decode_frozen;
use skep_protocol::{FENCE_KEY, Fence};
use skep_state::{KeyRange, Layer, Op, Overlay, Read, StateError, Visit};
use skep_store::{PartitionStore, StoreError};
use tracing::warn;

use crate::standby::commit::{Commit, Head, Stage};
use crate::standby::data::StandbyData;
use crate::standby::errors::failed;
use crate::standby::generation::{Generation, Partition, State, apply};
use crate::standby::index::FollowedIndex;

impl StandbyData {
    pub(super) fn open_generation(
        &self,
        record: &StandbyRecord,
    ) -> Result<Generation, RestoreError> {
        let directory = self.places.generation(record.generation);
        let commit = Commit::read(&directory);
        match (&commit, &record.adopted) {
            (Ok(Some(commit)), _) => self.fit_layout(&commit.head)?,
            // It may have stopped in the middle of a change.
            (_, Some(adopted)) => self.adopt_layout(&self.grown(0, self.spread_of(adopted))),
            (_, None) => {}
        }
        self.store_layout()?;
        let mut state = State::default();
        for id in self.partitions() {
            if partition_directory(&directory, id).exists() {
                match self.open_partition(&directory, id) {
                    Ok(partition) => drop(state.partitions.insert(id, partition)),
                    Err(error @ RestoreError::AtWork { .. }) => return Err(error),
                    Err(error) => warn!(%error, "a store of the standby is loaded again"),
                }
            }
        }
        let head = match (commit, &record.adopted) {
            (Ok(Some(commit)), _) => redo(&mut state, commit),
            (Ok(None), Some(adopted)) => self.take_over(&mut state, &directory, adopted),
            (Ok(None), None) => Ok(None),
            (Err(error), _) => Err(error),
        };
        let head = head.inspect_err(|error| warn!(%error, "the standby's state is loaded again"));
        let is_whole = state.partitions.len() == self.partitions().len();
        state.head = head.ok().flatten().filter(|_| is_whole);
        self.places.drop_generations(Some(record.generation))?;
        let indexes = self.open_indexes(&mut state);
        Generation::new(directory, state, indexes)
    }

    /// Adds the partitions of a growth that was committed just before a crash.
    fn fit_layout(&self, head: &Head) -> Result<(), RestoreError> {
        let (expected, found) = (self.config.partitions_count(), head.cursor.partition_count);
        if expected < head.message_partitions {
            return Err(RestoreError::PartitionCount { expected, found });
        }
        self.adopt_layout(&self.grown(found, head.message_partitions));
        Ok(())
    }

    /// The number of a former primary's partitions that store messages.
    fn spread_of(&self, adopted: &Adopted) -> u32 {
        let routing = self.config.cluster.layout().routing;
        match &adopted.marker {
            Some(marker) => marker.message_partitions.unwrap_or(marker.partition_count),
            None => routing.message_partitions.min(adopted.partition_count),
        }
    }

    pub(super) fn open_partition(
        &self,
        directory: &Path,
        id: u32,
    ) -> Result<Partition, RestoreError> {
        let store = PartitionStore::open(&partition_directory(directory, id), &self.options);
        let store = Arc::new(store.map_err(|error| match error {
            // Some file systems cannot lock the data directory.
            StoreError::InUse { .. } => RestoreError::AtWork {
                path: self.places.data.clone(),
            },
            error => failed(id)(error),
        })?);
        let applied = Bookkeeping::read(&*store).map_err(failed(id))?;
        if skep_state::Store::meta(&*store)
            .map_err(failed(id))?
            .is_none()
        {
            return Err(failed(id)("its store is empty"));
        }
        Ok(Partition {
            overlay: Overlay::new(Arc::<PartitionStore>::clone(&store)),
            store,
            applied,
            frozen: VecDeque::new(),
            mark: None,
            index: Err("it is missing".to_owned()),
        })
    }

    fn open_indexes(&self, state: &mut State) -> BTreeMap<u32, FollowedIndex> {
        let mut indexes = BTreeMap::new();
        let Some(folders) = self.folders.as_ref().filter(|_| state.head.is_some()) else {
            return indexes;
        };
        folders.sweep(&state.marks());
        for (id, partition) in &mut state.partitions {
            match partition.mark.map(|mark| folders.open(*id, mark)) {
                Some(Ok(index)) => drop(indexes.insert(*id, index)),
                Some(Err(error)) => partition.index = Err(error.to_string()),
                None => {}
            }
        }
        indexes
    }

    /// A log has only bookkeeping after the fence of a switchover, so every state with that fence has
    /// the content of the branch point. Positions cannot prove that: not every batch has records.
    fn take_over(
        &self,
        state: &mut State,
        directory: &Path,
        adopted: &Adopted,
    ) -> Result<Option<Head>, RestoreError> {
        // Its layout also has the partitions that were bootstrapped, and that no state counts yet.
        let has_all =
            |(origin, _): &&(Origin, u64)| adopted.partition_count <= origin.partition_count;
        let mut handover = adopted.handover.as_ref().filter(has_all);
        for (&id, partition) in &mut state.partitions {
            let fence = partition.overlay.get(&FENCE_KEY).map_err(failed(id))?;
            let fence = Fence::decode(fence.unwrap_or_default()).map_err(failed(id))?;
            handover =
                handover.filter(|(_, revision)| fence.is_on() && fence.revision >= *revision);
            if growth::is_awaiting(&partition.overlay).map_err(failed(id))? {
                handover = None;
            }
            if let Some(folders) = &self.folders {
                partition.mark = folders.adopt(id, directory);
                let indexed = partition.mark.map(|mark| mark.position);
                handover = handover.filter(|_| indexed == Some(partition.applied.position));
            }
            let cleared = clear_checkpoints(&partition.overlay).map_err(failed(id))?;
            apply(&mut partition.overlay, cleared);
        }
        Ok(handover.map(|(origin, _)| Head {
            cursor: Cursor::at_branch(origin, adopted.partition_count),
            cluster_id: self.config.cluster_name.clone(),
            message_partitions: self.spread_of(adopted),
            stage: Stage::Adopted,
        }))
    }
}

/// Applies the writes of a commit in memory, so that a full disk does not prevent a start.
fn redo(state: &mut State, mut commit: Commit) -> Result<Option<Head>, RestoreError> {
    let mut redone = 0;
    for part in commit.parts {
        let (id, writes) = (part.partition, commit.writes.split_to(part.bytes));
        if let Some(partition) = state.partitions.get_mut(&id) {
            apply(
                &mut partition.overlay,
                decode_frozen(writes).map_err(failed(id))?,
            );
            partition.applied = Bookkeeping::read(&partition.overlay).map_err(failed(id))?;
            partition.mark = part.index;
            redone += usize::from(partition.applied.state_version <= Bookkeeping::VERSION);
        }
    }
    // A store that the commit does not name was left behind by an earlier configuration.
    Ok((redone == state.partitions.len()).then_some(commit.head))
}

/// The writes that delete the checkpoint, the cut, the fence and the running backups.
pub(super) fn clear_checkpoints(state: &dyn Read) -> Result<Layer, StateError> {
    let mut writes = Layer::default();
    for table in [prefix::CHECKPOINT, prefix::BACKUPS] {
        let range = KeyRange {
            from: &[table],
            to: Some(&[table + 1]),
        };
        state.scan(range, &mut |key, _| {
            writes.write(key, Op::Delete);
            Visit::Next
        })?;
    }
    Ok(writes)
}
