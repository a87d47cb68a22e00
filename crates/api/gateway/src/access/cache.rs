//! The rights of recent callers, resolved once for each version of the directory.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use antidote::Mutex;
use skep_identity::{Checks, Directory, Principal};
use skep_protocol::Actor;
use skep_protocol::access::{IdSet, Rights};

use crate::limits::{CACHED_CALLERS_MAX, CACHED_IDS_MAX};

/// What commands say about a principal.
#[derive(Clone)]
pub struct Resolved {
    pub actor: Arc<Actor>,
    /// `None` if checks are off.
    pub rights: Option<Arc<Rights>>,
}

#[derive(Default)]
pub struct RightsCache(Mutex<Entries>);

#[derive(Default)]
struct Entries {
    /// By the address of the principal: two tokens with one id can have different claims.
    by_principal: HashMap<usize, Entry>,
    ids: usize,
}

/// Its weak pointers keep the addresses from being reused.
struct Entry {
    _principal: Weak<Principal>,
    directory: Option<Weak<Directory>>,
    resolved: Resolved,
    ids: usize,
}

impl RightsCache {
    /// Resolves a principal; `directory` is `None` if checks are off. Unchanged rights keep their
    /// `Arc`.
    pub fn resolve(
        &self,
        principal: &Arc<Principal>,
        directory: Option<&Arc<Directory>>,
        checks: Checks,
    ) -> Resolved {
        let lock = || self.0.lock();
        let (key, version) = (Arc::as_ptr(principal).addr(), directory.map(Arc::as_ptr));
        let before = match lock().by_principal.get(&key) {
            Some(entry) if entry.directory.as_ref().map(Weak::as_ptr) == version => {
                return entry.resolved.clone();
            }
            entry => entry.and_then(|entry| entry.resolved.rights.clone()),
        };
        let rights = directory.map(|directory| Arc::new(directory.resolve(principal, checks)));
        let resolved = Resolved {
            actor: Arc::new(Actor {
                kind: principal.kind,
                id: principal.id.clone(),
                tool: None,
            }),
            rights: if rights == before { before } else { rights },
        };
        let entry = Entry {
            _principal: Arc::downgrade(principal),
            directory: directory.map(Arc::downgrade),
            ids: resolved.rights.as_deref().map_or(0, count_ids),
            resolved: resolved.clone(),
        };
        lock().insert(key, entry);
        resolved
    }
}

impl Entries {
    fn insert(&mut self, key: usize, entry: Entry) {
        self.remove(key);
        while (self.by_principal.len() >= CACHED_CALLERS_MAX
            || self.ids + entry.ids > CACHED_IDS_MAX)
            && let Some(evicted) = self.random_key()
        {
            self.remove(evicted);
        }
        self.ids += entry.ids;
        self.by_principal.insert(key, entry);
    }

    fn random_key(&self) -> Option<usize> {
        let place = (rand::random::<u32>() as usize).checked_rem(self.by_principal.len())?;
        self.by_principal.keys().nth(place).copied()
    }

    fn remove(&mut self, key: usize) {
        self.ids -= self.by_principal.remove(&key).map_or(0, |entry| entry.ids);
    }
}

fn count_ids(rights: &Rights) -> usize {
    let granted = rights.grants.iter().flat_map(|it| it.by_id.values());
    let sizes = granted.chain([&rights.tenants]).map(|ids| match ids {
        IdSet::All => 1,
        IdSet::Only(ids) => ids.len(),
    });
    sizes.sum::<usize>() + rights.groups.len()
}
