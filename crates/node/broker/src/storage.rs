//! Opens the data directory and the backup store, in the order in which they depend on each other.

use std::sync::Arc;

use antidote::Mutex;
use skep_backup_service::store::{
    Continuity, StartingData, StoreOfBroker, activate, open_configured_store, timeline_name,
};
use skep_config::BrokerConfig;
use skep_consumers::exporters::Exporters;
use skep_data_dir::DataDir;
use skep_data_dir::ownership::open_owned;
use skep_log::{GroupId, LogStore};
use skep_protocol::TimelineName;
use skep_system::clock::now_ms;

use crate::BrokerError;
use crate::in_place::startup;

/// What a broker starts with.
pub struct Storage {
    pub store: Option<StoreOfBroker>,
    pub data: DataDir,
    pub continuity: Arc<Continuity>,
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
        let (continuity, timeline) = match &store {
            Some(store) => {
                store.owned.activate(starting).await?;
                (store.owned.continuity(), store.owned.timeline())
            }
            None => {
                let activation = activate(starting, None, now_ms()).await;
                let name = timeline_name(activation.next_timeline, &activation.incarnation.0);
                (
                    Arc::new(Continuity::new(data.path(), activation)),
                    Arc::new(antidote::Mutex::new(name)),
                )
            }
        };
        if data.is_copy() && !starting.is_first_run {
            continuity.jump_keys();
        }
        startup::take_store_over(config, store.as_ref(), data.restored());
        Ok(Storage {
            store,
            data,
            continuity,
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

    /// Reads what new leaders compare their logs with, before any replica starts.
    pub async fn check_log(
        self,
        config: &BrokerConfig,
        log: &LogStore,
    ) -> (Option<StoreOfBroker>, DataDir, Arc<Continuity>) {
        if let Some(store) = &self.store {
            let here = config.cluster.layout().partitions_of(config.node_id);
            let end = |id| (id, log.group(GroupId(id)).next_index().unwrap_or(0));
            let ends = Vec::from_iter(here.into_iter().map(end));
            store.owned.prepare_comparison(&ends).await;
        }
        (self.store, self.data, self.continuity)
    }
}
