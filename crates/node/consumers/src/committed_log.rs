//! The committed log of a partition, as exporters and the index read it.

use std::sync::Arc;

use bytes::Bytes;
use skep_exporter::CommittedLog;
use skep_protocol::Index;
use skep_raft::Subscription;

/// A partition's log for one reader.
pub struct Log(pub Arc<Subscription>);

impl CommittedLog for Log {
    fn first(&self) -> Result<Index, String> {
        self.0.first().map_err(|error| error.to_string())
    }

    fn end(&self) -> Result<Index, String> {
        self.0.appended_end().map_err(|error| error.to_string())
    }

    fn read(
        &mut self,
        from: Index,
        to: Index,
        bytes_max: usize,
    ) -> Result<Vec<(Index, Bytes)>, String> {
        let entries = self.0.read(from, to, bytes_max);
        let entries = entries.map_err(|error| error.to_string())?;
        match entries.first() {
            // A snapshot has replaced the replica's state, and the log begins after it.
            Some((first, _)) if *first > from => {
                Err(format!("entry {from} is gone: it begins at {first} now"))
            }
            _ => Ok(entries),
        }
    }

    fn release(&mut self, index: Index) {
        self.0.release(index);
    }
}
