//! What every broker does for one that drains: pause partitions, make cuts and archive them.

use std::time::Duration;

use futures::future::join_all;
use skep_partition::Event;
use skep_protocol::{CUT_KEY, Cut, CutId, NodeId};
use skep_state::Read as _;
use tokio::time::{Instant, sleep};

use crate::drain::wire::{Answer, Led, Request};
use crate::local_partitions::LocalPartitions;
use crate::partition::Partition;

/// How long commands in flight may take to finish. Those that await an instance's result may never.
const IN_FLIGHT_TIMEOUT: Duration = Duration::from_millis(500);
const IN_FLIGHT_INTERVAL: Duration = Duration::from_millis(5);

/// Executes the request of a broker, which is this one if `is_own`.
pub async fn answer(
    local: &LocalPartitions,
    from: NodeId,
    is_own: bool,
    request: &Request,
) -> Answer {
    match request.fence {
        Some(fence) => local.raise_fence(fence),
        None => pause(local, from, is_own, request).await,
    }
    let led = local.partitions.iter().filter(|one| one.leads());
    let led =
        join_all(led.map(|one| async move { archive(local, &one, CutId(request.cut)).await }))
            .await;
    Answer {
        phase: local.gate.phase().into(),
        fence: Some(local.fence.get()),
        led: led.into_iter().flatten().collect(),
    }
}

async fn pause(local: &LocalPartitions, from: NodeId, is_own: bool, request: &Request) {
    let unsealed = local.gate.apply(from, is_own, request);
    let deadline = Instant::now() + IN_FLIGHT_TIMEOUT;
    while unsealed.iter().any(|id| local.requests.waiting(*id) > 0) && Instant::now() < deadline {
        sleep(IN_FLIGHT_INTERVAL).await;
    }
    local.gate.seal(from);
}

/// Starts to archive a cut, and reports the current state; `None` if the replica has failed.
async fn archive(local: &LocalPartitions, partition: &Partition, cut: CutId) -> Option<Led> {
    let (id, journals) = (partition.id, &local.journals);
    if journals.archived_cut(id) < cut {
        partition.inbox.push(Event::cut_request(id, cut));
        journals.flush(id);
    }
    let applied = partition.inspect(|replica| {
        let latest = match replica.state.get(&CUT_KEY).ok()? {
            Some(bytes) => Cut::decode(&bytes).ok()?.id,
            None => CutId::NONE,
        };
        Some((replica.bookkeeping.position, latest, replica.fence))
    });
    let (position, latest, fence) = applied.await??;
    let progress = journals.progress(id);
    let archived = journals.archived_cut(id);
    Some(Led {
        partition: id.0,
        position,
        fence: Some(fence),
        needed_cut: match &progress {
            // The lag ignores batches without records, which the cut after a fence has to cover.
            Some(progress) if !fence.is_on() && progress.lag_ms == 0 && archived != CutId::NONE => {
                archived.0
            }
            _ => latest.0.saturating_add(1),
        },
        archived_cut: archived.0,
        failure: match progress {
            Some(progress) => progress.failure,
            None => Some("continuous backup is not running on its leader".to_owned()),
        },
    })
}
