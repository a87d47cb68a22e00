//! A place in a partition's log, and how it moves behind an entry: the epoch fence, the positions
//! of records, and the hash of the entry before.

use std::fmt;

use skep_protocol::{CutId, DecodeError, Epoch, Index, LogEntry, Position, Sequence};

/// BLAKE3 of the last entry before a place that is not empty, with its index. Segments are chained by
/// it, wherever each leader has begun.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct LogHash(pub [u8; 32]);

impl LogHash {
    /// The entry before is not known: a journal begins here.
    pub const NONE: LogHash = LogHash([0; 32]);

    fn of(index: Index, entry: &StoredEntry<'_>) -> LogHash {
        let mut hasher = blake3::Hasher::new();
        hasher
            .update(&index.0.to_le_bytes())
            .update(&[entry.kind()])
            .update(entry.bytes());
        LogHash(*hasher.finalize().as_bytes())
    }
}

impl fmt::Debug for LogHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", blake3::Hash::from_bytes(self.0).to_hex())
    }
}

/// An entry of the log in the form in which the journal has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StoredEntry<'a> {
    /// Consensus has written it for itself.
    Nothing,
    /// As it is in the log.
    Plain(&'a [u8]),
    /// A batch without the compression that it has in the log.
    Unpacked(&'a [u8]),
}

impl<'a> StoredEntry<'a> {
    pub(crate) const fn kind(&self) -> u8 {
        match self {
            StoredEntry::Nothing => 0,
            StoredEntry::Plain(_) => 1,
            StoredEntry::Unpacked(_) => 2,
        }
    }

    pub(crate) const fn bytes(&self) -> &'a [u8] {
        match self {
            StoredEntry::Nothing => &[],
            StoredEntry::Plain(bytes) | StoredEntry::Unpacked(bytes) => bytes,
        }
    }
}

/// What an entry means to a replica that applies the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    /// None, for example because the batch is one of a former leader.
    Nothing,
    /// A new epoch.
    Epoch,
    /// A batch that is applied.
    Batch,
}

/// A place between two entries of a partition's log, with what the next one has to fit to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogPlace {
    /// Raft index of the entry after this place.
    pub next: Index,
    /// Epoch of the leader.
    pub epoch: Epoch,
    /// Sequence of its last batch.
    pub sequence: Sequence,
    /// Position of the last record.
    pub position: Position,
    /// The partition's clock, in epoch milliseconds.
    pub time: i64,
    /// The latest cut before this place, as far as it is known.
    pub cut: CutId,
    /// The hash of the entry before.
    pub hash: LogHash,
}

impl LogPlace {
    /// The beginning of the log of a partition that begins empty.
    pub const EMPTY: LogPlace = LogPlace {
        next: Index(0),
        epoch: Epoch(0),
        sequence: Sequence(0),
        position: Position(0),
        time: 0,
        cut: CutId::NONE,
        hash: LogHash::NONE,
    };

    /// Whether both are the same place of the same log.
    pub(crate) fn is_same(&self, other: &LogPlace) -> bool {
        let replayed = |of: &LogPlace| (of.next, of.epoch, of.sequence, of.position, of.time);
        let hashes = [self.hash, other.hash];
        replayed(self) == replayed(other)
            && (hashes[0] == hashes[1] || hashes.contains(&LogHash::NONE))
    }

    /// Goes behind the next entry. `cut` is the one right before it, if there is one.
    pub(crate) fn pass(
        &mut self,
        entry: &StoredEntry<'_>,
        cut: CutId,
    ) -> Result<Effect, DecodeError> {
        if *entry != StoredEntry::Nothing {
            self.hash = LogHash::of(self.next, entry);
        }
        self.next = Index(self.next.0 + 1);
        match entry {
            StoredEntry::Nothing => Ok(Effect::Nothing),
            StoredEntry::Plain(bytes) => match LogEntry::decode(bytes)? {
                LogEntry::Epoch(begun) => {
                    self.epoch = self.epoch.next();
                    self.sequence = Sequence(0);
                    self.time = self.time.max(begun.time);
                    Ok(Effect::Epoch)
                }
                LogEntry::Batch(_) => Err(DecodeError::invalid("journal", "a batch is packed")),
            },
            StoredEntry::Unpacked(bytes) => self.pass_batch(bytes, cut),
        }
    }

    fn pass_batch(&mut self, unpacked: &[u8], cut: CutId) -> Result<Effect, DecodeError> {
        let Some(header) = LogEntry::decode_header(unpacked)? else {
            return Err(DecodeError::invalid("journal", "a batch without a header"));
        };
        if !header.follows(self.epoch, self.sequence) {
            return Ok(Effect::Nothing);
        }
        if header.first_position != self.position.next() {
            let (found, last) = (header.first_position, self.position);
            let reason = format!("record {found} follows record {last}");
            return Err(DecodeError::invalid("journal", reason));
        }
        let records = LogEntry::count_records(unpacked)?;
        self.sequence = header.sequence;
        self.position = Position(self.position.0 + records as i64);
        self.time = header.time;
        if cut != CutId::NONE {
            self.cut = cut;
        }
        Ok(Effect::Batch)
    }
}
