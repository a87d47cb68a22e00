//! Summaries: what groups of rows have in common, such as all incidents with one cause. One look at
//! the rows tells what would otherwise take a count for each of these fields.

use serde::{Deserialize, Serialize};

use crate::limits::NAMES_MAX;
use crate::{Condition, Value};

/// Asks for a summary of the rows with each combination of values.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Summarize {
    /// Name of the entity.
    pub entity: String,
    /// The rows to look at.
    pub condition: Condition,
    /// The fields whose values make a group.
    pub by: Vec<String>,
    /// The field with the moment of a row.
    pub time: String,
    /// A field with keys, of which the number of different ones is wanted.
    pub distinct: String,
    /// Fields whose texts are wanted.
    pub names: Vec<String>,
}

/// What the rows of a group have in common.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Summary {
    /// The values of the fields that make the group, enumerated ones by name.
    pub values: Vec<Value>,
    /// Number of rows.
    pub count: u64,
    /// The first moment.
    pub first: Option<i64>,
    /// The last moment.
    pub last: Option<i64>,
    /// The key of a row with the last moment.
    pub newest: i64,
    /// Number of different keys; `None` if there are too many to tell.
    pub distinct: Option<u64>,
    /// For each of the fields the first [`NAMES_MAX`] different texts in alphabetical order.
    pub names: Vec<Vec<String>>,
}

impl Summary {
    /// Adds what is known of other rows of the same group, which have other keys.
    pub fn join(&mut self, other: Summary) {
        self.count += other.count;
        self.first = match (self.first, other.first) {
            (Some(one), Some(other)) => Some(one.min(other)),
            (one, other) => one.or(other),
        };
        if (other.last, other.newest) > (self.last, self.newest) {
            (self.last, self.newest) = (other.last, other.newest);
        }
        let distinct = self.distinct.zip(other.distinct);
        self.distinct = distinct.map(|(one, other)| one + other);
        for (names, others) in self.names.iter_mut().zip(other.names) {
            names.extend(others);
            names.sort_unstable();
            names.dedup();
            names.truncate(NAMES_MAX);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summary(newest: i64, names: std::ops::Range<usize>) -> Summary {
        Summary {
            values: Vec::new(),
            count: 2,
            first: Some(10 - newest),
            last: Some(100),
            newest,
            distinct: Some(1),
            names: vec![names.map(|name| format!("{name:03}")).collect()],
        }
    }

    #[test]
    fn a_joined_summary_is_that_of_all_rows() {
        let mut joined = summary(7, 50..150);
        joined.join(summary(8, 0..75));
        assert_eq!((joined.count, joined.distinct), (4, Some(2)));
        assert_eq!(
            (joined.first, joined.last, joined.newest),
            (Some(2), Some(100), 8)
        );
        let names = (0..100).map(|name| format!("{name:03}"));
        assert_eq!(joined.names[0], names.collect::<Vec<_>>());
        joined.join(Summary {
            distinct: None,
            ..summary(1, 0..1)
        });
        assert_eq!((joined.distinct, joined.newest), (None, 8));
    }
}
