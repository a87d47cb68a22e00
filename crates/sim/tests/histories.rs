//! Random operator histories violate no invariant, and find every planted bug.

use std::time::{Duration, Instant};

use skep_sim::fresh_seed;
use skep_sim::histories::{BUGS, Bug, Counted, Fate, Fault, History, Request, STANDBY_BUGS, Sweep};

const fn history(seed: u64) -> History {
    History {
        seed,
        steps: 30,
        standby: false,
        bug: None,
    }
}

const fn with_standby(seed: u64) -> History {
    History {
        steps: 20,
        standby: true,
        ..history(seed)
    }
}

fn check(history: History) {
    let outcome = history.run();
    assert!(
        outcome.violation.is_none(),
        "{}",
        history.describe(&outcome)
    );
}

/// The same seeds each time; with `SKEP_SIM_SECONDS`, fresh ones for that long.
fn check_seeds(kind: fn(u64) -> History, count: u64) {
    let Ok(seconds) = std::env::var("SKEP_SIM_SECONDS") else {
        return (1..=count).map(kind).for_each(check);
    };
    let seconds = seconds.parse().expect("SKEP_SIM_SECONDS is a number");
    let until = Instant::now() + Duration::from_secs(seconds);
    while Instant::now() < until {
        check(kind(fresh_seed()));
    }
}

#[test]
fn histories_find_nothing() {
    check_seeds(history, 40);
}

#[test]
fn standby_histories_find_nothing() {
    check_seeds(with_standby, 12);
}

/// With `SKEP_SIM_SECONDS`, every fault at every request, with both sizes of sites.
fn sweep(request: Request, usual: &[(usize, Fault, Counted)]) {
    let all = [1, 3].map(|brokers| Fault::ALL.map(|fault| (brokers, fault, Counted::Requests)));
    let is_campaign = std::env::var_os("SKEP_SIM_SECONDS").is_some();
    for &(brokers, fault, counted) in if is_campaign {
        all.as_flattened()
    } else {
        usual
    } {
        let sweep = Sweep {
            request,
            brokers,
            fault,
            counted,
        };
        let struck = sweep.run(None).unwrap_or_else(|outcome| {
            panic!("{}\n{:?}", outcome.trace.join("\n"), outcome.violation)
        });
        println!("{sweep:?}: {struck} runs");
        assert!(struck > 1, "{sweep:?} misses the role change");
    }
}

const USUAL_FAULTS: [(usize, Fault, Counted); 5] = [
    (3, Fault::KillPrimary, Counted::Writes),
    (3, Fault::KillStandby, Counted::Writes),
    (1, Fault::LoseResponse, Counted::Writes),
    (1, Fault::DelayWrite, Counted::Revisions),
    (1, Fault::KillSender, Counted::Requests),
];

#[test]
fn a_switchover_survives_a_fault_at_each_step() {
    sweep(Request::Switchover, &USUAL_FAULTS);
}

#[test]
fn a_promotion_survives_a_fault_at_each_step() {
    sweep(Request::Promote(Fate::Alive), &USUAL_FAULTS);
}

#[test]
fn two_promotions_survive_a_fault_at_each_step() {
    let faults = [Fault::KillSender, Fault::LoseResponse].map(|fault| (1, fault, Counted::Writes));
    sweep(Request::PromoteTwice(Fate::Alive), &faults);
}

/// Each of these once violated an invariant. A change to the operations changes what they do.
#[test]
fn histories_that_once_failed_find_nothing() {
    [2455, 3185, 4635, 7166, 7414, 8472, 8574, 9966, 10523]
        .into_iter()
        .map(history)
        .for_each(check);
}

#[test]
fn each_planted_bug_is_found_by_its_invariant() {
    find_bugs(history, &BUGS);
}

#[test]
fn each_planted_bug_of_a_standby_is_found_by_its_invariant() {
    // Random histories may take many seeds to place a fault at the commit.
    let sweep = Sweep {
        request: Request::Switchover,
        brokers: 1,
        fault: Fault::Disconnect,
        counted: Counted::Revisions,
    };
    assert!(sweep.run(None).is_ok());
    for planted @ (bug, name, invariant) in STANDBY_BUGS {
        match sweep.run(Some(bug)).err().and_then(|run| run.violation) {
            Some(found) if found.invariant == invariant => println!("the sweep finds {name}"),
            _ => find_bugs(with_standby, &[planted]),
        }
    }
}

fn find_bugs(history: fn(u64) -> History, bugs: &[(Bug, &str, &str)]) {
    for &(bug, name, invariant) in bugs {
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
        check(history(seed));
    }
}

#[test]
fn a_seed_repeats_its_history() {
    // The indented results may contain random names.
    let operations = |history: History| {
        let mut trace = history.run().trace;
        trace.retain(|line| !line.starts_with("  "));
        trace
    };
    for one in (1..=3).flat_map(|seed| [history(seed), with_standby(seed)]) {
        assert_eq!(operations(one), operations(one));
    }
}
