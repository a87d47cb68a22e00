//! Failures of the disk, as errors of a restore.

use std::path::Path;

use skep_backup::{PartitionId, RestoreError};

pub fn disk(action: &'static str, path: &Path) -> impl FnOnce(std::io::Error) -> RestoreError {
    move |source| RestoreError::Disk {
        action,
        path: path.to_owned(),
        source,
    }
}

pub fn failed<E: ToString>(partition: u32) -> impl Fn(E) -> RestoreError {
    move |error| RestoreError::Sink {
        partition: PartitionId(partition),
        detail: error.to_string(),
    }
}
