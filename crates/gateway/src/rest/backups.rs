//! Backups of the running cluster. The brokers do everything; here are only the API's types.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};

use super::asked::{Answer, Asked, Json};
use super::older::Older;
use super::problem::Problem;
use super::shape::{Key, Schemas, Shape, answers, requests};
use crate::operations::{Operated, Operation};

const PATH: &str = "/v2/backups/runtime";

requests! {
    /// A backup to take.
    TakeBackup {
        /// Its id, which is higher than those of all earlier backups.
        backup_id: Option<Key>,
    }
}

answers! {
    /// A backup that is being taken.
    TakenBackup {
        backup_id: i64,
    }
    /// A backup of all partitions.
    RuntimeBackup {
        backup_id: i64,
        /// `COMPLETED`, `IN_PROGRESS`, `FAILED` or `INCOMPLETE`.
        state: String,
        failure_reason: Option<String>,
        /// When it was last read as a whole.
        last_verified_at: Option<String>,
        /// Whether everything was there then, and undamaged.
        sound: Option<bool>,
        /// Size of all that a restore needs.
        stored_bytes: Option<u64>,
        /// Size of what earlier backups did not have.
        new_bytes: Option<u64>,
        details: Vec<PartitionBackup>,
    }
    /// A partition's part of a backup.
    PartitionBackup {
        partition_id: u32,
        state: String,
        failure_reason: Option<String>,
        created_at: Option<String>,
        last_updated_at: Option<String>,
        snapshot_id: Option<String>,
        /// The checkpoint's position: a backup has the state at that record, and no earlier log.
        first_log_position: Option<i64>,
        checkpoint_position: Option<i64>,
        /// The broker that has uploaded it.
        broker_id: Option<u32>,
        broker_version: Option<String>,
    }
    /// The latest checkpoint and backup of each partition.
    BackupsState {
        checkpoint_states: Vec<PartitionCheckpoint>,
        backup_states: Vec<PartitionCheckpoint>,
        /// Always empty: one can go back to each backup, and to nothing between two.
        ranges: Vec<PartitionCheckpoint>,
    }
    /// A checkpoint of a partition.
    PartitionCheckpoint {
        partition_id: u32,
        checkpoint_id: i64,
        checkpoint_type: &'static str,
        /// Null if its backup was deleted.
        checkpoint_position: Option<i64>,
        checkpoint_timestamp: Option<String>,
        first_log_position: Option<i64>,
    }
}

/// An answer to what goes on after it.
pub struct Accepted<T>(T);

impl<T: Shape + serde::Serialize> Answer for Accepted<T> {
    fn describe(schemas: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        let (_, described) = Json::<T>::describe(schemas);
        (StatusCode::ACCEPTED.as_u16(), described)
    }

    fn respond(self, older: Option<Older>) -> Response {
        (StatusCode::ACCEPTED, Json(self.0).respond(older)).into_response()
    }
}

/// Asks any broker.
async fn ask(
    asked: &Asked,
    method: &'static str,
    below: &str,
    body: Vec<u8>,
) -> Result<Value, Problem> {
    let target = format!("{PATH}{below}");
    let operation = Operation {
        method,
        target,
        body,
    };
    let Some(operations) = &asked.gateway.config.operations else {
        return Err(Problem::forbidden("This gateway has no way to backups"));
    };
    let operated = operations.ask(None, operation).await;
    // A broker that knows the path says that of a single backup, and never to a deletion.
    let is_of_backup = String::from_utf8_lossy(&operated.body).contains("There is no backup");
    let unknown = [StatusCode::NOT_FOUND, StatusCode::METHOD_NOT_ALLOWED];
    if unknown.iter().any(|status| *status == operated.status) && !is_of_backup {
        let detail = "The broker that was asked is of an earlier release and does not know this request; try again after the upgrade";
        let status = StatusCode::SERVICE_UNAVAILABLE;
        return Err(Problem::new(status, "UNAVAILABLE", detail));
    }
    read(&operated)
}

/// The content of an answer, or why there is none.
pub fn read(operated: &Operated) -> Result<Value, Problem> {
    let status = StatusCode::from_u16(operated.status);
    let status = status.unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let content: Value = serde_json::from_slice(&operated.body).unwrap_or_default();
    if status.is_success() {
        return Ok(content);
    }
    let detail = content["message"].as_str().unwrap_or_default();
    let title = match status {
        StatusCode::BAD_REQUEST => "INVALID_ARGUMENT",
        StatusCode::NOT_FOUND => "NOT_FOUND",
        StatusCode::CONFLICT => "ALREADY_EXISTS",
        StatusCode::TOO_MANY_REQUESTS => "RESOURCE_EXHAUSTED",
        StatusCode::SERVICE_UNAVAILABLE => "UNAVAILABLE",
        StatusCode::GATEWAY_TIMEOUT => "DEADLINE_EXCEEDED",
        StatusCode::INTERNAL_SERVER_ERROR => "INTERNAL",
        other => return Err(Problem::of_http(other, detail)),
    };
    Err(Problem::new(status, title, detail))
}

/// The id in the path: a positive number.
fn id(asked: &Asked) -> Result<String, Problem> {
    match asked.key()? {
        id @ 1.. => Ok(format!("/{id}")),
        id => Err(not_positive(id)),
    }
}

fn not_positive(id: i64) -> Problem {
    Problem::invalid_argument(format!("Expected a backup id above 0, but it is {id}"))
}

/// Takes a backup. It goes on after the answer.
pub async fn take(asked: Asked, request: TakeBackup) -> Result<Accepted<TakenBackup>, Problem> {
    let backup_id = match request.backup_id {
        Some(Key(id @ 1..)) => id,
        Some(Key(id)) => return Err(not_positive(id)),
        None => return Err(Problem::invalid_argument("No backupId provided.")),
    };
    let body = json!({ "backupId": backup_id }).to_string();
    ask(&asked, "POST", "", body.into_bytes()).await?;
    Ok(Accepted(TakenBackup { backup_id }))
}

/// Lists backups, the newest first.
pub async fn list(asked: Asked, (): ()) -> Result<Json<Vec<RuntimeBackup>>, Problem> {
    let prefix = asked.query("prefix").unwrap_or_default();
    let digits = prefix.strip_suffix('*').unwrap_or(&prefix);
    if !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(Problem::invalid_argument(format!(
            "Expected the first digits of backup ids and a star, such as 12*, but prefix is '{prefix}'"
        )));
    }
    let all = ask(&asked, "GET", &format!("?prefix={digits}"), Vec::new()).await?;
    Ok(Json(each(&all, backup).rev().collect()))
}

/// Gets a backup.
pub async fn get(asked: Asked, (): ()) -> Result<Json<RuntimeBackup>, Problem> {
    let found = ask(&asked, "GET", &id(&asked)?, Vec::new()).await?;
    Ok(Json(backup(&found)))
}

/// Deletes a backup.
pub async fn delete(asked: Asked, (): ()) -> Result<(), Problem> {
    ask(&asked, "DELETE", &id(&asked)?, Vec::new()).await?;
    Ok(())
}

/// Gets the latest checkpoint and backup of each partition.
pub async fn state(asked: Asked, (): ()) -> Result<Json<BackupsState>, Problem> {
    let state = ask(&asked, "GET", "/state", Vec::new()).await?;
    Ok(Json(BackupsState {
        checkpoint_states: each(&state["checkpointStates"], checkpoint).collect(),
        backup_states: each(&state["backupStates"], checkpoint).collect(),
        ranges: Vec::new(),
    }))
}

/// Resets the backup state, so that the ids of deleted backups no longer restrict new ones.
pub async fn reset_state(asked: Asked, (): ()) -> Result<(), Problem> {
    ask(&asked, "DELETE", "/state", Vec::new()).await?;
    Ok(())
}

fn each<'a, T>(
    list: &'a Value,
    read: impl Fn(&Value) -> T + 'a,
) -> impl DoubleEndedIterator<Item = T> + 'a {
    list.as_array()
        .map_or(&[][..], |list| list)
        .iter()
        .map(read)
}

fn text(of: &Value, field: &str) -> Option<String> {
    of[field].as_str().map(str::to_owned)
}

fn number(of: &Value, field: &str) -> Option<u32> {
    of[field].as_u64().and_then(|number| number.try_into().ok())
}

fn backup(found: &Value) -> RuntimeBackup {
    RuntimeBackup {
        backup_id: found["backupId"].as_i64().unwrap_or_default(),
        state: text(found, "state").unwrap_or_default(),
        failure_reason: text(found, "failureReason"),
        last_verified_at: text(found, "lastVerifiedAt"),
        sound: found["sound"].as_bool(),
        stored_bytes: found["storedBytes"].as_u64(),
        new_bytes: found["newBytes"].as_u64(),
        details: each(&found["details"], part).collect(),
    }
}

fn part(found: &Value) -> PartitionBackup {
    PartitionBackup {
        partition_id: number(found, "partitionId").unwrap_or_default(),
        state: text(found, "state").unwrap_or_default(),
        failure_reason: text(found, "failureReason"),
        created_at: text(found, "createdAt"),
        last_updated_at: text(found, "lastUpdatedAt"),
        snapshot_id: text(found, "snapshotId"),
        first_log_position: found["checkpointPosition"].as_i64(),
        checkpoint_position: found["checkpointPosition"].as_i64(),
        broker_id: number(found, "brokerId"),
        broker_version: text(found, "brokerVersion"),
    }
}

fn checkpoint(found: &Value) -> PartitionCheckpoint {
    PartitionCheckpoint {
        partition_id: number(found, "partitionId").unwrap_or_default(),
        checkpoint_id: found["checkpointId"].as_i64().unwrap_or_default(),
        checkpoint_type: "MANUAL_BACKUP",
        checkpoint_position: found["checkpointPosition"].as_i64(),
        checkpoint_timestamp: text(found, "createdAt"),
        first_log_position: found["checkpointPosition"].as_i64(),
    }
}
