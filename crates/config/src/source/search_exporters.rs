//! Java exporters that are skipped in test mode, because Camunda Process Test configures them.

use super::{ExporterValues, Source};
use crate::patterns::EXPORTERS;

/// Camunda's exporters that only feed its searches, which the built-in index answers here.
const SEARCH_CLASSES: [&str; 2] = [
    "io.camunda.exporter.rdbms.RdbmsExporter",
    "io.camunda.exporter.CamundaExporter",
];

/// Whether an exporter is skipped.
pub(crate) fn is_skipped(source: &Source, values: &ExporterValues) -> bool {
    let class = values.get("classname");
    class.is_some_and(|class| SEARCH_CLASSES.contains(&class.trim()))
        && matches!(source.boolean("zeebe.clock.controlled"), Ok(true))
}

/// Warnings about the exporters that are skipped.
pub(crate) fn warnings(source: &Source) -> Vec<String> {
    let all = EXPORTERS
        .iter()
        .flat_map(|prefix| source.exporters(prefix).unwrap_or_default());
    all.filter(|(_, values)| is_skipped(source, values))
        .map(|(id, _)| format!("the exporter '{id}' is ignored: nothing is written to its database, and searches use the built-in index"))
        .collect()
}
