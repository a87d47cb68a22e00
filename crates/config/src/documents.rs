//! The documents of a YAML file: their values, and the conditions under which they apply.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::names::{relaxed, squashed};
use crate::patterns::INITIALIZATION;
use crate::{ConfigError, profiles, unquoted};

/// Keys of a document's profile condition; the second one is from before Spring Boot 2.4.
const ON_PROFILE: [&str; 2] = ["spring.config.activate.onprofile", "spring.profiles"];
/// Key of a document's platform condition: Kubernetes, or no cloud platform. Skep knows no others.
const ON_PLATFORM: &str = "spring.config.activate.oncloudplatform";

/// One document.
#[derive(Debug, Clone)]
pub(crate) struct Document {
    /// Values by relaxed key; an empty value unsets the key.
    pub(crate) values: BTreeMap<String, String>,
    on_profile: Option<String>,
    on_platform: Option<String>,
}

/// All documents of a file; later ones override earlier ones.
pub(crate) fn documents(path: &str, yaml: &str) -> Result<Vec<Document>, ConfigError> {
    let read = serde_saphyr::from_multiple::<Value>(yaml);
    let read = read.map_err(|error| ConfigError::Syntax {
        path: path.to_owned(),
        reason: syntax_advice(&error),
    })?;
    if let Some(line) = unquoted::truncated_secret(yaml) {
        return Err(ConfigError::Incomplete(format!(
            "the secret at line {line} of {path} begins with ! or &, so YAML reads its first word as a tag or an anchor: quote the value."
        )));
    }
    read.iter().map(Document::new).collect()
}

/// The parser's own message is not used: it quotes the file, which may contain passwords.
fn syntax_advice(error: &serde_saphyr::Error) -> String {
    let place = error
        .location()
        .map(|at| format!("at line {}, column {}, ", at.line(), at.column()));
    format!(
        "{}check the indentation and brackets, remove duplicate keys, and quote values with special characters",
        place.unwrap_or_default()
    )
}

/// Refuses initial users that YAML does not read as written: `007` is the number 7, and
/// `{password: a,b}` has a key `b`, which the error must therefore not show.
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
    fn new(root: &Value) -> Result<Document, ConfigError> {
        check_initial_users(root)?;
        let mut values = BTreeMap::new();
        flatten(root, &mut values);
        let indexed = values.iter().filter_map(|(key, value)| {
            let (list, index) = key.strip_suffix(']')?.rsplit_once('[')?;
            Some((list.to_owned(), index.parse().ok()?, value.clone()))
        });
        let lists = lists(indexed.collect(), |list, index| format!("{list}[{index}]"))?;
        values.retain(|key, _| !key.ends_with(']'));
        values.extend(lists);
        let on_profile = ON_PROFILE.into_iter().find_map(|key| values.remove(key));
        let on_platform = values.remove(ON_PLATFORM);
        Ok(Document {
            values,
            on_profile,
            on_platform,
        })
    }

    /// Whether the document applies with any profile.
    pub(crate) fn is_unconditional(&self) -> bool {
        self.on_profile.is_none()
    }

    /// Whether the document applies with these profiles.
    pub(crate) fn counts(
        &self,
        active: &BTreeSet<String>,
        on_kubernetes: bool,
    ) -> Result<bool, ConfigError> {
        let platform = self.on_platform.as_deref().map(relaxed);
        let here = match platform.as_deref() {
            None => true,
            Some("kubernetes") => on_kubernetes,
            Some("none") => !on_kubernetes,
            Some(_) => false,
        };
        let Some(condition) = &self.on_profile else {
            return Ok(here);
        };
        let holds = profiles::holds(condition, active).ok_or_else(|| {
            ConfigError::Incomplete(format!(
                "spring.config.activate.on-profile is '{condition}', but must be a profile such as prod, or names joined by & or | and negated by !"
            ))
        })?;
        Ok(here && holds)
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

/// The relaxed key of a name below a path. Parameters for an identity provider keep their spelling.
fn below(path: &str, name: &str) -> String {
    name.split('.')
        .fold(path.to_owned(), |path, part| match &*path {
            "" => relaxed(part),
            _ if path.ends_with(".authorizerequest.additionalparameters") => {
                format!("{path}.{part}")
            }
            _ => format!("{path}.{}", relaxed(part)),
        })
}

/// Collects all values of a document by relaxed path. This is iterative, since documents can be
/// nested deeply.
fn flatten(root: &Value, into: &mut BTreeMap<String, String>) {
    let mut open = vec![(String::new(), root)];
    while let Some((path, value)) = open.pop() {
        let text = match value {
            Value::Object(map) => {
                for (name, value) in map {
                    open.push((below(&path, name), value));
                }
                continue;
            }
            // `null` unsets the value of an earlier document.
            Value::Null => String::new(),
            Value::String(text) => text.clone(),
            Value::Array(items) => {
                let item = |item: &Value| {
                    item.as_str()
                        .map_or_else(|| item.to_string(), str::to_owned)
                };
                let items: Vec<String> = items.iter().map(item).collect();
                items.join(",")
            }
            other => other.to_string(),
        };
        into.insert(path, text);
    }
}
