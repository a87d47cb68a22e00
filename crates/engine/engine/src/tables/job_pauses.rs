//! The latest pause or resumption of each job type, in a tenant or in all.
//!
//! **Invariants**
//! - Every partition has the same pauses, apart from changes that are being distributed.
//! - A resumption stays, so that a restore does not bring back the pause before it.

use skep_protocol::values::JobPause;
use skep_state::{Read, StateError, TableKey, Txn, Visit};

use super::{decode, prefix, read, scan};

fn of_scope(pause: &JobPause) -> TableKey {
    let table = TableKey::new(prefix::JOB_PAUSES);
    table.u8(pause.is_global.into()).text(&pause.tenant)
}

pub(super) fn key(pause: &JobPause) -> TableKey {
    of_scope(pause).text(&pause.job_type)
}

/// The entry for the same job type and tenants.
pub(crate) fn get(state: &dyn Read, like: &JobPause) -> Result<Option<JobPause>, StateError> {
    read(state, &key(like))
}

/// The entries for the same tenants.
pub(crate) fn in_scope(state: &dyn Read, like: &JobPause) -> Result<Vec<JobPause>, StateError> {
    below(state, &of_scope(like))
}

/// All entries.
pub(crate) fn all(state: &dyn Read) -> Result<Vec<JobPause>, StateError> {
    below(state, &TableKey::new(prefix::JOB_PAUSES))
}

fn below(state: &dyn Read, prefix: &TableKey) -> Result<Vec<JobPause>, StateError> {
    let mut found = Vec::new();
    scan(state, prefix, |key, value| {
        found.push(decode(key, value)?);
        Ok(Visit::Next)
    })?;
    Ok(found)
}

/// Creates or replaces an entry.
pub(crate) fn put(txn: &mut dyn Txn, pause: &JobPause) {
    super::put(txn, &key(pause), pause);
}

/// Deletes an entry.
pub(crate) fn delete(txn: &mut dyn Txn, pause: &JobPause) {
    super::delete(txn, &key(pause));
}
