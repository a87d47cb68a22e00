//! `skep backup rehearse`.

use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use skep_backup::{Cancel, PartitionId, Progress, RestoreError};
use skep_broker::{RehearsalError, Rehearsed, rehearse};
use skep_recovery::checks::record_rehearsal;
use skep_system::clock::now_ms;

use crate::backup::reference::BackupReference;
use crate::backup::source::BackupSource;
use crate::backup::store::Store;
use crate::failure::{Code, Failure};
use crate::interrupt::Interrupts;
use crate::output;

/// A rehearsal says what came of it, and cron jobs need no progress.
struct Quiet;

impl Progress for Quiet {
    fn begin(&self, _: PartitionId, _: u64, _: u64) {}
    fn advance(&self, _: PartitionId, _: u64, _: u64) {}
}

/// Rehearses the restore of a backup, records the result in the store, and prints it.
pub async fn run(
    source: &BackupSource<'_>,
    reference: BackupReference,
    directory: Option<PathBuf>,
) -> Result<(), Failure> {
    let (store, writable) = Store::open_with_writer(source).await?;
    let id = store.find_completed(reference).await?;
    let parent = directory.unwrap_or_else(std::env::temp_dir);
    eprintln!(
        "restoring backup {id} into a folder below {}",
        parent.display()
    );
    let (blobs, config) = store.parts();
    let (cancel, started_ms) = (Cancel::new(), now_ms());
    let mut interrupts = Interrupts::listen()?;
    let rehearsing = rehearse(config, blobs, id, &parent, Arc::new(Quiet), cancel.clone());
    let mut rehearsing = pin!(rehearsing);
    let rehearsed = tokio::select! {
        rehearsed = &mut rehearsing => rehearsed,
        signal = interrupts.next() => {
            eprintln!("{signal}: stopping the rehearsal and removing its folder");
            cancel.cancel();
            rehearsing.await
        }
    };
    let outcome = match &rehearsed {
        Ok(rehearsed) => Some(Ok(rehearsed.findings())),
        Err(RehearsalError::Restore(RestoreError::Cancelled)) => None,
        Err(error) => Some(Err(error.to_string())),
    };
    if let Some(outcome) = outcome
        && let Err(error) = record_rehearsal(&writable, id, started_ms, outcome).await
    {
        eprintln!(
            "warning: the rehearsal is not recorded, so the alert on its age does not know of it: {error}. Allow writing below rehearsals/"
        );
    }
    let rehearsed = rehearsed.map_err(|error| failure(&error))?;
    for note in &rehearsed.notes {
        eprintln!("note: {}", crate::text::line(note));
    }
    let text = match source.json {
        true => format!("{}\n", as_json(&rehearsed)),
        false => lines(&rehearsed),
    };
    output::print(format_args!("{text}"))
}

fn failure(error: &RehearsalError) -> Failure {
    let code = match error {
        RehearsalError::Restore(error) => Code::Restore(error.exit_code()),
        RehearsalError::Start(_) | RehearsalError::Directory { .. } => Code::Start,
        RehearsalError::Differs { .. } | RehearsalError::Partition(_) => Code::Damaged,
    };
    Failure::new(code, format!("the rehearsal has failed: {error}"))
}

fn timestamp(ms: u64) -> Timestamp {
    let ms = i64::try_from(ms).unwrap_or(i64::MAX);
    Timestamp::from_millisecond(ms).unwrap_or(Timestamp::MAX)
}

fn seconds(duration: Duration) -> String {
    format!("{:.1}s", duration.as_secs_f64())
}

fn as_json(rehearsed: &Rehearsed) -> serde_json::Value {
    serde_json::json!({
        "backupId": rehearsed.backup,
        "takenAt": timestamp(rehearsed.taken_at_ms).to_string(),
        "continuedUntil": rehearsed.continued_until_ms.map(|ms| timestamp(ms).to_string()),
        "partitions": rehearsed.partitions,
        "runningInstances": rehearsed.running,
        "restoredInSeconds": rehearsed.restored_in.as_secs_f64(),
        "startedInSeconds": rehearsed.started_in.as_secs_f64(),
    })
}

fn lines(rehearsed: &Rehearsed) -> String {
    let id = rehearsed.backup;
    // The age of a restore point is no loss: an idle cluster archives nothing.
    let reach = match rehearsed.continued_until_ms.map(timestamp) {
        Some(end) => format!("The log archive was applied up to {end}, the newest restore point."),
        None => format!(
            "It has the state of {}, without any later work.",
            timestamp(rehearsed.taken_at_ms)
        ),
    };
    let mut text = format!(
        "Backup {id} can be restored: restored in {}, started in {}.\n{reach}\n",
        seconds(rehearsed.restored_in),
        seconds(rehearsed.started_in),
    );
    let total: u64 = rehearsed.running.values().sum();
    text.push_str(&format!(
        "{} went on in {}",
        crate::text::counted(total, "instance"),
        crate::text::counted(rehearsed.partitions, "partition")
    ));
    let mut by_process: Vec<(&String, &u64)> = rehearsed.running.iter().collect();
    by_process.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
    let shown = by_process.iter().take(SHOWN_MAX);
    let shown: Vec<String> = shown
        .map(|(process, count)| format!("{count} of {}", crate::text::line(process)))
        .collect();
    if !shown.is_empty() {
        text.push_str(&format!(": {}", shown.join(", ")));
    }
    let others = by_process.len().saturating_sub(SHOWN_MAX);
    if others > 0 {
        text.push_str(&format!(", and those of {others} other processes"));
    }
    text.push_str(".\n");
    text
}

/// Processes that are named; `--json` has all.
const SHOWN_MAX: usize = 5;

#[cfg(test)]
mod tests {
    use skep_backup::BackupId;

    use super::*;

    #[test]
    fn rehearsal_names_its_restore_point_and_claims_no_loss() {
        let running = (1..=7).map(|count| (format!("p{count}"), count));
        let rehearsed = Rehearsed {
            backup: BackupId::new(7),
            taken_at_ms: 1_769_817_600_000,
            continued_until_ms: None,
            partitions: 3,
            running: running.collect(),
            restored_in: Duration::from_millis(1250),
            started_in: Duration::from_millis(300),
            notes: Vec::new(),
        };
        assert_eq!(
            lines(&rehearsed),
            "Backup 7 can be restored: restored in 1.2s, started in 0.3s.\n\
             It has the state of 2026-01-31T00:00:00Z, without any later work.\n\
             28 instances went on in 3 partitions: 7 of p7, 6 of p6, 5 of p5, 4 of p4, 3 of p3, and those of 2 other processes.\n"
        );
        let continued = Rehearsed {
            continued_until_ms: Some(1_769_818_310_000),
            ..rehearsed
        };
        let told = lines(&continued);
        assert!(
            told.contains("\nThe log archive was applied up to 2026-01-31T00:11:50Z, the newest restore point.\n"),
            "{told}"
        );
    }
}
