//! The access checks with which a cluster's data is served
//! (docs/internals/decisions/recorded-protection.md).

use super::{IdentityEntry, IdentityHead, IdentityKind};

/// The bit of each access check, in the state, in the backup store and between nodes.
pub mod check {
    /// Callers need permissions.
    pub const AUTHORIZATIONS: u8 = 1;
    /// Callers reach only their tenants.
    pub const TENANTS: u8 = 2;
    /// Clients need credentials.
    pub const AUTHENTICATION: u8 = 4;
    /// The management API needs an operator's password or certificate.
    pub const OPERATORS: u8 = 16;
    /// The checks that only a node with a gateway makes.
    pub const OF_CLIENTS: u8 = AUTHORIZATIONS | TENANTS | AUTHENTICATION;
}

/// The recorded protection of a cluster.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Protection {
    /// The [`check`] bits of brokers. They apply to every node.
    #[prost(uint32, tag = "1")]
    pub brokers: u32,
    /// Those of standalone gateways, which may guard brokers in a private network.
    #[prost(uint32, tag = "2")]
    pub gateways: u32,
    /// Whether releases up to 0.3 require permissions on the management port. Later ones always do.
    #[prost(bool, tag = "3")]
    pub covers_management: bool,
    /// The number of the directory's versions that have changed only this record.
    #[prost(uint64, tag = "4")]
    pub versions: u64,
}

impl Protection {
    /// The record of a directory, or what its entries imply if it has none.
    pub fn of<'a>(
        head: &IdentityHead,
        mut entries: impl Iterator<Item = &'a IdentityEntry>,
    ) -> Protection {
        head.protection.unwrap_or_else(|| Protection {
            // A configured initialization enables authentication, unless a setting disables it.
            brokers: match entries.any(|entry| entry.kind() == IdentityKind::Marker) {
                true => check::AUTHENTICATION.into(),
                false => 0,
            },
            covers_management: head.version == 0,
            ..Protection::default()
        })
    }

    /// Adds the protection of another record.
    #[must_use]
    pub fn with(mut self, added: Protection) -> Protection {
        self.brokers |= added.brokers;
        self.gateways |= added.gateways;
        self.covers_management |= added.covers_management;
        self
    }

    /// Removes the checks of another record.
    #[must_use]
    pub fn without(mut self, removed: Protection) -> Protection {
        self.brokers &= !removed.brokers;
        self.gateways &= !removed.gateways;
        self
    }
}

impl IdentityHead {
    /// Whether the directory has ever had an entry.
    pub fn had_entries(&self) -> bool {
        self.version > self.protection.map_or(0, |it| it.versions)
    }
}
