//! A place in a log, and its file: `docs/internals/formats/export-position.md`.
//!
//! **Invariant**: the file holds the last position written, or the one before it if a crash
//! interrupted the last write.

use std::fs::{File, OpenOptions};
use std::io::{self, Read as _};
use std::os::unix::fs::FileExt;
use std::path::Path;

use skep_protocol::{Epoch, Index, Position, Sequence};
use tracing::warn;

use crate::Mark;

const MAGIC: &[u8; 8] = b"SKEPEXP\n";
const VERSION: u32 = 1;

/// Two slots written in turn, each in its own disk sector, so that a torn write damages only one of
/// them.
const SLOTS: u64 = 2;
const SLOT_BYTES: usize = 512;
/// Used bytes of a slot, before the checksum.
const CONTENT_BYTES: usize = 80;

/// Consensus writes the entries before this one, and they may not be archived.
pub(crate) const FIRST_ENTRY: Index = Index(2);

/// How far a partition's log has been exported.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Progress {
    /// Index of the next log entry.
    pub next: Index,
    /// Epoch at this point of the log; the epoch fence needs it.
    pub epoch: Epoch,
    /// Sequence of the last batch in that epoch.
    pub sequence: Sequence,
    /// Position of the last record.
    pub position: Position,
}

impl Progress {
    /// Whether this is the beginning of a log that continues restored data.
    pub fn is_inherited(&self) -> bool {
        self.next <= FIRST_ENTRY && self.position > Position(0)
    }
}

/// The stored position, with the mark of the exporter's output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Saved {
    pub progress: Progress,
    pub mark: Option<Mark>,
}

/// The position file of one exporter of one partition.
#[derive(Debug)]
pub struct PositionFile {
    file: File,
    /// Number of writes so far.
    count: u64,
    saved: Option<Saved>,
    is_damaged: bool,
}

impl PositionFile {
    /// Opens the file, or creates it.
    ///
    /// # Errors
    /// If the file cannot be created or read. A damaged file counts as new, and the exporter starts
    /// over.
    pub fn open(path: &Path) -> io::Result<PositionFile> {
        let mut file = OpenOptions::new()
            .read(true)
            .write(true)
            .create(true)
            .truncate(false)
            .open(path)?;
        let mut bytes = Vec::new();
        (&mut file)
            .take(SLOTS * SLOT_BYTES as u64)
            .read_to_end(&mut bytes)?;
        if bytes.is_empty() {
            // Sync the directory, so that the new file is found after a crash.
            let directory = path
                .parent()
                .filter(|parent| !parent.as_os_str().is_empty());
            File::open(directory.unwrap_or(Path::new(".")))?.sync_all()?;
        }
        let found = bytes
            .chunks(SLOT_BYTES)
            .filter_map(decode)
            .max_by_key(|(count, _)| *count);
        let is_damaged = found.is_none() && !bytes.is_empty();
        if is_damaged {
            warn!(path = %path.display(), "the exporter's position cannot be read; the exporter starts over");
        }
        Ok(PositionFile {
            file,
            count: found.map_or(0, |(count, _)| count),
            saved: found.map(|(_, saved)| saved),
            is_damaged,
        })
    }

    /// Writes a new file for output that was made elsewhere: it continues at this position.
    pub fn create(path: &Path, progress: Progress, mark: Mark) -> io::Result<()> {
        match std::fs::remove_file(path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        PositionFile::open(path)?.store(progress, mark)
    }

    /// Stores a position and its mark durably, unless they are stored already.
    pub fn store(&mut self, progress: Progress, mark: Mark) -> io::Result<()> {
        self.save(Some(progress), Some(mark))
    }

    /// Whether it had content that could not be read.
    pub const fn is_damaged(&self) -> bool {
        self.is_damaged
    }

    /// The stored position and mark.
    pub(crate) fn saved(&self) -> Option<Saved> {
        self.saved
    }

    /// The mark of the output up to the stored position.
    pub fn mark(&self) -> Option<Mark> {
        self.saved?.mark
    }

    /// The stored position, if there is output up to it.
    pub fn progress(&self) -> Option<Progress> {
        let saved = self.saved.filter(|saved| saved.mark.is_some())?;
        Some(saved.progress)
    }

    /// Stores a position durably, if there is one.
    pub(crate) fn save(
        &mut self,
        progress: Option<Progress>,
        mark: Option<Mark>,
    ) -> io::Result<()> {
        let saved = progress.map(|progress| Saved { progress, mark });
        let Some(saved) = saved.filter(|saved| self.saved != Some(*saved)) else {
            return Ok(());
        };
        let count = self.count + 1;
        let place = count % SLOTS * SLOT_BYTES as u64;
        self.file.write_all_at(&encode(count, &saved), place)?;
        self.file.sync_data()?;
        self.count = count;
        self.saved = Some(saved);
        Ok(())
    }
}

fn encode(count: u64, saved: &Saved) -> [u8; SLOT_BYTES] {
    let Progress {
        next,
        epoch,
        sequence,
        position,
    } = saved.progress;
    let mut content = Vec::with_capacity(SLOT_BYTES);
    content.extend_from_slice(MAGIC);
    content.extend_from_slice(&VERSION.to_le_bytes());
    content.extend_from_slice(&u32::from(saved.mark.is_some()).to_le_bytes());
    let Mark(mark) = saved.mark.unwrap_or(Mark([0; 3]));
    for number in [count, next.0, epoch.0, sequence.0, position.0 as u64]
        .iter()
        .chain(&mark)
    {
        content.extend_from_slice(&number.to_le_bytes());
    }
    assert_eq!(content.len(), CONTENT_BYTES, "the format's page says so");
    content.extend_from_slice(&crc32c::crc32c(&content).to_le_bytes());
    let mut slot = [0; SLOT_BYTES];
    slot[..content.len()].copy_from_slice(&content);
    slot
}

/// Decodes a slot's write number and content; `None` if it is damaged or was never written.
fn decode(slot: &[u8]) -> Option<(u64, Saved)> {
    let (content, rest) = slot.split_at_checked(CONTENT_BYTES)?;
    let checksum = u32::from_le_bytes(*rest.first_chunk()?);
    let (magic, numbers) = content.split_first_chunk::<8>()?;
    if magic != MAGIC || crc32c::crc32c(content) != checksum {
        return None;
    }
    let (version, numbers) = numbers.split_first_chunk::<4>()?;
    let (has_mark, numbers) = numbers.split_first_chunk::<4>()?;
    if u32::from_le_bytes(*version) != VERSION {
        return None;
    }
    let (numbers, _) = numbers.as_chunks::<8>();
    let numbers: Vec<u64> = numbers
        .iter()
        .map(|bytes| u64::from_le_bytes(*bytes))
        .collect();
    let [count, next, epoch, sequence, position, mark @ ..] = numbers.as_slice() else {
        return None;
    };
    let progress = Progress {
        next: Index(*next),
        epoch: Epoch(*epoch),
        sequence: Sequence(*sequence),
        position: Position(*position as i64),
    };
    let mark = Mark(mark.try_into().ok()?);
    let mark = (*has_mark != [0; 4]).then_some(mark);
    Some((*count, Saved { progress, mark }))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn saved(next: u64) -> Saved {
        Saved {
            progress: Progress {
                next: Index(next),
                epoch: Epoch(3),
                sequence: Sequence(44),
                position: Position(1234),
            },
            mark: Some(Mark([1_795_527_404_123, 2, 99_000])),
        }
    }

    fn save(file: &mut PositionFile, saved: Saved) {
        file.save(Some(saved.progress), saved.mark).unwrap();
    }

    #[test]
    fn last_saved_position_is_read_back() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("position");
        let mut file = PositionFile::open(&path).unwrap();
        assert_eq!(file.saved(), None);
        for next in 1..4 {
            save(&mut file, saved(next));
            assert_eq!(
                PositionFile::open(&path).unwrap().saved(),
                Some(saved(next))
            );
        }
        let unmarked = Saved {
            mark: None,
            ..saved(9)
        };
        save(&mut file, unmarked);
        assert_eq!(PositionFile::open(&path).unwrap().saved(), Some(unmarked));
    }

    #[test]
    fn a_write_that_was_torn_leaves_the_one_before() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("position");
        let mut file = PositionFile::open(&path).unwrap();
        save(&mut file, saved(1));
        save(&mut file, saved(2));
        let whole = std::fs::read(&path).unwrap();
        // The second write went to the first slot; it may be cut off at any byte.
        for end in 0..=CONTENT_BYTES + 3 {
            let mut torn = whole.clone();
            torn[end] ^= 0x40;
            std::fs::write(&path, &torn).unwrap();
            assert_eq!(
                PositionFile::open(&path).unwrap().saved(),
                Some(saved(1)),
                "byte {end}"
            );
        }
        std::fs::write(&path, [0; 2 * SLOT_BYTES]).unwrap();
        assert_eq!(PositionFile::open(&path).unwrap().saved(), None);
    }

    #[test]
    fn positions_of_version_1_can_be_read() {
        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../../testdata/golden/export-position-v1.bin"
        );
        if std::env::var_os("UPDATE_GOLDEN").is_some() {
            std::fs::write(path, encode(7, &saved(5))).unwrap();
        }
        assert_eq!(decode(&std::fs::read(path).unwrap()), Some((7, saved(5))));
        assert_eq!(std::fs::read(path).unwrap(), encode(7, &saved(5)));
    }
}
