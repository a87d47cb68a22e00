//! The versions of deployments that are undone; stored only on the deployment partition. Without
//! them, nobody could find the instances that such a deployment has touched.
//!
//! **Invariant**: an entry is never removed, like the number of its version.

use skep_protocol::preview::DeployedVersion;
use skep_state::{TableKey, Txn};

use super::{prefix, put};

/// Stores a version.
pub(crate) fn insert(txn: &mut dyn Txn, version: &DeployedVersion) {
    let key = TableKey::new(prefix::WITHDRAWN_VERSIONS).i64(version.key);
    put(txn, &key, version);
}
