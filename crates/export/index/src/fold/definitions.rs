//! Process definitions as their instances need them, read from the rows once.

use std::sync::Arc;

use rustc_hash::FxHashMap;
use skep_query::{Entity, ProcessDefinitionColumn as Column};

use super::Result;
use super::model::Model;
use crate::Rows;

/// Bytes of the resources whose definitions are remembered. The names are a part of these bytes.
const RESOURCE_BYTES_MAX: usize = 64 << 20;

/// A process definition.
#[derive(Debug, Default)]
pub(super) struct Definition {
    /// Its process id.
    pub id: String,
    /// Its version.
    pub version: i64,
    /// Its version tag; empty if there is none.
    pub version_tag: String,
    /// Names of the process and its elements.
    pub model: Model,
}

impl Definition {
    /// The name of an element, or else its id.
    pub fn name_of<'a>(&'a self, element_id: &'a str) -> &'a str {
        self.model
            .elements
            .get(element_id)
            .map_or(element_id, |name| name)
    }

    /// What `Model::variables` has for an element.
    pub fn variable_of(&self, element_id: &str) -> Option<&str> {
        self.model.variables.get(element_id).map(|found| &**found)
    }
}

/// Definitions by key.
#[derive(Debug, Default)]
pub(super) struct Definitions {
    /// The one that was needed last.
    last: Option<(i64, Arc<Definition>)>,
    all: FxHashMap<i64, Arc<Definition>>,
    bytes: usize,
}

impl Definitions {
    /// The definition with this key. One that was deployed before the index began, and was not in
    /// the state any more, has no names.
    pub fn get(&mut self, rows: &mut Rows, key: i64) -> Result<Arc<Definition>> {
        if let Some((last, definition)) = &self.last
            && *last == key
        {
            return Ok(Arc::clone(definition));
        }
        let found = match self.all.get(&key) {
            Some(definition) => Arc::clone(definition),
            None => self.read(rows, key)?,
        };
        self.last = Some((key, Arc::clone(&found)));
        Ok(found)
    }

    fn read(&mut self, rows: &mut Rows, key: i64) -> Result<Arc<Definition>> {
        let Some(row) = rows.get(Entity::ProcessDefinition, key)? else {
            return Ok(Arc::default());
        };
        let id = row.text(Column::DefinitionId).unwrap_or_default();
        let resource = row.text(Column::Resource).unwrap_or_default();
        let definition = Definition {
            version: row.number(Column::Version).unwrap_or_default(),
            version_tag: row.text(Column::VersionTag).unwrap_or_default(),
            model: Model::read(&resource, &id),
            id,
        };
        self.keep(key, definition, resource.len());
        Ok(Arc::clone(&self.all[&key]))
    }

    /// Remembers a definition whose resource has this many bytes.
    pub fn keep(&mut self, key: i64, definition: Definition, resource_bytes: usize) {
        if self.bytes + resource_bytes > RESOURCE_BYTES_MAX {
            self.all.clear();
            self.bytes = 0;
        }
        self.bytes += resource_bytes;
        self.all.insert(key, Arc::new(definition));
        self.last = None;
    }
}
