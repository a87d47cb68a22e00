//! Patterns of `$like`: `*` stands for any run of characters, `?` for exactly one, and a backslash
//! takes the meaning from either.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

/// A pattern for whole texts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct Pattern {
    source: String,
    parts: Vec<Part>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Part {
    /// This character.
    One(char),
    /// Any character.
    Any,
    /// Any number of characters.
    Run,
}

impl Part {
    const fn character(self) -> Option<char> {
        match self {
            Part::One(character) => Some(character),
            Part::Any | Part::Run => None,
        }
    }
}

impl From<String> for Pattern {
    fn from(source: String) -> Pattern {
        Pattern::new(&source)
    }
}

impl From<Pattern> for String {
    fn from(pattern: Pattern) -> String {
        pattern.source
    }
}

impl Pattern {
    /// Reads a pattern. Every text is one.
    pub fn new(source: &str) -> Pattern {
        let mut parts = Vec::new();
        let mut characters = source.chars().peekable();
        while let Some(character) = characters.next() {
            let part = match character {
                '*' => Part::Run,
                '?' => Part::Any,
                '\\' => match characters.next_if(|next| matches!(next, '*' | '?' | '\\')) {
                    Some(escaped) => Part::One(escaped),
                    None => Part::One('\\'),
                },
                other => Part::One(other),
            };
            if part != Part::Run || parts.last() != Some(&Part::Run) {
                parts.push(part);
            }
        }
        Pattern {
            source: source.to_owned(),
            parts,
        }
    }

    /// The pattern for texts that contain `phrase`.
    pub fn containing(phrase: &str) -> Pattern {
        Pattern::new(&format!("*{}*", escape(phrase)))
    }

    /// The pattern that matches only `text`.
    pub fn literal(text: &str) -> Pattern {
        Pattern::new(&escape(text))
    }

    /// The texts before, between and after the wildcards; some may be empty.
    pub fn literals(&self) -> Vec<String> {
        let runs = self.parts.split(|part| part.character().is_none());
        runs.map(|run| run.iter().copied().filter_map(Part::character).collect())
            .collect()
    }

    /// The pattern with the same wildcards and converted literals.
    pub(crate) fn map_literals(&self, convert: impl Fn(&str) -> Cow<'_, str>) -> Pattern {
        let mut wildcards = self.parts.iter().filter_map(|part| match part {
            Part::One(_) => None,
            Part::Any => Some('?'),
            Part::Run => Some('*'),
        });
        let mut source = String::new();
        for literal in self.literals() {
            source.push_str(&escape(&convert(&literal)));
            source.extend(wildcards.next());
        }
        Pattern::new(&source)
    }

    /// The text with which every match begins.
    pub fn prefix(&self) -> String {
        self.parts
            .iter()
            .copied()
            .map_while(Part::character)
            .collect()
    }

    /// Whether the whole text matches. The steps are at most the product of both lengths.
    pub fn matches(&self, text: &str) -> bool {
        self.matches_by(text, |a, b| a == b)
    }

    /// Whether the whole text matches, ignoring case.
    pub fn matches_ignoring_case(&self, text: &str) -> bool {
        self.matches_by(text, |a, b| a == b || fold_case(a) == fold_case(b))
    }

    fn matches_by(&self, text: &str, are_equal: impl Fn(char, char) -> bool) -> bool {
        let mut rest = text.chars();
        let mut at = 0;
        // Where to go on if the text does not match: behind the last run, one character later.
        let mut retry: Option<(usize, std::str::Chars<'_>)> = None;
        loop {
            let before = rest.clone();
            let character = rest.next();
            let matched = match (self.parts.get(at), character) {
                (Some(Part::Run), _) if at + 1 == self.parts.len() => return true,
                (Some(Part::Run), _) => {
                    at += 1;
                    retry = Some((at, before.clone()));
                    rest = before;
                    continue;
                }
                (None, None) => return true,
                (Some(Part::One(wanted)), Some(found)) => are_equal(*wanted, found),
                (Some(Part::Any), Some(_)) => true,
                (Some(_), None) => return false,
                (None, Some(_)) => false,
            };
            if matched {
                at += 1;
                continue;
            }
            let Some((behind, from)) = &mut retry else {
                return false;
            };
            if from.next().is_none() {
                return false;
            }
            at = *behind;
            rest = from.clone();
        }
    }
}

fn escape(text: &str) -> String {
    text.replace('\\', r"\\")
        .replace('*', r"\*")
        .replace('?', r"\?")
}

/// Simple case folding. No other character folds to an ASCII one, which the index relies on.
pub(crate) fn fold_case(character: char) -> char {
    match character {
        _ if character.is_ascii() => character.to_ascii_lowercase(),
        'ς' => 'σ',
        _ => {
            let lower = character.to_lowercase().next();
            lower.filter(|lower| !lower.is_ascii()).unwrap_or(character)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn like(pattern: &str, text: &str) -> bool {
        Pattern::new(pattern).matches(text)
    }

    #[test]
    fn star_is_any_run_and_the_whole_text_has_to_match() {
        assert!(like("order-*", "order-"));
        assert!(like("order-*", "order-1"));
        assert!(!like("order-*", "my-order-1"));
        assert!(like("*a*b*", "xxaxxbxx"));
        assert!(!like("*a*b*", "xxbxxa"));
        assert!(like("*aab", "aaab"));
        assert!(like("*", ""));
        assert!(!like("", "a"));
    }

    #[test]
    fn question_mark_is_exactly_one_character() {
        assert!(like("a?c", "abc"));
        assert!(like("a?c", "aüc"));
        assert!(!like("a?c", "ac"));
        assert!(!like("a?c", "abbc"));
    }

    #[test]
    fn backslash_takes_the_meaning() {
        assert!(like(r"a\*", "a*"));
        assert!(!like(r"a\*", "ab"));
        assert!(like(r"a\?", "a?"));
        assert!(like(r"a\\b", r"a\b"));
        assert!(like(r"a\b", r"a\b"));
        assert!(like("100%_", "100%_"));
        assert!(!like("%", "a"));
        assert!(!like("A*", "abc"));
    }

    #[test]
    fn a_phrase_is_found_literally() {
        assert!(Pattern::containing("5*").matches("x5*y"));
        assert!(!Pattern::containing("5*").matches("x55y"));
        assert_eq!(Pattern::new("ab*c").prefix(), "ab");
    }

    #[test]
    fn steps_stay_in_proportion() {
        // With a step for each way to match, this would not end.
        let text = "a".repeat(8_000);
        assert!(!like(&format!("{}b", "*a".repeat(50)), &text));
    }
}
