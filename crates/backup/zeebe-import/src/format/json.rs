//! Converts variables from MessagePack to JSON. A value that JSON cannot express is an error.

use std::fmt::Write;

use rmpv::ValueRef;
use skep_engine::limits::DOCUMENT_BYTES_MAX;

use crate::limits::VALUE_DEPTH_MAX;

/// Parses exactly one value.
pub(super) fn parse(mut bytes: &[u8]) -> Result<ValueRef<'_>, String> {
    // The library counts two levels for each array or map.
    let depth = 2 * VALUE_DEPTH_MAX + 2;
    match rmpv::decode::read_value_ref_with_max_depth(&mut bytes, depth) {
        Ok(value) if bytes.is_empty() => Ok(value),
        Err(rmpv::decode::Error::DepthLimitExceeded) => {
            Err(format!("it has more than {VALUE_DEPTH_MAX} levels"))
        }
        _ => Err("it is not valid MessagePack".to_owned()),
    }
}

/// An encoded value as JSON without white space.
pub(crate) fn value(bytes: &[u8]) -> Result<String, String> {
    let json = write(&parse(bytes)?)?;
    match json.len() <= DOCUMENT_BYTES_MAX {
        true => Ok(json),
        false => Err(format!("it has more than {DOCUMENT_BYTES_MAX} bytes")),
    }
}

/// Encoded variables as a JSON object. Zeebe also stores no variables as no bytes, or as nil.
pub(crate) fn document(bytes: &[u8]) -> Result<String, String> {
    match bytes {
        [] | [0xc0] => Ok("{}".to_owned()),
        _ => value(bytes).and_then(|json| match json.starts_with('{') {
            true => Ok(json),
            false => Err("it is no object".to_owned()),
        }),
    }
}

pub(super) fn write(value: &ValueRef<'_>) -> Result<String, String> {
    let mut json = String::new();
    append(value, &mut json).map_err(|what| format!("it contains {what}, which JSON lacks"))?;
    Ok(json)
}

fn append(value: &ValueRef<'_>, json: &mut String) -> Result<(), &'static str> {
    let mut show = |shown: &dyn std::fmt::Display| write!(json, "{shown}").map_err(|_| "a value");
    match value {
        ValueRef::Nil => show(&"null"),
        ValueRef::Boolean(flag) => show(flag),
        ValueRef::Integer(number) => show(number),
        ValueRef::F32(number) if number.is_finite() => show(&format_args!("{number:?}")),
        ValueRef::F64(number) if number.is_finite() => show(&format_args!("{number:?}")),
        ValueRef::F32(_) | ValueRef::F64(_) => Err("an infinite or undefined number"),
        ValueRef::String(text) => {
            let text = text.as_str().ok_or("a string that is not UTF-8")?;
            show(&serde_json::to_string(text).map_err(|_| "a string")?)
        }
        ValueRef::Binary(_) | ValueRef::Ext(..) => Err("binary data"),
        ValueRef::Array(items) => {
            json.push('[');
            for (index, item) in items.iter().enumerate() {
                json.push_str(if index > 0 { "," } else { "" });
                append(item, json)?;
            }
            json.push(']');
            Ok(())
        }
        ValueRef::Map(entries) => {
            json.push('{');
            for (index, (name, value)) in entries.iter().enumerate() {
                if !matches!(name, ValueRef::String(_)) {
                    return Err("a name that is no string");
                }
                json.push_str(if index > 0 { "," } else { "" });
                append(name, json)?;
                json.push(':');
                append(value, json)?;
            }
            json.push('}');
            Ok(())
        }
    }
}
