//! Removes the bytes of deleted history from the log and the stores. An index rewrites its own files.
//!
//! Nothing is stored: after a start, the last deletion that an index knows of is erased once more.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use skep_admin::conditions::Kind;
use skep_cluster::local_partitions::LocalPartitions;
use skep_log::GroupId;
use skep_partition::Event;
use skep_partition::admission::DiskSpace;
use skep_protocol::{PartitionId, Position};
use tracing::info;

use super::BrokerParts;
use super::conditions::Findings;
use super::pressure::COMPACTED_BYTES;

const INTERVAL: Duration = Duration::from_secs(10);
/// The manual promises this time.
const DEADLINE: Duration = Duration::from_hours(24);
/// Deletions share a compaction: it waits a second for so many bytes of the store, 18 hours at most.
const BYTES_PER_SECOND: u64 = 32 << 10;
/// The least time between two erasures of a partition.
const PAUSE: Duration = Duration::from_mins(10);

#[derive(Default)]
struct Progress {
    /// The last deletion that is erased, and when that was.
    erased: Option<(Position, Instant)>,
    /// When the oldest deletion after it was noticed.
    since: Option<Instant>,
    /// The last deletion that the index has shown.
    newest: Option<Position>,
    /// A deletion, and the end of the log after it, up to which entries have yet to be purged.
    due: Option<(Position, u64)>,
    obstacle: Option<&'static str>,
}

#[derive(Default)]
pub(super) struct Erasure {
    partitions: BTreeMap<PartitionId, Progress>,
    looked_at: Option<Instant>,
    log_since: Option<Instant>,
}

const LOG_IS_HELD: &str = "an exporter, the log archive or another replica still needs the log";

impl Erasure {
    pub fn advance(
        &mut self,
        local: &LocalPartitions,
        broker: &BrokerParts,
        findings: &mut Findings,
        now: Instant,
    ) {
        if self.looked_at.is_none_or(|at| now - at >= INTERVAL) {
            self.looked_at = Some(now);
            self.log_since.take_if(|_| !broker.log.is_erasing());
            self.partitions
                .retain(|id, _| local.partitions.get(*id).is_some());
            for (id, shown) in local.indexes.get().map(|it| it.all()).unwrap_or_default() {
                let last = shown.index().and_then(|index| index.last_deletion());
                if let Some(since) =
                    self.partitions
                        .entry(id)
                        .or_default()
                        .advance(id, last, (local, broker), now)
                {
                    self.log_since.get_or_insert(since);
                }
            }
        }
        let is_late = |since: Option<Instant>| since.is_some_and(|since| now - since > DEADLINE);
        for (id, progress) in self.partitions.iter().filter(|(_, it)| is_late(it.since)) {
            if let Some(obstacle) = progress.obstacle {
                findings.add(
                    Kind::ErasureDelayed,
                    format!("Deleted history of partition {id} is still on the disk: {obstacle}"),
                );
            }
        }
        if is_late(self.log_since) {
            findings.add(
                Kind::ErasureDelayed,
                format!("Deleted history is still on the disk: {LOG_IS_HELD}"),
            );
        }
    }
}

impl Progress {
    /// If it begins an erasure, returns since when that was needed.
    fn advance(
        &mut self,
        id: PartitionId,
        last: Option<Position>,
        (local, broker): (&LocalPartitions, &BrokerParts),
        now: Instant,
    ) -> Option<Instant> {
        self.newest = self.newest.max(last);
        let position = self
            .newest
            .filter(|it| self.erased.is_none_or(|(erased, _)| *it > erased))?;
        let since = *self.since.get_or_insert(now);
        let (partition, log) = (local.partitions.get(id)?, broker.log.group(GroupId(id.0)));
        let store = partition.store()?;
        let bytes = store.stats().disk_bytes;
        let delay = Duration::from_secs(bytes.min(COMPACTED_BYTES.end) / BYTES_PER_SECOND);
        if now - since < delay || self.erased.is_some_and(|(_, at)| now - at < PAUSE) {
            return None;
        }
        let (position, end) = *self.due.get_or_insert((position, log.next_index().ok()?));
        let free = local
            .observations
            .lock()
            .space
            .map_or(0, |space| space.free);
        // The store has all that the log has purged, and with it the end of the instance.
        self.obstacle = if log.first_index().ok()? + 1 < end {
            partition.inbox.push(Event::ReleaseLog);
            Some(LOG_IS_HELD)
        } else if partition.inbox.admission.disk() > DiskSpace::Enough || bytes > free / 2 {
            Some("there is too little free space to rewrite the files")
        } else if bytes > COMPACTED_BYTES.end {
            Some("its state exceeds 2 GB, so that a full compaction would hold up commands")
        } else {
            None
        };
        if self.obstacle.is_some() {
            return None;
        }
        info!(
            partition = id.0,
            "erasing deleted history from the log and the state"
        );
        broker.log.erase();
        store.compact_fully(&broker.write_back);
        (self.erased, self.since, self.due) = (Some((position, now)), None, None);
        Some(since)
    }
}
