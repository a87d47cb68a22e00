//! Waits until a backup has ended.

use std::io::IsTerminal;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};
use skep_backup::{BackupId, BackupState};
use tokio::time::Instant;

use crate::backup::backend::{Backend, not_found};
use crate::backup::report::{self, Report};
use crate::failure::{Code, Failure};
use crate::output;

/// Interval between two requests; a status needs only a few small reads of the store.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Waits until the backup is completed and prints the result. Fails if the backup fails or is not
/// completed in time.
pub async fn until_ended(
    backend: &Backend,
    id: BackupId,
    timeout: Duration,
    json: bool,
) -> Result<(), Failure> {
    let waited = until_completed(backend, id, timeout).await;
    match waited {
        Ok(report) => output::print(format_args!("{}", ended(&report, json)?))?,
        Err(Ended { report, failure }) => {
            if let Some(report) = report.filter(|_| json) {
                output::print(format_args!("{}", report::show(&report, json)?))?;
            }
            return Err(failure);
        }
    }
    Ok(())
}

/// A backup that did not complete.
pub struct Ended {
    /// The status, if the backup has failed.
    report: Option<Report>,
    failure: Failure,
}

impl From<Failure> for Ended {
    fn from(failure: Failure) -> Ended {
        Ended {
            report: None,
            failure,
        }
    }
}

impl From<Ended> for Failure {
    fn from(ended: Ended) -> Failure {
        ended.failure
    }
}

/// Waits until the backup is completed.
pub async fn until_completed(
    backend: &Backend,
    id: BackupId,
    timeout: Duration,
) -> Result<Report, Ended> {
    let deadline = Instant::now() + timeout;
    let shown = Shown::new(id);
    let mut is_known = false;
    loop {
        let report = match backend.status(id).await {
            // The broker restarts, or a read of the store has failed once: the backup goes on.
            Err(_) if is_known && Instant::now() < deadline => {
                tokio::time::sleep(POLL_INTERVAL).await;
                continue;
            }
            report => report?,
        };
        if report.has_state(BackupState::DoesNotExist) {
            return Err(not_found(id).into());
        }
        is_known = true;
        shown.update(&report);
        if report.has_state(BackupState::Completed) {
            shown.end();
            return Ok(report);
        }
        if report.has_state(BackupState::Failed) {
            shown.end();
            let reason = report
                .failure_reason
                .as_deref()
                .unwrap_or("no reason was recorded");
            let text = format!(
                "backup {id} has failed: {} Fix the cause and take a backup with a higher id",
                reason.trim()
            );
            return Err(Ended {
                failure: Failure::new(Code::BackupFailed, text),
                report: Some(report),
            });
        }
        if Instant::now() >= deadline {
            let text = format!(
                "backup {id} is still {} after {}s: {} of {} completed. It is still running; wait again with a longer --timeout",
                report.state,
                timeout.as_secs(),
                report.completed(),
                crate::text::counted(report.details.len(), "partition")
            );
            return Err(Failure::new(Code::TimedOut, text).into());
        }
        tokio::time::sleep_until((Instant::now() + POLL_INTERVAL).min(deadline)).await;
    }
}

fn ended(report: &Report, json: bool) -> Result<String, Failure> {
    if json {
        return report::show(report, json);
    }
    let partitions = report.details.len();
    Ok(format!(
        "Backup {} is completed ({partitions} partition{}).\n{}",
        report.backup_id,
        if partitions == 1 { "" } else { "s" },
        report.omission()
    ))
}

/// A progress bar over the partitions on a terminal, nothing elsewhere.
struct Shown(Option<ProgressBar>);

impl Shown {
    fn new(id: BackupId) -> Shown {
        if !std::io::stderr().is_terminal() {
            return Shown(None);
        }
        let bar = ProgressBar::new(0).with_message(format!("backup {id}"));
        let style = ProgressStyle::with_template(
            "{msg} {wide_bar} {pos}/{len} partitions {elapsed} {prefix}",
        );
        Shown(Some(match style {
            Ok(style) => bar.with_style(style),
            Err(_) => bar,
        }))
    }

    fn update(&self, report: &Report) {
        if let Some(bar) = &self.0 {
            bar.set_length(report.details.len() as u64);
            bar.set_position(report.completed() as u64);
            bar.set_prefix(report.progress().unwrap_or_default());
        }
    }

    fn end(&self) {
        if let Some(bar) = &self.0 {
            bar.finish_and_clear();
        }
    }
}
