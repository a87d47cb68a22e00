//! Transfers documents to and from the state of their partitions.
//!
//! **Invariants**
//! - A transfer has one command in flight, so a slow partition slows its client down.
//! - A download reads by upload id, which no other content ever has, and verifies the hash before
//!   it yields the last bytes.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use futures::stream::BoxStream;
use futures::{StreamExt, stream};
use skep_dispatch::{BrokerError, Brokers};
use skep_protocol::values::{DOCUMENT_TRANSFER_BYTES, StoredDocument};
use skep_protocol::{Actor, Command, DocumentIntent, Key, PartitionId, RecordValue, Tenant};
use skep_system::clock::now_ms;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, timeout_at};

use super::error::StoreError;
use crate::failure::Failure;
use crate::limits::{
    CLIENT_TIMEOUT_MAX, DOCUMENT_ATTEMPT_TIMEOUT, DOCUMENT_COMMANDS_MAX, DOCUMENT_RETRY_PAUSE,
};
use crate::outcome::Outcome;
use crate::retry;

/// Partitions that have a queue of their own; further ones share these.
const QUEUES: usize = 64;

/// The documents in the partitions.
#[derive(Clone)]
pub struct Replicated {
    pub brokers: Arc<dyn Brokers>,
    /// Time limit of each command, with its retries.
    pub timeout: Duration,
    pub actor: Option<Arc<Actor>>,
    /// The caller's tenants, sorted; `None` without tenant checks.
    pub tenants: Option<Arc<[String]>>,
    /// Commands wait here, and not in the partition's inbox ahead of those of other clients.
    queues: Arc<[Semaphore]>,
}

impl Replicated {
    pub fn new(brokers: Arc<dyn Brokers>, timeout: Duration) -> Replicated {
        Replicated {
            brokers,
            timeout: timeout.min(CLIENT_TIMEOUT_MAX),
            actor: None,
            tenants: None,
            queues: (0..QUEUES)
                .map(|_| Semaphore::new(DOCUMENT_COMMANDS_MAX))
                .collect(),
        }
    }

    /// Ids are routed like correlation keys, which keep their partition when a restore adds some.
    async fn partition(&self, id: &str) -> Result<PartitionId, Failure> {
        retry::partition_of_message(&*self.brokers, id, Instant::now() + self.timeout).await
    }

    /// Sends a command to the partition of its document, and retries it until the timeout.
    pub async fn send(
        &self,
        intent: DocumentIntent,
        value: StoredDocument,
    ) -> Result<StoredDocument, StoreError> {
        let partition = self.partition(&value.document_id).await?;
        let command = Command::new(Key::NONE, intent, value).given_by(self.actor.clone());
        let deadline = Instant::now() + self.timeout;
        let queue = &self.queues[partition.0 as usize % QUEUES];
        let _permit = timeout_at(deadline, queue.acquire()).await.map_err(|_| {
            let message =
                format!("Partition {partition} has too many document transfers; try again later");
            Failure::Broker(BrokerError::ResourceExhausted { message })
        })?;
        let is_idempotent = intent != DocumentIntent::Delete;
        let mut attempt = if is_idempotent {
            DOCUMENT_ATTEMPT_TIMEOUT
        } else {
            self.timeout
        };
        // A refusal of a later attempt says nothing about an unanswered one.
        let mut unanswered = None;
        loop {
            let until = deadline.min(Instant::now() + attempt);
            let failure =
                match retry::on_partition(&*self.brokers, partition, &command, until).await {
                    Ok(Ok(Command {
                        value: RecordValue::Document(answer),
                        ..
                    })) => return Ok(answer),
                    Ok(Ok(other)) => Failure::unexpected_answer(command.intent.name(), &other),
                    Ok(Err(rejection)) => return Err(StoreError::Rejected(rejection)),
                    Err(failure) => failure,
                };
            let may_retry = match &failure {
                Failure::Broker(BrokerError::ResourceExhausted { .. })
                | Failure::InactivePartition(_)
                | Failure::Undelivered(_) => true,
                Failure::Broker(BrokerError::ConnectionLost { .. }) => is_idempotent,
                Failure::TimedOut(_) => {
                    // The leader may only be slow.
                    attempt = self.timeout;
                    is_idempotent
                }
                _ => false,
            };
            if !may_retry || Instant::now() + DOCUMENT_RETRY_PAUSE >= deadline {
                return Err(unanswered.unwrap_or(failure).into());
            }
            if matches!(failure.outcome(), Outcome::Unknown(_)) {
                unanswered = Some(failure);
            }
            sleep(DOCUMENT_RETRY_PAUSE).await;
        }
    }

    /// The tenants that commands name.
    pub fn tenant_ids(&self) -> Vec<String> {
        match self.tenants.as_deref() {
            None => vec![Tenant::DEFAULT_ID.to_owned()],
            // An empty list would mean all tenants. No tenant has the empty id.
            Some([]) => vec![String::new()],
            Some(tenants) => tenants.to_vec(),
        }
    }

    /// The document with this id and, unless it is empty, this hash.
    pub async fn find(&self, id: &str, hash: &str) -> Result<StoredDocument, StoreError> {
        let wanted = StoredDocument {
            content_hash: hash.to_owned(),
            tenant_ids: self.tenant_ids(),
            ..with_id(id)
        };
        self.send(DocumentIntent::Find, wanted).await
    }

    /// Deletes the documents with this id, and prevents the import of the file with this hash.
    pub async fn delete(&self, id: &str, file_hash: Option<String>) -> Result<(), StoreError> {
        let wanted = StoredDocument {
            is_imported: file_hash.is_some(),
            tenant_ids: self.tenant_ids(),
            content_hash: file_hash.unwrap_or_default(),
            ..with_id(id)
        };
        self.send(DocumentIntent::Delete, wanted).await.map(drop)
    }

    /// Begins an upload to the partition of this id.
    pub async fn begin(&self, id: &str) -> Result<Transfer, StoreError> {
        // The time comes first so that the store appends new content and rarely rewrites old.
        let upload_id = format!("{:012x}{:032x}", now_ms(), rand::random::<u128>());
        Ok(Transfer {
            partition: self.partition(id).await?,
            replicated: self.clone(),
            next: StoredDocument {
                upload_id,
                ..with_id(id)
            },
            buffer: Vec::new(),
            hasher: blake3::Hasher::new(),
            is_open: false,
        })
    }

    /// The content of a document. The first range is read at once, while a failure can still
    /// become the status of the response.
    pub async fn download(
        &self,
        document: &StoredDocument,
    ) -> Result<BoxStream<'static, Result<Bytes, StoreError>>, StoreError> {
        let mut reader = Reader {
            replicated: self.clone(),
            next: StoredDocument {
                offset: 0,
                tenant_ids: Vec::new(),
                ..document.for_record()
            },
            hasher: blake3::Hasher::new(),
        };
        let first = reader.read().await?;
        let rest = stream::try_unfold(reader, |mut reader| async move {
            if reader.next.offset == reader.next.size {
                return Ok(None);
            }
            let range = reader.read().await;
            range.map(|range| Some((range, reader)))
        });
        Ok(stream::iter([Ok(first)]).chain(rest).boxed())
    }
}

fn with_id(id: &str) -> StoredDocument {
    StoredDocument {
        document_id: id.to_owned(),
        ..StoredDocument::default()
    }
}

struct Reader {
    replicated: Replicated,
    /// The document, with the offset of the next range.
    next: StoredDocument,
    hasher: blake3::Hasher,
}

impl Reader {
    async fn read(&mut self) -> Result<Bytes, StoreError> {
        let next = &mut self.next;
        let range = self
            .replicated
            .send(DocumentIntent::Fetch, next.clone())
            .await?
            .content;
        self.hasher.update(&range);
        next.offset += range.len() as u64;
        let is_last = range.is_empty() || next.offset >= next.size;
        if is_last
            && (next.offset != next.size
                || self.hasher.finalize().to_hex().as_str() != next.content_hash)
        {
            return Err(StoreError::Damaged {
                id: next.document_id.clone(),
                what: "its content does not match its hash".to_owned(),
            });
        }
        Ok(range)
    }
}

/// An upload to a partition. Dropping it before the commit aborts it.
pub struct Transfer {
    replicated: Replicated,
    partition: PartitionId,
    /// The upload, with the offset of the buffer.
    next: StoredDocument,
    buffer: Vec<u8>,
    hasher: blake3::Hasher,
    /// Whether the partition may have uncommitted content.
    is_open: bool,
}

impl Transfer {
    /// Appends content.
    pub async fn write(&mut self, mut content: &[u8]) -> Result<(), StoreError> {
        while !content.is_empty() {
            if self.buffer.len() == DOCUMENT_TRANSFER_BYTES {
                self.flush().await?;
            }
            let room = DOCUMENT_TRANSFER_BYTES - self.buffer.len();
            let (taken, rest) = content.split_at(room.min(content.len()));
            self.buffer.extend_from_slice(taken);
            content = rest;
        }
        Ok(())
    }

    /// Sends the buffer. Callers do so once, after the last write.
    pub async fn flush(&mut self) -> Result<(), StoreError> {
        let content = Bytes::from(std::mem::take(&mut self.buffer));
        self.hasher.update(&content);
        let range = StoredDocument {
            content,
            ..self.next.clone()
        };
        self.next.offset += range.content.len() as u64;
        self.is_open = true;
        self.replicated
            .send(DocumentIntent::Append, range)
            .await
            .map(drop)
    }

    /// The hash of the flushed content.
    pub fn hash(&self) -> String {
        self.hasher.finalize().to_hex().to_string()
    }

    /// Moves the flushed content to the partition of this id. A form may name the id after the file.
    pub async fn move_to(self, id: &str) -> Result<Transfer, StoreError> {
        if self.replicated.partition(id).await? == self.partition {
            return Ok(self);
        }
        let source = StoredDocument {
            size: self.next.offset,
            content_hash: self.hash(),
            ..self.next.clone()
        };
        let mut content = self.replicated.download(&source).await?;
        let mut moved = self.replicated.begin(id).await?;
        while let Some(range) = content.next().await {
            moved.write(&range?).await?;
        }
        moved.flush().await?;
        Ok(moved)
    }

    /// Creates or imports a document with the flushed content.
    pub async fn commit(
        mut self,
        intent: DocumentIntent,
        mut document: StoredDocument,
    ) -> Result<(), StoreError> {
        document.upload_id.clone_from(&self.next.upload_id);
        self.replicated.send(intent, document).await?;
        self.is_open = false;
        Ok(())
    }
}

impl Drop for Transfer {
    fn drop(&mut self) {
        if self.is_open
            && let Ok(runtime) = Handle::try_current()
        {
            let (replicated, upload) = (self.replicated.clone(), self.next.clone());
            // If this fails, the partition removes the upload at its deadline.
            runtime.spawn(async move { replicated.send(DocumentIntent::Abort, upload).await });
        }
    }
}
