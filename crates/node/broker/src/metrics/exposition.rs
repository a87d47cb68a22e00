//! The text that Prometheus scrapes.
//!
//! The library writes OpenMetrics, where a counter family `x` has samples named `x_total`. The
//! result is served in the older text format, which every scraper reads. There, the family must
//! have the same name as its samples; otherwise a scraper treats them as untyped.

use prometheus_client::encoding::text::encode;
use prometheus_client::registry::Registry;
use std::collections::BTreeSet;

/// The text for all registered metrics.
pub fn text(registry: &Registry) -> String {
    let mut text = String::new();
    encode(&mut text, registry).expect("a String takes any text");
    as_text_format(&text)
}

/// Drops the samples of replicas that have left this broker, which would keep their last values.
/// A gateway's samples are about all partitions.
pub fn without_partitions(text: &str, left: &BTreeSet<u32>) -> String {
    let is_stale = |line: &&str| {
        let label = ["{partition=\"", ",partition=\""]
            .iter()
            .find_map(|it| line.split_once(it));
        let id = label.and_then(|(_, rest)| rest.split('"').next()?.parse().ok());
        !line.starts_with("zeebe_gateway_") && id.is_some_and(|id| left.contains(&id))
    };
    text.split_inclusive('\n')
        .filter(|line| !is_stale(line))
        .collect()
}

fn as_text_format(open_metrics: &str) -> String {
    let mut text = String::with_capacity(open_metrics.len() + open_metrics.len() / 16);
    let mut lines = open_metrics.lines().peekable();
    while let Some(line) = lines.next() {
        // The help text of a family precedes its type.
        let typed = lines
            .peek()
            .copied()
            .filter(|_| line.starts_with("# HELP "));
        let counter = type_line(line).or(typed.and_then(type_line));
        match counter.filter(|(_, kind)| *kind == "counter") {
            Some((family, _)) => {
                let (begin, rest) = line.split_once(family).expect("it is of this family");
                text.extend([begin, family, "_total", rest]);
            }
            None => text.push_str(line),
        }
        text.push('\n');
    }
    text
}

/// Family and type in a line `# TYPE family type`.
fn type_line(line: &str) -> Option<(&str, &str)> {
    line.strip_prefix("# TYPE ")?.split_once(' ')
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use prometheus_client::metrics::counter::Counter;
    use prometheus_client::metrics::gauge::Gauge;
    use prometheus_client::metrics::histogram::Histogram;

    use super::*;

    #[test]
    fn samples_are_called_as_their_types() {
        let mut registry = Registry::default();
        registry.register("a_jobs", "Jobs of a_jobs", Counter::<u64>::default());
        registry.register("b_open_total", "Open", Gauge::<i64>::default());
        registry.register("c_seconds", "Seconds", Histogram::new([1.0]));
        let text = text(&registry);
        let mut types = BTreeMap::new();
        for line in text.lines() {
            if let Some((family, kind)) = type_line(line) {
                assert!(text.contains(&format!("# HELP {family} ")), "{text}");
                types.insert(family, kind);
            } else if !line.starts_with('#') {
                let name = line.split([' ', '{']).next().unwrap();
                let of_histogram = ["_bucket", "_sum", "_count"].into_iter().find_map(|end| {
                    let family = name.strip_suffix(end)?;
                    types.get(family).filter(|kind| **kind == "histogram")
                });
                assert!(
                    types.contains_key(name) || of_histogram.is_some(),
                    "{name}: {text}"
                );
            }
        }
        assert_eq!(types["a_jobs_total"], "counter");
        assert_eq!(types["b_open_total"], "gauge");
        assert!(text.contains("\na_jobs_total 0\n"), "{text}");
    }
}
