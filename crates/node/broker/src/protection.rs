//! Compares a node's access checks with those that the cluster has recorded, and records its own
//! (docs/internals/decisions/recorded-protection.md).
//!
//! **Invariants**
//! - A node that is known to lack a required check serves only probes and metrics.
//! - A verified node stays verified, so that enabling a check node by node stops no other node.
//! - A node removes checks once per start, and adds its own whenever they are missing. So a check
//!   stays recorded while any node makes it.

mod record;

use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::conditions::{Condition, Kind};
use skep_cluster::access_checks::AccessChecks;
use skep_cluster::router::Router;
use skep_config::{ChecksConfig, ManagementMode};
use skep_gateway::ProtectionGate;
use skep_management::{Coverage, Health, Node, Policy};
use skep_protocol::node_message::SiteRole;
use skep_protocol::values::{Protection, check};
use skep_transport::GATEWAY_MIN;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tracing::{error, warn};

use crate::audit::AuditQueue;

/// How long a starting node waits for a leader before it relies on what it knows itself.
const LEADER_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a request waits for a known leader to confirm the record.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(1);
/// Pause between reads until the record is confirmed.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);
/// Pause between later reads.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

const UNKNOWN: &str = "No partition with a leader has told this node yet which access checks the cluster requires. Try again later";
const OPTIONAL_SECRET: &str = "Nodes can connect without the cluster secret. Once all brokers and gateways have it, remove zeebe.broker.cluster.trustNetwork";

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Starting,
    /// No partition answers. Has the record of this node's replicas, if any runs.
    Unconfirmed(Option<Protection>),
    Confirmed(Protection),
}

/// A node's knowledge of the cluster's protection.
pub struct ProtectionMonitor {
    /// The checks that connected nodes have declared.
    pub peers: Arc<AccessChecks>,
    /// Reaches the partitions.
    pub router: Arc<Router>,
    /// Records what operators do at this node, and failed sign-ins.
    pub audit: Arc<AuditQueue>,
    own: ChecksConfig,
    state: watch::Sender<State>,
    is_verified: AtomicBool,
}

impl ProtectionMonitor {
    /// For a node with these settings. Requests wait until it [runs](Self::run).
    pub fn new(
        router: &Arc<Router>,
        own: ChecksConfig,
        data: Option<&Path>,
    ) -> Arc<ProtectionMonitor> {
        Arc::new(ProtectionMonitor {
            audit: AuditQueue::open(router, data),
            peers: Arc::new(AccessChecks::new(router.own, own)),
            router: Arc::clone(router),
            own,
            state: watch::Sender::new(State::Starting),
            is_verified: AtomicBool::new(own.missing(u8::MAX) == 0),
        })
    }

    /// Follows the record for as long as it can matter to this node.
    pub async fn run(self: Arc<Self>) {
        let (started, mut logged) = (Instant::now(), None);
        let mut disabled = self.own.disabled;
        let mut flushed = Protection::default();
        loop {
            let changed = self.router.view.changed.notified();
            if let Some(record) = record::read(&self.router).await {
                self.confirm(record, &mut disabled).await;
                record::flush(&self.router, &mut flushed).await;
            } else if !self.is_confirmed()
                && (started.elapsed() >= LEADER_TIMEOUT || !self.expects_leader())
            {
                let local = record::read_local(&self.router).await;
                self.state
                    .send_replace(State::Unconfirmed(local.or(self.record())));
            }
            let problem = self.problem();
            match &problem {
                Some(_) if problem == logged => {}
                Some(problem) if self.refusal().is_some() => error!("{problem}"),
                Some(problem) => warn!("{problem}"),
                None => {}
            }
            logged = problem;
            let has_nothing_to_record = self.own.serves_clients && self.own.enabled | disabled == 0;
            let pause = match self.is_confirmed() {
                true if has_nothing_to_record && self.is_verified() => return,
                true => POLL_INTERVAL,
                false => RETRY_INTERVAL,
            };
            let _ = timeout(pause, changed).await;
        }
    }

    /// Verifies this node and records its checks. Resets `disabled` once those are removed.
    async fn confirm(&self, record: Protection, disabled: &mut u8) {
        if self.is_verified() || self.own.missing(self.required_by(record)) == 0 {
            let removed = self.of_role(*disabled);
            let added = self.of_role(self.effective_checks(record));
            if record.without(removed).with(added) == record
                || record::write(&self.router, added, removed).await
            {
                *disabled = 0;
            }
            self.is_verified.store(true, Ordering::Release);
        }
        self.state.send_replace(State::Confirmed(record));
    }

    fn of_role(&self, checks: u8) -> Protection {
        let mut record = Protection::default();
        match self.router.own >= GATEWAY_MIN {
            true => record.gateways = checks.into(),
            false => record.brokers = checks.into(),
        }
        record
    }

    /// Clients reach a broker without a gateway through other nodes, so it has their checks.
    fn effective_checks(&self, record: Protection) -> u8 {
        let of_others = (record.brokers | record.gateways) as u8 & check::OF_CLIENTS;
        match self.own.serves_clients {
            true => self.own.enabled,
            false => self.own.enabled | (of_others & !self.own.disabled),
        }
    }

    fn required_by(&self, record: Protection) -> u8 {
        let recorded = record.brokers | (record.gateways & self.of_role(u8::MAX).gateways);
        // A standby's reads compare the other checks with the primary's.
        let of_primary = self
            .router
            .local
            .role
            .standby()
            .map_or(0, |it| it.protection() & check::OPERATORS);
        recorded as u8 | of_primary | self.peers.of_brokers()
    }

    /// False on a standby, and on a single broker whose partitions have all failed.
    fn expects_leader(&self) -> bool {
        let partitions = &self.router.local.partitions;
        let topology = self.router.view.topology();
        let is_alone = self.router.own < GATEWAY_MIN && topology.cluster_size() == 1;
        topology.site() != SiteRole::Standby
            && (!is_alone || partitions.iter().any(|it| it.failure().is_none()))
    }

    fn is_confirmed(&self) -> bool {
        matches!(*self.state.borrow(), State::Confirmed(_))
    }

    fn record(&self) -> Option<Protection> {
        match *self.state.borrow() {
            State::Starting => None,
            State::Unconfirmed(record) => record,
            State::Confirmed(record) => Some(record),
        }
    }

    fn refusal(&self) -> Option<String> {
        // Read first: a node is verified before it publishes a record that it satisfies.
        let record = self.record().unwrap_or_default();
        self.own
            .refusal(self.required_by(record))
            .filter(|_| !self.is_verified())
    }

    fn problem(&self) -> Option<String> {
        self.refusal().or_else(|| {
            self.own
                .is_secret_optional
                .then(|| OPTIONAL_SECRET.to_owned())
        })
    }

    /// Which requests to the management port need a client's credentials.
    pub fn management_coverage(&self) -> Coverage {
        let checks = self.effective_checks(self.record().unwrap_or_default());
        let has_sign_in = self.own.has_sign_in || checks & check::OF_CLIENTS != 0;
        match self.own.management {
            Some(ManagementMode::None) => Coverage::Nothing,
            Some(ManagementMode::Permissions) => Coverage::Changes,
            _ if has_sign_in => Coverage::Everything,
            _ => Coverage::Nothing,
        }
    }

    fn may_serve(&self) -> bool {
        let is_starting = *self.state.borrow() == State::Starting;
        !is_starting && self.refusal().is_none()
    }

    async fn until<T>(&self, result: impl Fn() -> Option<T>) -> T {
        let mut states = self.state.subscribe();
        loop {
            if let Some(result) = result() {
                return result;
            }
            // `self` has the sender.
            let _ = states.changed().await;
        }
    }

    /// Waits for the best knowledge that is available soon.
    pub async fn settle(&self) {
        self.until(|| (*self.state.borrow() != State::Starting).then_some(()))
            .await;
        if !self.router.view.led().is_empty() && self.peers.own_refusal().is_none() {
            let confirmed = self.until(|| self.is_confirmed().then_some(()));
            let _ = timeout(CONFIRMATION_TIMEOUT, confirmed).await;
        }
    }

    /// Waits until the node may serve requests.
    pub async fn cleared(&self) {
        self.settle().await;
        self.until(|| self.may_serve().then_some(())).await;
    }

    /// Waits until a partition has confirmed that this node lacks a check, and returns the reason.
    pub async fn refused(&self) -> String {
        self.until(|| self.is_confirmed().then(|| self.refusal())?)
            .await
    }

    /// Adds this monitor's findings to the health of a node.
    pub fn report_in(self: &Arc<Self>, node: Arc<dyn Node>) -> Arc<dyn Node> {
        Arc::new(MonitoredNode {
            node,
            monitor: Arc::clone(self),
        })
    }
}

impl fmt::Debug for ProtectionMonitor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.own.fmt(f)
    }
}

impl ProtectionGate for ProtectionMonitor {
    fn is_verified(&self) -> bool {
        self.is_verified.load(Ordering::Acquire)
    }

    fn client_refusal(&self, needs_data: bool) -> BoxFuture<'_, Option<String>> {
        Box::pin(async move {
            self.settle().await;
            // An admitted request could wait until the data arrives.
            let is_unknown = needs_data && self.record().is_none() && self.expects_leader();
            let of_broker = self.peers.own_refusal().filter(|_| needs_data);
            of_broker
                .or_else(|| self.refusal())
                .or_else(|| is_unknown.then(|| UNKNOWN.to_owned()))
        })
    }
}

impl Policy for ProtectionMonitor {
    fn coverage(&self) -> BoxFuture<'_, Result<Coverage, String>> {
        Box::pin(async {
            self.settle().await;
            self.refusal()
                .map_or_else(|| Ok(self.management_coverage()), Err)
        })
    }

    fn has_gateway(&self) -> bool {
        self.own.serves_clients
    }
}

struct MonitoredNode {
    node: Arc<dyn Node>,
    monitor: Arc<ProtectionMonitor>,
}

impl Node for MonitoredNode {
    fn health(&self) -> Health {
        let mut health = self.node.health();
        health.ready &= self.monitor.may_serve();
        health
    }

    fn is_active(&self) -> bool {
        self.node.is_active() && self.monitor.may_serve()
    }

    fn conditions(&self) -> Vec<Condition> {
        [
            self.node.conditions(),
            Kind::AccessControl.each(self.monitor.problem()),
        ]
        .concat()
    }

    fn stop_obstacles(&self) -> Vec<String> {
        self.node.stop_obstacles()
    }

    fn job_streams(&self) -> Vec<serde_json::Value> {
        self.node.job_streams()
    }

    fn metrics(&self) -> String {
        crate::monitor::metrics::render(&self.monitor.router.local) + &self.node.metrics()
    }
}
