//! Parses the escape sequences of a pattern.

use super::PatternError::Invalid;
use super::PatternLimit::Unsupported;
use super::parser::Parser;
use super::tree::{Anchor, GroupKind, Node};
use super::{Result, property};

const VERTICAL_SPACE: &str = "\n-\r\u{85}\u{2028}\u{2029}";

/// An escape that may also occur in a class.
pub(super) enum Member {
    /// Not a `char`, because a pattern may name a surrogate.
    CodePoint(u32),
    Class(String),
}

impl Parser<'_> {
    pub(super) fn escaped_character(&mut self) -> Result<char> {
        let c = if self.flags.xpath {
            self.take()
        } else {
            self.take_verbatim()
        };
        c.ok_or(Invalid("it ends with a backslash"))
    }

    /// An escape outside of a class, after its backslash.
    pub(super) fn escape(&mut self) -> Result<Node> {
        let flags = self.flags;
        let anchor = |anchor| Ok(Node::Anchor(anchor, flags));
        match self.escaped_character()? {
            'A' => anchor(Anchor::TextStart),
            'z' => anchor(Anchor::TextEnd),
            'Z' => anchor(Anchor::LastLineEnd),
            'G' => anchor(Anchor::PreviousMatch),
            'b' if self.rest.starts_with("{g}") => Err(Unsupported("\\b{g}").into()),
            'b' => anchor(Anchor::WordBoundary),
            'B' => anchor(Anchor::NoWordBoundary),
            'X' => Err(Unsupported("\\X").into()),
            'R' => Ok(self.line_break()),
            'k' | '1'..='9' if self.looks_behind => {
                Err(Invalid("a look-behind contains a back-reference"))
            }
            'k' => {
                self.require('<', "\\k must be followed by <name>")?;
                let name = self.group_name()?;
                let group = self
                    .groups
                    .names
                    .get(&name)
                    .ok_or(Invalid("\\k names no earlier group"))?;
                Ok(Node::BackReference(*group, flags))
            }
            digit @ '1'..='9' => self.back_reference(digit as usize - '0' as usize),
            c => match self.escaped_member(c)? {
                Member::CodePoint(code) => self.literal(code),
                Member::Class(class) => Ok(Node::Character(class)),
            },
        }
    }

    fn line_break(&mut self) -> Node {
        // Java does not backtrack into a quantified `\R`.
        let is_quantified = self.peek().is_some_and(|c| "?*+{".contains(c));
        let kind = if is_quantified {
            GroupKind::Atomic
        } else {
            GroupKind::Plain
        };
        let pair = ["\r", "\n"].map(|c| Node::Character(c.to_owned()));
        Node::Group(
            kind,
            vec![
                pair.into(),
                vec![Node::Character(format!("[{VERTICAL_SPACE}]"))],
            ],
        )
    }

    /// Further digits belong to the number as long as such a group has been opened.
    fn back_reference(&mut self, mut group: usize) -> Result<Node> {
        while let Some(digit) = self.peek().and_then(|c| c.to_digit(10))
            && group * 10 + digit as usize <= self.groups.count
        {
            group = group * 10 + digit as usize;
            self.take();
        }
        if self.flags.xpath && group > self.groups.count {
            return Err(Invalid("a back-reference names no earlier group"));
        }
        Ok(Node::BackReference(group, self.flags))
    }

    pub(super) fn escaped_member(&mut self, c: char) -> Result<Member> {
        let unicode = self.flags.unicode_classes;
        let content = match c.to_ascii_lowercase() {
            'd' if unicode => r"\p{Nd}",
            'd' => "0-9",
            's' if unicode => r"\p{White_Space}",
            's' => "\t-\r ",
            'w' => property::word(self.flags),
            'h' => "\t \u{a0}\u{1680}\u{180e}\u{2000}-\u{200a}\u{202f}\u{205f}\u{3000}",
            'v' => VERTICAL_SPACE,
            'i' if self.flags.xpath => r"\p{L}_:",
            'c' if self.flags.xpath => r"\p{L}\p{N}_:.\-",
            'p' => &self.property()?,
            _ if c == 'N' && self.eat('{') => return Err(Unsupported("\\N{name}").into()),
            _ => {
                return self
                    .code_point(c)
                    .map(Member::CodePoint)
                    .ok_or(Invalid("unknown or incomplete escape"));
            }
        };
        let negation = if c.is_ascii_uppercase() { "^" } else { "" };
        Ok(Member::Class(format!("[{negation}{content}]")))
    }

    fn property(&mut self) -> Result<String> {
        let has_braces = self.eat('{');
        let name = self.take_while(if has_braces { usize::MAX } else { 1 }, |c| c != '}');
        if has_braces {
            self.require('}', "a \\p{ is not closed")?;
        }
        property::find(&name, self.flags).ok_or(Invalid("unknown character property"))
    }

    fn code_point(&mut self, c: char) -> Option<u32> {
        match c {
            'a' => Some(0x07),
            't' => Some(0x09),
            'n' => Some(0x0a),
            'f' => Some(0x0c),
            'r' => Some(0x0d),
            'e' => Some(0x1b),
            'c' => self.take().map(|c| u32::from(c) ^ 0x40),
            '0' => {
                let digits = if self.peek()? <= '3' { 3 } else { 2 };
                u32::from_str_radix(&self.take_while(digits, |c| c.is_digit(8)), 8).ok()
            }
            'x' if self.eat('{') => {
                let digits = self.take_while(usize::MAX, |c| c.is_ascii_hexdigit());
                let code = u32::from_str_radix(&digits, 16).ok()?;
                (self.eat('}') && code <= char::MAX.into()).then_some(code)
            }
            'x' => self.hexadecimal(2).map(u32::from),
            'u' => self.utf16(),
            c => (!c.is_ascii_alphanumeric()).then_some(c.into()),
        }
    }

    fn hexadecimal(&mut self, length: usize) -> Option<u16> {
        let digits = self.take_while(length, |c| c.is_ascii_hexdigit());
        u16::from_str_radix(&digits, 16)
            .ok()
            .filter(|_| digits.len() == length)
    }

    /// Two `\u` escapes that form a surrogate pair are one character.
    fn utf16(&mut self) -> Option<u32> {
        let first = self.hexadecimal(4)?;
        let rest = self.rest;
        if self.eat('\\')
            && self.eat('u')
            && let Some(Ok(pair)) = char::decode_utf16([first, self.hexadecimal(4)?]).next()
            && pair.len_utf16() == 2
        {
            return Some(pair.into());
        }
        self.rest = rest;
        Some(first.into())
    }
}
