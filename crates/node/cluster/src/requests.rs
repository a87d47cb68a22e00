//! Requests that wait for an answer from a partition.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use antidote::{Mutex, MutexGuard};
use skep_partition::Refusal;
use skep_protocol::{PartitionId, RequestId, Response, ResponseResult};
use skep_system::clock::process_nonce;
use tokio::sync::oneshot;

/// The answer to a request.
pub type Answer = Result<ResponseResult, Refusal>;

/// Number of shards, so that partitions and clients rarely wait for the same lock.
const SHARDS: usize = 16;

/// All waiting requests of this process.
pub struct Requests {
    gateway: u64,
    next: AtomicU64,
    shards: [Mutex<HashMap<u64, Waiter>>; SHARDS],
}

/// A waiting request with its partition.
struct Waiter {
    partition: Option<PartitionId>,
    assignment: Option<Assignment>,
    sender: oneshot::Sender<Answer>,
}

/// Which partition has taken a request that began without one, and when.
pub(crate) type Assignment = Arc<OnceLock<(PartitionId, Instant)>>;

/// A waiting request, which is removed when this is dropped.
pub struct Waiting<'a> {
    requests: &'a Requests,
    /// Its id.
    pub id: RequestId,
    /// Receives the answer.
    pub answer: oneshot::Receiver<Answer>,
}

impl Requests {
    /// Creates an empty table.
    pub(crate) fn new() -> Requests {
        Requests {
            gateway: process_nonce(),
            next: AtomicU64::new(1),
            shards: std::array::from_fn(|_| Mutex::default()),
        }
    }

    fn shard(&self, request: u64) -> MutexGuard<'_, HashMap<u64, Waiter>> {
        self.shards[request as usize % SHARDS].lock()
    }

    /// Starts to wait for a partition's answer.
    pub fn begin(&self, partition: PartitionId) -> Waiting<'_> {
        self.insert(Some(partition), None)
    }

    /// Starts to wait for the answer of whichever partition takes the request.
    pub(crate) fn begin_unassigned(&self) -> (Waiting<'_>, Assignment) {
        let assignment = Assignment::default();
        (self.insert(None, Some(Arc::clone(&assignment))), assignment)
    }

    /// Notes that a partition has taken such a request.
    pub(crate) fn assign(&self, request: RequestId, partition: PartitionId) {
        if let Some(waiter) = self.shard(request.request).get_mut(&request.request)
            && let Some(assignment) = waiter.assignment.take()
        {
            waiter.partition = Some(partition);
            assignment.get_or_init(|| (partition, Instant::now()));
        }
    }

    /// A number that is higher than all before.
    pub(crate) fn next_number(&self) -> u64 {
        self.next.fetch_add(1, Ordering::Relaxed)
    }

    /// An id that differs from those of this node's earlier processes too.
    pub(crate) fn unique_id(&self) -> u64 {
        self.gateway.wrapping_add(self.next_number())
    }

    fn insert(
        &self,
        partition: Option<PartitionId>,
        assignment: Option<Assignment>,
    ) -> Waiting<'_> {
        let request = self.next_number();
        let (sender, answer) = oneshot::channel();
        let waiter = Waiter {
            partition,
            assignment,
            sender,
        };
        self.shard(request).insert(request, waiter);
        Waiting {
            requests: self,
            id: RequestId {
                gateway: self.gateway,
                request,
            },
            answer,
        }
    }

    /// Answers a request, if it is still waiting.
    pub fn respond(&self, response: Response) {
        self.answer(response.request, Ok(response.result));
    }

    /// Refuses a request, if it is still waiting.
    pub fn refuse(&self, request: RequestId, refusal: Refusal) {
        self.answer(request, Err(refusal));
    }

    /// Drops all requests that wait for a partition, after it has stopped.
    pub fn forget(&self, partition: PartitionId) {
        for shard in &self.shards {
            let mut shard = shard.lock();
            shard.retain(|_, waiter| waiter.partition != Some(partition));
        }
    }

    /// Number of requests that wait for a partition.
    pub fn waiting(&self, partition: PartitionId) -> usize {
        let of_shard = |shard: &Mutex<HashMap<u64, Waiter>>| {
            let shard = shard.lock();
            let waiters = shard.values();
            waiters
                .filter(|one| one.partition == Some(partition))
                .count()
        };
        self.shards.iter().map(of_shard).sum()
    }

    fn answer(&self, request: RequestId, answer: Answer) {
        if request.gateway == self.gateway
            && let Some(waiter) = self.shard(request.request).remove(&request.request)
        {
            // The client may have gone.
            let _ = waiter.sender.send(answer);
        }
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.requests
            .shard(self.id.request)
            .remove(&self.id.request);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stopped_partition_ends_only_its_own_requests() {
        let requests = Requests::new();
        let [mut of_1, mut of_2] = [1, 2].map(|partition| requests.begin(PartitionId(partition)));
        assert_eq!(requests.waiting(PartitionId(1)), 1);
        requests.forget(PartitionId(1));
        let left = [1, 2].map(|partition| requests.waiting(PartitionId(partition)));
        assert_eq!(left, [0, 1]);
        assert_eq!(
            of_1.answer.try_recv().err(),
            Some(oneshot::error::TryRecvError::Closed)
        );
        assert_eq!(
            of_2.answer.try_recv().err(),
            Some(oneshot::error::TryRecvError::Empty)
        );
    }
}
