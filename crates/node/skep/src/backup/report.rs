//! Shows the status of backups: tables for people, JSON for programs. The JSON has the newer format
//! of the management API.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use skep_admin::BackupId;
use skep_backup::{BackupState, BackupStatus, PartitionStatus};

use crate::failure::Failure;
use crate::table::{shown, table, to_json};
use crate::text::line;

/// Follows the result of a backup without history.
pub const INDEX_OMITTED: &str = "It lacks an index, so a restore would lose ended instances.\n";

/// One backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// Its id.
    pub backup_id: BackupId,
    /// The aggregated state of all partitions.
    pub state: String,
    /// The reason, if the backup has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure_reason: Option<String>,
    /// The time of the last complete verification.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_verified_at: Option<String>,
    /// Whether that verification found no damage to the state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sound: Option<bool>,
    /// Whether only the search index is damaged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index_damaged: Option<bool>,
    /// In a list, whether the current state does not descend from it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub abandoned: bool,
    /// The status of each partition.
    #[serde(default)]
    pub details: Vec<PartitionReport>,
}

/// One partition's part.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PartitionReport {
    /// The partition.
    pub partition_id: u32,
    /// Its state.
    pub state: String,
    /// The reason, if it has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure_reason: Option<String>,
    /// When the upload began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub created_at: Option<String>,
    /// When this state was reached.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_updated_at: Option<String>,
    /// Zeebe's snapshot id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snapshot_id: Option<String>,
    /// Position of the checkpoint.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint_position: Option<u64>,
    /// The broker that uploads or has uploaded it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broker_id: Option<u32>,
    /// The version of that broker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broker_version: Option<String>,
    /// The uncompressed bytes that a running upload has stored or found in the store.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub processed_bytes: Option<u64>,
    /// Whether it is complete without the search index.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub index_omitted: bool,
}

impl From<&BackupStatus> for Report {
    fn from(status: &BackupStatus) -> Report {
        Report {
            backup_id: status.backup_id,
            state: status.state.as_str().to_owned(),
            failure_reason: status.failure_reason.clone(),
            last_verified_at: timestamp(status.verified.map(|verified| verified.at_ms)),
            sound: status.verified.map(|verified| verified.sound),
            index_damaged: status.verified.map(|verified| verified.index_damaged),
            abandoned: false,
            details: status.details.iter().map(PartitionReport::from).collect(),
        }
    }
}

impl From<&PartitionStatus> for PartitionReport {
    fn from(detail: &PartitionStatus) -> PartitionReport {
        PartitionReport {
            partition_id: detail.partition.0,
            state: detail.state.as_str().to_owned(),
            failure_reason: detail.failure_reason.clone(),
            created_at: timestamp(detail.created_at_ms),
            last_updated_at: timestamp(detail.last_updated_at_ms),
            snapshot_id: detail.snapshot_id.clone(),
            checkpoint_position: detail.checkpoint_position,
            broker_id: detail.broker_id,
            broker_version: detail.broker_version.clone(),
            processed_bytes: detail.processed_bytes,
            index_omitted: detail.omits_index(),
        }
    }
}

fn timestamp(millis: Option<u64>) -> Option<String> {
    let millis = i64::try_from(millis?).ok()?;
    Some(Timestamp::from_millisecond(millis).ok()?.to_string())
}

impl Report {
    /// Whether the backup is in this state.
    pub fn has_state(&self, state: BackupState) -> bool {
        self.state == state.as_str()
    }

    /// Whether both reports are about the same backup: with the same checkpoints, uploaded at the
    /// same time.
    pub fn is_same_backup(&self, other: &Report) -> bool {
        let parts = |report: &Report| -> Vec<_> {
            let details = report.details.iter();
            let part = |one: &PartitionReport| {
                (
                    one.partition_id,
                    one.checkpoint_position,
                    one.created_at.clone(),
                )
            };
            details.map(part).collect()
        };
        self.backup_id == other.backup_id && parts(self) == parts(other)
    }

    /// A line if the backup lacks history, or else nothing.
    pub fn omission(&self) -> &'static str {
        match self.details.iter().any(|it| it.index_omitted) {
            true => INDEX_OMITTED,
            false => "",
        }
    }

    /// How far the running uploads are, once they have reported that.
    pub fn progress(&self) -> Option<String> {
        let each = self.details.iter().filter_map(|it| it.processed_bytes);
        let bytes = indicatif::HumanBytes(each.reduce(u64::saturating_add)?);
        Some(format!("{bytes} processed in the unfinished partitions"))
    }

    /// The number of completed partitions.
    pub fn completed(&self) -> usize {
        let completed = BackupState::Completed.as_str();
        self.details
            .iter()
            .filter(|detail| detail.state == completed)
            .count()
    }

    /// When the upload of the first partition began.
    fn created_at(&self) -> Option<&str> {
        let created = self
            .details
            .iter()
            .filter_map(|detail| detail.created_at.as_deref());
        created.min()
    }

    /// The time and result of the last verification, for a cell of a table.
    fn verified(&self) -> String {
        match (&self.last_verified_at, self.sound) {
            (Some(at), Some(false)) => format!("{at} DAMAGED"),
            (Some(at), _) if self.index_damaged == Some(true) => format!("{at} INDEX DAMAGED"),
            (at, _) => shown(at.as_deref()),
        }
    }
}

/// All backups, as a table or as JSON.
pub fn list(reports: &[Report], json: bool) -> Result<String, Failure> {
    if json {
        return to_json(&reports);
    }
    if reports.is_empty() {
        return Ok("There are no backups.\n".to_owned());
    }
    let mut rows = vec![
        ["BACKUP", "STATE", "PARTITIONS", "TAKEN", "VERIFIED", ""]
            .map(str::to_owned)
            .to_vec(),
    ];
    for report in reports {
        rows.push(vec![
            report.backup_id.to_string(),
            report.state.clone(),
            format!("{}/{}", report.completed(), report.details.len()),
            shown(report.created_at()),
            report.verified(),
            if report.abandoned { "ABANDONED" } else { "" }.to_owned(),
        ]);
    }
    let mut text = table(&rows);
    for report in reports {
        if let Some(reason) = &report.failure_reason {
            text.push_str(&format!(
                "\n{}: {}\n",
                report.backup_id,
                line(reason.trim())
            ));
        }
    }
    Ok(text)
}

/// One backup, as text or as JSON.
pub fn show(report: &Report, json: bool) -> Result<String, Failure> {
    if json {
        return to_json(report);
    }
    let mut text = format!("Backup {} is {}", report.backup_id, line(&report.state));
    if let Some(reason) = &report.failure_reason {
        text.push_str(&format!(": {}", line(reason.trim())));
    }
    text.push('\n');
    text.push_str(report.omission());
    if let Some(note) = verification(report).or_else(|| report.progress()) {
        text.push_str(&format!("{note}\n"));
    }
    text.push('\n');
    let head = [
        "PARTITION",
        "STATE",
        "POSITION",
        "TAKEN",
        "UPDATED",
        "BROKER",
        "VERSION",
    ];
    let mut rows = vec![head.map(str::to_owned).to_vec()];
    for detail in &report.details {
        rows.push(vec![
            detail.partition_id.to_string(),
            detail.state.clone(),
            shown(detail.checkpoint_position),
            shown(detail.created_at.as_deref()),
            shown(detail.last_updated_at.as_deref()),
            shown(detail.broker_id),
            shown(detail.broker_version.as_deref()),
        ]);
    }
    text.push_str(&table(&rows));
    Ok(text)
}

/// A sentence with the time and result of the last verification; only for completed backups.
fn verification(report: &Report) -> Option<String> {
    let id = report.backup_id;
    let is_completed = report.has_state(BackupState::Completed);
    is_completed.then(|| match (&report.last_verified_at, report.sound) {
        (Some(at), Some(false)) => format!(
            "It was damaged when it was last verified, at {}. 'skep backup verify {id} --repair' repairs it if possible",
            line(at)
        ),
        (Some(at), _) if report.index_damaged == Some(true) => format!(
            "Its search index was found damaged at {}: a restore will lack history. 'skep backup verify {id} --repair' repairs it if possible",
            line(at)
        ),
        (Some(at), _) => format!("It was last verified at {}, without damage", line(at)),
        (None, _) => format!("It has not been verified; 'skep backup verify {id}' does that"),
    })
}

#[cfg(test)]
mod tests {
    use skep_backup::{BackupId, PartitionId, Verification};

    use super::*;

    fn failed() -> Report {
        let mut first = PartitionStatus::new(PartitionId(1), BackupState::Completed);
        first.created_at_ms = Some(1_700_000_000_000);
        first.checkpoint_position = Some(42);
        let mut second = PartitionStatus::new(PartitionId(2), BackupState::Failed);
        second.failure_reason = Some("the bucket is gone".to_owned());
        Report::from(&BackupStatus::aggregate(
            BackupId::new(7),
            vec![first, second],
        ))
    }

    #[test]
    fn the_list_shows_state_progress_and_reason() {
        let text = list(&[failed()], false).unwrap();
        assert_eq!(
            text,
            "BACKUP  STATE   PARTITIONS  TAKEN                 VERIFIED\n\
             7       FAILED  1/2         2023-11-14T22:13:20Z  -\n\
             \n7: Backup on partition 2 failed due to the bucket is gone.\n"
        );
    }

    #[test]
    fn empty_backup_list_has_a_text_and_a_json_form() {
        assert_eq!(list(&[], false).unwrap(), "There are no backups.\n");
        assert_eq!(list(&[], true).unwrap(), "[]\n");
    }

    #[test]
    fn control_characters_in_reports_are_escaped() {
        let mut report = failed();
        report.failure_reason = Some("one\n8  COMPLETED\u{1b}[2J".to_owned());
        report.details[0].broker_version = Some("1\u{9b}2J".to_owned());
        for text in [
            list(std::slice::from_ref(&report), false),
            show(&report, false),
        ] {
            let text = text.unwrap();
            assert!(text.contains("one\\n8  COMPLETED\\u{1b}[2J"), "{text}");
            assert!(
                !text.contains('\u{1b}') && !text.contains('\u{9b}'),
                "{text}"
            );
        }
        let json = show(&report, true).unwrap();
        assert!(!json.contains('\u{9b}'), "{json}");
        assert_eq!(serde_json::from_str::<Report>(&json).unwrap(), report);
    }

    #[test]
    fn a_verification_is_shown_with_its_outcome() {
        for (verified, listed, told) in [
            (None, "-\n", "has not been verified"),
            (Some(true), "2023-11-14T22:13:20Z\n", "without damage"),
            (Some(false), "DAMAGED\n", "--repair"),
        ] {
            let partition = PartitionStatus::new(PartitionId(1), BackupState::Completed);
            let mut status = BackupStatus::aggregate(BackupId::new(7), vec![partition]);
            status.verified = verified.map(|sound| Verification {
                at_ms: 1_700_000_000_000,
                sound,
                index_damaged: false,
            });
            let report = Report::from(&status);
            let list = list(std::slice::from_ref(&report), false).unwrap();
            assert!(list.ends_with(listed), "{list}");
            let shown = show(&report, false).unwrap();
            assert!(shown.contains(told), "{shown}");
            let json = show(&report, true).unwrap();
            assert_eq!(json.contains("\"lastVerifiedAt\""), verified.is_some());
        }
    }

    #[test]
    fn one_backup_is_shown_by_partition() {
        let text = show(&failed(), false).unwrap();
        assert!(
            text.starts_with("Backup 7 is FAILED: Backup on partition 2"),
            "{text}"
        );
        assert!(
            text.contains("1          COMPLETED  42        2023-11-14T22:13:20Z  -"),
            "{text}"
        );
    }

    #[test]
    fn json_is_read_back_as_written() {
        let json = show(&failed(), true).unwrap();
        assert_eq!(serde_json::from_str::<Report>(&json).unwrap(), failed());
        assert!(json.contains("\"checkpointPosition\": 42"), "{json}");
    }
}
