//! A broker's replica, whose state and received chunks are on disk.

use std::path::PathBuf;
use std::sync::{Arc, Weak};

use futures::future::{BoxFuture, FutureExt};
use prost::Message as _;
use skep_partition::{Event, Inbox, LocalPosition};
use skep_state::{StateError, Store};
use skep_store::{PartitionStore, Replacement};
use tokio::task::spawn_blocking;

use crate::catch_up::cache::ChunkCache;
use crate::catch_up::error::TransferError;
use crate::catch_up::replica::{Destination, NewState, Replica};

/// A replica with a store on disk.
pub struct StoredReplica {
    /// Its queue of events.
    pub inbox: Inbox,
    /// The replica owns the store.
    pub store: Weak<PartitionStore>,
    /// Directory for received chunks.
    pub chunks: PathBuf,
}

impl Replica for StoredReplica {
    fn send(&self, event: Event) {
        self.inbox.push(event);
    }

    fn receive(&self) -> Result<Destination, TransferError> {
        let store = self.store.upgrade().ok_or(TransferError::Stopped)?;
        let own = Store::snapshot(&*store)?;
        let new = Box::new(store.replace()?);
        let cache = ChunkCache::open(&self.chunks).map_err(|source| TransferError::Disk {
            path: self.chunks.clone(),
            source,
        })?;
        let cache = Arc::new(cache);
        Ok(Destination { own, new, cache })
    }
}

impl NewState for Replacement {
    fn put<'a>(
        &mut self,
        to: Option<&[u8]>,
        pairs: &mut dyn Iterator<Item = (&'a [u8], &'a [u8])>,
    ) -> Result<(), StateError> {
        Replacement::put(self, to, pairs)
    }

    fn prepare(&mut self) -> Result<(), StateError> {
        Replacement::prepare(self)
    }

    fn install(
        self: Box<Self>,
        at: LocalPosition,
    ) -> BoxFuture<'static, Result<(), TransferError>> {
        let installed = spawn_blocking(move || self.finish(&at.encode_to_vec().into()));
        async move { Ok(installed.await??) }.boxed()
    }
}
