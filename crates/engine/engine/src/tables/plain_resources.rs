//! Deployed files that are neither processes, nor decisions, nor forms: by key; the latest version
//! by id; by id and version, deployment or tag. Their contents are in the table of all resources.
//!
//! **Invariant**: on every partition, a file has the key that the deployment partition has assigned.

use skep_protocol::{Key, Tenant, values};
use skep_state::{Read, StateError, TableKey, Txn};

use super::bindings::{Bindings, Origin};
use super::versions::{Version, Versions};
use super::{delete as delete_value, insert as insert_value, prefix, read};

/// Versions of ids.
const VERSIONS: Versions = Versions::new(
    prefix::LATEST_PLAIN_RESOURCES,
    prefix::PLAIN_RESOURCE_VERSIONS,
);

/// Tables for the bindings of linked resources.
const BINDINGS: Bindings = Bindings {
    by_deployment: prefix::PLAIN_RESOURCES_BY_DEPLOYMENT,
    by_tag: prefix::PLAIN_RESOURCES_BY_TAG,
};

fn origin(resource: &values::Resource) -> Origin<'_> {
    Origin {
        tenant: Tenant::from_stored(&resource.tenant),
        id: &resource.resource_id,
        version: resource.version,
        deployment: Key(resource.deployment_key),
        tag: &resource.version_tag,
    }
}

fn by_key(key: Key) -> TableKey {
    TableKey::new(prefix::PLAIN_RESOURCES).i64(key.0)
}

/// A file, without its content.
pub(crate) fn get(state: &dyn Read, key: Key) -> Result<Option<values::Resource>, StateError> {
    read(state, &by_key(key))
}

/// The latest version of an id.
pub(crate) fn latest(
    state: &dyn Read,
    tenant: &Tenant,
    id: &str,
) -> Result<Option<Version>, StateError> {
    VERSIONS.latest(state, tenant, id)
}

/// Number of the next version of an id.
pub(crate) fn next_version(state: &dyn Read, tenant: &Tenant, id: &str) -> Result<i32, StateError> {
    VERSIONS.next(state, tenant, id)
}

/// The version of an id that belongs to a deployment.
pub(crate) fn in_deployment(
    state: &dyn Read,
    tenant: &Tenant,
    id: &str,
    deployment: Key,
) -> Result<Option<Key>, StateError> {
    BINDINGS.in_deployment(state, tenant, id, deployment)
}

/// The latest version of an id with a tag.
pub(crate) fn tagged(
    state: &dyn Read,
    tenant: &Tenant,
    id: &str,
    tag: &str,
) -> Result<Option<Key>, StateError> {
    BINDINGS.tagged(state, tenant, id, tag)
}

/// Adds a file.
pub(crate) fn insert(txn: &mut dyn Txn, resource: &values::Resource) -> Result<(), StateError> {
    assert!(
        resource.resource.is_empty(),
        "contents have a table of their own"
    );
    let key = Key(resource.resource_key);
    insert_value(txn, &by_key(key), resource);
    BINDINGS.insert(txn, &origin(resource), key);
    let tenant = &Tenant::from_stored(&resource.tenant);
    VERSIONS.insert(txn, tenant, &resource.resource_id, resource.version, key)
}

/// Deletes a file.
pub(crate) fn delete(txn: &mut dyn Txn, resource: &values::Resource) -> Result<(), StateError> {
    delete_value(txn, &by_key(Key(resource.resource_key)));
    BINDINGS.remove(txn, &origin(resource));
    let tenant = &Tenant::from_stored(&resource.tenant);
    VERSIONS.remove(txn, tenant, &resource.resource_id, resource.version)?;
    Ok(())
}
