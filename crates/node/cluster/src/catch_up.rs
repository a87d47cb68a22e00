//! Transfers snapshots of partitions between brokers: a replica that is too far behind for the log,
//! or has lost its data, gets the state of its leader.
//!
//! The leader freezes its state, as for a checkpoint, and reads chunks of it on request
//! (`serve.rs`). The other broker uses matching chunks from its own store or from an earlier
//! transfer, and requests the others (`fetch.rs`). The hash of every chunk is verified, wherever it
//! comes from. A partition's index comes from another replica in the same way (`index.rs`). The
//! messages are described in `docs/internals/formats/transfer.md`. A replica that is less far behind
//! gets the log, in turns with other background work (`turns.rs`). Exporters fetch the entries
//! that a snapshot has skipped (`log.rs`). The simulator runs the transfer of snapshots through the
//! traits of `replica.rs`.

mod cache;
pub mod error;
pub mod fetch;
pub mod index;
pub mod log;
mod offered;
pub mod others;
pub mod replica;
pub mod serve;
pub mod stored;
#[cfg(test)]
mod tests;
pub mod turns;
mod wire;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, Weak};

use antidote::Mutex;
use skep_consumers::exporters::Exporters;
use skep_consumers::index::pins::Pins;
use skep_protocol::PartitionId;

use crate::catch_up::error::TransferError;
use crate::catch_up::offered::{OfferedIndex, OfferedSnapshot};
use crate::catch_up::replica::{Executor, Replica};
use crate::metrics::transfers::TransferMetrics;

/// A partition of this node.
#[derive(Clone)]
struct Here {
    replica: Arc<dyn Replica>,
    /// Keeps the partition's index for others, if there is one.
    pins: Option<Arc<Pins>>,
}

/// The transfers between this broker and others.
pub struct Transfers {
    here: Mutex<BTreeMap<PartitionId, Here>>,
    /// Frozen states for other brokers, by ticket number.
    outgoing: Mutex<BTreeMap<u64, Arc<OfferedSnapshot>>>,
    /// Indexes for other brokers, by ticket number.
    indexes: Mutex<BTreeMap<u64, Arc<OfferedIndex>>>,
    /// Weak, because exporters use the connections that own this.
    exporters: OnceLock<Weak<Exporters>>,
    metrics: TransferMetrics,
    executor: Executor,
}

impl Transfers {
    /// Creates the transfers.
    pub fn new(metrics: TransferMetrics, executor: Executor) -> Transfers {
        Transfers {
            here: Mutex::default(),
            outgoing: Mutex::default(),
            indexes: Mutex::default(),
            exporters: OnceLock::new(),
            metrics,
            executor,
        }
    }

    /// Lets other brokers read the log that is kept for these exporters.
    pub fn serve_log_of(&self, exporters: &Arc<Exporters>) {
        self.exporters.get_or_init(|| Arc::downgrade(exporters));
    }

    /// Registers the replica of a partition after it was opened.
    pub fn register(
        &self,
        partition: PartitionId,
        replica: Arc<dyn Replica>,
        pins: Option<Arc<Pins>>,
    ) {
        self.here.lock().insert(partition, Here { replica, pins });
    }

    /// Forgets a replica that has stopped.
    pub fn unregister(&self, partition: PartitionId) {
        self.here.lock().remove(&partition);
    }

    fn here(&self, partition: PartitionId) -> Result<Here, TransferError> {
        let found = self.here.lock().get(&partition).cloned();
        found.ok_or(TransferError::NotHere(partition))
    }
}
