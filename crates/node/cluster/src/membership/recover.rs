//! Continues partitions whose quorum has lost its data. Every step can be repeated.

use std::time::Duration;

use futures::future::join_all;
use skep_admin::members::{LostQuorum, QuorumRecovery};
use skep_admin::{RecoverCluster, Reply, RequestError};
use skep_protocol::PartitionId;
use skep_protocol::quorum;
use skep_raft::EntryId;
use skep_system::clock::now_ms;
use tokio::time::{Instant, sleep, timeout};
use tracing::warn;

use super::quorum::groups;
use super::report::{Content, Replica, Reports, Request};
use super::{DIVERGED, Membership, UNSETTLED_INTERVAL};

/// How long the answer waits for the elections.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(10);

/// How long it waits for brokers that restart without their data.
const REJOIN_TIMEOUT: Duration = Duration::from_secs(15);

const BEHIND: &str = "Warning: a survivor may have been behind. Acknowledged work that only the other replicas had is then missing; what the backup store has of it stays restorable. A new timeline begins, and keys jump forward.";

impl Membership {
    /// The refused or diverged brokers that a recovery would empty.
    fn stranded(&self) -> Reports {
        let diverged = self.peers().into_iter().filter(|(_, it)| it.has_diverged);
        let (connected, state) = (self.connected(), self.state());
        let all = state
            .strangers()
            .filter_map(|(broker, it)| Some((broker, it.report.clone()?)));
        let mut all: Reports = all.collect();
        all.retain(|_, it| {
            it.yields_to_recovery()
                && !connected
                    .iter()
                    .chain([&self.config.node_id])
                    .any(|one| it.connected.contains(one))
        });
        all.extend(diverged);
        all
    }

    /// The partitions whose voters are no quorum, even if they still have a leader.
    fn lost_quorums(&self) -> Vec<LostQuorum> {
        let mut reports = self.stranded();
        for report in reports.values_mut() {
            report
                .replicas
                .values_mut()
                .for_each(|one| *one = Replica::default());
        }
        let reports: Reports = self.reports().into_iter().chain(reports).collect();
        groups(&self.config)
            .filter_map(|group| group.loss(&reports))
            .collect()
    }

    /// The partitions that need a recovery.
    pub(super) fn losses(&self) -> Vec<LostQuorum> {
        let (led, mut losses) = (self.router.view.led(), self.lost_quorums());
        losses.retain(|loss| !led.contains(&loss.partition_id));
        losses
    }

    /// Plans a recovery, and executes it unless this is a dry run.
    pub async fn recover(&self, request: RecoverCluster) -> Reply<QuorumRecovery> {
        // A leader that has just lost its quorum would hide its partition's loss.
        let lease = self.config.cluster.elections.timeout * 3;
        self.poll_until(lease, || self.lost_quorums() == self.losses())
            .await;
        let partitions = self.losses();
        if let Some(reason) = self.refusal(&partitions, request.force) {
            return Err(RequestError::Conflict(format!(
                "{reason}. Nothing was changed"
            )));
        }
        let mut warnings = vec![BEHIND.to_owned()];
        warnings.extend(self.without_survivor());
        if !request.dry_run {
            self.gather().await?;
            self.branch().await?;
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
            warnings,
        })
    }

    /// Polls the brokers until a condition holds, and returns whether it does.
    async fn poll_until(&self, limit: Duration, holds: impl Fn() -> bool) -> bool {
        let end = Instant::now() + limit;
        self.poll().await;
        while !holds() && Instant::now() < end {
            sleep(UNSETTLED_INTERVAL).await;
            self.poll().await;
        }
        holds()
    }

    /// Makes the stranded brokers set their data aside, and rejoin as empty replicas.
    async fn gather(&self) -> Reply<()> {
        let brokers = Vec::from_iter(self.stranded().into_keys());
        self.state().recovering_until = Some(Instant::now() + REJOIN_TIMEOUT);
        let have_joined = || {
            brokers
                .iter()
                .all(|one| self.peers().get(one).is_some_and(|it| !it.has_diverged))
        };
        let have_joined = self.poll_until(REJOIN_TIMEOUT, have_joined).await;
        self.state().recovering_until = None;
        have_joined.then_some(()).ok_or_else(|| {
            RequestError::Timeout(format!(
                "Brokers {brokers:?} have not rejoined yet. See their logs, and repeat the command"
            ))
        })
    }

    /// Names the partitions that a recovery would leave without a leader.
    fn without_survivor(&self) -> Option<String> {
        let reports = self.reports();
        let has_data = |id| {
            let mut replicas = reports.values().filter_map(|it| it.replicas.get(&id));
            replicas.any(|one| one.content() != Content::Empty)
        };
        let all = 1..=self.config.partitions_count();
        let lost = Vec::from_iter(all.filter(|id| !has_data(*id)));
        (!lost.is_empty()).then(|| format!(
            "No running broker has data of partitions {lost:?}, so they stay unavailable. Put their volumes back, or restore a backup on all brokers"
        ))
    }

    fn refusal(&self, losses: &[LostQuorum], force: bool) -> Option<String> {
        if self.router.view.led().len() as u32 == self.config.partitions_count() {
            return Some("No recovery is needed: every partition has a leader".to_owned());
        }
        if self.report().has_diverged {
            return Some(format!(
                "This broker has work that the others lack. {DIVERGED}"
            ));
        }
        let mut stranded = self.stranded();
        stranded.retain(|_, it| it.content == Content::Used);
        if let Some(broker) = stranded
            .keys()
            .next()
            .filter(|_| !force || losses.is_empty())
        {
            let hint = if losses.is_empty() {
                ""
            } else {
                ". To set its data aside instead, add --force"
            };
            return Some(format!(
                "Broker {broker} has other data, which may be the more recent: see 'skep backup timeline'. To continue from that, run the command there{hint}"
            ));
        }
        if losses.is_empty() {
            return Some("No partition has both a lost quorum and a surviving replica. Start all brokers, with empty data directories where the data is lost. If no replica is left, restore a backup".to_owned());
        }
        if let Some(text) = self.without_survivor().filter(|_| !force) {
            return Some(format!("{text}. To recover only the others, add --force"));
        }
        losses.iter().find_map(|LostQuorum { partition_id, absent, .. }| {
            let replicas = self.config.cluster.replicas(*partition_id).len();
            let hint = match absent.len() {
                0 => return None,
                count if !quorum::survives(count, replicas) => "",
                _ if force => return None,
                _ => ", or continue without them with --force",
            };
            Some(format!("Partition {partition_id} does not run on brokers {absent:?}, which may have more of its data. Start them, with empty data directories if theirs are lost{hint}"))
        })
    }

    /// Makes keys jump and a timeline begin, before any connected broker next leads.
    pub(crate) async fn branch(&self) -> Reply<()> {
        self.order(Request::Branch).await
    }

    /// Whether the best remaining replicas have all work that the backup store has.
    pub(super) async fn has_stored_work(&self) -> bool {
        let reports = self.reports();
        let ends = groups(&self.config).filter_map(|group| {
            let replicas = || reports.values().filter_map(|it| it.replicas.get(&group.id));
            // A partition that has kept its quorum has lost nothing, and its archive grows.
            let is_intact = quorum::is_majority(
                replicas().filter(|it| it.votes).count(),
                group.brokers.len(),
            );
            let best = replicas().map(|it| it.last).max();
            (!is_intact).then(|| (group.id, best.map_or(0, |(_, index)| index + 1)))
        });
        let ends = Vec::from_iter(ends);
        match self.host.store() {
            Some(store) => store.recover_at(ends).await,
            None => false,
        }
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
        if let Some(register) = self.router.local.role.record()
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
