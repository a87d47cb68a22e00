//! The documents of a file: their values, and the conditions under which they apply.

pub(crate) mod java;
pub(crate) mod yaml;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::names::{known, relaxed, squashed};
use crate::patterns::{INITIALIZATION, spring};
use crate::properties::PROPERTIES;
use crate::{ConfigError, unquoted};

/// Keys of a document's profile condition; the second one is from before Spring Boot 2.4.
const ON_PROFILE: [&str; 2] = ["spring.config.activate.onprofile", "spring.profiles"];
/// Key of a document's platform condition.
const ON_PLATFORM: &str = "spring.config.activate.oncloudplatform";

/// A document that repeats this many defaults is a copy of the distributed file. That of every
/// release has far more, and a hand-written one far fewer.
const TEMPLATE_DEFAULTS_MIN: usize = 50;

/// Unsafe defaults of earlier releases. In a copy of their file, nobody has chosen them.
const FORMER_DEFAULTS: [(&str, &str); 8] = [
    ("zeebe.broker.network.host", "0.0.0.0"),
    ("zeebe.gateway.network.host", "0.0.0.0"),
    ("server.address", "0.0.0.0"),
    ("management.server.address", "0.0.0.0"),
    ("zeebe.broker.documents.requireHashWithoutTenant", "false"),
    ("zeebe.gateway.documents.requireHashWithoutTenant", "false"),
    ("zeebe.broker.data.backup.continuous", "false"),
    ("zeebe.broker.data.backup.onEmptyStart", "report"),
];
/// A key that only the files of later releases have.
const SINCE_FORMER_DEFAULTS: &str = "zeebe.broker.cluster.trustNetwork";

/// Keys as they are written, with their values, in the order of the document.
type Entries = Vec<(String, String)>;

/// One document.
#[derive(Debug, Clone, Default)]
pub(crate) struct Document {
    /// Its file or variable.
    pub place: String,
    /// Values by relaxed key; an empty value unsets the key.
    pub values: BTreeMap<String, String>,
    /// The keys that only repeat their defaults, if it is a copy of the distributed file.
    pub template: BTreeSet<String>,
    /// The keys that were dropped, because they only repeat a former default.
    pub outdated: Vec<&'static str>,
    pub on_profile: Option<String>,
    pub on_platform: Option<String>,
}

/// The file formats that Spring reads.
#[derive(Clone, Copy)]
pub(crate) enum Format {
    Yaml,
    Properties,
    Xml,
}

impl Format {
    pub fn of(extension: &str) -> Option<Format> {
        match extension.to_ascii_lowercase().as_str() {
            "yaml" | "yml" => Some(Format::Yaml),
            "properties" => Some(Format::Properties),
            "xml" => Some(Format::Xml),
            _ => None,
        }
    }
}

/// All documents of a file; later ones override earlier ones.
pub(crate) fn documents(
    path: &str,
    text: &str,
    format: Format,
) -> Result<Vec<Document>, ConfigError> {
    let all = match format {
        Format::Yaml => of_yaml(path, text)?,
        Format::Properties => java::documents(path, text)?,
        Format::Xml => {
            return Err(ConfigError::File {
                path: path.to_owned(),
                reason: "XML is not supported; convert it to YAML".to_owned(),
            });
        }
    };
    all.into_iter()
        .map(|entries| Document::new(path, entries))
        .collect()
}

fn of_yaml(path: &str, yaml: &str) -> Result<Vec<Entries>, ConfigError> {
    let read = yaml::parse(yaml).map_err(|error| ConfigError::Syntax {
        path: path.to_owned(),
        reason: error.to_string(),
    })?;
    if let Some(line) = unquoted::truncated_secret(yaml) {
        return Err(ConfigError::Incomplete(format!(
            "the secret at line {line} of {path} begins with ! or &, so YAML reads its first word as a tag or an anchor: quote the value."
        )));
    }
    read.iter().try_for_each(check_initial_users)?;
    // `null` unsets the value of an earlier document.
    let roots = read.iter().filter(|root| !root.is_null());
    Ok(roots.map(|root| flatten(root, Some(""))).collect())
}

/// Refuses initial users that YAML does not read as written: `[a]` is a list, and `{password: a,b}`
/// has a key `b`, which the error must therefore not show.
fn check_initial_users(root: &Value) -> Result<(), ConfigError> {
    const FIELDS: [&str; 4] = ["username", "password", "name", "email"];
    let users = squashed(&format!("{INITIALIZATION}.users"));
    let mut open = vec![(String::new(), root)];
    while let Some((path, value)) = open.pop() {
        let rest = path.strip_prefix(&users).unwrap_or_default();
        let (index, field) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
        let field = field.trim_start_matches('.');
        let is_field = !index.is_empty() && rest.contains('.');
        let reason = match value {
            Value::Null if is_field && !FIELDS.contains(&field) => format!(
                "it has a key other than {}. Remove it, or quote a value that contains a comma",
                FIELDS.join(", ")
            ),
            Value::Null | Value::String(_) => continue,
            _ if FIELDS.contains(&field) => format!("its {field} is not a string. Quote it"),
            Value::Object(map) => {
                // Keeps a key that consists of digits apart from the index.
                let dot = if index.is_empty() { "" } else { "." };
                open.extend(
                    map.iter()
                        .map(|(key, it)| (format!("{path}{dot}{}", squashed(key)), it)),
                );
                continue;
            }
            Value::Array(items) => {
                open.extend(
                    items
                        .iter()
                        .enumerate()
                        .map(|(at, it)| (format!("{path}{at}"), it)),
                );
                continue;
            }
            _ => continue,
        };
        return Err(ConfigError::Incomplete(format!(
            "{INITIALIZATION}.users[{index}] is invalid: {reason}."
        )));
    }
    Ok(())
}

impl Document {
    pub fn new(place: &str, entries: Entries) -> Result<Document, ConfigError> {
        let mut values = by_relaxed_key(entries);
        let indexed = values.iter().filter_map(|(key, value)| {
            let (list, index) = key.strip_suffix(']')?.rsplit_once('[')?;
            Some((list.to_owned(), index.parse().ok()?, value.clone()))
        });
        let lists = lists(indexed.collect(), |list, index| format!("{list}[{index}]"))?;
        values.retain(|key, _| !key.ends_with(']'));
        for (list, joined) in lists {
            let whole = values.entry(list).or_default();
            if whole.is_empty() {
                *whole = joined;
            }
        }
        let on_profile = ON_PROFILE.into_iter().find_map(|key| values.remove(key));
        let on_platform = values.remove(ON_PLATFORM);
        let template = template_defaults(&values);
        let mut outdated = Vec::new();
        if !template.is_empty() && !values.contains_key(&relaxed(SINCE_FORMER_DEFAULTS)) {
            for (key, former) in FORMER_DEFAULTS {
                let name = relaxed(key);
                if !template.contains(&name)
                    && values.get(&name).is_some_and(|it| it.trim() == former)
                {
                    values.remove(&name);
                    outdated.push(key);
                }
            }
        }
        Ok(Document {
            place: place.to_owned(),
            template,
            outdated,
            values,
            on_profile,
            on_platform,
        })
    }

    /// The document in a variable. Unlike in YAML, `null` overrides nothing.
    pub fn of_json(variable: &str, text: &str) -> Result<Document, ConfigError> {
        match serde_json::from_str(text) {
            Ok(root @ Value::Object(_)) => Document::new(variable, flatten(&root, None)),
            // The parser's message could quote a password.
            _ => Err(ConfigError::Incomplete(format!(
                "{variable} is not a valid JSON object: correct or remove it."
            ))),
        }
    }
}

/// Of equal keys the last wins. Of different spellings, that with dashes wins, else the first.
fn by_relaxed_key(entries: Entries) -> BTreeMap<String, String> {
    let dashes = |key: &str| match key.contains(|c: char| c.is_uppercase() || c == '_') {
        true => 0,
        false => key.matches('-').count(),
    };
    let (mut spellings, mut values) = (BTreeMap::new(), BTreeMap::new());
    for (written, value) in entries {
        let key = relaxed_key(&written);
        let winner = spellings
            .entry(key.clone())
            .or_insert_with(|| written.clone());
        if *winner == written || dashes(&written) > dashes(winner) {
            *winner = written;
            values.insert(key, value);
        }
    }
    values
}

fn template_defaults(values: &BTreeMap<String, String>) -> BTreeSet<String> {
    let repeated = PROPERTIES.iter().filter_map(|property| {
        let key = relaxed(property.key);
        (values.get(&key)?.trim() == property.default).then_some(key)
    });
    let repeated: BTreeSet<String> = repeated.collect();
    match repeated.len() >= TEMPLATE_DEFAULTS_MIN {
        true => repeated,
        false => BTreeSet::new(),
    }
}

/// Joins lists whose elements were set one by one, as texts with commas. The indices must start at
/// 0 and have no gaps.
pub(crate) fn lists(
    mut elements: Vec<(String, u32, String)>,
    name: impl Fn(&str, u32) -> String,
) -> Result<BTreeMap<String, String>, ConfigError> {
    elements.sort();
    let mut lists: BTreeMap<String, String> = BTreeMap::new();
    let mut next = 0;
    for (list, index, element) in elements {
        match lists.get_mut(&list) {
            Some(joined) if index == next => {
                joined.push(',');
                joined.push_str(&element);
            }
            None if index == 0 => {
                lists.insert(list, element);
            }
            _ => {
                let missing = if lists.contains_key(&list) { next } else { 0 };
                return Err(ConfigError::Incomplete(format!(
                    "{} is given, but {} is not: the elements of a list are numbered from 0 without gaps",
                    name(&list, index),
                    name(&list, missing)
                )));
            }
        }
        next = index + 1;
    }
    Ok(lists)
}

/// A key with relaxed names, and brackets only around indexes. Parameters for an identity provider
/// keep their spelling.
fn relaxed_key(written: &str) -> String {
    let mut key = String::new();
    for part in written.split(['.', '[']).filter(|part| !part.is_empty()) {
        let name = part.trim_end_matches(']');
        let is_list = || spring::is_read(&key) || known(&key).is_some_and(|property| property.list);
        let next = if name.parse::<u32>().is_ok() && (name != part || is_list()) {
            format!("[{name}]")
        } else if key.is_empty() {
            relaxed(name)
        } else if key.ends_with(".authorizerequest.additionalparameters") {
            format!(".{name}")
        } else {
            format!(".{}", relaxed(name))
        };
        key.push_str(&next);
    }
    key
}

/// All values of a tree, with the given text for `null`. An object in a list stays JSON.
fn flatten(root: &Value, null: Option<&str>) -> Entries {
    let text = |value: &Value| match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    };
    let (mut open, mut entries) = (vec![(String::new(), root)], Entries::new());
    while let Some((path, value)) = open.pop() {
        match value {
            Value::Object(map) => {
                open.extend(
                    map.iter()
                        .rev()
                        .map(|(name, value)| (format!("{path}.{name}"), value)),
                );
            }
            Value::Null => entries.extend(null.map(|text| (path, text.to_owned()))),
            Value::Array(items) if items.is_empty() => entries.push((path, String::new())),
            Value::Array(items) => {
                let items = items.iter().enumerate();
                entries.extend(items.map(|(at, item)| (format!("{path}[{at}]"), text(item))));
            }
            scalar => entries.push((path, text(scalar))),
        }
    }
    entries
}
