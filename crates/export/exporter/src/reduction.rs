//! Smaller forms of a record that a sink refuses. Fields that stay are copied, never parsed.

use std::collections::BTreeMap;

use serde_json::value::{RawValue, to_raw_value};

type Fields = BTreeMap<String, Box<RawValue>>;

/// How much of a record remains.
#[derive(Clone, Copy, Debug)]
pub struct Reduction {
    /// Longer texts are cut, and longer lists and objects emptied.
    pub field_bytes_max: usize,
    /// Lists and objects that are emptied whatever their size.
    pub emptied: &'static [&'static str],
    /// Whether the fields of the value remain.
    pub keeps_value: bool,
}

impl Reduction {
    /// The smaller form of a record's JSON, with `"reduced":true`.
    pub fn apply(self, json: &[u8]) -> Vec<u8> {
        const VALUE: &[u8] = br#","value":{"#;
        // The value is the last field. Splitting there works even if users' JSON in it is invalid.
        let at = json.windows(VALUE.len()).position(|part| part == VALUE);
        let at = at.expect("a record has a value");
        let mut record = self.shorten(&[&json[..at], b"}"].concat());
        let value = to_raw_value(&match self.keeps_value {
            true => self.shorten(&json[at + VALUE.len() - 1..json.len() - 1]),
            false => Fields::new(),
        });
        record.insert("value".to_owned(), value.expect("keys are strings"));
        record.insert("reduced".to_owned(), RawValue::TRUE.to_owned());
        serde_json::to_vec(&record).expect("keys are strings")
    }

    fn shorten(self, object: &[u8]) -> Fields {
        let bytes_max = self.field_bytes_max;
        let mut fields: Fields = serde_json::from_slice(object).unwrap_or_default();
        for (name, value) in &mut fields {
            if value.get().len() <= bytes_max && !self.emptied.contains(&name.as_str()) {
                continue;
            }
            let shorter = match serde_json::from_str::<String>(value.get()) {
                // Readers decode these, so a part would be invalid.
                Ok(_) if name == "value" || name == "decisionOutput" => to_raw_value("null"),
                Ok(_) if name == "resource" => to_raw_value(""),
                Ok(text) => to_raw_value(&text[..text.floor_char_boundary(bytes_max)]),
                Err(_) if value.get().starts_with('[') => to_raw_value(&[(); 0]),
                Err(_) => to_raw_value(&Fields::new()),
            };
            *value = shorter.expect("keys are strings");
        }
        fields
    }
}
