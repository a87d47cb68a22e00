//! Transfers the leaderships that [`successor`] gives to another broker.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::join_all;
use skep_config::BrokerConfig;
use skep_protocol::{NodeId, PartitionId};
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::succession::{Candidate, Reason, SLOW_MS, successor};
use crate::drain::wire::Phase;
use crate::partition::Partition;
use crate::router::Router;
use crate::vitals::Vitals;

const TICK: Duration = Duration::from_millis(250);
/// How long a decision must hold: peers report a common fault up to two exchanges later.
const CONFIRMATION: Duration = Duration::from_millis(2_500);
/// How long a broker must be well before it gets leaderships back. Each relapse doubles it.
const STEADY: Duration = Duration::from_secs(15);
const RELAPSES_MAX: u32 = 5;
/// How long commands are held back so that those in flight can end.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(250);
const DRAIN_PAUSE: Duration = Duration::from_millis(2);
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);
/// Pause after a transfer for balance that was put off or has failed.
const BALANCE_PAUSE: Duration = Duration::from_secs(30);

/// The recent past of a broker.
struct Record {
    well_since: Instant,
    relapses: u32,
}

impl Record {
    fn is_steady(&self) -> bool {
        self.well_since.elapsed() >= STEADY * (1 << self.relapses.saturating_sub(1))
    }

    fn observe(&mut self, vitals: Option<&Vitals>) {
        let is_ill = vitals
            .is_some_and(|it| it.sync_ms >= SLOW_MS || it.disk_level > 0 || it.is_clock_wrong);
        if is_ill && self.is_steady() {
            self.relapses = (self.relapses + 1).min(RELAPSES_MAX);
        }
        if is_ill || vitals.is_none_or(|it| it.is_catching_up || it.eligible.is_empty()) {
            self.well_since = Instant::now();
        } else if self.well_since.elapsed() > STEADY * (2 << RELAPSES_MAX) {
            self.relapses = 0;
        }
    }
}

/// Never ends.
pub async fn watch(router: &Router, config: &BrokerConfig) {
    let mut records = BTreeMap::new();
    let mut due: BTreeMap<PartitionId, (Reason, Instant)> = BTreeMap::new();
    loop {
        sleep(TICK).await;
        let (mut moves, now) = (plan(router, config, &mut records), Instant::now());
        due.retain(|id, (reason, _)| moves.iter().any(|it| (it.0.id, it.2) == (*id, *reason)));
        // One transfer for balance at a time, since each changes the numbers.
        let mut may_balance = config.auto_rebalance;
        moves.retain(|(partition, _, reason)| {
            due.entry(partition.id)
                .or_insert((*reason, now + CONFIRMATION))
                .1
                <= now
                && (*reason == Reason::Impaired || std::mem::take(&mut may_balance))
        });
        join_all(
            moves
                .iter()
                .map(|(partition, to, reason)| transfer(router, partition, *to, *reason)),
        )
        .await;
        for (partition, _, reason) in moves {
            let pause = if reason == Reason::Balance {
                BALANCE_PAUSE
            } else {
                CONFIRMATION
            };
            due.insert(partition.id, (reason, Instant::now() + pause));
        }
    }
}

fn plan(
    router: &Router,
    config: &BrokerConfig,
    records: &mut BTreeMap<u32, Record>,
) -> Vec<(Arc<Partition>, NodeId, Reason)> {
    let layout = config.cluster.layout();
    if layout.placement.values().all(|voters| voters.len() == 1) {
        return Vec::new();
    }
    let (local, observed) = (&router.local, router.local.observations.lock());
    let fresh = observed
        .fresh()
        .map(|(node, heard)| (node, heard.vitals.clone()));
    let vitals = BTreeMap::from_iter(fresh.chain([(router.own, observed.own.clone())]));
    drop(observed);
    for node in &layout.brokers {
        let record = records.entry(*node).or_insert_with(|| Record {
            well_since: Instant::now(),
            relapses: 0,
        });
        record.observe(vitals.get(&NodeId(*node)));
    }
    let mut leaders = Vec::from_iter(
        layout
            .placement
            .keys()
            .map(|id| router.view.leader(PartitionId(*id))),
    );
    let mut moves = Vec::new();
    // A stop and a switchover depend on the leaders that they have found.
    let is_free = local.gate.phase() == Phase::Running && !local.fence.get().is_on();
    for partition in local
        .partitions
        .iter()
        .filter(|one| is_free && local.gate.accepts(one.id))
    {
        let Some(raft) = partition.raft.get().filter(|raft| raft.is_leader()) else {
            continue;
        };
        let (replicas, current) = (layout.replicas(partition.id.0), raft.successors());
        let candidates = replicas.iter().filter_map(|&node| {
            let vitals = vitals.get(&NodeId(node))?;
            Some(Candidate {
                node: NodeId(node),
                vitals,
                can_lead: current.contains(&node.into())
                    && vitals.eligible.contains(&partition.id.0),
                is_steady: records.get(&node).is_some_and(Record::is_steady),
                leaderships: leaders
                    .iter()
                    .filter(|it| **it == Some(NodeId(node)))
                    .count(),
            })
        });
        let (own, others): (Vec<_>, Vec<_>) = candidates.partition(|one| one.node == router.own);
        if let Some((to, reason)) = own
            .first()
            .and_then(|own| successor(own, &others, replicas))
        {
            leaders[partition.id.0 as usize - 1] = Some(to);
            moves.push((partition, to, reason));
        }
    }
    moves
}

/// Resumes a partition's commands when it is dropped.
struct Paused<'a>(&'a Partition);

impl Drop for Paused<'_> {
    fn drop(&mut self) {
        self.0.inbox.set_paused(false);
    }
}

pub(crate) async fn transfer(router: &Router, partition: &Partition, to: NodeId, reason: Reason) {
    let Some(raft) = partition.raft.get() else {
        return;
    };
    let backups = timeout(
        DRAIN_TIMEOUT,
        partition.inspect(|replica| replica.frozen.len()),
    );
    if reason != Reason::Impaired && backups.await != Ok(Some(0)) {
        return;
    }
    partition.inbox.set_paused(true);
    let _paused = Paused(partition);
    let drained = async {
        while partition.inbox.admission.waiting() < router.local.requests.waiting(partition.id) {
            sleep(DRAIN_PAUSE).await;
        }
    };
    // Balance is not worth a request that fails, such as one that awaits an instance's result.
    if timeout(DRAIN_TIMEOUT, drained).await.is_err() && reason == Reason::Balance {
        return;
    }
    let (partition, to) = (partition.id.0, to.0);
    match raft.transfer_leadership(to.into(), TRANSFER_TIMEOUT).await {
        Ok(()) => info!(partition, to, ?reason, "transferred the leadership"),
        Err(error) => {
            warn!(partition, to, ?reason, %error, "the transfer of the leadership is not confirmed")
        }
    }
}
