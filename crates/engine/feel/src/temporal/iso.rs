//! The date-time parser that expressions, timers, user tasks, filters and documents share, so that
//! each reads what the others write or accept.

use jiff::fmt::temporal::Pieces;

use super::parse::{strict_date_time, without_plus};
use super::{Date, DateTime, Time, Zone};

/// Longest text that is parsed; every valid one is far shorter.
const TEXT_BYTES_MAX: usize = 256;

impl DateTime {
    /// Parses the formats of FEEL and Java. With an offset or a zone, the other formats of ISO 8601
    /// and RFC 9557 are accepted too.
    pub fn parse(text: &str) -> Option<DateTime> {
        if text.len() > TEXT_BYTES_MAX {
            return None;
        }
        strict_date_time(without_plus(text)).or_else(|| match text.trim().split_once('@') {
            Some((head, region)) => parse_iso(&format!("{head}[{region}]")),
            None => parse_iso(text.trim()),
        })
    }

    /// Milliseconds since the epoch; `None` for a local date-time, or on overflow.
    pub fn epoch_millis(&self) -> Option<i64> {
        self.epoch_millis_in(&Zone::Local)
    }
}

/// Uses only the fields that `jiff` parses, because its instants end before 9999-12-31.
fn parse_iso(text: &str) -> Option<DateTime> {
    let pieces = Pieces::parse(text).ok()?;
    let offset = pieces.to_numeric_offset();
    let offset = offset.map(|offset| Zone::Offset(offset.seconds()));
    let named = pieces.to_time_zone().ok().flatten();
    let named = named.map(|zone| match zone.iana_name() {
        Some(_) => Zone::Region(zone),
        None => Zone::Offset(zone.to_offset(jiff::Timestamp::UNIX_EPOCH).seconds()),
    });
    let (date, time) = (pieces.date(), pieces.time().unwrap_or_default());
    let date = Date::new(
        date.year().into(),
        date.month().unsigned_abs(),
        date.day().unsigned_abs(),
    )?;
    let time = Time::new(
        time.hour().unsigned_abs(),
        time.minute().unsigned_abs(),
        time.second().unsigned_abs(),
        time.subsec_nanosecond().unsigned_abs(),
        offset.or_else(|| named.clone())?,
    )?;
    let parsed = DateTime::new(date, time);
    match named {
        Some(zone) => parsed.in_zone(zone),
        None => Some(parsed),
    }
}
