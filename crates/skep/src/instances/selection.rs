//! Combines filter words and options into the filter of an instance search.
//!
//! **Invariants**
//! - No condition replaces another one on the same field.
//! - The id of a deployed process means that process, even if it is also a filter word.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::api::{Api, PAGE, text_of};
use super::arguments::InstanceFilter;
use super::filter::condition;
use super::words::{self, Matching, Word};
use crate::failure::{Code, Failure};
use crate::text::line;

const PROCESS: &str = "processDefinitionId";

/// The conditions that the arguments stand for; see [`all_of`].
pub async fn conditions(
    api: &Api,
    given: &InstanceFilter,
    matching: Matching,
) -> Result<Vec<Value>, Failure> {
    let (mut required, mut elements) = (Vec::new(), Vec::new());
    let mut groups: BTreeMap<&str, Vec<Value>> = BTreeMap::new();
    for word in &given.words {
        match resolve(api, word, matching).await? {
            Word::Required(filter) => required.push(filter),
            Word::Alternative(group, filter) => groups.entry(group).or_default().push(filter),
            Word::Process(id) => groups
                .entry(PROCESS)
                .or_default()
                .push(json!({PROCESS: condition(&id)})),
            Word::Element(element) => elements.push(words::text(&element, matching)),
            Word::Text => required.push(words::anywhere(word)),
        }
    }
    required.extend(given.state.map(|state| json!({"state": state.name()})));
    required.extend(given.incident.then(|| json!({"hasIncident": true})));
    required.extend(
        given
            .since
            .iter()
            .map(|since| json!({"startDate": {"$gte": since.0}})),
    );
    let all: Vec<&Value> = required.iter().chain(groups.values().flatten()).collect();
    if !elements.is_empty() {
        groups.insert("element", at_elements(&elements, &all));
    }
    required.extend(
        groups
            .into_iter()
            .map(|(field, filters)| any_of(field, filters)),
    );
    Ok(required)
}

/// Parses a word; plain text that names a deployed process becomes a condition for it.
async fn resolve(api: &Api, word: &str, matching: Matching) -> Result<Word, Failure> {
    let parsed = words::parse(word, matching).map_err(|reason| {
        Failure::new(
            Code::Usage,
            format!("invalid filter '{}': {reason}", line(word)),
        )
    })?;
    let found = match &parsed {
        Word::Process(name) => process(api, name, matching).await?,
        Word::Text => process(api, word, matching).await?,
        _ if word.chars().all(char::is_alphabetic) => process(api, word, Matching::Exact).await?,
        _ => None,
    };
    Ok(match found {
        Some(condition) => words::field(PROCESS, condition),
        None if parsed == Word::Text && matching == Matching::Exact => {
            eprintln!(
                "note: no process has the id '{0}'. For a business id, write business:{0}",
                line(word)
            );
            Word::Process(word.to_owned())
        }
        None => parsed,
    })
}

/// The condition for the deployed processes that a text names, if there are any.
async fn process(api: &Api, name: &str, matching: Matching) -> Result<Option<Value>, Failure> {
    let is_id = !deployed(api, json!({PROCESS: condition(name)}))
        .await?
        .is_empty();
    if is_id || matching == Matching::Exact {
        return Ok(is_id.then(|| condition(name)));
    }
    let text = words::text(name, matching);
    let ids = deployed(api, json!({"$or": [{PROCESS: text}, {"name": text}]})).await?;
    Ok((!ids.is_empty()).then(|| json!({"$in": ids})))
}

/// The ids of the deployed processes that match.
async fn deployed(api: &Api, mut filter: Value) -> Result<Vec<String>, Failure> {
    filter["isLatestVersion"] = json!(true);
    let query = json!({"filter": filter, "page": {"limit": PAGE}});
    let found = api.search("/process-definitions/search", &query).await?;
    Ok(found
        .items
        .iter()
        .map(|item| text_of(item, PROCESS))
        .collect())
}

/// As in the console: the element is active unless only ended instances are selected, and it has
/// the incident if the other conditions ask for one.
fn at_elements(elements: &[Value], others: &[&Value]) -> Vec<Value> {
    let states: Vec<&Value> = others
        .iter()
        .copied()
        .filter(|other| other["state"].is_string())
        .collect();
    let all_states =
        |test: fn(&Value) -> bool| !states.is_empty() && states.iter().copied().all(test);
    let needs_incident = |other: &&Value| {
        let fields = [
            "hasIncident",
            "incidentCause",
            "errorMessage",
            "incidentCreationTime",
        ];
        other["state"].is_null() && fields.iter().any(|field| !other[field].is_null())
    };
    let mut common = json!({});
    if !all_states(|one| one["state"] == "COMPLETED" || one["state"] == "TERMINATED") {
        common["elementInstanceState"] = json!("ACTIVE");
        if all_states(|one| one["hasIncident"] == true) || others.iter().any(needs_incident) {
            common["hasElementInstanceIncident"] = json!(true);
        }
    }
    let by_id_or_name = |element| {
        ["elementId", "elementName"].map(|field| all_of([common.clone(), json!({field: element})]))
    };
    elements.iter().flat_map(by_id_or_name).collect()
}

fn any_of(field: &str, mut filters: Vec<Value>) -> Value {
    // A list may be much longer than an `$or`.
    let is_equality =
        |filter: &Value| filter[field].is_string() && *filter == json!({field: filter[field]});
    match filters.len() {
        1 => filters.remove(0),
        _ if filters.iter().all(is_equality) => {
            json!({field: {"$in": filters.iter().map(|filter| &filter[field]).collect::<Vec<_>>()}})
        }
        _ => json!({"$or": filters}),
    }
}

/// The filter that matches if all of these do. It uses `$and`, which earlier releases lack, only
/// for a repeated field.
pub fn all_of(filters: impl IntoIterator<Item = Value>) -> Value {
    let (mut merged, mut repeated) = (Map::new(), Vec::new());
    for filter in filters {
        match filter {
            Value::Object(fields) if !fields.keys().any(|field| merged.contains_key(field)) => {
                merged.extend(fields)
            }
            filter => repeated.push(filter),
        }
    }
    if !repeated.is_empty() {
        merged.insert("$and".to_owned(), Value::Array(repeated));
    }
    Value::Object(merged)
}
