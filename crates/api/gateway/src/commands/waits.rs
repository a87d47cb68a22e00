//! The activations of one poll or job stream that wait at brokers.
//!
//! **Invariant**: every answer is awaited, even after its owner has left, so that its jobs are
//! either taken or returned.

use std::convert::Infallible;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;

use futures::FutureExt;
use futures::future::{BoxFuture, join_all};
use skep_protocol::node_message::JobWait;
use skep_protocol::{NodeId, PartitionId};
use tokio::sync::oneshot;
use tracing::debug;

use super::{Activated, Gateway};
use crate::access::Caller;

/// The jobs of a wait, and the partitions that may have more; `None` if the wait has failed.
pub type Waited = Option<(Activated, Vec<PartitionId>)>;

/// Activations that wait at brokers. Dropping this withdraws them.
#[derive(Default)]
pub struct Waits(Vec<Wait>);

struct Wait {
    node: NodeId,
    jobs: usize,
    answer: BoxFuture<'static, Waited>,
    withdrawal: Option<oneshot::Sender<Infallible>>,
}

impl Waits {
    /// Adds a wait, which [`Waits::next`] sends.
    pub fn add(
        &mut self,
        gateway: &Arc<Gateway>,
        caller: &Caller,
        node: NodeId,
        mut wait: JobWait,
    ) {
        wait.wanted.fills_secrets = true;
        let jobs = wait.wanted.max_jobs_to_activate as usize;
        let (withdrawal, withdrawn) = oneshot::channel();
        let (gateway, caller) = (Arc::clone(gateway), caller.clone());
        let answer = async move {
            let found = gateway
                .brokers
                .job_waits()?
                .await_jobs(node, wait, withdrawn)
                .await;
            let found = found
                .inspect_err(|error| debug!(%node, %error, "a wait for jobs has failed"))
                .ok()?;
            Some((
                Activated::new(gateway, &caller, found.batch).await,
                found.more,
            ))
        };
        self.0.push(Wait {
            node,
            jobs,
            answer: Box::pin(answer),
            withdrawal: Some(withdrawal),
        });
    }

    /// Number of jobs that may still arrive.
    pub fn reserved(&self) -> usize {
        self.0.iter().map(|wait| wait.jobs).sum()
    }

    /// Number of waits at a broker.
    pub fn count_at(&self, node: NodeId) -> usize {
        self.0.iter().filter(|wait| wait.node == node).count()
    }

    /// Whether they are all at these brokers, and leave one of so many jobs for each other one.
    pub fn fit(&self, nodes: &[NodeId], jobs: usize) -> bool {
        self.0.iter().all(|wait| nodes.contains(&wait.node))
            && self.reserved() + nodes.len() <= jobs + self.0.len()
    }

    /// Withdraws the waits at the brokers that are not `kept`. They are still answered.
    pub fn withdraw_except(&mut self, kept: &[NodeId]) {
        for wait in self.0.iter_mut().filter(|wait| !kept.contains(&wait.node)) {
            wait.withdrawal = None;
        }
    }

    /// The next answer; never completes if nothing waits. It is safe to cancel.
    pub async fn next(&mut self) -> Waited {
        // There are few, and `FuturesUnordered` would wake its task once more after polling all.
        poll_fn(|context| {
            for place in 0..self.0.len() {
                if let Poll::Ready(waited) = self.0[place].answer.poll_unpin(context) {
                    self.0.remove(place);
                    return Poll::Ready(waited);
                }
            }
            Poll::Pending
        })
        .await
    }
}

impl Drop for Waits {
    fn drop(&mut self) {
        // Without a runtime the process is ending, and the jobs become available after their
        // timeout.
        if !self.0.is_empty()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            runtime.spawn(join_all(self.0.drain(..).map(|wait| wait.answer.map(drop))));
        }
    }
}
