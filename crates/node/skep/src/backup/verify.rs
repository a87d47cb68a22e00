//! `skep backup verify`: verifies a backup, marks damaged objects and, if requested, repairs the
//! backup.
//!
//! Damaged content is first searched for in the store. For the rest, the only source is the
//! cluster: a new backup uploads the marked content again, as far as the cluster still has it.

use std::collections::BTreeMap;
use std::time::Duration;

use indicatif::HumanBytes;
use skep_backup::{
    BackupError, BackupId, Damage, Finding, Mended, RetryPolicy, Sample, VerifyReport, read_backup,
    recheck_damaged, record_finding, record_shared_damage,
};
use skep_system::clock::now_ms;

use crate::addressing::Target;
use crate::backup::api::Api;
use crate::backup::backend::Backend;
use crate::backup::report::INDEX_OMITTED;
use crate::backup::store::Store;
use crate::backup::wait;
use crate::failure::{Code, Failure};
use crate::{output, text};

/// Time limit for the backup that uploads the cluster's content again.
const BACKUP_TIMEOUT: Duration = Duration::from_secs(60 * 60);

/// The options of a verification.
pub struct Verification {
    /// The backup.
    pub id: BackupId,
    /// The chunks to read.
    pub sample: Sample,
    /// Whether to repair the backup.
    pub repair: bool,
    /// Print JSON for programs.
    pub json: bool,
}

/// The results of a verification.
#[derive(Default)]
struct Outcome {
    report: VerifyReport,
    /// Number of damaged objects that were marked, so that no later backup uses them.
    condemned: u64,
    mended: Vec<Mended>,
    /// The remaining damage.
    left: Vec<Damage>,
    /// The backup that was taken for the content that was missing in the store.
    taken: Option<BackupId>,
    /// Up to when the log archive after the backup was verified.
    archived_until: Option<jiff::Timestamp>,
    archive_failed: bool,
    /// Other backups that were found to be damaged, and still are.
    others: Vec<BackupId>,
}

impl Outcome {
    /// Whether there is damage, but none to the state.
    fn is_only_index_damaged(&self) -> bool {
        !self.left.is_empty() && self.left.iter().all(|damage| damage.of_index)
    }
}

impl Verification {
    /// Verifies the backup and prints the damage. `cluster` provides the content that is missing in
    /// the store.
    pub async fn run(&self, store: &Store, cluster: Option<&Target>) -> Result<(), Failure> {
        let asks = cluster.is_some();
        if self.repair && store.repair_cluster_manifest(self.id).await? {
            eprintln!(
                "the cluster manifest was damaged; it has been rebuilt from those of the partitions"
            );
        }
        let report = store.verify(self.id, self.sample).await;
        let (blobs, retry) = (store.blobs(), RetryPolicy::default());
        if report.is_err()
            && let Err(BackupError::Damaged { .. }) = read_backup(&**blobs, self.id, &retry).await
        {
            self.record(store, Finding::Unreadable).await;
        }
        let report = report?;
        let mut outcome = Outcome {
            left: report.damages.clone(),
            report,
            ..Outcome::default()
        };
        if !outcome.left.is_empty() {
            outcome.condemned = condemn(store, &outcome.left).await;
        }
        // Before the repair, which may take long or fail.
        let shared = record_shared_damage(&**blobs, &outcome.left, now_ms(), &retry).await;
        let mut shared = recorded(shared).unwrap_or_default();
        shared.remove(&self.id);
        outcome.others = shared.keys().copied().collect();
        if self.repair {
            self.mend(store, &mut outcome).await?;
            if let Some(cluster) = cluster.filter(|_| !outcome.left.is_empty()) {
                self.ask(store, cluster, &mut outcome).await?;
            }
        }
        let is_complete = self.sample == Sample::ALL;
        let improved = is_complete && self.record(store, Finding::Complete(&outcome.left)).await;
        let repaired = !outcome.mended.is_empty();
        if repaired {
            repair_others(store, shared).await;
        }
        if (improved || repaired)
            && let Some(damaged) = recorded(recheck_damaged(blobs, now_ms(), &retry).await)
        {
            outcome.others = damaged.into_iter().filter(|id| *id != self.id).collect();
        }
        let archive = match is_complete && outcome.left.is_empty() {
            true => store.verify_archive(self.id).await,
            false => Ok(None),
        };
        outcome.archive_failed = archive.is_err();
        let until_ms = archive.as_ref().ok().copied().flatten();
        outcome.archived_until =
            until_ms.and_then(|ms| jiff::Timestamp::from_millisecond(ms.cast_signed()).ok());
        output::print(format_args!("{}", self.text(&outcome)))?;
        if outcome.report.index_omitted && !self.json {
            eprint!("{INDEX_OMITTED}");
        }
        match outcome.left.is_empty() {
            true => archive.map(drop),
            false => Err(self.failure(&outcome, asks)),
        }
    }

    /// Returns whether the finding revokes damage that was recorded before.
    async fn record(&self, store: &Store, finding: Finding<'_>) -> bool {
        let (blobs, retry) = (store.blobs(), RetryPolicy::default());
        recorded(record_finding(&**blobs, self.id, finding, now_ms(), &retry).await) == Some(true)
    }

    /// Repairs the remaining damage from the store alone.
    async fn mend(&self, store: &Store, outcome: &mut Outcome) -> Result<(), Failure> {
        let repaired = store.repair(self.id, &outcome.left).await?;
        outcome.mended.extend(repaired.mended);
        outcome.left = repaired.left;
        Ok(())
    }

    /// Repairs the remaining damage with a new backup, if the cluster can take one.
    async fn ask(
        &self,
        store: &Store,
        cluster: &Target,
        outcome: &mut Outcome,
    ) -> Result<(), Failure> {
        match self.take(store, cluster).await {
            Ok(taken) => {
                outcome.taken = Some(taken);
                self.mend(store, outcome).await
            }
            Err(error) => {
                eprintln!(
                    "the store does not have a copy of all damaged content, and the cluster could not take a new backup to provide it:"
                );
                error.report();
                Ok(())
            }
        }
    }

    async fn take(&self, store: &Store, cluster: &Target) -> Result<BackupId, Failure> {
        let api = Api::new(cluster).await?;
        // The broker that answers may belong to another cluster.
        let (stored, shown) = (store.show(self.id).await?, api.show(self.id).await?);
        if !stored.is_same_backup(&shown) {
            let text = "the broker uses another backup store (check --management and --config)";
            return Err(Failure::new(Code::Refused, text));
        }
        let id = api.take_next().await?;
        eprintln!("taking backup {id} to get content that the store has no copy of");
        wait::until_completed(&Backend::Api(Box::new(api)), id, BACKUP_TIMEOUT).await?;
        Ok(id)
    }

    fn failure(&self, outcome: &Outcome, has_asked: bool) -> Failure {
        let id = self.id;
        let next = match outcome.condemned {
            0 => "",
            _ => " The next backup uploads the damaged content again.",
        };
        let advice = match (self.repair, has_asked) {
            (false, _) => format!(
                "'skep backup verify {id} --repair' repairs it if the content still exists somewhere"
            ),
            (true, false) => "The store has no other copy of the content. The running cluster may still have it: leave out --store"
                .to_owned(),
            (true, true) => "Neither the store nor the cluster has another copy of the content: restore the listed objects from a copy of the store, or use another backup"
                .to_owned(),
        };
        let verdict = match (outcome.is_only_index_damaged(), self.sample == Sample::ALL) {
            (false, _) => "is damaged and cannot be restored",
            (true, true) => {
                "has a damaged search index. Its state can be restored, without the history of the listed partitions"
            }
            (true, false) => {
                "has a damaged search index, so a restore lacks the history of the listed partitions. The sample shows no damage to its state"
            }
        };
        Failure::new(
            Code::Damaged,
            format!("backup {id} {verdict}.{next} {advice}"),
        )
    }

    fn text(&self, outcome: &Outcome) -> String {
        match self.json {
            true => self.json(outcome),
            false => self.lines(outcome),
        }
    }

    fn json(&self, outcome: &Outcome) -> String {
        let report = &outcome.report;
        let damages = outcome.left.iter().map(|damage| {
            serde_json::json!({
                "partitionId": damage.partition,
                "chunk": damage.chunk,
                "index": damage.of_index,
                "path": damage.path,
                "damage": damage.kind.to_string(),
            })
        });
        let mended = outcome.mended.iter().map(|mended| {
            serde_json::json!({
                "partitionId": mended.partition,
                "chunk": mended.chunk,
                "path": mended.path,
            })
        });
        let mut body = serde_json::json!({
            "backupId": self.id,
            "sound": outcome.left.iter().all(|damage| damage.of_index),
            "indexDamaged": outcome.is_only_index_damaged(),
            "otherDamagedBackups": outcome.others,
            "partitions": report.partitions,
            "chunksChecked": report.chunks_checked,
            "chunksSkipped": report.chunks_skipped,
            "bytesRead": report.bytes_read,
            "damages": damages.collect::<Vec<_>>(),
            "condemned": outcome.condemned,
        });
        if outcome.archive_failed || outcome.archived_until.is_some() {
            body["archiveSound"] = (!outcome.archive_failed).into();
            body["archiveVerifiedUntil"] =
                outcome.archived_until.map(|time| time.to_string()).into();
        }
        if report.index_omitted {
            body["indexOmitted"] = true.into();
        }
        if self.repair {
            body["mended"] = mended.collect();
            body["backupTaken"] = serde_json::json!(outcome.taken);
        }
        format!("{body}\n")
    }

    fn lines(&self, outcome: &Outcome) -> String {
        let (id, report) = (self.id, &outcome.report);
        let mut text = String::new();
        for damage in &outcome.left {
            text.push_str(&format!(
                "partition {}, chunk {}: {} is {}\n",
                damage.partition, damage.chunk, damage.path, damage.kind
            ));
        }
        for mended in &outcome.mended {
            text.push_str(&format!(
                "partition {}, chunk {}: repaired, its content is in {}\n",
                mended.partition, mended.chunk, mended.path
            ));
        }
        if !outcome.others.is_empty() {
            let others: Vec<_> = outcome.others.iter().map(BackupId::to_string).collect();
            text.push_str(&format!("Other damaged backups: {}\n", others.join(", ")));
        }
        if !outcome.left.is_empty() {
            return text;
        }
        let again = if outcome.mended.is_empty() {
            ""
        } else {
            "again "
        };
        text.push_str(&format!(
            "Backup {id} is {again}sound: {} of {} read, {}",
            crate::text::counted(report.chunks_checked, "chunk"),
            crate::text::counted(report.partitions, "partition"),
            HumanBytes(report.bytes_read)
        ));
        if report.chunks_skipped > 0 {
            text.push_str(&format!(
                "; {} chunks not in the sample",
                report.chunks_skipped
            ));
        }
        text.push('\n');
        if let Some(time) = outcome.archived_until {
            text.push_str(&format!("The log archive after it is sound up to {time}\n"));
        }
        text
    }
}

/// Marks the damaged objects or prints why this failed: read permission must be enough for a
/// verification.
async fn condemn(store: &Store, damages: &[Damage]) -> u64 {
    match store.condemn(damages).await {
        Ok((condemned, 0)) => condemned,
        Ok((condemned, left)) => {
            eprintln!(
                "warning: {left} damaged objects are not condemned yet, because there are too many: verify again in a few hours"
            );
            condemned
        }
        Err(error) => {
            eprintln!(
                "warning: the damaged objects could not be condemned, so later backups may rely on them. Verify with an account that can write. {}",
                text::line(&error.to_string())
            );
            0
        }
    }
}

/// Repairs the backups that share damaged objects with the verified one.
async fn repair_others(store: &Store, shared: BTreeMap<BackupId, Vec<Damage>>) {
    for (id, damages) in shared {
        if let Err(failure) = store.repair(id, &damages).await {
            eprintln!("backup {id} has the same damage, and could not be repaired:");
            failure.report();
        }
    }
}

/// A failure to record is only a note: read permission must be enough for a verification.
fn recorded<T>(result: Result<T, BackupError>) -> Option<T> {
    if let Err(error) = &result {
        let reason = text::line(&error.to_string());
        eprintln!("note: the backup's status will not show this verification: {reason}");
    }
    result.ok()
}
