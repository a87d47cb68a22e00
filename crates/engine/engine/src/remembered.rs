//! Caches search results: where queues start, how many tokens wait, and whether anything is
//! suspended, who listens to all user tasks.
//!
//! Everything here can be derived from the state, so an engine with an empty cache evaluates the
//! same, only slower. After a transaction is dropped or reverted, the cache must be cleared.

use std::collections::BTreeMap;
use std::sync::Arc;

use rustc_hash::FxHashMap;
use skep_protocol::{Key, values};
use skep_state::TableKey;

use crate::json::Document;
use crate::parsed_variables::ParsedVariables;
use crate::tables::jobs::{Place, ProcessFronts};

/// Maximum number of entries of each kind, a few megabytes. After that, the cache is cleared.
const ENTRIES_MAX: usize = 10_000;

/// Number of skipped entries after which it is worthwhile to store the start of a queue.
const WORTH_REMEMBERING: usize = 8;

/// The cache, see the module documentation.
#[derive(Debug, Default)]
pub(crate) struct Remembered {
    /// By the key prefix of a queue's entries. Used only for lookups, never iterated.
    fronts: FxHashMap<Vec<u8>, Key>,
    /// The same of queues that are not in the order of their keys.
    ranked_fronts: FxHashMap<Vec<u8>, Place>,
    /// By job type.
    process_fronts: FxHashMap<String, ProcessFronts>,
    /// By flow scope.
    waiting_tokens: FxHashMap<Key, u32>,
    /// Whether any process instance is suspended, if that is known.
    pub any_suspended: Option<bool>,
    /// Whether any message of an inbox may have to wait for its turn, if that is known.
    pub any_turns: Option<bool>,
    /// Whether an erasure waits for the end of a process instance, if that is known.
    pub any_pending_erasure: Option<bool>,
    /// The batch operations that rewind instances here, once they were needed.
    pub rewinds: Option<Vec<Key>>,
    /// Whether tenants other than the default one are in use, if that is known.
    pub has_tenants: Option<bool>,
    /// Whether the engine's configuration includes the recorded settings.
    pub has_read_settings: bool,
    /// Whether a purge is running, if that is known.
    pub is_purging: Option<bool>,
    /// The number of partitions, if it is known.
    pub partition_count: Option<u32>,
    /// The directory, on partition 1 after its first change.
    pub directory: Option<skep_identity::Directory>,
    /// The listeners of all user tasks, in the order in which they run, once they were needed.
    pub global_listeners: Option<Arc<[values::GlobalListener]>>,
    /// The tenants of each paused job type, once they were needed.
    pub job_pauses: Option<BTreeMap<String, skep_protocol::access::IdSet>>,
    /// The ids of groups by name, with the version of the directory that has them.
    pub group_ids: (values::IdentityHead, BTreeMap<String, Vec<String>>),
    /// Parsed values of large variables.
    pub parsed_variables: ParsedVariables,
    /// By scope, and by the id of the activity if a throw event names one.
    compensation_cursors: FxHashMap<Key, BTreeMap<Option<Arc<str>>, CompensationCursor>>,
    /// The subscription, element id and variables of each scope around the last compensated activity.
    pub compensated_scopes: Vec<(Key, String, Arc<Document>)>,
}

/// How far the compensation subscriptions of a scope have been searched.
#[derive(Debug)]
pub(crate) struct CompensationCursor {
    /// The handlers of all subscriptions up to this key have been started.
    pub after: Key,
    /// The completed scopes among them that may have unstarted handlers, by subscription key.
    pub nested: BTreeMap<Key, Key>,
}

fn insert<K: std::hash::Hash + Eq, V>(map: &mut FxHashMap<K, V>, key: K, value: V) {
    if map.len() >= ENTRIES_MAX {
        map.clear();
    }
    map.insert(key, value);
}

impl Remembered {
    /// The cursor for all activities of a scope, or for one.
    pub fn compensation_cursor(
        &mut self,
        scope: Key,
        activity: Option<&Arc<str>>,
    ) -> &mut CompensationCursor {
        let cursors = self.compensation_cursors.entry(scope).or_default();
        cursors
            .entry(activity.cloned())
            .or_insert(CompensationCursor {
                after: Key(0),
                nested: BTreeMap::new(),
            })
    }

    /// Drops all cursors if there are too many. A search in progress needs its own.
    pub fn limit_compensation_cursors(&mut self) {
        if self.compensation_cursors.len() >= ENTRIES_MAX {
            self.compensation_cursors.clear();
        }
    }

    /// Drops the cursors of a scope that has ended, or whose subscriptions have been migrated.
    pub fn forget_compensation_cursors(&mut self, scope: Key) {
        self.compensation_cursors.remove(&scope);
    }

    /// The key below which a queue has no usable entries.
    pub fn front(&self, queue: &TableKey) -> Key {
        self.fronts.get(queue.as_bytes()).copied().unwrap_or(Key(0))
    }

    /// Notes that a search has skipped `entries` entries before `next`.
    pub fn passed(&mut self, queue: &TableKey, entries: usize, next: Key) {
        if entries >= WORTH_REMEMBERING || self.fronts.contains_key(queue.as_bytes()) {
            self.set_front(queue, next);
        }
    }

    /// Notes that a queue has no usable entries before `next`.
    pub fn set_front(&mut self, queue: &TableKey, next: Key) {
        match self.fronts.get_mut(queue.as_bytes()) {
            Some(front) => *front = next,
            None => insert(&mut self.fronts, queue.as_bytes().to_vec(), next),
        }
    }

    /// Notes that an entry is usable again.
    pub fn is_back(&mut self, queue: &TableKey, key: Key) {
        if let Some(front) = self.fronts.get_mut(queue.as_bytes()) {
            *front = key.min(*front);
        }
    }

    /// The place before which a queue of ranked jobs has no usable entries, if it is known.
    pub fn ranked_front(&self, queue: &TableKey) -> Option<Place> {
        self.ranked_fronts.get(queue.as_bytes()).copied()
    }

    /// Notes that a queue of ranked jobs has no usable entries before `next`.
    pub fn passed_ranked(&mut self, queue: &TableKey, next: Place) {
        match self.ranked_fronts.get_mut(queue.as_bytes()) {
            Some(front) => *front = next,
            None => insert(&mut self.ranked_fronts, queue.as_bytes().to_vec(), next),
        }
    }

    /// Notes that a queue of ranked jobs has an entry that is new or usable again.
    pub fn is_ranked(&mut self, queue: &TableKey, place: Place) {
        if let Some(front) = self.ranked_fronts.get_mut(queue.as_bytes()) {
            *front = place.min(*front);
        }
    }

    /// The process queues of a job type, if they are known.
    pub fn process_fronts(&mut self, job_type: &str) -> Option<&mut ProcessFronts> {
        self.process_fronts.get_mut(job_type)
    }

    /// Sets all process queues of a job type.
    pub fn set_process_fronts(&mut self, job_type: &str, fronts: ProcessFronts) {
        insert(&mut self.process_fronts, job_type.to_owned(), fronts);
    }

    /// Number of tokens that wait at the joining gateways of a scope, if it is known.
    pub fn waiting_tokens(&mut self, scope: Key) -> Option<&mut u32> {
        self.waiting_tokens.get_mut(&scope)
    }

    /// Sets the number of tokens that wait at the joining gateways of a scope.
    pub fn set_waiting_tokens(&mut self, scope: Key, count: u32) {
        insert(&mut self.waiting_tokens, scope, count);
    }

    /// Notes that no tokens wait in a scope any more.
    pub fn forget_waiting_tokens(&mut self, scope: Key) {
        self.waiting_tokens.remove(&scope);
    }
}
