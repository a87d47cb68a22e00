//! Builds histograms of timestamps and durations in one pass over the columns involved.
//!
//! **Invariant**: memory grows with the number of occupied buckets, not with the number of rows.

use rustc_hash::FxHashMap;
use skep_query::{Column, Histogram, HistogramQuery, Histograms, Kind, Measure, Schema, Value};

use super::aggregate::aggregate;
use super::condition::{Node, column, entity};
use super::scan::Scan;
use super::source::{Selection, Source};
use crate::IndexError;
use crate::limits::{GROUPS, HISTOGRAM_BUCKETS};
use crate::memory::NULL;

/// Group keys have a fixed size, so that no row causes an allocation.
const GROUP_FIELDS: usize = 4;

struct Plan<'a> {
    schema: &'static Schema,
    by: Vec<Column>,
    start: Column,
    end: Column,
    measure: &'a Measure,
}

/// The groups of one part.
#[derive(Default)]
struct Partial {
    /// Buckets are counted beside the histogram, since a hash map is faster than its ordered map.
    groups: FxHashMap<[i64; GROUP_FIELDS], (Histogram, FxHashMap<u64, u64>)>,
    buckets: usize,
}

/// The groups of all parts.
#[derive(Default)]
struct Merged {
    groups: FxHashMap<Vec<Value>, Histogram>,
    buckets: usize,
}

/// Answers a question for histograms.
pub fn histograms(
    scan: &Scan<'_>,
    node: &Node,
    query: &HistogramQuery,
) -> Result<Histograms, IndexError> {
    let entity = entity(&query.entity)?;
    let plan = Plan::new(entity.schema(), query)?;
    let mut merged = Merged::default();
    aggregate(
        scan,
        entity,
        node,
        |partial: &mut Partial, source, rows| partial.add(&plan, source, rows),
        |partial, source| merged.add(&plan, source, partial),
    )?;
    Ok(merged.groups.into_iter().collect())
}

impl<'a> Plan<'a> {
    fn new(schema: &'static Schema, query: &'a HistogramQuery) -> Result<Plan<'a>, IndexError> {
        if query.by.len() > GROUP_FIELDS {
            return Err(IndexError::Refused(format!(
                "A histogram can be grouped by at most {GROUP_FIELDS} fields."
            )));
        }
        let [start, end] = query.measure.fields().map(|name| {
            let column = column(schema, name)?;
            match schema.field(column).kind {
                Kind::Instant => Ok(column),
                _ => Err(IndexError::Refused(format!("'{name}' is not a timestamp."))),
            }
        });
        let by = query.by.iter().map(|name| column(schema, name));
        Ok(Plan {
            schema,
            by: by.collect::<Result<_, _>>()?,
            start: start?,
            end: end?,
            measure: &query.measure,
        })
    }
}

impl Partial {
    fn add(
        &mut self,
        plan: &Plan<'_>,
        source: Source<'_>,
        rows: &Selection,
    ) -> Result<(), IndexError> {
        let by = plan.by.iter().map(|column| source.values(*column));
        let by = by.collect::<Result<Vec<_>, _>>()?;
        let (starts, ends) = (source.values(plan.start)?, source.values(plan.end)?);
        let present = |number: i64| (number != NULL).then_some(number);
        for row in rows.rows() {
            let (start, end) = (present(starts.get(row)), present(ends.get(row)));
            let Some((value, bucket)) = plan.measure.sample(start, end) else {
                continue;
            };
            let key = std::array::from_fn(|field| by.get(field).map_or(0, |one| one.get(row)));
            let (histogram, buckets) = self.groups.entry(key).or_default();
            histogram.min = histogram.min.min(value);
            histogram.max = histogram.max.max(value);
            histogram.sum += u128::from(value);
            let count = buckets.entry(bucket).or_default();
            self.buckets += usize::from(*count == 0);
            *count += 1;
        }
        check_size(self.groups.len(), self.buckets)
    }
}

impl Merged {
    fn add(
        &mut self,
        plan: &Plan<'_>,
        source: Source<'_>,
        partial: Partial,
    ) -> Result<(), IndexError> {
        let decode = |(column, code): (&Column, i64)| {
            source.named(*column, plan.schema.field(*column), code)
        };
        for (key, (mut histogram, buckets)) in partial.groups {
            histogram.buckets = buckets.into_iter().collect();
            let values = plan.by.iter().zip(key).map(decode);
            let values = values.collect::<Result<_, _>>()?;
            let group = self.groups.entry(values).or_default();
            self.buckets -= group.buckets.len();
            group.merge(histogram);
            self.buckets += group.buckets.len();
        }
        check_size(self.groups.len(), self.buckets)
    }
}

fn check_size(groups: usize, buckets: usize) -> Result<(), IndexError> {
    if groups > GROUPS || buckets > HISTOGRAM_BUCKETS {
        return Err(IndexError::Refused(format!(
            "The statistic has more than {GROUPS} groups or {HISTOGRAM_BUCKETS} buckets in a partition. Narrow the filter, for example to one process or a shorter period."
        )));
    }
    Ok(())
}
