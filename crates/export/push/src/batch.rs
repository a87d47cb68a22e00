//! Records that wait to be sent, and the parts of them that one request carries.

use std::fmt;
use std::ops::Range;

use skep_protocol::Position;

/// A record in a buffer.
#[derive(Clone)]
pub(crate) struct Entry {
    pub position: Position,
    pub timestamp: i64,
    /// Place of its JSON. Neighbours are separated by a comma.
    pub json: Range<usize>,
}

/// Consecutive records of one stream.
#[derive(Clone, Copy)]
pub struct Batch<'a> {
    buffer: &'a [u8],
    entries: &'a [Entry],
    id: BatchId,
}

/// Identifies a batch by its content.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct BatchId {
    first: i64,
    last: i64,
    /// Distinguishes the histories that have records at these positions.
    hash: u64,
}

impl fmt::Display for BatchId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}_{}_{:016x}", self.first, self.last, self.hash)
    }
}

impl<'a> Batch<'a> {
    /// There must be at least one entry.
    pub(crate) fn new(buffer: &'a [u8], entries: &'a [Entry]) -> Batch<'a> {
        let (first, last) = (&entries[0], &entries[entries.len() - 1]);
        let id = BatchId {
            first: first.position.0,
            last: last.position.0,
            hash: xxhash_rust::xxh3::xxh3_64(&buffer[first.json.start..last.json.end]),
        };
        Batch {
            buffer,
            entries,
            id,
        }
    }

    /// The same records always have the same id.
    pub const fn id(&self) -> BatchId {
        self.id
    }

    /// When the first record was written, in epoch milliseconds.
    pub const fn timestamp(&self) -> i64 {
        self.entries[0].timestamp
    }

    /// The JSON of all records, separated by commas.
    pub fn joined(&self) -> &'a [u8] {
        let last = &self.entries[self.entries.len() - 1];
        &self.buffer[self.entries[0].json.start..last.json.end]
    }

    /// The position and the JSON of each record.
    pub fn records(&self) -> impl ExactSizeIterator<Item = (Position, &'a [u8])> + use<'a> {
        let buffer = self.buffer;
        let entries = self.entries.iter();
        entries.map(move |entry| (entry.position, &buffer[entry.json.clone()]))
    }
}
