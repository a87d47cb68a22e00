//! Random operator histories violate no invariant, and find every planted bug.

use std::time::{Duration, Instant};

use skep_sim::fresh_seed;
use skep_sim::histories::{BUGS, History};

const fn history(seed: u64) -> History {
    History {
        seed,
        steps: 30,
        bug: None,
    }
}

fn check(seed: u64) {
    let outcome = history(seed).run();
    assert!(
        outcome.violation.is_none(),
        "{}",
        history(seed).describe(&outcome)
    );
}

/// The same seeds each time; with `SKEP_SIM_SECONDS`, fresh ones for that long.
#[test]
fn histories_find_nothing() {
    let Ok(seconds) = std::env::var("SKEP_SIM_SECONDS") else {
        return (1..=40).for_each(check);
    };
    let seconds = seconds.parse().expect("SKEP_SIM_SECONDS is a number");
    let until = Instant::now() + Duration::from_secs(seconds);
    while Instant::now() < until {
        check(fresh_seed());
    }
}

/// Each of these once violated an invariant. A change to the operations changes what they do.
#[test]
fn histories_that_once_failed_find_nothing() {
    [2455, 3185, 4635, 7166, 7414, 8472, 8574, 9966, 10523]
        .into_iter()
        .for_each(check);
}

#[test]
fn each_planted_bug_is_found_by_its_invariant() {
    for (bug, name, invariant) in BUGS {
        let finds = |seed: &u64| {
            let outcome = History {
                bug: Some(bug),
                ..history(*seed)
            }
            .run();
            outcome
                .violation
                .is_some_and(|found| found.invariant == invariant)
        };
        let seed = (1..=200).find(finds);
        let seed = seed.unwrap_or_else(|| panic!("'{invariant}' does not find {name}"));
        println!("seed {seed} finds {name}");
        check(seed);
    }
}

#[test]
fn a_seed_repeats_its_history() {
    // The indented results may contain random names.
    let operations = |seed| {
        let mut trace = history(seed).run().trace;
        trace.retain(|line| !line.starts_with("  "));
        trace
    };
    for seed in 1..=3 {
        assert_eq!(operations(seed), operations(seed));
    }
}
