//! Parses character classes and literals, and writes them in the syntax of the libraries.
//!
//! Other cases are added here, because Java ignores case only in ASCII unless `(?u)` is set.

use regex_syntax::hir::{ClassUnicode, ClassUnicodeRange};

use super::PatternError::Invalid;
use super::escape::Member;
use super::parser::Parser;
use super::tree::Node;
use super::{PatternLimit, Result};
use crate::limits::PATTERN_FOLDED_MAX;

/// The class without members.
pub(super) const EMPTY: &str = "[a&&b]";

impl Parser<'_> {
    /// A class, after its `[`.
    pub(super) fn class(&mut self) -> Result<String> {
        self.flags.comments &= !self.flags.xpath;
        let negation = if self.rest.starts_with('^') && self.eat('^') {
            "^"
        } else {
            ""
        };
        // The operands of `&&`.
        let mut operands = Vec::new();
        let mut members = String::new();
        loop {
            match self.take().ok_or(Invalid("a '[' is not closed"))? {
                ']' if !members.is_empty() || !operands.is_empty() => break,
                '[' => members += &self.nested(Self::class)?,
                '&' if !self.flags.xpath && self.eat('&') => {
                    operands.push(std::mem::take(&mut members))
                }
                '-' if self.flags.xpath && self.eat('[') => {
                    let remainder = format!("[^{}]", self.nested(Self::class)?);
                    operands.push(std::mem::replace(&mut members, remainder));
                }
                c => members += &self.member_or_range(c)?,
            }
        }
        operands.push(members);
        operands.retain(|operand| !operand.is_empty());
        if operands.is_empty() {
            return Err(Invalid("'&&' has no operand"));
        }
        // The libraries would read a nested `[:alpha:]` as a POSIX class, even if it is escaped.
        if operands[0].starts_with("\\x3a") {
            operands[0].insert_str(0, EMPTY);
        }
        Ok(format!("[{negation}{}]", operands.join("&&")))
    }

    fn member_or_range(&mut self, c: char) -> Result<String> {
        let first = match self.member(c, self.rest.starts_with("v-"))? {
            Member::Class(class) => return Ok(class),
            Member::CodePoint(code) => code,
        };
        if self.peek() != Some('-') || self.rest[1..].starts_with(['[', ']']) {
            return self.range(first, first);
        }
        self.take();
        let c = self.take().ok_or(Invalid("a '[' is not closed"))?;
        match self.member(c, true)? {
            Member::CodePoint(last) if first <= last => self.range(first, last),
            _ => Err(Invalid("a range in a class must lead to a later character")),
        }
    }

    fn member(&mut self, c: char, is_in_range: bool) -> Result<Member> {
        if c != '\\' {
            return Ok(Member::CodePoint(c.into()));
        }
        match self.escaped_character()? {
            'v' if is_in_range => Ok(Member::CodePoint(0x0b)),
            c => self.escaped_member(c),
        }
    }

    pub(super) fn literal(&mut self, code: u32) -> Result<Node> {
        let members = self.range(code, code)?;
        Ok(Node::Character(if self.flags.ignore_case {
            format!("[{members}]")
        } else {
            members
        }))
    }

    fn range(&mut self, first: u32, last: u32) -> Result<String> {
        let mut set = scalars(first, last);
        if self.flags.ignore_case {
            // No character beyond the first two planes has a case.
            let limit = if self.flags.unicode_case {
                0x1_ffff
            } else {
                0x7f
            };
            *self.folded += u64::from(last.min(limit).saturating_sub(first));
            if *self.folded > PATTERN_FOLDED_MAX {
                return Err(PatternLimit::Size.into());
            }
            let mut cases = scalars(first, last.min(limit));
            cases.case_fold_simple();
            // Unlike Unicode's case folding, Java equates the Turkish forms of I.
            let forms = ['I', 'i', 'İ', 'ı'];
            if forms
                .iter()
                .any(|c| (first..=last.min(limit)).contains(&u32::from(*c)))
            {
                cases.union(&ClassUnicode::new(
                    forms.map(|c| ClassUnicodeRange::new(c, c)),
                ));
            }
            cases.intersect(&scalars(0, limit));
            set.union(&cases);
        }
        Ok(members(&set))
    }
}

/// A range without the surrogates, which no text contains.
pub(super) fn scalars(first: u32, last: u32) -> ClassUnicode {
    let first = char::from_u32(first).unwrap_or('\u{e000}');
    let last = char::from_u32(last).unwrap_or('\u{d7ff}');
    ClassUnicode::new((first <= last).then(|| ClassUnicodeRange::new(first, last)))
}

/// A set as the content of a class.
pub(super) fn members(set: &ClassUnicode) -> String {
    let escape = |c: char| match c {
        c if c.is_ascii_punctuation() => format!("\\x{:02x}", u32::from(c)),
        c => c.to_string(),
    };
    if set.ranges().is_empty() {
        return EMPTY.to_owned();
    }
    let ranges = set.iter().map(|range| match range.len() {
        1 => escape(range.start()),
        _ => format!("{}-{}", escape(range.start()), escape(range.end())),
    });
    ranges.collect()
}
