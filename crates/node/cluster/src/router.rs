//! Sends requests and messages to the leader of a partition, on this node or another.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use antidote::{Mutex, MutexGuard};
use bytes::Bytes;
use futures::future::BoxFuture;
use skep_admin::introduction::{ApiKind, Introduction};
use skep_dispatch::{
    BrokerError, BrokerInfo, Brokers, JobWaits, JobsAvailable, Queries, QueryError, Topology,
    Withdrawal, feature_gate,
};
use skep_partition::Event;
use skep_partition::admission::{Class, expires};
use skep_protocol::access::Rights;
use skep_protocol::node_message::{
    self, JobWait, JobsFound, NodeAnswer, NodeRefusal, NodeRequest, SiteRole,
};
use skep_protocol::preview::Preview;
use skep_protocol::{
    Command, Envelope, FeatureLevel, JobBatchIntent, Key, NodeId, PartitionId, Rejection,
    ResponseResult, Tenant,
};
use skep_query::{Answer, Question};
use skep_transport::RequestError;
use tokio::sync::broadcast;

use crate::local_partitions::LocalPartitions;
use crate::metrics::request_stats::RequestStats;
use crate::peers::Peers;
use crate::rights_cache::UNKNOWN_RIGHTS;
use crate::topology::ClusterView;

/// Timeout for a command's answer. The client's own deadline ends the wait earlier; no client waits
/// longer than this.
const TIMEOUT: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// Timeout for other requests, which are answered at once or after a change of leader.
const ASK_TIMEOUT: Duration = Duration::from_secs(5);

/// Timeout for the answer to a withdrawn wait, in case a full queue has dropped a message. It is
/// long, because the jobs of a later answer stay activated until their own timeout.
const WITHDRAWAL_TIMEOUT: Duration = Duration::from_secs(60);

/// Timeout for the answer to a search: longer than an index may work on it.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(15);

/// How long a remote queue that has refused new work is not asked again: a small part of its delay.
const REFUSAL_REMEMBERED: Duration = Duration::from_millis(20);

/// How long a start waits for a leader if no other partition could take it: longer than a transfer.
const TRANSFER_WAIT: Duration = Duration::from_millis(500);

/// A command at another node, which is withdrawn if its caller leaves.
struct Sent<'a> {
    nodes: &'a Peers,
    node: NodeId,
    id: Option<u64>,
}

impl Drop for Sent<'_> {
    fn drop(&mut self) {
        self.id
            .inspect(|id| self.nodes.withdraw_wait(self.node, *id));
    }
}

/// Finds the leader of a partition, and sends requests to it.
pub struct Router {
    /// This node.
    pub own: NodeId,
    /// The known leaders.
    pub view: Arc<ClusterView>,
    /// The partitions of this node.
    pub local: Arc<LocalPartitions>,
    /// The connections to other nodes.
    pub nodes: Arc<Peers>,
    /// Statistics of the commands that this node's gateway has sent.
    pub stats: RequestStats,
    /// The last refusal of each partition and class at another node.
    refusals: Mutex<HashMap<(PartitionId, usize), Instant>>,
}

impl Router {
    /// The router of a node that has not joined its cluster yet.
    pub fn new(own: NodeId, local: LocalPartitions, nodes: Arc<Peers>) -> Router {
        Router {
            own,
            view: Arc::clone(&local.partitions.view),
            local: Arc::new(local),
            nodes,
            stats: RequestStats::new(),
            refusals: Mutex::default(),
        }
    }

    /// The other node that leads a partition; `None` if this node leads it, or may lead it as far
    /// as is known.
    fn elsewhere(&self, partition: PartitionId) -> Result<Option<NodeId>, BrokerError> {
        let here = self.local.partitions.get(partition);
        if here.as_ref().is_some_and(|here| here.leads_consensus()) {
            return Ok(None);
        }
        match self.view.leader(partition) {
            Some(node) if node != self.own => Ok(Some(node)),
            _ if here.is_some() => Ok(None),
            _ => Err(BrokerError::Unavailable {
                message: format!("the leader of partition {partition} is not known"),
            }),
        }
    }

    /// Sends an envelope to the leader of its target, if one is known; lost envelopes are sent
    /// again.
    pub fn send(&self, target: PartitionId, envelope: Envelope) {
        let here = self.local.partitions.get(target);
        match self.elsewhere(target) {
            Ok(Some(node)) => self.nodes.send(node, target, envelope),
            // The replica may have become leader when the envelope arrives.
            _ => {
                if let Some(here) = here {
                    here.inbox.push(Event::Envelope(envelope));
                }
            }
        }
    }

    /// Notifies all gateways that a partition of this node has jobs.
    pub fn announce_jobs(&self, partition: PartitionId, job_type: &str, tenant: &Tenant) {
        self.view.announce(JobsAvailable {
            partition,
            job_type: Some(job_type.to_owned()),
            tenant: tenant.clone(),
        });
        self.nodes.announce(partition, job_type, tenant);
    }

    async fn execute(
        &self,
        partition: PartitionId,
        command: &Command,
    ) -> Result<ResponseResult, BrokerError> {
        feature_gate::check_command(self.view.feature_level(), command)?;
        let topology = self.view.topology();
        // Only a read may be repeated at another broker, which might just have been promoted.
        if topology.site() == SiteRole::Standby && !topology.is_standby_read(command) {
            topology.require_primary()?;
        }
        let mut may_wait = topology.partition_count() == 1
            && topology.replication_factor() > 1
            && Class::of(command.intent).is_new_work();
        loop {
            let result = self
                .route(topology.site(), partition, |node| {
                    self.execute_on(node, partition, command)
                })
                .await;
            let has_no_leader = matches!(
                result,
                Err(BrokerError::PartitionLeaderMismatch { .. } | BrokerError::Unavailable { .. })
            );
            if !has_no_leader || !std::mem::take(&mut may_wait) {
                return result;
            }
            let elected = self.view.until(|| {
                let now = self.view.topology();
                now.has_leader(partition) && now.leader(partition) != topology.leader(partition)
            });
            let _ = Box::pin(tokio::time::timeout(TRANSFER_WAIT, elected)).await;
        }
    }

    /// Asks the leader of a partition. A standby has none and changes nothing, so there it asks one
    /// replica after another. `ask` gets `None` for this node.
    async fn route<T, F: Future<Output = Result<T, BrokerError>>>(
        &self,
        site: SiteRole,
        partition: PartitionId,
        ask: impl Fn(Option<NodeId>) -> F,
    ) -> Result<T, BrokerError> {
        if site != SiteRole::Standby {
            return ask(self.elsewhere(partition)?).await;
        }
        let message =
            format!("This cluster is a standby, and no broker with partition {partition} answers");
        let mut obstacle = BrokerError::NotActive { message };
        let mut nodes = self.nodes_with(partition);
        // Only this broker knows an administrator who was appointed on its machine.
        nodes.sort_by_key(|node| *node != self.own);
        for node in nodes {
            let asking = ask((node != self.own).then_some(node));
            match Box::pin(tokio::time::timeout(ASK_TIMEOUT, asking)).await {
                Ok(Ok(answer)) => return Ok(answer),
                Ok(Err(error)) => obstacle = error,
                Err(_) => {}
            }
        }
        Err(obstacle)
    }

    async fn execute_on(
        &self,
        node: Option<NodeId>,
        partition: PartitionId,
        command: &Command,
    ) -> Result<ResponseResult, BrokerError> {
        let Some(node) = node else {
            return self.local.execute(partition, command.clone()).await;
        };
        let class = Class::of(command.intent);
        let (is_new_work, queue) = (class.is_new_work(), (partition, class as usize));
        if is_new_work
            && self
                .refusals()
                .get(&queue)
                .is_some_and(|at| at.elapsed() < REFUSAL_REMEMBERED)
        {
            return Err(BrokerError::ResourceExhausted {
                message: BrokerError::OVERLOAD.to_owned(),
            });
        }
        let mut sent = Sent {
            nodes: &self.nodes,
            node,
            id: expires(command.intent).then(|| self.local.requests.unique_id()),
        };
        let request = match sent.id {
            Some(id) => node_message::encode_submit(id, partition, command),
            None => node_message::encode_execute(partition, command),
        };
        let answer = self
            .ask_with(node, request, command.rights.as_ref(), TIMEOUT)
            .await;
        sent.id = None;
        let error = match read(node, &answer.map_err(unanswered)?)? {
            NodeAnswer::Event(event) => return Ok(Ok(event)),
            NodeAnswer::Rejection(rejection) => return Ok(Err(rejection)),
            other => unanswered_question(partition, other),
        };
        if is_new_work && error.is_overload() {
            self.refusals().insert(queue, Instant::now());
        }
        Err(error)
    }

    fn refusals(&self) -> MutexGuard<'_, HashMap<(PartitionId, usize), Instant>> {
        self.refusals.lock()
    }

    /// Sets the time of every partition to that of its leader's broker.
    pub async fn synchronize_clocks(&self) -> Result<(), BrokerError> {
        for id in (1..=self.local.partitions.count()).map(PartitionId) {
            let error = match self.ask(id, NodeRequest::SynchronizeClock(id)).await {
                Ok(NodeAnswer::Done) => continue,
                Ok(other) => unanswered_question(id, other),
                Err(error) => error,
            };
            return Err(match error {
                BrokerError::PartitionLeaderMismatch { .. } => BrokerError::Unavailable {
                    message: format!(
                        "Partition {id} has no leader, so only the partitions before it were reset. Try again when it has one"
                    ),
                },
                error => error,
            });
        }
        Ok(())
    }

    async fn dry_run(
        &self,
        partition: PartitionId,
        command: &Command,
    ) -> Result<Result<Preview, Rejection>, BrokerError> {
        feature_gate::check_command(self.view.feature_level(), command)?;
        self.route(self.view.topology().site(), partition, |node| {
            self.dry_run_on(node, partition, command)
        })
        .await
    }

    async fn dry_run_on(
        &self,
        node: Option<NodeId>,
        partition: PartitionId,
        command: &Command,
    ) -> Result<Result<Preview, Rejection>, BrokerError> {
        let Some(node) = node else {
            return self.local.dry_run(partition, command.clone()).await;
        };
        let request = node_message::encode_dry_run(partition, command);
        let answer = self
            .ask_with(node, request, command.rights.as_ref(), TIMEOUT)
            .await;
        let answer = answer.map_err(unanswered)?;
        match read(node, &answer)? {
            NodeAnswer::Previewed(preview) => Ok(Ok(preview)),
            NodeAnswer::Rejection(rejection) => Ok(Err(rejection)),
            other => Err(unanswered_question(partition, other)),
        }
    }

    async fn await_jobs_at(
        &self,
        node: NodeId,
        wait: JobWait,
        mut withdrawal: Withdrawal,
    ) -> Result<JobsFound, BrokerError> {
        let Ok(_permit) = self.local.waits_sent.try_acquire() else {
            let message = "too many activations wait at other nodes".to_owned();
            return Err(BrokerError::ResourceExhausted { message });
        };
        let id = self.local.requests.unique_id();
        let request = NodeRequest::AwaitJobs(id, wait);
        let (mut is_repeated, mut is_withdrawn) = (false, false);
        let message = loop {
            let bytes = match request.rights() {
                Some(rights) => self
                    .local
                    .rights
                    .attach(&request.encode(), rights, is_repeated),
                None => request.encode(),
            };
            let mut asking = std::pin::pin!(self.ask_node(node, bytes, TIMEOUT));
            let answer = tokio::select! {
                // The request is sent before its withdrawal.
                biased;
                answer = &mut asking => answer,
                _ = &mut withdrawal => {
                    is_withdrawn = true;
                    self.nodes.withdraw_wait(node, id);
                    let answer = tokio::time::timeout(WITHDRAWAL_TIMEOUT, asking).await;
                    answer.unwrap_or(Err(BrokerError::Timeout))
                }
            };
            match answer? {
                NodeAnswer::Jobs(found) => return Ok(found),
                // A repetition would arrive after its withdrawal.
                NodeAnswer::Refusal(NodeRefusal::UnknownRights, _) if is_withdrawn => {
                    return Ok(JobsFound::default());
                }
                NodeAnswer::Refusal(NodeRefusal::UnknownRights, _) if !is_repeated => {
                    is_repeated = true
                }
                NodeAnswer::Refusal(_, reason) => break reason,
                _ => break format!("the answer of node {node} does not match the request"),
            }
        };
        Err(BrokerError::Unavailable { message })
    }

    /// Sends a request to the leader of a partition.
    pub async fn ask(
        &self,
        partition: PartitionId,
        request: NodeRequest,
    ) -> Result<NodeAnswer, BrokerError> {
        match self.elsewhere(partition)? {
            Some(node) => {
                let answer = self
                    .ask_with(node, request.encode(), request.rights(), ASK_TIMEOUT)
                    .await;
                read(node, &answer.map_err(unanswered)?)
            }
            None => Ok(self.local.answer(request).await),
        }
    }

    /// Sends a request with its caller's rights, and repeats it if the node has not cached them.
    async fn ask_with(
        &self,
        node: NodeId,
        request: Vec<u8>,
        rights: Option<&Arc<Rights>>,
        time_limit: Duration,
    ) -> Result<Bytes, RequestError> {
        let Some(rights) = rights else {
            return self.nodes.ask(node, request.into(), time_limit).await;
        };
        let ask = |is_repeated| {
            let checked = self.local.rights.attach(&request, rights, is_repeated);
            self.nodes.ask(node, checked.into(), time_limit)
        };
        match ask(false).await? {
            answer if answer == *UNKNOWN_RIGHTS => ask(true).await,
            answer => Ok(answer),
        }
    }

    async fn ask_node(
        &self,
        node: NodeId,
        request: Vec<u8>,
        time_limit: Duration,
    ) -> Result<NodeAnswer, BrokerError> {
        let answer = self.nodes.ask(node, request.into(), time_limit).await;
        read(node, &answer.map_err(unanswered)?)
    }
}

fn read(node: NodeId, answer: &[u8]) -> Result<NodeAnswer, BrokerError> {
    NodeAnswer::decode(answer).map_err(|error| BrokerError::Internal {
        code: "INVALID_RESPONSE".to_owned(),
        message: format!("the answer of node {node} cannot be read: {error}"),
    })
}

/// The error for a refused request, or for an answer that does not match it.
pub fn unanswered_question(partition: PartitionId, answer: NodeAnswer) -> BrokerError {
    match answer {
        NodeAnswer::Refusal(refusal, message) => refused(partition, refusal, message),
        _ => BrokerError::Internal {
            code: "INVALID_RESPONSE".to_owned(),
            message: format!(
                "the answer of partition {partition}'s leader does not match the request"
            ),
        },
    }
}

fn refused(partition: PartitionId, refusal: NodeRefusal, message: String) -> BrokerError {
    match refusal {
        NodeRefusal::NotLeader => BrokerError::PartitionLeaderMismatch { partition },
        NodeRefusal::Exhausted => BrokerError::ResourceExhausted { message },
        NodeRefusal::NotActive => BrokerError::NotActive { message },
        NodeRefusal::Lost => BrokerError::ConnectionLost { message },
        NodeRefusal::Failed
        | NodeRefusal::NoIndex
        | NodeRefusal::Question
        | NodeRefusal::UnknownRights => BrokerError::Internal {
            code: "INTERNAL_ERROR".to_owned(),
            message,
        },
    }
}

fn unanswered(error: RequestError) -> BrokerError {
    let message = error.to_string();
    match error {
        RequestError::NotSent(_) => BrokerError::Unavailable { message },
        RequestError::Lost(_) => BrokerError::ConnectionLost {
            message: format!("{message}; the request may or may not have been executed"),
        },
        RequestError::Timeout(_) => BrokerError::Timeout,
        // Both sides understand the request, so the only reason for a refusal is that there are too
        // many.
        RequestError::Refused { .. } => BrokerError::ResourceExhausted { message },
    }
}

impl Brokers for Router {
    fn cluster_id(&self) -> Option<String> {
        self.local.role.ownership()?.cluster_id()
    }

    fn introduction(&self, api: ApiKind) -> Option<Introduction> {
        let introducer = &self.local.introducer;
        let heard = || introducer.heard_from(&self.nodes.connected_brokers());
        Some(introducer.of(api, self.cluster_id().or_else(heard)))
    }

    fn queries(&self) -> Option<&dyn Queries> {
        Some(self)
    }

    fn feature_level(&self) -> FeatureLevel {
        self.view.feature_level()
    }

    fn execute<'a>(
        &'a self,
        partition: PartitionId,
        command: &'a Command,
    ) -> BoxFuture<'a, Result<ResponseResult, BrokerError>> {
        let on_its_way = self.stats.begin(partition, command.intent);
        Box::pin(async move {
            let result = Router::execute(self, partition, command).await;
            on_its_way.end(&result);
            result
        })
    }

    fn dry_run<'a>(
        &'a self,
        partition: PartitionId,
        command: &'a Command,
    ) -> BoxFuture<'a, Result<Result<Preview, Rejection>, BrokerError>> {
        Box::pin(Router::dry_run(self, partition, command))
    }

    fn topology(&self) -> Arc<Topology> {
        self.view.topology()
    }

    fn conditions(&self) -> Vec<(NodeId, skep_admin::conditions::Condition)> {
        self.local.observations.of_cluster(self.own)
    }

    fn jobs_available(&self) -> broadcast::Receiver<JobsAvailable> {
        self.view.announcements()
    }

    fn job_waits(&self) -> Option<&dyn JobWaits> {
        Some(self)
    }
}

impl JobWaits for Router {
    fn await_jobs(
        &self,
        node: NodeId,
        wait: JobWait,
        withdrawal: Withdrawal,
    ) -> BoxFuture<'_, Result<JobsFound, BrokerError>> {
        Box::pin(async move {
            let found = match node == self.own {
                true => self.local.await_jobs(&wait, true, withdrawal).await?,
                false => self.await_jobs_at(node, wait, withdrawal).await?,
            };
            if let Some(job) = found.batch.jobs.first() {
                let partition = PartitionId(Key(job.key).partition() as u32);
                self.stats
                    .answered(partition, JobBatchIntent::Activate.into(), found.took);
            }
            Ok(found)
        })
    }
}

impl Router {
    /// The nodes whose index of a partition can answer, the best one first: the leader has nothing
    /// to wait for.
    fn nodes_with(&self, partition: PartitionId) -> Vec<NodeId> {
        let leader = self
            .elsewhere(partition)
            .map(|node| node.unwrap_or(self.own));
        let mut nodes: Vec<NodeId> = leader.into_iter().collect();
        if self
            .local
            .partitions
            .get(partition)
            .is_some_and(|it| !it.is_joining())
        {
            nodes.push(self.own);
        }
        let topology = self.view.topology();
        let has = |broker: &&BrokerInfo| {
            let mut partitions = broker.partitions.iter();
            partitions.any(|replica| replica.partition == partition)
        };
        nodes.extend(
            topology
                .brokers()
                .iter()
                .filter(has)
                .map(|broker| broker.node),
        );
        let mut seen = HashSet::new();
        nodes.retain(|node| seen.insert(*node));
        nodes
    }

    async fn search_on(
        &self,
        node: NodeId,
        partition: PartitionId,
        question: &Question,
    ) -> Result<Answer, QueryError> {
        if node == self.own {
            return self.local.search(partition, question.clone()).await;
        }
        let unavailable =
            |error: &dyn std::fmt::Display| QueryError::Unavailable(error.to_string());
        let question = serde_json::to_vec(question).map_err(|error| unavailable(&error))?;
        let request = NodeRequest::Search(partition, question).encode();
        let answer = self.ask_node(node, request, SEARCH_TIMEOUT).await;
        match answer.map_err(|error| unavailable(&error))? {
            NodeAnswer::Searched(answer) => {
                serde_json::from_slice(&answer).map_err(|error| unavailable(&error))
            }
            NodeAnswer::Refusal(NodeRefusal::NoIndex, _) => Err(QueryError::Disabled),
            NodeAnswer::Refusal(NodeRefusal::Question, reason) => Err(QueryError::Refused(reason)),
            other => Err(unavailable(&unanswered_question(partition, other))),
        }
    }

    /// Asks one replica after another. One that is being upgraded may not know the question yet,
    /// and one that is restoring its history answers only if no other has all of it.
    async fn search(
        &self,
        partition: PartitionId,
        question: &Question,
    ) -> Result<Answer, QueryError> {
        let reason = format!("no replica of partition {partition} is known");
        let mut obstacle = QueryError::Unavailable(reason);
        let mut incomplete = None;
        for node in self.nodes_with(partition) {
            match self.search_on(node, partition, question).await {
                Ok(answer @ Answer::Incomplete(_)) => incomplete = incomplete.or(Some(answer)),
                // Others might know more, or have an index.
                Err(error @ (QueryError::Unavailable(_) | QueryError::Disabled)) => {
                    obstacle = error
                }
                answered => return answered,
            }
        }
        incomplete.ok_or(obstacle)
    }
}

impl Queries for Router {
    fn ask<'a>(
        &'a self,
        partition: PartitionId,
        question: &'a Question,
    ) -> BoxFuture<'a, Result<Answer, QueryError>> {
        Box::pin(self.search(partition, question))
    }
}
