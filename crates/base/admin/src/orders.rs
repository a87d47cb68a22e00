//! What the brokers of a cluster say to each other when it goes back in place:
//! `docs/internals/formats/in-place-restore.md`.

use serde::{Deserialize, Serialize};

use crate::restores::{Estimate, PartStage, PreviousData, Selection};

/// What a broker is asked to do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(
    tag = "order",
    rename_all = "camelCase",
    rename_all_fields = "camelCase"
)]
pub enum Order {
    /// Only report.
    Report,
    /// Report what is kept from before earlier restores, too.
    ReportKept,
    /// Find out whether it could restore this.
    Check {
        #[serde(flatten)]
        selection: Selection,
    },
    /// Restore this beside the data.
    Prepare {
        id: String,
        #[serde(flatten)]
        selection: Selection,
        /// The broker that leads.
        led_by: u32,
        /// Whether to keep the newest identity in the store, because the cluster is empty.
        #[serde(default)]
        stored_identity: bool,
    },
    /// Promise to switch as soon as the deciding broker says so, or has done so itself.
    Promise {
        id: String,
        incarnation: String,
        decided_by: u32,
        /// The restore that is undone.
        #[serde(default)]
        undone: Option<String>,
    },
    /// Save the facts that survive the restore. They no longer change once all have promised.
    Keep {
        id: String,
        /// The restore, for the audit log.
        description: String,
        keeps_identity: bool,
        restores_erased: bool,
    },
    /// Switch: it is decided.
    Switch { id: String },
    /// Forget it: it was not decided.
    Drop {
        id: String,
        /// The broker that leads. Two of them can choose the same id at the same time.
        led_by: Option<u32>,
    },
    /// Delete what was there before a restore.
    LetGo { id: String },
    /// Give up the restore that this broker leads, unless it is decided.
    Cancel,
}

/// How a broker is, after each order. Fields are only ever added.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// The broker.
    pub broker_id: u32,
    /// The release that it runs, with the highest feature level that it supports.
    pub release: String,
    /// The restore that it takes part in.
    pub part: Option<Part>,
    /// The restore that it leads.
    pub leads: Option<String>,
    /// The last restore that it has led, if that came to nothing.
    pub failed: Option<FailedRestore>,
    /// The answer to [`Order::ReportKept`]: what was there before earlier restores, by age.
    pub kept: Vec<PreviousData>,
    /// The answer to [`Order::Check`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check: Option<Check>,
}

/// A restore that came to nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FailedRestore {
    /// Its id.
    pub id: String,
    /// Why.
    pub reason: String,
}

/// How far a broker's part in a restore is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Part {
    /// The restore.
    pub id: String,
    /// How far it is.
    pub stage: PartStage,
    /// What it has read of the backup store.
    pub read_bytes: u64,
    /// What it has found to read so far.
    pub total_bytes: u64,
    /// The incarnation of what it has prepared.
    pub incarnation: Option<String>,
    /// Why it has failed.
    pub failure: Option<String>,
}

/// What a restore would need on a broker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Check {
    /// What it has found for the point: the backup, or the moment by its own time.
    pub found: Selection,
    /// The resources that it needs.
    pub estimate: Estimate,
    /// What the operator should know about this restore point.
    pub notes: Vec<String>,
    /// Until when it shares its past with the current timeline, in epoch milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared_until_ms: Option<u64>,
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn orders_are_read_as_the_format_describes_them() {
        let zeros = "0".repeat(32);
        for (text, wanted) in [
            (r#"{"order":"report"}"#.to_owned(), Order::Report),
            (
                r#"{"order":"prepare","id":"1","point":{"backup":7},"ledBy":2}"#.to_owned(),
                Order::Prepare {
                    id: "1".to_owned(),
                    selection: Selection {
                        point: crate::Point::Backup(crate::BackupId::new(7)),
                        timeline: None,
                    },
                    led_by: 2,
                    stored_identity: false,
                },
            ),
            (
                format!(r#"{{"order":"promise","id":"1","incarnation":"{zeros}","decidedBy":2}}"#),
                Order::Promise {
                    id: "1".to_owned(),
                    incarnation: zeros.clone(),
                    decided_by: 2,
                    undone: None,
                },
            ),
        ] {
            let order: Order = serde_json::from_str(&text).unwrap();
            assert_eq!(order, wanted);
        }
    }
}
