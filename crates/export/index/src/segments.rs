//! Moves ended history into segments: `docs/internals/decisions/segments.md`.
//!
//! **Invariants**
//! - Sealing moves rows and changes none. Replicas that seal differently only share fewer files.
//! - The bytes of a segment follow from its rows, wherever these were before.

mod layout;
mod survey;

use std::collections::VecDeque;

use crate::IndexError;
use crate::limits::{SEALED_SHARE, SMALL_WEIGHT, UNSEALED_WEIGHT};
use crate::merge::{Merge, execute};
use crate::storage::Shared;
use layout::Layout;

/// The history that has ended in a range of time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Span {
    /// The first end, in epoch milliseconds.
    pub first: i64,
    /// The last one.
    pub last: i64,
    /// Its size, whatever the compression: the rows, and the length of their long texts.
    pub weight: u64,
}

/// What distinguishes a segment from another part.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Segment {
    pub span: Span,
    /// Identifies the file's content.
    pub digest: u128,
}

/// How much of the newest history a plan covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    /// Small segments would soon be merged again.
    Most,
    /// As much as every replica seals in the end.
    All,
}

/// The segments that are missing at a time, oldest first.
pub fn plan(shared: &Shared, now: i64, extent: Extent) -> Result<VecDeque<Span>, IndexError> {
    let parts = shared.lock().rows.parts().clone();
    let (unsealed, cut) = survey::unsealed(shared, &parts, now)?;
    let weight: u64 = unsealed.iter().map(|it| it.weight).sum();
    let left = if extent == Extent::Most {
        weight / SEALED_SHARE
    } else {
        0
    };
    let sealed = parts.iter().filter_map(|live| Some(live.segment?.span));
    let sealed = sealed.filter(|it| it.first <= now);
    if weight + sealed.clone().map(|it| it.weight).sum::<u64>() < SMALL_WEIGHT && cut.is_none() {
        return Ok(VecDeque::new());
    }
    let layout = Layout::new(&shared.settings, left.max(UNSEALED_WEIGHT));
    Ok(layout.missing(sealed, unsealed, cut).into())
}

/// Writes a segment of a plan, which replaces those that begin in its span.
pub fn seal(shared: &Shared, span: Span) -> Result<bool, IndexError> {
    execute(shared, |parts| {
        let (replaced, others): (Vec<_>, Vec<_>) = parts
            .into_iter()
            .filter(|live| {
                live.segment
                    .is_none_or(|it| (span.first..=span.last).contains(&it.span.first))
            })
            .partition(|live| live.segment.is_some());
        let moved = survey::rows_of(shared, span, &replaced, &others)?;
        Ok(Merge {
            replaced,
            moved,
            span: Some(span),
        })
    })
}
