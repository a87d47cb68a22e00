//! Connects the management of exporters to the other brokers.

use std::sync::Arc;

use skep_cluster::exporters::{ExporterControl, PEER_TIMEOUT, Peers};
use skep_cluster::record::RecordService;
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_consumers::exporters::Exporters;
use skep_system::shutdown::requested;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::operations::admin_of;

/// Registers the configured exporters.
pub fn open(
    config: &BrokerConfig,
    record: &RecordService,
    router: &Arc<Router>,
    exporters: &Arc<Exporters>,
) -> Arc<ExporterControl> {
    let router = Arc::clone(router);
    let peers: Peers = Box::new(move || {
        let brokers = router.nodes.brokers().into_iter();
        brokers
            .map(|id| admin_of(&router, id, PEER_TIMEOUT))
            .collect()
    });
    Arc::new(ExporterControl::new(
        config,
        &record.register,
        exporters,
        peers,
    ))
}

/// Exchanges their state with the other brokers until `stopped`.
pub fn start(control: &Arc<ExporterControl>, stopped: &watch::Receiver<bool>) -> JoinHandle<()> {
    tokio::spawn(Arc::clone(control).run(requested(stopped.clone())))
}
