//! Compares latencies beside kinds of background work with those without any, in turn and in
//! several rounds.

use crate::report::{Latencies, Report};

/// The kind with which the others are compared.
pub const WITHOUT: usize = 0;

/// The phases of an open loop: one for each kind in each round, and one that is not compared.
pub struct Rounds {
    /// What runs beside commands. The first one is [`WITHOUT`].
    pub kinds: &'static [&'static str],
    /// How often each is measured.
    pub count: usize,
}

impl Rounds {
    /// The phase of a kind in a round.
    pub const fn phase(&self, round: usize, kind: usize) -> usize {
        round * self.kinds.len() + kind
    }

    /// The phase between two measurements.
    pub const fn other(&self) -> usize {
        self.phase(self.count, 0)
    }

    /// The number of all phases.
    pub const fn phases(&self) -> usize {
        self.other() + 1
    }

    /// Adds p99 of each kind in each round and in all together, and the median of its ratios to that
    /// without.
    pub fn compare(&self, latencies: &[Latencies], report: &mut Report) {
        let p99 = |round: usize, kind: usize| p99_of(&latencies[self.phase(round, kind)]);
        for (kind, name) in self.kinds.iter().enumerate() {
            for round in 0..self.count {
                let name = format!("p99 {name}, round {}", round + 1);
                report.add(name, p99(round, kind), "ms");
            }
            let all = self.of_all_rounds(latencies, kind);
            report.add(format!("p99 {name}, all rounds"), p99_of(&all), "ms");
            let ratios = (0..self.count).map(|round| p99(round, kind) / p99(round, WITHOUT));
            let mut ratios: Vec<f64> = ratios.collect();
            ratios.sort_by(f64::total_cmp);
            if kind != WITHOUT {
                let ratio = ratios[self.count / 2];
                report.add(format!("p99 {name}, to that without"), ratio, "x");
            }
        }
    }

    fn of_all_rounds(&self, latencies: &[Latencies], kind: usize) -> Latencies {
        let mut all = crate::report::latencies();
        (0..self.count).for_each(|round| all += &latencies[self.phase(round, kind)]);
        all
    }
}

/// In milliseconds.
fn p99_of(latencies: &Latencies) -> f64 {
    latencies.value_at_quantile(0.99) as f64 / 1e3
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::latencies;

    #[test]
    fn each_round_is_compared_with_its_own_latencies_without() {
        let rounds = Rounds {
            kinds: &["without", "beside"],
            count: 3,
        };
        let micros = [1_000, 2_000, 100, 300, 500, 500, 60_000];
        assert_eq!(micros.len(), rounds.phases());
        let recorded = micros.map(|micros| {
            let mut recorded = latencies();
            recorded.saturating_record(micros);
            recorded
        });
        let mut report = Report::default();
        rounds.compare(&recorded, &mut report);
        let table = report.table();
        assert!(table.contains("| p99 without, all rounds | 1.00 ms |\n"));
        assert!(table.ends_with("| p99 beside, to that without | 2.00 x |\n"));
    }
}
