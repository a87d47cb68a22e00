//! Applies the journal to a partition's restored state. Nothing is evaluated: the writes of the
//! batches are folded in memory, so that only the last one of each key remains, and are written to
//! the store as few large sorted runs.
//!
//! **Invariants**
//! - Memory is bounded, however long the journal is: by [`RUN_BYTES`] three times for each of
//!   [`PARTITIONS_AT_ONCE`].
//! - The bookkeeping is written last, when the whole journal was read and checked.

use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, sync_channel};
use std::thread;

use bytes::Bytes;
use prost::Message as _;
use skep_backup::journal::{Moment, Reached, read_journal};
use skep_backup::{
    Cancel, PartitionId, PartitionManifest, Progress, RestoreError, RetryPolicy, SinkError,
};
use skep_blob::BlobRef;
use skep_data_dir::partition_directory;
use skep_governor::{Kind, give_way, work};
use skep_partition::replay::fold_batch;
use skep_partition::{Bookkeeping, LocalPosition};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::{CUT_KEY, Cut, CutId, LogEntry};
use skep_state::{Layer, Op, StateError, Store as _};
use skep_store::{PartitionStore, StoreOptions};
use tokio::runtime::Handle;

/// Memory of the writes that become one run. The larger it is, the more writes cancel each other
/// out, and the fewer runs have to be merged.
const RUN_BYTES: usize = 64 << 20;
/// Partitions whose journals are applied at the same time. Each keeps two cores busy.
pub const PARTITIONS_AT_ONCE: usize = 4;
/// Log entries are passed from thread to thread in bundles of this size: most are so small that
/// waking a thread would cost more than applying one.
const BUNDLE_BYTES: usize = 256 << 10;
/// Bundles that were read and are not folded yet.
const BUNDLES_AHEAD: usize = 4;

/// The batches of a journal, in bundles.
pub type Bundles = Receiver<Vec<Bytes>>;

/// The partition from which one takes its content: itself, unless the restore point lacks it.
pub fn source(partition: PartitionId, counted: u32) -> PartitionId {
    match partition.0 > counted {
        true => PartitionId(DEPLOYMENT_PARTITION.0),
        false => partition,
    }
}

/// The journal of a partition up to a moment.
pub struct Journal {
    /// The backup store.
    pub store: BlobRef,
    /// Where the journal ends, and which backup it continues.
    pub moment: Arc<Moment>,
    /// The partition. One that the moment lacks takes its part of partition 1's journal.
    pub partition: PartitionId,
    /// Is told how much was read.
    pub progress: Arc<dyn Progress>,
    /// Applies to each call to the store.
    pub retry: RetryPolicy,
    /// Stops the restore.
    pub cancel: Cancel,
}

impl Journal {
    /// Applies the journal to the partition's state below `staging`, which the backup has filled.
    /// Blocks.
    pub fn apply(&self, staging: &Path, runtime: &Handle) -> Result<(), RestoreError> {
        let failed = |detail: String| RestoreError::Sink {
            partition: self.partition,
            detail,
        };
        let directory = partition_directory(staging, self.partition.0);
        let store = PartitionStore::open(&directory, &StoreOptions::default());
        let store = store.map_err(|error| failed(error.to_string()))?;
        let is_added = self.source() != self.partition;
        let folding = |bundles| fold(&store, bundles, RUN_BYTES, is_added);
        let (mut rest, reached) = self.read(runtime, folding)?;
        Bookkeeping::read(&store)
            .and_then(|applied| note_reached(applied, &mut rest, &reached))
            .map_err(|error| failed(error.to_string()))?;
        note_cut(&mut rest, self.moment.cut.unwrap_or(CutId::NONE));
        write(&store, &rest).map_err(|error| failed(error.to_string()))
    }

    /// The partition whose journal is read.
    fn source(&self) -> PartitionId {
        source(self.partition, self.moment.partition_count())
    }

    /// Reads the batches, and passes them to `take`, which runs on another thread. What `take` has
    /// made counts only if this returns it: the journal may turn out to be damaged later.
    pub fn read<T: Send>(
        &self,
        runtime: &Handle,
        take: impl FnOnce(Bundles) -> Result<T, String> + Send,
    ) -> Result<(T, Reached), RestoreError> {
        let (bundles, received) = sync_channel(BUNDLES_AHEAD);
        thread::scope(|scope| {
            let taking = scope.spawn(move || take(received));
            let mut share = Share::of(self);
            let (mut bundle, mut bytes) = (Vec::new(), 0);
            let mut emit = |entry: Bytes| {
                bytes += entry.len();
                if bytes < BUNDLE_BYTES {
                    bundle.push(entry);
                    return Ok(());
                }
                share.has_come_to(&entry);
                bundle.push(entry);
                bytes = 0;
                bundles
                    .send(std::mem::take(&mut bundle))
                    .map_err(|_| SinkError {
                        detail: "the state cannot be written".to_owned(),
                    })
            };
            let read = runtime.block_on(async {
                let (store, moment, source) = (&self.store, &*self.moment, self.source());
                tokio::select! {
                    biased;
                    () = self.cancel.cancelled() => Err(RestoreError::Cancelled),
                    read = read_journal(store, moment, source, &self.retry, &mut emit) => read,
                }
            });
            // If the receiver has failed, it tells why below.
            if read.is_ok() && bundles.send(bundle).is_ok() {
                share.tell(share.bytes);
            }
            drop(bundles);
            let taken = taking.join().unwrap_or_else(|_| {
                Err("an internal check has failed, which the log above shows".to_owned())
            });
            match (taken, read) {
                (Ok(taken), Ok(reached)) => Ok((taken, reached)),
                // Reading has stopped for this reason.
                (Err(detail), Ok(_) | Err(RestoreError::Sink { .. })) => Err(RestoreError::Sink {
                    partition: self.partition,
                    detail,
                }),
                (_, Err(error)) => Err(error),
            }
        })
    }
}

/// Adds the bookkeeping to the last writes of a journal, which `applied` does not cover yet.
pub fn note_reached(
    mut applied: Bookkeeping,
    writes: &mut Layer,
    reached: &Reached,
) -> Result<Bookkeeping, StateError> {
    applied.adopt_level_of(writes)?;
    applied.epoch = reached.epoch.0;
    applied.sequence = reached.sequence.0;
    applied.position = reached.position.0;
    applied.time = reached.time;
    put(writes, applied.to_pair());
    Ok(applied)
}

/// Adds the cut at which a restored state ends.
pub fn note_cut(writes: &mut Layer, id: CutId) {
    let cut = Cut { id, is_last: false };
    writes.write(Bytes::from_static(&CUT_KEY), Op::Put(cut.encode()));
}

/// Adds a pair.
pub fn put(writes: &mut Layer, (key, value): (Vec<u8>, Vec<u8>)) {
    writes.write(&key[..], Op::Put(value.into()));
}

/// Tells how much of a journal was read, as if it had been written evenly over its time.
struct Share<'a> {
    journal: &'a Journal,
    /// The stored bytes of the whole journal.
    bytes: u64,
    /// When the journal begins, and how long it goes on, in milliseconds.
    time: (u64, u64),
    told: u64,
}

impl Share<'_> {
    fn of(journal: &Journal) -> Share<'_> {
        let base = journal.moment.base.partitions.first();
        let began = base.map_or(0, PartitionManifest::restored_time_ms);
        Share {
            journal,
            bytes: journal.moment.journal_bytes(journal.source()),
            time: (began, journal.moment.time_ms.saturating_sub(began).max(1)),
            told: 0,
        }
    }

    fn has_come_to(&mut self, entry: &[u8]) {
        let header = LogEntry::decode_header(entry).ok().flatten();
        let time = header.map_or(0, |header| header.time.max(0).unsigned_abs());
        let (began, all) = self.time;
        let done = time.saturating_sub(began).min(all);
        let bytes = u128::from(self.bytes) * u128::from(done) / u128::from(all);
        self.tell(u64::try_from(bytes).unwrap_or(self.bytes));
    }

    fn tell(&mut self, bytes: u64) {
        if bytes > self.told {
            let (progress, partition) = (&self.journal.progress, self.journal.partition);
            progress.advance(partition, 0, bytes - self.told);
            self.told = bytes;
        }
    }
}

/// Folds the writes of all entries, and writes them to the store in runs of about this size, except
/// for the last ones, which it returns. A partition that is added takes only its part.
fn fold(
    store: &PartitionStore,
    bundles: Bundles,
    run_bytes: usize,
    is_added: bool,
) -> Result<Layer, String> {
    thread::scope(|scope| {
        let (full, received) = sync_channel::<Layer>(0);
        let writing = scope.spawn(move || {
            let mut layers = received.into_iter();
            layers.try_for_each(|layer| {
                let _work = work(Kind::Backup);
                write(store, &layer)
            })
        });
        let mut layer = Layer::default();
        for bundle in bundles {
            add_all(&mut layer, &bundle, is_added)?;
            if layer.bytes() >= run_bytes && full.send(layer.take()).is_err() {
                // The store has failed.
                break;
            }
        }
        drop(full);
        match writing.join() {
            Ok(written) => written.map_err(|error| error.to_string())?,
            Err(_) => return Err("the store has failed, as the log above shows".to_owned()),
        }
        Ok(layer)
    })
}

/// Adds entries as background work: a running cluster may be restoring what it goes back to.
fn add_all(layer: &mut Layer, entries: &[Bytes], is_added: bool) -> Result<(), String> {
    let _work = work(Kind::Backup);
    for entry in entries {
        fold_batch(layer, entry, is_added).map_err(|error| error.to_string())?;
        give_way();
    }
    Ok(())
}

/// Writes to a store that is being restored.
pub fn write(store: &PartitionStore, layer: &Layer) -> Result<(), StateError> {
    let writes = layer.iter();
    let mut writes = writes.map(|(key, op)| (key, op.value().map(AsRef::as_ref)));
    store.write(&mut writes, &LocalPosition::RESTORED.encode_to_vec().into())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use std::collections::BTreeMap;

    use skep_protocol::{Batch, BatchHeader, CheckpointId, Epoch, Position, Sequence, WriteOp};
    use skep_state::Read as _;

    use super::*;

    const KEYS: u64 = 50;

    fn entry(writes: Vec<(Bytes, WriteOp)>) -> Bytes {
        let header = BatchHeader {
            epoch: Epoch(1),
            sequence: Sequence(1),
            time: 0,
            first_position: Position(1),
            checkpoint: CheckpointId::NONE,
        };
        let batch = Batch {
            header,
            records: Vec::new(),
            writes,
        };
        LogEntry::Batch(batch).encode()
    }

    /// However the journal is divided into runs, the last write of each key counts.
    #[test]
    fn folded_runs_have_the_last_write_of_each_key() {
        let directory = tempfile::tempdir().unwrap();
        for run_bytes in [1_000, RUN_BYTES] {
            let directory = directory.path().join(run_bytes.to_string());
            let store = PartitionStore::open(&directory, &StoreOptions::default()).unwrap();
            let mut expected = BTreeMap::<u64, Bytes>::new();
            let (entries, received) = sync_channel(1000);
            for number in 0..400_u64 {
                let key = number * number * 7 % KEYS;
                let value = Bytes::copy_from_slice(&number.to_le_bytes());
                let op = match expected.remove(&key) {
                    Some(_) if number % 3 == 0 => WriteOp::Delete,
                    Some(_) => WriteOp::Put(value.clone()),
                    None => WriteOp::Insert(value.clone()),
                };
                if op != WriteOp::Delete {
                    expected.insert(key, value);
                }
                let key = Bytes::from(vec![20, key as u8]);
                entries.send(vec![entry(vec![(key, op)])]).unwrap();
            }
            drop(entries);
            let rest = fold(&store, received, run_bytes, false).unwrap();
            assert!(rest.bytes() < run_bytes);
            write(&store, &rest).unwrap();
            for key in 0..KEYS {
                let found = store.get(&[20, key as u8]).unwrap();
                assert_eq!(found.as_ref(), expected.get(&key), "{key} in {run_bytes}");
            }
        }
    }

    #[test]
    fn an_unreadable_entry_ends_the_fold() {
        let directory = tempfile::tempdir().unwrap();
        let store = PartitionStore::open(directory.path(), &StoreOptions::default()).unwrap();
        let (entries, received) = sync_channel(1);
        let whole = entry(vec![(Bytes::from_static(&[20]), WriteOp::Delete)]);
        entries.send(vec![whole.slice(..whole.len() - 1)]).unwrap();
        drop(entries);
        assert!(fold(&store, received, RUN_BYTES, false).is_err());
    }
}
