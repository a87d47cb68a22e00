//! Checks the choice of one version exhaustively: three voters, three ballots, messages in any order
//! or never, voters that learn the result early, and one lost disk.

use std::collections::{BTreeMap, BTreeSet};

use skep_explore::{Model, Violation, explore};

use super::*;
use crate::Member;
use crate::state::{Durable, Identity, State};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Bug {
    PromiseForgotten,
    AcceptedValueIgnored,
    OldestValueWins,
    MinorityDecides,
    NewDiskVotes,
    BaseIgnored,
}

/// A round and a value.
type Accepted = Option<(u8, u8)>;

#[derive(Clone, Copy, Default, Hash)]
struct Voter {
    promised: u8,
    accepted: Accepted,
    learnt: Option<u8>,
    has_new_disk: bool,
}

#[derive(Clone, Copy, Default, Hash)]
struct Proposer {
    /// Its value in the second phase.
    value: Option<u8>,
    votes: [Option<Accepted>; 3],
    has_chosen: bool,
}

#[derive(Clone, Default, Hash)]
struct Paxos {
    bug: Option<Bug>,
    voters: [Voter; 3],
    proposers: [Proposer; 3],
}

#[derive(Clone, Copy, Debug)]
enum Event {
    Vote { proposer: usize, voter: usize },
    Learn(usize, u8),
    LoseDisk,
}

/// The base version, or its successor with a value.
fn record(value: Option<u8>) -> ClusterRecord {
    let member = Member {
        directory: Some("first".to_owned()),
        ..Member::default()
    };
    ClusterRecord {
        version: value.map_or(1, |_| 2),
        nonce: value.unwrap_or(0).into(),
        members: (0..3).map(|node| (node, member.clone())).collect(),
        ..ClusterRecord::default()
    }
}

fn ballot(round: u8) -> Ballot {
    Ballot {
        round: round.into(),
        nonce: 0,
    }
}

fn proposal((round, value): (u8, u8)) -> Proposal {
    let record = ClusterRecord {
        nonce: value.into(),
        ..ClusterRecord::default()
    };
    Proposal {
        ballot: ballot(round),
        record,
    }
}

fn brief(proposal: &Proposal) -> (u8, u8) {
    (proposal.ballot.round as u8, proposal.record.nonce as u8)
}

impl Paxos {
    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    /// Runs the broker's own code on a voter's state.
    fn at<T>(&mut self, node: usize, call: impl FnOnce(&mut State) -> T) -> T {
        let voter = self.voters[node];
        let is_new = voter.has_new_disk && !self.has(Bug::NewDiskVotes);
        let acceptor = Acceptor {
            chosen: Some(record(voter.learnt.filter(|_| !self.has(Bug::BaseIgnored)))),
            promised: ballot(if self.has(Bug::PromiseForgotten) {
                0
            } else {
                voter.promised
            }),
            accepted: voter.accepted.map(proposal),
        };
        let mut state = State {
            own: Identity {
                node: node as u32,
                directory: Some(if is_new { "new" } else { "first" }.to_owned()),
                first_members: BTreeSet::new(),
            },
            durable: Durable {
                acceptor,
                ..Durable::default()
            },
            stored: Durable::default(),
            revision: 1,
            peers: BTreeMap::new(),
            is_current: true,
        };
        let (result, acceptor) = (call(&mut state), state.durable.acceptor);
        self.voters[node].promised = acceptor.promised.round as u8;
        self.voters[node].accepted = acceptor.accepted.as_ref().map(brief);
        result
    }

    fn vote(&mut self, proposer: usize, voter: usize) {
        let (round, mut own) = (proposer as u8 + 1, self.proposers[proposer]);
        let step = own.value.map_or(Step::Prepare(ballot(round)), |it| {
            Step::Accept(proposal((round, it)))
        });
        let (vote, majority) = self.at(voter, |it| {
            (it.vote(Some(&record(None)), step), it.majority())
        });
        let Some(Vote::Granted(accepted)) = vote else {
            return;
        };
        let counts = own.value.is_none() && !self.has(Bug::AcceptedValueIgnored);
        let order = |(round, value): (u8, u8)| {
            (
                if self.has(Bug::OldestValueWins) {
                    !round
                } else {
                    round
                },
                value,
            )
        };
        own.votes[voter] = Some(accepted.as_ref().map(brief).map(order).filter(|_| counts));
        let tally = Tally(
            own.votes
                .iter()
                .flatten()
                .map(|it| it.map(proposal))
                .collect(),
        );
        if let Some(accepted) = tally.result(majority - usize::from(self.has(Bug::MinorityDecides)))
        {
            own = Proposer {
                has_chosen: own.value.is_some(),
                value: own.value.or(accepted.map(|it| brief(it).1)).or(Some(round)),
                votes: [None; 3],
            };
        }
        self.proposers[proposer] = own;
    }

    fn chosen(&self) -> impl Iterator<Item = u8> {
        self.proposers
            .iter()
            .filter(|it| it.has_chosen)
            .filter_map(|it| it.value)
    }
}

impl Model for Paxos {
    type Event = Event;

    fn events(&self) -> Vec<Event> {
        let mut events = Vec::from_iter((!self.voters[0].has_new_disk).then_some(Event::LoseDisk));
        for voter in 0..3 {
            let asks = |at: &usize| {
                !self.proposers[*at].has_chosen && self.proposers[*at].votes[voter].is_none()
            };
            events.extend(
                (0..3)
                    .filter(asks)
                    .map(|proposer| Event::Vote { proposer, voter }),
            );
            let news = self
                .chosen()
                .next()
                .filter(|_| self.voters[voter].learnt.is_none());
            events.extend(news.map(|value| Event::Learn(voter, value)));
        }
        events
    }

    fn apply(&mut self, event: Event) -> Result<(), Violation> {
        match event {
            Event::Vote { proposer, voter } => self.vote(proposer, voter),
            Event::Learn(voter, value) => {
                self.at(voter, |it| it.learn(&record(Some(value))));
                self.voters[voter].learnt = Some(value);
            }
            Event::LoseDisk => {
                self.voters[0] = Voter {
                    has_new_disk: true,
                    ..Voter::default()
                }
            }
        }
        Ok(())
    }

    fn check(&self) -> Result<(), Violation> {
        (self.chosen().min() == self.chosen().max())
            .then_some(())
            .ok_or("agreement")
    }
}

#[test]
fn at_most_one_successor_is_chosen() {
    let states = explore(Paxos::default()).unwrap();
    println!("{states} states");
    assert!(states > 10_000);
}

#[test]
fn planted_bugs_are_found() {
    use Bug::*;
    for bug in [
        PromiseForgotten,
        AcceptedValueIgnored,
        OldestValueWins,
        MinorityDecides,
        NewDiskVotes,
        BaseIgnored,
    ] {
        let found = explore(Paxos {
            bug: Some(bug),
            ..Paxos::default()
        });
        assert!(found.is_err(), "{bug:?}");
    }
}
