//! The conditions of a node: the one list behind health, `skep status`, the console and the metric
//! `skep_condition`.

use serde::{Deserialize, Serialize};

/// How much a condition matters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// The node itself works.
    Notice,
    /// Health lists it as a problem.
    Warning,
    /// Health is also DEGRADED.
    Critical,
}

impl Severity {
    /// Its name in JSON and in metrics.
    pub const fn name(self) -> &'static str {
        match self {
            Severity::Notice => "notice",
            Severity::Warning => "warning",
            Severity::Critical => "critical",
        }
    }
}

/// Something that is wrong at present. Other releases may know other codes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Condition {
    /// The code of its [`Kind`].
    pub code: String,
    /// How much it matters.
    pub severity: Severity,
    /// What was observed.
    pub cause: String,
    /// What to do.
    pub remedy: String,
    /// The command to begin with, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
}

impl Condition {
    /// Whether it is of this kind.
    pub fn is(&self, kind: Kind) -> bool {
        self.code == kind.code()
    }

    /// The same with a command for its cause, in place of that of its kind.
    #[must_use]
    pub fn run(self, command: &str) -> Condition {
        Condition {
            command: Some(command.to_owned()),
            ..self
        }
    }
}

macro_rules! kinds {
    ($($name:ident, $code:literal, $severity:ident, $remedy:literal $(, run $command:literal)?;)+) => {
        /// The kinds of conditions.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Kind { $(#[doc = $code] $name,)+ }

        impl Kind {
            /// All kinds.
            pub const ALL: &[Kind] = &[$(Kind::$name),+];

            /// Its name for programs.
            pub const fn code(self) -> &'static str {
                match self { $(Kind::$name => $code,)+ }
            }

            /// How much it matters.
            pub const fn severity(self) -> Severity {
                match self { $(Kind::$name => Severity::$severity,)+ }
            }

            /// What to do.
            pub const fn remedy(self) -> &'static str {
                match self { $(Kind::$name => $remedy,)+ }
            }

            /// The command to begin with, unless the cause has its own.
            pub const fn command(self) -> Option<&'static str> {
                match self { $($(Kind::$name => Some($command),)?)+ _ => None }
            }
        }
    };
}

kinds! {
    BrokerUnreachable, "BROKER_UNREACHABLE", Warning,
        "Start that broker, or check the network between the two.";
    NoLeader, "NO_LEADER", Critical,
        "Start a majority of the replicas, and check that they reach each other and this node. If they are connected but very slow, raise zeebe.broker.cluster.electionTimeout.";
    DiskSlow, "DISK_SLOW", Critical,
        "Check the volume and its IOPS limit. If a quorum of the other brokers reports faster disks, it takes over the leaderships.";
    CommitsStalled, "COMMITS_STALLED", Critical,
        "Check the disks of that partition's replicas, and the network between them. A quorum must sync each entry.";
    DiskFull, "DISK_FULL", Critical,
        "Enlarge the volume, or complete, cancel or delete work. Check whether an exporter or the log archive holds the log.";
    ProcessingPaused, "PROCESSING_PAUSED", Warning,
        "To resume it, send POST /actuator/partitions/resumeProcessing to any broker.";
    NetworkSlow, "NETWORK_SLOW", Warning,
        "Check the network, and the brokers' CPU limits.";
    ClockOffset, "CLOCK_OFFSET", Critical,
        "Correct the system clock, and run NTP on all brokers.";
    ClockUnconfirmed, "CLOCK_UNCONFIRMED", Notice,
        "Check the system clock. If it is right, retention resumes after 24 hours.";
    PartitionTimeAhead, "PARTITION_TIME_AHEAD", Critical,
        "Check the brokers' clocks, then run 'skep cluster sync-clock'.",
        run "skep cluster sync-clock";
    Overloaded, "OVERLOADED", Warning,
        "Offer less new work, or add CPUs or brokers. Clients should retry with back-off.";
    MemoryExhausted, "MEMORY_EXHAUSTED", Warning,
        "Send fewer large requests at once, or raise zeebe.memory.budget and the container's limit.";
    ConnectionsExhausted, "CONNECTIONS_EXHAUSTED", Warning,
        "Raise the limit of open files or the memory budget, add gateways, or use gRPC for workers.";
    IndexBehind, "INDEX_BEHIND", Warning,
        "Check the index's disk and the broker's log, or add CPUs.";
    IndexFailing, "INDEX_FAILING", Warning,
        "Check the index's volume and its free space, or start the replica whose index it awaits. It tries again by itself; meanwhile searches lack new work, and backups need another replica.";
    HistoryShort, "HISTORY_SHORT", Warning,
        "Provide that, or keep less history: lower zeebe.broker.index.retention.minimumAge, or set its maximumSize. The PostgreSQL and OpenSearch exporters can keep a longer history.";
    ErasureDelayed, "ERASURE_DELAYED", Notice,
        "Remove that obstacle. Replacing the broker, or a restore of a newer backup, also gives it new files.";
    HistoryTruncated, "HISTORY_TRUNCATED", Notice,
        "Check that instance for a loop. Its execution and its current variables are not affected.";
    HistoryRestoring, "HISTORY_RESTORING", Notice,
        "Wait. Meanwhile, searches say that they are incomplete; deletions and the PostgreSQL exporter wait.";
    HistoryMissing, "HISTORY_MISSING", Warning,
        "Remove that cause, or repair the backup; backups fail, and deletions and the PostgreSQL exporter wait. To give up what no backup has, restart with zeebe.broker.index.discardMissingHistory=true.";
    HistoryTransfer, "HISTORY_TRANSFER", Notice,
        "Keep the other replicas running, and their volumes. They answer searches meanwhile.";
    HistoryLost, "HISTORY_LOST", Notice,
        "Start any absent replica that has that history; it is then fetched. Otherwise only earlier backups have it; on a standby, see 'skep standby status'.";
    ArchiveBehind, "ARCHIVE_BEHIND", Warning,
        "Check the backup store's latency and bandwidth, or offer less new work.";
    ChannelBehind, "CHANNEL_BEHIND", Warning,
        "Check the leader of the receiving partition.";
    TimersOverdue, "TIMERS_OVERDUE", Warning,
        "They fire in order as fast as the partition works. Spread their due dates, or add CPUs.";
    EndlessLoop, "ENDLESS_LOOP", Notice,
        "Find them with 'skep incidents', and correct the model or the variables.",
        run "skep incidents";
    JobsWaiting, "JOBS_WAITING", Notice,
        "Start workers for that type, or check their permissions and tenants. 'skep workers' shows whether the type is paused.";
    Bottleneck, "BOTTLENECK", Notice,
        "More CPUs do not help. The metric skep_busy_seconds_total shows how close the other parts are to their limit.";
    ExporterFailing, "EXPORTER_FAILING", Notice,
        "Check the sink; 'skep exporters' has the details.",
        run "skep exporters";
    NotBackedUp, "NOT_BACKED_UP", Notice,
        "Configure a backup store, beginning with zeebe.broker.data.backup.store. The continuous backup then starts by itself.";
    Backup, "BACKUP", Warning,
        "'skep backup timeline' and the broker's /actuator/health have the details.",
        run "skep backup timeline";
    BackupsStopped, "BACKUPS_STOPPED", Critical,
        "Keep the volumes, which alone have the new work, and remove the cause that the condition BACKUP names.",
        run "skep backup check-store";
    Isolated, "ISOLATED", Critical,
        "If this cluster is the right one, run 'skep backup choose'. Otherwise stop it.",
        run "skep backup choose --dry-run";
    Fork, "FORK", Warning,
        "Run 'skep backup choose', which compares the branches first. Until then, a restore asks for one, and retention pauses.",
        run "skep backup choose";
    NoConditionalWrites, "NO_CONDITIONAL_WRITES", Notice,
        "For a standby, use a store with conditional writes; 'skep backup check-store' tests one.",
        run "skep backup check-store";
    Membership, "MEMBERSHIP", Warning,
        "'skep cluster status' and the broker's /actuator/health have the details.",
        run "skep cluster status";
    SpareBroker, "SPARE_BROKER", Notice,
        "Add it to the cluster, or stop it.";
    ClusterChanging, "CLUSTER_CHANGING", Notice,
        "'skep cluster changes' shows its progress.",
        run "skep cluster changes";
    LayoutIgnored, "LAYOUT_IGNORED", Warning,
        "After the first start, these settings do not change the cluster. Run that command, or set them back.";
    LayoutDiffers, "LAYOUT_DIFFERS", Notice,
        "Set the cluster's numbers in the configuration: a broker that has lost its volume and reaches no other uses them, as does a restore of a backup from below feature level 5.";
    Site, "SITE", Warning,
        "'skep standby status' and the broker's /actuator/health have the details.",
        run "skep standby status";
    AccessControl, "ACCESS_CONTROL", Warning,
        "Give all nodes the same access checks; the node's /actuator/health has the details.";
}

impl Kind {
    /// A condition of this kind.
    pub fn because(self, cause: impl Into<String>) -> Condition {
        Condition {
            code: self.code().to_owned(),
            severity: self.severity(),
            cause: cause.into(),
            remedy: self.remedy().to_owned(),
            command: self.command().map(str::to_owned),
        }
    }

    /// One condition for each cause.
    pub fn each(self, causes: impl IntoIterator<Item = String>) -> Vec<Condition> {
        causes
            .into_iter()
            .map(|cause| self.because(cause))
            .collect()
    }
}

/// The causes of the warnings and the critical conditions.
pub fn problems(conditions: &[Condition]) -> Vec<String> {
    let listed = conditions
        .iter()
        .filter(|it| it.severity > Severity::Notice);
    listed.map(|it| it.cause.clone()).collect()
}
