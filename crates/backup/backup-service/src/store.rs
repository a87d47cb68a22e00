//! Opens and monitors the configured backup store.

mod activation;
mod check;
mod continuity;
mod encryption;
pub mod key;
mod layouts;
mod liveness;
mod open;
mod owner;
mod peers;
mod session;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use futures::StreamExt;
use open::open_for_broker;
use skep_backup::RetryPolicy;
use skep_backup::history::refresh_caches;
use skep_blob::{BlobRef, GuardedStore, is_write_once, probe, refuse_if_sealed};
use skep_config::{BackupConfig, BackupStoreConfig, BrokerConfig};
use skep_data_dir::{DataDirState, inspect_data_dir};
use skep_ownership::Access;
use skep_system::backoff::Backoff;
use skep_system::clock::{now_ms, process_nonce};
use tokio::time::timeout;
use tracing::{info, warn};

use crate::error::SetupError;

pub use activation::{StartingData, activate, timeline_name};
pub use check::{check_store, check_store_owner, line};
pub use continuity::Continuity;
pub use encryption::watch_encryption;
pub use key::read_key;
pub use layouts::record_layouts;
pub use open::{Purpose, open_blob_store, open_for_standby, open_keys, open_store};
pub use owner::{OwnedStore, Predecessor, place};
pub use peers::{ClusterView, Peers, StoreKey};

/// How long a broker without data waits for the store to report a wrong configuration.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Pause between two checks of a store that refuses something.
const PROBE_PAUSE_MIN: Duration = Duration::from_secs(5);
const PROBE_PAUSE_MAX: Duration = Duration::from_secs(60);

/// Ordinary operation would hide this until the cluster needs its backups. A broker without data
/// refuses to start; one that may be serving reports it.
const WRITE_ONCE: &str = "The backup store refuses to overwrite objects, so backups would end with the first restore or promotion. Instead of a write-once bucket (a retention policy, an immutable container or a bucket lock), use one that keeps versions or deleted objects, and allow overwriting. 'skep backup check-store' names the cause, and 'skep backup copy' brings existing backups to another bucket";

/// The backup store of a broker.
#[derive(Clone, Debug)]
pub struct StoreOfBroker {
    /// The store, usable as long as it belongs to this cluster.
    pub blobs: BlobRef,
    /// The owner of the store.
    pub owned: Arc<OwnedStore>,
    /// The current problem of the store.
    pub health: Arc<StoreHealth>,
}

/// Opens the store of a broker, if one is configured and backups are enabled. If the store refuses
/// requests, a broker with data starts nevertheless, and its backups fail with the reason. A broker
/// without data does not start with a configuration that is certainly wrong: if its data is to be
/// restored from this store, it would otherwise start as a different cluster.
pub async fn open_configured_store(
    config: &BrokerConfig,
) -> Result<Option<StoreOfBroker>, SetupError> {
    if config.is_drill {
        return Ok(None);
    }
    if !config.backup.enabled {
        info!("backups are switched off by zeebe.broker.experimental.features.enableBackup");
        return Ok(None);
    }
    let Some(store) = &config.backup.store else {
        warn!("No backup store is configured. Backups will not be taken");
        return Ok(None);
    };
    let data = &config.data.directory;
    // An unreadable directory is reported when it is opened.
    let found = inspect_data_dir(data).unwrap_or(DataDirState::Interrupted);
    let opened = match open_for_broker(store, &config.backup) {
        Err(error) if found != DataDirState::Empty => open::unopened(store, &config.backup, &error),
        opened => opened?,
    };
    if found == DataDirState::Empty
        && let Some(reason) = blamed_configuration(store, &config.backup).await
    {
        return Err(refused(store, reason));
    }
    let broker = owner::Claimant {
        cluster: &config.cluster_name,
        cluster_size: config.cluster.size(),
        can_rejoin: config.cluster.layout().replication_factor > 2,
        node: config.node_id,
        place: place(data),
        directory: data,
        marker: match &found {
            DataDirState::Restored(marker) => Some(marker),
            _ => None,
        },
    };
    let owned = Arc::new(OwnedStore::new(Arc::clone(&opened), broker));
    Ok(Some(StoreOfBroker {
        blobs: Arc::new(GuardedStore::new(opened, owned.clone())),
        owned,
        health: Arc::default(),
    }))
}

fn refused(store: &BackupStoreConfig, reason: String) -> SetupError {
    let kind = open::kind(store);
    SetupError::BackupStore { kind, reason }
}

/// Asks a cloud once, with a short timeout, whether credentials, bucket and certificate can be
/// valid, and whether it lets objects be overwritten.
async fn blamed_configuration(config: &BackupStoreConfig, backup: &BackupConfig) -> Option<String> {
    if matches!(config, BackupStoreConfig::Filesystem(_)) {
        return None;
    }
    let store = open_store(config, Purpose::Ask).ok()?;
    let answer = timeout(FIRST_ANSWER_TIMEOUT, store.list("probe").next()).await;
    if let Some(Err(error)) = answer.ok()? {
        return error.blames_configuration().then(|| error.to_string());
    }
    let bucket = open::open_bucket(config, backup)?;
    let nonce = format!("{:016x}", process_nonce());
    let answer = timeout(FIRST_ANSWER_TIMEOUT, is_write_once(&*bucket, &nonce)).await;
    answer.ok()?.then(|| WRITE_ONCE.to_owned())
}

/// The last problem of the store, unless it has been resolved since.
#[derive(Debug, Default)]
pub struct StoreHealth {
    access: Mutex<Option<String>>,
    encryption: Mutex<Option<String>>,
    lacks_conditional_writes: AtomicBool,
}

impl StoreHealth {
    /// The problem, in words for the operator.
    pub fn problem(&self) -> Option<String> {
        let encryption = self.encryption.lock().clone();
        self.locked().clone().or(encryption)
    }

    /// What the store cannot guarantee, if it has no conditional writes.
    pub fn limitation(&self) -> Option<String> {
        let text = "The backup store has no conditional writes. Backups and restores work, but a switchover is refused, a promotion needs --force, and two clusters that start at once can both write to it";
        self.lacks_conditional_writes
            .load(Ordering::Relaxed)
            .then(|| text.to_owned())
    }

    fn locked(&self) -> MutexGuard<'_, Option<String>> {
        self.access.lock()
    }

    /// Updates the problem; returns whether it has changed.
    fn set(&self, problem: Option<String>) -> bool {
        let mut told = self.locked();
        let is_news = *told != problem;
        *told = problem;
        is_news
    }
}

/// Checks in the background whether the store supports everything that backups need, and repeats
/// the check until it does.
pub async fn look_after(store: StoreOfBroker) {
    let mut backoff = Backoff::new(PROBE_PAUSE_MIN, PROBE_PAUSE_MAX);
    for attempt in 0u64.. {
        store
            .owned
            .await_permit(|it| it.state.is_decided() && !it.state.needs_choice())
            .await;
        let state = store.owned.permit().state;
        let nonce = format!("{:016x}-{attempt}", process_nonce());
        let found = match store.owned.require(Access::Read).await {
            Ok(()) => probe(&*store.blobs, &nonce).await,
            Err(error) => Err(error),
        };
        match found {
            Ok(capabilities) => {
                info!(
                    location = store.blobs.location(),
                    conditional_put = capabilities.conditional_put,
                    "the backup store can be used"
                );
                store
                    .health
                    .lacks_conditional_writes
                    .store(!capabilities.conditional_put, Ordering::Relaxed);
                match capabilities.deletion {
                    Some(true) => {}
                    Some(false) => warn!(
                        "the backup store does not allow deleting objects: backups can be taken, but not deleted. If that is intended, set zeebe.broker.data.backup.appendOnly to true; otherwise 'skep backup check-store' names the cause"
                    ),
                    None => info!(
                        "nothing is deleted in the backup store, since zeebe.broker.data.backup.appendOnly is true"
                    ),
                }
                if let Err(error) = refuse_if_sealed(&*store.blobs).await {
                    warn!(%error, "new backups are not encrypted, unlike those that are there already");
                }
                let problem = (!capabilities.overwrite).then(|| WRITE_ONCE.to_owned());
                store.health.set(problem);
                prepare_lists(&store.blobs).await;
                return;
            }
            // The broker has turned out not to be a member, which is no fault of the store.
            Err(_) if store.owned.check_started().is_err() => {}
            Err(error) => {
                // Without the name of this attempt, so that the same problem is told once.
                let error = error.to_string().replace(&nonce, "check");
                let problem = format!("Backups fail until this is fixed: {error}");
                if store.health.set(Some(problem)) {
                    warn!(
                        error,
                        "the backup store cannot be used; backups fail until this is fixed, and everything else works"
                    );
                }
            }
        }
        // A new state ends the pause.
        let _ = timeout(
            backoff.advance(),
            store
                .owned
                .await_permit(|it| it.state.is_decided() && it.state != state),
        )
        .await;
    }
}

/// Lists all backups once. Thousands of backups from earlier versions must be read one by one,
/// which takes longer than a client waits for a list; later lists use the catalogue.
async fn prepare_lists(store: &BlobRef) {
    if let Err(error) = refresh_caches(&**store, now_ms(), &RetryPolicy::default()).await {
        warn!(%error, "the backups could not be listed; the first list may take long");
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_blob::testkit::{Fault, FaultyBlobStore, Plan};
    use skep_blob::{BlobErrorKind, MemoryBlobStore};

    use super::owner::tests::broker;
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn refused_store_access_is_a_problem_until_it_works_again() {
        let refuses = Plan::From(0, Fault::Refuse(BlobErrorKind::Unauthorized));
        let memory = Arc::new(MemoryBlobStore::new());
        let blobs = Arc::new(FaultyBlobStore::new(memory, refuses));
        let data = tempfile::tempdir().unwrap();
        let owned = broker(&(blobs.clone() as BlobRef), "orders", data.path(), None).await;
        let store = StoreOfBroker {
            blobs: blobs.clone(),
            owned: Arc::clone(&owned),
            health: Arc::default(),
        };
        tokio::spawn(owned.run());
        let looks = tokio::spawn(look_after(store.clone()));
        while store.health.problem().is_none() {
            tokio::task::yield_now().await;
        }
        assert!(store.health.problem().unwrap().contains("credentials"));
        blobs.set_plan(Plan::None);
        looks.await.unwrap();
        assert_eq!(store.health.problem(), None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_broker_that_waits_for_its_cluster_does_not_blame_the_store() {
        let memory: BlobRef = Arc::new(MemoryBlobStore::new());
        let data = tempfile::tempdir().unwrap();
        let owned = broker(&memory, "orders", data.path(), None).await;
        let store = StoreOfBroker {
            blobs: Arc::new(GuardedStore::new(memory, owned.clone())),
            owned: Arc::clone(&owned),
            health: Arc::default(),
        };
        tokio::spawn(Arc::clone(&owned).run());
        owned.require(Access::Write).await.unwrap();
        owned.set_read_only(true);
        let looks = tokio::spawn(look_after(store.clone()));
        tokio::time::sleep(PROBE_PAUSE_MAX).await;
        assert_eq!((store.health.problem(), looks.is_finished()), (None, false));
        owned.set_read_only(false);
        looks.await.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn what_a_failed_check_leaves_does_not_make_the_next_pass() {
        // The object is written, but the server reports an error.
        let fails = Plan::FirstAttempts(1, Fault::LoseAnswer);
        let memory = Arc::new(MemoryBlobStore::new());
        let blobs = Arc::new(FaultyBlobStore::new(memory, fails));
        let data = tempfile::tempdir().unwrap();
        let owned = broker(&(blobs.clone() as BlobRef), "orders", data.path(), None).await;
        let store = StoreOfBroker {
            blobs,
            owned: Arc::clone(&owned),
            health: Arc::default(),
        };
        tokio::spawn(owned.run());
        let looks = tokio::spawn(look_after(store.clone()));
        tokio::time::sleep(PROBE_PAUSE_MAX * 20).await;
        assert!(store.health.problem().is_some());
        looks.abort();
    }
}
