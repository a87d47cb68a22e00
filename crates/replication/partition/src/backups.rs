//! Frozen views of checkpoints, and the backups made from them.

use prost::Message as _;
use skep_engine::tables::backups::{self, BackupStatus};
use skep_engine::tables::checkpoint::{self, Checkpoint};
use skep_protocol::{
    CheckpointId, CheckpointIntent, Command, Envelope, Epoch, Key, PartitionId, Position, values,
};
use skep_state::{LocalMeta, View};
use tracing::{info, warn};

use crate::limits::FROZEN_VIEWS_MAX;
use crate::replica::Replica;
use crate::{Consensus, Effects, LocalPosition, ReplicaError};

/// A partition's state at exactly one checkpoint.
#[derive(Clone)]
pub struct FrozenBackup {
    /// The partition.
    pub partition: PartitionId,
    /// Id of the checkpoint and of its backup.
    pub checkpoint_id: CheckpointId,
    /// The generation of that id.
    pub generation: u64,
    /// Position of the checkpoint record.
    pub position: Position,
    /// Epoch of the leader that created it.
    pub epoch: Epoch,
    /// The partition's clock at the checkpoint, in epoch milliseconds.
    pub time: i64,
    /// Log id of the entry that ends with the checkpoint.
    pub log_id: LocalPosition,
    /// Version of the tables.
    pub state_version: u32,
    /// The frozen state.
    pub view: View,
}

impl FrozenBackup {
    /// Metadata of the layer that was frozen for the checkpoint. While no later layer exists, the
    /// store has not been written since.
    pub fn written_at(&self) -> LocalMeta {
        self.log_id.encode_to_vec().into()
    }
}

impl std::fmt::Debug for FrozenBackup {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "FrozenBackup({} of partition {} at {})",
            self.checkpoint_id, self.partition, self.position
        )
    }
}

impl<C: Consensus, E: Effects> Replica<C, E> {
    /// Freezes the state after a batch that ended with a checkpoint.
    pub(crate) fn freeze(&mut self, checkpoint_id: CheckpointId) -> Result<(), ReplicaError> {
        if self.held_back.is_on() {
            assert!(!self.is_leading(), "a leader has the views of its backups");
            // A snapshot of a later state is about to replace this one, so the backup goes without
            // this replica's view.
            return Ok(());
        }
        self.rotate();
        let recorded = checkpoint::latest(&self.overlay.applied())?;
        let backup = FrozenBackup {
            partition: self.config.partition,
            checkpoint_id,
            generation: recorded.generation,
            position: self.applied.position(),
            epoch: self.applied.epoch(),
            time: self.applied.time,
            log_id: self.local,
            state_version: self.applied.state_version,
            view: self.overlay.view()?,
        };
        assert_eq!(
            (recorded.id, recorded.position),
            (checkpoint_id, backup.position),
            "a checkpoint is the last record of its batch"
        );
        if self.frozen.len() == FROZEN_VIEWS_MAX {
            let oldest = self.frozen.remove(0);
            warn!(
                backup = %oldest.checkpoint_id,
                "gave up the oldest of {FROZEN_VIEWS_MAX} frozen checkpoints for backup {checkpoint_id}"
            );
            self.effects.give_up_backup(oldest.checkpoint_id);
            if self.is_leading() {
                self.given_up.push(oldest.checkpoint_id);
            }
        }
        self.frozen.push(backup);
        Ok(())
    }

    /// Drops the views of completed and failed backups, whichever leader ended them: this replica
    /// will not have to continue them.
    pub(crate) fn drop_ended_views(&mut self) -> Result<(), ReplicaError> {
        let mut ended = Vec::new();
        for backup in &self.frozen {
            let known = backups::get(&self.overlay.applied(), backup.checkpoint_id)?;
            if known.is_none_or(|known| known.status != BackupStatus::InProgress) {
                ended.push(backup.checkpoint_id);
            }
        }
        self.frozen
            .retain(|backup| !ended.contains(&backup.checkpoint_id));
        Ok(())
    }

    /// Starts the upload of a frozen checkpoint, as leader.
    pub(crate) fn begin_upload(&mut self, checkpoint_id: CheckpointId) {
        if let Some(backup) = self
            .frozen
            .iter()
            .find(|backup| backup.checkpoint_id == checkpoint_id)
        {
            self.effects.back_up(backup.clone());
        }
    }

    /// After an election, continues the backups whose frozen state this replica has, and fails the
    /// others.
    pub(crate) fn take_over_backups(&mut self) -> Result<(), ReplicaError> {
        for entry in backups::all(&self.overlay.applied())? {
            if entry.status != BackupStatus::InProgress {
                continue;
            }
            let id = entry.id;
            if self.frozen.iter().any(|backup| backup.checkpoint_id == id) {
                info!(backup = %id, "continuing the backup of the former leader");
                self.begin_upload(id);
            } else {
                self.fail_backup(id, "The broker restarted or the leader changed during the backup, and the content of its checkpoint is gone. Take a new backup");
            }
        }
        Ok(())
    }

    /// Handles the end of an upload.
    pub(crate) fn backup_ended(&mut self, checkpoint_id: CheckpointId, result: Result<(), String>) {
        if !self.is_leading() {
            // The next leader continues the backup. The view is dropped when the partition's state
            // says that the backup has ended.
            return;
        }
        match result {
            Ok(()) => self.feed(checkpoint_command(
                CheckpointIntent::ConfirmBackup,
                checkpoint_id,
                String::new(),
            )),
            Err(reason) => self.fail_backup(checkpoint_id, &reason),
        }
    }

    /// Fails the backups whose views were dropped while this replica was leader.
    pub(crate) fn fail_given_up(&mut self) {
        for id in std::mem::take(&mut self.given_up) {
            let reason = format!(
                "It was cancelled for a newer backup: no more than {FROZEN_VIEWS_MAX} can run at the same time"
            );
            self.fail_backup(id, &reason);
        }
    }

    fn fail_backup(&mut self, checkpoint_id: CheckpointId, reason: &str) {
        self.feed(checkpoint_command(
            CheckpointIntent::FailBackup,
            checkpoint_id,
            reason.to_owned(),
        ));
    }
}

/// The command that has to precede an envelope whose sender is ahead: first the sender's reset of
/// the backup state, then its checkpoint. An id from before a reset creates nothing.
pub(crate) fn required_before(envelope: &Envelope, own: Checkpoint) -> Option<Command> {
    if (envelope.generation, envelope.checkpoint_id) <= (own.generation, own.id) {
        return None;
    }
    let (intent, id) = match envelope.generation > own.generation {
        true => (CheckpointIntent::ClearState, CheckpointId::NONE),
        false => (CheckpointIntent::Create, envelope.checkpoint_id),
    };
    let value = values::Checkpoint {
        generation: envelope.generation,
        ..values::Checkpoint::of(id)
    };
    Some(Command::new(Key::NONE, intent, value))
}

/// Builds a command that ends a backup.
fn checkpoint_command(
    intent: CheckpointIntent,
    checkpoint_id: CheckpointId,
    failure_reason: String,
) -> Command {
    let value = values::Checkpoint {
        failure_reason,
        ..values::Checkpoint::of(checkpoint_id)
    };
    Command::new(Key::NONE, intent, value)
}
