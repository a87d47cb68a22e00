//! What a broker does about a restore in place before it starts: it completes a switch that was
//! decided, and removes what will not be needed.

use std::time::Duration;

use skep_backup_service::store::StoreOfBroker;
use skep_config::BrokerConfig;
use skep_data_dir::{Hold, RestoreMarker, Stage, inspect_data_dir};
use skep_ownership::Request;
use skep_recovery::in_place::{self, DataDirectory, places};
use tracing::warn;

use crate::BrokerError;

/// How long to wait until a broker that is being killed releases the directory.
const LOCK_TIMEOUT: Duration = Duration::from_secs(3);

/// Prepares the data directory for the start of a broker. Returns whether it has other content now.
pub async fn settle(config: &BrokerConfig) -> Result<bool, BrokerError> {
    let places = places(config);
    inspect_data_dir(&places.data)
        .map_err(|error| BrokerError::DataDirectory(error.to_string()))?;
    places.recover().map_err(failed)?;
    if places.switch().map_err(failed)?.is_none() && !places.next().exists() {
        return Ok(false);
    }
    let hold = Hold::take(&places.data, LOCK_TIMEOUT);
    let hold = hold.map_err(BrokerError::system("lock the data directory"))?;
    if hold.is_none() {
        // Another broker works there, which is said when this one opens the directory.
        return Ok(false);
    }
    // A promise is kept: the running broker holds its replicas back until it knows the outcome.
    let undecided = |_| async { Ok(false) };
    in_place::settle(&DataDirectory::new(config), config.node_id, undecided)
        .await
        .map_err(failed)
}

fn failed(error: impl std::fmt::Display) -> BrokerError {
    BrokerError::DataDirectory(format!("{error}. The next start continues the restore"))
}

/// After an in-place restore or an undo, the backup store still belongs to the previous data.
pub fn take_store_over(
    config: &BrokerConfig,
    store: Option<&StoreOfBroker>,
    marker: Option<&RestoreMarker>,
) {
    let places = places(config);
    let is_in_place = |marker: &RestoreMarker| places.keeps(&marker.nonce);
    if let Some(store) =
        store.filter(|it| it.owned.key().is_none() && marker.is_some_and(is_in_place))
    {
        drop(store.owned.request(Request::InPlace));
    }
    if !matches!(places.switch(), Ok(Some(switch)) if switch.stage == Stage::Placed) {
        return;
    }
    let forget = move || {
        if let Err(error) = places.forget() {
            warn!(%error, "the end of an undo cannot be written down; the next start does it");
        }
    };
    // Without a key there is no log to return to.
    let Some(store) = store.filter(|it| it.owned.key().is_some()) else {
        return forget();
    };
    let recorded = store.owned.request(Request::InPlace);
    tokio::spawn(async move {
        recorded.await;
        forget();
    });
}
