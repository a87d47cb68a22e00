//! Checkpoints in the backup store, where a restored or promoted cluster finds them.
//!
//! **Invariant**: the checkpoint that is stored for a timeline covers its ancestors too.

use skep_protocol::Position;

use super::Checkpoint;
use crate::testkit::Bug;
use crate::{Lineage, Relation, SinkPosition};

/// The checkpoint that the leaders of one timeline have stored.
#[derive(Debug, Clone)]
pub struct StoredCheckpoint {
    /// The id of the timeline.
    pub timeline: u64,
    /// When its writer began to lead, in epoch milliseconds.
    pub since_ms: i64,
    /// The checkpoint.
    pub checkpoint: Checkpoint,
}

/// The checkpoints of one exporter of one partition. Calls may block, and an error is worth a retry.
pub trait CheckpointStore: Send + Sync {
    /// Those of the current timeline, of its parent and of the latest others; all of them if the
    /// first two have none.
    fn read(&self) -> Result<Vec<StoredCheckpoint>, String>;

    /// Replaces that of the current timeline.
    fn write(&self, checkpoint: &Checkpoint, since_ms: i64) -> Result<(), String>;

    /// The id of the current timeline, as far as it is known. It does not block.
    fn timeline(&self) -> u64;

    /// The id of the timeline from which the data was restored.
    fn parent(&self) -> Option<u64>;

    /// Whether the store is that of the parent, or a copy of it.
    fn has_parent(&self) -> Result<bool, String>;

    /// Whether the cluster may use a store, and so its log archive.
    fn is_admitted(&self) -> Result<bool, String>;

    /// Whether the cluster has a timeline in a store. It does not block.
    fn has_timeline(&self) -> bool;
}

impl Checkpoint {
    /// Finds how much of the ancestry was exported before, if the exporter is not new. `last` is the
    /// last record that the sink shows.
    pub(crate) fn inherit(
        &mut self,
        store: &dyn CheckpointStore,
        lineage: &dyn Lineage,
        last: Option<SinkPosition>,
    ) -> Result<(), String> {
        if self.start.is_none() && store.parent().is_none() {
            return Ok(());
        }
        if Bug::CheckpointNotInherited.is_planted() {
            self.start = None;
            return Ok(());
        }
        let (is_admitted, mut stored) = (store.is_admitted()?, store.read()?);
        for one in &stored {
            self.merge_stored(&one.checkpoint);
        }
        stored.retain(|one| one.checkpoint.is_settled);
        let is_near = |id| id == store.timeline() || Some(id) == store.parent();
        let is_first_start = self.progress.is_some_and(|at| at.is_inherited());
        if is_first_start && lineage.is_added_by_restore() {
            self.start = None;
            return Ok(());
        }
        let last = last.and_then(|last| trusted(last, &stored, store.parent()));
        let shown = last.map(|last| (last.timeline, Some(Position(0)), last.position));
        let known = stored.iter().map(|one| {
            let checkpoint = &one.checkpoint;
            (one.timeline, checkpoint.start, checkpoint.exported)
        });
        for (timeline, start, position) in known.chain(shown) {
            let relation = match is_near(timeline) && is_first_start {
                // The beginning of the log limits the parent's position, as its branch point would.
                true => Relation::Ancestor,
                false if is_admitted => lineage.relation(timeline, position)?,
                false => Relation::Unrecorded,
            };
            let agreed = match relation {
                Relation::Ancestor => position,
                Relation::Branched(agreed) => agreed,
                Relation::Unknown => Position(0),
                _ if is_near(timeline) => Position(0),
                Relation::Superseded | Relation::Foreign | Relation::Unrecorded => continue,
            };
            self.exported = self.exported.max(agreed);
            self.lower_start(start.unwrap_or_default());
        }
        // Only the parent's store can show that the exporter is new.
        if self.start.is_none() && is_first_start && !(is_admitted && store.has_parent()?) {
            self.start = Some(Position(0));
        }
        Ok(())
    }

    /// Completes the two positions. An exporter without a start is new, and starts at its place.
    pub(crate) fn settle(&mut self) {
        let here = self.progress.map_or(Position(0), |at| at.position);
        self.exported = self.start.map_or(here, |_| self.exported.min(here));
        self.lower_start(self.exported);
        self.is_settled = true;
    }
}

/// The last record of a sink, unless it may be of a history that a rollback has abandoned.
fn trusted(
    mut last: SinkPosition,
    stored: &[StoredCheckpoint],
    parent: Option<u64>,
) -> Option<SinkPosition> {
    // Earlier releases neither stored positions nor named timelines.
    if stored.is_empty() && last.timeline == 0 {
        last.timeline = parent?;
    }
    let writer = stored.iter().find(|one| one.timeline == last.timeline);
    let since = writer.map_or(i64::MAX, |one| one.since_ms);
    (stored.is_empty() || since <= last.time).then_some(last)
}
