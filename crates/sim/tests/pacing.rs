//! The governor on simulated machines: background work ends, and commands hardly feel it.

use skep_sim::{Plant, pace};

/// Seeds that must find nothing, and among which one must find a planted bug.
const SEEDS: u64 = 12;

/// The invariant by which a planted bug is found.
fn found_by(plant: Plant) -> &'static str {
    let mut found = (1..=SEEDS).filter_map(|seed| pace(seed, Some(plant)).err());
    let Some(violation) = found.next() else {
        panic!("{} was not found by {SEEDS} seeds", plant.name());
    };
    violation.invariant
}

#[test]
fn background_work_ends_and_commands_hardly_feel_it() {
    for seed in 1..=SEEDS {
        if let Err(violation) = pace(seed, None) {
            panic!("seed {seed}: {violation}");
        }
    }
}

#[test]
fn background_work_that_never_rests_is_noticed() {
    assert_eq!(found_by(Plant::PaceRestless), "wait");
}

#[test]
fn background_work_that_waits_for_quiet_is_noticed() {
    assert_eq!(found_by(Plant::PaceYields), "pace");
}

#[test]
fn awaited_work_in_the_line_of_all_other_is_noticed() {
    assert_eq!(found_by(Plant::PaceOneLine), "awaited");
}

#[test]
fn endless_work_with_the_least_share_is_noticed() {
    assert_eq!(found_by(Plant::PaceAgeless), "endless");
}

#[test]
fn shares_that_were_not_tried_lately_are_noticed() {
    assert_eq!(found_by(Plant::PaceUnusedGrows), "begin");
    assert_eq!(found_by(Plant::PaceRemembers), "begin");
}

#[test]
fn starved_work_in_the_idle_class_is_noticed() {
    assert_eq!(found_by(Plant::PaceIdleForGood), "starved");
}

#[test]
fn work_that_pays_too_little_is_noticed() {
    assert_eq!(found_by(Plant::PaceCheap), "wait");
}

#[test]
fn work_that_speeds_up_while_the_disk_stalls_is_noticed() {
    assert_eq!(found_by(Plant::PaceStallIsRest), "stall");
}

#[test]
fn a_commit_delay_that_is_missing_or_too_long_is_noticed() {
    assert_eq!(found_by(Plant::DelayNever), "delay");
    assert_eq!(found_by(Plant::DelayRestless), "delay");
}

#[test]
fn a_commit_delay_that_cannot_help_is_noticed() {
    assert_eq!(found_by(Plant::DelayAnywhere), "vain");
    assert_eq!(found_by(Plant::DelayForAll), "vain");
}
