//! The layouts that this node and the connected ones have announced. `layout` sends and adopts them.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use skep_config::Layout;
use skep_protocol::NodeId;
use skep_transport::GATEWAY_MIN;
use tokio::sync::watch;

use crate::topology::ClusterView;

/// Where a broker has its layout from, the most reliable last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum Source {
    Configuration,
    /// An earlier generation of its data, or another broker.
    Stored,
    Record,
}

/// A broker's layout, as it tells other nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Announcement {
    pub source: Source,
    /// That of the record.
    pub epoch: u64,
    pub layout: Layout,
}

pub(crate) type Rank = (Source, u64, u64);

impl Announcement {
    pub fn rank(&self) -> Rank {
        (self.source, self.epoch, self.layout.version)
    }
}

/// A connected node.
#[derive(Default)]
pub(crate) struct Contact {
    /// Distinguishes its connections.
    pub connection: u64,
    pub heard: Option<Announcement>,
    /// The announcement that it has answered.
    pub told: Option<Rank>,
}

#[derive(Default)]
pub(crate) struct State {
    /// `None` on a gateway.
    pub own: Option<Announcement>,
    pub contacts: BTreeMap<NodeId, Contact>,
    pub connections: u64,
}

impl State {
    /// The best layout of a broker that is a member of it.
    pub fn best_heard(&self) -> Option<&Announcement> {
        let heard = self.contacts.iter().filter_map(|(node, contact)| {
            let heard = contact.heard.as_ref()?;
            heard.layout.brokers.contains(&node.0).then_some(heard)
        });
        heard.max_by_key(|it| it.rank())
    }

    /// Whether a node must be told. Members with a record get its changes anyway.
    pub fn is_due(&self, node: NodeId, contact: &Contact) -> bool {
        let Some(own) = self.own.as_ref() else {
            return false;
        };
        let has_record = contact.heard.iter().any(|it| it.source == Source::Record);
        let is_served = has_record && own.layout.brokers.contains(&node.0);
        contact
            .told
            .is_none_or(|told| told != own.rank() && !is_served)
    }
}

/// The layouts of this node and of the connected ones.
#[derive(Default)]
pub struct Layouts(pub(crate) watch::Sender<State>);

impl Layouts {
    pub(crate) fn connected(&self, node: NodeId) {
        self.0.send_modify(|state| {
            state.connections += 1;
            let contact = Contact {
                connection: state.connections,
                ..Contact::default()
            };
            state.contacts.insert(node, contact);
        });
    }

    pub(crate) fn disconnected(&self, node: NodeId) {
        self.0
            .send_modify(|state| drop(state.contacts.remove(&node)));
    }

    /// Whether a broker is a member. A gateway takes every broker for one.
    pub(crate) fn is_member(&self, broker: NodeId) -> bool {
        let state = self.0.borrow();
        state
            .own
            .iter()
            .all(|it| it.layout.brokers.contains(&broker.0))
    }

    /// A connected member that has the record.
    pub(crate) fn member_with_record(&self) -> Option<NodeId> {
        let state = self.0.borrow();
        let mut contacts = state.contacts.iter().filter(|(node, contact)| {
            let mut heard = contact.heard.iter();
            heard.any(|it| it.source == Source::Record && it.layout.brokers.contains(&node.0))
        });
        contacts.next().map(|(node, _)| *node)
    }

    /// Whether the connected nodes have answered this broker's layout, of at least this version.
    pub(crate) fn is_announced(&self, version: u64) -> bool {
        let state = self.0.borrow();
        let mut contacts = state.contacts.iter();
        state.own.iter().any(|it| it.layout.version >= version)
            && !contacts.any(|(node, it)| state.is_due(*node, it))
    }

    /// Whether the connected brokers have answered, and none has a later layout than this one.
    pub(crate) fn is_current(&self, layout: &Layout) -> bool {
        let state = self.0.borrow();
        let mut brokers = state.contacts.range(..GATEWAY_MIN);
        let is_later = |it: &Announcement| it.layout.version > layout.version;
        brokers.all(|(_, it)| it.told.is_some()) && !state.best_heard().is_some_and(is_later)
    }

    /// Answers an announcement.
    pub(crate) fn answer(&self, view: &ClusterView, from: NodeId, request: &[u8]) -> Option<Bytes> {
        let heard = serde_json::from_slice(request).ok();
        self.0.send_modify(|state| {
            if let Some(contact) = state.contacts.get_mut(&from) {
                contact.heard = heard;
            }
            let best = state.best_heard().filter(|_| state.own.is_none());
            if let Some(best) = best.filter(|it| it.source > Source::Configuration) {
                view.set_layout(&best.layout, true);
            }
        });
        serde_json::to_vec(&self.0.borrow().own)
            .ok()
            .map(Bytes::from)
    }
}
