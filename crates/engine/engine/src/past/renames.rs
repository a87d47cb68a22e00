//! Translates the element ids that migrations have changed.
//!
//! **Invariant**: a migration renames nothing outside its own process instance. Callers, called
//! instances and other instances of the same process may use the same ids.

use std::collections::BTreeMap;

use prost::Message;
use skep_protocol::values::{ProcessInstanceMigration, ProcessInstanceRewind};

use super::Work;

/// The ids that the elements of a process instance had before its migrations.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct FormerIds {
    /// By the current id, if that differs.
    #[prost(btree_map = "string, string", tag = "1")]
    ids: BTreeMap<String, String>,
}

impl FormerIds {
    /// The former id of an element or of [`Work`].
    pub fn of(&self, id: &str) -> String {
        let (element_id, suffix) = Work::split(id);
        let former = self.ids.get(element_id).map_or(element_id, String::as_str);
        format!("{former}{suffix}")
    }

    /// The same after a further migration, which maps source ids to target ids.
    pub fn after<'a>(&self, mapping: impl Iterator<Item = (&'a String, &'a String)>) -> FormerIds {
        let (mut ids, mut targets) = (self.ids.clone(), Vec::new());
        for (source, target) in mapping {
            ids.remove(source);
            targets.push((target.clone(), self.of(source)));
        }
        ids.extend(targets);
        ids.retain(|id, former| id != former);
        FormerIds { ids }
    }
}

/// Translates process instance keys and element ids to those at the point of a rewind.
#[derive(Clone, PartialEq, Message)]
pub struct Renames {
    /// The key at the point of each successor.
    #[prost(btree_map = "int64, int64", tag = "1")]
    origins: BTreeMap<i64, i64>,
    /// The migrated instances, by their keys at the point.
    #[prost(btree_map = "int64, message", tag = "2")]
    migrated: BTreeMap<i64, Migrated>,
}

#[derive(Clone, PartialEq, Message)]
struct Migrated {
    /// Its current definition.
    #[prost(int64, tag = "1")]
    definition: i64,
    /// By each definition that it was migrated to, since another rewind may return it to any.
    #[prost(btree_map = "int64, message", tag = "2")]
    targets: BTreeMap<i64, FormerIds>,
}

impl Renames {
    pub(super) fn migrate(&mut self, migration: &ProcessInstanceMigration) {
        let origin = self.origin(migration.process_instance_key);
        let instance = self.migrated.entry(origin).or_default();
        let mapping = migration.mapping_instructions.iter();
        let mapping = mapping.map(|it| (&it.source_element_id, &it.target_element_id));
        let before = instance.targets.get(&instance.definition);
        let ids = before.cloned().unwrap_or_default().after(mapping);
        instance.definition = migration.target_process_definition_key;
        instance.targets.insert(instance.definition, ids);
    }

    pub(super) fn rewind(&mut self, rewind: &ProcessInstanceRewind) {
        let called = rewind.called.iter();
        let called = called.map(|it| (it.former_key, it.process_instance_key));
        for (former, new) in called.chain([(rewind.key_at_point, rewind.process_instance_key)]) {
            self.origins.insert(new, self.origin(former));
        }
        for (&key, &definition) in &rewind.definitions {
            let origin = self.origin(key);
            if let Some(instance) = self.migrated.get_mut(&origin) {
                instance.definition = definition;
            }
        }
    }

    /// The key at the point of a process instance, or its own if it has begun later.
    pub(super) fn origin(&self, instance: i64) -> i64 {
        self.origins.get(&instance).copied().unwrap_or(instance)
    }

    /// The id at the point of an element or of [`Work`] in a process instance.
    pub(super) fn former_id(&self, instance: i64, id: &str) -> String {
        let migrated = self.migrated.get(&self.origin(instance));
        let ids = migrated.and_then(|it| it.targets.get(&it.definition));
        ids.map_or_else(|| id.to_owned(), |ids| ids.of(id))
    }
}
