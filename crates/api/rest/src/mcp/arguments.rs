//! Checks the arguments of a tool against its schema, and writes them as REST reads them.
//!
//! REST ignores unknown properties, as Camunda's clients require. A model that invents an argument
//! must be told instead. Recursion follows the schema, so input cannot deepen it.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use skep_gateway::limits::MCP_ECHO_CHARS_MAX;
use thiserror::Error;

use crate::problem::Problem;

/// The members of a JSON object, each as JSON text.
#[derive(Debug, Default)]
pub struct Members<'a>(pub BTreeMap<String, &'a str>);

/// Why a JSON value has no [`Members`]. The text continues a sentence about the value.
#[derive(Debug, Error)]
pub enum MembersError {
    #[error("is not an object")]
    NoObject,
    #[error("has '{0}' twice")]
    Duplicate(String),
}

/// Members, and the first name that occurs twice.
struct Parsed<'a>(Members<'a>, Option<String>);

impl<'de> Deserialize<'de> for Parsed<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Parsed(Members::default(), None))
    }
}

impl<'de> Visitor<'de> for Parsed<'de> {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self, A::Error> {
        let Parsed(mut members, mut duplicate) = self;
        while let Some((name, value)) = map.next_entry::<String, &RawValue>()? {
            if members.0.contains_key(&name) {
                duplicate.get_or_insert_with(|| shown(&name));
            }
            members.0.insert(name, value.get());
        }
        Ok(Parsed(members, duplicate))
    }
}

impl<'a> Members<'a> {
    /// Reads an object. Duplicates are refused, since all but one would be dropped.
    pub fn read(json: &'a str) -> Result<Members<'a>, MembersError> {
        match serde_json::from_str(json) {
            Ok(Parsed(members, None)) => Ok(members),
            Ok(Parsed(_, Some(name))) => Err(MembersError::Duplicate(name)),
            Err(_) => Err(MembersError::NoObject),
        }
    }

    /// Reads the arguments of a tool.
    pub fn of_arguments(json: &'a str) -> Result<Members<'a>, Problem> {
        Members::read(json).map_err(|error| invalid("arguments", error))
    }

    /// A member that is not null.
    pub fn get(&self, name: &str) -> Option<&'a str> {
        self.0.get(name).copied().filter(|json| *json != "null")
    }

    /// A member that is a string.
    pub fn text(&self, name: &str) -> Option<String> {
        serde_json::from_str(self.get(name)?).ok()
    }

    /// The object as JSON text.
    pub fn to_json(&self) -> String {
        let mut json = String::from("{");
        for (name, value) in &self.0 {
            begin_member(&mut json, name);
            json.push_str(value);
        }
        json + "}"
    }
}

fn begin_member(json: &mut String, name: &str) {
    if !json.ends_with('{') {
        json.push(',');
    }
    json.push_str(&Value::from(name).to_string());
    json.push(':');
}

/// A client's text, shortened for an error message.
pub fn shown(text: &str) -> String {
    match text.char_indices().nth(MCP_ECHO_CHARS_MAX) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}

/// The problem with the argument at `path`; `reason` continues the sentence.
pub fn invalid(path: &str, reason: impl fmt::Display) -> Problem {
    Problem::invalid_argument(format!("The value of '{path}' {reason}."))
}

/// Checks arguments. Returns them without nulls, with keys as strings, and with REST's operators in
/// date ranges.
pub fn checked(schema: &Value, arguments: &str) -> Result<String, Problem> {
    let mut out = String::with_capacity(arguments.len());
    put(schema, arguments, "", &mut out)?;
    Ok(out)
}

fn put(schema: &Value, json: &str, path: &str, out: &mut String) -> Result<(), Problem> {
    if let Some(properties) = schema["properties"].as_object() {
        let members = match path {
            "" => Members::of_arguments(json)?,
            path => Members::read(json).map_err(|error| {
                invalid(path, format!("{error}. Expected: {}", names(properties)))
            })?,
        };
        return put_object(schema, &members, path, out);
    }
    let wrong =
        |expected: &str| invalid(path, format!("is {} but must be {expected}", shown(json)));
    if schema["type"] == "array" {
        let items: Vec<&RawValue> = serde_json::from_str(json).map_err(|_| wrong("an array"))?;
        out.push('[');
        for item in items {
            if !out.ends_with('[') {
                out.push(',');
            }
            put(&schema["items"], item.get(), path, out)?;
        }
        out.push(']');
    } else if is_key(schema) {
        let text = serde_json::from_str::<String>(json);
        let key = text.as_deref().unwrap_or(json).parse::<i64>();
        let key = key.map_err(|_| wrong("a key: a string of digits, or an integer"))?;
        out.push_str(&format!("\"{key}\""));
    } else if let Some(expected) = mismatch(schema, json) {
        return Err(wrong(&expected));
    } else {
        out.push_str(json);
    }
    Ok(())
}

fn is_key(schema: &Value) -> bool {
    schema["pattern"] == "^-?[0-9]+$"
}

/// What a plain value should be, if it does not fit its schema.
fn mismatch(schema: &Value, json: &str) -> Option<String> {
    let text = || serde_json::from_str::<String>(json).ok();
    if let Some(choices) = schema["enum"].as_array() {
        let choices = Vec::from_iter(choices.iter().filter_map(Value::as_str));
        let is_known = |text: String| choices.iter().any(|one| one.eq_ignore_ascii_case(&text));
        return (!text().is_some_and(is_known)).then(|| format!("one of {}", choices.join(", ")));
    }
    let (fits, expected) = match (schema["type"].as_str()?, schema["format"].as_str()) {
        ("string", Some("date-time")) => (
            text().and_then(|it| skep_query::instant(&it)).is_some(),
            "a date and time such as \"2026-01-31T12:00:00Z\"",
        ),
        ("string", _) => (text().is_some(), "a string"),
        ("integer", Some("int32")) => (json.parse::<i32>().is_ok(), "a 32-bit integer"),
        ("integer", _) => (json.parse::<i64>().is_ok(), "an integer"),
        ("boolean", _) => (matches!(json, "true" | "false"), "true or false"),
        ("object", _) => (json.starts_with('{'), "an object"),
        _ => return None,
    };
    (!fits).then(|| expected.to_owned())
}

fn put_object(
    schema: &Value,
    members: &Members<'_>,
    path: &str,
    out: &mut String,
) -> Result<(), Problem> {
    let path_of = |name: &str| match path {
        "" => shown(name),
        path => format!("{path}.{}", shown(name)),
    };
    let none = Map::new();
    let properties = schema["properties"].as_object().unwrap_or(&none);
    out.push('{');
    for name in members.0.keys() {
        let property = properties.get(name).ok_or_else(|| {
            Problem::invalid_argument(format!(
                "The argument '{}' is unknown. Expected: {}.",
                path_of(name),
                names(properties)
            ))
        })?;
        let Some(value) = members.get(name) else {
            continue;
        };
        let in_rest = match (name.as_str(), property["format"].as_str()) {
            ("from", Some("date-time")) => "$gte",
            ("to", Some("date-time")) => "$lt",
            (name, _) => name,
        };
        begin_member(out, in_rest);
        put(property, value, &path_of(name), out)?;
    }
    out.push('}');
    let required = schema["required"].as_array().into_iter().flatten();
    let mut required = required.filter_map(Value::as_str);
    match required.find(|name| members.get(name).is_none()) {
        None => Ok(()),
        Some(name) => Err(Problem::invalid_argument(format!(
            "The argument '{}' is required.",
            path_of(name)
        ))),
    }
}

fn names(properties: &Map<String, Value>) -> String {
    match properties.is_empty() {
        true => "no arguments".to_owned(),
        false => Vec::from_iter(properties.keys().map(String::as_str)).join(", "),
    }
}
