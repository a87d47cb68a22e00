//! Compares JSON texts by value instead of by spelling.
//!
//! The canonical form has no white space, only the required escapes, sorted object keys, and one
//! notation for each number. Unlike FEEL's numbers, these keep all their digits, so long ids stay
//! distinct.

use std::borrow::Cow;
use std::collections::BTreeMap;

use crate::json::{Reader, write_string};
use crate::limits::VALUE_DEPTH_MAX;

/// Number of zeros that are written out before an exponent is used.
const PLAIN_ZEROS_MAX: i64 = 20;

/// The canonical form of a JSON text. Invalid JSON, and JSON that is nested deeper than
/// [`VALUE_DEPTH_MAX`], is returned unchanged.
pub fn canonical_json(text: &str) -> Cow<'_, str> {
    let is_plain_string = text.starts_with('"') && text.ends_with('"') && !text.contains('\\');
    let is_plain_integer =
        text.len() as i64 <= PLAIN_ZEROS_MAX && text.bytes().all(|byte| byte.is_ascii_digit());
    if is_plain_string || is_plain_integer {
        return Cow::Borrowed(text);
    }
    let mut reader = Reader::new(text);
    let mut out = String::with_capacity(text.len());
    match write_value(&mut reader, VALUE_DEPTH_MAX, &mut out) {
        Some(()) if reader.peek().is_none() && out != text => Cow::Owned(out),
        _ => Cow::Borrowed(text),
    }
}

/// Whether two JSON texts have the same value.
pub fn json_eq(left: &str, right: &str) -> bool {
    left == right || canonical_json(left) == canonical_json(right)
}

fn write_value(reader: &mut Reader<'_>, depth: u16, out: &mut String) -> Option<()> {
    reader.skip_space();
    match reader.peek()? {
        b'[' => write_list(reader, depth.checked_sub(1)?, out)?,
        b'{' => write_object(reader, depth.checked_sub(1)?, out)?,
        b'-' | b'0'..=b'9' => write_number(reader.number_text().ok()?, out)?,
        _ => reader.scalar().ok()?.write_json(out),
    }
    reader.skip_space();
    Some(())
}

fn write_list(reader: &mut Reader<'_>, depth: u16, out: &mut String) -> Option<()> {
    reader.eat(b'[');
    reader.skip_space();
    out.push('[');
    if reader.peek()? != b']' {
        write_value(reader, depth, out)?;
        while reader.eat(b',') {
            out.push(',');
            write_value(reader, depth, out)?;
        }
    }
    out.push(']');
    reader.eat(b']').then_some(())
}

fn write_object(reader: &mut Reader<'_>, depth: u16, out: &mut String) -> Option<()> {
    reader.eat(b'{');
    reader.skip_space();
    let mut entries = BTreeMap::new();
    let mut values = String::new();
    let mut has_more = reader.peek()? != b'}';
    while has_more {
        reader.skip_space();
        let (key, start) = (reader.key().ok()?, values.len());
        write_value(reader, depth, &mut values)?;
        entries.insert(key, start..values.len());
        has_more = reader.eat(b',');
    }
    out.push('{');
    for (index, (key, value)) in entries.into_iter().enumerate() {
        if index > 0 {
            out.push(',');
        }
        write_string(out, &key);
        out.push(':');
        out.push_str(&values[value]);
    }
    out.push('}');
    reader.eat(b'}').then_some(())
}

fn write_number(text: &str, out: &mut String) -> Option<()> {
    let unsigned = text.trim_start_matches('-');
    let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let all = [whole, fraction].concat();
    let significant = all.trim_start_matches('0');
    let digits = significant.trim_end_matches('0');
    if digits.is_empty() {
        out.push('0');
        return Some(());
    }
    // The position of the decimal point, counted from the first of `digits`.
    let point =
        significant.len() as i64 - fraction.len() as i64 + i64::from(exponent.parse::<i32>().ok()?);
    let scale = point - digits.len() as i64;
    let zeros = |count: i64| "0".repeat(count as usize);
    if text.starts_with('-') {
        out.push('-');
    }
    if scale > PLAIN_ZEROS_MAX || point < -PLAIN_ZEROS_MAX {
        out.extend([digits, "e", &scale.to_string()]);
    } else if scale >= 0 {
        out.extend([digits, &zeros(scale)]);
    } else if point <= 0 {
        out.extend(["0.", &zeros(-point), digits]);
    } else {
        let (whole, fraction) = digits.split_at(point as usize);
        out.extend([whole, ".", fraction]);
    }
    Some(())
}
