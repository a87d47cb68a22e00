//! The gaps of one exporter of one partition: `docs/internals/formats/export-position.md`.
//!
//! **Invariant**: replicas that have exchanged their lists agree, in whatever order they did so.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use skep_protocol::{Epoch, Index, Position, Sequence};
use tracing::error;

use crate::Progress;
use crate::limits::GAPS_SHOWN;

/// The magic bytes and the version.
const HEADER: &[u8; 12] = b"SKEPGAP\n\x02\0\0\0";
const HEADER_V1: &[u8; 12] = b"SKEPGAP\n\x01\0\0\0";
const FILE_BYTES_MAX: usize = HEADER.len() + 32 * GAPS_SHOWN + 4;

/// Records that were not exported, because nothing had them any more.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Gap {
    /// Position of the first one.
    pub first: Position,
    /// Position of the last one.
    pub last: Position,
}

/// A gap, and when it was last found.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListedGap {
    /// The positions.
    pub gap: Gap,
    /// The time in epoch milliseconds, or one more than the highest id in the list.
    pub id: u64,
    /// The id of the latest replay that has found it, or 0.
    pub replay: u64,
}

impl ListedGap {
    /// Its form in node messages.
    pub const fn pack(&self) -> Progress {
        Progress {
            next: Index(self.gap.first.0.cast_unsigned()),
            epoch: Epoch(self.id),
            sequence: Sequence(self.replay),
            position: self.gap.last,
        }
    }

    /// The inverse of [`ListedGap::pack`].
    pub const fn unpack(packed: Progress) -> ListedGap {
        ListedGap {
            gap: Gap {
                first: Position(packed.next.0.cast_signed()),
                last: packed.position,
            },
            id: packed.epoch.0,
            replay: packed.sequence.0,
        }
    }

    /// Adds it to a sorted list, which keeps the latest ones. Returns how many records are new.
    pub(crate) fn merge_into(self, gaps: &mut Vec<ListedGap>) -> u64 {
        let Gap { first, last } = self.gap;
        let known = match gaps.binary_search_by_key(&first, |one| one.gap.first) {
            Ok(at) => {
                let known = gaps[at];
                gaps[at].gap.last = known.gap.last.max(last);
                gaps[at].id = known.id.max(self.id);
                gaps[at].replay = known.replay.max(self.replay);
                known.gap.last.0
            }
            Err(at) => {
                gaps.insert(at, self);
                first.0.saturating_sub(1)
            }
        };
        if gaps.len() > GAPS_SHOWN
            && let Some(oldest) = (0..gaps.len()).min_by_key(|at| gaps[*at].id)
        {
            gaps.remove(oldest);
        }
        u64::try_from(last.0.saturating_sub(known)).unwrap_or(0)
    }
}

/// The stored list. There is no file before the first gap.
#[derive(Debug)]
pub(crate) struct GapFile {
    path: PathBuf,
    pub stored: Vec<ListedGap>,
}

impl GapFile {
    /// An unreadable list counts as empty: it must not keep the broker from starting.
    pub fn open(path: PathBuf) -> GapFile {
        let stored = read(&path).unwrap_or_else(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                error!(path = %path.display(), %error, "an exporter has had gaps, but their list cannot be read; earlier logs of the brokers have their positions");
            }
            Vec::new()
        });
        GapFile { path, stored }
    }

    /// Replaces the list durably, unless it is stored already.
    pub fn store(&mut self, gaps: Vec<ListedGap>) -> Result<(), String> {
        if gaps != self.stored {
            write(&self.path, &gaps)
                .map_err(|error| format!("write {}: {error}", self.path.display()))?;
            self.stored = gaps;
        }
        Ok(())
    }
}

fn read(path: &Path) -> io::Result<Vec<ListedGap>> {
    let mut bytes = Vec::new();
    File::open(path)?
        .take(FILE_BYTES_MAX as u64)
        .read_to_end(&mut bytes)?;
    let (numbers, width) = bytes
        .split_last_chunk()
        .filter(|(content, checksum)| crc32c::crc32c(content) == u32::from_le_bytes(**checksum))
        .and_then(|(content, _)| {
            let earlier = content.strip_prefix(HEADER_V1).zip(Some(2));
            content.strip_prefix(HEADER).zip(Some(4)).or(earlier)
        })
        .ok_or_else(|| io::Error::other("the file is damaged or of a later version"))?;
    let gaps = numbers
        .as_chunks::<8>()
        .0
        .chunks_exact(width)
        .map(|one| ListedGap {
            gap: Gap {
                first: Position(i64::from_le_bytes(one[0])),
                last: Position(i64::from_le_bytes(one[1])),
            },
            id: u64::from_le_bytes(*one.get(2).unwrap_or(&one[0])),
            replay: one.get(3).copied().map_or(0, u64::from_le_bytes),
        });
    Ok(gaps.collect())
}

fn write(path: &Path, gaps: &[ListedGap]) -> io::Result<()> {
    let mut bytes = HEADER.to_vec();
    for ListedGap { gap, id, replay } in gaps {
        bytes.extend(gap.first.0.to_le_bytes());
        bytes.extend(gap.last.0.to_le_bytes());
        bytes.extend(id.to_le_bytes());
        bytes.extend(replay.to_le_bytes());
    }
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
    skep_system::durable::write(path, &bytes)
}
