//! A broker's copy of the record, and its votes on the next version.

use serde::{Deserialize, Serialize};

use crate::ClusterRecord;

/// Orders all versions of a cluster's record. The default precedes the first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position {
    epoch: u64,
    version: u64,
    nonce: u32,
}

impl Position {
    pub fn of(record: Option<&ClusterRecord>) -> Position {
        record.map_or_else(Position::default, |record| Position {
            epoch: record.epoch,
            version: record.version,
            nonce: record.nonce,
        })
    }
}

/// Orders the attempts to choose one version.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Ballot {
    pub round: u64,
    /// Random, so that even a proposer that has lost its disk repeats no ballot.
    pub nonce: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Proposal {
    pub ballot: Ballot,
    pub record: ClusterRecord,
}

/// The two phases of Paxos.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Step {
    Prepare(Ballot),
    Accept(Proposal),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Vote {
    /// With the proposal that was accepted before.
    Granted(Option<Proposal>),
    /// With the higher ballot.
    Rejected(Ballot),
}

/// The durable state of a voter. It must be stored and lost together with the directory id.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acceptor {
    /// The latest version that is known to be chosen.
    pub chosen: Option<ClusterRecord>,
    pub(crate) promised: Ballot,
    accepted: Option<Proposal>,
}

impl Acceptor {
    /// Whether it has neither a record nor a vote.
    pub fn is_empty(&self) -> bool {
        *self == Acceptor::default()
    }

    pub(crate) fn position(&self) -> Position {
        Position::of(self.chosen.as_ref())
    }

    /// Adopts a chosen version if it is later.
    pub(crate) fn learn(&mut self, record: &ClusterRecord) {
        if Position::of(Some(record)) > self.position() {
            *self = Acceptor {
                chosen: Some(record.clone()),
                ..Acceptor::default()
            };
        }
    }

    pub(crate) fn vote(&mut self, step: Step) -> Vote {
        let (Step::Prepare(ballot) | Step::Accept(Proposal { ballot, .. })) = step;
        if ballot < self.promised {
            return Vote::Rejected(self.promised);
        }
        self.promised = ballot;
        Vote::Granted(match step {
            Step::Prepare(_) => self.accepted.clone(),
            Step::Accept(proposal) => self.accepted.replace(proposal),
        })
    }
}

/// The granted votes of one phase.
#[derive(Default)]
pub(crate) struct Tally(pub Vec<Option<Proposal>>);

impl Tally {
    /// Once a majority has voted: the latest proposal that any of it had accepted.
    pub fn result(&self, majority: usize) -> Option<Option<&Proposal>> {
        (self.0.len() >= majority).then(|| self.0.iter().flatten().max_by_key(|it| it.ballot))
    }
}

#[cfg(test)]
mod model_tests;
