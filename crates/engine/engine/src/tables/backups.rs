//! Running and failed backups. Completed ones are only in the backup store.
//!
//! **Invariants**
//! - An entry is created with its checkpoint, in the same batch, so every checkpoint is accounted
//!   for.
//! - A running backup either completes, which deletes its entry, or fails. A failed one does not
//!   change any more.
//! - Only the newest [`crate::limits::FAILED_BACKUPS_MAX`] failed ones are kept, until the backup
//!   state is reset.

use prost::Message;
use skep_protocol::{CheckpointId, Position};
use skep_state::{KeyReader, Read, StateError, TableKey, Txn, Visit};

use super::{decode, delete as delete_value, prefix, put, read, scan};

/// Status of a backup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BackupStatus {
    /// The checkpoint exists, and the backup is running.
    InProgress,
    /// The backup has failed permanently.
    Failed {
        /// The reason.
        reason: String,
    },
}

/// A running or failed backup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Backup {
    /// Its id, which is also that of its checkpoint.
    pub id: CheckpointId,
    /// When the checkpoint was created, in epoch milliseconds.
    pub created_at: i64,
    /// Position of the checkpoint.
    pub position: Position,
    /// The number of partitions at the checkpoint, if some were added to those that store messages.
    /// It is not recorded before feature level 4.
    pub partition_count: Option<u32>,
    /// The status.
    pub status: BackupStatus,
}

#[derive(Clone, PartialEq, Message)]
struct Stored {
    #[prost(sint64, tag = "1")]
    created_at: i64,
    #[prost(sint64, tag = "2")]
    position: i64,
    #[prost(bool, tag = "3")]
    failed: bool,
    #[prost(string, tag = "4")]
    failure_reason: String,
    #[prost(uint32, optional, tag = "5")]
    partition_count: Option<u32>,
    #[prost(uint32, tag = "6")]
    base: u32,
}

impl Stored {
    fn into_backup(self, id: CheckpointId) -> Backup {
        Backup {
            id,
            created_at: self.created_at,
            position: Position(self.position),
            partition_count: self.partition_count,
            status: match self.failed {
                true => BackupStatus::Failed {
                    reason: self.failure_reason,
                },
                false => BackupStatus::InProgress,
            },
        }
    }
}

fn key(id: CheckpointId) -> TableKey {
    let key = TableKey::new(prefix::BACKUPS).i64(id.number);
    match id.base {
        0 => key,
        base => key.i64(base.into()),
    }
}

/// A backup, if it is running or has failed.
pub fn get(state: &dyn Read, id: CheckpointId) -> Result<Option<Backup>, StateError> {
    let stored: Option<Stored> = read(state, &key(id))?;
    Ok(stored.map(|stored| stored.into_backup(id)))
}

/// All running and failed backups, oldest first.
pub fn all(state: &dyn Read) -> Result<Vec<Backup>, StateError> {
    let mut found = Vec::new();
    scan(state, &TableKey::new(prefix::BACKUPS), |key, value| {
        let stored: Stored = decode(key, value)?;
        let id = CheckpointId {
            number: KeyReader::new(key).i64(),
            base: stored.base,
        };
        found.push(stored.into_backup(id));
        Ok(Visit::Next)
    })?;
    Ok(found)
}

/// Stores a backup.
pub(crate) fn set(txn: &mut dyn Txn, backup: &Backup) {
    let (failed, failure_reason) = match &backup.status {
        BackupStatus::InProgress => (false, String::new()),
        BackupStatus::Failed { reason } => (true, reason.clone()),
    };
    let stored = Stored {
        created_at: backup.created_at,
        position: backup.position.0,
        failed,
        failure_reason,
        partition_count: backup.partition_count,
        base: backup.id.base,
    };
    put(txn, &key(backup.id), &stored);
}

/// Deletes a backup.
pub(crate) fn delete(txn: &mut dyn Txn, id: CheckpointId) {
    delete_value(txn, &key(id));
}
