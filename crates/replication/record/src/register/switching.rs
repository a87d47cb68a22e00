//! Changes the switches. A stuck or paused exporter may have filled the disks, so a change takes
//! effect without a quorum too, and is recorded later.

use std::time::Duration;

use skep_admin::record::Switch;
use tokio::time::{Instant, timeout, timeout_at};

use super::{ChangeError, Register};
use crate::Switches;
use crate::state::State;
use crate::switches::{self, Phase};

impl Register {
    /// The switches in effect.
    pub fn switches(&self) -> Switches {
        self.state.borrow().durable.switches.clone()
    }

    /// Whether this broker has learnt the changes from before its start.
    pub fn is_current(&self) -> bool {
        self.state.borrow().is_current
    }

    /// Stops waiting for those changes.
    pub fn assume_current(&self) {
        if !self.is_current() {
            self.update(|state| state.is_current = true);
        }
    }

    /// Puts changes into effect at once. They are stored, spread and recorded in the background.
    pub fn merge_switches(&self, changes: &Switches) {
        if !switches::includes(&self.switches(), changes) {
            self.update(|state| switches::merge(&mut state.durable.switches, changes));
        }
    }

    /// Waits until the connected brokers have received the switches, and returns the brokers that
    /// have stored them.
    pub async fn flush(&self, time_limit: Duration) -> Vec<u32> {
        let wanted = self.switches();
        let revision = self.state.borrow().revision;
        let spread = self.until(|state| {
            let mut peers = state.peers.values();
            peers.all(|peer| peer.revision >= revision)
        });
        // Brokers that are too slow are missing from the result.
        let _ = timeout(time_limit, async { tokio::join!(spread, self.store()) }).await;
        let state = self.state.borrow();
        let present = state.present().map(|(node, _)| node);
        present
            .filter(|node| state.has_stored(*node, &wanted))
            .collect()
    }

    /// Sets a switch. After a success, all connected brokers act on the change, and no other becomes
    /// current without it. After a failure it is in effect here and spreads, but never overrides a
    /// change that succeeds later.
    pub async fn set_switch<P: Phase>(
        &self,
        phase: P,
        now_ms: u64,
        time_limit: Duration,
    ) -> Result<(), ChangeError> {
        let deadline = Instant::now() + time_limit;
        let Ok(Ok(switch)) = timeout_at(deadline, self.commit(phase, now_ms)).await else {
            self.update(|state| {
                let switch = P::switch(&mut state.durable.switches);
                switch.unconfirmed_changes = switch.unconfirmed_changes.saturating_add(1);
                switch.phase = phase;
                state.is_current |= P::RELEASES_EXPORTERS;
            });
            return Err(ChangeError::NoQuorum);
        };
        let mut wanted = Switches::default();
        *P::switch(&mut wanted) = switch;
        self.merge_switches(&wanted);
        let confirmed = self.until(|state| confirmation(state, &wanted).is_ok());
        let confirmed = timeout_at(deadline, confirmed).await;
        confirmed.or_else(|_| confirmation(&self.state.borrow(), &wanted))
    }

    async fn commit<P: Phase>(&self, phase: P, now_ms: u64) -> Result<Switch<P>, ChangeError> {
        self.until(State::has_quorum).await;
        let known = *P::switch(&mut self.switches());
        // The time orders changes whose predecessors were lost with their volumes.
        let after = |last: Switch<P>| Switch {
            change_id: now_ms.max(last.max(known).change_id.saturating_add(1)),
            unconfirmed_changes: 0,
            phase,
        };
        let changed = self.change(|it| {
            let switch = P::switch(&mut it.switches);
            *switch = after(*switch);
        });
        match changed.await {
            Err(ChangeError::NoRecord) => Ok(after(known)),
            changed => Ok(*P::switch(&mut changed?.switches)),
        }
    }
}

/// Checks that a majority has stored the switches, and that all connected brokers act on them.
fn confirmation(state: &State, wanted: &Switches) -> Result<(), ChangeError> {
    let stored = state
        .present_voters()
        .filter(|node| state.has_stored(*node, wanted));
    if stored.count() < state.majority() {
        return Err(ChangeError::NoQuorum);
    }
    let silent = state
        .peers
        .iter()
        .filter(|(node, peer)| state.is_member(**node) && peer.summary.is_none());
    let connected = silent
        .map(|(node, _)| *node)
        .chain(state.present().map(|(node, _)| node));
    let missing = Vec::from_iter(connected.filter(|node| !state.has_applied(*node, wanted)));
    match missing.is_empty() {
        true => Ok(()),
        false => Err(ChangeError::Unconfirmed(missing)),
    }
}
