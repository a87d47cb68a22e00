//! Reduces values that PostgreSQL would refuse to the nearest that it stores.
//!
//! **Invariant**: a text is returned borrowed if and only if it is unchanged.

use std::borrow::Cow;
use std::ops::{Range, RangeInclusive};
use std::time::{Duration, SystemTime};

use serde_json::value::RawValue;

use crate::limits::{JSON_DEPTH_MAX, JSON_DIGITS_MAX};

/// The years 1 to 9999 in epoch milliseconds. The server takes more, but many drivers do not.
pub const INSTANTS: RangeInclusive<i64> = -62_135_596_800_000..=253_402_300_799_999;

/// The nearest time within [`INSTANTS`].
pub fn instant(milliseconds: i64) -> SystemTime {
    let milliseconds = milliseconds.clamp(*INSTANTS.start(), *INSTANTS.end());
    let distance = Duration::from_millis(milliseconds.unsigned_abs());
    if milliseconds < 0 {
        SystemTime::UNIX_EPOCH - distance
    } else {
        SystemTime::UNIX_EPOCH + distance
    }
}

/// Replaces zero bytes with U+FFFD.
pub fn text(text: &str) -> Cow<'_, str> {
    if text.contains('\0') {
        Cow::Owned(text.replace('\0', "\u{fffd}"))
    } else {
        Cow::Borrowed(text)
    }
}

/// Input for `jsonb`. Zero bytes and lone surrogates become U+FFFD, and numbers beyond `numeric`
/// become strings. A text that is nested too deeply, or is not JSON, becomes one string.
pub fn json(json: &str) -> Cow<'_, str> {
    // This check has no limits of depth or range, and does not decode escapes.
    let is_valid = serde_json::from_str::<&RawValue>(json).is_ok();
    let repaired = is_valid.then(|| repair(json)).flatten();
    repaired.unwrap_or_else(|| Cow::Owned(serde_json::Value::from(text(json)).to_string()))
}

/// `None` if the valid JSON is nested too deeply.
fn repair(json: &str) -> Option<Cow<'_, str>> {
    let (mut repaired, mut copied) = (String::new(), 0);
    let mut replace = |range: Range<usize>, with: &str| {
        repaired.push_str(&json[copied..range.start]);
        repaired.push_str(with);
        copied = range.end;
    };
    let bytes = json.as_bytes();
    let (mut at, mut depth, mut in_string) = (0, 0, false);
    while at < bytes.len() {
        let start = at;
        at += 1;
        match bytes[start] {
            b'"' => in_string = !in_string,
            b'\\' => match (code_unit(json, start), code_unit(json, start + 6)) {
                (None, _) => at += 1,
                (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => at += 11,
                (Some(0 | 0xd800..=0xdfff), _) => {
                    at += 5;
                    replace(start..at, "\u{fffd}");
                }
                (Some(_), _) => at += 5,
            },
            _ if in_string => {}
            b'[' | b'{' if depth == JSON_DEPTH_MAX => return None,
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth -= 1,
            b'-' | b'0'..=b'9' => {
                while let Some(b'0'..=b'9' | b'.' | b'e' | b'E' | b'+' | b'-') = bytes.get(at) {
                    at += 1;
                }
                let number = &json[start..at];
                if !fits_numeric(number) {
                    replace(start..at, &format!("\"{number}\""));
                }
            }
            _ => {}
        }
    }
    Some(match copied {
        0 => Cow::Borrowed(json),
        _ => Cow::Owned(repaired + &json[copied..]),
    })
}

/// The value of the `\u` escape at this offset, if there is one.
fn code_unit(json: &str, at: usize) -> Option<u16> {
    u16::from_str_radix(json.get(at..at + 6)?.strip_prefix("\\u")?, 16).ok()
}

fn fits_numeric(number: &str) -> bool {
    let (digits, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let exponent = exponent.parse().map(i64::unsigned_abs);
    exponent.is_ok_and(|exponent| digits.len() as u64 + exponent <= JSON_DIGITS_MAX)
}
