//! The gaps of one exporter of one partition: `docs/internals/formats/export-position.md`.
//!
//! **Invariant**: replicas that have exchanged their lists agree, in whatever order they did so.

use skep_protocol::Position;

use crate::limits::GAPS_SHOWN;

/// Records that were not exported, because nothing had them any more.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Gap {
    /// Position of the first one.
    pub first: Position,
    /// Position of the last one.
    pub last: Position,
}

/// A gap, and when it was last found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListedGap {
    /// The positions.
    pub gap: Gap,
    /// The time in epoch milliseconds, or one more than the highest id in the list.
    pub id: u64,
    /// The id of the latest replay that has found it, or 0.
    pub replay: u64,
    /// Whether an operator has acknowledged it with this id and end.
    pub is_acknowledged: bool,
}

impl ListedGap {
    /// Adds it to a sorted list, which keeps the latest ones. Returns how many records are new.
    pub(crate) fn merge_into(self, gaps: &mut Vec<ListedGap>) -> u64 {
        let Gap { first, last } = self.gap;
        let known = match gaps.binary_search_by_key(&first, |one| one.gap.first) {
            Ok(at) => {
                let known = gaps[at];
                gaps[at].gap.last = known.gap.last.max(last);
                gaps[at].id = known.id.max(self.id);
                gaps[at].replay = known.replay.max(self.replay);
                let merged = (gaps[at].id, gaps[at].gap.last);
                let covers =
                    |one: &ListedGap| one.is_acknowledged && (one.id, one.gap.last) == merged;
                gaps[at].is_acknowledged = covers(&known) || covers(&self);
                known.gap.last.0
            }
            Err(at) => {
                gaps.insert(at, self);
                first.0.saturating_sub(1)
            }
        };
        if gaps.len() > GAPS_SHOWN
            && let Some(oldest) = (0..gaps.len()).min_by_key(|at| gaps[*at].id)
        {
            gaps.remove(oldest);
        }
        u64::try_from(last.0.saturating_sub(known)).unwrap_or(0)
    }
}
