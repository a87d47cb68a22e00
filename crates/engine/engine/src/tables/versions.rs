//! Versions of processes, decisions, decision requirements graphs and forms: the latest version of
//! each id, and the key of every version.
//!
//! **Invariants**
//! - The versions of an id are 1, 2, 3 …; a number is never assigned twice, even after deletions
//!   or restores. Only a deployment partition that has lost state does so; see
//!   [`Versions::is_reassigned`].
//! - The latest version is the highest existing one.

use prost::Message;
use skep_protocol::{Key, Tenant};
use skep_state::{Read, StateError, TableKey, Txn};

use super::channels::channel_loss;
use super::{decode, delete, insert, put, read, tenant_key};

/// A version of an id.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(crate) struct Version {
    /// Number of the version, from 1.
    #[prost(int32, tag = "1")]
    pub version: i32,
    #[prost(int64, tag = "2")]
    key: i64,
}

impl Version {
    /// Key of the entity with this version.
    pub fn key(&self) -> Key {
        Key(self.key)
    }
}

/// The latest version of an id.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
struct Latest {
    /// 0 if all versions were deleted.
    #[prost(int32, tag = "1")]
    version: i32,
    #[prost(int64, tag = "2")]
    key: i64,
    /// The highest assigned number, if it is not the latest version's.
    #[prost(int32, tag = "3")]
    given: i32,
}

/// The highest assigned number in a pair of a table of latest versions.
pub(super) fn highest(key: &[u8], value: &[u8]) -> Result<i32, StateError> {
    let latest: Latest = decode(key, value)?;
    Ok(latest.version.max(latest.given))
}

/// Counts the numbers up to `highest` as assigned, for a key of such a table.
pub(super) fn reserve_at(txn: &mut dyn Txn, key: &[u8], highest: i32) -> Result<(), StateError> {
    let stored = txn.peek(key)?.map(|value| decode(key, &value));
    let mut latest: Latest = stored.transpose()?.unwrap_or_default();
    if highest > latest.version.max(latest.given) {
        latest.given = highest;
        txn.put(key, latest.encode_to_vec());
    }
    Ok(())
}

/// A pair of tables.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Versions {
    /// Prefix of the table with the latest versions.
    latest: u8,
    /// Prefix of the table with all versions.
    numbered: u8,
}

impl Versions {
    /// The tables with these prefixes.
    pub const fn new(latest: u8, numbered: u8) -> Versions {
        Versions { latest, numbered }
    }

    fn latest_key(self, tenant: &Tenant, id: &str) -> TableKey {
        tenant_key(self.latest, tenant).text(id)
    }

    fn numbered_key(self, tenant: &Tenant, id: &str, version: i32) -> TableKey {
        tenant_key(self.numbered, tenant)
            .text(id)
            .i64(i64::from(version))
    }

    /// The latest version of an id.
    pub fn latest(
        self,
        state: &dyn Read,
        tenant: &Tenant,
        id: &str,
    ) -> Result<Option<Version>, StateError> {
        let latest: Option<Latest> = read(state, &self.latest_key(tenant, id))?;
        Ok(latest
            .filter(|latest| latest.version > 0)
            .map(|latest| Version {
                version: latest.version,
                key: latest.key,
            }))
    }

    /// Number of the next version of an id.
    pub fn next(self, state: &dyn Read, tenant: &Tenant, id: &str) -> Result<i32, StateError> {
        let latest: Option<Latest> = read(state, &self.latest_key(tenant, id))?;
        Ok(latest.map_or(0, |latest| latest.version.max(latest.given)) + 1)
    }

    /// A specific version of an id.
    pub fn get(
        self,
        state: &dyn Read,
        tenant: &Tenant,
        id: &str,
        version: i32,
    ) -> Result<Option<Version>, StateError> {
        read(state, &self.numbered_key(tenant, id, version))
    }

    /// The highest version of an id below a number.
    pub fn below(
        self,
        state: &dyn Read,
        tenant: &Tenant,
        id: &str,
        version: i32,
    ) -> Result<Option<Version>, StateError> {
        for number in (1..version).rev() {
            if let Some(found) = self.get(state, tenant, id, number)? {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// Whether the deployment partition has lost this version, and now assigns its number again.
    /// The new one then replaces it and all later ones, so that the partitions agree on the latest.
    pub fn is_reassigned(
        self,
        state: &dyn Read,
        tenant: &Tenant,
        id: &str,
        version: i32,
    ) -> Result<bool, StateError> {
        Ok(version < self.next(state, tenant, id)? && channel_loss(state)?.is_some())
    }

    /// Adds a version, which becomes the latest of its id if its number is the highest.
    pub fn insert(
        self,
        txn: &mut dyn Txn,
        tenant: &Tenant,
        id: &str,
        version: i32,
        key: Key,
    ) -> Result<(), StateError> {
        if self.is_reassigned(txn, tenant, id, version)? {
            for lost in version..self.next(txn, tenant, id)? {
                delete(txn, &self.numbered_key(tenant, id, lost));
            }
            delete(txn, &self.latest_key(tenant, id));
        }
        let numbered = Version {
            version,
            key: key.0,
        };
        insert(txn, &self.numbered_key(tenant, id, version), &numbered);
        if self.next(txn, tenant, id)? <= version {
            let latest = Latest {
                version,
                key: key.0,
                given: 0,
            };
            put(txn, &self.latest_key(tenant, id), &latest);
        }
        Ok(())
    }

    /// Counts the numbers up to `highest` as assigned.
    pub fn reserve(
        self,
        txn: &mut dyn Txn,
        tenant: &Tenant,
        id: &str,
        highest: i32,
    ) -> Result<(), StateError> {
        reserve_at(txn, self.latest_key(tenant, id).as_bytes(), highest)
    }

    /// Removes a version. If it was the latest, the previous one becomes the latest. Returns
    /// whether it was.
    pub fn remove(
        self,
        txn: &mut dyn Txn,
        tenant: &Tenant,
        id: &str,
        version: i32,
    ) -> Result<bool, StateError> {
        delete(txn, &self.numbered_key(tenant, id, version));
        let given = self.next(txn, tenant, id)? - 1;
        let was_latest = self
            .latest(txn, tenant, id)?
            .is_some_and(|latest| latest.version == version);
        if was_latest {
            let before = self.below(txn, tenant, id, version)?;
            let latest = Latest {
                version: before.map_or(0, |before| before.version),
                key: before.map_or(0, |before| before.key),
                given,
            };
            put(txn, &self.latest_key(tenant, id), &latest);
        }
        Ok(was_latest)
    }
}
