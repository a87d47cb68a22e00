//! Continues partitions whose quorum has lost its data. Every step can be repeated.

use std::time::Duration;

use futures::future::join_all;
use skep_admin::members::{LostQuorum, QuorumRecovery};
use skep_admin::{RecoverCluster, Reply, RequestError};
use skep_protocol::PartitionId;
use skep_raft::EntryId;
use skep_system::clock::now_ms;
use tokio::time::{Instant, sleep, timeout};
use tracing::warn;

use super::quorum::groups;
use super::report::{Reports, Request};
use super::{Membership, UNSETTLED_INTERVAL};

/// How long the answer waits for the elections.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(10);

const BEHIND: &str = "Warning: a survivor may have been behind. Acknowledged work that only the other replicas had is then missing; what the backup store has of it stays restorable. A new timeline begins, and keys jump forward.";

impl Membership {
    /// The partitions that need a recovery.
    pub(super) fn losses(&self, reports: &Reports) -> Vec<LostQuorum> {
        let led = self.router.view.led();
        let unled = groups(&self.config).filter(|group| !led.contains(&group.id));
        unled.filter_map(|group| group.loss(reports)).collect()
    }

    /// Plans a recovery, and executes it unless this is a dry run.
    pub async fn recover(&self, request: RecoverCluster) -> Reply<QuorumRecovery> {
        self.await_expired_leases().await;
        let reports = self.reports();
        let partitions = self.losses(&reports);
        if let Some(reason) = self.refusal(&partitions, &reports, request.force) {
            return Err(RequestError::Conflict(format!(
                "{reason}. Nothing was changed"
            )));
        }
        if !request.dry_run {
            self.order(Request::Branch).await?;
            self.order(Request::Recover {
                partitions: partitions.clone(),
                term: now_ms(),
            })
            .await?;
            let view = &self.router.view;
            let is_led = |one: &LostQuorum| view.leader(PartitionId(one.partition_id)).is_some();
            let elected = timeout(
                ELECTION_TIMEOUT,
                view.until(|| partitions.iter().all(is_led)),
            );
            let text = "The recovery has begun, but not every partition has a leader yet: the survivors first copy their data. See 'skep cluster status'";
            elected
                .await
                .map_err(|_| RequestError::Timeout(text.to_owned()))?;
        }
        Ok(QuorumRecovery {
            dry_run: request.dry_run,
            partitions,
            warnings: vec![BEHIND.to_owned()],
        })
    }

    /// Polls the brokers. A leader that has just lost its quorum would hide its partition's loss.
    async fn await_expired_leases(&self) {
        let end = Instant::now() + self.config.cluster.elections.timeout * 3;
        loop {
            self.poll().await;
            let reports = self.reports();
            let lost = groups(&self.config).filter_map(|group| group.loss(&reports));
            if lost.count() == self.losses(&reports).len() || Instant::now() >= end {
                return;
            }
            sleep(UNSETTLED_INTERVAL).await;
        }
    }

    fn refusal(&self, losses: &[LostQuorum], reports: &Reports, force: bool) -> Option<String> {
        if self.router.view.led().len() as u32 == self.config.partitions_count {
            return Some("No recovery is needed: every partition has a leader".to_owned());
        }
        if let Some((broker, _)) = reports.iter().find(|(_, it)| it.is_partial) {
            return Some(format!(
                "Broker {broker} runs an earlier release; upgrade it first"
            ));
        }
        let refused = self.refused();
        if losses.is_empty() && !refused.is_empty() {
            return Some(format!(
                "This broker has nothing to continue from, and brokers {refused:?} run with the data of another restore. Run the command at one of them, or restore all brokers"
            ));
        }
        if losses.is_empty() {
            return Some("No partition has both a lost quorum and a surviving replica. Start all brokers, with empty data directories where the data is lost. If no replica is left, restore a backup".to_owned());
        }
        losses.iter().find_map(|LostQuorum { partition_id, absent, .. }| {
            let replicas = self.config.cluster.distribution.replicas(*partition_id).len();
            let hint = match absent.len() {
                0 => return None,
                count if count * 2 >= replicas => "",
                _ if force => return None,
                _ => ", or continue without them with --force",
            };
            if absent.iter().all(|one| refused.contains(one)) {
                return Some(format!("Brokers {absent:?} run with the data of another restore, which may be the more recent. To give it up, start them with empty data directories{hint}"));
            }
            Some(format!("Partition {partition_id} does not run on brokers {absent:?}, which may have more of its data. Start them, with empty data directories if theirs are lost{hint}"))
        })
    }

    /// Executes a request here and on all connected brokers.
    async fn order(&self, request: Request) -> Reply<()> {
        let request = &request;
        let others = self.connected().into_iter().map(|broker| async move {
            let error = self.ask(broker, request).await.err()?;
            Some(format!(
                "Broker {broker} has not confirmed the recovery: {error}. Repeat the command"
            ))
        });
        let (own, others) = tokio::join!(self.answer(request.clone()), join_all(others));
        own?;
        others
            .into_iter()
            .flatten()
            .next()
            .map_or(Ok(()), |text| Err(RequestError::Unavailable(text)))
    }

    /// Continues the cluster record from this broker's copy, if it has one and no quorum.
    pub(super) async fn recover_record(&self) {
        if let Some(register) = self.router.nodes.record()
            && register.record().is_some()
            && !register.has_quorum()
            && let Err(error) = register.force().await
        {
            warn!(%error, "the recovered cluster record is not stored yet");
        }
    }

    /// Lets this broker's replica vote for the survivor.
    pub(super) async fn accept_loss(&self, loss: &LostQuorum, term: u64) {
        let Some(partition) = self
            .router
            .local
            .partitions
            .get(PartitionId(loss.partition_id))
        else {
            return;
        };
        // An empty replica starts only once the survivor votes.
        while partition.raft.get().is_none() && partition.failure().is_none() {
            sleep(UNSETTLED_INTERVAL).await;
        }
        if let Some(raft) = partition.raft.get() {
            warn!(?loss, "an operator has accepted the loss of a quorum");
            raft.recover(
                EntryId {
                    term: loss.last_term,
                    index: loss.last_index,
                },
                term,
            )
            .await;
        }
    }
}
