//! The handle of a standby's data: its record, its current generation, and the order of changes.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use antidote::Mutex;
use futures::future::BoxFuture;
use skep_backup::history::Timeline;
use skep_backup::journal::{Cursor, Moment, Step};
use skep_backup::{BackupId, Cancel, PartitionId, RestorableBackup, RestoreError};
use skep_blob::BlobRef;
use skep_config::BrokerConfig;
use skep_data_dir::{DataDirState, Hold, Places, StandbyRecord, inspect_data_dir};
use skep_engine::TimeZone;
use skep_engine::tables::identity;
use skep_store::StoreOptions;
use tracing::warn;

use crate::in_place::places;
use crate::restore::{blocking, is_kept};
use crate::standby::commit::Stage;
use crate::standby::errors::disk;
use crate::standby::follow::{Data, Verdict};
use crate::standby::generation::{Generation, State};
use crate::standby::index::IndexFolders;
use crate::standby::newest_identity::Newest;
use crate::standby::role;

/// The locked data directory of a standby broker.
pub struct StandbyData {
    this: Weak<StandbyData>,
    pub(super) config: BrokerConfig,
    pub(super) places: Places,
    pub(super) folders: Option<IndexFolders>,
    pub(super) store: BlobRef,
    pub(super) time_zone: TimeZone,
    pub(super) options: StoreOptions,
    pub(super) record: Mutex<StandbyRecord>,
    pub(super) current: Mutex<Arc<Generation>>,
    /// Held by a change of the state, also after its caller has gone.
    pub(super) turn: Arc<tokio::sync::Mutex<()>>,
    pub(super) closed: Cancel,
    pub(super) identity: Newest,
    _held: Hold,
}

impl StandbyData {
    /// Opens a directory for which [`role::settle`] has returned [`role::Role::Standby`]. Blocks.
    pub fn open(
        config: &BrokerConfig,
        store: BlobRef,
        time_zone: TimeZone,
    ) -> Result<Arc<StandbyData>, RestoreError> {
        let (held, places) = (role::lock(config)?, places(config));
        let new = StandbyRecord::new(role::shape(config), 0);
        let found = match inspect_data_dir(&places.data)? {
            DataDirState::Standby(record) if record.change.is_none() => Some(*record),
            state if role::is_unused(&state, &places) => None,
            _ => {
                let changed =
                    std::io::Error::other("it is not a standby's. Start the broker again");
                return Err(disk("open data directory", &places.data)(changed));
            }
        };
        let unloaded = Generation::new(places.generation(0), State::default(), BTreeMap::new())?;
        let data = Arc::new_cyclic(|this| StandbyData {
            this: Weak::clone(this),
            config: config.clone(),
            places,
            folders: IndexFolders::new(config),
            store,
            time_zone,
            options: StoreOptions::default(),
            record: Mutex::new(found.clone().unwrap_or_else(|| new.clone())),
            current: Mutex::new(Arc::new(unloaded)),
            turn: Arc::default(),
            closed: Cancel::new(),
            identity: Newest::default(),
            _held: held,
        });
        if let Some(found) = found {
            *data.current.lock() = Arc::new(data.open_generation(&found)?);
            data.open_identity()?;
            let shape = role::shape(config);
            if found.shape != shape {
                // A promotion may have counted the old token for other replicas, but it knows those
                // that follow from a growth.
                let is_grown =
                    config.cluster.layout().version > 0 && role::extends(&shape, &found.shape);
                let token = if is_grown { &found.token } else { &new.token };
                data.record(|_| StandbyRecord {
                    token: token.clone(),
                    shape,
                    ..found.clone()
                })?;
            }
        }
        Ok(data)
    }

    /// Names the broker among the members of a promotion.
    pub fn token(&self) -> String {
        self.record.lock().token.clone()
    }

    /// The primary's access checks, as far as they are known.
    pub fn protection(&self) -> u8 {
        self.record.lock().protection
    }

    /// Remembers the primary's access checks.
    pub fn set_protection(&self, protection: u8) {
        self.remember(|record| record.protection = protection);
    }

    /// The partitions of this broker.
    pub fn partitions(&self) -> Vec<u32> {
        partitions_of(&self.config)
    }

    /// Commits the state, and ends all changes. Blocks.
    pub fn close(&self) {
        self.closed.cancel();
        let current = self.current();
        if let Ok((mut writer, _)) = current.writer()
            && let Err(error) = current.commit(&mut writer)
        {
            warn!(%error, "the standby's last steps are not saved; the next start repeats them");
        }
        current.close();
    }

    pub(super) fn current(&self) -> Arc<Generation> {
        Arc::clone(&self.current.lock())
    }

    /// Changes the record durably, unless the role is changing. Returns its generation.
    pub(super) fn record(
        &self,
        change: impl FnOnce(&StandbyRecord) -> StandbyRecord,
    ) -> Result<u64, RestoreError> {
        let mut record = self.record.lock();
        if record.change.is_some() {
            return Err(RestoreError::Internal(
                "the standby's data is sealed".to_owned(),
            ));
        }
        let changed = change(&record);
        // Deleting a generation must be possible on a full disk.
        let found = inspect_data_dir(&self.places.data)?;
        if !matches!(found, DataDirState::Standby(found) if *found == changed) {
            changed.write(&self.places.data)?;
        }
        *record = changed;
        Ok(record.generation)
    }

    /// Changes the record, at least in memory. The first load writes that of an empty directory.
    pub(super) fn remember(&self, change: impl FnOnce(&mut StandbyRecord)) {
        let mut record = self.record.lock();
        let before = record.clone();
        change(&mut record);
        if *record != before
            && record.generation > 0
            && record.change.is_none()
            && let Err(error) = record.write(&self.places.data)
        {
            warn!(%error, "the standby record cannot be written");
        }
    }

    pub(super) fn shared(&self) -> Arc<StandbyData> {
        self.this.upgrade().expect("it exists only in an Arc")
    }

    /// Runs a change after the one before, and to its end even if the result is dropped.
    fn in_turn(
        &self,
        change: BoxFuture<'static, Result<(), RestoreError>>,
    ) -> BoxFuture<'_, Result<(), RestoreError>> {
        Box::pin(async {
            let turn = Arc::clone(&self.turn).lock_owned().await;
            let task = tokio::spawn(async move { (change.await, turn).0 });
            task.await
                .unwrap_or_else(|error| Err(RestoreError::Internal(error.to_string())))
        })
    }

    pub(super) async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&StandbyData) -> Result<T, RestoreError> + Send + 'static,
    ) -> Result<T, RestoreError> {
        let data = self.shared();
        blocking(move || work(&data)).await
    }
}

impl Data for StandbyData {
    fn has_partition(&self, id: u32) -> bool {
        self.partitions().contains(&id)
    }

    fn grown_count(&self) -> Option<u32> {
        let layout = self.config.cluster.layout();
        (layout.version > 0).then(|| layout.partition_count())
    }

    fn cursor(&self) -> Option<Cursor> {
        self.current().head().map(|head| head.cursor)
    }

    fn advance<'a>(&'a self, step: &'a Step) -> BoxFuture<'a, Result<(), RestoreError>> {
        Box::pin(async {
            let _turn = self.turn.lock().await;
            self.apply_step(step).await
        })
    }

    fn rebase<'a>(
        &'a self,
        moment: &'a Moment,
        cursor: &'a Cursor,
        cancel: Cancel,
    ) -> BoxFuture<'a, Result<(), RestoreError>> {
        let (data, moment, cursor) = (self.shared(), moment.clone(), cursor.clone());
        self.in_turn(Box::pin(async move {
            data.load(&moment, &cursor, cancel).await
        }))
    }

    fn checkpoints(&self) -> Vec<BackupId> {
        let followed = self.partitions().into_iter().filter_map(|id| {
            self.inspect(id, |head, one| {
                let ids = one.frozen.iter().map(|frozen| frozen.id);
                (id <= head.cursor.partition_count).then(|| ids.collect::<Vec<_>>())
            })?
        });
        let common = followed.reduce(|mut all, ids| {
            all.retain(|id| ids.contains(id));
            all
        });
        common.unwrap_or_default()
    }

    fn verify<'a>(&'a self, backup: &'a RestorableBackup) -> BoxFuture<'a, Verdict> {
        Box::pin(self.check_against(backup))
    }

    fn mismatch(&self) -> Option<(BackupId, String)> {
        self.record.lock().mismatch.clone()
    }

    fn release(&self, checkpoint: BackupId) {
        for partition in self.current().state_mut().partitions.values_mut() {
            partition.frozen.retain(|frozen| frozen.id != checkpoint);
        }
    }

    fn has_identity_of(&self, restore_id: &str) -> bool {
        self.partitions().into_iter().all(|id| {
            let found = self.inspect(id, |_, one| identity::restore_id(&one.overlay));
            matches!(found, Some(Ok(found)) if found == restore_id)
        })
    }

    fn lacks_newest_identity(&self) -> bool {
        self.has_other_identity()
    }

    fn is_adopted(&self) -> bool {
        self.current()
            .head()
            .is_some_and(|head| head.stage == Stage::Adopted)
    }

    fn index_failure(&self) -> Option<String> {
        self.folders.as_ref()?;
        self.partitions().into_iter().find_map(|id| {
            let reason = self.inspect(id, |_, one| one.index.clone().err())??;
            Some(format!(
                "the search index of partition {id} cannot be used: {reason}"
            ))
        })
    }

    fn missing_history(&self) -> Vec<u32> {
        let is_needed = self.folders.as_ref().is_some_and(|it| !it.discards_missing);
        let has_failed = |id: &u32| self.inspect(*id, |_, one| one.index.is_err()) == Some(true);
        let failed = self.partitions().into_iter().filter(has_failed);
        failed.filter(|_| is_needed).collect()
    }

    fn seal<'a>(
        &'a self,
        timeline: &'a Timeline,
        key_ceiling: u64,
    ) -> BoxFuture<'a, Result<(), RestoreError>> {
        let (data, timeline) = (self.shared(), timeline.clone());
        self.in_turn(Box::pin(async move {
            data.seal_at(&timeline, key_ceiling).await
        }))
    }
}

/// The partitions of a broker.
pub(super) fn partitions_of(config: &BrokerConfig) -> Vec<u32> {
    let all = 1..=config.partitions_count();
    all.filter(|id| is_kept(config, PartitionId(*id))).collect()
}
