//! Connects the management of exporters to the other brokers.

use std::sync::Arc;
use std::time::Duration;

use skep_cluster::exporters::{ExporterControl, Peers};
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_consumers::exporters::Exporters;
use skep_data_dir::DataDir;
use skep_system::shutdown::{requested, unless};
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::error::BrokerError;
use crate::operations::admin_of;

/// A change asks each broker twice within the request timeout.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Applies the stored state of the exporters.
pub fn open(
    config: &BrokerConfig,
    data: &DataDir,
    router: &Arc<Router>,
    exporters: &Arc<Exporters>,
) -> Result<Arc<ExporterControl>, BrokerError> {
    let router = Arc::clone(router);
    let peers: Peers = Box::new(move || {
        let brokers = router.nodes.brokers().into_iter();
        brokers
            .map(|id| (id.0, admin_of(&router, id, TIMEOUT)))
            .collect()
    });
    ExporterControl::open(config, data.path(), exporters, peers)
        .map(Arc::new)
        .map_err(BrokerError::system("read the state of exporters"))
}

/// Exchanges that state with the other brokers and the backup store until `stopped`.
pub fn start(control: &Arc<ExporterControl>, stopped: &watch::Receiver<bool>) -> JoinHandle<()> {
    let with_brokers = unless(requested(stopped.clone()), Arc::clone(control).run());
    let with_store = Arc::clone(control).store_gaps(requested(stopped.clone()));
    tokio::spawn(async {
        tokio::join!(with_brokers, with_store);
    })
}
