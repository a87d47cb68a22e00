//! Scans that merge several layers over a sorted base; upper layers hide lower ones.

use std::collections::btree_map::Range;
use std::iter::Peekable;

use smallvec::SmallVec;

use crate::{KeyBytes, KeyRange, Layer, Op, Read, StateError, Visit, Visitor};

/// A transaction, two pending batches and the active layer.
const USUAL_LAYERS: usize = 4;

/// Visits a range of `base` as changed by `layers`, of which the first is the uppermost.
pub fn scan<'a>(
    layers: impl Iterator<Item = &'a Layer>,
    base: &dyn Read,
    range: KeyRange<'_>,
    visit: &mut Visitor<'_>,
) -> Result<(), StateError> {
    let mut upper = Upper::new(layers, range);
    let mut stopped = false;
    base.scan(range, &mut |key, value| {
        while let Some((upper_key, op)) = upper.next_up_to(key) {
            let hides = upper_key[..] == *key;
            if let Some(value) = op.value()
                && visit(upper_key, value) == Visit::Stop
            {
                stopped = true;
                return Visit::Stop;
            }
            if hides {
                return Visit::Next;
            }
        }
        stopped = visit(key, value) == Visit::Stop;
        if stopped { Visit::Stop } else { Visit::Next }
    })?;
    while !stopped && let Some((key, op)) = upper.next() {
        stopped = op
            .value()
            .is_some_and(|value| visit(key, value) == Visit::Stop);
    }
    Ok(())
}

/// Merges the layers: returns each key once, with the write of the uppermost layer that has it.
struct Upper<'a, 'r> {
    sources: SmallVec<Peekable<Range<'a, KeyBytes, Op>>, USUAL_LAYERS>,
    /// Checked for each key, which costs less than a search for its end in each layer.
    range: KeyRange<'r>,
}

impl<'a, 'r> Upper<'a, 'r> {
    fn new(layers: impl Iterator<Item = &'a Layer>, range: KeyRange<'r>) -> Upper<'a, 'r> {
        let first = KeyBytes::from(range.from);
        let sources = layers
            .filter(|layer| !layer.is_empty())
            .map(|layer| layer.iter_from(&first).peekable())
            .collect();
        Upper { sources, range }
    }

    fn smallest(&mut self) -> Option<&'a KeyBytes> {
        self.sources
            .iter_mut()
            .filter_map(|source| source.peek().map(|(key, _)| *key))
            .min()
            .filter(|key| self.range.ends_after(key))
    }

    /// The next write, if its key is not after `bound`.
    fn next_up_to(&mut self, bound: &[u8]) -> Option<(&'a KeyBytes, &'a Op)> {
        if self.smallest()?[..] > *bound {
            None
        } else {
            self.next()
        }
    }

    fn next(&mut self) -> Option<(&'a KeyBytes, &'a Op)> {
        let key = self.smallest()?;
        let mut found = None;
        for source in &mut self.sources {
            if let Some(write) = source.next_if(|(other, _)| *other == key)
                && found.is_none()
            {
                found = Some(write);
            }
        }
        found
    }
}
