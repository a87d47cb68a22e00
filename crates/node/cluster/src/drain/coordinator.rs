//! The steps of a stopping broker: pause, transfer leaderships, choose the final cut, wait until
//! all partitions have archived it, and wait for other brokers that do the same.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use prost::Message as _;
use skep_config::Layout;
use skep_protocol::quorum;
use skep_protocol::{CutId, Fence, NodeId};
use thiserror::Error;
use tokio::time::{Instant, sleep, timeout};
use tracing::{error, info};

use crate::drain::participant;
use crate::drain::wire::{Answer, Led, Phase, Request};
use crate::router::Router;

/// Limit of the wait for the archive: half of Kubernetes' default grace period.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(15);
/// The same if archiving fails: enough for a few attempts.
const FAILING_TIMEOUT: Duration = Duration::from_secs(5);
/// A broker that does not answer within this time counts as stopping.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// Which brokers are known to stop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// None: no partition is paused.
    Nobody,
    /// This one; others may or may not.
    Broker,
    /// All of them, for an in-place restore.
    Cluster,
}

/// Why acknowledged work may be missing from the archive.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum DrainError {
    /// Too many replicas are stopped.
    #[error("partition {0} has no quorum")]
    NoQuorum(u32),
    /// No leader has answered in time.
    #[error("partition {0} has no leader that answers")]
    NoLeader(u32),
    /// The fence is not committed yet, or was lifted.
    #[error("partition {0} is not fenced")]
    Unfenced(u32),
    /// The leader reports a failure.
    #[error("partition {0} cannot be archived: {1}")]
    Failing(u32, String),
    /// The store is too slow for the remaining log.
    #[error("partition {0} was not archived within {DRAIN_TIMEOUT:?}")]
    Timeout(u32),
}

/// Makes other stopping brokers wait for the drain that this broker is about to begin.
pub fn announce(router: &Router) {
    router.local.gate.set_phase(Phase::Draining);
}

/// Archives all acknowledged work and logs the result. Returns the cut that all partitions have
/// archived, or `None` if another broker's drain has done the work.
///
/// The broker must stop afterwards: it no longer takes part in consensus.
pub async fn drain(
    router: &Router,
    layout: &Layout,
    scope: Scope,
) -> Result<Option<CutId>, DrainError> {
    let result = Drain::new(router, layout, scope).run().await;
    match &result {
        Ok(_) => info!("all partitions have archived the final cut"),
        Err(reason) => error!(
            %reason,
            "final archiving failed: the backup store may lack acknowledged work. Keep the data directories until the cluster runs again and the archive lag is back to normal"
        ),
    }
    result
}

/// Archives the work acknowledged so far without stopping, and returns a cut after it that all
/// partitions have archived. If `fence` is on, every partition has applied it before that cut.
pub async fn flush(router: &Router, layout: &Layout, fence: Fence) -> Result<CutId, DrainError> {
    let mut drain = Drain::new(router, layout, Scope::Nobody);
    drain.request.fence = Some(fence);
    let needed = drain.archive().await?;
    // The id of a cut is its time, and the needed one may be as old as the last work.
    let archived = drain.leaders()?.iter().map(|one| one.archived_cut).min();
    Ok(archived.map_or(needed, CutId))
}

/// The latest cut, if all partitions have archived it and have done no work since.
pub async fn idle_cut(router: &Router, layout: &Layout) -> Option<CutId> {
    let mut drain = Drain::new(router, layout, Scope::Nobody);
    drain.request.fence = Some(Fence::default());
    drain.send().await;
    let leaders = drain.leaders().ok()?;
    let cut = leaders.first()?.archived_cut;
    let is_idle = |one: &Led| one.needed_cut == cut && one.archived_cut == cut;
    leaders.iter().all(is_idle).then_some(CutId(cut))
}

/// Tells the other brokers this one's fence, and adopts theirs.
pub(crate) async fn exchange_fence(router: &Router) {
    let request = Request {
        fence: Some(router.local.fence.get()),
        ..Request::default()
    };
    ask_others(router, &request).await;
}

/// The answer of each connected broker, if it comes in time.
async fn ask_others(router: &Router, request: &Request) -> Vec<(u32, Option<Answer>)> {
    let ask = |node: NodeId| async move {
        let asked = router
            .nodes
            .ask_member(node, request.to_bytes(), ANSWER_TIMEOUT);
        let answer = asked.await.ok().and_then(|one| Answer::decode(one).ok());
        if let Some(fence) = answer.as_ref().and_then(|answer| answer.fence) {
            router.local.raise_fence(fence);
        }
        (node.0, answer)
    };
    join_all(router.nodes.brokers().into_iter().map(ask)).await
}

struct Drain<'a> {
    router: &'a Router,
    layout: &'a Layout,
    scope: Scope,
    begun: Instant,
    /// Whether all partitions of this broker are paused.
    is_closed: bool,
    request: Request,
    /// The latest answer of each connected broker, if it came in time.
    answers: BTreeMap<u32, Option<Answer>>,
}

impl<'a> Drain<'a> {
    fn new(router: &'a Router, layout: &'a Layout, scope: Scope) -> Drain<'a> {
        Drain {
            router,
            layout,
            scope,
            begun: Instant::now(),
            is_closed: false,
            request: Request::default(),
            answers: BTreeMap::new(),
        }
    }

    async fn run(&mut self) -> Result<Option<CutId>, DrainError> {
        let local = &self.router.local;
        announce(self.router);
        self.poll().await;
        local.transfer_leaderships(&self.request.pause).await;
        self.is_closed = true;
        let result = match self.archive().await {
            Err(DrainError::NoQuorum(_)) if local.gate.is_archived() => Ok(None),
            result => result.map(Some),
        };
        local.gate.set_phase(Phase::Drained);
        // Other stopping brokers may need this one's votes, cuts and uploads.
        loop {
            self.poll().await;
            let mut answers = self.answers.values().flatten();
            let is_needed = answers.any(|one| one.phase() == Phase::Draining);
            if !is_needed || self.begun.elapsed() >= DRAIN_TIMEOUT {
                break;
            }
            sleep(POLL_INTERVAL).await;
        }
        local.leave();
        local.gate.set_phase(Phase::Left);
        if self.scope == Scope::Broker && !self.request.pause.is_empty() {
            // They must work again as soon as they regain their quorum.
            self.request.pause.clear();
            self.send().await;
        }
        result
    }

    async fn archive(&mut self) -> Result<CutId, DrainError> {
        let mut positions = BTreeMap::new();
        loop {
            if self.poll().await {
                // The newly paused partitions may have acknowledged work after the cut.
                self.request.cut = 0;
            }
            let obstacle = match self.leaders() {
                Ok(leaders) => {
                    if self.request.cut == 0 {
                        let needed = leaders.iter().map(|one| one.needed_cut);
                        self.request.cut = needed.max().unwrap_or(0);
                        positions.extend(leaders.iter().map(|one| (one.partition, one.position)));
                    }
                    let cut = self.request.cut;
                    let behind = leaders.into_iter().filter(|one| one.archived_cut < cut);
                    let Some(led) = behind.max_by_key(|one| one.failure.is_some()) else {
                        if !self.request.pause.is_empty() {
                            self.request.archived = positions;
                        }
                        return Ok(CutId(cut));
                    };
                    match led.failure {
                        Some(reason) => DrainError::Failing(led.partition, reason),
                        None => DrainError::Timeout(led.partition),
                    }
                }
                Err(obstacle) => obstacle,
            };
            let limit = match obstacle {
                DrainError::NoQuorum(_) => Duration::ZERO,
                DrainError::Unfenced(_)
                    if Some(self.router.local.fence.get()) > self.request.fence =>
                {
                    Duration::ZERO
                }
                DrainError::Failing(..) => FAILING_TIMEOUT,
                _ => DRAIN_TIMEOUT,
            };
            if self.begun.elapsed() >= limit {
                return Err(obstacle);
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    fn partitions(&self) -> std::ops::RangeInclusive<u32> {
        1..=self.router.local.partitions.count()
    }

    /// Whether most replicas of a partition are on connected brokers whose phase `counts`.
    fn has_quorum(&self, partition: u32, counts: fn(Option<Phase>) -> bool) -> bool {
        let replicas = self.layout.replicas(partition);
        let connected = replicas.iter().filter_map(|node| self.answers.get(node));
        let counted = connected.filter(|answer| counts(answer.as_ref().map(Answer::phase)));
        quorum::is_majority(counted.count(), replicas.len())
    }

    /// The state of every partition.
    fn leaders(&self) -> Result<Vec<Led>, DrainError> {
        let is_down = |id: &u32| !self.has_quorum(*id, |phase| phase != Some(Phase::Left));
        if let Some(id) = self.partitions().find(is_down) {
            return Err(DrainError::NoQuorum(id));
        }
        let leader = |id| {
            let all = self.answers.values().flatten().flat_map(|one| &one.led);
            // A deposed leader may not know it yet.
            let claims = all.filter(|one| one.partition == id);
            let latest = claims.max_by_key(|one| (one.position, one.needed_cut));
            let led = latest.ok_or(DrainError::NoLeader(id))?;
            let [wanted, applied] = [self.request.fence, led.fence].map(Option::unwrap_or_default);
            match !wanted.is_on() || applied == wanted {
                true => Ok(led.clone()),
                false => Err(DrainError::Unfenced(id)),
            }
        };
        self.partitions().map(leader).collect()
    }

    /// Updates the answers, and pauses the partitions that have no quorum without the stopping
    /// brokers. Returns whether it has paused any.
    async fn poll(&mut self) -> bool {
        self.send().await;
        let survives = |id: u32| match self.scope {
            Scope::Nobody => true,
            Scope::Broker => self.has_quorum(id, |phase| phase == Some(Phase::Running)),
            Scope::Cluster => false,
        };
        let ending = self.partitions().filter(|id| !survives(*id));
        let new: Vec<u32> = ending
            .filter(|id| !self.request.pause.contains(id))
            .collect();
        if new.is_empty() {
            return false;
        }
        self.request.pause.extend(new);
        self.send().await;
        true
    }

    async fn send(&mut self) {
        let router = self.router;
        let mut own = self.request.clone();
        if self.is_closed {
            own.pause = self.partitions().collect();
        }
        let own = participant::answer(&router.local, router.own, true, &own);
        let others = ask_others(router, &self.request);
        let (own, others) = tokio::join!(timeout(ANSWER_TIMEOUT, own), others);
        self.answers = others.into_iter().collect();
        self.answers.insert(router.own.0, own.ok());
    }
}
