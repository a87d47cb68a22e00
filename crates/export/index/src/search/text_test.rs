//! Tests of texts, and which texts of a part's dictionary pass them.

use std::ops::Range;

use skep_query::json::{Check, JsonTest, Selector};
use skep_query::{Column, Entity, Pattern, Test, Value};

use super::candidates::Candidates;
use super::ranges::Ranges;
use crate::IndexError;
use crate::part::{Part, TextBlock};

/// Blocks of a dictionary that are read before it is known whether the part is needed, or their
/// share: a text that is in so few of them is in few rows, so that all parts are needed.
const FEW_BLOCKS: usize = 4;
const FEW_SHARE: usize = 16;
/// Blocks of a dictionary that the cache is worth while for. More would push out all others.
const CACHED_BLOCKS: usize = 256;

/// What finding the texts that pass may cost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effort {
    /// Reading some blocks.
    Little,
    /// Reading all that is needed.
    Full,
}

/// How much of a dictionary is read.
#[derive(Clone, Copy)]
pub struct Scope<'a> {
    pub effort: Effort,
    /// The blocks with the texts of rows that can pass the rest of the condition.
    pub blocks: &'a dyn Fn() -> Result<Range<usize>, IndexError>,
}

impl Scope<'_> {
    /// The blocks that matter. For few candidates, finding out takes longer than reading them.
    fn among(&self, candidates: usize) -> Result<Range<usize>, IndexError> {
        if candidates > 2 * FEW_BLOCKS {
            (self.blocks)()
        } else {
            Ok(0..usize::MAX)
        }
    }
}

/// A test of a text.
#[derive(Debug)]
pub enum TextTest {
    /// It is one of these, which are sorted.
    OneOf(Vec<String>),
    /// It matches.
    Like {
        /// The pattern.
        pattern: Pattern,
        /// How every match begins.
        prefix: String,
        /// What every match contains; the longest one comes first.
        contained: Vec<String>,
        /// Whether every text matches that contains the longest one.
        is_phrase: bool,
        /// Characters of the shortest match.
        shortest: usize,
    },
    /// It is a JSON list, and a member passes.
    Member(Box<TextTest>),
    /// It is a JSON list, and all members pass.
    Every(Box<TextTest>),
    /// It matches, ignoring case.
    ILike(Pattern),
    /// It is JSON that passes.
    Json(JsonTest),
}

impl TextTest {
    /// Reads a test; `None` if it is none of texts.
    pub fn new(test: &Test) -> Option<TextTest> {
        Some(match test {
            Test::OneOf(values) => {
                let texts = values.iter().filter_map(Value::text);
                let mut texts: Vec<String> = texts.map(str::to_owned).collect();
                texts.sort_unstable();
                TextTest::OneOf(texts)
            }
            Test::Like(pattern) => TextTest::Like {
                pattern: pattern.clone(),
                prefix: pattern.prefix(),
                contained: contained(pattern),
                is_phrase: is_phrase(pattern),
                shortest: shortest(pattern),
            },
            Test::Member(test) => TextTest::Member(Box::new(TextTest::new(test)?)),
            Test::Every(test) => TextTest::Every(Box::new(TextTest::new(test)?)),
            Test::ILike(pattern) => TextTest::ILike(pattern.clone()),
            Test::Json(test) => TextTest::Json(test.clone()),
            Test::Exists | Test::Between(..) => return None,
        })
    }

    /// Whether a text passes.
    pub fn passes(&self, text: &str) -> bool {
        match self {
            TextTest::OneOf(texts) => texts
                .binary_search_by(|known| known.as_str().cmp(text))
                .is_ok(),
            TextTest::Like { pattern, .. } => pattern.matches(text),
            TextTest::ILike(pattern) => pattern.matches_ignoring_case(text),
            TextTest::Json(test) => test.passes(text),
            TextTest::Every(test) => serde_json::from_str::<Vec<String>>(text)
                .is_ok_and(|members| members.iter().all(|member| test.passes(member))),
            TextTest::Member(test) => {
                let members: Vec<String> = serde_json::from_str(text).unwrap_or_default();
                members.iter().any(|member| test.passes(member))
            }
        }
    }

    /// Adds the numbers of the texts of a block that pass.
    fn add(&self, first: i64, block: &TextBlock, ranges: &mut Ranges) {
        let mut add = |text: usize| {
            if self.passes(block.get(text)) {
                ranges.push(first + text as i64);
            }
        };
        match self {
            TextTest::Like {
                contained,
                is_phrase: true,
                ..
            } => {
                let texts = block.containing(&contained[0]);
                texts.for_each(|text| ranges.push(first + text as i64));
            }
            TextTest::Like { contained, .. } if !contained.is_empty() => {
                block.containing(&contained[0]).for_each(add);
            }
            _ => (0..block.len()).for_each(&mut add),
        }
    }

    /// Numbers of the texts in a dictionary that pass; `None` if finding them takes more than the
    /// effort. `check` ends what takes too long.
    pub fn in_part(
        &self,
        part: &Part,
        (entity, column): (Entity, Column),
        scope: Scope<'_>,
        check: impl Fn() -> Result<(), IndexError>,
    ) -> Result<Option<Ranges>, IndexError> {
        let mut blocks = 0..part.text_blocks(entity, column);
        let mut ranges = Ranges::default();
        match self {
            TextTest::ILike(pattern) => {
                let candidates = [Candidates::like_ignoring_case(pattern)];
                return self.among(candidates, part, (entity, column), scope, check);
            }
            TextTest::Json(test) => {
                return self.json_in_part(test, part, (entity, column), scope, check);
            }
            TextTest::OneOf(texts) if texts.len() <= 4 * blocks.len() => {
                for text in texts {
                    if let (number, true) = part.find_text(entity, column, text)? {
                        ranges.push(number);
                    }
                    check()?;
                }
                return Ok(Some(ranges));
            }
            TextTest::Like {
                pattern, prefix, ..
            } if !prefix.is_empty() => {
                let (first, _) = part.find_text(entity, column, prefix)?;
                let end = match behind(prefix) {
                    Some(behind) => part.find_text(entity, column, &behind)?.0,
                    None => part.texts_of(entity, column),
                };
                if first >= end || is_prefix_only(pattern) {
                    ranges.push_range(first, end - 1);
                    return Ok(Some(ranges));
                }
                blocks = part.text_block_of(entity, column, first)?
                    ..part.text_block_of(entity, column, end - 1)? + 1;
            }
            _ => {}
        }
        let mut blocks = self.blocks(part, (entity, column), blocks)?;
        let wanted = scope.among(blocks.len())?;
        blocks.retain(|block| wanted.contains(block));
        let few = FEW_BLOCKS.max(part.text_blocks(entity, column) / FEW_SHARE);
        if scope.effort == Effort::Little && blocks.len() > few {
            return Ok(None);
        }
        for block in &blocks {
            check()?;
            let (first, texts) = match blocks.len() <= CACHED_BLOCKS {
                true => part.texts(entity, column, *block)?,
                false => part.read_texts(entity, column, *block)?,
            };
            self.add(first, &texts, &mut ranges);
        }
        Ok(Some(ranges))
    }

    fn json_in_part(
        &self,
        test: &JsonTest,
        part: &Part,
        field: (Entity, Column),
        scope: Scope<'_>,
        check: impl Fn() -> Result<(), IndexError>,
    ) -> Result<Option<Ranges>, IndexError> {
        // Values are looked up one by one, unless a single scan is cheaper.
        if let (Selector::Root, Check::OneOf(values)) = (&test.selector, &test.check)
            && values.len() <= 4 * part.text_blocks(field.0, field.1)
            && let containers @ 0..=1 = values
                .iter()
                .filter(|value| value.starts_with(['{', '[']))
                .count()
        {
            let effort = if containers == 0 {
                Effort::Full
            } else {
                scope.effort
            };
            let scope = Scope { effort, ..scope };
            let each = values.iter().map(|value| Candidates::equal_to(value));
            return self.among(each, part, field, scope, check);
        }
        self.among([Candidates::of(test)], part, field, scope, check)
    }

    /// Like [`TextTest::in_part`], testing only candidates.
    fn among(
        &self,
        each: impl IntoIterator<Item = Candidates>,
        part: &Part,
        (entity, column): (Entity, Column),
        scope: Scope<'_>,
        check: impl Fn() -> Result<(), IndexError>,
    ) -> Result<Option<Ranges>, IndexError> {
        let few = FEW_BLOCKS.max(part.text_blocks(entity, column) / FEW_SHARE);
        let mut passed = Vec::new();
        for candidates in each {
            check()?;
            let mut blocks = candidates.blocks(part, (entity, column), FEW_BLOCKS)?;
            let wanted = scope.among(blocks.len())?;
            blocks.retain(|block, _| wanted.contains(block));
            if scope.effort == Effort::Little && blocks.len() > few {
                return Ok(None);
            }
            for (block, spans) in &blocks {
                check()?;
                let (first, texts) = match blocks.len() <= CACHED_BLOCKS {
                    true => part.texts(entity, column, *block)?,
                    false => part.read_texts(entity, column, *block)?,
                };
                let found = candidates.in_block(&texts, spans).into_iter();
                let found = found.filter(|text| self.passes(texts.get(*text)));
                passed.extend(found.map(|text| first + text as i64));
            }
        }
        Ok(Some(Ranges::of(passed)))
    }

    /// Those of some blocks in which a text may pass.
    fn blocks(
        &self,
        part: &Part,
        (entity, column): (Entity, Column),
        blocks: Range<usize>,
    ) -> Result<Vec<usize>, IndexError> {
        let TextTest::Like {
            contained,
            shortest,
            ..
        } = self
        else {
            return Ok(blocks.collect());
        };
        let known = match blocks.len() <= FEW_BLOCKS {
            true => None,
            false => part.text_blocks_with(entity, column, contained, false)?,
        };
        let mut found = known.unwrap_or_else(|| blocks.clone().collect());
        found.retain(|block| {
            blocks.contains(block) && !part.is_shorter(entity, column, *block, *shortest)
        });
        Ok(found)
    }
}

/// The first text behind all that begin with a prefix.
pub fn behind(prefix: &str) -> Option<String> {
    let mut behind = prefix.to_owned();
    while let Some(last) = behind.pop() {
        if let Some(next) = (last..=char::MAX).nth(1) {
            behind.push(next);
            return Some(behind);
        }
    }
    None
}

fn is_prefix_only(pattern: &Pattern) -> bool {
    let source = String::from(pattern.clone());
    source
        .strip_suffix('*')
        .is_some_and(|start| !start.contains(['*', '?', '\\']))
}

/// Whether a pattern has one text without special characters, and any characters around it.
fn is_phrase(pattern: &Pattern) -> bool {
    let source = String::from(pattern.clone());
    let phrase = source
        .strip_prefix('*')
        .and_then(|rest| rest.strip_suffix('*'));
    phrase.is_some_and(|phrase| !phrase.is_empty() && !phrase.contains(['*', '?', '\\']))
}

/// The texts without special characters in a pattern, the longest one first.
fn contained(pattern: &Pattern) -> Vec<String> {
    let source = String::from(pattern.clone());
    let runs = source.split(['*', '?', '\\']);
    let runs = runs.filter(|run| !run.is_empty()).map(str::to_owned);
    let mut runs: Vec<String> = runs.collect();
    runs.sort_by_key(|run| std::cmp::Reverse(run.len()));
    runs
}

/// Characters that every match has at least.
pub fn shortest(pattern: &Pattern) -> usize {
    let source = String::from(pattern.clone());
    let ones = source.chars().filter(|one| !matches!(one, '*' | '\\'));
    ones.count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_says_what_its_matches_contain() {
        for (pattern, text) in [
            ("*ab*cde?", "cde"),
            (r"a\*bc", "*bc"),
            ("*", ""),
            ("x", "x"),
        ] {
            let pattern = Pattern::new(pattern);
            let first = contained(&pattern).into_iter().next();
            assert!(text.contains(&first.unwrap_or_default()), "{pattern:?}");
        }
        assert_eq!(contained(&Pattern::new("*ab*cde?")), ["cde", "ab"]);
        assert_eq!(shortest(&Pattern::new(r"a??*\*")), 3);
        assert!(is_prefix_only(&Pattern::new("order-*")));
        assert!(!is_prefix_only(&Pattern::new("order-*-*")));
        assert!(!is_prefix_only(&Pattern::new("order-")));
        assert!(is_phrase(&Pattern::new("*ab*")));
        for pattern in ["*a*b*", "*ab", "**", "*", r"*a\*"] {
            assert!(!is_phrase(&Pattern::new(pattern)), "{pattern}");
        }
    }

    #[test]
    fn texts_with_a_prefix_end_before_the_next_one() {
        for (prefix, next) in [("a", "b"), ("a\u{10ffff}", "b"), ("\u{d7ff}", "\u{e000}")] {
            assert_eq!(behind(prefix).as_deref(), Some(next));
        }
        assert_eq!(behind("\u{10ffff}"), None);
    }

    #[test]
    fn a_member_of_a_list_is_tested() {
        let is_b = Test::OneOf(vec![Value::from("b")]);
        let test = TextTest::new(&Test::Member(Box::new(is_b))).unwrap();
        assert!(test.passes(r#"["a","b"]"#));
        assert!(!test.passes(r#"["ab"]"#) && !test.passes("") && !test.passes("b"));
    }
}
