//! Replaces the damaged index of a backup by that of an earlier one and the log archive in between.

use std::path::Path;

use bytes::Bytes;
use skep_backup::history::{Ancestry, AncestryReader, Recorded};
use skep_backup::{BackupId, PartitionManifest, RestoreError, RestoreOptions, restore_index};
use skep_blob::BlobRef;
use skep_index::given;
use skep_protocol::Position;
use skep_system::clock::now_ms;
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;
use tracing::warn;

use super::index_feed::{failed, feed};
use super::outage::outlast;

/// Earlier backups that are tried. Each costs a download.
const BACKUPS_TRIED: usize = 3;

/// Makes the index of a backup in a directory. Returns false if the store does not have enough. An
/// outage proves nothing, and is an error.
pub(crate) async fn rebuild(
    store: &BlobRef,
    manifest: &PartitionManifest,
    place: (&Path, &[String]),
    options: &RestoreOptions,
) -> Result<bool, RestoreError> {
    use RestoreError::{Cancelled, Unauthorized, Unreachable};
    match outlast(options, || attempt(store, manifest, place, options)).await {
        Err(error) if !matches!(error, Cancelled | Unauthorized(_) | Unreachable(_)) => {
            let partition = manifest.identity.partition.0;
            warn!(partition, %error, "the damaged index in the backup cannot be rebuilt");
            Ok(false)
        }
        rebuilt => rebuilt,
    }
}

async fn attempt(
    store: &BlobRef,
    manifest: &PartitionManifest,
    (directory, hidden_variables): (&Path, &[String]),
    options: &RestoreOptions,
) -> Result<bool, RestoreError> {
    let (identity, Some(log)) = (&manifest.identity, &manifest.log) else {
        return Ok(false);
    };
    let (partition, damaged) = (identity.partition, identity.backup_id);
    let target = Position(identity.checkpoint_position.cast_signed());
    let recorded = Recorded::read(&**store, now_ms(), &options.retry).await?;
    let ancestry = || Ancestry {
        store: store.clone(),
        history: recorded.history.clone(),
        log: log.timeline.clone(),
        partition,
    };
    let mut bases = ancestry().backups_until(&recorded, target).await?;
    bases.retain(|(_, backup)| *backup != damaged);
    let backups = bases.into_iter().take(BACKUPS_TRIED);
    let bases = backups.map(|(position, backup)| (position, Some(backup)));
    for (position, base) in Vec::from_iter(bases.chain([(Position(0), None)])) {
        given::remove(directory).map_err(|error| failed(partition, &error))?;
        std::fs::create_dir_all(directory).map_err(|error| failed(partition, &error))?;
        if let Some(base) = base
            && !download(&ancestry(), base, directory, options).await?
        {
            continue;
        }
        let (directory, hidden) = (directory.to_owned(), hidden_variables.to_vec());
        let mut batches = Batches {
            reader: ancestry().read_after(position).await?,
            runtime: Handle::current(),
            options: options.clone(),
            reached: Ok(position),
            target,
        };
        let replay = move || {
            let fed = feed(&directory, base.is_none(), hidden, partition, &mut batches);
            fed.map_err(|error| failed(partition, &error))?;
            batches.reached
        };
        let reached = spawn_blocking(replay).await;
        if reached.map_err(|error| RestoreError::Internal(error.to_string()))?? == target {
            warn!(partition = partition.0, backup = %damaged, "the index in the backup is damaged, and was rebuilt from earlier backups and the log archive");
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns false if this backup has no intact index either.
async fn download(
    of: &Ancestry,
    backup: BackupId,
    directory: &Path,
    options: &RestoreOptions,
) -> Result<bool, RestoreError> {
    let Some(stored) = of.manifest(backup).await?.and_then(|it| it.index) else {
        return Ok(false);
    };
    match restore_index(&of.store, of.partition, &stored, directory, options).await {
        Err(RestoreError::ChunkDamaged { .. }) => Ok(false),
        restored => restored.map(|()| true),
    }
}

/// The archived batches up to a position, or to the first gap. It blocks.
struct Batches {
    reader: AncestryReader,
    runtime: Handle,
    options: RestoreOptions,
    reached: Result<Position, RestoreError>,
    target: Position,
}

impl Batches {
    fn read(&mut self, after: Position) -> Result<Vec<(Bytes, Position)>, RestoreError> {
        if self.options.cancel.is_cancelled() {
            return Err(RestoreError::Cancelled);
        }
        if after >= self.target {
            return Ok(Vec::new());
        }
        let read = self.runtime.block_on(self.reader.read())?;
        let end = self
            .reader
            .gap()
            .map_or(self.target, |gap| gap.min(self.target));
        let batches = read.into_iter().flat_map(|read| read.batches);
        let batches = batches.map(|(entry, place)| (entry, place.position));
        Ok(batches.filter(|(_, position)| *position <= end).collect())
    }
}

impl Iterator for Batches {
    type Item = Vec<Bytes>;

    fn next(&mut self) -> Option<Self::Item> {
        let after = *self.reached.as_ref().ok()?;
        match self.read(after) {
            Ok(batches) => {
                self.reached = Ok(batches.last()?.1);
                Some(batches.into_iter().map(|(entry, _)| entry).collect())
            }
            Err(error) => {
                self.reached = Err(error);
                None
            }
        }
    }
}
