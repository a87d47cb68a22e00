//! Slows new work until a consumer of the partition's output keeps up: the index, the log archive or
//! another partition.
//!
//! **Invariant**: only a consumer that makes progress lowers the rate. An outage slows nothing.

use std::time::{Duration, Instant};

/// The lowest rate, in commands a second.
const RATE_MIN: f64 = 2.0;
/// The least time between two changes, in which the last one shows its effect.
const PERIOD: Duration = Duration::from_secs(1);
/// A consumer that has made no progress for this long is out of service.
const OUTAGE: Duration = Duration::from_secs(300);
/// After so long a step, the rate is lowered without waiting for a second one.
const LONG_STEP: Duration = Duration::from_secs(8);
/// After so many steps on time, the consumer has recovered, and the rate rises ever faster.
const RECOVERED_STEPS: i32 = 3;

/// The state of a consumer.
#[derive(Clone, Copy, Debug)]
pub struct Lag {
    /// Changes whenever it has done something.
    pub progress: u64,
    /// What it still has to do, in any unit.
    pub backlog: u64,
    /// Whether that is too much.
    pub is_late: bool,
}

/// The rate limit for one consumer.
#[derive(Debug, Default)]
pub struct Throttle {
    /// The last observation with progress, and the commands with new work until then.
    last: Option<(Instant, Lag, u64)>,
    rate: Option<f64>,
    /// Whether the rate rests on one long step, which may have been an outage.
    is_tentative: bool,
    /// The time before the last progress.
    step: Duration,
    /// Consecutive steps that were on time.
    timely_steps: i32,
}

impl Throttle {
    /// Commands with new work that may be evaluated a second; `None` for any number.
    pub const fn rate(&self) -> Option<f64> {
        self.rate
    }

    /// Adjusts the rate. `admitted` counts the commands with new work.
    pub fn observe(&mut self, lag: Lag, admitted: u64, now: Instant) {
        let Some((at, before, admitted_before)) = self.last else {
            // What builds up until its next progress may be due to an outage.
            self.last = Some((
                now,
                Lag {
                    is_late: false,
                    ..lag
                },
                admitted,
            ));
            return;
        };
        let period = now - at;
        // A limit ends sooner: when a step takes many times as long as the one before.
        if period > (self.step * 8).max(2 * LONG_STEP) {
            self.rate = None;
        }
        // A replica that has restarted counts from zero.
        if period > OUTAGE || admitted < admitted_before {
            *self = Throttle::default();
        } else if period >= PERIOD && (lag.progress != before.progress || lag.backlog == 0) {
            let actual = (admitted - admitted_before) as f64 / period.as_secs_f64();
            let (seconds, grows) = (period.as_secs_f64(), lag.backlog >= before.backlog);
            self.timely_steps = match lag.is_late {
                true => 0,
                false => (self.timely_steps + 1).min(2 * RECOVERED_STEPS),
            };
            if std::mem::take(&mut self.is_tentative) && period < LONG_STEP && !grows {
                self.rate = None;
            } else if !lag.is_late {
                let boost = 1 + (self.timely_steps - RECOVERED_STEPS).max(0);
                let factor = 1.1_f64.powf(seconds).min(1.2).powi(boost);
                self.rate = self
                    .rate
                    .filter(|rate| *rate < 1.7 * actual)
                    .map(|rate| rate * factor + 1.0);
            } else if period >= LONG_STEP || before.is_late && grows {
                self.is_tentative = self.rate.is_none() && period >= LONG_STEP;
                let factor = if grows {
                    0.85_f64.powf(seconds).max(0.1)
                } else {
                    0.85
                };
                self.rate = Some((actual * factor).max(RATE_MIN));
            }
            (self.last, self.step) = (Some((now, lag, admitted)), period);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Offers 1,000 commands a second for ten minutes to a consumer with this capacity in each second.
    /// Returns the admitted commands and the largest backlog.
    fn run(capacity: impl Fn(u32) -> u64) -> (u64, u64) {
        let (start, mut throttle) = (Instant::now(), Throttle::default());
        let (mut admitted, mut progress, mut largest) = (0, 0, 0);
        for second in 0..600 {
            admitted += throttle
                .rate()
                .map_or(1_000, |rate| (rate as u64).min(1_000));
            progress = admitted.min(progress + capacity(second));
            let backlog = admitted - progress;
            largest = largest.max(backlog);
            let lag = Lag {
                progress,
                backlog,
                is_late: backlog > 1_000,
            };
            throttle.observe(lag, admitted, start + PERIOD * second);
        }
        (admitted, largest)
    }

    #[test]
    fn slow_consumer_sets_the_rate() {
        let (admitted, largest) = run(|_| 300);
        assert!(
            admitted > 170_000 && largest < 5_000,
            "{admitted}, {largest}"
        );
    }

    #[test]
    fn consumer_whose_steps_grow_with_its_backlog_catches_up() {
        for capacity in [125, 500, 900] {
            let (start, mut throttle) = (Instant::now(), Throttle::default());
            let (mut admitted, mut progress, mut taken, mut ends) = (0, 0, 0, 0);
            for second in 0..3_000 {
                admitted += throttle
                    .rate()
                    .map_or(1_000, |rate| (rate as u64).min(1_000));
                if second >= ends {
                    progress = taken;
                }
                let backlog = admitted - progress;
                throttle.observe(
                    Lag {
                        progress,
                        backlog,
                        is_late: backlog > 3 * capacity,
                    },
                    admitted,
                    start + PERIOD * second,
                );
                if second >= ends && second % 5 == 0 {
                    (taken, ends) = (admitted, second + backlog.div_ceil(capacity) as u32);
                }
                assert!(
                    second < 1_500 || backlog < 20 * capacity,
                    "{capacity}/s at {second} s: {backlog}"
                );
            }
            assert!(admitted > 1_200 * capacity, "{capacity}/s: {admitted}");
        }
    }

    #[test]
    fn limit_ends_soon_after_the_consumer_has_recovered() {
        let (start, mut throttle) = (Instant::now(), Throttle::default());
        let mut admitted = 0;
        // An archive stores a segment every five seconds.
        for step in 0..30 {
            admitted += 5 * throttle
                .rate()
                .map_or(1_000, |rate| (rate as u64).min(1_000));
            let lag = Lag {
                progress: step.into(),
                backlog: 1,
                is_late: step < 15,
            };
            throttle.observe(lag, admitted, start + PERIOD * 5 * step);
            assert!(step != 14 || throttle.rate() == Some(RATE_MIN));
        }
        assert_eq!(throttle.rate(), None);
    }

    #[test]
    fn restarted_replica_begins_without_a_limit() {
        let (start, mut throttle) = (Instant::now(), Throttle::default());
        let lag = Lag {
            progress: 0,
            backlog: 0,
            is_late: false,
        };
        throttle.observe(lag, 100, start);
        throttle.observe(lag, 0, start + PERIOD);
        assert_eq!(throttle.rate(), None);
    }

    #[test]
    fn outage_and_its_catch_up_slow_nothing() {
        let (admitted, _) = run(|second| {
            if (100..300).contains(&second) {
                0
            } else {
                2_000
            }
        });
        assert!(admitted > 590_000, "{admitted}");
    }
}
