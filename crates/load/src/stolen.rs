//! The time that a virtual machine was ready to run while its host ran something else. Latencies say
//! little about Skep if that is more than a few hundredths.

use std::time::{Duration, Instant};

use crate::failure::Failure;
use crate::report::{Latencies, Report, latencies};

/// How often [`Undisturbed`] looks at the stolen time.
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// The kinds of time in `/proc/stat` that do not overlap. The last one is the stolen time.
const KINDS: usize = 8;

/// Ticks of all processors since the machine started.
#[derive(Debug, PartialEq, Eq)]
pub struct Stolen {
    stolen: u64,
    all: u64,
}

impl Stolen {
    /// Reads the machine's counters.
    pub fn now() -> Result<Stolen, Failure> {
        let text = std::fs::read_to_string("/proc/stat");
        let text = text.map_err(|error| Failure::io("read /proc/stat", error))?;
        let unknown = || Failure::Program("/proc/stat has no stolen time".to_owned());
        Stolen::parse(&text).ok_or_else(unknown)
    }

    fn parse(text: &str) -> Option<Stolen> {
        let fields = text.split_ascii_whitespace().skip(1).take(KINDS);
        let ticks: Vec<u64> = fields.map_while(|field| field.parse().ok()).collect();
        Some(Stolen {
            stolen: *ticks.get(KINDS - 1)?,
            all: ticks.iter().sum(),
        })
    }

    /// Reports which part of the time between this reading and now is stolen.
    pub fn report_since(&self, report: &mut Report) -> Result<(), Failure> {
        let now = Stolen::now()?;
        let stolen = now.stolen.saturating_sub(self.stolen) as f64;
        let all = now.all.saturating_sub(self.all).max(1) as f64;
        report.add(
            "processor time that the host took",
            100.0 * stolen / all,
            "%",
        );
        Ok(())
    }
}

/// The latencies of those times in which the host has taken nothing.
pub struct Undisturbed {
    /// By phase.
    pub latencies: Vec<Latencies>,
    /// Phase and microseconds of each instance since the last look.
    recent: Vec<(usize, u64)>,
    looked_at: Instant,
    /// Stolen ticks at the last two looks: what was delayed before a look may end after it.
    stolen: [Option<u64>; 2],
}

impl Undisturbed {
    /// For so many phases.
    pub fn new(phases: usize) -> Undisturbed {
        Undisturbed {
            latencies: (0..phases).map(|_| latencies()).collect(),
            recent: Vec::new(),
            looked_at: Instant::now(),
            stolen: [None; 2],
        }
    }

    /// Takes the latency of an instance that has just ended.
    pub fn record(&mut self, phase: usize, micros: u64) {
        self.recent.push((phase, micros));
        if self.looked_at.elapsed() >= LOOK_EVERY {
            self.looked_at = Instant::now();
            self.saw(Stolen::now().ok().map(|now| now.stolen));
        }
    }

    fn saw(&mut self, stolen: Option<u64>) {
        let [earlier, last] = self.stolen;
        self.stolen = [last, stolen];
        let counts = stolen.is_some() && stolen == earlier;
        for (phase, micros) in self.recent.drain(..).filter(|_| counts) {
            self.latencies[phase].saturating_record(micros);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latencies_count_unless_time_was_stolen_during_or_right_before_them() {
        let mut undisturbed = Undisturbed::new(1);
        for (micros, stolen) in (1..).zip([7, 7, 7, 8, 8, 8]) {
            undisturbed.recent.push((0, micros));
            undisturbed.saw(Some(stolen));
        }
        let counted = undisturbed.latencies[0].iter_recorded();
        let counted: Vec<u64> = counted.map(|one| one.value_iterated_to()).collect();
        assert_eq!(counted, [3, 6]);
    }

    #[test]
    fn time_of_guests_is_not_counted_twice() {
        let read = Stolen::parse("cpu  10 1 5 70 2 0 2 10 4 0\ncpu0 1 1");
        let (stolen, all) = (10, 100);
        assert_eq!(read, Some(Stolen { stolen, all }));
        assert_eq!(Stolen::parse("cpu  10 1 5 70\ncpu0 1 1 1 1"), None);
    }
}
