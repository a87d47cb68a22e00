//! The admin service of a broker: passes each operation to the crate that implements it.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{join, join_all};
use skep_admin::checks::Check;
use skep_admin::exporters::{BrokerExporters, Directives, ExporterChanged, ExporterReport};
use skep_admin::members::{ClusterStatus, QuorumRecovery};
use skep_admin::scaling::{ClusterState, Plan};
use skep_admin::standby::{ChangeReport, StandbyStatus};
use skep_admin::{self as admin, ClockChange, ClusterBroker, Reply, RequestError, Service};
use skep_backup::BackupId;
use skep_backup::history::Planner;
use skep_backup_service::operations;
use skep_backup_service::scheduler::requests::report_schedule;
use skep_cluster::drain::coordinator::flush;
use skep_cluster::router;
use skep_config::BrokerConfig;
use skep_gateway::Purges;
use skep_management::Node as _;
use skep_ownership::Request;
use skep_protocol::node_message::{NodeAnswer, NodeRequest};
use skep_protocol::{Fence, PartitionId};
use skep_recovery::checks::Checks;
use skep_recovery::in_place::Options;
use skep_recovery::planning::preview;
use skep_rest::change_clock;
use skep_system::clock::now_ms;

use crate::management::verdict::{RecoveryCache, verdict};
use crate::management::{LEADER_TIMEOUT, ManagedNode, instances, recovery, refused, report};
use crate::operations::admin_of;

/// A restore is often needed because a partition is down, so it must not wait long for one.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(3);

/// The admin service of this broker.
pub struct AdminService {
    node: Arc<ManagedNode>,
    /// Timeout of the backup store or of a quorum, if there is an answer without it.
    store_timeout: Duration,
    /// The same for the recovery status, which takes a dozen round trips.
    assess_timeout: Duration,
    generates_backup_ids: bool,
    is_continuous: bool,
    purges: Purges,
    checks: Arc<Checks>,
    recovery: RecoveryCache,
}

impl AdminService {
    /// Creates the service for requests with this timeout.
    pub fn new(
        node: &Arc<ManagedNode>,
        config: &BrokerConfig,
        request_timeout: Duration,
        checks: &Arc<Checks>,
    ) -> AdminService {
        AdminService {
            node: Arc::clone(node),
            store_timeout: request_timeout / 2,
            assess_timeout: request_timeout / 3 * 2,
            generates_backup_ids: config.backup.automatic_backups().is_some(),
            is_continuous: config.backup.continuous.is_some(),
            checks: Arc::clone(checks),
            recovery: RecoveryCache::default(),
            purges: Purges {
                is_test_mode: config.controls_clock,
                automatic_backups: config.backup.automatic_backups(),
                timeout: request_timeout / 2,
            },
        }
    }

    /// The member that answers for a broker without the record.
    fn deputy(&self) -> Option<Arc<dyn admin::Admin>> {
        let member = self.node.scaling.deputy()?;
        Some(admin_of(&self.node.router, member, self.assess_timeout))
    }

    fn restore_options(&self, restore_identity: bool, restore_erased: bool) -> Options {
        Options {
            restore_identity,
            restore_erased,
            is_empty: self.node.membership.awaits_decision(),
        }
    }

    /// Archives recent work first, or a restore to a time would stop before it. If that fails, the
    /// plan names the earlier restore point.
    async fn archive_for(&self, target: &admin::RestoreTarget) {
        let node = &self.node;
        if let admin::RestoreTarget::Stored(selection) = target
            && matches!(selection.point, admin::Point::At(_))
            && self.is_continuous
            && !node.membership.awaits_decision()
        {
            let layout = node.cluster.layout();
            let flushing = flush(&node.router, &layout, Fence::default());
            let _ = tokio::time::timeout(FLUSH_TIMEOUT, flushing).await;
        }
    }
}

fn failed(error: impl ToString) -> RequestError {
    RequestError::Failed(error.to_string())
}

impl Service for AdminService {
    async fn take_backup(&self, request: admin::TakeBackup) -> Reply<()> {
        let taken =
            operations::take(&*self.node, BackupId::new(request.id), self.store_timeout).await;
        self.node.metrics.kept.note_store_change();
        match (taken, &self.node.store) {
            (Err(refusal), Some(store)) => {
                Err(refusal.explained(&store.blobs, self.store_timeout).await)
            }
            (taken, _) => Ok(taken?),
        }
    }

    async fn take_next_backup(&self, _: admin::TakeNextBackup) -> Reply<u64> {
        if !self.generates_backup_ids {
            let text =
                "No backupId provided. It is generated only with scheduled or continuous backups";
            return Err(RequestError::Invalid(text.to_owned()));
        }
        let taken = operations::take_next(&*self.node, self.store_timeout).await;
        self.node.metrics.kept.note_store_change();
        Ok(taken?.number)
    }

    async fn get_backup(&self, request: admin::GetBackup) -> Reply<admin::Backup> {
        operations::get_backup(&*self.node, request.id, self.store_timeout).await
    }

    async fn list_all_backups(&self, _: admin::ListAllBackups) -> Reply<Vec<admin::Backup>> {
        let all = operations::all_backups(&*self.node, "").await?;
        Ok(all.into_iter().map(operations::backup).collect())
    }

    async fn list_backups(&self, request: admin::ListBackups) -> Reply<Vec<admin::Backup>> {
        operations::list_backups(&*self.node, &request.prefix).await
    }

    async fn delete_backup(&self, request: admin::DeleteBackup) -> Reply<()> {
        self.node.site.check_unfenced()?;
        let deleted = self.node.delete_backup(request.id).await;
        self.node.metrics.kept.note_store_change();
        deleted
    }

    async fn start_backup_check(&self, request: admin::StartBackupCheck) -> Reply<Check> {
        let backup = self.get_backup(admin::GetBackup { id: request.id }).await?;
        let (store, shown) = (self.node.store()?.clone(), self.node.metrics.kept.clone());
        self.checks.start(store, shown, &backup, request.kind)
    }

    async fn list_backup_checks(&self, _: admin::ListBackupChecks) -> Reply<Vec<Check>> {
        if let Ok(store) = self.node.store() {
            // This broker's own checks are also shown while the store fails.
            let reading = self.checks.refresh(store, &self.node.metrics.kept);
            let _ = tokio::time::timeout(self.store_timeout, reading).await;
        }
        Ok(self.checks.list())
    }

    async fn get_backup_state(&self, _: admin::GetBackupState) -> Reply<admin::LatestCheckpoints> {
        operations::latest_checkpoints(&*self.node).await
    }

    async fn reset_backup_state(&self, _: admin::ResetBackupState) -> Reply<()> {
        operations::reset(&*self.node).await
    }

    async fn get_backup_schedule(
        &self,
        _: admin::GetBackupSchedule,
    ) -> Reply<admin::BackupSchedule> {
        let node = &*self.node;
        let reported = report_schedule(node, node.store()?, &node.keeper, now_ms());
        let (reported, status) = join(reported, recovery::status(node, self.assess_timeout)).await;
        let behind_ms = status?.milliseconds_behind;
        Ok(admin::BackupSchedule {
            behind_ms,
            ..reported.map_err(failed)?
        })
    }

    async fn get_recovery_status(
        &self,
        _: admin::GetRecoveryStatus,
    ) -> Reply<admin::RecoveryStatus> {
        let mut status = recovery::status(&self.node, self.assess_timeout).await?;
        let problems = self
            .node
            .membership
            .empty_start_problem()
            .filter(|_| {
                self.node
                    .store
                    .iter()
                    .all(|it| !it.owned.permit().state.needs_choice())
            })
            .into_iter()
            .chain(status.problem);
        status.problem = problems.reduce(|first, second| format!("{first}. {second}"));
        self.recovery.set(&Ok(status.clone()));
        Ok(status)
    }

    async fn assess_recovery(&self, _: admin::AssessRecovery) -> Reply<admin::RecoveryStatus> {
        recovery::assess(&self.node, self.assess_timeout).await
    }

    async fn get_backup_history(&self, request: admin::GetBackupHistory) -> Reply<admin::Overview> {
        let search = recovery::search(&self.node);
        let since_ms = request.since_ms.unwrap_or(
            search
                .now_ms
                .saturating_sub(admin::Overview::DEFAULT_PERIOD_MS),
        );
        let mut planner = Planner::open(&**self.node.store()?, search)
            .await
            .map_err(recovery::refused)?;
        let mut overview = planner
            .overview(since_ms)
            .await
            .map_err(recovery::refused)?;
        let store = self.node.store.as_ref().map(|it| &it.owned);
        overview.own_timeline = store.and_then(|it| match it.ownership() {
            // The last timeline of its log has the work of the other cluster.
            Some(ownership) if ownership.verdict == admin::Verdict::Clone => it.fork(),
            _ => Some(planner.recorded().history.last_of(&it.key()?)?.number),
        });
        Ok(overview)
    }

    async fn preview_restore(
        &self,
        request: admin::PreviewRestore,
    ) -> Reply<admin::RestorePreview> {
        let (store, search) = (self.node.store()?, recovery::search(&self.node));
        preview(&**store, search, request.selection)
            .await
            .map_err(recovery::refused)
    }

    async fn get_store_key(&self, _: admin::GetStoreKey) -> Reply<Option<String>> {
        Ok(self
            .node
            .store
            .as_ref()
            .map(|store| store.owned.key_or_token().to_string()))
    }

    async fn get_writer(&self, _: admin::GetWriter) -> Reply<Option<admin::WriterStatus>> {
        let store = self.node.store.as_ref();
        Ok(store.map(|store| store.owned.answer_peer()))
    }

    async fn take_store_over(&self, _: admin::TakeStoreOver) -> Reply<()> {
        self.node.site.check_unfenced()?;
        let store = self.node.store_of_broker()?;
        // A liveness probe may outlast the request.
        let owned = Arc::clone(&store.owned);
        let taken = tokio::spawn(async move { owned.choose().await })
            .await
            .map_err(failed)?;
        self.node.metrics.kept.note_store_change();
        taken.map_err(failed)?;
        self.node.membership.accept_empty_start(false).await;
        Ok(())
    }

    async fn start_instance_restoration(
        &self,
        request: admin::StartInstanceRestoration,
    ) -> Reply<admin::instances::Restoration> {
        instances::start(&self.node, request).await
    }

    async fn check_rewinds(&self, _: admin::CheckRewinds) -> Reply<()> {
        self.node.archive().map(drop)
    }

    async fn start_rewind_preview(
        &self,
        request: admin::StartRewindPreview,
    ) -> Reply<admin::instances::Restoration> {
        instances::preview_rewind(&self.node, request).await
    }

    async fn get_instance_restoration(
        &self,
        request: admin::GetInstanceRestoration,
    ) -> Reply<admin::instances::Restoration> {
        self.node
            .restorations
            .jobs
            .get(&request.id, request.requester.as_ref())
            .await
    }

    async fn list_diverged(
        &self,
        request: admin::ListDiverged,
    ) -> Reply<admin::diverged::Divergence> {
        let node = &self.node;
        node.restorations
            .diverged(node.store()?, &node.router, request)
            .await
    }

    async fn check_restore(&self, request: admin::CheckRestore) -> Reply<admin::RestoreCheck> {
        self.archive_for(&request.target).await;
        let is_stored = matches!(request.target, admin::RestoreTarget::Stored(_));
        let mut check = self
            .node
            .in_place
            .check(
                request.target.clone(),
                self.restore_options(request.restore_identity, request.restore_erased),
            )
            .await?;
        // The store does not know of work that has not reached it. After an empty start, this status
        // is about the empty cluster, and would seem to be about the data that is restored.
        let is_relevant = is_stored && self.node.membership.empty_start_problem().is_none();
        let status = self.node.metrics.kept.recovery().filter(|_| is_relevant);
        check.notes.extend(status.and_then(|status| status.problem));
        super::dropped_work::add(&self.node, &request.target, &mut check).await;
        if let Some(dropped) = check.dropped.as_mut().filter(|_| !request.restore_erased) {
            dropped.erased_instance_keys.clear();
        }
        Ok(check)
    }

    async fn start_restore(&self, request: admin::StartRestore) -> Reply<String> {
        self.archive_for(&request.target).await;
        self.node
            .in_place
            .begin_to_lead(
                request.target,
                self.restore_options(request.restore_identity, request.restore_erased),
            )
            .await
    }

    async fn get_restore(&self, _: admin::GetRestore) -> Reply<admin::RestoreProgress> {
        self.node.in_place.progress().await
    }

    async fn cancel_restore(&self, _: admin::CancelRestore) -> Reply<()> {
        self.node.in_place.cancel_anywhere().await
    }

    async fn list_previous(&self, _: admin::ListPrevious) -> Reply<Vec<admin::PreviousData>> {
        self.node.in_place.kept().await
    }

    async fn discard_previous(&self, request: admin::DiscardPrevious) -> Reply<()> {
        self.node
            .in_place
            .discard_previous(&request.restore_id)
            .await
    }

    async fn restore_step(&self, request: admin::RestoreStep) -> Reply<admin::orders::Report> {
        // A timeout must not abandon a step between its write and its change in memory.
        let in_place = Arc::clone(&self.node.in_place);
        let step = tokio::spawn(async move { in_place.obey(request.order).await });
        step.await.map_err(failed)?
    }

    async fn get_standby(&self, _: admin::GetStandby) -> Reply<StandbyStatus> {
        let mut status = self.node.site.status();
        status.active &= self.node.is_active();
        Ok(status)
    }

    async fn promote(&self, _: admin::Promote) -> Reply<ChangeReport> {
        self.node.site.stay_primary().await
    }

    async fn switchover(&self, _: admin::Switchover) -> Reply<ChangeReport> {
        self.node.site.stay_primary().await
    }

    async fn rejoin(&self, request: admin::Rejoin) -> Reply<ChangeReport> {
        self.node.site.rejoin(request.force).await
    }

    async fn standby_step(&self, _: admin::StandbyStep) -> Reply<admin::standby_steps::Report> {
        Err(RequestError::Conflict(
            "this broker is not a standby".to_owned(),
        ))
    }

    async fn get_broker(&self, _: admin::GetBroker) -> Reply<admin::BrokerReport> {
        Ok(report::report(&self.node).await)
    }

    async fn get_partitions(
        &self,
        _: admin::GetPartitions,
    ) -> Reply<Vec<(u32, admin::PartitionReport)>> {
        let all =
            self.node.partitions.iter().map(|one| async move {
                (one.id.0, report::status(&one, &self.node.exporters).await)
            });
        Ok(join_all(all).await)
    }

    async fn get_cluster(&self, _: admin::GetCluster) -> Reply<Vec<ClusterBroker>> {
        Ok(self.node.cluster.layout().describe())
    }

    async fn get_cluster_state(&self, request: admin::GetClusterState) -> Reply<ClusterState> {
        match self.deputy() {
            Some(member) => member.call(request).await,
            None => Ok(self.node.scaling.state().await),
        }
    }

    async fn change_cluster(&self, request: admin::ChangeCluster) -> Reply<Plan> {
        match self.deputy() {
            Some(member) => member.call(request).await,
            None => self.node.scaling.change(request).await,
        }
    }

    async fn cancel_cluster_change(
        &self,
        request: admin::CancelClusterChange,
    ) -> Reply<ClusterState> {
        match self.deputy() {
            Some(member) => member.call(request).await,
            None => self.node.scaling.cancel(request.id).await,
        }
    }

    async fn get_cluster_status(&self, _: admin::GetClusterStatus) -> Reply<ClusterStatus> {
        Ok(ClusterStatus {
            members: self.node.membership.members().await,
            problems: admin::conditions::problems(&self.node.conditions()),
        })
    }

    async fn get_verdict(&self, request: admin::GetVerdict) -> Reply<admin::verdict::Verdict> {
        let age_max = Duration::from_millis(request.recovery_age_ms_max);
        let assess = self.get_recovery_status(admin::GetRecoveryStatus {});
        Ok(verdict(&self.node, self.recovery.get(&self.node, age_max, assess)).await)
    }

    async fn recover_cluster(&self, request: admin::RecoverCluster) -> Reply<QuorumRecovery> {
        self.node.site.check_unfenced()?;
        self.node.membership.recover(request).await
    }

    async fn accept_empty_start(&self, request: admin::AcceptEmptyStart) -> Reply<bool> {
        let is_open = self
            .node
            .membership
            .accept_empty_start(request.dry_run)
            .await;
        if let Some(store) = self
            .node
            .store
            .as_ref()
            .filter(|_| is_open && !request.dry_run)
        {
            // During an outage of the store, it is recorded later.
            let _ = tokio::time::timeout(self.store_timeout, store.owned.request(Request::Accept))
                .await;
        }
        Ok(is_open)
    }

    async fn rebalance(&self, _: admin::Rebalance) -> Reply<()> {
        let all = (1..=self.node.partitions.count()).map(|partition| async move {
            let id = PartitionId(partition);
            match self.node.router.ask(id, NodeRequest::Rebalance(id)).await {
                Ok(NodeAnswer::Done) => Ok(()),
                Ok(answer) => Err(router::unanswered_question(id, answer)),
                Err(error) => Err(error),
            }
            .map_err(|error| refused(partition, &error))
        });
        join_all(all).await.into_iter().collect()
    }

    async fn change_exporting(&self, request: admin::ChangeExporting) -> Reply<()> {
        let control = &self.node.exporter_control;
        control.change_exporting(request, self.store_timeout).await
    }

    async fn change_processing(&self, request: admin::ChangeProcessing) -> Reply<()> {
        (self.node.record)
            .change_processing(request, self.store_timeout)
            .await
    }

    async fn get_cluster_record(
        &self,
        _: admin::GetClusterRecord,
    ) -> Reply<admin::record::RecordStatus> {
        self.node.record.status()
    }

    async fn list_exporters(&self, _: admin::ListExporters) -> Reply<Vec<ExporterReport>> {
        Ok(self.node.exporter_control.list().await)
    }

    async fn change_exporter(&self, request: admin::ChangeExporter) -> Reply<ExporterChanged> {
        self.node.exporter_control.change(request).await
    }

    async fn get_exporter_directives(&self, _: admin::GetExporterDirectives) -> Reply<Directives> {
        Ok(self.node.exporter_control.directives())
    }

    async fn sync_exporters(&self, _: admin::SyncExporters) -> Reply<BrokerExporters> {
        let exporters = self.node.exporter_control.local();
        Ok(BrokerExporters { exporters })
    }

    async fn list_pollers(&self, _: admin::ListPollers) -> Reply<admin::pollers::PollerReport> {
        Ok(self.node.metrics.calls.pollers.report())
    }

    async fn report_pollers(&self, request: admin::ReportPollers) -> Reply<()> {
        self.node
            .metrics
            .calls
            .pollers
            .receive(request.gateway, request.report);
        Ok(())
    }

    async fn purge(&self, request: admin::Purge) -> Reply<u64> {
        self.purges.purge(&*self.node.router, request.dry_run).await
    }

    async fn get_purge_status(
        &self,
        _: admin::GetPurgeStatus,
    ) -> Reply<Option<admin::PurgeStatus>> {
        self.purges.status(&*self.node.router).await
    }

    async fn get_clock(&self, _: admin::GetClock) -> Reply<i64> {
        if !self.purges.is_test_mode {
            return Ok(now_ms() as i64);
        }
        let change = ClockChange::Add(0);
        self.change_clock(admin::ChangeClock { change }).await
    }

    async fn change_clock(&self, request: admin::ChangeClock) -> Reply<i64> {
        let change = match request.change {
            ClockChange::Pin(time) => skep_gateway::ClockChange::Pin(time),
            ClockChange::Add(offset) => skep_gateway::ClockChange::Add(offset),
            ClockChange::Reset => skep_gateway::ClockChange::Reset,
            ClockChange::Synchronize => {
                let done = self.node.router.synchronize_clocks().await;
                done.map_err(|error| RequestError::Unavailable(error.to_string()))?;
                return Ok(self.node.router.local.node.clock.now_ms());
            }
        };
        let time = change_clock(&*self.node.router, change, LEADER_TIMEOUT).await?;
        Ok(time.unwrap_or_else(|| now_ms() as i64))
    }
}
