//! Combines filter words and options into the filter of an instance search.
//!
//! **Invariants**
//! - No condition replaces another one on the same field.
//! - The id of a process, also of a deleted one, means that process, even if it is a filter word.
//! - A command changes only instances that the list shows for the same words.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

use super::arguments::InstanceFilter;
use super::words::{self, Matching, Word};
use crate::failure::{Code, Failure};
use crate::rest::filter::{condition, even_if_deleted};
use crate::rest::{Api, text_of};
use crate::text::line;

const PROCESS: &str = "processDefinitionId";

/// The conditions of a list; see [`all_of`].
pub async fn to_list(
    api: &Api,
    given: &InstanceFilter,
    matching: Matching,
) -> Result<Vec<Value>, Failure> {
    Ok(conditions(
        given,
        resolve_all(api, given, matching).await?,
        matching,
    ))
}

/// The conditions of a command that changes instances: exact matches among those of the list.
pub async fn to_change(api: &Api, given: &InstanceFilter) -> Result<Vec<Value>, Failure> {
    let words = resolve_all(api, given, Matching::Exact).await?;
    check_processes(&words)?;
    let mut all = conditions(given, words, Matching::Exact);
    let words = resolve_all(api, given, Matching::Loose).await?;
    let mut listed = conditions(given, words, Matching::Loose);
    listed.retain(|condition| !all.contains(condition));
    all.extend(listed);
    Ok(all)
}

/// Whether a word is more than text to search for, or the filter that it is part of finds something.
pub async fn is_known(api: &Api, word: &str, given: &InstanceFilter) -> Result<bool, Failure> {
    if resolve(api, word, Matching::Loose).await? != Word::Text {
        return Ok(true);
    }
    let filter = all_of(to_list(api, given, Matching::Loose).await?);
    api.has("/process-instances/search", filter).await
}

/// An unknown process selects nothing. As an alternative to another one it would be ignored.
fn check_processes(words: &[(&str, Word)]) -> Result<(), Failure> {
    let Some((unknown, _)) = words.iter().find(|(_, word)| *word == Word::Text) else {
        return Ok(());
    };
    let text = format!(
        "'{}' is neither a process id nor a filter word. For a business id, write business:ID",
        line(unknown)
    );
    let processes = words.iter().filter(|(_, word)| {
        matches!(
            word,
            Word::Text | Word::Process(_) | Word::Alternative(PROCESS, _)
        )
    });
    if processes.count() > 1 {
        return Err(Failure::new(Code::Usage, text));
    }
    eprintln!("note: {text}");
    Ok(())
}

async fn resolve_all<'a>(
    api: &Api,
    given: &'a InstanceFilter,
    matching: Matching,
) -> Result<Vec<(&'a str, Word)>, Failure> {
    let mut words = Vec::new();
    for word in &given.words {
        words.push((word.as_str(), resolve(api, word, matching).await?));
    }
    Ok(words)
}

fn conditions(given: &InstanceFilter, words: Vec<(&str, Word)>, matching: Matching) -> Vec<Value> {
    let (mut required, mut elements, mut texts) = (Vec::new(), Vec::new(), Vec::new());
    let mut groups: BTreeMap<&str, Vec<Value>> = BTreeMap::new();
    for (word, meaning) in words {
        match meaning {
            Word::Required(filter) => required.push(filter),
            Word::Alternative(group, filter) => groups.entry(group).or_default().push(filter),
            Word::Process(id) => groups
                .entry(PROCESS)
                .or_default()
                .push(json!({PROCESS: condition(&id)})),
            Word::Element(element) => elements.push(words::text(&element, matching)),
            Word::Text if matching.is_exact() => groups
                .entry(PROCESS)
                .or_default()
                .push(json!({PROCESS: condition(word)})),
            Word::Text => texts.push(word.to_owned()),
            Word::Search(text) => texts.push(text),
        }
    }
    required.extend(given.state.map(|state| json!({"state": state.name()})));
    required.extend(given.incident.then(|| json!({"hasIncident": true})));
    required.extend(
        given
            .since
            .iter()
            .map(|since| json!({"startDate": {"$gte": since.to_string()}})),
    );
    let all: Vec<&Value> = required.iter().chain(groups.values().flatten()).collect();
    let scopes = element_scopes(&all);
    for element in &elements {
        groups
            .entry("element")
            .or_default()
            .extend(words::at_element(element, element, &scopes));
    }
    required.extend(texts.iter().map(|text| words::anywhere(text, &scopes)));
    required.extend(
        groups
            .into_iter()
            .map(|(field, filters)| any_of(field, filters)),
    );
    required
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
    Ok(found.map_or(parsed, |condition| words::field(PROCESS, condition)))
}

/// The condition for the processes that a text names, if there are any. The instances of a process
/// outlast its deletion.
async fn process(api: &Api, name: &str, matching: Matching) -> Result<Option<Value>, Failure> {
    let (path, state) = ("/process-definitions/search", even_if_deleted());
    let is_id = api
        .has(path, json!({PROCESS: condition(name), "state": state}))
        .await?;
    if is_id || matching.is_exact() {
        return Ok(is_id.then(|| condition(name)));
    }
    let text = words::text(name, matching);
    let filter = json!({"$or": [{PROCESS: text}, {"name": text}], "state": state});
    let versions = api.all(path, &filter).await?;
    let ids = BTreeSet::from_iter(versions.iter().map(|item| text_of(item, PROCESS)));
    Ok((!ids.is_empty()).then(|| json!({"$in": ids})))
}

/// What being at an element means for each selected state. As in the console, the element is active
/// unless the instance has ended, and it has the incident if the other conditions ask for one.
fn element_scopes(others: &[&Value]) -> Vec<Value> {
    let states = others.iter().filter(|other| other["state"].is_string());
    let mut scopes: Vec<Value> = states.copied().cloned().collect();
    if scopes.is_empty() {
        scopes.push(json!({}));
    }
    let needs_incident = |other: &&Value| {
        let fields = [
            "hasIncident",
            "incidentCause",
            "errorMessage",
            "incidentCreationTime",
        ];
        other["state"].is_null() && fields.iter().any(|field| !other[field].is_null())
    };
    for scope in &mut scopes {
        if scope["state"] != "COMPLETED" && scope["state"] != "TERMINATED" {
            scope["elementInstanceState"] = json!("ACTIVE");
            if scope["hasIncident"] == true || others.iter().any(needs_incident) {
                scope["hasElementInstanceIncident"] = json!(true);
            }
        }
    }
    scopes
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

/// The filter that matches if all of these do. It uses `$and` only for a repeated field.
pub fn all_of(filters: impl IntoIterator<Item = Value>) -> Value {
    let (mut merged, mut repeated) = (Map::new(), Vec::new());
    for mut filter in filters {
        if let Some(Value::Array(known)) = merged.get_mut("variables")
            && let Some(fields) = filter.as_object_mut()
            && let Some(Value::Array(more)) = fields.remove("variables")
        {
            known.extend(more);
        }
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
