//! The Kafka exporter's `producer.config`: properties of the Java producer, in Java's syntax.
//!
//! **Invariants**
//! - A property is used, or reported as tuning without effect, or refused.
//! - No error shows a value, or a name that may be the rest of a password.

use std::collections::BTreeMap;

use super::Arguments;
use crate::documents::java;
use crate::{ConfigError, units};

const ARGUMENT: &str = "producer.config";

/// Beginnings of the properties that change neither what is stored nor who can read it.
const TUNING: [&str; 26] = [
    "acks",
    "batch.size",
    "buffer.memory",
    "client.dns.lookup",
    "client.rack",
    "compression.",
    "connections.max.idle.ms",
    "delivery.timeout.ms",
    "enable.idempotence",
    "enable.metrics.push",
    "linger.ms",
    "max.block.ms",
    "max.in.flight.requests.per.connection",
    "metadata.",
    "metrics.",
    "receive.buffer.bytes",
    "reconnect.backoff.",
    "retries",
    "retry.backoff.",
    "sasl.login.refresh.",
    "sasl.login.retry.backoff.",
    "send.buffer.bytes",
    "session.timeout.ms",
    "socket.connection.setup.",
    "transaction.timeout.ms",
    "transactional.id",
];

/// The properties that have not been read yet.
pub(super) struct Properties<'a> {
    args: &'a Arguments<'a>,
    values: BTreeMap<String, String>,
}

impl<'a> Properties<'a> {
    pub fn read(args: &'a Arguments<'a>) -> Result<Properties<'a>, ConfigError> {
        let mut properties = Properties {
            args,
            values: BTreeMap::new(),
        };
        let all = java::properties(args.text(ARGUMENT).unwrap_or_default());
        for property in all.map_err(|reason| properties.error(&reason))? {
            // A name without a value may be the rest of a password.
            if !is_name(&property.key) || property.is_bare {
                return Err(properties.error(&format!(
                    "line {} must be name=value, with a property of the Java producer. To continue a line, end it with a backslash",
                    property.line
                )));
            }
            properties.values.insert(property.key, property.value);
        }
        Ok(properties)
    }

    pub fn error(&self, reason: &str) -> ConfigError {
        ConfigError::Incomplete(format!("{}: {reason}.", self.args.key(ARGUMENT)))
    }

    /// Takes a trimmed value that `parse` accepts. `expected` completes "must be".
    pub fn parse<T>(
        &mut self,
        name: &str,
        expected: &str,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<Option<T>, ConfigError> {
        let value = self.values.remove(name);
        let wrong = || self.error(&format!("{name} must be {expected}"));
        let parsed = value.map(|text| parse(text.trim()).ok_or_else(wrong));
        parsed.transpose()
    }

    pub fn number(&mut self, name: &str, from: u64, to: u64) -> Result<Option<u64>, ConfigError> {
        let expected = format!("a whole number from {from} to {to}");
        self.parse(name, &expected, |text| {
            units::integer(text).filter(|number| (from..=to).contains(number))
        })
    }

    /// The first remaining property with this prefix.
    pub fn first_below(&self, prefix: &str) -> Option<&String> {
        self.values.keys().find(|name| name.starts_with(prefix))
    }

    /// Reports the remaining tuning, and refuses everything else.
    pub fn finish(self) -> Result<(), ConfigError> {
        let is_tuning = |name: &&str| {
            let matches = |one: &&str| one == name || one.ends_with('.') && name.starts_with(one);
            TUNING.iter().any(matches)
        };
        let names = self.values.keys().map(String::as_str);
        let (tuning, others): (Vec<_>, Vec<_>) = names.partition(is_tuning);
        if !others.is_empty() {
            return Err(self.error(&format!(
                "correct or remove what Skep does not support: {}. See docs/guides/kafka.md",
                others.join(", ")
            )));
        }
        if !tuning.is_empty() {
            self.args.notice(format!(
                "{} tunes the Java producer, which is ignored: {}",
                self.args.key(ARGUMENT),
                tuning.join(", ")
            ));
        }
        Ok(())
    }
}

fn is_name(name: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '.';
    name.chars().all(is_plain) && (name.contains('.') || TUNING.contains(&name))
}
