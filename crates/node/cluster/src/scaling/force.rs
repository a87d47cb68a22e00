//! Continues the partitions whose remaining voters are no quorum, after a forced removal.
//!
//! **Invariant**: only the best remaining log is forced. All survivors have answered, and none can
//! receive entries any more, since no leader can be elected; so all of them choose alike.

use std::cmp::Reverse;

use futures::future::join_all;
use skep_admin::record::ClusterRecord;
use skep_admin::scaling::Operation;
use skep_protocol::PartitionId;
use skep_protocol::quorum;
use skep_raft::EntryId;
use skep_system::clock::now_ms;
use tracing::warn;

use super::Scaling;
use super::survey::Question;

impl Scaling {
    /// Works on all such partitions at once, since each is unavailable until then.
    pub(super) async fn force_partitions(&self, record: &ClusterRecord) {
        let pending = record.change.iter();
        let pending = pending.flat_map(|it| it.operations.iter().skip(it.completed));
        let forced = pending.filter_map(|operation| match operation {
            Operation::PartitionForceReconfigure { partition, brokers } => {
                Some(self.force(*partition, brokers))
            }
            _ => None,
        });
        join_all(forced).await;
    }

    async fn force(&self, partition: u32, survivors: &[u32]) -> Option<()> {
        let (own, id) = (self.config.node_id, PartitionId(partition));
        let replica = self.router.local.partitions.get(id)?;
        let raft = replica.raft.get().filter(|_| survivors.contains(&own))?;
        let voters = raft.members().voters;
        let remaining = survivors
            .iter()
            .filter(|it| voters.contains(&u64::from(**it)));
        if quorum::is_majority(remaining.count(), voters.len())
            || self.router.view.leader(id).is_some()
        {
            return None;
        }
        let ask = |&broker: &u32| async move {
            let log = self.ask(broker, Question::Status).await?.log(partition);
            // An empty replica starts only when the partition has a voter with data.
            Some((log.map_or((0, 0), |it| it.last), Reverse(broker)))
        };
        let ends = join_all(survivors.iter().map(ask)).await;
        let ends: Vec<_> = ends.into_iter().collect::<Option<_>>()?;
        let ((term, index), Reverse(best)) = ends.into_iter().max()?;
        if best == own {
            warn!(
                partition,
                ?survivors,
                term,
                index,
                "the partition continues from this replica, without its former quorum"
            );
            self.host.force_voters(id, survivors.to_vec()).await;
        } else if raft
            .standing()
            .requires
            .is_none_or(|it| it > EntryId { term, index })
        {
            raft.recover(EntryId { term, index }, now_ms()).await;
        }
        Some(())
    }
}
