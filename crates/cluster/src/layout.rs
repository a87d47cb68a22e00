//! Puts the recorded layout into effect on a broker, and tells it to the nodes that have no record:
//! gateways, standbys, and brokers that are new or have lost their volume.
//!
//! **Invariant**: replicas follow a layout only when it is durable. Otherwise a restart could
//! return to one that lacks a replica which already votes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use serde::{Deserialize, Serialize};
use skep_config::{BrokerConfig, Layout};
use skep_protocol::NodeId;
use skep_transport::{GATEWAY_MIN, RequestError};
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::{info, warn};

use crate::router::Router;
use crate::topology::ClusterView;

/// Version and kind of the request: `docs/internals/formats/cluster-record.md`.
const HEADER: [u8; 2] = [1, 113];
const ASK_TIMEOUT: Duration = Duration::from_secs(3);
/// Pause after a failed exchange or write.
const RETRY_PAUSE: Duration = Duration::from_millis(500);

/// Where a broker has its layout from, the most reliable last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
enum Source {
    Configuration,
    /// An earlier generation of its data, or another broker.
    Stored,
    Record,
}

/// A broker's layout, as it tells other nodes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Announcement {
    source: Source,
    /// That of the record.
    epoch: u64,
    layout: Layout,
}

type Rank = (Source, u64, u64);

impl Announcement {
    fn rank(&self) -> Rank {
        (self.source, self.epoch, self.layout.version)
    }
}

/// A connected node.
#[derive(Default)]
struct Contact {
    /// Distinguishes its connections.
    connection: u64,
    heard: Option<Announcement>,
    /// The announcement that it has answered.
    told: Option<Rank>,
    /// Whether its release does not know the request.
    is_outdated: bool,
}

#[derive(Default)]
struct State {
    /// `None` on a gateway.
    own: Option<Announcement>,
    contacts: BTreeMap<NodeId, Contact>,
    connections: u64,
}

impl State {
    /// The best layout of a broker that is a member of it.
    fn best_heard(&self) -> Option<&Announcement> {
        let heard = self.contacts.iter().filter_map(|(node, contact)| {
            let heard = contact.heard.as_ref()?;
            heard.layout.brokers.contains(&node.0).then_some(heard)
        });
        heard.max_by_key(|it| it.rank())
    }

    /// Whether a node must be told. Members with a record get its changes anyway.
    fn is_due(&self, node: NodeId, contact: &Contact) -> bool {
        let Some(own) = self.own.as_ref().filter(|_| !contact.is_outdated) else {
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
pub struct Layouts(watch::Sender<State>);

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

    /// The connected nodes of a release that cannot follow a change.
    pub(crate) fn outdated(&self) -> Vec<NodeId> {
        let state = self.0.borrow();
        let outdated = state.contacts.iter().filter(|(_, it)| it.is_outdated);
        outdated.map(|(node, _)| *node).collect()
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
        brokers.all(|(_, it)| it.told.is_some() || it.is_outdated)
            && !state.best_heard().is_some_and(is_later)
    }

    /// Answers an announcement; `None` for another request.
    pub(crate) fn answer(&self, view: &ClusterView, from: NodeId, request: &[u8]) -> Option<Bytes> {
        let heard = serde_json::from_slice(request.strip_prefix(&HEADER)?).ok();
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

/// Sets the layout with which a broker starts, before it joins its cluster.
pub fn open(config: &BrokerConfig, router: &Router) {
    let stored = skep_data_dir::read_layout(&config.data.directory);
    let source = match stored.is_ok_and(|it| it.is_some()) {
        true => Source::Stored,
        false => Source::Configuration,
    };
    let starting = Announcement {
        source,
        epoch: 0,
        layout: (*config.cluster.layout()).clone(),
    };
    publish(router, recorded(router).unwrap_or(starting));
}

fn recorded(router: &Router) -> Option<Announcement> {
    let record = router.nodes.record()?.record()?;
    Some(Announcement {
        source: Source::Record,
        epoch: record.epoch,
        layout: record.layout(),
    })
}

/// Routing follows a layout at once.
fn publish(router: &Router, own: Announcement) {
    let (layout, is_recorded) = (own.layout.clone(), own.source > Source::Configuration);
    let state = &router.nodes.layouts.0;
    if state.send_if_modified(|state| state.own.replace(own) != state.own) {
        router.view.set_layout(&layout, is_recorded);
        router.nodes.set_shape(router.view.shape());
    }
}

/// The layout that this broker should have.
fn latest(router: &Router) -> Option<Announcement> {
    recorded(router).or_else(|| {
        let state = router.nodes.layouts.0.borrow();
        let own = state.own.as_ref()?;
        let better = state.best_heard().filter(|it| it.rank() > own.rank());
        let better = better.filter(|it| it.source > Source::Configuration);
        Some(better.map_or_else(
            || own.clone(),
            |heard| Announcement {
                source: Source::Stored,
                epoch: 0,
                layout: heard.layout.clone(),
            },
        ))
    })
}

/// Waits for another layout than the one in effect, and makes it durable.
pub async fn next(config: &Arc<BrokerConfig>, router: &Router) -> Layout {
    let (register, mut is_stored) = (router.nodes.record(), false);
    let mut contacts = router.nodes.layouts.0.subscribe();
    loop {
        let record_changed = register.map(|it| it.changed());
        let Some(own) = latest(router) else {
            return std::future::pending().await;
        };
        let (layout, source) = (own.layout.clone(), own.source);
        publish(router, own);
        let is_new = layout != *config.cluster.layout();
        // An edited configuration must not decide about the next generation.
        if is_new || !is_stored && source == Source::Record {
            is_stored = store(config, router, &layout).await;
            if !is_stored {
                sleep(RETRY_PAUSE).await;
                continue;
            }
        }
        if is_new {
            let (brokers, partitions) = (layout.size(), layout.partition_count());
            info!(
                version = layout.version,
                brokers, partitions, "the layout has changed"
            );
            return layout;
        }
        match record_changed {
            Some(changed) => tokio::select! {
                biased;
                () = changed => {}
                _ = contacts.changed() => {}
            },
            None => drop(contacts.changed().await),
        }
    }
}

async fn store(config: &Arc<BrokerConfig>, router: &Router, layout: &Layout) -> bool {
    if let Some(register) = router.nodes.record()
        && !register.store().await
    {
        return false;
    }
    let (config, layout) = (Arc::clone(config), layout.clone());
    let writing = move || skep_data_dir::store_layout(&config, &layout);
    let written = tokio::task::spawn_blocking(writing).await;
    if let Ok(Err(error)) = &written {
        warn!(%error, "the layout cannot be stored; retrying");
    }
    matches!(written, Ok(Ok(())))
}

/// Exchanges layouts on each new connection, and tells changes. Never ends.
pub async fn announce(router: &Router) {
    let state = &router.nodes.layouts.0;
    let (mut changes, mut exchanges) = (state.subscribe(), FuturesUnordered::new());
    let mut busy = std::collections::BTreeSet::new();
    loop {
        {
            let state = changes.borrow_and_update();
            for (node, contact) in &state.contacts {
                if state.is_due(*node, contact) && busy.insert(contact.connection) {
                    exchanges.push(exchange(router, *node, contact.connection));
                }
            }
        }
        tokio::select! {
            biased;
            Some(connection) = exchanges.next() => { busy.remove(&connection); }
            _ = changes.changed() => {}
        }
    }
}

/// Returns `connection` when the next exchange may begin.
async fn exchange(router: &Router, node: NodeId, connection: u64) -> u64 {
    let state = &router.nodes.layouts.0;
    let own = state.borrow().own.clone();
    let request = [&HEADER[..], &serde_json::to_vec(&own).unwrap_or_default()].concat();
    let answer = router.nodes.ask_member(node, request.into(), ASK_TIMEOUT);
    let answer = match answer.await {
        Ok(bytes) => Some(bytes),
        Err(RequestError::Refused { .. }) => None,
        Err(_) => {
            sleep(RETRY_PAUSE).await;
            return connection;
        }
    };
    state.send_modify(|state| {
        let contact = state.contacts.get_mut(&node);
        if let Some(contact) = contact.filter(|it| it.connection == connection) {
            let heard = answer
                .as_ref()
                .and_then(|it| serde_json::from_slice(it).ok());
            let heard = [contact.heard.take(), heard.flatten()]
                .into_iter()
                .flatten();
            contact.heard = heard.max_by_key(Announcement::rank);
            contact.told = own.as_ref().map(Announcement::rank);
            contact.is_outdated = answer.is_none();
        }
    });
    connection
}
