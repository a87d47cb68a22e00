//! Narrows a dictionary to the texts that may pass a JSON test or a case-insensitive pattern.
//!
//! Dictionaries are sorted by bytes and hold values in any spelling. The spellings of a scalar lie
//! in a few narrow ranges, so equality stays a lookup and no file has to be rewritten.
//!
//! **Invariant**: the candidates include every text that passes; the test itself decides.

use std::collections::BTreeMap;

use skep_query::json::{Check, Decimal, JsonTest, Selector, strings};
use skep_query::{Column, Entity, Pattern};

use super::text_test::{behind, shortest};
use crate::IndexError;
use crate::part::{Part, TextBlock};

/// Characters or digits of a value that narrow the ranges; more hardly exclude further texts.
const PREFIX_LENGTH: usize = 256;
/// Zeros before or after a number's digits that get ranges of their own.
const ZEROS: usize = 12;

/// The texts from the first one up to, but not including, the second.
pub type Span = (String, Option<String>);

/// Necessary conditions for a text to pass.
#[derive(Debug, Default)]
pub struct Candidates {
    spans: Vec<Span>,
    /// A text without `\u` contains all of these. The longest comes first.
    contained: Vec<String>,
    /// Whether `contained` is in lower case and stands for any case of ASCII letters.
    ignores_case: bool,
    shortest: usize,
}

impl Candidates {
    /// All spellings of a canonical JSON value.
    pub fn equal_to(json: &str) -> Candidates {
        match Decimal::parse(json) {
            Some(number) => Candidates::within(number_spans(json, number.digits())),
            None if json.starts_with(['{', '[']) => {
                let strings = strings(json).take(PREFIX_LENGTH).map(String::from);
                Candidates::within(prefix_spans(json)).containing(strings.collect(), false)
            }
            None => Candidates::within(prefix_spans(json)),
        }
    }

    /// The texts that may match a pattern, ignoring case.
    pub fn like_ignoring_case(pattern: &Pattern) -> Candidates {
        Candidates::within(vec![prefixed("")]).containing(pattern.literals(), true)
    }

    /// The texts that may pass a test.
    pub fn of(test: &JsonTest) -> Candidates {
        let mut literals = match &test.check {
            Check::Like(pattern)
            | Check::ILike(pattern)
            | Check::StringLike(pattern)
            | Check::Matches(pattern, None) => pattern.literals(),
            _ => Vec::new(),
        };
        let spans = match (&test.selector, &test.check) {
            (Selector::Key(keys) | Selector::Path(keys), _) => {
                // The operand is more selective than keys, which most objects share.
                if literals.is_empty() {
                    literals.extend(keys.split('.').map(str::to_owned));
                }
                vec![prefixed("["), prefixed("{")]
            }
            (Selector::Root, Check::Like(pattern)) => {
                let mut candidates = Candidates::within(prefix_spans(&pattern.prefix()));
                // The spans of a scalar's prefix are narrower than its grams could make them.
                if !literals[0].starts_with(['{', '[']) {
                    literals.remove(0);
                }
                candidates.shortest = shortest(pattern);
                return candidates.containing(literals, false);
            }
            (Selector::Root, Check::Compare(..)) => vec![all_numbers()],
            (Selector::Root, _) => vec![prefixed("")],
        };
        Candidates::within(spans).containing(literals, true)
    }

    fn within(spans: Vec<Span>) -> Candidates {
        Candidates {
            spans,
            ..Candidates::default()
        }
    }

    fn containing(mut self, mut literals: Vec<String>, ignores_case: bool) -> Candidates {
        if ignores_case {
            literals
                .iter_mut()
                .for_each(|literal| literal.make_ascii_lowercase());
        }
        // These have short escapes, may have white space around them, or vary with the case.
        let varies = |character: char| match character.is_ascii() {
            true => character < ' ' || r#""\/{}[]:,"#.contains(character),
            false => ignores_case && !character.to_lowercase().eq(character.to_uppercase()),
        };
        let runs = literals.iter().flat_map(|literal| literal.split(varies));
        self.contained = runs
            .filter(|run| !run.is_empty())
            .map(str::to_owned)
            .collect();
        self.contained
            .sort_by_key(|run| std::cmp::Reverse(run.len()));
        self.ignores_case = ignores_case;
        self
    }

    /// The blocks of a dictionary that may have candidates, each with the spans that touch it.
    pub fn blocks(
        &self,
        part: &Part,
        (entity, column): (Entity, Column),
        few: usize,
    ) -> Result<BTreeMap<usize, Vec<&Span>>, IndexError> {
        let mut blocks: BTreeMap<usize, Vec<&Span>> = BTreeMap::new();
        let mut read = BTreeMap::new();
        let mut block_for = |text| part.text_block_for((entity, column), text, &mut read);
        for span in &self.spans {
            let end = match &span.1 {
                Some(end) => block_for(end)?.map_or(0, |last| last + 1),
                None => part.text_blocks(entity, column),
            };
            for block in block_for(&span.0)?.unwrap_or(0)..end {
                if !part.is_shorter(entity, column, block, self.shortest) {
                    blocks.entry(block).or_default().push(span);
                }
            }
        }
        // Each further gram excludes blocks in which the others' bits are set by chance.
        let escape = [r"\u", r"\u00", "u0"].map(str::to_owned);
        let escape = match self.contained.iter().all(|run| run.is_ascii()) {
            true => &escape[..],
            false => &escape[..1],
        };
        if blocks.len() > few
            && let Some(plain) =
                part.text_blocks_with(entity, column, &self.contained, self.ignores_case)?
            && plain.len() < part.text_blocks(entity, column)
            && let Some(escaped) = part.text_blocks_with(entity, column, escape, false)?
        {
            blocks.retain(|block, _| {
                plain.binary_search(block).is_ok() || escaped.binary_search(block).is_ok()
            });
        }
        Ok(blocks)
    }

    /// The candidates in a block, in ascending order.
    pub fn in_block(&self, block: &TextBlock, spans: &[&Span]) -> Vec<usize> {
        let mut found: Vec<usize> = match self.contained.first() {
            Some(run) => {
                let lowercase = self.ignores_case.then(|| block.to_ascii_lowercase());
                let plain = lowercase.as_ref().unwrap_or(block).containing(run);
                plain.chain(block.containing(r"\u")).collect()
            }
            None => {
                let each = spans.iter().flat_map(|(from, to)| {
                    block.find(from).0..to.as_ref().map_or(block.len(), |to| block.find(to).0)
                });
                each.collect()
            }
        };
        found.sort_unstable();
        found.dedup();
        found
    }
}

fn prefixed(prefix: &str) -> Span {
    (prefix.to_owned(), behind(prefix))
}

fn all_numbers() -> Span {
    ("-".to_owned(), behind("9"))
}

/// Where the JSON texts are whose compact form starts with `prefix`. Another spelling of a string
/// agrees with it up to the first escape.
fn prefix_spans(prefix: &str) -> Vec<Span> {
    if prefix.starts_with(['{', '[']) {
        return vec![prefixed(&prefix[..1])];
    }
    if !prefix.starts_with('"') {
        return vec![prefixed(prefix)];
    }
    let mut spans = Vec::new();
    for (count, (at, character)) in prefix.char_indices().enumerate().skip(1) {
        if count == PREFIX_LENGTH {
            spans.push(prefixed(&prefix[..at]));
            return spans;
        }
        spans.push(prefixed(&format!("{}\\", &prefix[..at])));
        if character == '\\' {
            return spans;
        }
    }
    spans.push(prefixed(prefix));
    spans
}

/// Where the spellings of a number are: its digits with the point at any position, followed by
/// nothing, by zeros or by an exponent.
fn number_spans(json: &str, digits: &str) -> Vec<Span> {
    if digits.len() > PREFIX_LENGTH {
        return vec![all_numbers()];
    }
    let (mut mantissas, mut spans) = (Vec::new(), Vec::new());
    if digits.is_empty() {
        mantissas.extend(["0".to_owned(), "-0".to_owned()]);
    } else {
        let sign = if json.starts_with('-') { "-" } else { "" };
        let splits = (1..digits.len()).map(|at| digits.split_at(at));
        mantissas.extend(splits.map(|(whole, fraction)| format!("{sign}{whole}.{fraction}")));
        let mut zeros = String::new();
        while zeros.len() < ZEROS {
            mantissas.extend([
                format!("{sign}{digits}{zeros}"),
                format!("{sign}0.{zeros}{digits}"),
            ]);
            zeros.push('0');
        }
        spans.push(prefixed(&format!("{sign}{digits}{zeros}")));
        spans.push(prefixed(&format!("{sign}0.{zeros}")));
    }
    for mantissa in mantissas {
        let zero = if mantissa.contains('.') { "0" } else { ".0" };
        spans.extend([zero, "E", "e"].map(|suffix| prefixed(&format!("{mantissa}{suffix}"))));
        spans.push((mantissa.clone(), Some(mantissa + "\0")));
    }
    spans
}
