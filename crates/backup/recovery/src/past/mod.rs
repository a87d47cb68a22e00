//! Reads past states from a backup store without restoring them.
//!
//! **Invariants**
//! - Nothing is written to the store.
//! - Reads block their thread, because the engine's tables are synchronous. They must not run on a
//!   worker thread of the runtime.

mod excerpt;
mod lineage;
mod state;

use std::cell::Cell;
use std::time::{Duration, Instant};

use bytes::Bytes;
use skep_backup::history::{Planner, Search, Target, Wanted};
use skep_backup::journal::{JournalCursor, Moment};
use skep_backup::{
    Cancel, PartitionManifest, RestorableBackup, RestoreError, RetryPolicy, find_restorable,
};
use skep_blob::BlobRef;
use skep_governor::Kind;
use skep_partition::Bookkeeping;
use skep_protocol::{Batch, LogEntry};
use skep_state::StateError;
use skep_system::clock::now_ms;
use tokio::runtime::Handle;

pub(crate) use self::state::PastState;
use crate::restore::WantedPoint;

/// Work between two pauses for the governor.
const TURN: Duration = Duration::from_millis(2);

/// Why a past state or an instance in it cannot be read or restored.
#[derive(Debug, thiserror::Error)]
pub enum PastError {
    /// The request is invalid or too large.
    #[error("{0}")]
    Invalid(String),
    /// The cluster did not answer.
    #[error("{0}")]
    Unreachable(String),
    /// The cluster rejected a search.
    #[error("{0}")]
    Rejected(String),
    /// The stored state cannot be read.
    #[error(transparent)]
    State(#[from] StateError),
    /// The restore point is not available.
    #[error(transparent)]
    Restore(#[from] RestoreError),
}

impl PastError {
    /// The exit code of the command line.
    pub fn exit_code(&self) -> u8 {
        match self {
            PastError::Invalid(_) => 2,
            PastError::Unreachable(_) => 4,
            PastError::Rejected(_) => 6,
            PastError::State(_) => 8,
            PastError::Restore(error) => error.exit_code(),
        }
    }
}

/// A backup, or a later point in the log archive.
#[derive(Clone)]
pub(crate) struct Point {
    pub base: RestorableBackup,
    /// `None` for the backup itself.
    pub moment: Option<Moment>,
    /// Whether it is the last one of a side timeline. Each partition is then read to the end of its
    /// own archive, which is far ahead if another partition was down.
    pub is_open_ended: bool,
}

impl Point {
    pub fn base_time_ms(&self) -> u64 {
        let times = self
            .base
            .partitions
            .iter()
            .map(PartitionManifest::restored_time_ms);
        times.max().unwrap_or(self.base.cluster.created_at_ms)
    }

    /// The state from which the archive of each partition continues.
    pub fn manifests(&self) -> Vec<&PartitionManifest> {
        match &self.moment {
            Some(moment) => moment.manifests().collect(),
            None => self.base.partitions.iter().collect(),
        }
    }

    pub fn partition_count(&self) -> u32 {
        self.manifests().len() as u32
    }

    /// The number of partitions that store messages.
    pub fn message_partitions(&self) -> u32 {
        self.base.cluster.message_partitions()
    }
}

/// Blocking access to a backup store.
pub(crate) struct Reader {
    pub store: BlobRef,
    pub runtime: Handle,
    pub cancel: Cancel,
    /// The timeline of its restore points, instead of the one that was current at their time.
    pub timeline: Option<u32>,
    partition_count: Cell<u32>,
    turn_began: Cell<Instant>,
}

impl Reader {
    pub fn new(store: BlobRef, partition_count: u32, runtime: Handle, cancel: Cancel) -> Reader {
        Reader {
            store,
            runtime,
            cancel,
            timeline: None,
            partition_count: Cell::new(partition_count),
            turn_began: Cell::new(Instant::now()),
        }
    }

    /// Finds a restore point. The configured number of partitions need not be that of the backup.
    pub fn point(&self, wanted: WantedPoint) -> Result<Point, RestoreError> {
        match self.runtime.block_on(self.find(wanted)) {
            Err(RestoreError::PartitionCount { found, .. }) => {
                self.partition_count.set(found);
                self.runtime.block_on(self.find(wanted))
            }
            found => found,
        }
    }

    async fn find(&self, wanted: WantedPoint) -> Result<Point, RestoreError> {
        let (store, count) = (&*self.store, self.partition_count.get());
        let (version, retry) = (Bookkeeping::VERSION, RetryPolicy::default());
        let is_backup = wanted == WantedPoint::LatestBackup;
        let wanted = match wanted {
            WantedPoint::Backup(id) => {
                let base = find_restorable(store, id, count, version, now_ms(), &retry).await?;
                return Ok(Point {
                    base,
                    moment: None,
                    is_open_ended: false,
                });
            }
            WantedPoint::At(time) => Wanted::Before(time),
            WantedPoint::Newest | WantedPoint::LatestBackup => Wanted::Newest,
        };
        let search = Search {
            partition_count: count,
            state_version_max: version,
            now_ms: now_ms(),
            retry,
        };
        let target = Target {
            wanted,
            timeline: self.timeline,
        };
        let mut planner = Planner::open(store, search).await?;
        let moment = planner.find(target).await?;
        let history = &planner.recorded().history;
        // After an undo, the rest of the log belongs to a later timeline.
        let last = moment
            .timeline
            .as_ref()
            .and_then(|log| history.last_of(log));
        let is_side = last != history.current()
            && last.is_some_and(|last| Some(last.number) == self.timeline);
        Ok(Point {
            is_open_ended: is_side && wanted == Wanted::Newest && !is_backup,
            base: moment.base.clone(),
            moment: (moment.cut.is_some() && !is_backup).then_some(moment),
        })
    }

    /// The log archive of a partition from the base of a point on.
    pub fn archive<'a>(
        &'a self,
        point: &Point,
        manifest: &'a PartitionManifest,
    ) -> JournalCursor<'a> {
        JournalCursor::new(
            &*self.store,
            manifest,
            point.moment.as_ref(),
            RetryPolicy::default(),
        )
    }

    /// Throttles the work, and stops it if it was cancelled. The turn is paid afterwards: holding
    /// one while the store answers would block the threads that decompress its objects.
    pub fn pace(&self) -> Result<(), RestoreError> {
        if self.turn_began.get().elapsed() >= TURN {
            skep_governor::take_turn(Kind::Backup, TURN);
            self.turn_began.set(Instant::now());
        }
        match self.cancel.is_cancelled() {
            true => Err(RestoreError::Cancelled),
            false => Ok(()),
        }
    }
}

/// Decodes an archived batch.
pub(crate) fn decode(entry: &Bytes) -> Result<Batch, StateError> {
    let reason = match LogEntry::decode(entry) {
        Ok(LogEntry::Batch(batch)) => return Ok(batch),
        Ok(_) => "an entry is not a batch".to_owned(),
        Err(error) => error.to_string(),
    };
    let action = "read the log archive".to_owned();
    Err(StateError::Io { action, reason })
}
