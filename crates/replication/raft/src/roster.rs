//! Who belongs to a group, according to its log and to the cluster record.
//!
//! The log decides elections and commits. But it may be stale, and a member that catches up replays
//! memberships of long ago. So the record, which is at most one change behind the group, says whom
//! else to listen to, and whom a member without voting rights must ask.

use std::collections::BTreeSet;

use antidote::{Mutex, MutexGuard};
use skep_protocol::quorum;

use crate::log_store::LogStore;
use crate::memberships::{is_only_member, nodes_of};

pub(crate) struct Roster {
    own: u64,
    store: LogStore,
    /// The voters in the record when the member started.
    recorded: Vec<u64>,
    /// The replicas in the record now, the preferred leader first.
    placement: Mutex<Vec<u64>>,
}

impl Roster {
    pub fn new(own: u64, recorded: &[u64], store: LogStore) -> Roster {
        Roster {
            own,
            store,
            recorded: recorded.to_vec(),
            placement: Mutex::new(recorded.to_vec()),
        }
    }

    fn placement(&self) -> MutexGuard<'_, Vec<u64>> {
        self.placement.lock()
    }

    pub fn set_placement(&self, replicas: &[u64]) {
        *self.placement() = replicas.to_vec();
    }

    /// The position of a node in the order of preference.
    pub fn place_of(&self, node: u64) -> usize {
        let place = self.placement().iter().position(|one| *one == node);
        place.unwrap_or(usize::MAX)
    }

    pub fn preferred(&self) -> Option<u64> {
        self.placement().first().copied()
    }

    /// Whether the member started as a learner.
    pub fn is_joining(&self) -> bool {
        !self.recorded.contains(&self.own)
    }

    /// Whether requests of this node are served.
    pub fn knows(&self, node: u64) -> bool {
        let is_placed = self.placement().contains(&node);
        is_placed || nodes_of(self.store.membership().membership()).contains(&node)
    }

    /// The voters according to the log, of both halves if the configuration is joint.
    pub fn voters(&self) -> BTreeSet<u64> {
        self.store.membership().voter_ids().collect()
    }

    /// Whether the group has neither another voter nor a learner.
    pub fn is_alone(&self) -> bool {
        let membership = self.store.membership();
        is_only_member(membership.membership(), self.own) && !self.store.is_non_voting()
    }

    /// Those whose answers count at present.
    pub fn electorate(&self) -> Electorate {
        let placement = self.placement().clone();
        let voters = self.recorded.iter().filter(|one| placement.contains(one));
        let logged = match self.store.is_non_voting() {
            true => Vec::new(),
            false => self
                .store
                .membership()
                .membership()
                .get_joint_config()
                .clone(),
        };
        let voters: Vec<u64> = voters.copied().collect();
        Electorate::new(self.own, &voters, &placement, logged)
    }
}

/// The sets of voters that a group may have, as one of its members sees them.
pub(crate) struct Electorate {
    own: u64,
    /// All other members of these sets, in the order of preference.
    pub others: Vec<u64>,
    /// The record's voters, without and with its learner, which may have been promoted. This member
    /// is in both, for the same reason.
    recorded: [BTreeSet<u64>; 2],
    /// The halves of the log's configuration; none while the log proves nothing.
    logged: Vec<BTreeSet<u64>>,
}

impl Electorate {
    pub fn new(own: u64, voters: &[u64], placement: &[u64], logged: Vec<BTreeSet<u64>>) -> Self {
        let mut seen = BTreeSet::from([own]);
        let all = placement.iter().chain(logged.iter().flatten()).copied();
        // Learners that join together would wait for each other's answers.
        let promoted = if voters.contains(&own) {
            placement
        } else {
            voters
        };
        Electorate {
            own,
            others: all.filter(|node| seen.insert(*node)).collect(),
            recorded: [voters, promoted].map(|set| set.iter().copied().chain([own]).collect()),
            logged,
        }
    }

    /// Whether these other members are a quorum together with this one.
    pub fn is_quorum(&self, others: &[u64]) -> bool {
        let holds = |voters| is_majority(voters, |node| node == self.own || others.contains(&node));
        self.recorded.iter().all(holds) || !self.logged.is_empty() && self.logged.iter().all(holds)
    }

    /// Whether these include another member of each quorum that this one may have been part of.
    pub fn covers_all_quorums(&self, others: &[u64]) -> bool {
        self.recorded.iter().chain(&self.logged).all(|voters| {
            let is_only_own = voters.iter().eq([&self.own]);
            is_only_own || !is_majority(voters, |node| !others.contains(&node))
        })
    }
}

/// Whether something holds for more than half of the voters.
pub(crate) fn is_majority(voters: &BTreeSet<u64>, holds: impl Fn(u64) -> bool) -> bool {
    quorum::is_majority(
        voters.iter().filter(|node| holds(**node)).count(),
        voters.len(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn learner_needs_the_answers_of_most_voters() {
        let joining = |voters: &[u64]| Electorate::new(9, voters, voters, Vec::new());
        assert!(!joining(&[0]).covers_all_quorums(&[]));
        assert!(joining(&[0]).covers_all_quorums(&[0]));
        assert!(!joining(&[0, 1]).covers_all_quorums(&[0]));
        assert!(joining(&[0, 1, 2]).covers_all_quorums(&[0, 2]));
        assert!(Electorate::new(9, &[0], &[0, 8, 9], Vec::new()).covers_all_quorums(&[0]));
    }

    #[test]
    fn answer_of_a_learner_does_not_replace_that_of_a_voter() {
        let electorate = Electorate::new(1, &[0, 1, 2], &[0, 1, 2, 3], Vec::new());
        assert!(!electorate.covers_all_quorums(&[0, 3]));
        assert!(electorate.covers_all_quorums(&[0, 2]));
        assert!(!electorate.is_quorum(&[3]));
    }

    #[test]
    fn joint_configuration_needs_a_quorum_of_both_halves() {
        let halves = vec![BTreeSet::from([0, 1, 2]), BTreeSet::from([0, 3, 4])];
        let electorate = Electorate::new(0, &[0, 1, 2], &[0, 1, 2, 3, 4], halves);
        assert!(!electorate.is_quorum(&[1]));
        assert!(!electorate.is_quorum(&[3, 4]));
        assert!(electorate.is_quorum(&[1, 3]));
        assert!(!electorate.covers_all_quorums(&[1, 2, 3]));
    }
}
