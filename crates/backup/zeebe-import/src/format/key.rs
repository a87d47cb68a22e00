//! Keys of rows: the table's number and further numbers as 8 bytes, big-endian, and texts after a
//! length of 4 bytes.

use skep_protocol::Key;

/// A key, or the prefix of keys.
#[derive(Debug, Clone)]
pub(crate) struct RowKey {
    pub table: u64,
    pub bytes: Vec<u8>,
}

impl RowKey {
    pub fn new(table: u64) -> RowKey {
        let mut bytes = Vec::with_capacity(32);
        bytes.extend(table.to_be_bytes());
        RowKey { table, bytes }
    }

    /// The rows of an entity in a table.
    pub fn of(table: u64, key: Key) -> RowKey {
        RowKey::new(table).key(key)
    }

    pub fn key(mut self, key: Key) -> RowKey {
        self.bytes.extend(key.0.to_be_bytes());
        self
    }

    pub fn text(mut self, text: &str) -> RowKey {
        self.bytes.extend((text.len() as u32).to_be_bytes());
        self.bytes.extend(text.as_bytes());
        self
    }
}

/// Splits a text from the beginning of `bytes`.
pub(super) fn split_text(bytes: &[u8]) -> Option<(&str, &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    let (text, rest) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
    Some((str::from_utf8(text).ok()?, rest))
}

/// Splits a number from the beginning of `bytes`.
pub(super) fn split_number(bytes: &[u8]) -> Option<(i64, &[u8])> {
    let (number, rest) = bytes.split_first_chunk()?;
    Some((i64::from_be_bytes(*number), rest))
}

/// The fields of a key after its table, for messages. Their types are guessed.
pub(super) fn describe(key: &[u8]) -> String {
    let mut fields = Vec::new();
    let mut rest = key.get(8..).unwrap_or_default();
    while !rest.is_empty() {
        let text = split_text(rest).filter(|(text, _)| !text.is_empty());
        let (field, after) = match (text, split_number(rest)) {
            (Some((text, after)), _) => (super::row::quoted(text.as_bytes()), after),
            (None, Some((number, after))) => (number.to_string(), after),
            (None, None) => (format!("{rest:02x?}"), &[][..]),
        };
        fields.push(field);
        rest = after;
    }
    fields.join("/")
}
