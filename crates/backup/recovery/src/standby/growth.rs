//! How a standby gets the partitions that its primary has added.
//!
//! **Invariants**
//! - The layout depends only on the number of partitions, so all brokers of a site agree on it.
//! - A cursor is durable before the layout that it needs, and a start derives that layout from it.

use std::collections::BTreeMap;

use prost::Message as _;
use skep_backup::RestoreError;
use skep_config::{BrokerConfig, Layout};
use skep_data_dir::{partition_directory, write_layout};
use skep_partition::LocalPosition;
use skep_state::{KeyRange, Layer, Op, Read, StateError, Visit};
use skep_store::PartitionStore;
use tracing::info;

use crate::standby::data::{StandbyData, partitions_of};
use crate::standby::errors::{disk, failed};
use crate::standby::generation::{Generation, Partition};

impl StandbyData {
    /// The configuration with at least `count` partitions, of which `spread` store messages. It is
    /// not in effect yet.
    pub(super) fn grown(&self, count: u32, spread: u32) -> BrokerConfig {
        let mut config = self.config.clone();
        let mut layout = Layout::clone(&config.cluster.layout()).with_partitions(count);
        if layout.version > 0 {
            // A stored layout overrides the restore marker after a promotion.
            layout.routing.message_partitions = spread;
        }
        config.cluster.detach_layout(layout);
        config
    }

    /// Puts the layout of a [grown](StandbyData::grown) configuration into effect, in memory.
    pub(super) fn adopt_layout(&self, grown: &BrokerConfig) {
        let (from, to) = (self.config.partitions_count(), grown.partitions_count());
        if from != to {
            info!(from, to, "the standby has added the primary's partitions");
        }
        let layout = Layout::clone(&grown.cluster.layout());
        self.config.cluster.set_layout(layout);
    }

    /// Stores the layout in effect, unless it is the configured one. Blocks.
    pub(super) fn store_layout(&self) -> Result<(), RestoreError> {
        let layout = self.config.cluster.layout();
        match layout.version {
            0 => Ok(()),
            _ => write_layout(&self.places.data, Some(&layout)),
        }
    }

    /// Creates empty stores for the partitions that a generation lacks in a configuration. Blocks.
    pub(super) fn create_missing(
        &self,
        generation: &Generation,
        grown: &BrokerConfig,
    ) -> Result<BTreeMap<u32, Partition>, RestoreError> {
        let directory = self.places.generation(self.record.lock().generation);
        let mut missing = partitions_of(grown);
        missing.retain(|id| !generation.state().partitions.contains_key(id));
        let mut created = BTreeMap::new();
        for id in missing {
            let path = partition_directory(&directory, id);
            // An interrupted step may have left it.
            if path.exists() {
                std::fs::remove_dir_all(&path).map_err(disk("delete", &path))?;
            }
            std::fs::create_dir_all(&path).map_err(disk("create directory", &path))?;
            let load = PartitionStore::bulk_load(&path, &self.options).map_err(failed(id))?;
            let meta = LocalPosition::RESTORED.encode_to_vec().into();
            load.finish(&meta).map_err(failed(id))?;
            created.insert(id, self.open_partition(&directory, id)?);
        }
        if !created.is_empty() {
            self.places.sync_generation(self.record.lock().generation)?;
        }
        Ok(created)
    }
}

/// The writes that empty a state. `None` if they need more than `room` bytes.
pub(super) fn emptied(state: &dyn Read, room: usize) -> Result<Option<Layer>, StateError> {
    let mut writes = Layer::default();
    state.scan(KeyRange::ALL, &mut |key, _| {
        writes.write(key, Op::Delete);
        match writes.bytes() > room {
            true => Visit::Stop,
            false => Visit::Next,
        }
    })?;
    Ok((writes.bytes() <= room).then_some(writes))
}
