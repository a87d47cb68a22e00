//! The errors of a restore: one variant for each cause, each with its own exit code.
//!
//! The codes are part of the interface (`docs/reference/exit-codes.md`); scripts and operators of
//! Kubernetes rely on them.

use std::path::PathBuf;

use skep_blob::{BlobError, BlobErrorKind};

use crate::RestorePoint;
use crate::error::BackupError;
use crate::ids::{BackupId, PartitionId};
use crate::inventory::fetch::DamageKind;

/// Why a restore failed, and what the user can do.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    /// Something besides the state cannot be read, and only the operator may do without it.
    #[error("{subject} cannot be restored: {cause}. {remedy}")]
    Omission {
        /// What it is.
        subject: String,
        /// Why it cannot be read.
        cause: Box<RestoreError>,
        /// How to restore without it.
        remedy: &'static str,
    },
    /// The id is unknown.
    #[error(
        "Could not find a completed backup with id {backup}. List the backups and choose a completed one"
    )]
    NotFound {
        /// The requested backup.
        backup: BackupId,
    },
    /// Some partitions are missing.
    #[error(
        "backup {backup} is incomplete: it lacks partitions [{}]; choose another one", joined(.missing)
    )]
    Incomplete {
        /// The requested backup.
        backup: BackupId,
        /// The partitions without a manifest.
        missing: Vec<PartitionId>,
    },
    /// The backup is still in progress.
    #[error("backup {backup} is still in progress; wait until it is completed")]
    InProgress {
        /// The requested backup.
        backup: BackupId,
    },
    /// The backup has failed.
    #[error("backup {backup} has failed: {reason}; choose another one")]
    Failed {
        /// The requested backup.
        backup: BackupId,
        /// The recorded reason.
        reason: String,
    },
    /// The backup has more partitions than the cluster.
    #[error(
        "Backup is not valid: Expected backup to have {expected} partitions, but has {found}. Set partitionsCount to {found} or more"
    )]
    PartitionCount {
        /// The configured number.
        expected: u32,
        /// The number in the backup.
        found: u32,
    },
    /// A broker that should get data is not in the restored cluster.
    #[error(
        "broker {node} would get no data: the restored cluster has the brokers {members:?}. {advice}"
    )]
    NotAMember {
        /// The broker.
        node: u32,
        /// The brokers of the restored cluster.
        members: Vec<u32>,
        /// The way out.
        advice: &'static str,
    },
    /// The state is newer than this broker.
    #[error(
        "the backup has state version {found}, this broker reads up to {supported}; restore with broker version \
         {broker_version} or newer"
    )]
    StateTooNew {
        /// The version in the backup.
        found: u32,
        /// The latest version that this broker supports.
        supported: u32,
        /// The version of the broker that took the backup.
        broker_version: String,
    },
    /// The backup's format is newer than this broker.
    #[error(
        "{path} has format version {found}, this broker reads up to {supported}; restore with a newer version"
    )]
    FormatTooNew {
        /// The object.
        path: String,
        /// The version of the document.
        found: u32,
        /// The latest version that can be read.
        supported: u32,
    },
    /// A manifest is damaged or missing.
    #[error(
        "{path} is damaged: {detail}; restore the object from a copy of the store, or choose another backup"
    )]
    ManifestDamaged {
        /// The object.
        path: String,
        /// The reason.
        detail: String,
    },
    /// A chunk is damaged or missing.
    #[error(
        "chunk {path} of partition {partition} is {kind}; restore the object from a copy of the store, or choose another backup ('skep backup verify' checks one)"
    )]
    ChunkDamaged {
        /// The partition.
        partition: PartitionId,
        /// The object.
        path: String,
        /// The kind of damage.
        kind: DamageKind,
    },
    /// A part of the journal is damaged or missing, or does not continue the backup.
    #[error(
        "the journal of partition {partition} cannot be applied: {detail}. Restore an earlier moment (--to), or a backup by its id (--backupId)"
    )]
    JournalDamaged {
        /// The partition.
        partition: PartitionId,
        /// What is wrong, and with which object.
        detail: String,
    },
    /// Nothing in the store is as old as the wanted time.
    #[error(
        "there is no state from before {wanted}{}", .oldest.as_ref().map_or_else(
            || ", and no completed backup at all".to_owned(),
            |oldest| format!(": the oldest that can be restored is from {oldest}"))
    )]
    NothingBefore {
        /// The wanted time.
        wanted: String,
        /// The time of the oldest completed backup, if there is one.
        oldest: Option<String>,
    },
    /// Only the operator can tell which restore point is wanted.
    #[error("{reason}. Choose one of these restore points ('skep backup timeline' shows all): {}", .candidates.join(" or "))]
    Ambiguous {
        /// Why there is a choice.
        reason: String,
        /// The arguments for each restore point.
        candidates: Vec<String>,
    },
    /// The history has no such timeline.
    #[error(
        "there is no timeline {number}; the backup store has {count}. 'skep backup timeline' lists them"
    )]
    NoTimeline {
        /// The requested timeline.
        number: u32,
        /// The number of timelines.
        count: usize,
    },
    /// A standby's data does not come from this store.
    #[error(
        "the history in {location} has no log {log}, which the standby's data comes from; nothing was changed. Configure the primary's backup store, or a new data directory to follow this one. Keep the present directory, which may have the only copy"
    )]
    OtherStore {
        /// The store.
        location: String,
        /// The key of the log.
        log: String,
    },
    /// The store may have newer backups that cannot be read with these encryption settings.
    #[error("{0}")]
    Hidden(String),
    /// The last verification of the backup found damage.
    #[error("backup {backup} is damaged; 'skep backup verify {backup} --repair' may repair it")]
    KnownDamaged {
        /// The backup.
        backup: BackupId,
    },
    /// The store rejects the credentials.
    #[error(transparent)]
    Unauthorized(BlobError),
    /// The store cannot be reached or does not answer.
    #[error(transparent)]
    Unreachable(BlobError),
    /// The store failed otherwise.
    #[error(transparent)]
    Store(BlobError),
    /// The data directory is not empty.
    #[error(
        "data directory {} is not empty (it contains '{entry}'){}; nothing was changed. {} an empty or absent \
         directory", .path.display(),
        if *.broker_runs { ", and a broker is running on it" } else { "" },
        if *.broker_runs { "Stop the broker first; then restore into" } else { "Restore into" }
    )]
    DirectoryNotEmpty {
        /// The directory.
        path: PathBuf,
        /// One of its entries.
        entry: String,
        /// Whether a broker is running on the directory; emptying it would then delete that
        /// broker's files.
        broker_runs: bool,
    },
    /// The data directory belongs to a standby broker.
    #[error(
        "data directory {} has the data of a standby; nothing was changed. To continue with it, start the broker and run 'skep standby promote'. Otherwise stop the broker and move the directory's content aside", .path.display()
    )]
    StandbyData {
        /// The directory.
        path: PathBuf,
    },
    /// The directory is empty, but a broker is still running on it.
    #[error(
        "a broker is still running on data directory {}, although the directory was emptied; nothing was restored. Stop the broker (commands that it accepts now are lost), then empty the directory and restore again", .path.display()
    )]
    BrokerRuns {
        /// The directory.
        path: PathBuf,
    },
    /// The control file of the data directory is damaged.
    #[error(
        "the control file {} is damaged: {detail}. If other brokers have its partitions, start with an empty data directory. Otherwise check the configuration, make sure that no other site has taken over, and remove only this file", .path.display()
    )]
    ControlDamaged {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        detail: String,
    },
    /// The file with the broker's fence is damaged.
    #[error(
        "{}, which records whether another site has taken over, is damaged: {detail}. Make sure that the backup store is reachable, and remove only this file", .path.display()
    )]
    FenceDamaged {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        detail: String,
    },
    /// The file with the owner of the data directory is damaged.
    #[error(
        "{}, which records the owner of the data directory, is damaged: {detail}. Remove only this file: the broker writes it again from its configuration, so check that first", .path.display()
    )]
    OwnerDamaged {
        /// The file.
        path: PathBuf,
        /// The reason.
        detail: String,
    },
    /// The data directory is a file.
    #[error("data directory {} is not a directory", .path.display())]
    NotADirectory {
        /// The path.
        path: PathBuf,
    },
    /// Another backup was restored into this directory.
    #[error(
        "data directory {} was already restored from {found}, not from {wanted}; nothing was changed. To restore \
         {wanted}, stop every broker and move its directory aside first", .path.display()
    )]
    RestoredFromAnother {
        /// The directory.
        path: PathBuf,
        /// What was restored, according to the marker.
        found: RestorePoint,
        /// What was requested.
        wanted: RestorePoint,
    },
    /// The data directory was restored from the same backup, with another nonce.
    #[error(
        "data directory {} was already restored from {point}, with another nonce; nothing was changed. To restore it once more, stop \
         every broker and move its directory aside first", .path.display()
    )]
    RestoredOtherwise {
        /// The directory.
        path: PathBuf,
        /// What was restored.
        point: RestorePoint,
    },
    /// The marker in the data directory cannot be read.
    #[error("restore marker {} is damaged: {detail}; move the directory aside (it may have work that no backup has) and restore again", .path.display())]
    MarkerDamaged {
        /// The file.
        path: PathBuf,
        /// The reason.
        detail: String,
    },
    /// A disk operation failed.
    #[error("{action} {}: {source}", .path.display())]
    Disk {
        /// The operation.
        action: &'static str,
        /// Its path.
        path: PathBuf,
        /// The error of the operating system.
        source: std::io::Error,
    },
    /// The partition's store rejects the pairs.
    #[error("write partition {partition}: {detail}")]
    Sink {
        /// The partition.
        partition: PartitionId,
        /// The error of the store.
        detail: String,
    },
    /// Another restore is running in the data directory.
    #[error(
        "another restore is running in data directory {}; nothing was changed. Wait until it has ended, or stop it", .path.display()
    )]
    AtWork {
        /// The directory.
        path: PathBuf,
    },
    /// The restore was cancelled.
    #[error("the restore was cancelled; the data directory is as it was")]
    Cancelled,
    /// A bug in Skep.
    #[error("{0}")]
    Internal(String),
}

fn joined(partitions: &[PartitionId]) -> String {
    let numbers: Vec<_> = partitions.iter().map(ToString::to_string).collect();
    numbers.join(", ")
}

impl RestoreError {
    /// The process's exit code.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Internal(_) => 1,
            Self::NotFound { .. } | Self::NothingBefore { .. } | Self::NoTimeline { .. } => 10,
            Self::Incomplete { .. } => 11,
            Self::InProgress { .. } => 12,
            Self::Failed { .. } => 13,
            Self::PartitionCount { .. } | Self::NotAMember { .. } => 14,
            Self::StateTooNew { .. } => 15,
            Self::FormatTooNew { .. } => 16,
            Self::Ambiguous { .. } | Self::Hidden(_) => 17,
            Self::ManifestDamaged { .. } => 20,
            Self::ChunkDamaged { .. } | Self::KnownDamaged { .. } => 21,
            Self::JournalDamaged { .. } => 22,
            Self::Unauthorized(_) => 30,
            Self::Unreachable(_) => 31,
            Self::Store(_) | Self::OtherStore { .. } => 32,
            Self::DirectoryNotEmpty { .. } | Self::StandbyData { .. } => 40,
            Self::NotADirectory { .. } => 41,
            Self::RestoredFromAnother { .. } | Self::RestoredOtherwise { .. } => 42,
            Self::MarkerDamaged { .. }
            | Self::ControlDamaged { .. }
            | Self::OwnerDamaged { .. }
            | Self::FenceDamaged { .. } => 43,
            Self::Disk { .. } => 44,
            Self::Sink { .. } => 45,
            Self::AtWork { .. } => 46,
            Self::BrokerRuns { .. } => 47,
            Self::Cancelled => 50,
            Self::Omission { cause, .. } => cause.exit_code(),
        }
    }
}

impl From<BlobError> for RestoreError {
    fn from(e: BlobError) -> Self {
        match e.kind() {
            BlobErrorKind::Unauthorized => Self::Unauthorized(e),
            BlobErrorKind::Unreachable | BlobErrorKind::Timeout => Self::Unreachable(e),
            _ => Self::Store(e),
        }
    }
}

impl From<BackupError> for RestoreError {
    fn from(e: BackupError) -> Self {
        match e {
            BackupError::Store(e) => e.into(),
            BackupError::Damaged { path, detail } => Self::ManifestDamaged { path, detail },
            BackupError::TooNew {
                path,
                found,
                supported,
            } => Self::FormatTooNew {
                path,
                found,
                supported,
            },
            BackupError::NotFound { backup } | BackupError::Deleted { backup } => {
                Self::NotFound { backup }
            }
            BackupError::Cancelled => Self::Cancelled,
            other => Self::Internal(other.to_string()),
        }
    }
}
