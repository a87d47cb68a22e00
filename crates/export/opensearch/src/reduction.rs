//! Smaller forms of a record that an index refuses. Fields that stay are copied, never parsed.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::value::{RawValue, to_raw_value};
use skep_exporter::Reduction;

use crate::document::Extent;
use crate::limits::REDUCED_BYTES_MAX;
use crate::templates::USERS_JSON;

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
    let reduction = Reduction {
        field_bytes_max: REDUCED_BYTES_MAX,
        emptied: USERS_JSON,
        keeps_value: !matches!(extent, Extent::Header),
    };
    reduction.apply(json)
}
