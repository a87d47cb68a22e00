//! The governor on a simulated machine: threads of commands and of background work share a few
//! processors, and the governor's own rules decide when background work may run.
//!
//! **Invariants**
//! - Background work always ends, however busy the node is. What others wait for, and what has gone
//!   on for very long, ends as with a quarter of a processor, even where the idle class gets no time.
//! - Threads of commands hardly wait longer for a processor than without it; where even the least
//!   share is felt, not longer than with that.
//! - Work does not begin with a share that has not been tried lately, and does not speed up while
//!   commands wait for the disk.
//! - Where small batches use up a processor, a commit delay leaves some of it to a backup. Where
//!   it makes commands slower it is given up, and where it cannot help there is none.

mod batches;
mod load;
mod machine;

use std::time::Duration;

use skep_governor::testkit::{
    BEHIND_AFTER, Class, MORE, PART_MORE, SHARE_BEHIND, SHARE_MIN, TICKS_AT_REST, TICKS_AT_WORK,
};

use crate::settings::Plant;
use crate::violation::{Check, Violation};

use batches::{Costs, work_beside};
use load::{Load, Task};
use machine::{Machine, Rule, Seen};

/// How long runs last that are only compared with.
const COMPARED: Duration = Duration::from_secs(8);

/// How much longer than in the ideal case background work may take: the governor probes, and
/// processors are busy at times.
const LATE: f64 = 1.5;

/// Mean wait for a processor, beyond the bearable one, that the search for the right share causes.
const PROBING: f64 = 1.5;

/// How many times as long commands may take on average, because of commit delays.
const DELAYED: f64 = 1.1;

/// The part of the time in which background work does not rest.
const AT_WORK: f64 = TICKS_AT_WORK as f64 / (TICKS_AT_WORK + TICKS_AT_REST) as f64;

/// One seed in so many has work for a quarter of an hour, which takes long to simulate.
const ENDLESS_EVERY: u64 = 4;

const SECOND: Duration = Duration::from_secs(1);

/// Lets the governor pace the background work of a node, which follows from the seed.
pub fn pace(seed: u64, plant: Option<Plant>) -> Check {
    let load = Load::of_seed(seed);
    larger_batches_leave_time(seed, plant)?;
    work_ends_and_is_hardly_felt(&load, plant)?;
    if load.is_busy() {
        awaited_work_ends_soon(&load, plant)?;
        new_work_begins_slowly(&load, plant)?;
        a_stall_is_no_rest(&load, plant)?;
    }
    if seed.is_multiple_of(ENDLESS_EVERY) {
        endless_work_gets_more(&load, plant)?;
        starved_work_leaves_the_idle_class(&load, plant)?;
    }
    Ok(())
}

fn governed(load: &Load, plant: Option<Plant>, limit: Duration) -> Seen {
    Machine::new(load, Rule::Governor(plant)).run(limit)
}

/// How long work may take that has this share.
fn time_for(needs: Duration, share: f64) -> Duration {
    needs.div_f64(share).mul_f64(LATE) + SECOND
}

fn not_ended(invariant: &'static str, load: &Load, limit: Duration) -> Check {
    let detail = format!("background work has not ended after {limit:?}: {load:?}");
    Err(Violation::new(invariant, detail))
}

fn work_ends_and_is_hardly_felt(load: &Load, plant: Option<Plant>) -> Check {
    let needs = || load.background.iter().map(|task| task.needs);
    let share = match load.is_busy() {
        true => SHARE_MIN * AT_WORK,
        false => load.processors.min(load.background.len()) as f64,
    };
    // Threads do not end at the same time.
    let limit = time_for(needs().sum(), share) + needs().max().unwrap_or_default();
    let governed = governed(load, plant, limit);
    if governed.left.iter().any(|left| !left.is_zero()) {
        return not_ended("pace", load, limit);
    }
    let alone = Machine::new(load, Rule::Alone).run(COMPARED).wait;
    let least = Machine::new(load, Rule::Least).run(COMPARED).wait;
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

/// Beside other background work, there is some that others wait for.
fn awaited_work_ends_soon(load: &Load, plant: Option<Plant>) -> Check {
    let awaited = Task {
        is_awaited: true,
        ..Task::of(SECOND)
    };
    let mut load = load.clone();
    load.background.insert(0, awaited);
    let limit = time_for(awaited.needs, SHARE_BEHIND * AT_WORK);
    match governed(&load, plant, limit).left[0].is_zero() {
        true => Ok(()),
        false => not_ended("awaited", &load, limit),
    }
}

/// Commands feel even the least share, and the work would take most of an hour with that.
fn endless_work_gets_more(load: &Load, plant: Option<Plant>) -> Check {
    let needs = SECOND * 120;
    let load = Load {
        processors: 1,
        commands: 100.0,
        background: vec![Task::of(needs)],
        long_steps: (1_000, Duration::from_millis(5)),
        ..load.clone()
    };
    let left = needs.saturating_sub(BEHIND_AFTER.mul_f64(SHARE_MIN * AT_WORK));
    let limit = BEHIND_AFTER + time_for(left, SHARE_BEHIND * AT_WORK);
    match governed(&load, plant, limit).left[0].is_zero() {
        true => Ok(()),
        false => not_ended("endless", &load, limit),
    }
}

/// Another program keeps the processors busy, and a backup would take most of an hour beside it.
fn starved_work_leaves_the_idle_class(load: &Load, plant: Option<Plant>) -> Check {
    let backup = Task {
        stands_back: true,
        ..Task::of(SECOND * 10)
    };
    let load = Load {
        commands: 100.0,
        background: vec![backup],
        is_crowded: true,
        ..load.clone()
    };
    let limit = BEHIND_AFTER + time_for(backup.needs, SHARE_BEHIND * AT_WORK);
    match governed(&load, plant, limit).left[0].is_zero() {
        true => Ok(()),
        false => not_ended("starved", &load, limit),
    }
}

/// The work before has ended long ago, or has hardly used the processors.
fn new_work_begins_slowly(load: &Load, plant: Option<Plant>) -> Check {
    let ended = Task::of(SECOND);
    let trickling = Task {
        waits: Duration::from_millis(20),
        ..ended
    };
    let new = Task {
        begin: SECOND * 45,
        ..Task::of(SECOND * 10)
    };
    for before in [ended, trickling] {
        let load = Load {
            background: vec![new, before],
            long_steps: (0, Duration::ZERO),
            ..load.clone()
        };
        first_work_begins_slowly("begin", &load, plant)?;
    }
    Ok(())
}

/// Checks that the first of the background tasks gets about the least share in its first second.
fn first_work_begins_slowly(invariant: &'static str, load: &Load, plant: Option<Plant>) -> Check {
    let task = load.background[0];
    let left = governed(load, plant, task.begin + SECOND).left[0];
    let used = task.needs.saturating_sub(left);
    if used > SECOND.mul_f64(SHARE_MIN * 2.0) {
        let detail = format!("new work has used {used:?} in its first second: {load:?}");
        return Err(Violation::new(invariant, detail));
    }
    Ok(())
}

/// The disk stalls, and work begins meanwhile.
fn a_stall_is_no_rest(load: &Load, plant: Option<Plant>) -> Check {
    let task = Task {
        begin: SECOND * 2,
        ..Task::of(SECOND * 10)
    };
    let load = Load {
        background: vec![task],
        stall: SECOND..SECOND * 4,
        ..load.clone()
    };
    first_work_begins_slowly("stall", &load, plant)
}

/// Commands need about half of the only processor, and their batches the rest.
fn larger_batches_leave_time(seed: u64, plant: Option<Plant>) -> Check {
    let fast_disk = Costs {
        commands: 0.45 + (seed % 16) as f64 / 100.0,
        batch: Duration::from_micros(700),
        sync: Duration::from_micros(500),
        is_crowded: false,
    };
    let slow_disk = Costs {
        batch: Duration::from_micros(100),
        sync: Duration::from_millis(4),
        ..fast_disk
    };
    for (costs, least) in [(fast_disk, SHARE_MIN), (slow_disk, 0.0)] {
        let (alone, _) = costs.with(Duration::ZERO);
        let shown = work_beside(seed, costs, Class::Idle, plant);
        if shown.backup < least || shown.took > alone.mul_f64(DELAYED) {
            let detail = format!("{shown:?}, and {alone:?} without a commit delay: {costs:?}");
            return Err(Violation::new("delay", detail));
        }
    }
    let crowded = Costs {
        commands: 0.1,
        is_crowded: true,
        ..fast_disk
    };
    for (costs, class) in [(crowded, Class::Idle), (fast_disk, Class::Usual)] {
        let shown = work_beside(seed, costs, class, plant);
        if !shown.delay.is_zero() {
            let detail = format!("commits are delayed in vain: {shown:?}: {class:?}, {costs:?}");
            return Err(Violation::new("vain", detail));
        }
    }
    Ok(())
}
