//! The limits of the reader, each with its reason.

const MIB: usize = 1 << 20;

/// Decoded data blocks in memory. A reader that advances through 15 key ranges on 10 levels needs
/// 150 blocks of 32 KiB at a time.
pub const BLOCK_CACHE_BYTES: usize = 32 * MIB;

/// Decoded indexes in memory. With Zeebe's block size, an index is about 0.2% of its table's rows.
pub const INDEX_CACHE_BYTES: usize = 128 * MIB;

/// Tables that the cache keeps open: a quarter of the usual limit of 1,024 file descriptors.
pub const OPEN_TABLES: usize = 256;

/// A block in any form, the index of a table, or a log record. Each holds at least one whole value,
/// which Zeebe limits to its message size: 4 MiB by default.
pub const BLOCK_BYTES: usize = 128 * MIB;

/// Rows of write-ahead logs, which stay in memory. They have fitted into RocksDB's memtables, and
/// Zeebe gives those at most 512 MiB by default.
pub const REPLAYED_BYTES: usize = 1024 * MIB;

/// Names and key ranges of the tables in a MANIFEST. A table needs about 200 bytes.
pub const MANIFEST_BYTES: usize = 128 * MIB;

/// Overlapping tables and levels; a scan holds a block for each. RocksDB stops writes at 36 tables
/// on level 0 by default.
pub const SORTED_RUNS: usize = 512;

/// The file CURRENT, which holds one file name.
pub const CURRENT_BYTES: u64 = 64;

// `Rows` has offsets of 32 bits.
const _: () = assert!(BLOCK_BYTES <= REPLAYED_BYTES && REPLAYED_BYTES < u32::MAX as usize);
