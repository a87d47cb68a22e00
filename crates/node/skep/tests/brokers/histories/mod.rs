//! Random operator histories with real processes: `docs/internals/histories.md`.

mod drill;
mod operator;
mod released;

use operator::Operator;

fn setting(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |value| value.parse().unwrap())
}

#[test]
fn operator_histories_lose_nothing() {
    let (first, steps) = (
        setting("SKEP_HISTORY_SEED", 1),
        setting("SKEP_HISTORY_STEPS", 6),
    );
    for seed in first..first + setting("SKEP_HISTORIES", 2) {
        println!(
            "replay: SKEP_HISTORIES=1 SKEP_HISTORY_SEED={seed} SKEP_HISTORY_STEPS={steps} ./test campaign operator_histories"
        );
        let mut operator = Operator::new(seed);
        for step in 1..=steps {
            operator.step(step);
        }
    }
}
