//! Filters as people type them, and the conditions of the REST API that they stand for.

use jiff::civil::DateTime;
use jiff::{Span, Timestamp, ZonedDateTime};
use serde_json::value::RawValue;
use serde_json::{Value, json};

/// Shorter numbers are ids of processes rather than keys.
const KEY_DIGITS_MIN: usize = 10;
/// A key has 19 digits at most.
const KEY_DIGITS_MAX: usize = 19;

/// Whether this is the key of something.
pub fn is_key(word: &str) -> bool {
    (KEY_DIGITS_MIN..=KEY_DIGITS_MAX).contains(&word.len())
        && word.bytes().all(|byte| byte.is_ascii_digit())
}

/// The condition for a text, which may have wildcards.
pub fn condition(text: &str) -> Value {
    match has_wildcards(text) {
        true => json!({"$like": text}),
        false => json!(text),
    }
}

fn has_wildcards(text: &str) -> bool {
    text.contains(['*', '?'])
}

/// A variable with its new value: JSON, or else text.
pub fn assignment(word: &str) -> Result<(String, Box<RawValue>), String> {
    let (name, value) = word
        .split_once('=')
        .filter(|(name, _)| !name.is_empty())
        .ok_or("expected a name, = and a value, such as paid=true")?;
    let value = RawValue::from_string(value.to_owned())
        .or_else(|_| RawValue::from_string(Value::from(value).to_string()))
        .map_err(|error| error.to_string())?;
    Ok((name.to_owned(), value))
}

/// A time in the past.
#[derive(Debug, Clone)]
pub struct Since(pub String);

/// Parses an age such as `2h` or `3d`, a date, or a date with a time.
pub fn since(text: &str) -> Result<Since, String> {
    let ago = |span: Span| ZonedDateTime::now().checked_sub(span.abs()).ok();
    let age = text.parse::<Span>().ok().and_then(ago);
    let day = |date: DateTime| date.to_zoned_datetime(jiff::tz::TimeZone::system()).ok();
    let date = || text.parse::<DateTime>().ok().and_then(day);
    let instant = text.parse::<Timestamp>().ok();
    let found = instant.or_else(|| age.or_else(date).map(|zoned| zoned.timestamp()));
    let expected = "expected an age such as 2h or 3d, or a date such as 2026-12-24";
    found
        .map(|instant| Since(instant.to_string()))
        .ok_or_else(|| expected.to_owned())
}

#[cfg(test)]
mod tests {
    use skep_recovery::instances::condition_of_json;

    use super::*;

    #[test]
    fn typed_values_are_compared_as_json() {
        assert_eq!(condition_of_json("honey"), json!("\"honey\""));
        assert_eq!(condition_of_json("a\"b"), json!("\"a\\\"b\""));
        assert_eq!(condition_of_json("hon*"), json!({"$like": "\"hon*\""}));
        let listed = json!({"$in": ["[1,2]", "\"[1, 2]\""]});
        assert_eq!(condition_of_json("[1, 2]"), listed);
    }

    #[test]
    fn values_that_are_no_json_are_set_as_text() {
        for (word, expected) in [
            ("paid=true", json!(true)),
            ("item=honey", json!("honey")),
            ("zip=01234", json!("01234")),
            ("formula=a=b", json!("a=b")),
            ("empty=", json!("")),
        ] {
            let (_, value) = assignment(word).unwrap();
            assert_eq!(
                serde_json::from_str::<Value>(value.get()).unwrap(),
                expected,
                "{word}"
            );
        }
        let number = "123456789012345678901.50";
        let (_, value) = assignment(&format!("account={number}")).unwrap();
        assert_eq!(value.get(), number);
        assert!(assignment("paid").is_err() && assignment("=1").is_err());
    }

    #[test]
    fn times_are_ages_dates_or_instants() {
        for text in ["2h", "3d", "90m", "2026-12-24", "2026-12-24T18:00Z"] {
            assert!(since(text).is_ok(), "{text}");
        }
        assert_eq!(
            since("2026-12-24T18:00Z").unwrap().0,
            "2026-12-24T18:00:00Z"
        );
        let [evening, day] = ["2026-12-24T18:00", "2026-12-24"].map(|text| since(text).unwrap().0);
        assert_ne!(evening, day);
        assert!(since("yesterday").is_err() && since("2").is_err());
    }
}
