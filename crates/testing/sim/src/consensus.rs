//! Simulated consensus of one partition: a single log, of which each member has received and synced
//! a prefix.
//!
//! **Invariants**
//! - An entry is committed when a majority has synced it. A member is elected only if a majority of
//!   the running ones has no more entries than it. So committed entries are never lost, unless
//!   syncing is switched off on purpose.
//! - An election removes all entries that the new leader lacks, on every member.
//!
//! It allows far more than Raft in order to test the replica: late proposals of former leaders are
//! appended, and entries are appended twice. It does not decide when things happen;
//! [`crate::world`] does.

use std::collections::VecDeque;

use bytes::Bytes;
use skep_partition::Consensus;
use skep_protocol::Index;

/// A replica's end of consensus, which records the replica's calls.
#[derive(Debug, Default)]
pub struct SimConsensus {
    /// Entries proposed since the last call that took them.
    pub proposals: Vec<Bytes>,
    /// Index up to which the replica's store is durable.
    pub durable: u64,
    /// Bytes that the replica has taken in since the last call that took this number.
    pub taken: usize,
}

impl Consensus for SimConsensus {
    fn propose(&mut self, entry: Bytes) {
        self.proposals.push(entry);
    }

    fn state_durable(&mut self, index: Index) {
        self.durable = self.durable.max(index.0);
    }

    fn taken(&mut self, bytes: usize) {
        self.taken += bytes;
    }
}

/// An entry of the log.
#[derive(Debug, Clone)]
pub struct Entry {
    /// Term of the leader that appended it.
    pub term: u64,
    /// Its bytes.
    pub bytes: Bytes,
}

/// State of a member.
#[derive(Debug, Clone, Default)]
pub struct Member {
    /// Whether it is running.
    pub up: bool,
    /// Index of the last entry that it has received.
    pub held: u64,
    /// Index of the last entry that it has synced.
    pub synced: u64,
    /// Index of the last committed entry delivered to its replica.
    pub delivered: u64,
    /// Index up to which its replica's store is durable.
    pub durable: u64,
}

/// The consensus of a partition.
#[derive(Debug)]
pub struct Group {
    /// Its members, one per node.
    pub members: Vec<Member>,
    /// The current leader.
    pub leader: Option<usize>,
    /// The leader's term.
    pub term: u64,
    /// Index of the last committed entry.
    pub committed: u64,
    /// Entries from this one on are kept for the journal.
    pub released: u64,
    log: VecDeque<Entry>,
    first: u64,
    sync_off: bool,
}

impl Group {
    /// Creates a group whose members all have the entries up to `at` in their states, and an empty
    /// log.
    pub fn new(members: usize, at: u64, sync_off: bool) -> Group {
        let member = Member {
            up: false,
            held: at,
            synced: at,
            delivered: at,
            durable: at,
        };
        Group {
            members: vec![member; members],
            leader: None,
            term: 0,
            committed: at,
            released: u64::MAX,
            log: VecDeque::new(),
            first: at + 1,
            sync_off,
        }
    }

    /// Index of the last entry.
    pub fn last(&self) -> u64 {
        self.first + self.log.len() as u64 - 1
    }

    /// Index of the first entry that the log still has. Before the first that a leader appends,
    /// there is one with the members, as in a real log.
    pub const fn first_entry(&self) -> u64 {
        match self.first {
            1 => 0,
            first => first,
        }
    }

    /// The bytes of an entry that the log still has.
    pub fn bytes(&self, index: u64) -> Bytes {
        match index {
            0 => Bytes::new(),
            index => self.entry(index).bytes.clone(),
        }
    }

    /// The entry with this index, which must not be compacted.
    pub fn entry(&self, index: u64) -> &Entry {
        assert!(
            index >= self.first,
            "entry {index} is asked for, but the log begins at {}: it was compacted too far",
            self.first
        );
        &self.log[(index - self.first) as usize]
    }

    /// Appends an entry for the leader.
    pub fn append(&mut self, bytes: Bytes) {
        let leader = self.leader.expect("only a leader appends");
        let term = self.term;
        self.log.push_back(Entry { term, bytes });
        self.members[leader].held = self.last();
    }

    /// Replicates more of the leader's log to a member.
    pub fn replicate(&mut self, member: usize, entries: u64) {
        let last = self.last();
        let member = &mut self.members[member];
        member.held = (member.held + entries).min(last);
    }

    /// Completes a member's sync, which covers the entries received when it started.
    pub fn sync(&mut self, member: usize, up_to: u64) {
        let member = &mut self.members[member];
        member.synced = member.synced.max(up_to.min(member.held));
    }

    const fn majority(&self) -> usize {
        self.members.len() / 2 + 1
    }

    /// Raises the commit index to what a majority has synced. Returns whether it has changed.
    pub fn advance(&mut self) -> bool {
        let level = |member: &Member| {
            if self.sync_off {
                member.held
            } else {
                member.synced
            }
        };
        let mut levels: Vec<u64> = self.members.iter().map(level).collect();
        levels.sort_unstable();
        let had_by_majority = levels[self.members.len() - self.majority()];
        let rises = had_by_majority > self.committed;
        self.committed = self.committed.max(had_by_majority);
        rises
    }

    /// The members that could win an election now.
    pub fn electable(&self) -> Vec<usize> {
        let wins = |candidate: &Member| {
            let votes = self
                .members
                .iter()
                .filter(|voter| voter.up && voter.held <= candidate.held);
            candidate.up && votes.count() >= self.majority()
        };
        (0..self.members.len())
            .filter(|&member| wins(&self.members[member]))
            .collect()
    }

    /// Elects a member, which starts a term.
    pub fn elect(&mut self, leader: usize) {
        self.term += 1;
        self.leader = Some(leader);
        let kept = self.members[leader].held;
        self.log.truncate((kept + 1 - self.first) as usize);
        for member in &mut self.members {
            member.held = member.held.min(kept);
            member.synced = member.synced.min(kept);
        }
        if self.sync_off {
            self.committed = self.committed.min(kept);
        }
        assert!(
            self.committed <= kept,
            "the simulated consensus lost a committed entry"
        );
    }

    /// Stops a member, which loses the entries that it has not synced.
    pub fn crash(&mut self, member: usize) {
        let crashed = &mut self.members[member];
        crashed.up = false;
        crashed.held = crashed.synced;
        if self.leader == Some(member) {
            self.leader = None;
        }
    }

    /// Removes entries that all replicas have in their stores, and that the journal has.
    pub fn compact(&mut self) {
        if self.sync_off {
            return;
        }
        let durable = self.members.iter().map(|member| member.durable).min();
        let unneeded = durable.unwrap_or(0).min(self.committed);
        let unneeded = unneeded.min(self.released.saturating_sub(1));
        while self.first <= unneeded && !self.log.is_empty() {
            self.log.pop_front();
            self.first += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group() -> Group {
        let mut group = Group::new(3, 0, false);
        for member in &mut group.members {
            member.up = true;
        }
        group.elect(0);
        group
    }

    #[test]
    fn an_entry_is_committed_when_a_majority_has_synced_it() {
        let mut group = group();
        group.append(Bytes::from_static(b"a"));
        group.sync(0, 1);
        assert!(!group.advance());
        group.replicate(1, 1);
        assert!(!group.advance());
        group.sync(1, 1);
        assert!(group.advance());
        assert_eq!(group.committed, 1);
    }

    #[test]
    fn only_members_with_all_committed_entries_can_be_elected() {
        let mut group = group();
        group.append(Bytes::from_static(b"a"));
        group.replicate(1, 1);
        group.sync(0, 1);
        group.sync(1, 1);
        group.advance();
        group.crash(0);
        assert_eq!(group.electable(), [1]);
    }

    #[test]
    fn new_leader_truncates_entries_it_does_not_have() {
        let mut group = group();
        group.append(Bytes::from_static(b"a"));
        group.crash(0);
        group.elect(2);
        assert_eq!(group.last(), 0);
    }
}
