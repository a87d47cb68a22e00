//! Opens the parts of a primary, and makes its router.

use std::sync::Arc;

use skep_backup_service::store::StoreOfBroker;
use skep_cluster::catch_up::Transfers;
use skep_cluster::catch_up::replica::Executor;
use skep_cluster::facts_gate::FactsGate;
use skep_cluster::record::{RecordService, open_register};
use skep_cluster::role::{NodeRole, PrimaryParts};
use skep_cluster::roll_call::Standing;
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_consumers::exporters::Exporters;
use skep_data_dir::DataDir;
use skep_data_dir::ownership::Ownership;
use skep_partition::Receiver;
use skep_partition::admission::NodeResources;
use skep_recovery::facts::Unmerged;
use skep_recovery::in_place::Participation;
use tracing::error;

use crate::cluster::{make_router, open_indexes};
use crate::error::BrokerError;
use crate::in_place::identity::gate;
use crate::metrics::Metrics;

/// The router of a primary, and the parts that other services share with it.
pub struct Primary {
    pub router: Arc<Router>,
    /// The inboxes of its replicas.
    pub receivers: Vec<Receiver>,
    pub record: Arc<RecordService>,
    pub transfers: Arc<Transfers>,
    pub participation: Participation,
    /// What the last restore has left for the partitions to merge.
    pub facts: Unmerged,
}

/// If the directory belongs to another broker, all replicas are marked as failed.
pub fn open(
    config: &BrokerConfig,
    (data, store): (&DataDir, Option<&StoreOfBroker>),
    exporters: &Arc<Exporters>,
    metrics: &Metrics,
) -> Result<Primary, BrokerError> {
    let (resources, nodes) = (NodeResources::new(config.memory), Arc::default());
    crate::clock_leap::resume(&resources.clock, &config.data.directory)?;
    let standing = match Ownership::establish(data, config) {
        Ok(ownership) => Standing::Owner(Arc::new(ownership)),
        Err(error) => Standing::Misfit(error.to_string()),
    };
    let register = open_register(config, data, &standing, &nodes, (exporters, &resources))
        .map_err(BrokerError::system("read the state of exporters"))?;
    let transfers = Arc::new(Transfers::new(metrics.transfers.clone(), Executor::Threads));
    let participation = Participation::default();
    let facts = crate::in_place::facts::unmerged(config)?;
    let role = NodeRole::Primary(PrimaryParts {
        standing,
        record: Arc::clone(&register),
        transfers: Arc::clone(&transfers),
        indexes: open_indexes(config, &resources)?,
        identity_gate: gate(config, participation.clone())?,
        facts_gate: FactsGate::new(facts.partitions()),
        permit: store.map(|store| store.owned.subscribe()),
    });
    let (router, receivers) = make_router(config, role, resources, nodes);
    if let Some(Standing::Misfit(reason)) = router.local.role.primary().map(|it| &it.standing) {
        error!("{reason}");
        let partitions = &router.local.partitions;
        let all = partitions.iter();
        all.for_each(|one| partitions.set_failed(one.id, reason.clone()));
    }
    skep_cluster::layout::open(config, &router);
    crate::in_place::facts::hold_row_exports(config, &router, &facts);
    Ok(Primary {
        record: Arc::new(RecordService::new(
            config, data, register, &router, exporters,
        )),
        router,
        receivers,
        transfers,
        participation,
        facts,
    })
}
