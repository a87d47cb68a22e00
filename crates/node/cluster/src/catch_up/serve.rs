//! The leader's part of a transfer: reads chunks of the frozen state on request.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use skep_backup::{ContentChunk, chunk, read_chunk_at};
use skep_backup_service::content::SnapshotContent;
use skep_partition::{Event, FrozenContent};
use skep_protocol::{Index, PartitionId};
use skep_raft::Offer;
use skep_system::clock::process_nonce;
use tokio::sync::oneshot;
use tracing::info;

use crate::catch_up::error::TransferError;
use crate::catch_up::offered::OfferedSnapshot;
use crate::catch_up::replica::Executor;
use crate::catch_up::wire::{self, LISTED_MAX, Listed, ListedChunk, Question};
use crate::catch_up::{Transfers, index, log};

/// Timeout for a replica to freeze its state.
const FREEZE_TIMEOUT: Duration = Duration::from_secs(30);

/// Size of the chunks listed in one answer, so that they can be kept until they are requested.
const LISTED_BYTES_MAX: usize = 8 << 20;

/// The same level as for backups; on a fast network, a higher one gains nothing.
const COMPRESSION_LEVEL: i32 = 1;

/// Keeps the frozen state as long as it is offered.
struct Kept {
    transfers: Arc<Transfers>,
    partition: PartitionId,
    ticket: u64,
}

impl Drop for Kept {
    fn drop(&mut self) {
        self.transfers.outgoing.lock().remove(&self.ticket);
        info!(
            partition = self.partition.0,
            "no longer offers its snapshot"
        );
    }
}

/// Freezes a partition's state and offers it.
pub async fn offer(
    transfers: &Arc<Transfers>,
    partition: PartitionId,
) -> Result<Offer, TransferError> {
    let here = transfers.here(partition)?;
    let (told, frozen) = oneshot::channel();
    here.replica.send(Event::Freeze(Box::new(move |frozen| {
        // The receiver may have gone.
        let _ = told.send(frozen);
    })));
    let frozen = tokio::time::timeout(FREEZE_TIMEOUT, frozen).await;
    let frozen = frozen
        .map_err(|_| TransferError::Silent)?
        .map_err(|_| TransferError::Stopped)?;
    let FrozenContent { log_id, view } = frozen?;
    let ticket = process_nonce();
    let offered = OfferedSnapshot::new(SnapshotContent::whole(Arc::new(view)));
    transfers.outgoing.lock().insert(ticket, Arc::new(offered));
    info!(
        partition = partition.0,
        index = log_id.index,
        "offers a snapshot to a replica that is too far behind for the log"
    );
    Ok(Offer {
        index: Index(log_id.index),
        term: log_id.term,
        ticket: wire::encode_ticket(ticket),
        kept: Box::new(Kept {
            transfers: Arc::clone(transfers),
            partition,
            ticket,
        }),
    })
}

/// Answers a request about an offered state.
pub async fn answer(transfers: &Arc<Transfers>, question: Bytes) -> Result<Bytes, TransferError> {
    let offered = |ticket: u64| {
        let offered = transfers.outgoing.lock().get(&ticket).cloned();
        offered.ok_or(TransferError::Expired)
    };
    let executor = transfers.executor;
    match Question::decode(question)? {
        Question::Index(wanted) => index::offer(transfers, wanted).await,
        Question::Piece(wanted) => index::piece(transfers, wanted).await,
        Question::Log(wanted) => log::answer(transfers, wanted).await,
        Question::List(asked) => {
            let offered = offered(asked.ticket)?;
            let listed = list(executor, &offered, asked.from).await?;
            Ok(listed.encode_to_vec().into())
        }
        Question::Chunk(asked) => {
            let offered = offered(asked.ticket)?;
            let hash = wire::hash(&asked.hash)?;
            let encoding = match offered.take(hash) {
                Some(encoding) => encoding,
                // It was requested before, and the answer was lost.
                None => match read(executor, &offered, asked.first_key).await? {
                    Some(found) if found.info.hash == hash => found.encoding,
                    _ => return Err(TransferError::NoSuchChunk),
                },
            };
            let stored =
                executor.run_at_low_priority(move || chunk::compress(&encoding, COMPRESSION_LEVEL));
            let (stored, _) = stored.await??;
            transfers.metrics.sent(stored.len());
            Ok(stored)
        }
    }
}

async fn list(
    executor: Executor,
    offered: &OfferedSnapshot,
    from: Bytes,
) -> Result<Listed, TransferError> {
    let mut listed = Listed::default();
    let mut next = Some(from);
    let mut bytes = 0;
    while let Some(from) = next.take() {
        if listed.chunks.len() == LISTED_MAX || bytes >= LISTED_BYTES_MAX {
            listed.next = Some(from);
            break;
        }
        let Some(found) = read(executor, offered, from).await? else {
            break;
        };
        listed.chunks.push(ListedChunk::of(&found.info));
        bytes += found.encoding.len();
        offered.keep(found.info.hash, found.encoding);
        next = found.next.map(Bytes::from);
    }
    Ok(listed)
}

/// Reads a chunk in the background.
async fn read(
    executor: Executor,
    offered: &OfferedSnapshot,
    from: Bytes,
) -> Result<Option<ContentChunk>, TransferError> {
    let content = Arc::clone(&offered.content);
    let read = executor.run_at_low_priority(move || read_chunk_at(&*content, &from));
    Ok(read.await??)
}
