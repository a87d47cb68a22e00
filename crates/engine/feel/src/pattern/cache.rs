//! Keeps compiled patterns, within an evaluation and across evaluations.
//!
//! An evaluation pays once for each pattern that it uses, whether or not the shared cache has it.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, LazyLock};

use quick_cache::Weighter;
use quick_cache::sync::Cache;

use super::compiled::{Compilation, Key, Pattern};
use super::{PatternError, Result};
use crate::eval::Evaluator;
use crate::limits::PATTERN_CACHE_BYTES_MAX;

static SHARED: LazyLock<Cache<Key, Entry, Bytes>> =
    LazyLock::new(|| Cache::with_weighter(8192, PATTERN_CACHE_BYTES_MAX, Bytes));

/// Limits the memory of the patterns that this process keeps between evaluations. No result depends
/// on that.
pub fn limit_pattern_cache(bytes: u64) {
    SHARED.set_capacity(bytes.min(PATTERN_CACHE_BYTES_MAX));
}

#[derive(Clone)]
struct Entry {
    compilation: Compilation,
    /// A copy, because the weight of an entry must not change.
    retained_bytes: u64,
}

#[derive(Clone)]
struct Bytes;

impl Weighter<Key, Entry> for Bytes {
    fn weight(&self, _: &Key, entry: &Entry) -> u64 {
        entry.compilation.bytes.saturating_add(entry.retained_bytes)
    }
}

fn share(key: &Key, compilation: &Compilation) {
    let retained_bytes = compilation
        .pattern
        .as_ref()
        .map_or(0, |pattern| pattern.retained_bytes());
    SHARED.insert(
        key.clone(),
        Entry {
            compilation: compilation.clone(),
            retained_bytes,
        },
    );
}

fn compile(key: &Key) -> Compilation {
    if let Some(entry) = SHARED.get(key) {
        return entry.compilation;
    }
    let compilation = Compilation::new(key);
    share(key, &compilation);
    compilation
}

/// The patterns that an evaluation has paid for.
#[derive(Default)]
pub(crate) struct Patterns {
    entries: HashMap<Key, Entry>,
    automata: HashSet<Key>,
    bytes: u64,
}

impl Patterns {
    pub(super) fn has_automaton(&self, key: &Key) -> bool {
        self.automata.contains(key)
    }

    pub(super) fn add_automaton(&mut self, key: &Key) {
        self.automata.insert(key.clone());
    }

    /// Records memory that the libraries keep with a pattern after a search.
    pub(super) fn retain(&mut self, key: &Key, bytes: u64) {
        let Some(entry) = self.entries.get_mut(key) else {
            return;
        };
        self.bytes += bytes.saturating_sub(entry.retained_bytes);
        entry.retained_bytes = entry.retained_bytes.max(bytes);
        if entry
            .compilation
            .pattern
            .as_ref()
            .is_ok_and(|pattern| pattern.retain(bytes))
        {
            share(key, &entry.compilation);
        }
    }
}

pub(super) fn pattern(evaluator: &mut Evaluator<'_>, key: &Key) -> Result<Arc<Pattern>> {
    let patterns = &mut evaluator.patterns;
    if patterns.bytes > evaluator.env.memory_bytes / 2 {
        *patterns = Patterns::default();
    }
    if let Some(known) = patterns.entries.get(key) {
        return known.compilation.pattern.clone();
    }
    let compilation = compile(key);
    // The step limit must not hide a limit that raising it would not lift.
    if !matches!(compilation.pattern, Err(PatternError::Limit(_))) {
        patterns.bytes += compilation.bytes;
        patterns.entries.insert(
            key.clone(),
            Entry {
                compilation: compilation.clone(),
                retained_bytes: 0,
            },
        );
        evaluator.charge(compilation.steps)?;
    }
    compilation.pattern
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pattern::Flags;

    #[test]
    fn pattern_is_shared_until_it_outgrows_the_cache() {
        let key = Key::new("shared+", Flags::default(), "");
        let compilation = compile(&key);
        let first = compilation.pattern.clone().unwrap();
        assert!(Arc::ptr_eq(&first, &compile(&key).pattern.unwrap()));
        first.retain(PATTERN_CACHE_BYTES_MAX);
        share(&key, &compilation);
        assert!(!Arc::ptr_eq(&first, &compile(&key).pattern.unwrap()));
    }
}
