//! How much of what runs in a partition's state: to compare two states by something that people
//! know.

use std::collections::BTreeMap;

use skep_protocol::{Key, Tenant};
use skep_state::{KeyReader, Read, StateError, TableKey, Visit};

use crate::tables::{prefix, processes, scan};

/// The number of running process instances by the id of their process, called ones included. Outside
/// the default tenant the id is written `tenant/id`.
///
/// # Errors
/// If the state cannot be read.
pub fn running_instances(state: &dyn Read) -> Result<BTreeMap<String, u64>, StateError> {
    let mut by_definition = BTreeMap::<i64, u64>::new();
    let table = TableKey::new(prefix::PROCESS_INSTANCES_BY_DEFINITION);
    scan(state, &table, |key, _| {
        *by_definition.entry(KeyReader::new(key).i64()).or_default() += 1;
        Ok(Visit::Next)
    })?;
    let mut running = BTreeMap::new();
    for (definition, count) in by_definition {
        let process = processes::get(state, Key(definition))?;
        let id = match process.map(|it| (Tenant::from_stored(&it.tenant), it.bpmn_process_id)) {
            Some((tenant, id)) if tenant.is_default() => id,
            Some((tenant, id)) => format!("{tenant}/{id}"),
            None => definition.to_string(),
        };
        *running.entry(id).or_default() += count;
    }
    Ok(running)
}
