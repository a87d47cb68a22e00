//! `skep backup check-store`: prints the report of the store check.

use serde_json::{Value, json};
use skep_backup_service::store::check_store;
use skep_blob::{CheckOutcome, CheckReport, CheckStep};

use crate::backup::same_cluster::Proof;
use crate::backup::source::BackupSource;
use crate::backup::store::Store;
use crate::failure::{Code, Failure};
use crate::{output, text};

/// Checks the store that the arguments name.
pub async fn run(source: &BackupSource<'_>) -> Result<(), Failure> {
    let (store, broker) = Store::find(source, Proof::IfReachable).await?;
    let is_of_broker = !matches!(source.store, Some(Some(_)));
    if is_of_broker && broker.is_drill {
        return Err(Failure::new(Code::Usage, skep_recovery::drill::REFUSAL));
    }
    let report = check_store(&store, is_of_broker.then_some(&broker)).await?;
    match source.json {
        true => output::print_line(format_args!("{}", as_json(&report)))?,
        false => {
            for line in lines(&report) {
                output::print_line(format_args!("{}", text::line(line.trim_end())))?;
            }
        }
    }
    let failed: Vec<&str> = report.failed().into_iter().map(CheckStep::name).collect();
    if failed.is_empty() {
        return Ok(());
    }
    let code = match report.is_unavailable() {
        true => Code::Unreachable,
        false => Code::Start,
    };
    let message = format!(
        "the backup store failed these checks: {}",
        failed.join(", ")
    );
    Err(Failure::new(code, message))
}

fn status(outcome: &CheckOutcome) -> (&'static str, &str) {
    match outcome {
        CheckOutcome::Passed => ("OK", ""),
        CheckOutcome::Skipped(reason) => ("SKIPPED", reason),
        CheckOutcome::Warning(detail) => ("WARNING", detail),
        CheckOutcome::Failed(detail) | CheckOutcome::Unavailable(detail) => ("FAILED", detail),
    }
}

fn lines(report: &CheckReport) -> Vec<String> {
    let mut lines = vec![format!("Backup store: {}", report.location)];
    for (step, outcome) in &report.steps {
        let (status, detail) = status(outcome);
        lines.push(format!("  {status:8} {:23} {detail}", step.name()));
    }
    if !report.leftovers.is_empty() {
        lines.push("These test objects may remain, and are safe to delete:".to_owned());
        lines.extend(report.leftovers.iter().map(|path| format!("  {path}")));
    }
    if report.versioned {
        lines.push("The store is versioned: versions of the test objects (4 MiB) remain until a lifecycle rule removes them.".to_owned());
    }
    if report.failed().is_empty() {
        lines.push("The store can be used for backups.".to_owned());
    }
    lines
}

fn as_json(report: &CheckReport) -> Value {
    let checks = report.steps.iter().map(|(step, outcome)| {
        let (status, detail) = status(outcome);
        json!({"name": step.name(), "status": status, "detail": detail})
    });
    json!({
        "location": report.location,
        "ok": report.failed().is_empty(),
        "checks": checks.collect::<Vec<Value>>(),
        "leftovers": report.leftovers,
        "versioned": report.versioned,
    })
}
