//! Connects the store check to the settings of a store and to its owner document.

use std::sync::Arc;

use skep_blob::{CheckOutcome, CheckReport, CheckStep, SealedStore};
use skep_config::{BackupStoreConfig, BrokerConfig};
use skep_data_dir::DataDirState;
use skep_system::clock::process_nonce;

use crate::error::SetupError;
use crate::store::open::open_for_check;
use crate::store::owner::OwnedStore;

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
        let cluster = (broker.cluster_name.as_str(), 1);
        let owned = OwnedStore::new(store, cluster, &broker.data.directory, &DataDirState::Empty);
        let outcome = match owned.check_name().await.and(owned.unproven_owner().await) {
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
