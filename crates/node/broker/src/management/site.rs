//! Connects the protocol between sites (`skep_recovery::standby::sites`) to this broker of a primary.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use skep_admin::orders::Order;
use skep_admin::standby::{ChangeOutcome, ChangeReport, SiteRole, StandbyStatus};
use skep_admin::{GetPartitions, PartitionReport, Rejoin, Reply, RequestError};
use skep_backup::history::{History, Timeline};
use skep_backup_service::store::OwnedStore;
use skep_cluster::drain::coordinator::{flush, idle_cut};
use skep_cluster::fence::{self, FenceFile};
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_consumers::exporters::Exporters;
use skep_protocol::{CutId, Fence, NodeId, PartitionId};
use skep_recovery::in_place::InPlace;
use skep_recovery::standby::sites::{Primary, SUPERSEDED, Watch, WatchOptions};
use skep_recovery::standby::{Adoption, adopt};
use skep_system::clock::SystemClock;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tracing::{error, warn};

use crate::BrokerError;
use crate::management::recovery::{KEEPING, REPORT_TIMEOUT};
use crate::management::report;
use crate::operations::admin_of;
use crate::replicas::Shared;

/// How long a start waits for the store to say whether another site has taken over.
const START_TIMEOUT: Duration = Duration::from_secs(3);
/// Pause after the new role could not be recorded, as on a full disk.
const ADOPT_PAUSE: Duration = Duration::from_secs(5);
const NO_ARCHIVE: &str = "This cluster has no continuous backup, which links a primary and its standby: set zeebe.broker.data.backup.continuous";

/// This broker's part in deciding which site is active.
pub struct PrimarySite {
    member: Arc<Member>,
    /// `None` without a backup store.
    watch: Option<Arc<Watch>>,
    has_forwarded_rejoin: AtomicBool,
}

struct Member {
    config: Arc<BrokerConfig>,
    router: Arc<Router>,
    exporters: Arc<Exporters>,
    owned: Option<Arc<OwnedStore>>,
    in_place: Arc<InPlace>,
    file: Arc<FenceFile>,
    log: skep_log::LogStore,
    is_demoted: watch::Sender<bool>,
}

impl PrimarySite {
    /// For a broker that does not serve yet.
    pub fn new(
        shared: &Shared,
        owned: Option<Arc<OwnedStore>>,
        in_place: &Arc<InPlace>,
    ) -> PrimarySite {
        let config = &shared.config;
        let member = Arc::new(Member {
            config: Arc::clone(config),
            router: Arc::clone(&shared.router),
            exporters: Arc::clone(&shared.exporters),
            owned,
            in_place: Arc::clone(in_place),
            file: Arc::clone(&shared.fence),
            log: shared.log.clone(),
            is_demoted: watch::Sender::new(false),
        });
        let options = WatchOptions {
            lease: config.standby.lease,
            heartbeat_interval: config.standby.heartbeat_interval,
            protection: config.checks.enabled,
            lacks_archive: config.backup.continuous.is_none(),
        };
        let store = member.owned.as_ref().map(|owned| owned.for_sites());
        let watch =
            store.map(|store| Watch::new(store, member.clone(), Arc::new(SystemClock), options));
        PrimarySite {
            member,
            watch,
            has_forwarded_rejoin: AtomicBool::new(false),
        }
    }

    /// The watch of a broker that can change its role.
    fn linked(&self) -> Option<&Watch> {
        self.member
            .config
            .backup
            .continuous
            .and(self.watch.as_deref())
    }

    fn watch(&self) -> Reply<&Watch> {
        let reason = match self.member.config.is_drill {
            true => skep_recovery::drill::REFUSAL,
            false => NO_ARCHIVE,
        };
        self.linked()
            .ok_or_else(|| RequestError::Conflict(reason.to_owned()))
    }

    /// Reads the history once, so that a superseded broker fires no timer when it starts.
    pub async fn look(&self) {
        if let Some(watch) = &self.watch
            && timeout(START_TIMEOUT, watch.look()).await.is_err()
        {
            warn!(
                "the backup store does not answer; starting without knowing whether a standby was promoted"
            );
        }
    }

    /// Reads the history, and fails if the broker lacks access checks that it records.
    pub async fn check_start(&self) -> Result<(), BrokerError> {
        self.look().await;
        let recorded = self.watch.as_deref().map_or(0, Watch::recorded_protection);
        let refusal = self.member.config.checks.refusal(recorded);
        refusal.map_or(Ok(()), |reason| Err(BrokerError::Unprotected(reason)))
    }

    /// Follows the history, until it is dropped.
    pub async fn run(&self) {
        let watching = join_all(self.watch.clone().map(Watch::run));
        tokio::join!(
            watching,
            fence::announce(&self.member.router),
            self.member.file.follow()
        );
    }

    /// Waits until another site has replaced this one for good.
    pub async fn superseded(&self) {
        self.member
            .router
            .local
            .fence
            .until(|fence| fence >= SUPERSEDED)
            .await;
    }

    /// Waits until this broker has to start again as a standby.
    pub async fn demoted(&self) {
        // The sender lives as long as this.
        let _ = self.member.is_demoted.subscribe().wait_for(|is| *is).await;
    }

    /// Refuses what only the active site may do.
    pub fn check_unfenced(&self) -> Reply<()> {
        let text = "This site is fenced, because another site has taken over or is about to: see 'skep standby status'";
        match self.member.fence().is_on() {
            true => Err(RequestError::Conflict(text.to_owned())),
            false => Ok(()),
        }
    }

    /// Whether clients belong here. One partition without a leader does not change that.
    pub fn is_active(&self) -> bool {
        let router = &self.member.router;
        !self.member.config.is_drill
            && router.local.fence.refusal().is_none()
            && !self.member.is_contested()
            && !self.holds_commands()
            && router.view.topology().is_active()
            && self.linked().is_none_or(|watch| watch.status().active)
    }

    /// Whether commands wait until it is known which cluster owns the backup store.
    pub fn holds_commands(&self) -> bool {
        self.member.owned.iter().any(|it| it.holds_commands())
    }

    /// The role of this broker.
    pub fn status(&self) -> StandbyStatus {
        let router = &self.member.router;
        let mut status = self
            .linked()
            .map(|watch| watch.status())
            .unwrap_or_default();
        if self.linked().is_none() && self.member.fence().is_on() {
            status.role = SiteRole::Fenced;
            status
                .problems
                .push(format!("This site is fenced. {NO_ARCHIVE}"));
        }
        let mut partitions = 1..=self.member.config.partitions_count();
        if let Some(id) = partitions.find(|id| router.view.leader(PartitionId(*id)).is_none()) {
            let brokers = self.member.config.cluster.replicas(id);
            status.problems.push(format!("Partition {id} has no leader yet. If that lasts, check that brokers {brokers:?} are running"));
        }
        status
            .problems
            .extend(self.member.owned.as_deref().and_then(OwnedStore::problem));
        status.broker_id = router.own.0;
        status.active = self.is_active()
            && router.view.led().len() as u32 == self.member.config.partitions_count();
        status
    }

    /// Answers a promotion or a switchover, which the active site does not need.
    pub async fn stay_primary(&self) -> Reply<ChangeReport> {
        self.look().await;
        self.check_unfenced()?;
        if !self.watch()?.status().active || self.member.is_contested() {
            let text = "This cluster is neither a standby nor the owner of its backup store. Keep its data, which may have work that no backup has. If another site has taken over from it, run 'skep standby rejoin'. Otherwise, to make it a standby, give it new data directories and set zeebe.broker.standby.enabled";
            return Err(RequestError::Conflict(text.to_owned()));
        }
        Ok(ChangeReport {
            outcome: ChangeOutcome::Unchanged,
            timeline: self.status().timeline,
            ..ChangeReport::default()
        })
    }

    /// Makes this broker a standby, and with `force` the connected ones too.
    pub async fn rejoin(&self, force: bool) -> Reply<ChangeReport> {
        let mut report = self.watch()?.rejoin(force)?;
        if force && !self.has_forwarded_rejoin.swap(true, Ordering::Relaxed) {
            let router = &self.member.router;
            let layout = self.member.config.cluster.layout();
            let others = layout.brokers.iter().copied().map(NodeId);
            let told = others.filter(|node| *node != router.own).map(|node| async move {
                let error = admin_of(router, node, REPORT_TIMEOUT).call(Rejoin { force }).await.err()?;
                Some(format!("Broker {node} has not confirmed the request ({error}). Repeat it there if that broker stays fenced"))
            });
            report
                .notes
                .extend(join_all(told).await.into_iter().flatten());
        }
        Ok(report)
    }
}

impl Member {
    fn is_contested(&self) -> bool {
        self.owned
            .as_deref()
            .is_some_and(|it| it.permit().is_contested())
    }

    /// A restore needs every broker, and a fenced one promises none, so this one's part decides.
    async fn check_no_restore(&self) -> Result<(), String> {
        let report = self.in_place.obey(Order::Report).await;
        match report.map_err(|error| error.to_string())?.part {
            Some(part) => Err(format!("the restore {} is in progress", part.id)),
            None => Ok(()),
        }
    }

    async fn report_of_leader(&self, id: PartitionId) -> Option<PartitionReport> {
        let leader = self.router.view.leader(id)?;
        if leader == self.router.own {
            return Some(
                report::status(&*self.router.local.partitions.get(id)?, &self.exporters).await,
            );
        }
        let all = admin_of(&self.router, leader, REPORT_TIMEOUT)
            .call(GetPartitions {})
            .await
            .ok()?;
        all.into_iter()
            .find_map(|(of, report)| (of == id.0).then_some(report))
    }
}

impl Primary for Member {
    fn log<'a>(&'a self, history: &'a History) -> BoxFuture<'a, Option<String>> {
        Box::pin(async { self.owned.as_ref()?.log(history).await })
    }

    fn coordinates(&self) -> bool {
        self.router.view.leads(KEEPING) && !self.is_contested()
    }

    fn activity(&self) -> Option<u64> {
        self.router
            .view
            .leader(KEEPING)
            .map(|_| self.log.stats().frames)
    }

    fn expects_standby(&self) -> bool {
        self.config.standby.enabled || self.config.standby.lease.is_some()
    }

    fn fence(&self) -> Fence {
        self.router.local.fence.get()
    }

    fn raise(&self, fence: Fence) {
        self.router.local.raise_fence(fence);
        self.file.save();
    }

    fn set_lease(&self, until: Option<Instant>) {
        self.router.local.set_lease(until);
    }

    fn idle_cut(&self) -> BoxFuture<'_, Option<CutId>> {
        Box::pin(async { idle_cut(&self.router, &self.config.cluster.layout()).await })
    }

    fn prepare(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async { self.drain(Fence::default()).await.map(drop) })
    }

    fn drain(&self, fence: Fence) -> BoxFuture<'_, Result<CutId, String>> {
        Box::pin(async move {
            self.router.local.raise_fence(fence);
            if fence < SUPERSEDED {
                self.check_no_restore().await?;
            }
            let cut = flush(&self.router, &self.config.cluster.layout(), fence).await;
            cut.map_err(|error| error.to_string())
        })
    }

    fn exported(&self) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async {
            for id in
                (1..=self.config.partitions_count()).filter(|_| !self.config.exporters.is_empty())
            {
                let report = self.report_of_leader(PartitionId(id)).await;
                let report = report.filter(|report| report.processed_position.is_some());
                let report =
                    report.ok_or_else(|| format!("partition {id} has no leader that answers"))?;
                if let Some((exported, last)) =
                    report.exported_position.zip(report.processed_position)
                    && exported.max(0) < last
                {
                    let state = report.exporter_failure.unwrap_or(report.exporter_phase);
                    return Err(format!(
                        "partition {id} is exported up to position {exported} of {last} ({state})"
                    ));
                }
            }
            Ok(())
        })
    }

    fn is_isolated(&self) -> bool {
        self.owned
            .as_deref()
            .is_some_and(|it| it.permit().is_isolated)
    }

    fn demote(&self, successor: &Timeline, handover: Option<u64>, keeps_previous: bool) {
        let handover = successor.origin.clone().zip(handover);
        let adoption = Adoption {
            handover,
            keeps_previous,
        };
        let (config, local) = (Arc::clone(&self.config), Arc::clone(&self.router.local));
        let is_demoted = self.is_demoted.clone();
        tokio::spawn(async move {
            while let Err(error) = adopt(&config, adoption.clone()) {
                error!(%error, "this broker cannot become a standby yet, and stays fenced");
                sleep(ADOPT_PAUSE).await;
            }
            // Requests that await the result of an instance would delay the stop.
            local
                .partitions
                .iter()
                .for_each(|one| local.requests.forget(one.id));
            is_demoted.send_replace(true);
        });
    }
}
