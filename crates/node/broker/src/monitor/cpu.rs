//! Tells whether the CPUs of this process are saturated, by it or by others.

use std::fs::read_to_string;
use std::ops::RangeInclusive;
use std::time::{Duration, Instant};

use skep_system::process::cpu_time;

/// The utilisation from which more work makes other work wait.
const SATURATED: f64 = 0.92;

/// The counters at the last look. Without `/proc`, CPUs are never saturated.
pub(super) struct Cpu {
    allowed: Vec<RangeInclusive<u32>>,
    quota: f64,
    at: Instant,
    own: Duration,
    /// Idle and all ticks of the allowed CPUs.
    ticks: (u64, u64),
}

impl Cpu {
    pub fn new() -> Cpu {
        let status = read_to_string("/proc/self/status").unwrap_or_default();
        let list = status
            .lines()
            .find_map(|line| line.strip_prefix("Cpus_allowed_list:"));
        let allowed = list
            .unwrap_or_default()
            .trim()
            .split(',')
            .filter_map(|range| {
                let (first, last) = range.split_once('-').unwrap_or((range, range));
                Some(first.parse().ok()?..=last.parse().ok()?)
            });
        Cpu {
            allowed: allowed.collect(),
            quota: quota(),
            at: Instant::now(),
            own: Duration::ZERO,
            ticks: (0, 0),
        }
    }

    /// Whether they were saturated since the last call.
    pub fn is_saturated(&mut self) -> bool {
        // A simulation must not depend on the machine's load.
        if !skep_governor::is_governed() {
            return false;
        }

        let (own, ticks) = (cpu_time().unwrap_or_default(), self.read_ticks());
        let used = own
            .saturating_sub(self.own)
            .div_duration_f64(self.at.elapsed())
            / self.quota;
        let idle = ticks.0.saturating_sub(self.ticks.0) as f64
            / ticks.1.saturating_sub(self.ticks.1) as f64;
        (self.at, self.own, self.ticks) = (Instant::now(), own, ticks);
        used > SATURATED || 1.0 - idle > SATURATED
    }

    fn read_ticks(&self) -> (u64, u64) {
        let stat = read_to_string("/proc/stat").unwrap_or_default();
        let lines = stat
            .lines()
            .filter_map(|line| line.strip_prefix("cpu")?.split_once(' '));
        let is_allowed = |cpu: &str| {
            cpu.parse()
                .is_ok_and(|cpu| self.allowed.iter().any(|it| it.contains(&cpu)))
        };
        lines
            .filter(|(cpu, _)| is_allowed(cpu))
            .fold((0, 0), |(idle, all), (_, fields)| {
                let fields = fields
                    .split(' ')
                    .take(8)
                    .filter_map(|field| field.parse::<u64>().ok());
                // The fourth and fifth are idle and iowait.
                (
                    idle + fields.clone().skip(3).take(2).sum::<u64>(),
                    all + fields.sum::<u64>(),
                )
            })
    }
}

/// The container's CPU limit, which the standard library would round.
fn quota() -> f64 {
    let exact = read_to_string("/sys/fs/cgroup/cpu.max")
        .ok()
        .and_then(|text| {
            let (quota, period) = text.trim().split_once(' ')?;
            Some(quota.parse::<f64>().ok()? / period.parse::<f64>().ok()?)
        });
    exact.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, usize::from) as f64)
}
