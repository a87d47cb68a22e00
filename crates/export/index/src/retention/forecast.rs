//! Projects the size of an index from the rate at which history has arrived. Pure.

use std::collections::BTreeMap;
use std::time::Duration;

use super::sample::Sample;
use crate::limits::{SAMPLES, UPKEEP};

/// Sizes are multiples of the present size.
#[derive(Debug)]
pub struct Forecast {
    /// What does not expire.
    running: f64,
    /// Each retention period, ascending, with the growth in a second.
    rates: Vec<(Duration, f64)>,
}

impl Forecast {
    /// From samples that are sorted by their end.
    pub fn new(samples: &[Sample], now: i64) -> Forecast {
        let share = |count: usize| count as f64 / SAMPLES as f64;
        // The clock may not be trusted.
        let now = samples.last().and_then(|it| it.end).unwrap_or(now).max(now);
        let mut ends = BTreeMap::<_, Vec<_>>::new();
        for sample in samples {
            ends.entry(sample.age).or_default().extend(sample.end);
        }
        let rate = |ends: &[i64], age| {
            let span = Duration::from_millis(ends.first().map_or(0, |it| now.abs_diff(*it)));
            share(ends.len()) / span.min(age).max(UPKEEP).as_secs_f64()
        };
        // The newest quarter shows a rising load, and the whole is not misled by a quiet night.
        let rates = ends.into_iter().map(|(age, ends)| {
            (
                age,
                rate(&ends, age).max(rate(&ends[ends.len() * 3 / 4..], age)),
            )
        });
        Forecast {
            running: share(samples.iter().filter(|it| it.end.is_none()).count()),
            rates: rates.collect(),
        }
    }

    /// The size if everything stays for its period.
    pub fn size(&self) -> f64 {
        let history = self
            .rates
            .iter()
            .map(|(age, rate)| age.as_secs_f64() * rate);
        self.running + history.sum::<f64>()
    }

    /// The age of the oldest history within a size; `None` if all of it fits.
    pub fn age_within(&self, size: f64) -> Option<Duration> {
        let mut left = size - self.running;
        if left <= 0.0 {
            return Some(Duration::ZERO);
        }
        for (index, (age, rate)) in self.rates.iter().enumerate() {
            let seconds = left / self.rates[index..].iter().map(|it| it.1).sum::<f64>();
            if seconds < age.as_secs_f64() {
                return Some(Duration::from_secs(seconds as u64));
            }
            left -= age.as_secs_f64() * rate;
        }
        None
    }
}
