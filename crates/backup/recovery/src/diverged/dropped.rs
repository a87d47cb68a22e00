//! Counts the work in the log archive that a restore point lacks. This serves restores for which no
//! search index can answer: offline ones, and those of a cluster that has lost its data.
//!
//! **Invariants**
//! - The counts are lower bounds: the store does not know of work that has not reached it.
//! - Record positions decide what follows the restore point, not clocks.

use std::sync::Arc;
use std::time::Duration;

use antidote::Mutex;
use futures::{StreamExt, TryStreamExt, stream};
use skep_admin::Dropped;
use skep_backup::history::{Ancestry, History, Planner, Search};
use skep_backup::journal::Moment;
use skep_backup::{PartitionId, RestoreError, RetryPolicy};
use skep_blob::BlobRef;
use skep_protocol::Position;
use skep_system::clock::now_ms;
use tokio::time::{Instant, timeout_at};

use super::limits::PARTITIONS_COUNTED_AT_ONCE;
use super::tally::Tally;
use crate::past::{PastError, decode};
use crate::planning::{WantedPoint, plan};
use crate::restore::blocking;

/// Compares a restore point with the timeline that has the newest state. After `limit`, it returns
/// what it has counted so far.
pub async fn archived_after(
    store: &BlobRef,
    (point, timeline): (WantedPoint, Option<u32>),
    limit: Duration,
) -> Result<Dropped, PastError> {
    let end = Instant::now() + limit;
    let too_slow = || PastError::Unreachable("the backup store does not answer in time".to_owned());
    let planned = timeout_at(end, Box::pin(Comparison::plan(store, point, timeline))).await;
    let comparison = planned.map_err(|_| too_slow())??;
    // Work that the operator has chosen to drop is not offered again.
    let tally = Arc::new(Mutex::new(Tally::new(comparison.is_newest)));
    let partitions = stream::iter(1..=comparison.partitions)
        .map(|partition| comparison.count(PartitionId(partition), &tally))
        .buffer_unordered(PARTITIONS_COUNTED_AT_ONCE);
    let counted = timeout_at(end, partitions.try_collect::<()>()).await;
    let counted = counted.unwrap_or_else(|_| Err(too_slow()));
    let tally = std::mem::take(&mut *tally.lock());
    let dropped = tally.finish(comparison.timeline, counted.is_ok());
    match counted {
        Err(error) if dropped.work.is_empty() => Err(error),
        _ => Ok(dropped),
    }
}

struct Comparison<'a> {
    store: &'a BlobRef,
    history: History,
    point: Moment,
    /// The timeline whose work is dropped, its log, and its number of partitions.
    timeline: u32,
    log: String,
    partitions: u32,
    is_newest: bool,
}

impl<'a> Comparison<'a> {
    async fn plan(
        store: &'a BlobRef,
        point: WantedPoint,
        timeline: Option<u32>,
    ) -> Result<Comparison<'a>, PastError> {
        let search = Search::any(now_ms(), RetryPolicy::default());
        let mut planner = Planner::open(&**store, search).await?;
        let point = plan(&mut planner, point, timeline).await?.moment;
        let newest = planner.newest().await?;
        let history = planner.recorded().history.across_rollbacks();
        let last = history.get(newest.timeline);
        let last = last.and_then(|one| history.last_of(&one.log));
        let Some(last) = last.filter(|_| point.timeline.is_some()) else {
            let text = "no log archive continues this backup";
            return Err(PastError::Invalid(text.to_owned()));
        };
        let name = |one: &Moment| (one.base.cluster.backup_id, one.cut);
        Ok(Comparison {
            store,
            timeline: last.number,
            log: last.log.clone(),
            partitions: newest.moment.partition_count(),
            is_newest: name(&point) == name(&newest.moment),
            history,
            point,
        })
    }

    /// The position of the last record of the timeline that the restore point has too.
    async fn shared(&self, archive: &Ancestry) -> Result<Option<Position>, RestoreError> {
        let log = self.point.timeline.as_deref().unwrap_or_default();
        let root = |log| self.history.ancestry(self.history.last_of(log)?).last();
        if root(log) != root(&self.log) {
            return Ok(Some(Position(0)));
        }
        let own = self
            .point
            .position(&**self.store, archive.partition)
            .await?;
        Ok(own.min(archive.agreement(log).await?))
    }

    async fn count(
        &self,
        partition: PartitionId,
        tally: &Arc<Mutex<Tally>>,
    ) -> Result<(), PastError> {
        let archive = Ancestry {
            store: Arc::clone(self.store),
            history: self.history.clone(),
            log: self.log.clone(),
            partition,
        };
        let shared = self.shared(&archive).await?.ok_or_else(|| {
            PastError::Invalid(format!(
                "the log archive of partition {partition} does not have the restore point"
            ))
        })?;
        let after = match shared {
            Position(0) => archive.beginning().await?,
            shared => shared,
        };
        let mut archive = archive.read_after(after).await?;
        while let Some(read) = archive.read().await? {
            let tally = Arc::clone(tally);
            let adding = blocking(move || {
                Ok(read.batches.iter().try_for_each(|(entry, _)| {
                    decode(entry).map(|batch| tally.lock().add(&batch.records, partition.0))
                }))
            });
            adding.await??;
        }
        tally.lock().has_gap |= archive.gap().is_some();
        Ok(())
    }
}
