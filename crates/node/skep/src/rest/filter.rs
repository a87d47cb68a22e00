//! Filters as people type them, and the conditions of the REST API that they stand for.

use serde_json::{Value, json};

/// The condition for a text, which may have wildcards.
pub fn condition(text: &str) -> Value {
    match has_wildcards(text) {
        true => json!({"$like": text}),
        false => json!(text),
    }
}

fn has_wildcards(text: &str) -> bool {
    text.contains(['*', '?'])
}

/// Typed text has wildcards, but no escape character.
pub fn pattern(text: &str) -> String {
    text.replace('\\', "\\\\")
}

/// The condition for a part of a text, in any letter case.
pub fn containing(text: &str) -> Value {
    json!({"$ilike": format!("*{}*", pattern(text))})
}

/// The filter for instances whose only incidents are in instances that they called.
pub fn waiting_callers() -> Value {
    json!({"hasIncident": true, "incidentCause": {"$exists": false}})
}

/// The condition on the state of a process definition that also finds deleted ones.
pub fn even_if_deleted() -> Value {
    json!({"$in": ["ACTIVE", "DRAINING", "DELETED"]})
}

#[cfg(test)]
mod tests {
    use skep_recovery::instances::condition_of_json;

    use super::*;

    #[test]
    fn typed_values_are_compared_as_json() {
        assert_eq!(condition_of_json("honey"), json!("\"honey\""));
        assert_eq!(condition_of_json("a\"b"), json!("\"a\\\"b\""));
        assert_eq!(condition_of_json("hon*"), json!({"$like": "\"hon*\""}));
        let listed = json!({"$in": ["[1,2]", "\"[1, 2]\""]});
        assert_eq!(condition_of_json("[1, 2]"), listed);
    }
}
