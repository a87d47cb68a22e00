//! The parts of a standby broker, its main loop and its health.

use std::sync::Arc;
use std::time::Duration;

use skep_backup::RestoreError;
use skep_backup::history::Timeline;
use skep_blob::BlobRef;
use skep_cluster::layout;
use skep_cluster::membership::{Host, Membership};
use skep_cluster::router::Router;
use skep_cluster::standby_reads::Reads;
use skep_config::BrokerConfig;
use skep_management::Health;
use skep_protocol::quorum;
use skep_recovery::identity::Keeper;
use skep_recovery::standby::StandbyData;
use skep_recovery::standby::follow::{Data as _, Follower};
use skep_recovery::standby::sites::Site;
use tokio::time::timeout;
use tracing::{error, info};

use super::checks::check_owner;

/// How often the peers' roles and the primary's access checks are examined without other news.
const LOOK_INTERVAL: Duration = Duration::from_millis(200);

const BESIDE_PRIMARY: &str = "This broker is a standby, but another broker of its cluster runs as a primary. If this one belongs to the primary and has lost its disk, it rejoins by itself";

/// The parts of a standby broker.
pub struct Standby {
    pub(super) config: Arc<BrokerConfig>,
    pub(super) router: Arc<Router>,
    /// Read-only.
    pub(super) store: BlobRef,
    pub(super) data: Arc<StandbyData>,
    pub(super) follower: Follower,
    pub(super) site: Arc<Site>,
    pub(super) reads: Arc<Reads>,
    pub(super) membership: Arc<Membership>,
    pub(super) started_at_ms: u64,
}

/// Keeps a standby from giving up the data with which it is about to be promoted.
pub(super) struct StandbyHost {
    pub data: Arc<StandbyData>,
    pub follower: Follower,
}

impl Host for StandbyHost {
    fn may_join(&self, log: Option<&str>) -> bool {
        let Some(recorded) = self.follower.recorded() else {
            return self.data.cursor().is_none();
        };
        let history = &recorded.history;
        match history.current().and_then(|it| history.first_of(&it.log)) {
            Some(first) => Some(&*first.log) == log && !self.follower.takes_part(first),
            None => self.data.cursor().is_none(),
        }
    }
}

impl Standby {
    /// Follows the archive until the broker has to restart as a primary.
    pub async fn run(&self) -> Result<(), RestoreError> {
        let keeper = Arc::new(Keeper::open(
            &self.config,
            Box::new(Arc::clone(&self.data)),
            None,
        )?);
        let following = async {
            let identity = self.data.follow_identity(&self.follower);
            let membership = Arc::clone(&self.membership).run();
            tokio::join!(
                self.follower.run(),
                identity,
                keeper.run(),
                membership,
                layout::announce(&self.router)
            );
            std::future::pending().await
        };
        let timeline = tokio::select! {
                    () = self.site.run() => return Ok(()),
                    never = following => never,
                    _ = self.membership.departure() => return Ok(()),
        _ = layout::next(&self.config, &self.router) => return Ok(()),
                    timeline = self.watch() => timeline,
                };
        info!(
            timeline = timeline.number,
            "this site is active without this broker, which joins it as an empty replica"
        );
        self.data.join_empty(&timeline).await
    }

    /// Publishes what the follower has loaded, until this broker has missed a promotion.
    async fn watch(&self) -> Timeline {
        let (mut news, mut logged) = (self.follower.subscribe(), None);
        loop {
            layout::publish_growth(&self.config, &self.router);
            self.reads.publish(&self.router.view);
            let problem = self.reads.exposure().or_else(|| self.beside_primary());
            if let Some(problem) = problem.as_ref().filter(|_| problem != logged) {
                error!("{problem}");
            }
            logged = problem;
            if let Some(timeline) = self.missed_timeline() {
                return timeline;
            }
            let _ = timeout(LOOK_INTERVAL, news.changed()).await;
        }
    }

    /// The timeline that a peer runs as the active site, unless this broker will seal for it. One
    /// without an incarnation never counts: any broker that starts empty would match it.
    fn missed_timeline(&self) -> Option<Timeline> {
        let recorded = self.follower.recorded()?;
        let timeline = recorded
            .history
            .first_of(&recorded.history.current()?.log)?;
        let incarnation = u128::from_str_radix(timeline.incarnation.as_ref()?, 16).ok()?;
        let is_running =
            incarnation != 0 && self.router.nodes.has_refused(incarnation.to_be_bytes());
        (is_running && !self.follower.takes_part(timeline)).then(|| timeline.clone())
    }

    /// What to do about a peer that may run a timeline without an incarnation.
    fn beside_primary(&self) -> Option<String> {
        let history = &self.follower.recorded()?.history;
        let is_original = history.first_of(&history.current()?.log)?.origin.is_none();
        (is_original && self.router.nodes.has_refused([0; 16])).then(|| BESIDE_PRIMARY.to_owned())
    }

    /// Each broker follows on its own, so nothing else fails before a promotion does.
    fn missing_quorum(&self) -> Option<String> {
        let topology = self.router.view.topology();
        let is_absent = |id: &u32| {
            *id != self.config.node_id && topology.brokers().iter().all(|it| it.node.0 != *id)
        };
        (1..=self.config.partitions_count()).find_map(|partition| {
            let replicas = self.config.cluster.replicas(partition);
            let absent = Vec::from_iter(replicas.iter().copied().filter(is_absent));
            (!quorum::is_majority(replicas.len() - absent.len(), replicas.len())).then(|| format!("This site cannot be promoted: partition {partition} has no quorum without the brokers {absent:?}. Start them, or check the network. If they were removed, correct zeebe.broker.cluster.clusterSize and replicationFactor, and start the site with new data directories"))
        })
    }

    /// What retention has found in each index.
    pub fn usage(&self) -> Vec<skep_index::Usage> {
        self.data
            .partitions()
            .iter()
            .filter_map(|id| Some(self.data.index(*id)?.usage()))
            .collect()
    }

    /// Makes the state durable, after [`Standby::run`] has ended. Blocks.
    pub fn close(&self) {
        self.site.stop();
        self.data.close();
    }

    /// It has started at once, so that no startup probe interrupts a long first load.
    pub fn health(&self) -> Health {
        Health {
            started: true,
            is_past_elections: false,
            ready: self.data.cursor().is_some()
                && self.data.knows_identity()
                && !self.membership.is_beside_primary()
                && self.reads.exposure().is_none(),
            alive: true,
        }
    }

    /// What an operator should know.
    pub fn problems(&self) -> Vec<String> {
        let status = self.follower.status();
        let mut problems = Vec::from_iter(status.problem);
        let mismatch = status.verifications.mismatch;
        problems
            .extend(mismatch.map(|(id, how)| format!("The state differs from backup {id}: {how}")));
        // The store may have been empty or unreachable at the start.
        if let Some(owner) = self.follower.recorded().and_then(|it| it.owner.clone())
            && let Err(error) = check_owner(&owner, &*self.store, &self.config)
        {
            problems.push(error.to_string());
        }
        problems.extend(self.data.identity_problem());
        problems.extend(self.reads.exposure());
        problems.extend(self.beside_primary());
        let recorded = self.follower.recorded();
        problems.extend(
            recorded
                .as_ref()
                .and_then(|it| skep_recovery::standby::follow::open_fork(&it.history)),
        );
        problems.extend(recorded.and_then(|it| self.site.lease_problem(&it.history)));
        problems.extend(self.router.view.problems());
        problems.extend(self.missing_quorum());
        problems
    }
}
