//! Keeps the data of drills and of production apart. `BrokerConfig::into_drill` isolates the rest.
//!
//! **Invariant**: a directory is marked before a drill changes its content, and only the operator
//! removes the mark.

use std::sync::Arc;

use skep_backup::RestoreError;
use skep_backup_service::store::open_blob_store;
use skep_blob::{BlobRef, MemoryBlobStore};
use skep_config::BrokerConfig;
use skep_data_dir::{FenceRecord, is_drill_data, set_drill_data};
use skep_engine::TimeZone;
use skep_protocol::Fence;
use tracing::warn;

use crate::standby::{Role, StandbyData, settle};

/// What health and the log say about a drill.
pub const NOTICE: &str = "This broker is a drill (zeebe.broker.drill): it takes no backups, exports nothing, and joins only drill brokers among its contact points";
/// Why a drill refuses an operation on the backup store.
pub const REFUSAL: &str = "This is a drill (zeebe.broker.drill), which only reads the backup store and has no backups of its own. Use the production cluster and its configuration instead";
/// Lifts any fence that a cloned volume has.
pub const NO_FENCE: Fence = Fence::lifted(u64::MAX);

/// Why a broker does not start on its data.
#[derive(Debug, thiserror::Error)]
pub enum DrillError {
    /// A drill's data would become production's.
    #[error(
        "the data directory belongs to a drill. Start with --drill or zeebe.broker.drill=true. For production, empty the directory and restore a backup, or let this broker catch up from the others. If the drill's work is meant to become production's, start all its brokers once with zeebe.broker.acceptDrillData=true"
    )]
    NotAccepted,
    /// The drill has lifted a fence for good.
    #[error(
        "the data directory belongs to a drill of a fenced site, and cannot become production's. Start with --drill, or empty the directory and restore a backup"
    )]
    WasFenced,
    /// The standby has nothing to run.
    #[error(
        "the data directory is a copy of a standby that had no complete state. Copy it again when the standby is following, or empty it and run 'skep restore offline --drill'"
    )]
    NoState,
    /// The directory cannot be used.
    #[error(transparent)]
    Data(#[from] RestoreError),
}

/// Refuses a drill's data outside of a drill, and turns a standby's data into a drill's.
pub async fn prepare(config: &BrokerConfig) -> Result<(), DrillError> {
    let directory = &config.data.directory;
    if config.is_drill {
        warn!("{NOTICE}");
        if settle(config, false)? == Role::Standby {
            // Sealing needs neither a store nor timers.
            let data = StandbyData::open(config, Arc::new(MemoryBlobStore::new()), TimeZone::UTC)?;
            data.seal_for_drill().await?;
        }
    } else if is_drill_data(directory)? {
        let fence = FenceRecord::read(directory)?;
        if fence.is_lifted && fence.revision == NO_FENCE.revision {
            return Err(DrillError::WasFenced);
        }
        if !config.accepts_drill_data {
            return Err(DrillError::NotAccepted);
        }
        warn!("the data of a drill becomes ordinary data; unset zeebe.broker.acceptDrillData now");
    }
    Ok(())
}

/// Records whose the data directory is, after [`prepare`] and once it is locked.
pub fn mark(config: &BrokerConfig) -> Result<(), DrillError> {
    if is_drill_data(&config.data.directory)? != config.is_drill {
        set_drill_data(&config.data.directory, config.is_drill)?;
    }
    Ok(())
}

/// The backup store of a drill, read-only. A cloned volume also runs without it.
pub fn open_store(config: &BrokerConfig) -> Option<BlobRef> {
    let opened = open_blob_store(config.backup.store.as_ref().filter(|_| config.is_drill)?);
    opened
        .inspect_err(|error| warn!(%error, "the drill runs without its backup store"))
        .ok()
}
