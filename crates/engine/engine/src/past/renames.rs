//! The element ids that migrations have changed since the point of a rewind.
//!
//! They are kept for each target definition, because a later rewind may return an instance to the
//! source, and because other instances of the same tree may use the same ids.

use std::collections::BTreeMap;

use prost::Message;
use skep_protocol::values::{BpmnElementType, ProcessInstance, ProcessInstanceMigration};
use skep_protocol::{Intent, ProcessInstanceIntent, Record, RecordValue};

use super::Work;

/// Translates the element ids of migrated instances to those at the point.
#[derive(Clone, PartialEq, Message)]
pub struct Renames {
    /// By the key of the definition that instances were migrated to.
    #[prost(btree_map = "int64, message", tag = "1")]
    targets: BTreeMap<i64, FormerIds>,
    /// The definition of each process instance that has changed it, or has begun on a target.
    #[prost(btree_map = "int64, int64", tag = "2")]
    definitions: BTreeMap<i64, i64>,
    /// The definition that an instance has left last, if it was in `definitions`. The event of a
    /// migration does not name its source, and follows those of the elements.
    #[prost(int64, tag = "3")]
    source: i64,
}

#[derive(Clone, PartialEq, Message)]
struct FormerIds {
    #[prost(btree_map = "string, string", tag = "1")]
    ids: BTreeMap<String, String>,
}

impl Renames {
    /// Notes an event. Returns whether that changes anything.
    pub(super) fn observe(&mut self, record: &Record) -> bool {
        match &record.value {
            RecordValue::ProcessInstance(it) if it.element_type() == BpmnElementType::Process => {
                self.follow(record.intent, it)
            }
            RecordValue::ProcessInstanceMigration(migration) => {
                self.migrate(migration);
                true
            }
            _ => false,
        }
    }

    fn follow(&mut self, intent: Intent, process: &ProcessInstance) -> bool {
        let definition = process.process_definition_key;
        let is_relevant = match intent {
            Intent::ProcessInstance(ProcessInstanceIntent::ElementMigrated) => true,
            // It may be the successor of a migrated instance.
            Intent::ProcessInstance(ProcessInstanceIntent::ElementActivating) => {
                self.targets.contains_key(&definition)
            }
            _ => false,
        };
        if is_relevant {
            let instance = process.process_instance_key;
            self.source = self.definitions.insert(instance, definition).unwrap_or(0);
        }
        is_relevant
    }

    fn migrate(&mut self, migration: &ProcessInstanceMigration) {
        let ids = migration.mapping_instructions.iter().map(|it| {
            let former = self.former_in(self.source, &it.source_element_id);
            (it.target_element_id.clone(), former)
        });
        let ids = Vec::from_iter(ids);
        let target = self.targets.entry(migration.target_process_definition_key);
        let known = &mut target.or_default().ids;
        known.extend(ids);
        known.retain(|id, former| id != former);
    }

    /// The id at the point of an element or of [`Work`] in a process instance.
    pub(super) fn former_id(&self, instance: i64, id: &str) -> String {
        self.former_in(self.definitions.get(&instance).copied().unwrap_or(0), id)
    }

    fn former_in(&self, definition: i64, id: &str) -> String {
        match self.targets.get(&definition) {
            Some(former) => Work::mapped(id, &former.ids),
            None => id.to_owned(),
        }
    }
}
