//! Tells clusters apart that began empty and were never restored. Their names are usually equal,
//! and their epochs do not go back to the beginning after an upgrade or the loss of an index.

use skep_backup_service::store::timeline_name;
use skep_config::BrokerConfig;
use skep_data_dir::{Activation, DataDir};

/// What a data directory that was never restored knows about its own timelines.
#[derive(Clone)]
pub struct Identity {
    /// The ids that its log may have had with a backup store.
    pub timelines: Vec<u64>,
    /// For a single broker, an id that no other cluster has. A store that is added adopts it.
    pub unique: Option<u64>,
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
        data.restored().is_none().then(|| Identity {
            timelines: keys.map(id).collect(),
            unique: (config.cluster.size() == 1).then(|| id(&activation.token)),
        })
    }
}
