//! Changes the brokers, replicas and partitions of a running cluster: `docs/internals/scaling.md`.
//!
//! This file answers operators. `skep_record::changes` has the plans and their steps.

mod execute;
mod force;
mod host;
mod notices;
mod replicas;
mod survey;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use antidote::Mutex;
use skep_admin::record::ClusterRecord;
use skep_admin::scaling::{ClusterState, Plan};
use skep_admin::{ChangeCluster, Reply, RequestError};
use skep_config::{BrokerConfig, Layout};
use skep_protocol::NodeId;
use skep_record::changes::{self, Facts, PlanError, StepId};
use skep_record::{ChangeError, Register};
use skep_system::clock::now_ms;
use tokio::time::timeout;
use tracing::{info, warn};

pub use self::host::{Host, Obstacle, Usage};
use crate::membership::Membership;
use crate::router::Router;

/// How long a request waits for new brokers after it has opened the internal port. They dial it
/// every second.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a request waits for the record, which a cluster creates just after its first election.
const RECORD_TIMEOUT: Duration = Duration::from_secs(5);

/// A broker's part in changes of its cluster.
pub struct Scaling {
    config: Arc<BrokerConfig>,
    router: Arc<Router>,
    register: Arc<Register>,
    membership: Arc<Membership>,
    host: Box<dyn Host>,
    obstacle: Obstacle,
    /// What the step that this broker executes waits for.
    waiting: Mutex<Option<(StepId, String)>>,
}

impl Scaling {
    /// For a broker that has not joined its cluster yet.
    pub fn new(
        config: Arc<BrokerConfig>,
        router: Arc<Router>,
        register: Arc<Register>,
        membership: Arc<Membership>,
        host: Box<dyn Host>,
        obstacle: Obstacle,
    ) -> Arc<Scaling> {
        Arc::new(Scaling {
            config,
            router,
            register,
            membership,
            host,
            obstacle,
            waiting: Mutex::default(),
        })
    }

    /// The record, if this broker is a member of it.
    fn record(&self) -> Option<ClusterRecord> {
        let record = self.register.record();
        record.filter(|it| it.members.contains_key(&self.config.node_id))
    }

    /// The member that answers operators, if this broker is none, or has no record yet.
    pub fn deputy(&self) -> Option<NodeId> {
        let member = self.router.nodes.layouts.member_with_record();
        member.filter(|_| self.record().is_none())
    }

    fn is_outsider(&self) -> bool {
        self.record().is_none() && self.router.view.shape().is_recorded
    }

    /// The layout and its changes.
    pub async fn state(&self) -> ClusterState {
        let mut state = ClusterState {
            layout: (*self.config.cluster.layout()).clone(),
            ..ClusterState::default()
        };
        if let Some(record) = self.register.record() {
            state.layout = record.layout();
            state.zones = zones(&record);
            state.progress = self.progress(&record).await;
            state.cluster_id = Some(record.cluster_id);
            (state.pending, state.finished) = (record.change, record.finished_changes);
        }
        state.spare_brokers = &self.connected() - &state.layout.brokers;
        state
    }

    /// Plans a change, and starts it unless this is a dry run.
    pub async fn change(&self, request: ChangeCluster) -> Reply<Plan> {
        let _ = timeout(RECORD_TIMEOUT, self.await_record(request.force)).await;
        self.require_record()?;
        if let Some(reason) = (self.obstacle)().await {
            return Err(refused(&reason));
        }
        let (mut plan, mut is_lossy) = self.plan(&request).await?;
        let is_opening =
            !plan.expected.brokers.is_subset(&plan.current.brokers) && !self.host.has_port();
        if is_opening && request.dry_run {
            plan.warnings.push(self.port_warning()?);
        }
        if request.dry_run {
            return Ok(plan);
        }
        if is_opening {
            let warning = self.port_warning()?;
            self.host.prepare_for_peers().await?;
            let (view, size) = (&self.router.view, plan.expected.size() as usize);
            let have_connected = view.until(|| view.topology().brokers().len() >= size);
            let _ = timeout(CONNECT_TIMEOUT, have_connected).await;
            (plan, is_lossy) = self.plan(&request).await?;
            plan.warnings.push(warning);
        }
        if is_lossy {
            warn!(warnings = ?plan.warnings, "an operator removes brokers without a quorum");
            self.membership.branch().await?;
        }
        self.start(&plan, request.force).await?;
        info!(
            change = plan.id,
            steps = plan.operations.len(),
            "a change of the cluster has started"
        );
        Ok(plan)
    }

    /// A broker that has just started serves before it has the record, or has heard its voters.
    async fn await_record(&self, is_forced: bool) {
        loop {
            let changed = self.register.changed();
            if self.record().is_some() && (is_forced || self.register.has_quorum()) {
                return;
            }
            changed.await;
        }
    }

    fn port_warning(&self) -> Reply<String> {
        let internal = self.config.cluster.internal.as_ref().ok_or_else(|| {
            refused("This broker cannot open its internal port, because zeebe.broker.network.security is incomplete. Correct that, and restart it")
        })?;
        Ok(format!(
            "Broker {} opens its internal port at {}, which only other nodes may reach. Add their addresses to its initialContactPoints: without them, it would start a new cluster if it lost its volume.",
            self.config.node_id, internal.address
        ))
    }

    fn require_quorum(&self) -> Reply<()> {
        self.register.has_quorum().then_some(()).ok_or_else(|| refused("A majority of the brokers is not connected. Start them, or remove them with 'skep cluster remove IDS --force' (?force=true)"))
    }

    fn require_record(&self) -> Reply<ClusterRecord> {
        match self.record() {
            Some(record) => Ok(record),
            None if self.is_outsider() => Err(RequestError::Unavailable(
                "This broker is not a member of its cluster, and reaches none. Send the request to a member".to_owned(),
            )),
            None => Err(RequestError::Unavailable(
                "The cluster has no record yet. Start a majority of its brokers, and try again".to_owned(),
            )),
        }
    }

    /// Also returns whether acknowledged work may be lost.
    async fn plan(&self, request: &ChangeCluster) -> Reply<(Plan, bool)> {
        let record = self.require_record()?;
        let facts: Facts = self.facts(&record, request.force).await;
        let planned = match request.force {
            true => changes::plan_forced(&record, &request.goal, &facts),
            false => changes::plan(&record, &request.goal, &facts).map(|plan| (plan, false)),
        };
        let (mut plan, is_lossy) = planned.map_err(|error| match error {
            PlanError::Invalid(text) => RequestError::Invalid(unchanged(&text)),
            PlanError::Conflict(text) => refused(&text),
        })?;
        if !request.force {
            self.require_quorum()?;
        }
        plan.warnings.extend(self.contact_warning(&plan));
        plan.warnings.extend(self.partitioning_warning(&plan));
        Ok((plan, is_lossy))
    }

    fn partitioning_warning(&self, plan: &Plan) -> Option<String> {
        let configured = &self.config.cluster.configured;
        let (count, size) = (configured.partition_count(), configured.size());
        let usual = Layout::round_robin(count, size, configured.replication_factor);
        (configured.placement != usual.placement && plan.expected.placement != plan.current.placement).then(|| {
"The plan does not follow zeebe.broker.experimental.partitioning.fixed, which only places the replicas of a new or restored cluster. Update or remove that setting together with the numbers.".to_owned()
})
    }

    /// Judges by this broker's contact points, which the others usually share.
    fn contact_warning(&self, plan: &Plan) -> Option<String> {
        let (remaining, mut contacted) = (&plan.expected.brokers, self.router.nodes.contacted());
        if self
            .config
            .cluster
            .internal
            .iter()
            .all(|it| it.contacts.is_empty())
        {
            contacted.insert(self.router.own);
        }
        contacted.retain(|it| remaining.contains(&it.0));
        let found = match Vec::from_iter(contacted)[..] {
            _ if *remaining == plan.current.brokers => return None,
            [] if remaining.len() > 1 => "No remaining broker".to_owned(),
            [only] if remaining.len() > 2 => format!("Only broker {}", only.0),
            _ => return None,
        };
        Some(format!(
            "{found} was found at the initialContactPoints. Name all brokers there, and restart them one at a time: otherwise they may not find each other after a joint restart or an in-place restore."
        ))
    }

    async fn start(&self, plan: &Plan, is_forced: bool) -> Reply<()> {
        let now = now_ms();
        let edit = |record: &mut ClusterRecord| changes::start(record, plan, now);
        let started = match is_forced && !self.register.has_quorum() {
            true => self.register.force_change(edit).await,
            false => self.register.change(edit).await.map(drop),
        };
        started.map_err(unconfirmed)?;
        let record = self.register.record().unwrap_or_default();
        let is_running = record
            .change
            .iter()
            .any(|it| (it.id, &it.operations) == (plan.id, &plan.operations));
        match is_running || record.finished_changes.iter().any(|it| it.id == plan.id) {
            true => Ok(()),
            false => Err(refused(
                "Another change has come first. See 'skep cluster changes'",
            )),
        }
    }

    /// Ends a change as soon as possible.
    pub async fn cancel(&self, id: u64) -> Reply<ClusterState> {
        let record = self.require_record()?;
        if record.change.iter().any(|it| it.id == id) {
            self.require_quorum()?;
            let now = now_ms();
            let cancelled = self.register.change(|it| changes::cancel(it, id, now));
            cancelled.await.map_err(unconfirmed)?;
            info!(change = id, "an operator has cancelled the change");
        } else if !record.finished_changes.iter().any(|it| it.id == id) {
            let text = format!("There is no change with the id {id}; see 'skep cluster changes'");
            return Err(RequestError::NotFound(text));
        }
        Ok(self.state().await)
    }
}

fn zones(record: &ClusterRecord) -> BTreeMap<u32, String> {
    let members = record.members.iter();
    let named = members.filter_map(|(node, member)| Some((*node, member.zone.clone()?)));
    named.collect()
}

fn unchanged(reason: &str) -> String {
    format!("{reason}. Nothing was changed")
}

fn refused(reason: &str) -> RequestError {
    RequestError::Conflict(unchanged(reason))
}

fn unconfirmed(error: ChangeError) -> RequestError {
    RequestError::Lost(format!(
        "The request is not confirmed: {error}. 'skep cluster changes' shows whether it has taken effect"
    ))
}
