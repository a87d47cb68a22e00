//! Which process instances are banned, kept in memory: they are few, and every command asks.

use std::collections::BTreeSet;

use skep_protocol::Key;
use skep_state::Read;

use crate::result::Result;
use crate::tables::banned;

/// Keys of the banned instances.
#[derive(Debug, Default, Clone)]
pub(crate) struct Banned {
    known: Option<BTreeSet<Key>>,
}

impl Banned {
    /// Whether a process instance is banned.
    pub fn contains(&mut self, state: &dyn Read, process_instance: Key) -> Result<bool> {
        Ok(self.known(state)?.contains(&process_instance))
    }

    /// Whether no instance is banned.
    pub fn is_empty(&mut self, state: &dyn Read) -> Result<bool> {
        Ok(self.known(state)?.is_empty())
    }

    fn known(&mut self, state: &dyn Read) -> Result<&BTreeSet<Key>> {
        Ok(match &mut self.known {
            Some(known) => known,
            unknown => unknown.insert(banned::all(state)?),
        })
    }

    /// Removes one whose ban has just been lifted.
    pub fn remove(&mut self, process_instance: Key) {
        if let Some(known) = &mut self.known {
            known.remove(&process_instance);
        }
    }

    /// Adds one that has just been banned.
    pub fn add(&mut self, process_instance: Key) {
        if let Some(known) = &mut self.known {
            known.insert(process_instance);
        }
    }
}
