//! Retry back-off policies, by tenant and job type.
//!
//! **Invariant**: every partition has the same ones, apart from changes that are being distributed.

use skep_protocol::Tenant;
use skep_protocol::values::RetryBackoff;
use skep_state::{Read, StateError, TableKey, Txn, Visit};

use super::{prefix, read, scan_range, tenant_end, tenant_key};

fn by_type(tenant: &Tenant, job_type: &str) -> TableKey {
    tenant_key(prefix::RETRY_BACKOFFS, tenant).text(job_type)
}

/// The policy of a job type.
pub(crate) fn get(
    state: &dyn Read,
    tenant: &Tenant,
    job_type: &str,
) -> Result<Option<RetryBackoff>, StateError> {
    read(state, &by_type(tenant, job_type))
}

/// The number of a tenant's policies.
pub(crate) fn count(state: &dyn Read, tenant: &Tenant) -> Result<usize, StateError> {
    let from = tenant_key(prefix::RETRY_BACKOFFS, tenant);
    let to = tenant_end(prefix::RETRY_BACKOFFS, tenant);
    let mut count = 0;
    scan_range(state, from.as_bytes(), &to, |_, _| {
        count += 1;
        Ok(Visit::Next)
    })?;
    Ok(count)
}

/// Creates or replaces a policy.
pub(crate) fn put(txn: &mut dyn Txn, tenant: &Tenant, policy: &RetryBackoff) {
    super::put(txn, &by_type(tenant, &policy.job_type), policy);
}

/// Deletes a policy.
pub(crate) fn delete(txn: &mut dyn Txn, tenant: &Tenant, job_type: &str) {
    super::delete(txn, &by_type(tenant, job_type));
}
