//! Decides whether a broker gives up its data to join the other brokers. Pure functions.
//!
//! **Invariants**
//! - Data is given up only if every partition of the broker has a quorum of voters without it,
//!   or if an operator recovers the cluster from other data.
//! - A broker never joins others that already have a member with its node id: that is another
//!   site or a copy, reached through wrong contact points.

use std::collections::BTreeMap;

use skep_config::BrokerConfig;
use skep_protocol::quorum;

use super::quorum::stop_obstacles;
use super::report::{Content, Report, Reports};

/// What a broker knows.
pub(super) struct Situation<'a> {
    pub config: &'a BrokerConfig,
    pub own: Report,
    /// The connected brokers.
    pub peers: Reports,
    /// The refused brokers, by incarnation.
    pub strangers: BTreeMap<[u8; 16], Reports>,
}

impl Situation<'_> {
    /// Whether neither this broker nor a connected one has any data.
    pub fn is_empty(&self) -> bool {
        self.peers
            .values()
            .chain([&self.own])
            .all(|one| one.content == Content::Empty)
    }

    /// The report of a broker whose role and incarnation this one should adopt.
    pub fn model(mut self) -> Option<Report> {
        let (own, id) = (&self.own, self.config.node_id);
        if own.is_changing {
            return None;
        }
        // The brokers from which it has diverged may have refused it since.
        if own.has_diverged && !self.peers.is_empty() {
            if let Some(chosen) = self.peers.values().find(|it| it.is_recovering) {
                return Some(chosen.clone());
            }
            // Of several such brokers, the one with the lowest id goes first.
            self.peers
                .retain(|other, it| !it.is_changing && (!it.has_diverged || *other > id));
            let is_spare = stop_obstacles(self.config, &self.peers, id).is_empty();
            return self
                .peers
                .into_values()
                .find(|it| is_spare && !it.has_diverged);
        }
        self.strangers.retain(|_, group| {
            group.retain(|other, it| !it.is_changing && !own.connected.contains(other));
            group.values().all(|it| !it.connected.contains(&id))
                && group
                    .values()
                    .any(|it| it.content == Content::Used || it.is_recovering)
        });
        let mut all = self.strangers.values().flat_map(Reports::values);
        if let Some(chosen) = all.find(|it| it.is_recovering)
            && own.yields_to_recovery()
            && !own.is_recovering
        {
            return Some(chosen.clone());
        }
        // A standby can load its data again.
        let has_nothing_to_lose = own.is_standby || self.is_empty();
        let is_only_choice = has_nothing_to_lose && self.strangers.len() == 1;
        let mut groups = self.strangers.values();
        let group = groups.find(|group| is_only_choice || self.is_replaced_by(group))?;
        group
            .values()
            .max_by_key(|it| (it.content, it.store_owner.is_some()))
            .cloned()
    }

    fn is_replaced_by(&self, group: &Reports) -> bool {
        let (own, config) = (&self.own, self.config);
        if own.has_leader || !quorum::is_majority(group.len(), config.cluster.size() as usize) {
            return false;
        }
        match group.values().any(|it| it.is_standby) {
            // The first broker of a promotion has a key. The fence handles a former primary.
            true => own.content != Content::Used && own.store_owner.is_none(),
            false => {
                group.values().any(|it| it.has_leader)
                    && stop_obstacles(config, group, config.node_id).is_empty()
            }
        }
    }
}
