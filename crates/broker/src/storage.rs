//! Opens the data directory and the backup store, in the order in which they depend on each other.

use std::sync::Arc;
use std::sync::atomic::AtomicU32;

use skep_backup_service::store::{StartingData, StoreOfBroker, activate, open_configured_store};
use skep_config::BrokerConfig;
use skep_data_dir::DataDir;
use skep_data_dir::ownership::open_owned;
use skep_system::clock::now_ms;

use crate::BrokerError;
use crate::in_place::startup;

/// What a broker starts with.
pub struct Storage {
    pub store: Option<StoreOfBroker>,
    pub data: DataDir,
    /// Key counters start above this value.
    pub key_floor: u64,
    /// The number of the timeline in which the log began.
    pub timeline: Arc<AtomicU32>,
}

impl Storage {
    /// Completes an in-place restore first.
    pub async fn open(config: &BrokerConfig) -> Result<Storage, BrokerError> {
        startup::settle(config).await?;
        let store = open_configured_store(config).await?;
        let data = open_owned(config)?;
        let starting = StartingData {
            directory: data.path(),
            marker: data.restored(),
            is_first_run: !data.log().exists(),
        };
        let (key_floor, timeline) = match &store {
            Some(store) => (
                store.owned.activate(starting).await?,
                store.owned.timeline(),
            ),
            None => {
                let activation = activate(starting, None, now_ms()).await;
                (
                    activation.key_floor,
                    Arc::new(activation.next_timeline.into()),
                )
            }
        };
        startup::take_store_over(config, store.as_ref()).await;
        Ok(Storage {
            store,
            data,
            key_floor,
            timeline,
        })
    }
}
