//! The way of a member from its start to its first election.
//!
//! A disk that was rolled back looks intact. So every member surveys the others first, and votes
//! for no candidate that lacks an entry which one of them knows to be committed. That knowledge
//! lags, so for a while it also supports only the longest log.
//!
//! If the member with that entry is away, a member on copied files waits for it. After a block-level
//! rollback, a second history begins unnoticed. That needs a quorum without a leader and a member
//! that has just started, so the term jumps in this situation.

use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until};

use crate::handle::RaftHandle;
use crate::node::RaftOptions;
use crate::rpc::{Account, AskVote, INDEX_MAX};
use crate::survey::Survey;
use crate::types::{log_id, vote};
use crate::voting_rights::{ASK_EVERY, Promotion, is_rollback_ignored};

/// Interval of the first rounds, for which clients wait after a promotion.
const FIRST_INTERVAL: Duration = Duration::from_millis(20);
const FIRST_ROUNDS: u32 = 50;
/// The candidate of a term that is skipped.
const NOBODY: u64 = u64::MAX;

/// Lets a member of a group of several vote, and then stand for election.
pub(crate) async fn run(member: RaftHandle, options: RaftOptions, place: usize) {
    let since = Instant::now();
    if !is_rollback_ignored() {
        await_answers(&member, options.grace).await;
    }
    member.voting_rights.end_survey();
    tokio::join!(
        biased;
        support_longest_log(&member, options.caution),
        stand_for_election(&member, &options, place, since)
    );
}

/// Ends with the first leader, or after `caution`: the longest log may be unable to win.
async fn support_longest_log(member: &RaftHandle, caution: Duration) {
    let (rights, end) = (&member.voting_rights, Instant::now() + caution);
    let is_open = || !(rights.has_followed() || member.is_leader() || is_rollback_ignored());
    while is_open() && Instant::now() < end {
        rights.set_longest(Survey::take(member).await.longest().max(rights.longest()));
        sleep(ASK_EVERY).await;
    }
    rights.set_longest(None);
}

async fn stand_for_election(
    member: &RaftHandle,
    options: &RaftOptions,
    place: usize,
    mut since: Instant,
) {
    let rights = &member.voting_rights;
    if rights.is_non_voting() {
        let is_restored = rights.store.is_newly_restored();
        let promotion = rights.await_promotion(member).await;
        tracing::info!(group = member.group, ?promotion, "votes from now on");
        if promotion == Promotion::AsTheFirst && place == 0 {
            await_voters(member).await;
            // This fails if consensus has ended.
            let _ = member.raft.trigger().elect(true).await;
        }
        if !is_restored {
            since = Instant::now();
        }
    }
    // A follower that has received nothing from a leader would not let members with a higher
    // preference go first.
    let place = u32::try_from(place).unwrap_or(u32::MAX);
    sleep_until(since + options.election_timeout.saturating_mul(place)).await;
    while rights
        .store
        .last()
        .is_ok_and(|last| last < rights.longest())
    {
        sleep(ASK_EVERY).await;
    }
    member.raft.runtime_config().elect(!member.has_diverged());
}

/// Waits for a leader, a member that has kept running, all members, or a quorum and `grace`.
async fn await_answers(member: &RaftHandle, grace: Duration) {
    let (rights, mut quorum_since) = (&member.voting_rights, None);
    let mut first_rounds = 0..FIRST_ROUNDS;
    while !rights.is_surveyed() {
        let survey = Survey::take(member).await;
        rights.learn(&survey).await;
        rights.set_longest(survey.longest());
        let is_overdue = survey.is_quorum(|_| true)
            && quorum_since.get_or_insert_with(Instant::now).elapsed() >= grace;
        let is_enough =
            is_overdue || survey.is_complete() || survey.any(|other| other.is_established);
        if is_enough && (!member.is_copy || survey.covers_all_quorums()) {
            // A learner would only depose the next leader.
            let is_learner = member.roster.is_joining() && rights.is_non_voting();
            if !survey.any(|other| other.has_leader) && !is_learner {
                // All choose the same term, so that none deposes the first leader.
                let terms = survey.accounts.iter().map(|other| other.first_term);
                skip_to_term(member, terms.fold(member.first_term, u64::max)).await;
            }
            return;
        }
        sleep(first_rounds.next().map_or(ASK_EVERY, |_| FIRST_INTERVAL)).await;
    }
}

/// Gives the others a moment to get their votes: a refused election costs a timeout.
async fn await_voters(member: &RaftHandle) {
    let is_restored = member.voting_rights.store.is_newly_restored();
    let is_late = |other: &Account| !other.votes && other.is_newly_restored == is_restored;
    let ready = async {
        while Survey::take(member).await.any(is_late) {
            sleep(FIRST_INTERVAL).await;
        }
    };
    let _ = tokio::time::timeout(member.lease, ready).await;
}

/// Makes the member's next term a later one than `term`, unless it has a leader.
pub(crate) async fn skip_to_term(member: &RaftHandle, term: u64) {
    if (member.metrics().term + 1..INDEX_MAX / 2).contains(&term) {
        // This fails if consensus has ended.
        let _ = member.raft.vote(ask_for_nobody(term)).await;
    }
}

/// A request that makes a member enter a term without supporting anybody in it.
pub(crate) fn ask_for_nobody(term: u64) -> AskVote {
    AskVote::new(vote(term, NOBODY, false), Some(log_id(0, term)))
}
