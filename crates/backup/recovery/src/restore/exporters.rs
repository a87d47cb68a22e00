//! Gives restored partitions the checkpoints of their exporters, so that these do not depend on the
//! store that the cluster runs with.

use std::path::Path;

use skep_backup::history::export_positions::ExportPositions;
use skep_backup::{BackupError, PartitionIdentity};
use skep_backup_service::store::timeline_name;
use skep_blob::BlobStore;
use skep_config::BrokerConfig;
use skep_data_dir::export_position;
use skep_exporter::Checkpoint;
use skep_protocol::{FeatureLevel, Position};
use tracing::warn;

/// Copies those of the timeline with this log. Without one, the broker asks its own store.
pub async fn carry(
    config: &BrokerConfig,
    store: &dyn BlobStore,
    log: &str,
    partitions: Vec<&PartitionIdentity>,
    staging: &Path,
) {
    let timeline = timeline_name(0, log.as_bytes()).id;

    // Below this level, the store has no checkpoints.
    let level = FeatureLevel::V4;
    for identity in partitions
        .into_iter()
        .filter(|one| one.state_version >= level.0)
    {
        for exporter in &config.exporters {
            let objects = ExportPositions::new(&exporter.id, identity.partition);
            let read = objects.read(store, timeline).await;
            let carried = read
                .map_err(|error: BackupError| error.to_string())
                .and_then(|stored| {
                    let Some(stored) = stored else { return Ok(()) };
                    let checkpoint = Checkpoint::of_stored(
                        stored.checkpoint.as_ref(),
                        Position(stored.position),
                    );
                    let path = export_position(staging, identity.partition.0, &exporter.id);
                    checkpoint
                        .restore_to(&path)
                        .map_err(|error| error.to_string())
                });
            if let Err(reason) = carried {
                warn!(
                    exporter = exporter.id,
                    reason,
                    "the exporter's checkpoint was not restored; the broker reads it from its backup store"
                );
            }
        }
    }
}
