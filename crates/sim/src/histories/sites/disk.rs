//! The data of a standby broker, in memory. It records every state that it has had.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use skep_backup::history::Timeline;
use skep_backup::journal::{Moment, read_journal};
use skep_backup::{
    BackupId, Cancel, PartitionId, RestorableBackup, RestoreError, RetryPolicy, compare_content,
    verify_state,
};
use skep_blob::BlobRef;
use skep_protocol::{CheckpointId, CutId, LogEntry};
use skep_standby::follow::{Cursor, Data, Step, Verdict};
use skep_system::clock::Clock;

use super::lock;
use crate::histories::ledger::State;
use crate::histories::partition::{Orders, Partition};
use crate::histories::restores::read;
use crate::histories::stores::WallClock;
use crate::violation::Violation;

/// The key of a pair that no order has written.
const CORRUPTION: u64 = 0;

type Done<'a> = BoxFuture<'a, Result<(), RestoreError>>;

pub struct Change {
    pub orders: BTreeMap<u64, State>,
    pub cursor: Cursor,
    pub now_ms: u64,
    pub is_rebase: bool,
}

/// What survives a kill.
#[derive(Default)]
pub struct Disk {
    pub cursor: Option<Cursor>,
    pub partitions: Vec<Partition>,
    mismatch: Option<(BackupId, String)>,
    /// With the key ceiling.
    pub sealed: Option<(Timeline, u64)>,
    /// Those that are not checked yet.
    pub changes: Vec<Change>,
    pub violation: Option<Violation>,
}

impl Disk {
    pub fn corrupt(&mut self) {
        self.partitions[0].orders.0.insert(CORRUPTION, 0);
    }

    pub fn is_corrupt(&self) -> bool {
        self.partitions
            .iter()
            .any(|one| one.orders.0.contains_key(&CORRUPTION))
    }

    pub fn set(
        &mut self,
        partitions: Vec<Partition>,
        cursor: &Cursor,
        now_ms: u64,
        is_rebase: bool,
    ) {
        let orders = partitions.iter().flat_map(|one| one.orders.0.clone());
        let orders = orders.filter(|(key, _)| *key != CORRUPTION).collect();
        self.changes.push(Change {
            orders,
            cursor: cursor.clone(),
            now_ms,
            is_rebase,
        });
        (self.partitions, self.cursor) = (partitions, Some(cursor.clone()));
    }
}

/// A disk in a running broker.
pub struct Mounted {
    pub disk: Arc<Mutex<Disk>>,
    pub store: BlobRef,
    /// The same without latency and faults.
    pub bucket: BlobRef,
    pub clock: Arc<WallClock>,
    pub frozen: Mutex<BTreeMap<BackupId, Vec<Orders>>>,
}

/// Completes work that only waits for threads, while no other task runs.
fn at_once<T>(work: impl Future<Output = T>) -> T {
    let mut work = Box::pin(tokio::task::unconstrained(work));
    loop {
        match work.as_mut().now_or_never() {
            Some(result) => return result,
            None => std::thread::sleep(std::time::Duration::from_micros(20)),
        }
    }
}

impl Data for Mounted {
    fn cursor(&self) -> Option<Cursor> {
        lock(&self.disk).cursor.clone()
    }

    fn advance<'a>(&'a self, step: &'a Step) -> Done<'a> {
        Box::pin(async move {
            let mut partitions = lock(&self.disk).partitions.clone();
            let mut frozen = BTreeMap::<_, Vec<_>>::new();
            for (id, partition) in (1..).zip(&mut partitions) {
                let (id, mut orders) = (PartitionId(id), partition.orders.clone());
                if step
                    .start(id)
                    .is_some_and(|start| start.position != partition.end.position)
                {
                    let detail = format!(
                        "a step to {:?} does not begin at {:?}",
                        step.to, partition.end
                    );
                    lock(&self.disk).violation = Some(Violation::new("cut", detail));
                }
                let mut apply = |entry: Bytes| {
                    orders.apply(&entry);
                    if let Ok(Some(header)) = LogEntry::decode_header(&entry)
                        && header.checkpoint != CheckpointId::NONE
                    {
                        let backup = BackupId(header.checkpoint.0 as u64);
                        frozen.entry(backup).or_default().push(orders.clone());
                    }
                    Ok(())
                };
                let reached = step
                    .read(&self.store, id, &RetryPolicy::never(), &mut apply)
                    .await?;
                *partition = Partition::restored(orders, &reached, CutId(step.to.cut));
            }
            lock(&self.frozen).append(&mut frozen);
            lock(&self.disk).set(partitions, &step.to, self.clock.now_ms(), false);
            Ok(())
        })
    }

    fn rebase<'a>(&'a self, moment: &'a Moment, cursor: &'a Cursor, cancel: Cancel) -> Done<'a> {
        Box::pin(async move {
            // Simulated time stands still while the thread of a restore runs, so the requests that
            // take time and may fail come first.
            let retry = &RetryPolicy::never();
            for store in [&self.store, &self.bucket] {
                verify_state(&**store, &moment.base.partitions, retry).await?;
                for id in 1..=cursor.partition_count {
                    read_journal(store, moment, PartitionId(id), retry, &mut |_| Ok(())).await?;
                }
            }
            if cancel.is_cancelled() {
                return Err(RestoreError::Cancelled);
            }
            let partitions = at_once(read(&self.bucket, moment))?;
            lock(&self.frozen).clear();
            let mut disk = lock(&self.disk);
            disk.mismatch = None;
            disk.set(partitions, cursor, self.clock.now_ms(), true);
            Ok(())
        })
    }

    fn checkpoints(&self) -> Vec<BackupId> {
        lock(&self.frozen).keys().copied().collect()
    }

    fn verify<'a>(&'a self, backup: &'a RestorableBackup) -> BoxFuture<'a, Verdict> {
        Box::pin(async move {
            let id = backup.cluster.backup_id;
            let Some(views) = lock(&self.frozen).get(&id).cloned() else {
                return Verdict::Skipped("a rebase has dropped it".to_owned());
            };
            for (view, manifest) in views.into_iter().zip(&backup.partitions) {
                let compared = at_once(compare_content(Arc::new(view), manifest, &Cancel::new()));
                if let Some(mismatch) = compared.expect("memory can be read") {
                    let (mut disk, detail) =
                        (lock(&self.disk), format!("backup {id}: {mismatch:?}"));
                    if !disk.is_corrupt() {
                        disk.violation = Some(Violation::new("verification", &detail));
                    }
                    disk.mismatch = Some((id, detail.clone()));
                    return Verdict::Mismatch(detail);
                }
            }
            Verdict::Match
        })
    }

    fn mismatch(&self) -> Option<(BackupId, String)> {
        lock(&self.disk).mismatch.clone()
    }

    fn release(&self, checkpoint: BackupId) {
        lock(&self.frozen).remove(&checkpoint);
    }

    fn has_identity_of(&self, _: &str) -> bool {
        true
    }

    fn seal<'a>(&'a self, timeline: &'a Timeline, key_ceiling: u64) -> Done<'a> {
        Box::pin(async move {
            let mut disk = lock(&self.disk);
            // As in a broker, adopted data that has taken no step is loaded again.
            if disk.cursor.take_if(|cursor| !cursor.is_located()).is_some() {
                return Err(RestoreError::Internal("it is a primary's data".to_owned()));
            }
            disk.sealed = Some((timeline.clone(), key_ceiling));
            Ok(())
        })
    }
}
