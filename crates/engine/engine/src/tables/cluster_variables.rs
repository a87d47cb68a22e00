//! Variables of the cluster and of tenants, by tenant and name. The tenant of those for the whole
//! cluster is empty.
//!
//! **Invariant**: every partition has the same ones, apart from changes that are on their way.

use skep_protocol::values::ClusterVariable;
use skep_state::{Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete as delete_value, prefix, put as put_value, read, scan};

fn of_tenant(tenant_id: &str) -> TableKey {
    TableKey::new(prefix::CLUSTER_VARIABLES).text(tenant_id)
}

/// The variable with this name.
pub(crate) fn get(
    state: &dyn Read,
    tenant_id: &str,
    name: &str,
) -> Result<Option<ClusterVariable>, StateError> {
    read(state, &of_tenant(tenant_id).text(name))
}

/// All variables of a tenant, by name; `None` if their values have more than `bytes_max` bytes.
pub(crate) fn all(
    state: &dyn Read,
    tenant_id: &str,
    bytes_max: usize,
) -> Result<Option<Vec<ClusterVariable>>, StateError> {
    let (mut found, mut bytes) = (Vec::new(), 0);
    scan(state, &of_tenant(tenant_id), |key, value| {
        bytes += value.len();
        if bytes > bytes_max {
            return Ok(Visit::Stop);
        }
        found.push(decode(key, value)?);
        Ok(Visit::Next)
    })?;
    Ok((bytes <= bytes_max).then_some(found))
}

/// Creates or replaces a variable.
pub(crate) fn put(txn: &mut dyn Txn, variable: &ClusterVariable) {
    put_value(
        txn,
        &of_tenant(&variable.tenant_id).text(&variable.name),
        variable,
    );
}

/// Deletes a variable.
pub(crate) fn delete(txn: &mut dyn Txn, tenant_id: &str, name: &str) {
    delete_value(txn, &of_tenant(tenant_id).text(name));
}
