//! Reads and writes the positions of a file exporter in the backup store.

use std::sync::{Arc, PoisonError};

use skep_backup::history::export_positions::{ExportPositions, Published};
use skep_backup::{BackupError, PartitionId};
use skep_backup_service::store::timeline_name;
use skep_exporter::{Lineage as _, Progress, Relation, SinkPosition, StoredPositions};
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

    /// The current timeline and its parent.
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
    fn stored(&self, is_admitted: bool) -> Result<Vec<(u64, Published)>, String> {
        let Some(store) = &self.lineage.store else {
            return Ok(Vec::new());
        };
        let (store, objects, nearest) = (store.unguarded(), self.objects.clone(), self.nearest());
        let reading = async move {
            let (mut timelines, mut found) = (objects.timelines(&*store).await?, Vec::new());
            if nearest.iter().any(|id| timelines.contains(id)) {
                timelines.retain(|id| nearest.contains(id));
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

    /// The last line, unless it may be of a history that a rollback has abandoned.
    fn trusted(&self, mut last: SinkPosition, stored: &[(u64, Published)]) -> Option<SinkPosition> {
        // Earlier releases neither stored positions nor named timelines.
        if stored.is_empty() && last.timeline == 0 {
            last.timeline = timeline_name(0, self.parent.as_ref()?.as_bytes()).id;
        }
        let writer = stored.iter().find(|(id, _)| *id == last.timeline);
        let since = writer.map_or(i64::MAX, |(_, one)| one.since_ms);
        (stored.is_empty() || since <= last.time).then_some(last)
    }

    /// How much of the ancestry a position on a timeline covers.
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
    fn inherited(
        &self,
        last: Option<SinkPosition>,
        begin: Progress,
    ) -> Result<Option<Position>, String> {
        let is_admitted = self.is_admitted()?;
        let stored = self.stored(is_admitted)?;
        let last = last.and_then(|last| self.trusted(last, &stored));
        let stored = stored.iter().map(|(id, one)| (*id, Position(one.position)));
        let (nearest, mut furthest) = (self.nearest(), None);
        for (timeline, position) in stored.chain(last.map(|last| (last.timeline, last.position))) {
            // The beginning of the log limits the parent's position, as its branch point would.
            let is_near = nearest.contains(&timeline);
            let covered = match is_near && begin.is_inherited() {
                true => Some(position),
                false if is_admitted => self.covered(timeline, position)?,
                false => None,
            };
            furthest = furthest.max(covered.or(is_near.then_some(Position(0))));
        }
        let is_undecided = furthest.is_none() && begin.is_inherited();
        let Some(parent) = self.parent.as_ref().filter(|_| is_undecided) else {
            return Ok(furthest);
        };
        // Only the parent's store can show that the exporter is new.
        let is_new = is_admitted && self.lineage.history()?.first_of(parent).is_some();
        Ok((!is_new).then_some(Position(0)))
    }

    fn is_restored(&self) -> bool {
        self.parent.is_some()
    }

    fn is_admitted(&self) -> Result<bool, String> {
        // A store that has accepted the cluster before is worth waiting for.
        let Some(store) = self.lineage.store.clone().filter(|_| self.has_timeline()) else {
            return self.lineage.is_admitted();
        };
        let checked = async move { store.checked_for_archive().await };
        ask(&self.lineage.runtime, checked).map(|()| true)
    }

    fn has_timeline(&self) -> bool {
        self.lineage
            .store
            .as_ref()
            .is_some_and(|store| store.key().is_some())
    }

    fn store(&self, Position(position): Position, since_ms: i64) -> Result<(), String> {
        let position = Published { since_ms, position };
        let store = self
            .lineage
            .store
            .clone()
            .ok_or("no backup store is configured")?;
        let (objects, timeline) = (self.objects.clone(), self.lineage.current()?.id);
        ask(&self.lineage.runtime, async move {
            store.writable().await?;
            objects.write(&*store.unguarded(), timeline, position).await
        })
    }
}
