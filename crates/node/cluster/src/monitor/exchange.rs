//! Asks all brokers for their vitals, and compares the clocks.

use std::time::{Duration, Instant};

use futures::future::join_all;
use skep_protocol::NodeId;
use skep_system::cluster_clock::TOLERANCE_MS;
use skep_transport::RequestError;
use tokio::time::timeout;

use super::clocks::{Reading, judge};
use crate::router::Router;
use crate::vitals::{self, Heard, Vitals};

const INTERVAL: Duration = Duration::from_secs(1);
/// A slower answer would blur the clock's reading by more than half of the tolerance.
const ASK_TIMEOUT: Duration = Duration::from_millis(TOLERANCE_MS as u64);
const ROUND_TRIPS_KEPT: usize = 3;
/// How long a broker whose partitions need no other waits for a comparison.
const ALONE_MAX: Duration = Duration::from_secs(3);

/// Never ends. Only a broker's clock matters.
pub async fn run(router: &Router, is_broker: bool) {
    let (started, mut confirmed) = (Instant::now(), None);
    let clock = &router.local.node.clock;
    loop {
        let brokers = router.nodes.brokers();
        let answers = join_all(brokers.iter().map(|node| ask(router, *node))).await;
        let others = Vec::from_iter(answers.iter().flatten().copied());
        if is_broker && !others.is_empty() {
            compare(router, &others, &mut confirmed);
        } else if router.view.topology().cluster_size() == 1 {
            // The cluster may have shrunk, and no later comparison would correct the last one.
            clock.forget_peers();
            confirmed = None;
            let mut observed = router.local.observations.lock();
            observed.is_time_disputed = false;
            (observed.own.is_clock_confirmed, observed.own.is_clock_wrong) = (false, false);
        }
        // A node that is stopping refuses the request.
        let is_refused = answers
            .iter()
            .any(|it| matches!(it, Err(Some(RequestError::Refused { .. }))));
        if is_refused
            || clock.is_pending() && started.elapsed() >= ALONE_MAX && is_sole_voter(router)
        {
            clock.set_pending(false);
        }
        let _ = timeout(
            INTERVAL,
            router.view.until(|| router.nodes.brokers() != brokers),
        )
        .await;
    }
}

/// Whether a partition here needs no other broker.
fn is_sole_voter(router: &Router) -> bool {
    let mut replicas = router.local.partitions.iter();
    router.view.topology().replication_factor() == 1
        || replicas.any(|one| {
            one.raft
                .get()
                .is_some_and(|raft| raft.members().voters.len() == 1)
        })
}

/// The error is `None` for an answer that cannot be read.
async fn ask(router: &Router, node: NodeId) -> Result<Reading, Option<RequestError>> {
    let (observations, clock) = (&router.local.observations, &router.local.node.clock);
    let earlier = observations
        .lock()
        .peers
        .get(&node)
        .map(|it| it.round_trips.clone());
    let mut round_trips = earlier.unwrap_or_default();
    let request = vitals::request(round_trips.front().copied().unwrap_or_default());
    let sent = Instant::now();
    let answer = router.nodes.ask_member(node, request, ASK_TIMEOUT).await?;
    let at = Instant::now();
    let vitals: Vitals = serde_json::from_slice(&answer).map_err(|_| None)?;
    // This process may have been suspended, which the timeout does not notice.
    if at - sent > ASK_TIMEOUT {
        return Err(None);
    }
    round_trips.push_front(at - sent);
    round_trips.truncate(ROUND_TRIPS_KEPT);
    let time_ms = clock.origin_of(vitals.time_ms, sent + (at - sent) / 2);
    let reading = Reading {
        time_ms,
        is_confirmed: vitals.is_clock_confirmed,
    };
    observations.lock().peers.insert(
        node,
        Heard {
            vitals,
            at,
            round_trips,
        },
    );
    Ok(reading)
}

/// `confirmed` is this clock's origin when a majority last agreed with it.
fn compare(router: &Router, others: &[Reading], confirmed: &mut Option<i64>) {
    let clock = &router.local.node.clock;
    let time_ms = clock.system_origin_ms();
    confirmed.take_if(|before| (time_ms - *before).abs() > TOLERANCE_MS);
    let own = Reading {
        time_ms,
        is_confirmed: confirmed.is_some(),
    };
    let verdict = judge(own, others, router.view.topology().cluster_size() as usize);
    clock.agree(verdict.time_ms, verdict.is_disputed);
    if verdict.has_majority {
        *confirmed = (!clock.is_wrong()).then_some(time_ms);
    }
    let mut observed = router.local.observations.lock();
    observed.is_time_disputed = verdict.is_disputed;
    let own = &mut observed.own;
    (own.is_clock_confirmed, own.is_clock_wrong) = (confirmed.is_some(), clock.is_wrong());
}
