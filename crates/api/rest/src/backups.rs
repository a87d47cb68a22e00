//! Backups of the running cluster. The brokers do everything; here are only the API's types.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::Value;
use skep_admin::{
    Backup, BackupId, BackupPart, BackupState, Checkpoint, DeleteBackup, GetBackup, GetBackupState,
    ListAllBackups, ListBackups, ResetBackupState, TakeNextBackup,
};

use crate::admin::call;
use crate::asked::{Answer, Asked, Json};
use crate::older::Older;
use crate::problem::Problem;
use crate::shape::{Key, Schemas, Shape, answers, requests};

requests! {
    /// A backup to take.
    TakeBackup {
        /// Its id, which is higher than those of all earlier backups. Optional with scheduled or
        /// continuous backups.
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
        /// False if the state is damaged and cannot be restored.
        sound: Option<bool>,
        /// Whether only the search index is damaged, so that a restore lacks history.
        index_damaged: Option<bool>,
        /// Size of all that a restore needs.
        stored_bytes: Option<u64>,
        /// Size of what earlier backups did not have.
        new_bytes: Option<u64>,
        details: Vec<PartitionBackup>,
    }
    /// A backup of the backup API, or a base backup.
    AnyBackup {
        /// Such as `3`, or `3-base1` for the first base backup after backup 3.
        backup_id: String,
        /// Its status, in which a base backup has the id that it follows.
        backup: RuntimeBackup,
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
pub struct Accepted<T>(pub T);

impl<T: Shape + serde::Serialize> Answer for Accepted<T> {
    fn describe(schemas: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        let (_, described) = Json::<T>::describe(schemas);
        (StatusCode::ACCEPTED.as_u16(), described)
    }

    fn respond(self, older: Option<Older>) -> Response {
        (StatusCode::ACCEPTED, Json(self.0).respond(older)).into_response()
    }
}

/// The id in the path, which may be that of a base backup.
pub fn id(asked: &Asked) -> Result<BackupId, Problem> {
    let parsed = asked.parameter(0).parse();
    parsed.or_else(|_| Err(not_positive(asked.key()?)))
}

fn not_positive(id: i64) -> Problem {
    Problem::invalid_argument(format!("Expected a backup id above 0, but it is {id}"))
}

/// Takes a backup. It goes on after the answer.
pub async fn take(asked: Asked, request: TakeBackup) -> Result<Accepted<TakenBackup>, Problem> {
    let backup_id = match request.backup_id {
        Some(Key(given @ 1..)) => {
            let id = given.unsigned_abs();
            call(&asked, skep_admin::TakeBackup { id }).await?;
            given
        }
        Some(Key(id)) => return Err(not_positive(id)),
        None => call(&asked, TakeNextBackup {}).await?.cast_signed(),
    };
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
    let prefix = digits.to_owned();
    let all = call(&asked, ListBackups { prefix }).await?;
    Ok(Json(all.into_iter().map(backup).rev().collect()))
}

/// Lists all backups, base backups too, the newest first.
pub async fn list_all(asked: Asked, (): ()) -> Result<Json<Vec<AnyBackup>>, Problem> {
    let all = call(&asked, ListAllBackups {}).await?.into_iter().rev();
    let all = all.map(|found| AnyBackup {
        backup_id: found.backup_id.to_string(),
        backup: backup(found),
    });
    Ok(Json(all.collect()))
}

/// Gets a backup.
pub async fn get(asked: Asked, (): ()) -> Result<Json<RuntimeBackup>, Problem> {
    // The answer has a number, so only the list of all backups has base backups.
    let number = asked.key()?;
    let id = BackupId::new(number.try_into().map_err(|_| not_positive(number))?);
    let found = call(&asked, GetBackup { id }).await?;
    if found.state == BackupState::DoesNotExist {
        if number == 0 {
            return Err(not_positive(0));
        }
        let detail = format!("There is no backup with the id {id}");
        return Err(Problem::not_found(detail));
    }
    Ok(Json(backup(found)))
}

/// Deletes a backup.
pub async fn delete(asked: Asked, (): ()) -> Result<(), Problem> {
    match id(&asked)? {
        BackupId { number: 0, base: 0 } => Err(Problem::invalid_argument(
            "Expected a backup id above 0, but it is 0. To delete a backup 0 of an earlier 'skep dev', run 'skep backup delete 0'",
        )),
        id => call(&asked, DeleteBackup { id }).await,
    }
}

/// Gets the latest checkpoint and backup of each partition.
pub async fn state(asked: Asked, (): ()) -> Result<Json<BackupsState>, Problem> {
    let state = call(&asked, GetBackupState {}).await?;
    Ok(Json(BackupsState {
        checkpoint_states: state.checkpoint_states.iter().map(checkpoint).collect(),
        backup_states: state.backup_states.iter().map(checkpoint).collect(),
        ranges: Vec::new(),
    }))
}

/// Resets the backup state, so that the ids of deleted backups no longer restrict new ones.
pub async fn reset_state(asked: Asked, (): ()) -> Result<(), Problem> {
    call(&asked, ResetBackupState {}).await
}

fn backup(found: Backup) -> RuntimeBackup {
    let found = found.without_failed_descriptors();
    RuntimeBackup {
        backup_id: found.backup_id.number.cast_signed(),
        state: found.state.as_str().to_owned(),
        failure_reason: found.failure_reason,
        last_verified_at: found.last_verified_at,
        sound: found.sound,
        index_damaged: found.index_damaged,
        stored_bytes: found.stored_bytes,
        new_bytes: found.new_bytes,
        details: found.details.into_iter().map(part).collect(),
    }
}

fn part(found: BackupPart) -> PartitionBackup {
    let position = found.checkpoint_position.map(u64::cast_signed);
    PartitionBackup {
        partition_id: found.partition_id,
        state: found.state.as_str().to_owned(),
        failure_reason: found.failure_reason,
        created_at: found.created_at,
        last_updated_at: found.last_updated_at,
        snapshot_id: found.snapshot_id,
        first_log_position: position,
        checkpoint_position: position,
        broker_id: found.broker_id,
        broker_version: found.broker_version,
    }
}

fn checkpoint(found: &Checkpoint) -> PartitionCheckpoint {
    let position = found.checkpoint_position.map(u64::cast_signed);
    PartitionCheckpoint {
        partition_id: found.partition_id,
        checkpoint_id: found.checkpoint_id.cast_signed(),
        checkpoint_type: "MANUAL_BACKUP",
        checkpoint_position: position,
        checkpoint_timestamp: found.created_at.clone(),
        first_log_position: position,
    }
}
