//! Restores a data directory: a backup, or a moment after it.

pub(crate) mod added;
pub(crate) mod earlier_index;
mod exporters;
mod facts;
pub(crate) mod grown;
mod identity;
mod index;
mod index_feed;
pub(crate) mod journal;
mod layout;
mod outage;
pub(crate) mod sink;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use skep_backup::history::layouts::StoredLayout;
use skep_backup::history::{Plan, Planner, Search, key_ceiling};
use skep_backup::journal::Moment;
use skep_backup::{
    Cancel, Content, PartitionId, PartitionManifest, Progress, RestorableBackup, RestoreError,
    RestoreOptions, RestorePoint, RetryPolicy, restore_partition,
};
use skep_blob::BlobRef;
use skep_config::{BrokerConfig, Layout};
use skep_data_dir::{
    DataDirState, Hold, Incarnation, RestoreMarker, RestoreTarget, inspect_data_dir,
    is_to_be_filled,
};
use skep_partition::Bookkeeping;
use skep_protocol::{CutId, FeatureLevel};
use skep_system::clock::now_ms;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

pub use self::facts::Erased;
use self::facts::Later;
pub use self::layout::{LayoutSource, describe as describe_layout};
pub use self::outage::OUTAGE_PATIENCE;
use crate::branches::shared_until_ms;
use crate::identity::stored::Newest;
pub use crate::planning::WantedPoint;
use crate::planning::plan;
use crate::restore::index::GivenIndex;
use crate::restore::journal::{Journal, PARTITIONS_AT_ONCE, source};
use crate::restore::sink::StoreSink;

/// What is wanted from a restore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RestoreRequest {
    /// The state to restore.
    pub point: WantedPoint,
    /// The timeline that the time refers to; `None` leaves the choice to the planner.
    pub timeline: Option<u32>,
    /// Brokers restored with another one do not join this one.
    pub nonce: String,
    /// Only checks what would be done.
    pub dry_run: bool,
    /// Where the layout comes from.
    pub layout: LayoutSource,
    /// Leaves ended history in the store, from where the running broker gets it.
    pub defers_history: bool,
    /// Replaces the users and rights of the restore point by the newest ones in the store.
    pub keeps_identity: bool,
    /// What becomes of data that was erased after the restore point.
    pub erased: Erased,
    /// How long an outage of the store may interrupt the download.
    pub patience: Duration,
}

/// The result of a successful restore.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Restored {
    /// What was done.
    pub outcome: Outcome,
    /// What the data directory now has, or would have.
    pub point: RestorePoint,
    /// Its place in time, unless a backup was wanted by its id.
    pub place: Option<Place>,
    /// Number of partitions that the cluster has and the restore point lacks.
    pub added: u32,
    /// The timeline of a restore point in the archive, if the store has several.
    pub timeline: Option<u32>,
    /// What the operator should know about it.
    pub notes: Vec<String>,
    /// Whether the base backup is from before documents were part of backups.
    pub predates_documents: bool,
    /// Whether the users and rights are the newest ones in the store.
    pub has_newest_identity: bool,
    /// Until when it shares its past with the current timeline, if a dry run could tell.
    pub shared_until_ms: Option<u64>,
    /// The layout of the restored cluster.
    pub layout: Layout,
    /// How that differs from the restore point.
    pub layout_difference: Option<String>,
}

/// What a restore has done.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The data directory was restored.
    Done,
    /// The same had already been restored; nothing was changed.
    Already {
        /// Whether a broker has run on it since.
        has_run: bool,
    },
    /// Dry run: it could be restored; nothing was changed.
    WouldDo {
        /// Number of partitions.
        partitions: u32,
        /// Number of chunks to read.
        chunks: u64,
        /// Number of bytes to read.
        stored_bytes: u64,
    },
}

/// Where a moment lies in time, and what the store has after it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Place {
    /// The time of the moment, in epoch milliseconds.
    pub time_ms: u64,
    /// Up to when the store has anything.
    pub newest_ms: u64,
    /// Why nothing later can be restored, although there is something.
    pub gap: Option<String>,
}

impl Place {
    fn of(moment: &Moment) -> Place {
        Place {
            time_ms: moment.time_ms,
            newest_ms: moment.newest_ms,
            gap: moment.gap.as_ref().map(ToString::to_string),
        }
    }
}

/// What was found in the store, with the partitions that this broker keeps.
struct Found {
    backup: RestorableBackup,
    /// The moment, unless it is the backup itself.
    moment: Option<Arc<Moment>>,
    point: RestorePoint,
    place: Option<Place>,
    /// See [`RestoreMarker`].
    timeline: Option<String>,
    key_ceiling: u64,
    next_timeline: u32,
    newest_ms: Option<u64>,
    /// See [`Restored`].
    number: Option<u32>,
    notes: Vec<String>,
    /// How many partitions the restore point has.
    counted: u32,
    /// How many partitions the restored cluster has: those, or more.
    partition_count: u32,
    chosen: layout::Chosen,
    identity: Newest,
    shared_until_ms: Option<u64>,
}

impl Found {
    fn layout(&self, config: &BrokerConfig) -> Layout {
        let chosen = self.chosen.layout.clone();
        chosen.unwrap_or_else(|| (*config.cluster.layout()).clone())
    }

    fn restored(&self, config: &BrokerConfig, outcome: Outcome) -> Restored {
        Restored {
            outcome,
            point: self.point,
            place: self.place.clone(),
            added: self.added(),
            timeline: self.number,
            notes: self.notes.clone(),
            layout: self.layout(config),
            layout_difference: self.chosen.difference.clone(),
            predates_documents: (self.backup.cluster.partitions.iter())
                .all(|one| one.identity.state_version < FeatureLevel::V3.0),
            has_newest_identity: !matches!(self.identity, Newest::Unknown),
            shared_until_ms: self.shared_until_ms,
        }
    }

    async fn carry_exporters(&self, config: &BrokerConfig, store: &BlobRef, staging: &Path) {
        if let Some(log) = &self.timeline {
            // An added partition has no past, even if the timeline later had one with its id.
            let partitions = self.backup.partitions.iter().map(|it| &it.identity);
            let partitions = partitions.filter(|one| one.partition.0 <= self.counted);
            exporters::carry(config, &**store, log, partitions.collect(), staging).await;
        }
    }

    fn added(&self) -> u32 {
        self.partition_count - self.counted
    }

    /// The note that history is lost, unless the operator has chosen backups without it.
    fn without_index(&self, config: &BrokerConfig) -> Option<String> {
        let is_expected = config.index.as_ref()?.backup || self.moment.is_some();
        let lacking = self
            .backup
            .cluster
            .partitions
            .iter()
            .filter(|it| it.index_bytes.is_none());
        let lacking = Vec::from_iter(lacking.map(|it| it.identity.partition.to_string()));
        let (backup, lacking) = (self.point.backup, lacking.join(", "));
        (is_expected && !lacking.is_empty()).then(|| format!(
            "backup {backup} has no index of partition {lacking}. The state is complete, but searches will not find what had ended before the restore point"
        ))
    }

    /// Number of partitions that messages are spread over, if the cluster has more.
    fn message_partitions(&self) -> Option<u32> {
        let count = self.backup.cluster.message_partitions();
        (count < self.partition_count).then_some(count)
    }
}

/// Restores the data directory, or returns what would be done. After a failure or `cancel`, the
/// directory is in its previous state.
pub async fn restore(
    config: &BrokerConfig,
    store: &BlobRef,
    request: &RestoreRequest,
    progress: Arc<dyn Progress>,
    cancel: Cancel,
) -> Result<Restored, RestoreError> {
    let directory = &config.data.directory;
    let nonce = request.nonce.as_str();
    // Checked first: repeating a successful restore of a backup needs no store, and a directory
    // with other content needs no download.
    if let WantedPoint::Backup(id) = request.point
        && !is_to_be_filled(directory, id, nonce)?
    {
        return Ok(Restored {
            outcome: already(directory),
            point: id.into(),
            place: None,
            added: 0,
            timeline: None,
            notes: Vec::new(),
            predates_documents: false,
            has_newest_identity: false,
            shared_until_ms: None,
            layout: skep_data_dir::starting_layout(config)?,
            layout_difference: None,
        });
    }
    let mut found = find(config, store, request).await?;
    found.notes.extend(found.without_index(config));
    found.notes.extend(found.identity.note());
    found.notes.extend(facts::level_note(config));
    let restored = |outcome| found.restored(config, outcome);
    if !is_to_be_filled(directory, found.point, nonce)? {
        return Ok(restored(already(directory)));
    }
    let marker = marker(&found, nonce);
    let mut options = RestoreOptions {
        cancel,
        ..RestoreOptions::default()
    };
    if request.dry_run {
        let mut restored = restored(would_do(directory, &found)?);
        let later = Later::read(store, &marker, request.erased, &options).await?;
        restored.notes.extend(later.and_then(|it| it.note()));
        return Ok(restored);
    }
    let Some(target) = RestoreTarget::begin(directory, found.point, nonce)? else {
        return Ok(restored(Outcome::Already { has_run: false }));
    };
    options.retry.patience = request.patience;
    let filling = Filling {
        partitions: &found.backup.partitions,
        counted: found.counted,
        moment: found.moment.clone(),
        local: BTreeMap::new(),
        store,
        staging: target.staging(),
        progress,
        options,
    };
    let filled = async {
        let mut missing = filling.fill(config, request.defers_history).await?;
        found.identity.save(target.staging(), &marker)?;
        if let Some(later) = Later::read(store, &marker, request.erased, &filling.options).await? {
            missing.extend(later.note());
            later.save(&marker, target.staging(), request.erased)?;
        }
        Ok(missing)
    };
    match filled.await {
        Ok(missing) => {
            found.carry_exporters(config, store, target.staging()).await;
            target.commit(&marker)?;
            let mut restored = restored(Outcome::Done);
            restored.notes.extend(missing);
            Ok(restored)
        }
        Err(error) => {
            target.abort()?;
            Err(error)
        }
    }
}

fn already(directory: &Path) -> Outcome {
    // A broker has a log.
    let has_run = directory.join("log").exists();
    Outcome::Already { has_run }
}

fn would_do(directory: &Path, found: &Found) -> Result<Outcome, RestoreError> {
    let is_empty = inspect_data_dir(directory)? == DataDirState::Empty;
    if is_empty && Hold::is_taken(directory) {
        let path = directory.to_owned();
        return Err(RestoreError::BrokerRuns { path });
    }
    let cluster = &found.backup.cluster;
    let of_journal = |partition| {
        let moment = found.moment.as_ref();
        moment.map_or(0, |moment| moment.journal_bytes(partition))
    };
    let kept = found.backup.partitions.iter();
    let sources = kept.map(|manifest| source(manifest.identity.partition, found.counted));
    let read = sources.clone().filter_map(|source| {
        let mut all = cluster.partitions.iter();
        all.find(|summary| summary.identity.partition == source)
    });
    let stored_bytes: u64 = read.clone().map(|one| one.stored_bytes).sum();
    Ok(Outcome::WouldDo {
        partitions: sources.len() as u32,
        chunks: read.map(|partition| partition.chunks).sum(),
        stored_bytes: stored_bytes + sources.map(of_journal).sum::<u64>(),
    })
}

/// Whether this broker has a partition of the backup. A single broker has all of them, whatever
/// number is configured.
pub(crate) fn is_kept(config: &BrokerConfig, partition: PartitionId) -> bool {
    let cluster = &config.cluster;
    let layout = cluster.layout();
    layout.brokers == [config.node_id].into() || layout.keeps(config.node_id, partition.0)
}

/// The number of partitions of the restored cluster, if the configuration decides.
fn configured_partitions(config: &BrokerConfig, found: u32) -> Result<u32, RestoreError> {
    let configured = config.partitions_count();
    if found > configured {
        if config.backup.validate_config || config.cluster.size() > 1 {
            return Err(RestoreError::PartitionCount {
                expected: configured,
                found,
            });
        }
        tracing::warn!(
            configured,
            found,
            "the backup has a different number of partitions; set partitionsCount to it before you start the broker"
        );
    }
    Ok(configured.max(found))
}

/// What each partition of a cluster with so many is restored from.
pub(crate) fn manifests(moment: &Moment, partition_count: u32) -> Vec<PartitionManifest> {
    let added = added::manifests(&moment.base, moment.partition_count() + 1..=partition_count);
    moment.manifests().cloned().chain(added).collect()
}

async fn choose_layout(
    config: &BrokerConfig,
    store: &BlobRef,
    moment: &Moment,
    source: LayoutSource,
) -> Result<layout::Chosen, RestoreError> {
    let log = moment.timeline.as_ref();
    let stored = match log.filter(|log| !log.is_empty() && source != LayoutSource::InEffect) {
        Some(log) => StoredLayout::of_log(&**store, log, &RetryPolicy::default()).await?,
        None => Vec::new(),
    };
    let uploaders = moment.base.partitions.iter().map(|it| it.identity.node_id);
    let facts = layout::Facts {
        node: config.node_id,
        configured: &config.cluster.configured,
        stored: &stored,
        uploaders: uploaders.collect(),
        partitions: moment.partition_count(),
        time_ms: moment.time_ms,
    };
    facts.choose(source)
}

async fn find(
    config: &BrokerConfig,
    store: &BlobRef,
    wanted: &RestoreRequest,
) -> Result<Found, RestoreError> {
    let search = Search {
        state_version_max: Bookkeeping::VERSION,
        ..Search::any(now_ms(), RetryPolicy::default())
    };
    let mut planner = Planner::open(&**store, search).await?.rechecking();
    let Plan {
        moment,
        timeline,
        notes,
    } = plan(&mut planner, wanted.point, wanted.timeline).await?;
    let newest_ms = planner.newest_ms().await.ok();
    let point = RestorePoint {
        backup: moment.base.cluster.backup_id,
        cut: moment.cut.unwrap_or(CutId::NONE),
    };
    let at = (point, moment.timeline.as_deref());
    let identity = Box::pin(identity::to_keep((config, wanted), store, &mut planner, at)).await?;
    let shared_until_ms = match wanted.dry_run {
        true => shared_until_ms(&mut planner, &moment).await,
        false => None,
    };
    let recorded = planner.recorded();
    let timelines = recorded.history.all().len() as u32;
    let is_by_time = matches!(wanted.point, WantedPoint::At(_) | WantedPoint::Newest);
    let chosen = choose_layout(config, store, &moment, wanted.layout).await?;
    let partition_count = match &chosen.layout {
        Some(layout) => layout.partition_count(),
        None => configured_partitions(config, moment.partition_count())?,
    };
    let mut partitions = manifests(&moment, partition_count);
    partitions.retain(|it| match &chosen.layout {
        Some(layout) => layout.keeps(config.node_id, it.identity.partition.0),
        None => is_kept(config, it.identity.partition),
    });
    Ok(Found {
        chosen,
        backup: RestorableBackup {
            partitions,
            ..moment.base.clone()
        },
        counted: moment.partition_count(),
        point,
        identity,
        shared_until_ms,
        place: is_by_time.then(|| Place::of(&moment)),
        timeline: moment.timeline.clone(),
        key_ceiling: key_ceiling(&**store, &recorded.backups, &search.retry).await?,
        next_timeline: timelines + 1,
        newest_ms,
        number: (timelines > 1 && moment.cut.is_some()).then_some(timeline),
        notes: notes.into_iter().map(|note| note.text).collect(),
        partition_count,
        moment: moment.cut.is_some().then(|| Arc::new(moment)),
    })
}

fn marker(found: &Found, nonce: &str) -> RestoreMarker {
    let RestorePoint { backup, cut } = found.point;
    let cluster = &found.backup.cluster;
    let partitions = found.backup.partitions.iter();
    // Brokers that were restored into different layouts must not join each other.
    let seed = &match &found.chosen.layout {
        Some(layout) => format!("{nonce}/layout {}", layout.version),
        None => nonce.to_owned(),
    };
    let incarnation = match (&found.timeline, cut) {
        (Some(timeline), cut) if cut != CutId::NONE => {
            Incarnation::of_moment(found.point, timeline, seed)
        }
        _ => Incarnation::derive(backup, &found.backup.checksum, seed),
    };
    RestoreMarker {
        backup_id: backup,
        cut: cut.0,
        timeline: found.timeline.clone(),
        cluster_id: cluster.cluster_id.clone(),
        incarnation: match found.added() {
            0 => incarnation,
            _ => incarnation.with_partitions(found.partition_count),
        },
        nonce: nonce.to_owned(),
        partition_count: found.partition_count,
        message_partitions: found.message_partitions(),
        added_partitions: found.added(),
        partitions: partitions
            .map(|manifest| manifest.identity.partition)
            .collect(),
        restored_at_ms: now_ms(),
        started_at_ms: None,
        key_ceiling: found.key_ceiling,
        next_timeline: found.next_timeline,
        newest_ms: found.newest_ms,
        layout: found.chosen.layout.clone().map(Box::new),
    }
}

/// Fills the data directory.
pub(crate) struct Filling<'a> {
    pub partitions: &'a [PartitionManifest],
    /// The number of partitions that the planner has found at the restore point.
    pub counted: u32,
    /// The moment, unless it is the backup itself.
    pub moment: Option<Arc<Moment>>,
    /// States that may have chunks of the backup, by partition.
    pub local: BTreeMap<u32, Arc<dyn Content>>,
    pub store: &'a BlobRef,
    pub staging: &'a Path,
    pub progress: Arc<dyn Progress>,
    pub options: RestoreOptions,
}

impl Filling<'_> {
    /// Returns what the search index lacks.
    async fn fill(
        &self,
        config: &BrokerConfig,
        defers_history: bool,
    ) -> Result<Vec<String>, RestoreError> {
        let journals = &Semaphore::new(PARTITIONS_AT_ONCE);
        let partitions = self.partitions;
        for manifest in partitions {
            if let Some(moment) = &self.moment {
                let partition = manifest.identity.partition;
                let source = source(partition, moment.partition_count());
                let has_index = manifest.index.is_some() || self.is_all_archived(partition);
                let feeds_index = config.index.is_some() && has_index;
                // The state and the index read it one after the other.
                let bytes = moment.journal_bytes(source) * (1 + u64::from(feeds_index));
                self.progress.begin_journal(partition, bytes);
            }
        }
        self.fill_states().await?;
        let identities = partitions.iter().map(|manifest| &manifest.identity);
        let backed_up = self
            .moment
            .as_ref()
            .map(|it| it.base.cluster.partition_count);
        for identity in identities {
            let (staging, partition) = (self.staging.to_owned(), identity.partition);
            let last_writes = match partition.0 {
                id if id > self.counted => added::completion,
                id if backed_up.is_some_and(|count| id > count) => grown::completion,
                _ => continue,
            };
            blocking(move || added::complete(&staging, partition, last_writes)).await?;
        }
        let Some(index) = &config.index else {
            return Ok(Vec::new());
        };
        // When all states are there, so that they have the disk's space for themselves.
        let restored = join_all(partitions.iter().map(|manifest| async move {
            let stored = manifest.index.as_ref();
            let partition = manifest.identity.partition;
            if stored.is_none() && !self.is_all_archived(partition) {
                return Ok(None);
            }
            let _permit = journals.acquire().await;
            let given = GivenIndex {
                manifest,
                stored,
                hidden_variables: &index.hidden_variables,
                journal: self.journal(manifest.identity.partition),
                defers_history,
                discards_missing: index.discards_missing,
            };
            let mut options = self.options.clone();
            options.local.index = Some(index.directory.join(format!("partition-{partition}")));
            given.fill(self.staging, self.store, &options).await
        }));
        Ok(first_failure(restored.await)?
            .into_iter()
            .flatten()
            .collect())
    }

    /// Restores all states in parallel, without completing added partitions. If one fails, the others
    /// are cancelled and awaited: no thread may still write when the directory is emptied afterwards.
    pub async fn fill_states(&self) -> Result<(), RestoreError> {
        let journals = &Semaphore::new(PARTITIONS_AT_ONCE);
        let restored = join_all(self.partitions.iter().map(|manifest| async move {
            let restored = self.fill_state(manifest, journals).await;
            if restored.is_err() {
                self.options.cancel.cancel();
            }
            restored
        }));
        first_failure(restored.await).map(drop)
    }

    async fn fill_state(
        &self,
        manifest: &PartitionManifest,
        journals: &Semaphore,
    ) -> Result<(), RestoreError> {
        let (store, progress) = (self.store, &*self.progress);
        let sink = Box::new(StoreSink::begin(self.staging, manifest)?);
        let partition = manifest.identity.partition;
        let mut options = self.options.clone();
        options.local.state = self.local.get(&partition.0).cloned();
        restore_partition(store, manifest, sink, progress, &options).await?;
        let (journal, counted) = (self.journal(partition), self.counted);
        let _permit = journals.acquire().await;
        let (staging, runtime) = (self.staging.to_owned(), Handle::current());
        blocking(move || {
            journal.map_or(Ok(()), |journal| journal.apply(&staging, &runtime))?;
            grown::check_store(&staging, partition, counted)
        })
        .await
    }

    /// Whether a partition was added after the backup, so that the journal has all its records.
    pub fn is_all_archived(&self, partition: PartitionId) -> bool {
        self.moment.as_ref().is_some_and(|moment| {
            (moment.base.cluster.partition_count + 1..=self.counted).contains(&partition.0)
                && moment.journal_bytes(partition) > 0
        })
    }

    /// What follows the backup; `None` if the backup itself is restored.
    pub fn journal(&self, partition: PartitionId) -> Option<Journal> {
        let moment = self.moment.as_ref()?;
        Some(Journal {
            store: Arc::clone(self.store),
            moment: Arc::clone(moment),
            partition,
            progress: Arc::clone(&self.progress),
            retry: self.options.retry,
            cancel: self.options.cancel.clone(),
        })
    }
}

/// Runs blocking work; a panic becomes an error.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, RestoreError> + Send + 'static,
) -> Result<T, RestoreError> {
    let worked = tokio::task::spawn_blocking(work).await;
    worked.unwrap_or_else(|error| Err(RestoreError::Internal(error.to_string())))
}

fn first_failure<T>(mut restored: Vec<Result<T, RestoreError>>) -> Result<Vec<T>, RestoreError> {
    // The cause comes first, before the restores that were cancelled because of it.
    restored.sort_by_key(|one| matches!(one, Err(RestoreError::Cancelled)));
    restored.into_iter().collect()
}
