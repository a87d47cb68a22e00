//! Variables whose values neither the index nor exported records contain.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::Value;
use serde_json::value::RawValue;
use skep_query::Pattern;
use skep_query::json::{HIDDEN_VALUE, compact_json};

/// Stands for a text that is not shown.
pub const HIDDEN_TEXT: &str = "***";
/// Stands for a value that is not shown, as JSON text.
pub const HIDDEN: &str = HIDDEN_VALUE;

/// Patterns of names.
#[derive(Debug)]
pub struct Hidden(Vec<Pattern>);

impl Hidden {
    /// Hides the variables whose names match any of these patterns.
    pub fn new(patterns: &[String]) -> Hidden {
        Hidden(
            patterns
                .iter()
                .map(|pattern| Pattern::new(pattern))
                .collect(),
        )
    }

    /// Whether every value is shown.
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether the value of something with this name is not shown.
    pub fn hides(&self, name: &str) -> bool {
        self.0.iter().any(|pattern| pattern.matches(name))
    }

    /// The same for the result of an expression: the names in it count.
    pub fn hides_any_in(&self, text: &str) -> bool {
        if self.0.is_empty() {
            return false;
        }
        let is_part = |character: char| character.is_alphanumeric() || character == '_';
        let mut names = text.split(|character| !is_part(character));
        self.hides(text) || names.any(|name| !name.is_empty() && self.hides(name))
    }

    /// The value as it is shown.
    pub fn shown<'v>(&self, name: &str, value: &'v str) -> Cow<'v, str> {
        compact_json(if self.hides(name) { HIDDEN } else { value })
    }

    /// A JSON object of variables as it is shown. An invalid one could contain anything.
    pub(crate) fn shown_all<'v>(&self, variables: &'v str) -> Cow<'v, str> {
        let Ok(mut all) = serde_json::from_str::<BTreeMap<String, &RawValue>>(variables) else {
            return "".into();
        };
        if !all.keys().any(|name| self.hides(name)) {
            return variables.into();
        }
        let placeholder = serde_json::from_str(HIDDEN).expect("the placeholder is JSON");
        for (_, value) in all.iter_mut().filter(|(name, _)| self.hides(name)) {
            *value = placeholder;
        }
        serde_json::to_string(&all)
            .expect("keys are strings")
            .into()
    }

    /// Removes the values that a search filter compares with hidden variables.
    pub fn hide_in_filter(&self, filter: &mut Value) {
        let name = filter["name"].as_str().or(filter["path"].as_str());
        if name.is_some_and(|name| self.hides_any_in(name)) {
            filter["value"] = HIDDEN.into();
        }
        match filter {
            Value::Array(all) => all.iter_mut().for_each(|one| self.hide_in_filter(one)),
            Value::Object(all) => all.values_mut().for_each(|one| self.hide_in_filter(one)),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_in_expressions_are_found() {
        let hidden = Hidden::new(&["secret*".to_owned()]);
        assert!(hidden.hides("secretKey") && !hidden.hides("key"));
        assert!(hidden.hides_any_in("upper case(user.secretKey)"));
        assert!(!hidden.hides_any_in("user.key"));
        assert_eq!(hidden.shown("secret", "5"), HIDDEN);
        assert_eq!(hidden.shown("open", "5"), "5");
    }
}
