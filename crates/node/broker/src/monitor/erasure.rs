//! Removes the bytes of deleted history and documents from the log and the stores. An index rewrites
//! its own files.
//!
//! Nothing is stored: after a start, the last deletion that an index knows of is erased once more.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use skep_admin::conditions::Kind;
use skep_cluster::local_partitions::LocalPartitions;
use skep_log::GroupId;
use skep_partition::Event;
use skep_partition::admission::DiskSpace;
use skep_protocol::{PartitionId, Position};
use tracing::{debug, info};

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

const LOG_IS_HELD: &str = "an exporter, the log archive or another replica still needs the log";
const NO_ROOM: &str = "there is too little free space to rewrite the files";
const TOO_LARGE: &str = "its state exceeds 2 GB, so that a full compaction would hold up commands";
const NOT_COMPACTED: &str = "the compaction of its state fails, or backups keep its files in use";

/// What a replica shows.
#[derive(Clone, Default)]
struct Facts {
    last_deletion: Option<Position>,
    log: Range<u64>,
    state_bytes: u64,
    full_compactions: u64,
    /// `None` if the disk is low on space.
    free_bytes: Option<u64>,
}

#[derive(Debug, PartialEq, Eq)]
enum Step {
    ReleaseLog,
    /// With the time since which that is needed.
    EraseLog(Instant),
    Compact,
}

/// Deletions pass three stages. Each has the time at which the oldest of them was noticed.
#[derive(Default)]
struct Progress {
    newest: Option<Position>,
    /// They wait for others.
    noticed: Option<Instant>,
    /// They wait until the log is purged up to this index. The store then has their ends.
    in_log: Option<(Instant, u64)>,
    /// They wait until the store counts more full compactions than this.
    in_state: Option<(Instant, u64)>,
    erased_at: Option<Instant>,
    compacted_at: Option<Instant>,
    obstacle: Option<&'static str>,
}

impl Progress {
    fn advance(&mut self, facts: &Facts, now: Instant) -> Option<Step> {
        if facts.last_deletion > self.newest {
            self.newest = facts.last_deletion;
            self.noticed.get_or_insert(now);
        }
        let has_paused = |at: Option<Instant>| at.is_none_or(|at| now - at >= PAUSE);
        let delay =
            Duration::from_secs(facts.state_bytes.min(COMPACTED_BYTES.end) / BYTES_PER_SECOND);
        if self.in_log.is_none() && has_paused(self.erased_at) {
            let due = self.noticed.take_if(|since| now - *since >= delay);
            self.in_log = due.map(|since| (since, facts.log.end));
        }
        self.in_state
            .take_if(|(_, count)| facts.full_compactions > *count);
        let Some(free_bytes) = facts.free_bytes else {
            self.obstacle = Some(NO_ROOM);
            return None;
        };
        if let Some((since, end)) = self.in_log {
            self.obstacle = Some(LOG_IS_HELD);
            // The last entry is the deletion or a later one.
            if facts.log.start + 1 < end {
                return Some(Step::ReleaseLog);
            }
            let oldest = self.in_state.map_or(since, |(earlier, _)| earlier);
            self.in_state = Some((oldest, facts.full_compactions));
            (self.in_log, self.erased_at) = (None, Some(now));
            return Some(Step::EraseLog(since));
        }
        let obstacle = match facts.state_bytes {
            bytes if bytes > COMPACTED_BYTES.end => Some(TOO_LARGE),
            bytes if bytes > free_bytes / 2 => Some(NO_ROOM),
            _ => None,
        };
        self.obstacle = obstacle.or(Some(NOT_COMPACTED));
        (self.in_state.is_some() && obstacle.is_none() && has_paused(self.compacted_at)).then(
            || {
                self.compacted_at = Some(now);
                Step::Compact
            },
        )
    }

    /// Why the deadline has passed, if it has.
    fn delay(&self, now: Instant) -> Option<&'static str> {
        let (since, _) = self.in_state.or(self.in_log)?;
        self.obstacle.filter(|_| now - since > DEADLINE)
    }
}

#[derive(Default)]
pub(super) struct Erasure {
    partitions: BTreeMap<PartitionId, Progress>,
    looked_at: Option<Instant>,
    log_since: Option<Instant>,
}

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
            for (id, shown) in local.role.indexes().map(|it| it.all()).unwrap_or_default() {
                let last = shown.index().and_then(|index| index.last_deletion());
                self.step(id, last, (local, broker), now);
            }
        }
        for (id, progress) in &self.partitions {
            if let Some(obstacle) = progress.delay(now) {
                findings.add(
                    Kind::ErasureDelayed,
                    format!("Deleted history of partition {id} is still on the disk: {obstacle}"),
                );
            }
        }
        if self.log_since.is_some_and(|since| now - since > DEADLINE) {
            findings.add(
                Kind::ErasureDelayed,
                format!("Deleted history is still on the disk: {LOG_IS_HELD}"),
            );
        }
    }

    fn step(
        &mut self,
        id: PartitionId,
        last_deletion: Option<Position>,
        (local, broker): (&LocalPartitions, &BrokerParts),
        now: Instant,
    ) -> Option<()> {
        let (partition, log) = (local.partitions.get(id)?, broker.log.group(GroupId(id.0)));
        let (store, space) = (partition.store()?, local.observations.lock().space);
        let has_room = partition.inbox.admission.disk() == DiskSpace::Enough;
        let facts = Facts {
            last_deletion,
            log: log.first_index().ok()?..log.next_index().ok()?,
            state_bytes: store.stats().disk_bytes,
            full_compactions: store.full_compactions(),
            free_bytes: space.filter(|_| has_room).map(|space| space.free),
        };
        match self
            .partitions
            .entry(id)
            .or_default()
            .advance(&facts, now)?
        {
            Step::ReleaseLog => {
                debug!(partition = id.0, log = ?facts.log, "an erasure waits for the log");
                partition.inbox.push(Event::ReleaseLog);
            }
            Step::EraseLog(since) => {
                info!(partition = id.0, "erasing deleted history from the log");
                self.log_since.get_or_insert(since);
                broker.log.erase();
            }
            Step::Compact => {
                info!(partition = id.0, "erasing deleted history from the state");
                store.compact_fully(&broker.write_back);
            }
        }
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// After a deletion that has just left the log.
    fn purged(state_bytes: u64) -> (Progress, Facts, Instant) {
        let (mut progress, begun) = (Progress::default(), Instant::now());
        let mut facts = Facts {
            last_deletion: Some(Position(7)),
            log: 1..9,
            state_bytes,
            full_compactions: 0,
            free_bytes: Some(1 << 40),
        };
        assert_eq!(progress.advance(&facts, begun), None);
        assert_eq!(
            progress.advance(&facts, begun + DEADLINE),
            Some(Step::ReleaseLog)
        );
        let late = begun + DEADLINE + INTERVAL;
        assert_eq!(progress.delay(begun + DEADLINE), None);
        assert_eq!(progress.delay(late), Some(LOG_IS_HELD));
        facts.log = 9..20;
        assert_eq!(progress.advance(&facts, late), Some(Step::EraseLog(begun)));
        (progress, facts, late)
    }

    #[test]
    fn failed_compaction_is_reported_and_repeated() {
        let (mut progress, mut facts, now) = purged(1 << 20);
        assert_eq!(progress.advance(&facts, now), Some(Step::Compact));
        assert_eq!(progress.advance(&facts, now + INTERVAL), None);
        assert_eq!(progress.delay(now), Some(NOT_COMPACTED));
        assert_eq!(progress.advance(&facts, now + PAUSE), Some(Step::Compact));
        facts.full_compactions = 1;
        assert_eq!(progress.advance(&facts, now + DEADLINE), None);
        assert_eq!(progress.delay(now + DEADLINE), None);
    }

    #[test]
    fn large_state_is_reported_and_does_not_hold_up_the_log() {
        let (mut progress, mut facts, now) = purged(3 << 30);
        (facts.last_deletion, facts.log) = (Some(Position(8)), 20..20);
        assert_eq!(progress.advance(&facts, now), None);
        assert_eq!(progress.delay(now), Some(TOO_LARGE));
        assert_eq!(
            progress.advance(&facts, now + DEADLINE),
            Some(Step::EraseLog(now))
        );
    }
}
