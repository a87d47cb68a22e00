//! Limits of the index, each with its reason. Some are low in tests, so that little data reaches
//! them.

use std::time::Duration;

/// Bytes of rows in memory, after which they are written as a part: some seconds of a busy
/// partition, so that most instances begin and end within.
pub const MEMORY_BYTES: usize = 32 << 20;

/// How long a flush gives way to commands. The index takes no records meanwhile,
/// and the console shows changes within two seconds.
pub const FLUSH_PATIENCE: Duration = Duration::from_secs(1);

/// Bytes of decoded blocks in memory: those of the newest rows, and the dictionaries of all parts.
pub const CACHE_BYTES: usize = 32 << 20;

/// Time for which ended instances are kept.
pub const AGE: Duration = Duration::from_hours(24 * 30);

/// Bytes that a broker's indexes may take however full the disk is, if that is at most a tenth of it.
pub const DISK_BYTES: u64 = 10 << 30;

/// The most that history leaves free for the log, compactions and merges; a tenth of a smaller disk.
pub const HEADROOM_BYTES: u64 = 20 << 30;

/// One in so many bytes of a full index may be dead: fewer would cost too many merges.
pub const DEAD_SHARE: u64 = 10;

/// Rows that retention samples, which gives sizes to about a thousandth of the index.
pub const SAMPLES: usize = 1_024;

/// An instance with one in so many bytes of a full index loses its earlier steps.
pub const LARGE_SHARE: usize = 20;

/// The newest rows of each kind that it keeps: an ordinary instance has fewer, and stays whole.
pub const KEPT_STEPS: usize = 100;

/// How long that is reported, so that somebody sees it.
pub const TRUNCATION_REPORTED: Duration = Duration::from_hours(24);

/// How long the rebuild of an index is reported, while backups may still have its history.
pub const LOSS_REPORTED: Duration = Duration::from_hours(7 * 24);

/// Rows that a search counts if counting further would take time: clients show "more than".
pub const COUNTED: u64 = if cfg!(test) { 50 } else { 10_000 };

/// Time after which a search that has its page does not count further, for the same reason.
pub const COUNTING: Duration = Duration::from_millis(30);

/// Blocks that a search reads to count rows, however long it takes: few rows are always counted.
pub const COUNTED_BLOCKS: usize = if cfg!(test) { 1 << 32 } else { 64 };

/// Groups of a count: more than anybody reads, and few enough for memory.
pub const GROUPS: usize = 10_000;

/// Occupied buckets in the histograms of one question: about 3 MB in a message between nodes.
pub const HISTOGRAM_BUCKETS: usize = 200_000;

/// Different keys that a summary tells apart: 16 MB of memory while it is made. If there are more, it
/// has no number of them.
pub const DISTINCT: usize = if cfg!(test) { 200 } else { 1 << 20 };

/// Rows of an earlier version that are completed before others may look at the index again.
pub const COMPLETED_AT_ONCE: usize = 1_000;

/// Searches of a partition that run at once; others wait. It bounds the memory for joined rows.
pub const SEARCHES: usize = 5;

/// Related rows that are looked for at once: above, they are looked for only among the rows that
/// pass all other tests.
pub const RELATED_BLOCKS: usize = if cfg!(test) { 2 } else { 128 };

/// Parts of like size that are merged: rows are written again as often as the number of parts has
/// digits to this base.
pub const MERGED: usize = if cfg!(test) { 3 } else { 8 };

/// Bytes of a part that is not merged further: it bounds the time and the disk space of a merge.
pub const MERGED_BYTES: u64 = 512 << 20;

/// Rows of all parts that are merged, for the same reason, and for the memory of the merge.
pub const MERGED_ROWS: u64 = 4 << 20;

/// Bytes of a text that weigh as much as a row.
pub const WEIGHT_BYTES: usize = 256;

/// The weight of a full segment. One has at most four times as much, which bounds it like a merge.
pub const SEGMENT_WEIGHT: u64 = if cfg!(test) { 1 << 10 } else { 1 << 20 };

/// The weight of the newest history that is not sealed: about that of a file's directory.
pub const UNSEALED_WEIGHT: u64 = 256;

/// Less history, about a megabyte, would only grow if it were divided into files.
pub const SMALL_WEIGHT: u64 = if cfg!(test) { 1 } else { 4_096 };

/// A round leaves one in so many parts of the new history to the next, to write few small segments.
pub const SEALED_SHARE: u64 = 8;

/// A retention period has at least so many segments, which bounds the space of a partly expired one.
pub const SEGMENTS_PER_AGE: u32 = 10;

/// Instances and other dated rows that one plan for segments covers: about 50 MB of memory.
pub const SURVEYED: usize = if cfg!(test) { 500 } else { 1 << 18 };

/// A backup seals its index first, unless only one in so many bytes is outside of segments.
pub const UNSEALED_SHARE: u64 = 50;

/// Rounds of retention between two erasures, so that many deletions share one rewrite of a file.
pub const ERASURE_ROUNDS: u32 = 10;

/// Instances whose rows are marked as dead at once: it bounds memory.
pub const EXPIRED: usize = 1 << 20;

/// Time between two looks at what may go: nobody sets a shorter age for ended instances.
pub const UPKEEP: Duration = Duration::from_secs(60);

/// Time for finding what may go, after which something must be wrong.
pub const UPKEEP_TIMEOUT: Duration = Duration::from_secs(600);

/// Bytes of a batch operation's filter or plan that its row shows: a list has many such rows.
pub const SHOWN_REQUEST_BYTES: usize = 16 << 10;

/// Records before the end of a batch item that are searched for the audit entry of its command.
pub const ITEM_RECORDS: usize = 10_000;

/// Rows in one transaction of an exporter: more than a second of a busy partition.
pub const EXPORTED_ROWS: usize = if cfg!(test) { 5 } else { 20_000 };

/// Bytes after which such a transaction takes no further row: it bounds the exporter's memory.
pub const EXPORTED_BYTES: usize = if cfg!(test) { 2_000 } else { 8 << 20 };

/// Earlier timelines in a sink's position, which every flush writes. The oldest always stays.
pub const EARLIER_TIMELINES_MAX: usize = 16;

/// Length of the list of variable names in an audit entry. Hundreds of ordinary names fit.
pub const AUDITED_NAMES_BYTES: usize = 4 << 10;
