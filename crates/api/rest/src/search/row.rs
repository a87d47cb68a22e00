//! A row of an index, for handlers that read or complete its values.

use serde::Deserialize;
use serde_json::{Map, Value as Json, json};
use skep_query::Entity;
use skep_query::json::{HIDDEN_VALUE, compact_json};
use skep_query::limits::SHOWN_VALUE_CHARACTERS_MAX;

/// A row as the JSON object that clients get.
#[derive(Debug, Clone, Default)]
pub struct Row(pub Map<String, Json>);

impl Row {
    /// Reads a row; an index writes nothing but objects.
    pub fn read(json: &str) -> Row {
        Row(serde_json::from_str(json).unwrap_or_default())
    }

    /// The key in this field.
    pub fn key(&self, field: &str) -> Option<i64> {
        self.text(field)?.parse().ok()
    }

    /// The text in this field.
    pub fn text(&self, field: &str) -> Option<&str> {
        self.0.get(field)?.as_str()
    }

    /// The texts of the list in this field.
    pub fn texts(&self, field: &str) -> Vec<String> {
        let items = self
            .0
            .get(field)
            .and_then(Json::as_array)
            .into_iter()
            .flatten();
        items.filter_map(Json::as_str).map(str::to_owned).collect()
    }
}

/// The process instance of a row. It skips all other fields, which is much cheaper than [`Row::read`].
pub(super) fn instance_of(json: &str) -> Option<i64> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase")]
    struct Fields<'a> {
        process_instance_key: &'a str,
    }
    let fields: Fields = serde_json::from_str(json).ok()?;
    fields.process_instance_key.parse().ok()
}

/// How a response treats the long value of a variable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Truncation {
    /// It is truncated.
    On,
    /// It is complete.
    Off,
    /// It is complete, and the item has no `isTruncated`.
    Unmarked,
}

/// Turns the row of a variable into an item of a response.
pub fn present(entity: Entity, json: &mut String, truncation: Truncation) {
    let row = Row::read(json);
    // Rows of earlier versions have the client's escapes, and the placeholder without the flag.
    let value = compact_json(row.text("value").unwrap_or_default());
    let is_hidden = value == HIDDEN_VALUE && row.0.get("isHidden") != Some(&Json::Bool(false));
    let end = value.char_indices().nth(SHOWN_VALUE_CHARACTERS_MAX);
    let end = end
        .filter(|_| truncation == Truncation::On)
        .map(|(end, _)| end);
    let value = Json::from(&value[..end.unwrap_or(value.len())]);
    let mut item = Json::Object(row.0);
    item["value"] = value;
    item["isHidden"] = is_hidden.into();
    if truncation != Truncation::Unmarked {
        item["isTruncated"] = end.is_some().into();
    }
    if entity == Entity::Variable {
        item["metadata"] = is_hidden
            .then(|| json!({"protectionModes": ["REDACT"]}))
            .into();
    }
    *json = item.to_string();
}
