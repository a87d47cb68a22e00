//! The table of operations, and the traits that follow from it.

use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};

use crate::error::{Reply, RequestError};
use crate::{
    backups, brokers, checks, diverged, exporters, instances, members, orders, pollers, record,
    recovery, restores, standby, standby_steps,
};

/// The admin service of a broker, in this process or another.
pub trait Admin: Send + Sync + 'static {
    /// Executes a request. Callers use `call`, which knows the type of the response.
    fn execute(&self, request: Request) -> BoxFuture<'_, Reply<Response>>;
}

impl dyn Admin {
    /// Executes an operation.
    pub async fn call<O: Operation>(&self, operation: O) -> Reply<O::Output> {
        O::unpack(self.execute(operation.into()).await?)
    }
}

/// A request whose type determines that of its response.
pub trait Operation: Into<Request> {
    /// The result of a success.
    type Output;

    /// Unpacks the response; `None` if it belongs to another operation.
    fn output(response: Response) -> Option<Self::Output>;

    /// The same with an error for another operation.
    fn unpack(response: Response) -> Reply<Self::Output> {
        Self::output(response).ok_or_else(|| {
            RequestError::Failed("The broker's response does not match the request".to_owned())
        })
    }
}

/// What an operation does to the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// It changes nothing, so it may be retried on another broker.
    Read,
    /// It may change something.
    Write,
}

macro_rules! operations {
    ($($(#[$doc:meta])+ $access:ident $method:ident(
        $name:ident { $($(#[$attribute:meta])* $field:ident: $type:ty),* $(,)? }
    ) -> $output:ty;)+) => {
        $(
            $(#[$doc])+
            #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
            // A broker must not ignore an option of a later release.
            #[serde(rename_all = "camelCase", deny_unknown_fields)]
            pub struct $name { $($(#[$attribute])* pub $field: $type),* }

            impl From<$name> for Request {
                fn from(operation: $name) -> Request {
                    Request::$name(operation)
                }
            }

            impl Operation for $name {
                type Output = $output;

                fn output(response: Response) -> Option<$output> {
                    match response {
                        Response::$name(output) => Some(output),
                        _ => None,
                    }
                }
            }
        )+

        /// A request for any operation.
        #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
        #[serde(rename_all = "camelCase")]
        pub enum Request { $($(#[$doc])+ $name($name)),+ }

        /// The result of the operation with the same name.
        #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
        #[serde(rename_all = "camelCase")]
        pub enum Response { $($(#[$doc])+ $name($output)),+ }

        impl Request {
            /// What it does to the cluster.
            pub fn access(&self) -> Access {
                match self { $(Request::$name(_) => Access::$access),+ }
            }
        }

        /// The implementation of every operation.
        pub trait Service: Send + Sync + 'static {
            $($(#[$doc])+ fn $method(&self, request: $name) -> impl Future<Output = Reply<$output>> + Send;)+
        }

        impl<S: Service> Admin for S {
            fn execute(&self, request: Request) -> BoxFuture<'_, Reply<Response>> {
                match request {
                    $(Request::$name(request) => Box::pin(async move {
                        self.$method(request).await.map(Response::$name)
                    })),+
                }
            }
        }
    };
}

operations! {
    /// Starts a backup, which continues after the response.
    Write take_backup(TakeBackup { id: u64 }) -> ();
    /// Starts a backup with the next free id, and returns it. Needs scheduled or continuous backups.
    Write take_next_backup(TakeNextBackup {}) -> u64;
    /// Gets a backup. An unknown id has the state `DoesNotExist`.
    Read get_backup(GetBackup { id: crate::BackupId }) -> backups::Backup;
    /// Lists all backups, base backups too, by ascending id.
    Read list_all_backups(ListAllBackups {}) -> Vec<backups::Backup>;
    /// Lists the backups of the backup API whose ids begin with these digits, by ascending id.
    Read list_backups(ListBackups { prefix: String }) -> Vec<backups::Backup>;
    /// Deletes a backup, if it exists.
    Write delete_backup(DeleteBackup { id: crate::BackupId }) -> ();
    /// Starts a verification or rehearsal on this broker, which continues after the response.
    Write start_backup_check(StartBackupCheck { id: crate::BackupId, kind: checks::Kind }) -> checks::Check;
    /// Lists this broker's recent verifications and the store's rehearsals, newest first.
    Read list_backup_checks(ListBackupChecks {}) -> Vec<checks::Check>;
    /// Gets the latest checkpoint and completed backup of each partition.
    Read get_backup_state(GetBackupState {}) -> backups::LatestCheckpoints;
    /// Begins a new generation of backup ids.
    Write reset_backup_state(ResetBackupState {}) -> ();
    /// Gets the status of scheduled backups, scrubbing and log archiving.
    Read get_backup_schedule(GetBackupSchedule {}) -> backups::BackupSchedule;
    /// Gets what a restore would give if all brokers were lost now.
    Read get_recovery_status(GetRecoveryStatus {}) -> recovery::RecoveryStatus;
    /// The same, computed on this broker. Only brokers send this.
    Read assess_recovery(AssessRecovery {}) -> recovery::RecoveryStatus;
    /// Gets the timelines and backups, and the restorable ranges since a time (default: two days).
    Read get_backup_history(GetBackupHistory { since_ms: Option<u64> }) -> recovery::Overview;
    /// Plans a restore without reading any content.
    Read preview_restore(PreviewRestore { selection: restores::Selection }) -> recovery::RestorePreview;
    /// Gets this broker's key of the backup store, or its token until it has one.
    Read get_store_key(GetStoreKey {}) -> Option<String>;
    /// Gets this broker's relation to the backup store, if it has one.
    Read get_writer(GetWriter {}) -> Option<crate::WriterStatus>;
    /// Makes this cluster the owner of the backup store.
    Write take_store_over(TakeStoreOver {}) -> ();

    /// Checks an in-place restore on all brokers.
    Read check_restore(CheckRestore {
        target: restores::RestoreTarget,
        restore_identity: bool,
        /// Whether data that was erased after the restore point comes back.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        restore_erased: bool,
    }) -> restores::RestoreCheck;
    /// Starts an in-place restore and returns its id.
    Write start_restore(StartRestore {
        target: restores::RestoreTarget,
        /// Whether users and rights go back too, instead of being kept.
        restore_identity: bool,
        /// Whether data that was erased after the restore point comes back.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        restore_erased: bool,
    }) -> String;
    /// Gets the running in-place restore, or the last failed one.
    Read get_restore(GetRestore {}) -> restores::RestoreProgress;
    /// Aborts the running in-place restore, unless it is committed.
    Write cancel_restore(CancelRestore {}) -> ();
    /// Lists the data that in-place restores have replaced, oldest first.
    Read list_previous(ListPrevious {}) -> Vec<restores::PreviousData>;
    /// Deletes the data that an in-place restore has replaced.
    Write discard_previous(DiscardPrevious { restore_id: String }) -> ();
    /// Executes a step of an in-place restore. Only brokers send this.
    Write restore_step(RestoreStep { order: orders::Order }) -> orders::Report;

    /// Gets this broker's role, and the progress of a standby.
    Read get_standby(GetStandby {}) -> standby::StandbyStatus;
    /// Makes this standby the primary, without the help of the old one.
    Write promote(Promote {
        dry_run: bool,
        /// `None` is the newest restore point, but a delayed standby refuses it.
        to: Option<standby::PromoteTo>,
        /// Whether to continue despite a failed verification or another site's recent promotion.
        force: bool,
        /// Whether the backup store is lost too.
        without_store: bool,
        /// Whether users and rights are those of the restore point, instead of the newest.
        restore_identity: bool,
        /// Whether data that was erased after the restore point comes back.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        restore_erased: bool,
    }) -> standby::ChangeReport;
    /// Exchanges the roles of this standby and its primary, without losing work.
    Write switchover(Switchover {
        dry_run: bool,
        /// The time after which it is aborted; `None` for the default.
        timeout_ms: Option<u64>,
    }) -> standby::ChangeReport;
    /// Makes this fenced primary a standby.
    Write rejoin(Rejoin {
        /// Whether to continue although its last work cannot be archived or exported.
        force: bool,
    }) -> standby::ChangeReport;
    /// Executes a step of a promotion or switchover. Only standby brokers send this.
    Write standby_step(StandbyStep { step: standby_steps::Step }) -> standby_steps::Report;

    /// Starts a job on this broker that finds, previews or restores ended process instances.
    Write start_instance_restoration(StartInstanceRestoration {
        selection: instances::Selection,
        requester: Option<instances::Requester>,
    }) -> instances::Restoration;
    /// Fails unless the brokers can rewind instances.
    Read check_rewinds(CheckRewinds {}) -> ();
    /// Starts a job on this broker that previews a rewind.
    Read start_rewind_preview(StartRewindPreview {
        /// The encoded batch operation, without its filter.
        operation: Vec<u8>,
        filter: String,
        requester: Option<instances::Requester>,
    }) -> instances::Restoration;
    /// Gets such a job of this broker, after a short wait for its end.
    Read get_instance_restoration(GetInstanceRestoration {
        id: String,
        requester: Option<instances::Requester>,
    }) -> instances::Restoration;
    /// Lists a page of the work that a side timeline has and the current one lacks.
    Read list_diverged(ListDiverged {
        query: diverged::Query,
        requester: Option<instances::Requester>,
    }) -> diverged::Divergence;

    /// Gets the disk usage of this broker and the positions of its replicas.
    Read get_broker(GetBroker {}) -> brokers::BrokerReport;
    /// Lists the workers that poll this broker's gateway, or a standalone one that reports to it.
    Read list_pollers(ListPollers {}) -> pollers::PollerReport;
    /// Replaces the pollers of a standalone gateway. Only such gateways send this.
    Write report_pollers(ReportPollers { gateway: u32, report: pollers::PollerReport }) -> ();
    /// Gets the status of this broker's replicas, by partition.
    Read get_partitions(GetPartitions {}) -> Vec<(u32, brokers::PartitionReport)>;
    /// Gets the placement of replicas on brokers.
    Read get_cluster(GetCluster {}) -> Vec<brokers::ClusterBroker>;
    /// Gets the layout, with the running and the recent changes.
    Read get_cluster_state(GetClusterState {}) -> crate::scaling::ClusterState;
    /// Plans a change of the layout and starts it. It continues after the response.
    Write change_cluster(ChangeCluster {
        goal: crate::scaling::Goal,
        dry_run: bool,
        /// Whether to remove brokers even without a quorum.
        force: bool,
    }) -> crate::scaling::Plan;
    /// Ends the running change as soon as possible. Finished steps are not undone.
    Write cancel_cluster_change(CancelClusterChange { id: u64 }) -> crate::scaling::ClusterState;
    /// Gets this broker's copy of the cluster record.
    Read get_cluster_record(GetClusterRecord {}) -> record::RecordStatus;
    /// Gets the brokers with their votes.
    Read get_cluster_status(GetClusterStatus {}) -> members::ClusterStatus;
    /// Gets the verdict on the cluster. Its recovery status may be as old as the request allows.
    Read get_verdict(GetVerdict { recovery_age_ms_max: u64 }) -> crate::verdict::Verdict;
    /// Continues partitions whose quorum has lost its data from their best replicas.
    Write recover_cluster(RecoverCluster {
        dry_run: bool,
        /// Whether to continue without replicas that do not run.
        force: bool,
    }) -> members::QuorumRecovery;
    /// Accepts that the cluster starts without the data in its backup store. Returns whether that
    /// was still open.
    Write accept_empty_start(AcceptEmptyStart { dry_run: bool }) -> bool;
    /// Transfers the leadership of each partition to its preferred broker.
    Write rebalance(Rebalance {}) -> ();
    /// Pauses or resumes exporting on all brokers. This persists over restarts.
    Write change_exporting(ChangeExporting { change: brokers::ExportingChange }) -> ();
    /// Pauses or resumes processing on all brokers. This persists over restarts.
    Write change_processing(ChangeProcessing {
        /// Whether it is to be paused.
        is_paused: bool
    }) -> ();
    /// Lists the exporters of the cluster, with their progress.
    Read list_exporters(ListExporters {}) -> Vec<exporters::ExporterReport>;
    /// Changes an exporter on all brokers. This persists over restarts.
    Write change_exporter(ChangeExporter {
        id: String,
        change: exporters::ExporterChange,
        dry_run: bool,
    }) -> exporters::ExporterChanged;
    /// Gets this broker's directives for exporters.
    Read get_exporter_directives(GetExporterDirectives {}) -> exporters::Directives;
    /// Gets this broker's exporters, for another broker. Release 0.3.0 requires the empty field.
    Write sync_exporters(SyncExporters { directives: exporters::Directives }) -> exporters::BrokerExporters;
    /// Deletes all data of a cluster in test mode, and returns the id of the purge. A large purge
    /// continues after the response.
    Write purge(Purge { dry_run: bool }) -> u64;
    /// Gets the progress of purges; `None` outside test mode.
    Read get_purge_status(GetPurgeStatus {}) -> Option<brokers::PurgeStatus>;
    /// Gets the time of the partitions' clock, in epoch milliseconds.
    Read get_clock(GetClock {}) -> i64;
    /// Changes the partitions' clock and returns its time.
    Write change_clock(ChangeClock { change: brokers::ClockChange }) -> i64;
}
