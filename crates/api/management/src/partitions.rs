//! Zeebe's operations on partitions. Those that Skep does not need are refused with the alternative.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;
use axum::response::Response;
use skep_admin::{Admin, ChangeProcessing, GetPartitions};

use crate::responses::{message, ok};

/// `POST /actuator/partitions/{operation}`, which answers like `GET /actuator/partitions`.
pub async fn change(
    State(admin): State<Arc<dyn Admin>>,
    Path(operation): Path<String>,
    RawQuery(query): RawQuery,
) -> Response {
    let is_paused = match operation.as_str() {
        "pauseProcessing" => true,
        "resumeProcessing" => false,
        other => return refuse(alternative(other)),
    };
    let changed = async {
        crate::query::read(query.as_deref(), &[], |_| Ok(()))?;
        admin.call(ChangeProcessing { is_paused }).await?;
        admin.call(GetPartitions {}).await
    };
    ok(changed.await.map(BTreeMap::from_iter))
}

fn alternative(operation: &str) -> &'static str {
    match operation {
        "pauseExporting" => {
            "Exporting is paused for the whole cluster, with POST /actuator/exporting/pause"
        }
        "softPauseExporting" => {
            "Exporting is paused for the whole cluster, with POST /actuator/exporting/pause?soft=true"
        }
        "resumeExporting" => {
            "Exporting is resumed for the whole cluster, with POST /actuator/exporting/resume"
        }
        "takeSnapshot" => {
            "Brokers write their state continuously, and shorten their logs by themselves. For a copy of the state, run 'skep backup take'"
        }
        "prepareUpgrade" => {
            "An upgrade needs no preparation. Run 'skep backup take', and restart the brokers one by one"
        }
        _ => "The operations on partitions are pauseProcessing and resumeProcessing",
    }
}

/// `/actuator/banning/{key}`.
pub async fn refuse_banning() -> Response {
    refuse(
        "Instances are not banned on request. Run 'skep instances suspend KEY', which can be undone, or 'skep instances cancel KEY'",
    )
}

/// `/actuator/flowControl`.
pub async fn refuse_flow_control() -> Response {
    refuse(
        "Flow control adapts by itself, and is not changed at run time. To limit the writes, restart the brokers with zeebe.broker.flowControl.write.enabled and .limit; to hold back one job type, run 'skep workers pause TYPE'",
    )
}

/// `/actuator/jobstreams` and `/actuator/jobstreams/client`.
pub async fn refuse_client_streams() -> Response {
    refuse(
        "GET /actuator/jobstreams/remote lists the job streams of this node's gateway, and 'skep workers' those of the cluster",
    )
}

fn refuse(alternative: &str) -> Response {
    let text = format!("{alternative}. Nothing was executed");
    message(StatusCode::BAD_REQUEST, &text)
}
