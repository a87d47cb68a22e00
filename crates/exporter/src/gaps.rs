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

/// The magic bytes and version 1.
const HEADER: &[u8; 12] = b"SKEPGAP\n\x01\0\0\0";
const FILE_BYTES_MAX: usize = HEADER.len() + 16 * GAPS_SHOWN + 4;

/// Records that were not exported, because nothing had them any more.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Gap {
    /// Position of the first one.
    pub first: Position,
    /// Position of the last one.
    pub last: Position,
}

impl Gap {
    /// Its form in node messages.
    pub const fn pack(&self) -> Progress {
        Progress {
            next: Index(self.first.0.cast_unsigned()),
            epoch: Epoch(0),
            sequence: Sequence(0),
            position: self.last,
        }
    }

    /// The inverse of [`Gap::pack`].
    pub const fn unpack(packed: Progress) -> Gap {
        Gap {
            first: Position(packed.next.0.cast_signed()),
            last: packed.position,
        }
    }

    /// Adds it to a sorted list, which keeps the last ones. Returns how many records are new.
    pub(crate) fn merge_into(self, gaps: &mut Vec<Gap>) -> u64 {
        let known = match gaps.binary_search_by_key(&self.first, |one| one.first) {
            Ok(at) => {
                let known = gaps[at].last;
                gaps[at].last = known.max(self.last);
                known.0
            }
            Err(at) => {
                gaps.insert(at, self);
                self.first.0.saturating_sub(1)
            }
        };
        if gaps.len() > GAPS_SHOWN {
            gaps.remove(0);
        }
        u64::try_from(self.last.0.saturating_sub(known)).unwrap_or(0)
    }
}

/// The stored list. There is no file before the first gap.
#[derive(Debug)]
pub(crate) struct GapFile {
    path: PathBuf,
    pub stored: Vec<Gap>,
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
    pub fn store(&mut self, gaps: Vec<Gap>) -> Result<(), String> {
        if gaps != self.stored {
            write(&self.path, &gaps)
                .map_err(|error| format!("write {}: {error}", self.path.display()))?;
            self.stored = gaps;
        }
        Ok(())
    }
}

fn read(path: &Path) -> io::Result<Vec<Gap>> {
    let mut bytes = Vec::new();
    File::open(path)?
        .take(FILE_BYTES_MAX as u64)
        .read_to_end(&mut bytes)?;
    let numbers = bytes
        .split_last_chunk()
        .filter(|(content, checksum)| crc32c::crc32c(content) == u32::from_le_bytes(**checksum))
        .and_then(|(content, _)| content.strip_prefix(HEADER))
        .ok_or_else(|| io::Error::other("the file is damaged or of a later version"))?;
    let (pairs, _) = numbers.as_chunks::<8>().0.as_chunks::<2>();
    let gaps = pairs.iter().map(|&[first, last]| Gap {
        first: Position(i64::from_le_bytes(first)),
        last: Position(i64::from_le_bytes(last)),
    });
    Ok(gaps.collect())
}

fn write(path: &Path, gaps: &[Gap]) -> io::Result<()> {
    let mut bytes = HEADER.to_vec();
    for gap in gaps {
        bytes.extend(gap.first.0.to_le_bytes());
        bytes.extend(gap.last.0.to_le_bytes());
    }
    bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
    skep_system::durable::write(path, &bytes)
}
