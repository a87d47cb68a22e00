//! Commands that a partition creates itself: due ones such as timers, and follow-up commands that
//! did not fit into an earlier batch.
//!
//! **Invariants**
//! - Own work and external commands take turns by processing time, so that neither delays the other
//!   for long.
//! - The follow-up commands of one evaluation, and those that follow from them, form a *chain* and
//!   are evaluated in order. Chains take turns, so that a process with very many steps does not
//!   hold up the others.
//! - The chains are in the partition's state, by position; this module only has their order. The
//!   order may differ from leader to leader, the result of an evaluation does not.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use skep_engine::due_timers::DueTimer;
use skep_engine::{Deferrable, LongExpression};
use skep_protocol::{
    Command, Key, Position, ProcessInstanceIntent, Record, RecordValue, RequestId,
};

use crate::admission::Backlog;
use crate::due_timers::DueTimers;
use crate::limits::{ASKED_AHEAD_MAX, OWN_AHEAD_MAX};
use crate::long_steps::LongSteps;
use crate::turns::Lane;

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
    /// The lane of the client's command that has begun it.
    origin: Option<Lane>,
}

/// Queues of the partition's own work; see the module documentation.
#[derive(Debug, Default)]
pub(crate) struct OwnWork {
    due: VecDeque<Command>,
    pub timers: DueTimers,
    chains: VecDeque<Chain>,
    /// The chains that wait for a long expression, by their first position.
    deferred: BTreeMap<Position, Chain>,
    pub long_steps: LongSteps,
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
    /// which belong together, so they form one chain.
    pub fn of(continuations: Vec<Position>) -> OwnWork {
        let mut own = OwnWork::default();
        own.current.positions.extend(continuations);
        own.evaluated(Vec::new());
        own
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
        let is_due = self.is_due_next || self.chains.is_empty();
        self.is_due_next = !is_due;
        if is_due && let Some(due) = self.next_due() {
            return Some(due);
        }
        self.current = self.chains.pop_front()?;
        let position = self.current.positions.pop_front();
        Some(Own::Continuation(position.expect("a chain is not empty")))
    }

    /// Timers alternate with the other due commands.
    fn next_due(&mut self) -> Option<Own> {
        self.was_timer = !self.timers.is_empty() && (!self.was_timer || self.due.is_empty());
        match self.was_timer {
            true => self.timers.take().map(Own::Timer),
            false => self.due.pop_front().map(Own::Due),
        }
    }

    /// Ends an evaluation, which has left these follow-up commands.
    pub fn evaluated(&mut self, continuations: Vec<Position>) {
        self.current.positions.extend(continuations);
        let chain = std::mem::take(&mut self.current);
        if !chain.positions.is_empty() {
            self.chains.push_back(chain);
        }
    }

    /// Notes the lane of the client's command with which the running chain begins.
    pub fn set_origin(&mut self, lane: Lane) {
        self.current.origin = Some(lane);
    }

    /// See [`OwnWork::set_origin`].
    pub const fn origin(&self) -> Option<Lane> {
        self.current.origin
    }

    /// Stops the running chain at a continuation with a long expression.
    pub fn defer(&mut self, position: Position, expression: LongExpression, backlog: Backlog) {
        self.current.positions.push_front(position);
        self.deferred
            .insert(position, std::mem::take(&mut self.current));
        let step = Deferrable::Continuation(position);
        self.long_steps.defer(step, expression, backlog);
    }

    /// Continues the chains that can go on, until it finds a request that can.
    pub fn resume(&mut self) -> Option<RequestId> {
        loop {
            match self.long_steps.poll()? {
                Deferrable::Request(request) => return Some(request),
                Deferrable::Continuation(position) => {
                    let chain = self.deferred.remove(&position);
                    self.chains.push_front(chain.expect("it was deferred"));
                }
            }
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
        let micros = |time: Duration| time.as_micros() as i64;
        let time = micros(time.min(OWN_AHEAD_MAX));
        let ahead = if is_own { time } else { -time };
        self.ahead = (self.ahead + ahead).clamp(-micros(ASKED_AHEAD_MAX), micros(OWN_AHEAD_MAX));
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

    fn evaluate(own: &mut OwnWork, leaves: &[i64]) -> Option<i64> {
        let next = own.next()?;
        own.evaluated(leaves.iter().copied().map(Position).collect());
        Some(match next {
            Own::Continuation(position) => position.0,
            Own::Due(_) | Own::Timer(_) => 0,
        })
    }

    #[test]
    fn chains_take_turns_and_each_keeps_its_order() {
        let mut own = OwnWork::of(vec![Position(1), Position(2), Position(3)]);
        own.evaluated(vec![Position(10), Position(11)]);
        assert_eq!(evaluate(&mut own, &[20]), Some(1));
        assert_eq!(evaluate(&mut own, &[]), Some(10));
        let rest: Vec<i64> = std::iter::from_fn(|| evaluate(&mut own, &[])).collect();
        assert_eq!(rest, [2, 11, 3, 20]);
        assert!(own.is_empty());
    }

    #[test]
    fn due_commands_and_chains_take_turns() {
        let mut own = OwnWork::of(vec![Position(1), Position(2)]);
        let timer = Command::new(Key(1), TimerIntent::Trigger, values::Timer::default());
        own.add_due(vec![timer.clone(), timer]);
        let all: Vec<i64> = std::iter::from_fn(|| evaluate(&mut own, &[])).collect();
        assert_eq!(all, [1, 0, 2, 0]);
    }

    #[test]
    fn repeated_command_comes_before_the_rest_of_its_chain() {
        let mut own = OwnWork::of(vec![Position(1), Position(2)]);
        let first = own.next().unwrap();
        own.again(first);
        own.evaluated(Vec::new());
        assert_eq!(own.next(), Some(Own::Continuation(Position(1))));
    }

    #[test]
    fn own_work_and_client_commands_take_turns_by_time_used() {
        let mut own = OwnWork::of(vec![Position(1)]);
        assert!(own.is_first());
        own.took(true, Duration::from_secs(9));
        assert!(!own.is_first());
        own.took(false, OWN_AHEAD_MAX / 2);
        assert!(!own.is_first());
        own.took(false, OWN_AHEAD_MAX / 2);
        assert!(
            own.is_first(),
            "a very long evaluation is not made up for all the time"
        );
        own.took(false, Duration::from_secs(9));
        own.took(true, ASKED_AHEAD_MAX);
        own.took(true, Duration::from_micros(1));
        assert!(
            !own.is_first(),
            "nor does what is asked keep anybody waiting for long"
        );
    }
}
