//! The verdict on the cluster, for every authenticated caller.

use std::time::Duration;

use skep_admin::GetVerdict;
use skep_protocol::access::{IdSet, Permission, ResourceType};
use tokio::time::timeout;

use crate::admin::call;
use crate::asked::{Asked, Json};
use crate::problem::Problem;
use crate::shape::answers;

/// Every open console polls, and a recovery status costs requests to the backup store.
const RECOVERY_AGE_MS_MAX: u64 = 30_000;
/// After this time, the gateway answers with what it knows itself.
const BROKER_WAIT: Duration = Duration::from_secs(5);

answers! {
    /// The state of the cluster in brief.
    Verdict {
        /// Whether every partition takes commands.
        serves: bool,
        /// Whether it would still do so without any one broker; null if that is unknown.
        can_lose_broker: Option<bool>,
        /// Completes "a total loss now would cost".
        total_loss_cost: String,
        /// The cause of trouble that matters most.
        cause: Option<String>,
        /// The command for that cause.
        command: Option<String>,
    }
}

/// Gets a broker's verdict. Its causes may name paths and hosts, so callers who may not read the
/// system get the one that follows from the topology.
pub async fn get(asked: Asked, (): ()) -> Result<Json<Verdict>, Problem> {
    let mut of_broker = None;
    let permitted = (asked.caller).require(ResourceType::System, Permission::Read, IdSet::WILDCARD);
    if permitted.is_ok() {
        let request = GetVerdict {
            recovery_age_ms_max: RECOVERY_AGE_MS_MAX,
        };
        let answer = timeout(BROKER_WAIT, call(&asked, request)).await;
        of_broker = answer.ok().and_then(Result::ok);
    }
    let verdict = of_broker.unwrap_or_else(|| asked.gateway.brokers.verdict_facts().verdict());
    Ok(Json(Verdict {
        serves: verdict.serves,
        can_lose_broker: verdict.can_lose_broker,
        total_loss_cost: verdict.total_loss_cost,
        cause: verdict.cause,
        command: verdict.command,
    }))
}
