//! Writes the content of a backup into a partition's new store, and inserts the pairs that come
//! from the manifest.

use std::collections::BTreeMap;
use std::path::Path;

use prost::Message as _;
use skep_backup::chunk::PairRun;
use skep_backup::{PartitionManifest, RestoreError, RestoreSink, SinkError};
use skep_data_dir::partition_directory;
use skep_engine::tables::{added_partition, checkpoint};
use skep_partition::{Bookkeeping, LocalPosition};
use skep_protocol::{CheckpointId, Position};
use skep_store::{BulkLoad, PartitionStore, StoreOptions};

/// A partition's store that is being loaded.
pub struct StoreSink {
    load: Option<BulkLoad>,
    /// The bookkeeping pairs, by key.
    bookkeeping: BTreeMap<Vec<u8>, Vec<u8>>,
    /// Whether the backup lacks the partition, which then takes its part of partition 1's content.
    is_added: bool,
}

impl StoreSink {
    /// Begins a store below `staging`.
    pub fn begin(staging: &Path, manifest: &PartitionManifest) -> Result<StoreSink, RestoreError> {
        let identity = &manifest.identity;
        let directory = partition_directory(staging, identity.partition.0);
        let sink_error = |detail: String| RestoreError::Sink {
            partition: identity.partition,
            detail,
        };
        std::fs::create_dir_all(&directory).map_err(|error| sink_error(error.to_string()))?;
        let load = PartitionStore::bulk_load(&directory, &StoreOptions::default())
            .map_err(|error| sink_error(error.to_string()))?;
        let (progress, latest) = bookkeeping(manifest);
        Ok(StoreSink {
            load: Some(load),
            bookkeeping: BTreeMap::from([progress.to_pair(), latest.to_pair()]),
            is_added: identity.partition.0 > identity.partition_count,
        })
    }

    /// Writes the bookkeeping pairs before `key`.
    fn write_bookkeeping(&mut self, key: Option<&[u8]>) -> Result<(), SinkError> {
        while let Some(entry) = self.bookkeeping.first_entry() {
            if key.is_some_and(|key| entry.key().as_slice() >= key) {
                break;
            }
            let (key, value) = entry.remove_entry();
            self.write_pairs(&mut std::iter::once((key.as_slice(), value.as_slice())))?;
        }
        Ok(())
    }

    fn write_pairs<'a>(
        &mut self,
        pairs: &mut dyn Iterator<Item = (&'a [u8], &'a [u8])>,
    ) -> Result<(), SinkError> {
        let load = self.load.as_mut().ok_or_else(|| SinkError {
            detail: "the store is finished already".to_owned(),
        })?;
        load.write_sorted(pairs).map_err(|error| SinkError {
            detail: error.to_string(),
        })
    }
}

/// The bookkeeping of a restored backup, which its chunks leave out.
pub fn bookkeeping(manifest: &PartitionManifest) -> (Bookkeeping, checkpoint::Checkpoint) {
    let identity = &manifest.identity;
    let position = Position(identity.checkpoint_position as i64);
    let progress = Bookkeeping {
        epoch: identity.epoch,
        sequence: 0,
        position: position.0,
        time: manifest.restored_time_ms() as i64,
        state_version: identity.state_version,
    };
    let latest = checkpoint::Checkpoint {
        id: CheckpointId::from(identity.backup_id),
        position,
        // No message of the former cluster reaches a restored one, so all partitions start over.
        generation: 0,
    };
    (progress, latest)
}

fn failed(error: &impl ToString) -> SinkError {
    SinkError {
        detail: error.to_string(),
    }
}

impl RestoreSink for StoreSink {
    fn write(&mut self, pairs: &PairRun) -> Result<(), SinkError> {
        // Nearly all runs need no look at each pair.
        let (_, last) = pairs.ends();
        let next = self.bookkeeping.keys().next();
        if !self.is_added && next.is_none_or(|next| Some(next.as_slice()) > last) {
            return self.write_pairs(&mut pairs.iter());
        }
        let mut pending: Vec<(&[u8], &[u8])> = Vec::with_capacity(pairs.len());
        for (key, value) in pairs.iter() {
            let takes = || added_partition::takes(key, value);
            if self.is_added && !takes().map_err(|error| failed(&error))? {
                continue;
            }
            if self
                .bookkeeping
                .first_key_value()
                .is_some_and(|(first, _)| first.as_slice() < key)
            {
                self.write_pairs(&mut pending.drain(..))?;
                self.write_bookkeeping(Some(key))?;
            }
            pending.push((key, value));
        }
        self.write_pairs(&mut pending.drain(..))
    }

    fn finish(&mut self) -> Result<(), SinkError> {
        self.write_bookkeeping(None)?;
        let load = self.load.take().ok_or_else(|| SinkError {
            detail: "the store is finished already".to_owned(),
        })?;
        load.finish(&LocalPosition::RESTORED.encode_to_vec().into())
            .map_err(|error| SinkError {
                detail: error.to_string(),
            })
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use std::sync::Arc;

    use skep_backup::{
        BackupId, Base, Cancel, Content, ContentError, PartitionId, PartitionIdentity, RetryPolicy,
        UploadOptions, UploadRequest, Visit, find_restorable, publish, upload_chunks,
    };
    use skep_blob::{BlobRef, MemoryBlobStore};

    use super::*;

    struct Nothing;

    impl Content for Nothing {
        fn scan(
            &self,
            _: &[u8],
            _: &mut dyn FnMut(&[u8], &[u8]) -> Visit,
        ) -> Result<(), ContentError> {
            Ok(())
        }
    }

    #[tokio::test]
    async fn restored_clock_starts_at_the_time_of_the_checkpoint() {
        const TIME: u64 = 1_700_000_000_000;
        const DAY: u64 = 24 * 60 * 60 * 1_000;
        let store: BlobRef = Arc::new(MemoryBlobStore::new());
        let request = UploadRequest {
            identity: PartitionIdentity {
                cluster_id: "test".to_owned(),
                backup_id: BackupId::new(7),
                partition: PartitionId(1),
                partition_count: 1,
                message_partitions: None,
                state_version: Bookkeeping::VERSION,
                broker_version: "test".to_owned(),
                node_id: 0,
                checkpoint_position: 9,
                epoch: 3,
                snapshot_id: None,
            },
            content: Arc::new(Nothing),
            base: Base::None,
            checkpoint_time_ms: TIME,
            // The uploader's clock is wrong.
            now_ms: Arc::new(|| TIME + DAY),
            index: None,
            log: None,
            cancel: Cancel::new(),
        };
        let options = UploadOptions::default();
        let draft = upload_chunks(&store, &request, &options).await.unwrap();
        publish(&store, draft, &options, &request.cancel)
            .await
            .unwrap();

        let retry = RetryPolicy::never();
        let version = Bookkeeping::VERSION;
        let found = find_restorable(&*store, BackupId::new(7), 1, version, TIME, &retry).await;
        let directory = tempfile::tempdir().unwrap();
        let sink = StoreSink::begin(directory.path(), &found.unwrap().partitions[0]).unwrap();
        let (key, _) = Bookkeeping::default().to_pair();
        let restored = Bookkeeping::decode(sink.bookkeeping[&key].as_slice()).unwrap();
        assert_eq!(restored.time, TIME as i64);
    }
}
