//! Multi-word names: known variables, keys, parameters.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Parsed, Parser};
use crate::lexer::{Token, TokenKind, is_name_part, is_name_start, is_space};

/// A known name with spaces or operators, split into words and single characters; the spaces
/// between them do not matter.
#[derive(Clone, Debug)]
struct SpacedName {
    name: Arc<str>,
    parts: Vec<Box<str>>,
}

impl SpacedName {
    fn new(name: &str) -> SpacedName {
        let mut parts: Vec<Box<str>> = Vec::new();
        let mut rest = name.trim_matches(is_space);
        while let Some(first) = rest.chars().next() {
            let length = if is_name_part(first) {
                rest.find(|c| !is_name_part(c)).unwrap_or(rest.len())
            } else {
                first.len_utf8()
            };
            parts.push(rest[..length].into());
            rest = rest[length..].trim_start_matches(is_space);
        }
        SpacedName {
            name: name.into(),
            parts,
        }
    }

    /// The end of the name in `source`, if the name begins at `start`.
    fn match_at(&self, source: &str, start: usize) -> Option<usize> {
        let mut rest = &source[start..];
        for (at, part) in self.parts.iter().enumerate() {
            if at > 0 {
                rest = rest.trim_start_matches(is_space);
            }
            rest = rest.strip_prefix(&**part)?;
            let word = part.starts_with(is_name_part);
            if word && rest.starts_with(is_name_part) {
                return None;
            }
        }
        Some(source.len() - rest.len())
    }
}

/// Whether a name is a single word that the lexer reads as one token.
fn is_plain(name: &str) -> bool {
    name.starts_with(is_name_start) && name.chars().all(is_name_part) || name == "?"
}

/// Multi-word names, by their first word.
#[derive(Clone, Default, Debug)]
pub(super) struct SpacedNames {
    by_first_word: BTreeMap<Box<str>, Vec<SpacedName>>,
    count: usize,
}

impl SpacedNames {
    pub(super) const fn new() -> SpacedNames {
        SpacedNames {
            by_first_word: BTreeMap::new(),
            count: 0,
        }
    }

    /// Adds a name, unless it is already present or is a single word; returns the number of names
    /// that it was compared with.
    pub(super) fn add(&mut self, name: &str) -> usize {
        let spaced = SpacedName::new(name);
        let Some(first) = spaced.parts.first().filter(|_| !is_plain(name)) else {
            return 0;
        };
        let names = self.by_first_word.entry(first.clone()).or_default();
        if !names.iter().any(|other| other.name == spaced.name) {
            names.push(spaced);
            self.count += 1;
        }
        names.len()
    }

    /// The longest name that begins at a token, and its end; also the number of names that were
    /// tried.
    pub(super) fn longest_at(
        &self,
        source: &str,
        token: Token,
    ) -> (Option<(Arc<str>, usize)>, usize) {
        let Some(names) = self.by_first_word.get(&source[token.start..token.end]) else {
            return (None, 0);
        };
        let matches = names.iter().filter_map(|spaced| {
            let end = spaced.match_at(source, token.start)?;
            Some((spaced.name.clone(), end))
        });
        let longest = matches
            .filter(|(_, end)| *end > token.end)
            .max_by_key(|(_, end)| *end);
        (longest, names.len())
    }
}

impl Parser<'_> {
    /// Adds a name that the parser recognises from here on.
    pub(super) fn know(&mut self, name: &str) {
        // Names beyond the limit can still be written in backticks.
        if self.spaced.count < SPACED_NAMES_MAX {
            self.names_tried += self.spaced.add(name);
        }
    }

    /// The longest known multi-word name at the current token, and its end.
    pub(super) fn spaced_name(&mut self) -> Option<(Arc<str>, usize)> {
        let (found, tried) = self.spaced.longest_at(self.lexer.source, self.token);
        self.names_tried += tried;
        found
    }

    /// The longest type name at the current token, and its end.
    pub(super) fn spaced_type(&mut self) -> Option<(Arc<str>, usize)> {
        let (found, tried) = self.types?.spaced_at(self.lexer.source, self.token);
        self.names_tried += tried;
        found
    }

    /// Parses a name that is being introduced: everything up to one of the given symbols or the
    /// word `in`.
    pub(super) fn new_name(&mut self, stops: &[&str]) -> Parsed<Arc<str>> {
        let mut name = String::new();
        let mut end = self.token.start;
        loop {
            let token = self.token;
            let text = match token.kind {
                TokenKind::QuotedName => &self.text(token)[1..token.end - token.start - 1],
                TokenKind::Name if !name.is_empty() && stops.contains(&self.text(token)) => break,
                TokenKind::Name => self.text(token),
                TokenKind::Number if !name.is_empty() => self.text(token),
                TokenKind::Symbol(symbol) if stops.contains(&symbol) => break,
                TokenKind::Symbol("+" | "-" | "*" | "/" | "." | "'") if !name.is_empty() => {
                    self.text(token)
                }
                _ => return Err(self.unexpected("a name")),
            };
            if !name.is_empty() && token.start > end {
                name.push(' ');
            }
            name.push_str(text);
            end = token.end;
            self.advance()?;
        }
        if name.is_empty() {
            Err(self.unexpected("a name"))
        } else {
            Ok(name.into())
        }
    }
}

/// Known multi-word names per expression.
const SPACED_NAMES_MAX: usize = 1000;
