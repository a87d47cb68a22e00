//! Finds the matches in a text in Java's order, chooses the engine, and charges the steps.

use std::cell::Cell;
use std::ops::Range;
use std::sync::Arc;

use fancy_regex::RegexInput;

use super::compiled::{Automaton, Key, Pattern};
use super::meter::{self, MeteredText};
use super::{Flags, PatternLimit, Result, cache};
use crate::eval::Evaluator;
use crate::limits::{AUTOMATON_BYTES_MAX, PATTERN_READS_PER_STEP, STEPS_OF_AN_AUTOMATON};

/// The most that one read adds to the backtracking stack, roughly.
const STACK_BYTES_PER_READ: u64 = 32;

/// The byte ranges of a match.
pub(crate) struct Match {
    pub(crate) whole: Range<usize>,
    pub(super) groups: Vec<Option<Range<usize>>>,
}

impl Match {
    fn new(groups: Vec<Option<Range<usize>>>) -> Option<Match> {
        Some(Match {
            whole: groups.first()?.clone()?,
            groups,
        })
    }
}

enum Attempt {
    Finished(Option<Match>),
    /// At the limit of steps or of the stack.
    Cancelled,
}

/// The successive matches of a pattern in a text.
pub(crate) struct Search<'t> {
    pub(super) pattern: Arc<Pattern>,
    pub(super) flags: Flags,
    pub(super) text: &'t str,
    key: Key,
    position: usize,
    follows_empty_match: bool,
    needs_ranges: bool,
    /// Whether the text has a line terminator that the automaton's anchors do not recognize.
    has_rare_terminator: bool,
    /// Whether the evaluation has paid for the automaton.
    has_automaton: bool,
    /// The most reported to the cache, which saves a lookup for each match.
    retained_bytes: Cell<u64>,
}

impl<'t> Search<'t> {
    pub(crate) fn new(
        evaluator: &mut Evaluator<'_>,
        source: &str,
        flags: Flags,
        text: &'t str,
    ) -> Result<Search<'t>> {
        evaluator.charge_bytes(source.len() + text.len())?;
        let key = Key::new(source, flags, text);
        let pattern = cache::pattern(evaluator, &key)?;
        let has_rare_terminator =
            pattern.features.line_anchors > 0 && text.contains(['\u{85}', '\u{2028}', '\u{2029}']);
        Ok(Search {
            has_automaton: evaluator.patterns.has_automaton(&key),
            pattern,
            flags,
            text,
            key,
            position: 0,
            retained_bytes: Cell::new(0),
            follows_empty_match: false,
            needs_ranges: true,
            has_rare_terminator,
        })
    }

    pub(crate) fn has_match(&mut self, evaluator: &mut Evaluator<'_>) -> Result<bool> {
        self.needs_ranges = false;
        Ok(self.find(evaluator)?.is_some())
    }

    /// Unlike in the libraries, an empty match may directly follow another match.
    pub(crate) fn next_match(&mut self, evaluator: &mut Evaluator<'_>) -> Result<Option<Match>> {
        if self.follows_empty_match && self.pattern.after_empty_match.is_none() {
            let Some(skipped) = self.text[self.position..].chars().next() else {
                return Ok(None);
            };
            self.position += skipped.len_utf8();
        }
        let found = self.find(evaluator)?;
        if let Some(found) = &found {
            self.position = found.whole.end;
            self.follows_empty_match = found.whole.is_empty();
        }
        Ok(found)
    }

    fn find(&mut self, evaluator: &mut Evaluator<'_>) -> Result<Option<Match>> {
        evaluator.charge(4 + self.pattern.features.slots / 4)?;
        if let Some(automaton) = &self.pattern.automaton
            && self.automaton_agrees()
        {
            // Backtracking may use a share of the steps that the automaton would cost.
            let compiling = if self.has_automaton {
                0
            } else {
                STEPS_OF_AN_AUTOMATON
            };
            let scanning = self.scan_steps(automaton);
            if compiling + scanning + scanning / 4 < evaluator.fuel {
                if let Attempt::Finished(found) =
                    self.backtrack(evaluator, 256 + (compiling + scanning) / 4)?
                {
                    return Ok(found);
                }
                evaluator.charge(compiling)?;
                if !std::mem::replace(&mut self.has_automaton, true) {
                    evaluator.patterns.add_automaton(&self.key);
                }
                if let Some(regex) = automaton.regex() {
                    self.retain(evaluator, 2 * AUTOMATON_BYTES_MAX as u64);
                    evaluator.charge(scanning)?;
                    return Ok(self.scan(regex));
                }
            }
        }
        // One step more than is left, so that a cancelled search fails the evaluation.
        match self.backtrack(evaluator, evaluator.fuel.saturating_add(1))? {
            Attempt::Finished(found) => Ok(found),
            Attempt::Cancelled => Err(PatternLimit::Stack.into()),
        }
    }

    /// Whether the automaton has Java's result for this search.
    fn automaton_agrees(&self) -> bool {
        let features = &self.pattern.features;
        // Its `^` matches in an empty last line, and its `$` consumes the terminator before one.
        let last_line_is_empty = self.text.is_empty() || self.text.ends_with(['\n', '\r']);
        let harmless_anchors = if self.needs_ranges {
            0
        } else {
            features.final_anchors
        };
        let anchors_differ = self.has_rare_terminator
            || last_line_is_empty && features.line_anchors > harmless_anchors;
        !(anchors_differ || self.needs_ranges && features.repeats_empty)
    }

    /// The automaton cannot be metered. It may read the rest of the text with all states active.
    fn scan_steps(&self, automaton: &Automaton) -> u64 {
        (self.text.len() - self.position) as u64 * (16 + automaton.states) / 64
    }

    fn scan(&self, regex: &regex::Regex) -> Option<Match> {
        if !self.needs_ranges {
            return Match::new(vec![Some(regex.find_at(self.text, self.position)?.range())]);
        }
        let groups = regex.captures_at(self.text, self.position)?;
        Match::new(groups.iter().map(|group| Some(group?.range())).collect())
    }

    fn backtrack(&self, evaluator: &mut Evaluator<'_>, steps_max: u64) -> Result<Attempt> {
        let text = MeteredText(self.text);
        let input = RegexInput::new(&text)
            .from_pos(self.position)
            .anchored(self.pattern.features.starts_at_text_start);
        let regex = match &self.pattern.after_empty_match {
            Some(regex) if self.follows_empty_match => regex,
            _ => &self.pattern.backtracking,
        };
        let weight = self.read_weight();
        let mut reads_max = steps_max
            .saturating_mul(PATTERN_READS_PER_STEP)
            .div_ceil(weight);
        let depth_allowed = evaluator.env.memory_bytes / STACK_BYTES_PER_READ;
        if self.depth_max() > depth_allowed {
            reads_max = reads_max.min(depth_allowed);
        }
        let metered = meter::run(reads_max, || regex.captures_input(input));
        // The engine keeps its stack, whose depth is bounded by the reads and by the text.
        let depth = metered.reads.min(self.depth_max());
        self.retain(evaluator, depth * STACK_BYTES_PER_READ);
        evaluator.charge(metered.reads.saturating_mul(weight) / PATTERN_READS_PER_STEP)?;
        Ok(match metered.result {
            Some(Ok(groups)) => Attempt::Finished(groups.and_then(|groups| {
                Match::new((0..groups.len()).map(|at| groups.get(at)).collect())
            })),
            Some(Err(_)) | None => Attempt::Cancelled,
        })
    }

    fn depth_max(&self) -> u64 {
        let features = &self.pattern.features;
        let positions = if features.repeats_empty {
            usize::MAX
        } else {
            self.text.len() + 1
        };
        // The engine has its own limit of a million positions.
        positions.min(1_000_000) as u64 * features.slots
    }

    /// Accounts for work that the meter sees as one read: saving the slots, comparing a
    /// back-reference, and scanning for the start of a look-behind.
    fn read_weight(&self) -> u64 {
        let features = &self.pattern.features;
        let length = self.text.len() as u64;
        let compared = if features.has_back_reference {
            length
        } else {
            0
        };
        1 + features.slots / 32
            + compared / 16_384
            + length.min(features.behind_length.into()) / 256
    }

    fn retain(&self, evaluator: &mut Evaluator<'_>, bytes: u64) {
        if self.retained_bytes.get() < bytes {
            self.retained_bytes.set(bytes);
            evaluator.patterns.retain(&self.key, bytes);
        }
    }
}
