//! Changes the record: by compare-and-set with a quorum, or by force.

use futures::stream::{FuturesUnordered, StreamExt as _};
use tokio::time::sleep;
use tracing::{info, warn};

use super::Register;
use crate::acceptor::{Ballot, Proposal, Step, Tally, Vote};
use crate::limits::{ATTEMPTS_MAX, BACKOFF};
use crate::message::Summary;
use crate::state::State;
use crate::{ClusterRecord, Request};

/// Why a change is not confirmed. Another broker may still complete it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ChangeError {
    /// The record was not created yet, or has not admitted this broker.
    #[error("this broker has no cluster record yet; ask another broker, or try again")]
    NoRecord,
    /// Too few voters have stored their votes.
    #[error(
        "no majority of the brokers has stored the change. Start the missing brokers, with empty data directories if theirs are lost, and check their disks"
    )]
    NoQuorum,
    /// The result could never be changed again.
    #[error("the change would leave the cluster record without a voter; keep one")]
    NoVoters,
    /// These connected brokers are not known to act on the change.
    #[error("the brokers {0:?} have not confirmed the change; see their logs")]
    Unconfirmed(Vec<u32>),
}

/// The choice of one version.
struct Instance {
    /// Has the preceding version.
    base: Summary,
    voters: Vec<u32>,
    majority: usize,
}

impl Register {
    /// Applies `edit` to the latest version, and returns the next one. After a conflict it is
    /// applied again, possibly to its own result, so it must be idempotent.
    pub async fn change(
        &self,
        edit: impl Fn(&mut ClusterRecord),
    ) -> Result<ClusterRecord, ChangeError> {
        let next = |state: &State| {
            let mut record = state.record()?.clone();
            edit(&mut record);
            // A new member votes from its first version on.
            state.admit(&mut record);
            Some(record)
        };
        self.propose(next).await?.ok_or(ChangeError::NoRecord)
    }

    /// Creates the record from `initial` if the cluster has none, admits new directories, and
    /// records pending switches and the facts that `edit` adds. Without news it sends nothing.
    pub async fn reconcile(
        &self,
        initial: Option<&ClusterRecord>,
        edit: impl Fn(&mut ClusterRecord),
    ) -> Result<(), ChangeError> {
        let next = |state: &State| {
            // A broker that has not answered yet may have a record.
            let is_first = !state.awaits_admission()
                && state.peers.values().all(|peer| peer.summary.is_some());
            let mut record = state.record().or(initial.filter(|_| is_first))?.clone();
            state.admit(&mut record);
            edit(&mut record);
            (state.record() != Some(&record)).then_some(record)
        };
        let rank = {
            let state = self.state.borrow();
            if next(&state).is_none() {
                return Ok(());
            }
            state.peers.range(..state.own.node).count() as u32
        };
        // All brokers notice most news at the same time.
        sleep(BACKOFF * rank).await;
        if self.state.borrow().has_lost_quorum() {
            self.force().await?;
        }
        self.propose(next).await.map(drop)
    }

    /// Continues from this broker's copy without a quorum. The connected brokers become the voters.
    /// The new epoch supersedes any version that the others have chosen meanwhile.
    pub async fn force(&self) -> Result<(), ChangeError> {
        self.force_change(|_| {}).await
    }

    /// The same, with an edit.
    pub async fn force_change(
        &self,
        edit: impl FnOnce(&mut ClusterRecord),
    ) -> Result<(), ChangeError> {
        let mut forced = Err(ChangeError::NoRecord);
        self.update(|state| {
            let Some(mut record) = state.record().cloned() else {
                return;
            };
            edit(&mut record);
            for member in record.members.values_mut() {
                member.directory = None;
            }
            state.admit(&mut record);
            forced = self.successor(state, record).map(|mut record| {
                record.epoch = record.epoch.saturating_add(1);
                state.learn(&record);
                record.epoch
            });
        });
        let epoch = forced?;
        warn!(
            epoch,
            "the cluster record continues from this broker's copy, without a quorum of its former data directories"
        );
        self.store()
            .await
            .then_some(())
            .ok_or(ChangeError::NoQuorum)
    }

    /// Numbers `record` as the next version.
    fn successor(
        &self,
        state: &State,
        record: ClusterRecord,
    ) -> Result<ClusterRecord, ChangeError> {
        record.voters().next().ok_or(ChangeError::NoVoters)?;
        let base = state.record();
        let new_id = || format!("{:016x}{:016x}", self.random(), self.random());
        Ok(ClusterRecord {
            cluster_id: base.map_or_else(new_id, |base| base.cluster_id.clone()),
            epoch: base.map_or(0, |base| base.epoch),
            version: base.map_or(1, |base| base.version.saturating_add(1)),
            nonce: self.random() as u32,
            ..record
        })
    }

    /// Proposes the result of `next` until it is chosen, or `None`.
    async fn propose(
        &self,
        next: impl Fn(&State) -> Option<ClusterRecord>,
    ) -> Result<Option<ClusterRecord>, ChangeError> {
        let _proposing = self.proposing.lock().await;
        let mut round = 0;
        for attempt in 0..ATTEMPTS_MAX {
            let (instance, wanted) = {
                let state = self.state.borrow();
                let Some(record) = next(&state) else {
                    return Ok(None);
                };
                if !state.has_quorum() {
                    break;
                }
                round = state
                    .durable
                    .acceptor
                    .promised
                    .round
                    .max(round)
                    .saturating_add(1);
                let instance = Instance {
                    base: state.summary(),
                    voters: state.present_voters().collect(),
                    majority: state.majority(),
                };
                (instance, self.successor(&state, record)?)
            };
            match self.choose(&instance, round, &wanted).await {
                Ok(chosen) if chosen == wanted => return Ok(Some(chosen)),
                Ok(_) => {}
                Err(highest) => {
                    round = round.max(highest.round);
                    sleep(BACKOFF * (1 << attempt) / 100 * (self.random() % 100) as u32).await;
                }
            }
        }
        Err(ChangeError::NoQuorum)
    }

    /// Runs one ballot. It chooses `wanted`, unless another proposal may have been chosen already.
    async fn choose(
        &self,
        instance: &Instance,
        round: u64,
        wanted: &ClusterRecord,
    ) -> Result<ClusterRecord, Ballot> {
        let nonce = self.random();
        let ballot = Ballot { round, nonce };
        let accepted = self.poll(instance, Step::Prepare(ballot)).await?;
        let record = accepted.map_or_else(|| wanted.clone(), |proposal| proposal.record);
        let proposal = Proposal { ballot, record };
        self.poll(instance, Step::Accept(proposal.clone())).await?;
        let record = proposal.record;
        self.update(|state| state.learn(&record));
        info!(
            cluster_id = record.cluster_id,
            version = record.version,
            "changed the cluster record"
        );
        Ok(record)
    }

    /// Returns the latest proposal that a granting majority had accepted, or else a higher ballot.
    async fn poll(&self, instance: &Instance, step: Step) -> Result<Option<Proposal>, Ballot> {
        let request = Request {
            sender: instance.base.clone(),
            step: Some(step),
        };
        let mut responses = FuturesUnordered::new();
        for node in &instance.voters {
            responses.push(self.send(*node, request.clone()));
        }
        let mut granted = Tally::default();
        loop {
            if let Some(accepted) = granted.result(instance.majority) {
                return Ok(accepted.cloned());
            }
            let response = responses.next().await.ok_or_else(Ballot::default)?;
            match response.and_then(|response| response.vote) {
                Some(Vote::Granted(accepted)) => granted.0.push(accepted),
                Some(Vote::Rejected(higher)) => return Err(higher),
                None if self.record() != instance.base.record => return Err(Ballot::default()),
                None => {}
            }
        }
    }
}
