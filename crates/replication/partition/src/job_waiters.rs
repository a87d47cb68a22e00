//! The activations that wait on a node, and which of its partitions have no jobs of a type
//! (docs/internals/job-activation.md).
//!
//! **Invariants**
//! - A poll is parked only if every led partition is drained. A leader with new jobs removes that
//!   mark under the same lock under which it finds no waiter, so no wake-up is lost.
//! - A mark holds for one [`JobScope`]. New jobs concern only the scopes that include them.
//! - A waiter leaves the table once: it is claimed, evicted or withdrawn.
//! - Forgetting a mark is always safe: it costs one request that finds nothing.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Weak};

use antidote::{Mutex, MutexGuard};
use skep_protocol::access::{JobScope, Rights};
use skep_protocol::node_message::JobWait;
use skep_protocol::values::JobBatch;
use skep_protocol::{Name, PartitionId, RequestId, Tenant};

use crate::limits::{
    DRAINED_MARKS_MAX, JOB_WAITERS_MAX, LOCAL_WAITER_DISTANCE_MAX, OVERTAKINGS_MAX,
    WAITED_TYPE_BYTES_MAX, WAITED_TYPES_MAX,
};

/// Which jobs of a type a partition is known not to have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Drained {
    No,
    /// It may still have jobs that only an activation with a lease gets.
    Unleased,
    All,
}

impl Drained {
    /// What is known once this activation has got fewer jobs than it wanted.
    pub fn by(activation: &JobBatch) -> Drained {
        let takes_any = activation.held.is_empty();
        match (takes_any, activation.with_lease) {
            (false, _) => Drained::No,
            (true, false) => Drained::Unleased,
            (true, true) => Drained::All,
        }
    }
}

/// A job type whose waiters a leader has to serve.
#[derive(Debug, Default)]
pub(crate) struct Offer {
    pub job_type: Name,
    pub new: Vec<NewJobs>,
    /// Whether there may be jobs of any process, as after an election.
    pub has_older: bool,
    /// Whether a waiter was claimed since the last new job, so that the next may find none.
    pub has_served: bool,
}

/// The new jobs of one process in an [`Offer`].
#[derive(Debug)]
pub(crate) struct NewJobs {
    pub tenant: Tenant,
    pub process_id: Name,
    pub drained: Drained,
    pub is_announced: bool,
}

/// The result of [`JobWaiters::park`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Parking {
    /// A partition will answer or refuse the request, unless it is withdrawn.
    Parked,
    /// This partition may have jobs, so the caller sends it an ordinary command.
    Ask(PartitionId),
    /// The activation is invalid, or exceeds a limit of the table.
    Refused,
}

/// The result of [`JobWaiters::claim`].
pub(crate) enum Claim {
    Waiter(RequestId, JobBatch, JobScope),
    /// There is a waiter, but the leader cannot take it now.
    Blocked,
    Nobody,
}

/// The table, which all replicas of a node share.
#[derive(Debug, Default)]
pub struct JobWaiters(Mutex<Table>);

#[derive(Debug, Default)]
struct Table {
    lines: BTreeMap<String, Line>,
    waiters: usize,
    /// An upper bound of the number of marks.
    marks: usize,
}

/// The waiters and marks of one job type.
#[derive(Debug, Default)]
struct Line {
    /// Ordered by arrival.
    waiters: VecDeque<Waiter>,
    /// By partition and [`JobScope::id`].
    marks: BTreeMap<(PartitionId, usize), Mark>,
    /// The partition that was asked last. They take turns, so that no backlog starves another.
    asked: Option<PartitionId>,
    /// How often in a row a local waiter was served before an older one.
    overtaken: u8,
}

#[derive(Debug)]
struct Waiter {
    arrival: u64,
    is_local: bool,
    request: RequestId,
    wanted: JobBatch,
    scope: JobScope,
}

#[derive(Debug)]
struct Mark {
    /// Keeps the id of the scope from being reused.
    rights: Option<Weak<Rights>>,
    drained: Drained,
}

impl Line {
    fn may_have(&self, partition: PartitionId, wanted: &JobBatch, scope: &JobScope) -> bool {
        let mark = self.marks.get(&(partition, scope.id()));
        mark.is_none_or(|mark| mark.drained < Drained::by(wanted))
    }

    /// Lowers the marks of the scopes that include jobs that may be left.
    fn unmark(&mut self, partition: PartitionId, new: &NewJobs) {
        for (_, mark) in self
            .marks
            .range_mut((partition, 0)..=(partition, usize::MAX))
        {
            // The mark of a dropped scope is never read again.
            let scope = || JobScope(mark.rights.as_ref().and_then(Weak::upgrade));
            if new.drained < mark.drained && scope().includes(&new.tenant, &new.process_id) {
                mark.drained = new.drained;
            }
        }
    }
}

impl Table {
    /// The line of a type, which is created if the name is not too long.
    fn line(&mut self, job_type: &str) -> Option<&mut Line> {
        if job_type.len() <= WAITED_TYPE_BYTES_MAX && !self.lines.contains_key(job_type) {
            if self.lines.len() >= WAITED_TYPES_MAX {
                self.lines.retain(|_, line| !line.waiters.is_empty());
            }
            self.lines.insert(job_type.to_owned(), Line::default());
        }
        self.lines.get_mut(job_type)
    }
}

impl JobWaiters {
    fn table(&self) -> MutexGuard<'_, Table> {
        self.0.lock()
    }

    /// Parks an activation, unless a partition may have jobs for it. Waiters are served in the order
    /// of `arrival`, but those of this node's own gateway are preferred. `led` must look up the roles
    /// lazily: it is read under the lock, which orders it with the start of a new leader.
    pub fn park(
        &self,
        wait: &JobWait,
        request: RequestId,
        (arrival, is_local): (u64, bool),
        led: &mut dyn Iterator<Item = PartitionId>,
    ) -> Parking {
        let wanted = &wait.wanted;
        let is_valid =
            wanted.max_jobs_to_activate > 0 && wanted.timeout > 0 && !wanted.job_type.is_empty();
        let mut table = self.table();
        if !is_valid || table.waiters >= JOB_WAITERS_MAX {
            return Parking::Refused;
        }
        let Some(line) = table.line(&wanted.job_type) else {
            return Parking::Refused;
        };
        let stocked = led.filter(|one| !wait.only_new && line.may_have(*one, wanted, &wait.scope));
        if let Some(next) = stocked.min_by_key(|one| (Some(*one) <= line.asked, *one)) {
            line.asked = Some(next);
            return Parking::Ask(next);
        }
        let place = line.waiters.partition_point(|one| one.arrival <= arrival);
        let wanted = wanted.clone();
        line.waiters.insert(
            place,
            Waiter {
                arrival,
                is_local,
                request,
                wanted,
                scope: wait.scope.clone(),
            },
        );
        table.waiters += 1;
        Parking::Parked
    }

    /// Removes a waiter. Returns `false` if a partition has taken it, and will answer.
    pub fn withdraw(&self, job_type: &str, request: RequestId) -> bool {
        let mut table = self.table();
        let removed = table.lines.get_mut(job_type).and_then(|line| {
            let place = line.waiters.iter().position(|one| one.request == request)?;
            line.waiters.remove(place)
        });
        table.waiters -= usize::from(removed.is_some());
        removed.is_some()
    }

    /// The partitions among `led` that may have jobs for an activation.
    pub fn undrained(
        &self,
        wanted: &JobBatch,
        scope: &JobScope,
        led: &mut dyn Iterator<Item = PartitionId>,
    ) -> Vec<PartitionId> {
        let table = self.table();
        let line = table.lines.get(wanted.job_type.as_str());
        led.filter(|one| line.is_none_or(|line| line.may_have(*one, wanted, scope)))
            .collect()
    }

    /// Number of waiters.
    pub fn waiting(&self) -> usize {
        self.table().waiters
    }

    /// Notes that an activation has left no jobs. Types that nobody has waited for are not recorded.
    pub(crate) fn mark(
        &self,
        partition: PartitionId,
        job_type: &str,
        scope: &JobScope,
        drained: Drained,
    ) {
        let table = &mut *self.table();
        if table.marks >= DRAINED_MARKS_MAX {
            table.lines.values_mut().for_each(|line| line.marks.clear());
            table.marks = 0;
        }
        let Some(line) = table.lines.get_mut(job_type) else {
            return;
        };
        if let Some(mark) = line.marks.get_mut(&(partition, scope.id())) {
            mark.drained = drained.max(mark.drained);
            return;
        }
        line.marks.retain(|_, mark| {
            mark.rights
                .as_ref()
                .is_none_or(|rights| rights.strong_count() > 0)
        });
        let rights = scope.0.as_ref().map(Arc::downgrade);
        line.marks
            .insert((partition, scope.id()), Mark { rights, drained });
        table.marks += 1;
    }

    /// Takes a waiter for which the offer may have jobs: the first, or a local one, whose calls need
    /// no forwarding. If none is taken, the jobs that may be left lower the partition's marks.
    pub(crate) fn claim(&self, partition: PartitionId, offer: &Offer, can_take: bool) -> Claim {
        let mut table = self.table();
        let Some(line) = table.lines.get_mut(&*offer.job_type) else {
            return Claim::Nobody;
        };
        let is_served = |one: &Waiter| {
            let may_get = |new: &NewJobs| {
                new.drained < Drained::by(&one.wanted)
                    && one.scope.includes(&new.tenant, &new.process_id)
            };
            offer.new.iter().any(may_get)
                || offer.has_older && line.may_have(partition, &one.wanted, &one.scope)
        };
        let first = line.waiters.iter().position(is_served);
        let local = first
            .filter(|_| !offer.has_served && line.overtaken < OVERTAKINGS_MAX)
            .and_then(|first| {
                let mut near = line
                    .waiters
                    .iter()
                    .zip(0..)
                    .skip(first)
                    .take(LOCAL_WAITER_DISTANCE_MAX);
                near.find(|(one, _)| one.is_local && is_served(one))
                    .map(|(_, place)| place)
            });
        let chosen = local.or(first);
        if can_take && let Some(waiter) = chosen.and_then(|place| line.waiters.remove(place)) {
            // A turn without a job must not count as that of the oldest waiter.
            if !offer.has_served {
                line.overtaken = if chosen == first {
                    0
                } else {
                    line.overtaken + 1
                };
            }
            table.waiters -= 1;
            return Claim::Waiter(waiter.request, waiter.wanted, waiter.scope);
        }
        offer.new.iter().for_each(|new| line.unmark(partition, new));
        first.map_or(Claim::Nobody, |_| Claim::Blocked)
    }

    /// Removes all waiters of a type, which the caller has to refuse.
    pub(crate) fn evict(&self, job_type: &str) -> Vec<RequestId> {
        let mut table = self.table();
        let line = table.lines.get_mut(job_type).into_iter();
        let evicted: Vec<RequestId> = line
            .flat_map(|line| line.waiters.drain(..))
            .map(|one| one.request)
            .collect();
        table.waiters -= evicted.len();
        evicted
    }

    /// Removes the waiters of all types, and returns their requests.
    pub fn evict_all(&self) -> Vec<RequestId> {
        let mut table = self.table();
        table.waiters = 0;
        let waiters = table
            .lines
            .values_mut()
            .flat_map(|line| line.waiters.drain(..));
        waiters.map(|one| one.request).collect()
    }

    /// Forgets the marks of a partition's earlier epochs. Returns the types that have waiters.
    pub(crate) fn reset(&self, partition: PartitionId) -> Vec<String> {
        let mut awaited = Vec::new();
        for (job_type, line) in &mut self.table().lines {
            line.marks.retain(|(marked, _), _| *marked != partition);
            if !line.waiters.is_empty() {
                awaited.push(job_type.clone());
            }
        }
        awaited
    }
}
