//! CHECKPOINT: creates checkpoints, records the outcome of their backups, and resets both.

use skep_protocol::{
    CheckpointId, CheckpointIntent, Command, Intent, Position, RecordValue, Rejection, values,
};

use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::backups::{self, Backup, BackupStatus};
use crate::tables::checkpoint::{self, Checkpoint};

/// Evaluates a CHECKPOINT command.
pub(crate) fn process(p: &mut Processing, command: &Command) -> Result<()> {
    let RecordValue::Checkpoint(value) = &command.value else {
        unreachable!("a CHECKPOINT command carries a checkpoint");
    };
    match command.intent {
        Intent::Checkpoint(CheckpointIntent::Create) => create(p, command, value),
        Intent::Checkpoint(CheckpointIntent::ClearState) => clear(p, command, value.generation),
        Intent::Checkpoint(CheckpointIntent::ConfirmBackup) => confirm(p, command, value),
        Intent::Checkpoint(CheckpointIntent::FailBackup) => fail(p, command, value),
        intent => unreachable!("{} is no command about a checkpoint", intent.name()),
    }
}

/// Creates a checkpoint, unless this or a later one exists. Its event is the last record before the
/// cut: later records are not part of the backup.
fn create(p: &mut Processing, command: &Command, value: &values::Checkpoint) -> Result<()> {
    let id = value.id();
    let latest = checkpoint::latest(p.txn)?;
    // Checkpoints with one id on both sides of a reset would not form a consistent cut.
    if value.generation != latest.generation {
        let reason =
            format!("Expected to take backup '{id}', but the backup state was reset meanwhile");
        p.reject(command, Rejection::invalid_state(reason));
        return Ok(());
    }
    if id <= latest.id {
        answer(p, command, CheckpointIntent::Ignored, latest);
        return Ok(());
    }
    let position = Position(p.context.first_position.0 + p.outcome.records.len() as i64);
    let created = Checkpoint {
        id,
        position,
        ..latest
    };
    checkpoint::set(p.txn, created);
    let count = p.partition_count()?;
    let is_recorded = count > p.config.message_partitions;
    let backup = Backup {
        id,
        created_at: p.now(),
        position,
        partition_count: is_recorded.then_some(count),
        status: BackupStatus::InProgress,
    };
    backups::set(p.txn, &backup);
    let written = answer(p, command, CheckpointIntent::Created, created);
    assert_eq!(
        written, position,
        "the checkpoint is at the event that tells of it"
    );
    assert_eq!(
        p.outcome.checkpoint.replace(id),
        None,
        "an evaluation creates one checkpoint at most"
    );
    Ok(())
}

/// Begins a generation of backup ids, unless it has begun. Running backups stay, so that their ids
/// are not used again.
fn clear(p: &mut Processing, command: &Command, generation: u64) -> Result<()> {
    let latest = checkpoint::latest(p.txn)?;
    if generation <= latest.generation {
        answer(p, command, CheckpointIntent::Ignored, latest);
        return Ok(());
    }
    let cleared = Checkpoint {
        id: CheckpointId::NONE,
        position: Position::NONE,
        generation,
    };
    checkpoint::set(p.txn, cleared);
    forget_old_failures(p, 0)?;
    answer(p, command, CheckpointIntent::StateCleared, cleared);
    Ok(())
}

fn answer(
    p: &mut Processing,
    command: &Command,
    intent: CheckpointIntent,
    checkpoint: Checkpoint,
) -> Position {
    let value = values::Checkpoint {
        checkpoint_position: checkpoint.position.0,
        generation: checkpoint.generation,
        ..values::Checkpoint::of(checkpoint.id)
    };
    p.respond(command.key, intent, value.clone());
    p.event(command.key, intent, value)
}

fn confirm(p: &mut Processing, command: &Command, value: &values::Checkpoint) -> Result<()> {
    match in_progress(p, value)? {
        Ok(backup) => {
            backups::delete(p.txn, backup.id);
            conclude(p, command, CheckpointIntent::ConfirmedBackup, &backup, "");
        }
        Err(rejection) => p.reject(command, rejection),
    }
    Ok(())
}

fn fail(p: &mut Processing, command: &Command, value: &values::Checkpoint) -> Result<()> {
    match in_progress(p, value)? {
        Ok(mut backup) => {
            let reason: String = value
                .failure_reason
                .chars()
                .take(limits::ERROR_MESSAGE_CHARS_MAX)
                .collect();
            backup.status = BackupStatus::Failed {
                reason: reason.clone(),
            };
            backups::set(p.txn, &backup);
            forget_old_failures(p, limits::FAILED_BACKUPS_MAX)?;
            conclude(p, command, CheckpointIntent::FailedBackup, &backup, &reason);
        }
        Err(rejection) => p.reject(command, rejection),
    }
    Ok(())
}

/// The backup, if it is still running. A late or repeated result changes nothing.
fn in_progress(
    p: &Processing,
    value: &values::Checkpoint,
) -> Result<std::result::Result<Backup, Rejection>> {
    let id = value.id();
    Ok(match backups::get(p.txn, id)? {
        Some(backup) if backup.status == BackupStatus::InProgress => Ok(backup),
        Some(_) => Err(Rejection::invalid_state(format!(
            "Expected to conclude backup '{id}', but it has failed before"
        ))),
        None => Err(Rejection::not_found(format!(
            "Expected to conclude backup '{id}', but no such backup is in progress"
        ))),
    })
}

fn conclude(
    p: &mut Processing,
    command: &Command,
    intent: CheckpointIntent,
    backup: &Backup,
    reason: &str,
) {
    let value = values::Checkpoint {
        checkpoint_position: backup.position.0,
        failure_reason: reason.to_owned(),
        ..values::Checkpoint::of(backup.id)
    };
    p.event(command.key, intent, value.clone());
    p.respond(command.key, intent, value);
}

fn forget_old_failures(p: &mut Processing, kept: usize) -> Result<()> {
    let mut failed = backups::all(p.txn)?;
    failed.retain(|backup| backup.status != BackupStatus::InProgress);
    let surplus = failed.len().saturating_sub(kept);
    for backup in &failed[..surplus] {
        backups::delete(p.txn, backup.id);
    }
    Ok(())
}
