//! Decides whether a leader should hand over, and to whom.
//!
//! **Invariant**: leadership moves only to a replica that is better off, or to an equal one for
//! balance. A fault that all replicas share moves nothing.

use skep_protocol::NodeId;
use skep_protocol::quorum;

use crate::vitals::Vitals;

/// Below this latency in milliseconds, no broker counts as slow.
pub const SLOW_MS: u64 = 100;
/// How many times the latency of its peers a slow broker has.
const SLOW_FACTOR: u64 = 3;

/// A replica whose broker has reported.
#[derive(Clone, Debug)]
pub(super) struct Candidate<'a> {
    pub node: NodeId,
    pub vitals: &'a Vitals,
    /// Whether it votes and has nearly all of the log.
    pub can_lead: bool,
    /// Whether it has been well for long enough to be given more work.
    pub is_steady: bool,
    pub leaderships: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// The leader is slower, has less space, has a wrong clock, or reaches fewer brokers.
    Impaired,
    Balance,
    /// A change of the cluster moves the leadership.
    Layout,
}

impl Candidate<'_> {
    const fn latency_ms(&self) -> u64 {
        self.vitals
            .sync_ms
            .saturating_add(self.vitals.round_trip_ms)
    }

    fn is_slower_than(&self, other: &Candidate<'_>) -> bool {
        self.latency_ms() >= other.latency_ms().saturating_mul(SLOW_FACTOR).max(SLOW_MS)
    }

    const fn handicap(&self) -> (u8, bool, usize) {
        (
            self.vitals.disk_level,
            self.vitals.is_clock_wrong,
            self.vitals.unreachable,
        )
    }
}

/// `replicas` has the preferred leader first.
pub(super) fn successor(
    own: &Candidate<'_>,
    others: &[Candidate<'_>],
    replicas: &[u32],
) -> Option<(NodeId, Reason)> {
    let quorum = quorum::majority(replicas.len());
    let rank = |one: &&Candidate<'_>| (one.handicap(), one.node.0 != replicas[0], one.leaderships);
    // Unless the faster ones have a quorum of their own, commits would still wait for this one.
    let faster = others.iter().filter(|other| own.is_slower_than(other));
    if faster.clone().count() >= quorum {
        let best = faster.filter(|other| other.can_lead).min_by_key(rank)?;
        return Some((best.node, Reason::Impaired));
    }
    let quick = others
        .iter()
        .chain([own])
        .filter(|one| one.vitals.sync_ms < SLOW_MS);
    if quick.count() < quorum {
        return None;
    }
    let able = others
        .iter()
        .filter(|other| other.can_lead && !other.is_slower_than(own));
    let best = able.min_by_key(rank)?;
    if best.handicap() < own.handicap() {
        return Some((best.node, Reason::Impaired));
    }
    let is_fairer = best.node.0 == replicas[0]
        || own.node.0 != replicas[0] && best.leaderships + 1 < own.leaderships;
    (best.handicap() == own.handicap() && best.is_steady && is_fairer)
        .then_some((best.node, Reason::Balance))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The decision of broker 0, which leads four partitions, while the others lead two each.
    fn decide(all: &[Vitals], replicas: [u32; 3]) -> Option<(u32, Reason)> {
        let all = Vec::from_iter((0..).zip(all).map(|(node, vitals)| Candidate {
            node: NodeId(node),
            vitals,
            can_lead: true,
            is_steady: true,
            leaderships: if node == 0 { 4 } else { 2 },
        }));
        successor(&all[0], &all[1..], &replicas).map(|(node, reason)| (node.0, reason))
    }

    #[test]
    fn only_a_leader_that_is_slower_than_a_quorum_hands_over() {
        let syncs = |all: [u64; 3]| {
            all.map(|sync_ms| Vitals {
                sync_ms,
                ..Vitals::default()
            })
        };
        assert_eq!(
            decide(&syncs([300, 5, 5]), [0, 1, 2]),
            Some((1, Reason::Impaired))
        );
        assert_eq!(decide(&syncs([90, 1, 1]), [0, 1, 2]), None);
        assert_eq!(decide(&syncs([300, 300, 300]), [1, 2, 0]), None);
        assert_eq!(decide(&syncs([9_000, 5, 9_000]), [1, 2, 0]), None);
        assert_eq!(decide(&syncs([300, 5, 5])[..2], [1, 2, 0]), None);
    }

    #[test]
    fn cut_link_moves_leaders_to_the_broker_that_all_reach() {
        let all = [1, 1, 0].map(|unreachable| Vitals {
            unreachable,
            ..Vitals::default()
        });
        assert_eq!(decide(&all, [1, 2, 0]), Some((2, Reason::Impaired)));
    }

    #[test]
    fn balance_prefers_the_first_replica_unless_it_is_worse() {
        let mut all = [(); 3].map(|()| Vitals::default());
        assert_eq!(decide(&all, [0, 1, 2]), None);
        assert_eq!(decide(&all, [2, 0, 1]), Some((2, Reason::Balance)));
        all[2].is_clock_wrong = true;
        assert_eq!(decide(&all, [2, 0, 1]), Some((1, Reason::Balance)));
    }
}
