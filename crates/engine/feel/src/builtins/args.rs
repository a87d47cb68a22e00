//! The arguments of a built-in function, with conversions to types.

use std::borrow::Cow;
use std::sync::Arc;

use super::{Answer, Refusal, Signature};
use crate::dialect::Dialect;
use crate::function::Function;
use crate::number::Number;
use crate::value::{Context, Value};

#[derive(Clone, Copy)]
pub(crate) struct Args<'a> {
    values: &'a [Value],
    signature: &'static Signature,
    dialect: Dialect,
}

impl<'a> Args<'a> {
    pub(crate) fn new(
        values: &'a [Value],
        signature: &'static Signature,
        dialect: Dialect,
    ) -> Args<'a> {
        Args {
            values,
            signature,
            dialect,
        }
    }

    pub(super) fn dialect(&self) -> Dialect {
        self.dialect
    }

    pub(super) fn all(&self) -> &'a [Value] {
        self.values
    }

    /// The argument; null if it is missing.
    pub(super) fn value(&self, at: usize) -> &'a Value {
        self.values.get(at).unwrap_or(&Value::Null)
    }

    /// The argument. In the standard's dialect, a list with one item stands for that item.
    fn single(&self, at: usize) -> &'a Value {
        match self.value(at) {
            Value::List(list) if list.items().len() == 1 && self.dialect == Dialect::Standard => {
                &list.items()[0]
            }
            value => value,
        }
    }

    /// Whether the argument is missing or null.
    pub(super) fn is_absent(&self, at: usize) -> bool {
        self.value(at).is_null()
    }

    fn refuse(&self, at: usize, expected: &str) -> Refusal {
        let last = self.signature.parameters.last().copied().unwrap_or("");
        let name = self.signature.parameters.get(at).copied().unwrap_or(last);
        let found = self.value(at).type_name();
        Refusal::Null(format!(
            "parameter '{name}' expects a {expected}, found a {found}"
        ))
    }

    pub(super) fn text(&self, at: usize) -> Answer<&'a str> {
        self.single(at)
            .as_str()
            .ok_or_else(|| self.refuse(at, "STRING"))
    }

    pub(super) fn number(&self, at: usize) -> Answer<Number> {
        self.single(at)
            .as_number()
            .ok_or_else(|| self.refuse(at, "NUMBER"))
    }

    /// A whole number; decimal places are cut off. One beyond 64 bits saturates, and so remains
    /// beyond every position and length.
    pub(super) fn integer(&self, at: usize) -> Answer<i64> {
        let number = self.number(at)?;
        let whole = number.round(0, crate::number::Rounding::Down);
        let bound = if number.is_negative() {
            -i64::MAX
        } else {
            i64::MAX
        };
        Ok(whole.and_then(|whole| whole.to_i64()).unwrap_or(bound))
    }

    pub(super) fn boolean(&self, at: usize) -> Answer<bool> {
        self.single(at)
            .as_bool()
            .ok_or_else(|| self.refuse(at, "BOOLEAN"))
    }

    pub(super) fn context(&self, at: usize) -> Answer<&'a Context> {
        self.single(at)
            .as_context()
            .ok_or_else(|| self.refuse(at, "CONTEXT"))
    }

    pub(super) fn function(&self, at: usize) -> Answer<&'a Arc<Function>> {
        match self.value(at) {
            Value::Function(function) => Ok(function),
            _ => Err(self.refuse(at, "FUNCTION")),
        }
    }

    /// A list. In the standard's dialect, any other value stands for a list that contains it.
    pub(super) fn list(&self, at: usize) -> Answer<&'a [Value]> {
        match self.value(at) {
            Value::List(list) => Ok(list.items()),
            _ if self.dialect == Dialect::Standard => self.one_or_list(at),
            _ => Err(self.refuse(at, "LIST")),
        }
    }

    /// The items of a list, or a single value.
    pub(super) fn one_or_list(&self, at: usize) -> Answer<&'a [Value]> {
        match self.value(at) {
            Value::List(list) => Ok(list.items()),
            Value::Null => Err(self.refuse(at, "LIST")),
            single => Ok(std::slice::from_ref(single)),
        }
    }

    /// The items of a single list argument, or all arguments from `at` on.
    pub(super) fn items(&self, at: usize) -> Answer<&'a [Value]> {
        match self.values.get(at..).unwrap_or(&[]) {
            [Value::List(list)] => Ok(list.items()),
            [Value::Null] if self.dialect == Dialect::Standard => Err(self.refuse(at, "LIST")),
            items => Ok(items),
        }
    }

    /// For points and ranges: in Zeebe they cannot be strings.
    pub(super) fn refuse_texts(&self) -> Answer<()> {
        let is_text = |value: &Value| match value {
            Value::Range(range) => matches!(range.start.value, Value::String(_)),
            value => matches!(value, Value::String(_)),
        };
        match self.values.iter().position(is_text) {
            Some(at) if self.dialect == Dialect::Zeebe => Err(self.refuse(at, "RANGE")),
            _ => Ok(()),
        }
    }

    /// An optional string. Null counts as missing, except for a last argument in Zeebe, where it is
    /// an error.
    pub(super) fn last_text_or(&self, at: usize, default: &'static str) -> Answer<Cow<'a, str>> {
        if self.dialect == Dialect::Zeebe && self.values.len() == at + 1 {
            return self.text(at).map(Cow::Borrowed);
        }
        self.text_or(at, default)
    }

    /// An optional string; null counts as missing.
    pub(super) fn text_or(&self, at: usize, default: &'static str) -> Answer<Cow<'a, str>> {
        if self.is_absent(at) {
            return Ok(Cow::Borrowed(default));
        }
        self.text(at).map(Cow::Borrowed)
    }
}
