//! Reads the latest content, or that of a snapshot.

use std::ops::Deref;
use std::sync::Arc;

use bytes::Bytes;
use lsm_tree::Slice;
use skep_state::{KeyRange, Read, StateError, Visit, Visitor};

use crate::engine::Engine;
use crate::run::META_KEY;
use crate::version::Version;

/// A snapshot. Its files stay on disk as long as it exists.
pub(crate) struct PinnedSnapshot {
    engine: Arc<Engine>,
    version: Arc<Version>,
}

impl PinnedSnapshot {
    pub(crate) fn new(engine: &Arc<Engine>) -> PinnedSnapshot {
        PinnedSnapshot {
            version: engine.pin(),
            engine: Arc::clone(engine),
        }
    }
}

impl Drop for PinnedSnapshot {
    fn drop(&mut self) {
        self.engine.unpin(self.version.sequence);
    }
}

impl Read for PinnedSnapshot {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, StateError> {
        get(&self.engine, || &*self.version, key)
    }

    fn scan(&self, range: KeyRange<'_>, visit: &mut Visitor<'_>) -> Result<(), StateError> {
        scan(&self.engine, || &*self.version, range, visit)
    }
}

/// The value of a key in a version. Most reads end at the bounds, and never ask for the version.
pub(crate) fn get<V: Deref<Target = Version>>(
    engine: &Engine,
    version: impl FnOnce() -> V,
    key: &[u8],
) -> Result<Option<Bytes>, StateError> {
    if key.is_empty() || key >= META_KEY {
        return Ok(None);
    }
    if engine.ends.excludes(key) {
        return engine.check().map(|()| None);
    }
    let version = version();
    if let Some(known) = version.recent.get(key) {
        return engine.check().map(|()| known);
    }
    let value = get_any(engine, &version, key)?;
    version.recent.add(key, value.as_ref());
    Ok(value)
}

pub(crate) fn get_any(
    engine: &Engine,
    version: &Version,
    key: &[u8],
) -> Result<Option<Bytes>, StateError> {
    let found = engine.guard("read", || version.get(key))?;
    // Copied, because the engine's slice may keep a whole block in memory.
    Ok(found.map(|value: Slice| Bytes::copy_from_slice(&value)))
}

/// Visits the pairs of a range in a version.
pub(crate) fn scan<V: Deref<Target = Version>>(
    engine: &Engine,
    version: impl FnOnce() -> V,
    range: KeyRange<'_>,
    visit: &mut Visitor<'_>,
) -> Result<(), StateError> {
    let to = range.to.filter(|to| *to < META_KEY).unwrap_or(META_KEY);
    let within = KeyRange {
        from: range.from,
        to: Some(to),
    };
    if range.from >= to || engine.ends.exclude(within) {
        return engine.check();
    }
    let version = version();
    if version.gaps.cover(range.from, to) {
        return engine.check();
    }
    let mut pairs = engine.guard("read", || Ok(version.range(range.from, to)))?;
    // Guard only the engine's part: a panic of the visitor belongs to its caller.
    let mut next = || engine.guard("read", || pairs.next().transpose());
    let mut is_gap = true;
    while let Some(pair) = next()? {
        is_gap = false;
        if visit(&pair.key.user_key, &pair.value) == Visit::Stop {
            break;
        }
    }
    if is_gap {
        version.gaps.add(range.from, to);
    }
    Ok(())
}
