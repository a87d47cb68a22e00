//! Spreads the long polls of a line over the brokers that lead partitions
//! (docs/internals/job-activation.md). A broker is *covered* while a poll waits there.
//!
//! **Invariants**
//! - After a poll is placed, every leading broker is covered.
//! - If a broker becomes uncovered while the line has polls, one of them is recalled and placed
//!   again: at once if jobs are announced, otherwise within [`UNCOVERED_GRACE`].

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use skep_protocol::{NodeId, Tenant};
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{Notify, broadcast, oneshot};
use tokio::time::sleep;

use crate::brokers::{Brokers, JobsAvailable, Leader};
use crate::limits::UNCOVERED_GRACE;
use crate::long_polling::{LineKey, lines_for};

/// Where the polls of all lines wait.
#[derive(Default)]
pub struct Coverage {
    lines: Mutex<BTreeMap<LineKey, Line>>,
    /// Notified when a poll leaves a broker uncovered.
    uncovered: Notify,
}

#[derive(Default)]
struct Line {
    /// By arrival.
    polls: BTreeMap<u64, Placed>,
    last_id: u64,
    /// Number of polls at each broker.
    counts: BTreeMap<NodeId, usize>,
}

struct Placed {
    nodes: Arc<[NodeId]>,
    /// Dropped to recall the poll.
    recall: Option<oneshot::Sender<Infallible>>,
}

/// The brokers that a poll covers until this is dropped.
pub struct Placement<'a> {
    coverage: &'a Coverage,
    line: &'a LineKey,
    id: u64,
    pub nodes: Arc<[NodeId]>,
    /// Completes when the poll is needed at another broker.
    pub recalled: oneshot::Receiver<Infallible>,
}

impl Line {
    fn count(&self, node: NodeId) -> usize {
        self.counts.get(&node).copied().unwrap_or(0)
    }

    /// Recalls a poll that does not wait at `node`, preferably one that leaves no broker uncovered.
    fn recall_for(&mut self, node: NodeId) {
        let counts = &self.counts;
        let is_needed =
            |poll: &&mut Placed| poll.nodes.iter().any(|one| counts.get(one) == Some(&1));
        let others = self
            .polls
            .values_mut()
            .filter(|poll| poll.recall.is_some() && !poll.nodes.contains(&node));
        if let Some(poll) = others.min_by_key(is_needed) {
            poll.recall = None;
        }
    }

    fn cover(&mut self, leaders: &[NodeId]) {
        if let Some(node) = leaders.iter().find(|node| self.count(**node) == 0) {
            self.recall_for(*node);
        }
    }
}

impl Coverage {
    fn lines(&self) -> MutexGuard<'_, BTreeMap<LineKey, Line>> {
        // Every change leaves the map consistent.
        self.lines.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Places a poll for `jobs` jobs at all uncovered brokers, or else at the one with the fewest
    /// polls. Returns `None` if there is no leader, or not one job for each of these brokers.
    pub fn place<'a>(
        &'a self,
        line: &'a LineKey,
        brokers: &dyn Brokers,
        jobs: usize,
    ) -> Option<Placement<'a>> {
        let mut lines = self.lines();
        // Read under the lock, so that the announcement of a newer leader finds this poll.
        let topology = brokers.topology();
        let leaders = topology.leader_nodes().iter().copied();
        let known = lines.get(line);
        let count = |node: &NodeId| known.map_or(0, |line| line.count(*node));
        let emptiest = leaders.clone().min_by_key(count)?;
        let nodes: Arc<[NodeId]> = match count(&emptiest) {
            0 => leaders.filter(|node| count(node) == 0).collect(),
            _ => Arc::new([emptiest]),
        };
        if nodes.len() > jobs {
            return None;
        }
        let this = match lines.get_mut(line) {
            Some(this) => this,
            None => lines.entry(line.clone()).or_default(),
        };
        for node in nodes.iter() {
            *this.counts.entry(*node).or_default() += 1;
        }
        this.last_id += 1;
        let (recall, recalled) = oneshot::channel();
        let placed = Placed {
            nodes: Arc::clone(&nodes),
            recall: Some(recall),
        };
        this.polls.insert(this.last_id, placed);
        Some(Placement {
            coverage: self,
            line,
            id: this.last_id,
            nodes,
            recalled,
        })
    }

    /// Recalls up to `polls` polls from other brokers, because `node` has a backlog.
    pub fn reinforce(&self, line: &LineKey, node: NodeId, polls: u32) {
        if let Some(line) = self.lines().get_mut(line) {
            (0..polls).for_each(|_| line.recall_for(node));
        }
    }

    /// Recalls polls for the brokers that are uncovered. Never ends.
    pub async fn follow(
        self: Arc<Self>,
        brokers: Arc<dyn Brokers>,
        mut announcements: broadcast::Receiver<JobsAvailable>,
    ) {
        let after_grace = async {
            loop {
                self.uncovered.notified().await;
                sleep(UNCOVERED_GRACE).await;
                self.cover_all(&*brokers);
            }
        };
        let at_once = async {
            loop {
                match announcements.recv().await {
                    Ok(JobsAvailable {
                        partition,
                        job_type: Some(job_type),
                        tenant,
                    }) => {
                        if let Some(Leader::Known(node)) = brokers.topology().leader(partition) {
                            self.cover(&job_type, &tenant, node);
                        }
                    }
                    Ok(_) | Err(RecvError::Lagged(_)) => self.cover_all(&*brokers),
                    Err(RecvError::Closed) => return,
                }
            }
        };
        tokio::join!(after_grace, at_once);
    }

    fn cover(&self, job_type: &str, tenant: &Tenant, node: NodeId) {
        for line in lines_for(&mut self.lines(), job_type, tenant) {
            line.cover(&[node]);
        }
    }

    fn cover_all(&self, brokers: &dyn Brokers) {
        let topology = brokers.topology();
        for line in self.lines().values_mut() {
            line.cover(topology.leader_nodes());
        }
    }
}

impl Drop for Placement<'_> {
    fn drop(&mut self) {
        // Otherwise the removal would wake this task.
        self.recalled.close();
        let mut lines = self.coverage.lines();
        let line = lines
            .get_mut(self.line)
            .expect("a line stays as long as it has polls");
        // A recalled poll may end instead of moving.
        let mut leaves_gap = line
            .polls
            .remove(&self.id)
            .is_some_and(|poll| poll.recall.is_none());
        for node in self.nodes.iter() {
            let count = line.counts.entry(*node).or_default();
            *count -= 1;
            leaves_gap |= *count == 0;
        }
        if line.polls.is_empty() {
            lines.remove(self.line);
        } else if leaves_gap {
            self.coverage.uncovered.notify_one();
        }
    }
}
