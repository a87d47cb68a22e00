//! Checks with a listing whether the store contains all objects that a backup refers to: only names
//! and lengths, no content.
//!
//! A chunk is stored once and is as old as the first backup that contained it. Stores nevertheless
//! lose objects: because of a bucket rule that deletes old ones, a manual cleanup, or a disk
//! failure. So no upload relies on objects stored by earlier ones: when all its chunks should be
//! stored, it checks the store, and uploads again what is missing, has a different length or was
//! condemned meanwhile.
//!
//! The listing covers all chunks of the store. Uploads of a node that need one at the same time
//! share it ([`Listings`]), so a backup of many partitions needs as many listings as a backup of
//! one or two.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use antidote::Mutex;
use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::{BlobError, BlobStore};
use skep_governor::give_way;
use tokio::sync::oneshot;
use tokio::sync::oneshot::error::TryRecvError;

use crate::chunk::StoredChunk;
use crate::error::BackupError;
use crate::format::layout::{CHUNKS, ChunkName, MARKS};
use crate::inventory::listing::list_names;
use crate::limits::MARKS_LISTED_MAX;
use crate::retry::RetryPolicy;
use crate::upload::plan::{PlannedChunk, PlannedContent};
use crate::upload::store_chunk::{ChunkStore, Kept};

/// Objects with their expected lengths.
type Lengths = HashMap<ChunkName, u64>;

/// Objects that are missing or have another length.
type Lacking = HashSet<ChunkName>;

/// The listings of a store that the uploads of a node share. Clones refer to the same ones.
#[derive(Clone, Debug, Default)]
pub struct Listings(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    /// The upload that holds this lock lists the store for all waiting uploads.
    turn: tokio::sync::Mutex<()>,
    waiting: Mutex<Vec<Question>>,
}

#[derive(Debug)]
struct Question {
    lengths: Lengths,
    answer: oneshot::Sender<Result<Lacking, BlobError>>,
}

impl Listings {
    /// Which of these objects the store lacks, according to a listing that begins after this call.
    async fn lacking(
        &self,
        store: &dyn BlobStore,
        lengths: &Lengths,
        retry: &RetryPolicy,
    ) -> Result<Lacking, BlobError> {
        loop {
            let mut answered = self.ask(lengths.clone());
            let _turn = self.0.turn.lock().await;
            match answered.try_recv() {
                Ok(answer) => return answer,
                Err(TryRecvError::Empty) => {}
                // The upload that was listing for this one was dropped.
                Err(TryRecvError::Closed) => continue,
            }
            let questions = std::mem::take(&mut *self.waiting());
            let found = retry.run(|| list_for(store, &questions)).await;
            for (number, question) in questions.into_iter().enumerate() {
                let answer = match &found {
                    Ok(lacking) => Ok(lacking[number].clone()),
                    Err(error) => Err(error.clone()),
                };
                // The receiver may have gone.
                let _ = question.answer.send(answer);
            }
            if let Ok(answer) = answered.try_recv() {
                return answer;
            }
        }
    }

    fn ask(&self, lengths: Lengths) -> oneshot::Receiver<Result<Lacking, BlobError>> {
        let (answer, answered) = oneshot::channel();
        self.waiting().push(Question { lengths, answer });
        answered
    }

    fn waiting(&self) -> antidote::MutexGuard<'_, Vec<Question>> {
        self.0.waiting.lock()
    }
}

async fn list_for(
    store: &dyn BlobStore,
    questions: &[Question],
) -> Result<Vec<Lacking>, BlobError> {
    let all = |question: &Question| question.lengths.keys().copied().collect();
    let mut lacking: Vec<Lacking> = questions.iter().map(all).collect();
    let mut listing = store.list(CHUNKS);
    while let Some(meta) = listing.next().await {
        give_way();
        let meta = meta?;
        let Some(name) = ChunkName::parse(&meta.path) else {
            continue;
        };
        for (question, lacking) in questions.iter().zip(&mut lacking) {
            if question.lengths.get(&name) == Some(&meta.size) {
                lacking.remove(&name);
            }
        }
    }
    Ok(lacking)
}

impl ChunkStore {
    /// At the end of an upload: ensures that the store contains every object of these chunks.
    /// Returns the chunks as they are stored then, and how many were uploaded again.
    pub(crate) async fn make_sure(
        &self,
        kept: Vec<Kept>,
        listings: &Listings,
        parallelism: usize,
    ) -> Result<(Vec<Kept>, u64), BackupError> {
        let objects = kept.iter().flat_map(|kept| kept.chunk.objects());
        let lengths: Lengths = objects
            .map(|object| (object.name(), object.stored.stored_bytes))
            .collect();
        if lengths.is_empty() {
            return Ok((kept, 0));
        }
        let store = self.store.as_ref();
        let marks = list_names(store, MARKS, MARKS_LISTED_MAX, &self.retry).await?;
        let mut lacking = listings.lacking(store, &lengths, &self.retry).await?;
        lacking.extend(lengths.keys().filter(|name| marks.contains_key(name)));
        if lacking.is_empty() {
            return Ok((kept, 0));
        }
        // Earlier knowledge is discarded: each chunk is stored whole, unless the store confirms
        // that it has it.
        let anew = ChunkStore {
            known: Arc::new(self.known.condemned_and(marks.into_keys())),
            dirty: None,
            ..self.clone()
        };
        let is_gone = |kept: &Kept| {
            let mut objects = kept.chunk.objects();
            objects.any(|object| lacking.contains(&object.name()))
        };
        let gone = kept.iter().filter(|kept| is_gone(kept)).count() as u64;
        let stored = kept.into_iter().map(|kept| {
            let anew = is_gone(&kept).then(|| anew.clone());
            async move {
                match anew {
                    None => Ok(kept),
                    Some(anew) => anew.store(PlannedChunk::unread(kept.chunk)).await,
                }
            }
        });
        let stored: Vec<_> = stored.collect();
        let stored = stream::iter(stored).buffered(parallelism).try_collect();
        Ok((stored.await?, gone))
    }
}

impl PlannedChunk {
    /// A chunk of the content that has not been read; only its name and position are known.
    fn unread(chunk: StoredChunk) -> Self {
        Self {
            info: chunk.info,
            content: PlannedContent::Unchanged,
            slot: None,
            of_index: chunk.stored.of_index,
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use futures::FutureExt;
    use futures::future::join_all;
    use skep_blob::testkit::{Fault, FaultyBlobStore, Plan};
    use skep_blob::{BlobErrorKind, MemoryBlobStore};

    use super::*;
    use crate::chunk::ChunkHash;

    fn name(number: u32) -> ChunkName {
        ChunkName {
            hash: ChunkHash::of(&number.to_le_bytes()),
            generation: number % 2,
            of_index: false,
        }
    }

    /// Stores ten objects with lengths from 0 to 9 and asks about pairs of them; every second pair
    /// expects a greater length.
    async fn asked(plan: Plan) -> (FaultyBlobStore, Vec<Result<Lacking, BlobError>>) {
        let memory = Arc::new(MemoryBlobStore::new());
        for number in 0..10 {
            let bytes = vec![0; number as usize].into();
            memory.put(&name(number).path(), bytes).await.unwrap();
        }
        let store = FaultyBlobStore::new(memory, plan);
        let (listings, retry) = (Listings::default(), RetryPolicy::never());
        let questions: Vec<Lengths> = (0..5)
            .map(|n| [(name(2 * n), 2 * n), (name(2 * n + 1), 0)])
            .map(|pair| pair.map(|(name, length)| (name, length.into())).into())
            .collect();
        let answers = questions
            .iter()
            .map(|lengths| listings.lacking(&store, lengths, &retry));
        let mut answers = join_all(answers).boxed();
        let turn = listings.0.turn.lock().await;
        assert!(futures::poll!(&mut answers).is_pending());
        drop(turn);
        let answers = answers.await;
        (store, answers)
    }

    #[tokio::test]
    async fn concurrent_requests_share_one_listing() {
        let (store, answers) = asked(Plan::None).await;
        for (number, lacking) in (0..).zip(answers) {
            assert_eq!(lacking.unwrap(), [name(2 * number + 1)].into());
        }
        assert_eq!(store.calls(), 1);
    }

    #[tokio::test]
    async fn failed_listing_fails_all_requests_waiting_for_it() {
        let refused = Fault::Refuse(BlobErrorKind::Unreachable);
        let (store, answers) = asked(Plan::From(0, refused)).await;
        assert!(answers.iter().all(Result::is_err));
        assert_eq!(store.calls(), 1);
    }
}
