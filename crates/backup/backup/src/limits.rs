//! All limits of this crate, with their reasons.

use std::time::Duration;

/// Minimum length of a chunk, in key and value bytes: keeps the number of objects and the size of
/// the manifest small if the hashes of the keys are unfavourable.
pub(crate) const CHUNK_BYTES_MIN: u64 = 256 * 1024;

/// Mean length of a chunk beyond the minimum; the mean chunk has about 1 MiB.
pub(crate) const CHUNK_BYTES_SPREAD: u64 = 768 * 1024;

/// Maximum length of a chunk, unless a single pair is longer: limits the memory for a chunk in
/// flight.
pub(crate) const CHUNK_BYTES_MAX: u64 = 4 * 1024 * 1024;

/// Maximum length of a pair. It is far above the largest command (4 MiB), so it never rejects real
/// content. It keeps lengths within 32 bits and limits the memory that a damaged or malicious chunk
/// can make a reader allocate.
pub(crate) const PAIR_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Maximum length of a canonical encoding: one pair of maximum length, and its length fields.
pub(crate) const RAW_BYTES_MAX: usize = PAIR_BYTES_MAX + 1024;

/// The size of a patch is limited to this fraction (one part of so many) of the resulting chunk.
/// Patches grow from backup to backup until the chunk is stored whole again; an extra quarter in
/// the store is no more than the cost of the second object in a restore.
pub(crate) const PATCH_SHARE_MAX: u64 = 4;

/// Memory for the changed keys of one chunk. With keys of about 20 bytes this is enough for a
/// thousand of them, more than fit into a patch of a chunk with pairs of more than 256 bytes.
pub(crate) const CHUNK_CHANGED_KEYS_MAX: usize = 64 * 1024;

/// Memory for the changed keys of one partition since one backup: 240,000 keys. Each running upload
/// needs another such set.
pub(crate) const CHANGED_KEYS_MAX: usize = 16 * 1024 * 1024;

/// Memory for a recorded key in addition to its bytes.
pub(crate) const CHANGED_KEY_OVERHEAD: usize = 48;

/// Length of the pieces into which files of an index are cut: it limits the memory for one, and the
/// number of objects.
pub(crate) const INDEX_PIECE_BYTES: u64 = CHUNK_BYTES_MAX;

/// Maximum length of a manifest. 256 MiB is enough for more than a million chunks, or a terabyte
/// per partition.
pub(crate) const MANIFEST_BYTES_MAX: u64 = 256 * 1024 * 1024;

/// Maximum number of objects in the directories of all backups: 4 per partition and backup.
pub(crate) const BACKUP_OBJECTS_MAX: usize = 1_000_000;

/// Maximum number of chunks that a listing keeps in memory (about 100 bytes each).
pub(crate) const CHUNK_OBJECTS_MAX: usize = 4_000_000;

/// Maximum number of condemned chunks; a run of the collector condemns no more than this.
pub(crate) const MARKS_MAX: usize = 100_000;

/// Damaged chunks that verifications may condemn in addition: 50 GiB of them.
pub(crate) const DAMAGED_MARKS_MAX: usize = 50_000;

/// Maximum number of marks in a listing: more than a run of the collector and concurrent
/// verifications leave, because nothing works with too many marks.
pub(crate) const MARKS_LISTED_MAX: usize = 1_000_000;

/// Maximum length of a segment of the journal before it is compressed. An entry of the log may have
/// 64 MiB, and a segment is ended at an eighth of this.
pub(crate) const SEGMENT_RAW_BYTES_MAX: usize = 128 * 1024 * 1024;

/// Maximum number of a partition's segments behind a backup: 100 days under constant load, with 32
/// bytes of memory for each.
pub(crate) const SEGMENTS_LISTED_MAX: usize = 2_000_000;

/// Logs that one partition may have begun in a timeline, one after the other.
pub(crate) const LIVES_MAX: usize = 1_000;

/// Objects that one request deletes: the maximum of S3.
pub(crate) const DELETED_AT_ONCE: usize = 1_000;

/// Segments that one call deletes, so that it ends soon and takes little memory. The next one goes
/// on.
pub(crate) const SEGMENTS_TRIMMED_MAX: usize = 200_000;

/// Segments of one partition that are read in parallel. They are small, so the time for an answer
/// counts.
pub(crate) const SEGMENT_READS: usize = 8;

/// Memory for the segments that a standby keeps between its steps: several seconds of full load.
pub(crate) const RECENT_SEGMENT_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Stored bytes of all partitions after which a standby's step ends at the next cut. Its writes are
/// in memory, and a promotion waits for it.
pub(crate) const STEP_BYTES: u64 = 4 * 1024 * 1024;

/// The same in segments of one partition, for an archive of many small ones.
pub(crate) const STEP_SEGMENTS: usize = 16;

/// Segments that one call reads back, so that it ends soon. The next one goes on.
pub(crate) const SEGMENTS_READ_BACK_MAX: usize = 1_000;

/// Maximum number of restored clusters that have used a store, one after the other.
pub(crate) const TIMELINES_MAX: usize = 10_000;

/// Maximum number of restores between a backup and a moment, each of which was followed by the next
/// one before a backup was taken. Switchovers count, too. The planner recurses that deep.
pub(crate) const RESTORES_CHAINED_MAX: usize = 128;

/// Maximum number of key floors: each broker publishes one for each timeline.
pub(crate) const KEY_FLOORS_MAX: usize = 1_000_000;

/// Other timelines that a plan examines and names, the most recent first.
pub(crate) const ALTERNATIVES_MAX: usize = 64;

/// Backups of one log after which an overview examines the archive, the most recent first.
pub(crate) const RANGES_MAX: usize = 50;

/// Maximum number of partitions. Zeebe's protocol has 13 bits for the partition in a key.
pub(crate) const PARTITIONS_MAX: u32 = 8192;

/// Manifests that listings (Zeebe: 16) and the collector read in parallel.
pub(crate) const MANIFEST_READS: usize = 16;

/// Chunks that a restore keeps in memory, whatever the number of partitions: at most about 400 MiB.
pub(crate) const RESTORED_CHUNKS_MAX: usize = 16;

/// Memory for the chunks of one partition that somebody looks into without restoring it: those of
/// each table that is read for an instance, several times over.
pub(crate) const LOOK_BYTES_MAX: usize = 128 * 1024 * 1024;

/// Chunks fetched at once by somebody who reads one after the other: a remote store takes longer to
/// answer than to send one.
pub(crate) const LOOK_AHEAD: usize = 4;

/// Maximum time from an upload's final check to its manifest. It is part of the protocol with the
/// collector and therefore not configurable: see [`crate::maintenance::collect`].
pub(crate) const UPLOAD_DEADLINE_MAX: Duration = Duration::from_secs(6 * 60 * 60);

/// How long retention leaves a failed backup in the list: somebody who comes back on Monday, or
/// from a short week, still sees why it failed.
pub(crate) const FAILED_KEPT: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// By how much the clocks of two brokers may differ when a reading is compared with the end of a
/// backup. Beyond that, a backup could count as read back although some of it was stored later.
pub(crate) const CLOCKS_DIFFER: Duration = Duration::from_secs(5 * 60);

/// Maximum number of records of scheduled backups: one a minute for two months. Retention removes
/// those of deleted backups.
pub(crate) const SCHEDULED_MAX: usize = 100_000;

/// How long an abandoned request may still take effect in the store.
pub(crate) const REQUEST_LINGERS_MAX: Duration = Duration::from_secs(60 * 60);

/// Minimum time between condemning a chunk and deleting it.
pub(crate) const GRACE_MIN: Duration = Duration::from_secs(8 * 60 * 60);

/// How long a collector may rely on its lease, by its own clock, unless it renews it.
pub(crate) const LEASE_VALID: Duration = Duration::from_secs(30 * 60);

/// Age of a lease, by the store's clock, from which others may ignore it.
pub(crate) const LEASE_EXPIRED: Duration = Duration::from_secs(2 * 60 * 60);

const _: () =
    assert!(UPLOAD_DEADLINE_MAX.as_secs() + REQUEST_LINGERS_MAX.as_secs() < GRACE_MIN.as_secs());
const _: () =
    assert!(LEASE_VALID.as_secs() + REQUEST_LINGERS_MAX.as_secs() < LEASE_EXPIRED.as_secs());
const _: () = assert!(CHUNK_BYTES_MIN < CHUNK_BYTES_MAX);
const _: () = assert!(CHUNK_BYTES_MIN + CHUNK_BYTES_SPREAD < CHUNK_BYTES_MAX);
const _: () = assert!(CHUNK_BYTES_MAX < PAIR_BYTES_MAX as u64);
const _: () = assert!(CHUNK_CHANGED_KEYS_MAX < CHANGED_KEYS_MAX);
const _: () = assert!(MARKS_MAX + DAMAGED_MARKS_MAX < MARKS_LISTED_MAX);
const _: () = assert!(RAW_BYTES_MAX < u32::MAX as usize);

/// Smallest error of a clock that a restore reports, in milliseconds. Synchronised clocks differ by
/// far less.
pub const CLOCK_JUMP_MS: u64 = 10_000;

/// How much later the archive of one partition may begin than those of others, before something is
/// missing.
pub(crate) const ARCHIVE_LAG_MS_MAX: u64 = 60_000;

/// Records of rehearsals that stay in the store: a year of daily ones.
pub(crate) const REHEARSALS_KEPT: usize = 366;
/// Those that are listed. An append-only store keeps all: ten years of hourly ones.
pub(crate) const REHEARSALS_LISTED_MAX: usize = 100_000;
