//! Which elements of two definitions are the same one, according to migrations.
//!
//! **Invariant**: work and messages are never renamed. A migration says something about two
//! definitions, which holds for every instance of them, also for one that is called later.

use std::collections::{BTreeMap, BTreeSet};

use prost::Message;
use skep_protocol::values::BpmnElementType;
use skep_protocol::{Intent, ProcessInstanceIntent, Record, RecordValue};

use super::{PastInstance, Work};

/// A process definition; the default if it is not known.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Version {
    #[prost(int64, tag = "1")]
    pub key: i64,
    #[prost(string, tag = "2")]
    pub process_id: String,
}

/// The plan of a migration.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Mapping {
    #[prost(message, required, tag = "1")]
    pub source: Version,
    #[prost(message, required, tag = "2")]
    pub target: Version,
    /// The target's element ids by those of the source.
    #[prost(btree_map = "string, string", tag = "3")]
    pub ids: BTreeMap<String, String>,
}

impl Mapping {
    /// The other definition, if this is one of the two, and the id of an element there. That is empty
    /// if another element has taken over its id.
    fn across(&self, definition: i64, id: &str) -> Option<(i64, String)> {
        let forward = self.ids.get(id);
        let backward = self.ids.iter().find(|it| it.1 == id).map(|it| it.0);
        let (other, mapped, taken) = match definition {
            key if key == self.source.key => (self.target.key, forward, backward),
            key if key == self.target.key => (self.source.key, backward, forward),
            _ => return None,
        };
        let unmapped = if taken.is_some() { "" } else { id };
        Some((other, mapped.map_or(unmapped, String::as_str).to_owned()))
    }
}

/// One mapping for each source and target, the newest last. It has only the ids that change.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Mappings {
    #[prost(message, repeated, tag = "1")]
    all: Vec<Mapping>,
}

impl Mappings {
    /// Merges a mapping with an earlier one, over which it takes precedence.
    pub fn add(&mut self, mut new: Mapping) {
        let processes = (new.source.process_id.clone(), new.target.process_id.clone());
        new.ids.extend([processes]);
        let is_same = |it: &mut Mapping| it.source == new.source && it.target == new.target;
        for earlier in Vec::from_iter(self.all.extract_if(.., is_same)) {
            for (source, target) in earlier.ids {
                if !new.ids.values().any(|it| *it == target) {
                    new.ids.entry(source).or_insert(target);
                }
            }
        }
        new.ids.retain(|source, target| source != target);
        self.all.push(new);
    }

    /// The ids of the same [`Work`] in the definitions that migrations connect with this one. In all
    /// others it has the same id.
    pub fn synonyms(&self, definition: i64, id: &str) -> BTreeMap<i64, String> {
        let (element_id, suffix) = Work::split(id);
        let mut found = vec![(definition, element_id.to_owned())];
        let mut next = 0;
        while let Some((definition, id)) = found.get(next).cloned() {
            for mapping in self.all.iter().rev() {
                let other = mapping.across(definition, &id);
                found.extend(other.filter(|other| found.iter().all(|it| it.0 != other.0)));
            }
            next += 1;
            if next == found.len() {
                found.extend(self.newest_namesake(&found));
            }
        }
        let found = found.into_iter();
        found.map(|(key, id)| (key, id + suffix)).collect()
    }

    /// The newest further definition in which one of these ids is mapped. A later version probably
    /// has its ids from there.
    fn newest_namesake(&self, found: &[(i64, String)]) -> Option<(i64, String)> {
        let mapped = self.all.iter().flat_map(|it| {
            let pairs = it.ids.iter();
            pairs.flat_map(|(source, target)| [(it.source.key, source), (it.target.key, target)])
        });
        let namesakes = mapped.filter(|(key, id)| {
            found.iter().all(|it| it.0 != *key) && found.iter().any(|it| it.1 == **id)
        });
        namesakes.max().map(|(key, id)| (key, id.clone()))
    }

    /// An element id, and all that it is mapped to or from in any definition.
    pub fn related<'a>(&'a self, id: &'a str) -> BTreeSet<&'a str> {
        let (mut found, mut new) = (BTreeSet::from([id]), vec![id]);
        while let Some(id) = new.pop() {
            let pairs = self.all.iter().flat_map(|it| &it.ids);
            for (source, target) in pairs.filter(|it| it.0 == id || it.1 == id) {
                let both = [source.as_str(), target.as_str()].into_iter();
                new.extend(both.filter(|it| found.insert(it)));
            }
        }
        found
    }
}

/// The migrations among the records of a root instance.
#[derive(Clone, PartialEq, Message)]
pub struct Migrations {
    #[prost(message, repeated, tag = "1")]
    all: Vec<Migration>,
    /// The definition of each process instance that has begun or changed it.
    #[prost(btree_map = "int64, message", tag = "2")]
    versions: BTreeMap<i64, Version>,
    /// The one that an instance has left last. The event of a migration does not name its source, and
    /// follows those of the elements.
    #[prost(message, required, tag = "3")]
    left: Version,
}

#[derive(Clone, PartialEq, Message)]
struct Migration {
    /// Its source is not known if the instances had it before the first record.
    #[prost(message, required, tag = "1")]
    mapping: Mapping,
    #[prost(int64, repeated, tag = "2")]
    instances: Vec<i64>,
}

impl Migrations {
    /// Notes an event. Returns whether that changes anything.
    pub(super) fn observe(&mut self, record: &Record) -> bool {
        use ProcessInstanceIntent::{ElementActivating, ElementMigrated};
        match (record.intent, &record.value) {
            (
                Intent::ProcessInstance(ElementActivating | ElementMigrated),
                RecordValue::ProcessInstance(it),
            ) if it.element_type() == BpmnElementType::Process => {
                let version = Version {
                    key: it.process_definition_key,
                    process_id: it.bpmn_process_id.to_string(),
                };
                let left = self.versions.insert(it.process_instance_key, version);
                self.left = left.unwrap_or_default();
            }
            (_, RecordValue::ProcessInstanceMigration(migration)) => {
                let instance = migration.process_instance_key;
                let ids = migration.mapping_instructions.iter();
                let ids =
                    ids.map(|it| (it.source_element_id.clone(), it.target_element_id.clone()));
                let mapping = Mapping {
                    source: self.left.clone(),
                    target: self.version_of(instance),
                    ids: ids.collect(),
                };
                self.add(mapping, instance);
            }
            _ => return false,
        }
        true
    }

    fn version_of(&self, instance: i64) -> Version {
        self.versions.get(&instance).cloned().unwrap_or_default()
    }

    fn add(&mut self, mapping: Mapping, instance: i64) {
        match self.all.last_mut() {
            Some(last) if last.mapping == mapping => last.instances.push(instance),
            _ => self.all.push(Migration {
                mapping,
                instances: vec![instance],
            }),
        }
    }

    /// Adds later ones, which may overlap with these.
    pub(super) fn absorb(&mut self, later: &Migrations) {
        for (mut mapping, instance) in later.each() {
            let is_known = self.all.iter().any(|it| {
                (&it.mapping.target, &it.mapping.ids) == (&mapping.target, &mapping.ids)
                    && it.instances.contains(&instance)
            });
            if mapping.source.key == 0 {
                mapping.source = self.version_of(instance);
            }
            if !is_known {
                self.add(mapping, instance);
            }
        }
    }

    /// Each mapping with an instance that it was applied to, oldest first.
    fn each(&self) -> impl Iterator<Item = (Mapping, i64)> {
        let all = self.all.iter();
        all.flat_map(|it| it.instances.iter().map(|key| (it.mapping.clone(), *key)))
    }
}

impl PastInstance {
    /// The migrations that its rewind takes back, oldest first.
    pub(crate) fn later_mappings(&self) -> Vec<Mapping> {
        let migrations = self.rewind.iter().flat_map(|it| it.since.migrations.each());
        Vec::from_iter(migrations.map(|(mut mapping, instance)| {
            let at_point = || self.elements.iter().find(|it| it.key == instance);
            if mapping.source.key == 0
                && let Some(process) = at_point()
            {
                mapping.source = Version {
                    key: process.instance.process_definition_key,
                    process_id: process.instance.element_id.to_string(),
                };
            }
            mapping
        }))
    }
}
