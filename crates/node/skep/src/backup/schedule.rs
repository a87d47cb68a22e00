//! The schedule and the recovery status, as lines of `skep backup list` and `skep status`.

use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use skep_admin::RecoveryStatus;
pub use skep_admin::verdict::rough;

use crate::failure::{Code, Failure};
use crate::text::line;

/// The answer of a broker; empty if it has no schedule.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Schedule {
    /// When the next backup is taken.
    next_backup_at: Option<String>,
    /// How many scheduled backups have failed in a row.
    failures_in_a_row: u32,
    /// When the last rehearsal began that has passed.
    last_rehearsed_at: Option<String>,
}

/// The line for a broker's response; none if there is nothing to report.
pub fn recovery_line(response: &Result<RecoveryStatus, Failure>) -> Option<String> {
    match response {
        Ok(status) => verdict(status),
        Err(failure) if failure.code() == Code::NotFound => None,
        Err(failure) => Some(line(&format!("The backup status is unknown: {failure}"))),
    }
}

/// The lag of the continuous backup and any problem, on one line.
pub fn verdict(status: &RecoveryStatus) -> Option<String> {
    let lag = match status.milliseconds_behind {
        Some(0) if status.restorable => Some("has everything".to_owned()),
        Some(ms @ 1..) => Some(format!("lacks the last {} of work", rough_ms(ms))),
        _ => status.continuous.then(|| "may lack recent work".to_owned()),
    };
    let lag = lag.map(|lag| format!("The continuous backup {lag}."));
    let problem = status.problem.as_deref().map(line);
    lag.into_iter()
        .chain(problem)
        .reduce(|lag, problem| format!("{lag} {problem}"))
}

/// The lines about the next scheduled backup.
pub fn next(schedule: &Schedule, now: Timestamp) -> String {
    let next = schedule.next_backup_at.as_deref();
    let Some(next) = next.and_then(|next| next.parse::<Timestamp>().ok()) else {
        return String::new();
    };
    let mut text = match next > now {
        true => format!(
            "\nThe next backup is taken at {next}, in {}.\n",
            rough(now.duration_until(next))
        ),
        false => "\nThe next backup is due now.\n".to_owned(),
    };
    if schedule.failures_in_a_row > 0 {
        text.push_str(&format!(
            "Scheduled backups that have failed in a row: {}.\n",
            schedule.failures_in_a_row
        ));
    }
    text
}

/// The line about the last rehearsal that has passed.
pub fn rehearsed(schedule: &Schedule) -> String {
    let at = schedule.last_rehearsed_at.as_deref().map(line);
    at.map_or_else(String::new, |at| {
        format!("\nThe last successful rehearsal began at {at}.\n")
    })
}

/// Milliseconds as [`rough`] shows them, rounded up.
pub fn rough_ms(ms: u64) -> String {
    rough(SignedDuration::from_secs(ms.div_ceil(1000).cast_signed()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(json: &str) -> String {
        let now = "2026-01-31T22:59:30Z".parse().unwrap();
        next(&serde_json::from_str(json).unwrap(), now)
    }

    #[test]
    fn a_list_says_when_the_next_backup_is_taken() {
        assert_eq!(told("{}"), "");
        let next = told(r#"{"nextBackupAt":"2026-02-01T01:00:00Z","failuresInARow":0}"#);
        assert_eq!(
            next,
            "\nThe next backup is taken at 2026-02-01T01:00:00Z, in 2h 0m.\n"
        );
        let late = told(r#"{"nextBackupAt":"2026-01-31T22:00:00Z","failuresInARow":3,"new":1}"#);
        assert!(
            late.contains("due now") && late.contains("in a row: 3"),
            "{late}"
        );
    }

    #[test]
    fn only_restorable_work_counts_as_everything() {
        let said = |milliseconds_behind, problem: Option<&str>| {
            let status = RecoveryStatus {
                continuous: true,
                restorable: problem.is_none(),
                milliseconds_behind,
                problem: problem.map(str::to_owned),
                ..RecoveryStatus::default()
            };
            verdict(&status)
                .unwrap()
                .replace("The continuous backup ", "")
        };
        assert_eq!(said(Some(0), None), "has everything.");
        assert_eq!(said(Some(1), None), "lacks the last 1s of work.");
        assert_eq!(said(None, None), "may lack recent work.");
        assert_eq!(said(Some(0), Some("a\nb")), "may lack recent work. a\\nb");
    }

    #[test]
    fn durations_have_two_units() {
        for (seconds, text) in [
            (7, "7s"),
            (61, "1m 1s"),
            (7200, "2h 0m"),
            (180_000, "2d 2h"),
        ] {
            assert_eq!(rough(SignedDuration::from_secs(seconds)), text);
        }
    }
}
