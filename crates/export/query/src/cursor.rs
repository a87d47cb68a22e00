//! Cursors: the place of a row in the order of a search, as text that clients give back.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::Value;

/// Writes a cursor: base64 of the JSON array of the row's sort values and its key.
pub fn encode(place: &[Value]) -> String {
    STANDARD.encode(serde_json::to_string(place).unwrap_or_default())
}

/// Reads a cursor of a search with `length` values; `None` if it is not one.
pub fn decode(cursor: &str, length: usize) -> Option<Vec<Value>> {
    let json = STANDARD.decode(cursor).ok()?;
    let place: Vec<Value> = serde_json::from_slice(&json).ok()?;
    let is_one = place.len() == length && place.last()?.number().is_some();
    is_one.then_some(place)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cursor_is_read_back_with_nulls() {
        let place = vec![Value::Null, Value::from("a\"ü"), Value::from(5)];
        assert_eq!(decode(&encode(&place), 3), Some(place.clone()));
        assert_eq!(decode(&encode(&place), 2), None);
        assert_eq!(
            encode(&[Value::from(2_251_799_813_685_323)]),
            "WzIyNTE3OTk4MTM2ODUzMjNd"
        );
    }

    #[test]
    fn other_text_is_no_cursor() {
        for text in ["", "x", "WzFd!", "e30=", "W10=", "WyJhIl0="] {
            assert_eq!(decode(text, 1), None, "{text}");
        }
    }
}
