//! The status of a site and the reports of role changes, as text.

use skep_admin::standby::{
    ChangeReport, Fencing, Following, SiteRole, StandbyStatus, Verification,
};

use crate::backup::schedule::rough_ms;
use crate::backup::timeline::time;
use crate::table::table;
use crate::text::line;

/// The output of `skep standby status`.
pub fn status(status: &StandbyStatus) -> String {
    let mut rows = Vec::new();
    let mut row = |name: &str, value: Option<String>| {
        rows.extend(value.map(|value| vec![format!("{name}:"), value]));
    };
    row("Role", Some(role(status).to_owned()));
    row("Broker", Some(status.broker_id.to_string()));
    row("Timeline", status.timeline.map(|it| it.to_string()));
    row("Lease", status.lease_ms.map(rough_ms));
    if let Some(following) = &status.following {
        row("Data until", following.data_until_ms.map(time));
        row("Lag", Some(lag(following)));
        row(
            "Loading",
            following.loading_backup_id.map(|id| format!("backup {id}")),
        );
        row("Verification", Some(verification(&following.verification)));
    }
    let change = status
        .change
        .as_ref()
        .map(|change| match &change.failure_reason {
            Some(reason) => format!("failed: {reason}"),
            None => change.step.clone(),
        });
    row("Role change", change);
    for problem in &status.problems {
        row("Problem", Some(problem.clone()));
    }
    table(&rows)
}

/// The lines that `skep status` adds.
pub fn summary(status: &StandbyStatus) -> Vec<String> {
    let lag = status
        .following
        .as_ref()
        .map(|it| format!("Lag: {}", lag(it)));
    lag.into_iter().chain(problems(status)).collect()
}

/// What a role change does, apart from the lines of a report that is already shown.
pub fn change(report: &ChangeReport, shown: &ChangeReport) -> String {
    let shown = change_lines(shown);
    let new = change_lines(report)
        .into_iter()
        .filter(|it| !shown.contains(it));
    new.map(|text| line(&text) + "\n").collect()
}

/// The last lines of a role change.
pub fn completed(status: &StandbyStatus) -> String {
    let problems: String = problems(status).map(|text| text + "\n").collect();
    problems
        + match status.role {
            SiteRole::Standby => {
                "This site is a standby. 'skep standby diverged' lists work that a promotion has left out.\n"
            }
            _ => "This site is now the primary and accepts commands.\n",
        }
}

fn change_lines(report: &ChangeReport) -> Vec<String> {
    let brokers: Vec<_> = report.brokers.iter().map(u32::to_string).collect();
    let alive =
        "Warning: the primary seems to be running. 'skep standby switchover' would lose no work.";
    let fencing = report.fencing.map(|fencing| match fencing {
        Fencing::None => "none. Stop the old primary yourself, or both sites accept commands",
        Fencing::Store => {
            "the old primary accepts commands until it reads the promotion in the backup store"
        }
        Fencing::Lease => "this site waits until the old primary's lease has expired",
    });
    let lines = [
        report.timeline.map(|it| format!("New timeline: {it}")),
        (!brokers.is_empty()).then(|| format!("Brokers: {}", brokers.join(", "))),
        report.data_until_ms.map(|ms| {
            format!(
                "Data until: {}. Later work of the old primary is left out.",
                time(ms)
            )
        }),
        report
            .left_out_until_ms
            .map(|ms| format!("The backup store has later work, until {}.", time(ms))),
        fencing.map(|text| format!("Fencing: {text}.")),
        report.primary_seems_alive.then(|| alive.to_owned()),
    ];
    lines
        .into_iter()
        .flatten()
        .chain(report.notes.clone())
        .collect()
}

fn problems(status: &StandbyStatus) -> impl Iterator<Item = String> {
    status
        .problems
        .iter()
        .map(|it| format!("Problem: {}", line(it)))
}

fn role(status: &StandbyStatus) -> &'static str {
    match status.role {
        SiteRole::Primary if status.active => "primary",
        SiteRole::Primary => "primary (not active)",
        SiteRole::Fenced => "fenced (refuses commands)",
        SiteRole::Standby => "standby (read-only)",
    }
}

fn lag(following: &Following) -> String {
    let lag = following
        .lag_ms
        .map_or_else(|| "unknown".to_owned(), rough_ms);
    match following.delay_ms {
        0 => lag,
        delay => format!("{lag} (configured delay: {})", rough_ms(delay)),
    }
}

fn verification(of: &Verification) -> String {
    let verdict = match (&of.mismatch, of.last_backup_id) {
        (Some(mismatch), _) => format!("FAILED: {mismatch}"),
        (None, Some(id)) => {
            let at = of.last_matched_ms.map(|ms| format!(" at {}", time(ms)));
            format!("matched backup {id}{}", at.unwrap_or_default())
        }
        (None, None) => "no backup verified yet".to_owned(),
    };
    format!(
        "{verdict} ({} matched, {} mismatched, {} skipped)",
        of.matched, of.mismatched, of.skipped
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_earlier_match_does_not_hide_a_mismatch() {
        let verification = Verification {
            last_backup_id: Some(skep_admin::BackupId::new(3)),
            mismatch: Some("partition 2\u{1b}[2J".to_owned()),
            ..Verification::default()
        };
        let text = status(&StandbyStatus {
            role: SiteRole::Standby,
            following: Some(Following {
                delay_ms: 3_600_000,
                verification,
                ..Following::default()
            }),
            ..StandbyStatus::default()
        });
        assert!(
            text.contains("FAILED: partition 2\\u{1b}") && !text.contains("backup 3"),
            "{text}"
        );
        assert!(text.contains("unknown (configured delay: 1h 0m)"), "{text}");
    }

    #[test]
    fn result_shows_where_it_differs_from_the_plan() {
        let until = |ms| ChangeReport {
            data_until_ms: Some(ms),
            fencing: Some(Fencing::None),
            ..ChangeReport::default()
        };
        assert!(change(&until(1), &ChangeReport::default()).contains("Stop the old primary"));
        let text = change(&until(2), &until(1));
        assert!(
            text.contains("00:00:00.002Z") && !text.contains("Fencing"),
            "{text}"
        );
    }
}
