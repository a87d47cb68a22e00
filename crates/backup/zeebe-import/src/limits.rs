//! Limits of an import.

/// Converted rows that are sorted in memory before they go to a file.
pub const SORT_BUFFER_BYTES: usize = 128 << 20;

/// Distance between the keys by which a sorted file is searched.
pub const SORT_INDEX_INTERVAL_BYTES: u64 = 256 << 10;

/// Resources whose compiled models are cached. A model takes about as much as its XML.
pub const MODEL_CACHE_BYTES: usize = 64 << 20;

/// An entry of Zeebe's log. Its default limit is 4 MiB, and an entry must fit into a segment.
pub const LOG_ENTRY_BYTES_MAX: usize = 128 << 20;

/// Topology and Raft configuration, which take some bytes for each replica.
pub const METADATA_BYTES_MAX: u64 = 16 << 20;

/// Keys have 12 bits for the partition.
pub const PARTITIONS_MAX: u32 = 4_095;

/// Nesting of a variable. FEEL reads no deeper values.
pub const VALUE_DEPTH_MAX: usize = skep_feel::limits::VALUE_DEPTH_MAX as usize;

/// Orphaned rows of one table and partition that a report names.
pub const ORPHANS_NAMED_MAX: usize = 20;

/// Characters of a name from the source in an error message.
pub const QUOTED_CHARS_MAX: usize = 100;

/// Skep's positions continue this far after the last known one of Zeebe, whose remaining records may
/// be in a log that was not given. Consumers of exported records use positions as ids.
pub const POSITION_MARGIN: u64 = 1_000_000;
