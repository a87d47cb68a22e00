//! What the management API adds to `skep status`.

use std::time::Duration;

use http::Method;
use skep_admin::PreviousData;
use skep_admin::verdict::Verdict;
use tokio::time::timeout;

use crate::addressing::Target;
use crate::backup::api::Api;
use crate::backup::schedule::recovery_line;
use crate::failure::Code;
use crate::management::Management;
use crate::restore::cluster::{KEPT, kept_line};
use crate::standby;

/// How long `skep status` waits for each answer about backups, which it can do without.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

/// What the management API adds to `skep status`.
#[derive(Default)]
pub struct StatusDetails {
    /// Lines for the operator.
    pub notes: Vec<String>,
    /// The verdict of a broker, if the API has answered.
    pub verdict: Option<Verdict>,
}

/// The data that restores have kept, and the recovery status, if the management API answers at once.
/// The status may then take as long as the timeout of the backup store. A site that
/// is not the primary has its lag and problems instead.
pub async fn status_details(target: &Target, is_primary: bool) -> StatusDetails {
    let Ok(management) = Management::connect(target).await else {
        return StatusDetails::default();
    };
    if !is_primary {
        let lines = timeout(STATUS_TIMEOUT, standby::inactive_lines(&management)).await;
        return StatusDetails {
            notes: lines.ok().flatten().unwrap_or_default(),
            ..StatusDetails::default()
        };
    }
    let answer = timeout(STATUS_TIMEOUT, management.call(Method::GET, KEPT, None)).await;
    if let Ok(Err(failure)) = &answer
        && failure.code() == Code::Refused
    {
        return StatusDetails {
            notes: vec![format!("Backups are not shown, because {failure}")],
            verdict: None,
        };
    }
    let (Ok(Ok((_, body))), Ok(api)) = (answer, Api::new(target).await) else {
        return StatusDetails::default();
    };
    let kept: Vec<PreviousData> = serde_json::from_slice(&body).unwrap_or_default();
    let (recovery, exporters) =
        tokio::join!(api.recovery(), crate::exporters::status_lines(&management));
    // The broker reuses the recovery status, so that both agree.
    let verdict = management
        .call(Method::GET, "/actuator/cluster/verdict", None)
        .await;
    let lines = kept.iter().map(kept_line).chain(recovery_line(&recovery));
    StatusDetails {
        notes: lines.chain(exporters).collect(),
        verdict: verdict
            .ok()
            .and_then(|(_, body)| serde_json::from_slice(&body).ok()),
    }
}
