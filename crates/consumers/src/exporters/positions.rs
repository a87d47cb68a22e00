//! Reads and writes the positions of a file exporter in the backup store.

use std::sync::{Arc, PoisonError};

use skep_backup::history::export_positions::ExportPositions;
use skep_backup::{BackupError, PartitionId};
use skep_backup_service::store::timeline_name;
use skep_exporter::{Lineage as _, Relation, StoredPositions};
use skep_protocol::Position;

use super::lineage::{StoreLineage, ask};

/// The positions of one exporter of one partition.
pub(super) struct Positions {
    lineage: Arc<StoreLineage>,
    objects: ExportPositions,
    /// The key of the log from which the data was restored.
    parent: Option<String>,
}

impl Positions {
    pub fn new(lineage: Arc<StoreLineage>, exporter: &str, parent: Option<String>) -> Positions {
        Positions {
            objects: ExportPositions::new(exporter, PartitionId(lineage.partition.0)),
            lineage,
            parent,
        }
    }

    /// The timelines whose positions need no branch point: the current one and its parent.
    fn nearest(&self) -> Vec<u64> {
        let own = self.lineage.timeline.lock();
        let own = own.unwrap_or_else(PoisonError::into_inner).id;
        let parent = self
            .parent
            .iter()
            .map(|log| timeline_name(0, log.as_bytes()).id);
        parent.chain([own]).collect()
    }

    /// The positions of the nearest timelines, which include those of earlier ones; otherwise all.
    fn stored(&self, is_admitted: bool) -> Result<Vec<(u64, Position)>, String> {
        let Some(store) = &self.lineage.store else {
            return Ok(Vec::new());
        };
        let (store, objects, nearest) = (store.unguarded(), self.objects.clone(), self.nearest());
        let reading = async move {
            let (mut timelines, mut found) = (objects.timelines(&*store).await?, Vec::new());
            if nearest.iter().any(|id| timelines.contains(id)) {
                timelines = nearest;
            }
            for id in timelines {
                found.extend(objects.read(&*store, id).await?.map(|at| (id, at)));
            }
            Ok::<_, BackupError>(found)
        };
        ask(&self.lineage.runtime, async move {
            match reading.await {
                Err(error) if !is_admitted && !error.is_transient() => Ok(Vec::new()),
                read => read,
            }
        })
    }

    /// How much of the ancestry a position on a more distant timeline covers.
    fn covered(&self, timeline: u64, position: Position) -> Result<Option<Position>, String> {
        Ok(match self.lineage.relation(timeline, position)? {
            Relation::Ancestor => Some(position),
            Relation::Branched(agreed) => Some(agreed),
            Relation::Unknown => Some(Position(0)),
            Relation::Superseded | Relation::Foreign | Relation::Unrecorded => None,
        })
    }
}

impl StoredPositions for Positions {
    fn inherited(&self, last: Option<(u64, Position)>) -> Result<Option<Position>, String> {
        let is_admitted = self.is_admitted()?;
        let (nearest, mut furthest) = (self.nearest(), None);
        for (timeline, position) in self.stored(is_admitted)?.into_iter().chain(last) {
            if nearest.contains(&timeline) {
                furthest = furthest.max(Some(position));
            } else if is_admitted {
                furthest = furthest.max(self.covered(timeline, position)?);
            }
        }
        let Some(parent) = self.parent.as_ref().filter(|_| furthest.is_none()) else {
            return Ok(furthest);
        };
        // Only the parent's store can show that the exporter is new.
        let is_new = is_admitted && self.lineage.history()?.first_of(parent).is_some();
        Ok((!is_new).then_some(Position(0)))
    }

    fn is_admitted(&self) -> Result<bool, String> {
        self.lineage.is_admitted()
    }

    fn has_timeline(&self) -> bool {
        self.lineage
            .store
            .as_ref()
            .is_some_and(|store| store.key().is_some())
    }

    fn store(&self, position: Position) -> Result<(), String> {
        let store = self
            .lineage
            .store
            .clone()
            .ok_or("no backup store is configured")?;
        let (objects, timeline) = (self.objects.clone(), self.lineage.current()?.id);
        ask(&self.lineage.runtime, async move {
            store.checked_for_archive().await?;
            objects.write(&*store.unguarded(), timeline, position).await
        })
    }
}
