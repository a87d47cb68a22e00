//! Collects what only a broker knows for the verdict: votes, the recovery status, and the details of
//! its conditions.

use std::os::unix::fs::MetadataExt as _;
use std::time::{Duration, Instant};

use antidote::Mutex;
use skep_admin::verdict::Verdict;
use skep_admin::{RecoveryStatus, Reply};
use skep_dispatch::Brokers as _;
use skep_management::Node as _;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use crate::management::ManagedNode;

/// A backup store that does not answer must not hold back the other answers.
const STORE_WAIT: Duration = Duration::from_secs(2);

/// The last recovery status. Each takes a dozen requests to the store, and the console polls.
#[derive(Default)]
pub struct RecoveryCache(Mutex<Option<(Instant, Reply<RecoveryStatus>)>>);

impl RecoveryCache {
    /// Replaces it.
    pub fn set(&self, status: &Reply<RecoveryStatus>) {
        *self.0.lock() = Some((Instant::now(), status.clone()));
    }

    /// The status if it is younger than `age_max`, or else the result of `assess`.
    pub async fn get(
        &self,
        node: &ManagedNode,
        age_max: Duration,
        assess: impl Future<Output = Reply<RecoveryStatus>>,
    ) -> Reply<RecoveryStatus> {
        let cached = self.0.lock().clone();
        if let Some((_, status)) = cached.filter(|(at, _)| at.elapsed() < age_max) {
            return status;
        }
        let status = timeout(STORE_WAIT, assess).await.unwrap_or_else(|_| {
            // The monitor's restore point still holds, but not its lag.
            Ok(RecoveryStatus {
                milliseconds_behind: None,
                ..node.metrics.kept.recovery().unwrap_or_default()
            })
        });
        self.set(&status);
        status
    }
}

/// The verdict of this broker.
pub async fn verdict(
    node: &ManagedNode,
    recovery: impl Future<Output = Reply<RecoveryStatus>>,
) -> Verdict {
    let (recovery, members, store_shares_disk) =
        tokio::join!(biased; recovery, node.membership.members(), store_shares_disk(node));
    let (mut facts, own) = (node.router.verdict_facts(), node.router.own.0);
    let detailed = node.conditions().into_iter().map(|it| (own, it));
    // Only the summaries have the conditions that are added around the broker.
    facts.conditions.splice(..0, detailed);
    if facts.is_primary {
        facts.lacks_history = recovery.as_ref().is_ok_and(|it| it.lacks_index);
        facts.store_shares_disk = store_shares_disk;
        (facts.recovery, facts.members) = (Some(recovery), Some(members));
    }
    facts.now_ms = skep_system::clock::now_ms();
    facts.verdict()
}

async fn store_shares_disk(node: &ManagedNode) -> bool {
    let Some(store) = node.store_directory.clone() else {
        return false;
    };
    let data = node.data.clone();
    let compared = spawn_blocking(move || {
        let [store, data] = [store, data].map(|path| path.metadata().ok().map(|it| it.dev()));
        store.is_some() && store == data
    });
    matches!(timeout(STORE_WAIT, compared).await, Ok(Ok(true)))
}
