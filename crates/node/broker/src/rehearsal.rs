//! Rehearses a restore: into a directory that is thrown away, with a broker that has no effect
//! outside of it.
//!
//! **Invariants**
//! - The broker reaches nothing and nobody: it is a drill without other nodes or a gateway, and
//!   its management API listens on a free loopback port.
//! - Its clock stands at the beginning of 1970, so no timer, message or job is ever due.
//! - The directory is removed however the rehearsal ends, unless the process is killed.

use std::collections::BTreeMap;
use std::fs::{DirBuilder, remove_dir_all};
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use skep_admin::layout::PARTITIONS_MAX;
use skep_backup::history::Search;
use skep_backup::{
    BackupError, BackupId, Cancel, PartitionManifest, Progress, RestoreError, RetryPolicy,
    find_restorable, hash_content,
};
use skep_backup_service::content::SnapshotContent;
use skep_blob::BlobRef;
use skep_config::{BrokerConfig, Layout};
use skep_data_dir::partition_directory;
use skep_engine::running_instances;
use skep_engine::tables::clock;
use skep_management::{Level, LoggerLevels, Loggers, NotSet};
use skep_partition::Bookkeeping;
use skep_recovery::checks::{Checks, Rehearsed, Running};
use skep_recovery::planning::continuation;
use skep_recovery::restore::{LayoutSource, RestoreRequest, WantedPoint, restore};
use skep_state::Store;
use skep_store::{PartitionStore, StoreError, StoreOptions};
use skep_system::clock::now_ms;
use thiserror::Error;
use tokio::time::timeout;

use crate::BrokerError;
use crate::Environment;
use crate::broker::Broker;

/// How long the restored broker may take until it leads all partitions.
const START_TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// Why a backup could not be restored, or is not what was expected.
#[derive(Debug, Error)]
pub enum RehearsalError {
    /// The restore has failed.
    #[error(transparent)]
    Restore(#[from] RestoreError),
    /// The restored broker does not start.
    #[error("the restored broker does not start: {0}")]
    Start(#[from] BrokerError),
    /// What was restored is not what was backed up.
    #[error("partition {partition} was restored with other content than the backup has: {detail}")]
    Differs {
        /// The partition.
        partition: u32,
        /// What differs.
        detail: String,
    },
    /// A partition of the restored broker does not work.
    #[error("{0}")]
    Partition(String),
    /// The directory or what is in it cannot be used.
    #[error("{action}: {detail}")]
    Directory {
        /// What was tried.
        action: String,
        /// The reason.
        detail: String,
    },
}

impl RehearsalError {
    fn directory(action: &str, path: &Path) -> impl FnOnce(std::io::Error) -> RehearsalError {
        let action = format!("{action} {}", path.display());
        move |error| RehearsalError::Directory {
            action,
            detail: error.to_string(),
        }
    }

    fn store(partition: u32) -> impl Fn(StoreError) -> RehearsalError {
        move |error| RehearsalError::Directory {
            action: format!("read the restored partition {partition}"),
            detail: error.to_string(),
        }
    }
}

/// A directory that is removed in the end.
struct Scratch(PathBuf);

impl Scratch {
    /// Creates it for this user alone: it gets all variables.
    fn create(parent: &Path) -> Result<Scratch, RehearsalError> {
        let path = parent.join(format!(
            "skep-rehearsal-{}-{}",
            std::process::id(),
            now_ms()
        ));
        let created = DirBuilder::new().mode(0o700).create(&path);
        created.map_err(RehearsalError::directory("create", &path))?;
        Ok(Scratch(path))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        // Nobody is left who could be told.
        let _ = remove_dir_all(&self.0);
    }
}

/// For a node whose log levels cannot be changed.
pub struct NoLoggers;

impl Loggers for NoLoggers {
    fn all(&self) -> BTreeMap<String, LoggerLevels> {
        BTreeMap::new()
    }

    fn levels(&self, _: &str) -> Option<LoggerLevels> {
        None
    }

    fn set(&self, _: &str, _: Option<Level>) -> Result<(), NotSet> {
        Err(NotSet::Unknown)
    }
}

/// Restores a backup below `parent`, starts a broker with it, compares both with the backup, and
/// removes everything.
pub async fn rehearse(
    config: &BrokerConfig,
    store: &BlobRef,
    backup: BackupId,
    parent: &Path,
    progress: Arc<dyn Progress>,
    cancel: Cancel,
) -> Result<Rehearsed, RehearsalError> {
    let (count, retry) = (PARTITIONS_MAX, RetryPolicy::default());
    let version = Bookkeeping::VERSION;
    let found = find_restorable(&**store, backup, count, version, now_ms(), &retry).await?;
    let continued = continuation(&**store, Search::any(now_ms(), retry), backup).await?;
    let continued = continued.filter(|plan| plan.moment.cut.is_some());
    let until_ms = continued.as_ref().map(|plan| plan.moment.time_ms);
    let scratch = Scratch::create(parent)?;
    let manifests: Vec<_> = match &continued {
        Some(plan) => plan.moment.manifests().cloned().collect(),
        None => found.partitions,
    };
    let mut config = alone(config, manifests.len() as u32, &scratch.0);

    let begun = Instant::now();
    let request = RestoreRequest {
        keeps_identity: false,
        erased: skep_recovery::restore::Erased::Ignored,
        patience: Duration::ZERO,
        defers_history: false,
        layout: LayoutSource::InEffect,
        timeline: continued.map(|plan| plan.timeline),
        point: until_ms.map_or(WantedPoint::Backup(backup), |ms| {
            WantedPoint::At(std::time::UNIX_EPOCH + Duration::from_millis(ms))
        }),
        nonce: String::new(),
        dry_run: false,
    };
    let notes = restore(&config, store, &request, progress, cancel.clone())
        .await?
        .notes;
    let restored_in = begun.elapsed();
    // As at every start: messages may be routed to fewer partitions than the backup has.
    let layout = skep_data_dir::starting_layout(&config)?;
    config.cluster.detach_layout(layout);

    let mut expected = Vec::new();
    for manifest in &manifests {
        expected.push(compare(&scratch.0, manifest, until_ms.is_some(), &cancel).await?);
    }
    let begun = Instant::now();
    let checks = checks(&config);
    let broker = Broker::start(config, &Environment::system(Arc::new(NoLoggers)), checks).await?;
    let started = timeout(START_TIMEOUT, broker.settled()).await;
    let started_in = begun.elapsed();
    let checked = match started {
        Ok(()) => check(&broker, &expected).await,
        Err(_) => Err(RehearsalError::Partition(format!(
            "the restored broker does not lead all partitions after {START_TIMEOUT:?}"
        ))),
    };
    broker.stop().await;
    checked?;
    let mut running = Running::new();
    for (process, count) in expected.into_iter().flatten() {
        *running.entry(process).or_default() += count;
    }
    Ok(Rehearsed {
        backup,
        continued_until_ms: until_ms,
        taken_at_ms: found.cluster.created_at_ms,
        partitions: manifests.len() as u32,
        running,
        restored_in,
        started_in,
        notes,
    })
}

/// The checks of a running broker, which rehearses in the system's temporary directory.
pub fn checks(config: &BrokerConfig) -> Arc<Checks> {
    Arc::new(Checks::new(
        config,
        |config, store, id, progress, cancel| {
            let parent = std::env::temp_dir();
            Box::pin(
                async move { Ok(rehearse(config, store, id, &parent, progress, cancel).await?) },
            )
        },
    ))
}

/// The configuration of a broker that has everything in a directory and reaches nobody.
fn alone(config: &BrokerConfig, partitions: u32, directory: &Path) -> BrokerConfig {
    let mut config = config.clone();
    config.node_id = 0;
    config.cluster.configured = Layout::round_robin(partitions, 1, 1);
    config
        .cluster
        .detach_layout(config.cluster.configured.clone());
    config.cluster.internal = None;
    config.data.directory = directory.to_owned();
    config.controls_clock = true;
    config.gateway = None;
    config.checks.disabled = !config.checks.enabled;
    config.checks.serves_clients = false;
    config.management.address = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    config.management.tls = None;
    config.management.also = None;
    config.into_drill()
}

/// Compares a restored partition with its manifest, and stops its clock. Returns what runs in it.
async fn compare(
    directory: &Path,
    manifest: &PartitionManifest,
    has_archive: bool,
    cancel: &Cancel,
) -> Result<Running, RehearsalError> {
    let partition = manifest.identity.partition.0;
    let failed = RehearsalError::store(partition);
    let path = partition_directory(directory, partition);
    let store = PartitionStore::open(&path, &StoreOptions::default()).map_err(&failed)?;
    let pairs = store.snapshot().map_err(|error| failed(error.into()))?;
    let content = Arc::new(SnapshotContent::of_backup(Arc::clone(&pairs)));
    let hashed = hash_content(content, None, cancel).await;
    let (root_hash, _) = hashed.map_err(|error| match error {
        BackupError::Cancelled => RehearsalError::Restore(RestoreError::Cancelled),
        error => RehearsalError::Partition(error.to_string()),
    })?;
    // The archive has changed the state, so that only shows that all of it can be read.
    if !has_archive && root_hash != manifest.root_hash {
        return Err(RehearsalError::Differs {
            partition,
            detail: format!("root hash {root_hash} instead of {}", manifest.root_hash),
        });
    }
    let running = running_instances(&*pairs).map_err(|error| failed(error.into()))?;
    let meta = store.meta().map_err(|error| failed(error.into()))?;
    let (key, value) = clock::standing_at(0);
    let mut writes = std::iter::once((key.as_slice(), Some(value.as_slice())));
    let written = store.write(&mut writes, &meta.unwrap_or_default());
    written.map_err(|error| failed(error.into()))?;
    Ok(running)
}

/// Checks that all partitions of the broker work, and have what was restored.
async fn check(broker: &Broker, expected: &[Running]) -> Result<(), RehearsalError> {
    for (partition, expected) in broker.partitions().iter().zip(expected) {
        let id = partition.id.0;
        let failed = |reason: String| {
            RehearsalError::Partition(format!(
                "the restored partition {id} does not work: {reason}"
            ))
        };
        let running = partition.inspect(|replica| running_instances(&replica.state));
        let running = match (partition.failure(), running.await) {
            (Some(reason), _) => return Err(failed(reason)),
            (None, None) => return Err(failed("it has stopped".to_owned())),
            (None, Some(running)) => running.map_err(|error| failed(error.to_string()))?,
        };
        if running != *expected {
            return Err(RehearsalError::Differs {
                partition: id,
                detail: format!("{running:?} instead of {expected:?}"),
            });
        }
    }
    Ok(())
}
