//! Reads the segments at start and determines what is durable: `docs/internals/formats/log.md`
//! describes how a torn tail is distinguished from damage.
//!
//! Invariant: nothing is written here. Leftovers are removed and invalid segments renamed; the scan
//! itself only reads.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use bytes::Bytes;

use crate::error::{Damage, LogError};
use crate::files::FileSystem;
use crate::frame::{self, BatchHeader, FrameError, SegmentHeaderError};
use crate::group::read_frame;
use crate::ledger::{GroupLedger, Ledger, Position};
use crate::marks::{Mark, Marks};
use crate::segments::{self, Segment};
use crate::{GroupId, LogOptions};

/// What opening the store found.
#[derive(Debug, Clone, Default)]
pub struct RecoveryReport {
    pub segments: usize,
    pub batches: u64,
    /// A batch that was being written when the node stopped, and was dropped.
    pub torn_tail: Option<TornTail>,
    /// Damaged groups, which cannot continue, each with the reason.
    pub damaged: Vec<Damage>,
    /// Frames of unknown groups were lost, so groups without any frames are refused, too: they may
    /// have existed.
    pub unknown_refused: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TornTail {
    pub file: PathBuf,
    pub offset: u64,
}

/// The result of the scan: the state, and where writing continues.
pub(crate) struct Recovered {
    pub ledger: Ledger,
    /// All segments with batches; writing continues in the last one.
    pub segments: Vec<Segment>,
    /// The prepared empty segment after it, if there is one.
    pub prepared: Option<Segment>,
    /// Empty segments that are not needed.
    pub surplus: Vec<Segment>,
    pub next_sequence: u64,
    pub next_offset: u64,
    /// Position of the last batch, if it is in the last segment: it may exist only in the kernel's
    /// cache.
    pub unproven: Option<Range<u64>>,
    /// Synced data is missing at the end. It is not overwritten, because an operator may restore
    /// it: the log continues in a new segment with this number.
    pub goes_on_in: Option<u64>,
    pub report: RecoveryReport,
}

impl Recovered {
    /// A group's last entry, if the group is undamaged and has one.
    pub fn last_entry(&self, group: GroupId) -> Result<Option<Bytes>, LogError> {
        let Some(ledger) = self.ledger.group(group.0) else {
            return Ok(None);
        };
        let last = ledger.next().wrapping_sub(1);
        let Some(at) = ledger.position(last) else {
            return Ok(None);
        };
        let segment = self.segments.iter().find(|one| one.number == at.segment);
        let read = segment.map(|segment| read_frame(segment, at, group, last));
        read.transpose()
    }
}

/// Opens all segments of the directory in order, and removes leftovers. If there are marks, a
/// missing or invalid file stops only the groups that lack something because of it.
pub(crate) fn open_segments(
    files: &dyn FileSystem,
    dir: &Path,
    marked: bool,
) -> Result<Vec<Segment>, LogError> {
    let names = files
        .list(dir)
        .map_err(|e| LogError::io("list the log's directory", &e))?;
    for name in names.iter().filter(|name| segments::is_leftover(name)) {
        files
            .remove(&dir.join(name))
            .map_err(|e| LogError::io(format!("remove {name}"), &e))?;
    }
    let mut numbers: Vec<u64> = names
        .iter()
        .filter_map(|name| segments::number_of(name))
        .collect();
    numbers.sort_unstable();
    for pair in numbers.windows(2) {
        if pair[1] != pair[0] + 1 && !marked {
            return Err(LogError::Open(format!(
                "{} is missing in {}; put it back, or move the data directory aside (it may have work that no backup has) and restore a backup: skep restore",
                segments::name(pair[0] + 1),
                dir.display()
            )));
        }
    }
    let mut segments = Vec::new();
    for number in numbers {
        match open_segment(files, dir, number)? {
            Ok(segment) => segments.push(segment),
            Err(unreadable) if marked => {
                let path = dir.join(segments::name(number));
                let aside = segments::aside(&path);
                tracing::error!("{unreadable}; it is kept as {}", aside.display());
                let moved = files.rename(&path, &aside);
                moved.map_err(|e| LogError::io(format!("rename {}", path.display()), &e))?;
            }
            Err(unreadable) => {
                return Err(LogError::Open(format!(
                    "{unreadable}; put the file back from a copy, or move the data directory aside (it may have work that no backup has) and restore a backup: skep restore"
                )));
            }
        }
    }
    Ok(segments)
}

/// Opens a segment, or returns why the file is not one.
fn open_segment(
    files: &dyn FileSystem,
    dir: &Path,
    number: u64,
) -> Result<Result<Segment, String>, LogError> {
    let path = dir.join(segments::name(number));
    let read = || -> io::Result<_> {
        let file = files.open(&path)?;
        let mut head = vec![0; frame::DATA_START as usize];
        let read = file.read_at(0, &mut head)?;
        head.truncate(read);
        let size = file.size()?;
        Ok((file, head, size))
    };
    let opened = read().map_err(|e| LogError::io(format!("open {}", path.display()), &e));
    let (file, head, size) = opened?;
    let header = match frame::decode_segment_header(&head) {
        Ok(header) => header,
        Err(SegmentHeaderError::Damaged) => {
            let shown = path.display();
            return Ok(Err(format!(
                "{shown} is damaged at offset 0: both copies of its header"
            )));
        }
        Err(SegmentHeaderError::Version(version)) => {
            return Err(LogError::Open(format!(
                "{} has format version {version}, this release reads version 1; \
                 use the release that wrote it",
                path.display()
            )));
        }
    };
    if header.number != number {
        let found = segments::name(header.number);
        return Ok(Err(format!(
            "{} was renamed, it is {found}",
            path.display()
        )));
    }
    Ok(Ok(Segment {
        number,
        salt: header.salt,
        bytes: header.bytes,
        path,
        file,
        cut_to: (size < header.bytes).then_some(size),
    }))
}

/// Reads all segments and builds the ledger.
pub(crate) fn scan(
    segments: Vec<Segment>,
    marks: &Marks,
    options: &LogOptions,
) -> Result<Recovered, LogError> {
    let mut scan = Scan {
        segments: &segments,
        loaded: None,
        ledger: Ledger::default(),
        report: RecoveryReport {
            segments: segments.len(),
            ..RecoveryReport::default()
        },
        expected: segments
            .first()
            .filter(|first| first.number == 1)
            .map(|_| 1),
        tail: Place {
            segment: 0,
            offset: frame::DATA_START,
        },
        last: None,
        lost_before: 0,
    };
    scan.run()?;
    let cut_off = scan.find_cut(marks);
    // The remainder of a synced batch is not a torn batch.
    scan.report.torn_tail.take_if(|_| cut_off.is_some());
    if let Some(TornTail { file, offset }) = &scan.report.torn_tail {
        tracing::warn!(file = %file.display(), offset, "cut a torn batch");
    }
    scan.judge(marks);
    let Scan {
        ledger,
        report,
        expected,
        tail,
        last: whole,
        ..
    } = scan;
    let mut next_sequence = expected.unwrap_or(1);
    let mut last = segments[tail.segment].number;
    if let Some(CutOff { batches_before }) = cut_off {
        next_sequence = next_sequence.max(batches_before);
        last = last.max(marks.extent().segment);
    }
    let (used, mut surplus): (Vec<_>, Vec<_>) =
        segments.into_iter().partition(|one| one.number <= last);
    let usable = surplus.first().is_some_and(|next| {
        next.number == last + 1 && next.bytes == options.segment_bytes && next.cut_to.is_none()
    });
    let prepared = usable.then(|| surplus.remove(0));
    // Writing a batch again puts it at risk, so a mark spares it.
    let is_proven = cut_off.is_some() || marks.extent().batch.saturating_add(1) >= next_sequence;
    let unproven = whole.filter(|(segment, _)| *segment == tail.segment && !is_proven);
    Ok(Recovered {
        ledger,
        segments: used,
        prepared,
        surplus,
        next_sequence,
        next_offset: tail.offset,
        unproven: unproven.map(|(_, range)| range),
        goes_on_in: cut_off.map(|_| last + 1),
        report,
    })
}

/// Synced data that is missing at the end of the log.
#[derive(Debug, Clone, Copy)]
struct CutOff {
    /// All missing batches have lower sequence numbers.
    batches_before: u64,
}

/// A possible start of a batch.
#[derive(Debug, Clone, Copy)]
struct Place {
    segment: usize,
    offset: u64,
}

struct Scan<'a> {
    segments: &'a [Segment],
    loaded: Option<(usize, Bytes)>,
    ledger: Ledger,
    report: RecoveryReport,
    /// Sequence number of the next batch; `None` before the first one.
    expected: Option<u64>,
    tail: Place,
    /// The last complete batch: its segment and its position there.
    last: Option<(usize, Range<u64>)>,
    /// Frames of unknown groups were lost in batches before this one.
    lost_before: u64,
}

impl Scan<'_> {
    fn run(&mut self) -> Result<(), LogError> {
        let mut place = self.tail;
        loop {
            if let Some(end) = self.take_batch(place)? {
                place = end;
                self.tail = end;
                continue;
            }
            // Not a complete batch with the expected sequence number. Only a later batch proves
            // that this is damage.
            let Some((found, sequence)) = self.find_batch(place)? else {
                self.note_torn_tail(place)?;
                return Ok(());
            };
            if self.expected.is_none_or(|expected| sequence > expected) {
                self.take_damaged(place, sequence)?;
            }
            self.expected = Some(sequence);
            place = found;
            self.tail = found;
        }
    }

    fn data(&mut self, segment: usize) -> Result<Bytes, LogError> {
        if let Some((number, data)) = &self.loaded
            && *number == segment
        {
            return Ok(data.clone());
        }
        self.loaded = None;
        let Segment {
            file, path, bytes, ..
        } = &self.segments[segment];
        let mut data = vec![0; *bytes as usize];
        let read = file
            .read_at(0, &mut data)
            .map_err(|e| LogError::io(format!("read {}", path.display()), &e))?;
        data.truncate(read);
        let data = Bytes::from(data);
        self.loaded = Some((segment, data.clone()));
        Ok(data)
    }

    fn header(&mut self, place: Place) -> Result<Option<(BatchHeader, Bytes)>, LogError> {
        let salt = self.segments[place.segment].salt;
        let data = self.data(place.segment)?;
        let Some(rest) = data.get(place.offset as usize..) else {
            return Ok(None);
        };
        Ok(frame::decode_batch_header(rest, salt).map(|header| {
            let from = place.offset as usize + frame::BATCH_HEADER;
            let to = (from + header.body_bytes as usize).min(data.len());
            (header, data.slice(from.min(to)..to))
        }))
    }

    /// Applies the batch at `place` if it is the expected one and complete; returns its end.
    fn take_batch(&mut self, place: Place) -> Result<Option<Place>, LogError> {
        let Some((header, body)) = self.header(place)? else {
            return Ok(None);
        };
        if header.sequence != self.expected.unwrap_or(header.sequence)
            || body.len() != header.body_bytes as usize
            || !header.matches(&body)
        {
            return Ok(None);
        }
        self.take_frames(place, &header, &body)?;
        self.expected = Some(header.sequence + 1);
        self.report.batches += 1;
        let end = place.offset + header.disk_bytes();
        self.last = Some((place.segment, place.offset..end));
        Ok(Some(Place {
            offset: end,
            ..place
        }))
    }

    /// Applies the frames one by one. Damaged ones are recorded for their group; if the frames can
    /// no longer be separated, the rest counts as lost.
    fn take_frames(
        &mut self,
        place: Place,
        header: &BatchHeader,
        body: &Bytes,
    ) -> Result<(), LogError> {
        let segment = &self.segments[place.segment];
        let mut at = 0;
        for _ in 0..header.frames {
            let offset = place.offset + (frame::BATCH_HEADER + at) as u64;
            let frame = match frame::decode_frame_header(&body[at.min(body.len())..], segment.salt)
            {
                Ok(frame) => frame,
                Err(FrameError::UnknownKind(kind)) => {
                    return Err(LogError::Open(format!(
                        "{} holds a frame of kind {kind} at offset {offset}, which this release \
                         does not know; use the release that wrote it",
                        segment.path.display()
                    )));
                }
                Err(FrameError::Damaged) => {
                    self.lost_before = self.lost_before.max(header.sequence + 1);
                    self.lose(segment, offset, "frames can't be read");
                    return Ok(());
                }
            };
            let bytes = frame::FRAME_HEADER + frame.payload_bytes as usize;
            let position = Position {
                segment: segment.number,
                offset: offset as u32,
                bytes: bytes as u32,
            };
            let group = GroupId(frame.group);
            if frame::payload(&frame, &body[at..]).is_some() {
                // Entries stay on disk; only the small metadata are copied.
                let payload = match frame.kind {
                    frame::Kind::Meta => {
                        Bytes::copy_from_slice(&body[at + frame::FRAME_HEADER..at + bytes])
                    }
                    _ => Bytes::new(),
                };
                let here = |what| damage_at(group, segment, offset, what);
                if let Err(damage) = self.ledger.apply(&frame, payload, position, here) {
                    tracing::error!(group = frame.group, "{damage}");
                }
            } else {
                let what = format!("checksum of entry {} does not match", frame.index);
                let damage = damage_at(group, segment, offset, what);
                self.ledger.apply_damaged(&frame, position, damage);
            }
            at += bytes;
        }
        Ok(())
    }

    /// Whether the log was longer than it is now, according to the marks or to the length of its
    /// last file.
    fn find_cut(&mut self, marks: &Marks) -> Option<CutOff> {
        let segments = self.segments;
        let segment = &segments[self.tail.segment];
        let (extent, next) = (marks.extent(), self.expected.unwrap_or(1));
        let missed = extent.batch >= next;
        if !missed && segment.cut_to.is_none() {
            return None;
        }
        let mut batches_before = next.max(extent.batch + 1);
        if !extent.exact {
            // There may have been more batches, of any group; in a truncated file, as many as fit
            // into it.
            batches_before += segment.bytes / frame::ALIGN;
            self.lose(segment, self.tail.offset, "the log ended later");
            self.lost_before = u64::MAX;
        }
        Some(CutOff { batches_before })
    }

    /// Determines the damaged groups. If the marks are exact enough, frames lost without a trace of
    /// their group affect only groups that lack something.
    fn judge(&mut self, marks: &Marks) {
        let extent = marks.extent();
        let known = extent.exact || self.lost_before <= extent.complete.saturating_add(1);
        let gap = self.ledger.damage_of_unknown(GroupId(0));
        let gap = gap.map(|gap| (gap.file, gap.offset));
        if known && !marks.is_empty() {
            self.ledger.trust();
        }
        let mut damaged = BTreeMap::new();
        for (id, mark) in marks.iter() {
            let found = self.ledger.group(id);
            if mark.is_missed_by(found, self.lost_before > 0) {
                let (file, offset) = self.place_of_loss(mark, gap.as_ref());
                let group = GroupId(id);
                let what = what_is_missing(mark, found);
                let damage = Damage {
                    group,
                    file,
                    offset,
                    what,
                };
                damaged.insert(id, damage);
            }
        }
        let last = &self.segments[self.tail.segment];
        for (id, group) in self.ledger.groups() {
            let here = |what| damage_at(GroupId(id), last, self.tail.offset, what);
            if let Some(damage) = group.final_damage(here) {
                damaged.entry(id).or_insert(*damage);
            }
        }
        self.report.damaged = damaged.into_values().collect();
        self.report.unknown_refused = self.ledger.damage_of_unknown(GroupId(0)).is_some();
    }

    /// Where data recorded by a mark is missing: in an existing file or in a missing one.
    fn place_of_loss(&self, mark: &Mark, gap: Option<&(PathBuf, u64)>) -> (PathBuf, u64) {
        let tail = &self.segments[self.tail.segment];
        if self.segments.iter().all(|one| one.number != mark.segment) {
            return (tail.path.with_file_name(segments::name(mark.segment)), 0);
        }
        gap.cloned()
            .unwrap_or_else(|| (tail.path.clone(), self.tail.offset))
    }

    fn lose(&mut self, segment: &Segment, offset: u64, what: &str) {
        self.ledger
            .apply_loss(damage_at(GroupId(0), segment, offset, what.to_owned()));
    }

    /// Applies the remains of the batches between `place` and the batch `next_sequence`.
    fn take_damaged(&mut self, place: Place, next_sequence: u64) -> Result<(), LogError> {
        let segment = &self.segments[place.segment];
        let expected = self.expected;
        if let Some((header, body)) = self.header(place)?
            && header.sequence == expected.unwrap_or(header.sequence)
        {
            self.take_frames(place, &header, &body)?;
            if next_sequence == header.sequence + 1 {
                return Ok(());
            }
        }
        self.lost_before = self.lost_before.max(next_sequence);
        self.lose(
            segment,
            place.offset,
            &format!("batches before {next_sequence} can't be read"),
        );
        Ok(())
    }

    /// The next place with a valid batch header whose sequence number is not lower than the
    /// expected one.
    fn find_batch(&mut self, from: Place) -> Result<Option<(Place, u64)>, LogError> {
        let expected = self.expected.unwrap_or(0);
        for segment in from.segment..self.segments.len() {
            let salt = self.segments[segment].salt;
            let data = self.data(segment)?;
            let mut offset = match segment == from.segment {
                true => from.offset + frame::ALIGN,
                false => frame::DATA_START,
            };
            while let Some(rest) = data.get(offset as usize..)
                && !rest.is_empty()
            {
                if let Some(header) = frame::decode_batch_header(rest, salt)
                    && header.sequence >= expected
                {
                    return Ok(Some((Place { segment, offset }, header.sequence)));
                }
                offset += frame::ALIGN;
            }
        }
        Ok(None)
    }

    fn note_torn_tail(&mut self, place: Place) -> Result<(), LogError> {
        if self.header(place)?.is_some() {
            let file = self.segments[place.segment].path.clone();
            self.report.torn_tail = Some(TornTail {
                file,
                offset: place.offset,
            });
        }
        Ok(())
    }
}

fn what_is_missing(mark: &Mark, found: Option<&GroupLedger>) -> String {
    let (next, had) = (found.map_or(0, GroupLedger::next), mark.next);
    let missing = match had > next {
        true if next == 0 => {
            return format!(
                "the log is gone, which had entries up to {}: the file was emptied, replaced by an older copy or removed",
                had - 1
            );
        }
        true => format!("entries {next} to {} of it are", had - 1),
        false => "the last changes of it are".to_owned(),
    };
    format!("{missing} missing: the file was cut, emptied, replaced by an older copy or removed")
}

fn damage_at(group: GroupId, segment: &Segment, offset: u64, what: String) -> Box<Damage> {
    Box::new(Damage {
        group,
        file: segment.path.clone(),
        offset,
        what,
    })
}
