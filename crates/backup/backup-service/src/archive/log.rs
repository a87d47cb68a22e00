//! A partition's committed log, as the archive reads it.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use skep_backup::journal::CommittedLog;
use skep_protocol::Index;
use skep_raft::Subscription;

/// Bytes of the log that are read at once.
const READ_BYTES: usize = 256 << 10;

/// The archive's subscription.
#[derive(Clone)]
pub struct Log(pub Arc<Subscription>);

impl CommittedLog for Log {
    fn first(&self) -> io::Result<Index> {
        self.0.first()
    }

    fn end(&self) -> Index {
        self.0.end()
    }

    fn read(&self, from: Index, to: Index) -> io::Result<Vec<(Index, Bytes)>> {
        self.0.read(from, to, READ_BYTES)
    }
}
