//! The object in which feature level 3 has stored the gaps of exporters:
//! `docs/internals/formats/export-position.md`.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use skep_blob::BlobStore;

use crate::error::BackupError;
use crate::format::document::{self, Format};
use crate::retry::RetryPolicy;

const PATH: &str = "export-gaps.json";
const FORMAT: Format = Format {
    name: "skep-export-gaps",
    version: 1,
};

/// The content of the object, by exporter id.
pub type StoredGaps = BTreeMap<String, ExporterGaps>;

/// The gaps of one exporter.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExporterGaps {
    /// By partition: the first position, last position and id of each gap.
    pub gaps: BTreeMap<u32, BTreeSet<(i64, i64, u64)>>,
    /// The partition, id and last position of each acknowledged gap.
    pub acknowledged: BTreeSet<(u32, u64, i64)>,
}

/// Reads the object. A damaged one counts as empty.
pub async fn read(
    store: &dyn BlobStore,
    retry: &RetryPolicy,
    on_damage: fn(BackupError),
) -> Result<StoredGaps, BackupError> {
    match document::read(store, PATH, FORMAT, retry).await {
        Err(error @ BackupError::Damaged { .. }) => {
            on_damage(error);
            Ok(StoredGaps::new())
        }
        read => Ok(read?.map(|(body, _)| body).unwrap_or_default()),
    }
}

/// Replaces the object.
pub async fn write(
    store: &dyn BlobStore,
    all: &StoredGaps,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    Ok(retry
        .run(|| store.put(PATH, document::encode(FORMAT, all)))
        .await?)
}

/// Adds the gaps and acknowledgements of another store.
pub(crate) async fn add(
    store: &dyn BlobStore,
    other: StoredGaps,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    if other.is_empty() {
        return Ok(());
    }
    let stored = read(store, retry, drop).await?;
    let mut all = stored.clone();
    for (id, other) in other {
        let own = all.entry(id).or_default();
        own.acknowledged.extend(other.acknowledged);
        for (partition, gaps) in other.gaps {
            own.gaps.entry(partition).or_default().extend(gaps);
        }
    }
    if all != stored {
        write(store, &all, retry).await?;
    }
    Ok(())
}
