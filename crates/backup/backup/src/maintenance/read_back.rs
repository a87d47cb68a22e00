//! Reads back everything that the backups of a store refer to, part by part.
//!
//! The chunks are divided into [`PARTS`] parts by their hashes. Whatever number of backups refers
//! to a chunk, it is read once. The store remembers when each part was read, so whoever goes on
//! knows what is next, and since when a backup has been read back as a whole: since the part was
//! read whose reading is the longest ago.
//!
//! If two processes do this at once, the record of one may be lost. Its parts are then read again.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use skep_blob::{BlobRef, BlobStore};
use tokio::time::Instant;

use crate::chunk::StoredChunk;
use crate::error::BackupError;
use crate::format::document;
use crate::format::document::Format;
use crate::format::layout::ChunkName;
use crate::format::verification::Verification;
use crate::ids::{BackupId, PartitionId};
use crate::inventory::fetch::{FetchError, damaged_objects, fetch_chunk};
use crate::inventory::status::{BackupState, BackupStatus, PartitionStatus, read_backup};
use crate::limits::CLOCKS_DIFFER;
use crate::maintenance::verify::Damage;
use crate::retry::RetryPolicy;

const FORMAT: Format = Format {
    name: "skep-read-back",
    version: 1,
};

const PATH: &str = "read-back.json";

/// Number of parts: one for each first byte of a hash.
pub const PARTS: usize = 256;

/// When the parts of a store were read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadBack {
    /// When the reading of each part began, in milliseconds since 1970; 0 if it never did.
    read_at_ms: Vec<u64>,
}

impl Default for ReadBack {
    fn default() -> Self {
        Self {
            read_at_ms: vec![0; PARTS],
        }
    }
}

/// What was found in some parts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartsRead {
    /// The bytes of all objects.
    pub bytes: u64,
    /// The damage of each backup, in the order of a verification.
    pub damages: BTreeMap<BackupId, Vec<Damage>>,
    /// Backups with an unreadable manifest, and the reason.
    pub unreadable: BTreeMap<BackupId, String>,
}

impl ReadBack {
    /// What the store remembers. A record that cannot be decoded counts as none.
    pub async fn load(store: &dyn BlobStore, retry: &RetryPolicy) -> Result<Self, BackupError> {
        let read = match document::read::<Self>(store, PATH, FORMAT, retry).await {
            Err(e) if e.is_of_one_document() => None,
            read => read?,
        };
        let known = read.map(|(known, _)| known);
        let known = known.filter(|known| known.read_at_ms.len() == PARTS);
        Ok(known.unwrap_or_default())
    }

    /// Has the store remember this.
    pub async fn save(
        &self,
        store: &dyn BlobStore,
        retry: &RetryPolicy,
    ) -> Result<(), BackupError> {
        let bytes = document::encode(FORMAT, self);
        Ok(retry.run(|| store.put(PATH, bytes.clone())).await?)
    }

    /// Since when everything has been read; 0 if something never was.
    pub fn since_ms(&self) -> u64 {
        self.read_at_ms.iter().min().copied().unwrap_or(0)
    }

    /// When the latest reading began.
    pub(crate) fn latest_ms(&self) -> u64 {
        self.read_at_ms.iter().max().copied().unwrap_or(0)
    }

    /// At most `count` parts that were not read since `before_ms`, the oldest ones.
    pub fn next(&self, before_ms: u64, count: usize) -> BTreeSet<usize> {
        let parts = self.read_at_ms.iter().copied().enumerate();
        let mut old: Vec<(u64, usize)> = parts
            .filter(|(_, at)| *at < before_ms)
            .map(|(part, at)| (at, part))
            .collect();
        old.sort_unstable();
        let chosen = old.into_iter().take(count);
        chosen.map(|(_, part)| part).collect()
    }

    /// Remembers that these parts were read.
    pub fn note(&mut self, parts: &BTreeSet<usize>, begun_at_ms: u64) {
        for part in parts {
            self.read_at_ms[*part] = begun_at_ms;
        }
    }

    /// What to record about a backup that has been read back as a whole since its last record.
    /// Repeated records say nothing new, so a sound backup gets one in half a `period`.
    pub fn verification(&self, status: &BackupStatus, period: Duration) -> Option<Verification> {
        let completed = status
            .details
            .iter()
            .filter_map(|part| part.last_updated_at_ms);
        let completed_ms = completed.max()?;
        let since_ms = self.since_ms();
        let clocks_differ = CLOCKS_DIFFER.as_millis() as u64;
        if status.state != BackupState::Completed || since_ms <= completed_ms + clocks_differ {
            return None;
        }
        let half_ms = u64::try_from(period.as_millis() / 2).unwrap_or(u64::MAX);
        let is_new = match status.verified {
            Some(last) if !last.has_damage() => since_ms > last.at_ms.saturating_add(half_ms),
            Some(last) => since_ms > last.at_ms,
            None => true,
        };
        is_new.then_some(Verification {
            at_ms: since_ms,
            sound: true,
            index_damaged: false,
        })
    }
}

/// The bytes that all backups together have in the store, about. 0 if only earlier releases have
/// taken them, which did not record it.
pub fn stored_bytes(backups: &[BackupStatus]) -> u64 {
    let all = |backup: &BackupStatus, bytes: fn(&PartitionStatus) -> Option<u64>| -> u64 {
        backup.details.iter().filter_map(bytes).sum()
    };
    let largest = backups.iter().map(|one| all(one, |part| part.stored_bytes));
    let added: u64 = backups
        .iter()
        .map(|one| all(one, |part| part.new_bytes))
        .sum();
    largest.max().unwrap_or(0).max(added)
}

/// The objects that are read for a chunk.
type Objects = (ChunkName, Option<ChunkName>);

/// A chunk of some backups.
struct Shared {
    chunk: StoredChunk,
    /// The first key of the chunk that follows in the first of these backups.
    next: Option<Vec<u8>>,
    /// The backups with their partitions, the number of the chunk there, and whether it belongs to
    /// the index.
    of: Vec<(BackupId, PartitionId, usize, bool)>,
}

fn objects_of(chunk: &StoredChunk) -> Objects {
    let base = chunk.base().map(|base| base.name());
    (chunk.object().name(), base)
}

/// Reads these parts of all complete backups, at most so many bytes in a second, and checks
/// everything as [`crate::verify_backup`] does.
pub async fn read_parts(
    store: &BlobRef,
    backups: &[BackupId],
    parts: &BTreeSet<usize>,
    bytes_per_second: u64,
    retry: &RetryPolicy,
) -> Result<PartsRead, BackupError> {
    let mut read = PartsRead::default();
    let mut chunks = BTreeMap::new();
    for backup in backups {
        match gather(store.as_ref(), *backup, parts, &mut chunks, retry).await {
            Err(BackupError::NotFound { .. }) => {}
            Err(e) if e.is_of_one_document() => {
                read.unreadable.insert(*backup, e.to_string());
            }
            gathered => gathered?,
        }
    }
    let begin = Instant::now();
    for shared in chunks.values() {
        let fetched = fetch_chunk(store, &shared.chunk, shared.next.clone(), retry).await;
        match fetched {
            Ok(_) => {}
            Err(FetchError::Damage { path, kind }) => {
                let mut damaged = damaged_objects(store, &shared.chunk, retry).await?;
                if damaged.is_empty() {
                    damaged.push((path, kind));
                }
                for (backup, partition, chunk, of_index) in &shared.of {
                    let damages = read.damages.entry(*backup).or_default();
                    damages.extend(damaged.iter().map(|(path, kind)| Damage {
                        partition: *partition,
                        chunk: *chunk,
                        of_index: *of_index,
                        path: path.clone(),
                        kind: kind.clone(),
                    }));
                }
            }
            Err(FetchError::Other(e)) => return Err(e),
        }
        read.bytes += shared.chunk.stored_bytes();
        let seconds = read.bytes as f64 / bytes_per_second.max(1) as f64;
        tokio::time::sleep_until(begin + Duration::from_secs_f64(seconds)).await;
    }
    confirm(store.as_ref(), &mut read, retry).await?;
    for damages in read.damages.values_mut() {
        damages.sort_by_key(|damage| (damage.partition, damage.chunk));
    }
    Ok(read)
}

/// Adds the chunks of a backup that belong to the parts.
async fn gather(
    store: &dyn BlobStore,
    backup: BackupId,
    parts: &BTreeSet<usize>,
    chunks: &mut BTreeMap<Objects, Shared>,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let (_, manifests) = read_backup(store, backup, retry).await?;
    for manifest in &manifests {
        let partition = manifest.identity.partition;
        for (number, chunk) in manifest.all_chunks().enumerate() {
            if !parts.contains(&usize::from(chunk.info.hash.as_bytes()[0])) {
                continue;
            }
            let next = manifest.chunks.get(number + 1);
            let shared = chunks.entry(objects_of(chunk)).or_insert_with(|| Shared {
                chunk: chunk.clone(),
                next: next.map(|next| next.info.first_key.clone()),
                of: Vec::new(),
            });
            shared
                .of
                .push((backup, partition, number, manifest.is_of_index(number)));
        }
    }
    Ok(())
}

/// Drops the damage of backups that were deleted or repaired meanwhile.
async fn confirm(
    store: &dyn BlobStore,
    read: &mut PartsRead,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let backups: Vec<BackupId> = read.damages.keys().copied().collect();
    for backup in backups {
        let manifests = match read_backup(store, backup, retry).await {
            Ok((_, manifests)) => manifests,
            Err(BackupError::NotFound { .. }) => {
                read.damages.remove(&backup);
                continue;
            }
            Err(e) => return Err(e),
        };
        let damages = read.damages.entry(backup).or_default();
        damages.retain(|damage| {
            let manifest = manifests
                .iter()
                .find(|manifest| manifest.identity.partition == damage.partition);
            let chunk = manifest.and_then(|manifest| manifest.all_chunks().nth(damage.chunk));
            chunk.is_some_and(|chunk| {
                let mut objects = chunk.objects();
                objects.any(|object| object.name().path() == damage.path)
            })
        });
        if damages.is_empty() {
            read.damages.remove(&backup);
        }
    }
    Ok(())
}
