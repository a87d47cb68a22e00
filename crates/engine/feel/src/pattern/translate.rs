//! Writes a syntax tree as equivalent patterns for `fancy-regex` and `regex`.

use super::property;
use super::tree::{Anchor, Flags, GroupKind, Length, Node, Quantifier, Tree, UNBOUNDED};

/// Reads the text and always succeeds. In every branch and iteration, it ensures that the meter
/// sees all work: `fancy-regex` delegates only parts without look-around to unmetered automata.
const TICK: &str = r"(?!\za)";
/// Always fails, and has the length zero.
const FAIL: &str = r"(?=\za)";
/// Outside of an alternation, the library may end the search when `\G` first fails.
pub(super) const PREVIOUS_MATCH: &str = r"(?:\G|(?=\za))";
/// Nodes of a sequence per [`TICK`], since comparing a literal of any length is one read.
const NODES_PER_TICK: usize = 64;

/// The properties of a pattern that determine how it is run.
#[derive(Default)]
pub(super) struct Features {
    pub(super) starts_at_text_start: bool,
    pub(super) line_anchors: usize,
    /// Those of them that are a `$` at the end of the pattern.
    pub(super) final_anchors: usize,
    pub(super) has_previous_match: bool,
    pub(super) has_back_reference: bool,
    pub(super) folds_ascii: bool,
    pub(super) folds_unicode: bool,
    /// An automaton agrees with Java on whether such a pattern matches, but not always where.
    pub(super) repeats_empty: bool,
    /// Groups and repetitions, whose state the engine saves for backtracking.
    pub(super) slots: u64,
    /// The most characters that a look-behind of variable length scans.
    pub(super) behind_length: u32,
    /// The estimated size of the automata for such look-behinds.
    pub(super) behind_bytes: u64,
}

pub(super) struct Translation {
    pub(super) backtracking: String,
    /// `None` if the pattern needs backtracking.
    pub(super) automaton: Option<String>,
    pub(super) features: Features,
    groups: usize,
    text_has_marks: bool,
}

/// The number of Unicode tables to which a translated pattern refers.
pub(super) fn tables(pattern: &str) -> u64 {
    pattern.matches("\\p").count() as u64
}

impl Translation {
    pub(super) fn new(tree: &Tree, text_has_marks: bool) -> Translation {
        let mut translation = Translation {
            backtracking: String::new(),
            automaton: Some(String::new()),
            features: Features::default(),
            groups: tree.groups.count,
            text_has_marks,
        };
        translation.node(&tree.root);
        translation.features.final_anchors = tree.root.final_anchors();
        translation.restrict_start(tree.root.first());
        translation
    }

    fn restrict_start(&mut self, first: &Node) {
        self.features.starts_at_text_start = matches!(first, Node::Anchor(Anchor::TextStart, _));
        // If `.*x` fails at the start of a run, it fails within it. This avoids quadratic time.
        if let Node::Repeat(body, Quantifier { max: UNBOUNDED, .. }) = first
            && let Node::Character(class) = &**body
            && !self.features.has_back_reference
            && !self.features.has_previous_match
        {
            self.backtracking
                .insert_str(0, &format!("(?>\\G|(?<!{class}))"));
        }
    }

    fn write(&mut self, backtracking: &str, automaton: Option<&str>) {
        self.backtracking.push_str(backtracking);
        self.automaton = self
            .automaton
            .take()
            .zip(automaton)
            .map(|(before, text)| before + text);
    }

    fn write_both(&mut self, text: &str) {
        self.write(text, Some(text));
    }

    fn node(&mut self, node: &Node) {
        match node {
            Node::Character(class) => self.write_both(class),
            Node::Anchor(anchor, flags) => self.anchor(*anchor, *flags),
            Node::BackReference(group, _) if *group > self.groups => self.write(FAIL, None),
            Node::BackReference(group, flags) => {
                self.features.has_back_reference = true;
                self.features.folds_ascii |= flags.ignore_case && !flags.unicode_case;
                self.features.folds_unicode |= flags.ignore_case && flags.unicode_case;
                let flag = if flags.ignore_case { "i" } else { "" };
                self.write(&format!("(?{flag}:\\k<{group}>)"), None);
            }
            Node::Group(GroupKind::Plain, branches) => self.group("(?:", branches),
            Node::Group(GroupKind::Capturing, branches) => self.group("(", branches),
            Node::Group(GroupKind::Atomic, branches) => {
                self.automaton = None;
                self.group("(?>", branches);
            }
            Node::Group(GroupKind::Ahead { negated }, branches) => {
                self.automaton = None;
                self.group(if *negated { "(?!" } else { "(?=" }, branches);
            }
            Node::Group(GroupKind::Behind { negated }, branches) => {
                self.measure_look_behind(branches);
                self.write("(?>", None);
                self.group(if *negated { "(?<!" } else { "(?<=" }, branches);
                self.write(")", None);
            }
            Node::Repeat(body, quantifier) => self.repeat(body, *quantifier),
        }
    }

    fn measure_look_behind(&mut self, branches: &[Vec<Node>]) {
        for branch in branches {
            let length = Length::of_branches(std::slice::from_ref(branch));
            if length.min != length.max {
                let features = &mut self.features;
                features.behind_length = features.behind_length.max(length.max);
                let sizes = branch.iter().map(|node| {
                    node.unrolled(|class| (1 + class.len() as u64) * 64 + tables(class) * 65_536)
                });
                features.behind_bytes = sizes
                    .chain([32_768])
                    .fold(features.behind_bytes, u64::saturating_add);
            }
        }
    }

    fn group(&mut self, opening: &str, branches: &[Vec<Node>]) {
        self.features.slots += 1;
        for (at, branch) in branches.iter().enumerate() {
            self.write_both(if at == 0 { opening } else { "|" });
            self.backtracking.push_str(TICK);
            for (count, node) in (1..).zip(branch) {
                self.node(node);
                if count % NODES_PER_TICK == 0 {
                    self.backtracking.push_str(TICK);
                }
            }
        }
        self.write_both(")");
    }

    fn repeat(&mut self, body: &Node, Quantifier { min, max, lazy }: Quantifier) {
        let length = body.length();
        self.features.slots += 1;
        self.features.repeats_empty |= length.min == 0 && max > 1;
        if matches!(body, Node::Group(..)) && length.max > 0 {
            self.node(body);
        } else {
            self.write_both("(?:");
            self.node(body);
            self.backtracking.push_str(TICK);
            self.write_both(")");
        }
        let max = if max == UNBOUNDED {
            String::new()
        } else {
            max.to_string()
        };
        self.write_both(&format!("{{{min},{max}}}{}", if lazy { "?" } else { "" }));
    }

    /// The automaton's line anchors are only right for some texts, which the search checks.
    fn anchor(&mut self, anchor: Anchor, flags: Flags) {
        let ends = flags.terminators();
        let (pair, outside_pair, mode) = if flags.unix_lines {
            ("", "", "m")
        } else {
            (r"|\r\n\z", r"(?!(?<=\r)\n)", "mR")
        };
        self.features.line_anchors += usize::from(matches!(
            anchor,
            Anchor::LineStart | Anchor::LineEnd | Anchor::LastLineEnd
        ));
        match anchor {
            Anchor::TextStart => self.write(r"(?=\A)", Some(r"\A")),
            Anchor::TextEnd => self.write(r"(?=\z)", Some(r"\z")),
            Anchor::LineStart => self.write(
                &format!(r"(?<![^{ends}])(?!\z){outside_pair}"),
                Some(&format!("(?{mode}:^)")),
            ),
            Anchor::LineEnd => self.write(
                &format!("(?![^{ends}]){outside_pair}"),
                Some(&format!("(?{mode}:$)")),
            ),
            Anchor::LastLineEnd => self.write(
                &format!(r"(?=\z|{outside_pair}[{ends}]\z{pair})"),
                Some(&format!(r"(?{mode}:$)\r?\n?\z")),
            ),
            Anchor::PreviousMatch => {
                self.features.has_previous_match = true;
                self.write(PREVIOUS_MATCH, None);
            }
            Anchor::WordBoundary => self.word_boundary(true, flags),
            Anchor::NoWordBoundary => self.word_boundary(false, flags),
        }
    }

    fn word_boundary(&mut self, expected: bool, flags: Flags) {
        let word = property::word(flags);
        let mut left = format!("(?<=[{word}])");
        let mut right = format!("[{word}]");
        if self.text_has_marks {
            // A combining mark is part of a word if its base is any letter or digit.
            let base = r"(?<=[\p{L}\p{Nd}]\p{Mn}{0,8})";
            left += &format!(r"|(?<=\p{{Mn}}){base}");
            right += &format!(r"|(?=\p{{Mn}}){base}");
            self.features.behind_bytes = self.features.behind_bytes.saturating_add(1 << 20);
        }
        let (inside, outside, escape) = if expected {
            ('!', '=', r"\b")
        } else {
            ('=', '!', r"\B")
        };
        let backtracking =
            format!("(?>(?={left})(?{inside}{right})|(?!{left})(?{outside}{right}))");
        let is_ascii = !flags.unicode_classes && !self.text_has_marks;
        self.write(
            &backtracking,
            is_ascii.then_some(&format!("(?-u:{escape})")),
        );
    }
}
