//! Opens the data directory and the backup store, in the order in which they depend on each other.

use std::sync::{Arc, Mutex};

use skep_backup::PartitionId;
use skep_backup_service::store::{
    StartingData, StoreOfBroker, activate, open_configured_store, timeline_name,
};
use skep_config::BrokerConfig;
use skep_consumers::exporters::Exporters;
use skep_data_dir::DataDir;
use skep_data_dir::ownership::open_owned;
use skep_log::{GroupId, LogStore};
use skep_protocol::{Index, TimelineName};
use skep_system::clock::now_ms;

use crate::BrokerError;
use crate::in_place::startup;

/// What a broker starts with.
pub struct Storage {
    pub store: Option<StoreOfBroker>,
    pub data: DataDir,
    /// Key counters start above this value.
    pub key_floor: u64,
    /// The timeline in which the log began.
    pub timeline: Arc<Mutex<TimelineName>>,
}

impl Storage {
    pub async fn open(config: &BrokerConfig) -> Result<Storage, BrokerError> {
        let store = open_configured_store(config).await?;
        let data = open_owned(config)?;
        skep_recovery::drill::mark(config)?;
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
                let name = timeline_name(activation.next_timeline, &activation.incarnation.0);
                (activation.key_floor, Arc::new(name.into()))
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

    /// Opens the exporters, which name the timeline in their records.
    pub fn open_exporters(&self, config: &BrokerConfig) -> Result<Exporters, BrokerError> {
        Ok(Exporters::open(
            config,
            &self.data,
            Arc::clone(&self.timeline),
            self.store.as_ref().map(|store| Arc::clone(&store.owned)),
        )?)
    }

    /// Compares the log with its backups, and returns the store, the directory and the key floor.
    /// One of several brokers may be behind them at any time.
    pub async fn check_log(
        mut self,
        config: &BrokerConfig,
        log: &LogStore,
    ) -> (Option<StoreOfBroker>, DataDir, u64) {
        if let Some(store) = &self.store
            && config.cluster.size == 1
        {
            // A partition with a missing or damaged log does not start.
            let ends = (1..=config.partitions_count).filter_map(|id| {
                let group = log.group(GroupId(id));
                let end = group
                    .next_index()
                    .ok()
                    .filter(|end| *end > 0 && group.damage().is_none())?;
                Some((PartitionId(id), Index(end)))
            });
            let ends: Vec<_> = ends.collect();
            self.key_floor = store
                .owned
                .branch_if_rolled_back(&ends)
                .await
                .unwrap_or(self.key_floor);
        }
        (self.store, self.data, self.key_floor)
    }
}
