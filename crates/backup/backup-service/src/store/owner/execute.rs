//! Executes the actions of `skep_ownership`. A conditional write that loses is no error: the next
//! observation shows what came first.

use std::collections::BTreeMap;
use std::time::Duration;

use skep_admin::{LogEvidence, WriterStatus};
use skep_backup::history::{
    Cause, Planner, Recorded, Rollback, Search, Timeline, Tips, WriterSession, publish_key_floor,
};
use skep_backup::{BackupError, RetryPolicy, StoreOwner};
use skep_data_dir::{IdentityFile, KeptIdentity, write_store_owner};
use skep_ownership::{Action, Beginning, BranchMark, Comparison, ForkChange, Presence, Request};
use skep_system::clock::now_ms;
use tokio::time::sleep;
use tracing::{info, warn};

use super::OwnedStore;
use super::observe::{Observation, branch_key};
use crate::store::session::random_name;

/// How often a broker looks for the answer to its probe, or for further brokers.
const PAUSE: Duration = Duration::from_millis(200);

/// Where the brokers' logs ended at their start. A partition's new leader knows that best; otherwise
/// the shortest log counts, which has no abandoned entry.
fn branch_point(own: &LogEvidence, peers: &[Option<WriterStatus>]) -> Rollback {
    let (mut ends, mut time_ms) = (BTreeMap::new(), 0);
    let all = peers
        .iter()
        .flatten()
        .map(|peer| &peer.evidence)
        .chain([own]);
    let all = all.filter(|one| one.log == own.log);
    for evidence in all.clone() {
        // A partition's second leader has seen the time of the first one, not that of the copy.
        let is_successor = evidence.epochs.first().is_some_and(|first| {
            let mut epochs = all.clone().flat_map(|one| &one.epochs);
            epochs.any(|it| it.partition == first.partition && it.epoch < first.epoch)
        });
        if !is_successor {
            time_ms = evidence.time_ms.max(time_ms);
        }
        for &(partition, end) in &evidence.ends {
            let has_led = evidence.epochs.iter().any(|one| one.partition == partition);
            let ranked = (end > 0 && !has_led, end);
            let best = ends.entry(partition).or_insert(ranked);
            *best = ranked.min(*best);
        }
    }
    Rollback {
        from: own.log.clone(),
        has_all_work: own.has_all_work,
        ends: ends
            .into_iter()
            .map(|(partition, (_, end))| (partition, end))
            .collect(),
        time_ms,
    }
}

fn mark(recorded: &mut Recorded, own: &str, change: ForkChange) {
    let before = recorded.history.clone();
    recorded.history.set_marks(|one| {
        match one.log != own && before.last_of(&one.log) == Some(one) {
            true => change.apply(one.mark, Some(one) == before.current()),
            // The part of a log before a clone's work is open until its original continues.
            false => one
                .mark
                .filter(|_| change == ForkChange::Keep && before.last_of(own) != Some(one)),
        }
    });
}

/// The timeline that a returning cluster has written last. If a clone has continued its log, that
/// is the one before the move.
fn contested(log: &str, seen: &Observation) -> Option<u32> {
    let history = &seen.stored.head.history;
    let last = history.last_of(log)?;
    let is_here = |one: &&Timeline| seen.places.iter().any(|it| Some(it) == one.place.as_ref());
    let before_move = history.before_moves(log).filter(is_here).last();
    let own = match seen.facts.cluster.comparison {
        // The beginning of a timeline names only one broker's place.
        _ if history.current() == Some(last) => before_move.or(history.before_moves(log).last()),
        Comparison::Diverged if !is_here(&last) => before_move,
        _ => None,
    };
    Some(own.unwrap_or(last).number)
}

impl OwnedStore {
    /// Returns whether the observed history is still of use, with the session as last written.
    pub(super) async fn execute(
        &self,
        action: Action<String>,
        seen: &Observation,
    ) -> Result<bool, BackupError> {
        let log = seen.facts.cluster.log.clone().unwrap_or_default();
        let mut session = seen.session.clone();
        match action {
            Action::Pause => {
                sleep(PAUSE).await;
                // Another member may have changed it meanwhile.
                return Ok(session.intent != Some(seen.stored.head.revision)
                    && self.sessions.revision() == session.revision);
            }
            Action::Adopt(log) => self.adopt(&log, seen).await?,
            Action::Compare => self.compare(false).await?,
            Action::Diverge => self.continuity.branch_from(&log),
            Action::Probe => {
                return Ok(self.probe(seen).await? && self.sessions.revision() == session.revision);
            }
            Action::Join => {
                if session.asked_by.as_ref() == Some(&self.sessions.own.place) {
                    session = session.answered();
                }
                session.admit(&self.sessions.own);
            }
            Action::Acquire(log) => session = self.successor(log.unwrap_or_default(), seen),
            Action::Intend => session.intent = Some(seen.stored.head.revision),
            Action::Publish => match &seen.stored.owner {
                // The broker that began the timeline was interrupted.
                Some(owner) if seen.stored.stated.as_ref() != Some(&owner.key) => {
                    self.complete_origin(seen).await?;
                    self.store.put(StoreOwner::PATH, owner.encode()).await?;
                    return Ok(false);
                }
                _ => (session.log, session.abandoned) = (log, seen.fork),
            },
            Action::Contest | Action::Amend(_) | Action::Begin(..) => {
                self.change_history(action, &log, seen).await?;
                return Ok(false);
            }
        }
        match session == seen.session {
            true => Ok(self.sessions.revision() == session.revision),
            false => Ok(self.sessions.append(session).await?
                && self.sessions.revision() == seen.session.revision + 1),
        }
    }

    async fn change_history(
        &self,
        action: Action<String>,
        log: &str,
        seen: &Observation,
    ) -> Result<(), BackupError> {
        let mut recorded = match &seen.stored.recorded {
            Some(recorded) => recorded.clone(),
            None => self.recorded().await?,
        };
        match action {
            _ if recorded.head().revision != seen.stored.head.revision => return Ok(()),
            Action::Begin(beginning, change) => {
                self.begin(recorded, beginning, change, seen).await?;
                return Ok(());
            }
            Action::Amend(change) => mark(&mut recorded, log, change),
            _ => {
                warn!(
                    "another cluster has taken this cluster's place in the backup store; recording the fork"
                );
                let own = contested(log, seen);
                recorded
                    .history
                    .set_marks(|one| match Some(one.number) == own {
                        true => Some(BranchMark::Open),
                        false => one.mark,
                    });
            }
        }
        recorded.amend(&*self.store, &RetryPolicy::never()).await?;
        Ok(())
    }

    /// A session of all connected brokers, so that every later quorum knows one of its members.
    fn successor(&self, log: String, seen: &Observation) -> WriterSession {
        let former = &seen.session;
        let mut session = WriterSession {
            revision: former.revision,
            id: random_name(),
            abandoned: seen.fork.filter(|_| former.log == log),
            log,
            time_ms: now_ms(),
            former_intent: former
                .intent
                .or(former.former_intent)
                .filter(|it| *it == seen.stored.head.revision),
            ..WriterSession::default()
        };
        let others = seen.peers.iter().flatten().map(|peer| &peer.writer);
        for writer in others.chain([&self.sessions.own]) {
            session.admit(writer);
        }
        session
    }

    async fn probe(&self, seen: &Observation) -> Result<bool, BackupError> {
        let (session, cluster) = (&seen.session, &seen.facts.cluster);
        if seen.facts.session.may_run {
            let has_quorum = cluster.presence == Presence::Quorum;
            return self
                .sessions
                .probe(session, cluster.log.clone(), has_quorum)
                .await;
        }
        self.sessions.skip_probe(session);
        Ok(true)
    }

    pub(super) async fn compare(&self, precedes_start: bool) -> Result<(), BackupError> {
        if let Some((log, partitions)) = self.key().zip(self.continuity.uncompared()) {
            let tips = Tips::read(&*self.store, &log, &partitions, now_ms()).await?;
            self.continuity.set_tips(&log, tips, precedes_start);
        }
        Ok(())
    }

    async fn complete_origin(&self, seen: &Observation) -> Result<(), BackupError> {
        let Some(recorded) = &seen.stored.recorded else {
            return Ok(());
        };
        unless_full(
            recorded
                .complete_origin(&*self.store, &RetryPolicy::never())
                .await,
        )
    }

    pub(super) async fn publish_floor(&self) -> Result<(), BackupError> {
        let floor = self.continuity.published_floor();
        unless_full(publish_key_floor(&*self.store, floor, &RetryPolicy::never()).await)
    }

    async fn adopt(&self, log: &str, seen: &Observation) -> Result<(), BackupError> {
        let owner = seen.stored.owner.clone().filter(|it| it.key == log);
        if owner.is_some() {
            self.complete_origin(seen).await?;
        }
        let first = seen.stored.head.history.first_of(log);
        self.cache(&owner.unwrap_or_else(|| self.as_owner(log)), first)
    }

    fn cache(&self, owner: &StoreOwner, first: Option<&Timeline>) -> Result<(), BackupError> {
        let known = self
            .continuity
            .activation()
            .timelines
            .get(&owner.key)
            .copied();
        let number = known.unwrap_or(first.map_or(1, |it| it.number));
        self.name_timeline(number, &owner.key);
        write_store_owner(&self.directory, owner).map_err(|error| self.error(error.to_string()))?;
        self.owner.send_replace(Some(owner.clone()));
        // Last, so that a crash cannot leave the former key without the evidence against it.
        self.continuity.set_log(&owner.key, number);
        Ok(())
    }

    fn new_timeline(
        &self,
        recorded: &Recorded,
        beginning: Beginning,
        seen: &Observation,
    ) -> Timeline {
        let (activation, cluster) = (self.continuity.activation(), &seen.facts.cluster);
        let log = cluster.log.as_ref().unwrap_or(&activation.token);
        if beginning == Beginning::Branch {
            let log = branch_key(log, &seen.session);
            return Timeline {
                members: vec![log.clone()],
                rollback: Some(branch_point(&self.continuity.evidence(), &seen.peers)),
                ..Timeline::new(Cause::TakeOver, &log, now_ms())
            };
        }
        let (history, restored) = (&recorded.history, self.restored.as_ref());
        if let (Beginning::Move, Some(former)) = (beginning, history.current()) {
            return former.after_move(now_ms());
        }
        let is_first = history.all().iter().all(|one| one.log.is_empty());
        let cause = match beginning {
            _ if history.all().is_empty() => Cause::Start,
            Beginning::First if restored.is_some() => Cause::Restore,
            Beginning::First if activation.is_first_run || !is_first => Cause::EmptyStart,
            _ if is_first => Cause::Start,
            _ if cluster.request == Some(Request::InPlace) => Cause::Undo,
            _ => seen.stored.promotion.unwrap_or(Cause::TakeOver),
        };
        let members = match beginning {
            Beginning::First => seen.tokens.iter().map(|it| it.name.clone()).collect(),
            _ => vec![activation.token.clone()],
        };
        // A damaged file prevents the start of the broker.
        let kept = KeptIdentity::read(&self.directory).ok().flatten();
        let kept =
            kept.filter(|_| matches!(cause, Cause::Restore | Cause::Undo | Cause::Promotion));
        Timeline {
            incarnation: restored.map(|it| it.incarnation.clone()),
            origin: restored
                .filter(|_| history.first_of(log).is_none())
                .map(|it| it.origin.clone()),
            members,
            kept_identity: kept.map(|it| it.restore_id),
            legacy: is_first && !activation.is_first_run,
            ..Timeline::new(cause, log, now_ms())
        }
    }

    async fn begin(
        &self,
        mut recorded: Recorded,
        beginning: Beginning,
        change: ForkChange,
        seen: &Observation,
    ) -> Result<(), BackupError> {
        let (store, retry) = (&*self.store, RetryPolicy::never());
        let mut timeline = self.new_timeline(&recorded, beginning, seen);
        let (log, cause) = (timeline.log.clone(), timeline.cause);
        if recorded.history.first_of(&log).is_some() {
            let search = Search::any(timeline.began_ms, retry);
            // Without it, the start time separates the two timelines.
            let end = Planner::new(store, recorded.clone(), search)
                .coverage(&log)
                .await;
            timeline.resumed_ms = end.ok().flatten().map(|it| it.time_ms);
        }
        self.publish_floor().await?;
        mark(&mut recorded, &log, change);
        let begun = recorded
            .begin(store, timeline, self.as_owner(&log), &retry)
            .await?;
        if let Some(Recorded {
            history,
            owner: Some(owner),
            ..
        }) = begun
        {
            info!(
                timeline = history.all().len(),
                ?cause,
                "began a timeline in the backup store"
            );
            self.cache(&owner, history.first_of(&log))?;
        }
        Ok(())
    }
}

/// A full store can still be read and emptied, and a later check repeats the write.
fn unless_full(written: Result<(), BackupError>) -> Result<(), BackupError> {
    written
        .err()
        .filter(BackupError::is_transient)
        .map_or(Ok(()), Err)
}

#[cfg(test)]
mod tests {
    use skep_admin::LogMark;

    use super::*;

    #[test]
    fn a_change_of_leader_does_not_move_the_time_of_a_rollback() {
        let led = |partition, epoch, time_ms| LogEvidence {
            time_ms,
            epochs: vec![LogMark {
                partition,
                index: epoch,
                epoch,
                position: 0,
                time: None,
            }],
            ..LogEvidence::default()
        };
        let peers = [led(1, 3, 100), led(2, 7, 110)].map(|evidence| {
            Some(WriterStatus {
                evidence,
                ..WriterStatus::default()
            })
        });
        assert_eq!(branch_point(&led(1, 4, 900), &peers).time_ms, 110);
    }
}
