//! The role of the site and the lag of a standby, for every authenticated caller.

use skep_admin::GetStandby;
use skep_admin::standby::StandbyStatus;
use skep_gateway::limits::{STANDBY_STATUS_AGE_MAX, STANDBY_STATUS_TIMEOUT};
use skep_protocol::node_message::SiteRole;
use tokio::time::{Instant, timeout};

use crate::admin::call;
use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::answers;

answers! {
    /// The role of this site.
    Site {
        /// `PRIMARY`, `FENCED` or `STANDBY`. Only a primary accepts commands.
        role: &'static str,
        /// A standby has all work up to this time, in epoch milliseconds.
        data_until_ms: Option<u64>,
        /// The age of a standby's data, including its delay; null if unknown.
        lag_ms: Option<u64>,
        delay_ms: Option<u64>,
        /// The problems of a standby or a fenced site.
        problems: Vec<String>,
    }
}

/// Gets the role.
pub async fn status(asked: Asked, (): ()) -> Result<Json<Site>, Problem> {
    asked.query.require_known(&[])?;
    let topology = asked.gateway.brokers.topology();
    let status = match topology.site() {
        SiteRole::Primary => StandbyStatus::default(),
        SiteRole::Fenced | SiteRole::Standby => cached_status(&asked).await,
    };
    let following = status.following.as_ref();
    Ok(Json(Site {
        role: topology.site_name(),
        data_until_ms: following.and_then(|it| it.data_until_ms),
        lag_ms: following.and_then(|it| it.lag_ms),
        delay_ms: following.map(|it| it.delay_ms),
        problems: status.problems,
    }))
}

async fn cached_status(asked: &Asked) -> StandbyStatus {
    let mut cached = asked.gateway.standby_status.lock().await;
    let mut status = StandbyStatus {
        problems: vec!["No broker has reported its status".to_owned()],
        ..StandbyStatus::default()
    };
    match &*cached {
        Some((at, status)) if at.elapsed() < STANDBY_STATUS_AGE_MAX => return status.clone(),
        // A caller that disconnects has used its turn, too.
        _ => *cached = Some((Instant::now(), status.clone())),
    }
    if let Ok(Ok(reported)) = timeout(STANDBY_STATUS_TIMEOUT, call(asked, GetStandby {})).await {
        status = reported;
    }
    *cached = Some((Instant::now(), status.clone()));
    status
}
