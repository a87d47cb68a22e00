//! Sinks end up complete, or with a reported gap, and the simulation finds each planted bug.

use skep_exporter::testkit::Bug;
use skep_sim::{export, fresh_seed};

const SEEDS: u64 = 400;

#[test]
fn sinks_are_complete_or_have_a_reported_gap() {
    let number = |name| {
        std::env::var(name)
            .ok()
            .map(|text| text.parse().expect(name))
    };
    let count = number("SKEP_EXPORT_SEEDS");
    let first = number("SKEP_EXPORT_SEED").unwrap_or(count.map_or(1, |_| fresh_seed() / 2));
    let run = |seed| {
        export(seed, None).unwrap_or_else(|found| panic!("SKEP_EXPORT_SEED={seed}: {found}"))
    };
    let gaps = Vec::from_iter((first..first + count.unwrap_or(SEEDS)).map(run));
    println!(
        "{} seeds from {first} on; {} have gaps",
        gaps.len(),
        gaps.iter().filter(|it| **it > 0).count()
    );
    assert_eq!(run(first), gaps[0], "a seed repeats its run");
}

#[test]
fn planted_bugs_of_exporters_are_found() {
    for (bug, invariant) in [
        (Bug::EmptySinkIsNew, "complete"),
        (Bug::PositionTrusted, "complete"),
        (Bug::CheckpointNotInherited, "complete"),
        (Bug::CopyTrusted, "exclusive"),
        (Bug::GapsNotReplicated, "complete"),
    ] {
        let found = (1..=SEEDS).find_map(|seed| export(seed, Some(bug)).err());
        assert_eq!(
            found.map(|found| found.invariant),
            Some(invariant),
            "{bug:?}"
        );
    }
}
