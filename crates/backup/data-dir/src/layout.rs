//! Decides with which layout a broker starts: the recorded one, the one that it has stored apart
//! from its generations, the restored one, or the configured one.

use std::path::Path;

use skep_backup::RestoreError;
use skep_config::{BrokerConfig, Layout};

use crate::control::{read_layout, write_layout};
use crate::owner::Owner;
use crate::target::{DataDirState, inspect_data_dir};

/// The layout for the present content of the data directory.
pub fn starting_layout(config: &BrokerConfig) -> Result<Layout, RestoreError> {
    let directory = &config.data.directory;
    let found = inspect_data_dir(directory)?;
    if let DataDirState::Empty | DataDirState::Interrupted = found {
        return Ok(config.cluster.configured.clone());
    }
    let recorded =
        recorded_layout(directory)?.filter(|_| !matches!(found, DataDirState::Standby(_)));
    let stored = read_layout(directory)?.map(Layout::settled);
    let restored = match &found {
        DataDirState::Restored(marker) => marker.layout.as_deref().cloned(),
        _ => None,
    };
    let layout = recorded.or(stored).or(restored);
    let mut layout = layout.unwrap_or_else(|| config.cluster.configured.clone());
    if let DataDirState::Restored(marker) = found {
        let routed = marker.message_partitions.unwrap_or(marker.partition_count);
        layout.routing.message_partitions = routed;
    }
    Ok(layout)
}

/// The layout in the cluster record of a generation, if it has one.
pub(crate) fn recorded_layout(generation: &Path) -> Result<Option<Layout>, RestoreError> {
    let record = Owner::read(generation)?.and_then(|owner| owner.record.chosen);
    Ok(record.map(|record| record.layout()))
}

/// Keeps a layout for later generations, unless the configuration describes it.
pub fn store_layout(config: &BrokerConfig, layout: &Layout) -> Result<(), RestoreError> {
    let configured = &config.cluster.configured;
    let is_configured = layout.version == 0
        && (&layout.brokers, &layout.placement) == (&configured.brokers, &configured.placement);
    write_layout(&config.data.directory, (!is_configured).then_some(layout))
}
