//! Keeps the verification records of all backups in line with the damage that was found.
//!
//! # Invariants
//! - Damage to an object is recorded for every backup that refers to it.
//! - Only a complete read of a backup improves its record.
//! - A finding supersedes earlier records, whatever the clocks say.

use std::collections::{BTreeMap, HashMap};

use futures::{StreamExt, stream};
use skep_blob::{BlobRef, BlobStore};

use crate::error::BackupError;
use crate::format::layout::{BackupObject, ChunkName};
use crate::format::manifest::PartitionManifest;
use crate::format::verification::{Verification, record_verification};
use crate::ids::BackupId;
use crate::inventory::status::{all_backups, backup_objects, read_backup, verified};
use crate::limits::MANIFEST_READS;
use crate::maintenance::condemn::condemn_damaged;
use crate::maintenance::read_back::{PARTS, ReadBack, read_parts};
use crate::maintenance::verify::Damage;
use crate::retry::RetryPolicy;

/// The result of reading a backup.
#[derive(Clone, Copy, Debug)]
pub enum Finding<'a> {
    /// All chunks were read, and this is all the damage.
    Complete(&'a [Damage]),
    /// Some chunks were read; there may be more damage.
    Partial(&'a [Damage]),
    /// A manifest cannot be read.
    Unreadable,
}

/// Records a finding for one backup. Returns whether it revokes damage that was recorded before.
pub async fn record_finding(
    store: &dyn BlobStore,
    backup: BackupId,
    finding: Finding<'_>,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<bool, BackupError> {
    let (sound, index_damaged) = match finding {
        Finding::Partial([]) => return Ok(false),
        Finding::Complete(damages) | Finding::Partial(damages) => {
            let sound = damages.iter().all(|damage| damage.of_index);
            (sound, sound && !damages.is_empty())
        }
        Finding::Unreadable => (false, false),
    };
    let objects = backup_objects(store, backup, retry).await?;
    if objects.is_empty() || objects.contains(&BackupObject::Deleted) {
        return Ok(false);
    }
    let last = verified(&objects);
    let improves =
        sound && last.is_some_and(|last| !last.sound || (last.index_damaged && !index_damaged));
    if improves && matches!(finding, Finding::Partial(_)) {
        return Ok(false);
    }
    let at_ms = now_ms.max(last.map_or(0, |last| last.at_ms.saturating_add(1)));
    let mut record = Verification {
        at_ms,
        sound,
        index_damaged,
    };
    if record.has_damage() {
        // Scrubbing revokes a record that is older than all its readings.
        record.at_ms = at_ms.max(ReadBack::load(store, retry).await?.latest_ms());
    }
    record_verification(store, backup, record, retry).await?;
    Ok(improves)
}

/// Records this damage for every backup that refers to one of the objects, finished or not. Returns
/// the damage of each.
pub async fn record_shared_damage(
    store: &dyn BlobStore,
    damages: &[Damage],
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<BTreeMap<BackupId, Vec<Damage>>, BackupError> {
    let affected = affected_backups(store, damages, retry).await?;
    for (backup, damages) in &affected {
        record_finding(store, *backup, Finding::Partial(damages), now_ms, retry).await?;
    }
    Ok(affected)
}

async fn affected_backups(
    store: &dyn BlobStore,
    damages: &[Damage],
    retry: &RetryPolicy,
) -> Result<BTreeMap<BackupId, Vec<Damage>>, BackupError> {
    let mut affected = BTreeMap::<_, Vec<_>>::new();
    let damaged: HashMap<ChunkName, &Damage> = damages
        .iter()
        .filter_map(|damage| Some((ChunkName::parse(&damage.path)?, damage)))
        .collect();
    if damaged.is_empty() {
        return Ok(affected);
    }
    let mut backups = all_backups(store, retry).await?;
    backups.retain(|_, objects| !objects.contains(&BackupObject::Deleted));
    let mut manifests = Vec::new();
    for (backup, objects) in backups {
        manifests.extend(objects.into_iter().filter_map(|object| match object {
            BackupObject::Manifest(partition) => Some((backup, partition)),
            _ => None,
        }));
    }
    let mut reads = stream::iter(manifests)
        .map(|(backup, partition)| PartitionManifest::read(store, backup, partition, retry))
        .buffered(MANIFEST_READS);
    while let Some(read) = reads.next().await {
        let manifest = match read {
            Ok(Some((manifest, _))) => manifest,
            Err(error) if !error.is_of_one_document() => return Err(error),
            _ => continue,
        };
        let identity = &manifest.identity;
        for (number, chunk) in manifest.all_chunks().enumerate() {
            for &damage in chunk.objects().filter_map(|one| damaged.get(&one.name())) {
                let damage = Damage {
                    partition: identity.partition,
                    chunk: number,
                    of_index: manifest.is_of_index(number),
                    ..damage.clone()
                };
                affected.entry(identity.backup_id).or_default().push(damage);
            }
        }
    }
    Ok(affected)
}

/// After a repair: verifies all backups that are recorded as damaged, reading shared chunks once,
/// and updates their records. Returns those that are still damaged.
pub async fn recheck_damaged(
    store: &BlobRef,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<Vec<BackupId>, BackupError> {
    let (mut readable, mut damaged) = (Vec::new(), Vec::new());
    for (backup, objects) in all_backups(store.as_ref(), retry).await? {
        if verified(&objects).is_some_and(Verification::has_damage) {
            match read_backup(store.as_ref(), backup, retry).await {
                Ok(_) => readable.push(backup),
                Err(BackupError::NotFound { .. }) => {}
                Err(error) if error.is_of_one_document() => damaged.push(backup),
                Err(error) => return Err(error),
            }
        }
    }
    let read = read_parts(store, &readable, &(0..PARTS).collect(), u64::MAX, retry).await?;
    for backup in readable {
        let finding = match read.unreadable.contains_key(&backup) {
            true => Finding::Unreadable,
            false => Finding::Complete(read.damages.get(&backup).map_or(&[], Vec::as_slice)),
        };
        record_finding(store.as_ref(), backup, finding, now_ms, retry).await?;
    }
    // The read may have found new damage.
    let found: Vec<Damage> = read.damages.into_values().flatten().collect();
    let affected = record_shared_damage(store.as_ref(), &found, now_ms, retry).await?;
    condemn_damaged(store.as_ref(), &found, retry).await?;
    damaged.extend(affected.into_keys().chain(read.unreadable.into_keys()));
    damaged.sort_unstable();
    damaged.dedup();
    Ok(damaged)
}
