//! Accesses backups directly in the configured store, without a broker.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use skep_admin::Overview;
use skep_backup::RestoreError;
use skep_backup::journal::verify_archive;
use skep_backup::{
    BackupError, BackupId, Cancel, CollectOptions, CopyError, CopyOptions, CopyReport, Damage,
    RepairReport, RetryPolicy, Sample, VerifyReport, collect, condemn_damaged, copy_backup,
    delete_backup, history, list_backups, read_status, repair_backup, repair_cluster_manifest,
    verify_backup,
};
use skep_backup_service::scheduler::retention::{Decided, RetentionError, clean_store};
use skep_backup_service::store::{Purpose, check_store_owner, open_blob_store, open_store};
use skep_blob::{BlobRef, refuse_if_sealed};
use skep_config::{BackupStoreConfig, BrokerConfig};
use skep_recovery::planning::continuation;
use skep_system::clock::now_ms;

use crate::backup::progress;
use crate::backup::reference::BackupReference;
use crate::backup::report::Report;
use crate::backup::same_cluster::{self, Proof};
use crate::backup::source::BackupSource;
use crate::failure::{Code, Failure};
use crate::{configuration, dev_folder};

/// Chunks read in parallel; each takes a few MiB of memory.
const READS: usize = 8;

/// Time between condemning and deleting a chunk that an upload may still need.
const COLLECT_GRACE: Duration = Duration::from_secs(8 * 60 * 60);

/// How a command that changes the store may open it: with a drill's configuration, read-only.
pub const fn maintenance(config: &BrokerConfig) -> Purpose {
    match config.is_drill {
        true => Purpose::Read,
        false => Purpose::Maintain,
    }
}

/// The configured store.
pub struct Store {
    blobs: BlobRef,
    config: BrokerConfig,
}

impl Store {
    /// The store that the arguments name, to delete, verify or repair its backups.
    pub async fn open_writable(source: &BackupSource<'_>) -> Result<Store, Failure> {
        let (store, config) = Store::find(source, Proof::Required).await?;
        let blobs = open_store(&store, maintenance(&config))?;
        Ok(Store { blobs, config })
    }

    /// The store that the arguments name, read-only.
    pub async fn open(source: &BackupSource<'_>) -> Result<Store, Failure> {
        let (store, config) = Store::find(source, Proof::IfReachable).await?;
        Store::at(&store, config)
    }

    /// The same, and a handle for records, which a drill cannot write to either.
    pub async fn open_with_writer(source: &BackupSource<'_>) -> Result<(Store, BlobRef), Failure> {
        let (store, config) = Store::find(source, Proof::IfReachable).await?;
        let writer = open_store(&store, maintenance(&config))?;
        Ok((Store::at(&store, config)?, writer))
    }

    /// The store with these settings, which the broker with this configuration uses.
    pub fn at(store: &BackupStoreConfig, config: BrokerConfig) -> Result<Store, Failure> {
        Ok(Store {
            blobs: open_blob_store(store)?,
            config,
        })
    }

    /// The settings of the store that the arguments name, and of the broker.
    pub async fn find(
        source: &BackupSource<'_>,
        proof: Proof,
    ) -> Result<(BackupStoreConfig, BrokerConfig), Failure> {
        let other = source.store.as_ref().and_then(Option::as_deref);
        let (store, config) = settings(source.config.as_deref(), other)?;
        if other.is_some() {
            return Ok((store, config));
        }
        let is_configured = source.config.is_some() && config.backup.store.is_some();
        if !is_configured && dev_folder::is_own_store(&store) {
            let ours = async || Store::at(&store, config.clone())?.list().await;
            same_cluster::refuse_foreign_dev_store(source.target, &config, ours).await?;
        } else if source.target.is_named() {
            let ours = Store::at(&store, config.clone())?;
            let (location, list) = (ours.location(), async || ours.list().await);
            same_cluster::refuse_foreign(source.target, &config, &location, list, proof).await?;
        }
        Ok((store, config))
    }

    /// Where it is, in words.
    pub fn location(&self) -> String {
        self.blobs.location()
    }

    /// Names the store before something is changed, as a request to a cluster does.
    pub fn announce(&self) {
        eprintln!("Store: {}", crate::text::line(&self.location()));
    }

    /// Copies a backup to another store.
    pub async fn copy(&self, id: BackupId, to: &BlobRef) -> Result<CopyReport, CopyError> {
        self.copy_verified(id, to, self.config.backup.keeper.verify_within)
            .await
    }

    /// The same, but reads the copy back however recently that was done.
    pub async fn repair_copy(&self, id: BackupId, to: &BlobRef) -> Result<CopyReport, CopyError> {
        self.copy_verified(id, to, Some(Duration::ZERO)).await
    }

    async fn copy_verified(
        &self,
        id: BackupId,
        to: &BlobRef,
        verify_within: Option<Duration>,
    ) -> Result<CopyReport, CopyError> {
        let progress = progress::shown("copied");
        let options = CopyOptions {
            parallelism: READS,
            holder: holder("copy"),
            verify_within,
            now_ms: now_ms(),
            retry: RetryPolicy::default(),
        };
        copy_backup(&self.blobs, to, id, &*progress, &options).await
    }

    /// The store itself, and the configuration of the broker that uses it.
    pub fn parts(&self) -> (&BlobRef, &BrokerConfig) {
        (&self.blobs, &self.config)
    }

    pub async fn list(&self) -> Result<Vec<Report>, Failure> {
        let retry = RetryPolicy::default();
        let all = list_backups(
            &*self.blobs,
            self.config.partitions_count(),
            now_ms(),
            &retry,
        )
        .await;
        let all = all.map_err(failure)?;
        if all.is_empty() {
            let sealed = refuse_if_sealed(&*self.blobs).await;
            sealed.map_err(|error| failure(error.into()))?;
        }
        Ok(all.iter().map(Report::from).collect())
    }

    /// The id of a backup to read; `latest` is the newest one that the current state descends from.
    pub async fn find_completed(&self, named: BackupReference) -> Result<BackupId, Failure> {
        match named {
            BackupReference::Id(id) => Ok(id),
            BackupReference::Latest => {
                let search = history::Search::any(now_ms(), RetryPolicy::default());
                let recorded = history::Recorded::read(&*self.blobs, search.now_ms, &search.retry)
                    .await
                    .map_err(failure)?;
                let Some(latest) =
                    history::Planner::new(&*self.blobs, recorded, search).latest_backup()
                else {
                    refuse_if_sealed(&*self.blobs)
                        .await
                        .map_err(|error| failure(error.into()))?;
                    return Err(Failure::new(
                        Code::NotFound,
                        "there is no such backup yet on the current timeline. 'skep backup list' lists all backups",
                    ));
                };
                match skep_blob::hidden_backups(&*self.blobs)
                    .await
                    .map_err(|error| failure(error.into()))?
                {
                    Some(hidden) => Err(Failure::new(Code::Refused, hidden)),
                    None => Ok(latest),
                }
            }
        }
    }

    /// The history, with the log archive since a time.
    pub async fn history(&self, since_ms: u64) -> Result<Overview, Failure> {
        let search = history::Search::any(now_ms(), RetryPolicy::default());
        let recorded = history::Recorded::read(&*self.blobs, search.now_ms, &search.retry).await;
        let mut planner = history::Planner::new(&*self.blobs, recorded.map_err(failure)?, search);
        let overview = planner.overview(since_ms).await?;
        if overview.backups.is_empty() {
            let sealed = refuse_if_sealed(&*self.blobs).await;
            sealed.map_err(|error| failure(error.into()))?;
        }
        Ok(overview)
    }

    pub async fn show(&self, id: BackupId) -> Result<Report, Failure> {
        let retry = RetryPolicy::default();
        let status = read_status(
            &*self.blobs,
            id,
            self.config.partitions_count(),
            now_ms(),
            &retry,
        )
        .await;
        Ok(Report::from(&status.map_err(failure)?))
    }

    /// Refuses the store if it belongs to another cluster.
    async fn check_owner(&self) -> Result<(), Failure> {
        let owner = check_store_owner(&*self.blobs, &self.config)
            .await
            .map(drop);
        owner.map_err(|error| match error.is_transient() {
            true => Failure::new(Code::Unreachable, error.to_string()),
            false => Failure::new(Code::Refused, error.to_string()),
        })
    }

    /// Deletes the backups that no rule keeps, or only says which these are.
    pub async fn clean(&self, dry_run: bool) -> Result<Decided, Failure> {
        self.check_owner().await?;
        let zone = skep_broker::time_zone::choose(self.config.settings.time_zone.as_deref());
        let cleaned = clean_store(&self.blobs, &self.config, zone, now_ms(), dry_run).await;
        let decided = cleaned.map_err(|error| match error {
            RetentionError::Store(error) => failure(error),
            RetentionError::History(error) => archive_failure(error),
            error => Failure::new(Code::Usage, error.to_string()),
        })?;
        if !dry_run && !decided.superfluous.is_empty() {
            self.free().await;
        }
        Ok(decided)
    }

    /// Deletes a backup, unless the store belongs to another cluster.
    pub async fn delete(&self, id: BackupId) -> Result<(), Failure> {
        self.check_owner().await?;
        delete_backup(&*self.blobs, id, &RetryPolicy::default())
            .await
            .map_err(failure)?;
        self.free().await;
        Ok(())
    }

    /// Deletes the chunks and journals that no backup needs. No broker may use this store, or none
    /// whose keys may delete. What fails here, such as a collector at work elsewhere, is left to the
    /// next deletion.
    async fn free(&self) {
        let options = CollectOptions {
            holder: holder("delete"),
            grace: COLLECT_GRACE,
            retry: RetryPolicy::default(),
            cancel: Cancel::new(),
        };
        let freed = collect::make_room(&*self.blobs, &options, &BTreeSet::new()).await;
        let freed = match freed {
            Ok(None) => collect(&*self.blobs, &options).await.map(drop),
            freed => freed.map(drop),
        };
        let retry = &options.retry;
        let trimmed = history::trim(&*self.blobs, 0, now_ms(), retry).await;
        if let Err(error) = freed.and(trimmed.map(drop)) {
            eprintln!("warning: its space is not free yet: {error}");
        }
    }

    /// Verifies a backup.
    pub async fn verify(&self, id: BackupId, sample: Sample) -> Result<VerifyReport, Failure> {
        let retry = RetryPolicy::default();
        let progress = progress::shown("verified");
        let report = verify_backup(&self.blobs, id, sample, &*progress, READS, &retry).await;
        drop(progress);
        report.map_err(failure)
    }

    /// Verifies the log archive that a restore would apply to this backup. Returns the time of the
    /// restore point, if there is one after the backup.
    pub async fn verify_archive(&self, id: BackupId) -> Result<Option<u64>, Failure> {
        let search = history::Search::any(now_ms(), RetryPolicy::default());
        let Some(plan) = continuation(&*self.blobs, search, id)
            .await
            .map_err(archive_failure)?
        else {
            return Ok(None);
        };
        verify_archive(&self.blobs, &plan.moment, &search.retry)
            .await
            .map_err(archive_failure)?;
        for note in &plan.notes {
            eprintln!("note: {}", crate::text::line(&note.text));
        }
        Ok(plan.moment.cut.map(|_| plan.moment.time_ms))
    }

    /// Marks the damaged objects, so that no later backup uses them. Returns how many were marked,
    /// and how many could not be.
    pub async fn condemn(&self, damages: &[Damage]) -> Result<(u64, u64), BackupError> {
        condemn_damaged(&*self.blobs, damages, &RetryPolicy::default()).await
    }

    /// Repairs the damage as far as the store has other copies of the content.
    pub async fn repair(&self, id: BackupId, damages: &[Damage]) -> Result<RepairReport, Failure> {
        let holder = holder("repair");
        let retry = RetryPolicy::default();
        let repaired = repair_backup(&self.blobs, id, damages, &holder, &retry).await;
        repaired.map_err(failure)
    }

    /// Writes a damaged cluster manifest again. Returns whether this was necessary and possible.
    pub async fn repair_cluster_manifest(&self, id: BackupId) -> Result<bool, Failure> {
        let retry = RetryPolicy::default();
        let repaired = repair_cluster_manifest(&*self.blobs, id, &retry).await;
        repaired.map_err(failure)
    }

    /// The objects of the store.
    pub fn blobs(&self) -> &BlobRef {
        &self.blobs
    }
}

/// The settings of the store that another file describes, or else of the broker's, and of the broker.
fn settings(
    file: Option<&Path>,
    other: Option<&Path>,
) -> Result<(BackupStoreConfig, BrokerConfig), Failure> {
    let configuration = dev_folder::configuration_here(file)?;
    for warning in &configuration.warnings {
        eprintln!("warning: {}", crate::text::lines(&warning.to_string()));
    }
    let config = configuration.read;
    let store = match (other, &config.backup.store) {
        (Some(other), _) => Some(configuration::of_store(other)?),
        (None, Some(store)) => Some(store.clone()),
        (None, None) => store_of_developer(file)?,
    };
    let store = store.ok_or_else(|| {
        Failure::new(
            Code::Usage,
            "no backup store is configured. Use the broker's configuration: give its file with --config, or set ZEEBE_BROKER_DATA_BACKUP_STORE and the related variables",
        )
    })?;
    Ok((store, config))
}

/// A name for what changes a store, which nothing else has.
fn holder(what: &str) -> String {
    format!("{what}-{}-{}", now_ms(), std::process::id())
}

/// The store of `skep dev`, if it has one here, with the configured encryption key.
fn store_of_developer(file: Option<&Path>) -> Result<Option<BackupStoreConfig>, Failure> {
    let Some(backups) = dev_folder::backups_here() else {
        return Ok(None);
    };
    eprintln!(
        "note: no backup store is configured; using that of 'skep dev' in {}",
        backups.display()
    );
    let presets = dev_folder::storage_presets(dev_folder::FOLDER.as_ref());
    let configuration = configuration::of_developer(file, &presets)?;
    Ok(configuration.read.backup.store)
}

/// The failure of a check that has asked the planner.
pub fn archive_failure(error: RestoreError) -> Failure {
    match error {
        RestoreError::Unauthorized(error)
        | RestoreError::Unreachable(error)
        | RestoreError::Store(error) => failure(error.into()),
        error => Failure::new(
            Code::Damaged,
            format!("the newest state cannot be restored; take a new backup: {error}"),
        ),
    }
}

fn failure(error: BackupError) -> Failure {
    Failure::new(code(&error), error.to_string())
}

/// The exit code for an error of a store.
pub fn code(error: &BackupError) -> Code {
    match error {
        BackupError::NotFound { .. } => Code::NotFound,
        BackupError::Damaged { .. } | BackupError::TooNew { .. } => Code::Damaged,
        BackupError::Store(_) => Code::Unreachable,
        _ => Code::Internal,
    }
}
