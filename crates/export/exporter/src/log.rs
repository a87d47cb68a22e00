//! The interface to a partition's log, implemented above this crate.

use bytes::Bytes;
use skep_protocol::Index;

/// The committed entries of one partition. Errors are texts that tell the operator what is wrong.
pub trait CommittedLog: Send {
    /// Index of the first entry in the log.
    fn first(&self) -> Result<Index, String>;

    /// Index after the last entry, committed or not.
    fn end(&self) -> Result<Index, String>;

    /// Reads committed entries from `from` up to but not including `to`: all of them, or the first
    /// ones up to about `bytes_max` bytes. Entries that consensus wrote for itself are returned as
    /// empty bytes.
    fn read(
        &mut self,
        from: Index,
        to: Index,
        bytes_max: usize,
    ) -> Result<Vec<(Index, Bytes)>, String>;

    /// Releases the entries before `index`, which this exporter no longer needs.
    fn release(&mut self, index: Index);
}
