//! The tenant that a command or record belongs to.
//!
//! It is encoded before the fields of the value and after the actor, as a field that no value has.
//! The default tenant has no bytes, so its records are those of releases without tenants.

use std::fmt;

use thiserror::Error;

use crate::wire::{Reader, put_text};
use crate::{DecodeError, Name, actor};

/// The first bytes of the field: its number is 2046.
pub(crate) const FIELD: [u8; 2] = [0xf2, 0x7f];

/// A valid tenant id.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Tenant(Name);

/// A text that is not a tenant id.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("Expected a tenant id of 1 to 31 letters, digits, '-', '_' or '.', but got {0:?}")]
pub struct InvalidTenant(String);

impl Tenant {
    /// The id of the default tenant.
    pub const DEFAULT_ID: &str = "<default>";
    /// The longest id, in bytes.
    pub const ID_BYTES_MAX: usize = 31;

    /// Parses an id. The empty text means the default tenant.
    pub fn parse(id: &str) -> Result<Tenant, InvalidTenant> {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        if id == Tenant::DEFAULT_ID {
            Ok(Tenant::default())
        } else if id.len() <= Tenant::ID_BYTES_MAX && id.bytes().all(is_allowed) {
            Ok(Tenant(id.into()))
        } else {
            let shown = id.chars().take(2 * Tenant::ID_BYTES_MAX);
            Err(InvalidTenant(shown.collect()))
        }
    }

    /// The tenant whose [`Tenant::stored`] form this is.
    pub fn from_stored(stored: &str) -> Tenant {
        Tenant(stored.into())
    }

    /// The form in stored keys and values: empty for the default tenant.
    #[inline]
    pub fn stored(&self) -> &str {
        &self.0
    }

    /// The id that clients see.
    #[inline]
    pub fn id(&self) -> &str {
        match self.is_default() {
            true => Tenant::DEFAULT_ID,
            false => &self.0,
        }
    }

    /// Whether this is `<default>`.
    #[inline]
    pub fn is_default(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn field_bytes(&self) -> usize {
        match self.0.len() {
            0 => 0,
            bytes => FIELD.len() + prost::length_delimiter_len(bytes) + bytes,
        }
    }

    pub(crate) fn put_field(&self, out: &mut Vec<u8>) {
        if !self.is_default() {
            out.extend(FIELD);
            put_text(out, &self.0);
        }
    }

    /// Reads the tenant of an encoded value.
    pub(crate) fn of_value(mut value: &[u8]) -> Result<Tenant, DecodeError> {
        if let Some(rest) = value.strip_prefix(&actor::FIELD) {
            let mut reader = Reader::new(rest);
            reader.bytes("actor")?;
            value = reader.rest();
        }
        match value.strip_prefix(&FIELD) {
            Some(rest) => Ok(Tenant::from_stored(Reader::new(rest).text("tenant")?)),
            None => Ok(Tenant::default()),
        }
    }
}

impl fmt::Display for Tenant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.id())
    }
}

impl fmt::Debug for Tenant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.id().fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Actor, ActorKind, Command, JobIntent, Key, values};

    #[test]
    fn only_valid_ids_are_parsed() {
        assert_eq!(Tenant::parse("<default>"), Tenant::parse(""));
        assert_eq!(Tenant::parse("a-B_1.").unwrap().id(), "a-B_1.");
        for id in ["a b", "<a>", "ä", "a\0", &"a".repeat(32)] {
            assert!(Tenant::parse(id).is_err(), "{id}");
        }
    }

    #[test]
    fn command_keeps_its_tenant_with_and_without_an_actor() {
        let ann = Actor {
            kind: ActorKind::User,
            id: "ann".to_owned(),
            tool: None,
        };
        for actor in [None, Some(ann.into())] {
            let command = Command::new(Key(1), JobIntent::Complete, values::Job::default());
            let command = command
                .given_by(actor)
                .in_tenant(Tenant::from_stored("north"));
            let mut bytes = Vec::new();
            command.encode(&mut bytes);
            assert_eq!(Command::decode(&mut Reader::new(&bytes)).unwrap(), command);
        }
    }
}
