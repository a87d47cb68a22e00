//! What an operator wants to restore: a backup by its id, or a time as people write it.

use std::env;
use std::time::{Duration, UNIX_EPOCH};

use jiff::tz::TimeZone;
use jiff::{SignedDuration, Timestamp, ZonedDateTime};
use skep_recovery::restore::WantedPoint;

use crate::backup::reference::{BackupReference, backup_reference};
use crate::failure::{Code, Failure};
use crate::time::{Point, Unsigned, point};

/// How much a time may lie in the future: the clocks of the cluster may be ahead of this machine's.
const AHEAD_MAX: SignedDuration = SignedDuration::from_mins(10);

/// What to restore.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestoreChoice {
    /// A backup.
    Backup(BackupReference),
    /// The last state that is not after a time.
    At {
        /// The time.
        time: Timestamp,
        /// Whether it was written without a zone, and read in that of this machine.
        is_local: bool,
    },
    /// The newest state there is.
    Newest,
}

impl RestoreChoice {
    /// What the command line says, else the environment, else the newest state.
    pub fn chosen(
        backup: Option<BackupReference>,
        to: Option<RestoreChoice>,
    ) -> Result<RestoreChoice, Failure> {
        match backup.map(RestoreChoice::Backup).or(to) {
            Some(choice) => Ok(choice),
            None => RestoreChoice::of_environment(|name| env::var(name).ok()),
        }
    }

    /// What the environment says, else the newest state. An empty variable counts as missing.
    fn of_environment(value: impl Fn(&str) -> Option<String>) -> Result<RestoreChoice, Failure> {
        const ID: &str = "ZEEBE_RESTORE_FROM_BACKUP_ID";
        const TIME: &str = "ZEEBE_RESTORE_TO_TIMESTAMP";
        let value = |name: &str| value(name).filter(|text| !text.trim().is_empty());
        let wrong = |name: &str, text: &str, reason: String| {
            Failure::new(Code::Usage, format!("{name} is '{text}': {reason}"))
        };
        match (value(ID), value(TIME)) {
            (None, None) => Ok(RestoreChoice::Newest),
            (Some(id), None) => backup_reference(id.trim())
                .map(RestoreChoice::Backup)
                .map_err(|reason| wrong(ID, &id, reason)),
            (None, Some(time)) => restore_time(&time).map_err(|reason| wrong(TIME, &time, reason)),
            (Some(_), Some(_)) => {
                let text =
                    format!("{ID} and {TIME} are both set. Unset the one that you do not want");
                Err(Failure::new(Code::Usage, text))
            }
        }
    }

    /// What to ask the store for.
    pub fn wanted(self) -> WantedPoint {
        match self {
            RestoreChoice::Backup(BackupReference::Id(id)) => WantedPoint::Backup(id),
            RestoreChoice::Backup(BackupReference::Latest) => WantedPoint::LatestBackup,
            RestoreChoice::At { time, .. } => {
                let since = time.as_millisecond().max(0).unsigned_abs();
                WantedPoint::At(UNIX_EPOCH + Duration::from_millis(since))
            }
            RestoreChoice::Newest => WantedPoint::Newest,
        }
    }
}

/// Parses a backup or a time.
pub fn restore_choice(text: &str) -> Result<RestoreChoice, String> {
    match backup_reference(text) {
        Ok(named) => Ok(RestoreChoice::Backup(named)),
        Err(_) => restore_time(text),
    }
}

/// Parses a time to restore to.
pub fn restore_time(text: &str) -> Result<RestoreChoice, String> {
    read_time(text.trim(), &ZonedDateTime::now())
}

fn read_time(text: &str, now: &ZonedDateTime) -> Result<RestoreChoice, String> {
    if text.eq_ignore_ascii_case("now") {
        return Ok(RestoreChoice::Newest);
    }
    let Point { time, is_local } = point(text, now, Unsigned::Ambiguous)?;
    if time.duration_since(now.timestamp()) > AHEAD_MAX {
        let shown = show_time(time, now.time_zone());
        return Err(format!(
            "{shown} is in the future. For the newest state there is, use now"
        ));
    }
    Ok(RestoreChoice::At { time, is_local })
}

/// The time as people and `--to` read it, to the millisecond.
pub fn show_time(time: Timestamp, zone: &TimeZone) -> String {
    let zoned = time.to_zoned_datetime(zone.clone());
    zoned.strftime("%Y-%m-%dT%H:%M:%S%.3f%:z").to_string()
}

#[cfg(test)]
mod tests {
    use skep_backup::BackupId;

    use super::*;

    /// 14:30 in Berlin.
    fn now() -> ZonedDateTime {
        "2026-12-18T14:30:00+01:00[Europe/Berlin]".parse().unwrap()
    }

    fn read(text: &str) -> Result<(String, bool), String> {
        match read_time(text, &now())? {
            RestoreChoice::At { time, is_local } => Ok((time.to_string(), is_local)),
            other => panic!("{text} is {other:?}"),
        }
    }

    #[test]
    fn times_are_read_as_people_write_them() {
        for (text, expected, is_local) in [
            ("2026-12-18T14:03:07+01:00", "2026-12-18T13:03:07Z", false),
            ("2026-12-18T13:03:07Z", "2026-12-18T13:03:07Z", false),
            ("2026-12-18 14:03:07+01", "2026-12-18T13:03:07Z", false),
            ("2026-12-18T14:03:07", "2026-12-18T13:03:07Z", true),
            ("2026-12-18 14:03", "2026-12-18T13:03:00Z", true),
            ("2026-12-18", "2026-12-17T23:00:00Z", true),
            ("2026-07-01 12:00", "2026-07-01T10:00:00Z", true),
            ("14:03", "2026-12-18T13:03:00Z", true),
            ("14:03:07", "2026-12-18T13:03:07Z", true),
            ("-10m", "2026-12-18T13:20:00Z", false),
            ("10 minutes ago", "2026-12-18T13:20:00Z", false),
            ("1h 30m ago", "2026-12-18T12:00:00Z", false),
            ("2 days ago", "2026-12-16T13:30:00Z", false),
        ] {
            assert_eq!(read(text), Ok((expected.to_owned(), is_local)), "{text}");
        }
        assert_eq!(read_time("NOW", &now()), Ok(RestoreChoice::Newest));
    }

    #[test]
    fn times_that_cannot_be_meant_are_refused() {
        for (text, reason) in [
            ("2027-12-18T14:03:07+01:00", "in the future"),
            ("23:50", "in the future"),
            ("10m", "did you mean '10m ago'?"),
            ("2026-10-25 02:30", "comes twice"),
            ("2026-03-29 02:30", "does not exist"),
            ("yesterday", "expected a time such as"),
            ("2026-13-01", "expected a time such as"),
            ("7", "expected a time such as"),
            ("", "expected a time such as"),
        ] {
            let error = read(text).unwrap_err();
            assert!(error.contains(reason), "{text}: {error}");
        }
    }

    #[test]
    fn shown_times_can_be_given_again() {
        let time = Timestamp::from_millisecond(1_766_063_000_512).unwrap();
        let shown = show_time(time, now().time_zone());
        assert_eq!(shown, "2025-12-18T14:03:20.512+01:00");
        let expected = Ok(("2025-12-18T13:03:20.512Z".to_owned(), false));
        assert_eq!(read(&shown), expected);
    }

    #[test]
    fn environment_names_a_backup_or_a_time_or_nothing() {
        let read = |id: &str, time: &str| {
            RestoreChoice::of_environment(|name| {
                let value = match name.ends_with("_ID") {
                    true => id,
                    false => time,
                };
                Some(value.to_owned())
            })
        };
        assert_eq!(read("", " ").unwrap(), RestoreChoice::Newest);
        let seven = RestoreChoice::Backup(BackupReference::Id(BackupId::new(7)));
        assert_eq!(read(" 7", "").unwrap(), seven);
        assert_eq!(read("", "now").unwrap(), RestoreChoice::Newest);
        assert!(matches!(read("", "-1h"), Ok(RestoreChoice::At { .. })));
        for (id, time) in [("7", "now"), ("x", ""), ("", "x")] {
            assert!(read(id, time).is_err(), "{id}, {time}");
        }
    }

    #[test]
    fn a_restore_is_named_by_a_backup_or_a_time() {
        let latest = RestoreChoice::Backup(BackupReference::Latest);
        assert_eq!(restore_choice("latest"), Ok(latest));
        assert_eq!(restore_choice("now"), Ok(RestoreChoice::Newest));
        assert!(matches!(
            restore_choice("10m ago"),
            Ok(RestoreChoice::At { .. })
        ));
    }
}
