//! Continues the journal of a partition: where a new leader goes on, which entries make the next
//! segment, and what makes a gap. The caller has the log, and decides when to store.
//!
//! # Invariants
//! - Only committed entries are stored.
//! - A journal is continued only with the log that it is a copy of. Another log needs a timeline.
//! - Where a gap begins, at least one entry is missing in the store, so that readers see it.

use std::io;

use bytes::Bytes;
use skep_blob::BlobStore;
use skep_governor::{Kind, work_due};
use skep_protocol::{CheckpointId, CutId, DecodeError, Index, LogEntry, Position};

use crate::error::BackupError;
use crate::ids::PartitionId;
use crate::journal::end::{Compared, JournalEnd, find_before, find_end};
use crate::journal::names::JournalName;
use crate::journal::place::{Effect, LogHash, LogPlace};
use crate::journal::segment::{AddError, FinishedSegment, SegmentDraft, StoredForm};
use crate::retry::RetryPolicy;
use crate::testkit::Bug;

/// The committed log of a partition, as a replica has it.
pub trait CommittedLog {
    /// Index of the first entry that the log still has.
    fn first(&self) -> io::Result<Index>;

    /// Index after the last committed entry.
    fn end(&self) -> Index;

    /// Entries from `from` up to but not including `to`, in order: as many as should be in memory at
    /// once, but at least one if there is any.
    fn read(&self, from: Index, to: Index) -> io::Result<Vec<(Index, Bytes)>>;
}

/// Why a journal cannot be continued for now.
#[derive(Debug, thiserror::Error)]
pub enum ContinueError {
    /// The backup store has failed.
    #[error(transparent)]
    Store(#[from] BackupError),
    /// The log has failed.
    #[error("read the log: {0}")]
    Log(#[from] io::Error),
    /// What is stored or in the log cannot be read.
    #[error("the log and its journal cannot be compared: {0}")]
    Entry(#[from] DecodeError),
    /// The archive has other entries than the log.
    #[error("the log archive has work that this log lacks, so a new timeline begins")]
    Diverged,
    /// The archive is longer, but does not contradict the log.
    #[error("a later leader has continued the log archive")]
    Behind,
}

/// How a new leader goes on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Continued {
    /// Where the stored journal ends, or with the first one of the partition.
    Whole,
    /// Behind a gap, for this reason.
    BehindGap(String),
}

/// How far a leader has stored the journal of its partition.
#[derive(Clone, Debug)]
pub struct JournalWriter {
    journal: JournalName,
    /// Behind the last stored entry; `None` if the journal begins anew where the replica is.
    place: Option<LogPlace>,
    /// The first entry with which it may begin anew.
    anew_from: Index,
}

/// The next part of a journal.
#[derive(Clone, Debug)]
pub struct NextPart {
    /// What is to be stored, if anything is.
    pub segment: Option<FinishedSegment>,
    /// Why no entry can follow, if that is so.
    pub gap: Option<String>,
    /// Index of the first entry.
    pub first: Index,
    /// The place behind the last one.
    pub end: LogPlace,
    /// Index of the batch that begins with the cut of `end`, if it is in this part.
    pub cut_index: Option<Index>,
}

impl JournalWriter {
    /// Finds out where the stored journal ends, and whether this log continues it. `begin` is the
    /// beginning of the partition's log, if this replica has begun there.
    pub async fn find(
        store: &dyn BlobStore,
        (timeline, partition): (&str, PartitionId),
        begin: Option<LogPlace>,
        log: &dyn CommittedLog,
        retry: &RetryPolicy,
    ) -> Result<(JournalWriter, Continued), ContinueError> {
        let all = JournalName::all(store, timeline, partition, retry).await;
        let latest = all.map_err(BackupError::from)?.into_iter().next();
        let first = log.first()?;
        let mut writer = JournalWriter {
            journal: JournalName::first(timeline, partition),
            place: begin.filter(|begin| first <= begin.next),
            anew_from: Index(0),
        };
        let Some(latest) = latest else {
            return Ok((writer, Continued::Whole));
        };
        writer.journal = latest;
        let Some(end) = find_end(store, &writer.journal, log.end(), retry).await? else {
            return Ok((writer, Continued::Whole));
        };
        let next = end.place().next;
        let committed = log.end();
        let compared = if Bug::ArchiveNotCompared.is_planted() {
            Compared::Same
        } else if next > committed {
            // A leader's own entries are unique, so the archive of another log differs at the last.
            let overlap = find_before(store, &writer.journal, committed, committed, retry).await?;
            match overlap
                .map(|one| compare_common(&one, first, log))
                .transpose()?
            {
                Some(Compared::Different) => Compared::Different,
                _ => return Err(ContinueError::Behind),
            }
        } else {
            compare_common(&end, first, log)?
        };
        let continued = match compared {
            Compared::Different => return Err(ContinueError::Diverged),
            Compared::Unknown if first > next => {
                (writer.place, writer.anew_from) = (None, Index(next.0 + 1));
                Continued::BehindGap(lacks(next))
            }
            // The previous leader has begun a gap, and reported it.
            Compared::Same | Compared::Unknown if end.cuts_end()? => {
                (writer.place, writer.anew_from) = (None, Index(next.0 + 1));
                Continued::Whole
            }
            Compared::Same | Compared::Unknown => {
                writer.place = Some(end.place());
                Continued::Whole
            }
        };
        Ok((writer, continued))
    }

    /// The journal that it continues.
    pub fn journal(&self) -> &JournalName {
        &self.journal
    }

    /// Whether the replica has to say where it is, since the journal begins anew there.
    pub fn lacks_place(&self) -> bool {
        self.place.is_none()
    }

    /// Begins anew at the place that the replica has reached. Returns false if that is too early.
    pub fn begin_anew(&mut self, place: LogPlace) -> bool {
        let is_late_enough = place.next >= self.anew_from;
        if is_late_enough {
            self.place = Some(place);
        }
        is_late_enough
    }

    /// Like [`JournalWriter::begin_anew`], but begins right after the first usable checkpoint that
    /// the log still has, so that a backup taken while nothing was archived is continued.
    pub fn resume(
        &mut self,
        log: &dyn CommittedLog,
        reached: LogPlace,
    ) -> Result<bool, ContinueError> {
        let mut from = Index(self.anew_from.0.saturating_sub(1)).max(log.first()?);
        while from < reached.next {
            let entries = log.read(from, reached.next)?;
            let Some((last, _)) = entries.last() else {
                break;
            };
            from = Index(last.0 + 1);
            for (index, entry) in &entries {
                if let Some(place) = after_checkpoint(*index, entry)
                    && leads_to(log, place, &reached)?
                {
                    return Ok(self.begin_anew(place));
                }
            }
        }
        Ok(self.begin_anew(reached))
    }

    /// Index before which every entry is archived or skipped by a gap.
    pub fn next_index(&self) -> Index {
        self.place.map_or(self.anew_from, |place| place.next)
    }

    /// Whether anything before this entry is still to be stored.
    pub fn is_behind(&self, end: Index) -> bool {
        self.place.is_some_and(|place| place.next < end)
    }

    /// Makes the next segment, of about so many bytes of the log before `end`. Returns `None` if
    /// there is nothing to store.
    pub fn next_part(
        &self,
        log: &dyn CommittedLog,
        end: Index,
        bytes: u64,
    ) -> Result<Option<NextPart>, ContinueError> {
        let end = Index(end.0 - u64::from(Bug::FinalCutLost.is_planted()));
        let Some(begin) = self.place.filter(|place| place.next < end) else {
            return Ok(None);
        };
        let mut draft = SegmentDraft::after(self.journal.partition, begin);
        let mut cut_index = None;
        let gap = fill(&mut draft, &mut cut_index, log, end, bytes)?;
        let segment = match draft.is_empty() {
            true => None,
            false => Some(draft.finish()?),
        };
        Ok(Some(NextPart {
            segment,
            gap,
            first: begin.next,
            end: draft.end(),
            cut_index,
        }))
    }

    /// Goes behind a part whose segment is stored.
    pub fn has_stored(&mut self, part: &NextPart) {
        self.place = Some(part.end);
        if part.gap.is_some() {
            self.anew_from = Index(part.end.next.0 + 1);
            self.place = None;
        }
    }
}

/// The place after an entry that creates a checkpoint, assuming that it was applied.
fn after_checkpoint(index: Index, entry: &[u8]) -> Option<LogPlace> {
    let header = LogEntry::decode_header(entry).ok()??;
    if header.checkpoint == CheckpointId::NONE {
        return None;
    }
    let records = LogEntry::count_records(&LogEntry::unpack(entry).ok()??).ok()?;
    Some(LogPlace {
        next: Index(index.0 + 1),
        epoch: header.epoch,
        sequence: header.sequence,
        position: Position(header.first_position.0 + records as i64 - 1),
        time: header.time,
        cut: CutId::NONE,
        hash: LogHash::NONE,
    })
}

/// Whether the log after a checkpoint begins with a cut and replays to the replica's place. It does
/// not if the checkpoint was fenced, or if its leader made no cuts.
fn leads_to(log: &dyn CommittedLog, mut place: LogPlace, reached: &LogPlace) -> io::Result<bool> {
    let mut has_cut = false;
    while place.next < reached.next {
        let entries = log.read(place.next, reached.next)?;
        if entries.first().map(|(index, _)| *index) != Some(place.next) {
            return Ok(false);
        }
        let _working = work_due(Kind::Backup);
        for (_, entry) in &entries {
            match StoredForm::of(entry).and_then(|form| place.pass(&form.entry(), CutId::NONE)) {
                Ok(Effect::Batch) if !has_cut => match LogEntry::cut(entry) {
                    Ok(Some(_)) => has_cut = true,
                    _ => return Ok(false),
                },
                Ok(_) => {}
                Err(_) => return Ok(false),
            }
        }
    }
    Ok(place.is_same(reached))
}

fn lacks(next: Index) -> String {
    format!("the log no longer has entry {next}")
}

/// Compares the end of a journal with a log that begins at `first`.
pub fn compare_end(
    end: &JournalEnd,
    first: Index,
    log: &dyn CommittedLog,
) -> Result<Compared, ContinueError> {
    match end.place().next > log.end() {
        true => Ok(Compared::Different),
        false => compare_common(end, first, log),
    }
}

/// Compares the entries that both a segment and the log have.
fn compare_common(
    end: &JournalEnd,
    first: Index,
    log: &dyn CommittedLog,
) -> Result<Compared, ContinueError> {
    let next = end.place().next.min(log.end());
    let mut entries: Vec<(Index, Bytes)> = Vec::new();
    let mut from = first.max(end.first());
    while from < next {
        let read = log.read(from, next)?;
        let Some((last, _)) = read.last() else {
            break;
        };
        from = Index(last.0 + 1);
        entries.extend(read);
    }
    Ok(end.compare(&entries)?)
}

/// Adds committed entries until there are enough. Returns why none can follow, if that is so.
fn fill(
    draft: &mut SegmentDraft,
    cut_index: &mut Option<Index>,
    log: &dyn CommittedLog,
    end: Index,
    bytes_max: u64,
) -> Result<Option<String>, ContinueError> {
    let mut bytes = 0;
    while draft.end().next < end && bytes < bytes_max {
        let next = draft.end().next;
        let entries = log.read(next, end)?;
        if entries.first().is_none_or(|(first, _)| *first != next) {
            return Ok(Some(lacks(next)));
        }
        let _working = work_due(Kind::Backup);
        for (index, entry) in entries {
            let cut = draft.end().cut;
            match draft.add(&entry) {
                Ok(()) => bytes += entry.len() as u64,
                Err(error @ (AddError::NoCuts | AddError::Entry(_))) => {
                    return Ok(Some(error.to_string()));
                }
            }
            if draft.end().cut != cut {
                *cut_index = Some(index);
            }
            if draft.cuts_end() {
                let reason =
                    "a partition whose leader is a broker of an older version makes no cuts";
                return Ok(Some(reason.to_owned()));
            }
            if draft.is_full() {
                return Ok(None);
            }
        }
    }
    Ok(None)
}
