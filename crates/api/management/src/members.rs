//! The voters of the cluster, and the operator's decisions after a loss of data.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{RawQuery, State};
use axum::response::Response;
use serde::Deserialize;
use serde_json::json;
use skep_admin::{AcceptEmptyStart, Admin, GetClusterStatus, RecoverCluster, Reply, RequestError};

use crate::responses::ok;

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase", deny_unknown_fields)]
struct Options {
    dry_run: bool,
    force: bool,
}

fn options(query: Option<String>, body: &[u8]) -> Reply<Options> {
    let mut options = match body.trim_ascii() {
        [] => Options::default(),
        json => serde_json::from_slice(json).map_err(|error| {
            RequestError::Invalid(format!(
                "The body is not valid: {error}. Nothing was executed"
            ))
        })?,
    };
    options.dry_run |= crate::query::is_dry_run(query.as_deref())?;
    Ok(options)
}

/// `GET /actuator/cluster/status`.
pub async fn status(State(admin): State<Arc<dyn Admin>>) -> Response {
    ok(admin.call(GetClusterStatus {}).await)
}

/// `GET /actuator/cluster/verdict`.
pub async fn verdict(State(admin): State<Arc<dyn Admin>>) -> Response {
    // `skep status` has just asked for the recovery status, and prints both.
    let request = skep_admin::GetVerdict {
        recovery_age_ms_max: 1_000,
    };
    ok(admin.call(request).await)
}

/// `POST /actuator/cluster/recover`.
pub async fn recover(
    State(admin): State<Arc<dyn Admin>>,
    RawQuery(query): RawQuery,
    body: Bytes,
) -> Response {
    let recovered = async {
        let Options { dry_run, force } = options(query, &body)?;
        admin.call(RecoverCluster { dry_run, force }).await
    };
    ok(recovered.await)
}

/// `POST /actuator/cluster/acceptEmptyStart`.
pub async fn accept_empty_start(
    State(admin): State<Arc<dyn Admin>>,
    RawQuery(query): RawQuery,
    body: Bytes,
) -> Response {
    let accepted = async {
        let dry_run = options(query, &body)?.dry_run;
        let was_open = admin.call(AcceptEmptyStart { dry_run }).await?;
        Ok(json!({"dryRun": dry_run, "emptyStart": was_open}))
    };
    ok(accepted.await)
}
