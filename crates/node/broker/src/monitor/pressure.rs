//! Relieves what falls behind or fills up: slows new work for lagging consumers, and frees memory
//! and disk space.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use skep_admin::conditions::Kind;
use skep_cluster::local_partitions::LocalPartitions;
use skep_config::BrokerConfig;
use skep_consumers::index;
use skep_partition::Event;
use skep_partition::admission::{DiskSpace, Lag, Throttle};
use skep_protocol::PartitionId;
use skep_store::StoreStats;

use super::BrokerParts;
use super::conditions::Findings;

/// An index is late at this delay, or this percentage of its retention.
const INDEX_DELAY_MAX: Duration = Duration::from_secs(5);
const INDEX_PERCENT_MAX: u64 = 20;
/// The archive is late if this much lag remains right after an upload, beyond the last cut, and
/// also half its interval. Up to that, it keeps its RPO by uploading more often.
const UPLOAD_MAX: Duration = Duration::from_secs(1);
/// A smaller backlog is due to the store's latency, not to the load.
const ARCHIVE_BYTES_MIN: u64 = 1 << 20;
/// A channel is late at this age and length.
const OUTBOX_AGE_MS_MAX: i64 = 1_000;
const OUTBOX_LENGTH_MAX: u64 = 2_048;

const RECLAIM_INTERVAL: Duration = Duration::from_secs(3);
/// A store without a write for this long is at rest. A busy one is written every 15 s.
const REST: Duration = Duration::from_secs(20);
/// A smaller store is not worth a full compaction, and a larger one would block its writes too long.
pub(super) const COMPACTED_BYTES: std::ops::Range<u64> = 1 << 20..2 << 30;

pub(super) fn is_index_late(lag: &index::Lag) -> bool {
    lag.delay > INDEX_DELAY_MAX || lag.percent_held > INDEX_PERCENT_MAX
}

#[derive(Default)]
pub(super) struct Pressure {
    /// By partition, consumer and, for a channel, its target.
    throttles: BTreeMap<(PartitionId, Kind, u32), Throttle>,
    reclaimed_at: Option<Instant>,
    /// The lowest resident memory since free memory was last released.
    resident_min: u64,
    /// Since when each store is unchanged, and whether it was compacted since.
    stores: BTreeMap<PartitionId, (StoreStats, Instant, bool)>,
}

impl Pressure {
    pub fn throttle(
        &mut self,
        local: &LocalPartitions,
        config: &BrokerConfig,
        findings: &mut Findings,
        now: Instant,
    ) {
        let mut throttles = std::mem::take(&mut self.throttles);
        let lags = lags(local, config);
        for partition in local.partitions.iter() {
            let (id, admission, mut lowest) =
                (partition.id, &partition.inbox.admission, None::<f64>);
            for (key, lag) in lags
                .iter()
                .filter(|(key, _)| key.0 == id && partition.leads())
            {
                let mut throttle = throttles.remove(key).unwrap_or_default();
                throttle.observe(*lag, admission.stats().new_work, now);
                if let Some(rate) = throttle.rate() {
                    lowest = Some(lowest.map_or(rate, |other| other.min(rate)));
                    let consumer = match key.1 {
                        Kind::IndexBehind => "its index".to_owned(),
                        Kind::ArchiveBehind => "its log archive".to_owned(),
                        _ => format!("partition {}", key.2),
                    };
                    findings.add(key.1, format!("Partition {id} admits only {rate:.0} starts and messages a second, so that {consumer} keeps up"));
                }
                self.throttles.insert(*key, throttle);
            }
            admission.throttle(lowest);
            if let Some(waiting) = local.observations.lock().waiting.get_mut(&id) {
                waiting.rate_limit = lowest;
            }
        }
    }

    /// Beyond a third of the budget, releases free memory whenever the process has grown.
    pub fn release_memory(&mut self, budget: u64) {
        let resident = skep_system::process::resident_bytes().unwrap_or(0);
        self.resident_min = self.resident_min.min(resident);
        if resident > (budget / 3).max(self.resident_min + budget / 16) {
            skep_libc::release_free_memory();
            self.resident_min = resident;
        }
    }

    /// Compacts stores with much deleted data. On a nearly full disk, any is enough, and the log is
    /// released too.
    pub fn reclaim(&mut self, local: &LocalPartitions, broker: &BrokerParts, now: Instant) {
        if self
            .reclaimed_at
            .is_some_and(|at| now - at < RECLAIM_INTERVAL)
        {
            return;
        }
        self.reclaimed_at = Some(now);
        broker.log.flush_purges();
        let is_low = local
            .partitions
            .iter()
            .any(|one| one.inbox.admission.disk() > DiskSpace::Enough);
        let free = local
            .observations
            .lock()
            .space
            .map_or(0, |space| space.free);
        if is_low {
            local.role.indexes().inspect(|indexes| indexes.flush());
            local
                .partitions
                .iter()
                .for_each(|one| one.inbox.push(Event::ReleaseLog));
        }
        for (id, store) in local
            .partitions
            .iter()
            .filter_map(|one| Some((one.id, one.store()?)))
        {
            let stats = store.stats();
            let (before, since, is_done) = self.stores.entry(id).or_insert((stats, now, false));
            if *before != stats {
                // The compaction itself adds one entry while a backup pins the store.
                *is_done &= stats.tombstones == before.tombstones
                    && stats.entries.abs_diff(before.entries) <= 1;
                (*before, *since) = (stats, now);
            }
            // A tombstone hides one value.
            let dead = (2.0 * stats.tombstones as f64 / stats.entries.max(1) as f64).min(1.0);
            let live_bytes = (stats.disk_bytes as f64 * (1.0 - dead)) as u64;
            let is_worthwhile = match (is_low, now - *since >= REST) {
                (true, true) => stats.tombstones > 0,
                (true, false) | (false, true) => dead > 0.25,
                (false, false) => false,
            };
            let fits = stats.disk_bytes >= COMPACTED_BYTES.start
                && live_bytes < COMPACTED_BYTES.end.min(free / 2);
            if is_worthwhile && fits && !std::mem::replace(is_done, true) {
                store.compact_fully(&broker.write_back);
            }
        }
    }
}

/// The consumers that work.
fn lags(local: &LocalPartitions, config: &BrokerConfig) -> Vec<((PartitionId, Kind, u32), Lag)> {
    let mut all = Vec::new();
    for partition in local.partitions.iter() {
        let id = partition.id;
        if let Some(lag) = local.role.indexes().and_then(|indexes| indexes.lag(id)) {
            let backlog = (partition.counters.position.load(Ordering::Relaxed) - lag.position.0)
                .max(0) as u64;
            all.push((
                (id, Kind::IndexBehind, 0),
                Lag {
                    progress: lag.position.0 as u64,
                    backlog,
                    is_late: is_index_late(&lag),
                },
            ));
        }
    }
    let lag_max = config.backup.continuous.map_or(Duration::MAX, |it| {
        it.cut_interval + UPLOAD_MAX.max(it.interval / 2)
    });
    for archive in local
        .journals
        .stats()
        .iter()
        .filter(|it| it.progress.failure.is_none())
    {
        let backlog = archive.pending_bytes;
        let is_late =
            backlog > ARCHIVE_BYTES_MIN && Duration::from_millis(archive.progress.lag_ms) > lag_max;
        all.push((
            (archive.partition, Kind::ArchiveBehind, 0),
            Lag {
                progress: archive.segments,
                backlog,
                is_late,
            },
        ));
    }
    for (id, waiting) in &local.observations.lock().waiting {
        for outbox in &waiting.outboxes {
            let is_late = outbox.age_ms > OUTBOX_AGE_MS_MAX && outbox.length > OUTBOX_LENGTH_MAX;
            all.push((
                (*id, Kind::ChannelBehind, outbox.target.0),
                Lag {
                    progress: outbox.first,
                    backlog: outbox.length,
                    is_late,
                },
            ));
        }
    }
    all
}
