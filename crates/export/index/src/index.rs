//! Answers questions about a partition.

use std::path::Path;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

use skep_governor::Hurry;
use skep_protocol::Position;
use skep_query::{Answer, Entity, Question, TombstoneColumn};

use crate::export::{Changes, Epochs};
use crate::limits::{LOSS_REPORTED, SEARCHES};
use crate::pending::{attach, depends_on_segments, discard};
use crate::storage::Shared;
use crate::{IndexError, Usage, search};

/// Answers questions about a partition. Copies answer from the same rows.
#[derive(Debug, Clone)]
pub struct Index {
    shared: Arc<Shared>,
    turns: Arc<Turns>,
}

/// Numbers about an index.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Statistics {
    /// Rows of all entities.
    pub rows: u64,
    /// Rows that were deleted or replaced, and are still in files.
    pub dead_rows: u64,
    /// Bytes of the files.
    pub disk_bytes: u64,
    /// Bytes of memory for rows, the directories of parts, and decoded blocks.
    pub memory_bytes: u64,
    /// Number of parts.
    pub parts: u64,
    /// Number of merges since the start.
    pub merges: u64,
    /// Blocks that were read from files since the start.
    pub blocks_read: u64,
    /// Whether a file is damaged or missing, so that the index has to begin anew.
    pub is_damaged: bool,
}

impl Index {
    pub(crate) fn new(shared: Arc<Shared>) -> Index {
        Index {
            shared,
            turns: Arc::default(),
        }
    }

    /// Answers a question, for which it may wait until others are answered, but not longer than
    /// `until`. This takes processor time and reads files.
    pub fn answer(&self, question: &Question, until: Instant) -> Result<Answer, IndexError> {
        if question.is_about_waits() && self.shared.lock().coverage.lacks_waits {
            return Err(IndexError::Upgrading);
        }
        let _turn = self.turns.wait(until)?;
        // Before the snapshot, which may lack a segment that arrives in between.
        let is_restoring = self.is_restoring();
        let snapshot = self.shared.snapshot();
        let answer = snapshot.and_then(|rows| search::answer(&rows, question, until));
        if let Err(IndexError::Damaged { .. }) = &answer {
            self.shared.progress.set_damaged();
        }
        answer.map(
            |answer| match is_restoring && depends_on_segments(question, &answer) {
                true => Answer::Incomplete(Box::new(answer)),
                false => answer,
            },
        )
    }

    /// The names of the segments that it has yet to get, newest first.
    pub fn pending(&self) -> Vec<String> {
        self.shared.lock().rows.pending.names()
    }

    /// Whether there are any. Expiry, sealing and row exporters wait for them.
    pub fn is_restoring(&self) -> bool {
        self.shared.lock().is_restoring()
    }

    /// Gives them up for good.
    pub fn discard_pending(&self) {
        discard(&self.shared);
    }

    /// Moves the verified file of one of them into the index.
    pub fn attach(&self, file: &Path) -> Result<(), IndexError> {
        attach(&self.shared, file)
    }

    /// All rows at the end of a batch, for an exporter; `None` if no batch ends in time.
    pub fn changes(&self, timeout: Duration) -> Result<Option<Changes>, IndexError> {
        self.shared.changes(timeout)
    }

    /// The leader epochs that the index has read, and the position up to which they go.
    pub fn epochs(&self) -> (Epochs, Position) {
        let state = self.shared.lock();
        let position = self.indexed();
        (state.coverage.epochs.until(position), position)
    }

    /// Notes that an exporter has found a damaged file: the index has to begin anew.
    pub fn set_damaged(&self) {
        self.shared.progress.set_damaged();
    }

    /// Position up to which all records are in the index.
    pub fn indexed(&self) -> Position {
        self.shared.progress.reached()
    }

    /// Says that a search waits for the newest records, until the result is dropped. If the index is
    /// writing its rows to a file, which comes first, it no longer pauses for commands.
    pub fn hurry(&self) -> Hurry {
        self.shared.flush_awaited.hurry()
    }

    /// What retention has found in its last round.
    pub fn usage(&self) -> Usage {
        let (settings, state) = (&self.shared.settings, self.shared.lock());
        let reported = settings.retention.age.min(LOSS_REPORTED).as_millis() as i64;
        let is_recent = |time: &i64| settings.clock.now_ms() - time < reported;
        let mut usage = state.usage;
        usage.partition = settings.partition;
        usage.lost_until = state.coverage.lost_until.filter(is_recent);
        usage
    }

    /// The position of the last deletion of history or of a document that the files know of.
    pub fn last_deletion(&self) -> Option<Position> {
        let state = self.shared.lock();
        let tables = state
            .rows
            .parts()
            .iter()
            .filter_map(|live| live.part.table(Entity::Tombstone));
        let stamps = tables.flat_map(|it| {
            (0..it.blocks()).map(|block| it.summary(TombstoneColumn::Stamp.into(), block).max)
        });
        stamps.max().map(Position)
    }

    /// Numbers for metrics.
    pub fn statistics(&self) -> Statistics {
        let state = self.shared.lock();
        let mut statistics = Statistics {
            rows: state.rows.in_memory() as u64,
            memory_bytes: state.rows.bytes() as u64,
            parts: state.rows.parts().len() as u64,
            merges: state.merges,
            is_damaged: self.shared.progress.is_damaged(),
            ..Statistics::default()
        };
        for live in state.rows.parts() {
            let (rows, dead) = live.rows();
            statistics.rows += rows - dead;
            statistics.dead_rows += dead;
            statistics.disk_bytes += live.part.bytes;
            statistics.memory_bytes += live.part.memory_bytes();
        }
        drop(state);
        statistics.memory_bytes += self.shared.cache.bytes() as u64;
        statistics.blocks_read = self.shared.cache.read();
        statistics
    }
}

/// Lets some questions be answered at a time.
#[derive(Debug, Default)]
struct Turns {
    running: Mutex<usize>,
    ended: Condvar,
}

/// Lets the next question be answered when it ends.
struct Turn<'a>(&'a Turns);

impl Turns {
    fn wait(&self, until: Instant) -> Result<Turn<'_>, IndexError> {
        let mut running = self.running.lock().unwrap_or_else(PoisonError::into_inner);
        while *running >= SEARCHES {
            let left = until.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Err(IndexError::TooSlow);
            }
            let waited = self.ended.wait_timeout(running, left);
            running = waited.unwrap_or_else(PoisonError::into_inner).0;
        }
        *running += 1;
        Ok(Turn(self))
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let running = self.0.running.lock();
        *running.unwrap_or_else(PoisonError::into_inner) -= 1;
        self.0.ended.notify_one();
    }
}
