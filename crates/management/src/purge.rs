//! Purges, and the list of cluster changes: purges and changes of exporters.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;
use axum::response::Response;
use jiff::Timestamp;
use serde_json::{Value, json};
use skep_admin::exporters::Directives;
use skep_admin::{
    Admin, GetCluster, GetExporterDirectives, GetPurgeStatus, Purge, PurgeStatus, Reply,
    RequestError,
};

use crate::responses::{failed, json_response, ok};
use crate::{dry_run, exporters};

/// `POST /actuator/cluster/purge`.
pub async fn purge(
    State(admin): State<Arc<dyn Admin>>,
    RawQuery(query): RawQuery,
    body: Bytes,
) -> Response {
    match execute(&*admin, query.as_deref(), &body).await {
        Ok(plan) => json_response(StatusCode::ACCEPTED, &plan),
        Err(error) => failed(&error),
    }
}

async fn execute(admin: &dyn Admin, query: Option<&str>, body: &[u8]) -> Reply<Value> {
    let dry_run = dry_run::is_wanted(query)?;
    if !matches!(body.trim_ascii(), b"" | b"{}") {
        let text = "A purge takes no body; for a dry run, add ?dryRun=true. Nothing was executed";
        return Err(RequestError::Invalid(text.to_owned()));
    }
    let brokers = admin.call(GetCluster {}).await?;
    let id = admin.call(Purge { dry_run }).await?;
    let planned = brokers
        .iter()
        .map(|broker| json!({"operation": "DELETE_HISTORY", "brokerId": broker.id}));
    Ok(json!({
        "changeId": id,
        "currentTopology": brokers,
        "plannedChanges": Value::from_iter(planned),
        "expectedTopology": brokers,
    }))
}

/// `GET /actuator/cluster/changes`: the last completed change and the running one.
pub async fn list(State(admin): State<Arc<dyn Admin>>) -> Response {
    let directives = admin
        .call(GetExporterDirectives {})
        .await
        .unwrap_or_default();
    ok(admin.call(GetPurgeStatus {}).await.map(|status| {
        let changes = recent(status, &directives).map(|(_, change)| change);
        json!({"changes": Value::from_iter(changes)})
    }))
}

/// `GET /actuator/cluster/changes/{id}`.
pub async fn show(State(admin): State<Arc<dyn Admin>>, Path(id): Path<String>) -> Response {
    let directives = admin
        .call(GetExporterDirectives {})
        .await
        .unwrap_or_default();
    if let Some((_, change)) =
        exporters::changes(&directives).find(|(own, _)| id.parse() == Ok(*own))
    {
        return ok(Ok(change));
    }
    ok(admin.call(GetPurgeStatus {}).await.and_then(|status| {
        let found = id.parse().ok().and_then(|id| change(status?, id));
        found.ok_or_else(|| RequestError::NotFound(format!("There is no change with the id {id}")))
    }))
}

/// The fields about changes in `GET /actuator/cluster`.
pub fn recent(
    status: Option<PurgeStatus>,
    directives: &Directives,
) -> impl Iterator<Item = (&'static str, Value)> {
    let status = status.unwrap_or_default();
    // The id of an exporter's change is its time.
    let last = match exporters::changes(directives).max_by_key(|(id, _)| *id) {
        Some((id, change)) if id.cast_signed() > status.started_at_ms => Some(change),
        _ => change(status, status.completed),
    };
    let pending = change(status, status.latest).filter(|_| status.latest > status.completed);
    let both = [("lastChange", last), ("pendingChange", pending)];
    both.into_iter()
        .filter_map(|(name, change)| Some((name, change?)))
}

fn change(status: PurgeStatus, id: u64) -> Option<Value> {
    let state = if id <= status.completed {
        "COMPLETED"
    } else {
        "IN_PROGRESS"
    };
    let mut change = json!({"id": id, "status": state});
    if id == status.latest {
        let started_at = Timestamp::from_millisecond(status.started_at_ms).unwrap_or_default();
        change["startedAt"] = json!(started_at.to_string());
    }
    (1..=status.latest).contains(&id).then_some(change)
}
