//! Gives a partition's index to another replica that has none, or a damaged one. The files never
//! change, so they are sent as they are, piece by piece.

use std::fs::File;
use std::io::{Seek as _, SeekFrom};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::future::join_all;
use futures::{StreamExt, stream};
use prost::Message as _;
use skep_exporter::Mark;
use skep_governor::{Kind, read_in_pieces, work, write_in_pieces};
use skep_index::given::{NotGiven, OtherIndexes, remove};
use skep_index::{is_pinned_complete, link_segment, pinned_mark, segment_files};
use skep_protocol::{PartitionId, Position};
use skep_system::clock::process_nonce;
use skep_transport::RequestError;
use tokio::runtime::Handle;
use tracing::info;

use crate::catch_up::Transfers;
use crate::catch_up::error::{TransferError, WireError};
use crate::catch_up::fetch::{Leader, ask};
use crate::catch_up::offered::OfferedIndex;
use crate::catch_up::others::Others;
use crate::catch_up::wire::{IndexFile, IndexOffer, IndexPiece, IndexWanted, Question};

/// Length of a piece, which is the memory for one.
const PIECE_BYTES: u64 = 4 << 20;
/// Pieces that are requested at once.
const AT_ONCE: usize = 4;
/// Most files of an index: segments of many terabytes.
const FILES_MAX: u32 = 200_000;
/// How long an offered index is kept without a request.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// How often a broker that fetches an index looks whether it is to stop.
const STOP_INTERVAL: Duration = Duration::from_millis(200);

/// Keeps this replica's index for another one, and describes it.
pub async fn offer(
    transfers: &Arc<Transfers>,
    wanted: IndexWanted,
) -> Result<Bytes, TransferError> {
    let partition = PartitionId(wanted.partition);
    let here = transfers.here(partition)?;
    let pins = here.pins.filter(|it| !it.shown().is_asking());
    let pins = pins.ok_or(TransferError::NoIndex)?;
    let pinned = pins.now(Position(wanted.position)).await;
    let directory = pinned.map_err(TransferError::Index)?;
    let mut offered = OfferedIndex {
        files: Vec::new(),
        directory,
        asked: AtomicU64::new(0),
    };
    let mark = pinned_mark(&offered.directory);
    let Mark([_, began, _]) = mark.map_err(|error| TransferError::Index(error.to_string()))?;
    offered.files = list(&offered.directory).map_err(disk)?;
    let ticket = process_nonce();
    let offer = IndexOffer {
        ticket,
        began,
        files: offered.files.clone(),
        is_complete: is_pinned_complete(&offered.directory).unwrap_or(false),
    };
    let offered = Arc::new(offered);
    transfers
        .indexes
        .lock()
        .insert(ticket, Arc::clone(&offered));
    let transfers = Arc::clone(transfers);
    tokio::spawn(async move {
        let mut asked = 0;
        loop {
            tokio::time::sleep(IDLE_TIMEOUT).await;
            let now = offered.asked.load(Ordering::Relaxed);
            if now == asked {
                transfers.indexes.lock().remove(&ticket);
                return;
            }
            asked = now;
        }
    });
    Ok(offer.encode_to_vec().into())
}

fn list(directory: &Path) -> std::io::Result<Vec<IndexFile>> {
    let files = std::fs::read_dir(directory)?.map(|file| {
        let file = file?;
        Ok(IndexFile {
            name: file.file_name().to_string_lossy().into_owned(),
            bytes: file.metadata()?.len(),
        })
    });
    files.collect()
}

/// Reads a piece of an offered index.
pub async fn piece(transfers: &Transfers, wanted: IndexPiece) -> Result<Bytes, TransferError> {
    let offered = transfers.indexes.lock().get(&wanted.ticket).cloned();
    let offered = offered.ok_or(TransferError::Expired)?;
    offered.asked.fetch_add(1, Ordering::Relaxed);
    let file = offered.files.get(wanted.file as usize);
    let file = file.cloned().ok_or(TransferError::NoSuchChunk)?;
    let read = transfers.executor.run(move || {
        let left = file.bytes.saturating_sub(wanted.offset);
        let mut file = File::open(offered.directory.join(&file.name))?;
        file.seek(SeekFrom::Start(wanted.offset))?;
        // The other replica notices if it is too short.
        read_in_pieces(file, left.min(PIECE_BYTES) as usize)
    });
    let piece = read.await?;
    let piece = piece.map_err(disk)?;
    transfers.metrics.sent(piece.len());
    Ok(piece.into())
}

/// Gets the index of a partition's other replicas.
pub struct FromOthers {
    transfers: Arc<Transfers>,
    others: Others,
    runtime: Handle,
}

impl FromOthers {
    /// Gets the index from these. Has to be called in a runtime.
    pub fn new(transfers: Arc<Transfers>, others: Others) -> FromOthers {
        FromOthers {
            transfers,
            others,
            runtime: Handle::current(),
        }
    }

    fn fetch_until(
        &self,
        fetch: impl Future<Output = Result<(), TransferError>>,
        is_stopping: &dyn Fn() -> bool,
    ) -> Result<(), NotGiven> {
        let stopped = async {
            while !is_stopping() {
                tokio::time::sleep(STOP_INTERVAL).await;
            }
        };
        self.runtime.block_on(async {
            tokio::select! {
                fetched = fetch => fetched.map_err(|error| match error {
                    TransferError::NoIndex => NotGiven::None,
                    error => NotGiven::Failed(error.to_string()),
                }),
                () = stopped => Err(NotGiven::Failed("the replica is stopping".to_owned())),
            }
        })
    }

    async fn fetch_best(
        &self,
        position: Position,
        to: &Path,
        needs_all: bool,
    ) -> Result<(), TransferError> {
        let unfinished = to.with_extension("index-part");
        remove(&unfinished).map_err(disk)?;
        let wanted = IndexWanted {
            partition: self.others.partition.0,
            position: position.0,
        };
        let others = Vec::from_iter(self.others.nodes().map(&*self.others.connect));
        let offers = others.iter().map(|other| {
            let asked = ask(&**other, Question::Index(wanted.clone()));
            async move {
                let offer = IndexOffer::decode(asked.await?).map_err(WireError::from)?;
                Ok::<_, TransferError>((offer, other))
            }
        });
        let mut best: Option<(IndexOffer, &Arc<dyn Leader>)> = None;
        let mut failure = TransferError::NoIndex;
        let rank = |offer: &IndexOffer| (!offer.is_complete, offer.began);
        for offer in join_all(offers).await {
            match offer {
                Ok((offer, _)) if needs_all && !offer.is_complete => {}
                Ok(offer) if best.as_ref().is_none_or(|it| rank(&offer.0) < rank(&it.0)) => {
                    best = Some(offer);
                }
                Ok(_) => {}
                // A refusal arrives as its text.
                Err(TransferError::Request(RequestError::Refused { reason, .. }))
                    if reason == TransferError::NoIndex.to_string() => {}
                Err(error) => failure = error,
            }
        }
        let Some((offer, other)) = best else {
            return Err(failure);
        };
        std::fs::create_dir_all(&unfinished).map_err(disk)?;
        let fetched = self.fetch_files(&offer, &**other, &unfinished).await;
        if fetched.is_err() {
            // The next attempt removes what is left.
            let _ = remove(&unfinished);
            return fetched;
        }
        remove(to).map_err(disk)?;
        std::fs::rename(&unfinished, to).map_err(disk)?;
        info!(
            partition = self.others.partition.0,
            bytes = offer.files.iter().map(|file| file.bytes).sum::<u64>(),
            "has fetched the index of another replica"
        );
        Ok(())
    }

    async fn fetch_files(
        &self,
        offer: &IndexOffer,
        other: &dyn Leader,
        to: &Path,
    ) -> Result<(), TransferError> {
        let own = self
            .transfers
            .here(self.others.partition)
            .ok()
            .and_then(|here| here.pins);
        let received = || own.iter().for_each(|pins| pins.shown().received());
        let segments = own
            .as_ref()
            .map(|pins| segment_files(pins.index()))
            .unwrap_or_default();
        for (number, file) in (0..).zip(&offer.files) {
            let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
            if file.name.is_empty() || !file.name.bytes().all(is_plain) || number >= FILES_MAX {
                return Err(TransferError::OutOfOrder);
            }
            received();
            let is_local = {
                let _work = work(Kind::CatchUp);
                link_segment(&segments, &to.join(&file.name))
            };
            if is_local {
                // An empty piece keeps the offer from expiring.
                ask(
                    other,
                    Question::Piece(IndexPiece {
                        ticket: offer.ticket,
                        file: number,
                        offset: file.bytes,
                    }),
                )
                .await?;
                continue;
            }
            let out = File::create_new(to.join(&file.name)).map_err(disk)?;
            let offsets = (0..file.bytes).step_by(PIECE_BYTES as usize);
            let pieces = stream::iter(offsets).map(|offset| async move {
                let piece = Question::Piece(IndexPiece {
                    ticket: offer.ticket,
                    file: number,
                    offset,
                });
                let expected = (file.bytes - offset).min(PIECE_BYTES);
                match ask(other, piece).await? {
                    piece if piece.len() as u64 == expected => Ok(piece),
                    _ => Err(TransferError::Incomplete),
                }
            });
            let mut pieces = std::pin::pin!(pieces.buffered(AT_ONCE));
            while let Some(piece) = pieces.next().await {
                let piece = piece?;
                received();
                self.transfers.metrics.received(piece.len());
                // This is the index's own thread.
                let _work = work(Kind::CatchUp);
                write_in_pieces(&out, &piece).map_err(disk)?;
            }
            // This may soon be the only copy.
            out.sync_all().map_err(disk)?;
        }
        File::open(to).and_then(|it| it.sync_all()).map_err(disk)
    }
}

fn disk(error: std::io::Error) -> TransferError {
    TransferError::Index(error.to_string())
}

impl OtherIndexes for FromOthers {
    fn fetch(
        &self,
        position: Position,
        to: &Path,
        is_stopping: &dyn Fn() -> bool,
    ) -> Result<(), NotGiven> {
        self.fetch_until(self.fetch_best(position, to, false), is_stopping)
    }

    fn fetch_complete(
        &self,
        position: Position,
        to: &Path,
        is_stopping: &dyn Fn() -> bool,
    ) -> Result<(), NotGiven> {
        self.fetch_until(self.fetch_best(position, to, true), is_stopping)
    }

    fn is_learner(&self) -> bool {
        self.others.is_learner()
    }
}
