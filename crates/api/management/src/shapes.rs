//! JSON of the backup endpoints, in the format of each Zeebe version.

use serde_json::{Map, Value, json};
use skep_admin::{Backup, BackupPart, BackupSchedule, BackupState, timestamp};

/// The state that 8.1 reports for a backup with missing partitions.
fn old_state(state: BackupState) -> &'static str {
    match state {
        BackupState::Incomplete => BackupState::DoesNotExist.as_str(),
        state => state.as_str(),
    }
}

/// The status for `GET /actuator/backups/{id}`: the fields of 8.1 (`status`,
/// `partitions[].description`) together with those of 8.2 and later (`state`, `details`), so that
/// clients of both versions understand it.
pub fn either(status: &Backup) -> Value {
    let mut body = newer(status);
    if let Value::Object(fields) = &mut body {
        let old_status = match status.state {
            BackupState::Incomplete | BackupState::InProgress
                if status
                    .details
                    .iter()
                    .any(|detail| detail.state == BackupState::DoesNotExist) =>
            {
                BackupState::DoesNotExist.as_str()
            }
            state => old_state(state),
        };
        fields.insert("status".to_owned(), json!(old_status));
        fields.insert("failureReason".to_owned(), json!(status.failure_reason));
        fields.insert(
            "partitions".to_owned(),
            status.details.iter().map(old_partition).collect(),
        );
    }
    body
}

fn old_partition(detail: &BackupPart) -> Value {
    let described = matches!(
        detail.state,
        BackupState::Completed | BackupState::InProgress
    ) && detail.checkpoint_position.is_some();
    let description = described.then(|| {
        json!({
            "snapshotId": detail.snapshot_id.as_deref().unwrap_or(""),
            "checkpointPosition": detail.checkpoint_position,
            "brokerId": detail.broker_id,
            "brokerVersion": detail.broker_version,
        })
    });
    json!({
        "partitionId": detail.partition_id,
        "status": old_state(detail.state),
        "description": description,
        "failureReason": detail.failure_reason,
        "createdAt": detail.created_at,
        "lastUpdatedAt": detail.last_updated_at,
    })
}

/// The status in the format of 8.2 and later; missing values are left out.
pub fn newer(status: &Backup) -> Value {
    json!(status.clone().without_failed_descriptors())
}

/// The status of a backup in a list.
pub fn listed(status: &Backup) -> Value {
    let mut status = status.clone();
    (status.stored_bytes, status.new_bytes) = (None, None);
    for part in &mut status.details {
        (part.last_updated_at, part.snapshot_id) = (None, None);
        (part.checkpoint_position, part.broker_id) = (None, None);
    }
    json!(status)
}

/// What happens to the backups by itself; missing values are left out.
pub fn schedule(schedule: &BackupSchedule) -> Value {
    let mut fields = Map::new();
    for (name, at_ms) in [
        ("nextBackupAt", schedule.next_ms),
        ("lastCompletedAt", schedule.last_completed_ms),
        ("everythingVerifiedSince", schedule.verified_ms),
        ("lastRehearsedAt", schedule.rehearsed_ms),
    ] {
        put(&mut fields, name, &timestamp(at_ms));
    }
    put(&mut fields, "millisecondsBehind", &schedule.behind_ms);
    fields.insert("failuresInARow".to_owned(), json!(schedule.failures));
    fields.insert("deletesBackups".to_owned(), json!(schedule.deletes));
    fields.into()
}

fn put<T: serde::Serialize>(fields: &mut Map<String, Value>, name: &str, value: &Option<T>) {
    if let Some(value) = value {
        fields.insert(name.to_owned(), json!(value));
    }
}
