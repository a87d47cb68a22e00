//! Runs seeds that must find nothing.

use std::time::{Duration, Instant};

use skep_sim::{Report, Settings, describe, fresh_seed, replay_line, run};

fn check(settings: &Settings) -> Report {
    let report = run(settings);
    if let Some(found) = &report.found {
        panic!("{}", describe(settings, found));
    }
    report
}

/// Runs the seeds of a list. A line has a seed and the coverage marks that its run must reach, since
/// every change to the simulator changes the run.
pub fn known(list: &str, settings: impl Fn(u64) -> Settings) {
    let mut outdated = Vec::new();
    for line in list.lines() {
        let mut words = line
            .split('#')
            .next()
            .unwrap_or_default()
            .split_whitespace();
        let Some(seed) = words.next() else { continue };
        let settings = settings(seed.parse().expect("a line begins with a seed"));
        let marks: Vec<&str> = words.collect();
        assert!(!marks.is_empty(), "seed {seed} names no coverage mark");
        let reached = check(&settings).marks;
        for mark in marks.into_iter().filter(|mark| !reached.contains(mark)) {
            let replay = replay_line(&settings);
            outdated.push(format!("seed {seed} no longer reaches {mark}. To find one that does:\n  {replay} --seeds 5000 --verbose | grep -m1 {mark}"));
        }
    }
    assert!(outdated.is_empty(), "{}", outdated.join("\n"));
}

/// Runs so many seeds: the same ones each time, so that no change is refused for a bug that it has not
/// brought. With `SKEP_SIM_SECONDS`, runs new ones for that long instead.
pub fn many(count: u64, settings: impl Fn(u64) -> Settings) {
    let Ok(seconds) = std::env::var("SKEP_SIM_SECONDS") else {
        return (1..=count).for_each(|seed| drop(check(&settings(seed))));
    };
    let seconds = seconds.parse().expect("SKEP_SIM_SECONDS is a number");
    let first = fresh_seed();
    println!("fresh seeds from {first} on");
    // This limits only the number of seeds: what each seed finds does not depend on the clock.
    let until = Instant::now() + Duration::from_secs(seconds);
    let mut seed = first;
    while Instant::now() < until {
        check(&settings(seed));
        seed = seed.wrapping_add(1);
    }
    println!("{} fresh seeds found nothing", seed.wrapping_sub(first));
}
