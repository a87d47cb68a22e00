//! Admission control: every client command of a partition is refused or queued here, and the leader
//! takes one at a time (docs/internals/decisions/overload.md).
//! `decision` has the rules, and `turns` the fairness that commands share with due timers.
//!
//! **Invariant**: a command that is refused or withdrawn here is never evaluated.

mod class;
mod decision;
mod demand;
pub(crate) mod due_timers;
mod queues;
#[cfg(test)]
mod tests;
mod throttle;
pub(crate) mod turns;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use antidote::{Mutex, MutexGuard};
use skep_engine::owners::Target;
use skep_protocol::values::JobBatch;
use skep_protocol::{Command, Intent, RequestId};
use skep_system::cluster_clock::ClusterClock;
use skep_system::memory::{Budget, Pool, Reservation};
use skep_system::rate::{Bucket, Rate};

pub use self::class::{Class, expires};
use self::decision::{Load, Request, decide};
use self::demand::Demand;
use self::queues::Queues;
pub use self::throttle::{Lag, Throttle};
use self::turns::Lane;
use crate::limits::{COMMAND_OVERHEAD_BYTES, COMMIT_TIME_MAX, FINISH_OVERDRAFT, INBOX_COMMANDS};
use crate::{DryRun, Refusal};

/// What the partitions of a node share.
#[derive(Debug)]
pub struct NodeResources {
    /// The node's memory.
    pub budget: Budget,
    /// Memory for commands, from their admission until they are applied.
    pub commands: Arc<Pool>,
    /// The node's clock.
    pub clock: Arc<ClusterClock>,
    /// Waiting commands with new work.
    new_work: AtomicUsize,
    is_processing_paused: AtomicBool,
}

impl NodeResources {
    /// The resources of a node with this budget.
    pub fn new(budget: Budget) -> Arc<NodeResources> {
        Arc::new(NodeResources {
            budget,
            commands: budget.command_pool(),
            clock: Arc::default(),
            new_work: AtomicUsize::new(0),
            is_processing_paused: AtomicBool::new(false),
        })
    }

    /// Whether an operator has paused processing.
    pub fn is_processing_paused(&self) -> bool {
        self.is_processing_paused.load(Ordering::Acquire)
    }

    /// Pauses or resumes processing. A leader follows at the beginning of its next turn.
    pub fn set_processing_paused(&self, is_paused: bool) {
        self.is_processing_paused
            .store(is_paused, Ordering::Release);
    }
}

/// Limits within which client commands are accepted.
#[derive(Debug, Clone)]
pub struct FlowControl {
    /// Number of commands that may wait.
    pub waiting_max: u32,
    /// Whether new work is also refused by its queueing delay.
    pub is_adaptive: bool,
    /// Records that may be written per second, and in one burst after a pause; `None` for no limit.
    pub records_per_second: Option<u32>,
    /// The node's resources.
    pub node: Arc<NodeResources>,
}

impl Default for FlowControl {
    fn default() -> FlowControl {
        FlowControl {
            waiting_max: INBOX_COMMANDS,
            is_adaptive: true,
            records_per_second: None,
            node: NodeResources::new(Budget::default()),
        }
    }
}

/// How full the disk is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskSpace {
    /// Nothing is refused.
    #[default]
    Enough,
    /// Commands that add data are refused.
    Low,
    /// The partition's own work is also slowed to a trickle.
    Critical,
    /// The log cannot be written, so all commands are refused.
    Full,
}

/// Names a waiting command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ticket(Class, u64);

/// Counters since the start.
#[derive(Clone, Copy, Debug, Default)]
pub struct AdmissionStats {
    /// Evaluated commands with new work.
    pub new_work: u64,
    /// Commands that were refused because of the load.
    pub shed: u64,
    /// Commands whose callers left before the evaluation.
    pub expired: u64,
}

/// What a client asks for.
pub enum Work {
    /// A command, and the request to answer.
    Command(Command, Option<RequestId>),
    /// A command that is only tried.
    DryRun(DryRun),
}

/// Work that was not refused.
pub struct Admitted {
    /// The work.
    pub work: Work,
    pub(crate) submitted: Instant,
    pub(crate) memory: Reservation,
    class: Class,
}

/// The admission control of one partition.
pub struct Admission {
    /// The configured limits.
    pub limits: FlowControl,
    /// The write rate; records that no client's command caused count as well.
    records: Option<Bucket>,
    state: Mutex<State>,
}

struct State {
    queues: Queues<Admitted>,
    demand: Demand,
    disk: DiskSpace,
    is_paused: bool,
    is_closed: bool,
    is_cpu_saturated: bool,
    stats: AdmissionStats,
}

impl Admission {
    pub(crate) fn new(limits: FlowControl) -> Admission {
        let now = Instant::now();
        Admission {
            records: limits
                .records_per_second
                .map(|rate| Bucket::new(Rate::new(rate, rate), now)),
            limits,
            state: Mutex::new(State {
                queues: Queues::new(now),
                demand: Demand::new(now),
                disk: DiskSpace::Enough,
                is_paused: false,
                is_closed: false,
                is_cpu_saturated: false,
                stats: AdmissionStats::default(),
            }),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    fn write_debt(&self, now: Instant) -> Duration {
        (self.records.as_ref()).map_or(Duration::ZERO, |records| records.wait(now))
    }

    /// Reads the load for a command of this class and lane.
    fn load(&self, state: &mut State, class: Class, lane: Lane, now: Instant) -> Load {
        let at_node = self.limits.node.new_work.load(Ordering::Relaxed);
        let queues = &mut state.queues;
        let may_shed = self.limits.is_adaptive && class.is_new_work();
        let sheds_lane = may_shed && queues.sheds(class, lane, at_node, now);
        let new_work = Class::ALL.into_iter().filter(|it| it.is_new_work());
        Load {
            is_closed: state.is_closed,
            disk: state.disk,
            write_debt: self.write_debt(now),
            capacity: self.limits.waiting_max as usize,
            waiting: queues.total(),
            waiting_new_work: new_work.map(|it| queues.len(it)).sum(),
            sheds_lane,
            is_lane_waiting: sheds_lane && queues.has_lane(class, lane),
        }
    }

    /// Queues work or refuses it. Also returns whether it may be next, unknown to the leader.
    pub(crate) fn submit(&self, work: Work) -> Result<(Ticket, bool), Refusal> {
        let (command, class, is_exempt) = match &work {
            Work::Command(command, _) => (
                command,
                Class::of(command.intent),
                class::relieves(command.intent),
            ),
            // Revocations must get through under backpressure. Each node reads once at a time.
            Work::DryRun(DryRun { command, .. }) => match command.identity_query() {
                Some(_) => (command, Class::Control, true),
                None => (command, Class::Finish, false),
            },
        };
        let (node, now) = (&self.limits.node, Instant::now());
        let lane = class::lane(command);
        let mut state = self.state();
        let quietness = class.is_new_work().then(|| state.demand.add(lane, now));
        let request = Request {
            class,
            writes: matches!(work, Work::Command(..)),
            needs_space: class::needs_space(command.intent),
            is_exempt,
            quietness: quietness.flatten(),
        };
        let load = self.load(&mut state, class, lane, now);
        decide(&request, &load).inspect_err(|refusal| {
            state.stats.shed += u64::from(matches!(refusal, Refusal::WriteRate | Refusal::Busy));
        })?;
        let mut memory = node.commands.reservation(!class.is_new_work());
        memory
            .grow(command.value.encoded_len() + COMMAND_OVERHEAD_BYTES)
            .map_err(|_| Refusal::Memory)?;
        node.new_work
            .fetch_add(class.is_new_work().into(), Ordering::Relaxed);
        let admitted = Admitted {
            work,
            submitted: now,
            memory,
            class,
        };
        let ticket = state.queues.push(class, lane, admitted, now);
        Ok((
            Ticket(class, ticket),
            state.queues.has_new_lane(class, lane),
        ))
    }

    fn left(&self, admitted: &Admitted) {
        self.limits
            .node
            .new_work
            .fetch_sub(admitted.class.is_new_work().into(), Ordering::Relaxed);
    }

    /// Drops a command whose caller has left, unless the leader has taken it.
    pub fn withdraw(&self, Ticket(class, ticket): Ticket) {
        let mut state = self.state();
        if let Some(admitted) = state.queues.remove(class, ticket) {
            state.stats.expired += 1;
            self.left(&admitted);
        }
    }

    /// The oldest commands for existing instances whose process is unknown, if it is time for turns.
    pub(crate) fn unsorted(&self) -> Vec<(u64, Option<Target>)> {
        let target = |admitted: &Admitted| match &admitted.work {
            Work::Command(command, _) | Work::DryRun(DryRun { command, .. }) => Target::of(command),
        };
        let state = self.state();
        let unsorted = state.queues.unsorted(Instant::now());
        unsorted
            .map(|(ticket, admitted)| (ticket, target(admitted)))
            .collect()
    }

    /// The commands for existing instances after a ticket that have waited at least this long.
    pub(crate) fn targets_after(&self, after: u64, waited: Duration) -> Vec<(u64, Option<Target>)> {
        let target = |admitted: &Admitted| match &admitted.work {
            Work::Command(command, _) => Target::of(command),
            Work::DryRun(_) => None,
        };
        let state = self.state();
        let older = (state.queues).older(Class::Finish, after + 1, waited, Instant::now());
        older
            .map(|(ticket, admitted)| (ticket, target(admitted)))
            .collect()
    }

    /// The first ticket of a class from one on whose command has waited at least this long.
    pub(crate) fn first_waiting(&self, class: Class, from: u64, waited: Duration) -> Option<u64> {
        let state = self.state();
        let first = state
            .queues
            .older(class, from, waited, Instant::now())
            .next();
        first.map(|(ticket, _)| ticket)
    }

    /// Gives these commands their lanes, if they have any.
    pub(crate) fn sort(&self, sorted: Vec<(u64, Option<Lane>)>) {
        if !sorted.is_empty() {
            self.state().queues.sort(sorted);
        }
    }

    /// Takes the work whose turn it is.
    pub fn take(&self) -> Option<Admitted> {
        let mut state = self.state();
        if state.is_paused || state.queues.total() == 0 {
            return None;
        }
        let admitted = state.queues.pop(Instant::now())?;
        state.stats.new_work += u64::from(admitted.class.is_new_work());
        self.left(&admitted);
        Some(admitted)
    }

    /// Takes work that has waited too long, and has to be refused.
    pub(crate) fn take_late(&self) -> Option<Admitted> {
        let mut state = self.state();
        let admitted = state.queues.pop_late(Instant::now())?;
        state.stats.shed += 1;
        self.left(&admitted);
        Some(admitted)
    }

    /// Takes the selected work, whether or not it is its turn.
    pub(crate) fn take_selected(&self, is_selected: impl Fn(&Work) -> bool) -> Vec<Admitted> {
        let taken = self.state().queues.extract(|it| is_selected(&it.work));
        taken.iter().for_each(|admitted| self.left(admitted));
        taken
    }

    pub(crate) fn take_all(&self) -> Vec<Admitted> {
        let all = self.state().queues.drain();
        all.iter().for_each(|admitted| self.left(admitted));
        all
    }

    /// The time until [`Admission::take`] returns work.
    pub(crate) fn ready_in(&self) -> Option<Duration> {
        let (state, now) = (self.state(), Instant::now());
        state
            .queues
            .ready_at(now)
            .filter(|_| !state.is_paused)
            .map(|at| at - now)
    }

    /// Accounts for a client's command, with its result if it is an activation.
    pub(crate) fn evaluated(
        &self,
        intent: Intent,
        activated: Option<&JobBatch>,
        took: Duration,
        now: Instant,
    ) {
        let queues = &mut self.state().queues;
        queues.evaluated(
            Class::of(intent),
            matches!(intent, Intent::Job(_)),
            took,
            now,
        );
        if let Some(batch) = activated {
            match batch.truncated || batch.jobs.len() as i32 >= batch.max_jobs_to_activate {
                true => queues.expect_completions(&batch.job_type, batch.jobs.len() as u32, now),
                false => queues.drained(&batch.job_type, now),
            }
        }
    }

    pub(crate) fn committed(&self, took: Duration) {
        let queues = &mut self.state().queues;
        queues.commit_time = (queues.commit_time * 7 + took.min(COMMIT_TIME_MAX)) / 8;
    }

    /// Counts records towards the write rate, whatever caused them.
    pub(crate) fn wrote(&self, records: u64) {
        if let Some(bucket) = self.records.as_ref().filter(|_| records > 0) {
            bucket.charge(records, Instant::now());
        }
    }

    pub(crate) fn close(&self) {
        self.state().is_closed = true;
        self.take_all();
    }

    /// Whether an operator has paused processing.
    pub fn is_processing_paused(&self) -> bool {
        self.limits.node.is_processing_paused()
    }

    pub(crate) fn set_paused(&self, is_paused: bool) {
        self.state().is_paused = is_paused;
    }

    /// Limits the commands with new work that are evaluated a second.
    pub fn throttle(&self, rate: Option<f64>) {
        self.state().queues.pace =
            rate.map_or(Duration::ZERO, |rate| Duration::from_secs_f64(1.0 / rate));
    }

    /// Reports whether the CPUs are saturated, and how many leaders share them, a few times a second.
    pub fn observe_cpu(&self, is_saturated: bool, leaders: usize) {
        let mut state = self.state();
        state.is_cpu_saturated = is_saturated;
        (state.queues).observe_cpu(is_saturated, leaders.max(1) as u32);
    }

    /// Whether the CPUs were saturated at the last report.
    pub fn is_cpu_saturated(&self) -> bool {
        self.state().is_cpu_saturated
    }

    /// Number of waiting commands.
    pub fn waiting(&self) -> usize {
        self.state().queues.total()
    }

    /// How long the oldest of them has waited.
    pub fn delay(&self) -> Duration {
        self.state().queues.delay(Instant::now())
    }

    /// Its counters.
    pub fn stats(&self) -> AdmissionStats {
        self.state().stats
    }

    /// Whether the disk and the write rate allow an activation.
    pub fn may_activate(&self) -> bool {
        self.disk() < DiskSpace::Full && self.write_debt(Instant::now()) <= FINISH_OVERDRAFT
    }

    /// How full the disk is.
    pub fn disk(&self) -> DiskSpace {
        self.state().disk
    }

    /// Sets how full the disk is.
    pub fn set_disk(&self, disk: DiskSpace) {
        self.state().disk = disk;
    }
}
