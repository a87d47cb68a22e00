//! Converts local clock times to instants, including the days when daylight saving time begins or
//! ends.
//!
//! A timer that falls into the skipped hour is due one hour later, so that no day is missed. In the
//! repeated hour, a timer with a fixed time is due only the first time; one that repeats within the
//! hour continues through both.
//!
//! All numbers are seconds: since 1970 for instants, since the local midnight of 1970-01-01 for
//! clock times.

use jiff::{Timestamp, tz::TimeZone};

const DAY: i64 = 24 * 60 * 60;

/// More clock changes than there can be in the few days that are searched one by one.
const STRETCHES_MAX: usize = 100;

/// The first instant from `from` on at which the clock shows a matching time.
///
/// `next` returns the first matching clock time at or after the given one. `goes_on` says whether
/// clock times that occur twice match twice.
pub(super) fn first_instant(
    zone: &TimeZone,
    mut from: i64,
    goes_on: bool,
    next: impl Fn(i64) -> Option<i64>,
) -> Option<i64> {
    for _ in 0..STRETCHES_MAX {
        let stretch = Stretch::at(zone, from)?;
        let instant = stretch.first_instant(from, goes_on, &next)?;
        match stretch.end {
            // Clock changes are at most a day, so no earlier instant can match.
            Some(end) if instant >= end => from = end.max(instant - 2 * DAY),
            _ => return Some(instant),
        }
    }
    None
}

/// The period between two changes of the clock.
struct Stretch {
    begin: i64,
    /// `None` if there is no later change.
    end: Option<i64>,
    /// How far the clock is ahead of UTC.
    offset: i64,
    /// How far it was ahead before this period.
    offset_before: i64,
}

impl Stretch {
    fn at(zone: &TimeZone, instant: i64) -> Option<Stretch> {
        let at = Timestamp::from_second(instant).ok()?;
        let offset = |at| i64::from(zone.to_offset(at).seconds());
        let end = zone.following(at).next();
        // Changes before the next second, which includes a change at this very instant.
        let begin = zone
            .preceding(Timestamp::from_second(instant + 1).ok()?)
            .next()
            .map(|change| change.timestamp());
        let before = begin.and_then(|begin| Timestamp::from_second(begin.as_second() - 1).ok());
        Some(Stretch {
            begin: begin.map_or(i64::MIN, Timestamp::as_second),
            end: end.map(|change| change.timestamp().as_second()),
            offset: offset(at),
            offset_before: before.map_or_else(|| offset(at), offset),
        })
    }

    /// Ignores the end of the period.
    fn first_instant(
        &self,
        from: i64,
        goes_on: bool,
        next: &impl Fn(i64) -> Option<i64>,
    ) -> Option<i64> {
        let put_forward = self.offset - self.offset_before;
        let new_from = match put_forward < 0 && !goes_on {
            true => from.max(self.begin - put_forward),
            false => from,
        };
        let shown = next(new_from + self.offset)? - self.offset;
        if put_forward <= 0 || from >= self.begin + put_forward {
            return Some(shown);
        }
        let left_out = next(from + self.offset_before)? - self.offset_before;
        Some(match left_out < self.begin + put_forward {
            true => shown.min(left_out),
            false => shown,
        })
    }
}
