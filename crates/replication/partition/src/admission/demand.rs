//! Who has lately asked for how much new work, so that limits refuse the busiest first. Unlike turns,
//! this also knows what was refused. It reads no clock.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::turns::Lane;

/// All counts are halved after this time.
const HALF_LIFE: Duration = Duration::from_secs(1);
/// How long another lane is expected to ask again.
const RIVALRY: Duration = Duration::from_mins(1);
/// Tenants that are counted, and lanes of each. Further ones count as the busiest.
const COUNTED_MAX: usize = 256;

/// The commands of tenants, or of the lanes of one.
#[derive(Default)]
struct Counts<I> {
    each: BTreeMap<Lane, (u32, I)>,
    total: u32,
}

impl<I: Default> Counts<I> {
    /// Counts a command, and returns its sender's part of the mean, at most 1.
    fn add(&mut self, key: Lane) -> Option<(f64, &mut I)> {
        let senders = self.each.len() + usize::from(!self.each.contains_key(&key));
        if senders > COUNTED_MAX {
            return None;
        }
        let (count, inner) = self.each.entry(key).or_default();
        (*count, self.total) = (count.saturating_add(1), self.total.saturating_add(1));
        let part = f64::from(*count) * senders as f64 / f64::from(self.total);
        Some((part.min(1.0), inner))
    }

    fn halve(&mut self, times: u32, halve_inner: impl Fn(&mut I)) {
        self.each.retain(|_, (count, inner)| {
            halve_inner(inner);
            *count >>= times;
            *count > 0
        });
        self.total = self.each.values().map(|it| it.0).sum();
    }
}

pub(super) struct Demand {
    tenants: Counts<Counts<()>>,
    halved_at: Instant,
    /// The lane of the last command.
    last: Option<Lane>,
    has_rivals_until: Instant,
}

impl Demand {
    pub fn new(now: Instant) -> Demand {
        Demand {
            tenants: Counts::default(),
            halved_at: now,
            last: None,
            has_rivals_until: now,
        }
    }

    /// Counts a command. Returns how quiet its lane is: 0 if it asks as much as the mean, nearly 0.5
    /// beside busy processes, nearly 1 beside busy tenants, and `None` if nobody else asks.
    pub fn add(&mut self, lane: Lane, now: Instant) -> Option<f64> {
        let halvings = (now - self.halved_at).as_millis() / HALF_LIFE.as_millis();
        if halvings > 0 {
            let times = halvings.min(31) as u32;
            self.tenants
                .halve(times, |lanes| lanes.halve(times, |()| ()));
            self.halved_at = now;
        }
        if self.last.replace(lane).is_some_and(|last| last != lane) {
            self.has_rivals_until = now + RIVALRY;
        }
        let busyness = self.tenants.add(lane.of_tenant()).map(|(tenant, lanes)| {
            let own = lanes.add(lane).map_or(1.0, |(part, ())| part);
            tenant * own.midpoint(1.0)
        });
        (now < self.has_rivals_until).then(|| 1.0 - busyness.unwrap_or(1.0))
    }
}
