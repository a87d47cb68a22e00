//! Summarizes rows by the values of some columns.

use std::collections::BTreeSet;

use rustc_hash::{FxHashMap, FxHashSet};
use skep_query::limits::NAMES_MAX;
use skep_query::{Column, Schema, Summarize, Summary, Value};

use super::aggregate::aggregate;
use super::condition::{Node, column, entity};
use super::scan::Scan;
use super::source::{Selection, Source, Values};
use crate::IndexError;
use crate::limits::{DISTINCT, GROUPS};
use crate::memory::NULL;

/// The columns that are looked at.
struct Wanted {
    schema: &'static Schema,
    by: Vec<Column>,
    time: Column,
    distinct: Column,
    names: Vec<Column>,
}

/// What one source has of a group. Texts are numbers, which mean something in this source only.
struct Seen {
    count: u64,
    first: i64,
    /// With the key of the row.
    last: (i64, i64),
    distinct: FxHashSet<i64>,
    names: Vec<FxHashSet<i64>>,
}

/// The groups of one source.
#[derive(Default)]
struct Found {
    places: FxHashMap<Vec<i64>, usize>,
    groups: Vec<Seen>,
    /// Different keys, over all groups.
    distinct: usize,
}

/// The groups of all sources.
#[derive(Default)]
struct Joined {
    groups: FxHashMap<Vec<Value>, (Summary, FxHashSet<i64>)>,
    distinct: usize,
    /// Whether there are more different keys than memory is for.
    is_too_much: bool,
}

/// Answers a question for a summary.
pub fn summarize(
    scan: &Scan<'_>,
    node: &Node,
    asked: &Summarize,
) -> Result<Vec<Summary>, IndexError> {
    let entity = entity(&asked.entity)?;
    let wanted = Wanted::new(entity.schema(), asked)?;
    let mut joined = Joined::default();
    aggregate(
        scan,
        entity,
        node,
        |found: &mut Found, source, rows| found.add(&wanted, source, rows),
        |found, source| joined.add(&wanted, source, found),
    )?;
    Ok(joined.summaries())
}

impl Wanted {
    fn new(schema: &'static Schema, asked: &Summarize) -> Result<Wanted, IndexError> {
        let columns = |names: &[String]| -> Result<Vec<Column>, IndexError> {
            names.iter().map(|name| column(schema, name)).collect()
        };
        let wanted = Wanted {
            schema,
            by: columns(&asked.by)?,
            time: column(schema, &asked.time)?,
            distinct: column(schema, &asked.distinct)?,
            names: columns(&asked.names)?,
        };
        let is_number = |column: &Column| schema.field(*column).kind.is_number();
        let numbers = [wanted.time, wanted.distinct];
        if !numbers.iter().all(is_number) || wanted.names.iter().any(is_number) {
            let detail = "A summary has the moments and keys of numbers, and the names of texts.";
            return Err(IndexError::Refused(detail.to_owned()));
        }
        Ok(wanted)
    }
}

impl Found {
    fn add(
        &mut self,
        wanted: &Wanted,
        source: Source<'_>,
        rows: &Selection,
    ) -> Result<(), IndexError> {
        let values = |columns: &[Column]| -> Result<Vec<Values<'_>>, IndexError> {
            columns
                .iter()
                .map(|column| source.values(*column))
                .collect()
        };
        let (by, names) = (values(&wanted.by)?, values(&wanted.names)?);
        let (keys, times) = (source.values(Column::KEY)?, source.values(wanted.time)?);
        let distinct = source.values(wanted.distinct)?;
        // Rows that follow one another often belong to the same group.
        let mut last: Option<(Vec<i64>, usize)> = None;
        for row in rows.rows() {
            let place = match &last {
                Some((values, place)) if by.iter().zip(values).all(|(a, b)| a.get(row) == *b) => {
                    *place
                }
                _ => {
                    let values: Vec<i64> = by.iter().map(|one| one.get(row)).collect();
                    let place = self.place(&values, names.len());
                    last = Some((values, place));
                    place
                }
            };
            let seen = &mut self.groups[place];
            seen.count += 1;
            let time = times.get(row);
            if time != NULL && (seen.first == NULL || time < seen.first) {
                seen.first = time;
            }
            seen.last = seen.last.max((time, keys.get(row)));
            let key = distinct.get(row);
            if key != NULL && self.distinct <= DISTINCT && seen.distinct.insert(key) {
                self.distinct += 1;
            }
            for (seen, names) in seen.names.iter_mut().zip(&names) {
                seen.insert(names.get(row));
            }
        }
        check_size(self.groups.len())
    }

    fn place(&mut self, values: &[i64], names: usize) -> usize {
        if let Some(place) = self.places.get(values) {
            return *place;
        }
        self.groups.push(Seen {
            count: 0,
            first: NULL,
            last: (NULL, NULL),
            distinct: FxHashSet::default(),
            names: vec![FxHashSet::default(); names],
        });
        let place = self.groups.len() - 1;
        self.places.insert(values.to_vec(), place);
        place
    }
}

impl Joined {
    fn add(
        &mut self,
        wanted: &Wanted,
        source: Source<'_>,
        mut found: Found,
    ) -> Result<(), IndexError> {
        self.is_too_much |= found.distinct > DISTINCT;
        for (numbers, place) in found.places {
            let value = |(column, number): (&Column, i64)| {
                source.named(*column, wanted.schema.field(*column), number)
            };
            let values = wanted.by.iter().zip(numbers).map(value);
            let values = values.collect::<Result<Vec<_>, _>>()?;
            let seen = &mut found.groups[place];
            let keys = std::mem::take(&mut seen.distinct);
            let summary = seen.summary(wanted, source, &values)?;
            match self.groups.get_mut(&values) {
                Some((known, _)) => known.join(summary),
                None => {
                    _ = self
                        .groups
                        .insert(values.clone(), (summary, FxHashSet::default()))
                }
            }
            if let Some((_, known)) = self.groups.get_mut(&values)
                && !self.is_too_much
            {
                let before = known.len();
                known.extend(keys);
                self.distinct += known.len() - before;
                self.is_too_much = self.distinct > DISTINCT;
            }
        }
        if self.is_too_much {
            let all = self.groups.values_mut();
            all.for_each(|(_, keys)| *keys = FxHashSet::default());
        }
        check_size(self.groups.len())
    }

    fn summaries(self) -> Vec<Summary> {
        let is_known = !self.is_too_much;
        let groups = self.groups.into_values();
        let summary = |(summary, keys): (Summary, FxHashSet<i64>)| Summary {
            distinct: is_known.then_some(keys.len() as u64),
            ..summary
        };
        groups.map(summary).collect()
    }
}

impl Seen {
    fn summary(
        &self,
        wanted: &Wanted,
        source: Source<'_>,
        values: &[Value],
    ) -> Result<Summary, IndexError> {
        let mut names = Vec::with_capacity(self.names.len());
        for (column, numbers) in wanted.names.iter().zip(&self.names) {
            let mut first = BTreeSet::new();
            for number in numbers {
                if let Value::Text(name) =
                    source.value(*column, wanted.schema.field(*column), *number)?
                {
                    first.insert(name);
                }
                if first.len() > NAMES_MAX {
                    first.pop_last();
                }
            }
            names.push(first.into_iter().collect());
        }
        let known = |number: i64| (number != NULL).then_some(number);
        Ok(Summary {
            values: values.to_vec(),
            count: self.count,
            first: known(self.first),
            last: known(self.last.0),
            newest: self.last.1,
            distinct: None,
            names,
        })
    }
}

/// Refuses more groups than memory and readers can take.
fn check_size(groups: usize) -> Result<(), IndexError> {
    if groups > GROUPS {
        return Err(IndexError::Refused(format!(
            "There are more than {GROUPS} different ones in a partition. Narrow the filter, for example to a process."
        )));
    }
    Ok(())
}
