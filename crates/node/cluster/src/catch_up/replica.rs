//! What a transfer needs of its node. A broker has stores on disk and threads; the simulator has
//! memory and one thread.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use skep_backup::{ChunkHash, run_as};
use skep_governor::{Kind, work};
use skep_partition::{Event, LocalPosition};
use skep_state::{Snapshot, StateError};
use tokio::task::spawn_blocking;

use crate::catch_up::error::TransferError;

/// A partition's replica on this node.
pub trait Replica: Send + Sync {
    /// Queues an event for it.
    fn send(&self, event: Event);

    /// Begins to replace the state in its store, to which it does not write meanwhile.
    fn receive(&self) -> Result<Destination, TransferError>;
}

/// Where a snapshot goes.
pub struct Destination {
    /// The store's present state, whose chunks need not be transferred.
    pub own: Arc<dyn Snapshot>,
    /// Its next state.
    pub new: Box<dyn NewState>,
    /// The chunks of interrupted transfers.
    pub cache: Arc<dyn Chunks>,
}

/// A state that is written to a store, but not visible yet.
pub trait NewState: Send {
    /// Sets the pairs of the next range of keys, which ends before `to` or at the end of the store.
    fn put<'a>(
        &mut self,
        to: Option<&[u8]>,
        pairs: &mut dyn Iterator<Item = (&'a [u8], &'a [u8])>,
    ) -> Result<(), StateError>;

    /// Does the slow part of the installation in advance.
    fn prepare(&mut self) -> Result<(), StateError>;

    /// Makes the state visible, atomically and durably, as that after a log entry.
    fn install(self: Box<Self>, at: LocalPosition)
    -> BoxFuture<'static, Result<(), TransferError>>;
}

/// Keeps received chunks, so that an interrupted transfer can continue.
pub trait Chunks: Send + Sync {
    /// The canonical encoding of a chunk, if it exists and is intact.
    fn get(&self, hash: ChunkHash) -> Option<Bytes>;

    /// Stores a chunk in its compressed form.
    fn put(&self, hash: ChunkHash, stored: &[u8]) -> io::Result<()>;

    /// Removes all chunks.
    fn remove(&self) -> io::Result<()>;
}

/// Where the blocking steps of a transfer run.
#[derive(Clone, Copy, Debug)]
pub enum Executor {
    /// On other threads, throttled by the governor.
    Threads,
    /// On the calling thread, in a repeatable order.
    Inline,
}

impl Executor {
    /// Runs a step of the receiver.
    pub(super) async fn run<T: Send + 'static>(
        self,
        step: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, TransferError> {
        let Executor::Threads = self else {
            return Ok(step());
        };
        let throttled = spawn_blocking(move || {
            let _work = work(Kind::CatchUp);
            step()
        });
        Ok(throttled.await?)
    }

    /// Runs a step of the leader, at low priority because it serves commands meanwhile.
    pub(super) async fn run_at_low_priority<T: Send + 'static>(
        self,
        step: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, TransferError> {
        match self {
            Executor::Threads => Ok(run_as(Kind::CatchUp, step).await?),
            Executor::Inline => Ok(step()),
        }
    }
}
