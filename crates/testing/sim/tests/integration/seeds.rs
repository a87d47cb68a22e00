//! Seeds that once found a bug, and others.

use skep_sim::{Settings, restore_in_place, run};

fn settings(seed: u64) -> Settings {
    Settings::of_seed(seed, None)
}

#[test]
fn seeds_that_once_found_a_bug_find_nothing() {
    crate::support::known(include_str!("../../seeds/known.txt"), settings);
}

#[test]
fn seeds_find_nothing() {
    crate::support::many(16, |seed| settings(seed).with_waiters_if(seed % 2 == 0));
}

#[test]
fn seeds_with_tenants_find_nothing() {
    crate::support::many(4, |seed| {
        settings(seed).with_waiters_if(true).with_tenants_if(true)
    });
}

#[test]
fn known_seeds_with_newer_processes_find_nothing() {
    crate::support::known(include_str!("../../seeds/known-newer.txt"), |seed| {
        settings(seed).with_newer()
    });
}

#[test]
fn in_place_restores_commit_everywhere_or_nowhere() {
    let seeds = std::env::var("SKEP_IN_PLACE_SEEDS");
    let seeds = seeds.map_or(30, |text| text.parse().expect("a number of seeds"));
    let commits =
        |seed| restore_in_place(seed, None).unwrap_or_else(|found| panic!("seed {seed}: {found}"));
    let all: Vec<usize> = (1..=seeds).map(commits).collect();
    assert!(all.iter().sum::<usize>() > 5 * all.len(), "{all:?}");
    assert_eq!(commits(1), all[0], "a seed repeats its run");
}

#[test]
fn a_seed_repeats_its_run() {
    let settings = settings(7);
    let (one, other) = (run(&settings), run(&settings));
    assert_eq!(one.counts, other.counts);
    assert_eq!(
        (one.simulated_ms, one.commands, one.batches),
        (other.simulated_ms, other.commands, other.batches)
    );
}
