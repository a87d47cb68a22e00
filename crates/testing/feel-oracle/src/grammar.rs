//! Derives random texts from the grammars in `cases/`.
//!
//! `== name` begins a rule. Its alternatives are separated by line breaks or by ` ¦ `, and `ε` is
//! the empty text. `%name%` refers to a rule. A rule's first alternative must not be recursive.

use std::collections::BTreeMap;

const GRAMMARS: &[&str] = &[
    include_str!("../cases/expressions.grammar"),
    include_str!("../cases/names.grammar"),
    include_str!("../cases/patterns.grammar"),
    include_str!("../cases/models.grammar"),
];

/// The same seed gives the same texts.
pub(crate) struct Generator {
    state: u64,
    rules: BTreeMap<&'static str, Vec<&'static str>>,
}

impl Generator {
    pub(crate) fn new(seed: u64) -> Generator {
        let rules = GRAMMARS
            .iter()
            .flat_map(|grammar| grammar.split("\n== ").skip(1));
        let rules = rules.filter_map(|rule| {
            let mut lines = rule.lines().filter(|line| !line.is_empty());
            Some((
                lines.next()?,
                lines.flat_map(|line| line.split(" ¦ ")).collect(),
            ))
        });
        Generator {
            state: seed,
            rules: rules.collect(),
        }
    }

    pub(crate) fn below(&mut self, bound: usize) -> usize {
        // SplitMix64.
        self.state = self.state.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.state;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ (mixed >> 31)) % bound as u64) as usize
    }

    /// Replaces the references in a template. Below `depth`, only the first alternative of a rule
    /// and those without references are chosen.
    pub(crate) fn expand(&mut self, template: &str, depth: usize) -> String {
        let mut out = String::new();
        for (at, part) in template.split('%').enumerate() {
            if at % 2 == 0 {
                out += &part.replace('ε', "");
                continue;
            }
            let index = self.below(self.rules[part].len());
            let alternatives = &self.rules[part];
            let is_too_deep = depth == 0 && alternatives[index].contains('%');
            let chosen = alternatives[if is_too_deep { 0 } else { index }];
            out += &self.expand(chosen, depth.saturating_sub(1));
        }
        out
    }
}
