//! Segments: runs of committed entries of one partition, compressed together. Described in
//! `docs/internals/formats/journal.md`.
//!
//! # Invariants
//! - A segment that was decoded is whole: its checksum covers every byte.
//! - It says what its first entry has to follow, so that whoever reads several notices if one of
//!   them is missing or of another log.

use bytes::Bytes;
use skep_blob::{BlobErrorKind, BlobStore, due};
use skep_governor::{Kind, work_due};
use skep_protocol::wire::{Reader, put_bytes, put_i64, put_varint};
use skep_protocol::{CutId, DecodeError, Epoch, Index, LogEntry, Position, Sequence};

use crate::chunk::ChunkError;
use crate::error::BackupError;
use crate::ids::{COUNTING, PartitionId};
use crate::journal::names::{JournalName, SegmentName};
use crate::journal::place::{Effect, LogHash, LogPlace, StoredEntry};
use crate::limits::SEGMENT_RAW_BYTES_MAX;
use crate::retry::RetryPolicy;

const MAGIC: &[u8; 4] = b"SKPJ";
const VERSION: u8 = 1;
const CHECKSUM_BYTES: usize = 32;
/// Compression of zstd. Higher levels take more time than they save bytes.
const LEVEL: i32 = 3;

/// A cut, and the entry that it lies before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CutBefore {
    pub(crate) id: CutId,
    pub(crate) index: Index,
}

/// A decoded segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Segment {
    pub(crate) partition: PartitionId,
    /// The place before its first entry.
    pub(crate) begin: LogPlace,
    pub(crate) last: Index,
    /// Cuts before batches that are applied, in order.
    pub(crate) cuts: Vec<CutBefore>,
    entries: Vec<u8>,
}

impl Segment {
    /// Checks the object with this name and decodes it, or says what is wrong.
    pub(crate) fn decode(
        partition: PartitionId,
        name: &SegmentName,
        object: &[u8],
    ) -> Result<Segment, String> {
        let content = object.len().checked_sub(CHECKSUM_BYTES);
        let (content, checksum) = object.split_at(content.ok_or("it is cut off")?);
        if content.get(..4) != Some(MAGIC) {
            return Err("it is no segment of a journal".to_owned());
        }
        if blake3::hash(content).as_bytes() != checksum {
            return Err("its checksum does not match".to_owned());
        }
        match content.get(4) {
            Some(&VERSION) => {}
            version => {
                let found = version.copied().unwrap_or(0);
                return Err(format!(
                    "it has format version {found}, and this broker reads version {VERSION}"
                ));
            }
        }
        let segment = Self::decode_content(&content[5..]).map_err(|error| error.to_string())?;
        let found = (segment.partition, segment.begin.next.0, segment.last.0);
        if found != (partition, name.first, name.last) {
            return Err("it was stored under the name of another one".to_owned());
        }
        Ok(segment)
    }

    fn decode_content(content: &[u8]) -> Result<Segment, DecodeError> {
        let what = "segment";
        let reader = &mut Reader::new(content);
        let partition = PartitionId(reader.varint(what)? as u32);
        let begin = LogPlace {
            next: Index(reader.varint(what)?),
            epoch: Epoch(reader.varint(what)?),
            sequence: Sequence(reader.varint(what)?),
            position: Position(reader.i64(what)?),
            time: reader.i64(what)?,
            cut: CutId(reader.i64(what)?),
            hash: LogHash(
                reader
                    .bytes(what)?
                    .try_into()
                    .map_err(|_| DecodeError::invalid(what, "a hash has 32 bytes"))?,
            ),
        };
        let last = Index(reader.varint(what)?);
        let mut cuts = Vec::new();
        for _ in 0..reader.varint(what)? {
            cuts.push(CutBefore {
                id: CutId(reader.i64(what)?),
                index: Index(reader.varint(what)?),
            });
        }
        let length = reader.varint(what)? as usize;
        if length > SEGMENT_RAW_BYTES_MAX {
            return Err(DecodeError::invalid(what, "it is longer than any can be"));
        }
        let entries = zstd::bulk::decompress(reader.rest(), length);
        let entries = entries.map_err(|error| DecodeError::invalid(what, error))?;
        Ok(Segment {
            partition,
            begin,
            last,
            cuts,
            entries,
        })
    }

    /// Length of the entries.
    pub(crate) fn raw_bytes(&self) -> usize {
        self.entries.len()
    }

    /// Goes through the entries in order, from the first one.
    pub(crate) fn walk(&self) -> Walk<'_> {
        Walk {
            segment: self,
            place: self.begin,
            rest: Reader::new(&self.entries),
            cuts: 0,
        }
    }
}

/// An entry of a log in the form in which the journal has it.
pub(crate) struct StoredForm<'a> {
    entry: &'a [u8],
    unpacked: Option<Vec<u8>>,
}

impl StoredForm<'_> {
    pub(crate) fn of(entry: &[u8]) -> Result<StoredForm<'_>, DecodeError> {
        let unpacked = LogEntry::unpack(entry)?;
        Ok(StoredForm { entry, unpacked })
    }

    pub(crate) fn entry(&self) -> StoredEntry<'_> {
        match &self.unpacked {
            Some(unpacked) => StoredEntry::Unpacked(unpacked),
            None if self.entry.is_empty() => StoredEntry::Nothing,
            None => StoredEntry::Plain(self.entry),
        }
    }
}

/// The way through a segment.
pub(crate) struct Walk<'a> {
    segment: &'a Segment,
    pub(crate) place: LogPlace,
    rest: Reader<'a>,
    cuts: usize,
}

impl<'a> Walk<'a> {
    /// Passes the next entry; `None` behind the last one.
    pub(crate) fn pass(&mut self) -> Result<Option<(StoredEntry<'a>, Effect)>, DecodeError> {
        if self.place.next > self.segment.last {
            return Ok(None);
        }
        let what = "journal entry";
        let entry = match self.rest.u8(what)? {
            0 => StoredEntry::Nothing,
            1 => StoredEntry::Plain(self.rest.bytes(what)?),
            2 => StoredEntry::Unpacked(self.rest.bytes(what)?),
            code => {
                let code = u64::from(code);
                return Err(DecodeError::Unknown { what, code });
            }
        };
        let cut = match self.segment.cuts.get(self.cuts) {
            Some(cut) if cut.index == self.place.next => {
                self.cuts += 1;
                cut.id
            }
            _ => CutId::NONE,
        };
        let effect = self.place.pass(&entry, cut)?;
        Ok(Some((entry, effect)))
    }

    /// Goes on until the entry with this index is the next one.
    pub(crate) fn pass_until(&mut self, next: Index) -> Result<(), DecodeError> {
        while self.place.next < next && self.pass()?.is_some() {}
        Ok(())
    }
}

/// Why an entry cannot be added to a segment.
#[derive(Debug, thiserror::Error)]
pub enum AddError {
    /// An epoch without cuts begins: its leader knows none. Nothing behind this place fits to the
    /// other partitions, until there is a new base.
    #[error("the epoch that begins here has no cuts, since a broker of an older version leads")]
    NoCuts,
    /// The entry cannot be read, or does not follow the ones before.
    #[error(transparent)]
    Entry(#[from] DecodeError),
}

/// A segment that is being made.
#[derive(Debug)]
pub struct SegmentDraft {
    partition: PartitionId,
    begin: LogPlace,
    end: LogPlace,
    cuts: Vec<CutBefore>,
    cuts_end: bool,
    grows_to: Option<u32>,
    entries: Vec<u8>,
}

impl SegmentDraft {
    /// An empty segment behind this place.
    pub fn after(partition: PartitionId, place: LogPlace) -> SegmentDraft {
        SegmentDraft {
            partition,
            begin: place,
            end: place,
            cuts: Vec::new(),
            cuts_end: false,
            grows_to: None,
            entries: Vec::new(),
        }
    }

    /// Adds the next committed entry of the log, which may be empty.
    ///
    /// # Errors
    /// The segment is then as it was before.
    pub fn add(&mut self, entry: &[u8]) -> Result<(), AddError> {
        assert!(self.grows_to.is_none(), "a growth ends its segment");
        let form = StoredForm::of(entry)?;
        let stored = form.entry();
        let found = LogEntry::cut(entry)?;
        let cut = found.map_or(CutId::NONE, |cut| cut.id);
        let mut end = self.end;
        let effect = end.pass(&stored, cut)?;
        let growth = match effect == Effect::Batch && self.partition == COUNTING {
            true => LogEntry::growth(entry)?,
            false => None,
        };
        if effect == Effect::Batch {
            if cut != CutId::NONE {
                let index = self.end.next;
                self.cuts.push(CutBefore { id: cut, index });
            } else if end.sequence == Sequence(1) {
                return Err(AddError::NoCuts);
            }
        }
        self.cuts_end |= effect == Effect::Batch && found.is_some_and(|cut| cut.is_last);
        self.grows_to = growth.map(|growth| growth.partition_count);
        self.end = end;
        self.entries.push(stored.kind());
        if stored != StoredEntry::Nothing {
            put_bytes(&mut self.entries, stored.bytes());
        }
        Ok(())
    }

    /// Whether there is no entry yet.
    pub fn is_empty(&self) -> bool {
        self.begin.next == self.end.next
    }

    /// Whether later cuts fit to no other partition's, until there is a new base.
    pub fn cuts_end(&self) -> bool {
        self.cuts_end
    }

    /// Whether no further entry may be added: readers keep whole segments in memory, and find a
    /// growth by the name of the segment that it ends.
    pub fn is_full(&self) -> bool {
        self.grows_to.is_some() || self.entries.len() > SEGMENT_RAW_BYTES_MAX / 8
    }

    /// The place behind the last entry.
    pub fn end(&self) -> LogPlace {
        self.end
    }

    /// Compresses the segment. This takes a processor for some milliseconds per megabyte.
    pub fn finish(&self) -> Result<FinishedSegment, BackupError> {
        assert!(!self.is_empty(), "a segment has at least one entry");
        let _work = work_due(Kind::Backup);
        let begin = &self.begin;
        let mut out = MAGIC.to_vec();
        out.push(VERSION);
        put_varint(&mut out, u64::from(self.partition.0));
        put_varint(&mut out, begin.next.0);
        put_varint(&mut out, begin.epoch.0);
        put_varint(&mut out, begin.sequence.0);
        put_i64(&mut out, begin.position.0);
        put_i64(&mut out, begin.time);
        put_i64(&mut out, begin.cut.0);
        put_bytes(&mut out, &begin.hash.0);
        let last = self.end.next.0 - 1;
        put_varint(&mut out, last);
        put_varint(&mut out, self.cuts.len() as u64);
        for cut in &self.cuts {
            put_i64(&mut out, cut.id.0);
            put_varint(&mut out, cut.index.0);
        }
        put_varint(&mut out, self.entries.len() as u64);
        let name = SegmentName {
            first: begin.next.0,
            last,
            cut: self.cuts.last().map_or(CutId::NONE, |cut| cut.id),
            grows_to: self.grows_to,
            bytes: 0,
        };
        let compressed = zstd::bulk::compress(&self.entries, LEVEL);
        out.extend_from_slice(&compressed.map_err(|error| BackupError::Chunk {
            path: format!("{}-{}", name.first, name.last),
            source: ChunkError::Decompress(error.to_string()),
        })?);
        let checksum = blake3::hash(&out);
        out.extend_from_slice(checksum.as_bytes());
        Ok(FinishedSegment {
            name,
            object: out.into(),
        })
    }
}

/// A segment as it is stored.
#[derive(Clone, Debug)]
pub struct FinishedSegment {
    name: SegmentName,
    object: Bytes,
}

impl FinishedSegment {
    /// Length of the object.
    pub fn bytes(&self) -> u64 {
        self.object.len() as u64
    }
}

/// Stores a segment. Repeating it does no harm.
pub async fn append(
    store: &dyn BlobStore,
    journal: &JournalName,
    segment: &FinishedSegment,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let path = segment.name.path(journal);
    let put = || store.put(&path, segment.object.clone());
    match due(retry.run(put)).await {
        // A retention protects what an earlier attempt has stored.
        Err(error) if error.kind() == BlobErrorKind::Locked => Ok(()),
        put => Ok(put?),
    }
}

/// The version of an intact segment that only a later release can read.
fn newer_version(object: &[u8]) -> Option<u8> {
    let (content, checksum) = object.split_last_chunk::<CHECKSUM_BYTES>()?;
    let version = *content.strip_prefix(MAGIC)?.first()?;
    (version > VERSION && blake3::hash(content).as_bytes() == checksum).then_some(version)
}

/// Reads and checks a segment, on a thread of its own since unpacking takes a while.
pub(crate) async fn read(
    store: &dyn BlobStore,
    journal: &JournalName,
    name: SegmentName,
    retry: &RetryPolicy,
) -> Result<Result<Segment, String>, BackupError> {
    let (path, partition) = (name.path(journal), journal.partition);
    let object = match retry.run(|| store.get(&path)).await {
        Err(error) if error.kind() == BlobErrorKind::NotFound => {
            return Ok(Err("it is gone".to_owned()));
        }
        Err(error) if error.kind() == BlobErrorKind::Damaged => {
            return Ok(Err(
                "it was changed, or encrypted with another key".to_owned()
            ));
        }
        read => read?,
    };
    if let Some(found) = newer_version(&object) {
        let (found, supported) = (found.into(), VERSION.into());
        return Err(BackupError::TooNew {
            path,
            found,
            supported,
        });
    }
    let decoding = move || Segment::decode(partition, &name, &object);
    Ok(crate::background::run(decoding).await?)
}
