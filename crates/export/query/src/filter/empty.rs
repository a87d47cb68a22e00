//! Finds empty conditions. A search treats most of them as absent, but a batch operation must not:
//! an unset variable or an empty selection in the caller's program would widen it.

use serde_json::{Map, Value as Json};

/// The path of the first empty condition in a filter, at any depth.
pub fn find_empty(json: &Json, path: &str) -> Option<String> {
    match json {
        Json::Array(items) if !items.is_empty() => {
            let mut items = items.iter().enumerate();
            items.find_map(|(index, item)| find_empty(item, &format!("{path}[{index}]")))
        }
        Json::Object(object) => {
            let members = object.iter();
            let mut given = members
                .filter(|(name, value)| !is_default(object, name, value))
                .peekable();
            match given.peek() {
                None => Some(path.to_owned()),
                Some(_) => {
                    given.find_map(|(name, value)| find_empty(value, &format!("{path}.{name}")))
                }
            }
        }
        Json::Null | Json::Array(_) => Some(path.to_owned()),
        Json::Bool(_) | Json::Number(_) | Json::String(_) => None,
    }
}

/// The Java client sends every list that was not set as an empty one. Its filters of process
/// instances always have both `tags` and `variables`.
fn is_default(object: &Map<String, Json>, name: &str, value: &Json) -> bool {
    value.as_array().is_some_and(Vec::is_empty)
        && match name {
            "$in" | "$notIn" => true,
            "$or" | "tags" | "variables" => {
                object.contains_key("tags") && object.contains_key("variables")
            }
            _ => false,
        }
}
