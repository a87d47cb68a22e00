//! A standby broker: runs the follower, and serves its state to the gateways and to operators.
//!
//! **Invariants**
//! - Only promotion and switchover get a writable backup store.
//! - No client reads anything while this broker is known to check less than the primary.
//!
//! **Absent on purpose**: Raft, the log, exporters and the backup scheduler.

mod admin;
pub mod checks;
mod metrics;
mod node;
mod startup;

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::conditions::{Condition, Kind};
use skep_admin::{Admin, Reply, Request, Response};
use skep_cluster::peers::Services;
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_consumers::exporters::Exporters;
use skep_management::{Api, Health, Node};
use skep_transport::STANDBY_INCARNATION;
use tokio::sync::watch;
use tracing::{error, info};

use self::checks::StandbyError;
use self::node::Standby;
use crate::broker::{Apis, keeper_settings, request_timeout, serve, stop_servers};
use crate::certificates::Certificates;
use crate::management::instances::Restorations;
use crate::metrics::gateway::GatewayMetrics;
use crate::monitor::history::of_history;
use crate::protection::ProtectionMonitor;
use crate::servers::exposure;
use crate::{BrokerError, Environment, Listening, cluster};

/// How long open requests may delay a stop. They only read, and clients wait for a promotion.
const STOP_GRACE: Duration = Duration::from_millis(300);

/// A standby broker that serves its ports.
pub struct StandbyBroker {
    listening: Listening,
    standby: Arc<Standby>,
    router: Arc<Router>,
    apis: Apis,
    /// Dropping it ends the status messages to other nodes.
    _stop: watch::Sender<bool>,
    /// Also answers requests of other nodes.
    _management: Arc<Api>,
}

impl StandbyBroker {
    /// Starts on the current tokio runtime. It also checks the settings that only a primary uses,
    /// so that they cannot fail a promotion.
    pub(crate) async fn start(
        config: &BrokerConfig,
        environment: &Environment,
    ) -> Result<StandbyBroker, BrokerError> {
        let keeper = keeper_settings(config)?;
        let time_limit = request_timeout(config);
        let standby = Standby::open(config, &keeper, time_limit).await?;
        let router = Arc::clone(&standby.router);
        Exporters::check(config)?;
        let certificates = Arc::new(Certificates::default());
        let node = Arc::new(StandbyNode {
            metrics: GatewayMetrics::new(&certificates, Some(Box::new(Arc::clone(&standby)))),
            restorations: Restorations::new(config, time_limit),
            standby: Arc::clone(&standby),
            router: Arc::clone(&router),
        });
        let counted = (Arc::clone(&node.metrics.calls), &certificates);
        let exposure = exposure(&config.management);
        let monitor = ProtectionMonitor::new(&router, config.checks, Some(&config.data.directory));
        let api = Arc::new(Api::of_broker(
            monitor.report_in(node.clone()),
            node,
            Arc::clone(&environment.loggers),
            &exposure,
            time_limit,
        ));
        let (stop, stopped) = watch::channel(false);
        if let Some(port) = cluster::listen_to_nodes(config, environment.network.clone()).await? {
            let served = (&api, &*certificates);
            let membership = Arc::downgrade(&standby.membership);
            cluster::join(
                config,
                port,
                STANDBY_INCARNATION,
                &monitor,
                Services::Standby { membership },
                served,
                stopped,
            )?;
        }
        let (listening, apis) = serve(
            config,
            &environment.network,
            (Api::clone(&api), counted),
            monitor,
        )
        .await?;
        Ok(StandbyBroker {
            router,
            listening,
            standby,
            apis,
            _stop: stop,
            _management: api,
        })
    }

    /// The addresses that it listens on.
    pub fn listening(&self) -> Listening {
        self.listening
    }

    /// Follows the archive until the broker has to stop, and start again as a primary.
    pub async fn follow(&self) -> Result<(), BrokerError> {
        self.standby.run().await.map_err(StandbyError::from)?;
        self.router.nodes.may_restart().await;
        Ok(())
    }

    /// Disconnects the clients, and makes the state durable.
    pub async fn stop(self) {
        let stopped = stop_servers(&self.apis.stop, self.apis.servers);
        let _ = tokio::time::timeout(STOP_GRACE, stopped).await;
        if let Err(error) = tokio::task::spawn_blocking(move || self.standby.close()).await {
            error!(%error, "the broker did not stop cleanly");
        }
        info!("the broker has stopped");
    }
}

struct StandbyNode {
    standby: Arc<Standby>,
    router: Arc<Router>,
    metrics: GatewayMetrics,
    restorations: Restorations,
}

impl Admin for StandbyNode {
    fn execute(&self, request: Request) -> BoxFuture<'_, Reply<Response>> {
        let Request::ListDiverged(request) = request else {
            return self.standby.execute(request);
        };
        Box::pin(async move {
            let listed = self
                .restorations
                .diverged(self.standby.store()?, &self.router, request);
            listed.await.map(Response::ListDiverged)
        })
    }
}

impl Node for StandbyNode {
    fn health(&self) -> Health {
        self.standby.health()
    }

    fn is_active(&self) -> bool {
        false
    }

    fn conditions(&self) -> Vec<Condition> {
        let mut conditions = Kind::Site.each(self.standby.problems());
        let history = of_history(&self.standby.usage()).into_iter();
        conditions.extend(history.map(|(kind, cause)| kind.because(cause)));
        conditions
    }

    fn metrics(&self) -> String {
        self.metrics
            .render(&self.router.view.topology(), &self.router.stats)
    }
}
