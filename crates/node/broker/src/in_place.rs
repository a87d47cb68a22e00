//! Connects in-place restores (`skep_recovery::in_place`) to this broker's peers and start.

pub mod facts;
pub mod identity;
pub mod startup;

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::orders::{Order, Report};
use skep_admin::{Reply, RestoreStep};
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_data_dir::Incarnation;
use skep_protocol::{FeatureLevel, NodeId};
use skep_recovery::identity::Keeper;
use skep_recovery::in_place::{
    DataDirectory, Host, InPlace, Participation, Peers, SystemClock, places,
};

use crate::VERSION;
use crate::operations::admin_of;

/// Timeout for the answer to an order. Only checks take longer than a moment.
const ORDER_TIMEOUT: Duration = Duration::from_secs(10);

/// Lets this broker take part in restores.
pub fn start(
    config: &BrokerConfig,
    router: &Arc<Router>,
    identity: &Arc<Keeper>,
    participation: Participation,
) -> Arc<InPlace> {
    let host = Host {
        id: config.node_id,

        // Several releases have the same version.
        release: format!("{VERSION} at feature level {}", FeatureLevel::LATEST.0),
        clock: Arc::new(SystemClock),
        peers: Arc::new(Brokers(Arc::clone(router))),
        disk: Arc::new(DataDirectory::new(config)),
        identity: Some(Arc::clone(identity)),
        participation,
    };
    // An unreadable record has already failed the start.
    InPlace::start(host, places(config).switch().ok().flatten())
}

struct Brokers(Arc<Router>);

impl Peers for Brokers {
    fn members(&self) -> Vec<u32> {
        self.0.view.topology().members().to_vec()
    }

    fn change(&self) -> Option<u64> {
        Some(self.0.local.role.record()?.record()?.change?.id)
    }
    fn is_connected(&self, broker: u32) -> bool {
        self.0.nodes.brokers().contains(&NodeId(broker))
    }

    fn has_refused(&self, incarnation: Incarnation) -> bool {
        self.0.nodes.has_refused(incarnation.0)
    }

    fn is_fenced(&self) -> bool {
        self.0.local.fence.get().is_on()
    }

    fn send(&self, broker: u32, order: Order) -> BoxFuture<'_, Reply<Report>> {
        let admin = admin_of(&self.0, NodeId(broker), ORDER_TIMEOUT);
        Box::pin(async move { admin.call(RestoreStep { order }).await })
    }
}
