//! Listeners of all user tasks.
//!
//! A list in the environment can be a text, as in the file, or each value has its own variable:
//! `CAMUNDA_CLUSTER_GLOBALLISTENERS_USERTASK_0_ID`, `…_0_TYPE`, `…_0_EVENTTYPES`.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::documents::yaml;
use crate::names::{relaxed, variable_of};
use crate::{ConfigError, Source, units};

const KEY: &str = "camunda.cluster.globalListeners.userTask";

/// Listeners at most. Each may be a job for every change of every task.
const LISTENERS_MAX: usize = 100;

/// The events for which a listener can run.
const EVENTS: [&str; 6] = [
    "all",
    "creating",
    "assigning",
    "updating",
    "completing",
    "canceling",
];

/// Fields of a listener.
const FIELDS: [&str; 6] = [
    "id",
    "type",
    "eventTypes",
    "retries",
    "afterNonGlobal",
    "priority",
];

/// A listener of all user tasks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GlobalListenerConfig {
    /// Its id, which is unique.
    pub id: String,
    /// Type of its jobs.
    pub job_type: String,
    /// The events for which it runs; `all` alone for every event.
    pub event_types: Vec<String>,
    /// Attempts of each job.
    pub retries: i32,
    /// Whether it runs after the listeners of the model.
    pub after_non_global: bool,
    /// From 0 to 100; those with a higher one run first.
    pub priority: i32,
}

/// Values of a listener by relaxed name.
type Fields = BTreeMap<String, String>;

impl GlobalListenerConfig {
    /// Reads and checks all listeners.
    pub(crate) fn from_source(source: &Source) -> Result<Vec<GlobalListenerConfig>, ConfigError> {
        let mut ids = BTreeSet::new();
        let mut listeners = Vec::new();
        let given = given(source)?;
        if given.len() > LISTENERS_MAX {
            return Err(ConfigError::Incomplete(format!(
                "{KEY} ({}) has {} listeners: leave some out, {LISTENERS_MAX} is the most.",
                variable_of(KEY),
                given.len()
            )));
        }
        for (place, fields) in given.iter().enumerate() {
            let listener = one(place, fields)?;
            if !ids.insert(listener.id.clone()) {
                let what = format!("the id '{}', which another one has", listener.id);
                return Err(wrong(place, &what, "an id of its own"));
            }
            listeners.push(listener);
        }
        Ok(listeners)
    }
}

fn wrong(place: usize, found: &str, wanted: &str) -> ConfigError {
    ConfigError::Incomplete(format!(
        "listener {place} in {KEY} ({}) has {found}: give it {wanted}.",
        variable_of(KEY)
    ))
}

/// The fields of each listener.
fn given(source: &Source) -> Result<Vec<Fields>, ConfigError> {
    let mut by_index: BTreeMap<u32, Fields> = BTreeMap::new();
    for (rest, value) in source.elements_below(KEY) {
        let (index, name) = rest.split_once('_').unwrap_or((rest.as_str(), ""));
        // Event types can have numbers of their own.
        let name = relaxed(name.trim_end_matches(|end: char| end == '_' || end.is_ascii_digit()));
        let Ok(index) = index.parse() else {
            let all = FIELDS.join(", ");
            return Err(ConfigError::Incomplete(format!(
                "{}_{rest} is no setting of a listener: use {}_0_ID, and so on for {all}.",
                variable_of(KEY),
                variable_of(KEY)
            )));
        };
        let known = by_index.entry(index).or_default().entry(name).or_default();
        if !known.is_empty() {
            known.push(',');
        }
        known.push_str(&value);
    }
    if !by_index.is_empty() {
        return Ok(by_index.into_values().collect());
    }
    let text = source.text(KEY)?;
    let expected = "a list such as [{id: audit, type: audit-task, eventTypes: [completing]}]";
    let read = yaml::elements(&text)
        .map_err(|error| source.wrong(KEY, &text, &format!("{expected}: {error}")))?;
    let fields = |listener: &Value| {
        let fields = listener.as_object()?.iter();
        Some(
            fields
                .map(|(name, value)| (relaxed(name), text_of(value)))
                .collect(),
        )
    };
    let listeners: Option<_> = read.iter().map(fields).collect();
    listeners.ok_or_else(|| source.wrong(KEY, &text, expected))
}

fn text_of(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(text_of).collect::<Vec<_>>().join(","),
        other => other.to_string(),
    }
}

fn one(place: usize, fields: &Fields) -> Result<GlobalListenerConfig, ConfigError> {
    let is_known = |name: &String| FIELDS.iter().any(|field| relaxed(field) == *name);
    if let Some(unknown) = fields.keys().find(|name| !is_known(name)) {
        let what = format!("'{unknown}', which means nothing");
        return Err(wrong(place, &what, &FIELDS.join(", ")));
    }
    let field = |name: &str| {
        let text = fields.get(&relaxed(name)).map(|text| text.trim());
        text.filter(|text| !text.is_empty())
    };
    let needed = |name: &str| {
        let text = field(name).map(str::to_owned);
        text.ok_or_else(|| wrong(place, &format!("no {name}"), "one"))
    };
    let number = |name: &str, default: i32, from: i32, to: i32| {
        let Some(text) = field(name) else {
            return Ok(default);
        };
        let number = units::integer::<i32>(text);
        number
            .filter(|number| (from..=to).contains(number))
            .ok_or_else(|| {
                let wanted = format!("a whole number from {from} to {to}");
                wrong(place, &format!("the {name} '{text}'"), &wanted)
            })
    };
    let after = field("afterNonGlobal").unwrap_or("false");
    Ok(GlobalListenerConfig {
        id: needed("id")?,
        job_type: needed("type")?,
        event_types: events(place, &needed("eventTypes")?)?,
        retries: number("retries", 3, 1, i32::MAX)?,
        after_non_global: units::boolean(after)
            .ok_or_else(|| wrong(place, &format!("afterNonGlobal '{after}'"), "true or false"))?,
        priority: number("priority", 50, 0, 100)?,
    })
}

/// The events, each once.
fn events(place: usize, text: &str) -> Result<Vec<String>, ConfigError> {
    let mut events: Vec<String> = Vec::new();
    for name in text.trim_matches(['[', ']']).split(',') {
        let name = name.trim().to_lowercase();
        if !EVENTS.contains(&name.as_str()) {
            let what = format!("the event type '{name}'");
            return Err(wrong(
                place,
                &what,
                &format!("some of {}", EVENTS.join(", ")),
            ));
        }
        if !events.contains(&name) {
            events.push(name);
        }
    }
    if events.iter().any(|name| name == EVENTS[0]) {
        events = vec![EVENTS[0].to_owned()];
    }
    Ok(events)
}
