//! Variables whose values the index never contains.

use std::borrow::Cow;

use skep_query::Pattern;
use skep_query::json::{HIDDEN_VALUE, compact_json};

/// Stands for a text that is not shown.
pub(super) const HIDDEN_TEXT: &str = "***";
/// Stands for a value that is not shown, as JSON text.
pub(super) const HIDDEN: &str = HIDDEN_VALUE;

/// Patterns of names.
#[derive(Debug)]
pub(super) struct Hidden(Vec<Pattern>);

impl Hidden {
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
