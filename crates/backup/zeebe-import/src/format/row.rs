//! Rows, and their values: MessagePack maps with field names.
//!
//! **Invariant**: a [`Record`] has only fields of its list in [`super::fields`].

use rmpv::ValueRef;
use skep_protocol::{Key, Tenant};

use super::fields::Fields;
use super::key::{describe, split_number, split_text};
use super::{json, tables::Table};
use crate::error::{ImportError, Result};
use crate::limits::QUOTED_CHARS_MAX;

/// A name from the source, for a message.
pub(crate) fn quoted(name: &[u8]) -> String {
    let name = String::from_utf8_lossy(name);
    format!(
        "'{}'",
        String::from_iter(name.chars().take(QUOTED_CHARS_MAX))
    )
}

/// A row of a partition's state.
#[derive(Debug)]
pub(crate) struct Row {
    pub partition: u32,
    pub table: Table,
    pub key: Vec<u8>,
    pub value: Vec<u8>,
}

impl Row {
    /// Its key, for messages.
    pub fn name(&self) -> String {
        describe(&self.key)
    }

    fn place(&self) -> String {
        let (partition, table, key) = (self.partition, self.table.name, self.name());
        format!("partition {partition}, table {table}, row {key}")
    }

    pub fn damaged(&self, problem: &str) -> ImportError {
        ImportError::Damaged(format!("{}: {problem}", self.place()))
    }

    pub fn unknown(&self, what: &str, name: &[u8]) -> ImportError {
        ImportError::Refused(format!(
            "{}: unknown {what} {}. Report it with Zeebe's version, or let the instances end in Zeebe",
            self.place(),
            quoted(name)
        ))
    }

    /// The number that ends the key.
    pub fn last_key(&self) -> Result<Key> {
        let last = self.key.get(8..).and_then(|fields| fields.last_chunk());
        let last = last.ok_or_else(|| self.damaged("the key is too short"))?;
        Ok(Key(i64::from_be_bytes(*last)))
    }

    /// The texts that end the key, after its table and `numbers` numbers.
    pub fn key_texts<const N: usize>(&self, numbers: usize) -> Result<[&str; N]> {
        let malformed = || self.damaged("the key is malformed");
        let mut rest = self.key.get(8 + 8 * numbers..).ok_or_else(malformed)?;
        let mut texts = [""; N];
        for text in &mut texts {
            (*text, rest) = split_text(rest).ok_or_else(malformed)?;
        }
        rest.is_empty().then_some(texts).ok_or_else(malformed)
    }

    /// The number that begins the key.
    pub fn first_key(&self) -> Option<Key> {
        split_number(self.key.get(8..)?).map(|(number, _)| Key(number))
    }

    /// A value that is a text as in keys.
    pub fn text(&self) -> Result<&str> {
        match split_text(&self.value) {
            Some((text, [])) => Ok(text),
            _ => Err(self.damaged("the value is no text")),
        }
    }

    /// A value that is a count of 4 bytes.
    pub fn count(&self) -> Result<u32> {
        let count = self.value[..].try_into().ok().map(i32::from_be_bytes);
        let count = count.and_then(|count| u32::try_from(count).ok());
        count.ok_or_else(|| self.damaged("the value is no count"))
    }

    /// A value that is a record.
    pub fn record(&self, known: Fields) -> Result<Record<'_>> {
        let value = json::parse(&self.value).map_err(|problem| self.damaged(&problem))?;
        Record::new(self, value, known)
    }
}

/// The fields of a value. Those that Zeebe has added over time have defaults.
pub(crate) struct Record<'a> {
    pub row: &'a Row,
    fields: Vec<(ValueRef<'a>, ValueRef<'a>)>,
}

fn bytes<'v>(value: &'v ValueRef<'_>) -> Option<&'v [u8]> {
    match value {
        ValueRef::String(text) => Some(text.as_bytes()),
        ValueRef::Binary(bytes) => Some(bytes),
        _ => None,
    }
}

fn text(value: &ValueRef<'_>) -> Option<String> {
    Some(str::from_utf8(bytes(value)?).ok()?.to_owned())
}

impl<'a> Record<'a> {
    fn new(row: &'a Row, value: ValueRef<'a>, known: Fields) -> Result<Record<'a>> {
        let ValueRef::Map(fields) = value else {
            return Err(row.damaged("a record is no map"));
        };
        for (name, _) in &fields {
            let name = bytes(name).unwrap_or_default();
            if !known.iter().any(|known| known.as_bytes() == name) {
                return Err(row.unknown("field", name));
            }
        }
        Ok(Record { row, fields })
    }

    fn position(&self, name: &str) -> Option<usize> {
        let mut fields = self.fields.iter();
        fields.position(|(field, _)| bytes(field) == Some(name.as_bytes()))
    }

    pub fn has(&self, name: &str) -> bool {
        self.position(name).is_some()
    }

    fn wrong(&self, name: &str) -> ImportError {
        let problem = format!("the field '{name}' is missing or has a wrong value");
        self.row.damaged(&problem)
    }

    fn field<'s, T>(
        &'s self,
        name: &str,
        default: Option<T>,
        read: impl FnOnce(&'s ValueRef<'a>) -> Option<T>,
    ) -> Result<T> {
        match self.position(name) {
            Some(position) => read(&self.fields[position].1),
            None => default,
        }
        .ok_or_else(|| self.wrong(name))
    }

    fn integer<T: TryFrom<i64>>(&self, name: &str, default: Option<T>) -> Result<T> {
        self.field(name, default, |value| match value {
            ValueRef::Integer(number) => T::try_from(number.as_i64()?).ok(),
            _ => None,
        })
    }

    pub fn number<T: TryFrom<i64>>(&self, name: &str) -> Result<T> {
        self.integer(name, None)
    }

    pub fn number_or<T: TryFrom<i64>>(&self, name: &str, default: T) -> Result<T> {
        self.integer(name, Some(default))
    }

    pub fn key(&self, name: &str) -> Result<Key> {
        self.number(name).map(Key)
    }

    pub fn flag(&self, name: &str) -> Result<bool> {
        self.boolean(name, None)
    }

    pub fn flag_or(&self, name: &str, default: bool) -> Result<bool> {
        self.boolean(name, Some(default))
    }

    fn boolean(&self, name: &str, default: Option<bool>) -> Result<bool> {
        self.field(name, default, |value| match value {
            ValueRef::Boolean(flag) => Some(*flag),
            _ => None,
        })
    }

    pub fn bytes(&self, name: &str) -> Result<&[u8]> {
        self.field(name, None, bytes)
    }

    pub fn text(&self, name: &str) -> Result<String> {
        self.field(name, None, text)
    }

    pub fn text_or_empty(&self, name: &str) -> Result<String> {
        self.field(name, Some(String::new()), text)
    }

    /// A text for people. Zeebe may have cut it inside a character.
    pub fn message(&self, name: &str) -> Result<String> {
        let message = self.field(name, Some(&[][..]), bytes)?;
        Ok(String::from_utf8_lossy(message).into_owned())
    }

    pub fn texts(&self, name: &str) -> Result<Vec<String>> {
        self.field(name, Some(Vec::new()), |value| {
            value.as_array()?.iter().map(text).collect()
        })
    }

    /// The number of items in a list.
    pub fn length(&self, name: &str) -> Result<usize> {
        self.field(name, None, |value| Some(value.as_array()?.len()))
    }

    /// A list of encoded values.
    pub fn encoded_items(&self, name: &str) -> Result<Vec<&[u8]>> {
        self.field(name, None, |value| {
            value.as_array()?.iter().map(bytes).collect()
        })
    }

    /// Custom headers, as a JSON object.
    pub fn headers(&self) -> Result<String> {
        self.field("customHeaders", Some("{}".to_owned()), |value| {
            json::write(value).ok().filter(|it| it.starts_with('{'))
        })
    }

    pub fn tenant(&self) -> Result<Tenant> {
        let id = self.text_or_empty("tenantId")?;
        Tenant::parse(&id).map_err(|_| self.row.unknown("form of tenant id", id.as_bytes()))
    }

    /// The variant that a field names.
    pub fn variant<T: Copy>(&self, name: &str, variants: &[(&str, T)]) -> Result<T> {
        let found = self.field(name, Some(&[][..]), bytes)?;
        let variant = variants.iter().find(|(name, _)| name.as_bytes() == found);
        let variant = variant.ok_or_else(|| self.row.unknown(name, found))?;
        Ok(variant.1)
    }

    /// The variant of one of Skep's enumerations, which have Zeebe's names.
    pub fn named<T: TryFrom<i32> + Copy>(
        &self,
        field: &str,
        name: fn(T) -> &'static str,
    ) -> Result<T> {
        let found = self.bytes(field)?;
        let mut all = (0..64).filter_map(|number| T::try_from(number).ok());
        all.find(|variant| name(*variant).as_bytes() == found)
            .ok_or_else(|| self.row.unknown(field, found))
    }

    /// Removes a nested record.
    pub fn nested(&mut self, name: &str, known: Fields) -> Result<Record<'a>> {
        let position = self.position(name).ok_or_else(|| self.wrong(name))?;
        Record::new(self.row, self.fields.swap_remove(position).1, known)
    }

    /// Removes a list of nested records.
    pub fn nested_list(&mut self, name: &str, known: Fields) -> Result<Vec<Record<'a>>> {
        match self.position(name).map(|it| self.fields.swap_remove(it).1) {
            Some(ValueRef::Array(items)) => items
                .into_iter()
                .map(|item| Record::new(self.row, item, known))
                .collect(),
            _ => Err(self.wrong(name)),
        }
    }
}
