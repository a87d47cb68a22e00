//! Adds archived batches to an index that is being restored.

use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use skep_backup::RestoreError;
use skep_exporter::Exporter as _;
use skep_governor::{Kind, give_way, work};
use skep_index::{Retention, Settings, pinned_mark};
use skep_protocol::PartitionId;

pub(super) fn failed(
    partition: skep_backup::PartitionId,
    error: &dyn std::fmt::Display,
) -> RestoreError {
    RestoreError::Sink {
        partition,
        detail: error.to_string(),
    }
}

/// Adds the records of these batches to an index that was pinned, or to a new one.
pub(super) fn feed(
    directory: &Path,
    is_new: bool,
    hidden_variables: Vec<String>,
    partition: skep_backup::PartitionId,
    bundles: impl IntoIterator<Item = Vec<Bytes>>,
) -> Result<(), String> {
    let text = |error: &dyn std::fmt::Display| error.to_string();
    let mark = (!is_new).then(|| pinned_mark(directory)).transpose();
    let mark = mark.map_err(|error| text(&error))?;
    // The broker removes what is too old.
    let retention = Retention {
        age: Duration::MAX,
        bytes: u64::MAX,
        rules: Vec::new(),
    };
    let settings = Settings {
        retention,
        hidden_variables,
        ..Settings::default()
    };
    let (mut writer, _index) =
        skep_index::open(directory, settings).map_err(|error| text(&error))?;
    writer.open(mark).map_err(|error| text(&error))?;
    for bundle in bundles {
        let _work = work(Kind::Index);
        for entry in bundle {
            let added = writer.add_batch(PartitionId(partition.0), &entry);
            added.map_err(|error| text(&error))?;
            if writer.is_full() {
                let mark = writer.flush().map_err(|error| text(&error))?;
                writer.acknowledged(mark).map_err(|error| text(&error))?;
            }
            give_way();
        }
    }
    let mark = writer.flush().map_err(|error| text(&error))?;
    writer.acknowledged(mark).map_err(|error| text(&error))
}
