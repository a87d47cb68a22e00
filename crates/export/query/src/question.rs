//! Questions to the index of one partition, and its answers, as nodes exchange them.

use serde::{Deserialize, Serialize};

use crate::{Condition, Entity, HistogramQuery, Histograms, Summarize, Summary, Value};

/// A question to the index of a partition.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Question {
    /// Some rows.
    Search(Search),
    /// Numbers of rows.
    Count(Count),
    /// When the index has something new.
    Changes(Changes),
    /// What groups of rows have in common.
    Summarize(Summarize),
    /// The distribution of timestamps or durations.
    Histogram(HistogramQuery),
}

impl Question {
    /// The name of the entity, and the condition on its rows.
    pub fn subject(&self) -> Option<(&str, &Condition)> {
        match self {
            Question::Search(search) => Some((&search.entity, &search.condition)),
            Question::Count(count) => Some((&count.entity, &count.condition)),
            Question::Summarize(summary) => Some((&summary.entity, &summary.condition)),
            Question::Histogram(query) => Some((&query.entity, &query.condition)),
            Question::Changes(_) => None,
        }
    }

    /// Whether it is about timers, messages or job phases, which an index of level 3 lacks.
    pub fn is_about_waits(&self) -> bool {
        self.subject()
            .is_some_and(|(name, condition)| match Entity::of_name(name) {
                Some(Entity::Job) => condition.names("phase"),
                entity => entity.is_some_and(|entity| Entity::OF_WAITS.contains(&entity)),
            })
    }
}

/// Asks for rows of an entity.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Search {
    /// Name of the entity.
    pub entity: String,
    /// The rows to find.
    pub condition: Condition,
    /// Their order; the key comes last, ascending, whether it is named here or not.
    pub sort: Vec<Sort>,
    /// Only rows behind this one in that order: its sort values and its key.
    pub after: Option<Vec<Value>>,
    /// Only rows before this one, and of these the last ones.
    pub before: Option<Vec<Value>>,
    /// How many rows to return at most.
    pub limit: u64,
    /// Of these rows, the first ones that need only their places: the caller leaves them out.
    #[serde(default)]
    pub skip: u64,
    /// Names of fields that answers do not contain otherwise.
    pub also: Vec<String>,
}

/// A field to sort by.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sort {
    /// Name of the field.
    pub field: String,
    /// Whether the highest value comes first.
    pub descending: bool,
}

/// Asks for the number of rows with each combination of values.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Count {
    /// Name of the entity.
    pub entity: String,
    /// The rows to count.
    pub condition: Condition,
    /// The fields whose values make a group; without any, all rows are one group.
    pub by: Vec<String>,
    /// A field whose highest value in each group is wanted too.
    #[serde(default)]
    pub highest: Option<String>,
    /// Whether the lowest value of that field is wanted instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_lowest: bool,
}

/// Asks how far the index is, as soon as it is elsewhere.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Changes {
    /// Where it was the last time; without it, the answer comes at once.
    pub since: Option<i64>,
    /// How long the answer may take if nothing is new, in milliseconds.
    pub patience_ms: u64,
}

/// How far an index is, in positions of its partition's records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reached {
    /// The newest record that it has.
    pub indexed: i64,
    /// The newest record that it should have.
    pub committed: i64,
}

/// The answer to a [`Question`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Answer {
    /// Of a search.
    Found(Found),
    /// Of a count, in any order.
    Counted(Vec<Group>),
    /// How far the index is.
    Reached(Reached),
    /// Of a summary, in any order.
    Summarized(Vec<Summary>),
    /// The histogram of each group, in any order.
    Histograms(Histograms),
    /// One of the above, from an index that is still restoring its history.
    Incomplete(Box<Answer>),
}

/// Rows that were found, in the order of the search.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Found {
    /// The rows.
    pub items: Vec<Item>,
    /// Number of rows that match, whatever the page.
    pub total: u64,
    /// Whether there are more than `total`, since counting was ended.
    pub is_more: bool,
    /// Whether rows are missing since the answer would exceed [`crate::limits::ANSWER_BYTES_MAX`]:
    /// the last ones, or the first ones of a search for rows before a given one.
    #[serde(default)]
    pub is_cut: bool,
}

/// A row that was found.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Item {
    /// Its sort values, and its key: its place in the order. Enumerated values are given by name,
    /// since their numbers change between versions; the order is the same.
    pub place: Vec<Value>,
    /// The row as a JSON object; empty if only its place is needed.
    #[serde(with = "raw")]
    pub json: String,
}

/// Number of rows with the same values.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Group {
    /// The values of the fields that were asked for, enumerated ones by name.
    pub values: Vec<Value>,
    /// Number of rows.
    pub count: u64,
    /// The highest value of the field that was named for it.
    #[serde(default = "no_value")]
    pub highest: Value,
}

const fn no_value() -> Value {
    Value::Null
}

/// Writes the JSON of a row as it is and not as text, whose escapes would let it grow with each
/// level.
mod raw {
    use serde::{Deserialize, Deserializer, Serialize, Serializer, ser::Error};
    use serde_json::value::RawValue;

    pub fn serialize<S: Serializer>(json: &str, serializer: S) -> Result<S::Ok, S::Error> {
        let json = if json.is_empty() { "null" } else { json };
        let raw: &RawValue = serde_json::from_str(json).map_err(S::Error::custom)?;
        raw.serialize(serializer)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
        let raw = <&RawValue>::deserialize(deserializer)?;
        Ok(match raw.get() {
            "null" => String::new(),
            json => json.to_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_do_not_grow_on_their_way_between_nodes() {
        let item = |json: &str| Item {
            place: vec![Value::Null, Value::from(1)],
            json: json.to_owned(),
        };
        let answer = Answer::Found(Found {
            items: vec![item(r#"{"a":"\"b\""}"#), item("")],
            total: 2,
            is_more: false,
            is_cut: true,
        });
        let json = serde_json::to_string(&answer).unwrap();
        assert!(json.contains(r#":{"a":"\"b\""}"#), "{json}");
        assert_eq!(
            serde_json::from_slice::<Answer>(json.as_bytes()).unwrap(),
            answer
        );
    }
}
