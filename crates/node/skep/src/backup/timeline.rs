//! `skep backup timeline`: the history of the backup store, from a broker or from the store itself.

mod drawing;

use serde::Serialize;
use skep_admin::{Overview, Point, RecoveryStatus, RestorePreview, Selection};
use skep_backup::RetryPolicy;
use skep_backup::history::{Search, describe_branch};
use skep_recovery::planning::preview;
use skep_system::clock::now_ms;

use crate::backup::api::Api;
use crate::backup::schedule::{rough_ms, verdict};
use crate::backup::source::BackupSource;
use crate::backup::store::Store;
use crate::backup::timeline::drawing::draw;
pub use crate::backup::timeline::drawing::time;
use crate::failure::{Code, Failure};
use crate::output;
use crate::table::to_json;
use crate::text::line;

/// The result of the command.
#[derive(Serialize)]
struct Report {
    #[serde(flatten)]
    history: Overview,
    #[serde(flatten)]
    summary: Summary,
}

/// What a restore would give now.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
enum Summary {
    /// From a broker, which also knows the work that the store lacks.
    Recovery(RecoveryStatus),
    /// From the store.
    NewestRestorePoint(RestorePreview),
    /// Why neither is available.
    Problem(String),
}

/// Runs the command.
pub async fn run(source: &BackupSource<'_>, since_ms: Option<u64>) -> Result<(), Failure> {
    let report = match source.store {
        Some(_) => read_store(&Store::open(source).await?, since_ms).await?,
        None => ask_broker(source, since_ms).await?,
    };
    let text = match source.json {
        true => to_json(&report)?,
        false => format!(
            "{}\n{}\n",
            draw(&report.history),
            [fork(&report.history), summary(&report.summary)]
                .concat()
                .join("\n")
        ),
    };
    output::print(format_args!("{text}"))
}

/// Falls back to the configured store, since the history is needed most when no broker runs.
async fn ask_broker(source: &BackupSource<'_>, since_ms: Option<u64>) -> Result<Report, Failure> {
    let asked = async {
        let api = Api::new(source.target).await?;
        Ok::<_, Failure>((api.history(since_ms).await?, api))
    };
    let (history, api) = match asked.await {
        Err(failure) if failure.code() == Code::Unreachable => {
            let store = Store::open(source).await.map_err(|other| {
                Failure::new(
                    Code::Unreachable,
                    format!("{failure}\nThe store cannot be read either: {other}"),
                )
            })?;
            eprintln!(
                "note: no broker provides the history; reading {}",
                store.location()
            );
            return read_store(&store, since_ms).await;
        }
        asked => asked?,
    };
    let summary = match api.recovery().await {
        Ok(status) => Summary::Recovery(status),
        Err(failure) => Summary::Problem(format!("The current RPO is unknown: {failure}")),
    };
    Ok(Report { history, summary })
}

async fn read_store(store: &Store, since_ms: Option<u64>) -> Result<Report, Failure> {
    let search = Search::any(now_ms(), RetryPolicy::default());
    let since_ms = since_ms.unwrap_or(search.now_ms.saturating_sub(Overview::DEFAULT_PERIOD_MS));
    let history = store.history(since_ms).await?;
    let newest = Selection {
        point: Point::Newest,
        timeline: None,
    };
    let summary = match preview(&**store.parts().0, search, newest).await {
        Ok(plan) => Summary::NewestRestorePoint(plan),
        Err(error) => {
            Summary::Problem(format!("A restore of the newest state would stop: {error}"))
        }
    };
    Ok(Report { history, summary })
}

fn fork(history: &Overview) -> Vec<String> {
    let branches = history.fork.iter();
    branches
        .map(|it| format!("Undecided branch: {}", line(&describe_branch(it))))
        .collect()
}

fn summary(summary: &Summary) -> Vec<String> {
    let newest = |timeline: u32, at| {
        format!(
            "Newest restore point: --timeline={timeline} --to={}",
            time(at)
        )
    };
    match summary {
        Summary::Recovery(status) => {
            let Some((timeline, at)) = status.timeline.zip(status.restore_point_ms) else {
                let none = "This cluster has no restore point, so all its work is at risk.";
                return [none.to_owned()]
                    .into_iter()
                    .chain(verdict(status))
                    .collect();
            };
            let rpo = match (status.continuous, status.milliseconds_behind) {
                (false, _) => format!(
                    "{} (the continuous backup is off)",
                    rough_ms(now_ms().saturating_sub(at))
                ),
                (true, behind) => behind.map_or_else(|| "unknown".to_owned(), rough_ms),
            };
            let lines = [newest(timeline, at), format!("Current RPO: {rpo}")];
            lines.into_iter().chain(verdict(status)).collect()
        }
        Summary::NewestRestorePoint(plan) => {
            let mut lines = vec![newest(plan.timeline, plan.time_ms)];
            lines.extend(plan.gap.iter().chain(&plan.notes).map(|note| line(note)));
            lines.push("Only a running broker knows the current RPO.".to_owned());
            lines
        }
        Summary::Problem(problem) => vec![line(problem)],
    }
}
