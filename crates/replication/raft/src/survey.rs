//! Asks the other members of a group what they have, and evaluates the answers.

use futures::future::join_all;

use crate::handle::RaftHandle;
use crate::roster::Electorate;
use crate::rpc::{self, Account};
use crate::types::{LogId, term_of};

/// The answers of one round.
pub(crate) struct Survey {
    pub accounts: Vec<Account>,
    /// Who has given each of them.
    answered: Vec<u64>,
    electorate: Electorate,
}

impl Survey {
    pub async fn take(member: &RaftHandle) -> Survey {
        let electorate = member.roster.electorate();
        let others = electorate.others.iter().copied();
        let answers = join_all(others.clone().map(|other| ask(member, other))).await;
        let answers = others.zip(answers);
        let (answered, accounts) = answers.filter_map(|(node, it)| Some((node, it?))).unzip();
        Survey {
            accounts,
            answered,
            electorate,
        }
    }

    pub fn is_complete(&self) -> bool {
        self.answered == self.electorate.others
    }

    /// Whether another member of each quorum that included this one has answered.
    pub fn covers_all_quorums(&self) -> bool {
        self.electorate.covers_all_quorums(&self.answered)
    }

    /// The end of the longest log that a leader has written.
    pub fn longest(&self) -> Option<LogId> {
        let ends = self.accounts.iter().filter_map(|one| one.last);
        ends.filter(|id| term_of(id) > 0).max()
    }

    pub fn any(&self, holds: impl Fn(&Account) -> bool) -> bool {
        self.accounts.iter().any(holds)
    }

    /// Whether such members are a quorum together with this one.
    pub fn is_quorum(&self, holds: impl Fn(&Account) -> bool) -> bool {
        let answers = self.answered.iter().zip(&self.accounts);
        let such = answers.filter(|(_, one)| holds(one)).map(|(node, _)| *node);
        self.electorate.is_quorum(&such.collect::<Vec<_>>())
    }

    /// The last entry of any leader that is known to be committed.
    pub fn committed(&self) -> Option<LogId> {
        let known = self.accounts.iter().filter_map(|one| one.committed);
        known.filter(|id| term_of(id) > 0).max()
    }

    /// Whether the restored member `own` takes part in the first start after its restore.
    pub fn is_first_start(&self, own: u64) -> bool {
        let has_run = |other: &Account| {
            let voted = other.vote.leader_id;
            other.vote.committed
                || voted.term > 0 && voted.voted_for == own
                || other.last.is_some_and(|id| term_of(&id) > 0)
        };
        !self.any(has_run) && self.is_quorum(|other| other.is_newly_restored)
    }
}

/// Asks one member.
pub(crate) async fn ask(member: &RaftHandle, other: u64) -> Option<Account> {
    let (request, time_limit) = (rpc::encode_survey(), member.lease * 2);
    let answer = member.peers.call(member.group, other, request, time_limit);
    rpc::decode_account(answer.await.ok()?).ok()
}
