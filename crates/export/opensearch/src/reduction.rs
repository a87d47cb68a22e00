//! Smaller forms of a record that an index refuses. Fields that stay are copied, never parsed.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};

use crate::document::Extent;
use crate::limits::REDUCED_BYTES_MAX;
use crate::templates::USERS_JSON;

type Fields = BTreeMap<String, Box<RawValue>>;

/// Fields that no mapping may lack: readers and lookups depend on them.
const ESSENTIAL: [&str; 6] = [
    "position",
    "partitionId",
    "key",
    "timestamp",
    "intent",
    "value",
];

fn raw(value: &impl Serialize) -> Box<RawValue> {
    to_raw_value(value).expect("all keys are strings")
}

/// The path of the field that a strict mapping does not know, from the server's reason.
pub(crate) fn unknown_field(reason: &str) -> Option<String> {
    let (_, rest) = reason.split_once("dynamic introduction of [")?;
    let (name, rest) = rest.split_once("] within [")?;
    match rest.split_once("] is not allowed")?.0 {
        "_doc" => (!ESSENTIAL.contains(&name)).then(|| name.to_owned()),
        parent => Some(format!("{parent}.{name}")),
    }
}

/// The JSON without the fields at these paths; `None` if it has none of them. Sets `is_lossy` if
/// that removes more than what Skep adds to Zeebe's records.
pub(crate) fn omit(json: &[u8], paths: &[&str], is_lossy: &mut bool) -> Option<Box<RawValue>> {
    if paths.is_empty() {
        return None;
    }
    if json.starts_with(b"[") {
        let elements: Vec<&RawValue> = serde_json::from_slice(json).ok()?;
        let changed = Vec::from_iter(
            elements
                .iter()
                .map(|one| omit(one.get().as_bytes(), paths, is_lossy)),
        );
        let all = changed
            .iter()
            .zip(elements)
            .map(|(new, old)| new.as_deref().unwrap_or(old));
        return changed
            .iter()
            .any(Option::is_some)
            .then(|| raw(&Vec::from_iter(all)));
    }
    let mut fields: BTreeMap<&str, &RawValue> = serde_json::from_slice(json).ok()?;
    let count = fields.len();
    for path in paths {
        *is_lossy |= fields.remove(path).is_some() && !matches!(*path, "timeline" | "timelineId");
    }
    let changed = Vec::from_iter(fields.iter().filter_map(|(name, value)| {
        let below = Vec::from_iter(
            paths
                .iter()
                .filter_map(|path| path.strip_prefix(name)?.strip_prefix('.')),
        );
        Some((*name, omit(value.get().as_bytes(), &below, is_lossy)?))
    }));
    fields.extend(changed.iter().map(|(name, value)| (*name, &**value)));
    (fields.len() < count || !changed.is_empty()).then(|| raw(&fields))
}

/// The record in a reduced extent, marked as such.
pub(crate) fn reduce(json: &[u8], extent: Extent) -> Vec<u8> {
    const VALUE: &[u8] = br#","value":{"#;
    // The value is the last field. Splitting there works even if users' JSON in it is invalid.
    let at = json
        .windows(VALUE.len())
        .position(|part| part == VALUE)
        .expect("a record has a value");
    let mut record = shorten(&[&json[..at], b"}"].concat());
    let value = match extent {
        Extent::Header => Fields::new(),
        _ => shorten(&json[at + VALUE.len() - 1..json.len() - 1]),
    };
    record.insert("value".to_owned(), raw(&value));
    record.insert("reduced".to_owned(), raw(&true));
    raw(&record).get().into()
}

fn shorten(object: &[u8]) -> Fields {
    let mut fields: Fields = serde_json::from_slice(object).unwrap_or_default();
    for (name, value) in &mut fields {
        if value.get().len() <= REDUCED_BYTES_MAX && !USERS_JSON.contains(&name.as_str()) {
            continue;
        }
        *value = match serde_json::from_str::<String>(value.get()) {
            // Readers decode these, so a part would be invalid.
            Ok(_) if name == "value" || name == "decisionOutput" => raw(&"null"),
            Ok(_) if name == "resource" => raw(&""),
            Ok(text) => raw(&&text[..text.floor_char_boundary(REDUCED_BYTES_MAX)]),
            Err(_) if value.get().starts_with('[') => raw(&[(); 0]),
            Err(_) => raw(&Fields::new()),
        };
    }
    fields
}
