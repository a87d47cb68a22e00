//! Who has lately asked for how much new work, so that fixed limits refuse the busiest first. Unlike
//! turns, this also knows what was refused. It reads no clock.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::turns::Lane;

/// All counts are halved after this time.
const HALF_LIFE: Duration = Duration::from_secs(1);
/// Lanes that are counted. Further ones count as the busiest.
const LANES_MAX: usize = 1_024;

pub(super) struct Demand {
    /// By lane, and by the lane that stands for its tenant.
    counts: BTreeMap<Lane, u32>,
    total: u32,
    halved_at: Instant,
}

impl Demand {
    pub const fn new(now: Instant) -> Demand {
        Demand {
            counts: BTreeMap::new(),
            total: 0,
            halved_at: now,
        }
    }

    /// Counts a command. Returns how quiet its lane is: 0 if nobody else asks, nearly 0.5 beside a
    /// busy process, and nearly 1 beside a busy tenant.
    pub fn add(&mut self, lane: Lane, now: Instant) -> f64 {
        let halvings = (now - self.halved_at).as_millis() / HALF_LIFE.as_millis();
        if halvings > 0 {
            let halve = |count: &mut u32| {
                *count >>= halvings.min(31);
                *count > 0
            };
            self.counts.retain(|_, count| halve(count));
            halve(&mut self.total);
            self.halved_at = now;
        }
        self.total = self.total.saturating_add(1);
        let mut share = |key: Lane| {
            if self.counts.len() >= LANES_MAX && !self.counts.contains_key(&key) {
                return 1.0;
            }
            let count = self.counts.entry(key).or_default();
            *count = count.saturating_add(1);
            f64::from(*count) / f64::from(self.total)
        };
        (1.0 - share(lane).midpoint(share(lane.of_tenant()))).max(0.0)
    }
}
