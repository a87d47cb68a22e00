//! Compares each second beside background work with those seconds without it in which the machine's
//! host has taken about as much processor time. That time moves p99 more than anything Skep does.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::report::Report;
use crate::rounds::{Rounds, WITHOUT};
use crate::seconds::{ENOUGH, p99_of};
use crate::stolen::Stolen;

const SECOND: Duration = Duration::from_secs(1);

/// Each second is compared with at least so many others, and all that are as near as these.
const NEAREST: usize = 5;

/// What a second has shown of one phase.
struct Second {
    phase: usize,
    /// Ticks that the host has taken.
    stolen: u64,
    /// In milliseconds.
    p99: f64,
}

/// The seconds of a run.
pub struct Alike {
    seconds: Vec<Second>,
    /// Microseconds of the instances in the current second, by phase.
    recent: BTreeMap<usize, Vec<u64>>,
    /// When the current second began, and the stolen ticks until then.
    begun: (Instant, u64),
}

impl Alike {
    /// Begins the first second.
    pub fn begin() -> Alike {
        Alike {
            seconds: Vec::new(),
            recent: BTreeMap::new(),
            begun: (Instant::now(), Stolen::ticks()),
        }
    }

    /// Takes the latency of an instance that has just ended.
    pub fn record(&mut self, phase: usize, micros: u64) {
        self.recent.entry(phase).or_default().push(micros);
        if self.begun.0.elapsed() >= SECOND {
            let now = (Instant::now(), Stolen::ticks());
            let (_, before) = std::mem::replace(&mut self.begun, now);
            self.end_second(now.1.saturating_sub(before));
        }
    }

    fn end_second(&mut self, stolen: u64) {
        for (phase, micros) in std::mem::take(&mut self.recent) {
            if micros.len() >= ENOUGH {
                let p99 = p99_of(micros);
                self.seconds.push(Second { phase, stolen, p99 });
            }
        }
    }

    /// Adds for each kind the geometric mean of the ratios of p99, in each round and in all.
    pub fn compare(&self, rounds: &Rounds, report: &mut Report) {
        let of = |round: usize, kind: usize| {
            let phase = rounds.phase(round, kind);
            let seconds = self.seconds.iter();
            seconds.filter(move |second| second.phase == phase)
        };
        let without = (0..rounds.count).flat_map(|round| of(round, WITHOUT));
        let without: Vec<&Second> = without.collect();
        for (kind, name) in rounds.kinds.iter().enumerate().skip(1) {
            let mut all = Vec::new();
            for round in 0..rounds.count {
                let ratios = of(round, kind).map(|one| one.p99 / p99_near(one.stolen, &without));
                let ratios: Vec<f64> = ratios.collect();
                let name = format!("p99 {name}, to like seconds, round {}", round + 1);
                report.add(name, geometric_mean(&ratios), "x");
                all.extend(ratios);
            }
            let name = format!("p99 {name}, to like seconds, all {} seconds", all.len());
            report.add(name, geometric_mean(&all), "x");
        }
    }
}

/// The usual p99 of the seconds in which the host has taken about so much.
fn p99_near(stolen: u64, seconds: &[&Second]) -> f64 {
    let distance = |second: &&Second| second.stolen.abs_diff(stolen);
    let mut distances: Vec<u64> = seconds.iter().map(distance).collect();
    distances.sort_unstable();
    let farthest = distances.into_iter().take(NEAREST).max();
    let near = seconds.iter().filter(|one| Some(distance(one)) <= farthest);
    geometric_mean(&Vec::from_iter(near.map(|second| second.p99)))
}

fn geometric_mean(values: &[f64]) -> f64 {
    let sum: f64 = values.iter().map(|value| value.ln()).sum();
    (sum / values.len() as f64).exp()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_host_is_not_taken_for_background_work() {
        let rounds = Rounds {
            kinds: &["without", "beside"],
            count: 1,
        };
        let mut alike = Alike::begin();
        // Work doubles p99, and a busy host makes it tenfold. Without work, the host is mostly busy.
        let kinds_of_seconds = [(0, 0, 5), (0, 50, 40), (1, 1, 40), (1, 48, 3)];
        for (phase, stolen, count) in kinds_of_seconds {
            let micros = 1_000 * (phase as u64 + 1) * if stolen > 9 { 10 } else { 1 };
            for _ in 0..count {
                alike.recent.insert(phase, vec![micros; ENOUGH]);
                alike.end_second(stolen);
            }
        }
        alike.recent.insert(1, vec![999_000; ENOUGH - 1]);
        alike.end_second(0);
        let mut report = Report::default();
        alike.compare(&rounds, &mut report);
        let all = "| p99 beside, to like seconds, all 43 seconds | 2.00 x |\n";
        assert!(report.table().ends_with(all), "{}", report.table());
    }
}
