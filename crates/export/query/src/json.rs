//! Tests of JSON values, such as those of variables. They compare values, not spellings.

mod decimal;
mod text;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use skep_feel::canonical_json;

use crate::limits::PATH_DEPTH_MAX;
use crate::pattern::fold_case;
use crate::{Pattern, Test, Value};
pub use decimal::Decimal;
pub use text::compact_json;
use text::{minimize_escapes, scalars, unquote};

/// What the index stores in place of a hidden variable's value.
pub const HIDDEN_VALUE: &str = "\"***\"";

/// A test of a JSON text. It passes if any selected value passes the check.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct JsonTest {
    /// The values to check.
    pub selector: Selector,
    /// The check.
    pub check: Check,
}

/// Selects values within a JSON value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Selector {
    /// The value itself.
    Root,
    /// The member with exactly this key.
    Key(String),
    /// Keys separated by dots, in any letter case. A list on the way stands for all its items.
    Path(String),
}

/// A check of one JSON value.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Check {
    /// Any value passes.
    Exists,
    /// Its canonical form is one of these.
    OneOf(BTreeSet<String>),
    /// Its compact JSON text matches.
    Like(Pattern),
    /// The same, ignoring case.
    ILike(Pattern),
    /// It is a string whose content matches.
    StringLike(Pattern),
    /// A scalar at any depth matches without its quotes, ignoring case, or equals the number.
    Matches(Pattern, Option<Decimal>),
    /// It is a number that compares like this with the operand.
    Compare(Comparison, Decimal),
}

/// An ordering operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Comparison {
    /// `$lt`
    Less,
    /// `$lte`
    LessOrEqual,
    /// `$gt`
    Greater,
    /// `$gte`
    GreaterOrEqual,
}

impl JsonTest {
    /// The meaning of a test on a field that holds JSON; `None` if it has none.
    pub fn of(test: &Test) -> Option<JsonTest> {
        let check = match test {
            Test::Json(test) => return Some(test.clone()),
            Test::Exists => Check::Exists,
            Test::OneOf(values) => {
                let texts = values.iter().filter_map(Value::text);
                Check::OneOf(texts.map(|text| canonical_json(text).into()).collect())
            }
            Test::Like(pattern) => Check::Like(pattern.map_literals(minimize_escapes)),
            Test::ILike(pattern) => Check::ILike(pattern.map_literals(minimize_escapes)),
            Test::Between(..) | Test::Member(_) | Test::Every(_) => return None,
        };
        let selector = Selector::Root;
        Some(JsonTest { selector, check })
    }

    /// Whether a JSON text passes.
    pub fn passes(&self, json: &str) -> bool {
        match &self.selector {
            Selector::Root => self.check.passes(json),
            Selector::Key(key) => members(json)
                .get(key)
                .is_some_and(|value| self.check.passes(value.get())),
            Selector::Path(path) => self.passes_at(json, path, PATH_DEPTH_MAX),
        }
    }

    fn passes_at(&self, json: &str, path: &str, depth: usize) -> bool {
        let Some(depth) = depth.checked_sub(1) else {
            return false;
        };
        if json.starts_with('[') {
            let items: Vec<&RawValue> = serde_json::from_str(json).unwrap_or_default();
            return items
                .iter()
                .any(|item| self.passes_at(item.get(), path, depth));
        }
        // Keys may contain dots, so the path cannot be split in advance.
        members(json).iter().any(|(key, value)| {
            let mut rest = path.chars();
            let mut key = key.chars().map(fold_case);
            key.all(|character| rest.next().map(fold_case) == Some(character))
                && match rest.next() {
                    None => self.check.passes(value.get()),
                    Some('.') => self.passes_at(value.get(), rest.as_str(), depth),
                    Some(_) => false,
                }
        })
    }
}

impl Check {
    fn passes(&self, json: &str) -> bool {
        match self {
            Check::Exists => true,
            Check::OneOf(values) => {
                // Large objects are parsed only if the operands contain an object.
                let first = json.get(..1).filter(|first| matches!(*first, "{" | "["));
                let may_equal = first.is_none_or(|first| {
                    let next = values.range(first.to_owned()..).next();
                    next.is_some_and(|value| value.starts_with(first))
                });
                may_equal && values.contains(&*canonical_json(json))
            }
            Check::Like(pattern) => pattern.matches(&compact_json(json)),
            Check::ILike(pattern) => pattern.matches_ignoring_case(&compact_json(json)),
            Check::StringLike(pattern) => json.starts_with('"') && pattern.matches(&unquote(json)),
            Check::Matches(pattern, number) => scalars(json).any(|scalar| {
                pattern.matches_ignoring_case(&unquote(scalar))
                    || (number.is_some() && Decimal::parse(scalar) == *number)
            }),
            Check::Compare(comparison, operand) => Decimal::parse(json).is_some_and(|number| {
                let ordering = number.compare(operand);
                match comparison {
                    Comparison::Less => ordering.is_lt(),
                    Comparison::LessOrEqual => ordering.is_le(),
                    Comparison::Greater => ordering.is_gt(),
                    Comparison::GreaterOrEqual => ordering.is_ge(),
                }
            }),
        }
    }
}

/// The string values in a JSON text, at any depth.
pub fn strings(json: &str) -> impl Iterator<Item = Cow<'_, str>> {
    scalars(json)
        .filter(|scalar| scalar.starts_with('"'))
        .map(unquote)
}

fn members(json: &str) -> BTreeMap<String, &RawValue> {
    match json.starts_with('{') {
        true => serde_json::from_str(json).unwrap_or_default(),
        false => BTreeMap::new(),
    }
}

impl From<Check> for Test {
    fn from(check: Check) -> Test {
        let selector = Selector::Root;
        Test::Json(JsonTest { selector, check })
    }
}
