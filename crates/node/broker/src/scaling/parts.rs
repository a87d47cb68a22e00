//! What the supervisor and the steps of a change use of a broker.

use std::sync::Arc;

use skep_cluster::catch_up::Transfers;
use skep_cluster::membership::Membership;
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_consumers::exporters::Exporters;
use skep_data_dir::DataDir;
use skep_log::LogStore;

/// The parts of a broker that have something of each replica.
#[derive(Clone)]
pub struct Parts {
    /// The configuration, with the layout in effect.
    pub config: Arc<BrokerConfig>,
    /// The data directory.
    pub data: DataDir,
    /// The log.
    pub log: LogStore,
    /// The router to all partitions and other nodes.
    pub router: Arc<Router>,
    /// Transfers of content between brokers.
    pub transfers: Arc<Transfers>,
    /// What the brokers know of each other's data.
    pub membership: Arc<Membership>,
    /// The exporters.
    pub exporters: Arc<Exporters>,
}
