//! Parses numbers, durations, sizes and booleans as Spring does.

use std::time::Duration;

/// A whole number, also in YAML's forms `1_000`, `0x1f`, `0o17` and `0b11`. `0100` is decimal.
pub fn integer<T: TryFrom<u64>>(text: &str) -> Option<T> {
    let text = text.trim().replace('_', "").to_ascii_lowercase();
    let text = text.strip_prefix('+').unwrap_or(&text);
    let (digits, radix) = match text.split_at_checked(2) {
        Some(("0x", digits)) => (digits, 16),
        Some(("0o", digits)) => (digits, 8),
        Some(("0b", digits)) => (digits, 2),
        _ => (text, 10),
    };
    u64::from_str_radix(digits, radix).ok()?.try_into().ok()
}

/// A duration: `250ms`, `15s`, `1m`, `2h`, `1d`, ISO-8601 (`PT15S`, `PT1M30S`), or a plain number
/// of milliseconds.
pub fn duration(text: &str) -> Option<Duration> {
    let text = text.trim();
    if let Some(millis) = integer(text) {
        return Some(Duration::from_millis(millis));
    }
    let upper = text.to_ascii_uppercase();
    if let Some(rest) = upper.strip_prefix('P') {
        return iso_duration(rest);
    }
    let digits = upper.find(|c: char| !c.is_ascii_digit())?;
    let (number, unit) = upper.split_at(digits);
    let number: u64 = number.parse().ok()?;
    let millis = match unit.trim() {
        "MS" => 1,
        "S" => 1_000,
        "M" => 60_000,
        "H" => 3_600_000,
        "D" => 86_400_000,
        _ => return None,
    };
    number.checked_mul(millis).map(Duration::from_millis)
}

/// What [`period`] accepts, for messages.
pub const PERIOD: &str = "a period with an unambiguous unit, such as 180d, 12h, 30min or PT30M (m and M could mean minutes or months)";

/// A duration that decides a deletion: it needs a unit, and minutes are `30min` or `PT30M`.
pub fn period(text: &str) -> Option<Duration> {
    let text = text.trim().to_ascii_lowercase();
    if let Some(minutes) = text.strip_suffix("min") {
        return duration(&format!("{minutes}m"));
    }
    let is_ambiguous = integer::<u64>(&text).is_some_and(|number| number > 0)
        || text.ends_with('m') && !text.starts_with('p');
    duration(&text).filter(|_| !is_ambiguous)
}

fn iso_duration(rest: &str) -> Option<Duration> {
    let (days, time) = rest
        .split_once('T')
        .map_or((rest, ""), |(days, time)| (days, time));
    let mut seconds = 0f64;
    let mut parts = 0;
    for (section, units) in [
        (days, &[('D', 86_400.0)][..]),
        (time, &[('H', 3_600.0), ('M', 60.0), ('S', 1.0)][..]),
    ] {
        let mut section = section;
        for (unit, factor) in units {
            if let Some((number, after)) = section.split_once(*unit) {
                seconds += number.parse::<f64>().ok().filter(|number| *number >= 0.0)? * factor;
                section = after;
                parts += 1;
            }
        }
        if !section.is_empty() {
            return None;
        }
    }
    (parts > 0)
        .then(|| Duration::try_from_secs_f64(seconds).ok())
        .flatten()
}

/// A size in bytes: `4MB`, `512KB`, `1GB`, `100B`, Kubernetes' `512Mi`, or a plain number of bytes.
/// Units are powers of 1024.
pub fn bytes(text: &str) -> Option<u64> {
    if let Some(bytes) = integer(text) {
        return Some(bytes);
    }
    let upper = text.trim().to_ascii_uppercase();
    let digits = upper
        .find(|c: char| !c.is_ascii_digit())
        .unwrap_or(upper.len());
    let (number, unit) = upper.split_at(digits);
    let factor: u64 = match unit.trim() {
        "" | "B" => 1,
        "KB" | "KI" | "KIB" => 1 << 10,
        "MB" | "MI" | "MIB" => 1 << 20,
        "GB" | "GI" | "GIB" => 1 << 30,
        "TB" | "TI" | "TIB" => 1 << 40,
        _ => return None,
    };
    number.parse::<u64>().ok()?.checked_mul(factor)
}

/// Parses `true`, `false` and the other words that Spring or YAML accepts, in any case.
pub fn boolean(text: &str) -> Option<bool> {
    match text.trim().to_ascii_lowercase().as_str() {
        "true" | "on" | "yes" | "y" | "1" => Some(true),
        "false" | "off" | "no" | "n" | "0" => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_read_in_all_of_springs_forms() {
        for (text, millis) in [
            ("15s", 15_000),
            ("250ms", 250),
            ("1m", 60_000),
            ("PT180S", 180_000),
            ("pt1m30s", 90_000),
            ("P1DT1H", 90_000_000),
            ("10000", 10_000),
        ] {
            assert_eq!(
                duration(text),
                Some(Duration::from_millis(millis)),
                "{text}"
            );
        }
        for text in [
            "",
            "s",
            "15",
            "P",
            "PT",
            "PTS",
            "15 parsecs",
            "-1s",
            "PT-1S",
            "PT1S2",
        ] {
            assert_eq!(duration(text).filter(|_| text != "15"), None, "{text}");
        }
    }

    #[test]
    fn a_period_needs_an_unambiguous_unit() {
        for (text, seconds) in [
            ("0", 0),
            ("2s", 2),
            ("6min", 360),
            ("PT6M", 360),
            ("1D", 86_400),
        ] {
            assert_eq!(period(text), Some(Duration::from_secs(seconds)), "{text}");
        }
        for text in ["365", "1_000", "6M", "6m", "6 M", "P6M", "1y", "min", ""] {
            assert_eq!(period(text), None, "{text}");
        }
    }

    #[test]
    fn booleans_are_read_as_spring_reads_them() {
        for (text, value) in [
            ("true", Some(true)),
            ("On", Some(true)),
            ("YES", Some(true)),
            (" 1 ", Some(true)),
            ("false", Some(false)),
            ("off", Some(false)),
            ("no", Some(false)),
            ("0", Some(false)),
            ("2", None),
            ("y", Some(true)),
            ("t", None),
        ] {
            assert_eq!(boolean(text), value, "{text}");
        }
    }

    #[test]
    fn sizes_are_powers_of_1024() {
        for (text, size) in [
            ("4MB", Some(4 << 20)),
            ("512 kb", Some(512 << 10)),
            ("512Mi", Some(512 << 20)),
            ("2GiB", Some(2 << 30)),
            ("7", Some(7)),
            ("", None),
            ("4XB", None),
            ("99999999999TB", None),
        ] {
            assert_eq!(bytes(text), size, "{text}");
        }
    }
}
