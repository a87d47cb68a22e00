//! The names of the variables that a command has changed. Their values are never audited.

use std::collections::BTreeMap;

use serde::de::IgnoredAny;

use crate::limits::AUDITED_NAMES_BYTES;

/// The names in a JSON object, sorted. A list that is too long says how many it omits.
pub(super) fn names(document: &str) -> String {
    let variables: BTreeMap<String, IgnoredAny> =
        serde_json::from_str(document).unwrap_or_default();
    let mut text = String::new();
    for (listed, name) in variables.keys().enumerate() {
        if listed > 0 {
            text += ", ";
        }
        if text.len() + name.len() > AUDITED_NAMES_BYTES {
            return format!("{text}and {} more", variables.len() - listed);
        }
        text += name;
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_listed_without_values_up_to_a_limit() {
        assert_eq!(names(r#"{"payout":{"iban":"X"},"a":1}"#), "a, payout");
        assert_eq!(names(""), "");
        let long = "x".repeat(AUDITED_NAMES_BYTES);
        let document = format!(r#"{{"a":1,"{long}":2,"z":3}}"#);
        assert_eq!(names(&document), "a, and 2 more");
    }
}
