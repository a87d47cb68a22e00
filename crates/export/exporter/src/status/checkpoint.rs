//! The checkpoint of a running exporter, which several threads change and store.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::Ordering;

use skep_protocol::Position;

use super::{Status, time_since};
use crate::checkpoint::CheckpointFile;
use crate::{Checkpoint, ExportError, Gap, ListedGap, Progress, ReplayProgress, SinkKind};

impl Status {
    /// The status of an exporter of rows. `begin` is the progress of the partition's store.
    pub fn of_rows(path: &Path, begin: Progress) -> Result<Status, ExportError> {
        let opened = CheckpointFile::open(path, SinkKind::Rows);
        let (file, mut checkpoint) =
            opened.map_err(ExportError::file("read the exporter's checkpoint", path))?;
        checkpoint.progress.get_or_insert(begin);
        let status = Status::stored_in(file, checkpoint)?;
        // All rows count as unexported until the sink has answered.
        status.is_at(Position(0));
        status.sink_is_at(Position(0));
        status.inherit(begin.position);
        Ok(status)
    }

    pub(crate) fn stored_in(
        file: CheckpointFile,
        checkpoint: Checkpoint,
    ) -> Result<Status, ExportError> {
        let status = Status::new(checkpoint.progress.unwrap_or_default());
        if checkpoint.is_settled {
            status.sink_is_at(checkpoint.exported);
        }
        *status.checkpoint.lock() = checkpoint;
        *status.file.lock() = Some(Some(file));
        status.store().map(|()| status)
    }

    /// The checkpoint. Its position is durable on this node; the rest is within a second.
    pub fn checkpoint(&self) -> Checkpoint {
        self.checkpoint.lock().clone()
    }

    /// Changes it without waiting for the disk.
    pub(crate) fn edit(&self, change: impl FnOnce(&mut Checkpoint)) {
        let acknowledged = self.details().acknowledged_gaps.clone();
        let mut checkpoint = self.checkpoint.lock();
        change(&mut checkpoint);
        for one in &mut checkpoint.gaps {
            one.is_acknowledged |= acknowledged.contains(&(one.id, one.gap.last.0));
        }
    }

    /// Makes a change durable, and only then visible.
    pub(crate) fn commit(&self, change: impl Fn(&mut Checkpoint)) -> Result<(), ExportError> {
        let mut file = self.file.lock();
        if let Some(file) = file.as_mut().ok_or(ExportError::Stopped)? {
            let mut changed = self.checkpoint();
            change(&mut changed);
            let stored = file.store(&changed);
            stored.map_err(|error| {
                ExportError::file("write the exporter's checkpoint", &file.path())(error)
            })?;
        }
        self.edit(change);
        Ok(())
    }

    /// Writes the checkpoint if it has changed.
    pub fn store(&self) -> Result<(), ExportError> {
        self.commit(|_| {})
    }

    /// Ends all writes. A thread that hangs in a call to the sink may return after the file was
    /// deleted, or when another thread has it.
    pub fn close(&self) {
        *self.file.lock() = None;
    }

    pub(crate) fn check_open(&self) -> Result<(), ExportError> {
        self.file
            .lock()
            .as_ref()
            .map(drop)
            .ok_or(ExportError::Stopped)
    }

    /// Notes the id of the machine and directory, before the exporter runs.
    pub fn set_volume(&self, volume: u64) {
        self.edit(|own| own.move_to(volume));
    }

    /// Notes that the release which wrote the restored data may have run this exporter without
    /// leaving a trace in the backup store.
    pub fn may_predate_restore(&self) {
        self.edit(|own| {
            if !own.is_settled && own.progress.is_some_and(|at| at.is_inherited()) {
                own.lower_start(Position(0));
            }
        });
    }

    /// The place in the log up to which the output is durable.
    pub fn durable(&self) -> Progress {
        self.checkpoint.lock().progress.unwrap_or_default()
    }

    /// The same, unless other replicas would mistake a starting point for it.
    pub fn shared(&self) -> Option<Progress> {
        self.checkpoint.lock().exported_progress()
    }

    /// Notes the position of a sink of rows.
    pub fn acknowledge(&self, position: Position) {
        let durable = Progress {
            position,
            ..self.durable()
        };
        self.edit(|own| {
            (own.progress, own.exported, own.is_settled) = (Some(durable), position, true)
        });
        self.is_at(position);
        self.confirm(durable, position);
    }

    /// What this replica sends to the others: a follower only what the leader lacks.
    pub fn news(&self, leads: bool) -> Option<Checkpoint> {
        let own = Checkpoint {
            mark: None,
            ..self.checkpoint()
        };
        let heard = self.details().heard.clone();
        let known = heard.map(|heard| heard.0).unwrap_or_default();
        let mut merged = known.clone();
        merged.merge(&own);
        (leads || merged != known).then_some(own)
    }

    /// Takes over what another replica knows. It does not wait for the disk.
    pub fn hear(&self, checkpoint: &Checkpoint, is_leader: bool) {
        self.edit(|own| own.merge(checkpoint));
        if is_leader && checkpoint.is_settled {
            self.details().heard = Some((checkpoint.clone(), true));
        }
    }

    /// The leader's place and position, if it has sent them since the last call.
    pub fn heard(&self) -> Option<(Progress, Position)> {
        let mut details = self.details();
        let (checkpoint, is_new) = details.heard.as_mut()?;
        let progress = checkpoint.progress.filter(|_| std::mem::take(is_new))?;
        Some((progress, checkpoint.exported))
    }

    /// Counts a gap, which the caller logs. A retry that finds it again counts only what is new.
    pub fn add_gap(&self, gap: Gap) {
        self.edit(|own| {
            let ids = own.gaps.iter().map(|one| one.id.saturating_add(1));
            let running = own.replay.filter(|replay| !replay.is_done());
            let listed = ListedGap {
                gap,
                id: ids.fold(time_since(0).as_millis() as u64, u64::max),
                replay: running.map_or(0, |replay| replay.id),
                is_acknowledged: false,
            };
            self.lost
                .fetch_add(listed.merge_into(&mut own.gaps), Ordering::Relaxed);
        });
    }

    /// Sets the id and last position of the gaps that operators have acknowledged.
    pub fn acknowledge_gaps(&self, gaps: BTreeSet<(u64, i64)>) {
        self.details().acknowledged_gaps = gaps;
        self.edit(|_| {});
    }

    /// The positions of [`Status::listed_gaps`].
    pub fn gaps(&self) -> Vec<Gap> {
        self.listed_gaps().iter().map(|one| one.gap).collect()
    }

    /// The latest gaps, also from before the start and from other replicas.
    pub fn listed_gaps(&self) -> Vec<ListedGap> {
        self.checkpoint.lock().gaps.clone()
    }

    /// The number of those that no operator has acknowledged.
    pub fn unacknowledged_gaps(&self) -> usize {
        self.listed_gaps()
            .iter()
            .filter(|one| !one.is_acknowledged)
            .count()
    }

    /// Progress of the latest replay, on whichever replica.
    pub fn replay(&self) -> Option<ReplayProgress> {
        self.checkpoint.lock().replay
    }

    /// Notes the progress of a replay, unless more is known.
    pub fn set_replay(&self, progress: ReplayProgress) {
        self.edit(|own| own.set_replay(progress));
    }
}
