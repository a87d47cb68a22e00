//! Equality and order of values.

use std::cmp::Ordering;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::mem::discriminant;
use std::sync::Arc;

use super::{Evaluated, Evaluator, Stop};
use crate::ast::Comparison;
use crate::dialect::Dialect;
use crate::error::WarningKind;
use crate::range::Range;
use crate::temporal::{DateTime, Time, Zone};
use crate::value::Value;

impl Dialect {
    /// Whether two values are equal; `None` if their types cannot be compared. The recursion is as
    /// deep as the values are nested, which is limited.
    pub(crate) fn equal(self, left: &Value, right: &Value) -> Option<bool> {
        let same = |a: &Value, b: &Value| self.equal(a, b) == Some(true);
        Some(match (left, right) {
            (Value::Null, Value::Null) => true,
            (Value::Null, _) | (_, Value::Null) => false,
            (Value::Boolean(a), Value::Boolean(b)) => a == b,
            (Value::Number(a), Value::Number(b)) => a == b,
            (Value::String(a), Value::String(b)) => a == b,
            (Value::List(a), Value::List(b)) => {
                let (a, b) = (a.items(), b.items());
                a.len() == b.len() && a.iter().zip(b).all(|(a, b)| same(a, b))
            }
            (Value::Context(a), Value::Context(b)) => {
                let mut entries = a.entries().iter();
                a.len() == b.len()
                    && entries
                        .all(|(key, value)| b.get(key).is_some_and(|other| same(value, other)))
            }
            _ => return self.equal_plain(left, right),
        })
    }

    /// Whether a search in a list considers an item equal to the sought value. Zeebe never finds a
    /// context, although two contexts may be equal.
    pub(crate) fn finds(self, item: &Value, sought: &Value) -> bool {
        self.equal(item, sought) == Some(true) && !(self == Dialect::Zeebe && holds_context(sought))
    }

    /// A hash that is the same for [equal](Dialect::equal) values. The recursion is as deep as the
    /// value is nested.
    pub(crate) fn hash(self, value: &Value) -> u64 {
        match value {
            Value::List(list) => list
                .items()
                .iter()
                .fold(1, |all, item| hash_of((all, self.hash(item)))),
            // A sum, because the order of entries does not matter.
            Value::Context(context) => {
                context.entries().iter().fold(2, |all: u64, (key, value)| {
                    all.wrapping_add(hash_of((key, self.hash(value))))
                })
            }
            Value::Range(range) => {
                hash_of((self.hash(&range.start.value), self.hash(&range.end.value)))
            }
            Value::Null | Value::Function(_) => 0,
            Value::Boolean(value) => hash_of(value),
            Value::Number(number) => hash_of(number),
            Value::String(text) => hash_of(text),
            Value::Date(date) => hash_of(date.epoch_day()),
            Value::Time(time) => hash_of(time_instant(time)),
            Value::DateTime(moment) => {
                hash_of(moment.epoch_nanos().unwrap_or_else(|| moment.local_nanos()))
            }
            Value::DaysTimeDuration(duration) => hash_of(duration.total_nanos()),
            Value::YearsMonthsDuration(duration) => hash_of(i128::from(duration.months())),
        }
    }

    fn equal_plain(self, left: &Value, right: &Value) -> Option<bool> {
        match (self, left, right) {
            // The clock time and the zone are compared, not the instant.
            (Dialect::Zeebe, Value::Time(a), Value::Time(b)) => {
                (is_local(a) == is_local(b)).then(|| a == b)
            }
            (Dialect::Zeebe, Value::DateTime(a), Value::DateTime(b)) => {
                (is_local(a.time()) == is_local(b.time())).then(|| a == b)
            }
            (Dialect::Standard, Value::Time(a), Value::Time(b)) => {
                Some(time_instant(a) == time_instant(b))
            }
            (Dialect::Standard, Value::DateTime(a), Value::DateTime(b)) => {
                Some(order_date_times(a, b) == Some(Ordering::Equal))
            }
            (Dialect::Standard, Value::Range(a), Value::Range(b)) => Some(ranges_equal(a, b)),
            (Dialect::Standard, Value::Function(a), Value::Function(b)) => Some(Arc::ptr_eq(a, b)),
            // Durations of different kinds are only equal if both are zero.
            (Dialect::Standard, Value::DaysTimeDuration(a), Value::YearsMonthsDuration(b))
            | (Dialect::Standard, Value::YearsMonthsDuration(b), Value::DaysTimeDuration(a)) => {
                (a.total_nanos() == 0 && b.months() == 0).then_some(true)
            }
            _ => order(left, right).map(|order| order == Ordering::Equal),
        }
    }

    /// The order of two values; `None` if they have none.
    pub(crate) fn order(self, left: &Value, right: &Value) -> Option<Ordering> {
        let ordered = order(left, right)?;
        Some(match (self, left, right) {
            // Two date-times for the same instant are ordered by their local time.
            (Dialect::Zeebe, Value::DateTime(a), Value::DateTime(b)) => ordered
                .then_with(|| a.local_nanos().cmp(&b.local_nanos()))
                .then_with(|| a.zone().to_string().cmp(&b.zone().to_string())),
            _ => ordered,
        })
    }
}

#[inline(never)]
fn hash_of(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

fn order(left: &Value, right: &Value) -> Option<Ordering> {
    match (left, right) {
        (Value::Number(a), Value::Number(b)) => Some(a.cmp(b)),
        (Value::String(a), Value::String(b)) => Some(a.cmp(b)),
        (Value::Date(a), Value::Date(b)) => Some(a.cmp(b)),
        (Value::Time(a), Value::Time(b)) => {
            let (a, b) = (time_instant(a), time_instant(b));
            (a.1 == b.1).then(|| a.0.cmp(&b.0))
        }
        (Value::DateTime(a), Value::DateTime(b)) => order_date_times(a, b),
        (Value::DaysTimeDuration(a), Value::DaysTimeDuration(b)) => Some(a.cmp(b)),
        (Value::YearsMonthsDuration(a), Value::YearsMonthsDuration(b)) => Some(a.cmp(b)),
        _ => None,
    }
}

/// The recursion is as deep as the value is nested.
fn holds_context(value: &Value) -> bool {
    match value {
        Value::Context(_) => true,
        Value::List(list) => list.items().iter().any(holds_context),
        _ => false,
    }
}

fn is_local(time: &Time) -> bool {
    matches!(time.zone(), Zone::Local)
}

/// Nanoseconds since midnight in UTC, and whether the time has a zone.
fn time_instant(time: &Time) -> (i128, bool) {
    match time.offset_seconds() {
        Some(offset) => (
            time.nano_of_day() - i128::from(offset) * 1_000_000_000,
            true,
        ),
        None => (time.nano_of_day(), false),
    }
}

/// A local date-time is not an instant, so it cannot be compared with one that has a zone.
fn order_date_times(a: &DateTime, b: &DateTime) -> Option<Ordering> {
    match (a.epoch_nanos(), b.epoch_nanos()) {
        (Some(a), Some(b)) => Some(a.cmp(&b)),
        (None, None) => Some(a.local_nanos().cmp(&b.local_nanos())),
        _ => None,
    }
}

fn ranges_equal(a: &Range, b: &Range) -> bool {
    let ends = [(&a.start, &b.start), (&a.end, &b.end)];
    ends.iter().all(|(a, b)| {
        a.included == b.included && Dialect::Standard.equal(&a.value, &b.value) == Some(true)
    })
}

/// Whether Zeebe treats a list as comparable, although the comparison then fails.
fn seems_ordered(value: &Value) -> bool {
    let mut lists = value;
    while let Some(items) = lists.as_list() {
        let Some(first) = items.first() else {
            return false;
        };
        if items
            .iter()
            .any(|item| discriminant(item) != discriminant(first))
        {
            return false;
        }
        lists = first;
    }
    order(lists, lists).is_some()
}

impl Evaluator<'_> {
    pub(super) fn compare(
        &mut self,
        comparison: Comparison,
        left: &Value,
        right: &Value,
    ) -> Evaluated {
        if matches!(
            left,
            Value::String(_) | Value::List(_) | Value::Context(_) | Value::Range(_)
        ) {
            self.charge(left.bytes().min(right.bytes()) / 16)?;
        }
        let result = match comparison {
            Comparison::Equal | Comparison::NotEqual => self
                .dialect
                .equal(left, right)
                .map(|equal| equal == (comparison == Comparison::Equal)),
            _ => self
                .dialect
                .order(left, right)
                .map(|order| match comparison {
                    Comparison::Less => order == Ordering::Less,
                    Comparison::LessOrEqual => order != Ordering::Greater,
                    Comparison::Greater => order == Ordering::Greater,
                    _ => order != Ordering::Less,
                }),
        };
        match result {
            Some(result) => Ok(Value::Boolean(result)),
            None => self.no_comparison(comparison, left, right),
        }
    }

    #[cold]
    fn no_comparison(&mut self, comparison: Comparison, left: &Value, right: &Value) -> Evaluated {
        if !matches!(comparison, Comparison::Equal | Comparison::NotEqual) {
            self.charge((left.bytes() + right.bytes()) / 16)?;
            self.refuse_order_of_lists(left, right)?;
        }
        Ok(self.null(WarningKind::NotComparable, || {
            format!(
                "can't compare a {} with a {}",
                left.type_name(),
                right.type_name()
            )
        }))
    }

    /// Fails if Zeebe fails because lists have no order.
    pub(crate) fn refuse_order_of_lists(&self, left: &Value, right: &Value) -> Evaluated<()> {
        let lists = matches!((left, right), (Value::List(_), Value::List(_)));
        if self.dialect == Dialect::Zeebe && lists && seems_ordered(left) && seems_ordered(right) {
            return Err(Stop::no_result("lists have no order"));
        }
        Ok(())
    }
}
