//! Collects what only a broker knows for the verdict: votes, the recovery status, and the details of
//! its conditions.

use std::time::{Duration, Instant};

use antidote::Mutex;
use skep_admin::conditions::Kind;
use skep_admin::members::MemberStatus;
use skep_admin::verdict::{Facts, Verdict};
use skep_admin::{RecoveryStatus, Reply};
use skep_dispatch::Brokers as _;
use skep_management::Node as _;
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

/// A full broker still votes, so its peers are safe to stop, but as a leader it refuses new work.
fn require_successors(members: &mut [MemberStatus], facts: &Facts) {
    let is_full =
        |id| (facts.conditions.iter()).any(|(node, it)| *node == id && it.is(Kind::DiskFull));
    let able = members.iter().filter(|it| !is_full(it.broker_id));
    let able = Vec::from_iter(able.map(|it| (it.broker_id, it.votes.clone())));
    for member in members {
        let has_successor = |partition| {
            (able.iter()).any(|(id, votes)| *id != member.broker_id && votes.contains(partition))
        };
        member.safe_to_stop &= member.leads.iter().all(has_successor);
    }
}

/// The verdict of this broker.
pub async fn verdict(
    node: &ManagedNode,
    recovery: impl Future<Output = Reply<RecoveryStatus>>,
) -> Verdict {
    let (recovery, mut members) = tokio::join!(biased; recovery, node.membership.members());
    let (mut facts, own) = (node.router.verdict_facts(), node.router.own.0);
    let detailed = node.conditions().into_iter().map(|it| (own, it));
    // Only the summaries have the conditions that are added around the broker.
    facts.conditions.splice(..0, detailed);
    require_successors(&mut members, &facts);
    if facts.is_primary {
        (facts.recovery, facts.members) = (Some(recovery), Some(members));
    }
    facts.now_ms = skep_system::clock::now_ms();
    facts.verdict()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_needs_a_follower_with_disk_space() {
        for (full, is_safe) in [(&[2][..], true), (&[1, 2], false)] {
            let mut members = [0, 1, 2].map(|broker_id| MemberStatus {
                broker_id,
                votes: vec![1],
                leads: Vec::from_iter((broker_id == 0).then_some(1)),
                safe_to_stop: true,
                ..MemberStatus::default()
            });
            let conditions = full.iter().map(|id| (*id, Kind::DiskFull.because("Full")));
            let facts = Facts {
                conditions: conditions.collect(),
                ..Facts::default()
            };
            require_successors(&mut members, &facts);
            assert_eq!(members.map(|it| it.safe_to_stop), [is_safe, true, true]);
        }
    }
}
