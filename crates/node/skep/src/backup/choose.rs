//! `skep backup choose`: decides a fork, after a preview.

use serde_json::json;
use skep_admin::{Branch, Overview};
use skep_backup::history::describe_branch;

use crate::backup::api::Api;
use crate::backup::source::BackupSource;
use crate::consent::{self, Confirmation};
use crate::failure::{Code, Failure};
use crate::output::{self, Output};
use crate::restore::arguments::{ClusterArguments, PointArguments};
use crate::restore::choice::RestoreChoice;
use crate::restore::cluster::Cluster;
use crate::table::to_json;
use crate::text::line;

/// Runs the command.
pub async fn run(
    source: &BackupSource<'_>,
    timeline: Option<u32>,
    confirmation: Confirmation,
) -> Result<(), Failure> {
    if source.store.is_some() {
        let text = "a branch is chosen at a running cluster, so --store does not apply. Without one, run 'skep restore offline --timeline N'";
        return Err(Failure::new(Code::Usage, text));
    }
    let api = Api::new(source.target).await?;
    let (history, mut text) = match api.history(None).await {
        Ok(history) => (history, String::new()),
        // An unrelated cluster may not read the store, and the refusal names its owner.
        Err(failure) if failure.to_string().contains("takeOver") => {
            (Overview::default(), format!("{failure}\n"))
        }
        Err(failure) => return Err(failure),
    };
    let branches = branches(&history);
    for branch in &branches {
        let is_own = Some(branch.timeline) == history.own_timeline;
        let side = if is_own {
            "This cluster"
        } else {
            "Other branch"
        };
        text += &format!("{side}: {}\n", line(&describe_branch(branch)));
    }
    if history.own_timeline.is_none() {
        text += "This cluster has no timeline of its own: it is a copy, or it is empty.\n";
    }
    text += "Work that has not reached the backup store is not counted, and exists only on a cluster's volumes.\n";
    let current = history.timelines.last().map(|it| it.timeline);
    if timeline.is_some() && timeline != history.own_timeline {
        if source.json {
            let text = "an in-place restore has no JSON output. Omit --json";
            return Err(Failure::new(Code::Usage, text));
        }
        output::print(format_args!("{text}"))?;
        return restore(source, timeline, confirmation, &api).await;
    }
    text += &format!(
        "The cluster at {} will continue with its present data, and restores will follow it.\n",
        api.address()
    );
    if history.own_timeline != current {
        text += "The present owner of the backup store will refuse commands.\n";
    }
    text += "No backup is deleted, and other timelines stay restorable.\n";
    match source.json {
        true => eprint!("{text}"),
        false => output::print(format_args!("{text}"))?,
    }
    let is_chosen = !confirmation.dry_run && consent::given(&confirmation.consent, "Continue?")?;
    if is_chosen {
        api.take_over().await?;
    }
    let result = match is_chosen {
        _ if source.json => to_json(
            &json!({"chosen": is_chosen, "ownTimeline": history.own_timeline, "branches": branches}),
        )?,
        true => "This cluster owns the backup store.\n".to_owned(),
        false => "Nothing was changed.\n".to_owned(),
    };
    output::print(format_args!("{result}"))
}

async fn restore(
    source: &BackupSource<'_>,
    timeline: Option<u32>,
    confirmation: Confirmation,
    api: &Api,
) -> Result<(), Failure> {
    let point = PointArguments {
        backup_id: None,
        to: Some(RestoreChoice::Newest),
        timeline,
    };
    let arguments = ClusterArguments {
        dry_run: confirmation.dry_run,
        consent: confirmation.consent,
        output: Output::default(),
    };
    let cluster = Cluster::new(source.target, arguments).await?;
    match cluster.restore(&point, Default::default()).await? {
        true => api.take_over().await,
        false => Ok(()),
    }
}

/// The open branches, or else the timelines of this cluster and of the owner.
fn branches(history: &Overview) -> Vec<Branch> {
    let mut branches = history.fork.clone();
    for one in &history.timelines {
        let counts =
            Some(one.timeline) == history.own_timeline || Some(one) == history.timelines.last();
        if counts && branches.iter().all(|it| it.timeline != one.timeline) {
            let ranges = history.ranges.iter().map(|it| (it.timeline, it.to_ms));
            let backups = history.backups.iter().map(|it| (it.timeline, it.time_ms));
            let points = ranges.chain(backups).filter(|(of, _)| *of == one.timeline);
            branches.push(Branch {
                timeline: one.timeline,
                place: one.place.clone(),
                began_ms: one.began_ms.unwrap_or(0),
                newest_ms: points
                    .map(|(_, at)| at)
                    .max()
                    .or(one.branch_ms.filter(|_| !one.rolled_back)),
                records: None,
                total_records: None,
            });
        }
    }
    branches
}
