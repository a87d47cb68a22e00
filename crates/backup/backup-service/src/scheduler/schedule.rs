//! When something is due again.
//!
//! Intervals are counted from the beginning of 1970, and cron expressions are absolute anyway. So
//! all brokers find the same times, without remembering anything, and nothing drifts: `PT1H` is due
//! on the hour.

use std::time::Duration;

use skep_bpmn::timer::{Cycle, TimeZone};
use skep_config::{Recurrence, variable_of};

use crate::error::SetupError;

/// A checked recurrence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Schedule {
    /// At the multiples of an interval.
    Every(Duration),
    /// At the times of a cron expression.
    Cron(Cycle),
}

impl Schedule {
    /// Checks the value of a key.
    pub fn new(key: &'static str, recurrence: &Recurrence) -> Result<Schedule, SetupError> {
        let text = match recurrence {
            Recurrence::Every(interval) => return Ok(Schedule::Every(*interval)),
            Recurrence::Cron(text) => text,
        };
        let refused = |reason: String| SetupError::Setting {
            key,
            variable: variable_of(key),
            value: text.clone(),
            reason,
        };
        let cycle = Cycle::parse(text).map_err(|error| refused(error.reason))?;
        // An expression may be valid and yet name no day, such as the 30th of February.
        match cycle.first_due(0, &TimeZone::UTC) {
            Some(_) => Ok(Schedule::Cron(cycle)),
            None => Err(refused("there is no such day".to_owned())),
        }
    }

    /// The first time after `after_ms`, in milliseconds since 1970; the end of time if there is
    /// none.
    pub fn next_after(&self, after_ms: u64, zone: &TimeZone) -> u64 {
        match self {
            Schedule::Every(interval) => {
                let interval = u64::try_from(interval.as_millis())
                    .unwrap_or(u64::MAX)
                    .max(1);
                (after_ms / interval + 1).saturating_mul(interval)
            }
            Schedule::Cron(cycle) => {
                let after_ms = i64::try_from(after_ms).unwrap_or(i64::MAX);
                let next = cycle.first_due(after_ms, zone);
                next.and_then(|next| u64::try_from(next).ok())
                    .unwrap_or(u64::MAX)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    const KEY: &str = "zeebe.broker.data.backup.schedule";
    const HOUR_MS: u64 = 3_600_000;
    /// 2026-01-31T00:00:00Z.
    const MIDNIGHT_MS: u64 = 1_769_817_600_000;

    fn cron(text: &str) -> Result<Schedule, SetupError> {
        Schedule::new(KEY, &Recurrence::Cron(text.to_owned()))
    }

    #[test]
    fn intervals_are_due_on_their_multiples() {
        let hourly = Schedule::Every(Duration::from_secs(3600));
        for after in [MIDNIGHT_MS, MIDNIGHT_MS + 1, MIDNIGHT_MS + HOUR_MS - 1] {
            let next = hourly.next_after(after, &TimeZone::UTC);
            assert_eq!(next, MIDNIGHT_MS + HOUR_MS, "{after}");
        }
    }

    #[test]
    fn cron_expressions_are_in_the_brokers_time_zone() {
        let nightly = cron("0 0 3 * * *").unwrap();
        let berlin = TimeZone::get("Europe/Berlin").unwrap();
        let next = |zone: &TimeZone| nightly.next_after(MIDNIGHT_MS, zone);
        assert_eq!(next(&TimeZone::UTC), MIDNIGHT_MS + 3 * HOUR_MS);
        assert_eq!(next(&berlin), MIDNIGHT_MS + 2 * HOUR_MS);
    }

    #[test]
    fn wrong_cron_expressions_are_refused_with_their_key() {
        for (text, reason) in [
            ("0 3 * * *", "5 fields instead of six"),
            ("0 0 25 * * *", "'25' is not between 0 and 23"),
            ("0 0 0 30 2 *", "no such day"),
        ] {
            let error = cron(text).unwrap_err().to_string();
            assert!(error.contains(reason) && error.contains(KEY), "{error}");
            assert!(
                error.contains("ZEEBE_BROKER_DATA_BACKUP_SCHEDULE"),
                "{error}"
            );
        }
    }
}
