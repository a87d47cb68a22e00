//! One processor whose commands are evaluated in batches, each with a fixed cost. A backup in the
//! idle class gets what they leave, and the governor decides the commit delay.
//!
//! Each tick has the mean values of a steady load, and now and then a stall.

use std::time::Duration;

use skep_governor::testkit::{Allowed, Class, Controller, Felt, TICK};

use crate::random::Random;
use crate::settings::Plant;

/// Ticks of a run: five minutes.
const TICKS: u32 = 15_000;

/// In so many of a thousand ticks, commands seem to take five times as long.
const STALLS: u64 = 20;

/// The part of a busy processor that even the lowest priority gets.
const CRUMBS: f64 = 0.003;

/// What commands cost.
#[derive(Debug, Clone, Copy)]
pub struct Costs {
    /// The part of the processor that they need whatever their batches are.
    pub commands: f64,
    /// Processor time of each batch, whatever it holds.
    pub batch: Duration,
    /// Time from the end of a batch until it is committed.
    pub sync: Duration,
    /// Whether commands come singly, and another program takes all the time between them.
    pub is_crowded: bool,
}

impl Costs {
    /// The mean time of a command with this commit delay, and the part of the processor that is
    /// used.
    pub fn with(&self, delay: Duration) -> (Duration, f64) {
        let without_queue = delay / 2 + self.batch + self.sync;
        let batch_after_batch = self.batch.div_f64(1.0 - self.commands);
        if self.is_crowded {
            (without_queue, self.commands)
        } else if delay > batch_after_batch {
            let batches = self.batch.div_duration_f64(delay);
            (without_queue, self.commands + batches)
        } else {
            (delay / 2 + batch_after_batch * 3 / 2 + self.sync, 1.0)
        }
    }
}

/// The mean values of a run.
#[derive(Debug, Clone, Copy, Default)]
pub struct Shown {
    /// Time of a command, without stalls.
    pub took: Duration,
    /// The part of the processor that the backup has had.
    pub backup: f64,
    /// The commit delay.
    pub delay: Duration,
}

/// Runs work that does not end beside commands, with a planted bug. In the idle class it is a backup;
/// other work mostly waits for the disk.
pub fn work_beside(seed: u64, costs: Costs, class: Class, plant: Option<Plant>) -> Shown {
    let (mut random, mut controller) = (Random::new(seed), Controller::new(1));
    let (mut works, mut shown) = (false, Shown::default());
    for _ in 0..TICKS {
        let delay = match plant {
            Some(Plant::DelayNever) => Duration::ZERO,
            _ if works || plant == Some(Plant::DelayRestless) => controller.commit_delay(),
            _ => Duration::ZERO,
        };
        let (took, used) = costs.with(delay);
        let backup = match works {
            true if class == Class::Usual || costs.is_crowded => CRUMBS,
            true => CRUMBS.max(1.0 - used),
            false => 0.0,
        };
        shown.took += took / TICKS;
        shown.delay += delay / TICKS;
        shown.backup += backup / f64::from(TICKS);
        let ran = match plant {
            Some(Plant::DelayAnywhere) => TICK,
            _ => TICK.mul_f64(used),
        };
        let took = if random.chance(STALLS) {
            took * 5
        } else {
            took
        };
        let felt = Felt {
            ran_ns: ran.as_nanos() as u64,
            commands: 1,
            took_ns: took.as_nanos() as u64,
            ..Felt::default()
        };
        let told = match plant {
            Some(Plant::DelayForAll) => Class::Idle,
            _ => class,
        };
        controller.used(TICK.mul_f64(backup), told);
        works = controller.tick(Some(felt), true) != Allowed::Nothing;
    }
    shown
}
