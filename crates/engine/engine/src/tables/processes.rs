//! Deployed process definitions: by key; the latest version by process id; by process id and
//! version, deployment or tag. Also the resources of all definitions.
//!
//! **Invariants**
//! - On every partition, definitions and resources have the keys that the deployment partition has
//!   assigned. They do not change until they are deleted.
//! - A definition that is being deleted is not in the tables of versions, so it is not used for new
//!   instances.
//! - A resource is stored once per deployment, however many processes it contains. The `resource`
//!   of a stored definition is empty.

use prost::Message;
use skep_protocol::{Key, Tenant, values};
use skep_state::{Read, StateError, TableKey, Txn, Visit};

use super::bindings::{Bindings, Origin};
use super::versions::{Version, Versions};
use super::{decode, delete as delete_value, insert as insert_value, prefix, put, read, scan};

/// Versions of process ids.
const VERSIONS: Versions = Versions::new(prefix::LATEST_PROCESSES, prefix::PROCESS_VERSIONS);

/// Tables for the bindings of processes.
const BINDINGS: Bindings = Bindings {
    by_deployment: prefix::PROCESSES_BY_DEPLOYMENT,
    by_tag: prefix::PROCESSES_BY_TAG,
};

fn origin(definition: &values::Process) -> Origin<'_> {
    Origin {
        tenant: Tenant::from_stored(&definition.tenant),
        id: &definition.bpmn_process_id,
        version: definition.version,
        deployment: Key(definition.deployment_key),
        tag: &definition.version_tag,
    }
}

#[derive(Clone, PartialEq, Message)]
struct Resource {
    #[prost(bytes = "vec", tag = "1")]
    content: Vec<u8>,
    /// Number of definitions from this resource that still exist.
    #[prost(uint32, tag = "2")]
    definitions: u32,
}

fn by_key(key: Key) -> TableKey {
    TableKey::new(prefix::PROCESSES).i64(key.0)
}

fn resource_key(deployment: Key, resource_name: &str) -> TableKey {
    TableKey::new(prefix::RESOURCES)
        .i64(deployment.0)
        .text(resource_name)
}

/// A definition, without its resource.
pub fn get(state: &dyn Read, key: Key) -> Result<Option<values::Process>, StateError> {
    read(state, &by_key(key))
}

/// The tenant of a definition.
pub(crate) fn tenant(state: &dyn Read, key: Key) -> Result<Option<Tenant>, StateError> {
    Ok(get(state, key)?.map(|definition| Tenant::from_stored(&definition.tenant)))
}

/// The latest version of a process id.
pub(crate) fn latest(
    state: &dyn Read,
    tenant: &Tenant,
    bpmn_process_id: &str,
) -> Result<Option<Version>, StateError> {
    VERSIONS.latest(state, tenant, bpmn_process_id)
}

/// Number of the next version of a process id.
pub(crate) fn next_version(
    state: &dyn Read,
    tenant: &Tenant,
    bpmn_process_id: &str,
) -> Result<i32, StateError> {
    VERSIONS.next(state, tenant, bpmn_process_id)
}

/// A specific version of a process id.
pub(crate) fn version(
    state: &dyn Read,
    tenant: &Tenant,
    bpmn_process_id: &str,
    version: i32,
) -> Result<Option<Version>, StateError> {
    VERSIONS.get(state, tenant, bpmn_process_id, version)
}

/// The version of a process id that belongs to a deployment.
pub(crate) fn in_deployment(
    state: &dyn Read,
    tenant: &Tenant,
    bpmn_process_id: &str,
    deployment: Key,
) -> Result<Option<Key>, StateError> {
    BINDINGS.in_deployment(state, tenant, bpmn_process_id, deployment)
}

/// The latest version of a process id with a tag.
pub(crate) fn tagged(
    state: &dyn Read,
    tenant: &Tenant,
    bpmn_process_id: &str,
    tag: &str,
) -> Result<Option<Key>, StateError> {
    BINDINGS.tagged(state, tenant, bpmn_process_id, tag)
}

/// The highest version of a process id below a number.
pub(crate) fn version_below(
    state: &dyn Read,
    tenant: &Tenant,
    bpmn_process_id: &str,
    version: i32,
) -> Result<Option<Version>, StateError> {
    VERSIONS.below(state, tenant, bpmn_process_id, version)
}

/// Adds a definition, which becomes the latest of its process id if its version is the highest.
pub(crate) fn insert(txn: &mut dyn Txn, definition: &values::Process) -> Result<(), StateError> {
    assert!(
        definition.resource.is_empty(),
        "resources have a table of their own"
    );
    let key = Key(definition.process_definition_key);
    insert_value(txn, &by_key(key), definition);
    BINDINGS.insert(txn, &origin(definition), key);
    let tenant = &Tenant::from_stored(&definition.tenant);
    VERSIONS.insert(
        txn,
        tenant,
        &definition.bpmn_process_id,
        definition.version,
        key,
    )
}

/// Removes a definition from the versions of its process id, but keeps the definition itself.
/// Returns whether it was the latest version.
pub(crate) fn unlist(txn: &mut dyn Txn, definition: &values::Process) -> Result<bool, StateError> {
    BINDINGS.remove(txn, &origin(definition));
    let tenant = &Tenant::from_stored(&definition.tenant);
    VERSIONS.remove(txn, tenant, &definition.bpmn_process_id, definition.version)
}

/// Marks a definition to be deleted when its last instance has ended.
pub(crate) fn mark_deleting(txn: &mut dyn Txn, definition: &values::Process) {
    let deleting = values::Process {
        is_deleting: true,
        ..definition.clone()
    };
    put(
        txn,
        &by_key(Key(definition.process_definition_key)),
        &deleting,
    );
}

/// Stores a deleted definition again, with its resource, for instances that come back. It is not
/// used for new ones, and is deleted with its last instance.
pub(crate) fn bring_back(
    txn: &mut dyn Txn,
    definition: &values::Process,
) -> Result<(), StateError> {
    let stored = values::Process {
        resource: Vec::new(),
        is_deleting: true,
        drains: false,
        ..definition.clone()
    };
    insert_value(
        txn,
        &by_key(Key(definition.process_definition_key)),
        &stored,
    );
    let deployment = Key(definition.deployment_key);
    use_resource(
        txn,
        deployment,
        &definition.resource_name,
        &definition.resource,
    )
}

/// Counts another definition of a resource, and stores the resource if it is the first.
pub(crate) fn use_resource(
    txn: &mut dyn Txn,
    deployment: Key,
    resource_name: &str,
    content: &[u8],
) -> Result<(), StateError> {
    let key = resource_key(deployment, resource_name);
    let resource = match read::<Resource>(txn, &key)? {
        Some(kept) => Resource {
            definitions: kept.definitions + 1,
            ..kept
        },
        None => Resource {
            content: content.to_vec(),
            definitions: 1,
        },
    };
    put(txn, &key, &resource);
    Ok(())
}

/// Deletes a definition.
pub(crate) fn delete(txn: &mut dyn Txn, key: Key) {
    delete_value(txn, &by_key(key));
}

/// Deletes all definitions that are kept only for instances, and the resources that are kept only
/// for them or for a distribution.
pub(crate) fn keep_listed(txn: &mut dyn Txn) -> Result<(), StateError> {
    let mut deleting = Vec::new();
    scan(txn, &TableKey::new(prefix::PROCESSES), |key, value| {
        let process: values::Process = decode(key, value)?;
        if process.is_deleting {
            deleting.push(process);
        }
        Ok(Visit::Next)
    })?;
    for process in deleting {
        delete(txn, Key(process.process_definition_key));
        release_resource(txn, Key(process.deployment_key), &process.resource_name)?;
    }
    let mut unused = Vec::new();
    scan(txn, &TableKey::new(prefix::RESOURCES), |key, value| {
        if decode::<Resource>(key, value)?.definitions == 0 {
            unused.push(key.to_vec());
        }
        Ok(Visit::Next)
    })?;
    unused.iter().for_each(|key| txn.delete(key));
    Ok(())
}

/// The content of a deployment's resource.
pub(crate) fn resource(
    state: &dyn Read,
    deployment: Key,
    resource_name: &str,
) -> Result<Option<Vec<u8>>, StateError> {
    let resource = read::<Resource>(state, &resource_key(deployment, resource_name))?;
    Ok(resource.map(|resource| resource.content))
}

/// Stores a deployment's resource, which contains this many definitions.
pub(crate) fn insert_resource(
    txn: &mut dyn Txn,
    deployment: Key,
    resource_name: &str,
    content: &[u8],
    definitions: u32,
) {
    let resource = Resource {
        content: content.to_vec(),
        definitions,
    };
    insert_value(txn, &resource_key(deployment, resource_name), &resource);
}

/// Notes that a definition from a resource was deleted. Returns whether it was the last one.
pub(crate) fn release_resource(
    txn: &mut dyn Txn,
    deployment: Key,
    resource_name: &str,
) -> Result<bool, StateError> {
    let key = resource_key(deployment, resource_name);
    let Some(mut resource) = read::<Resource>(txn, &key)? else {
        return Ok(true);
    };
    resource.definitions = resource.definitions.saturating_sub(1);
    put(txn, &key, &resource);
    Ok(resource.definitions == 0)
}

/// Deletes a resource.
pub(crate) fn delete_resource(txn: &mut dyn Txn, deployment: Key, resource_name: &str) {
    delete_value(txn, &resource_key(deployment, resource_name));
}

/// The latest version of a process, if a new definition takes its place after a loss.
pub(crate) fn superseded_by(
    state: &dyn Read,
    new: &values::Process,
) -> Result<Option<Version>, StateError> {
    let (tenant, id) = (&Tenant::from_stored(&new.tenant), &new.bpmn_process_id);
    match VERSIONS.is_reassigned(state, tenant, id, new.version)? {
        true => latest(state, tenant, id),
        false => Ok(None),
    }
}
