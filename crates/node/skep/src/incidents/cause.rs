//! Causes of incidents as the gateway counts them, and the incidents themselves as far as their
//! repair needs them.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use skep_query::cause::{SEPARATOR, Template};

use crate::failure::Failure;
use crate::rest::{Api, field, text_of};

/// Different messages that are counted for one cause.
const MESSAGES_MAX: usize = 1_000;

/// Incidents with the same cause.
pub struct Cause {
    /// Identifies it between two commands.
    pub number: String,
    /// The numbers that its incidents have: several if their messages differ in one word.
    pub numbers: BTreeSet<String>,
    /// What kind of error it is.
    pub error_type: String,
    /// What the messages have in common.
    pub message: String,
    /// How many incidents have it.
    pub count: u64,
    /// When the first of them began, before any failed retries.
    pub since: String,
    /// When the last of them began.
    pub last_seen: String,
    /// The most frequent messages, each with its `incidentCount`.
    pub variants: Vec<Value>,
    process_names: Vec<String>,
    element_names: Vec<String>,
    processes: Vec<String>,
    elements: Vec<String>,
}

/// A summary of some incidents of one cause.
#[derive(Default)]
pub struct Subset {
    count: u64,
    since: String,
    last_seen: String,
    template: Option<Template>,
    numbers: BTreeSet<String>,
    messages: BTreeMap<String, u64>,
    processes: BTreeSet<String>,
    elements: BTreeSet<String>,
}

impl Subset {
    /// Adds an incident as the API answers it.
    pub fn add(&mut self, incident: &Value) {
        let (message, time) = (
            text_of(incident, "errorMessage"),
            text_of(incident, "creationTime"),
        );
        if self.count == 0 || time < self.since {
            self.since.clone_from(&time);
        }
        if time > self.last_seen {
            self.last_seen = time;
        }
        self.count += 1;
        self.numbers.insert(text_of(incident, "cause"));
        self.template
            .get_or_insert_with(|| Template::new(&message))
            .merge(&message);
        if self.messages.len() < MESSAGES_MAX || self.messages.contains_key(&message) {
            *self.messages.entry(message).or_default() += 1;
        }
        self.processes
            .insert(text_of(incident, "processDefinitionId"));
        self.elements.insert(text_of(incident, "elementId"));
    }
}

/// An incident that can be retried.
#[derive(Debug, Clone)]
pub struct Stuck {
    /// Its key.
    pub key: String,
    /// Its job, if it is about one.
    pub job: Option<String>,
    /// Whether the job's retries are used up. Otherwise it keeps those that it has.
    pub lacks_retries: bool,
    /// The element instance that cannot go on.
    pub element: String,
}

impl Stuck {
    /// Reads an incident as the API answers it.
    pub fn new(incident: &Value) -> Stuck {
        Stuck {
            key: text_of(incident, "incidentKey"),
            job: field(incident, "jobKey").map(str::to_owned),
            lacks_retries: text_of(incident, "errorType").ends_with("NO_RETRIES"),
            element: text_of(incident, "elementInstanceKey"),
        }
    }
}

impl Cause {
    /// Reads a cause as the API answers it.
    pub fn new(item: &Value) -> Cause {
        let names = |field: &str| {
            let names = item[field].as_array().into_iter().flatten();
            names.filter_map(Value::as_str).map(str::to_owned).collect()
        };
        let numbers =
            BTreeSet::from_iter(text_of(item, "cause").split(SEPARATOR).map(str::to_owned));
        // A merged cause has a number of its own, so that none of its members selects the others.
        let number = match numbers.len() {
            1 => text_of(item, "cause"),
            _ => {
                let identity = ["errorType", "message", "processDefinitionIds", "elementIds"]
                    .map(|name| &item[name]);
                skep_query::cause::number(&json!(identity).to_string(), "")
            }
        };
        Cause {
            number,
            numbers,
            error_type: text_of(item, "errorType"),
            message: text_of(item, "message"),
            count: item["incidentCount"].as_u64().unwrap_or_default(),
            since: field(item, "firstSeenTime")
                .map_or_else(|| text_of(item, "firstCreationTime"), str::to_owned),
            last_seen: text_of(item, "lastCreationTime"),
            variants: item["variants"].as_array().cloned().unwrap_or_default(),
            process_names: names("processNames"),
            element_names: names("elementNames"),
            processes: names("processDefinitionIds"),
            elements: names("elementIds"),
        }
    }

    /// Whether this is its number, or the whole message of a merged cause.
    pub fn is_named(&self, typed: &str) -> bool {
        self.number == typed || self.numbers.len() > 1 && self.message == typed
    }

    /// Describes only some of its incidents.
    pub fn narrow(&mut self, subset: Subset) {
        if subset.count == self.count {
            return;
        }
        if !subset.processes.iter().eq(&self.processes) {
            self.process_names.clear();
        }
        if !subset.elements.iter().eq(&self.elements) {
            self.element_names.clear();
        }
        self.processes = Vec::from_iter(subset.processes);
        self.elements = Vec::from_iter(subset.elements);
        (self.count, self.since, self.last_seen) = (subset.count, subset.since, subset.last_seen);
        // A template cannot blank a word.
        if let (1, Some(number)) = (subset.numbers.len(), subset.numbers.first()) {
            self.number.clone_from(number);
            self.message = subset.template.map(|one| one.text()).unwrap_or_default();
        }
        let mut messages = Vec::from_iter(subset.messages);
        messages.sort_by_key(|(_, count)| Reverse(*count));
        messages.truncate(self.variants.len());
        let variant = |(message, count)| json!({"message": message, "incidentCount": count});
        self.variants = messages.into_iter().map(variant).collect();
    }

    /// The first of the processes, and how many others there are.
    pub fn processes(&self) -> String {
        several(&self.process_names, &self.processes)
    }

    /// The same for the elements.
    pub fn elements(&self) -> String {
        several(&self.element_names, &self.elements)
    }

    /// For programs.
    pub fn to_json(&self) -> Value {
        json!({
            "cause": self.number,
            "causes": self.numbers,
            "errorType": self.error_type,
            "message": self.message,
            "count": self.count,
            "since": self.since,
            "processDefinitionIds": self.processes,
            "elementIds": self.elements,
            "lastSeen": self.last_seen,
            "processNames": self.process_names,
            "elementNames": self.element_names,
            "variants": self.variants,
        })
    }
}

/// The causes of the matching incidents, the most frequent one first.
pub async fn causes(api: &Api, filter: &Value) -> Result<Vec<Cause>, Failure> {
    let path = "/incidents/statistics/by-cause?mergeSimilar=true";
    Ok(api
        .all(path, filter)
        .await?
        .iter()
        .map(Cause::new)
        .collect())
}

/// A narrowed cause has only the ids.
fn several(names: &[String], ids: &[String]) -> String {
    match if names.is_empty() { ids } else { names } {
        [] => "-".to_owned(),
        [one] => one.clone(),
        [first, others @ ..] => format!("{first} +{}", others.len()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_jobs_without_retries_get_new_ones() {
        let stuck = |kind: &str| Stuck::new(&json!({"jobKey": "3", "errorType": kind}));
        assert!(stuck("TASK_LISTENER_NO_RETRIES").lacks_retries);
        assert!(!stuck("SECRET_RESOLUTION_ERROR").lacks_retries);
    }

    #[test]
    fn a_cause_names_its_first_element_and_counts_the_others() {
        let cause = Cause::new(&json!({
            "cause": "64124076", "message": "order # is closed", "errorType": "JOB_NO_RETRIES",
            "incidentCount": 2, "firstCreationTime": "2026-01-02T00:00:00.000Z",
            "processDefinitionIds": ["order"], "elementIds": ["pay", "refund", "ship"],
        }));
        assert_eq!(
            (cause.processes(), cause.elements()),
            ("order".to_owned(), "pay +2".to_owned())
        );
    }
}
