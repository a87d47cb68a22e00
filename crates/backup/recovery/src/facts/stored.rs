//! Reads the facts of abandoned timelines from the backup store.

use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use skep_backup::history::{Abandoned, Ancestry, Extent, History, Recorded};
use skep_backup::{Look, PartitionManifest, RestoreError, RetryPolicy};
use skep_blob::BlobRef;
use skep_engine::tables::facts::FactSet;
use skep_protocol::{LogEntry, PartitionId, WriteOp};
use tracing::warn;

use super::FactSets;
use crate::restore::journal::PARTITIONS_AT_ONCE;

/// The facts that a new log lacks at its branch point, and whether the store has lost some. `history`
/// has its timeline.
pub(crate) async fn missing(
    store: &BlobRef,
    recorded: &Recorded,
    (history, log): (&History, &str),
    partitions: Vec<u32>,
) -> Result<(FactSets, bool), RestoreError> {
    let reads = partitions.into_iter().map(|partition| {
        let own = Ancestry {
            store: store.clone(),
            history: history.clone(),
            log: log.to_owned(),
            partition: skep_backup::PartitionId(partition),
        };
        async move { Ok::<_, RestoreError>((partition, of_predecessors(own, recorded).await?)) }
    });
    let reads = Vec::from_iter(reads);
    let reads = stream::iter(reads).buffered(PARTITIONS_AT_ONCE);
    let read: Vec<(u32, (FactSet, bool))> = reads.try_collect().await?;
    let has_gap = read.iter().any(|(_, (_, has_gap))| *has_gap);
    let facts = read
        .into_iter()
        .map(|(partition, (facts, _))| (partition, facts));
    Ok((facts.collect(), has_gap))
}

async fn of_predecessors(
    own: Ancestry,
    recorded: &Recorded,
) -> Result<(FactSet, bool), RestoreError> {
    let (mut facts, mut has_gap) = (FactSet::new(PartitionId(own.partition.0)), false);
    for other in own.predecessors() {
        if let Some(abandoned) = own.abandoned(other).await? {
            has_gap |= read(abandoned, recorded, &mut facts).await?.gap.is_some();
        }
        // It had merged the facts of its own predecessors before it took a backup.
        if (recorded.backups_of(&other.log, own.partition).next()).is_some() {
            break;
        }
    }
    Ok((facts, has_gap))
}

/// Adds the facts of abandoned work, and returns how far the store has that.
pub async fn read(
    abandoned: Abandoned,
    recorded: &Recorded,
    facts: &mut FactSet,
) -> Result<Extent, RestoreError> {
    let (partition, timeline) = (abandoned.archive.partition.0, abandoned.timeline);
    let (mut after, backups) = (abandoned.after, abandoned.backups(recorded).await?);
    for &(position, backup) in &backups.all {
        if let Some(manifest) = abandoned.archive.manifest(backup).await? {
            match of_backup(&abandoned.archive.store, manifest, facts).await {
                // That may be the reason for restoring an older one.
                Err(RestoreError::ChunkDamaged { .. }) => {}
                read => {
                    after = read.map(|()| position)?;
                    break;
                }
            }
        }
        warn!(partition, timeline, %backup, "the erasures and versions in a backup cannot be read; trying earlier backups and the log archive");
    }
    let visit = |entry: &Bytes| of_batch(entry, facts);
    let mut extent = abandoned.read(after, visit).await?;
    // Without the archive, only that backup had the later work.
    if backups.lacks_newest && extent.end == after {
        extent.gap = Some(after);
    }
    if let Some(&(newest, _)) = backups.all.first().filter(|newest| newest.0 > extent.end) {
        extent.gap.get_or_insert(extent.end);
        extent.end = newest;
    }
    if let Some(gap) = extent.gap {
        warn!(
            partition,
            timeline,
            position = gap.0,
            "the backup store has lost a part of an abandoned timeline, with the erasures, versions and audit entries in it"
        );
    }
    Ok(extent)
}

/// Fetches only the chunks with the tables of facts.
async fn of_backup(
    store: &BlobRef,
    manifest: PartitionManifest,
    facts: &mut FactSet,
) -> Result<(), RestoreError> {
    let look = Look::new(store.clone(), manifest, RetryPolicy::default());
    for &table in facts.tables() {
        let from = [table];
        for number in look.place(&from)..=look.place(&[table + 1]) {
            let Some(chunk) = look.chunk(number).await? else {
                continue;
            };
            for (key, value) in chunk
                .from(&from)
                .take_while(|(key, _)| key.starts_with(&from))
            {
                facts.add(key, value).map_err(internal)?;
            }
        }
    }
    Ok(())
}

fn of_batch(entry: &[u8], facts: &mut FactSet) -> Result<(), RestoreError> {
    let tables = facts.tables();
    let is_fact = |key: &[u8]| key.first().is_some_and(|table| tables.contains(table));
    let changes = LogEntry::changes(entry, |key| is_fact(key).then(|| key.to_vec()));
    for write in changes.map_err(internal)?.writes {
        if let (Some(key), WriteOp::Insert(value) | WriteOp::Put(value)) = write {
            facts.add(&key, &value).map_err(internal)?;
        }
    }
    Ok(())
}

fn internal(error: impl std::fmt::Display) -> RestoreError {
    RestoreError::Internal(error.to_string())
}
