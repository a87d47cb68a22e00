//! Moments as clients write and read them.

use skep_feel::DateTime;

/// The first and the last millisecond of the years 0000 to 9999, which RFC 3339 can express.
const FIRST_MS: i64 = -62_167_219_200_000;
const LAST_MS: i64 = 253_402_300_799_999;

/// Parses a date-time with an offset or a zone, in epoch milliseconds. It is limited to the range
/// of [`shown_instant`], so that a filter finds the value that a client was shown.
pub fn instant(text: &str) -> Option<i64> {
    let millis = DateTime::parse(text.trim())?.epoch_millis()?;
    Some(millis.clamp(FIRST_MS, LAST_MS))
}

/// Writes a moment in epoch milliseconds, as clients get it.
pub fn shown_instant(epoch_ms: i64) -> String {
    let instant = DateTime::from_epoch_millis(epoch_ms.clamp(FIRST_MS, LAST_MS));
    let instant = instant.expect("FEEL's calendar includes these years");
    let (date, time) = (instant.date(), instant.time());
    let (hour, minute, second) = (time.hour(), time.minute(), time.second());
    let millis = time.nanosecond() / 1_000_000;
    format!("{date}T{hour:02}:{minute:02}:{second:02}.{millis:03}Z")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_clients_write_is_understood() {
        for text in [
            "2025-01-01T00:00Z",
            "2025-01-01T00:00:00Z",
            "2025-01-01T00:00:00.000Z",
            "2025-01-01T01:00:00+01:00",
            "2025-01-01T01:00:00.0+0100",
            "2025-01-01t00:00:00z",
            "2025-01-01T00:00:00Z[Europe/London]",
            "2025-01-01T01:00:00[Europe/Berlin]",
            "2025-01-01T01:00:00@Europe/Berlin",
        ] {
            assert_eq!(instant(text), Some(1_735_689_600_000), "{text}");
        }
        for text in ["", "2025", "2025-01-01", "yesterday", "2025-01-01T00:00"] {
            assert_eq!(instant(text), None, "{text}");
        }
    }

    #[test]
    fn every_shown_instant_is_read_back() {
        for millis in (FIRST_MS..LAST_MS).step_by(99_999_999_977).chain([LAST_MS]) {
            assert_eq!(instant(&shown_instant(millis)), Some(millis));
        }
        assert_eq!(instant("9999-12-31T23:59:59Z"), Some(LAST_MS - 999));
        assert_eq!(instant("9999-12-31T23:59:59-05:00"), Some(LAST_MS));
    }

    #[test]
    fn milliseconds_are_always_written() {
        assert_eq!(shown_instant(0), "1970-01-01T00:00:00.000Z");
        assert_eq!(shown_instant(1_735_689_600_120), "2025-01-01T00:00:00.120Z");
        assert_eq!(shown_instant(i64::MAX), "9999-12-31T23:59:59.999Z");
    }
}
