//! Tells clusters apart that began empty and were never restored. Their names are usually equal,
//! and their epochs do not go back to the beginning after an upgrade or the loss of an index.

use std::sync::{Arc, Mutex, PoisonError};

use skep_backup_service::store::timeline_name;
use skep_config::BrokerConfig;
use skep_data_dir::{Activation, DataDir};

/// What a data directory that was never restored knows about its own timelines.
#[derive(Clone)]
pub struct Identity {
    /// The ids that its log may have had with a backup store.
    timelines: Vec<u64>,
    /// Clones share it, since a new broker learns it from the cluster record.
    unique: Arc<Mutex<Option<u64>>>,
}

/// The id of the first timeline of every cluster without a backup store.
pub fn shared_timeline() -> u64 {
    timeline_name(0, &[0; 16]).id
}

impl Identity {
    /// `None` if the data may descend from timelines that it does not know.
    pub fn read(config: &BrokerConfig, data: &DataDir) -> Option<Identity> {
        let activation = Activation::read(data.path()).ok()??;
        let id = |key: &String| timeline_name(0, key.as_bytes()).id;
        let keys = activation.timelines.keys().chain([&activation.token]);
        let layout = config.cluster.layout();
        // A cluster that has shrunk to one broker, or a broker that is about to join, is not new.
        let is_single = layout.version == 0 && layout.brokers.iter().eq([&config.node_id]);
        data.restored().is_none().then(|| Identity {
            timelines: keys.map(id).collect(),
            unique: Arc::new(Mutex::new(is_single.then(|| id(&activation.token)))),
        })
    }

    /// For a cluster that began as a single broker, an id that no other cluster has. A store that is
    /// added to that broker adopts it.
    pub fn unique(&self) -> Option<u64> {
        *self.unique.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes over the id that the cluster has recorded.
    pub fn set_unique(&self, id: u64) {
        *self.unique.lock().unwrap_or_else(PoisonError::into_inner) = Some(id);
    }

    /// Whether the log may have had this id.
    pub fn knows(&self, timeline: u64) -> bool {
        timeline == shared_timeline()
            || self.timelines.contains(&timeline)
            || self.unique() == Some(timeline)
    }
}
