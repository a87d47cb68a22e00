//! How a member starts, and when it may vote.
//!
//! A member that has lost its disk has forgotten its votes and the entries that it acknowledged. If
//! it voted, two leaders could be elected in one term, or a leader that lacks entries committed
//! with this member's help. So a member that starts without data, or without the log that it had
//! according to its [`InitializedMarker`], is a **non-voting member**: it follows a leader, and its log
//! counts like any other, but it neither votes nor becomes a candidate until
//!
//! - a leader's entries show that it has every entry committed in that leader's term: that leader
//!   was elected without this member's vote, so it has all committed entries. It has also forgotten
//!   this member's earlier acknowledgements, with the first entries that did not match; or
//! - most members, including this one, know of no leader in the group's history: then nothing was
//!   ever committed, and the group starts. (Members that have lost their data, or that no leader
//!   has ever reached, would say the same. So a member may lose its data only while most members
//!   are others that vote and know of a leader.)
//!
//! A non-voting member does not follow every leader either: it may have promised a later leader to
//! ignore earlier ones, and entries may be committed on the strength of that promise. So it first
//! asks the other members for their terms. It needs so many answers that they include a member of
//! every majority that it was ever part of, and it does not follow a leader of an earlier term than
//! the latest of these.
//!
//! Its forgotten votes are then harmless. If all other members have answered, their terms include
//! those of all candidates that it can have voted for; once it follows a leader of such a term, it
//! votes in later terms only. If some have not answered, it does not vote before all candidates
//! have abandoned the elections that they had started, each after its own timeout.
//!
//! A **learner** that joins starts in the same way, but never starts the group. A non-voting member
//! counts majorities by the cluster record, since its log may be long out of date (`roster.rs`).
//!
//! A **restored** member may have been restored before, and have run since. So it is non-voting too.
//! The group starts if most members are newly restored and none that answers knows of a leader.
//!
//! A member that knows that it has **lost** a log never claims that the group has no history, and
//! does not start it: all committed entries may have been in the lost logs. If it remembers its
//! promises (`damaged.rs`), it follows and votes as it would have done with its log.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use bytes::Bytes;
use futures::future::join_all;
use skep_protocol::Index;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::handle::RaftHandle;
use crate::initialized::InitializedMarker;
use crate::log_store::LogStore;
use crate::memberships::is_changed;
use crate::node::RaftOptions;
use crate::peers::RaftPeers;
use crate::roster::Electorate;
use crate::rpc::{self, Append, AskVote, RpcError};
use crate::survey::Survey;
use crate::types::{LogId, Vote, log_id, vote};

/// Interval between two questions to the other members.
pub(crate) const ASK_EVERY: Duration = Duration::from_millis(100);
const LOG_GONE: &str = "the log is gone, and it may have had the only copy of acknowledged commands; put it back, or restore the data directory from a backup";
/// Timeout for an answer.
const ASK_TIMEOUT: Duration = Duration::from_secs(2);

/// Initializes an empty log.
pub(crate) async fn form(
    store: &LogStore,
    options: &RaftOptions,
    note: &dyn InitializedMarker,
) -> Result<(), String> {
    let text = |error: io::Error| error.to_string();
    if store.is_empty().map_err(text)? {
        begin(store, options, note.is_there().map_err(text)?).await?;
        // Written before the member promises anything: from now on, a missing log is noticed.
        return note.write().map_err(text);
    }
    if !note.is_there().map_err(text)?
        && let Err(error) = note.write()
    {
        tracing::warn!(%error, "the initialized marker could not be written; the next start tries again");
    }
    let members = options.voters();
    let next = options.applied.map_or(0, |(index, _)| index.0 + 1);
    let end = store.next_index().map_err(text)?;
    if end < next && options.is_only_voter() {
        // The member cannot have received content, so its log once contained all entries of the
        // state.
        return Err(format!(
            "the log ends before entry {end}, and the partition's state has entries up to {}: {LOG_GONE}",
            next - 1
        ));
    }
    if store.first_index().map_err(text)? > next && !options.is_only_voter() {
        tracing::warn!(
            "the log starts after the end of the partition's state; the replica starts over and catches up from the other brokers"
        );
        store.begin_anew().await.map_err(text)?;
        store.form(&members).await.map_err(text)?;
    }
    Ok(())
}

/// Initializes an empty log, without a vote unless the member is alone. Content of term 0 comes
/// from a restore.
async fn begin(store: &LogStore, options: &RaftOptions, has_begun: bool) -> Result<(), String> {
    let members = options.voters();
    let alone = options.is_only_voter();
    let has_lost = has_begun || store.has_lost();
    let may_be_first = !has_lost && options.applied.is_none_or(|(_, term)| term == 0);
    if alone && !may_be_first {
        return Err(LOG_GONE.to_owned());
    }
    let votes = alone;
    #[cfg(feature = "testkit")]
    let votes = votes
        || may_be_first && options.applied.is_some() && crate::testkit::faults().restored_votes;
    let begun = async {
        store.set_non_voting(!votes).await?;
        if has_lost && !store.has_lost() {
            store.set_lost().await?;
        }
        match options.applied {
            None => store.form(&members).await,
            Some((Index(index), term)) => store.form_after(&members, log_id(index, term)).await,
        }
    };
    let begun: Result<(), io::Error> = begun.await;
    begun.map_err(|error| error.to_string())
}

/// Whether a bug is planted that the defences against rollbacks would hide.
pub(crate) fn is_rollback_ignored() -> bool {
    cfg_select! {
        feature = "testkit" => crate::testkit::faults() != crate::testkit::Faults::NONE,
        _ => false,
    }
}

/// The entries that a candidate must have.
struct Required {
    /// The last entry before a loss, if the member remembers its promises or an operator has
    /// accepted the loss.
    had: Option<LogId>,
    /// The last entry that others knew to be committed when the member started.
    committed: Option<LogId>,
    /// The end of the longest other log, for a short time after the start.
    longest: Option<LogId>,
}

/// Whether a member may vote. Shared by all tasks that need to know.
pub(crate) struct VotingRights {
    pub store: LogStore,
    /// Whether the member has learned what is committed (`startup.rs`).
    surveyed: AtomicBool,
    /// Whether it has followed a leader since its start.
    followed: AtomicBool,
    /// Whether it has had all committed entries at some time since its start.
    caught_up: AtomicBool,
    diverged: AtomicBool,
    non_voting: AtomicBool,
    /// A leader's entries have shown that the member has all committed entries. This stays true
    /// even if there is no leader any more.
    proved: AtomicBool,
    /// Whether the group is known to have had a leader.
    has_history: bool,
    required: Mutex<Required>,
    /// Whether the member has all entries that it had before the loss.
    regained: AtomicBool,
    /// Whether the member has caught up without learning the membership.
    lacks_membership: AtomicBool,
    /// The terms of the other members.
    heard: OnceLock<Heard>,
    /// The time by which all elections have ended that began before the member started.
    elections_end: Instant,
    changed: Notify,
}

impl VotingRights {
    pub fn new(
        store: LogStore,
        longest_election: Duration,
        has_history: bool,
    ) -> Arc<VotingRights> {
        Arc::new(VotingRights {
            has_history,
            non_voting: AtomicBool::new(store.is_non_voting()),
            proved: AtomicBool::new(false),
            required: Mutex::new(Required {
                had: store.had(),
                committed: None,
                longest: None,
            }),
            surveyed: AtomicBool::new(false),
            followed: AtomicBool::new(false),
            caught_up: AtomicBool::new(false),
            diverged: AtomicBool::new(false),
            regained: AtomicBool::new(false),
            lacks_membership: AtomicBool::new(false),
            heard: OnceLock::new(),
            store,
            elections_end: Instant::now() + longest_election,
            changed: Notify::new(),
        })
    }

    pub fn is_non_voting(&self) -> bool {
        self.non_voting.load(Ordering::Acquire)
    }

    /// The last entry before the loss, if the member remembers it.
    pub fn had(&self) -> Option<LogId> {
        self.lock().had
    }

    fn lock(&self) -> MutexGuard<'_, Required> {
        self.required.lock()
    }

    /// The entry that a candidate must have.
    pub fn required(&self) -> Option<LogId> {
        let required = self.lock();
        required
            .committed
            .max(required.had.filter(|_| self.is_non_voting()))
    }

    pub fn longest(&self) -> Option<LogId> {
        self.lock().longest
    }

    pub fn set_longest(&self, longest: Option<LogId>) {
        self.lock().longest = longest;
    }

    fn require(&self, committed: Option<LogId>) {
        let mut required = self.lock();
        required.committed = required.committed.max(committed);
    }

    /// Notes what other members know to be committed.
    pub async fn learn(&self, survey: &Survey) {
        self.require(survey.committed());
        // The member must not start the group anew when they are gone.
        let is_news = self.is_non_voting() && !self.store.has_lost();
        if survey.committed().is_some()
            && is_news
            && let Err(error) = self.store.set_lost().await
        {
            tracing::warn!(%error, "the member could not record that its group has a history");
        }
    }

    /// Notes a message of a leader, which makes the survey unnecessary.
    pub fn hear_leader(&self, committed: Option<LogId>) {
        if !self.followed.swap(true, Ordering::AcqRel) {
            self.require(committed);
            self.end_survey();
        }
    }

    pub fn has_caught_up(&self) -> bool {
        self.caught_up.load(Ordering::Acquire)
    }

    pub fn has_followed(&self) -> bool {
        self.followed.load(Ordering::Acquire)
    }

    pub fn end_survey(&self) {
        self.surveyed.store(true, Ordering::Release);
    }

    pub fn is_surveyed(&self) -> bool {
        self.surveyed.load(Ordering::Acquire)
    }

    pub fn set_diverged(&self) {
        self.diverged.store(true, Ordering::Release);
    }

    pub fn has_diverged(&self) -> bool {
        self.diverged.load(Ordering::Acquire)
    }

    /// From now on the member acts as if its log had ended at `survivor`.
    pub async fn accept_loss(&self, survivor: LogId) {
        *self.lock() = Required {
            had: Some(survivor),
            committed: Some(survivor),
            longest: None,
        };
        self.end_survey();
        if self.is_non_voting() && self.store.last().is_ok_and(|last| last >= Some(survivor)) {
            self.promote().await;
        }
    }

    /// Whether the member may vote for a candidate whose last entry is `last`.
    pub fn may_vote_for(&self, last: Option<LogId>) -> bool {
        #[cfg(feature = "testkit")]
        if self.had().is_some() && crate::testkit::faults().memory_ignored {
            return true;
        }
        !self.is_non_voting() || self.had().is_some() && last >= self.had()
    }

    /// Whether the member may follow a leader.
    pub fn check_leader(&self, leader: &Vote) -> Result<(), Unfollowed> {
        if !self.is_non_voting() || self.had().is_some() {
            return Ok(());
        }
        match self.heard.get() {
            None => {
                skep_protocol::marks::hit("leader-before-terms-known");
                Err(Unfollowed::TermsUnknown)
            }
            Some(Heard { latest, .. }) if leader.leader_id.term < latest.leader_id.term => {
                Err(Unfollowed::Outdated(*latest))
            }
            Some(_) => Ok(()),
        }
    }

    /// Called when entries of a leader have been appended. Returns whether the member has earned
    /// the right to vote, which must then be granted.
    pub fn may_be_promoted_after(&self, append: &ProofOf) -> bool {
        self.caught_up
            .fetch_or(append.has_all_committed, Ordering::AcqRel);
        // A log that begins after the replica's content only has the record's guess.
        if append.is_changed && self.is_non_voting() && !self.store.has_changed_by(append.last) {
            self.lacks_membership
                .fetch_or(append.has_all_committed, Ordering::AcqRel);
            return false;
        }
        if self.is_non_voting() && append.has_all_committed {
            self.proved.store(true, Ordering::Release);
        }
        if self.had().is_some() && append.last >= self.had() {
            self.regained.store(true, Ordering::Release);
        }
        self.may_be_promoted()
    }

    fn may_be_promoted(&self) -> bool {
        if self.had().is_some() {
            return self.is_non_voting() && self.regained.load(Ordering::Acquire);
        }
        let proved = self.proved.load(Ordering::Acquire);
        let from_all = self.heard.get().is_some_and(|heard| heard.from_all);
        self.is_non_voting() && proved && (from_all || Instant::now() >= self.elections_end)
    }

    /// The member votes from now on, also after a restart.
    pub async fn promote(&self) {
        match self.store.set_non_voting(false).await {
            Ok(()) => {
                self.non_voting.store(false, Ordering::Release);
                self.changed.notify_one();
            }
            // The next entries trigger another attempt.
            Err(error) => {
                tracing::warn!(%error, "the member's voting rights could not be recorded")
            }
        }
    }

    /// Whether the group has had a leader, as far as the member knows.
    ///
    /// # Errors
    /// If the member has lost this information.
    pub fn has_history_with(&self, node: u64) -> Result<bool, io::Error> {
        if self.has_history || self.store.is_newly_restored() {
            return Ok(true);
        }
        if self.is_non_voting() && self.store.has_lost() {
            let had_entries = self.had().is_some_and(|had| had.index > 0);
            if had_entries || self.store.next_index()? > 1 {
                return Ok(true);
            }
            return Err(io::Error::other("it has lost its log"));
        }
        Ok(!self.is_non_voting() && self.store.has_history_with(node)?)
    }

    /// Waits until the member may vote. Meanwhile it asks the other members whether the group has a
    /// history at all.
    pub async fn await_promotion(&self, member: &RaftHandle) -> Promotion {
        let (group, own) = (member.group, member.node_id);
        while self.is_non_voting() {
            let electorate = member.roster.electorate();
            if self.heard.get().is_none()
                && let Some(heard) = ask_terms(group, own, &electorate, &*member.peers).await
            {
                // Only this task sets it.
                let _ = self.heard.set(heard);
            }
            self.ask_for_membership(member).await;
            // The leader may have failed before the member may vote.
            if self.may_be_promoted() {
                skep_protocol::marks::hit("promoted-without-leader");
                self.promote().await;
            } else if self.is_first_start(member).await {
                self.promote().await;
                if !self.is_non_voting() {
                    return Promotion::AsTheFirst;
                }
            }
            tokio::select! {
                () = self.changed.notified() => {}
                () = tokio::time::sleep(ASK_EVERY) => {}
            }
        }
        Promotion::ByFollowing
    }

    /// Asks the leader for an entry with the membership, if the member lacks one.
    async fn ask_for_membership(&self, member: &RaftHandle) {
        if self.lacks_membership.swap(false, Ordering::AcqRel)
            && !is_changed(&self.store.membership())
            && let Some(leader) = member.metrics().leader
        {
            let request = rpc::encode_restate();
            // The next entries trigger another attempt.
            let _ = (member
                .peers
                .call(member.group, leader, request, ASK_TIMEOUT))
            .await;
        }
    }

    /// Whether no leader can have existed since the member's content was created.
    async fn is_first_start(&self, member: &RaftHandle) -> bool {
        let is_restored = self.store.is_newly_restored();
        if self.store.has_lost() || self.had().is_some() || self.has_history && !is_restored {
            return false;
        }
        let electorate = member.roster.electorate();
        if member.roster.is_joining() || electorate.others.is_empty() {
            return false;
        }
        let survey = Survey::take(member).await;
        self.learn(&survey).await;
        match is_restored {
            _ if self.store.has_lost() => false,
            true => survey.is_first_start(member.node_id),
            false => !is_begun(member.group, &electorate, &*member.peers).await,
        }
    }
}

/// The terms of enough other members.
struct Heard {
    /// The member does not follow leaders of earlier terms.
    latest: Vote,
    /// Whether all other members have answered.
    from_all: bool,
}

/// Why a non-voting member does not follow a leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unfollowed {
    /// Too few of the other members have answered with their terms.
    TermsUnknown,
    /// There was a vote in a later term.
    Outdated(Vote),
}

/// How a member has earned the right to vote.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Promotion {
    /// The group had no history.
    AsTheFirst,
    /// The member has all committed entries.
    ByFollowing,
}

/// What a leader's entries prove about the member that has appended them.
pub(crate) struct ProofOf {
    has_all_committed: bool,
    /// The last entry of the request, or the one before it if the request has none.
    last: Option<LogId>,
    /// Whether the membership has changed up to that entry.
    is_changed: bool,
}

impl ProofOf {
    /// Created before openraft takes ownership of the request.
    pub fn of(append: &Append, is_changed: bool) -> ProofOf {
        let last = append.entries.last().map(|entry| entry.log_id);
        let last = last.or(append.prev_log_id);
        let term = append.vote.leader_id.term;
        let has = append
            .leader_commit
            .filter(|commit| **commit.committed_leader_id() == term)
            .is_some_and(|commit| last.is_some_and(|last| commit.index <= last.index));
        ProofOf {
            has_all_committed: has,
            last,
            is_changed,
        }
    }
}

/// Asks the other members for their terms. `None` unless the answers include a member of each
/// majority that `own` may have been part of.
async fn ask_terms(
    group: u32,
    own: u64,
    electorate: &Electorate,
    peers: &dyn RaftPeers,
) -> Option<Heard> {
    // No member votes in term 0; the answer contains the vote that it has given.
    let question = rpc::encode_pre_vote(&AskVote::new(vote(0, own, false), None));
    let (answered, votes) = ask_all(group, electorate, peers, question, rpc::decode_voted).await;
    let from_all = answered == electorate.others;
    let votes = votes.into_iter().map(|voted| voted.vote);
    votes
        .max_by_key(|vote| vote.leader_id.term)
        .filter(|_| electorate.covers_all_quorums(&answered))
        .map(|latest| Heard { latest, from_all })
}

/// Whether the group has a history: it does, unless most members, including this one, say that they
/// know of no leader.
async fn is_begun(group: u32, electorate: &Electorate, peers: &dyn RaftPeers) -> bool {
    let question = rpc::encode_history_question();
    let (answered, known) = ask_all(group, electorate, peers, question, rpc::decode_history).await;
    known.contains(&true) || !electorate.is_quorum(&answered)
}

/// The other members that answer a question, and their answers.
async fn ask_all<T>(
    group: u32,
    electorate: &Electorate,
    peers: &dyn RaftPeers,
    question: Bytes,
    decode: fn(Bytes) -> Result<T, RpcError>,
) -> (Vec<u64>, Vec<T>) {
    let others = &electorate.others;
    let ask = |member: &u64| peers.call(group, *member, question.clone(), ASK_TIMEOUT);
    let answers = join_all(others.iter().map(ask)).await;
    let answers = others.iter().zip(answers);
    answers
        .filter_map(|(member, answer)| Some((*member, decode(answer.ok()?).ok()?)))
        .unzip()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use futures::future::{BoxFuture, FutureExt, ready};
    use skep_log::testkit::MemFiles;
    use skep_log::{GroupId, LogOptions};

    use super::*;
    use crate::peers::PeerError;

    /// The terms in the answers of the other members; `None` for members that do not answer.
    struct Terms(Vec<Option<u64>>);

    impl RaftPeers for Terms {
        fn call(
            &self,
            _group: u32,
            target: u64,
            _request: Bytes,
            _patience: Duration,
        ) -> BoxFuture<'static, Result<Bytes, PeerError>> {
            let answer = self.0[target as usize].map(|term| {
                let voted = rpc::Voted::new(vote(term, target, false), None, false);
                rpc::encode_voted(&voted)
            });
            ready(answer.ok_or(PeerError::NotConnected)).boxed()
        }
    }

    /// A non-voting member, the last one of the group, that has asked the others for their terms.
    async fn non_voting(terms: &[Option<u64>]) -> Arc<VotingRights> {
        let files = Arc::new(MemFiles::new());
        let log = skep_log::LogStore::open(files, Path::new("/log"), LogOptions::default());
        let store = LogStore::open(log.unwrap().0.group(GroupId(1))).unwrap();
        store.set_non_voting(true).await.unwrap();
        let voting_rights = VotingRights::new(store, Duration::from_secs(3_600), false);
        let own = terms.len() as u64;
        let members: Vec<u64> = (0..=own).collect();
        let peers = Terms(terms.to_vec());
        let electorate = Electorate::new(own, &members, &members, Vec::new());
        if let Some(heard) = ask_terms(1, own, &electorate, &peers).await {
            voting_rights.heard.set(heard).ok().unwrap();
        }
        voting_rights
    }

    #[tokio::test]
    async fn non_voting_member_follows_no_leader_of_an_outdated_term() {
        let follows =
            |voting_rights: &VotingRights, term| voting_rights.check_leader(&vote(term, 0, true));
        for terms in [&[Some(7), None][..], &[Some(7), Some(8), None, None]] {
            let voting_rights = non_voting(terms).await;
            assert_eq!(follows(&voting_rights, 9), Err(Unfollowed::TermsUnknown));
        }
        for terms in [&[Some(7), Some(3)][..], &[Some(5), Some(7), Some(6), None]] {
            let voting_rights = non_voting(terms).await;
            assert!(matches!(
                follows(&voting_rights, 6),
                Err(Unfollowed::Outdated(_))
            ));
            assert_eq!(follows(&voting_rights, 7), Ok(()));
        }
    }

    /// Otherwise a new group would have no leader if it lost another member in its first seconds.
    #[tokio::test]
    async fn voting_rights_are_delayed_unless_all_members_answered() {
        let proof = |has_all_committed| ProofOf {
            has_all_committed,
            last: None,
            is_changed: false,
        };
        for (terms, at_once) in [
            (&[Some(7), Some(3)][..], true),
            (&[Some(5), Some(7), Some(6), None], false),
        ] {
            let voting_rights = non_voting(terms).await;
            assert!(!voting_rights.may_be_promoted_after(&proof(false)));
            assert_eq!(voting_rights.may_be_promoted_after(&proof(true)), at_once);
        }
    }
}
