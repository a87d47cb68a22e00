//! Versions of processes, decisions and forms by deployment and by version tag.
//!
//! **Invariant**: the tables contain exactly the available versions. A version is removed when it
//! can no longer be used for new instances.

use prost::Message;
use skep_protocol::{Key, Tenant};
use skep_state::{Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete, insert, put, read, scan, tenant_key};

#[derive(Clone, Copy, PartialEq, Eq, Message)]
struct Bound {
    #[prost(int64, tag = "1")]
    key: i64,
}

/// A version with its deployment and tag.
#[derive(Debug, Clone)]
pub(crate) struct Origin<'a> {
    /// Its tenant.
    pub tenant: Tenant,
    /// Id of the process, decision or form.
    pub id: &'a str,
    /// Number of the version.
    pub version: i32,
    /// The deployment that created it.
    pub deployment: Key,
    /// Its version tag; empty if there is none.
    pub tag: &'a str,
}

/// A pair of tables.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Bindings {
    /// Prefix of the table by deployment.
    pub by_deployment: u8,
    /// Prefix of the table by tag.
    pub by_tag: u8,
}

impl Bindings {
    fn deployment_key(self, tenant: &Tenant, id: &str, deployment: Key) -> TableKey {
        tenant_key(self.by_deployment, tenant)
            .text(id)
            .i64(deployment.0)
    }

    fn of_tag(self, tenant: &Tenant, id: &str, tag: &str) -> TableKey {
        tenant_key(self.by_tag, tenant).text(id).text(tag)
    }

    /// Later versions come first.
    fn tag_key(self, origin: &Origin<'_>) -> TableKey {
        self.of_tag(&origin.tenant, origin.id, origin.tag)
            .i64(-i64::from(origin.version))
    }

    /// The version that belongs to a deployment.
    pub fn in_deployment(
        self,
        state: &dyn Read,
        tenant: &Tenant,
        id: &str,
        deployment: Key,
    ) -> Result<Option<Key>, StateError> {
        let bound: Option<Bound> = read(state, &self.deployment_key(tenant, id, deployment))?;
        Ok(bound.map(|bound| Key(bound.key)))
    }

    /// The latest version with a tag.
    pub fn tagged(
        self,
        state: &dyn Read,
        tenant: &Tenant,
        id: &str,
        tag: &str,
    ) -> Result<Option<Key>, StateError> {
        let mut found = None;
        scan(state, &self.of_tag(tenant, id, tag), |key, value| {
            let bound: Bound = decode(key, value)?;
            found = Some(Key(bound.key));
            Ok(Visit::Stop)
        })?;
        Ok(found)
    }

    /// Adds a version.
    pub fn insert(self, txn: &mut dyn Txn, origin: &Origin<'_>, key: Key) {
        let bound = Bound { key: key.0 };
        let by_deployment = self.deployment_key(&origin.tenant, origin.id, origin.deployment);
        insert(txn, &by_deployment, &bound);
        if !origin.tag.is_empty() {
            // A version number can be assigned again after a loss.
            put(txn, &self.tag_key(origin), &bound);
        }
    }

    /// Removes a version.
    pub fn remove(self, txn: &mut dyn Txn, origin: &Origin<'_>) {
        delete(
            txn,
            &self.deployment_key(&origin.tenant, origin.id, origin.deployment),
        );
        if !origin.tag.is_empty() {
            delete(txn, &self.tag_key(origin));
        }
    }
}
