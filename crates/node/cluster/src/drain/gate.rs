//! Decides whether this node may accept and acknowledge commands while brokers drain, and records
//! what it has acknowledged.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use antidote::{Mutex, MutexGuard};
use skep_protocol::{NodeId, PartitionId};

use crate::drain::wire::{Phase, Request};

/// How long a pause lasts after the last request, in case the stopping broker is killed.
const PAUSE_LEASE: Duration = Duration::from_secs(10);

/// One node's state in all current drains.
#[derive(Default)]
pub struct Gate(Mutex<State>);

#[derive(Default)]
struct State {
    phase: Phase,
    /// By partition and requesting broker.
    pauses: BTreeMap<(u32, NodeId), Pause>,
    /// For each partition, a position that includes all commands acknowledged here.
    acknowledged: BTreeMap<u32, i64>,
    /// The result of a drain after which no further cut can be completed.
    archived: BTreeMap<u32, i64>,
}

struct Pause {
    /// `None` for this node's own stop.
    expires: Option<Instant>,
    /// Whether commands that were accepted before are no longer acknowledged either.
    is_sealed: bool,
}

impl State {
    fn pauses(&self, partition: PartitionId) -> impl Iterator<Item = &Pause> {
        let all = self.pauses.iter();
        let own = all.filter_map(move |((id, _), pause)| (*id == partition.0).then_some(pause));
        own.filter(|pause| pause.expires.is_none_or(|at| Instant::now() < at))
    }
}

impl Gate {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock()
    }

    /// Whether a partition accepts new commands.
    pub fn accepts(&self, partition: PartitionId) -> bool {
        self.state().pauses(partition).next().is_none()
    }

    /// Whether a command that was applied at or before `position` may be acknowledged.
    pub fn acknowledge(&self, partition: PartitionId, position: i64) -> bool {
        let mut state = self.state();
        if state.pauses(partition).any(|pause| pause.is_sealed) {
            return false;
        }
        let known = state.acknowledged.entry(partition.0).or_default();
        *known = position.max(*known);
        true
    }

    /// Applies a request. Returns the paused partitions that still have to be sealed.
    pub fn apply(&self, from: NodeId, is_own: bool, request: &Request) -> Vec<PartitionId> {
        let mut state = self.state();
        if !request.archived.is_empty() {
            state.archived.clone_from(&request.archived);
        }
        let pauses = &mut state.pauses;
        pauses.retain(|(id, node), _| *node != from || request.pause.contains(id));
        let expires = (!is_own).then(|| Instant::now() + PAUSE_LEASE);
        let mut unsealed = Vec::new();
        for id in &request.pause {
            let is_sealed = pauses.get(&(*id, from)).is_some_and(|one| one.is_sealed);
            pauses.insert((*id, from), Pause { expires, is_sealed });
            unsealed.extend((!is_sealed).then_some(PartitionId(*id)));
        }
        unsealed
    }

    /// Stops the acknowledgements of the partitions that this broker has paused.
    pub fn seal(&self, from: NodeId) {
        for ((_, node), pause) in &mut self.state().pauses {
            pause.is_sealed |= *node == from;
        }
    }

    /// Whether an earlier drain has archived everything that this node has acknowledged.
    pub fn is_archived(&self) -> bool {
        let state = self.state();
        let mut acknowledged = state.acknowledged.iter();
        !state.archived.is_empty()
            && acknowledged.all(|(id, position)| state.archived.get(id) >= Some(position))
    }

    /// Forgets the result of earlier drains, because partitions may regain their quorum.
    pub fn broker_connected(&self) {
        self.state().archived.clear();
    }

    /// How far this node is in its shutdown.
    pub fn phase(&self) -> Phase {
        self.state().phase
    }

    /// Advances this node's shutdown.
    pub fn set_phase(&self, phase: Phase) {
        self.state().phase = phase;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARTITION: PartitionId = PartitionId(1);

    #[test]
    fn partition_is_paused_until_every_broker_has_resumed_it() {
        let gate = Gate::default();
        let pause = <Request as prost::Message>::decode(&b"\x0a\x01\x01"[..]).unwrap();
        assert_eq!(gate.apply(NodeId(1), false, &pause), [PARTITION]);
        assert!(!gate.accepts(PARTITION) && gate.accepts(PartitionId(2)));
        assert!(gate.acknowledge(PARTITION, 5));
        gate.seal(NodeId(1));
        assert!(gate.apply(NodeId(1), false, &pause).is_empty());
        assert!(!gate.acknowledge(PARTITION, 6));
        gate.apply(NodeId(2), false, &pause);
        gate.apply(NodeId(1), false, &Request::default());
        assert!(!gate.accepts(PARTITION));
        gate.apply(NodeId(2), false, &Request::default());
        assert!(gate.accepts(PARTITION));
    }

    #[test]
    fn earlier_drain_does_not_cover_later_acknowledgements() {
        let gate = Gate::default();
        assert!(!gate.is_archived());
        let drained = Request {
            archived: [(1, 5)].into(),
            ..Request::default()
        };
        gate.acknowledge(PARTITION, 5);
        gate.apply(NodeId(1), false, &drained);
        assert!(gate.is_archived());
        gate.acknowledge(PARTITION, 6);
        assert!(!gate.is_archived());
    }
}
