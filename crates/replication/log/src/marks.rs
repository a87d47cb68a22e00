//! The witness beside the log: how far each group was synced, so that a log that was cut, emptied
//! or set back later is not taken for one that ends there. `docs/internals/formats/log.md` has the
//! bytes, and what the witness can say after which kind of crash.
//!
//! They are written after the sync of a batch and before its acknowledgement, but synced only from
//! time to time: after a killed process they are exact; after a power failure they are behind the
//! log, never ahead of it.
//!
//! Invariant: of the three copies of a mark, the durable one and the newest one are never
//! overwritten. Nor are their sectors, unless the disk is full.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use crc32c::crc32c;

use crate::error::{LogError, is_full};
use crate::files::{File, FileSystem};
use crate::frame::SECTOR;
use crate::group::Remembered;
use crate::ledger::GroupLedger;
use crate::recovery::Recovered;
use crate::{Drive, GroupId};

const MAGIC: &[u8; 4] = b"SKM1";
const MARK_BYTES: usize = 512;
const COPIES: usize = 3;
const SLOTS_IN_SECTOR: usize = SECTOR as usize / MARK_BYTES;
/// Offsets of the segment number, the metadata and the checksum.
const SEGMENT: usize = 96;
const BLOB: usize = 104;
const CHECKSUM: usize = MARK_BYTES - 4;
/// Length of the stored beginning of the last entry, from which its owner can identify it.
const HEAD_BYTES: usize = 16;

const HAS_BLOB: u8 = 1;
const HAS_HEAD: u8 = 2;
const CLOSED: u8 = 4;
const BEHIND: u8 = 8;

/// How long the newest marks may exist only in the kernel's cache.
const SYNC_EVERY: Duration = Duration::from_secs(1);
/// The same limit for a caller that drives the store and has no clock.
const SYNC_EVERY_BATCHES: u64 = 16;

/// The synced state of a group.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Mark {
    /// Sequence number of the group's last frame.
    pub sequence: u64,
    /// The segment of that frame.
    pub segment: u64,
    /// Index of the next entry.
    pub next: u64,
    /// The metadata; also `None` if they are too long to be stored here.
    pub blob: Option<Bytes>,
    /// The beginning of the last entry.
    pub head: Option<Bytes>,
    /// The group may have had more.
    pub behind: bool,
}

impl Mark {
    /// The mark for a group's ledger; `head` is the beginning of its last entry.
    pub fn of(group: &GroupLedger, segment: u64, head: Option<Bytes>) -> Mark {
        let fits = |blob: &&Bytes| blob.len() <= CHECKSUM - BLOB;
        Mark {
            sequence: group.sequence,
            segment,
            next: group.next(),
            blob: group.meta().filter(fits).cloned(),
            head,
            behind: false,
        }
    }

    /// Whether the log lacks something that the mark records. If `gap` is set, frames are missing
    /// from the log, and it may lack more.
    pub fn is_missed_by(&self, found: Option<&GroupLedger>, gap: bool) -> bool {
        let Some(found) = found else {
            // If the group had no content, nothing needs to exist.
            return self.next > 0 || self.blob.is_some();
        };
        let same = self.sequence == found.sequence;
        let blob_gone = self.blob.is_some() && found.meta().is_none();
        self.sequence > found.sequence
            || same && (self.next != found.next() || blob_gone || self.behind && gap)
    }
}

/// The part of an entry that a mark contains.
pub(crate) fn head_of(entry: &Bytes) -> Bytes {
    Bytes::copy_from_slice(&entry[..entry.len().min(HEAD_BYTES)])
}

#[derive(Debug, Default)]
struct Kept {
    mark: Mark,
    /// The slots that copies are written to, each in a sector of its own. Chosen at the first write.
    slots: Vec<usize>,
    newest: Option<usize>,
    durable: Option<usize>,
}

impl Kept {
    /// Writes a copy, and returns its slot.
    fn write(&self, file: &dyn File, bytes: &[u8]) -> io::Result<usize> {
        let is_free = |slot: &usize| ![self.newest, self.durable].contains(&Some(*slot));
        let write = |slot: Option<usize>| {
            let slot = slot.expect("at most two of three slots are in use");
            file.write_at((slot * MARK_BYTES) as u64, bytes)
                .map(|()| slot)
        };
        match (write(self.slots.iter().copied().find(is_free)), self.newest) {
            // A log must open on a full disk, and this space is allocated already.
            (Err(error), Some(newest)) if is_full(&error) => {
                write((newest - newest % COPIES..).find(is_free))
            }
            (written, _) => written,
        }
    }
}

/// The state of the log as a whole, as recorded in the marks.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Extent {
    /// Revision of the newest mark; each written mark has the next one.
    revision: u64,
    /// The last batch that is known to be synced.
    pub batch: u64,
    /// The segment of that batch.
    pub segment: u64,
    /// No mark is older than this batch.
    pub complete: u64,
    /// Whether nothing was synced after the recorded state.
    pub exact: bool,
}

/// All marks and their file.
pub(crate) struct Marks {
    file: Arc<dyn File>,
    boot: u128,
    kept: BTreeMap<u32, Kept>,
    unwritten: BTreeSet<u32>,
    extent: Extent,
    drive: Drive,
    /// Since when, and after which batch, the newest marks are not durable.
    unsynced: Option<(Instant, u64)>,
    /// An emptied group keeps no segment, so an older mark would soon report its log as lost.
    has_emptied_group: bool,
}

impl Marks {
    /// Reads the marks; creates the file if it does not exist.
    pub fn open(files: &dyn FileSystem, path: &Path, drive: Drive) -> io::Result<Marks> {
        let file = match files.open(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => files.create(path)?,
            opened => opened?,
        };
        let mut data = vec![0; file.size()? as usize];
        let read = file.read_at(0, &mut data)?;
        let mut marks = Marks {
            file,
            boot: files.boot(),
            kept: BTreeMap::new(),
            unwritten: BTreeSet::new(),
            extent: Extent::default(),
            drive,
            unsynced: None,
            has_emptied_group: false,
        };
        let mut newest: BTreeMap<u32, u64> = BTreeMap::new();
        for (number, bytes) in data[..read].as_chunks::<MARK_BYTES>().0.iter().enumerate() {
            let Some((group, mark, extent)) = decode(bytes, marks.boot) else {
                continue;
            };
            let complete = marks.extent.complete.max(extent.complete);
            if extent.revision > marks.extent.revision {
                marks.extent = extent;
            }
            marks.extent.complete = complete;
            let seen = newest.entry(group).or_default();
            if extent.revision > *seen {
                *seen = extent.revision;
                let kept = Kept {
                    mark,
                    slots: Vec::new(),
                    newest: Some(number),
                    durable: Some(number),
                };
                marks.kept.insert(group, kept);
            }
        }
        Ok(marks)
    }

    /// Discards all marks.
    #[cfg(feature = "testkit")]
    pub fn forget(&mut self) {
        self.kept.clear();
        self.extent = Extent {
            revision: self.extent.revision,
            ..Extent::default()
        };
    }

    pub fn extent(&self) -> Extent {
        self.extent
    }

    pub fn is_empty(&self) -> bool {
        self.kept.is_empty()
    }

    pub fn iter(&self) -> impl Iterator<Item = (u32, &Mark)> {
        self.kept.iter().map(|(group, kept)| (*group, &kept.mark))
    }

    pub fn get(&self, group: u32) -> Option<&Mark> {
        self.kept.get(&group).map(|kept| &kept.mark)
    }

    /// Updates the mark of a group; [`Marks::write`] writes it.
    pub fn set(&mut self, group: u32, mark: Mark) {
        self.unwritten.insert(group);
        self.has_emptied_group |= mark.next == 0 && mark.blob.is_none();
        self.kept.entry(group).or_default().mark = mark;
    }

    /// Slots in unused sectors. Earlier releases take each three consecutive slots for the copies
    /// of one group, so each slot begins such a triple.
    fn free_slots(&self) -> Vec<usize> {
        let all = self.kept.values();
        let slots = all.flat_map(|kept| kept.slots.iter().chain(&kept.newest).chain(&kept.durable));
        let used: BTreeSet<usize> = slots.map(|slot| slot / SLOTS_IN_SECTOR).collect();
        let free = (0..).filter(|sector| !used.contains(sector)).take(COPIES);
        free.map(|sector| (sector * SLOTS_IN_SECTOR).next_multiple_of(COPIES))
            .collect()
    }

    /// Updates the marks durably to the recovered state of the log. Those of damaged groups are
    /// kept; returns the recorded state of these groups.
    pub fn take_up(
        &mut self,
        recovered: &Recovered,
    ) -> Result<BTreeMap<u32, Remembered>, LogError> {
        let damaged: BTreeSet<u32> = recovered
            .report
            .damaged
            .iter()
            .map(|damage| damage.group.0)
            .collect();
        let last = recovered.segments.last().map_or(0, |last| last.number);
        for (id, group) in recovered.ledger.groups() {
            let old = self.get(id);
            let same = |old: &Mark| old.sequence == group.sequence && !old.behind;
            if !damaged.contains(&id) && !old.is_some_and(same) {
                let head = recovered.last_entry(GroupId(id))?;
                self.set(id, Mark::of(group, last, head.as_ref().map(head_of)));
            }
        }
        let mut remembered = BTreeMap::new();
        for id in damaged {
            let Some(kept) = self.kept.get_mut(&id) else {
                continue;
            };
            if !self.extent.exact && !kept.mark.behind {
                kept.mark.behind = true;
                self.unwritten.insert(id);
            }
            if !kept.mark.behind {
                let mark = kept.mark.clone();
                let had = Remembered {
                    meta: mark.blob,
                    next_index: mark.next,
                    last_entry: mark.head,
                };
                remembered.insert(id, had);
            }
        }
        // At least one mark is written, so that none says any more that the log is closed.
        self.unwritten.extend(self.kept.keys().next());
        let mut segment = self.extent.segment;
        if recovered.goes_on_in.is_none() {
            segment = last;
        }
        let written = self.write(recovered.next_sequence - 1, segment);
        let synced = written.and_then(|()| self.sync());
        synced.map_err(|error| LogError::io("note how far the log is synced", &error))?;
        Ok(remembered)
    }

    /// Writes the updated marks after the sync of this batch.
    pub fn write(&mut self, batch: u64, segment: u64) -> io::Result<()> {
        (self.extent.batch, self.extent.segment) = (batch, segment);
        self.write_noted(0)
    }

    fn write_noted(&mut self, flags: u8) -> io::Result<()> {
        while let Some(group) = self.unwritten.first().copied() {
            let is_first = self
                .kept
                .get(&group)
                .is_some_and(|kept| kept.slots.is_empty());
            let slots = is_first.then(|| self.free_slots());
            let Some(kept) = self.kept.get_mut(&group) else {
                unreachable!("only marks that are kept are noted")
            };
            kept.slots.extend(slots.into_iter().flatten());
            self.extent.revision += 1;
            let bytes = encode(group, &kept.mark, &self.extent, self.boot, flags);
            kept.newest = Some(kept.write(&*self.file, &bytes)?);
            self.unwritten.remove(&group);
            self.unsynced
                .get_or_insert_with(|| (Instant::now(), self.extent.batch));
        }
        Ok(())
    }

    /// How long the newest marks may remain unsynced; `None` if all are durable.
    pub fn due_in(&self) -> Option<Duration> {
        let (since, batch) = self.unsynced?;
        Some(match self.drive {
            _ if self.has_emptied_group => Duration::ZERO,
            Drive::Threads => SYNC_EVERY.saturating_sub(since.elapsed()),
            Drive::Caller if self.extent.batch >= batch + SYNC_EVERY_BATCHES => Duration::ZERO,
            Drive::Caller => SYNC_EVERY,
        })
    }

    /// Makes all marks durable.
    pub fn sync(&mut self) -> io::Result<()> {
        self.has_emptied_group = false;
        // Includes the marks whose earlier write or sync has failed.
        if let Err(error) = self.write_noted(0).and_then(|()| self.file.sync()) {
            // The kernel may have dropped the unwritten data, and the next sync would not report
            // it.
            self.unwritten.extend(self.kept.keys());
            self.unsynced = Some((Instant::now(), self.extent.batch));
            return Err(error);
        }
        for kept in self.kept.values_mut() {
            kept.durable = kept.newest;
        }
        self.extent.complete = self.extent.batch;
        self.unsynced = None;
        Ok(())
    }

    /// Records that the log was closed in the regular way: nothing follows this batch.
    pub fn close(&mut self, batch: u64) -> io::Result<()> {
        self.extent.batch = batch;
        self.sync()?;
        self.unwritten.extend(self.kept.keys().next());
        self.write_noted(CLOSED)?;
        self.sync()
    }
}

fn encode(group: u32, mark: &Mark, extent: &Extent, boot: u128, flags: u8) -> Vec<u8> {
    let (blob, head) = (mark.blob.as_deref(), mark.head.as_deref());
    let mut flags = flags;
    flags |= if blob.is_some() { HAS_BLOB } else { 0 };
    flags |= if head.is_some() { HAS_HEAD } else { 0 };
    flags |= if mark.behind { BEHIND } else { 0 };
    let (blob, head) = (blob.unwrap_or_default(), head.unwrap_or_default());
    let mut bytes = Vec::with_capacity(MARK_BYTES);
    bytes.extend_from_slice(MAGIC);
    bytes.extend_from_slice(&group.to_le_bytes());
    for number in [
        extent.revision,
        extent.batch,
        extent.segment,
        extent.complete,
        mark.sequence,
        mark.next,
    ] {
        bytes.extend_from_slice(&number.to_le_bytes());
    }
    bytes.extend_from_slice(&boot.to_le_bytes());
    bytes.extend_from_slice(&[flags, head.len() as u8]);
    bytes.extend_from_slice(&(blob.len() as u16).to_le_bytes());
    bytes.extend_from_slice(head);
    bytes.resize(SEGMENT, 0);
    bytes.extend_from_slice(&mark.segment.to_le_bytes());
    bytes.resize(BLOB, 0);
    bytes.extend_from_slice(blob);
    bytes.resize(CHECKSUM, 0);
    let checksum = crc32c(&bytes);
    bytes.extend_from_slice(&checksum.to_le_bytes());
    bytes
}

fn decode(bytes: &[u8], boot: u128) -> Option<(u32, Mark, Extent)> {
    let (content, checksum) = bytes.split_at_checked(CHECKSUM)?;
    if &content[..4] != MAGIC || checksum != crc32c(content).to_le_bytes() {
        return None;
    }
    let number = |at: usize| Some(u64::from_le_bytes(*content.get(at..)?.first_chunk()?));
    let flags = content[72];
    let (head, blob) = (
        usize::from(content[73]),
        usize::from(u16::from_le_bytes([content[74], content[75]])),
    );
    let part = |flag: u8, from: usize, length: usize| match flags & flag {
        0 => Some(None),
        _ => Some(Some(Bytes::copy_from_slice(
            content.get(from..from + length)?,
        ))),
    };
    let same_boot = content[56..72] == boot.to_le_bytes();
    let mark = Mark {
        sequence: number(40)?,
        segment: number(SEGMENT)?,
        next: number(48)?,
        blob: part(HAS_BLOB, BLOB, blob)?,
        head: part(HAS_HEAD, 76, head)?,
        behind: flags & BEHIND != 0,
    };
    let extent = Extent {
        revision: number(8)?,
        batch: number(16)?,
        segment: number(24)?,
        complete: number(32)?,
        exact: same_boot || flags & CLOSED != 0,
    };
    Some((
        u32::from_le_bytes(*content[4..].first_chunk()?),
        mark,
        extent,
    ))
}
