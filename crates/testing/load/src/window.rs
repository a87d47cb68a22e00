//! Measures brokers under traffic for some time: throughput, latency, and the cost of an instance.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::broker::{Broker, Place, cpu_of};
use crate::failure::Failure;
use crate::stolen::Stolen;
use crate::table::Figures;
use crate::traffic::Traffic;

/// The column of completed instances per second.
pub const RATE: &str = "instances/s";
/// The columns of latencies.
pub const LATENCIES: [&str; 2] = ["p50, ms", "p99, ms"];

/// Counters that are reported per instance, with their columns.
const METRICS: [(&str, &str); 3] = [
    ("syncs", "skep_log_syncs_total"),
    ("commits", "atomix_commit_entries_rate_total"),
    ("log, bytes", "skep_log_written_bytes_total"),
];

/// The counters at the start of a measurement.
pub struct Window {
    begun: Instant,
    stolen: Stolen,
    cpu: Duration,
    client_cpu: Duration,
    switches: BTreeMap<String, u64>,
    metrics: [f64; METRICS.len()],
}

impl Window {
    /// Begins a measurement, and discards what the traffic has recorded so far.
    pub fn open(place: &Place, broker: &Broker, traffic: &Traffic) -> Result<Window, Failure> {
        traffic.take();
        Window::read(place, broker)
    }

    /// Counts costs from now on, because a restart has reset a broker's counters.
    pub fn rebase(&mut self, place: &Place, broker: &Broker) -> Result<(), Failure> {
        *self = Window {
            begun: self.begun,
            ..Window::read(place, broker)?
        };
        Ok(())
    }

    fn read(place: &Place, broker: &Broker) -> Result<Window, Failure> {
        Ok(Window {
            begun: Instant::now(),
            stolen: Stolen::now()?,
            cpu: broker.cpu()?,
            client_cpu: cpu_of(std::process::id())?,
            switches: broker.switches()?,
            metrics: place.metrics(METRICS.map(|(_, metric)| metric))?,
        })
    }

    /// Returns the figures since the start, and begins the next measurement.
    pub fn advance(
        &mut self,
        place: &Place,
        broker: &Broker,
        traffic: &Traffic,
    ) -> Result<Figures, Failure> {
        let outcome = traffic.take();
        let before = std::mem::replace(self, Window::read(place, broker)?);
        let (latencies, time) = (&outcome.latencies[0], self.begun - before.begun);
        if latencies.is_empty() {
            return Err(Failure::Program(format!(
                "no instance was completed in {time:.0?}"
            )));
        }
        let count = latencies.len() as f64;
        let millis = |quantile| latencies.value_at_quantile(quantile) as f64 / 1e3;
        let micros_each = |cpu: Duration| cpu.as_secs_f64() * 1e6 / count;
        // By thread, since the count of a thread disappears when it ends.
        let switches = self.switches.iter().map(|(thread, now)| {
            now.saturating_sub(before.switches.get(thread).copied().unwrap_or(0))
        });
        let mut figures = vec![
            (RATE, count / time.as_secs_f64()),
            (LATENCIES[0], millis(0.5)),
            (LATENCIES[1], millis(0.99)),
            ("CPU, us", micros_each(self.cpu - before.cpu)),
            ("switches", switches.sum::<u64>() as f64 / count),
        ];
        for (at, (column, _)) in METRICS.into_iter().enumerate() {
            figures.push((column, (self.metrics[at] - before.metrics[at]) / count));
        }
        figures.extend([
            ("memory, MB", broker.memory()?.0),
            ("refused", outcome.refused as f64),
            (
                "start p99, ms",
                outcome.answers.value_at_quantile(0.99) as f64 / 1e3,
            ),
            (
                "client CPU, us",
                micros_each(self.client_cpu - before.client_cpu),
            ),
            ("steal, %", before.stolen.percent_since()?),
        ]);
        Ok(figures)
    }
}
