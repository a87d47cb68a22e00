//! Restores a moment into a new generation, and swaps it for the current one.
//!
//! **Invariant**: the standby record names the new generation only when all of it is durable. Until
//! then the old one is served and unchanged.

use std::collections::BTreeMap;
use std::sync::Arc;

use skep_backup::journal::{Cursor, Moment};
use skep_backup::{Cancel, Content, PartitionManifest, RestoreError, RestoreOptions};
use skep_backup_service::content::SnapshotContent;
use skep_config::BrokerConfig;
use skep_data_dir::StandbyRecord;
use tokio::runtime::Handle;
use tokio::time::timeout;
use tracing::warn;

use crate::in_place::Read;
use crate::restore::journal::Bundles;
use crate::restore::{Filling, is_kept, manifests};
use crate::standby::commit::{Head, Stage};
use crate::standby::data::{StandbyData, partitions_of};
use crate::standby::errors::disk;
use crate::standby::generation::{Generation, State};
use crate::standby::index::FollowedIndex;
use crate::standby::limits::DISK_CHECK_INTERVAL;

/// The restored indexes, or why one has failed. Those that are absent begin from the state.
type Indexes = BTreeMap<u32, Result<FollowedIndex, String>>;

impl StandbyData {
    pub(super) async fn load(
        &self,
        moment: &Moment,
        cursor: &Cursor,
        cancel: Cancel,
    ) -> Result<(), RestoreError> {
        let base = &moment.base.cluster;
        let grown = self.grown(cursor.partition_count, base.message_partitions());
        let mut manifests = manifests(moment, grown.partitions_count());
        manifests.retain(|one| is_kept(&grown, one.identity.partition));
        let is_kept = |id| manifests.iter().any(|one| one.identity.partition == id);
        let kept = base
            .partitions
            .iter()
            .filter(|one| is_kept(one.identity.partition));
        let needed = kept.map(|one| one.stored_bytes).sum();
        let number = self
            .blocking(move |data| data.begin_generation(needed))
            .await?;
        let head = Head {
            cursor: cursor.clone(),
            cluster_id: base.cluster_id.clone(),
            message_partitions: base.message_partitions(),
            stage: Stage::Following,
        };
        let filled = self.fill(number, moment, &manifests, &cancel).await;
        self.blocking(move |data| {
            let built = filled.and_then(|indexes| data.build(number, &grown, head, indexes));
            let swapped = built.and_then(|built| match cancel.is_cancelled() {
                true => Err(RestoreError::Cancelled),
                false => data.swap(number, built, &grown),
            });
            if let Err(error) = data.sweep() {
                warn!(%error, "standby data that is no longer used cannot be deleted");
            }
            swapped
        })
        .await
    }

    fn begin_generation(&self, needed_bytes: u64) -> Result<u64, RestoreError> {
        let number = self.sweep()? + 1;
        self.check_space(needed_bytes)?;
        let directory = self.places.generation(number);
        std::fs::create_dir_all(&directory).map_err(disk("create directory", &directory))?;
        Ok(number)
    }

    /// Deletes all but the current generation, and returns its number.
    fn sweep(&self) -> Result<u64, RestoreError> {
        // A write that has failed may still have replaced the record.
        let number = self.record(Clone::clone)?;
        self.places.drop_generations(Some(number))?;
        if let Some(folders) = &self.folders {
            let current = self.current();
            // An index that was begun since the last commit has no mark yet.
            if current
                .writer()
                .is_ok_and(|(writer, _)| writer.has_new_index)
            {
                return Ok(number);
            }
            let marks = current.state().marks();
            folders.sweep(&marks);
        }
        Ok(number)
    }

    /// A rebase leaves the space that a promoted broker needs for commands.
    fn check_space(&self, needed: u64) -> Result<(), RestoreError> {
        let (path, reserved) = (&self.places.data, self.config.data.free_space_bytes);
        let free = skep_system::disk::space(path).map_or(u64::MAX, |space| space.free);
        if free >= needed.saturating_add(reserved) {
            return Ok(());
        }
        Err(disk("load the backup into", path)(std::io::Error::other(
            format!(
                "the disk is too full: {free} bytes are free, and {reserved} are reserved for processing. A standby keeps its present state until the new one is complete. Free disk space"
            ),
        )))
    }

    async fn fill(
        &self,
        number: u64,
        moment: &Moment,
        manifests: &[PartitionManifest],
        cancel: &Cancel,
    ) -> Result<Indexes, RestoreError> {
        let filling = Filling {
            partitions: manifests,
            counted: moment.partition_count(),
            moment: moment.cut.map(|_| Arc::new(moment.clone())),
            store: &self.store,
            staging: &self.places.generation(number),
            progress: Arc::new(Read::default()),
            options: RestoreOptions::default(),
            local: self.local_states(),
        };
        let mut filled = Box::pin(async {
            filling.fill_states().await?;
            self.fill_indexes(&filling).await
        });
        let error = loop {
            tokio::select! {
                biased;
                () = self.closed.cancelled() => break RestoreError::Cancelled,
                () = cancel.cancelled() => break RestoreError::Cancelled,
                ended = timeout(DISK_CHECK_INTERVAL, &mut filled) => match (ended, self.check_space(0)) {
                    (Ok(filled), _) => return filled,
                    (_, Err(full)) => break full,
                    _ => {}
                },
            }
        };
        // No thread may still write when the generation is deleted.
        filling.options.cancel.cancel();
        drop(filled.await);
        Err(error)
    }

    fn local_states(&self) -> BTreeMap<u32, Arc<dyn Content>> {
        let current = self.current();
        let state = current.state();
        let states = state.partitions.iter().filter_map(|(id, partition)| {
            let content = SnapshotContent::of_backup(partition.store.snapshot().ok()?);
            Some((*id, Arc::new(content) as Arc<dyn Content>))
        });
        states.collect()
    }

    async fn fill_indexes(&self, filling: &Filling<'_>) -> Result<Indexes, RestoreError> {
        let mut indexes = Indexes::new();
        let Some(folders) = &self.folders else {
            return Ok(indexes);
        };
        for manifest in filling.partitions {
            let id = manifest.identity.partition;
            let old = self
                .current()
                .state()
                .partitions
                .get(&id.0)
                .and_then(|one| one.mark);
            let restored = match &manifest.index {
                _ if filling.is_all_archived(id) => {
                    folders.begin_empty(id.0).map_err(|it| it.to_string())
                }
                Some(stored) => {
                    folders
                        .restore(&self.store, (manifest, stored), old, &filling.options)
                        .await?
                }
                None => {
                    if id.0 <= filling.counted {
                        warn!(
                            partition = id.0,
                            "the backup has no index; searches on this standby will not find what has ended so far"
                        );
                    }
                    continue;
                }
            };
            let mut index = match restored {
                Ok(index) => index,
                Err(reason) if folders.discards_missing => {
                    warn!(
                        partition = id.0,
                        reason,
                        "the index begins without history, as zeebe.broker.index.discardMissingHistory asks"
                    );
                    continue;
                }
                // The follower repairs it like any other failed index.
                Err(reason) => {
                    indexes.insert(id.0, Err(reason));
                    continue;
                }
            };
            if let Some(journal) = filling.journal(id) {
                let feed = move |bundles: Bundles| {
                    bundles
                        .iter()
                        .flatten()
                        .for_each(|entry| index.feed(&entry));
                    Ok(index)
                };
                (index, _) = self
                    .blocking(move |_| journal.read(&Handle::current(), feed))
                    .await?;
            }
            indexes.insert(id.0, Ok(index));
        }
        Ok(indexes)
    }

    fn build(
        &self,
        number: u64,
        grown: &BrokerConfig,
        head: Head,
        mut restored: Indexes,
    ) -> Result<Generation, RestoreError> {
        self.places.sync_generation(number)?;
        let directory = self.places.generation(number);
        let counted = head.cursor.partition_count;
        let mut state = State {
            head: Some(head),
            ..State::default()
        };
        let mut indexes = BTreeMap::new();
        for id in partitions_of(grown) {
            let mut partition = self.open_partition(&directory, id)?;
            if let Some(folders) = &self.folders {
                let index = restored.remove(&id).unwrap_or_else(|| {
                    let begun = folders.begin(id, &partition.overlay);
                    let mut index = begun.map_err(|it| it.to_string())?;
                    if id <= counted {
                        index.note_loss();
                    }
                    Ok(index)
                });
                match index {
                    Ok(index) => drop(indexes.insert(id, index)),
                    Err(reason) => partition.index = Err(reason),
                }
            }
            state.partitions.insert(id, partition);
        }
        let built = Generation::new(directory, state, indexes)?;
        built.commit(&mut built.writer()?.0)?;
        Ok(built)
    }

    fn swap(
        &self,
        generation: u64,
        built: Generation,
        grown: &BrokerConfig,
    ) -> Result<(), RestoreError> {
        self.record(|record| StandbyRecord {
            generation,
            adopted: None,
            mismatch: None,
            ..record.clone()
        })?;
        let old = std::mem::replace(&mut *self.current.lock(), Arc::new(built));
        old.close();
        self.adopt_layout(grown);
        self.store_layout()
    }
}
