//! `in` and unary tests.

use std::cmp::Ordering;

use super::{Evaluated, Evaluator, Frame};
use crate::ast::{Node, NodeId, Test, Tests};
use crate::dialect::Dialect;
use crate::error::Failure;
use crate::range::Range;
use crate::value::Value;

/// Whether a range contains a value; `None` if they cannot be compared.
pub(crate) fn range_contains(dialect: Dialect, range: &Range, value: &Value) -> Option<bool> {
    let order = |a: &Value, b: &Value| dialect.order(a, b);
    let after_start = match &range.start.value {
        Value::Null => true,
        start => match order(value, start)? {
            Ordering::Less => false,
            Ordering::Equal => range.start.included,
            Ordering::Greater => true,
        },
    };
    let before_end = match &range.end.value {
        Value::Null => true,
        end => match order(value, end)? {
            Ordering::Greater => false,
            Ordering::Equal => range.end.included,
            Ordering::Less => true,
        },
    };
    Some(after_start && before_end)
}

impl Evaluator<'_> {
    pub(super) fn membership(
        &mut self,
        frame: &Frame<'_>,
        value: NodeId,
        tests: &Tests,
    ) -> Evaluated {
        let value = self.eval(frame, value)?;
        self.locals.push(value.clone());
        let result = self.any_test(frame, &value, &tests.tests)?;
        self.locals.pop();
        Ok(match result {
            Some(result) => Value::Boolean(result != tests.negated),
            None => Value::Null,
        })
    }

    /// True if a test is true; otherwise `None` if the result of a test is unknown.
    pub(super) fn any_test(
        &mut self,
        frame: &Frame<'_>,
        value: &Value,
        tests: &[Test],
    ) -> Evaluated<Option<bool>> {
        let mut result = Some(false);
        for test in tests {
            match self.test(frame, value, test)? {
                Some(true) => return Ok(Some(true)),
                Some(false) => {}
                None => result = None,
            }
        }
        Ok(result)
    }

    fn test(&mut self, frame: &Frame<'_>, value: &Value, test: &Test) -> Evaluated<Option<bool>> {
        match test {
            Test::Any => Ok(Some(true)),
            Test::Compare(comparison, node) => {
                let other = self.operand(frame, *node)?;
                Ok(self.compare(*comparison, value, &other)?.as_bool())
            }
            Test::Expression { node, reads_input } => {
                let candidate = self.attempt(Failure::is_of_a_method, |evaluator| {
                    evaluator.operand(frame, *node)
                })?;
                let Some(candidate) = candidate else {
                    return Ok(Some(false));
                };
                if *reads_input && matches!(*candidate, Value::Boolean(_) | Value::Null) {
                    return Ok(candidate.as_bool());
                }
                if candidate.is_null() && matches!(frame.program.node(*node), Node::Range { .. }) {
                    return Ok(None);
                }
                self.charge(candidate.bytes() / 8)?;
                Ok(match self.dialect {
                    Dialect::Zeebe => matches_in_zeebe(value, &candidate, *reads_input),
                    Dialect::Standard => matches_candidate(value, &candidate),
                })
            }
        }
    }
}

/// Like [`matches_candidate`] for Zeebe. A test that reads the input must be a condition; any other
/// test passes if its value is true, equals the input, or is a list that contains the input.
fn matches_in_zeebe(value: &Value, candidate: &Value, reads_input: bool) -> Option<bool> {
    let equal = |a: &Value, b: &Value| Dialect::Zeebe.equal(a, b);
    match candidate {
        _ if reads_input => candidate.as_bool(),
        Value::Range(_) if value.is_null() => None,
        Value::Range(range) => range_contains(Dialect::Zeebe, range, value),
        Value::Boolean(true) => Some(true),
        Value::Boolean(false) => Some(matches!(value, Value::Boolean(false))),
        Value::List(list) => {
            let mut items = list.items().iter();
            let found = items.any(|item| Dialect::Zeebe.finds(item, value));
            Some(found || equal(value, candidate) == Some(true))
        }
        _ => equal(value, candidate),
    }
}

/// Whether a tested value equals, or is contained in, the value of a test.
fn matches_candidate(value: &Value, candidate: &Value) -> Option<bool> {
    let equal = |a: &Value, b: &Value| Dialect::Standard.equal(a, b);
    let range_contains =
        |range: &Range, value: &Value| range_contains(Dialect::Standard, range, value);
    match candidate {
        Value::Range(range) => match value {
            Value::Range(_) => equal(value, candidate),
            Value::Null => None,
            _ => range_contains(range, value),
        },
        Value::List(list) => {
            if matches!(value, Value::List(_)) && equal(value, candidate) == Some(true) {
                return Some(true);
            }
            let found = list.items().iter().any(|item| match item {
                Value::Range(range) if !matches!(value, Value::Range(_)) => {
                    range_contains(range, value) == Some(true)
                }
                // A nested list matches as a whole, or through one of its items.
                Value::List(inner) if !matches!(value, Value::List(_)) => inner
                    .items()
                    .iter()
                    .any(|item| equal(value, item) == Some(true)),
                item => equal(value, item) == Some(true),
            });
            Some(found)
        }
        Value::Boolean(true) if !matches!(value, Value::Boolean(_)) => Some(true),
        Value::Boolean(false) if !matches!(value, Value::Boolean(_)) => Some(false),
        candidate => equal(value, candidate),
    }
}
