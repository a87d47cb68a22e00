//! Tells clusters apart that began empty and were never restored. Their names are usually equal,
//! and their epochs do not go back to the beginning after an upgrade or the loss of an index.

use std::os::unix::fs::MetadataExt;
use std::sync::{Arc, OnceLock};

use antidote::Mutex;
use skep_backup_service::store::timeline_name;
use skep_config::BrokerConfig;
use skep_data_dir::{Activation, DataDir};
use skep_exporter::SinkKind;

/// What a data directory that was never restored knows about its own timelines.
#[derive(Clone)]
pub struct Identity {
    /// The ids that its log may have had with a backup store.
    timelines: Vec<u64>,
    /// Clones share it, since a new broker learns it from the cluster record.
    unique: Arc<Mutex<Option<u64>>>,
    /// The id that follows from the cluster record.
    recorded: Arc<OnceLock<u64>>,
}

/// The id of the first timeline of every cluster without a backup store.
pub fn shared_timeline() -> u64 {
    timeline_name(0, &[0; 16]).id
}

/// Identifies a data directory on a running machine. It differs for every copy of the directory, and
/// also after a reboot or a move.
pub fn volume(data: &DataDir) -> std::io::Result<u64> {
    let directory = std::fs::metadata(data.path())?;
    let boot = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    let place = format!("{boot}/{}/{}", directory.dev(), directory.ino());
    Ok(timeline_name(0, place.as_bytes()).id)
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
            recorded: Arc::default(),
            unique: Arc::new(Mutex::new(is_single.then(|| id(&activation.token)))),
        })
    }

    /// For a cluster that began as a single broker, an id that no other cluster has. A store that is
    /// added to that broker adopts it.
    pub fn unique(&self) -> Option<u64> {
        *self.unique.lock()
    }

    /// Takes over the id that the cluster has recorded.
    pub fn set_unique(&self, id: u64) {
        *self.unique.lock() = Some(id);
    }

    /// Notes the random id in the cluster record.
    pub fn set_cluster(&self, id: &str) {
        self.recorded
            .get_or_init(|| timeline_name(0, id.as_bytes()).id);
    }

    /// The id that a cluster without a backup store writes to a sink, unless it has only the shared one.
    pub fn claim_id(&self, kind: SinkKind) -> Option<u64> {
        let origin = self.unique().filter(|_| kind == SinkKind::Rows);
        origin.or(self.recorded.get().copied())
    }

    /// Whether the log may have had this id.
    pub fn knows(&self, timeline: u64) -> bool {
        timeline == shared_timeline()
            || self.timelines.contains(&timeline)
            || self.unique() == Some(timeline)
            || self.recorded.get() == Some(&timeline)
    }
}
