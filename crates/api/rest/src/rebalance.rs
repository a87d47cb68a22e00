//! The balance of leaderships. A rebalance ends before its request is answered, so none runs in
//! the background.

use std::collections::BTreeMap;

use jiff::Timestamp;
use skep_admin::{GetCluster, Rebalance};
use skep_dispatch::Leader;
use skep_protocol::PartitionId;
use skep_query::shown_instant;

use crate::admin::call;
use crate::asked::{Asked, Json, JsonText};
use crate::backups::Accepted;
use crate::dry_runs::{DRY_RUN, is_wanted};
use crate::problem::Problem;
use crate::shape::answers;
use crate::whole_cluster::PHYSICAL_TENANT;

const BALANCED: &str = "BALANCED";

answers! {
    /// Whether every partition is led by its preferred broker.
    ClusterBalance {
        /// `BALANCED` or `UNBALANCED`.
        state: &'static str,
        partitions: Vec<PartitionBalance>,
        /// The plan of a dry run, otherwise null.
        running_rebalance: Option<RebalancePlan>,
        /// Always null: no history is kept.
        last_completed_rebalance: Option<RebalancePlan>,
    }
    /// The leader of a partition.
    PartitionBalance {
        partition_id: u32,
        physical_tenant_id: &'static str,
        current_leader: Option<String>,
        desired_leader: String,
        state: &'static str,
    }
    /// What a rebalance would do.
    RebalancePlan {
        rebalance_id: i64,
        partitions: Vec<PlannedTransfer>,
        started_at: String,
        dry_run: bool,
        cancel_requested: bool,
    }
    /// A leadership that a rebalance would transfer.
    PlannedTransfer {
        partition_id: u32,
        physical_tenant_id: &'static str,
        current_leader: Option<String>,
        desired_leader: String,
        progress: &'static str,
        result: Option<String>,
    }
    /// Whether a rebalance was running in the background: never.
    RebalanceCancellation { was_running: bool }
}

const fn state(is_balanced: bool) -> &'static str {
    if is_balanced { BALANCED } else { "UNBALANCED" }
}

/// Gets the balance, as this gateway knows it.
pub async fn get(asked: Asked, (): ()) -> Result<Json<ClusterBalance>, Problem> {
    let mut preferred = BTreeMap::new();
    for broker in call(&asked, GetCluster {}).await? {
        for replica in broker.partitions {
            let best = preferred.entry(replica.id).or_default();
            *best = (replica.priority, broker.id).max(*best);
        }
    }
    let topology = asked.gateway.brokers.topology();
    let partitions = preferred.into_iter().map(|(id, (_, desired))| {
        let current = match topology.leader(PartitionId(id)) {
            Some(Leader::Known(node)) => Some(node.0),
            _ => None,
        };
        PartitionBalance {
            partition_id: id,
            physical_tenant_id: PHYSICAL_TENANT,
            current_leader: current.map(|node| node.to_string()),
            desired_leader: desired.to_string(),
            state: state(current == Some(desired)),
        }
    });
    let partitions: Vec<_> = partitions.collect();
    Ok(Json(ClusterBalance {
        state: state(partitions.iter().all(|one| one.state == BALANCED)),
        partitions,
        running_rebalance: None,
        last_completed_rebalance: None,
    }))
}

/// Transfers each leadership to the preferred broker.
pub async fn start(
    asked: Asked,
    JsonText(body): JsonText,
) -> Result<Accepted<ClusterBalance>, Problem> {
    if !matches!(body.trim_ascii(), b"" | b"{}") {
        let detail = "A rebalance has no settings. Send the request without a body";
        return Err(Problem::invalid_argument(detail));
    }
    let dry_run = is_wanted(&asked.query, &[DRY_RUN])?;
    if !dry_run {
        call(&asked, Rebalance {}).await?;
    }
    let Json(mut balance) = get(asked, ()).await?;
    balance.running_rebalance = dry_run.then(|| plan(&balance.partitions));
    Ok(Accepted(balance))
}

fn plan(partitions: &[PartitionBalance]) -> RebalancePlan {
    let unbalanced = partitions.iter().filter(|one| one.state != BALANCED);
    let transfers = unbalanced.map(|one| PlannedTransfer {
        partition_id: one.partition_id,
        physical_tenant_id: PHYSICAL_TENANT,
        current_leader: one.current_leader.clone(),
        desired_leader: one.desired_leader.clone(),
        progress: "PENDING",
        result: None,
    });
    let now = Timestamp::now().as_millisecond();
    RebalancePlan {
        rebalance_id: now,
        partitions: transfers.collect(),
        started_at: shown_instant(now),
        dry_run: true,
        cancel_requested: false,
    }
}

/// Answers that there is nothing to cancel.
pub async fn cancel(_: Asked, (): ()) -> Result<Json<RebalanceCancellation>, Problem> {
    Ok(Json(RebalanceCancellation { was_running: false }))
}
