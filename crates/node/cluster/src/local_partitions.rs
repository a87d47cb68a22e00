//! The partitions of this node, for its own gateway, its management API and other nodes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::join_all;
use skep_backup_service::archive::Journals;
use skep_dispatch::{BrokerError, Capacity, QueryError};
use skep_engine::tables::{backups, checkpoint};
use skep_partition::admission::{Admission, DiskSpace, NodeResources, Ticket, Work, expires};
use skep_partition::{DryRun, Event, JobWaiters, Refusal};
use skep_partition::{FlowControl, Receiver};
use skep_protocol::node_message::{NodeAnswer, NodeRefusal, NodeRequest, UnfinishedBackup};
use skep_protocol::preview::Preview;
use skep_protocol::{Command, NodeId, PartitionId, Rejection, ResponseResult};
use skep_query::{Answer, Question};
use skep_raft::Rebalanced;
use skep_state::StateError;
use skep_system::cluster_clock::TOLERANCE_MS;
use tokio::sync::{Semaphore, oneshot};
use tracing::info;

use crate::backups::steps;
use crate::drain::gate::Gate;
use crate::facts_gate;
use crate::fence::state::{FENCED, SiteFence};
use crate::identity_gate::IdentityGate;
use crate::partition::{Partition, Partitions};
use crate::remote_waits::RemoteWaits;
use crate::requests::Requests;
use crate::rights_cache::RightsCache;
use crate::role::NodeRole;
use crate::vitals::Observations;

/// Timeout for another replica to take over the leadership.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(3);

const CLOCKS_DISAGREE: &str = "The brokers' clocks disagree without a majority, so a reset could make timers fire early. Correct the clocks or start the missing brokers, then try again";

/// Activations that a node lets wait at other nodes. They count as open requests of a connection,
/// so most of that limit must remain for commands.
const WAITS_SENT_MAX: usize = 1_024;

/// The partitions of this node, and the requests that wait for them.
pub struct LocalPartitions {
    /// The node's role.
    pub role: NodeRole,
    /// The partitions.
    pub partitions: Arc<Partitions>,
    /// Requests that wait for answers.
    pub requests: Arc<Requests>,
    /// The log archives; empty without continuous backup.
    pub journals: Journals,
    /// Activations that wait for jobs of any of the partitions.
    pub job_waiters: Arc<JobWaiters>,
    /// Whether another site may have taken over.
    pub fence: SiteFence,
    /// What the partitions share.
    pub node: Arc<NodeResources>,
    /// What the clients share.
    pub capacity: Arc<Capacity>,
    /// What the monitor has observed.
    pub observations: Observations,
    /// What the node's ports tell about each other.
    pub introducer: crate::introduction::Introducer,
    pub(crate) remote_waits: RemoteWaits,
    /// The commands that other nodes can withdraw.
    pub(crate) remote_commands: RemoteWaits,
    pub(crate) rights: RightsCache,
    pub(crate) waits_sent: Semaphore,
    pub gate: Gate,
    limits: FlowControl,
    leaves: AtomicBool,
}

impl LocalPartitions {
    /// Creates the interface to these partitions.
    pub fn new(role: NodeRole, partitions: Partitions, limits: FlowControl) -> LocalPartitions {
        let node = Arc::clone(&limits.node);
        LocalPartitions {
            role,
            limits,
            partitions: Arc::new(partitions),
            requests: Arc::new(Requests::new()),
            journals: Journals::default(),
            job_waiters: Arc::default(),
            remote_waits: RemoteWaits::default(),
            remote_commands: RemoteWaits::default(),
            capacity: Capacity::new(node.budget),
            node,
            observations: Observations::default(),
            introducer: Default::default(),
            rights: RightsCache::default(),
            waits_sent: Semaphore::new(WAITS_SENT_MAX),
            fence: SiteFence::default(),
            gate: Gate::default(),
            leaves: AtomicBool::new(false),
        }
    }

    /// Adds a replica that waits to start, and returns the receiver of its inbox.
    pub fn add_partition(&self, id: PartitionId) -> Receiver {
        let (inbox, receiver) = skep_partition::inbox(self.limits.clone());
        self.partitions.insert(Partition::new(id, inbox.clone()));
        inbox.push(Event::Fence(self.fence.get()));
        receiver
    }

    /// Whether the replicas are about to stop, so that requests to their consensus are too late.
    pub fn leaves(&self) -> bool {
        self.leaves.load(Ordering::Relaxed)
    }

    /// Executes a command if this node leads the partition.
    pub async fn execute(
        &self,
        partition: PartitionId,
        command: Command,
    ) -> Result<ResponseResult, BrokerError> {
        if let Some(standby) = self.role.standby() {
            return Box::pin(standby.execute(&self.partitions.view, partition, command)).await;
        }
        let Some(target) = self.partitions.get(partition) else {
            return Err(BrokerError::PartitionLeaderMismatch { partition });
        };
        self.fence.admit()?;
        if !self.is_permitted() {
            Box::pin(self.await_permit(partition, &command)).await?;
        }
        if let Some(gate) = self.role.closed_facts_gate()
            && !Box::pin(gate.admits(&self.partitions.view, partition, &command)).await
        {
            let message = facts_gate::CLOSED.to_owned();
            return Err(BrokerError::ResourceExhausted { message });
        }
        // The sender has learned of a higher level before this node. It retries, so that the
        // command follows the barrier in this partition's log.
        let level = self.partitions.view.feature_level();
        let is_early = (command.required_feature()).is_some_and(|it| !level.supports(it));
        if is_early || !self.gate.accepts(partition) {
            return Err(BrokerError::PartitionLeaderMismatch { partition });
        }
        let identity_gate = self
            .role
            .identity_gate()
            .filter(|_| IdentityGate::concerns(&command));
        if let Some(gate) = identity_gate {
            Box::pin(gate.admit_change(&target, command.intent)).await?;
        }
        let mut waiting = self.requests.begin(partition);
        let expires = expires(command.intent);
        let submitted = target
            .inbox
            .submit(Work::Command(command, Some(waiting.id)));
        target.counters.submitted(submitted.as_ref().map(drop));
        let ticket = submitted.map_err(|refusal| refused(partition, &refusal))?;
        let mut abandoned = Abandoned(&target.inbox.admission, expires.then_some(ticket));
        let answer = (&mut waiting.answer)
            .await
            .map_err(|_| unanswered(partition))?;
        abandoned.1 = None;
        if answer == Err(Refusal::Busy) {
            target.counters.dropped.fetch_add(1, Ordering::Relaxed);
        }
        if identity_gate.is_some_and(|gate| (gate.has_promised)()) {
            return Err(unanswered(partition));
        }
        self.acknowledge(partition, answer)
    }

    /// Answers another node's request until that node withdraws it.
    pub(crate) fn answer_until_withdrawn(
        self: Arc<Self>,
        from: NodeId,
        id: u64,
        request: NodeRequest,
    ) -> impl Future<Output = NodeAnswer> {
        let withdrawal = self.remote_commands.register(from, id);
        async move {
            let answer = tokio::select! {
                biased;
                answer = self.answer(request) => answer,
                _ = withdrawal => NodeAnswer::Refusal(NodeRefusal::Lost, "it was withdrawn".to_owned()),
            };
            self.remote_commands.withdraw(from, id);
            answer
        }
    }

    /// Passes a partition's answer on, unless a drain or the lease has stopped its acknowledgements.
    pub(crate) fn acknowledge(
        &self,
        partition: PartitionId,
        answer: Result<ResponseResult, Refusal>,
    ) -> Result<ResponseResult, BrokerError> {
        let result = answer.map_err(|refusal| refused(partition, &refusal))?;
        self.fence.check_lease()?;
        let target = self.partitions.get(partition);
        match target.map(|target| target.counters.position.load(Ordering::Acquire)) {
            Some(position) if self.gate.acknowledge(partition, position) => Ok(result),
            _ => Err(unanswered(partition)),
        }
    }

    /// Says what a command would do, if this node leads the partition.
    pub async fn dry_run(
        &self,
        partition: PartitionId,
        command: Command,
    ) -> Result<Result<Preview, Rejection>, BrokerError> {
        if let Some(standby) = self.role.standby() {
            return Box::pin(standby.dry_run(partition, command)).await;
        }
        let Some(target) = self.partitions.get(partition) else {
            return Err(BrokerError::PartitionLeaderMismatch { partition });
        };
        let identity_gate = command.identity_query().and(self.role.identity_gate());
        let (sender, answer) = oneshot::channel();
        let submitted = target.inbox.submit(Work::DryRun(DryRun {
            command,
            // The client may have gone.
            answer: Box::new(|answer| drop(sender.send(answer))),
        }));
        let ticket = submitted.map_err(|refusal| refused(partition, &refusal))?;
        let _abandoned = Abandoned(&target.inbox.admission, Some(ticket));
        let answer = answer.await.map_err(|_| unanswered(partition))?;
        let answer = answer.map_err(|refusal| refused(partition, &refusal))?;
        if let Some(gate) = identity_gate {
            gate.admit_answer(answer.as_ref().ok())?;
        }
        Ok(answer)
    }

    /// Transfers the leadership of all partitions to other replicas, before a planned stop.
    pub async fn hand_over(&self) {
        if !self.leaves() {
            self.transfer_leaderships(&[]).await;
        }
        self.leave();
    }

    pub(crate) async fn transfer_leaderships(&self, except: &[u32]) {
        let all = self.partitions.iter();
        let all = all.filter(|partition| !except.contains(&partition.id.0));
        let all = all.map(|partition| async move {
            let Some(raft) = partition.raft.get() else {
                return;
            };
            if let Err(error) = raft.hand_over(HAND_OVER_TIMEOUT).await {
                info!(partition = partition.id.0, %error, "the leadership was not transferred; the other brokers elect a leader");
            }
        });
        join_all(all).await;
    }

    /// Stops answering the consensus requests of other nodes.
    pub fn leave(&self) {
        self.leaves.store(true, Ordering::Relaxed);
    }

    /// Asks the index of a partition's replica on this node.
    pub async fn search(
        &self,
        partition: PartitionId,
        question: Question,
    ) -> Result<Answer, QueryError> {
        let indexes = self.role.indexes().ok_or(QueryError::Disabled)?;
        let is_standby = self.role.standby().is_some();
        let target = self
            .partitions
            .get(partition)
            .filter(|it| is_standby || it.leads() || !it.is_joining() && !it.is_incomplete());
        let target = target.ok_or_else(|| {
            let reason = format!("this node has no complete replica of partition {partition}");
            QueryError::Unavailable(reason)
        })?;
        if let Some(gate) = self.role.closed_facts_gate()
            && !Box::pin(gate.admits_search(&self.partitions.view, partition)).await
        {
            return Err(QueryError::Unavailable(facts_gate::CLOSED.to_owned()));
        }
        match self.role.standby() {
            Some(standby) => Box::pin(standby.search(indexes, partition, question)).await,
            None => indexes.answer(target.applied(), question).await,
        }
    }

    async fn search_encoded(
        &self,
        partition: PartitionId,
        question: &[u8],
    ) -> Result<Vec<u8>, QueryError> {
        // A newer version may ask what this one does not know.
        let question = serde_json::from_slice(question).map_err(|error| {
            QueryError::Unavailable(format!("the question is not read: {error}"))
        })?;
        let answer = self.search(partition, question).await?;
        serde_json::to_vec(&answer)
            .map_err(|error| QueryError::Unavailable(format!("the answer is not written: {error}")))
    }

    /// Answers a request from another node or this one.
    pub async fn answer(&self, request: NodeRequest) -> NodeAnswer {
        match request {
            NodeRequest::Execute { partition, command }
            | NodeRequest::Submit {
                partition, command, ..
            } => of_execution(self.execute(partition, command).await),
            NodeRequest::DryRun { partition, command } => {
                match self.dry_run(partition, command).await {
                    Ok(Ok(preview)) => NodeAnswer::Previewed(preview),
                    Ok(Err(rejection)) => NodeAnswer::Rejection(rejection),
                    Err(error) => of_failure(&error),
                }
            }
            NodeRequest::LatestCheckpoint(partition) => match self.partitions.get(partition) {
                Some(target) if target.leads() => latest_checkpoint(&target).await,
                Some(target) if target.failure().is_some() => stopped(partition),
                // A log that accepts nothing cannot start a new epoch either.
                Some(target) if target.inbox.admission.disk() == DiskSpace::Full => {
                    of_execution(Err(refused(partition, &Refusal::DiskFull)))
                }
                _ => not_leader(partition),
            },
            NodeRequest::Rebalance(partition) => match self.partitions.get(partition) {
                Some(target) if target.leads() => rebalance(&target).await,
                _ => not_leader(partition),
            },
            NodeRequest::SynchronizeClock(_) if self.observations.lock().is_time_disputed => {
                NodeAnswer::Refusal(NodeRefusal::Failed, CLOCKS_DISAGREE.to_owned())
            }
            NodeRequest::SynchronizeClock(partition) => match self.partitions.get(partition) {
                Some(target) if target.leads() => synchronize_clock(&target, &self.node).await,
                _ => not_leader(partition),
            },
            // Any replica knows the backups, even if there is no leader.
            NodeRequest::KnownBackups(partition) => match self.partitions.get(partition) {
                Some(target) => known_backups(&target).await,
                None => not_leader(partition),
            },
            NodeRequest::Backup {
                partition,
                checkpoint,
                generation,
                step,
            } => match self.partitions.get(partition) {
                Some(target) => steps::answer(&target, generation, checkpoint, step).await,
                None => not_leader(partition),
            },
            NodeRequest::Search(partition, question) => {
                of_search(self.search_encoded(partition, &question).await)
            }
            NodeRequest::Manage(_) | NodeRequest::AwaitJobs(..) => {
                let reason = "this request is for a node, not for its partitions".to_owned();
                NodeAnswer::Refusal(NodeRefusal::Failed, reason)
            }
        }
    }
}

/// Withdraws a command if its caller leaves.
struct Abandoned<'a>(&'a Admission, Option<Ticket>);

impl Drop for Abandoned<'_> {
    fn drop(&mut self) {
        self.1.inspect(|ticket| self.0.withdraw(*ticket));
    }
}

/// Sets a leader's time back, and waits until that is committed.
async fn synchronize_clock(target: &Partition, node: &NodeResources) -> NodeAnswer {
    target.inbox.push(Event::SynchronizeClock);
    let committed = async {
        while target.inspect(|it| it.bookkeeping.time).await? > node.clock.now_ms() + TOLERANCE_MS {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        Some(NodeAnswer::Done)
    };
    let answer = tokio::time::timeout(HAND_OVER_TIMEOUT, committed)
        .await
        .ok()
        .flatten();
    let reason = format!(
        "Partition {} has not committed its new time. Try again; a clock that tests control is reset with DELETE /actuator/clock",
        target.id
    );
    answer.unwrap_or(NodeAnswer::Refusal(NodeRefusal::Failed, reason))
}

async fn latest_checkpoint(target: &Partition) -> NodeAnswer {
    let found = target.inspect(|replica| checkpoint::latest(&replica.state));
    looked(target, found.await, |latest| {
        NodeAnswer::LatestCheckpoint(latest.id, latest.generation)
    })
}

async fn rebalance(target: &Partition) -> NodeAnswer {
    let Some(raft) = target.raft.get() else {
        return stopped(target.id);
    };
    let reason = match raft.rebalance(HAND_OVER_TIMEOUT).await {
        Ok(Rebalanced::Moved | Rebalanced::NotNeeded) => return NodeAnswer::Done,
        Ok(Rebalanced::NotPossible(reason)) => reason,
        Err(error) => error.to_string(),
    };
    let partition = target.id;
    let text = format!("The leadership of partition {partition} stays where it is: {reason}");
    NodeAnswer::Refusal(NodeRefusal::Failed, text)
}

async fn known_backups(target: &Partition) -> NodeAnswer {
    let found = target.inspect(|replica| backups::all(&replica.state));
    looked(target, found.await, |all| {
        let unfinished = all.into_iter().map(|backup| UnfinishedBackup {
            id: backup.id,
            created_at: backup.created_at,
            position: backup.position,
            failure: match backup.status {
                backups::BackupStatus::InProgress => None,
                backups::BackupStatus::Failed { reason } => Some(reason),
            },
        });
        NodeAnswer::KnownBackups(unfinished.collect())
    })
}

fn looked<T>(
    target: &Partition,
    found: Option<Result<T, StateError>>,
    answer: impl FnOnce(T) -> NodeAnswer,
) -> NodeAnswer {
    match found {
        Some(Ok(found)) => answer(found),
        Some(Err(error)) => NodeAnswer::Refusal(NodeRefusal::Failed, error.to_string()),
        None => stopped(target.id),
    }
}

fn stopped(partition: PartitionId) -> NodeAnswer {
    let reason =
        format!("Partition {partition} has stopped; /actuator/partitions of its node says why");
    NodeAnswer::Refusal(NodeRefusal::Failed, reason)
}

fn not_leader(partition: PartitionId) -> NodeAnswer {
    let reason = format!("Partition {partition} has no leader at present");
    NodeAnswer::Refusal(NodeRefusal::NotLeader, reason)
}

/// Converts the result of a command for another node.
fn of_execution(result: Result<ResponseResult, BrokerError>) -> NodeAnswer {
    let error = match result {
        Ok(Ok(event)) => return NodeAnswer::Event(event),
        Ok(Err(rejection)) => return NodeAnswer::Rejection(rejection),
        Err(error) => error,
    };
    of_failure(&error)
}

pub(crate) fn of_failure(error: &BrokerError) -> NodeAnswer {
    let refusal = match error {
        BrokerError::PartitionLeaderMismatch { .. } => NodeRefusal::NotLeader,
        BrokerError::ResourceExhausted { .. } => NodeRefusal::Exhausted,
        BrokerError::ConnectionLost { .. } => NodeRefusal::Lost,
        BrokerError::NotActive { .. } => NodeRefusal::NotActive,
        _ => NodeRefusal::Failed,
    };
    NodeAnswer::Refusal(refusal, error.to_string())
}

fn of_search(result: Result<Vec<u8>, QueryError>) -> NodeAnswer {
    let refusal = match result {
        Ok(answer) => return NodeAnswer::Searched(answer),
        Err(QueryError::Disabled) => (NodeRefusal::NoIndex, String::new()),
        Err(QueryError::Refused(reason)) => (NodeRefusal::Question, reason),
        Err(QueryError::Unavailable(reason)) => (NodeRefusal::Failed, reason),
    };
    NodeAnswer::Refusal(refusal.0, refusal.1)
}

fn unanswered(partition: PartitionId) -> BrokerError {
    let message = format!(
        "partition {partition} stopped before it answered; the command may or may not have been executed"
    );
    BrokerError::ConnectionLost { message }
}

fn refused(partition: PartitionId, refusal: &Refusal) -> BrokerError {
    match refusal {
        Refusal::NotLeader => BrokerError::PartitionLeaderMismatch { partition },
        Refusal::LeaderLost => BrokerError::ConnectionLost {
            message: format!(
                "partition {partition} lost its leader before the command was committed; it may or may not have been executed"
            ),
        },
        Refusal::Fenced => BrokerError::NotActive {
            message: FENCED.to_owned(),
        },
        Refusal::Paused => BrokerError::NotActive {
            message: format!(
                "Processing is paused for partition {partition}, and nothing was executed. An operator resumes it with POST /actuator/partitions/resumeProcessing"
            ),
        },
        Refusal::Busy => BrokerError::ResourceExhausted {
            message: BrokerError::OVERLOAD.to_owned(),
        },
        Refusal::Memory => BrokerError::ResourceExhausted {
            message: skep_system::memory::Exhausted.to_string(),
        },
        Refusal::WriteRate => BrokerError::ResourceExhausted {
            message: format!(
                "Partition {partition} has reached its write limit (zeebe.broker.flowControl.write.limit); try again later"
            ),
        },
        Refusal::ClockStep => BrokerError::ResourceExhausted {
            message: format!(
                "The system clock of the leader of partition {partition} has jumped ahead. The partition pauses for at most 30 seconds to see whether that lasts; try again later"
            ),
        },
        Refusal::DiskFull => BrokerError::ResourceExhausted {
            message: format!(
                "Cannot accept requests for partition {partition}. Broker is out of disk space"
            ),
        },
    }
}
