//! The gateway's interface to the brokers.

use std::convert::Infallible;
use std::sync::Arc;

use futures::future::BoxFuture;
use skep_admin::introduction::{ApiKind, Introduction};
use skep_admin::verdict::Facts;
use skep_protocol::node_message::{JobWait, JobsFound, SiteRole};
use skep_protocol::preview::Preview;
use skep_protocol::{
    Command, DocumentIntent, FeatureLevel, Intent, NodeId, PartitionId, Rejection, ResponseResult,
    Tenant,
};
use thiserror::Error;
use tokio::sync::{broadcast, oneshot};

/// The brokers of the cluster.
pub trait Brokers: Send + Sync + 'static {
    /// The feature level of the cluster. Commands and dry runs above it are refused, as
    /// [`crate::feature_gate`] decides.
    fn feature_level(&self) -> FeatureLevel;

    /// Sends a command to the leader of a partition and waits for its answer: the resulting event,
    /// or the rejection.
    ///
    /// Makes a single attempt. The gateway limits the wait by dropping the future; a command that
    /// was already sent may still be executed, and its answer is dropped.
    fn execute<'a>(
        &'a self,
        partition: PartitionId,
        command: &'a Command,
    ) -> BoxFuture<'a, Result<ResponseResult, BrokerError>>;

    /// Asks the leader of a partition what a command would do: the result, or its rejection. No
    /// broker executes it.
    fn dry_run<'a>(
        &'a self,
        partition: PartitionId,
        command: &'a Command,
    ) -> BoxFuture<'a, Result<Result<Preview, Rejection>, BrokerError>>;

    /// The currently known topology. It is called for every request, so it must be cheap.
    fn topology(&self) -> Arc<Topology>;

    /// Notifications of available jobs. A receiver that lags behind has to assume jobs of every
    /// type.
    fn jobs_available(&self) -> broadcast::Receiver<JobsAvailable>;

    /// What is wrong in the cluster, the worst first, each with the node that reports it.
    fn conditions(&self) -> Vec<(NodeId, skep_admin::conditions::Condition)> {
        Vec::new()
    }

    /// What any client may know for a verdict: the leaders, and the summaries of the conditions.
    fn verdict_facts(&self) -> Facts {
        let topology = self.topology();
        let leader = |id| match topology.leader(PartitionId(id))? {
            Leader::Known(node) => Some(node.0),
            Leader::Unknown | Leader::Inactive => None,
        };
        let conditions = self.conditions().into_iter();
        Facts {
            is_primary: topology.site() == SiteRole::Primary,
            leaders: (1..=topology.partition_count()).map(leader).collect(),
            cluster_size: topology.cluster_size(),
            replication_factor: topology.replication_factor(),
            conditions: conditions.map(|(node, it)| (node.0, it)).collect(),
            ..Facts::default()
        }
    }

    /// The id in the cluster record, if this node has it.
    fn cluster_id(&self) -> Option<String> {
        None
    }

    /// What the port of this API tells about the node's other ports.
    fn introduction(&self, _api: ApiKind) -> Option<Introduction> {
        None
    }

    /// The indexes of the partitions, if they can be asked.
    fn queries(&self) -> Option<&dyn crate::Queries> {
        None
    }

    /// The way to wait for jobs at the brokers, if all of them support it.
    fn job_waits(&self) -> Option<&dyn JobWaits> {
        None
    }
}

/// Completes when a wait is withdrawn, which is done by dropping the sender.
pub type Withdrawal = oneshot::Receiver<Infallible>;

/// Brokers at which activations can wait.
pub trait JobWaits: Sync {
    /// Activates jobs on a partition that `node` leads, as soon as one has any. A withdrawn wait
    /// ends soon, but may still return jobs. After an error, ordinary commands may succeed.
    fn await_jobs(
        &self,
        node: NodeId,
        wait: JobWait,
        withdrawal: Withdrawal,
    ) -> BoxFuture<'_, Result<JobsFound, BrokerError>>;
}

/// A partition that had no activatable jobs of a type now has some, or has elected a leader while
/// it has some.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JobsAvailable {
    /// The partition.
    pub partition: PartitionId,
    /// The job type; `None` if there may be jobs of any type.
    pub job_type: Option<String>,
    /// The tenant of the jobs; ignored without a job type.
    pub tenant: Tenant,
}

/// Why a broker answered with neither an event nor a rejection. The gateway treats each variant
/// differently.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum BrokerError {
    /// The broker is not the partition's leader, or lost the leadership before the command had an
    /// effect. The command was not accepted and is sent again.
    #[error(
        "Expected to handle the command on partition {partition}, but the broker is not its leader"
    )]
    PartitionLeaderMismatch {
        /// The partition.
        partition: PartitionId,
    },
    /// The leader is unknown or unreachable. The command was not accepted and is sent again.
    #[error("{message}")]
    Unavailable {
        /// What failed.
        message: String,
    },
    /// This site takes no commands. The command was not accepted, and the client has to send it
    /// again, because only it can reach the other site.
    #[error("{message}")]
    NotActive {
        /// The reason.
        message: String,
    },
    /// The connection broke while the gateway waited for the answer. The command may have been
    /// accepted, so it is not sent again.
    #[error("{message}")]
    ConnectionLost {
        /// What failed.
        message: String,
    },
    /// The partition accepts no commands at present: too many requests, or a full inbox or disk.
    #[error("{message}")]
    ResourceExhausted {
        /// The exhausted resource.
        message: String,
    },
    /// The broker did not answer within its own timeout.
    #[error("the broker did not answer in time")]
    Timeout,
    /// The broker cannot process such a command, now or later.
    #[error("{message}")]
    MalformedRequest {
        /// What is wrong with it.
        message: String,
    },
    /// The command names a process that does not exist.
    #[error("{message}")]
    ProcessNotFound {
        /// The process that was looked for.
        message: String,
    },
    /// The cluster's feature level is too low. The command was not sent.
    #[error(
        "{feature} requires feature level {required}, but the cluster is at level {current}. The level rises when all brokers are running, none is of an earlier release, and none sets zeebe.broker.cluster.maxFeatureLevel lower"
    )]
    FeatureLevel {
        /// What was refused.
        feature: String,
        /// The level that it requires.
        required: FeatureLevel,
        /// The level of the cluster.
        current: FeatureLevel,
    },
    /// Any other failure of the broker.
    #[error(
        "Unexpected error occurred between gateway and broker (code: {code}) (message: {message})"
    )]
    Internal {
        /// Kind of failure, upper-case.
        code: String,
        /// What went wrong.
        message: String,
    },
}

impl BrokerError {
    /// Zeebe's text for backpressure.
    pub const OVERLOAD: &str = "Reached maximum capacity of requests handled";

    /// Whether too many commands wait.
    pub fn is_overload(&self) -> bool {
        matches!(self, BrokerError::ResourceExhausted { message } if message == Self::OVERLOAD)
    }
}

/// The currently known state of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Topology {
    brokers: Vec<BrokerInfo>,
    members: Vec<u32>,
    replication_factor: u32,
    leaders: Vec<Leader>,
    leader_nodes: Vec<NodeId>,
    /// 0 for all.
    message_partitions: u32,
    /// 0 for all.
    active_partitions: u32,
    site: SiteRole,
}

/// What is known about a partition's leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Leader {
    /// This broker is the leader.
    Known(NodeId),
    /// No leader is known; that may change at any time.
    Unknown,
    /// There is no leader, and all known replicas are inactive.
    Inactive,
}

/// One broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BrokerInfo {
    /// Its node id.
    pub node: NodeId,
    /// Host at which it accepts commands.
    pub host: String,
    /// Port at which it accepts commands.
    pub port: u16,
    /// The version that it reports to clients.
    pub version: String,
    /// Its replicas.
    pub partitions: Vec<PartitionInfo>,
}

/// One replica of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PartitionInfo {
    /// The partition.
    pub partition: PartitionId,
    /// The replica's role; replicas without a role are left out.
    pub role: Role,
    /// Its health.
    pub health: Health,
}

/// Role of a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Accepts commands.
    Leader,
    /// Replicates the leader's log.
    Follower,
    /// Switched off.
    Inactive,
}

/// Health of a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Health {
    /// It works.
    Healthy,
    /// It does not work at present, or its state is unknown.
    Unhealthy,
    /// It will not work again without an operator.
    Dead,
}

impl Topology {
    /// The topology of a cluster of this size, of which `brokers` are known. All numbers are zero
    /// while nothing is known.
    pub fn new(
        brokers: Vec<BrokerInfo>,
        cluster_size: u32,
        partition_count: u32,
        replication_factor: u32,
    ) -> Topology {
        let leaders: Vec<Leader> = (1..=partition_count)
            .map(|partition| leader_of(&brokers, PartitionId(partition)))
            .collect();
        let nodes = brokers.iter().map(|broker| broker.node);
        Topology {
            leader_nodes: nodes
                .filter(|node| leaders.contains(&Leader::Known(*node)))
                .collect(),
            brokers,
            members: (0..cluster_size).collect(),
            replication_factor,
            leaders,
            message_partitions: 0,
            active_partitions: 0,
            site: SiteRole::Primary,
        }
    }

    /// The same with another number of partitions that messages are spread over; 0 for all.
    pub fn with_message_partitions(self, message_partitions: u32) -> Topology {
        Topology {
            message_partitions,
            ..self
        }
    }

    /// The same with these node ids as members, instead of `0..cluster_size`.
    pub fn with_members(self, members: Vec<u32>) -> Topology {
        Topology { members, ..self }
    }

    /// The same with another number of partitions that take new instances; 0 for all.
    pub fn with_active_partitions(self, active_partitions: u32) -> Topology {
        Topology {
            active_partitions,
            ..self
        }
    }

    /// The same for a site with this role.
    pub fn with_site(self, site: SiteRole) -> Topology {
        Topology { site, ..self }
    }

    /// The role of the site.
    pub fn site(&self) -> SiteRole {
        self.site
    }

    /// The role of the site as the APIs name it.
    pub fn site_name(&self) -> &'static str {
        match self.site {
            SiteRole::Primary => "PRIMARY",
            SiteRole::Fenced => "FENCED",
            SiteRole::Standby => "STANDBY",
        }
    }

    /// Whether the site is the primary, and some partition has a leader.
    pub fn is_active(&self) -> bool {
        self.site == SiteRole::Primary && !self.leader_nodes.is_empty()
    }

    /// Fails unless the site is the primary.
    pub fn require_primary(&self) -> Result<(), BrokerError> {
        let role = match self.site {
            SiteRole::Primary => return Ok(()),
            SiteRole::Fenced => "is fenced by a switchover, a promotion or an expired lease",
            SiteRole::Standby => "is a standby",
        };
        Err(BrokerError::NotActive {
            message: format!(
                "This cluster {role} and takes no commands. Nothing was executed; retry at the active site"
            ),
        })
    }

    /// Whether the site is a standby and the command only reads, so that any replica answers it.
    pub fn is_standby_read(&self, command: &Command) -> bool {
        self.site == SiteRole::Standby
            && matches!(
                command.intent,
                Intent::Document(DocumentIntent::Find | DocumentIntent::Fetch)
            )
    }

    /// Number of partitions that messages are spread over: the first ones.
    pub fn message_partitions(&self) -> u32 {
        match self.message_partitions {
            0 => self.partition_count(),
            count => count.min(self.partition_count()),
        }
    }

    /// Number of partitions that take new instances: the first ones. The others are being added.
    pub fn active_partitions(&self) -> u32 {
        match self.active_partitions {
            0 => self.partition_count(),
            count => count.min(self.partition_count()),
        }
    }

    /// The known brokers. They may include running brokers that are no members.
    pub fn brokers(&self) -> &[BrokerInfo] {
        &self.brokers
    }

    /// The node ids of the members, running or not. They may have gaps.
    pub fn members(&self) -> &[u32] {
        &self.members
    }

    /// Number of members.
    pub fn cluster_size(&self) -> u32 {
        self.members.len() as u32
    }

    /// Number of partitions; 0 while nothing is known.
    pub fn partition_count(&self) -> u32 {
        self.leaders.len() as u32
    }

    /// Configured number of replicas of each partition.
    pub fn replication_factor(&self) -> u32 {
        self.replication_factor
    }

    /// The leader of a partition; `None` if the partition does not exist.
    pub fn leader(&self, partition: PartitionId) -> Option<Leader> {
        let index = partition.0.checked_sub(1)?;
        self.leaders.get(index as usize).copied()
    }

    /// The brokers that lead at least one partition.
    pub fn leader_nodes(&self) -> &[NodeId] {
        &self.leader_nodes
    }

    /// Whether a partition has a known leader.
    pub fn has_leader(&self, partition: PartitionId) -> bool {
        matches!(self.leader(partition), Some(Leader::Known(_)))
    }
}

fn leader_of(brokers: &[BrokerInfo], partition: PartitionId) -> Leader {
    let mut all_inactive = true;
    let mut any = false;
    for broker in brokers {
        for replica in &broker.partitions {
            if replica.partition == partition {
                match replica.role {
                    Role::Leader => return Leader::Known(broker.node),
                    Role::Follower => all_inactive = false,
                    Role::Inactive => {}
                }
                any = true;
            }
        }
    }
    if any && all_inactive {
        Leader::Inactive
    } else {
        Leader::Unknown
    }
}
