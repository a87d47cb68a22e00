//! The follower's part of a transfer: compares the leader's state with its own, fetches the
//! differences, and prepares the result for installation.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::future::{BoxFuture, FutureExt, join};
use futures::{StreamExt, stream};
use prost::Message as _;
use skep_backup::chunk::{self, PairRun, decode_pairs};
use skep_backup::{ChunkInfo, read_chunk_at};
use skep_backup_service::content::SnapshotContent;
use skep_partition::{Event, LocalPosition};
use skep_protocol::{Index, NodeId, PartitionId};
use skep_raft::FetchedContent;
use skep_system::clock::process_nonce;
use skep_transport::RequestError;
use tokio::sync::{mpsc, oneshot};
use tracing::{info, warn};

use crate::catch_up::Transfers;
use crate::catch_up::error::{TransferError, WireError};
use crate::catch_up::replica::{Chunks, Destination, Executor, NewState, Replica};
use crate::catch_up::wire::{self, Chunk, LISTED_MAX, List, Listed, Question};
use crate::metrics::transfers::TransferMetrics;

/// Timeout for this replica to finish its writes to the store.
const HOLD_TIMEOUT: Duration = Duration::from_secs(60);

/// Timeout of an answer. For a list of chunks, the leader reads them at low priority.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);

/// Number of attempts, and the pause between them: long enough to restore a lost connection.
const ATTEMPTS: u32 = 5;
const PAUSE: Duration = Duration::from_millis(500);

/// Number of chunks compared or fetched concurrently.
const AT_ONCE: usize = 4;

/// Number of chunks that may wait to be written.
const CHUNKS_AHEAD: usize = 2;

/// Interval of progress messages in the log.
const SAY_EVERY: Duration = Duration::from_secs(10);

/// The leader that offers the state.
pub trait Leader: Send + Sync {
    /// Answers a request, unless the message is lost.
    fn ask(
        &self,
        question: Bytes,
        time_limit: Duration,
    ) -> BoxFuture<'_, Result<Bytes, RequestError>>;
}

/// Lets the replica resume flushing when dropped: after the installation, or after a failed
/// attempt.
struct HeldBack {
    replica: Arc<dyn Replica>,
    attempt: u64,
}

impl Drop for HeldBack {
    fn drop(&mut self) {
        let attempt = self.attempt;
        self.replica.send(Event::WriteBackAgain { attempt });
    }
}

/// A state that is written to the store, but not visible yet.
pub struct Fetched {
    partition: PartitionId,
    /// `None` after the installation.
    new: Option<Box<dyn NewState>>,
    cache: Arc<dyn Chunks>,
    executor: Executor,
    metrics: TransferMetrics,
    _held: HeldBack,
}

/// A transfer in progress.
struct Fetch {
    partition: PartitionId,
    from: NodeId,
    ticket: u64,
    leader: Arc<dyn Leader>,
    own: Arc<SnapshotContent>,
    cache: Arc<dyn Chunks>,
    executor: Executor,
    metrics: TransferMetrics,
}

/// Where a chunk was found.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    OwnStore,
    Cache,
    Leader,
}

/// Progress of a transfer.
#[derive(Debug, Default)]
struct Count {
    chunks: u64,
    bytes: u64,
    chunks_fetched: u64,
    bytes_fetched: u64,
}

/// A chunk with the first key of the next one; `None` at the end of the state.
type Next = Option<(PairRun, Option<Vec<u8>>)>;

/// Fetches the state that the leader has frozen for this ticket.
pub async fn fetch(
    transfers: &Transfers,
    leader: Arc<dyn Leader>,
    partition: PartitionId,
    from: NodeId,
    ticket: &[u8],
) -> Result<Fetched, TransferError> {
    let here = transfers.here(partition)?;
    let ticket = wire::decode_ticket(ticket)?;
    let held = hold_back(&here.replica).await?;
    let Destination { own, new, cache } = here.replica.receive()?;
    let fetch = Fetch {
        partition,
        from,
        ticket,
        leader,
        own: Arc::new(SnapshotContent::whole(own)),
        cache: Arc::clone(&cache),
        executor: transfers.executor,
        metrics: transfers.metrics.clone(),
    };
    let new = fetch.run(new).await?;
    Ok(Fetched {
        partition,
        new: Some(new),
        cache,
        executor: transfers.executor,
        metrics: transfers.metrics.clone(),
        _held: held,
    })
}

async fn hold_back(replica: &Arc<dyn Replica>) -> Result<HeldBack, TransferError> {
    let attempt = process_nonce();
    let (told, held) = oneshot::channel();
    let guard = HeldBack {
        replica: Arc::clone(replica),
        attempt,
    };
    let told = Box::new(move || {
        // The receiver may have gone.
        let _ = told.send(());
    });
    replica.send(Event::HoldBack {
        attempt,
        held: told,
    });
    match tokio::time::timeout(HOLD_TIMEOUT, held).await {
        Ok(Ok(())) => Ok(guard),
        Ok(Err(_)) => Err(TransferError::StoppedOrLeads),
        Err(_) => Err(TransferError::StoreBusy),
    }
}

impl Fetch {
    /// Writes all chunks in order, and waits for the result.
    async fn run(&self, new: Box<dyn NewState>) -> Result<Box<dyn NewState>, TransferError> {
        let (sender, receiver) = mpsc::channel(CHUNKS_AHEAD);
        let begun = Instant::now();
        let (fed, written) = join(self.feed(sender), write_all(self.executor, new, receiver)).await;
        // After a failed write, no more chunks were sent, so the write error is the cause.
        let new = written?;
        let count = fed?.ok_or(TransferError::Incomplete)?;
        let mut new = new.ok_or(TransferError::Incomplete)?;
        let prepared = self.executor.run(move || new.prepare().map(|()| new));
        let new = prepared.await??;
        info!(
            partition = self.partition.0,
            from = self.from.0,
            chunks = count.chunks,
            bytes = count.bytes,
            chunks_fetched = count.chunks_fetched,
            bytes_fetched = count.bytes_fetched,
            took = ?begun.elapsed(),
            "has fetched the leader's snapshot"
        );
        Ok(new)
    }

    /// Sends all chunks to the writer in order; returns `None` if it has stopped.
    async fn feed(&self, sender: mpsc::Sender<Next>) -> Result<Option<Count>, TransferError> {
        let mut count = Count::default();
        let mut said = Instant::now();
        let mut listing = Some(self.list(Bytes::new()).boxed());
        while let Some(list) = listing.take() {
            let listed = list.await?;
            // The leader reads the next chunks while these are fetched.
            let next = listed.next.clone();
            let mut ahead = next.clone().map(|next| self.list(next).boxed());
            let ends = listed.chunks.iter().skip(1).map(|chunk| &chunk.first_key);
            let ends = ends.map(Some).chain([next.as_ref()]);
            let wanted = listed.chunks.iter().zip(ends);
            let wanted: Vec<(ChunkInfo, Option<Vec<u8>>)> = wanted
                .map(|(chunk, end)| Ok((chunk.info()?, end.map(|end| end.to_vec()))))
                .collect::<Result<_, WireError>>()?;
            let mut gotten = stream::iter(wanted)
                .map(|(info, end)| async move { self.get(info).await.map(|got| (got, end)) })
                .buffered(AT_ONCE);
            let mut ready = None;
            while let Some(got) = poll_both(&mut gotten, &mut ahead, &mut ready).await {
                let ((pairs, place, raw, sent), end) = got?;
                count.add(place, raw, sent);
                self.metrics.compared(raw);
                if sender.send(Some((pairs, end))).await.is_err() {
                    return Ok(None);
                }
                if said.elapsed() > SAY_EVERY {
                    said = Instant::now();
                    info!(
                        partition = self.partition.0,
                        ?count,
                        "fetching the leader's snapshot"
                    );
                }
            }
            drop(gotten);
            listing = match ready {
                Some(ready) => Some(futures::future::ready(ready).boxed()),
                None => ahead,
            };
        }
        if sender.send(None).await.is_err() {
            return Ok(None);
        }
        Ok(Some(count))
    }

    async fn list(&self, from: Bytes) -> Result<Listed, TransferError> {
        let begin = from.clone();
        let question = Question::List(List {
            ticket: self.ticket,
            from,
        });
        let answer = ask(&*self.leader, question).await?;
        let listed = Listed::decode(answer).map_err(WireError::from)?;
        let keys = listed.chunks.iter().map(|chunk| &chunk.first_key);
        let ordered = keys.chain(listed.next.as_ref()).is_sorted_by(|a, b| a < b);
        let goes_on = listed.next.as_ref().is_none_or(|next| *next > begin);
        if !ordered || !goes_on || listed.chunks.len() > LISTED_MAX {
            return Err(TransferError::OutOfOrder);
        }
        Ok(listed)
    }

    /// Gets a chunk from wherever it is. Also returns its length, and the number of transferred
    /// bytes.
    async fn get(&self, info: ChunkInfo) -> Result<(PairRun, Place, u64, u64), TransferError> {
        let (own, cache) = (Arc::clone(&self.own), Arc::clone(&self.cache));
        let wanted = info.clone();
        let here = self.executor.run(move || find(&own, &*cache, &wanted));
        let here = here.await??;
        if let Some((pairs, place)) = here {
            return Ok((pairs, place, info.raw_bytes, 0));
        }
        let question = Question::Chunk(Chunk {
            ticket: self.ticket,
            first_key: Bytes::copy_from_slice(&info.first_key),
            hash: Bytes::copy_from_slice(info.hash.as_bytes()),
        });
        for _ in 1..ATTEMPTS {
            let stored = ask(&*self.leader, question.clone()).await?;
            let sent = stored.len();
            self.metrics.received(sent);
            let (cache, wanted) = (Arc::clone(&self.cache), info.clone());
            let checked = self.executor.run(move || check(&*cache, &wanted, &stored));
            match checked.await? {
                Ok(pairs) => return Ok((pairs, Place::Leader, info.raw_bytes, sent as u64)),
                Err(TransferError::Chunk(error)) => warn!(
                    partition = self.partition.0,
                    %error, "a chunk arrived damaged; fetching it again"
                ),
                Err(error) => return Err(error),
            }
        }
        Err(TransferError::Damaged)
    }
}

/// Asks until there is an answer, or too often.
pub async fn ask(leader: &dyn Leader, question: Question) -> Result<Bytes, TransferError> {
    let question = question.encode();
    let mut attempt = 0;
    loop {
        attempt += 1;
        match leader.ask(question.clone(), ANSWER_TIMEOUT).await {
            Ok(answer) => return Ok(answer),
            Err(error @ RequestError::Refused { .. }) => return Err(error.into()),
            Err(error) if attempt == ATTEMPTS => return Err(error.into()),
            Err(_) => tokio::time::sleep(PAUSE).await,
        }
    }
}

/// Returns the next chunk. Meanwhile, it also receives the list that was requested in advance.
async fn poll_both<T, L>(
    chunks: &mut (impl StreamExt<Item = T> + Unpin),
    ahead: &mut Option<BoxFuture<'_, L>>,
    ready: &mut Option<L>,
) -> Option<T> {
    loop {
        let Some(list) = ahead else {
            return chunks.next().await;
        };
        tokio::select! {
            biased;
            chunk = chunks.next() => return chunk,
            listed = list => {
                *ready = Some(listed);
                *ahead = None;
            }
        }
    }
}

impl Count {
    fn add(&mut self, place: Place, raw: u64, sent: u64) {
        self.chunks += 1;
        self.bytes += raw;
        self.chunks_fetched += u64::from(place == Place::Leader);
        self.bytes_fetched += sent;
    }
}

/// Finds a chunk that need not be transferred.
fn find(
    own: &SnapshotContent,
    cache: &dyn Chunks,
    wanted: &ChunkInfo,
) -> Result<Option<(PairRun, Place)>, TransferError> {
    let found = read_chunk_at(own, &wanted.first_key)?;
    let (encoding, place) = match found.filter(|found| found.info == *wanted) {
        Some(found) => (found.encoding, Place::OwnStore),
        None => match cache.get(wanted.hash) {
            Some(encoding) => (encoding, Place::Cache),
            None => return Ok(None),
        },
    };
    let pairs = decode_pairs(encoding)?;
    Ok(Some((pairs, place)))
}

/// Verifies a received chunk, and stores it for a later attempt.
fn check(cache: &dyn Chunks, wanted: &ChunkInfo, stored: &[u8]) -> Result<PairRun, TransferError> {
    let encoding = chunk::decompress(stored, wanted.hash)?;
    let pairs = decode_pairs(encoding)?;
    cache
        .put(wanted.hash, stored)
        .map_err(TransferError::NoSpace)?;
    Ok(pairs)
}

/// Writes the received chunks. Returns `None` if the sender stopped before the end of the state.
async fn write_all(
    executor: Executor,
    mut new: Box<dyn NewState>,
    mut receiver: mpsc::Receiver<Next>,
) -> Result<Option<Box<dyn NewState>>, TransferError> {
    let mut whole = false;
    while let Some(next) = receiver.recv().await {
        let Some((pairs, end)) = next else {
            if !whole {
                // The state has no chunks.
                new.put(None, &mut std::iter::empty())?;
            }
            return Ok(Some(new));
        };
        whole = end.is_none();
        let written = executor.run(move || {
            let written = new.put(end.as_deref(), &mut pairs.iter());
            written.map(|()| new)
        });
        new = written.await??;
    }
    Ok(None)
}

impl FetchedContent for Fetched {
    fn install(&mut self, index: Index, term: u64) -> BoxFuture<'_, Result<(), String>> {
        async move {
            let new = self.new.take().ok_or("the snapshot is installed already")?;
            let index = index.0;
            let installed = new.install(LocalPosition { index, term }).await;
            installed.map_err(|error| error.to_string())?;
            self.metrics.replaced();
            let cache = Arc::clone(&self.cache);
            if let Ok(Err(error)) = self.executor.run(move || cache.remove()).await {
                warn!(partition = self.partition.0, %error, "the received chunks could not be removed");
            }
            Ok(())
        }
        .boxed()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_state::{LocalMeta, MemoryStore, Store};

    use super::*;
    use crate::catch_up::cache::ChunkCache;

    fn content(values: std::ops::Range<u8>) -> SnapshotContent {
        let store = MemoryStore::default();
        let pairs: Vec<_> = values.map(|value| ([7, value], [value; 90])).collect();
        let mut writes = pairs
            .iter()
            .map(|(key, value)| (&key[..], Some(&value[..])));
        store.write(&mut writes, &LocalMeta::new()).unwrap();
        SnapshotContent::whole(store.snapshot().unwrap())
    }

    #[test]
    fn local_chunks_are_reused_and_received_ones_verified() {
        let directory = tempfile::tempdir().unwrap();
        let cache = ChunkCache::open(directory.path()).unwrap();
        let wanted = read_chunk_at(&content(0..50), &[]).unwrap().unwrap();
        let place = |own| {
            find(&content(own), &cache, &wanted.info)
                .unwrap()
                .map(|(_, place)| place)
        };
        assert!(place(0..50) == Some(Place::OwnStore));
        assert!(place(0..51).is_none());
        assert!(place(0..0).is_none());

        let (stored, _) = chunk::compress(&wanted.encoding, 1).unwrap();
        for at in [0, 30, stored.len() - 1] {
            let mut damaged = stored.to_vec();
            damaged[at] ^= 1;
            let checked = check(&cache, &wanted.info, &damaged);
            assert!(matches!(checked, Err(TransferError::Chunk(_))));
            assert!(place(0..0).is_none(), "it is not kept");
        }
        let pairs = check(&cache, &wanted.info, &stored).ok().unwrap();
        assert_eq!(pairs.len() as u64, wanted.info.pairs);
        assert!(place(0..0) == Some(Place::Cache));
        cache.remove().unwrap();
        let full = check(&cache, &wanted.info, &stored);
        assert!(
            matches!(full, Err(TransferError::NoSpace(_))),
            "there is no place for it"
        );
    }
}
