//! All errors except those of a restore; each variant requires a different reaction.

use std::time::Duration;

use skep_blob::{BlobError, BlobErrorKind};

use crate::background::BackgroundError;
use crate::chunk::{ChunkError, RootHash};
use crate::content::ContentError;
use crate::ids::{BackupId, PartitionId};

/// Why a backup could not be taken, read or deleted.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The blob store failed, after retries where these make sense.
    #[error(transparent)]
    Store(#[from] BlobError),
    /// The partition's content cannot be read.
    #[error(transparent)]
    Content(#[from] ContentError),
    /// The partition's index cannot be read, or is not available at the checkpoint.
    #[error(
        "the history cannot be backed up: {detail}. Take a new backup when 'skep status' shows no condition of the index. If the history is lost for good, restart the broker with zeebe.broker.index.discardMissingHistory=true; for backups without history, set zeebe.broker.index.backup=false"
    )]
    Index {
        /// The reason.
        detail: String,
    },
    /// A chunk cannot be encoded or is damaged.
    #[error("chunk {path}: {source}")]
    Chunk {
        /// The object of the chunk.
        path: String,
        /// The reason.
        source: ChunkError,
    },
    /// A document in the store is damaged.
    #[error(
        "{path} is damaged: {detail}; take another backup, or restore the object from a copy of the store"
    )]
    Damaged {
        /// The object.
        path: String,
        /// The reason.
        detail: String,
    },
    /// A document was written by a newer version.
    #[error(
        "{path} has format version {found}, newer than {supported}; use the version that wrote it, or a newer one"
    )]
    TooNew {
        /// The object.
        path: String,
        /// The version of the document.
        found: u32,
        /// The newest version that can be read.
        supported: u32,
    },
    /// The upload did not finish in time.
    #[error("the upload did not end within {}s; raise the limit, or look for what slows the store down", .limit.as_secs())]
    Deadline {
        /// The time limit.
        limit: Duration,
    },
    /// The upload has made no progress.
    #[error("the upload made no progress for {}s; check the backup store, or raise zeebe.broker.data.backup.uploadTimeout", .limit.as_secs())]
    Stalled {
        /// The timeout.
        limit: Duration,
    },
    /// The operation was cancelled.
    #[error("the backup was cancelled")]
    Cancelled,
    /// The backup was deleted before or during the upload.
    #[error("backup {backup} has been deleted; take one with a higher id")]
    Deleted {
        /// The backup.
        backup: BackupId,
    },
    /// The partition's backup already exists with different content.
    #[error(
        "partition {partition} of backup {backup} exists with root hash {found} instead of {ours}: replicas differ, or another cluster uses the same base path; give each cluster its own"
    )]
    Conflict {
        /// The backup.
        backup: BackupId,
        /// The partition.
        partition: PartitionId,
        /// Root hash in the store.
        found: RootHash,
        /// Root hash of this replica.
        ours: RootHash,
    },
    /// The partition's backup already exists and belongs to another checkpoint.
    #[error(
        "partition {partition} of backup {backup} exists already, of a checkpoint at position {found} instead of {ours}: it was stored by this cluster before a restore, or by another cluster with the same base path. Use a backup id above all stored ones"
    )]
    Taken {
        /// The backup.
        backup: BackupId,
        /// The partition.
        partition: PartitionId,
        /// Position of that checkpoint.
        found: u64,
        /// Position of this checkpoint.
        ours: u64,
    },
    /// Partition manifests of one backup do not belong together.
    #[error("the partitions of backup {backup} do not belong together: {detail}")]
    Inconsistent {
        /// The backup.
        backup: BackupId,
        /// The difference.
        detail: String,
    },
    /// The backup does not exist or is not complete.
    #[error("Could not find a completed backup with id {backup}.")]
    NotFound {
        /// The backup.
        backup: BackupId,
    },
    /// Another node is collecting.
    #[error("another collector is running ({holder}); try again later")]
    CollectorBusy {
        /// The holder of the lease.
        holder: String,
    },
    /// A background thread has failed.
    #[error("a background task failed: {0}")]
    Task(#[from] BackgroundError),
}

impl BackupError {
    /// Whether the error concerns a single unreadable document and says nothing about others.
    pub(crate) fn is_of_one_document(&self) -> bool {
        match self {
            Self::Damaged { .. } | Self::TooNew { .. } => true,
            Self::Store(e) => e.kind() == BlobErrorKind::Archived,
            _ => false,
        }
    }

    /// Whether the same call may succeed later without any change by an operator.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Store(e) => e.is_transient(),
            Self::Deadline { .. } | Self::Stalled { .. } | Self::CollectorBusy { .. } => true,
            _ => false,
        }
    }
}
