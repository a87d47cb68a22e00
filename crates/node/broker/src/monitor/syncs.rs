//! Estimates how long the log's syncs take, including one that does not return.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use skep_log::LogStats;

/// Samples of which the median counts, so that a single slow sync changes nothing.
const SAMPLES: usize = 11;
/// An idle disk gives no samples, and must not stay slow for ever.
const SAMPLE_AGE_MAX: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct Syncs {
    /// The number and the seconds of all syncs at the last look.
    total: (u64, f64),
    awaited_since: Option<Instant>,
    samples: VecDeque<(Instant, Duration)>,
}

impl Syncs {
    pub fn observe(&mut self, log: &LogStats, now: Instant) -> Duration {
        let total = (log.sync_times.count, log.sync_times.seconds);
        let before = std::mem::replace(&mut self.total, total);
        let running = self
            .awaited_since
            .filter(|_| log.is_awaited && total.0 == before.0);
        self.awaited_since = running.or(log.is_awaited.then_some(now));
        let mean = Duration::try_from_secs_f64((total.1 - before.1) / (total.0 - before.0) as f64);
        self.samples.extend(
            running
                .map(|since| now - since)
                .or(mean.ok())
                .map(|it| (now, it)),
        );
        self.samples.retain(|(at, _)| now - *at < SAMPLE_AGE_MAX);
        self.samples
            .drain(..self.samples.len().saturating_sub(SAMPLES));
        let mut sorted = Vec::from_iter(self.samples.iter().map(|(_, sample)| *sample));
        sorted.resize(SAMPLES, Duration::ZERO);
        sorted.sort_unstable();
        sorted[SAMPLES / 2]
    }
}
