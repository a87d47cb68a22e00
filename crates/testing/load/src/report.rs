//! The results, as a table or as JSON.

use std::time::Duration;

use hdrhistogram::Histogram;

/// Latencies in microseconds, with three significant digits, up to a minute.
pub type Latencies = Histogram<u64>;

/// An empty histogram.
pub fn latencies() -> Latencies {
    Histogram::new_with_max(60_000_000, 3).expect("the bounds are in order")
}

/// Names and values in order.
#[derive(Debug, Default)]
pub struct Report {
    lines: Vec<(String, f64, &'static str)>,
}

impl Report {
    /// Adds a value and prints it, since the next one may take minutes.
    pub fn add(&mut self, name: impl Into<String>, value: f64, unit: &'static str) {
        let name = name.into();
        eprintln!("  {name}: {} {unit}", shown(value));
        self.lines.push((name, value, unit));
    }

    /// Adds a time.
    pub fn add_time(&mut self, name: impl Into<String>, time: Duration) {
        self.add(name, time.as_secs_f64() * 1e3, "ms");
    }

    /// Adds the quantiles of latencies.
    pub fn add_latencies(&mut self, name: &str, latencies: &Latencies) {
        for (quantile, label) in [(0.5, "p50"), (0.99, "p99"), (0.999, "p99.9")] {
            let micros = latencies.value_at_quantile(quantile);
            self.add(format!("{name}, {label}"), micros as f64 / 1e3, "ms");
        }
        self.add(
            format!("{name}, longest"),
            latencies.max() as f64 / 1e3,
            "ms",
        );
    }

    /// The results as a Markdown table.
    pub fn table(&self) -> String {
        let mut text = "| what | figure |\n|---|---|\n".to_owned();
        for (name, value, unit) in &self.lines {
            text.push_str(&format!("| {name} | {} {unit} |\n", shown(*value)));
        }
        text
    }

    /// The results as a JSON object that maps each name to its value and unit.
    pub fn json(&self) -> String {
        let lines = self.lines.iter().map(|(name, value, unit)| {
            let figure = serde_json::json!({ "value": value, "unit": unit });
            (name.clone(), figure)
        });
        format!("{}\n", serde_json::Value::Object(lines.collect()))
    }
}

/// Formats with at most three digits, which is all the precision that a shared machine allows.
pub fn shown(value: f64) -> String {
    match value.abs() {
        size if size >= 100.0 => format!("{value:.0}"),
        size if size >= 10.0 => format!("{value:.1}"),
        _ => format!("{value:.2}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_has_a_row_for_each_figure() {
        let mut report = Report::default();
        report.add("rate", 5123.4, "1/s");
        report.add("time", 2.5179, "ms");
        assert_eq!(
            report.table(),
            "| what | figure |\n|---|---|\n| rate | 5123 1/s |\n| time | 2.52 ms |\n"
        );
        assert_eq!(
            report.json(),
            "{\"rate\":{\"value\":5123.4,\"unit\":\"1/s\"},\"time\":{\"value\":2.5179,\"unit\":\"ms\"}}\n"
        );
    }
}
