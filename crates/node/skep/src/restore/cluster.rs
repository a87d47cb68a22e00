//! `skep restore cluster`, `undo` and `discard-previous`: clients of the management API.

use std::time::Duration;

use bytes::Bytes;
use http::{Method, StatusCode};
use indicatif::HumanBytes;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use skep_admin::{
    Backup, BackupId, BackupState, BrokerProgress, PartStage, PreviousData, ResolvedTarget,
    RestoreCheck, RestoreProgress,
};
use tokio::time::{Instant, sleep};

use crate::addressing::Target;
use crate::backup::reference::BackupReference;
use crate::failure::{Code, Failure};
use crate::interrupt::Interrupts;
use crate::management::{Management, refused};
use crate::restore::arguments::{ClusterArguments, FactArguments, PointArguments};
use crate::restore::choice::RestoreChoice;
use crate::{consent, text};

const RESTORE: &str = "/v2/restore";
/// The route of the previous data.
pub const KEPT: &str = "/v2/restore/kept";

/// How often the brokers are asked how far they are.
const LOOK_INTERVAL: Duration = Duration::from_millis(500);
/// How long the cluster may take to come back. Brokers write back what they have in memory first.
const BACK_TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// A running cluster, behind the management API of one of its nodes.
pub struct Cluster {
    api: Management,
    /// For requests that check a backup, which take as long as the cluster allows.
    patient: Management,
    arguments: ClusterArguments,
}

impl Cluster {
    /// Checks the address and reads the certificates.
    pub async fn new(target: &Target, arguments: ClusterArguments) -> Result<Cluster, Failure> {
        let api = Management::connect(target).await?;
        let patient = Management::connect(target).await?;
        Ok(Cluster {
            api,
            patient: patient.with_timeout(BACK_TIMEOUT),
            arguments,
        })
    }

    async fn call<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<T, Failure> {
        let body = body.map(Value::to_string);
        let api = if method == Method::POST {
            &self.patient
        } else {
            &self.api
        };
        let (status, body) = api.call(method, path, body).await?;
        if !status.is_success() {
            return Err(refused(status, &read(&body)));
        }
        serde_json::from_value(read(&body)).map_err(|error| {
            let text =
                format!("the response of {path} cannot be read: {error}. Check --management");
            Failure::new(Code::Refused, text::line(&text))
        })
    }

    async fn previous(&self) -> Result<Vec<PreviousData>, Failure> {
        self.call(Method::GET, KEPT, None).await
    }

    /// Restores the cluster in place. Returns false if it was not asked to change anything.
    pub async fn restore(
        &self,
        point: &PointArguments,
        facts: FactArguments,
    ) -> Result<bool, Failure> {
        let mut wanted = match point.choice()? {
            RestoreChoice::Newest => json!({"to": "now"}),
            RestoreChoice::At { time, .. } => json!({"to": time.to_string()}),
            RestoreChoice::Backup(BackupReference::Id(id)) => json!({"backupId": id}),
            RestoreChoice::Backup(BackupReference::Latest) => {
                json!({"backupId": self.latest(facts.restore_identity).await?})
            }
        };
        if let Some(timeline) = point.timeline {
            wanted["timeline"] = timeline.into();
        }
        self.switch(wanted, facts).await
    }

    async fn latest(&self, restore_identity: bool) -> Result<BackupId, Failure> {
        let mut wanted = json!({"backupId": "latest", "dryRun": true});
        if restore_identity {
            wanted["restoreIdentity"] = true.into();
        }
        let wanted = wanted.to_string();
        let (status, body) = self
            .patient
            .call(Method::POST, RESTORE, Some(wanted))
            .await?;
        let body = read(&body);
        if let Ok(id) = serde_json::from_value(body["backTo"]["backupId"].clone()) {
            return Ok(id);
        }
        let all: Vec<Backup> = self.call(Method::GET, "/actuator/backups", None).await?;
        if all.iter().any(|one| one.state == BackupState::Completed) {
            return Err(refused(status, &body));
        }
        let text = "there is no completed backup. 'skep backup list' lists all";
        Err(Failure::new(Code::NotFound, text))
    }

    /// Undoes an in-place restore.
    pub async fn undo(&self, id: &str, facts: FactArguments) -> Result<(), Failure> {
        self.switch(json!({ "undo": id }), facts).await.map(drop)
    }

    async fn switch(&self, mut wanted: Value, facts: FactArguments) -> Result<bool, Failure> {
        if facts.restore_identity {
            wanted["restoreIdentity"] = true.into();
        }
        if facts.restore_erased {
            wanted["restoreErased"] = true.into();
        }
        wanted["dryRun"] = true.into();
        let preview: RestoreCheck = self.call(Method::POST, RESTORE, Some(&wanted)).await?;
        self.arguments
            .output
            .print(format_args!("{}", shown(&preview)))?;
        // The cluster keeps archiving, and resolves the newest state again.
        let mut or_later = "";
        if wanted["to"] == "now" {
            or_later = ", or to a point that was archived since";
            self.arguments.output.print_line(format_args!(
                "Work that has not reached the backup store when the restore begins is left out."
            ))?;
        }
        if self.arguments.dry_run {
            self.arguments
                .output
                .result(&json!({"dryRun": true, "plan": preview}))?;
            return self
                .arguments
                .output
                .print_line(format_args!("Dry run: nothing was changed."))
                .map(|()| false);
        }
        if !consent::given(&self.arguments.consent, "Restore the cluster?")? {
            return self
                .arguments
                .output
                .print_line(format_args!("Nothing was changed."))
                .map(|()| false);
        }
        wanted["dryRun"] = false.into();
        if let ResolvedTarget::Undo { before } = &preview.back_to {
            // Another restore may have become the latest during the confirmation.
            wanted["undo"] = before.as_str().into();
        }
        let mut interrupts = Interrupts::listen()?;
        let begun: Value = self.call(Method::POST, RESTORE, Some(&wanted)).await?;
        let id = begun["restoreId"].as_str().unwrap_or_default();
        let kept_bytes = tokio::select! {
            ended = self.until_ended(id) => ended?,
            _ = interrupts.next() => return self.cancel(id).await.map(|()| false),
        };
        let undo = match facts.restore_identity {
            true => "skep restore undo --restore-identity",
            false => "skep restore undo",
        };
        self.arguments.output.print_line(format_args!(
            "The cluster was restored to {}{or_later}. The previous data is kept as {id} ({}):\n  \
             {undo:36}  switches back to it\n  \
             skep restore discard-previous         deletes it",
            target(&preview.back_to),
            HumanBytes(kept_bytes),
        ))?;
        if let Some(remedy) = preview.dropped.as_ref().map(super::dropped::remedy) {
            self.arguments.output.print(format_args!("{remedy}"))?;
        }
        let result =
            json!({"dryRun": false, "plan": preview, "restoreId": id, "previousBytes": kept_bytes});
        self.arguments.output.result(&result).map(|()| true)
    }

    /// Waits until all brokers run with the restored data; returns the size of the previous data.
    async fn until_ended(&self, id: &str) -> Result<u64, Failure> {
        let (mut heard, mut said) = (Instant::now(), String::new());
        loop {
            sleep(LOOK_INTERVAL).await;
            // Restarting brokers cannot be reached.
            let answer = self.api.call(Method::GET, RESTORE, None).await;
            let is_refused = match &answer {
                Ok((status, _)) => *status == StatusCode::FORBIDDEN,
                Err(failure) => failure.code() == Code::Refused,
            };
            if is_refused {
                let text = "the restore was started, but the cluster no longer accepts these credentials. After --restore-identity, use those of the restored data; 'skep status' shows the outcome";
                return Err(Failure::new(Code::Refused, text));
            }
            let (status, body) = answer.unwrap_or((StatusCode::BAD_GATEWAY, Bytes::new()));
            let progress = serde_json::from_slice::<RestoreProgress>(&body).ok();
            if let Some(progress) = progress.filter(|it| it.restore_id == id) {
                if let Some(reason) = &progress.failure_reason {
                    return Err(aborted(reason));
                }
                heard = Instant::now();
                let now = stages(&progress.brokers);
                if now != said {
                    eprintln!("{now}");
                    said = now;
                }
            } else if matches!(status, StatusCode::NOT_FOUND | StatusCode::OK)
                && let Ok(kept) = self.previous().await
            {
                let kept = kept.iter().find(|kept| kept.restore_id == id);
                return kept
                    .map(|kept| kept.bytes)
                    .ok_or_else(|| aborted("the coordinating broker has restarted"));
            }
            if heard.elapsed() > BACK_TIMEOUT {
                let text = "the outcome of the restore is unknown, because not all brokers are reachable; check their logs";
                return Err(Failure::new(Code::TimedOut, text));
            }
        }
    }

    async fn cancel(&self, id: &str) -> Result<(), Failure> {
        self.call::<()>(Method::DELETE, RESTORE, None).await?;
        self.until_ended(id).await?;
        self.arguments.output.print_line(format_args!(
            "The restore was already committed. 'skep restore undo' undoes it."
        ))
    }

    /// Deletes the previous data of one restore, or of `all`.
    pub async fn discard_previous(&self, id: &str) -> Result<(), Failure> {
        let mut wanted = self.previous().await?;
        wanted.retain(|kept| id == "all" || kept.restore_id == id);
        if wanted.is_empty() {
            let text = "no such previous data is kept. 'skep status' lists what is kept";
            return Err(Failure::new(Code::NotFound, text));
        }
        for kept in &wanted {
            self.arguments
                .output
                .print_line(format_args!("{}", kept_line(kept)))?;
        }
        let result = json!({"dryRun": self.arguments.dry_run, "previous": wanted});
        if self.arguments.dry_run {
            self.arguments.output.result(&result)?;
            return self
                .arguments
                .output
                .print_line(format_args!("Dry run: nothing was deleted."));
        }
        let question = "Delete it? Then these restores cannot be undone.";
        if !consent::given(&self.arguments.consent, question)? {
            return self
                .arguments
                .output
                .print_line(format_args!("Nothing was deleted."));
        }
        for kept in wanted {
            let path = format!("{KEPT}/{}", kept.restore_id);
            self.call::<()>(Method::DELETE, &path, None).await?;
        }
        self.arguments.output.result(&result)?;
        self.arguments.output.print_line(format_args!("Deleted."))
    }
}

fn read(body: &Bytes) -> Value {
    serde_json::from_slice(body).unwrap_or_default()
}

fn aborted(reason: &str) -> Failure {
    let text = format!("the restore was aborted, and nothing has changed: {reason}");
    Failure::new(Code::Refused, text::line(&text))
}

fn target(target: &ResolvedTarget) -> String {
    text::line(&match target {
        ResolvedTarget::Backup { backup_id } => format!("backup {backup_id}"),
        ResolvedTarget::Time { time, timeline } => match timeline {
            Some(timeline) => format!("restore point {time} on timeline {timeline}"),
            None => format!("restore point {time}"),
        },
        ResolvedTarget::Undo { before } => format!("its data from before restore {before}"),
    })
}

/// The line about the previous data of a restore.
pub fn kept_line(kept: &PreviousData) -> String {
    let (id, size) = (text::line(&kept.restore_id), HumanBytes(kept.bytes));
    format!("Kept from before the restore {id}: {size}")
}

/// What would happen.
fn shown(preview: &RestoreCheck) -> String {
    let mut text = format!(
        "The whole cluster will be restored to {}. Its current data is kept for an undo, but clients no longer see it.\n",
        target(&preview.back_to)
    );
    for broker in &preview.brokers {
        let Some(estimate) = broker.estimate else {
            continue;
        };
        text.push_str(&format!(
            "  broker {}: {}, reads {}, needs up to {} of {} free\n",
            broker.broker_id,
            crate::text::counted(estimate.partitions, "partition"),
            HumanBytes(estimate.read_bytes),
            HumanBytes(estimate.needed_bytes),
            HumanBytes(estimate.free_bytes),
        ));
    }
    text.extend(preview.dropped.as_ref().map(super::dropped::text));
    for note in &preview.notes {
        text.push_str(&format!("{}\n", text::line(note)));
    }
    for kept in &preview.kept {
        text.push_str(&format!("{}; it stays.\n", kept_line(kept)));
    }
    text.push_str("The brokers serve until the data is prepared, and then restart together.\n");
    text
}

/// How far the brokers are, in one line.
fn stages(brokers: &[BrokerProgress]) -> String {
    let stages = brokers.iter().map(|broker| {
        // In tenths, so that the line changes seldom.
        let tenths = broker
            .read_bytes
            .saturating_mul(10)
            .checked_div(broker.total_bytes);
        let stage = match (broker.state, tenths) {
            (PartStage::Preparing, Some(tenths)) => &format!("preparing {} %", tenths.min(10) * 10),
            (PartStage::Preparing, None) => "preparing",
            (PartStage::Prepared, _) => "prepared",
            (PartStage::Promised, _) => "ready to commit",
            (PartStage::Switching, _) => "restarting",
            (PartStage::Failed, _) => "failed",
        };
        format!("broker {}: {stage}", broker.broker_id)
    });
    stages.collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn preview_says_what_becomes_of_what_is_kept() {
        let preview = json!({
            "backTo": {"backupId": 7},
            "brokers": [{"brokerId": 0, "partitions": 3, "readBytes": 1024, "neededBytes": 2048, "freeBytes": 4096}],
            "kept": [{"restoreId": "20260101T000000Z", "bytes": 1024}],
            "notes": ["Timeline 2 has newer work."],
        });
        let text = shown(&serde_json::from_value(preview).expect("a preview"));
        for part in [
            "restored to backup 7",
            "Timeline 2 has newer work.",
            "needs up to 2.00 KiB of 4.00 KiB",
            "20260101T000000Z: 1.00 KiB; it stays",
        ] {
            assert!(text.contains(part), "{text}");
        }
    }

    #[test]
    fn progress_is_one_line_that_changes_in_tenths() {
        let at = |read: u64| {
            let brokers = json!([
                {"brokerId": 0, "state": "PREPARING", "readBytes": read, "totalBytes": 100},
                {"brokerId": 1, "state": "PREPARED", "readBytes": 9, "totalBytes": 9},
            ]);
            stages(&serde_json::from_value::<Vec<_>>(brokers).expect("brokers"))
        };
        assert_eq!(at(57), "broker 0: preparing 50 %, broker 1: prepared");
        assert_eq!(at(51), at(59));
    }
}
