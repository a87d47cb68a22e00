//! The objects with the checkpoints of exporters: `docs/internals/formats/export-position.md`.

use serde::{Deserialize, Serialize};
use skep_blob::{BlobStore, list_sorted};

use crate::error::BackupError;
use crate::format::document::{self, Format};
use crate::ids::PartitionId;
use crate::limits::TIMELINES_MAX;
use crate::retry::RetryPolicy;

const DIRECTORY: &str = "export-positions";
const FORMAT: Format = Format {
    name: "skep-export-position",
    version: 1,
};
/// Bounds the memory of a listing.
const OBJECTS_MAX: usize = 100 * TIMELINES_MAX;

/// The content of an object.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Published {
    /// When its writer began to lead. Older records beyond the position may be of a history that a
    /// rollback has abandoned.
    pub since_ms: i64,
    /// The position of the last record.
    pub position: i64,
    /// The whole checkpoint, which earlier releases neither write nor read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<serde_json::Value>,
}

/// The positions of one exporter of one partition, by timeline id.
#[derive(Debug, Clone)]
pub struct ExportPositions(String);

impl ExportPositions {
    /// For the exporter with this id.
    pub fn new(exporter: &str, partition: PartitionId) -> ExportPositions {
        ExportPositions(format!("{DIRECTORY}/{exporter}/{}", partition.0))
    }

    fn path(&self, timeline: u64) -> String {
        format!("{}/{timeline:016x}.json", self.0)
    }

    /// The timelines that have a position, the last one written first.
    pub async fn timelines(&self, store: &dyn BlobStore) -> Result<Vec<u64>, BackupError> {
        let mut listed = list_sorted(store, &self.0, TIMELINES_MAX).await?;
        listed.sort_by_key(|one| std::cmp::Reverse(one.modified));
        let names = listed.iter().filter_map(|one| one.path.rsplit('/').next());
        let id = |name: &str| u64::from_str_radix(name.strip_suffix(".json")?, 16).ok();
        Ok(names.filter_map(id).collect())
    }

    /// The position on a timeline.
    pub async fn read(
        &self,
        store: &dyn BlobStore,
        timeline: u64,
    ) -> Result<Option<Published>, BackupError> {
        read(store, &self.path(timeline), &RetryPolicy::never()).await
    }

    /// Replaces it.
    pub async fn write(
        &self,
        store: &dyn BlobStore,
        timeline: u64,
        position: &Published,
    ) -> Result<(), BackupError> {
        let bytes = document::encode(FORMAT, position);
        Ok(store.put(&self.path(timeline), bytes).await?)
    }
}

/// A damaged object shows that the exporter has existed, but not that it has exported anything.
pub(crate) async fn read(
    store: &dyn BlobStore,
    path: &str,
    retry: &RetryPolicy,
) -> Result<Option<Published>, BackupError> {
    match document::read(store, path, FORMAT, retry).await {
        Err(BackupError::Damaged { .. }) => Ok(Some(Published::default())),
        read => Ok(read?.map(|(position, _)| position)),
    }
}

/// The paths of all objects.
pub(crate) async fn list(
    store: &dyn BlobStore,
    retry: &RetryPolicy,
) -> Result<Vec<String>, BackupError> {
    let listed = retry.run(|| list_sorted(store, DIRECTORY, OBJECTS_MAX));
    Ok(listed.await?.into_iter().map(|one| one.path).collect())
}

/// Stores a position from another store, unless this one has a later one.
pub(crate) async fn raise(
    store: &dyn BlobStore,
    path: &str,
    position: Published,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let order = |one: &Published| (one.since_ms, one.position);
    let stored = read(store, path, retry).await?;
    if stored.is_none_or(|stored| stored != position && order(&stored) <= order(&position)) {
        let put = || store.put(path, document::encode(FORMAT, &position));
        retry.run(put).await?;
    }
    Ok(())
}
