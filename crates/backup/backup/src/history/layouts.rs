//! The layouts with which a log was written: `docs/internals/formats/history.md`.

use futures::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use skep_admin::layout::Layout;
use skep_blob::{BlobStore, list_sorted};

use crate::error::BackupError;
use crate::format::document::{self, Format};
use crate::retry::RetryPolicy;

pub(crate) const DIRECTORY: &str = "layouts";
pub(crate) const FORMAT: Format = Format {
    name: "skep-layout",
    version: 1,
};
/// Each broker adds one object for each timeline, change and edit of its numbers.
const OBJECTS_MAX: usize = 1_000_000;
const READS_AT_ONCE: usize = 16;

/// A layout, as one of its members ran with it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredLayout {
    /// The layout.
    pub layout: Layout,
    /// The member.
    pub node: u32,
    /// The [numbers](Layout::numbers) in its configuration.
    pub configured: [u32; 3],
    /// Since when, in epoch milliseconds.
    pub time_ms: u64,
}

impl StoredLayout {
    /// Stores it, unless the member has done so before.
    pub async fn write(&self, store: &dyn BlobStore, log: &str) -> Result<(), BackupError> {
        let (version, node, [size, partitions, factor]) =
            (self.layout.version, self.node, self.configured);
        let path =
            format!("{DIRECTORY}/{log}/{version:010}-{node}-{size}-{partitions}-{factor}.json");
        if !document::exists(store, &path, &RetryPolicy::never()).await? {
            store.put(&path, document::encode(FORMAT, self)).await?;
        }
        Ok(())
    }

    /// All of a log. A damaged one is left out: every member stores its own.
    pub async fn of_log(
        store: &dyn BlobStore,
        log: &str,
        retry: &RetryPolicy,
    ) -> Result<Vec<StoredLayout>, BackupError> {
        let paths = list(store, &format!("{DIRECTORY}/{log}"), retry).await?;
        let reads = stream::iter(paths).map(|path| async move { read(store, &path, retry).await });
        let all: Vec<_> = reads.buffered(READS_AT_ONCE).try_collect().await?;
        Ok(all.into_iter().flatten().collect())
    }
}

pub(crate) async fn list(
    store: &dyn BlobStore,
    directory: &str,
    retry: &RetryPolicy,
) -> Result<Vec<String>, BackupError> {
    let listed = retry.run(|| list_sorted(store, directory, OBJECTS_MAX));
    Ok(listed.await?.into_iter().map(|it| it.path).collect())
}

pub(crate) async fn read(
    store: &dyn BlobStore,
    path: &str,
    retry: &RetryPolicy,
) -> Result<Option<StoredLayout>, BackupError> {
    match document::read(store, path, FORMAT, retry).await {
        Err(BackupError::Damaged { .. }) => Ok(None),
        read => Ok(read?.map(|(stored, _)| stored)),
    }
}
