//! The governor on a simulated machine: threads of commands and of background work share a few
//! processors, and the governor's own rules decide when background work may run.
//!
//! **Invariants**
//! - Background work always ends, however busy the node is.
//! - Threads of commands hardly wait longer for a processor than without it; where even the least
//!   share is felt, not longer than with that.
//!
//! What a processor does is as simple as possible: whoever runs goes on until it sleeps, and threads
//! of commands come first.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::time::{Duration, Instant};

use skep_governor::testkit::{
    Allowed, BUSY_PER_SECOND, BUSY_WITHIN, Controller, Felt, Line, MORE, PART_MORE, SHARE_MIN,
    SLEEP_MAX, SLICE, TICK, TICKS_AT_REST, TICKS_AT_WORK,
};

use crate::random::Random;
use crate::settings::Plant;
use crate::violation::{Check, Violation};

/// Waits count from then on: the governor needs some seconds to find the right share.
const SETTLED: Duration = Duration::from_secs(8);

/// How long runs last that are only compared with.
const COMPARED: Duration = Duration::from_secs(8);

/// How much longer than in the ideal case background work may take: the governor probes, and
/// processors are busy at times.
const LATE: f64 = 1.5;

/// Mean wait for a processor, beyond the bearable one, that the search for the right share causes.
const PROBING: f64 = 1.5;

/// The threads of a node, from a seed.
#[derive(Debug, Clone)]
struct Load {
    seed: u64,
    processors: usize,
    /// Commands per second; 0 for none.
    commands: f64,
    /// Threads that a command wakes, one after the other, and how long each runs on average.
    wakes: u32,
    runs: Duration,
    /// Pause between two of them, for a disk or a network.
    between: Duration,
    /// Background threads with the processor time that each needs.
    background: Vec<Duration>,
    /// Steps of them that cannot be interrupted for long, in thousandths, and their length.
    long_steps: (u64, Duration),
}

impl Load {
    fn of_seed(seed: u64) -> Load {
        let random = &mut Random::new(seed ^ 0x9ace);
        let processors = *random.pick(&[1, 2, 2, 4]);
        let wakes = random.between(4, 16) as u32;
        let runs = Duration::from_micros(random.between(30, 100) as u64);
        // Commands take up to half of the processors.
        let part = random.between(0, 50) as f64 / 100.0;
        let needs = runs.as_secs_f64() * f64::from(wakes);
        let background = (0..random.between(1, 4)).map(|_| {
            let millis = random.between(4_000, 12_000) as u64;
            Duration::from_millis(millis)
        });
        let background = background.collect();
        Load {
            seed,
            processors,
            commands: part * processors as f64 / needs,
            wakes,
            runs,
            between: Duration::from_micros(random.between(20, 400) as u64),
            background,
            long_steps: (
                *random.pick(&[0, 0, 5, 20]),
                Duration::from_millis(random.between(1, 5) as u64),
            ),
        }
    }

    fn is_busy(&self) -> bool {
        self.commands > BUSY_PER_SECOND
    }

    /// How long background work may take.
    fn limit(&self) -> Duration {
        let needs: Duration = self.background.iter().sum();
        let rest = f64::from(TICKS_AT_WORK) / f64::from(TICKS_AT_WORK + TICKS_AT_REST);
        let share = match self.is_busy() {
            true => SHARE_MIN * rest,
            false => self.processors.min(self.background.len()) as f64,
        };
        // Threads do not end at the same time.
        let longest = self.background.iter().max().copied().unwrap_or_default();
        needs.div_f64(share).mul_f64(LATE) + longest + Duration::from_secs(1)
    }
}

/// Who decides what background work may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Rule {
    /// There is no background work.
    Alone,
    /// It always has the least share.
    Least,
    /// The governor, with this planted bug.
    Governor(Option<Plant>),
}

/// Something that happens at a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    /// A command arrives.
    Arrival,
    /// The next thread of a command wakes up; so many follow.
    Wake(u32),
    /// A thread of a command sleeps; so many follow.
    Sleep(u32),
    /// A background thread looks whether it is its turn. Only its latest alarm counts.
    Look(usize, u64),
    /// A background thread has done a step of this length.
    Step(usize, Duration),
    /// The governor measures.
    Tick,
}

/// A background thread.
#[derive(Debug, Clone, Copy, Default)]
struct Worker {
    left: Duration,
    alarm: u64,
    is_waiting: bool,
}

/// What a run has shown.
#[derive(Debug, Clone, Copy)]
struct Seen {
    /// Mean wait of a command's thread for a processor, beside background work.
    wait: Duration,
    /// When the background work was done, unless that took too long.
    ended: Option<Duration>,
}

struct Machine<'a> {
    load: &'a Load,
    rule: Rule,
    random: Random,
    start: Instant,
    now: Duration,
    events: BinaryHeap<Reverse<(Duration, u64, Event)>>,
    numbered: u64,
    idle: usize,
    /// Threads that could run, with the time since when they wait.
    commands: VecDeque<(Duration, u32)>,
    background: VecDeque<usize>,
    workers: Vec<Worker>,
    line: Line<usize>,
    is_limited: bool,
    controller: Controller,
    felt: Felt,
    /// Commands since the last look, and when that was.
    arrived: (u32, Duration),
    is_busy: bool,
    /// All waits that count.
    total: Felt,
}

impl<'a> Machine<'a> {
    fn new(load: &'a Load, rule: Rule) -> Machine<'a> {
        let workers = load.background.iter().map(|left| Worker {
            left: *left,
            ..Worker::default()
        });
        let workers = match rule {
            Rule::Alone => Vec::new(),
            Rule::Least | Rule::Governor(_) => workers.collect(),
        };
        Machine {
            load,
            rule,
            random: Random::new(load.seed),
            start: Instant::now(),
            now: Duration::ZERO,
            events: BinaryHeap::new(),
            numbered: 0,
            idle: load.processors,
            commands: VecDeque::new(),
            background: VecDeque::new(),
            workers,
            line: Line::new(SHARE_MIN),
            is_limited: false,
            controller: Controller::new(load.processors),
            felt: Felt::default(),
            arrived: (0, Duration::ZERO),
            is_busy: load.is_busy(),
            total: Felt::default(),
        }
    }

    fn after(&mut self, pause: Duration, event: Event) {
        self.numbered += 1;
        let at = self.now + pause;
        self.events.push(Reverse((at, self.numbered, event)));
    }

    /// A random duration with this mean.
    fn about(&mut self, mean: Duration) -> Duration {
        Duration::from_nanos(self.random.wait(mean.as_nanos() as i64) as u64)
    }

    /// Runs until all background work is done, and long enough to measure.
    fn run(mut self) -> Seen {
        let limit = match self.rule {
            Rule::Alone | Rule::Least => COMPARED,
            Rule::Governor(_) => self.load.limit(),
        };
        self.arrive();
        self.govern();
        for worker in 0..self.workers.len() {
            self.ask(worker);
        }
        let mut ended = None;
        while let Some(Reverse((at, _, event))) = self.events.pop() {
            self.now = at;
            let is_done = self.workers.iter().all(|worker| worker.left.is_zero());
            if is_done && ended.is_none() && self.rule != Rule::Alone {
                ended = Some(at);
            }
            if ended.is_some() || at > limit {
                break;
            }
            self.take(event);
            self.run_threads();
        }
        let runs = self.total.runs.max(1);
        Seen {
            wait: Duration::from_nanos(self.total.waited_ns / runs),
            ended,
        }
    }

    fn take(&mut self, event: Event) {
        match event {
            Event::Arrival => {
                self.arrived.0 += 1;
                self.commands.push_back((self.now, self.load.wakes - 1));
                self.arrive();
            }
            Event::Wake(left) => self.commands.push_back((self.now, left)),
            Event::Sleep(left) => {
                self.idle += 1;
                if let Some(left) = left.checked_sub(1) {
                    let pause = self.about(self.load.between);
                    self.after(pause, Event::Wake(left));
                }
            }
            Event::Look(worker, alarm) => {
                let looks = self.workers[worker];
                if looks.is_waiting && looks.alarm == alarm {
                    self.look(worker);
                }
            }
            Event::Step(worker, used) => {
                self.idle += 1;
                let left = &mut self.workers[worker].left;
                *left = left.saturating_sub(used);
                let is_done = left.is_zero();
                self.controller.used(used);
                if self.is_limited {
                    self.line.pay(used);
                }
                if !is_done {
                    self.ask(worker);
                }
            }
            Event::Tick => self.govern(),
        }
    }

    fn arrive(&mut self) {
        if self.load.commands > 0.0 {
            let mean = Duration::from_secs_f64(1.0 / self.load.commands);
            let pause = self.about(mean);
            self.after(pause, Event::Arrival);
        }
    }

    /// Lets threads run on idle processors, those of commands first.
    fn run_threads(&mut self) {
        while self.idle > 0 {
            if let Some((since, left)) = self.commands.pop_front() {
                let waited = self.now - since;
                self.count(waited);
                let runs = self.about(self.load.runs);
                self.after(runs, Event::Sleep(left));
            } else if let Some(worker) = self.background.pop_front() {
                let (often, long) = self.load.long_steps;
                let step = match self.random.chance(often) {
                    true => long,
                    false => SLICE,
                };
                let step = step.min(self.workers[worker].left);
                self.after(step, Event::Step(worker, step));
            } else {
                return;
            }
            self.idle -= 1;
        }
    }

    fn count(&mut self, waited: Duration) {
        let counts_from = match self.rule {
            Rule::Governor(_) => SETTLED,
            Rule::Alone | Rule::Least => Duration::ZERO,
        };
        let waited_ns = waited.as_nanos() as u64;
        self.felt.runs += 1;
        self.felt.waited_ns += waited_ns;
        if self.now >= counts_from {
            self.total.runs += 1;
            self.total.waited_ns += waited_ns;
        }
    }

    /// A background thread asks for its next turn, if anything is limited.
    fn ask(&mut self, worker: usize) {
        if !self.is_limited {
            self.background.push_back(worker);
            return;
        }
        self.line.join(worker);
        self.workers[worker].is_waiting = true;
        self.look(worker);
    }

    fn look(&mut self, worker: usize) {
        let now = self.start + self.now;
        if let Some(pause) = self.line.pause(&worker, now) {
            return self.look_again(worker, pause.min(SLEEP_MAX));
        }
        let next = self.line.begin(&worker, now).copied();
        self.workers[worker].is_waiting = false;
        self.background.push_back(worker);
        if let Some(next) = next {
            self.look_again(next, Duration::ZERO);
        }
    }

    fn look_again(&mut self, worker: usize, pause: Duration) {
        let alarm = &mut self.workers[worker].alarm;
        *alarm += 1;
        let look = Event::Look(worker, *alarm);
        self.after(pause, look);
    }

    /// Does what the governor's thread does at each tick.
    fn govern(&mut self) {
        let (arrived, since) = self.arrived;
        let passed = self.now.saturating_sub(since);
        if passed >= BUSY_WITHIN {
            self.is_busy = f64::from(arrived) > BUSY_PER_SECOND * passed.as_secs_f64();
            self.arrived = (0, self.now);
        }
        let felt = std::mem::take(&mut self.felt);
        let allowed = match self.rule {
            Rule::Alone | Rule::Least => Allowed::Share(SHARE_MIN),
            Rule::Governor(plant) => {
                let allowed = self.controller.tick(Some(felt), self.is_busy);
                match (plant, allowed) {
                    (Some(Plant::PaceRestless), Allowed::Nothing) => {
                        Allowed::Share(self.controller.share())
                    }
                    (Some(Plant::PaceYields), Allowed::Share(_)) => Allowed::Nothing,
                    _ => allowed,
                }
            }
        };
        self.line.set_usual(self.controller.share());
        self.is_limited = allowed != Allowed::Everything;
        if self.line.allow(allowed) {
            let woken = if self.is_limited { 1 } else { usize::MAX };
            let waiting: Vec<usize> = self.line.waiting().take(woken).copied().collect();
            for worker in waiting {
                self.look_again(worker, Duration::ZERO);
            }
        }
        self.after(TICK, Event::Tick);
    }
}

/// Lets the governor pace the background work of a node, which follows from the seed.
pub fn pace(seed: u64, plant: Option<Plant>) -> Check {
    let load = Load::of_seed(seed);
    let governed = Machine::new(&load, Rule::Governor(plant)).run();
    if governed.ended.is_none() {
        let detail = format!(
            "background work has not ended after {:?}: {load:?}",
            load.limit()
        );
        return Err(Violation::new("pace", detail));
    }
    let alone = Machine::new(&load, Rule::Alone).run().wait;
    let least = Machine::new(&load, Rule::Least).run().wait;
    let bearable = alone.mul_f64(1.0 + PART_MORE) + MORE;
    let most = bearable.max(least).mul_f64(PROBING);
    if governed.wait <= most {
        return Ok(());
    }
    Err(Violation::new(
        "wait",
        format!(
            "threads of commands wait {:?} for a processor, {alone:?} without background work, {least:?} with the least share of it: {load:?}",
            governed.wait
        ),
    ))
}
