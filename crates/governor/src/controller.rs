//! Decides which share of the processors background work gets. Pure: time comes in as ticks.
//!
//! While commands run, cycles follow one another: background work runs for some ticks, then rests
//! for a few. If threads waited longer for a processor beside it than without it, the share shrinks
//! by a factor, otherwise it grows by a step if it was used. So it finds the largest share that
//! commands do not feel, on any machine, and follows when the load changes.
//!
//! The same cycles decide the commit delay, which rests too. It is wanted while commands use up the
//! processors, and work in the idle class gets little of a share that no other work takes.

mod delay;

use std::time::Duration;

use self::delay::Delay;
use crate::class::Class;
use crate::limits::{
    BEHIND_AFTER, BEHIND_MAX, BREAK_COUNTS, CYCLES, GAIN, IDLE_CLASS_ENOUGH, MORE, PART_MORE,
    REMAINS, SHARE_BEHIND, SHARE_MIN, TICK, TICKS_AT_REST, TICKS_AT_WORK, USED_MIN, USED_UP,
};

/// Number of the first tick at rest in a cycle, and of all ticks.
const FIRST_AT_REST: u32 = TICKS_AT_WORK;
const TICKS: u32 = TICKS_AT_WORK + TICKS_AT_REST;

/// How the other threads of the node fared during a tick.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Felt {
    /// How often one of them got a processor.
    pub runs: u64,
    /// How long they waited for it in sum, in nanoseconds.
    pub waited_ns: u64,
    /// How long they had one in sum, in nanoseconds.
    pub ran_ns: u64,
    /// How many commands were answered.
    pub commands: u64,
    /// How long these took in sum, in nanoseconds.
    pub took_ns: u64,
}

/// What background work may do until the next tick.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Allowed {
    /// Nobody else is there.
    Everything,
    /// This many processors; a fraction is a part of the time.
    Share(f64),
    /// Nothing, so that the others can be measured without it.
    Nothing,
}

/// The controller of a node.
#[derive(Debug)]
pub struct Controller {
    processors: f64,
    share: f64,
    delay: Delay,
    /// Ticks of the current cycle so far.
    ticks: u32,
    at_work: Felt,
    at_rest: Felt,
    /// What background work has taken of its share in the current cycle.
    used: Duration,
    /// The part of it that threads of the idle class have taken.
    used_idle: Duration,
    /// How long there has been background work without a break, and without enough time in the idle
    /// class.
    working: Duration,
    /// The mean wait for a processor in nanoseconds, beside background work and without it.
    beside: Option<f64>,
    alone: Option<f64>,
}

impl Controller {
    /// For a machine with this many processors.
    pub fn new(processors: usize) -> Controller {
        Controller {
            processors: processors.max(1) as f64,
            share: SHARE_MIN,
            delay: Delay::new(),
            ticks: 0,
            at_work: Felt::default(),
            at_rest: Felt::default(),
            used: Duration::ZERO,
            used_idle: Duration::ZERO,
            working: Duration::ZERO,
            beside: None,
            alone: None,
        }
    }

    /// The share that commands leave to background work.
    pub fn share(&self) -> f64 {
        self.share
    }

    /// For how long partitions collect commands while background work has a share.
    pub fn commit_delay(&self) -> Duration {
        self.delay.length()
    }

    /// The mean waits for a processor in nanoseconds: beside background work, and without it.
    pub fn waits(&self) -> (f64, f64) {
        (self.beside.unwrap_or(0.0), self.alone.unwrap_or(0.0))
    }

    /// Takes processor time that background work has used.
    pub fn used(&mut self, time: Duration, class: Class) {
        self.used += class.cost(time);
        if class == Class::Idle {
            self.used_idle += class.cost(time);
            self.working = self.working.saturating_sub(time.div_f64(IDLE_CLASS_ENOUGH));
        }
    }

    /// Whether background work has had too little for too long. It then stays out of the idle class.
    pub fn is_behind(&self) -> bool {
        self.working >= BEHIND_AFTER
    }

    /// Takes a time in which there was no background work.
    pub fn had_break(&mut self, time: Duration) {
        self.working = self.working.saturating_sub(time * BREAK_COUNTS);
        // The next work may be of a kind that commands feel more, and end before that is measured.
        self.share = (self.share * REMAINS.powf(time.as_secs_f64())).max(self.least());
        self.delay.was_useless(time);
    }

    /// Takes what was felt since the last tick, or `None` if that cannot be measured here, and
    /// whether there are commands.
    pub fn tick(&mut self, felt: Option<Felt>, is_busy: bool) -> Allowed {
        self.working = (self.working + TICK).min(BEHIND_MAX);
        if !is_busy {
            // The next commands may be of another kind: what is known of waits does not hold for
            // them. The share does, roughly.
            self.begin_cycle();
            (self.beside, self.alone) = (None, None);
            self.delay = Delay::new();
            return Allowed::Everything;
        }
        let Some(felt) = felt else {
            self.share = SHARE_BEHIND;
            return Allowed::Share(self.share);
        };
        // The first tick of a phase still has something of the one before.
        match self.ticks {
            0 | FIRST_AT_REST => {}
            tick if tick < FIRST_AT_REST => self.at_work.add(felt),
            _ => self.at_rest.add(felt),
        }
        self.ticks += 1;
        if self.ticks == TICKS {
            self.end_cycle();
        }
        match self.ticks < FIRST_AT_REST {
            true => Allowed::Share(self.share),
            false => Allowed::Nothing,
        }
    }

    fn begin_cycle(&mut self) {
        (self.ticks, self.used, self.used_idle) = (0, Duration::ZERO, Duration::ZERO);
        (self.at_work, self.at_rest) = (Felt::default(), Felt::default());
    }

    fn end_cycle(&mut self) {
        average(&mut self.beside, self.at_work);
        average(&mut self.alone, self.at_rest);
        let enough = (TICK * TICKS_AT_WORK).mul_f64(self.share * USED_MIN);
        let is_used = self.used >= enough;
        // Only the idle class lives on idle time. Beside other work, commands would feel both.
        let starves = !self.used_idle.is_zero()
            && self.used_idle < enough
            && self.used - self.used_idle < enough;
        // A stall during one rest raises the average for seconds, and anything would seem bearable.
        let last = self.at_work.mean().zip(self.at_rest.mean());
        let may_grow = is_used && last.is_some_and(|(beside, alone)| !is_felt(beside, alone));
        self.decide_delay(starves);
        self.begin_cycle();
        let (Some(beside), Some(alone)) = (self.beside, self.alone) else {
            return;
        };
        self.share = match is_felt(beside, alone) {
            true => self.share * REMAINS,
            false if may_grow => self.share + GAIN * self.processors,
            false => self.share,
        };
        self.share = self.share.clamp(self.least(), self.processors);
    }

    fn decide_delay(&mut self, starves: bool) {
        let rested = (TICK * (TICKS_AT_REST - 1)).mul_f64(self.processors);
        let is_used_up = Duration::from_nanos(self.at_rest.ran_ns) >= rested.mul_f64(USED_UP);
        match self.at_work.mean_took().zip(self.at_rest.mean_took()) {
            // Work that gets enough may owe that to a delay which commands feel.
            Some((beside, alone))
                if self.delay.is_felt(beside, alone) || (starves && is_used_up) =>
            {
                self.delay.was_wanted(TICK * TICKS, beside, alone);
            }
            _ => self.delay.was_useless(TICK * TICKS),
        }
    }

    fn least(&self) -> f64 {
        match self.is_behind() {
            true => SHARE_BEHIND,
            false => SHARE_MIN,
        }
    }
}

impl Felt {
    fn add(&mut self, other: Felt) {
        self.runs += other.runs;
        self.waited_ns += other.waited_ns;
        self.ran_ns += other.ran_ns;
        self.commands += other.commands;
        self.took_ns += other.took_ns;
    }

    fn mean_took(self) -> Option<Duration> {
        let mean = self.took_ns.checked_div(self.commands);
        mean.map(Duration::from_nanos)
    }

    fn mean(self) -> Option<f64> {
        (self.runs > 0).then(|| self.waited_ns as f64 / self.runs as f64)
    }
}

/// Whether threads wait too much longer beside background work than without it.
fn is_felt(beside: f64, alone: f64) -> bool {
    beside > alone * (1.0 + PART_MORE) + MORE.as_nanos() as f64
}

/// Moves an average towards the mean wait of a phase.
fn average(average: &mut Option<f64>, phase: Felt) {
    let Some(mean) = phase.mean() else {
        return;
    };
    *average = Some(match *average {
        None => mean,
        Some(before) => before + (mean - before) / CYCLES,
    });
}

#[cfg(test)]
mod tests;
