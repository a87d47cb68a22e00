//! Verifies a backup by reading it completely, without restoring it.
//!
//! The verification checks the cluster manifest and its references to the partition manifests, and
//! the checksum, order and root hash of each partition manifest. For every chunk (or a sample), it
//! checks that its objects (the chunk itself, or its patch and the base) exist, are complete, match
//! the hashes in their names, decode into ascending pairs, and match the manifest.

use futures::{StreamExt, stream};
use skep_blob::BlobRef;

use crate::chunk::StoredChunk;
use crate::error::BackupError;
use crate::format::manifest::PartitionManifest;
use crate::ids::{BackupId, PartitionId};
use crate::inventory::fetch::{DamageKind, FetchError, damaged_objects, fetch_chunk};
use crate::inventory::status::read_backup;
use crate::restore::partition::Progress;
use crate::retry::RetryPolicy;

/// Selects the chunks to read: part `part` (from 1) of `of`. Verifying all parts, for example on
/// successive days, reads every chunk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sample {
    part: u64,
    of: u64,
}

impl Sample {
    /// All chunks.
    pub const ALL: Self = Self { part: 1, of: 1 };

    /// Part `part` of `of`; `None` unless `1 <= part <= of`.
    pub fn new(part: u64, of: u64) -> Option<Self> {
        (1..=of).contains(&part).then_some(Self { part, of })
    }

    fn takes(self, chunk: usize) -> bool {
        chunk as u64 % self.of == self.part - 1
    }

    /// The selected chunks of the manifest, with their indices.
    fn of(self, manifest: &PartitionManifest) -> impl Iterator<Item = (usize, &StoredChunk)> {
        let chunks = manifest.all_chunks().enumerate();
        chunks.filter(move |(number, _)| self.takes(*number))
    }
}

/// A damaged object and its place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Damage {
    /// The partition.
    pub partition: PartitionId,
    /// Index of the chunk in its manifest, from 0; those of the index come after the state's.
    pub chunk: usize,
    /// Whether the chunk belongs to the index, which a restore of the state does not need.
    pub of_index: bool,
    /// The object.
    pub path: String,
    /// The kind of damage.
    pub kind: DamageKind,
}

/// The result of a verification.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VerifyReport {
    /// Partitions with valid manifests.
    pub partitions: u64,
    /// Chunks that were read.
    pub chunks_checked: u64,
    /// Chunks that are not in the sample.
    pub chunks_skipped: u64,
    /// Bytes of objects read.
    pub bytes_read: u64,
    /// All damage, ordered by partition and chunk.
    pub damages: Vec<Damage>,
    /// Whether a partition has no index in the backup.
    pub index_omitted: bool,
}

impl VerifyReport {
    /// Whether no damage was found.
    pub fn is_sound(&self) -> bool {
        self.damages.is_empty()
    }
}

/// Verifies a completed backup. Errors concern the store or the manifests; damaged chunks are in
/// the report.
pub async fn verify_backup(
    store: &BlobRef,
    backup: BackupId,
    sample: Sample,
    progress: &dyn Progress,
    parallelism: usize,
    retry: &RetryPolicy,
) -> Result<VerifyReport, BackupError> {
    assert!(
        parallelism > 0,
        "verification reads at least one chunk at a time"
    );
    let (_, partitions) = read_backup(store.as_ref(), backup, retry).await?;
    // Sizes are added up first, so that the total is known from the start.
    for manifest in &partitions {
        let chosen = sample.of(manifest);
        let sizes = chosen.map(|(_, chunk)| chunk.info.raw_bytes);
        let (chunks, bytes) = sizes.fold((0, 0), |(n, sum), bytes| (n + 1, sum + bytes));
        progress.begin(manifest.identity.partition, chunks, bytes);
    }
    let reads = Reads {
        store,
        sample,
        progress,
        parallelism,
        retry,
    };
    let mut report = VerifyReport::default();
    for manifest in &partitions {
        reads.verify(manifest, &mut report).await?;
        report.partitions += 1;
        report.index_omitted |= manifest.index.is_none();
    }
    Ok(report)
}

/// The options for reading chunks.
struct Reads<'a> {
    store: &'a BlobRef,
    sample: Sample,
    progress: &'a dyn Progress,
    parallelism: usize,
    retry: &'a RetryPolicy,
}

impl Reads<'_> {
    async fn verify(
        &self,
        manifest: &PartitionManifest,
        report: &mut VerifyReport,
    ) -> Result<(), BackupError> {
        let partition = manifest.identity.partition;
        let checks = stream::iter(self.sample.of(manifest)).map(|(number, chunk)| async move {
            let next = manifest
                .chunks
                .get(number + 1)
                .map(|next| next.info.first_key.clone());
            (
                number,
                chunk,
                fetch_chunk(self.store, chunk, next, self.retry).await,
            )
        });
        let mut checks = std::pin::pin!(checks.buffered(self.parallelism));
        let mut checked = 0;
        while let Some((number, chunk, result)) = checks.next().await {
            checked += 1;
            self.progress.advance(partition, 1, chunk.info.raw_bytes);
            match result {
                Ok(_) => {
                    report.bytes_read += chunk.stored_bytes();
                }
                Err(FetchError::Damage { path, kind }) => {
                    let damaged = self.all_damages(chunk, (path, kind)).await?;
                    let damaged = damaged.into_iter().map(|(path, kind)| Damage {
                        partition,
                        chunk: number,
                        of_index: manifest.is_of_index(number),
                        path,
                        kind,
                    });
                    report.damages.extend(damaged);
                }
                Err(FetchError::Other(e)) => return Err(e),
            }
        }
        report.chunks_checked += checked;
        report.chunks_skipped += manifest.all_chunks().count() as u64 - checked;
        Ok(())
    }

    /// All damage of a chunk with one known problem: both a patch and its base may be damaged.
    async fn all_damages(
        &self,
        chunk: &StoredChunk,
        known: (String, DamageKind),
    ) -> Result<Vec<(String, DamageKind)>, BackupError> {
        if chunk.patch.is_none() {
            return Ok(vec![known]);
        }
        let mut damaged = damaged_objects(self.store, chunk, self.retry).await?;
        // Each object may be valid on its own although they do not match each other.
        if damaged.is_empty() {
            damaged.push(known);
        }
        Ok(damaged)
    }
}
