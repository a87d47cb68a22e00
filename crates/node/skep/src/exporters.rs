//! `skep exporters`: a client of the management API. A sink's error text is escaped before it is
//! shown.

use std::time::Duration;

use clap::{Args, Subcommand};
use http::{Method, StatusCode};
use jiff::{SignedDuration, Timestamp};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use skep_admin::exporters::{ExporterChanged, ExporterReport, ReplayState};
use skep_config::ExporterConfig;

use crate::addressing::Target;
use crate::consent::{self, ConsentArguments, GuardArguments};
use crate::failure::{Code, Failure};
use crate::management::{Management, refused};
use crate::restore::choice::{RestoreChoice, restore_time};
use crate::text::{counted, line};
use crate::{output, table};

const POLL_INTERVAL: Duration = Duration::from_millis(500);

const REPLAY_HELP: &str = "\
Examples:
  skep exporters replay search --from '3 days ago' --wait
  skep exporters replay search --cancel

A replay needs the continuous backup. It runs in the brokers and survives their restarts.
With --wait, the exit code is 6 if it was cancelled or has found a gap.";

/// `skep exporters`.
#[derive(Debug, Args)]
pub struct ExportersArguments {
    #[command(subcommand)]
    command: Option<ExportersCommand>,
    /// Print JSON for programs
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum ExportersCommand {
    /// Show each exporter's status, lag, errors and gaps. This is the default.
    List,
    /// Stop an exporter on all brokers, and release the records that are kept for it.
    Disable {
        /// The exporter's id
        #[arg(value_parser = exporter_id)]
        id: String,
        /// Check it, but change nothing
        #[arg(long)]
        dry_run: bool,
        #[command(flatten)]
        consent: ConsentArguments,
    },
    /// Continue a disabled exporter after its last position.
    Enable {
        /// The exporter's id
        #[arg(value_parser = exporter_id)]
        id: String,
    },
    /// Forget an exporter that was removed from the configuration. Its data stays.
    Delete {
        /// The exporter's id
        #[arg(value_parser = exporter_id)]
        id: String,
        #[command(flatten)]
        guard: GuardArguments,
    },
    /// Stop reporting the gaps that an exporter lists now. Later gaps are reported.
    Acknowledge {
        /// The exporter's id
        #[arg(value_parser = exporter_id)]
        id: String,
    },
    /// Export the log archive again, from a point in time.
    #[command(after_help = REPLAY_HELP)]
    Replay {
        /// The exporter's id
        #[arg(value_parser = exporter_id)]
        id: String,
        /// Time of the first record, written as for a restore
        #[arg(long, value_name = "TIME", value_parser = replay_time, allow_hyphen_values = true, required_unless_present = "cancel")]
        from: Option<Timestamp>,
        /// Wait until the replay has completed
        #[arg(long)]
        wait: bool,
        /// Stop the replay that is in progress
        #[arg(long, conflicts_with_all = ["from", "wait"])]
        cancel: bool,
    },
}

fn exporter_id(text: &str) -> Result<String, String> {
    let id = Some(ExporterConfig::id_of(text));
    id.filter(|id| !id.is_empty() && id.bytes().all(|byte| byte.is_ascii_alphanumeric()))
        .ok_or_else(|| "expected letters and digits; 'skep exporters' lists the ids".to_owned())
}

fn replay_time(text: &str) -> Result<Timestamp, String> {
    match restore_time(text)? {
        RestoreChoice::At { time, .. } => Ok(time),
        _ => Err("expected a time in the past, such as '3 days ago'".to_owned()),
    }
}

/// Runs a subcommand.
pub async fn run(target: &Target, arguments: ExportersArguments) -> Result<(), Failure> {
    use ExportersCommand as C;
    let api = Management::connect(target).await?;
    let print = |value: &Value, text: &str| match arguments.json {
        true => output::print(format_args!("{}", table::to_json(value)?)),
        false => output::print_line(format_args!("{text}")),
    };
    let command = arguments.command.as_ref().unwrap_or(&C::List);
    let acknowledged;
    let (method, id, path, body, outcome) = match command {
        C::List => {
            let all = list(&api).await?;
            return print(&json!(all), &overview(&all));
        }
        C::Disable {
            id,
            dry_run,
            consent,
        } => {
            let check = format!("/{id}/disable?dryRun=true");
            call::<Value>(&api, Method::POST, &check, None).await?;
            if *dry_run {
                return print(&Value::Null, &format!("Would disable exporter {id}"));
            }
            let question = format!(
                "No records will be kept for '{id}'; it can later catch up only from the log archive. Disable it?"
            );
            if !consent::given(consent, &question)? {
                return print(&Value::Null, "Nothing was changed.");
            }
            (Method::POST, id, "/disable", None, "disabled.")
        }
        C::Enable { id } => {
            let text =
                "enabled. It continues after its last position; 'skep exporters' shows any gap.";
            (Method::POST, id, "/enable", None, text)
        }
        C::Acknowledge { id } => {
            let (body, text) = acknowledgement(&report_of(&api, id).await?);
            acknowledged = text;
            (Method::POST, id, "/acknowledge", Some(body), &*acknowledged)
        }
        C::Delete { id, guard } => {
            // A cluster that cannot be reached fails before the question.
            list(&api).await?;
            if !guard.allow(&format!("Forget exporter {id}"))? {
                return Ok(());
            }
            (Method::DELETE, id, "", None, "deleted.")
        }
        C::Replay { id, from: None, .. } => {
            (Method::DELETE, id, "/replay", None, "replay cancelled.")
        }
        C::Replay {
            id,
            from: Some(from),
            ..
        } => {
            let body = json!({"from": from.to_string()}).to_string();
            let text = "replay started. 'skep exporters' shows its progress.";
            (Method::POST, id, "/replay", Some(body), text)
        }
    };
    let mut changed: ExporterChanged = call(&api, method, &format!("/{id}{path}"), body).await?;
    changed.exporter_id.clone_from(id);
    name_pending_brokers(&changed);
    if let C::Replay { wait: true, .. } = command {
        let report = await_replay(&api, &changed).await?;
        print(&json!(report), &describe(&report).join("\n"))?;
        return require_no_gaps(&report, changed.change_id);
    }
    print(&json!(changed), &format!("Exporter {id}: {outcome}"))
}

fn overview(all: &[ExporterReport]) -> String {
    match all {
        [] => "No exporter is configured.".to_owned(),
        _ => Vec::from_iter(all.iter().flat_map(describe)).join("\n"),
    }
}

fn name_pending_brokers(changed: &ExporterChanged) {
    for broker in &changed.pending_brokers {
        eprintln!(
            "note: broker {broker} has not confirmed the change; it applies it once it is reachable"
        );
    }
}

/// The request that acknowledges the listed gaps, and a text that names them.
fn acknowledgement(report: &ExporterReport) -> (String, String) {
    let (mut ids, mut lines) = (Vec::new(), String::new());
    for one in &report.partitions {
        for gap in &one.gaps {
            ids.push(gap.id);
            lines += &format!(
                "\n  partition {}: positions {} to {}",
                one.partition_id, gap.from, gap.to
            );
        }
    }
    let text = format!("{} acknowledged.{lines}", counted(ids.len() as u64, "gap"));
    (json!({"gapIds": ids}).to_string(), text)
}

/// A gap that this replay has found counts even if it is acknowledged.
fn require_no_gaps(report: &ExporterReport, replay: u64) -> Result<(), Failure> {
    let mut gaps = report
        .partitions
        .iter()
        .flat_map(|one| one.gaps.iter().chain(&one.acknowledged_gaps));
    if gaps.all(|gap| gap.replay_id != Some(replay)) {
        return Ok(());
    }
    let text = "the replay has ended, but has found gaps. 'skep backup timeline' shows what the log archive covers";
    Err(Failure::new(Code::Refused, text))
}

async fn await_replay(
    api: &Management,
    started: &ExporterChanged,
) -> Result<ExporterReport, Failure> {
    eprintln!("Waiting for the replay, which continues if this command ends.");
    let (mut shown, mut has_completed) = (None, false);
    loop {
        let report = report_of(api, &started.exporter_id).await?;
        let replay = report
            .replay
            .filter(|replay| replay.id == started.change_id);
        match replay.map(|replay| replay.state) {
            // The first such report may lack gaps: some leaders answered before the end.
            Some(ReplayState::Completed) if !has_completed => has_completed = true,
            Some(ReplayState::Completed) if report.unreported_partitions.is_empty() => {
                return Ok(report);
            }
            Some(ReplayState::InProgress | ReplayState::Completed) => {}
            _ => {
                return Err(Failure::new(
                    Code::Refused,
                    "the replay was cancelled or replaced",
                ));
            }
        }
        let failure = report.partitions.into_iter().find_map(|one| one.failure);
        if let Some(failure) = failure.filter(|failure| shown.as_ref() != Some(failure)) {
            eprintln!("note: the exporter is retrying: {}", line(&failure));
            shown = Some(failure);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The lines about exporters in `skep status`; none if the management API does not list them.
pub async fn status_lines(api: &Management) -> Vec<String> {
    list(api)
        .await
        .iter()
        .flatten()
        .flat_map(describe)
        .collect()
}

/// An empty report if there is no such exporter.
async fn report_of(api: &Management, id: &str) -> Result<ExporterReport, Failure> {
    let mut all = list(api).await?.into_iter();
    Ok(all.find(|one| one.exporter_id == id).unwrap_or_default())
}

async fn list(api: &Management) -> Result<Vec<ExporterReport>, Failure> {
    call(api, Method::GET, "", None).await
}

async fn call<T: DeserializeOwned>(
    api: &Management,
    method: Method,
    path: &str,
    body: Option<String>,
) -> Result<T, Failure> {
    let (status, body) = api
        .call(method, &format!("/actuator/exporters{path}"), body)
        .await?;
    if status == StatusCode::NOT_FOUND && path.is_empty() {
        let text = "there is no exporters route at this address. Check that --management is a management API (usually port 9600) of this release, and that it exposes the exporters endpoint";
        return Err(Failure::new(Code::Refused, text));
    }
    if !status.is_success() {
        let content = serde_json::from_slice(&body).unwrap_or_default();
        return Err(refused(status, &content));
    }
    serde_json::from_slice(&body).map_err(|error| {
        let text = format!("the response cannot be read: {error}. Check --management");
        Failure::new(Code::Unreachable, line(&text))
    })
}

/// A line with the status and lag, and one for each problem.
fn describe(report: &ExporterReport) -> Vec<String> {
    let partitions = &report.partitions;
    let mut heading = format!("Exporter {}: {}", report.exporter_id, report.status.name());
    if let Some(lag_ms) = partitions.iter().map(|one| one.lag_ms).max() {
        let records = partitions
            .iter()
            .filter_map(|one| one.lag_records)
            .fold(0, u64::saturating_add);
        let time = SignedDuration::from_secs((lag_ms / 1000).cast_signed());
        let is_known = report.unreported_partitions.is_empty()
            && partitions.iter().all(|one| one.lag_records.is_some());
        heading += &match (is_known, records) {
            (true, _) => format!(", lag {} ({time:#})", counted(records, "record")),
            (false, 0) => ", lag unknown".to_owned(),
            (false, _) => format!(", lag at least {} ({time:#})", counted(records, "record")),
        };
    }
    let mut lines = vec![heading];
    if let Some(replay) = report.replay {
        let from = Timestamp::from_millisecond(replay.from_ms.cast_signed()).unwrap_or_default();
        let state = match replay.state {
            ReplayState::InProgress => "in progress",
            ReplayState::Cancelled => "cancelled",
            ReplayState::Completed => "completed",
        };
        lines.push(format!("  replay from {from:.0}: {state}"));
    }
    for one in partitions {
        let mut add =
            |text: String| lines.push(format!("  partition {}: {text}", one.partition_id));
        match (&one.failure, &one.last_error) {
            (Some(failure), _) => add(format!("failing: {failure}")),
            (None, Some(error)) => add(format!("recovered; last error: {error}")),
            (None, None) => {}
        }
        for gap in &one.gaps {
            add(format!(
                "gap: positions {} to {} were not exported",
                gap.from, gap.to
            ));
        }
        if one.rejected > 0 {
            add(format!(
                "{} rejected or reduced; see the broker's log",
                counted(one.rejected, "record")
            ));
        }
        if let Some(replay) = one.replay.as_ref().filter(|replay| !replay.done) {
            add(format!(
                "{} left to replay",
                counted(replay.remaining_records, "record")
            ));
        }
    }
    let unreported = report.unreported_partitions.iter();
    lines
        .extend(unreported.map(|id| {
            format!("  partition {id}: unknown; no reachable leader runs this exporter")
        }));
    lines.iter().map(|text| line(text)).collect()
}

#[cfg(test)]
mod tests {
    use skep_admin::exporters::{ExporterProgress, Gap};

    use super::*;

    #[test]
    fn lag_gaps_and_escaped_errors_are_shown() {
        let mut report = ExporterReport {
            exporter_id: "pg".to_owned(),
            partitions: vec![ExporterProgress {
                partition_id: 1,
                lag_records: Some(7),
                lag_ms: 61_500,
                failure: Some("down\n\u{1b}[2J".to_owned()),
                gaps: vec![Gap {
                    id: 1,
                    replay_id: Some(5),
                    from: 3,
                    to: 9,
                }],
                ..ExporterProgress::default()
            }],
            ..ExporterReport::default()
        };
        let expected = [
            "Exporter pg: ENABLED, lag 7 records (1m 1s)",
            "  partition 1: failing: down\\n\\u{1b}[2J",
            "  partition 1: gap: positions 3 to 9 were not exported",
        ];
        assert_eq!(describe(&report), expected);
        assert!(require_no_gaps(&report, 5).is_err());
        assert!(require_no_gaps(&report, 6).is_ok());
        report.partitions[0].lag_records = None;
        assert_eq!(describe(&report)[0], "Exporter pg: ENABLED, lag unknown");
    }
}
