//! Spreads the long polls of a line over the brokers that lead partitions
//! (docs/internals/job-activation.md). A broker is *covered* while a poll waits there.
//!
//! **Invariants**
//! - A poll that is placed checks every uncovered broker: it waits there, or else asks its partitions.
//! - If an uncovered broker may have jobs while the line has polls, one of them is recalled and placed
//!   again: at once if jobs are announced, otherwise within [`UNCOVERED_GRACE`].

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;

use antidote::{Mutex, MutexGuard};
use skep_dispatch::{Brokers, JobsAvailable, Leader};
use skep_protocol::access::JobScope;
use skep_protocol::{Name, NodeId, Tenant};
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{Notify, broadcast, oneshot};
use tokio::time::sleep;

use crate::limits::UNCOVERED_GRACE;

/// Identifies a line: the requests that can get the same jobs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LineKey {
    pub job_type: Name,
    pub with_lease: bool,
    pub scope: JobScope,
}

impl LineKey {
    /// The lowest key of a job type.
    fn first(job_type: &str) -> LineKey {
        LineKey {
            job_type: job_type.into(),
            with_lease: false,
            scope: JobScope::default(),
        }
    }
}

impl Ord for LineKey {
    fn cmp(&self, other: &LineKey) -> Ordering {
        let [this, other] =
            [self, other].map(|key| (&key.job_type, key.with_lease, key.scope.id()));
        this.cmp(&other)
    }
}

impl PartialOrd for LineKey {
    fn partial_cmp(&self, other: &LineKey) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// The lines that an announcement concerns.
fn lines_for<'a, T>(
    lines: &'a mut BTreeMap<LineKey, T>,
    job_type: &'a str,
    tenant: &'a Tenant,
) -> impl Iterator<Item = &'a mut T> {
    lines
        .range_mut(LineKey::first(job_type)..)
        .take_while(move |(key, _)| *key.job_type == *job_type)
        .filter_map(move |(key, line)| key.scope.has_tenant(tenant).then_some(line))
}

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
    /// Whether a poll has left since the uncovered brokers were checked.
    is_unchecked: bool,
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
    /// Whether it waits at too few brokers, and has yet to find the partitions empty.
    pub is_partial: bool,
    /// Completes when the poll is needed at another broker.
    pub recalled: oneshot::Receiver<Infallible>,
}

impl Line {
    fn count(&self, node: NodeId) -> usize {
        self.counts.get(&node).copied().unwrap_or(0)
    }

    /// Recalls a poll that does not wait at `node`, preferably one that leaves no broker uncovered.
    fn recall_for(&mut self, node: Option<NodeId>) {
        let counts = &self.counts;
        let is_needed =
            |poll: &&mut Placed| poll.nodes.iter().any(|one| counts.get(one) == Some(&1));
        let others = self.polls.values_mut().filter(|poll| {
            poll.recall.is_some() && node.is_none_or(|node| !poll.nodes.contains(&node))
        });
        if let Some(poll) = others.take(counts.len() + 1).min_by_key(is_needed) {
            poll.recall = None;
        }
    }

    fn cover(&mut self, leaders: &[NodeId]) {
        if let Some(node) = leaders.iter().find(|node| self.count(**node) == 0) {
            self.recall_for(Some(*node));
        }
    }
}

impl Coverage {
    fn lines(&self) -> MutexGuard<'_, BTreeMap<LineKey, Line>> {
        self.lines.lock()
    }

    /// Places a poll at the uncovered brokers, or else at the one with the fewest polls, but at no more
    /// than `nodes_max`. These are chosen by `turn`, so that the polls of other gateways cannot starve it.
    pub fn place<'a>(
        &'a self,
        line: &'a LineKey,
        brokers: &dyn Brokers,
        nodes_max: usize,
        turn: u32,
    ) -> Placement<'a> {
        let mut lines = self.lines();
        // Read under the lock, so that the announcement of a newer leader finds this poll.
        let topology = brokers.topology();
        let leaders = topology.leader_nodes().iter().copied();
        let this = match lines.get_mut(line) {
            Some(this) => this,
            None => lines.entry(line.clone()).or_default(),
        };
        let mut nodes: Arc<[NodeId]> = match leaders.clone().min_by_key(|node| this.count(*node)) {
            Some(emptiest) if this.count(emptiest) > 0 => Arc::new([emptiest]),
            _ => leaders.filter(|node| this.count(*node) == 0).collect(),
        };
        let is_partial = !(1..=nodes_max).contains(&nodes.len());
        if nodes.len() > nodes_max {
            nodes = nodes
                .iter()
                .copied()
                .cycle()
                .skip(turn as usize % nodes.len())
                .take(nodes_max)
                .collect();
        }
        this.is_unchecked = false;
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
        Placement {
            coverage: self,
            line,
            id: this.last_id,
            nodes,
            is_partial,
            recalled,
        }
    }

    /// Recalls up to `polls` polls from other brokers, because there is a backlog at `node`.
    pub fn reinforce(&self, line: &LineKey, node: Option<NodeId>, polls: u32) {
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
                self.cover_all(&*brokers, false);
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
                    Ok(_) | Err(RecvError::Lagged(_)) => self.cover_all(&*brokers, true),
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

    fn cover_all(&self, brokers: &dyn Brokers, is_news: bool) {
        let topology = brokers.topology();
        for line in self.lines().values_mut() {
            if std::mem::take(&mut line.is_unchecked) || is_news {
                line.cover(topology.leader_nodes());
            }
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
        // One that has not finished its check hands it on.
        let mut leaves_gap = self.is_partial
            | line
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
            line.is_unchecked = true;
            self.coverage.uncovered.notify_one();
        }
    }
}
