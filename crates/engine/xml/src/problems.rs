//! Collects problems and their places.

use std::borrow::Cow;

use crate::limits::{PROBLEMS_MAX, QUOTE_CHARS_MAX};
use crate::rejection::Problem;

/// A node of a document.
type Node<'a> = roxmltree::Node<'a, 'a>;

/// The problems of a resource, in the order in which they were found.
#[derive(Default)]
pub struct Problems {
    list: Vec<(roxmltree::NodeId, Problem)>,
}

impl Problems {
    /// Adds a problem, unless another check has already reported it.
    pub fn add(&mut self, node: Node<'_>, message: impl Into<String>) {
        if self.list.len() >= PROBLEMS_MAX {
            return;
        }
        let message = one_line(&message.into()).into_owned();
        let mut known = self.list.iter();
        if !known.any(|(id, problem)| *id == node.id() && problem.message == message) {
            let element = place(node);
            self.list.push((node.id(), Problem { element, message }));
        }
    }

    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    pub fn into_list(self) -> Vec<Problem> {
        self.list.into_iter().map(|(_, problem)| problem).collect()
    }
}

/// The id of a node, or the path to it from the nearest ancestor with an id.
fn place(node: Node<'_>) -> String {
    let mut steps = Vec::new();
    for ancestor in node.ancestors().filter(|ancestor| ancestor.is_element()) {
        if let Some(id) = ancestor.attribute("id").filter(|id| !id.is_empty()) {
            steps.push(quote(id));
            break;
        }
        steps.push(quote(ancestor.tag_name().name()));
    }
    steps.reverse();
    steps.join(" > ")
}

/// The user's own text in one line, shortened to a recognisable length.
pub fn quote(text: &str) -> String {
    let end = text.char_indices().nth(QUOTE_CHARS_MAX).map(|(end, _)| end);
    let mut quoted = one_line(&text[..end.unwrap_or(text.len())]).into_owned();
    if end.is_some() {
        quoted.push('…');
    }
    quoted
}

/// A text in which characters that end the line, or change how a terminal shows the rest of it, are
/// written as `\n` or `\u{9b}`.
#[must_use]
pub fn one_line(text: &str) -> Cow<'_, str> {
    if !text.chars().any(disturbs) {
        return Cow::Borrowed(text);
    }
    let mut line = String::with_capacity(text.len() + 16);
    for char in text.chars() {
        match disturbs(char) {
            true => line.extend(char.escape_default()),
            false => line.push(char),
        }
    }
    Cow::Owned(line)
}

/// Control characters, other line separators, and marks that change the text direction.
fn disturbs(char: char) -> bool {
    char.is_control()
        || matches!(char, '\u{2028}' | '\u{2029}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quoted_texts_stay_in_one_line() {
        for (text, quoted) in [
            ("Größe 注文", "Größe 注文"),
            ("a\nb\r\tc", "a\\nb\\r\\tc"),
            ("\u{9b}31m\u{1b}[0m", "\\u{9b}31m\\u{1b}[0m"),
            ("a\u{2028}b\u{202e}c", "a\\u{2028}b\\u{202e}c"),
        ] {
            assert_eq!(quote(text), quoted);
        }
        assert_eq!(quote(&"x".repeat(201)), format!("{}…", "x".repeat(200)));
    }
}
