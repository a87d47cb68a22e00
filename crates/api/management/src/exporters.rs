//! `/actuator/exporters`: Camunda's routes, and replays. Unknown fields and parameters are refused.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, RawQuery, State};
use axum::http::{Method, StatusCode};
use axum::response::Response;
use jiff::Timestamp;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use skep_admin::exporters::{DesiredState, ExporterChange};
use skep_admin::{
    Admin, ChangeExporter, GetCluster, GetClusterState, GetExporterDirectives, ListExporters,
    Reply, RequestError,
};

use crate::admission::read_body;
use crate::responses::{failed, json_response, ok};
use crate::views;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NoBody {}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct EnableBody {
    initialize_from: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ReplayBody {
    from: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct AcknowledgeBody {
    gap_ids: Vec<u64>,
}

/// `GET /actuator/exporters`.
pub async fn list(State(admin): State<Arc<dyn Admin>>) -> Response {
    ok(admin.call(ListExporters {}).await)
}

/// The changes below `/actuator/exporters/{id}`: 202 with the plan of a cluster change.
pub async fn change(
    State(admin): State<Arc<dyn Admin>>,
    method: Method,
    Path(path): Path<String>,
    RawQuery(query): RawQuery,
    body: Body,
) -> Response {
    let body = match read_body(body).await {
        Ok(body) => body,
        Err(refusal) => return *refusal,
    };
    let call = async { execute(&*admin, parse(&method, &path, query.as_deref(), &body)?).await };
    match call.await {
        Ok(plan) => json_response(StatusCode::ACCEPTED, &plan),
        Err(error) => failed(&error),
    }
}

fn parse(method: &Method, path: &str, query: Option<&str>, body: &[u8]) -> Reply<ChangeExporter> {
    let (id, operation) = path.split_once('/').unwrap_or((path, ""));
    let plain = |change| read(body).map(|NoBody {}| change);
    let change = match (method.as_str(), operation) {
        ("POST", "disable") => plain(ExporterChange::Disable)?,
        ("DELETE", "") => plain(ExporterChange::Delete)?,
        ("DELETE", "replay") => plain(ExporterChange::CancelReplay)?,
        ("POST", "acknowledge") => ExporterChange::AcknowledgeGaps {
            ids: read::<AcknowledgeBody>(body)?.gap_ids,
        },
        ("POST", "enable") => {
            let other = read::<EnableBody>(body)?.initialize_from;
            ExporterChange::Enable {
                initialize_from: other.filter(|id| !id.is_empty()),
            }
        }
        ("POST", "replay") => {
            let ReplayBody { from } = read(body)?;
            let time: Timestamp = from.parse().map_err(|_| {
                RequestError::Invalid(format!(
                    "from is '{from}'; expected a time such as 2026-12-18T14:03:07Z"
                ))
            })?;
            ExporterChange::Replay {
                from_ms: u64::try_from(time.as_millisecond()).unwrap_or(0),
            }
        }
        _ => {
            let text = "Expected POST {id}/disable, {id}/enable, {id}/acknowledge or {id}/replay, or DELETE {id} or {id}/replay";
            return Err(RequestError::NotFound(text.to_owned()));
        }
    };
    Ok(ChangeExporter {
        id: id.to_owned(),
        change,
        dry_run: crate::query::is_dry_run(query)?,
    })
}

fn read<T: DeserializeOwned>(body: &[u8]) -> Reply<T> {
    let body = if body.trim_ascii().is_empty() {
        b"{}"
    } else {
        body
    };
    serde_json::from_slice(body).map_err(|error| {
        RequestError::Invalid(format!(
            "The body is not valid: {error}. Nothing was executed"
        ))
    })
}

async fn execute(admin: &dyn Admin, request: ChangeExporter) -> Reply<Value> {
    let (operation, state) = match request.change {
        ExporterChange::Disable => ("PARTITION_DISABLE_EXPORTER", Some(DesiredState::Disabled)),
        ExporterChange::Enable { .. } => ("PARTITION_ENABLE_EXPORTER", Some(DesiredState::Enabled)),
        ExporterChange::Delete => ("PARTITION_DELETE_EXPORTER", Some(DesiredState::Deleted)),
        ExporterChange::Replay { .. } => ("PARTITION_REPLAY_EXPORTER", None),
        ExporterChange::AcknowledgeGaps { .. } => ("PARTITION_ACKNOWLEDGE_GAPS", None),
        ExporterChange::CancelReplay => ("PARTITION_CANCEL_REPLAY", None),
    };
    let brokers = admin.call(GetCluster {}).await?;
    let mut directives = admin.call(GetExporterDirectives {}).await?;
    let zones = admin
        .call(GetClusterState {})
        .await
        .unwrap_or_default()
        .zones;
    let changed = admin.call(request).await?;
    let id = &changed.exporter_id;
    let current = views::topology(brokers.clone(), &zones, &directives);
    if let Some(state) = state {
        directives.entry(id.clone()).or_default().state = state;
    }
    let planned = brokers.iter().flat_map(|broker| {
        broker.partitions.iter().map(move |partition| {
            json!({"operation": operation, "brokerId": broker.id, "partitionId": partition.id, "exporterId": id})
        })
    });
    Ok(json!({
        "changeId": changed.change_id,
        "currentTopology": current,
        "plannedChanges": Value::from_iter(planned),
        "expectedTopology": views::topology(brokers, &zones, &directives),
        "pendingBrokers": changed.pending_brokers,
    }))
}
