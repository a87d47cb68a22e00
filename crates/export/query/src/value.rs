//! Values of fields.

use serde::{Deserialize, Serialize};

/// The value of a field. Keys, numbers, instants, flags and enumerated values are numbers; lists
/// and objects are their JSON text.
///
/// The order is that of sorting: no value comes first.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Value {
    /// No value.
    Null,
    /// A number.
    Number(i64),
    /// A text.
    Text(String),
}

impl Value {
    /// The number, if it is one.
    pub const fn number(&self) -> Option<i64> {
        match self {
            Value::Number(number) => Some(*number),
            Value::Null | Value::Text(_) => None,
        }
    }

    /// The text, if it is one.
    pub fn text(&self) -> Option<&str> {
        match self {
            Value::Text(text) => Some(text),
            Value::Null | Value::Number(_) => None,
        }
    }
}

impl From<i64> for Value {
    fn from(number: i64) -> Value {
        Value::Number(number)
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Value {
        Value::Text(text.to_owned())
    }
}
