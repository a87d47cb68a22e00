//! Checks that docs/reference/metrics.md has a row for each metric, and for nothing else. A test of
//! `skep` compares types and labels with those of a running broker.

use std::collections::BTreeSet;

use crate::repository::{Document, Source};

pub const PATH: &str = "docs/reference/metrics.md";

/// Directories of the code that registers metrics.
const OWNERS: [&str; 4] = [
    "crates/backup/backup-service/src/",
    "crates/node/broker/src/",
    "crates/node/cluster/src/",
    "crates/api/management/src/health.rs",
];
/// Prefixes of their names.
const FAMILIES: [&str; 9] = [
    "process_cpu_",
    "process_max_",
    "process_open_",
    "process_resident_",
    "zeebe_",
    "atomix_",
    "grpc_",
    "http_",
    "skep_",
];

/// Finds violations.
pub fn problems<'a>(document: &Document, sources: impl Iterator<Item = &'a Source>) -> Vec<String> {
    let is_owned = |source: &Source| OWNERS.iter().any(|owner| source.path.starts_with(owner));
    let owned = sources.filter(|source| is_owned(source) && source.is_product());
    let registered: BTreeSet<&str> = owned.flat_map(|source| names(&source.text)).collect();
    let rows = document.text.lines().filter_map(|line| {
        let (name, _) = line.strip_prefix("| `")?.split_once('`')?;
        Some(name)
    });
    let rows: BTreeSet<&str> = rows.collect();
    // Counters are registered without the suffix `_total`.
    let family = |row: &str| registered.contains(row.strip_suffix("_total").unwrap_or(row));
    let unknown = rows
        .iter()
        .filter(|row| !registered.contains(*row) && !family(row));
    let is_missing =
        |name: &&&str| !rows.contains(**name) && !rows.contains(format!("{name}_total").as_str());
    let unknown = unknown.map(|row| format!("{PATH}: there is no metric {row}"));
    let missing = registered.iter().filter(is_missing);
    let missing = missing.map(|name| format!("{PATH}: no row for the metric {name}"));
    unknown.chain(missing).collect()
}

/// String literals of a source that are names of metrics.
fn names(source: &str) -> impl Iterator<Item = &str> {
    source.split('"').skip(1).step_by(2).filter(|text| {
        let is_of_name = |letter: char| letter.is_ascii_lowercase() || letter == '_';
        FAMILIES.iter().any(|family| text.starts_with(family)) && text.chars().all(is_of_name)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_and_surplus_metric_rows_are_found() {
        let source = Source {
            path: "crates/node/broker/src/metrics.rs".into(),
            text: "register(r, \"skep_a\", \"A\"); register(r, \"skep_b\", \"B\");".to_owned(),
        };
        let document = Document {
            path: PATH.into(),
            text: "| `skep_a_total` | counter | | A |\n| `skep_c` | gauge | | C |\n".to_owned(),
        };
        assert_eq!(
            problems(&document, std::iter::once(&source)),
            [
                "docs/reference/metrics.md: there is no metric skep_c",
                "docs/reference/metrics.md: no row for the metric skep_b"
            ]
        );
    }
}
