//! Connects the store check to the settings of a store and to its owner document.

use std::path::Path;
use std::sync::Arc;

use skep_backup::StoreOwner;
use skep_blob::{
    BlobError, BlobErrorKind, BlobStore, CheckOutcome, CheckReport, CheckStep, SealedStore,
};
use skep_config::{BackupStoreConfig, BrokerConfig};
use skep_data_dir::{Activation, Owner, read_store_owner};
use skep_system::clock::process_nonce;

use crate::error::SetupError;
use crate::store::open::open_for_check;

/// The request that 'skep backup choose' sends.
pub(super) const ROUTE: &str = "(POST /actuator/backupStore/takeOver)";

/// Checks a store. If it is the store of `broker`, that broker's `appendOnly` applies, and the
/// store must not belong to another cluster.
pub async fn check_store(
    store: &BackupStoreConfig,
    broker: Option<&BrokerConfig>,
) -> Result<CheckReport, SetupError> {
    let check = open_for_check(store, broker.map(|broker| &broker.backup))?;
    let mut report = check.run(&format!("{:016x}", process_nonce())).await;
    if let Some(broker) = broker.filter(|_| report.readable) {
        let mut store = check.store;
        if let Some(key) = check.key {
            store = Arc::new(SealedStore::new(store, key));
        }
        let outcome = match check_store_owner(&*store, broker).await {
            Ok(None) => CheckOutcome::Passed,
            Ok(Some(owner)) => CheckOutcome::Warning(format!(
                "the store belongs to the cluster whose data is or was in {}. That is right for its brokers and for a restore; a new cluster needs its own basePath",
                owner.place.escape_debug()
            )),
            Err(error) => error.into(),
        };
        report.steps.push((CheckStep::Ownership, outcome));
    }
    Ok(report)
}

/// Rejects another cluster's store, for commands that cannot ask the brokers. Returns the owner,
/// unless the data directory proves that it is this cluster.
pub async fn check_store_owner(
    store: &dyn BlobStore,
    config: &BrokerConfig,
) -> Result<Option<StoreOwner>, BlobError> {
    let (cluster, directory) = (line(&config.cluster_name), &config.data.directory);
    // Clusters may have the same name, so the key counts where a broker has run.
    let has_run = !matches!(Owner::read(directory), Ok(None));
    match unproven_owner(store, directory).await? {
        Some(owner) if has_run || owner.cluster != cluster => {
            Err(foreign_store(store, &owner, &cluster))
        }
        owner => Ok(owner),
    }
}

pub(super) async fn unproven_owner(
    store: &dyn BlobStore,
    directory: &Path,
) -> Result<Option<StoreOwner>, BlobError> {
    let bytes = match store.get(StoreOwner::PATH).await {
        Err(error) if error.kind() == BlobErrorKind::NotFound => return Ok(None),
        read => read?,
    };
    let damaged =
        "it is damaged, or of a newer version. Start a broker of the owner, which repairs it";
    let owner = StoreOwner::decode(&bytes).ok_or_else(|| refusal(store, damaged))?;
    // A broker's token becomes the key, and it may have been killed before it cached that.
    let token = || Some(Activation::read(directory).ok()??.token);
    let own = read_store_owner(directory).map(|it| it.key).or_else(token);
    Ok(Some(owner).filter(|it| Some(&it.key) != own.as_ref()))
}

pub(super) fn foreign_store(store: &dyn BlobStore, owner: &StoreOwner, cluster: &str) -> BlobError {
    let text = format!(
        "it belongs to the cluster '{}', whose data is or was in {}, and not to this cluster '{cluster}'. Give each cluster a place of its own (basePath, among the store's keys below zeebe.broker.data.backup). If the other cluster no longer exists, or uses another store now, take this one over with 'skep backup choose' {ROUTE}",
        owner.cluster, owner.place
    );
    refusal(store, &text)
}

fn refusal(store: &dyn BlobStore, detail: &str) -> BlobError {
    BlobError::new(
        BlobErrorKind::Other,
        &store.location(),
        StoreOwner::PATH,
        detail,
    )
}

/// A single line, whatever characters the name of a cluster or directory contains.
pub fn line(text: &str) -> String {
    text.chars()
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}
