//! The endpoints for backups.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::{Value, json};
use skep_backup::{BackupId, BackupState};

use crate::reset::reset;
use crate::routes::{Shared, json_response};
use crate::take::{TakeError, take};
use crate::{RequestError, shapes, status};

const ID_NEEDED: &str = "A backupId must be provided and it must be > 0";

pub fn code(status: u16) -> StatusCode {
    StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
}

fn message(status: u16, text: impl Into<String>) -> Response {
    json_response(code(status), &json!({"message": text.into()}))
}

fn failed(error: &RequestError) -> Response {
    message(error.status(), error.message())
}

/// Parses a positive id; ids are signed 64-bit numbers in requests.
fn parse_id(text: &str) -> Option<BackupId> {
    text.parse::<i64>()
        .ok()
        .filter(|id| *id > 0)
        .map(|id| BackupId(id as u64))
}

fn no_id(text: &str) -> Response {
    message(400, format!("{ID_NEEDED}, but was '{text}'"))
}

/// `POST /actuator/backups/{id}`, as in 8.1: answers 200 and the id. An id that is not new is
/// answered with 409 here too, never silently with 200.
pub async fn take_by_path(State(shared): State<Arc<Shared>>, Path(id): Path<String>) -> Response {
    let Some(id) = parse_id(&id) else {
        return no_id(&id);
    };
    match take(&*shared.node, id, shared.store_timeout()).await {
        Ok(()) => json_response(StatusCode::OK, &json!({"id": id})),
        Err(error) => {
            let status = match error {
                TakeError::Request(_) => 500,
                _ => error.status(),
            };
            json_response(
                code(status),
                &json!({"id": id, "failure": error.message(), "message": error.message()}),
            )
        }
    }
}

/// `POST /actuator/backups` with a body, as in 8.2 and later: answers 202 and how to get the
/// status.
pub async fn take_by_body(State(shared): State<Arc<Shared>>, body: Bytes) -> Response {
    let id = match serde_json::from_slice::<Value>(&body) {
        Ok(Value::Object(fields)) => match fields.get("backupId") {
            Some(Value::Number(number)) => parse_id(&number.to_string()),
            Some(Value::String(text)) => parse_id(text),
            _ => None,
        },
        _ => None,
    };
    let Some(id) = id else {
        return message(400, ID_NEEDED);
    };
    match take(&*shared.node, id, shared.store_timeout()).await {
        Ok(()) => message(
            202,
            format!(
                "A backup with id {id} has been scheduled. Use GET actuator/backups/{id} to monitor the status."
            ),
        ),
        Err(error) => message(error.status(), error.message()),
    }
}

/// `GET /actuator/backups/{id}`, as in 8.1, with the newer fields in addition. An id that ends in
/// `*` asks for a list.
pub async fn show(State(shared): State<Arc<Shared>>, Path(id): Path<String>) -> Response {
    if let Some(prefix) = id.strip_suffix('*') {
        return list_by_prefix(&shared, prefix).await;
    }
    let Some(id) = parse_id(&id) else {
        return no_id(&id);
    };
    match status::of(&*shared.node, id, shared.store_timeout()).await {
        Ok(status) => json_response(StatusCode::OK, &shapes::either(&status)),
        Err(error) => json_response(
            StatusCode::INTERNAL_SERVER_ERROR,
            &json!({"id": id, "failure": error.message()}),
        ),
    }
}

/// `GET /actuator/backupRuntime/{id}`, as in 8.2 and later: 404 for a backup that does not exist.
pub async fn show_newer(State(shared): State<Arc<Shared>>, Path(id): Path<String>) -> Response {
    if let Some(prefix) = id.strip_suffix('*') {
        return list_by_prefix(&shared, prefix).await;
    }
    let Some(id) = parse_id(&id) else {
        return no_id(&id);
    };
    match status::of(&*shared.node, id, shared.store_timeout()).await {
        Ok(status) if status.state == BackupState::DoesNotExist => {
            message(404, format!("Backup with id {id} does not exist"))
        }
        Ok(status) => json_response(StatusCode::OK, &shapes::newer(&status)),
        Err(error) => failed(&error),
    }
}

/// `GET /actuator/backups`.
pub async fn list(State(shared): State<Arc<Shared>>) -> Response {
    list_by_prefix(&shared, "").await
}

async fn list_by_prefix(shared: &Shared, prefix: &str) -> Response {
    if !prefix.bytes().all(|byte| byte.is_ascii_digit()) {
        return no_id(prefix);
    }
    match status::all(&*shared.node, prefix).await {
        Ok(all) => json_response(StatusCode::OK, &all.iter().map(shapes::listed).collect()),
        Err(error) => failed(&error),
    }
}

/// `DELETE /actuator/backups/{id}`: answers 204, even if there is no such backup.
pub async fn delete(State(shared): State<Arc<Shared>>, Path(id): Path<String>) -> Response {
    let Some(id) = parse_id(&id) else {
        return no_id(&id);
    };
    match shared.node.delete_backup(id).await {
        Ok(()) => StatusCode::NO_CONTENT.into_response(),
        Err(error) => failed(&error),
    }
}

/// `DELETE /actuator/backupRuntime/state`: answers 204.
pub async fn reset_state(State(shared): State<Arc<Shared>>) -> Response {
    match reset(&*shared.node).await {
        Ok(()) => StatusCode::NO_CONTENT.into_response(),
        Err(error) => message(error.status(), error.message()),
    }
}

/// `GET /actuator/backupSchedule`.
pub async fn schedule(State(shared): State<Arc<Shared>>) -> Response {
    match shared.node.backup_schedule().await {
        Ok(schedule) => json_response(StatusCode::OK, &shapes::schedule(&schedule)),
        Err(error) => failed(&error),
    }
}

/// `GET /actuator/backupStore/key`.
pub async fn store_key(State(shared): State<Arc<Shared>>) -> Response {
    let key = shared.node.store_key();
    json_response(StatusCode::OK, &json!({"key": key}))
}

/// `POST /actuator/backupStore/takeOver`: answers 204.
pub async fn take_store_over(State(shared): State<Arc<Shared>>) -> Response {
    match shared.node.take_store_over().await {
        Ok(()) => StatusCode::NO_CONTENT.into_response(),
        Err(error) => failed(&error),
    }
}
