//! Samples the threads and tasks that can use only one CPU, and names those that use all of it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use skep_system::busy::{self, Reading};

const INTERVAL: Duration = Duration::from_secs(5);
/// The share of its time from which a part is full.
const FULL: f64 = 0.9;

/// The beginnings of the parts' names, and what helps if one is full. The first match counts.
const PARTS: [(&str, &str); 10] = [
    ("partition-", "Add partitions"),
    ("index-upkeep", "Add brokers"),
    ("index-restore", "It ends when the history is restored"),
    ("index-", "Add partitions"),
    ("journal-", "Add partitions"),
    ("log-writer", "Add brokers"),
    ("store-write", "Add brokers"),
    ("lane-", "Add brokers"),
    ("node-", "Spread the clients over more gateways"),
    ("grpc-client", "Give that client several connections"),
];

fn remedy(name: &str) -> Option<&'static str> {
    let found = PARTS.iter().find(|(prefix, _)| name.starts_with(prefix));
    found.map(|(_, remedy)| *remedy)
}

#[derive(Default)]
pub(super) struct SerialParts {
    sampled: Option<Instant>,
    before: BTreeMap<(String, u64), Duration>,
    /// By name. Of several parts with one name, the busiest of each interval counts.
    pub totals: BTreeMap<String, Duration>,
    /// The parts that were full in the last interval.
    full: BTreeSet<String>,
    /// A sentence for each part that was also full in the interval before.
    pub causes: Vec<String>,
}

impl SerialParts {
    /// Takes a sample if one is due, and returns whether it did. `is_saturated` tells whether the
    /// CPUs were since the last one; then no single part is the limit.
    pub fn sample(&mut self, now: Instant, is_saturated: impl FnOnce() -> bool) -> bool {
        // A simulation must not depend on the machine's load.
        let is_due =
            skep_governor::is_governed() && self.sampled.is_none_or(|it| now - it >= INTERVAL);
        if is_due {
            self.add(
                now,
                [busy::threads(), busy::tasks()].concat(),
                is_saturated(),
            );
        }
        is_due
    }

    fn add(&mut self, now: Instant, readings: Vec<Reading>, is_saturated: bool) {
        let interval = self.sampled.replace(now).map(|it| now - it);
        let before = std::mem::take(&mut self.before);
        let mut busiest = BTreeMap::<String, Duration>::new();
        for Reading { name, id, time } in readings {
            if remedy(&name).is_some() {
                let key = (name, id);
                let more = time.saturating_sub(before.get(&key).copied().unwrap_or_default());
                let most = busiest.entry(key.0.clone()).or_default();
                *most = more.max(*most);
                self.before.insert(key, time);
            }
        }
        // Gateways come and go, each with a new id.
        self.totals.retain(|name, _| busiest.contains_key(name));
        let was_full = std::mem::take(&mut self.full);
        self.causes.clear();
        for (name, time) in busiest {
            *self.totals.entry(name.clone()).or_default() += time;
            if is_saturated || interval.is_none_or(|it| time.div_duration_f64(it) < FULL) {
                continue;
            }
            if let Some(remedy) = remedy(&name).filter(|_| was_full.contains(&name)) {
                self.causes.push(format!(
                    "The part {name} uses a whole CPU, and cannot use the idle ones. {remedy}"
                ));
            }
            self.full.insert(name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The causes after each interval, in which some parts are busy for so many seconds.
    fn run(intervals: &[(&[(&str, u64)], bool)]) -> (Vec<String>, SerialParts) {
        let (mut parts, mut now) = (SerialParts::default(), Instant::now());
        let mut times = BTreeMap::<usize, Duration>::new();
        parts.add(now, Vec::new(), false);
        let causes = intervals.iter().map(|(busy, is_saturated)| {
            let readings = busy.iter().enumerate().map(|(id, (name, seconds))| {
                let time = times.entry(id).or_default();
                *time += Duration::from_secs(*seconds);
                let (name, id, time) = ((*name).to_owned(), id as u64, *time);
                Reading { name, id, time }
            });
            now += INTERVAL;
            parts.add(now, readings.collect(), *is_saturated);
            parts.causes.concat()
        });
        (causes.collect(), parts)
    }

    #[test]
    fn a_part_is_named_while_it_stays_full_beside_idle_cpus() {
        let (full, light) = (&[("partition-2", 5)][..], &[("partition-2", 4)][..]);
        let intervals = [full, full, full, full, light].into_iter().zip(1..);
        let (causes, _) = run(&Vec::from_iter(intervals.map(|(it, n)| (it, n == 3))));
        let named =
            "The part partition-2 uses a whole CPU, and cannot use the idle ones. Add partitions";
        assert_eq!(causes, ["", named, "", "", ""]);
    }

    #[test]
    fn only_the_busiest_of_one_name_counts_and_no_pool_of_threads() {
        let busy = &[
            ("grpc-client", 3),
            ("grpc-client", 2),
            ("tokio-rt-worker", 5),
        ][..];
        let (causes, parts) = run(&[(busy, false), (busy, false)]);
        assert_eq!(causes, ["", ""]);
        let totals = [("grpc-client".to_owned(), Duration::from_secs(6))];
        assert_eq!(parts.totals, totals.into());
    }
}
