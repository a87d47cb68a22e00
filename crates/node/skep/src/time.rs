//! The parser of all times and durations on the command line.
//!
//! **Invariant**: a text with a colon is a time of day or a date with a time, never a duration.

use std::time::Duration;

use jiff::civil::{DateTime, Time};
use jiff::{SignedDuration, Span, SpanRelativeTo, Timestamp, ZonedDateTime};

/// What a duration without a sign means where a time is expected.
#[derive(Clone, Copy)]
pub enum Unsigned {
    /// So long ago.
    Past,
    /// So long from now.
    Future,
    /// It is refused.
    Ambiguous,
}

/// A point in time.
#[derive(Debug, PartialEq, Eq)]
pub struct Point {
    /// The time.
    pub time: Timestamp,
    /// Whether it was written without a zone, and read in that of this machine.
    pub is_local: bool,
}

/// Parses a duration with its unit.
pub fn duration(text: &str) -> Result<Duration, String> {
    let duration = shift(text).ok().and_then(|it| it.try_into().ok());
    duration.ok_or_else(|| "expected a duration such as 30s, 10m, 1h or 7d".to_owned())
}

/// Parses a duration that may be negative. A day has 24 hours.
pub fn shift(text: &str) -> Result<SignedDuration, String> {
    let exact = |span: Span| span.to_duration(SpanRelativeTo::days_are_24_hours()).ok();
    let shift = span(text.trim()).and_then(exact);
    shift.ok_or_else(|| "expected a duration such as 2h, 3d or -30m".to_owned())
}

/// Parses a time, of which `2h` is two hours ago.
pub fn past(text: &str) -> Result<Timestamp, String> {
    Ok(point(text, &ZonedDateTime::now(), Unsigned::Past)?.time)
}

/// The same for the start of a period. A time of day that is yet to come may mean yesterday.
pub fn since(text: &str) -> Result<Timestamp, String> {
    since_at(text, &ZonedDateTime::now())
}

fn since_at(text: &str, now: &ZonedDateTime) -> Result<Timestamp, String> {
    let time = point(text, now, Unsigned::Past)?.time;
    match time > now.timestamp() && time_of_day(text.trim()).is_some() {
        true => Err("that time is yet to come today. Add the date".to_owned()),
        false => Ok(time),
    }
}

/// Parses a time, of which `2h` is in two hours.
pub fn future(text: &str) -> Result<Timestamp, String> {
    Ok(point(text, &ZonedDateTime::now(), Unsigned::Future)?.time)
}

/// Parses an instant, a local date or time, a time of today, or a distance from now.
pub fn point(text: &str, now: &ZonedDateTime, unsigned: Unsigned) -> Result<Point, String> {
    let text = text.trim();
    let absolute = |time| Point {
        time,
        is_local: false,
    };
    if text.eq_ignore_ascii_case("now") {
        return Ok(absolute(now.timestamp()));
    }
    let zoned = || text.parse().ok().map(|it: ZonedDateTime| it.timestamp());
    if let Some(time) = text.parse().ok().or_else(zoned) {
        return Ok(absolute(time));
    }
    let Some(span) = span(text) else {
        let (time, is_local) = (local(text, now)?, true);
        return Ok(Point { time, is_local });
    };
    let span = match unsigned {
        _ if span.is_negative() || text.starts_with('+') => span,
        Unsigned::Past => span.negate(),
        Unsigned::Future => span,
        Unsigned::Ambiguous => return Err(format!("did you mean '{text} ago'?")),
    };
    let time = now.checked_add(span).map_err(|error| error.to_string())?;
    Ok(absolute(time.timestamp()))
}

/// The durations of settings, and longer forms such as `1h 30m` and `2 weeks ago`.
fn span(text: &str) -> Option<Span> {
    // Settings read a number as milliseconds, and `6M` as minutes; here both could mean much more.
    let lacks_unit = !text.ends_with(char::is_alphabetic) || text.starts_with("0x");
    let may_be_months = text.ends_with('M') && text.starts_with(|it: char| it.is_ascii_digit());
    if lacks_unit || may_be_months || text.contains(':') {
        return None;
    }
    match skep_config::duration(text) {
        Some(duration) => duration.try_into().ok(),
        None => text.parse().ok(),
    }
}

/// Reads a time without a zone, by the clock of this machine.
fn local(text: &str, now: &ZonedDateTime) -> Result<Timestamp, String> {
    let today = || Some(now.date().to_datetime(time_of_day(text)?));
    // `DateTime` would ignore the name of a zone that does not exist.
    let date = text
        .parse::<DateTime>()
        .ok()
        .filter(|_| !text.contains('['));
    let read = date.or_else(today).ok_or(
        "expected a time such as 2026-12-18T14:03:07+01:00, '2026-12-18 14:03', 2026-12-18, 14:03, \
         '10 minutes ago' or now",
    )?;
    // A machine without any zone has UTC, but a misspelt name must not.
    if now.time_zone().is_unknown()
        && let Some(name) = std::env::var_os("TZ")
    {
        return Err(format!(
            "TZ is {name:?}, which is not a time zone. Correct it, or add an offset to the time"
        ));
    }
    let time = now.time_zone().to_ambiguous_timestamp(read).unambiguous();
    time.map_err(|_| {
        format!(
            "the clocks were changed then, so {read} does not exist or comes twice. Add the offset, such as {read}+01:00"
        )
    })
}

/// `Time` alone would also take `12` and `1200`, and ignore an offset.
fn time_of_day(text: &str) -> Option<Time> {
    let (hour, rest) = text.split_once(':')?;
    let is_plain = rest
        .bytes()
        .all(|it| matches!(it, b'0'..=b'9' | b':' | b'.'));
    let time = format!("{hour:0>2}:{rest}").parse().ok();
    time.filter(|_| is_plain && (1..=2).contains(&hour.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str, unsigned: Unsigned) -> Result<String, String> {
        let now = "2026-12-18T14:30:00+01:00[Europe/Berlin]".parse().unwrap();
        point(text, &now, unsigned).map(|it| it.time.to_string())
    }

    #[test]
    fn a_time_means_the_same_for_every_option() {
        for unsigned in [Unsigned::Past, Unsigned::Future, Unsigned::Ambiguous] {
            for (text, expected) in [
                ("12:21:28", "2026-12-18T11:21:28Z"),
                ("12:21:28.5", "2026-12-18T11:21:28.5Z"),
                ("18:00", "2026-12-18T17:00:00Z"),
                ("9:05:00", "2026-12-18T08:05:00Z"),
                ("2026-12-24", "2026-12-23T23:00:00Z"),
                ("2026-12-24T18:00", "2026-12-24T17:00:00Z"),
                ("2026-12-24T18:00Z", "2026-12-24T18:00:00Z"),
                ("2026-12-24T18:00[Asia/Tokyo]", "2026-12-24T09:00:00Z"),
                ("1 month ago", "2026-11-18T13:30:00Z"),
                ("-90m", "2026-12-18T12:00:00Z"),
                ("now", "2026-12-18T13:30:00Z"),
            ] {
                assert_eq!(read(text, unsigned).unwrap(), expected, "{text}");
            }
            for text in [
                "12",
                "1200",
                "6M",
                "25:00:00",
                "12:21:28 ago",
                "-12:21:28",
                "1d 12:00:00",
                "12:21+05:00",
                "2026-12-24T18:00[Nowhere]",
                "yesterday",
            ] {
                let error = read(text, unsigned).unwrap_err();
                assert!(error.starts_with("expected a time"), "{text}: {error}");
            }
        }
    }

    #[test]
    fn the_option_gives_a_duration_its_direction() {
        assert_eq!(read("3d", Unsigned::Past).unwrap(), "2026-12-15T13:30:00Z");
        assert_eq!(
            read("2h", Unsigned::Future).unwrap(),
            "2026-12-18T15:30:00Z"
        );
        assert!(read("2h", Unsigned::Ambiguous).is_err());
    }

    #[test]
    fn durations_are_those_of_settings_but_need_a_unit() {
        for text in ["250ms", "10m", "7d", "7D", "PT15S", "P1DT1H"] {
            assert_eq!(duration(text).ok(), skep_config::duration(text), "{text}");
        }
        assert_eq!(duration("1h 30m"), Ok(Duration::from_secs(5_400)));
        assert_eq!(shift("-30m"), Ok(SignedDuration::from_mins(-30)));
        for text in ["10", "0x1d", "-5s", "00:10:00", "1 month"] {
            assert!(duration(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_period_does_not_start_later_today() {
        let now = "2026-12-18T14:30:00+01:00[Europe/Berlin]".parse().unwrap();
        assert!(since_at("23:50", &now).unwrap_err().contains("yet to come"));
        for text in ["08:00", "now", "2026-12-18 23:50"] {
            assert!(since_at(text, &now).is_ok(), "{text}");
        }
    }
}
