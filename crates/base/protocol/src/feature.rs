//! Named features, and the feature level at which each becomes available.
//!
//! **Invariant**: a released level never gains a feature.

use crate::FeatureLevel;

macro_rules! features {
    ($($(#[$doc:meta])* $name:ident = $level:ident,)*) => {
        /// Behaviour that every broker must support before any broker uses it.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Feature {
            $($(#[$doc])* $name,)*
        }

        impl Feature {
            /// The lowest level that supports this feature.
            pub const fn level(self) -> FeatureLevel {
                match self {
                    $(Feature::$name => FeatureLevel::$level,)*
                }
            }
        }
    };
}

features! {
    /// Batch operations.
    BatchOperations = V2,
    /// Commands that are evaluated and not committed.
    DryRuns = V2,
    /// Deletion of a process that waits for its instances.
    DrainingDeletion = V2,
    /// Secrets in activated jobs.
    JobSecrets = V2,
    /// The BPMN elements and resource types of Zeebe 8.10.
    Zeebe810Models = V2,

    /// Operations of the admin service between nodes.
    AdminService = V3,
    /// Generations of backup ids.
    BackupGenerations = V3,
    /// Batch operations that check each item against their filter and instructions.
    CheckedBatchOperations = V3,
    /// Users, authorizations and tenants in the partitions' state.
    Identity = V3,
    /// Long polls that wait at the brokers.
    JobWaits = V3,
    /// Raft entries above the size limit of level 2.
    LargeEntries = V3,
    /// Models with empty attributes, or with dates in further formats.
    LenientModels = V3,
    /// Version 2 of the content of a restored instance.
    PastInstancesV2 = V3,
    /// Backup encryption with random data keys.
    RandomDataKeys = V3,
    /// Exporters that read the log of another replica.
    RemoteLogReads = V3,
    /// Documents in the partitions' state.
    ReplicatedDocuments = V3,
    /// Labels and repeated failures in grouped searches.
    SearchLabels = V3,
    /// Draining and fencing a site.
    SiteFence = V3,

    /// Listing the tokens that wait at joins.
    WaitingJoins = V3,

    /// The cluster record.
    ClusterRecord = V4,
    /// Changes of the brokers, replicas and partitions of a running cluster.
    ClusterScaling = V4,
    /// Channels between partitions that detect a loss, and continue after it.
    ChannelResync = V4,
    /// Requests that set a partition's time back to that of the brokers.
    ClockSynchronization = V4,
    /// Commands that their sender can withdraw while they wait.
    CommandWithdrawal = V4,
    /// Incidents for conditional events whose condition exceeds a limit.
    ConditionIncidents = V4,
    /// Data directories whose metadata is in one control file.
    ControlFile = V4,
    /// Models with FEEL syntax, DMN versions or sizes that level 3 rejects.
    ExtendedModelSyntax = V4,
    /// Activations that name the jobs which a stream already holds.
    HeldJobs = V4,
    /// Messages that queue behind a busy subscription.
    MessageQueues = V4,
    /// Users who change their own password.
    OwnPasswordChange = V4,
    /// The cluster's access checks in the partitions' state.
    RecordedProtection = V4,
    /// One checkpoint for each exporter, on disk and between brokers.
    ExporterCheckpoints = V4,
    /// Node statuses with tagged fields.
    TaggedNodeStatus = V4,
    /// Documents that belong to tenants.
    TenantDocuments = V4,
    /// Trace contexts in commands, process instances and records.
    Traces = V4,
    /// Searches for timers, messages and job types; timer updates; retry back-off policies.
    WaitManagement = V4,
    /// Scopes that subscribe to their events when their start event completes.
    LateSubscriptions = V5,
    /// The progress of timer start events, from one version of a process to the next.
    StartTimerProgress = V5,
    /// The MCP tool through which a command was given.
    ActorTools = V5,
    /// Records and fields of Zeebe that earlier releases did not write.
    FullerRecords = V5,
    /// Models that Zeebe accepts and level 4 rejects.
    RelaxedValidation = V5,
    /// Start messages that go to the partition of their business id, even if ids are not unique.
    RoutedBusinessIds = V5,
    /// The layouts of a cluster in its backup store.
    StoredLayouts = V5,
    /// The ownership state in the cluster record.
    RecordedOwnership = V5,
    /// Segments in the index.
    HistorySegments = V5,
    /// Deletions of history that include called instances and messages.
    CascadingDeletion = V5,

    /// Base backups with ids of their own.
    BaseBackups = V6,
    /// The engine's settings in the partitions' state, and each definition's order of flows.
    RecordedSettings = V6,
}

impl FeatureLevel {
    /// Whether a cluster or partition at this level may use a feature.
    pub const fn supports(self, feature: Feature) -> bool {
        self.0 >= feature.level().0
    }
}
