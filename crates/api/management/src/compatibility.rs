//! Admin requests to and from releases below feature level 3, which exchange them as HTTP. This file
//! is needed only for a rolling upgrade from those releases. New operations are not added here.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Request as HttpRequest, State};
use axum::http::{StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response as HttpResponse};
use serde_json::{Value, json};
use skep_admin::orders::Order;
use skep_admin::{
    Access, Admin, Backup, BackupId, BackupState, DeleteBackup, GetBackup, GetBackupState,
    GetBroker, ListBackups, Reply, Request, RequestError, Response, RestoreStep, TakeBackup,
};
use tower::ServiceExt;

use crate::admission::{least_http_timeout, read_body};
use crate::endpoints::{ForwardedBy, ROUTES};
use crate::link::{ANSWER_BYTES_MAX, Answered, Asked, Link, TOO_LONG};
use crate::responses::{JSON, NOTHING, failed, message, no_content, nothing, ok, status};
use crate::shapes;

const BACKUPS: &str = "/v2/backups/runtime";
const STATE: &str = "/v2/backups/runtime/state";
const BROKER: &str = "/v2/brokers/own";
const ORDERS: &str = "/v2/restore/orders";

/// Whether the other node does not know the path, and has therefore executed nothing.
pub fn is_unknown(answered: &Answered) -> bool {
    matches!(answered.status, 404 | 405)
}

/// Executes a request on a broker of an earlier release.
pub async fn execute(link: &dyn Link, request: Request) -> Reply<Response> {
    let get = |target: &str| send(link, "GET", target.to_owned(), None);
    Ok(match request {
        Request::TakeBackup(TakeBackup { id }) => {
            let body = json!({ "backupId": id });
            send(link, "POST", BACKUPS.to_owned(), Some(body)).await?;
            Response::TakeBackup(())
        }
        Request::GetBackup(GetBackup { id }) => match get(&format!("{BACKUPS}/{id}")).await {
            // 404 means an unknown backup or an unknown path. For a list it means only the latter.
            Err(RequestError::Unsupported) => {
                let all: Vec<Backup> = get(&format!("{BACKUPS}?prefix={id}")).await?.decode()?;
                let found = all.into_iter().find(|backup| backup.backup_id == id);
                Response::GetBackup(found.ok_or_else(|| no_backup(id))?)
            }
            answered => Response::GetBackup(answered?.decode()?),
        },
        Request::ListBackups(ListBackups { prefix }) => {
            Response::ListBackups(get(&format!("{BACKUPS}?prefix={prefix}")).await?.decode()?)
        }
        Request::DeleteBackup(DeleteBackup { id }) => {
            send(link, "DELETE", format!("{BACKUPS}/{id}"), None).await?;
            Response::DeleteBackup(())
        }
        Request::GetBackupState(_) => Response::GetBackupState(get(STATE).await?.decode()?),
        Request::GetBroker(_) => Response::GetBroker(get(BROKER).await?.decode()?),
        Request::GetStoreKey(_) => {
            let body: Value = get("/actuator/backupStore/key").await?.decode()?;
            Response::GetStoreKey(body["key"].as_str().map(str::to_owned))
        }
        Request::RestoreStep(RestoreStep { order }) => {
            refuse_new_restore(&order)?;
            let answered = send(link, "POST", ORDERS.to_owned(), Some(json!(order))).await?;
            Response::RestoreStep(answered.decode()?)
        }
        _ => return Err(RequestError::Unsupported),
    })
}

async fn send(
    link: &dyn Link,
    method: &'static str,
    target: String,
    body: Option<Value>,
) -> Reply<Answered> {
    let asked = Asked {
        method: method.to_owned(),
        target,
        body: body.map_or_else(Vec::new, |body| body.to_string().into_bytes()),
    };
    let answered = link.send(asked, access(method), Duration::ZERO).await;
    let answered = answered.map_err(RequestError::in_transport)?;
    let kind = match answered.status {
        200..300 => return Ok(answered),
        _ if is_unknown(&answered) => return Err(RequestError::Unsupported),
        400 => RequestError::Invalid,
        403 => RequestError::Forbidden,
        409 => RequestError::Conflict,
        429 => RequestError::RateLimited,
        503 => RequestError::Unavailable,
        504 => RequestError::Timeout,
        _ => RequestError::Failed,
    };
    let body: Value = answered.decode().unwrap_or_default();
    let text = body["message"].as_str().unwrap_or_default();
    Err(kind(text.to_owned()))
}

fn access(method: &str) -> Access {
    match method {
        "GET" | "HEAD" => Access::Read,
        _ => Access::Write,
    }
}

/// Earlier gateways recognise a missing backup by this text.
fn no_backup(id: BackupId) -> RequestError {
    RequestError::NotFound(format!("There is no backup with the id {id}"))
}

/// Different releases may finish or abort a restore together, but not begin one. An earlier
/// coordinator does not check this before an undo.
fn refuse_new_restore(order: &Order) -> Reply<()> {
    match order {
        Order::Check { .. } | Order::Prepare { .. } | Order::Promise { .. } => {
            let text = "the brokers run different releases. Finish the upgrade first";
            Err(RequestError::Conflict(text.to_owned()))
        }
        _ => Ok(()),
    }
}

/// Middleware of a standalone gateway: forwards management requests unparsed until all brokers are
/// upgraded.
pub async fn forward(
    State(link): State<Arc<dyn Link>>,
    request: HttpRequest,
    next: Next,
) -> HttpResponse {
    let (head, body) = request.into_parts();
    let body = match read_body(body).await {
        Ok(body) => body,
        Err(refusal) => return *refusal,
    };
    if link.is_upgraded() {
        return next.run(HttpRequest::from_parts(head, body.into())).await;
    }
    let asked = Asked {
        method: head.method.to_string(),
        target: head.uri.to_string(),
        body: body.to_vec(),
    };
    let timeout = least_http_timeout(&head.method, head.uri.path());
    match link
        .send(asked, access(head.method.as_str()), timeout)
        .await
    {
        Ok(Answered { status, body }) => {
            let status = StatusCode::from_u16(status).unwrap_or(StatusCode::BAD_GATEWAY);
            let form = (!body.is_empty()).then_some([(header::CONTENT_TYPE, JSON)]);
            (status, form, Body::from(body)).into_response()
        }
        Err(error) => failed(&error),
    }
}

/// Answers an HTTP request of another node. `router` has the exposed management routes.
pub async fn answer(admin: &Arc<dyn Admin>, router: Router, asked: Asked) -> Answered {
    let response = match ROUTES.iter().find(|route| route.matches(&asked.target)) {
        None => answer_internal(&**admin, &asked)
            .await
            .unwrap_or_else(|error| message(rest_status(&error), &error.message())),
        Some(route) if route.forwarded_by == ForwardedBy::Nobody => nothing().await,
        Some(route) => {
            let router = match route.required_of_broker() {
                Some(_) => router,
                None => Router::new().route(route.path, route.handlers(Arc::clone(admin))),
            };
            let request = HttpRequest::builder().method(asked.method.as_str());
            match request.uri(asked.target).body(Body::from(asked.body)) {
                Ok(request) => router.oneshot(request).await.into_response(),
                Err(_) => message(StatusCode::BAD_REQUEST, "This is not a valid request"),
            }
        }
    };
    let status = response.status().as_u16();
    let (status, body) = match to_bytes(response.into_body(), ANSWER_BYTES_MAX).await {
        Ok(body) => (status, body.to_vec()),
        Err(_) => (500, json!({ "message": TOO_LONG }).to_string().into_bytes()),
    };
    Answered { status, body }
}

/// The paths that exist only between nodes.
async fn answer_internal(admin: &dyn Admin, asked: &Asked) -> Reply<HttpResponse> {
    let (path, query) = asked.target.split_once('?').unwrap_or((&asked.target, ""));
    let id = path
        .strip_prefix(BACKUPS)
        .and_then(|rest| rest.strip_prefix('/')?.parse().ok());
    let body: Value = serde_json::from_slice(&asked.body).unwrap_or_default();
    let invalid = || RequestError::Invalid("This is not a valid request".to_owned());
    let result = match (asked.method.as_str(), path, id) {
        ("POST", BACKUPS, _) => {
            let id = body["backupId"].as_u64().ok_or_else(invalid)?;
            admin.call(TakeBackup { id }).await?;
            return Ok(StatusCode::ACCEPTED.into_response());
        }
        ("GET", BACKUPS, _) => {
            let prefix = query.strip_prefix("prefix=").unwrap_or_default().to_owned();
            let all = admin.call(ListBackups { prefix }).await?;
            all.iter().map(shapes::newer).collect()
        }
        ("GET", _, Some(id)) => match admin.call(GetBackup { id }).await? {
            backup if backup.state == BackupState::DoesNotExist => return Err(no_backup(id)),
            backup => shapes::newer(&backup),
        },
        ("DELETE", _, Some(id)) => {
            admin.call(DeleteBackup { id }).await?;
            return Ok(no_content(Ok(())));
        }
        ("GET", STATE, _) => json!(admin.call(GetBackupState {}).await?),
        ("GET", BROKER, _) => json!(admin.call(GetBroker {}).await?),
        ("POST", ORDERS, _) => {
            let order = serde_json::from_value(body).map_err(|_| invalid())?;
            refuse_new_restore(&order)?;
            json!(admin.call(RestoreStep { order }).await?)
        }
        _ => return Err(RequestError::NotFound(NOTHING.to_owned())),
    };
    Ok(ok(Ok(result)))
}

/// Earlier gateways pass this status on to REST clients.
fn rest_status(error: &RequestError) -> StatusCode {
    match error {
        RequestError::Disabled | RequestError::NoStore => StatusCode::FORBIDDEN,
        RequestError::NoLeader(_) => StatusCode::SERVICE_UNAVAILABLE,
        RequestError::Lost(_) => StatusCode::GATEWAY_TIMEOUT,
        error => status(error),
    }
}
