//! Parses the structure of a pattern: alternatives, groups, flags and quantifiers.

use super::PatternError::Invalid;
use super::tree::{Anchor, Flags, GroupKind, Groups, Node, Quantifier, Tree, UNBOUNDED};
use super::{PatternLimit, Result};
use crate::limits::PATTERN_DEPTH_MAX;

pub(super) struct Parser<'s> {
    pub(super) rest: &'s str,
    pub(super) flags: Flags,
    pub(super) groups: Groups,
    /// Whether the innermost look-around is a look-behind.
    pub(super) looks_behind: bool,
    /// Characters whose other cases were looked up, which takes longer than the text suggests.
    pub(super) folded: &'s mut u64,
    depth: usize,
}

pub(super) fn parse(source: &str, flags: Flags, folded: &mut u64) -> Result<Tree> {
    let source = if flags.literal {
        quote(source)
    } else {
        expand_quotations(source)
    };
    let mut parser = Parser {
        rest: &source,
        flags,
        groups: Groups::default(),
        looks_behind: false,
        folded,
        depth: 0,
    };
    let root = Node::Group(GroupKind::Plain, parser.branches()?);
    if parser.peek().is_some() {
        return Err(Invalid("a ')' closes no group"));
    }
    Ok(Tree {
        root,
        groups: parser.groups,
    })
}

fn quote(text: &str) -> String {
    let escapes: Vec<String> = text
        .chars()
        .map(|c| format!("\\x{{{:x}}}", u32::from(c)))
        .collect();
    escapes.concat()
}

/// Replaces `\Q…\E`, which may occur anywhere, with escapes.
fn expand_quotations(mut rest: &str) -> String {
    let mut out = String::with_capacity(rest.len());
    while let Some((before, after)) = rest.split_once('\\') {
        out.push_str(before);
        if let Some(quotation) = after.strip_prefix('Q') {
            let (text, after) = quotation.split_once("\\E").unwrap_or((quotation, ""));
            out.push_str(&quote(text));
            rest = after;
        } else {
            let mut chars = after.chars();
            out.push('\\');
            out.extend(chars.next());
            rest = chars.as_str();
        }
    }
    out + rest
}

impl Parser<'_> {
    /// The next character that is not ignored because of the flag `x`.
    pub(super) fn peek(&mut self) -> Option<char> {
        while self.flags.comments {
            self.rest = self
                .rest
                .trim_start_matches([' ', '\t', '\n', '\x0b', '\x0c', '\r']);
            if self.flags.xpath || !self.rest.starts_with('#') {
                break;
            }
            let terminators = self.flags.terminators();
            self.rest = self.rest.trim_start_matches(|c| !terminators.contains(c));
        }
        self.rest.chars().next()
    }

    pub(super) fn take_verbatim(&mut self) -> Option<char> {
        let c = self.rest.chars().next()?;
        self.rest = &self.rest[c.len_utf8()..];
        Some(c)
    }

    pub(super) fn take_if(&mut self, accepts: impl Fn(char) -> bool) -> Option<char> {
        self.peek().filter(|c| accepts(*c))?;
        self.take_verbatim()
    }

    pub(super) fn take(&mut self) -> Option<char> {
        self.take_if(|_| true)
    }

    pub(super) fn eat(&mut self, expected: char) -> bool {
        self.take_if(|c| c == expected).is_some()
    }

    pub(super) fn require(&mut self, expected: char, problem: &'static str) -> Result<()> {
        self.eat(expected).then_some(()).ok_or(Invalid(problem))
    }

    pub(super) fn take_while(&mut self, max: usize, accepts: fn(char) -> bool) -> String {
        std::iter::from_fn(|| self.take_if(accepts))
            .take(max)
            .collect()
    }

    /// Parses the content of a group or class, at whose end its modes end too.
    pub(super) fn nested<T>(&mut self, content: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        if self.depth == PATTERN_DEPTH_MAX {
            return Err(PatternLimit::Size.into());
        }
        let outer = (self.flags, self.looks_behind, self.depth);
        self.depth += 1;
        let parsed = content(self);
        (self.flags, self.looks_behind, self.depth) = outer;
        parsed
    }

    fn branches(&mut self) -> Result<Vec<Vec<Node>>> {
        let mut branches = Vec::new();
        loop {
            let mut sequence = Vec::new();
            while self.peek().is_some_and(|c| c != '|' && c != ')') {
                if let Some(term) = self.term()? {
                    sequence.push(self.quantified(term)?);
                }
            }
            branches.push(sequence);
            if !self.eat('|') {
                return Ok(branches);
            }
        }
    }

    /// `None` for a group that only sets flags.
    fn term(&mut self) -> Result<Option<Node>> {
        let flags = self.flags;
        let Some(c) = self.take_if(|c| c != '{') else {
            // Java accepts a count without an operand, as in `a{2}{3}`, and repeats nothing.
            return Ok(Some(Node::group(GroupKind::Plain, Vec::new())));
        };
        Ok(Some(match c {
            '(' => return self.group(),
            '*' | '+' | '?' => return Err(Invalid("a quantifier has nothing to repeat")),
            '[' => Node::Character(self.nested(Self::class)?),
            '\\' => self.escape()?,
            '.' if flags.dot_all => Node::Character("[\\x00-\\x{10ffff}]".to_owned()),
            '.' => Node::Character(format!("[^{}]", flags.terminators())),
            '^' if flags.multi_line => Node::Anchor(Anchor::LineStart, flags),
            '^' => Node::Anchor(Anchor::TextStart, flags),
            '$' if flags.multi_line => Node::Anchor(Anchor::LineEnd, flags),
            '$' if flags.xpath => Node::Anchor(Anchor::TextEnd, flags),
            '$' => Node::Anchor(Anchor::LastLineEnd, flags),
            c => self.literal(c.into())?,
        }))
    }

    fn group(&mut self) -> Result<Option<Node>> {
        let outer = self.flags;
        let Some(kind) = self.group_kind()? else {
            return Ok(None);
        };
        let branches = self.nested(|parser| {
            match kind {
                GroupKind::Capturing => parser.groups.count += 1,
                GroupKind::Ahead { .. } => parser.looks_behind = false,
                GroupKind::Behind { .. } => parser.looks_behind = true,
                GroupKind::Plain | GroupKind::Atomic => {}
            }
            parser.branches()
        })?;
        self.require(')', "a group is not closed")?;
        self.flags = outer;
        Ok(Some(Node::Group(kind, branches)))
    }

    fn group_kind(&mut self) -> Result<Option<GroupKind>> {
        if !self.eat('?') {
            return Ok(Some(GroupKind::Capturing));
        }
        if !self.rest.starts_with(['<', '>', '=', '!']) {
            return self.inline_flags();
        }
        if self.eat('>') {
            return Ok(Some(GroupKind::Atomic));
        }
        let is_behind = self.eat('<');
        Ok(Some(match self.take_if(|c| c == '=' || c == '!') {
            Some(c) if is_behind => GroupKind::Behind { negated: c == '!' },
            Some(c) => GroupKind::Ahead { negated: c == '!' },
            None => {
                let name = self.group_name()?;
                if self
                    .groups
                    .names
                    .insert(name, self.groups.count + 1)
                    .is_some()
                {
                    return Err(Invalid("two groups have the same name"));
                }
                GroupKind::Capturing
            }
        }))
    }

    pub(super) fn group_name(&mut self) -> Result<String> {
        let name = self.take_while(usize::MAX, |c| c.is_ascii_alphanumeric());
        if name.starts_with(char::is_alphabetic) && self.eat('>') {
            return Ok(name);
        }
        Err(Invalid(
            "a group name must be a letter followed by letters and digits",
        ))
    }

    fn inline_flags(&mut self) -> Result<Option<GroupKind>> {
        let mut on = true;
        loop {
            match self.take() {
                Some(')') => return Ok(None),
                Some(':') => return Ok(Some(GroupKind::Plain)),
                Some('-') if on => on = false,
                Some('c') if on => return Err(PatternLimit::Unsupported("the flag (?c)").into()),
                Some('c') => {}
                Some('d') => self.flags.unix_lines = on,
                Some('i') => self.flags.ignore_case = on,
                Some('m') => self.flags.multi_line = on,
                Some('s') => self.flags.dot_all = on,
                Some('u') => self.flags.unicode_case = on,
                Some('U') => (self.flags.unicode_classes, self.flags.unicode_case) = (on, on),
                Some('x') => self.flags.comments = on,
                _ => return Err(Invalid("unknown flag or kind of group after '(?'")),
            }
        }
    }

    fn quantified(&mut self, term: Node) -> Result<Node> {
        let (min, max) = match self.take_if(|c| "?*+{".contains(c)) {
            None => return Ok(term),
            Some('?') => (0, 1),
            Some('*') => (0, UNBOUNDED),
            Some('+') => (1, UNBOUNDED),
            Some(_) => self
                .counts()
                .ok_or(Invalid("a '{' must begin {n}, {n,} or {n,m}"))?,
        };
        let lazy = self.eat('?');
        let repeat = |body| Node::Repeat(Box::new(body), Quantifier { min, max, lazy });
        if lazy || !self.eat('+') {
            return Ok(repeat(term));
        }
        // In Java, each iteration of a possessive repetition is atomic too.
        let atomic = |node| Node::group(GroupKind::Atomic, vec![node]);
        Ok(atomic(repeat(if min > 1 { atomic(term) } else { term })))
    }

    fn counts(&mut self) -> Option<(u32, u32)> {
        self.rest.chars().next().filter(char::is_ascii_digit)?;
        let min = self.count()?;
        let max = match self.eat(',') {
            true if self.peek() == Some('}') => UNBOUNDED,
            true => self.count()?,
            false => min,
        };
        (self.eat('}') && min <= max).then_some((min, max))
    }

    fn count(&mut self) -> Option<u32> {
        let digits = self.take_while(usize::MAX, |c| c.is_ascii_digit());
        digits.parse().ok().map(i32::unsigned_abs)
    }
}
