//! Processors, threads of commands, and background threads that take turns.
//!
//! What a processor does is as simple as possible: whoever runs goes on until it sleeps, and threads
//! of commands come first. Only a thread of the idle class has to leave when one of them wakes up.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::time::{Duration, Instant};

use skep_governor::Commands;
use skep_governor::testkit::{
    Activity, Allowed, Class, Controller, Felt, Line, SHARE_BEHIND, SHARE_MIN, SLEEP_MAX, SLICE,
    TICK,
};

use super::load::{Load, Task};
use crate::random::Random;
use crate::settings::Plant;

/// Waits count from then on: the governor needs some seconds to find the right share.
const SETTLED: Duration = Duration::from_secs(8);

/// How long it takes until a thread of the idle class has left its processor.
const LEAVING: Duration = Duration::from_micros(10);

/// How many times as much time as a thread of the idle class a busy program gets.
const CROWDING: u32 = 300;

/// Who decides what background work may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rule {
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
    /// A background thread has something to do.
    Ask(usize),
    /// A background thread looks whether it is its turn. Only its latest alarm counts.
    Look(usize, u64),
    /// A background thread has done a step, unless it has a later alarm.
    Step(usize, u64),
    /// The governor measures.
    Tick,
}

/// A background thread.
#[derive(Debug, Clone, Copy, Default)]
struct Worker {
    task: Task,
    /// The line in which it waits.
    line: usize,
    left: Duration,
    alarm: u64,
    is_waiting: bool,
    class: Class,
    /// The length of its current step, and what an interruption has left of it.
    step: (Duration, Duration),
    /// When the step ends, while it has a processor.
    runs_until: Option<Duration>,
}

/// What a run has shown.
#[derive(Debug, Clone)]
pub struct Seen {
    /// Mean wait of a command's thread for a processor, beside background work.
    pub wait: Duration,
    /// The processor time that each task still needed at the end.
    pub left: Vec<Duration>,
}

/// A node.
pub struct Machine<'a> {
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
    /// The usual line, and that of work which others wait for.
    lines: [Line<usize>; 2],
    is_limited: bool,
    controller: Controller,
    felt: Felt,
    /// Commands that have reached the disk.
    done: u64,
    activity: Activity,
    is_busy: bool,
    /// All waits that count.
    total: Felt,
}

impl<'a> Machine<'a> {
    /// A node at its start.
    pub fn new(load: &'a Load, rule: Rule) -> Machine<'a> {
        let has_one_line = rule == Rule::Governor(Some(Plant::PaceOneLine));
        let workers = load.background.iter().map(|task| Worker {
            task: *task,
            line: usize::from(task.is_awaited && !has_one_line),
            left: task.needs,
            ..Worker::default()
        });
        let workers = match rule {
            Rule::Alone => Vec::new(),
            Rule::Least | Rule::Governor(_) => workers.collect(),
        };
        let start = Instant::now();
        Machine {
            load,
            rule,
            random: Random::new(load.seed),
            start,
            now: Duration::ZERO,
            events: BinaryHeap::new(),
            numbered: 0,
            idle: load.processors,
            commands: VecDeque::new(),
            background: VecDeque::new(),
            workers,
            lines: [Line::new(SHARE_MIN), Line::new(SHARE_BEHIND)],
            is_limited: false,
            controller: Controller::new(load.processors),
            felt: Felt::default(),
            done: 0,
            activity: Activity::new(start),
            is_busy: false,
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

    /// Runs until all background work is done, if there is any, or until the limit.
    pub fn run(mut self, limit: Duration) -> Seen {
        self.arrive();
        self.govern();
        for worker in 0..self.workers.len() {
            self.after(self.workers[worker].task.begin, Event::Ask(worker));
        }
        while let Some(Reverse((at, _, event))) = self.events.pop() {
            self.now = at;
            let is_done = self.workers.iter().all(|worker| worker.left.is_zero());
            if (is_done && self.rule != Rule::Alone) || at > limit {
                break;
            }
            self.take(event);
            self.run_threads();
        }
        let runs = self.total.runs.max(1);
        Seen {
            wait: Duration::from_nanos(self.total.waited_ns / runs),
            left: self.workers.iter().map(|worker| worker.left).collect(),
        }
    }

    fn take(&mut self, event: Event) {
        match event {
            Event::Arrival if self.load.stall.contains(&self.now) => self.arrive(),
            Event::Arrival => {
                self.done += 1;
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
            Event::Ask(worker) => self.ask(worker),
            Event::Look(worker, alarm) => {
                let looks = self.workers[worker];
                if looks.is_waiting && looks.alarm == alarm {
                    self.look(worker);
                }
            }
            Event::Step(worker, alarm) if self.workers[worker].alarm == alarm => {
                self.stepped(worker);
            }
            Event::Step(..) => {}
            Event::Tick => self.govern(),
        }
    }

    fn stepped(&mut self, number: usize) {
        self.idle += 1;
        let paid = self.pays_as(number);
        let worker = &mut self.workers[number];
        let (used, _) = std::mem::take(&mut worker.step);
        (worker.left, worker.runs_until) = (worker.left.saturating_sub(used), None);
        self.controller.used(used, paid);
        if self.is_limited {
            self.lines[worker.line].pay(used, paid);
        }
        let crowded = match worker.class {
            Class::Idle if self.load.is_crowded => used * CROWDING,
            Class::Idle | Class::Usual => Duration::ZERO,
        };
        match worker.task.waits + crowded {
            _ if worker.left.is_zero() => {}
            Duration::ZERO => self.ask(number),
            waits => self.after(waits, Event::Ask(number)),
        }
    }

    /// The class by which a background thread pays.
    fn pays_as(&self, worker: usize) -> Class {
        match self.rule {
            Rule::Governor(Some(Plant::PaceCheap)) => Class::Idle,
            _ => self.workers[worker].class,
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
            if let Some(command) = self.commands.pop_front() {
                self.run_command(command, Duration::ZERO);
            } else if let Some(worker) = self.background.pop_front() {
                self.run_step(worker);
            } else {
                return;
            }
            self.idle -= 1;
        }
        while let Some(&command) = self.commands.front()
            && self.interrupt()
        {
            self.commands.pop_front();
            self.run_command(command, LEAVING);
        }
    }

    fn run_command(&mut self, (since, left): (Duration, u32), delay: Duration) {
        self.count(self.now - since + delay);
        let runs = self.about(self.load.runs);
        self.after(delay + runs, Event::Sleep(left));
    }

    /// Begins a step of a background thread, or goes on with one that was interrupted.
    fn run_step(&mut self, number: usize) {
        let worker = &mut self.workers[number];
        if worker.step.0.is_zero() {
            let (often, long) = self.load.long_steps;
            let step = match self.random.chance(often) {
                true => long.min(worker.left),
                false => SLICE.min(worker.left),
            };
            worker.step = (step, step);
        }
        let (rest, alarm) = (worker.step.1, worker.alarm);
        worker.runs_until = Some(self.now + rest);
        self.after(rest, Event::Step(number, alarm));
    }

    /// Takes its processor from a thread of the idle class. `false` if none has one.
    fn interrupt(&mut self) -> bool {
        for (number, worker) in self.workers.iter_mut().enumerate() {
            if worker.class == Class::Idle
                && let Some(end) = worker.runs_until.take()
            {
                (worker.step.1, worker.alarm) = (end - self.now, worker.alarm + 1);
                self.background.push_front(number);
                return true;
            }
        }
        false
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
        let ignores = self.rule == Rule::Governor(Some(Plant::PaceIdleForGood));
        let may = self.is_limited && (ignores || !self.controller.is_behind());
        self.workers[worker].class = match may && self.workers[worker].task.stands_back {
            true => Class::Idle,
            false => Class::Usual,
        };
        if !self.is_limited {
            self.background.push_back(worker);
            return;
        }
        self.lines[self.workers[worker].line].join(worker);
        self.workers[worker].is_waiting = true;
        self.look(worker);
    }

    fn look(&mut self, worker: usize) {
        let (now, paid) = (self.start + self.now, self.pays_as(worker));
        let line = &mut self.lines[self.workers[worker].line];
        if let Some(pause) = line.pause(&worker, now) {
            return self.look_again(worker, pause.min(SLEEP_MAX));
        }
        let next = line.begin(&worker, now, paid).copied();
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
        let overlooks = self.rule == Rule::Governor(Some(Plant::PaceStallIsRest));
        let commands = Commands {
            done: self.done,
            are_waiting: self.load.stall.contains(&self.now) && !overlooks,
        };
        self.is_busy = self.activity.look(self.start + self.now, || commands);
        let felt = std::mem::take(&mut self.felt);
        let allowed = match self.rule {
            Rule::Alone | Rule::Least => Allowed::Share(SHARE_MIN),
            Rule::Governor(plant) => self.decide(felt, plant),
        };
        self.is_limited = allowed != Allowed::Everything;
        let most = if self.is_limited { 1 } else { usize::MAX };
        let mut woken = Vec::new();
        for line in &mut self.lines {
            line.set_usual(self.controller.share());
            if line.allow(allowed) {
                woken.extend(line.waiting().take(most));
            }
        }
        for worker in woken {
            self.look_again(worker, Duration::ZERO);
        }
        self.after(TICK, Event::Tick);
    }

    /// Asks the controller, with a planted bug.
    fn decide(&mut self, felt: Felt, plant: Option<Plant>) -> Allowed {
        let works = |worker: &Worker| worker.task.begin <= self.now && !worker.left.is_zero();
        if !self.workers.iter().any(works) {
            if plant != Some(Plant::PaceRemembers) {
                self.controller.had_break(TICK);
            }
            return Allowed::Share(self.controller.share());
        }
        if plant == Some(Plant::PaceUnusedGrows) {
            self.controller.used(TICK, Class::Usual);
        }
        if plant == Some(Plant::PaceAgeless) && self.now.subsec_millis() == 0 {
            self.controller.had_break(TICK);
        }
        match (plant, self.controller.tick(Some(felt), self.is_busy)) {
            (Some(Plant::PaceRestless), Allowed::Nothing) => {
                Allowed::Share(self.controller.share())
            }
            (Some(Plant::PaceYields), Allowed::Share(_)) => Allowed::Nothing,
            (_, allowed) => allowed,
        }
    }
}
