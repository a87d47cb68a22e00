//! The role of a node, with the parts that only this role has.
//!
//! **Invariant**: a role is complete before the node's router exists, and never changes. A broker
//! starts again to take another one.

use std::sync::Arc;

use skep_consumers::index::Indexes;
use skep_data_dir::ownership::Ownership;
use skep_ownership::Permit;
use skep_record::Register;
use tokio::sync::watch;

use crate::catch_up::Transfers;
use crate::facts_gate::FactsGate;
use crate::identity_gate::IdentityGate;
use crate::roll_call::Standing;
use crate::standby_reads::Reads;

/// What a node runs as.
pub enum NodeRole {
    /// A standalone gateway, which has no data.
    Gateway,
    /// A broker that follows the log archive. Its replicas do not run.
    Standby(StandbyParts),
    /// A broker that processes commands.
    Primary(PrimaryParts),
}

/// The parts of a standby broker.
pub struct StandbyParts {
    /// Reads the state that it has loaded.
    pub reads: Arc<Reads>,
    /// `None` if they are switched off.
    pub indexes: Option<Arc<Indexes>>,
}

/// The parts of a primary broker.
pub struct PrimaryParts {
    /// Whether its data directory belongs to it.
    pub standing: Standing,
    /// Its replica of the cluster record.
    pub record: Arc<Register>,
    /// Moves snapshots to and from other brokers.
    pub transfers: Arc<Transfers>,
    /// `None` if they are switched off.
    pub indexes: Option<Arc<Indexes>>,
    /// Holds identity still during an in-place restore.
    pub identity_gate: IdentityGate,
    /// Holds clients back after a restore.
    pub facts_gate: FactsGate,
    /// The permit of the backup store, if it has one.
    pub permit: Option<watch::Receiver<Permit>>,
}

impl NodeRole {
    /// The parts of a primary.
    pub const fn primary(&self) -> Option<&PrimaryParts> {
        match self {
            NodeRole::Primary(parts) => Some(parts),
            NodeRole::Gateway | NodeRole::Standby(_) => None,
        }
    }

    /// The readable state of a standby.
    pub const fn standby(&self) -> Option<&Arc<Reads>> {
        match self {
            NodeRole::Standby(parts) => Some(&parts.reads),
            NodeRole::Gateway | NodeRole::Primary(_) => None,
        }
    }

    /// The indexes of a broker, unless they are switched off.
    pub const fn indexes(&self) -> Option<&Arc<Indexes>> {
        match self {
            NodeRole::Gateway => None,
            NodeRole::Standby(parts) => parts.indexes.as_ref(),
            NodeRole::Primary(parts) => parts.indexes.as_ref(),
        }
    }

    /// The owner of a primary's data directory, if that is this broker.
    pub fn ownership(&self) -> Option<&Arc<Ownership>> {
        self.primary()?.standing.ownership()
    }

    /// A primary's replica of the cluster record.
    pub fn record(&self) -> Option<&Arc<Register>> {
        Some(&self.primary()?.record)
    }

    /// The gate of a primary that has yet to merge the facts from before a restore.
    pub fn closed_facts_gate(&self) -> Option<&FactsGate> {
        Some(&self.primary()?.facts_gate).filter(|gate| !gate.is_open())
    }

    pub(crate) fn identity_gate(&self) -> Option<&IdentityGate> {
        Some(&self.primary()?.identity_gate)
    }

    pub(crate) fn permit(&self) -> Option<&watch::Receiver<Permit>> {
        self.primary()?.permit.as_ref()
    }
}
