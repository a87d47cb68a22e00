//! Reports the jobs and timers that the target of a migration defines differently.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::rest::{field, text_of};
use crate::text::{counted, line};

/// How many there are, by noun and description.
#[derive(Default)]
pub struct Outdated(BTreeMap<(&'static str, String), usize>);

impl Outdated {
    /// Counts those in the preview of one instance.
    pub fn add(&mut self, preview: &[u8]) {
        let preview: Value = serde_json::from_slice(preview).unwrap_or_default();
        for outdated in preview["waitsOutdated"].as_array().into_iter().flatten() {
            *self.0.entry(described(outdated)).or_default() += 1;
        }
    }

    /// The report; empty if there are none.
    pub fn text(&self, renews: bool, is_dry_run: bool) -> String {
        if self.0.is_empty() {
            return String::new();
        }
        let (head, advice) = match (renews, is_dry_run) {
            (true, true) => ("Would renew:\n", ""),
            (true, false) => ("Renewed:\n", ""),
            (false, true) => (
                "These would keep their old definition:\n",
                "--renew replaces them.\n",
            ),
            (false, false) => (
                "These keep their old definition:\n",
                "To correct types and headers, migrate them to the same version with --renew. For timers, see 'skep timers'.\n",
            ),
        };
        let lines = self.0.iter().map(|((noun, description), count)| {
            format!("  {} {}\n", counted(count, noun), line(description))
        });
        format!("{head}{}{advice}", String::from_iter(lines))
    }
}

fn described(outdated: &Value) -> (&'static str, String) {
    let wait = &outdated["wait"];
    let Some(job_type) = field(wait, "jobType") else {
        let event = text_of(wait, "eventId");
        return ("timer", format!("of {event}: the target has another time"));
    };
    let differences = outdated["differences"].as_array().into_iter().flatten();
    let differences = differences.filter_map(Value::as_str).map(|it| match it {
        "TYPE" => format!("type {}", text_of(outdated, "targetJobType")),
        other => format!("other {}", other.to_lowercase()),
    });
    let (element, differences) = (
        text_of(wait, "elementId"),
        Vec::from_iter(differences).join(", "),
    );
    (
        "job",
        format!("of type {job_type} at {element}: the target has {differences}"),
    )
}
