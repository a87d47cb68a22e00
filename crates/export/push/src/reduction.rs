//! Smaller forms of a record that a sink refuses. Fields that stay are copied, never parsed.

use std::collections::BTreeMap;

use serde_json::value::{RawValue, to_raw_value};

use crate::limits::FIELD_BYTES;

type Fields = BTreeMap<String, Box<RawValue>>;

/// Ever smaller forms with `"reduced":true`: long fields are cut, and at last the value is empty.
pub(crate) fn reductions(json: &[u8]) -> impl Iterator<Item = Vec<u8>> {
    const VALUE: &[u8] = br#","value":{"#;
    // The value is the last field. Splitting there works even if users' JSON in it is invalid.
    let at = json.windows(VALUE.len()).position(|part| part == VALUE);
    let at = at.expect("a record has a value");
    let value = &json[at + VALUE.len() - 1..json.len() - 1];
    let header = [&json[..at], b"}"].concat();
    let [long, short] = FIELD_BYTES;
    let forms = [(value, long), (value, short), (b"{}", short)];
    forms.into_iter().map(move |(value, bytes_max)| {
        let mut record = shorten(&header, bytes_max);
        let value = to_raw_value(&shorten(value, bytes_max));
        record.insert("value".to_owned(), value.expect("keys are strings"));
        record.insert("reduced".to_owned(), RawValue::TRUE.to_owned());
        serde_json::to_vec(&record).expect("keys are strings")
    })
}

fn shorten(object: &[u8], bytes_max: usize) -> Fields {
    let mut fields: Fields = serde_json::from_slice(object).unwrap_or_default();
    for (name, value) in &mut fields {
        if value.get().len() <= bytes_max {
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
