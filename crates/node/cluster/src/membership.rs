//! Compares this broker's data with that of the other brokers, connected or refused.
//!
//! Their reports decide whether it rejoins with other data or another role, whether it can be
//! stopped, whether a quorum is lost, and whether the cluster has started empty. None of this needs
//! a leader or a quorum.

mod empty_start;
mod handover;
mod quorum;
mod recover;
mod rejoin;
mod report;
#[cfg(test)]
mod tests;
mod watch;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use bytes::Bytes;
use futures::future::{BoxFuture, join_all};
use skep_admin::conditions::{Condition, Kind};
use skep_admin::members::MemberStatus;
use skep_admin::{Reply, RequestError};
use skep_backup_service::store::OwnedStore;
use skep_config::BrokerConfig;
use skep_data_dir::{EmptyStart, RestoreMarker, Stage, Switch};
use skep_protocol::{NodeId, PartitionId};
use skep_recovery::in_place::places;
use skep_transport::{Identity, RequestError as AskError};
use tokio::sync::watch::Sender;
use tokio::time::{Instant, timeout};

use self::report::{Content, Replica, Report, Reports, Request};
use crate::peers::Reporter;
use crate::router::Router;

/// Interval of the polls while a broker lacks a vote or is refused.
const UNSETTLED_INTERVAL: Duration = Duration::from_millis(200);
/// Timeout of another broker's answer.
const ASK_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a refused broker counts as running; it is dialled every second.
const STRANGER_LIFETIME: Duration = Duration::from_secs(3);
/// Bounds the memory for the incarnations of other clusters.
const TWINS_MAX: usize = 1_000;

const DIVERGED: &str = "To give up that work, run 'skep cluster recover --force' at a broker that lacks it. To keep it, stop all brokers, and start those that lack it with empty data directories";

/// What depends on the broker's role.
pub trait Host: Send + Sync {
    /// The backup store of a primary.
    fn store(&self) -> Option<&OwnedStore> {
        None
    }

    /// Whether the broker may become an empty replica of the primary with this log.
    fn may_join(&self, _log: Option<&str>) -> bool {
        true
    }

    /// Makes keys jump, and begins a timeline, before the broker next leads.
    fn branch(&self, _has_all_work: bool) {}
}

/// Why the broker has to stop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Departure {
    /// To start again with the role and incarnation of the others.
    Rejoin,
    /// It cannot join them, for this reason.
    Misplaced(String),
}

/// A broker of this cluster's name and shape that was refused.
struct Stranger {
    incarnation: [u8; 16],
    reason: String,
    /// A broker that is stopping sends none.
    report: Option<Report>,
    seen: Instant,
}

#[derive(Default)]
struct State {
    peers: Reports,
    strangers: BTreeMap<u32, Stranger>,
    /// The incarnations in which another broker has run with this node id: they are other clusters.
    twins: BTreeSet<[u8; 16]>,
    /// The in-place restore whose outcome was unknown at the start, and still is.
    promise: Option<Switch>,
    diverged: Vec<PathBuf>,
    /// Until when a recovery waits for refused brokers to rejoin.
    recovering_until: Option<Instant>,
}

impl State {
    fn strangers(&self) -> impl Iterator<Item = (u32, &Stranger)> {
        let all = self.strangers.iter().map(|(broker, it)| (*broker, it));
        all.filter(|(_, it)| {
            it.seen.elapsed() < STRANGER_LIFETIME && !self.twins.contains(&it.incarnation)
        })
    }
}

/// This broker's knowledge of the data of all brokers.
pub struct Membership {
    config: Arc<BrokerConfig>,
    router: Arc<Router>,
    host: Box<dyn Host>,
    marker: Option<RestoreMarker>,
    started: Instant,
    state: Mutex<State>,
    departure: Sender<Option<Departure>>,
}

impl Membership {
    /// For a broker that has not joined its cluster yet, and whose data comes from this restore.
    pub fn new(
        config: &Arc<BrokerConfig>,
        router: &Arc<Router>,
        marker: Option<RestoreMarker>,
        host: Box<dyn Host>,
    ) -> Arc<Membership> {
        // An unreadable record has already failed the start.
        let switch = places(config).switch().ok().flatten();
        let state = State {
            promise: switch.filter(|it| it.stage == Stage::Promised),
            ..State::default()
        };
        let membership = Arc::new(Membership {
            config: Arc::clone(config),
            router: Arc::clone(router),
            host,
            marker,
            started: Instant::now(),
            state: Mutex::new(state),
            departure: Sender::new(None),
        });
        membership.find_diverged_data();
        membership
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    fn find_diverged_data(&self) {
        let found = places(&self.config).diverged();
        self.state().diverged = found;
    }

    /// Waits until the broker has to stop.
    pub async fn departure(&self) -> Departure {
        let mut departure = self.departure.subscribe();
        let told = departure.wait_for(Option::is_some).await;
        told.ok()
            .and_then(|it| it.clone())
            .expect("this owns the sender")
    }

    /// Whether the layout in effect has this broker.
    pub fn is_member(&self) -> bool {
        self.config
            .cluster
            .layout()
            .brokers
            .contains(&self.config.node_id)
    }

    fn is_standby(&self) -> bool {
        self.router.local.role.standby().is_some()
    }

    fn is_leaving(&self) -> bool {
        self.router.local.leaves() || self.departure.borrow().is_some()
    }

    fn has_promised(&self) -> bool {
        self.router
            .local
            .role
            .identity_gate()
            .is_some_and(|gate| (gate.has_promised)())
    }

    /// The other members in the topology.
    fn connected(&self) -> Vec<u32> {
        let topology = self.router.view.topology();
        let all = topology.brokers().iter().map(|one| one.node.0);
        all.filter(|one| *one != self.config.node_id && topology.members().contains(one))
            .collect()
    }

    fn report(&self) -> Report {
        let (local, is_standby) = (&self.router.local, self.is_standby());
        let is_leaving = self.is_leaving();
        let mut report = Report {
            is_standby,
            is_changing: is_leaving || self.has_promised() || local.fence.get().is_on(),
            has_leader: !is_standby && !self.router.view.led().is_empty(),
            is_isolated: self
                .host
                .store()
                .is_some_and(|it| it.permit().state.needs_choice()),
            connected: self
                .connected()
                .into_iter()
                .chain([self.config.node_id])
                .collect(),
            empty_start: self.empty_start(),
            marker: self.marker.clone(),
            ..Report::default()
        };
        if is_standby {
            report.content = Content::Used;
            return report;
        }
        report.is_recovering = self.state().recovering_until > Some(Instant::now());
        let is_undecided = self.state().promise.is_some();
        for partition in local.partitions.iter() {
            let raft = partition.raft.get();
            let replica = Replica {
                lacks_index: local
                    .role
                    .indexes()
                    .is_some_and(|it| !it.is_open(partition.id)),
                ..raft.map(Replica::of).unwrap_or_default()
            };
            report.has_diverged |= raft.is_some_and(|raft| raft.has_diverged());
            report.content = report.content.max(replica.content());
            if partition.failure().is_some() || is_undecided {
                report.content = Content::Used;
            } else if !is_leaving {
                report.replicas.insert(partition.id.0, replica);
            }
        }
        report
    }

    /// The report with what must be read from the disk, which health probes must not wait for.
    fn full_report(&self) -> Report {
        let writer = self.host.store().map(OwnedStore::writer_status);
        Report {
            is_writer: writer.is_some_and(|it| it.is_member),
            store_owner: self.host.store().map_or_else(
                || places(&self.config).store_owner(),
                OwnedStore::cached_owner,
            ),
            ..self.report()
        }
    }

    fn peers(&self) -> Reports {
        let (connected, mut peers) = (self.connected(), self.state().peers.clone());
        peers.retain(|broker, _| connected.contains(broker));
        peers
    }

    fn reports(&self) -> Reports {
        let mut reports = self.peers();
        reports.insert(self.config.node_id, self.report());
        reports
    }

    async fn ask(&self, broker: u32, request: &Request) -> Result<Bytes, AskError> {
        self.router
            .nodes
            .ask_member(NodeId(broker), request.encode(), ASK_TIMEOUT)
            .await
    }

    /// Updates the reports of the connected brokers.
    async fn poll(&self) {
        let all = self.connected().into_iter().map(|broker| async move {
            let answer = self.ask(broker, &Request::Report).await.ok();
            let report = answer.and_then(|bytes| serde_json::from_slice(&bytes).ok());
            match report {
                Some(report) => self.state().peers.insert(broker, report),
                None => self.state().peers.remove(&broker),
            };
        });
        join_all(all).await;
    }

    /// Executes a request of a connected broker.
    async fn answer(&self, request: Request) -> Reply<Bytes> {
        match request {
            Request::Report => {}
            Request::AcceptEmptyStart => self.advance_empty_start(EmptyStart::Accepted),
            Request::Branch => {
                // Any broker may come to begin the timeline, and then repeats this comparison.
                let has_all_work = self.has_stored_work().await;
                // The others have no log to branch from, and cannot be elected first.
                if self.report().content == Content::Used {
                    self.host.branch(has_all_work);
                }
            }
            Request::Recover { partitions, term } => {
                self.recover_record().await;
                let all = join_all(partitions.iter().map(|loss| self.accept_loss(loss, term)));
                let text = "A replica has not started yet. Repeat the command";
                timeout(ASK_TIMEOUT, all)
                    .await
                    .map_err(|_| RequestError::Unavailable(text.to_owned()))?;
            }
        }
        Ok(self.introduction())
    }

    /// Why partitions would have no quorum or no history without this broker.
    pub fn stop_obstacles(&self) -> Vec<String> {
        self.obstacles(&self.writing(self.peers()), self.config.node_id)
    }

    fn obstacles(&self, writing: &Reports, broker: u32) -> Vec<String> {
        let mut obstacles = quorum::stop_obstacles(&self.config, writing, broker);
        obstacles.extend(quorum::link_obstacles(&self.config, writing, broker));
        obstacles
    }

    /// Leaves out the brokers that vote but cannot help to commit.
    fn writing(&self, mut reports: Reports) -> Reports {
        let observed = self.router.local.observations.lock();
        let all = observed
            .fresh()
            .map(|(node, heard)| (node, &heard.vitals))
            .chain([(self.router.own, &observed.own)]);
        for (node, _) in all.filter(|(_, vitals)| vitals.is_stalled()) {
            reports.remove(&node.0);
        }
        for node in self.router.nodes.unstable() {
            reports.remove(&node.0);
        }
        reports
    }

    /// What needs an operator's attention.
    pub fn conditions(&self) -> Vec<Condition> {
        let (reports, losses) = (self.reports(), self.losses());
        let because = |cause: String| Kind::Membership.because(cause);
        let lost = |loss| because(quorum::describe(loss)).run("skep cluster recover");
        let mut conditions = Vec::from_iter(losses.iter().map(lost));
        let empty = || {
            let cause = (self.empty_start_problem()).filter(|_| !self.report().is_isolated)?;
            Some(because(cause).run("skep restore cluster"))
        };
        let held = self.hold().or_else(|| self.slow_contacts()).map(because);
        // The hold may be the empty start itself, which has a command.
        let held = held.filter(|held| empty().is_none_or(|it| it.cause != held.cause));
        conditions.extend(held.or_else(empty).filter(|_| self.is_member()));
        let mut problems = Vec::new();
        for (broker, _) in reports.iter().filter(|(_, it)| it.has_diverged) {
            problems.push(format!("Broker {broker} has acknowledged work that the other brokers have lost. It sets its data aside and rejoins once they have a quorum without it. If all of them run and have none, choose. {DIVERGED}"));
        }
        problems.extend(self.state().diverged.iter().map(|folder| format!(
            "This broker's former data was set aside in {}, because the other brokers were rolled back or restored without it. It may have acknowledged work that the cluster has lost. To return to it, restore a backup; or stop all brokers, make that folder this broker's data directory, start the others with empty ones, and run 'skep cluster recover'. Otherwise move or delete the folder to clear this report",
            folder.display()
        )));
        conditions.extend(Kind::Membership.each(problems));
        conditions
    }

    /// The brokers with their votes.
    pub async fn members(&self) -> Vec<MemberStatus> {
        self.poll().await;
        let (reports, view) = (self.reports(), &self.router.view);
        let select = |holds: &dyn Fn(u32) -> bool| {
            (1..=self.config.partitions_count())
                .filter(|id| holds(*id))
                .collect()
        };
        let writing = self.writing(self.reports());
        let layout = self.config.cluster.layout();
        let all = layout.brokers.iter().map(|&broker| MemberStatus {
            broker_id: broker,
            connected: reports.contains_key(&broker),
            replicas: select(&|id| layout.keeps(broker, id)),
            votes: select(&|id| reports.get(&broker).is_some_and(|it| it.votes_in(id))),
            leads: select(&|id| view.leader(PartitionId(id)) == Some(NodeId(broker))),
            safe_to_stop: self.obstacles(&writing, broker).is_empty(),
        });
        all.collect()
    }
}

impl Reporter for Membership {
    fn introduction(&self) -> Bytes {
        report::encode(&self.full_report())
    }

    fn forget(&self, broker: NodeId) {
        self.state().peers.remove(&broker.0);
    }

    fn meet(&self, peer: &Identity, reason: &str, introduction: &[u8]) {
        if peer.node.0 == self.config.node_id {
            let twins = &mut self.state().twins;
            if twins.len() < TWINS_MAX {
                twins.insert(peer.incarnation);
            }
            return;
        }
        let stranger = Stranger {
            incarnation: peer.incarnation,
            reason: reason.to_owned(),
            report: serde_json::from_slice(introduction).ok(),
            seen: Instant::now(),
        };
        if self
            .state()
            .strangers
            .insert(peer.node.0, stranger)
            .is_none()
        {
            self.router.view.changed.notify_waiters();
        }
    }

    fn serve(self: Arc<Self>, request: &[u8]) -> Option<BoxFuture<'static, Result<Bytes, String>>> {
        let request = Request::decode(request)?;
        Some(Box::pin(async move {
            self.answer(request).await.map_err(|error| error.message())
        }))
    }
}
