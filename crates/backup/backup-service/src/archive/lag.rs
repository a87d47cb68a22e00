//! The archive lag of a partition: the age of the oldest committed work that no archived cut
//! follows.
//!
//! It is computed from the log and the latest archived cut, which every replica keeps in a file. So
//! it survives a restart or a change of leader while the store is unreachable.
//!
//! **Invariant**: the lag is 0 only if the log shows that there is no such work.

use std::io;
use std::path::Path;

use skep_backup::journal::CommittedLog;
use skep_exporter::{Mark, PositionFile, Progress};
use skep_protocol::{CutId, Epoch, Index, LogEntry, Position, Sequence};

/// The lowest lag that is reported as an estimate, so that it is not 0 in whole seconds either.
pub const ESTIMATE_MS_MIN: u64 = 1_000;

/// A cut that is in the archive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ArchivedCut {
    /// Its id.
    pub id: CutId,
    /// Index of the batch that begins with it.
    pub index: Index,
}

impl ArchivedCut {
    /// Reads the cut from a position file.
    pub fn load(path: &Path) -> io::Result<Option<ArchivedCut>> {
        let file = PositionFile::open(path)?;
        let stored = file.progress().zip(file.mark());
        Ok(stored.map(|(progress, Mark([id, ..]))| ArchivedCut {
            id: CutId(id as i64),
            index: progress.next,
        }))
    }

    /// Writes the cut to a position file.
    pub fn save(self, path: &Path) -> io::Result<()> {
        let progress = Progress {
            next: self.index,
            epoch: Epoch(0),
            sequence: Sequence(0),
            position: Position(0),
        };
        PositionFile::open(path)?.store(progress, Mark([self.id.0 as u64, 0, 0]))
    }
}

/// The oldest work after the archived cut.
#[derive(Debug, Clone, Copy)]
enum Oldest {
    /// There is none before this entry.
    NotBefore(Index),
    /// It was done at this time, in epoch milliseconds.
    At(u64),
    /// The archived cut or the log after it is unknown; the lag counts from this time.
    Estimated(u64),
}

/// Tracks the lag of one replica.
#[derive(Debug)]
pub struct Lag {
    /// Whether there are other partitions, whose work cannot be restored without this one's cuts.
    counts_cuts: bool,
    /// False if clients can set the clock of batches; work then counts from when it is first seen.
    trusts_batch_time: bool,
    archived: Option<ArchivedCut>,
    oldest: Oldest,
}

impl Lag {
    /// The lag of a replica that knows no archived cut.
    pub const fn new(partition_count: u32, controls_clock: bool) -> Lag {
        Lag {
            counts_cuts: partition_count > 1,
            trusts_batch_time: !controls_clock,
            archived: None,
            oldest: Oldest::NotBefore(Index(0)),
        }
    }

    /// Notes the present number of partitions.
    pub const fn set_partition_count(&mut self, count: u32) {
        self.counts_cuts = count > 1;
    }

    /// The latest archived cut that is known.
    pub const fn archived(&self) -> Option<ArchivedCut> {
        self.archived
    }

    /// Replaces the latest archived cut.
    pub fn set_archived(&mut self, cut: Option<ArchivedCut>) {
        self.archived = cut;
        self.oldest = Oldest::NotBefore(cut.map_or(Index(0), |cut| cut.index));
    }

    /// The lag in milliseconds. Reads the log only up to the first work, and only once.
    pub fn measure(&mut self, log: &dyn CommittedLog, now_ms: u64) -> u64 {
        let end = log.end();
        // A restarted replica learns only later which of its entries are committed.
        let is_blind = self.archived.is_none() && log.first().is_ok_and(|first| first >= end);
        loop {
            match self.oldest {
                Oldest::At(time) => return now_ms.saturating_sub(time).max(1),
                Oldest::Estimated(time) => return now_ms.saturating_sub(time).max(ESTIMATE_MS_MIN),
                Oldest::NotBefore(next) if next < end && !is_blind => {
                    self.oldest = self.scan(log, next, now_ms)
                }
                Oldest::NotBefore(_) => return self.archived.map_or(ESTIMATE_MS_MIN, |_| 0),
            }
        }
    }

    fn scan(&self, log: &dyn CommittedLog, from: Index, now_ms: u64) -> Oldest {
        let past = |time: i64| (time.max(0) as u64).min(now_ms);
        let read = log
            .first()
            .and_then(|first| log.read(from.max(first), log.end()));
        let entries = read.unwrap_or_default();
        match (self.archived, entries.first().map(|(index, _)| *index)) {
            // Work after a cut is not older than the cut.
            (Some(cut), first) if first != Some(from) => return Oldest::Estimated(past(cut.id.0)),
            (None, None) => return Oldest::Estimated(now_ms),
            _ => {}
        }
        let mut next = from;
        for (index, entry) in &entries {
            next = Index(index.0 + 1);
            let time = match LogEntry::decode_header(entry) {
                Ok(None) => continue,
                Ok(Some(header)) if self.trusts_batch_time => past(header.time),
                _ => now_ms,
            };
            let Some(archived) = self.archived else {
                return Oldest::Estimated(time);
            };
            let is_empty = LogEntry::records(entry).is_ok_and(|records| records.is_empty());
            let needs_cut = self.counts_cuts && *index > archived.index;
            if !is_empty || needs_cut && !matches!(LogEntry::cut(entry), Ok(None)) {
                return Oldest::At(time);
            }
        }
        Oldest::NotBefore(next)
    }
}
