//! Spreads the record and the switches: once on each connection, and after each change.

use std::collections::BTreeSet;

use futures::stream::{FuturesUnordered, StreamExt as _};
use tokio::time::{sleep, timeout};

use super::Register;
use crate::limits::{REQUEST_TIMEOUT, RETRY_PAUSE};
use crate::state::Peer;
use crate::{Request, Response};

impl Register {
    /// Notes a new connection to a broker. Nothing is sent before it is identified.
    pub fn connected(&self, node: u32) {
        let peer = Peer {
            connection: self.random(),
            ..Peer::default()
        };
        self.update(|state| drop(state.peers.insert(node, peer)));
    }

    /// Notes that the status of a connected broker was accepted.
    pub fn identified(&self, node: u32) {
        let is_new = |peer: &Peer| !peer.is_identified;
        if self.state.borrow().peers.get(&node).is_some_and(is_new) {
            self.update(|state| {
                if let Some(peer) = state.peers.get_mut(&node) {
                    peer.is_identified = true;
                }
            });
        }
    }

    /// Notes the end of a connection.
    pub fn disconnected(&self, node: u32) {
        self.update(|state| drop(state.peers.remove(&node)));
    }

    /// The connected brokers that have the record of another cluster.
    pub fn foreign_brokers(&self) -> Vec<u32> {
        let state = self.state.borrow();
        let is_foreign = |peer: &Peer| peer.summary.iter().any(|it| state.is_foreign(it));
        let foreign = state.peers.iter().filter(|(_, peer)| is_foreign(peer));
        foreign.map(|(node, _)| *node).collect()
    }

    /// Keeps the disk and the other brokers up to date. Never returns.
    pub async fn run(&self) {
        tokio::join!(self.keep_stored(), self.spread());
    }

    async fn keep_stored(&self) {
        loop {
            self.until(|state| state.durable != state.stored).await;
            if !self.store().await {
                sleep(RETRY_PAUSE).await;
            }
        }
    }

    /// Each connection has one exchange at a time, so that a slow broker delays no other.
    async fn spread(&self) {
        let (mut busy, mut exchanges) = (BTreeSet::new(), FuturesUnordered::new());
        loop {
            let changed = self.changed();
            {
                let state = self.state.borrow();
                for (node, peer) in &state.peers {
                    let is_behind = peer.revision < state.revision || !peer.is_stored;
                    if is_behind && peer.is_identified && busy.insert(peer.connection) {
                        exchanges.push(self.exchange(*node, peer.connection));
                    }
                }
            }
            tokio::select! {
                biased;
                Some(connection) = exchanges.next() => { busy.remove(&connection); }
                () = changed => {}
            }
        }
    }

    /// Returns `connection` when the next exchange may begin.
    async fn exchange(&self, node: u32, connection: u64) -> u64 {
        let revision = self.state.borrow().revision;
        let sender = self.state.borrow().summary();
        let response = self.send(node, Request { sender, step: None }).await;
        let is_stored = response.as_ref().is_some_and(|it| it.is_stored);
        if let Some(response) = response {
            self.update(|state| {
                let peer = state.peers.get_mut(&node);
                if let Some(peer) = peer.filter(|peer| peer.connection == connection) {
                    (peer.revision, peer.is_stored) = (revision, is_stored);
                    peer.summary = Some(response.sender);
                }
            });
        }
        if !is_stored {
            sleep(RETRY_PAUSE).await;
        }
        connection
    }

    /// Sends a request to any broker, and learns from the response.
    pub(super) async fn send(&self, node: u32, request: Request) -> Option<Response> {
        let is_own = node == self.state.borrow().own.node;
        let response = match is_own {
            true => timeout(REQUEST_TIMEOUT, self.answer(request)).await.ok()?,
            false => timeout(REQUEST_TIMEOUT, self.host.send(node, request))
                .await
                .ok()??,
        };
        self.update(|state| state.merge(&response.sender));
        Some(response)
    }
}
