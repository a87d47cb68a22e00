//! The data directory: its lock and its layout.
//!
//! ```text
//! broker.lock            held by the running broker, as the directory itself is
//! control.json           generation, role, owner, store key, activation, fence, pending change
//! control.lock           held while it is replaced, and reserves disk space for that
//! log/                   the log, shared by all partitions
//! log.synced             how far the log was synced, so that a part of it that is gone is missed
//! partitions/{p}/        the store of partition p
//! partitions/{p}.begun   there from when this node's member of partition p has begun its log
//! partitions/{p}.begins-empty    put there by an operator: that p has lost everything is accepted
//! partitions/{p}.damaged/        a damaged store, until other replicas have replaced it
//! partitions/{p}.note    what partition p is evaluating
//! partitions/{p}.{id}.checkpoint how far exporter id has exported partition p
//! partitions/{p}.indexed how far the index has read partition p
//! partitions/{p}.index/  an index that came with its content, until the partition takes it
//! partitions/{p}.chunks/ what has come of another replica's content, while this one is given it
//! restore-marker.json    a copy of the role, which keeps earlier releases out
//! standby/               the stores of a standby
//! set-aside/             data from before it became one
//! kept-identity.json     the identity from before an in-place restore
//! admin-request.json     put there by `skep identity recover-admin`
//! admin-response.json    the broker's answer to it
//! next-restore/          the generation that an in-place restore prepares
//! before-restore/{id}/   what was there before, until an operator lets it go
//! ```

use std::collections::BTreeSet;
use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use skep_backup::RestoreError;
use skep_system::clock::now_ms;
use tracing::{info, warn};

use crate::control::{self, Control, fingerprint};
use crate::error::OpenError;
use crate::files::remove_synced;
use crate::hold::{LOCK_TIMEOUT, lock_within};
use crate::target::IN_PROGRESS;
use crate::{BROKER_LOCK, DataDirState, Hold, RestoreMarker, inspect_data_dir};

/// The directory of the log.
const LOG: &str = "log";

/// A data directory that this process has locked; released when the last clone is dropped.
#[derive(Clone)]
pub struct DataDir {
    path: PathBuf,
    restored: Option<RestoreMarker>,
    is_copy: bool,
    _held: Arc<(Hold, File)>,
}

impl DataDir {
    /// Whether it keeps data that an in-place restore has replaced.
    pub fn keeps_replaced_data(&self) -> bool {
        self.path().join(crate::generation::KEPT).exists()
    }

    /// Locks the directory, and creates it if it does not exist.
    pub fn open(path: &Path) -> Result<DataDir, OpenError> {
        let shown = path.display();
        // A path that cannot be a data directory is reported before anything is changed.
        restored(path)?;
        fs::create_dir_all(path).map_err(OpenError::system(format!(
            "create the data directory {shown}"
        )))?;
        let in_use = || {
            OpenError::DataDirectory(format!(
                "the data directory {shown} is in use by another broker, or by a restore. Stop it, or choose another directory with ZEEBE_BROKER_DATA_DIRECTORY"
            ))
        };
        let hold = Hold::take(path, LOCK_TIMEOUT)
            .map_err(OpenError::system(format!("open {shown}")))?
            .ok_or_else(in_use)?;
        // A restore may have ended meanwhile.
        let mut restored = restored(path)?;
        let before = settled_control(path)?;
        if let Some(marker) = &mut restored {
            info!(
                backup = %marker.backup_id,
                "the data directory was restored from a backup"
            );
            // Every broker that has run has a log.
            if marker.started_at_ms.is_none()
                && !path.join(LOG).exists()
                && let Err(error) = marker.note_start(path, now_ms())
            {
                warn!(%error, "the first start after the restore could not be noted");
            }
        }
        let lock_path = path.join(BROKER_LOCK);
        let lock = File::create(&lock_path)
            .map_err(OpenError::system(format!("create {}", lock_path.display())))?;
        match lock_within(&lock, LOCK_TIMEOUT) {
            Ok(()) => Ok(DataDir {
                path: path.to_owned(),
                restored,
                is_copy: record_start(path, &before),
                _held: Arc::new((hold, lock)),
            }),
            Err(TryLockError::WouldBlock) => Err(in_use()),
            Err(TryLockError::Error(error)) => Err(OpenError::system(format!(
                "lock {}",
                lock_path.display()
            ))(error)),
        }
    }

    /// Whether its [`fingerprint`] differs from the recorded one.
    pub fn is_copy(&self) -> bool {
        self.is_copy
    }

    /// The path of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The incarnation of its content: the restore that it comes from, or zeros without a restore.
    pub fn incarnation(&self) -> [u8; 16] {
        let restored = self.restored.as_ref();
        restored.map_or([0; 16], |marker| marker.incarnation.0)
    }

    /// The marker of the restore, if the directory was restored.
    pub fn restored(&self) -> Option<&RestoreMarker> {
        self.restored.as_ref()
    }

    /// Number of partitions that messages are spread over, if the cluster has more.
    pub fn message_partitions(&self) -> Option<u32> {
        self.restored.as_ref()?.message_partitions
    }

    /// Whether there is any data of a partition except its log.
    pub fn has(&self, partition: u32) -> bool {
        self.has_store(partition) || self.begun(partition).exists()
    }

    /// The partitions that have a file or directory here.
    pub fn listed_partitions(&self) -> BTreeSet<u32> {
        self.partition_entries().map(|(id, _)| id).collect()
    }

    fn partition_entries(&self) -> impl Iterator<Item = (u32, PathBuf)> {
        let entries = fs::read_dir(self.path.join(crate::generation::PARTITIONS));
        entries.into_iter().flatten().flatten().filter_map(|entry| {
            let id = entry
                .file_name()
                .to_str()?
                .split('.')
                .next()?
                .parse()
                .ok()?;
            Some((id, entry.path()))
        })
    }

    /// Deletes everything of a stopped replica except its log and its index. It can be repeated.
    pub fn remove_partition(&self, partition: u32) -> Result<(), RestoreError> {
        let mut own = self.partition_entries().filter(|(id, _)| *id == partition);
        own.try_for_each(|(_, path)| remove_synced(&path))
    }

    /// Whether a partition has a store, complete or not.
    pub fn has_store(&self, partition: u32) -> bool {
        let store = self.partition(partition);
        store.join("STORE").exists() || store.join("tree").exists()
    }

    /// Where a damaged store is kept until the partition has received a new one from the other
    /// replicas.
    pub fn damaged(&self, partition: u32) -> PathBuf {
        self.partition(partition).with_extension("damaged")
    }

    /// The file with which an operator accepts that a partition has lost everything.
    pub fn begins_empty(&self, partition: u32) -> PathBuf {
        self.partition(partition).with_extension("begins-empty")
    }

    /// The directory of the log.
    pub fn log(&self) -> PathBuf {
        self.path.join(LOG)
    }

    /// The marks of how far the log was synced. They are beside the log's directory, which may be
    /// missing or an older copy.
    pub fn log_marks(&self) -> PathBuf {
        self.path.join("log.synced")
    }

    /// The store of a partition.
    pub fn partition(&self, partition: u32) -> PathBuf {
        partition_directory(&self.path, partition)
    }

    /// The marker that this node's member of a partition has initialized its log.
    pub fn begun(&self, partition: u32) -> PathBuf {
        self.partition(partition).with_extension("begun")
    }

    /// The crash marker of a partition, which records what it is evaluating.
    pub fn note(&self, partition: u32) -> PathBuf {
        self.partition(partition).with_extension("note")
    }

    /// Chunks of another replica's content while this replica receives it.
    pub fn chunks(&self, partition: u32) -> PathBuf {
        self.partition(partition).with_extension("chunks")
    }

    /// The path from which an exporter's checkpoint differs in its extension.
    pub fn export_position(&self, partition: u32, exporter: &str) -> PathBuf {
        export_position(&self.path, partition, exporter)
    }
}

/// Reads the control file, and refuses a directory whose replacement is incomplete.
fn settled_control(path: &Path) -> Result<Control, OpenError> {
    let failed = |error: RestoreError| OpenError::DataDirectory(error.to_string());
    let before = Control::read(path).map_err(failed)?;
    if before.is_changing() {
        return Err(OpenError::DataDirectory(format!(
            "the content of the data directory {} is being replaced. Start the broker again to complete that",
            path.display()
        )));
    }
    // A restore that was killed after its commit leaves this file, which would make a later
    // generation without a marker look like an interrupted restore.
    remove_synced(&path.join(IN_PROGRESS)).map_err(failed)?;
    Ok(before)
}

/// Returns whether the directory is a copy. A full disk does not prevent the start.
fn record_start(path: &Path, before: &Control) -> bool {
    if let Err(error) = control::record_start(path, before) {
        warn!(%error, "the start could not be recorded in the control file");
    }
    before.fingerprint.is_some() && before.fingerprint != fingerprint(path)
}

/// The marker of the restore that the directory comes from, if it was restored.
fn restored(path: &Path) -> Result<Option<RestoreMarker>, OpenError> {
    let found = inspect_data_dir(path);
    match found.map_err(|error| OpenError::DataDirectory(error.to_string()))? {
        DataDirState::Interrupted => Err(OpenError::DataDirectory(format!(
            "the data directory {} contains an interrupted restore. Run the restore again; it starts over",
            path.display()
        ))),
        DataDirState::Standby(_) => Err(OpenError::DataDirectory(
            RestoreError::StandbyData {
                path: path.to_owned(),
            }
            .to_string(),
        )),
        DataDirState::Restored(marker) => Ok(Some(marker)),
        DataDirState::Empty | DataDirState::Occupied { .. } => Ok(None),
    }
}

/// Where an index waits that came with a partition's content.
pub fn given_index(data: &Path, partition: u32) -> PathBuf {
    partition_directory(data, partition).with_extension("index")
}

/// [`DataDir::export_position`] below a data directory.
pub fn export_position(data: &Path, partition: u32, exporter: &str) -> PathBuf {
    partition_directory(data, partition).with_extension(format!("{exporter}.exported"))
}

/// The store of a partition below a data directory.
pub fn partition_directory(data: &Path, partition: u32) -> PathBuf {
    data.join("partitions").join(partition.to_string())
}
