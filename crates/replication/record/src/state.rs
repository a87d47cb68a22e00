//! A broker's state and its view of the other brokers, with the rules that follow from them.

use std::collections::{BTreeMap, BTreeSet};

use skep_protocol::quorum;

use crate::acceptor::{Acceptor, Position, Step, Vote};
use crate::message::Summary;
use crate::{ClusterRecord, Member, Switches, switches};

/// The broker that a register belongs to.
#[derive(Debug, Clone)]
pub struct Identity {
    /// Its node id.
    pub node: u32,
    /// The id of its data directory; `None` if the directory is another broker's.
    pub directory: Option<String>,
    /// The brokers whose majority chooses the first version.
    pub first_members: BTreeSet<u32>,
}

/// The state that a broker stores.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Durable {
    /// A restore or a promotion discards this.
    pub acceptor: Acceptor,
    /// The recorded switches, merged with changes that had no quorum. They outlive the record.
    pub switches: Switches,
}

/// A connected broker.
#[derive(Default)]
pub(crate) struct Peer {
    /// Distinguishes its connections: it may return with another directory.
    pub connection: u64,
    /// Whether its status has shown that it may be a peer.
    pub is_identified: bool,
    /// Its last response.
    pub summary: Option<Summary>,
    pub is_stored: bool,
    /// The last [`State::revision`] that it has received.
    pub revision: u64,
}

pub(crate) struct State {
    pub own: Identity,
    pub durable: Durable,
    /// The last value of `durable` that was written.
    pub stored: Durable,
    /// Counts the changes of the record and the switches, from 1.
    pub revision: u64,
    pub peers: BTreeMap<u32, Peer>,
    /// Whether it has learnt the changes from before its start.
    pub is_current: bool,
}

/// Whether a directory was removed before the cluster began its present timeline. After a rollback
/// it has a greater version than the cluster, but one that no member has.
fn is_left_behind(directory: &str, its: &ClusterRecord, other: &ClusterRecord) -> bool {
    let timelines = its.timeline.as_ref().zip(other.timeline.as_ref());
    its.voters().all(|(_, id)| id != directory)
        && timelines.is_some_and(|(its, other)| its.number < other.number)
}

impl State {
    pub fn record(&self) -> Option<&ClusterRecord> {
        self.durable.acceptor.chosen.as_ref()
    }

    pub fn summary(&self) -> Summary {
        Summary {
            directory: self.own.directory.clone(),
            record: self.record().cloned(),
            switches: self.durable.switches.clone(),
        }
    }

    /// Whether the sender belongs to another cluster. Brokers that were rolled back to before the
    /// first version choose a second id, but keep their directories.
    pub fn is_foreign(&self, sender: &Summary) -> bool {
        let both = self.record().zip(sender.record.as_ref());
        both.is_some_and(|(own, other)| {
            own.cluster_id != other.cluster_id
                && !own.voters().any(|(node, id)| other.is_voter(node, id))
        })
    }

    /// Learns from another broker. A new directory takes only a record that has admitted it, or it
    /// could join a misplaced volume's cluster.
    pub fn merge(&mut self, sender: &Summary) {
        let Some(directory) = &self.own.directory else {
            return;
        };
        if let Some(record) = &sender.record {
            let is_member = self.record().is_some() || record.is_voter(self.own.node, directory);
            if !is_member || self.is_foreign(sender) {
                return;
            }
            if let Some(own) = self.record() {
                if sender
                    .directory
                    .iter()
                    .any(|id| is_left_behind(id, record, own))
                {
                    return;
                }
                if is_left_behind(directory, own, record) {
                    self.durable.acceptor = Acceptor::default();
                }
            }
            self.learn(record);
        }
        switches::merge(&mut self.durable.switches, &sender.switches);
    }

    pub fn learn(&mut self, record: &ClusterRecord) {
        self.durable.acceptor.learn(record);
        switches::merge(&mut self.durable.switches, &record.switches);
    }

    /// Votes on the version after `base`, if this broker may.
    pub fn vote(&mut self, base: Option<&ClusterRecord>, step: Step) -> Option<Vote> {
        let is_voter = self.is_voter(self.own.node, self.own.directory.as_ref()?);
        let acceptor = &mut self.durable.acceptor;
        (is_voter && acceptor.position() == Position::of(base)).then(|| acceptor.vote(step))
    }

    fn is_voter(&self, node: u32, directory: &str) -> bool {
        match self.record() {
            Some(record) => record.is_voter(node, directory),
            None => self.is_member(node),
        }
    }

    pub fn is_member(&self, node: u32) -> bool {
        match self.record() {
            Some(record) => record.members.contains_key(&node),
            None => self.own.first_members.contains(&node),
        }
    }

    fn voter_count(&self) -> usize {
        let configured = self.own.first_members.len();
        self.record().map_or(configured, |it| it.voters().count())
    }

    pub fn majority(&self) -> usize {
        quorum::majority(self.voter_count())
    }

    /// The members among [`State::connected`].
    pub fn present(&self) -> impl Iterator<Item = (u32, &str)> {
        self.connected().filter(|(node, _)| self.is_member(*node))
    }

    /// This broker and the connected ones of its cluster, with their directories.
    fn connected(&self) -> impl Iterator<Item = (u32, &str)> {
        let peers = self.peers.iter().filter_map(|(node, peer)| {
            let summary = peer.summary.as_ref().filter(|it| !self.is_foreign(it))?;
            Some((*node, summary.directory.as_deref()?))
        });
        let own = self.own.directory.as_deref().map(|id| (self.own.node, id));
        peers.chain(own)
    }

    pub fn present_voters(&self) -> impl Iterator<Item = u32> {
        let voters = self.present().filter(|(node, id)| self.is_voter(*node, id));
        voters.map(|(node, _)| node)
    }

    pub fn awaits_admission(&self) -> bool {
        let mut summaries = self.peers.values().flat_map(|peer| &peer.summary);
        self.record().is_none() && summaries.any(|summary| summary.record.is_some())
    }

    pub fn has_quorum(&self) -> bool {
        self.own.directory.is_some()
            && !self.awaits_admission()
            && self.present_voters().count() >= self.majority()
    }

    /// Whether every majority includes a voter that has answered.
    pub fn has_read_quorum(&self) -> bool {
        match self.record() {
            Some(_) => self.present_voters().count() + self.majority() > self.voter_count(),
            None => self.has_quorum(),
        }
    }

    /// Whether all members are present, but too few have their directories: waiting is futile.
    pub fn has_lost_quorum(&self) -> bool {
        let is_present = |node: &u32| self.present().any(|(present, _)| present == *node);
        let are_all_present = |record: &ClusterRecord| record.members.keys().all(is_present);
        !self.has_quorum() && self.record().is_some_and(are_all_present)
    }

    /// Records the directories of the present members, and the pending switches.
    pub fn admit(&self, record: &mut ClusterRecord) {
        for (node, id) in self.connected() {
            if let Some(Member { directory, .. }) = record.members.get_mut(&node) {
                *directory = Some(id.to_owned());
            }
        }
        switches::merge(&mut record.switches, &self.durable.switches);
    }

    /// Whether a broker acts on these switches, or on later ones.
    pub fn has_applied(&self, node: u32, wanted: &Switches) -> bool {
        let summary = self.peers.get(&node).and_then(|peer| peer.summary.as_ref());
        node == self.own.node || summary.is_some_and(|it| switches::includes(&it.switches, wanted))
    }

    /// Whether it has also stored them.
    pub fn has_stored(&self, node: u32, wanted: &Switches) -> bool {
        match self.peers.get(&node) {
            Some(peer) => peer.is_stored && self.has_applied(node, wanted),
            None => node == self.own.node && switches::includes(&self.stored.switches, wanted),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Timeline;

    fn broker(node: u32, members: u32, version: u64, number: u32) -> State {
        let member = |id: u32| {
            (
                id,
                Member {
                    directory: Some(id.to_string()),
                    zone: None,
                },
            )
        };
        let mut state = State {
            own: Identity {
                node,
                directory: Some(node.to_string()),
                first_members: BTreeSet::new(),
            },
            durable: Durable::default(),
            stored: Durable::default(),
            revision: 1,
            peers: BTreeMap::new(),
            is_current: true,
        };
        state.learn(&ClusterRecord {
            version,
            members: (0..members).map(member).collect(),
            timeline: Some(Timeline {
                number,
                id: String::new(),
            }),
            ..ClusterRecord::default()
        });
        state
    }

    #[test]
    fn only_a_removed_broker_yields_to_a_cluster_that_was_rolled_back() {
        for (members, timeline, version) in [(1, 9, 5), (2, 9, 32), (1, 4, 32)] {
            let (mut rolled_back, mut other) =
                (broker(0, 1, 5, timeline), broker(1, members, 32, 4));
            rolled_back.merge(&other.summary());
            other.merge(&rolled_back.summary());
            assert_eq!(
                [rolled_back, other].map(|it| it.record().map(|it| it.version)),
                [Some(version); 2]
            );
        }
    }
}
