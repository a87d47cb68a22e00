//! Ranges as values. The ends are comparable values (numbers, strings, temporal values) or open.

use std::cmp::Ordering;

use crate::dialect::Dialect;
use crate::value::Value;

/// One end of a range.
#[derive(Clone, Debug)]
pub struct End {
    /// Null if the range is unbounded.
    pub value: Value,
    pub included: bool,
}

/// A range of values.
#[derive(Clone, Debug)]
pub struct Range {
    pub start: End,
    pub end: End,
}

impl Range {
    /// Whether the ends have the same ordered type; in the standard's dialect they must also be in
    /// order.
    pub(crate) fn is_valid(&self, dialect: Dialect) -> bool {
        let (start, end) = match (&self.start.value, &self.end.value) {
            (Value::Null, end) => (end, end),
            (start, Value::Null) => (start, start),
            ends => ends,
        };
        dialect
            .order(start, end)
            .is_some_and(|order| dialect == Dialect::Zeebe || order != Ordering::Greater)
    }
}
