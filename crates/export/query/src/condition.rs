//! Conditions on rows.

use serde::{Deserialize, Serialize};

use crate::json::JsonTest;
use crate::{Pattern, Value};

/// A condition on the rows of an entity.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Condition {
    /// All of these hold. Without any, every row matches.
    All(Vec<Condition>),
    /// At least one of these holds.
    Any(Vec<Condition>),
    /// This does not hold.
    Not(Box<Condition>),
    /// The value of the field with this name passes the test. No value passes no test.
    Field(String, Test),
    /// Some related row matches.
    Related(Relation, Box<Condition>),
}

/// Rows of another entity that belong to a row, since a field of both has the same value.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Relation {
    /// Name of the other entity.
    pub entity: String,
    /// The field of the row.
    pub ours: String,
    /// The field of the related rows.
    pub theirs: String,
    /// For a relation of rows to their parents: whether any ancestor may match.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub transitive: bool,
}

/// A test of one value. Enumerated values are given by name, and flags as 0 or 1.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Test {
    /// There is a value.
    Exists,
    /// The value is one of these.
    OneOf(Vec<Value>),
    /// The number is within these limits, both included.
    Between(Option<i64>, Option<i64>),
    /// The whole text matches.
    Like(Pattern),
    /// The value is a list, and one of its members passes.
    Member(Box<Test>),
    /// The whole text matches, ignoring case.
    ILike(Pattern),
    /// The text is JSON that passes.
    Json(JsonTest),
    /// The value is a list, and all of its members pass.
    Every(Box<Test>),
}

impl Condition {
    /// Matches every row.
    pub const fn everything() -> Condition {
        Condition::All(Vec::new())
    }

    /// The field has this value.
    pub fn is(field: &str, value: impl Into<Value>) -> Condition {
        Condition::Field(field.to_owned(), Test::OneOf(vec![value.into()]))
    }

    /// Both hold.
    #[must_use]
    pub fn and(self, other: Condition) -> Condition {
        match self {
            Condition::All(mut all) => {
                all.push(other);
                Condition::All(all)
            }
            one => Condition::All(vec![one, other]),
        }
    }

    /// Whether a field of the rows themselves is tested.
    pub fn names(&self, field: &str) -> bool {
        match self {
            Condition::All(all) | Condition::Any(all) => all.iter().any(|one| one.names(field)),
            Condition::Not(condition) => condition.names(field),
            Condition::Field(tested, _) => tested == field,
            Condition::Related(..) => false,
        }
    }

    /// Number of tests of single values.
    pub fn tests(&self) -> usize {
        match self {
            Condition::All(all) | Condition::Any(all) => all.iter().map(Condition::tests).sum(),
            Condition::Not(condition) | Condition::Related(_, condition) => condition.tests(),
            Condition::Field(..) => 1,
        }
    }

    /// Whether every row matches, as nothing is asked for.
    pub fn is_everything(&self) -> bool {
        match self {
            Condition::All(all) => all.iter().all(Condition::is_everything),
            Condition::Any(any) => any.iter().any(Condition::is_everything),
            Condition::Not(_) | Condition::Field(..) | Condition::Related(..) => false,
        }
    }
}

impl std::ops::Not for Condition {
    type Output = Condition;

    fn not(self) -> Condition {
        Condition::Not(Box::new(self))
    }
}

impl Relation {
    /// Creates a relation.
    pub fn new(entity: crate::Entity, ours: &str, theirs: &str) -> Relation {
        Relation {
            entity: entity.schema().name.to_owned(),
            ours: ours.to_owned(),
            theirs: theirs.to_owned(),
            transitive: false,
        }
    }
}
