//! Commands that a partition creates itself: due ones such as timers, and follow-up commands that
//! did not fit into an earlier batch.
//!
//! **Invariants**
//! - Own work and external commands take turns by processing time, so that neither delays the other
//!   for long.
//! - The follow-up commands of one evaluation, and those that follow from them, form a *chain* and
//!   are evaluated in order. Chains take turns, and once they have to wait, by the evaluation time
//!   of their tenants and processes.
//! - The chains are in the partition's state, by position; this module only has their order. The
//!   order may differ from leader to leader, the result of an evaluation does not.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use skep_engine::due_timers::DueTimer;
use skep_engine::owners::process_of_continuation;
use skep_protocol::{Command, Key, Position, ProcessInstanceIntent, Record, RecordValue};
use skep_state::{Read, StateError};

use crate::admission::due_timers::DueTimers;
use crate::admission::turns::{Lane, Turns};
use crate::limits::{ASKED_AHEAD_MAX, LONG_EVALUATION, OWN_AHEAD_MAX, TURNS_AFTER};

/// The next piece of the partition's own work.
#[derive(Debug, PartialEq)]
pub(crate) enum Own {
    /// A due command.
    Due(Command),
    /// A due timer.
    Timer(DueTimer),
    /// The follow-up command at that position.
    Continuation(Position),
}

/// Instances whose steps a chain counts. A broadcast can reach millions, each for a few steps.
const COUNTED_INSTANCES_MAX: usize = 4_096;

#[derive(Debug, Default)]
struct Chain {
    positions: VecDeque<Position>,
    /// Activated elements by process instance.
    steps: BTreeMap<i64, u64>,
    /// The highest of these numbers, and its instance.
    busiest: (u64, i64),
    /// The steps of all instances.
    total: u64,
    /// The lane of the first process that it has continued.
    lane: Option<Lane>,
}

/// The lane of the root process that a stored follow-up command continues, if it names one.
pub(crate) fn chain_lane(state: &dyn Read, position: Position) -> Result<Option<Lane>, StateError> {
    let process = process_of_continuation(state, position)?;
    Ok(process.map(|(tenant, definition)| Lane::of(&tenant, definition.0)))
}

/// The kinds of own work, which alternate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Due,
    Timer,
    Chain,
}

/// Queues of the partition's own work; see the module documentation.
#[derive(Debug, Default)]
pub(crate) struct OwnWork {
    due: VecDeque<Command>,
    pub timers: DueTimers,
    /// By the order of their arrival.
    chains: BTreeMap<u64, Chain>,
    /// Those that wait for the end of a pause of processing.
    held: Vec<Chain>,
    arrivals: u64,
    turns: Turns<u64>,
    /// The evaluation time of chains since none was left.
    busy_for: Duration,
    /// The kind of the running evaluation.
    running: Option<Kind>,
    /// For each kind, the time that the others get first after its long evaluation.
    debts: [Duration; 3],
    /// The chain of the running evaluation: the evaluation's follow-up commands are appended to it.
    current: Chain,
    /// Nothing is evaluated before this time.
    pub paused_until: i64,
    /// Whether a due command comes before the next chain.
    is_due_next: bool,
    /// Whether the last of these was a timer.
    was_timer: bool,
    /// How much more processing time own work has had lately than external commands, in
    /// microseconds.
    ahead: i64,
}

impl OwnWork {
    /// Queues the follow-up commands that a new leader finds in the state. Nobody knows any more
    /// which belong together, so those of a lane form one chain.
    pub fn of(continuations: Vec<(Option<Lane>, Position)>) -> OwnWork {
        let mut chains: BTreeMap<Option<Lane>, Chain> = BTreeMap::new();
        for (lane, position) in continuations {
            chains
                .entry(lane)
                .or_default()
                .positions
                .push_back(position);
        }
        let mut chains = Vec::from_iter(chains);
        chains.sort_by_key(|(_, chain)| chain.positions[0]);
        let mut own = OwnWork::default();
        for (lane, chain) in chains {
            own.queue(Chain { lane, ..chain });
        }
        own
    }

    fn queue(&mut self, chain: Chain) {
        self.arrivals += 1;
        self.turns
            .push(chain.lane.unwrap_or_default(), self.arrivals);
        self.chains.insert(self.arrivals, chain);
    }

    /// Whether no own work is queued.
    pub fn is_empty(&self) -> bool {
        self.due.is_empty() && self.timers.is_empty() && self.chains.is_empty()
    }

    /// When the next piece of work may be evaluated.
    pub fn ready_at(&self) -> Option<i64> {
        (!self.is_empty()).then_some(self.paused_until)
    }

    pub fn is_ready(&self, now: i64) -> bool {
        self.ready_at().is_some_and(|at| at <= now)
    }

    /// Counts the elements that the running evaluation has activated.
    pub fn count_steps(&mut self, records: &[Record]) {
        let Chain {
            steps,
            busiest,
            total,
            ..
        } = &mut self.current;
        while steps.len() > COUNTED_INSTANCES_MAX {
            let mean = steps.values().sum::<u64>() / steps.len() as u64;
            steps.retain(|_, count| *count > mean);
        }

        for record in records
            .iter()
            .filter(|it| it.intent == ProcessInstanceIntent::ElementActivating.into())
        {
            if let RecordValue::ProcessInstance(value) = &record.value {
                let count = steps.entry(value.process_instance_key).or_default();
                *count += 1;
                *total += 1;
                *busiest = (*busiest).max((*count, value.process_instance_key));
            }
        }
    }

    /// The instance of the running chain that has taken more than `steps_max` steps.
    pub fn runaway(&self, steps_max: u64) -> Option<Key> {
        let (steps, instance) = self.current.busiest;
        (steps > steps_max).then_some(Key(instance))
    }

    /// The steps of the running chain.
    pub const fn steps(&self) -> u64 {
        self.current.total
    }

    /// Whether a due command other than a timer is queued.
    pub fn is_due(&self) -> bool {
        !self.due.is_empty()
    }

    /// Queues due commands.
    pub fn add_due(&mut self, commands: Vec<Command>) {
        self.due.extend(commands);
    }

    /// Whether it is own work's turn even if external commands wait.
    pub fn is_first(&self) -> bool {
        !self.is_empty() && self.ahead <= 0
    }

    /// Takes the next piece of work.
    pub fn next(&mut self) -> Option<Own> {
        assert!(
            self.current.positions.is_empty(),
            "one evaluation after the other"
        );
        self.running = self.next_kind();
        match self.running? {
            Kind::Due => self.due.pop_front().map(Own::Due),
            Kind::Timer => self.timers.take().map(Own::Timer),
            Kind::Chain => {
                let (_, arrival) = match self.busy_for < TURNS_AFTER {
                    true => self.turns.oldest()?,
                    false => self.turns.fairest()?,
                };
                self.turns.remove(arrival);
                self.current = self.chains.remove(&arrival).expect("it had a turn");
                let position = self.current.positions.pop_front();
                Some(Own::Continuation(position.expect("a chain is not empty")))
            }
        }
    }

    /// Chains alternate with what is due, and timers with the other due commands.
    fn next_kind(&mut self) -> Option<Kind> {
        let waiting = [
            self.due.is_empty(),
            self.timers.is_empty(),
            self.chains.is_empty(),
        ]
        .map(|it| !it);
        let entitled = [0, 1, 2].map(|kind| waiting[kind] && self.debts[kind].is_zero());
        let [due, timer, chain] = if entitled.contains(&true) {
            entitled
        } else {
            waiting
        };
        let is_due = self.is_due_next || !chain;
        self.is_due_next = !is_due;
        if is_due {
            self.was_timer = timer && (!self.was_timer || !due);
        }
        match (is_due && self.was_timer, is_due && due) {
            (true, _) => Some(Kind::Timer),
            (_, true) => Some(Kind::Due),
            _ => chain.then_some(Kind::Chain),
        }
    }

    /// Ends an evaluation, which has left these follow-up commands.
    pub fn evaluated(
        &mut self,
        continuations: Vec<Position>,
        lane_of: impl FnOnce(Position) -> Result<Option<Lane>, StateError>,
    ) -> Result<(), StateError> {
        self.current.positions.extend(continuations);
        let mut chain = std::mem::take(&mut self.current);
        if let Some(&first) = chain.positions.front() {
            if chain.lane.is_none() {
                chain.lane = lane_of(first)?;
            }
            self.queue(chain);
        } else if self.chains.is_empty() {
            self.busy_for = Duration::ZERO;
        }
        Ok(())
    }

    /// Puts back a follow-up command, and sets its chain aside until [`OwnWork::release`].
    pub fn hold(&mut self, position: Position) {
        self.current.positions.push_front(position);
        self.held.push(std::mem::take(&mut self.current));
    }

    /// Queues the chains that were set aside.
    pub fn release(&mut self) {
        for chain in std::mem::take(&mut self.held) {
            self.queue(chain);
        }
    }

    /// Puts back a piece of work that has to be evaluated again.
    pub fn again(&mut self, own: Own) {
        match own {
            Own::Due(command) => self.due.push_front(command),
            Own::Timer(timer) => self.timers.written(timer),
            Own::Continuation(position) => self.current.positions.push_front(position),
        }
    }

    /// Counts the processing time of an evaluation.
    pub fn took(&mut self, is_own: bool, time: Duration) {
        self.timers.took(time);
        let is_long = time >= LONG_EVALUATION;
        if let Some(kind) = self.running.take() {
            self.debts = self.debts.map(|debt| debt.saturating_sub(time));
            if is_long {
                self.debts[kind as usize] = time;
            }
            if kind == Kind::Chain {
                self.turns
                    .charge(self.current.lane.unwrap_or_default(), time);
                self.busy_for += time;
            }
        }
        // After a long command, clients still must not wait for much more.
        let lead_max = match (is_own, is_long) {
            (true, true) => time,
            (true, false) => OWN_AHEAD_MAX,
            (false, true) => LONG_EVALUATION,
            (false, false) => ASKED_AHEAD_MAX,
        };
        let [time, lead_max] = [time, lead_max].map(|it| it.as_micros() as i64);
        self.ahead = match is_own {
            true => (self.ahead + time).min(lead_max),
            false => (self.ahead - time).max(-lead_max),
        };
    }
}

/// How the time of evaluations is measured.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stopwatch {
    /// Estimated from the number of records, so that a repeated run gives the same result.
    #[default]
    Records,
    /// By the clock.
    Clock,
}

impl Stopwatch {
    /// Time of an evaluation that wrote this many records.
    pub fn read(self, elapsed: Duration, records: usize) -> Duration {
        match self {
            Stopwatch::Records => Duration::from_micros(20 + 5 * records as u64),
            Stopwatch::Clock => elapsed,
        }
    }
}

#[cfg(test)]
mod tests {
    use skep_protocol::{Key, TimerIntent, values};

    use super::*;

    fn left(positions: &[i64]) -> OwnWork {
        OwnWork::of(positions.iter().map(|it| (None, Position(*it))).collect())
    }

    fn leave(own: &mut OwnWork, positions: &[i64]) {
        let positions = positions.iter().copied().map(Position).collect();
        own.evaluated(positions, |_| Ok(None)).unwrap();
    }

    fn evaluate(own: &mut OwnWork, leaves: &[i64]) -> Option<i64> {
        let next = own.next()?;
        leave(own, leaves);
        Some(match next {
            Own::Continuation(position) => position.0,
            Own::Due(_) | Own::Timer(_) => 0,
        })
    }

    #[test]
    fn chains_take_turns_and_each_keeps_its_order() {
        let mut own = left(&[1, 2, 3]);
        leave(&mut own, &[10, 11]);
        assert_eq!(evaluate(&mut own, &[20]), Some(1));
        assert_eq!(evaluate(&mut own, &[]), Some(10));
        let rest: Vec<i64> = std::iter::from_fn(|| evaluate(&mut own, &[])).collect();
        assert_eq!(rest, [2, 11, 3, 20]);
        assert!(own.is_empty());
    }

    #[test]
    fn due_commands_and_chains_take_turns() {
        let mut own = left(&[1, 2]);
        let timer = Command::new(Key(1), TimerIntent::Trigger, values::Timer::default());
        own.add_due(vec![timer.clone(), timer]);
        let all: Vec<i64> = std::iter::from_fn(|| evaluate(&mut own, &[])).collect();
        assert_eq!(all, [1, 0, 2, 0]);
    }

    #[test]
    fn repeated_command_comes_before_the_rest_of_its_chain() {
        let mut own = left(&[1, 2]);
        let first = own.next().unwrap();
        own.again(first);
        leave(&mut own, &[]);
        assert_eq!(own.next(), Some(Own::Continuation(Position(1))));
    }

    #[test]
    fn own_work_and_client_commands_take_turns_by_time_used() {
        let mut own = left(&[1]);
        assert!(own.is_first());
        own.took(true, Duration::from_secs(9));
        own.took(false, Duration::from_secs(8));
        assert!(!own.is_first());
        own.took(false, Duration::from_secs(1));
        assert!(own.is_first());
        own.took(false, Duration::from_secs(9));
        own.took(true, OWN_AHEAD_MAX);
        assert!(own.is_first());
        own.took(true, OWN_AHEAD_MAX + Duration::from_micros(1));
        assert!(!own.is_first(), "clients are not kept waiting for long");
    }

    /// The order of evaluations, of which the positions below 100 take a second each.
    fn order(own: &mut OwnWork) -> Vec<i64> {
        let evaluate = || {
            let position = match own.next()? {
                Own::Continuation(position) => position.0,
                Own::Due(_) | Own::Timer(_) => 1_000,
            };
            own.took(
                true,
                Duration::from_millis(if position < 100 { 1_000 } else { 1 }),
            );
            leave(own, &[]);
            Some(position)
        };
        std::iter::from_fn(evaluate).collect()
    }

    #[test]
    fn processes_of_a_new_leader_take_turns_by_time() {
        let [busy, quiet] = [1, 2].map(|key| Some(Lane::of(&Default::default(), key)));
        let stored =
            [1, 2, 3, 101, 102, 103].map(|it| (if it < 100 { busy } else { quiet }, Position(it)));
        assert_eq!(
            order(&mut OwnWork::of(stored.into())),
            [1, 101, 102, 103, 2, 3]
        );
    }

    #[test]
    fn due_commands_get_their_time_after_a_long_continuation() {
        let mut own = left(&[1, 2]);
        let timer = Command::new(Key(1), TimerIntent::Trigger, values::Timer::default());
        own.add_due(vec![timer; 3]);
        assert_eq!(order(&mut own), [1, 1_000, 1_000, 1_000, 2]);
    }
}
