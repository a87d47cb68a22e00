//! What a broker does about a restore in place before it starts: it completes a switch that was
//! decided, and removes what will not be needed.

use std::time::Duration;

use skep_backup_service::store::StoreOfBroker;
use skep_config::BrokerConfig;
use skep_data_dir::{AtStart, Hold, Stage, Switch};
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use crate::BrokerError;
use crate::in_place::census::was_decided;
use crate::in_place::node::places;

/// How long to wait until a broker that is being killed releases the directory.
const LOCK_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a start waits for the backup store, and the pause before it is asked again.
const STORE_TIMEOUT: Duration = Duration::from_secs(5);

/// Prepares the data directory for the start of a broker. Returns whether it has other content now.
pub async fn settle(config: &BrokerConfig) -> Result<bool, BrokerError> {
    let places = places(config);
    let failed = |error: skep_backup::RestoreError| {
        BrokerError::DataDirectory(format!("{error}. The next start goes on with the restore"))
    };
    if places.switch().map_err(failed)?.is_none() && !places.next().exists() {
        return Ok(false);
    }
    let hold = Hold::take(&places.data, LOCK_TIMEOUT);
    let hold = hold.map_err(BrokerError::system("lock the data directory"))?;
    if hold.is_none() {
        // Another broker works there, which is said when this one opens the directory.
        return Ok(false);
    }
    let switch = places.switch().map_err(failed)?;
    let is_decided = match (AtStart::of(switch.as_ref(), config.node_id), &switch) {
        (AtStart::Complete, _) => true,
        (AtStart::Forget, _) => {
            places.forget().map_err(failed)?;
            false
        }
        (AtStart::Ask, Some(switch)) => match was_decided(config, switch).await? {
            true => true,
            // Nothing has happened so far. The broker keeps its promise while it runs.
            false => return Ok(false),
        },
        (AtStart::Serve | AtStart::Ask, _) => false,
    };
    match switch.filter(|_| is_decided) {
        Some(switch) => {
            let (id, undone) = (switch.id.clone(), switch.undone.clone());
            let decided = Switch {
                stage: switch.stage.max(Stage::Keeping),
                ..switch
            };
            places.complete(decided).map_err(failed)?;
            info!(
                id,
                undone, "the data directory has gone back; what was there before is kept"
            );
            Ok(true)
        }
        None => {
            places.drop_next().map_err(failed)?;
            Ok(false)
        }
    }
}

/// After an undo, the backup store still belongs to the restore that was undone: takes it over.
pub async fn take_store_over(config: &BrokerConfig, store: Option<&StoreOfBroker>) {
    let places = places(config);
    if !matches!(places.switch(), Ok(Some(switch)) if switch.stage == Stage::Placed) {
        return;
    }
    let forget = move || {
        if let Err(error) = places.forget() {
            warn!(%error, "the end of an undo cannot be written down; the next start does it");
        }
    };
    let Some(store) = store.cloned() else {
        return forget();
    };
    let taking = tokio::spawn(async move {
        while let Err(error) = store.owned.take_over_from_undone().await {
            warn!(%error, "the backup store cannot be taken over yet after the undo");
            sleep(STORE_TIMEOUT).await;
        }
        forget();
    });
    // A store that does not answer holds up no start.
    let _ = timeout(STORE_TIMEOUT, taking).await;
}
