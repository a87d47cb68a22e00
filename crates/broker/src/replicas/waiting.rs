//! Replicas without any data on this broker: they start when the other brokers have said what they
//! know about their partitions ([`skep_cluster::roll_call`]). So do all replicas of a broker that
//! is held back ([`skep_cluster::membership::Membership::hold`]).

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::join_all;
use skep_cluster::peers::Peers;
use skep_cluster::roll_call::{Heard, Missing, Verdict};
use skep_data_dir::ownership::Ownership;
use skep_log::GroupId;
use skep_partition::thread::ReplicaThread;
use skep_partition::{Event, Receiver};
use skep_protocol::PartitionId;
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::{error, info};

use crate::replicas::{Shared, start};

/// Interval between two rounds of questions.
const ASK_EVERY: Duration = Duration::from_millis(200);
/// After this time the answers of most brokers are enough; until then all are awaited.
const ALL_TIMEOUT: Duration = Duration::from_secs(5);

/// Partitions that wait for the answers of the other brokers.
pub struct WaitingReplicas {
    with: With,
    waiting: Vec<(PartitionId, Receiver)>,
}

/// What the partitions need to start.
struct With {
    shared: Shared,
    ownership: Arc<Ownership>,
}

impl WaitingReplicas {
    /// The partitions wait until [`WaitingReplicas::start`].
    pub fn new(
        shared: &Shared,
        ownership: Arc<Ownership>,
        waiting: Vec<(PartitionId, Receiver)>,
    ) -> WaitingReplicas {
        let with = With {
            shared: shared.clone(),
            ownership,
        };
        WaitingReplicas { with, waiting }
    }

    /// Starts the partitions as soon as they may start. Ends with the broker, after their replicas.
    pub async fn start(self, mut stopped: watch::Receiver<bool>) {
        let WaitingReplicas { with, waiting } = self;
        let router = Arc::clone(&with.shared.router);
        let mut replicas = Vec::new();
        tokio::select! {
            () = with.start_all(waiting, &mut replicas) => {}
            // An error means that the broker is gone.
            _ = stopped.wait_for(|stopped| *stopped) => {}
        }
        let _ = stopped.wait_for(|stopped| *stopped).await;
        if replicas.is_empty() {
            return;
        }
        router.local.hand_over().await;
        let threads: Vec<ReplicaThread> = replicas
            .into_iter()
            .map(|(id, thread)| {
                if let Some(partition) = router.local.partitions.get(id) {
                    partition.inbox.push(Event::Stop);
                }
                thread
            })
            .collect();
        let joined = tokio::task::spawn_blocking(|| {
            threads.into_iter().for_each(ReplicaThread::join);
        });
        if let Err(error) = joined.await {
            error!(%error, "replicas did not stop cleanly");
        }
    }
}

impl With {
    async fn start_all(
        &self,
        mut waiting: Vec<(PartitionId, Receiver)>,
        replicas: &mut Vec<(PartitionId, ReplicaThread)>,
    ) {
        let shared = &self.shared;
        let (mut heard, mut grown) = (Heard::new(), Instant::now());
        while !waiting.is_empty() {
            shared.membership.released().await;
            let count = heard.len();
            heard = ask_all(&shared.router.nodes).await;
            if heard.len() > count {
                grown = Instant::now();
            }
            for (id, receiver) in std::mem::take(&mut waiting) {
                let accepted = shared.data.begins_empty(id.0).exists();
                let verdict = match accepted || !needs_roll_call(shared, id) {
                    true => Verdict::Begin,
                    false => self
                        .missing(id)
                        .judge(&heard, grown.elapsed() >= ALL_TIMEOUT),
                };
                match verdict {
                    Verdict::Begin => {
                        replicas.extend(self.start(id, receiver).await.map(|one| (id, one)));
                    }
                    Verdict::Gone(known) => self.give_up(id, &known),
                    Verdict::Wait(reason) => {
                        if shared.router.view.set_problem(id, Some(reason.clone())) {
                            info!(
                                partition = id.0,
                                reason, "the partition is waiting to start"
                            );
                        }
                        waiting.push((id, receiver));
                    }
                }
            }
            if !waiting.is_empty() {
                tokio::time::sleep(ASK_EVERY).await;
            }
        }
    }

    fn missing(&self, id: PartitionId) -> Missing {
        let cluster = &self.shared.config.cluster;
        Missing {
            partition: id.0,
            replicas: cluster.replicas(id.0),
            own: self.shared.config.node_id,
            cluster_size: cluster.size(),
            led: self.ownership.led().contains(&id.0),
        }
    }

    async fn start(&self, id: PartitionId, receiver: Receiver) -> Option<ReplicaThread> {
        let shared = &self.shared;
        shared.router.view.set_problem(id, None);
        self.ownership.write();
        let partition = shared.router.local.partitions.get(id)?;
        partition.is_waiting.store(false, Ordering::Release);
        start(shared, &self.ownership, partition, receiver).await
    }

    /// All commands are refused, because the receiver is dropped.
    fn give_up(&self, id: PartitionId, known: &str) {
        let reason = format!(
            "{known}, and this broker, which has the only replica, has no data of it. Put the data directory back as it was (is the right volume mounted?), or restore a backup on all brokers. To accept the loss, create the file {} and start the broker again: the partition starts empty",
            self.shared.data.begins_empty(id.0).display()
        );
        error!(
            partition = id.0,
            reason, "the partition cannot start; the others continue"
        );
        let local = &self.shared.router.local;
        local.partitions.set_failed(id, reason);
        local.requests.forget(id);
    }
}

/// Asks all connected brokers.
async fn ask_all(nodes: &Peers) -> Heard {
    let brokers = nodes.brokers().into_iter();
    let asked = brokers.map(|node| async move { Some((node.0, nodes.call_roll(node).await?)) });
    join_all(asked).await.into_iter().flatten().collect()
}

/// Whether this broker has peers, and neither a store nor a log of a partition.
pub fn needs_roll_call(shared: &Shared, id: PartitionId) -> bool {
    let log = shared.log.group(GroupId(id.0));
    let is_unused = log.next_index().is_ok_and(|next| next == 0);
    shared.config.cluster.internal.is_some()
        && !shared.data.has_store(id.0)
        && is_unused
        && log.meta().is_ok_and(|meta| meta.is_none())
}
