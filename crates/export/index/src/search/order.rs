//! The order of a search.
//!
//! Within a part, the place of a row in the order is a list of numbers that compare like it: the
//! texts of a dictionary have ascending numbers. Between parts, places are compared by values.

use std::cmp::Ordering;

use skep_query::{Column, Entity, Field, Kind, Schema, Search, Value};

use super::condition::column;
use super::source::{Selection, Source, Values};
use crate::IndexError;
use crate::memory::NULL;
use crate::part::{Part, Summary};

/// What rows are sorted by.
#[derive(Debug)]
pub struct Order {
    /// The last one is the key.
    pub by: Vec<By>,
}

/// A column to sort by.
#[derive(Debug)]
pub struct By {
    column: Column,
    field: &'static Field,
    descending: bool,
    /// Whether values are numbers, and not numbers of names or texts.
    is_plain: bool,
}

impl Order {
    /// The order of a search, or the opposite one.
    pub fn new(schema: &Schema, search: &Search, is_reversed: bool) -> Result<Order, IndexError> {
        let mut by = Vec::with_capacity(search.sort.len() + 1);
        for sort in &search.sort {
            by.push((column(schema, &sort.field)?, sort.descending));
        }
        by.push((Column::KEY, false));
        let by = by.into_iter().map(|(column, descending)| {
            let field = schema.field(column);
            By {
                column,
                field,
                descending: descending != is_reversed,
                is_plain: field.kind.is_number() && !field.kind.is_choice(),
            }
        });
        Ok(Order { by: by.collect() })
    }

    /// Whether its first column is descending.
    pub fn is_descending(&self) -> bool {
        self.by[0].descending
    }

    /// Compares two places.
    pub fn compare(&self, a: &[Value], b: &[Value]) -> Ordering {
        let pairs = self.by.iter().zip(a.iter().zip(b));
        let compared = pairs.map(|(by, (a, b))| by.directed(a.cmp(b)));
        compared.fold(Ordering::Equal, Ordering::then)
    }

    /// The values of the columns.
    pub fn values<'a>(&self, source: Source<'a>) -> Result<Vec<Values<'a>>, IndexError> {
        self.by.iter().map(|by| source.values(by.column)).collect()
    }

    /// The place of a row.
    pub fn place(
        &self,
        source: Source<'_>,
        values: &[Values<'_>],
        row: usize,
    ) -> Result<Vec<Value>, IndexError> {
        let place = self.by.iter().zip(values);
        place
            .map(|(by, values)| source.named(by.column, by.field, values.get(row)))
            .collect()
    }

    /// Compares a row in memory with a place.
    pub fn compare_row(
        &self,
        source: Source<'_>,
        values: &[Values<'_>],
        row: usize,
        place: &[Value],
    ) -> Ordering {
        for ((by, values), other) in self.by.iter().zip(values).zip(place) {
            let ordering = by.compare_value(source, values.get(row), other);
            if ordering != Ordering::Equal {
                return by.directed(ordering);
            }
        }
        Ordering::Equal
    }

    /// Compares a row of a part with the numbers of a place.
    pub fn compare_numbers(&self, values: &[Values<'_>], row: usize, place: &[i64]) -> Ordering {
        for ((by, values), other) in self.by.iter().zip(values).zip(place) {
            let ordering = by.number(values.get(row)).cmp(other);
            if ordering != Ordering::Equal {
                return ordering;
            }
        }
        Ordering::Equal
    }

    /// Numbers of a place before which no row is, and of one behind which none is, if the summaries
    /// of their columns are known.
    pub fn ends(&self, summary: impl Fn(Column) -> Summary) -> (Vec<i64>, Vec<i64>) {
        let ends = self.by.iter();
        ends.map(|by| by.ends(&summary(by.column))).unzip()
    }

    /// Leaves out the rows that are before one place or behind another, as far as the first column
    /// says so.
    pub fn keep_between(
        &self,
        source: Source<'_>,
        rows: &mut Selection,
        (after, before): (Option<&[i64]>, Option<&[i64]>),
    ) -> Result<(), IndexError> {
        let first = |place: Option<&[i64]>| place.and_then(|place| place.first().copied());
        let least = first(after).unwrap_or(i64::MIN);
        let greatest = first(before).unwrap_or(i64::MAX);
        let by = &self.by[0];
        rows.keep_with(&source.values(by.column)?, |value| {
            (least..=greatest).contains(&by.number(value))
        });
        Ok(())
    }

    /// Blocks of a part that may have rows between two places, as far as the part knows this of the
    /// first column.
    pub fn blocks_between(
        &self,
        part: &Part,
        entity: Entity,
        (first, last): (&[i64], &[i64]),
    ) -> Result<Option<Vec<usize>>, IndexError> {
        let by = &self.by[0];
        let (Some(first), Some(last)) = (first.first(), last.first()) else {
            return Ok(None);
        };
        let (least, greatest) = match by.descending {
            true => (!last, !first),
            false => (*first, *last),
        };
        // The part does not say where rows without a value are.
        if least == NULL {
            return Ok(None);
        }
        let value = |number: i64| if by.is_plain { number } else { number >> 1 };
        part.blocks_with(entity, by.column, &[(value(least), value(greatest))])
    }

    /// The place as numbers of a part. No row of the part has it, unless it is a row's place.
    pub fn in_part(
        &self,
        part: &Part,
        entity: Entity,
        place: &[Value],
    ) -> Result<Vec<i64>, IndexError> {
        let place = self.by.iter().zip(place);
        place
            .map(|(by, value)| {
                let number = match (value, by.field.kind) {
                    (Value::Null, _) => NULL,
                    (Value::Number(number), kind) if by.is_plain && kind.is_number() => *number,
                    // Numbers sort before texts.
                    (Value::Number(_), _) => -1,
                    (Value::Text(name), Kind::Choice(names)) => {
                        match names.binary_search(&name.as_str()) {
                            Ok(index) => 2 * index as i64,
                            Err(index) => 2 * index as i64 - 1,
                        }
                    }
                    (Value::Text(_), kind) if kind.is_number() => i64::MAX,
                    (Value::Text(text), _) => {
                        let (before, is_there) = part.find_text(entity, by.column, text)?;
                        2 * before - i64::from(!is_there)
                    }
                };
                Ok(if by.descending { !number } else { number })
            })
            .collect()
    }
}

impl By {
    const fn directed(&self, ordering: Ordering) -> Ordering {
        if self.descending {
            return ordering.reverse();
        }
        ordering
    }

    /// The number by which a row is sorted. Between those of two texts there is room for another.
    pub const fn number(&self, value: i64) -> i64 {
        let number = if self.is_plain || value == NULL {
            value
        } else {
            2 * value
        };
        if self.descending { !number } else { number }
    }

    /// The least number in a block, and the greatest.
    const fn ends(&self, summary: &Summary) -> (i64, i64) {
        let first = if summary.has_null { NULL } else { summary.min };
        let (first, last) = (self.number(first), self.number(summary.max));
        if self.descending {
            return (last, first);
        }
        (first, last)
    }

    fn compare_value(&self, source: Source<'_>, value: i64, other: &Value) -> Ordering {
        match (other, self.field.kind, source) {
            (Value::Null, ..) => value.cmp(&NULL),
            _ if value == NULL => Ordering::Less,
            (Value::Text(other), Kind::Choice(names), _) => {
                let name = names.get(value as usize).copied();
                name.unwrap_or("UNKNOWN").cmp(other)
            }
            (Value::Text(other), kind, Source::Memory(_, texts)) if !kind.is_number() => {
                texts.get(value).cmp(other)
            }
            (Value::Number(other), ..) if self.is_plain => value.cmp(other),
            (Value::Number(_), ..) => Ordering::Greater,
            (Value::Text(_), ..) => Ordering::Less,
        }
    }
}
