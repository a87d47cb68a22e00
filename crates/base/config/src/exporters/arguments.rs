//! Reads the arguments of one exporter.
//!
//! **Invariants**
//! - Names are compared by their letters and digits, so `bulk.memoryLimit`, `bulk.memory-limit` and
//!   `BULK_MEMORYLIMIT` are the same argument.
//! - An argument that is set but never read is an error.
//! - No error shows a value that may contain a credential.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::names::{squashed, variable_of};
use crate::patterns::is_sensitive;
use crate::source::ExporterValues;
use crate::{ConfigError, Secret, units};

/// An error lists the known arguments if there are at most this many.
const LISTED_MAX: usize = 24;

/// The arguments of one exporter.
pub(crate) struct Arguments<'a> {
    id: &'a str,
    /// The key above the arguments, such as `zeebe.broker.exporters.file.args`.
    section: String,
    values: ExporterValues,
    read: RefCell<Vec<String>>,
    notices: RefCell<Vec<String>>,
}

impl<'a> Arguments<'a> {
    pub(super) fn new(id: &'a str, section: String, values: ExporterValues) -> Arguments<'a> {
        Arguments {
            id,
            section,
            values,
            read: RefCell::default(),
            notices: RefCell::default(),
        }
    }

    /// The full key of an argument.
    pub fn key(&self, name: &str) -> String {
        format!("{}.{name}", self.section)
    }

    /// The value as it is set. Reading an argument makes it a known one.
    pub fn text(&self, name: &str) -> Option<&str> {
        let mut read = self.read.borrow_mut();
        if !read.iter().any(|known| known == name) {
            read.push(name.to_owned());
        }
        let wanted = squashed(name);
        let found = self
            .values
            .iter()
            .find(|(name, _)| squashed(name) == wanted);
        found.map(|(_, value)| value.as_str())
    }

    /// A value that has no default.
    pub fn required(&self, name: &str) -> Result<&str, ConfigError> {
        self.text(name).ok_or_else(|| {
            let (id, key) = (self.id, self.key(name));
            ConfigError::Incomplete(format!(
                "the exporter '{id}' has no {name}: set {key} ({}).",
                variable_of(&key)
            ))
        })
    }

    /// A password or token.
    pub fn secret(&self, name: &str) -> Option<Secret> {
        self.text(name).map(Secret::new)
    }

    /// The elements of a list.
    pub fn list(&self, name: &str) -> Vec<String> {
        let elements = self
            .text(name)
            .unwrap_or_default()
            .split(',')
            .map(str::trim);
        elements
            .filter(|one| !one.is_empty())
            .map(str::to_owned)
            .collect()
    }

    /// A trimmed value that `parse` accepts. `expected` completes "but must be".
    pub fn parse<T>(
        &self,
        name: &str,
        expected: &str,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<Option<T>, ConfigError> {
        self.text(name)
            .map(|text| parse(text.trim()).ok_or_else(|| self.wrong(name, expected)))
            .transpose()
    }

    /// A boolean.
    pub fn boolean(&self, name: &str) -> Result<Option<bool>, ConfigError> {
        self.parse(name, "true or false", units::boolean)
    }

    /// A whole number within the given limits.
    pub fn number(&self, name: &str, from: u64, to: u64) -> Result<Option<u64>, ConfigError> {
        self.parse(
            name,
            &format!("a whole number from {from} to {to}"),
            |text| units::integer(text).filter(|number| (from..=to).contains(number)),
        )
    }

    /// `flushInterval`.
    pub fn flush_interval(&self) -> Result<Option<Duration>, ConfigError> {
        self.parse("flushInterval", "a duration from 1ms to 60s", |text| {
            units::duration(text).filter(|interval| (1..=60_000).contains(&interval.as_millis()))
        })
    }

    /// The error for an invalid value.
    pub fn wrong(&self, name: &str, expected: &str) -> ConfigError {
        let value = self.text(name).unwrap_or_default();
        let key = self.key(name);
        ConfigError::Value {
            variable: variable_of(&key),
            key,
            // An address may have been given with a password.
            value: if is_sensitive(name) || value.contains('@') {
                "***"
            } else {
                value
            }
            .to_owned(),
            expected: expected.to_owned(),
        }
    }

    /// Accepts an argument, or all below it, that has no effect. If one is set, the broker logs why.
    pub fn ignore(&self, name: &str, reason: &str) {
        let prefix = squashed(name);
        let read = self.known();
        for name in self.values.keys() {
            let id = squashed(name);
            if id.starts_with(&prefix) && !read.contains(&id) {
                self.read.borrow_mut().push(name.clone());
                self.notice(format!("{} is ignored: {reason}", self.key(name)));
            }
        }
    }

    /// Adds a warning for the start of the broker.
    pub fn notice(&self, text: String) {
        self.notices.borrow_mut().push(text);
    }

    fn known(&self) -> BTreeSet<String> {
        self.read
            .borrow()
            .iter()
            .map(|name| squashed(name))
            .collect()
    }

    /// Refuses the arguments that were not read, and returns the notices.
    pub(super) fn finish(self) -> Result<Vec<String>, ConfigError> {
        let mut spellings = BTreeMap::new();
        for (name, value) in &self.values {
            if let Some(other) = spellings.insert(squashed(name), name)
                && self.values[other] != *value
            {
                return Err(ConfigError::Incomplete(format!(
                    "{} and {other} are the same argument, with different values. Remove one.",
                    self.key(name)
                )));
            }
        }
        let (known, read) = (self.known(), self.read.take());
        let unknown = self
            .values
            .keys()
            .filter(|name| !known.contains(&squashed(name)));
        let unknown = Vec::from_iter(unknown.map(|name| {
            let (key, id) = (self.key(name), squashed(name));
            // The usual mistake is a wrong indentation.
            let meant = read.iter().find(|known| {
                let known = squashed(known);
                known.ends_with(&id) || id.ends_with(&known)
            });
            let hint = meant.map(|meant| format!("; did you mean {meant}?"));
            format!("{key} ({}{})", variable_of(&key), hint.unwrap_or_default())
        }));
        if unknown.is_empty() {
            return Ok(self.notices.take());
        }
        let advice = match read.len() <= LISTED_MAX {
            true => format!("Its arguments are {}", read.join(", ")),
            false => "See docs/guides/exporters.md".to_owned(),
        };
        Err(ConfigError::Incomplete(format!(
            "the exporter '{}' has unknown arguments; correct or remove them: {}. {advice}.",
            self.id,
            unknown.join(", ")
        )))
    }
}
