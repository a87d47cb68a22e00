//! Parses times as modellers write them: ISO-8601 durations, dates and repeating intervals, and
//! cron expressions.
//!
//! Owns the parsing of these texts and the computation of due dates. Deployment uses it for static
//! times, the engine for the results of expressions.
//!
//! Invariants: parsing takes time linear in the length of the text; a due date is computed in
//! bounded time and without overflow (the maximum is the end of the calendar, the year 9999).
//!
//! Deliberately absent: clocks, and the machine's time zone. The caller passes the current time, in
//! milliseconds since 1970, and the time zone for calendar days.

mod cron;
mod duration;
mod wall_clock;

use jiff::tz::Offset;
use skep_feel::{DateTime, Zone};

use cron::Cron;
pub use duration::Duration;
pub use jiff::tz::TimeZone;

/// A time zone as its name, offset or POSIX rule; `None` if it is known only from a file.
#[must_use]
pub fn zone_text(zone: &TimeZone) -> Option<String> {
    let printer = jiff::fmt::temporal::DateTimePrinter::new();
    printer.time_zone_to_string(zone).ok()
}

/// The time zone of a [`zone_text`].
#[must_use]
pub fn zone_named(text: &str) -> Option<TimeZone> {
    let parser = jiff::fmt::temporal::DateTimeParser::new();
    parser.parse_time_zone(text).ok()
}

/// A text that is not a valid time of the expected kind.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("'{text}' is no {expected}: {reason}")]
pub struct TimerError {
    /// The text.
    pub text: String,
    /// The expected format, with an example.
    pub expected: &'static str,
    /// The reason why the text is invalid.
    pub reason: String,
}

/// An instant.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Date {
    due_ms: i64,
}

/// A repeating time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cycle {
    schedule: Schedule,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Schedule {
    Interval {
        repetitions: i32,
        start: Option<Date>,
        // The time zone of the start, if it has one.
        zone: Option<TimeZone>,
        interval: Duration,
    },
    // Boxed because a cron schedule is ten times the size of an interval.
    Cron(Box<Cron>),
}

/// Longest text that is parsed; every valid one is far shorter.
const TEXT_BYTES_MAX: usize = 256;

impl Date {
    const EXPECTED: &'static str = "date-time with a zone or offset, such as 2026-01-31T12:00:00Z";

    /// Reads an ISO-8601 date-time with a zone or an offset: `2026-01-31T12:00:00Z`,
    /// `…+02:00`, `…+02:00[Europe/Berlin]`, `…[Europe/Berlin]` and FEEL's `…@Europe/Berlin`.
    ///
    /// # Errors
    /// If the text is not in one of these formats.
    pub fn parse(text: &str) -> Result<Self, TimerError> {
        let text = text.trim();
        let error = |reason| TimerError::new(text, Self::EXPECTED, reason);
        if text.len() > TEXT_BYTES_MAX {
            return Err(error("it is too long".to_owned()));
        }
        let parsed = DateTime::parse(text)
            .ok_or_else(|| error("its format, date, time or time zone is invalid".to_owned()))?;
        match (parsed.epoch_millis(), parsed.zone()) {
            (Some(due_ms), _) => Ok(Date { due_ms }),
            (None, Zone::Local) => Err(error("the zone or offset is missing".to_owned())),
            (None, _) => Err(error("the year is out of range".to_owned())),
        }
    }

    /// The instant, in milliseconds since 1970.
    #[must_use]
    pub fn due_ms(self) -> i64 {
        self.due_ms
    }
}

impl Cycle {
    /// The result of [`Cycle::repetitions`] for an infinite cycle.
    pub const INFINITE: i32 = -1;

    const EXPECTED: &'static str =
        "repeating interval, such as R3/PT10S, nor a cron expression of six fields";

    /// Reads `R/INTERVAL`, `Rn/INTERVAL`, `Rn/START/INTERVAL`, a cron expression of six fields
    /// (second, minute, hour, day of month, month, day of week), or a cron macro such as `@daily`.
    ///
    /// # Errors
    /// If the text is not in one of these formats, or an infinite cycle has an interval that is not
    /// positive.
    pub fn parse(text: &str) -> Result<Self, TimerError> {
        let text = text.trim();
        let error = |reason| TimerError::new(text, Self::EXPECTED, reason);
        if text.len() > TEXT_BYTES_MAX {
            return Err(error("it is too long".to_owned()));
        }
        if let Some(rest) = text.strip_prefix('R') {
            return Self::parse_interval(rest).map_err(error);
        }
        let cron = Cron::parse(text).map_err(error)?;
        Ok(Cycle {
            schedule: Schedule::Cron(Box::new(cron)),
        })
    }

    fn parse_interval(text: &str) -> Result<Self, String> {
        let Some((count, rest)) = text.split_once('/') else {
            return Err("there is no interval behind the repetitions".to_owned());
        };
        let repetitions = match count {
            "" => Self::INFINITE,
            digits => digits
                .parse::<i32>()
                .ok()
                .filter(|&number| number >= Self::INFINITE)
                .ok_or_else(|| format!("'{digits}' is no number of repetitions"))?,
        };
        // A time zone contains slashes, too, but the interval follows the last one.
        let (start, interval) = match rest.rsplit_once('/') {
            Some((start, interval)) => (Some(start), interval),
            None => (None, rest),
        };
        let zone = start.and_then(zone_of);
        let start = start.map(Date::parse).transpose();
        let start = start.map_err(|cause| cause.to_string())?;
        let interval = Duration::parse(interval).map_err(|cause| cause.to_string())?;
        if repetitions == Self::INFINITE && !interval.is_positive() {
            // It would be due again immediately, forever, and block all other work of the
            // partition.
            return Err("an endless cycle needs an interval longer than zero".to_owned());
        }
        Ok(Cycle {
            schedule: Schedule::Interval {
                repetitions,
                start,
                zone,
                interval,
            },
        })
    }

    /// The total number of repetitions; [`Cycle::INFINITE`] if the cycle never ends.
    #[must_use]
    pub fn repetitions(&self) -> i32 {
        match self.schedule {
            Schedule::Interval { repetitions, .. } => repetitions,
            Schedule::Cron(_) => Self::INFINITE,
        }
    }

    /// For a cycle with a start date: that date, followed by the other numbers that identify it.
    #[must_use]
    pub fn anchor(&self) -> Option<[i64; 5]> {
        let Schedule::Interval {
            repetitions,
            start: Some(start),
            interval,
            ..
        } = &self.schedule
        else {
            return None;
        };
        let [months, days, millis] = interval.parts();
        Some([start.due_ms, (*repetitions).into(), months, days, millis])
    }

    /// The first due date from now on; `None` if there is none.
    #[must_use]
    pub fn first_due(&self, now_ms: i64, zone: &TimeZone) -> Option<i64> {
        match &self.schedule {
            Schedule::Interval { repetitions: 0, .. } => None,
            // For a start in the past, the missed intervals must not be triggered one after the
            // other.
            Schedule::Interval {
                start: Some(start), ..
            } => Some(start.due_ms().max(now_ms)),
            Schedule::Interval { interval, .. } => Some(interval.due_after(now_ms, zone)),
            Schedule::Cron(cron) => cron.next_after(now_ms, zone),
        }
    }

    /// For a cycle whose start date has passed: the number of its times up to now, and the next one.
    #[must_use]
    pub fn position(&self, now_ms: i64, zone: &TimeZone) -> Option<(i64, i64)> {
        match &self.schedule {
            Schedule::Interval {
                start: Some(start),
                zone: own,
                interval,
                ..
            } if start.due_ms <= now_ms && interval.is_positive() => {
                interval.next_multiple(start.due_ms, now_ms, own.as_ref().unwrap_or(zone))
            }
            _ => None,
        }
    }

    /// The due date after the one at `previous_due_ms`; `None` if there is none. The caller counts
    /// the repetitions.
    ///
    /// Missed repetitions are skipped. A cycle with a start date keeps its times. Another one counts
    /// from the previous due date, or from now if it is overdue by more than an interval.
    #[must_use]
    pub fn next_due(&self, previous_due_ms: i64, now_ms: i64, zone: &TimeZone) -> Option<i64> {
        let (interval, zone) = match &self.schedule {
            Schedule::Cron(cron) => return cron.next_after(now_ms.max(previous_due_ms), zone),
            Schedule::Interval {
                interval,
                zone: own,
                ..
            } => (interval, own.as_ref().unwrap_or(zone)),
        };
        // An expression can give a later start each time, which is no anchor.
        if let Some([start_ms, ..]) = self.anchor()
            && start_ms <= previous_due_ms
            && interval.is_positive()
        {
            // A timer that has drifted, in Zeebe or an earlier release, stands for the nearest time.
            let covered = previous_due_ms.saturating_add(interval.due_in_average_months() / 2);
            return interval
                .next_multiple(start_ms, now_ms.max(covered), zone)
                .map(|(_, due)| due);
        }
        let next = interval.due_after(previous_due_ms, zone);
        Some(match next > now_ms {
            true => next,
            false => interval.due_after(now_ms, zone),
        })
    }
}

/// The time zone or offset of a date-time.
fn zone_of(text: &str) -> Option<TimeZone> {
    match DateTime::parse(text.trim())?.zone() {
        Zone::Local => None,
        Zone::Offset(seconds) | Zone::NamedOffset { seconds, .. } => {
            Offset::from_seconds(*seconds).ok().map(TimeZone::fixed)
        }
        Zone::Region(zone) => Some(zone.clone()),
    }
}

impl TimerError {
    fn new(text: &str, expected: &'static str, reason: String) -> Self {
        let text = text.chars().take(TEXT_BYTES_MAX).collect();
        TimerError {
            text,
            expected,
            reason,
        }
    }
}

#[cfg(test)]
mod tests;
