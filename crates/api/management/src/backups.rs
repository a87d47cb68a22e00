//! The endpoints for backups.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde_json::{Value, json};
use skep_admin::{
    Admin, Backup, BackupId, BackupState, DeleteBackup, GetBackup, GetBackupHistory,
    GetBackupSchedule, GetRecoveryStatus, ListAllBackups, ListBackups, RequestError,
    ResetBackupState, TakeBackup, TakeNextBackup, TakeStoreOver,
};

use crate::responses::{failed, json_response, message, no_content, ok};
use crate::shapes;

const ID_NEEDED: &str = "A backupId must be provided and it must be > 0";

/// Parses a positive id; ids are signed 64-bit numbers in requests.
fn parse_id(text: &str) -> Option<u64> {
    text.parse::<i64>()
        .ok()
        .filter(|id| *id > 0)
        .map(i64::unsigned_abs)
}

fn no_id(text: &str) -> Response {
    message(
        StatusCode::BAD_REQUEST,
        &format!("{ID_NEEDED}, but was '{text}'"),
    )
}

/// `POST /actuator/backups/{id}`, as in 8.1: answers 200 and the id. An id that is not new is
/// answered with 409 here too, never silently with 200.
pub async fn take_by_path(State(admin): State<Arc<dyn Admin>>, Path(id): Path<String>) -> Response {
    let Some(id) = parse_id(&id) else {
        return no_id(&id);
    };
    match admin.call(TakeBackup { id }).await {
        Ok(()) => json_response(StatusCode::OK, &json!({"id": id})),
        Err(error @ RequestError::Transport(_)) => failed(&error),
        Err(error) => {
            let status = match error {
                RequestError::Conflict(_) => StatusCode::CONFLICT,
                _ => StatusCode::INTERNAL_SERVER_ERROR,
            };
            json_response(
                status,
                &json!({"id": id, "failure": error.message(), "message": error.message()}),
            )
        }
    }
}

/// `POST /actuator/backups` with a body, as in 8.2 and later: answers 202 and how to get the
/// status.
pub async fn take_by_body(State(admin): State<Arc<dyn Admin>>, body: Bytes) -> Response {
    let id = match serde_json::from_slice::<Value>(&body) {
        Ok(Value::Object(fields)) => match fields.get("backupId") {
            Some(Value::Number(number)) => parse_id(&number.to_string()),
            Some(Value::String(text)) => parse_id(text),
            None | Some(Value::Null) => return take_next(&*admin).await,
            _ => None,
        },
        _ if body.is_empty() => return take_next(&*admin).await,
        _ => None,
    };
    let Some(id) = id else {
        return message(StatusCode::BAD_REQUEST, ID_NEEDED);
    };
    match admin.call(TakeBackup { id }).await {
        Ok(()) => message(StatusCode::ACCEPTED, &scheduled(id)),
        Err(error) => failed(&error),
    }
}

async fn take_next(admin: &dyn Admin) -> Response {
    match admin.call(TakeNextBackup {}).await {
        Ok(id) => json_response(
            StatusCode::ACCEPTED,
            &json!({"backupId": id, "message": scheduled(id)}),
        ),
        Err(RequestError::Invalid(_)) => message(StatusCode::BAD_REQUEST, ID_NEEDED),
        Err(error) => failed(&error),
    }
}

fn scheduled(id: u64) -> String {
    format!(
        "A backup with id {id} has been scheduled. Use GET actuator/backups/{id} to monitor the status."
    )
}

/// Parses the id of a backup that may exist. 0 is an id only where `skep dev` of 0.3.0 has used it.
async fn stored_id(admin: &dyn Admin, text: &str) -> Option<BackupId> {
    let id = text.parse().ok()?;
    if id != BackupId::new(0) {
        return Some(id);
    }
    let initial = admin.call(GetBackup { id }).await.ok()?;
    (initial.state != BackupState::DoesNotExist).then_some(id)
}

/// `GET /actuator/backups/{id}`, as in 8.1, with the newer fields in addition. An id that ends in
/// `*` asks for a list.
pub async fn show(State(admin): State<Arc<dyn Admin>>, Path(id): Path<String>) -> Response {
    if let Some(prefix) = id.strip_suffix('*') {
        return list_by_prefix(&*admin, prefix).await;
    }
    let Some(id) = stored_id(&*admin, &id).await else {
        return no_id(&id);
    };
    match admin.call(GetBackup { id }).await {
        Ok(status) => json_response(StatusCode::OK, &shapes::either(&status)),
        Err(error @ RequestError::Transport(_)) => failed(&error),
        Err(error) => json_response(
            StatusCode::INTERNAL_SERVER_ERROR,
            &json!({"id": id, "failure": error.message()}),
        ),
    }
}

/// `GET /actuator/backupRuntime/{id}`, as in 8.2 and later: 404 for a backup that does not exist.
pub async fn show_newer(State(admin): State<Arc<dyn Admin>>, Path(id): Path<String>) -> Response {
    if let Some(prefix) = id.strip_suffix('*') {
        return list_by_prefix(&*admin, prefix).await;
    }
    let Some(id) = stored_id(&*admin, &id).await else {
        return no_id(&id);
    };
    match admin.call(GetBackup { id }).await {
        Ok(status) if status.state == BackupState::DoesNotExist => message(
            StatusCode::NOT_FOUND,
            &format!("Backup with id {id} does not exist"),
        ),
        Ok(status) => json_response(StatusCode::OK, &shapes::newer(&status)),
        Err(error) => failed(&error),
    }
}

/// `GET /actuator/backups`; with `?all=true`, base backups too.
pub async fn list(State(admin): State<Arc<dyn Admin>>, RawQuery(query): RawQuery) -> Response {
    // As in Zeebe, other parameters are ignored.
    let query = skep_text::Query::parse(query.unwrap_or_default());
    let has_bases = match query.and_then(|query| query.flag("all")) {
        Ok(has_bases) => has_bases,
        Err(error) => return message(StatusCode::BAD_REQUEST, &error.to_string()),
    };
    if has_bases {
        match admin.call(ListAllBackups {}).await {
            Ok(all) => return listed(&all),
            // Brokers of 0.3.0 have no base backups of this kind.
            Err(RequestError::Unsupported) => {}
            Err(error) => return failed(&error),
        }
    }
    list_by_prefix(&*admin, "").await
}

fn listed(all: &[Backup]) -> Response {
    json_response(StatusCode::OK, &all.iter().map(shapes::listed).collect())
}

async fn list_by_prefix(admin: &dyn Admin, prefix: &str) -> Response {
    if !prefix.bytes().all(|byte| byte.is_ascii_digit()) {
        return no_id(prefix);
    }
    let prefix = prefix.to_owned();
    match admin.call(ListBackups { prefix }).await {
        Ok(all) => listed(&all),
        Err(error) => failed(&error),
    }
}

/// `DELETE /actuator/backups/{id}`: answers 204, even if there is no such backup.
pub async fn delete(State(admin): State<Arc<dyn Admin>>, Path(id): Path<String>) -> Response {
    let Some(id) = stored_id(&*admin, &id).await else {
        return no_id(&id);
    };
    no_content(admin.call(DeleteBackup { id }).await)
}

/// `DELETE /actuator/backupRuntime/state`: answers 204.
pub async fn reset_state(State(admin): State<Arc<dyn Admin>>) -> Response {
    no_content(admin.call(ResetBackupState {}).await)
}

/// `GET /actuator/backupSchedule`.
pub async fn schedule(State(admin): State<Arc<dyn Admin>>) -> Response {
    match admin.call(GetBackupSchedule {}).await {
        Ok(schedule) => json_response(StatusCode::OK, &shapes::schedule(&schedule)),
        Err(error) => failed(&error),
    }
}

/// `GET /actuator/backupRecovery`.
pub async fn recovery(State(admin): State<Arc<dyn Admin>>) -> Response {
    ok(admin.call(GetRecoveryStatus {}).await)
}

/// `GET /actuator/backupTimelines`.
pub async fn timelines(State(admin): State<Arc<dyn Admin>>, RawQuery(query): RawQuery) -> Response {
    let since = crate::query::read(query.as_deref(), &["sinceMs"], |query| {
        query.value("sinceMs", "a time in epoch milliseconds")
    });
    match since {
        Ok(since_ms) => ok(admin.call(GetBackupHistory { since_ms }).await),
        Err(error) => failed(&error),
    }
}

/// `POST /actuator/backupStore/takeOver`: answers 204.
pub async fn take_store_over(State(admin): State<Arc<dyn Admin>>) -> Response {
    no_content(admin.call(TakeStoreOver {}).await)
}
