//! The controller on a simulated machine.

use super::*;
use crate::limits::IDLE_CLASS_TIMES;

/// Threads that wake up 1,000 times in a tick, on a machine where background work delays them in
/// proportion to its share.
struct Machine {
    /// Mean wait without background work.
    alone_ns: f64,
    /// What background work on one processor adds to it.
    harm_ns: f64,
}

impl Machine {
    fn felt(&self, allowed: Allowed) -> Felt {
        let share = match allowed {
            Allowed::Everything => 2.0,
            Allowed::Share(share) => share,
            Allowed::Nothing => 0.0,
        };
        let mean = self.alone_ns + self.harm_ns * share;
        Felt {
            runs: 1_000,
            waited_ns: (mean * 1_000.0) as u64,
            ..Felt::default()
        }
    }

    /// Runs for some cycles, and returns the shares at their ends.
    fn run(&self, controller: &mut Controller, cycles: u32) -> Vec<f64> {
        let mut allowed = Allowed::Share(controller.share());
        let mut shares = Vec::new();
        for _ in 0..cycles {
            for _ in 0..TICKS {
                if let Allowed::Share(share) = allowed {
                    controller.used(TICK.mul_f64(share), Class::Usual);
                }
                allowed = controller.tick(Some(self.felt(allowed)), true);
            }
            shares.push(controller.share());
        }
        shares
    }
}

fn mean(shares: &[f64]) -> f64 {
    shares.iter().sum::<f64>() / shares.len() as f64
}

#[test]
fn without_commands_everything_is_allowed_at_once() {
    let mut controller = Controller::new(2);
    assert_eq!(controller.tick(None, false), Allowed::Everything);
    controller.tick(Some(Felt::default()), true);
    let rested = controller.tick(Some(Felt::default()), false);
    assert_eq!(rested, Allowed::Everything);
}

#[test]
fn the_share_settles_where_commands_hardly_feel_it() {
    let machine = Machine {
        alone_ns: 20_000.0,
        harm_ns: 10_000.0,
    };
    let mut controller = Controller::new(2);
    let shares = machine.run(&mut controller, 300);
    // An additional 3 % and 3 us are bearable: a share of 0.36.
    let settled = mean(&shares[100..]);
    assert!((0.2..0.4).contains(&settled), "{settled}");
}

#[test]
fn work_that_nobody_feels_gets_all_processors() {
    let machine = Machine {
        alone_ns: 5_000.0,
        harm_ns: 0.0,
    };
    let mut controller = Controller::new(4);
    assert_eq!(machine.run(&mut controller, 200).last(), Some(&4.0));
}

#[test]
fn work_that_hurts_at_any_share_still_gets_on() {
    let machine = Machine {
        alone_ns: 1_000.0,
        harm_ns: 1e9,
    };
    let mut controller = Controller::new(2);
    let shares = machine.run(&mut controller, 200);
    assert!(shares.iter().all(|share| *share >= SHARE_MIN));
    assert!(mean(&shares[100..]) < SHARE_MIN + GAIN);
}

#[test]
fn a_stall_during_a_rest_does_not_raise_the_share() {
    let machine = Machine {
        alone_ns: 50_000.0,
        harm_ns: 200_000.0,
    };
    let mut controller = Controller::new(2);
    machine.run(&mut controller, 20);
    for tick in 0..TICKS {
        let waited_ns = if tick < FIRST_AT_REST { 60 } else { 5_000 } * 1_000;
        controller.tick(
            Some(Felt {
                runs: 1,
                waited_ns,
                ..Felt::default()
            }),
            true,
        );
    }
    let shares = machine.run(&mut controller, 20);
    assert!(shares.iter().all(|share| *share == SHARE_MIN), "{shares:?}");
}

#[test]
fn work_that_does_not_end_gets_more_until_it_has_a_break() {
    let machine = Machine {
        alone_ns: 1_000.0,
        harm_ns: 1e9,
    };
    let mut controller = Controller::new(2);
    let cycles = BEHIND_AFTER.div_duration_f64(TICK * TICKS) as u32;
    let shares = machine.run(&mut controller, cycles + 10);
    assert_eq!(shares[cycles as usize - 2], SHARE_MIN);
    assert_eq!(shares.last(), Some(&SHARE_BEHIND));
    controller.had_break(Duration::from_secs(11));
    let shares = machine.run(&mut controller, cycles - 2);
    assert_eq!(shares.last(), Some(&SHARE_MIN));
}

#[test]
fn work_in_the_idle_class_is_behind_only_if_it_gets_little() {
    let is_behind_with = |processors: f64| {
        let mut controller = Controller::new(2);
        for _ in 0..(BEHIND_AFTER * 3).div_duration_f64(TICK) as u32 {
            controller.used(TICK.mul_f64(processors), Class::Idle);
            controller.tick(Some(Felt::default()), true);
        }
        controller.is_behind()
    };
    assert!(is_behind_with(IDLE_CLASS_ENOUGH * 0.5));
    assert!(!is_behind_with(IDLE_CLASS_ENOUGH * 1.1));
}

#[test]
fn work_after_a_long_break_begins_with_the_least_share() {
    let machine = Machine {
        alone_ns: 5_000.0,
        harm_ns: 0.0,
    };
    let mut controller = Controller::new(2);
    machine.run(&mut controller, 200);
    controller.had_break(TICK);
    assert!(controller.share() > 1.9, "{}", controller.share());
    controller.had_break(Duration::from_secs(15));
    assert_eq!(controller.share(), SHARE_MIN);
}

#[test]
fn a_share_that_is_not_used_does_not_grow() {
    let felt = Felt {
        runs: 1_000,
        waited_ns: 5_000_000,
        ..Felt::default()
    };
    let mut controller = Controller::new(2);
    for _ in 0..200 * TICKS {
        controller.used(TICK.mul_f64(0.1), Class::Usual);
        controller.tick(Some(felt), true);
    }
    let share = controller.share();
    assert!((0.2..0.3).contains(&share), "{share}");
}

#[test]
fn a_new_load_changes_the_share_within_seconds() {
    let harmless = Machine {
        alone_ns: 5_000.0,
        harm_ns: 0.0,
    };
    let sensitive = Machine {
        alone_ns: 5_000.0,
        harm_ns: 100_000.0,
    };
    let mut controller = Controller::new(2);
    harmless.run(&mut controller, 200);
    let shares = sensitive.run(&mut controller, 20);
    assert!(shares[19] < 2.0 * SHARE_MIN, "{shares:?}");
}

#[test]
fn where_waits_are_unknown_the_share_is_small() {
    let mut controller = Controller::new(8);
    for _ in 0..100 {
        assert_eq!(controller.tick(None, true), Allowed::Share(SHARE_BEHIND));
    }
}

#[test]
fn every_cycle_has_ticks_without_background_work() {
    let mut controller = Controller::new(2);
    let cycle = TICKS as usize;
    let ticks = (0..cycle * 10).map(|_| controller.tick(Some(Felt::default()), true));
    let rests = ticks.filter(|allowed| *allowed == Allowed::Nothing).count();
    assert_eq!(rests, 10 * TICKS_AT_REST as usize);
}

/// A controller after a minute in which commands have used up its only processor and felt nothing,
/// and a backup and a merge have had these parts of the share.
fn after_a_busy_minute(backup: f64, merge: f64) -> Controller {
    let felt = Felt {
        ran_ns: TICK.as_nanos() as u64,
        commands: 1,
        took_ns: 1_000_000,
        ..Felt::default()
    };
    let mut controller = Controller::new(1);
    for _ in 0..Duration::from_secs(60).div_duration_f64(TICK) as u32 {
        let share = TICK.mul_f64(controller.share());
        controller.used(share.mul_f64(backup) * IDLE_CLASS_TIMES, Class::Idle);
        controller.used(share.mul_f64(merge), Class::Usual);
        controller.tick(Some(felt), true);
    }
    controller
}

#[test]
fn commits_are_delayed_only_for_a_backup_that_gets_little() {
    let delay = |backup, merge| after_a_busy_minute(backup, merge).commit_delay();
    assert_eq!(
        [delay(0.1, 0.0), delay(0.3, 0.3)],
        [Duration::from_millis(1); 2]
    );
    assert_eq!(delay(0.9, 0.0), Duration::ZERO);
    let other_work = [delay(0.0, 0.1), delay(0.0, 0.9), delay(0.1, 0.9)];
    assert_eq!(other_work, [Duration::ZERO; 3]);
}

#[test]
fn the_commit_delay_is_forgotten_without_work_or_without_commands() {
    let mut controller = after_a_busy_minute(0.1, 0.0);
    controller.had_break(Duration::from_secs(60));
    assert_eq!(controller.commit_delay(), Duration::ZERO);
    let mut controller = after_a_busy_minute(0.1, 0.0);
    controller.tick(None, false);
    assert_eq!(controller.commit_delay(), Duration::ZERO);
}
