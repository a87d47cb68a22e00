//! The replacement text of `replace`: `$1` and `${name}` are groups, and `\` quotes a character.

use super::PatternError::Invalid;
use super::search::Match;
use super::{Result, Search};

pub(crate) struct Replacement<'t> {
    parts: Vec<Part<'t>>,
    text: &'t str,
}

enum Part<'t> {
    Text(&'t str),
    Group(usize),
}

impl<'t> Replacement<'t> {
    pub(crate) fn parse(mut rest: &'t str, search: &Search<'t>) -> Result<Replacement<'t>> {
        let mut parts = Vec::new();
        while let Some(at) = rest.find(['$', '\\']).filter(|_| !search.flags.literal) {
            parts.push(Part::Text(&rest[..at]));
            let is_group = rest[at..].starts_with('$');
            rest = &rest[at + 1..];
            if is_group {
                let group = group(&mut rest, search)
                    .ok_or(Invalid("a '$' in the replacement names no group"))?;
                parts.push(Part::Group(group));
            } else {
                let quoted = rest
                    .chars()
                    .next()
                    .ok_or(Invalid("the replacement ends with a backslash"))?;
                parts.push(Part::Text(&rest[..quoted.len_utf8()]));
                rest = &rest[quoted.len_utf8()..];
            }
        }
        parts.push(Part::Text(rest));
        Ok(Replacement {
            parts,
            text: search.text,
        })
    }

    /// The pieces of the text that replaces a match.
    pub(crate) fn expand(&self, found: &Match) -> impl Iterator<Item = &'t str> {
        self.parts.iter().map(|part| match part {
            Part::Text(text) => text,
            Part::Group(group) => {
                let range = found.groups.get(*group).cloned().flatten();
                range
                    .and_then(|range| self.text.get(range))
                    .unwrap_or_default()
            }
        })
    }
}

/// Consumes a name in braces, or as many digits as form the number of a group.
fn group(rest: &mut &str, search: &Search<'_>) -> Option<usize> {
    let groups = &search.pattern.groups;
    if let Some(named) = rest.strip_prefix('{') {
        let (name, after) = named.split_once('}')?;
        *rest = after;
        return groups.names.get(name).copied();
    }
    let mut group = None;
    while let Some(digit) = rest.chars().next().and_then(|c| c.to_digit(10)) {
        let longer = group.unwrap_or(0) * 10 + digit as usize;
        // In XPath, a single digit without a group stands for the empty text.
        if longer > groups.count && (group.is_some() || !search.flags.xpath) {
            break;
        }
        group = Some(longer);
        *rest = &rest[1..];
    }
    group
}
