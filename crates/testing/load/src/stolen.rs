//! The time that a virtual machine was ready to run while its host ran something else. Latencies say
//! little about Skep if that is more than a few hundredths.

use crate::failure::Failure;
use crate::report::Report;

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

    /// The percentage of the time between this reading and now that is stolen.
    pub fn percent_since(&self) -> Result<f64, Failure> {
        let now = Stolen::now()?;
        let stolen = now.stolen.saturating_sub(self.stolen) as f64;
        Ok(100.0 * stolen / now.all.saturating_sub(self.all).max(1) as f64)
    }

    /// Reports that percentage.
    pub fn report_since(&self, report: &mut Report) -> Result<(), Failure> {
        report.add(
            "processor time that the host took",
            self.percent_since()?,
            "%",
        );
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_of_guests_is_not_counted_twice() {
        let read = Stolen::parse("cpu  10 1 5 70 2 0 2 10 4 0\ncpu0 1 1");
        let (stolen, all) = (10, 100);
        assert_eq!(read, Some(Stolen { stolen, all }));
        assert_eq!(Stolen::parse("cpu  10 1 5 70\ncpu0 1 1 1 1"), None);
    }
}
