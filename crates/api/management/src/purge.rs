//! Purges of a cluster in test mode.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use axum::response::Response;
use serde_json::{Value, json};
use skep_admin::{Admin, GetCluster, Purge, Reply, RequestError};

use crate::responses::{failed, json_response};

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
    let dry_run = crate::query::is_dry_run(query)?;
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
