//! Histograms of timestamps and durations, which charts are drawn from.
//!
//! **Invariants**
//! - Merging the histograms of disjoint sets of rows gives exactly the histogram of their union, so
//!   a result does not depend on how rows are spread over files and partitions.
//! - Bucket numbers are exchanged between nodes. A different bucket layout needs a new [`Measure`].
//! - A node rejects a question with a property that it does not know.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{Condition, Value};

/// Each power of two is split into 64 buckets, so a bucket's midpoint is within 0.8% of its values.
const PRECISION_BITS: u32 = 6;

/// Asks for one histogram for each group of rows.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HistogramQuery {
    /// Name of the entity.
    pub entity: String,
    /// The rows to include.
    pub condition: Condition,
    /// Up to three fields to group by.
    pub by: Vec<String>,
    /// The value that each row contributes.
    pub measure: Measure,
}

/// A number of milliseconds that is computed from a row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum Measure {
    /// The offset of a timestamp, in buckets of equal width. Earlier timestamps are not counted.
    Time {
        /// The timestamp field.
        field: String,
        /// Start of bucket 0, in epoch milliseconds.
        from: i64,
        /// Width of a bucket.
        step: std::num::NonZeroU64,
    },
    /// The time between two timestamps, in logarithmic buckets. It is 0 if a clock was set back.
    Duration {
        /// The field with the start.
        start: String,
        /// The field with the end.
        end: String,
        /// Used as the end of rows that have none, in epoch milliseconds.
        now: i64,
    },
}

impl Measure {
    /// The fields whose values [`Measure::sample`] takes.
    pub fn fields(&self) -> [&str; 2] {
        match self {
            Measure::Time { field, .. } => [field, field],
            Measure::Duration { start, end, .. } => [start, end],
        }
    }

    /// The value and the bucket of a row, or `None` if the row is not counted.
    #[inline]
    pub fn sample(&self, start: Option<i64>, end: Option<i64>) -> Option<(u64, u64)> {
        match self {
            Measure::Time { from, step, .. } => {
                let offset = u64::try_from(start?.checked_sub(*from)?).ok()?;
                Some((offset, offset / *step))
            }
            Measure::Duration { now, .. } => {
                let duration = end.unwrap_or(*now).saturating_sub(start?);
                let duration = u64::try_from(duration).unwrap_or(0);
                Some((duration, duration_bucket(duration)))
            }
        }
    }
}

#[inline]
fn duration_bucket(duration: u64) -> u64 {
    let shift = (duration | 1).ilog2().saturating_sub(PRECISION_BITS);
    (u64::from(shift) << PRECISION_BITS) + (duration >> shift)
}

fn midpoint(bucket: u64) -> u64 {
    let bucket = bucket.min(duration_bucket(u64::MAX));
    let shift = (bucket >> PRECISION_BITS).saturating_sub(1);
    ((bucket - (shift << PRECISION_BITS)) << shift) + (1 << shift) / 2
}

/// The histogram of each group, with the group's values. Enumerated values are given by name.
pub type Histograms = Vec<(Vec<Value>, Histogram)>;

/// The distribution of a [`Measure`] over some rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Histogram {
    /// The least value.
    pub min: u64,
    /// The greatest value.
    pub max: u64,
    /// The sum of all values.
    pub sum: u128,
    /// The number of rows in each bucket that has any.
    pub buckets: BTreeMap<u64, u64>,
}

impl Default for Histogram {
    fn default() -> Histogram {
        Histogram {
            min: u64::MAX,
            max: 0,
            sum: 0,
            buckets: BTreeMap::new(),
        }
    }
}

impl Histogram {
    /// The histogram of one result of [`Measure::sample`].
    pub fn of((value, bucket): (u64, u64)) -> Histogram {
        Histogram {
            min: value,
            max: value,
            sum: value.into(),
            buckets: BTreeMap::from([(bucket, 1)]),
        }
    }

    /// Adds the histogram of other rows.
    pub fn merge(&mut self, other: Histogram) {
        self.min = self.min.min(other.min);
        self.max = self.max.max(other.max);
        self.sum += other.sum;
        for (bucket, count) in other.buckets {
            *self.buckets.entry(bucket).or_default() += count;
        }
    }

    /// The number of rows.
    pub fn count(&self) -> u64 {
        self.buckets.values().sum()
    }

    /// The mean, rounded down.
    pub fn mean(&self) -> Option<u64> {
        self.sum.checked_div(self.count().into())?.try_into().ok()
    }

    /// The nearest-rank percentile of a [`Measure::Duration`], with an error below 1%.
    pub fn percentile(&self, percent: u64) -> Option<u64> {
        let count = self.count();
        let rank = (count * percent).div_ceil(100);
        let mut seen = 0;
        let (bucket, _) = self.buckets.iter().find(|(_, rows)| {
            seen += **rows;
            seen >= rank
        })?;
        Some(match rank {
            0 | 1 => self.min,
            _ if rank == count => self.max,
            _ => midpoint(*bucket).max(self.min).min(self.max),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Answer, Question};

    fn histogram(durations: &[u64]) -> Histogram {
        let mut all = Histogram::default();
        for duration in durations {
            all.merge(Histogram::of((*duration, duration_bucket(*duration))));
        }
        all
    }

    #[test]
    fn percentiles_are_within_one_percent() {
        for power in 1..=6 {
            let durations: Vec<u64> = (0..1_000u64).map(|n| n.pow(power)).collect();
            let all = histogram(&durations);
            for percent in 1..=100 {
                let exact = durations[percent as usize * 10 - 1];
                let found = all.percentile(percent).unwrap();
                assert!(found.abs_diff(exact) <= exact / 128, "{found} for {exact}");
            }
        }
        assert_eq!(histogram(&[60_001; 9]).percentile(50), Some(60_001));
        assert_eq!(histogram(&[u64::MAX; 3]).percentile(50), Some(u64::MAX));
        assert_eq!(histogram(&[]).percentile(50), None);
        assert_eq!(histogram(&[]).mean(), None);
    }

    #[test]
    fn the_format_between_nodes_is_stable() {
        let group = (vec![Value::from("a")], histogram(&[127, 128, 129, 60_000]));
        let answer = Answer::Histograms(vec![group]);
        let json = r#"{"Histograms":[[["a"],{"min":127,"max":60000,"sum":60384,"buckets":{"127":1,"128":2,"693":1}}]]}"#;
        assert_eq!(serde_json::to_string(&answer).unwrap(), json);
        assert_eq!(serde_json::from_str::<Answer>(json).unwrap(), answer);
    }

    #[test]
    fn a_question_of_a_later_version_is_rejected() {
        let json = r#"{"Histogram":{"entity":"jobs","condition":{"All":[]},"by":[],"measure":{"Time":{"field":"endTime","from":0,"step":1}}}}"#;
        let read = |json: &str| serde_json::from_str::<Question>(json);
        assert!(matches!(read(json), Ok(Question::Histogram(_))));
        for (known, unknown) in [
            ("Histogram", "Sketch"),
            (r#""by""#, r#""weight":"retries","by""#),
            (r#""from""#, r#""zone":"CET","from""#),
            (r#""step":1"#, r#""step":0"#),
        ] {
            assert!(read(&json.replace(known, unknown)).is_err(), "{unknown}");
        }
    }
}
