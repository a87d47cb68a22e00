//! Compares the seconds in which background work runs with those next to them, in which it rests.
//! What the host of a virtual machine does changes within minutes, and so hits both alike.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use crate::report::Report;
use crate::rounds::Rounds;

/// Makes a broker's background work rest in every odd second of the clock.
pub const EVEN_SECONDS: &str = "SKEP_BACKGROUND_IN_EVEN_SECONDS";

/// The milliseconds of a second in which instances count: the broker notices the change a moment
/// later, and the last ones would end in the next second.
const COUNTED: Range<u32> = 60..980;

/// Instances that a second needs for a p99. The first and the last one of a phase may have fewer.
pub const ENOUGH: usize = 100;

/// Latencies in microseconds, by phase and by the second of their planned start.
#[derive(Default)]
pub struct Seconds(BTreeMap<(usize, u64), Vec<u64>>);

/// An even second and the next one.
type Pair<'a> = [&'a [u64]; 2];

impl Seconds {
    /// Takes the latency of an instance that was planned for this time since 1970.
    pub fn record(&mut self, phase: usize, planned: Duration, micros: u64) {
        if COUNTED.contains(&planned.subsec_millis()) {
            let second = self.0.entry((phase, planned.as_secs()));
            second.or_default().push(micros);
        }
    }

    /// Adds for each kind: the ratio of p99 in each round, p99 in all even and all odd seconds, and
    /// the median of the ratios of all pairs of seconds.
    pub fn compare(&self, rounds: &Rounds, report: &mut Report) {
        for (kind, name) in rounds.kinds.iter().enumerate() {
            let mut all = Vec::new();
            for round in 0..rounds.count {
                let pairs = self.pairs(rounds.phase(round, kind));
                let name = format!("{name}, even to odd seconds, round {}", round + 1);
                report.add(name, p99(&pairs, 0) / p99(&pairs, 1), "x");
                all.extend(pairs);
            }
            let (even, odd) = (p99(&all, 0), p99(&all, 1));
            report.add(format!("{name}, p99 in even seconds"), even, "ms");
            report.add(format!("{name}, p99 in odd seconds"), odd, "ms");
            report.add(format!("{name}, even to odd seconds"), even / odd, "x");
            let ratios = all.chunks(1).map(|pair| p99(pair, 0) / p99(pair, 1));
            let mut ratios: Vec<f64> = ratios.collect();
            ratios.sort_by(f64::total_cmp);
            let median = ratios.get(ratios.len() / 2).copied().unwrap_or(f64::NAN);
            let name = format!("{name}, median of {} pairs of seconds", ratios.len());
            report.add(name, median, "x");
        }
    }

    fn pairs(&self, phase: usize) -> Vec<Pair<'_>> {
        let seconds = self.0.range((phase, 0)..(phase + 1, 0));
        let even = seconds.filter(|((_, second), _)| second.is_multiple_of(2));
        let pairs = even.filter_map(|((_, second), even)| {
            Some([&even[..], &self.0.get(&(phase, second + 1))?[..]])
        });
        let is_whole = |pair: &Pair<'_>| pair.iter().all(|second| second.len() >= ENOUGH);
        pairs.filter(is_whole).collect()
    }
}

/// Of one side of these pairs, in milliseconds.
fn p99(pairs: &[Pair<'_>], side: usize) -> f64 {
    p99_of(pairs.iter().flat_map(|pair| pair[side]).copied().collect())
}

/// Of latencies in microseconds, in milliseconds.
pub fn p99_of(mut all: Vec<u64>) -> f64 {
    all.sort_unstable();
    let micros = all.get(all.len() * 99 / 100);
    micros.map_or(f64::NAN, |micros| *micros as f64 / 1e3)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_even_second_is_compared_with_the_next_one() {
        let rounds = Rounds {
            kinds: &["beside"],
            count: 1,
        };
        let mut seconds = Seconds::default();
        let micros = [9_000, 2_000, 1_000, 6_000, 4_000, 1_000, 1_000, 9_000];
        for (second, micros) in (1..).zip(micros) {
            for millis in 0..1_000 {
                let micros = if millis < 50 { 99_000 } else { micros };
                seconds.record(0, Duration::from_millis(second * 1_000 + millis), micros);
            }
        }
        let mut report = Report::default();
        seconds.compare(&rounds, &mut report);
        let table = report.table();
        assert!(table.contains("| beside, p99 in even seconds | 6.00 ms |\n"));
        assert!(table.contains("| beside, p99 in odd seconds | 4.00 ms |\n"));
        assert!(table.ends_with("| beside, median of 3 pairs of seconds | 1.50 x |\n"));
    }
}
