//! Refuses a start that is certainly a mistake.
//!
//! An outage of the store never prevents a start. Nor does a lost or unreadable archive once the
//! broker has data, which may then be the only copy and has to remain promotable.

use std::path::PathBuf;
use std::time::Duration;

use skep_backup::history::{Head, other_part, read_owner};
use skep_backup::{RestoreError, RetryPolicy, StoreOwner};
use skep_backup_service::SetupError;
use skep_backup_service::store::{line, open_blob_store};
use skep_blob::{BlobErrorKind, BlobStore, refuse_if_sealed};
use skep_cluster::standby_reads::exposure;
use skep_config::BrokerConfig;
use skep_data_dir::{DataDirState, inspect_data_dir};
use skep_recovery::in_place::places;
use tokio::time::timeout;
use tracing::warn;

/// How long a check at the start waits for the store.
const STORE_TIMEOUT: Duration = Duration::from_secs(3);

/// Why a broker with standby settings or data does not run.
#[derive(Debug, thiserror::Error)]
pub enum StandbyError {
    /// The store cannot be opened.
    #[error(transparent)]
    Setup(#[from] SetupError),
    /// The archive or the data directory cannot be used.
    #[error(transparent)]
    Restore(#[from] RestoreError),
    /// No store is configured.
    #[error(
        "the data directory belongs to a standby, which needs its primary's backup store and the continuous backup: set zeebe.broker.data.backup.store and zeebe.broker.standby.enabled=true"
    )]
    NoStore,
    /// The store is another cluster's.
    #[error(
        "the backup store ({location}) belongs to the cluster '{theirs}', but this standby is configured for '{ours}'. Use the primary's store and its zeebe.broker.cluster.clusterName"
    )]
    WrongStore {
        /// The store.
        location: String,
        /// The name of its owner.
        theirs: String,
        /// The configured name.
        ours: String,
    },
    /// The broker checks less than its primary.
    #[error("{0}")]
    Unprotected(String),
    /// The data would run as a second primary.
    #[error("zeebe.broker.standby.enabled is set, but data directory {} has the data of a primary that the backup store does not confirm; nothing was changed. Keep the directory, which may have the only copy of its work, and check the settings of the store and its encryption. To run this data as a separate cluster, remove the setting; for a standby, configure another data directory", .0.display())]
    ForeignData(PathBuf),
}

pub(super) async fn check_store(
    store: &dyn BlobStore,
    config: &BrokerConfig,
) -> Result<(), StandbyError> {
    let retry = RetryPolicy::never();
    match read_owner(store, &retry)
        .await
        .map_err(RestoreError::from)?
    {
        // Without the key, an encrypted store seems empty.
        None => refuse_if_sealed(store).await.map_err(RestoreError::from)?,
        Some(owner) => check_owner(&owner, store, config)?,
    }
    let head = Head::read(store, &retry)
        .await
        .map_err(RestoreError::from)?;
    let exposure = head
        .history
        .current()
        .and_then(|it| exposure(it.protection, config));
    exposure.map_or(Ok(()), |reason| Err(StandbyError::Unprotected(reason)))
}

/// Both sites have the same cluster name, so another one means another cluster's store.
pub(super) fn check_owner(
    owner: &StoreOwner,
    store: &dyn BlobStore,
    config: &BrokerConfig,
) -> Result<(), StandbyError> {
    match line(&config.cluster_name) {
        ours if ours == owner.cluster => Ok(()),
        ours => Err(StandbyError::WrongStore {
            location: store.location(),
            theirs: owner.cluster.clone(),
            ours,
        }),
    }
}

/// Runs a check, and passes on the errors that prevent a start.
pub(super) async fn first_look(
    check: impl Future<Output = Result<(), StandbyError>>,
    has_data: bool,
) -> Result<(), StandbyError> {
    let Ok(Err(error)) = timeout(STORE_TIMEOUT, check).await else {
        return Ok(());
    };
    let is_fatal = match &error {
        StandbyError::WrongStore { .. } => true,
        StandbyError::Restore(RestoreError::Store(error) | RestoreError::Unreachable(error)) => {
            error.kind() == BlobErrorKind::WrongKey || error.blames_configuration() && !has_data
        }
        _ => !has_data,
    };
    if is_fatal {
        return Err(error);
    }
    warn!(%error, "the standby starts despite a problem");
    Ok(())
}

/// For a broker with ordinary data: refuses data that was meant to be a standby's, and would run
/// beside the store's cluster.
pub async fn check_primary(config: &BrokerConfig) -> Result<(), StandbyError> {
    let Some(store) = config
        .backup
        .store
        .as_ref()
        .filter(|_| config.standby.enabled)
    else {
        return Ok(());
    };
    let (own, directory) = (places(config).store_owner(), &config.data.directory);
    // A restore, or a promotion without the store, records its timeline only when it runs.
    let is_pending = match &own {
        Some(own) => own.revision == StoreOwner::UNRECORDED,
        None => !matches!(
            inspect_data_dir(directory),
            Ok(DataDirState::Occupied { .. })
        ),
    };
    let is_known = async {
        let (store, retry) = (open_blob_store(store).ok()?, RetryPolicy::never());
        Some(match (read_owner(&*store, &retry).await.ok()?, &own) {
            (None, _) => true,
            (Some(_), None) => false,
            (Some(owner), Some(own)) if owner.key == own.key => true,
            (Some(owner), Some(own))
                if other_part::replaces(&*store, &owner.key, &own.key)
                    .await
                    .ok()? =>
            {
                true
            }
            // It starts fenced.
            (Some(_), Some(own)) if other_part::supersedes(&*store, &own.key).await.ok()? => true,
            (Some(_), Some(own)) => Head::read(&*store, &retry)
                .await
                .ok()?
                .history
                .first_of(&own.key)
                .is_some(),
        })
    };
    let is_known = async { timeout(STORE_TIMEOUT, is_known).await.ok().flatten() };
    match is_pending || is_known.await.unwrap_or(own.is_some()) {
        true => Ok(()),
        false => Err(StandbyError::ForeignData(directory.clone())),
    }
}
