//! What gateways ask a broker for the clients of their REST API. These paths are never served on a
//! port of the management API, so what operators expose there does not matter.

use std::sync::Arc;

use axum::Router;
use axum::body::{Body, Bytes, to_bytes};
use axum::extract::{Path, State};
use axum::http::{Request, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get};
use serde::Deserialize;
use serde_json::{Value, json};
use skep_backup::{BackupId, BackupState, BackupStatus};
use tower::ServiceExt;

use crate::relay::{ANSWER_BYTES_MAX, Answered, Asked, GatewayNode};
use crate::reset::{ResetError, reset};
use crate::routes::{Shared, json_response};
use crate::take::{TakeError, take};
use crate::{Checkpoints, RequestError, backups, in_place, shapes, status};

/// With what their paths begin.
pub const BEGINNING: &str = "/v2/";

/// The paths.
pub fn routes() -> Router<Arc<Shared>> {
    Router::new()
        .route("/v2/backups/runtime", get(list).post(take_backup))
        .route("/v2/backups/runtime/state", get(state).delete(reset_state))
        .route("/v2/backups/runtime/{id}", get(show).delete(delete))
        .route("/v2/brokers/own", get(report))
        .route("/v2/mode", any(in_place::pass_on))
        .route("/v2/restore", any(in_place::pass_on))
        .route("/v2/restore/{*below}", any(in_place::pass_on))
}

/// Answers what clients of the REST API ask of the brokers.
#[derive(Clone)]
pub enum ForClients {
    /// This broker answers.
    Broker(Router),
    /// A broker answers that the gateway is connected to.
    Gateway(Arc<dyn GatewayNode>),
}

impl ForClients {
    /// Answers a request, always.
    pub async fn answer(&self, asked: Asked) -> Answered {
        match self {
            ForClients::Broker(router) => answer(router.clone(), asked).await,
            ForClients::Gateway(node) => match node.relay(asked).await {
                Ok(answered) => answered,
                Err(error) => refused(&error),
            },
        }
    }
}

async fn answer(router: Router, asked: Asked) -> Answered {
    let request = Request::builder()
        .method(asked.method.as_str())
        .uri(asked.target)
        .body(Body::from(asked.body));
    let response = match request {
        Ok(request) => router.oneshot(request).await.into_response(),
        Err(_) => failure(StatusCode::BAD_REQUEST, "This is not a valid request"),
    };
    let status = response.status().as_u16();
    match to_bytes(response.into_body(), ANSWER_BYTES_MAX).await {
        Ok(body) => Answered {
            status,
            body: body.to_vec(),
        },
        Err(_) => Answered {
            status: StatusCode::INTERNAL_SERVER_ERROR.as_u16(),
            body: message("The answer is too long; ask for fewer backups, by a prefix")
                .to_string()
                .into_bytes(),
        },
    }
}

/// The answer to a request that failed on its way to a broker.
pub fn refused(error: &RequestError) -> Answered {
    Answered {
        status: code(error).as_u16(),
        body: message(&error.message()).to_string().into_bytes(),
    }
}

fn message(text: &str) -> Value {
    json!({ "message": text })
}

fn failure(status: StatusCode, text: &str) -> Response {
    json_response(status, &message(text))
}

/// The status by which the REST API tells a failure.
fn code(error: &RequestError) -> StatusCode {
    match error {
        RequestError::Disabled | RequestError::NoStore => StatusCode::FORBIDDEN,
        RequestError::NoLeader(_) | RequestError::Exhausted(_) => StatusCode::SERVICE_UNAVAILABLE,
        RequestError::Lost(_) | RequestError::Timeout(_) => StatusCode::GATEWAY_TIMEOUT,
        RequestError::Failed(_) => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

fn failed(error: &RequestError) -> Response {
    failure(code(error), &error.message())
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Wanted {
    backup_id: u64,
}

async fn take_backup(State(shared): State<Arc<Shared>>, body: Bytes) -> Response {
    let Ok(Wanted { backup_id }) = serde_json::from_slice(&body) else {
        return failure(StatusCode::BAD_REQUEST, "The body has no backupId");
    };
    let taken = take(&*shared.node, BackupId(backup_id), shared.store_timeout()).await;
    match taken {
        Ok(()) => StatusCode::ACCEPTED.into_response(),
        Err(TakeError::Request(error)) => failed(&error),
        Err(error) => failure(StatusCode::CONFLICT, &error.message()),
    }
}

async fn list(State(shared): State<Arc<Shared>>, uri: Uri) -> Response {
    let prefix = uri.query().and_then(|query| query.strip_prefix("prefix="));
    match status::all(&*shared.node, prefix.unwrap_or_default()).await {
        Ok(all) => json_response(StatusCode::OK, &all.iter().map(shapes::newer).collect()),
        Err(error) => failed(&error),
    }
}

async fn show(State(shared): State<Arc<Shared>>, Path(id): Path<u64>) -> Response {
    match status::of(&*shared.node, BackupId(id), shared.store_timeout()).await {
        Ok(status) if status.state == BackupState::DoesNotExist => {
            let text = format!("There is no backup with the id {id}");
            failure(StatusCode::NOT_FOUND, &text)
        }
        Ok(status) => json_response(StatusCode::OK, &shapes::newer(&status)),
        Err(error) => failed(&error),
    }
}

async fn delete(State(shared): State<Arc<Shared>>, Path(id): Path<u64>) -> Response {
    match shared.node.delete_backup(BackupId(id)).await {
        Ok(()) => StatusCode::NO_CONTENT.into_response(),
        Err(error) => failed(&error),
    }
}

async fn reset_state(State(shared): State<Arc<Shared>>) -> Response {
    match reset(&*shared.node).await {
        Ok(()) => StatusCode::NO_CONTENT.into_response(),
        Err(ResetError::Request(error)) => failed(&error),
        Err(error) => failure(backups::code(error.status()), &error.message()),
    }
}

/// How this broker is.
async fn report(State(shared): State<Arc<Shared>>) -> Response {
    let report = shared.node.report().await;
    json_response(StatusCode::OK, &json!(report))
}

/// The latest checkpoint and the latest complete backup of each partition.
async fn state(State(shared): State<Arc<Shared>>) -> Response {
    let node = &*shared.node;
    let found = match Checkpoints::read(node).await {
        Ok(latest) => status::all(node, "").await.map(|all| (latest.ids, all)),
        Err(error) => Err(error),
    };
    let (latest, all) = match found {
        Ok(found) => found,
        Err(error) => return failed(&error),
    };
    let latest = (1..).zip(latest).filter_map(|(partition, id)| {
        let backup = all.iter().find(|backup| Some(backup.backup_id.0) == id);
        Some(checkpoint(partition, id?, backup))
    });
    let complete = |backup: &&BackupStatus| backup.state == BackupState::Completed;
    let newest = all.iter().rfind(complete);
    let of_backup = |backup: &BackupStatus| {
        let parts = backup.details.iter().map(|part| part.partition.0);
        let parts = parts.map(|part| checkpoint(part, backup.backup_id.0, Some(backup)));
        parts.collect::<Vec<Value>>()
    };
    let state = json!({
        "checkpointStates": latest.collect::<Vec<Value>>(),
        "backupStates": newest.map(of_backup).unwrap_or_default(),
    });
    json_response(StatusCode::OK, &state)
}

/// A checkpoint with what its backup says about it, if there still is one.
fn checkpoint(partition: u32, id: u64, backup: Option<&BackupStatus>) -> Value {
    let parts = backup.into_iter().flat_map(|backup| &backup.details);
    let part = parts.into_iter().find(|part| part.partition.0 == partition);
    json!({
        "partitionId": partition,
        "checkpointId": id,
        "checkpointPosition": part.and_then(|part| part.checkpoint_position),
        "createdAt": shapes::timestamp(part.and_then(|part| part.created_at_ms)),
    })
}
