//! Divides history into segments.
//!
//! Time is a tree of aligned ranges with four children each. A segment is the largest range that has
//! no full child, and is not much larger than all later history.
//!
//! **Invariant**: later history only joins ranges. So the result does not depend on when a replica
//! has sealed before.

use super::Span;
use crate::Settings;
use crate::limits::{SEGMENT_WEIGHT, SEGMENTS_PER_AGE, WEIGHT_BYTES};

const CHILD_BITS: u32 = 2;
const CHILDREN: u64 = 1 << CHILD_BITS;
/// Stands for history that was not surveyed.
const UNKNOWN_WEIGHT: u64 = 1 << 56;

#[derive(Clone, Copy)]
struct Piece {
    span: Span,
    is_sealed: bool,
}

/// The parameters, which follow from the configuration.
pub struct Layout {
    /// The widest range has so many bits of milliseconds.
    bits: u32,
    /// A range of this weight is not joined with others.
    full: u64,
    /// The weight of the newest history that stays unsealed.
    unsealed: u64,
}

fn weight(pieces: &[Piece]) -> u64 {
    pieces.iter().map(|it| it.span.weight).sum()
}

fn ranges(pieces: &[Piece], bits: u32) -> impl Iterator<Item = &[Piece]> {
    pieces.chunk_by(move |a, b| a.span.first >> bits == b.span.first >> bits)
}

impl Layout {
    pub fn new(settings: &Settings, unsealed: u64) -> Layout {
        let retention = &settings.retention;
        let width = (retention.age / SEGMENTS_PER_AGE)
            .as_millis()
            .clamp(1 << 10, 1 << 32);
        // A segment is written beside its sources. Without a limit, this is a tenth of a small disk.
        let room = retention.bytes / if settings.resources.is_some() { 1 } else { 10 };
        let full = (room / WEIGHT_BYTES as u64 / CHILDREN)
            .clamp(SEGMENT_WEIGHT.min(1 << 12), SEGMENT_WEIGHT);
        Layout {
            bits: width.ilog2() / CHILD_BITS * CHILD_BITS,
            full: 1 << full.ilog2(),
            unsealed,
        }
    }

    /// The segments to write. Nothing is known from `cut` on.
    pub fn missing(
        &self,
        sealed: impl Iterator<Item = Span>,
        unsealed: Vec<Span>,
        cut: Option<i64>,
    ) -> Vec<Span> {
        let sealed = sealed.filter(|it| cut.is_none_or(|cut| it.first < cut));
        let unknown = cut.map(|cut| Span {
            first: cut,
            last: cut,
            weight: UNKNOWN_WEIGHT,
        });
        let unsealed = unsealed.into_iter().chain(unknown);
        let mut pieces = Vec::from_iter(unsealed.map(|span| Piece {
            span,
            is_sealed: false,
        }));
        pieces.extend(sealed.map(|span| Piece {
            span,
            is_sealed: true,
        }));
        pieces.sort_by_key(|it| it.span.first);
        let mut missing = Vec::new();
        self.divide(&pieces, self.bits, weight(&pieces), &mut missing);
        missing
    }

    /// `later` is the weight of these pieces and of all that follow.
    fn divide(&self, pieces: &[Piece], bits: u32, mut later: u64, missing: &mut Vec<Span>) {
        let child = bits.saturating_sub(CHILD_BITS);
        for range in ranges(pieces, bits) {
            if later < self.unsealed {
                return;
            }
            let own = weight(range);
            later -= own;
            let is_old = own <= CHILDREN * later;
            let is_divisible = bits > 0
                && range
                    .iter()
                    .all(|it| it.span.first >> child == it.span.last >> child);
            let has_full_child = || ranges(range, child).any(|it| weight(it) >= self.full);
            if is_divisible && (!is_old || has_full_child()) {
                self.divide(range, child, own + later, missing);
            } else if is_old && own <= CHILDREN * SEGMENT_WEIGHT {
                missing.extend(unless_sealed(range, bits));
            }
        }
    }
}

/// The span of a range, unless a segment has nearly all of it.
fn unless_sealed(range: &[Piece], bits: u32) -> Option<Span> {
    let span = Span {
        first: range.first()?.span.first,
        last: range.iter().map(|it| it.span.last).max()?,
        weight: weight(range),
    };
    // A few rows that have changed after their end are not worth another transfer.
    let is_sealed = range.iter().any(|it| {
        it.is_sealed
            && (it.span.first, it.span.last) == (span.first, span.last)
            && it.span.weight >= span.weight - span.weight / 8
    });
    // A wider segment was written under a longer retention period.
    (!is_sealed && span.first >> bits == span.last >> bits).then_some(span)
}
