//! Caches the parsed values of large variables, so that an expression like `items[loopCounter]`
//! does not parse the whole list for each item.
//!
//! Entries are found by their JSON text, so they never become stale.

use std::collections::VecDeque;

use skep_feel::{JsonError, Value};

use crate::limits::{LARGE_VARIABLE_BYTES, PARSED_VARIABLES_BYTES_MAX, PARSED_VARIABLES_MAX};

/// The most recently parsed values, oldest first.
#[derive(Debug, Default)]
pub(crate) struct ParsedVariables(VecDeque<(String, Value)>);

impl ParsedVariables {
    /// Like [`Value::from_json`].
    pub fn parse(&mut self, text: String) -> Result<Value, JsonError> {
        if text.len() < LARGE_VARIABLE_BYTES {
            return Value::from_json(&text);
        }
        if let Some((_, value)) = self.0.iter().find(|(known, _)| *known == text) {
            return Ok(value.clone());
        }
        let value = Value::from_json(&text)?;
        let room = PARSED_VARIABLES_BYTES_MAX.saturating_sub(text.len());
        while self.0.len() >= PARSED_VARIABLES_MAX || self.bytes() > room {
            self.0.pop_front();
        }
        self.0.push_back((text, value.clone()));
        Ok(value)
    }

    fn bytes(&self) -> usize {
        self.0.iter().map(|(text, _)| text.len()).sum()
    }
}
