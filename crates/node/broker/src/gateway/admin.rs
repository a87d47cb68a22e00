//! The management API's interface to a standalone gateway.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use skep_admin::GetStandby;
use skep_admin::conditions::{Condition, Kind};
use skep_cluster::access_checks::AccessChecks;
use skep_cluster::router::Router;
use skep_cluster::topology::ClusterView;
use skep_management::{Health, Node};
use skep_protocol::node_message::SiteRole;

use crate::metrics::gateway::GatewayMetrics;
use crate::operations::admin_of;

/// How often a broker is asked whether its site is active, and how long it may take.
const SITE_INTERVAL: Duration = Duration::from_millis(500);

/// A standalone gateway for the management API.
pub struct GatewayAdmin {
    /// Reaches the brokers.
    pub router: Arc<Router>,
    /// Tells whether the brokers refuse it.
    pub checks: Arc<AccessChecks>,
    /// The gateway's metrics.
    pub metrics: GatewayMetrics,
    /// Whether a broker has confirmed that the site is active.
    pub is_confirmed: AtomicBool,
}

impl GatewayAdmin {
    /// Keeps asking a leader, because only brokers know whether the store is another cluster's.
    pub async fn watch_site(self: Arc<Self>) {
        let view = &self.router.view;
        loop {
            let topology = view.topology();
            let Some(broker) = topology.leader_nodes().first() else {
                self.is_confirmed.store(false, Ordering::Relaxed);
                view.until(|| view.topology().is_active()).await;
                continue;
            };
            let was_confirmed = self.is_confirmed.load(Ordering::Relaxed);
            let is_degraded = view.led().len() < topology.partition_count() as usize;
            let admin = admin_of(&self.router, *broker, SITE_INTERVAL);
            let is_confirmed = match admin.call(GetStandby {}).await {
                // `active` also needs a leader for every partition, which a load balancer does not.
                Ok(status) => {
                    status.active || is_degraded && (was_confirmed || status.timeline.is_some())
                }
                Err(_) => was_confirmed,
            };
            self.is_confirmed.store(is_confirmed, Ordering::Relaxed);
            tokio::time::sleep(SITE_INTERVAL).await;
        }
    }
}

/// The gateway has started when it has found a broker, and is ready when some partition has a
/// leader, or when it reaches a standby.
pub fn health(view: &ClusterView) -> Health {
    let topology = view.topology();
    let has_standby = topology.site() == SiteRole::Standby && !topology.brokers().is_empty();
    Health {
        started: topology.partition_count() > 0,
        is_past_elections: false,
        ready: has_standby || !topology.leader_nodes().is_empty(),
        alive: true,
    }
}

impl Node for GatewayAdmin {
    fn health(&self) -> Health {
        let mut health = health(&self.router.view);
        health.ready &= self.checks.own_refusal().is_none();
        health
    }

    fn is_active(&self) -> bool {
        self.is_confirmed.load(Ordering::Relaxed)
            && self.router.view.topology().is_active()
            && self.checks.own_refusal().is_none()
    }

    fn conditions(&self) -> Vec<Condition> {
        [
            Kind::Membership.each(self.router.view.problems()),
            Kind::AccessControl.each(self.checks.own_refusal()),
            self.router.local.observations.conditions(),
        ]
        .concat()
    }

    fn job_streams(&self) -> Vec<serde_json::Value> {
        self.metrics
            .calls
            .streams
            .list(&self.router.own.0.to_string())
    }

    fn metrics(&self) -> String {
        let router = &self.router;
        self.metrics.render(&router.view.topology(), &router.stats)
    }
}
