//! The syntax tree of a pattern. The parser has applied all flags to its nodes.

use std::collections::BTreeMap;

/// The maximum of a repetition without one.
pub(super) const UNBOUNDED: u32 = u32::MAX;

/// The modes of a pattern, or of a part of it.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) struct Flags {
    pub(super) ignore_case: bool,
    pub(super) multi_line: bool,
    pub(super) dot_all: bool,
    pub(super) comments: bool,
    pub(super) unix_lines: bool,
    pub(super) unicode_case: bool,
    pub(super) unicode_classes: bool,
    /// XPath's flag `q`: no character is special.
    pub(super) literal: bool,
    pub(super) xpath: bool,
}

impl Flags {
    /// Zeebe supports four flags and ignores all others.
    pub(crate) fn java(letters: &str) -> Flags {
        Flags {
            ignore_case: letters.contains('i'),
            multi_line: letters.contains('m'),
            dot_all: letters.contains('s'),
            comments: letters.contains('x'),
            ..Flags::default()
        }
    }

    /// The flags of the DMN standard; `None` if a letter is unknown.
    pub(crate) fn xpath(letters: &str) -> Option<Flags> {
        letters.chars().all(|c| "imsxq".contains(c)).then(|| Flags {
            unicode_case: true,
            unicode_classes: true,
            literal: letters.contains('q'),
            xpath: true,
            ..Flags::java(letters)
        })
    }

    /// The line terminators, as the content of a class.
    pub(super) fn terminators(self) -> &'static str {
        if self.unix_lines {
            "\n"
        } else {
            "\n\r\u{85}\u{2028}\u{2029}"
        }
    }
}

/// A parsed pattern.
pub(super) struct Tree {
    pub(super) root: Node,
    pub(super) groups: Groups,
}

/// The capturing groups of a pattern, numbered from 1.
#[derive(Default)]
pub(super) struct Groups {
    pub(super) count: usize,
    pub(super) names: BTreeMap<String, usize>,
}

pub(super) enum Node {
    /// A literal or a class, in the syntax of the libraries.
    Character(String),
    Anchor(Anchor, Flags),
    BackReference(usize, Flags),
    /// Alternatives, each a sequence.
    Group(GroupKind, Vec<Vec<Node>>),
    Repeat(Box<Node>, Quantifier),
}

#[derive(Clone, Copy)]
pub(super) enum Anchor {
    TextStart,
    TextEnd,
    LineStart,
    LineEnd,
    /// The end of the text, or the position before a final line terminator.
    LastLineEnd,
    PreviousMatch,
    WordBoundary,
    NoWordBoundary,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum GroupKind {
    Plain,
    Capturing,
    Atomic,
    Ahead { negated: bool },
    Behind { negated: bool },
}

#[derive(Clone, Copy)]
pub(super) struct Quantifier {
    pub(super) min: u32,
    pub(super) max: u32,
    pub(super) lazy: bool,
}

/// The bounds of the number of characters in a match.
#[derive(Clone, Copy, Default)]
pub(super) struct Length {
    pub(super) min: u32,
    pub(super) max: u32,
}

impl Length {
    pub(super) fn of_branches(branches: &[Vec<Node>]) -> Length {
        let of_branch = |branch: &Vec<Node>| {
            branch
                .iter()
                .map(Node::length)
                .fold(Length::default(), |a, b| Length {
                    min: a.min.saturating_add(b.min),
                    max: a.max.saturating_add(b.max),
                })
        };
        let either = |a: Length, b: Length| Length {
            min: a.min.min(b.min),
            max: a.max.max(b.max),
        };
        branches
            .iter()
            .map(of_branch)
            .reduce(either)
            .unwrap_or_default()
    }
}

impl Node {
    pub(super) fn group(kind: GroupKind, sequence: Vec<Node>) -> Node {
        Node::Group(kind, vec![sequence])
    }

    pub(super) fn length(&self) -> Length {
        match self {
            Node::Character(_) => Length { min: 1, max: 1 },
            Node::BackReference(..) => Length {
                min: 0,
                max: UNBOUNDED,
            },
            Node::Anchor(..)
            | Node::Group(GroupKind::Ahead { .. } | GroupKind::Behind { .. }, _) => {
                Length::default()
            }
            Node::Group(_, branches) => Length::of_branches(branches),
            Node::Repeat(body, quantifier) => {
                let once = body.length();
                Length {
                    min: once.min.saturating_mul(quantifier.min),
                    max: once.max.saturating_mul(quantifier.max),
                }
            }
        }
    }

    /// The sum of `weight` over all characters if counted repetitions are written out, as they are
    /// in an automaton.
    pub(super) fn unrolled(&self, weight: fn(&str) -> u64) -> u64 {
        match self {
            Node::Character(class) => weight(class),
            Node::Anchor(..) | Node::BackReference(..) => weight(""),
            Node::Group(_, branches) => {
                let parts = branches.iter().flatten().map(|node| node.unrolled(weight));
                parts.fold(branches.len() as u64, u64::saturating_add)
            }
            Node::Repeat(body, Quantifier { min, max, .. }) => {
                let copies = if *max == UNBOUNDED { *min } else { *max };
                body.unrolled(weight).saturating_mul(copies.max(1).into())
            }
        }
    }

    /// The number of `$` anchors that nothing follows.
    pub(super) fn final_anchors(&self) -> usize {
        match self {
            Node::Anchor(Anchor::LastLineEnd, _) => 1,
            Node::Group(_, branches) => branches
                .iter()
                .filter_map(|branch| branch.last())
                .map(Node::final_anchors)
                .sum(),
            _ => 0,
        }
    }

    /// The node with which every match begins.
    pub(super) fn first(&self) -> &Node {
        match self {
            Node::Group(GroupKind::Plain | GroupKind::Capturing, branches)
                if branches.len() == 1 =>
            {
                branches[0].first().map_or(self, Node::first)
            }
            _ => self,
        }
    }
}
