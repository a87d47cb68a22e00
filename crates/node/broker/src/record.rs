//! Checks whose the data directory is, and opens its copy of the cluster record.

use std::sync::Arc;

use skep_cluster::record::RecordService;
use skep_cluster::roll_call::Standing;
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_consumers::exporters::Exporters;
use skep_data_dir::DataDir;
use skep_data_dir::ownership::Ownership;
use tracing::error;

use crate::error::BrokerError;

/// If the directory belongs to another broker, all replicas are marked as failed.
pub fn open(
    config: &BrokerConfig,
    data: &DataDir,
    router: &Arc<Router>,
    exporters: &Arc<Exporters>,
) -> Result<Arc<RecordService>, BrokerError> {
    let standing = match Ownership::establish(data, config) {
        Ok(ownership) => Standing::Owner(Arc::new(ownership)),
        Err(error) => {
            let (reason, partitions) = (error.to_string(), &router.local.partitions);
            error!("{reason}");
            let all = partitions.iter();
            all.for_each(|one| partitions.set_failed(one.id, reason.clone()));
            Standing::Misfit(reason)
        }
    };
    router.nodes.answer_roll_calls(standing);
    RecordService::open(config, data, router, exporters)
        .map(Arc::new)
        .map_err(BrokerError::system("read the state of exporters"))
}
