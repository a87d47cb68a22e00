//! Reads and writes the checkpoints of an exporter in the backup store.

use std::sync::Arc;

use skep_backup::history::export_gaps::{self, ExporterGaps};
use skep_backup::history::export_positions::{ExportPositions, Published};
use skep_backup::{BackupError, PartitionId, RetryPolicy};
use skep_backup_service::store::timeline_name;
use skep_exporter::{Checkpoint, CheckpointStore, Gap, Lineage as _, ListedGap, StoredCheckpoint};
use skep_ownership::Access;
use skep_protocol::Position;
use tracing::warn;

use super::lineage::{StoreLineage, ask};

/// Timelines that are read besides the current one and its parent, for the gaps that an undone
/// restore has found. Each has those of the timelines before it.
const LATEST_TIMELINES: usize = 2;

/// The checkpoints of one exporter of one partition.
pub(super) struct StoredCheckpoints {
    pub lineage: Arc<StoreLineage>,
    pub exporter: String,
    /// The key of the log from which the data was restored.
    pub parent: Option<String>,
}

impl StoredCheckpoints {
    fn objects(&self) -> ExportPositions {
        ExportPositions::new(&self.exporter, PartitionId(self.lineage.partition.0))
    }
}

fn decode(timeline: u64, published: &Published) -> StoredCheckpoint {
    let checkpoint =
        Checkpoint::of_stored(published.checkpoint.as_ref(), Position(published.position));
    StoredCheckpoint {
        timeline,
        since_ms: published.since_ms,
        checkpoint,
    }
}

/// The gaps that feature level 3 has stored apart from the position.
fn earlier_gaps(stored: &ExporterGaps, partition: u32) -> StoredCheckpoint {
    let gaps = stored.gaps.get(&partition).into_iter().flatten();
    let listed = gaps.map(|&(first, last, id)| ListedGap {
        gap: Gap {
            first: Position(first),
            last: Position(last),
        },
        id,
        replay: 0,
        is_acknowledged: stored.acknowledged.contains(&(partition, id, last)),
    });
    let checkpoint = Checkpoint {
        gaps: listed.collect(),
        ..Checkpoint::default()
    };
    StoredCheckpoint {
        timeline: 0,
        since_ms: 0,
        checkpoint,
    }
}

impl CheckpointStore for StoredCheckpoints {
    fn read(&self) -> Result<Vec<StoredCheckpoint>, String> {
        let Some(store) = &self.lineage.store else {
            return Ok(Vec::new());
        };
        let (store, objects, is_admitted) =
            (store.unguarded(), self.objects(), self.is_admitted()?);
        let nearest = Vec::from_iter(self.parent().into_iter().chain([self.timeline()]));
        let (exporter, partition) = (self.exporter.clone(), self.lineage.partition.0);
        let reading = async move {
            let (timelines, mut found) = (objects.timelines(&*store).await?, Vec::new());
            let has_near = nearest.iter().any(|id| timelines.contains(id));
            for (age, id) in timelines.into_iter().enumerate() {
                if !has_near || age < LATEST_TIMELINES || nearest.contains(&id) {
                    found.extend(objects.read(&*store, id).await?.map(|one| decode(id, &one)));
                }
            }
            let on_damage = |error: BackupError| {
                warn!(%error, "exporters have had gaps, but their list cannot be read; earlier logs of the brokers have their positions. The object may be deleted");
            };
            let gaps = export_gaps::read(&*store, &RetryPolicy::never(), on_damage).await?;
            found.extend(gaps.get(&exporter).map(|one| earlier_gaps(one, partition)));
            Ok::<_, BackupError>(found)
        };
        ask(&self.lineage.runtime, async move {
            match reading.await {
                Err(error) if !is_admitted && !error.is_transient() => Ok(Vec::new()),
                read => read,
            }
        })
    }

    fn write(&self, checkpoint: &Checkpoint, since_ms: i64) -> Result<(), String> {
        let published = Published {
            since_ms,
            position: checkpoint.exported.0,
            checkpoint: Some(checkpoint.to_json()),
        };
        let store = self.lineage.store.clone();
        let store = store.ok_or("no backup store is configured")?;
        let (objects, timeline) = (self.objects(), self.lineage.current()?.id);
        ask(&self.lineage.runtime, async move {
            store.require(Access::Record).await?;
            objects
                .write(&*store.unguarded(), timeline, &published)
                .await
        })
    }

    fn timeline(&self) -> u64 {
        self.lineage.timeline.lock().id
    }

    fn parent(&self) -> Option<u64> {
        let log = self.parent.as_ref()?;
        Some(timeline_name(0, log.as_bytes()).id)
    }

    fn has_parent(&self) -> Result<bool, String> {
        match &self.parent {
            Some(parent) => Ok(self.lineage.history()?.first_of(parent).is_some()),
            None => Ok(false),
        }
    }

    fn is_admitted(&self) -> Result<bool, String> {
        // A store that has accepted the cluster before is worth waiting for.
        let Some(store) = self.lineage.store.clone().filter(|_| self.has_timeline()) else {
            return self.lineage.is_admitted();
        };
        let checked = async move { store.require(Access::Read).await };
        ask(&self.lineage.runtime, checked).map(|()| true)
    }

    fn has_timeline(&self) -> bool {
        let store = self.lineage.store.as_ref();
        store.is_some_and(|store| store.key().is_some())
    }
}
