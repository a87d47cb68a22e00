//! The zone of a time: none, an offset, or a named region.

use std::sync::Arc;

use jiff::tz::TimeZone;

/// The largest offset that FEEL accepts, 18 hours as in Java.
const OFFSET_SECONDS_MAX: i32 = 18 * 3600;

/// The zone of a time or date-time.
#[derive(Clone, Debug)]
pub enum Zone {
    /// No zone: a local time.
    Local,
    /// Seconds east of UTC.
    Offset(i32),
    /// A region of the time zone database.
    Region(TimeZone),
    /// An offset with a name such as `GMT+07:00`, which Java treats like a region.
    NamedOffset { name: Arc<str>, seconds: i32 },
}

impl Zone {
    pub fn offset(seconds: i32) -> Option<Zone> {
        (seconds.abs() <= OFFSET_SECONDS_MAX).then_some(Zone::Offset(seconds))
    }

    /// Finds a region by its name, such as `Europe/Berlin`.
    pub fn region(name: &str) -> Option<Zone> {
        if name == "Z" {
            return Some(Zone::Offset(0));
        }
        // The database lookup ignores the case of region names, but FEEL does not.
        let zone = TimeZone::get(name).ok()?;
        (zone.iana_name() == Some(name)).then_some(Zone::Region(zone))
    }

    /// Parses the forms of Java's `ZoneId`: a region, an offset, or an offset after `UTC`, `GMT` or
    /// `UT`. `GMT+7` is east of Greenwich, unlike the region `Etc/GMT+7`.
    pub fn parse(id: &str) -> Option<Zone> {
        let (prefix, offset) = id.split_at(id.find(['+', '-']).unwrap_or(id.len()));
        let seconds = match (prefix, offset) {
            ("UTC" | "GMT" | "UT", "") => 0,
            ("" | "UTC" | "GMT" | "UT", _) => offset_seconds(offset)?,
            _ => return Zone::region(id),
        };
        let offset = Zone::offset(seconds)?;
        let name = match (prefix, seconds) {
            ("", _) => return Some(offset),
            ("UT", 0) => prefix.into(),
            (_, 0) => return Zone::region(prefix),
            _ => format!("{prefix}{offset}").into(),
        };
        Some(Zone::NamedOffset { name, seconds })
    }

    pub fn name(&self) -> Option<&str> {
        match self {
            Zone::Region(zone) => zone.iana_name(),
            Zone::NamedOffset { name, .. } => Some(name),
            _ => None,
        }
    }

    /// Seconds east of UTC at an instant given in seconds since the epoch; `None` for a local time.
    pub(super) fn offset_at(&self, epoch_seconds: i64) -> Option<i32> {
        match self {
            Zone::Local => None,
            Zone::Offset(seconds) | Zone::NamedOffset { seconds, .. } => Some(*seconds),
            Zone::Region(zone) => {
                // Outside the years that the database covers, its nearest rule applies.
                let range = jiff::Timestamp::MIN.as_second()..=jiff::Timestamp::MAX.as_second();
                let second = epoch_seconds.clamp(*range.start(), *range.end());
                let timestamp = jiff::Timestamp::from_second(second).ok()?;
                Some(zone.to_offset(timestamp).seconds())
            }
        }
    }

    /// Seconds east of UTC for a local time, given in seconds since the local epoch. In a gap the
    /// offset before it applies, in an overlap the earlier one, as in Java.
    pub(super) fn offset_for_local(&self, local_seconds: i64) -> Option<i32> {
        match self {
            Zone::Region(_) => {
                let before = self.offset_at(local_seconds - 86_400)?;
                let candidate = self.offset_at(local_seconds - i64::from(before))?;
                if candidate == before {
                    return Some(before);
                }
                let after = self.offset_at(local_seconds - i64::from(candidate))?;
                Some(if after == candidate {
                    candidate
                } else {
                    before
                })
            }
            other => other.offset_at(0),
        }
    }
}

/// Parses a sign followed by `h`, `hh`, `hh:mm` or `hh:mm:ss`, with all colons or none.
fn offset_seconds(text: &str) -> Option<i32> {
    let (sign, rest) = text.as_bytes().split_first()?;
    let fields = match *rest {
        [h] => [[b'0', h], *b"00", *b"00"],
        [h1, h2] => [[h1, h2], *b"00", *b"00"],
        [h1, h2, m1, m2] | [h1, h2, b':', m1, m2] => [[h1, h2], [m1, m2], *b"00"],
        [h1, h2, m1, m2, s1, s2] | [h1, h2, b':', m1, m2, b':', s1, s2] => {
            [[h1, h2], [m1, m2], [s1, s2]]
        }
        _ => return None,
    };
    let mut seconds = 0;
    for field in fields {
        let [tens @ b'0'..=b'5', ones @ b'0'..=b'9'] = field else {
            return None;
        };
        seconds = seconds * 60 + i32::from((tens - b'0') * 10 + (ones - b'0'));
    }
    Some(if *sign == b'-' { -seconds } else { seconds })
}

impl PartialEq for Zone {
    fn eq(&self, other: &Zone) -> bool {
        match (self, other) {
            (Zone::Local, Zone::Local) => true,
            (Zone::Offset(a), Zone::Offset(b)) => a == b,
            _ => self.name().is_some() && self.name() == other.name(),
        }
    }
}
