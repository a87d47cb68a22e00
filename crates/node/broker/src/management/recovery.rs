//! Collects the leaders' reports, which the recovery status compares with the backup store.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::FutureExt;
use futures::future::join_all;
use skep_admin::{ArchiveProgress, AssessRecovery, BrokerReport, GetBroker, RecoveryStatus, Reply};
use skep_backup::RetryPolicy;
use skep_backup::history::Search;
use skep_backup_service::recoverability::{self, Present};
use skep_cluster::drain::coordinator::{Scope, drain};
use skep_ownership::{Access, Admission};
use skep_partition::Bookkeeping;
use skep_protocol::{Feature, NodeId, PartitionId};
pub use skep_recovery::planning::refused;
use skep_system::clock::now_ms;
use tokio::time::{sleep, timeout};
use tracing::{error, info, warn};

use crate::management::ManagedNode;
use crate::operations::admin_of;

/// The partition whose leader keeps the backups.
pub const KEEPING: PartitionId = PartitionId(1);
/// How long a base backup, and the last assessment, may each delay a stop.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// How often a stopping broker looks for the base backup.
const BASE_POLL: Duration = Duration::from_millis(200);
const NO_ANSWER: &str = "it does not answer";
/// How long another broker may take for its report.
pub const REPORT_TIMEOUT: Duration = Duration::from_secs(2);

/// Another broker's report about itself.
pub async fn report_of(node: &ManagedNode, broker: NodeId) -> Option<BrokerReport> {
    admin_of(&node.router, broker, REPORT_TIMEOUT)
        .call(GetBroker {})
        .await
        .ok()
}

/// With a continuous backup, the state of each partition's archive.
pub async fn archives(node: &ManagedNode) -> Option<Vec<Option<ArchiveProgress>>> {
    if !node.keeper.continuous {
        return None;
    }
    let partitions = (1..=node.partitions.count()).map(PartitionId);
    let leaders: Vec<_> = partitions
        .map(|id| (id, node.router.view.leader(id)))
        .collect();
    let mut others: BTreeSet<NodeId> = leaders.iter().filter_map(|(_, leader)| *leader).collect();
    others.remove(&node.router.own);
    let reports = others
        .into_iter()
        .map(|broker| async move { (broker, report_of(node, broker).await) });
    let reports: BTreeMap<_, _> = join_all(reports).await.into_iter().collect();
    let of = |(id, leader): (PartitionId, Option<NodeId>)| {
        let Some(report) = reports.get(&leader?) else {
            return node.router.local.journals.progress(id);
        };
        let replica = report
            .as_ref()?
            .replicas
            .iter()
            .find(|one| one.partition_id == id.0)?;
        // Release 6db3a4c5 reports only the lag.
        let lag = replica.journal_delay_ms.map(|lag_ms| ArchiveProgress {
            lag_ms,
            ..ArchiveProgress::default()
        });
        replica.archive.clone().or(lag)
    };
    Some(leaders.into_iter().map(of).collect())
}

/// Assesses on this broker what can be restored.
pub async fn assess(node: &ManagedNode, time_limit: Duration) -> Reply<RecoveryStatus> {
    let store = node.store_of_broker()?;
    let mut present = Present {
        log: None,
        archives: archives(node).await,
        now_ms: now_ms(),
    };
    let assessing = async {
        // This may begin the timeline. A store that refuses only writes can still be assessed.
        let (written, permit) = (
            store.owned.require(Access::Write).await,
            store.owned.permit(),
        );
        if permit.state.needs_choice() {
            return RecoveryStatus {
                problem: store.owned.problem(),
                ..recoverability::unknown(&present, "")
            };
        }
        let read = match permit.commands {
            Admission::Refuse => written,
            _ => store.owned.require(Access::Read).await,
        };
        if let Err(error) = read {
            return recoverability::unknown(&present, &error.to_string());
        }
        present.log = store.owned.key();
        recoverability::assess(&*store.blobs, &present).await
    };
    let assessed = timeout(time_limit, assessing).await;
    let mut status = assessed.unwrap_or_else(|_| recoverability::unknown(&present, NO_ANSWER));
    let indexes = node.router.local.role.indexes();
    status.lacks_index &= indexes.is_some();
    status.needs_backup |= status.lacks_index && indexes.is_some_and(|it| it.are_backed_up());
    // A broker that waits runs no partition, so it does not know the feature level.
    if status.needs_backup
        && !node.membership.awaits_decision()
        && node.keeper.continuous
        && !node.keeper.bases_take_api_ids
        && !node
            .router
            .view
            .feature_level()
            .supports(Feature::BaseBackups)
        && let Some(problem) = &mut status.problem
    {
        problem.push_str(". Base backups begin at feature level 6: finish the upgrade, or run 'skep backup take'");
    }
    node.metrics.kept.set_recovery(Some(status.clone()));
    Ok(status)
}

/// The same on the broker that keeps the backups, so that it takes one at once if that is needed.
pub async fn status(node: &ManagedNode, time_limit: Duration) -> Reply<RecoveryStatus> {
    node.store()?;
    if let Some(keeper) = node
        .router
        .view
        .leader(KEEPING)
        .filter(|keeper| *keeper != node.router.own)
    {
        let keeper = admin_of(&node.router, keeper, time_limit + REPORT_TIMEOUT);
        if let Ok(status) = keeper.call(AssessRecovery {}).await {
            return Ok(status);
        }
    }
    assess(node, time_limit).await
}

/// Whether the backup store has the work of a broker that has stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FinalArchiving {
    /// It has, or the broker had nothing to archive.
    Complete,
    /// It may lack acknowledged work. The log has the reason.
    Failed,
}

/// Archives all acknowledged work before the broker stops, or logs why it cannot be restored.
pub async fn archive_the_rest(node: &ManagedNode) -> FinalArchiving {
    // The others have left this broker's data behind, or it has none.
    if node.membership.departure().now_or_never().is_some() || node.membership.hold().is_some() {
        return FinalArchiving::Complete;
    }
    if !node.keeper.continuous || node.store.is_none() {
        return FinalArchiving::Complete;
    }
    if node.site.demoted().now_or_never().is_some() {
        // The log is closed, and the other brokers stop too, so none needs the leaderships.
        node.router.local.leave();
        return FinalArchiving::Complete;
    }
    let scope = match node.in_place.switched().now_or_never() {
        Some(()) => Scope::Cluster,
        None => Scope::Broker,
    };
    if scope == Scope::Broker {
        let _ = timeout(STOP_TIMEOUT, await_base(node)).await;
    }
    // The drain logs its own failure.
    if drain(&node.router, &node.cluster.layout(), scope)
        .await
        .is_err()
    {
        return FinalArchiving::Failed;
    }
    if node.site.superseded().now_or_never().is_some() {
        return FinalArchiving::Complete;
    }
    let Ok(status) = assess(node, STOP_TIMEOUT).await else {
        return FinalArchiving::Complete;
    };
    // Other leaders may have stopped since the drain, which is no loss.
    if status.restorable || status.base_backup_id.is_some() && !status.needs_backup {
        info!("final archiving is complete: the log archive has all acknowledged work");
        return FinalArchiving::Complete;
    }
    if status
        .problem
        .as_ref()
        .is_some_and(|it| it.ends_with(NO_ANSWER))
    {
        warn!(
            "final archiving has ended, but the store was too slow to confirm a restore point. Check 'skep backup timeline --store' before you delete the data directories"
        );
    } else {
        error!(
            reason = status.problem,
            "final archiving failed: the archived work may not be restorable. Keep the data directories until the cluster runs again and has taken a backup"
        );
    }
    FinalArchiving::Failed
}

/// Waits for a base backup that is due, as in the first seconds of a cluster: the archive is of no
/// use without it.
async fn await_base(node: &ManagedNode) {
    if node
        .metrics
        .kept
        .recovery()
        .is_some_and(|last| !last.needs_backup)
    {
        return;
    }
    while node.router.view.leader(KEEPING).is_some()
        && let Ok(status) = assess(node, STOP_TIMEOUT).await
        && status.needs_backup
        && !status.restorable
    {
        sleep(BASE_POLL).await;
    }
}

/// What a restore point must suit for this cluster.
pub fn search(node: &ManagedNode) -> Search {
    Search {
        partition_count: node.partitions.count(),
        state_version_max: Bookkeeping::VERSION,
        now_ms: now_ms(),
        retry: RetryPolicy::never(),
    }
}
