//! A checkpoint on disk.
//!
//! **Invariant**: the file holds the last checkpoint written, or the one before it if a crash
//! interrupted the last write. Writes need no free space.

use std::fs::{File, OpenOptions};
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use tracing::error;

use super::Checkpoint;
use crate::{PositionFile, SinkKind, migrations};

/// The magic bytes and the version.
const HEADER: &[u8; 12] = b"SKEPCKP\n\x01\0\0\0";
const EXTENSION: &str = "checkpoint";
/// Two slots are written in turn, each in its own disk block.
const SLOT_BYTES: usize = 4096;

/// Where a checkpoint is stored, and what was stored last.
#[derive(Debug)]
pub(crate) struct CheckpointFile {
    /// The path of a position. That of a checkpoint differs in its extension.
    path: PathBuf,
    form: Form,
    stored: Option<Checkpoint>,
}

#[derive(Debug)]
enum Form {
    Slots(Slots),
    /// A consumer on this node needs only its place in the log.
    Position(PositionFile),
}

impl CheckpointFile {
    /// Reads the checkpoint of an exporter, and creates it if there is none.
    pub fn open(path: &Path, kind: SinkKind) -> io::Result<(CheckpointFile, Checkpoint)> {
        let (slots, checkpoint) = match Slots::open(path)? {
            Some(opened) => opened,
            None => {
                let checkpoint = migrations::read(path, kind)?;
                (Slots::create(path, &checkpoint)?, checkpoint)
            }
        };
        // Also completes a conversion that was interrupted.
        migrations::remove(path)?;
        Ok((CheckpointFile::new(path, Form::Slots(slots)), checkpoint))
    }

    /// Reads the position of a consumer that has no sink.
    pub fn open_position(path: &Path) -> io::Result<(CheckpointFile, Checkpoint)> {
        let file = PositionFile::open(path)?;
        let checkpoint = file.saved().map(|saved| Checkpoint {
            mark: saved.mark,
            ..Checkpoint::at(saved.progress)
        });
        let file = CheckpointFile::new(path, Form::Position(file));
        Ok((file, checkpoint.unwrap_or_default()))
    }

    fn new(path: &Path, form: Form) -> CheckpointFile {
        CheckpointFile {
            path: path.to_owned(),
            form,
            stored: None,
        }
    }

    /// The file that an error should name.
    pub fn path(&self) -> PathBuf {
        match self.form {
            Form::Slots(_) => self.path.with_extension(EXTENSION),
            Form::Position(_) => self.path.clone(),
        }
    }

    /// Stores a checkpoint durably, unless it is stored already.
    pub fn store(&mut self, checkpoint: &Checkpoint) -> io::Result<()> {
        match &mut self.form {
            _ if self.stored.as_ref() == Some(checkpoint) => return Ok(()),
            Form::Slots(slots) => slots.write(checkpoint)?,
            Form::Position(file) => file.save(checkpoint.progress, checkpoint.mark)?,
        }
        self.stored = Some(checkpoint.clone());
        Ok(())
    }
}

#[derive(Debug)]
pub(super) struct Slots {
    file: File,
    /// Number of writes so far.
    count: u64,
}

impl Slots {
    pub fn create(path: &Path, checkpoint: &Checkpoint) -> io::Result<Slots> {
        let path = path.with_extension(EXTENSION);
        skep_system::durable::write(&path, &encode(0, checkpoint).repeat(2))?;
        let file = OpenOptions::new().write(true).open(path)?;
        Ok(Slots { file, count: 0 })
    }

    fn open(path: &Path) -> io::Result<Option<(Slots, Checkpoint)>> {
        let path = path.with_extension(EXTENSION);
        let file = match OpenOptions::new().read(true).write(true).open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            opened => opened?,
        };
        let mut bytes = Vec::new();
        (&file)
            .take(2 * SLOT_BYTES as u64)
            .read_to_end(&mut bytes)?;
        let slots = bytes.chunks(SLOT_BYTES).filter_map(decode);
        let (count, checkpoint) = slots.max_by_key(|slot| slot.0).unwrap_or_else(|| {
            error!(path = %path.display(), "an exporter's checkpoint is damaged; the exporter continues from that of another replica, of the backup store or of its sink, or else from the first record");
            (0, Checkpoint::lost())
        });
        Ok(Some((Slots { file, count }, checkpoint)))
    }

    fn write(&mut self, checkpoint: &Checkpoint) -> io::Result<()> {
        let count = self.count + 1;
        let place = count % 2 * SLOT_BYTES as u64;
        self.file.write_all_at(&encode(count, checkpoint), place)?;
        self.file.sync_data()?;
        self.count = count;
        Ok(())
    }
}

fn encode(count: u64, checkpoint: &Checkpoint) -> Vec<u8> {
    let json = checkpoint.encode();
    let mut slot = HEADER.to_vec();
    slot.extend(count.to_le_bytes());
    slot.extend((json.len() as u32).to_le_bytes());
    slot.extend(json.as_bytes());
    slot.extend(crc32c::crc32c(&slot).to_le_bytes());
    assert!(slot.len() <= SLOT_BYTES, "the number of gaps is limited");
    slot.resize(SLOT_BYTES, 0);
    slot
}

fn decode(slot: &[u8]) -> Option<(u64, Checkpoint)> {
    let (count, rest) = slot.strip_prefix(HEADER)?.split_first_chunk()?;
    let (length, rest) = rest.split_first_chunk()?;
    let (json, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
    let checksum = crc32c::crc32c(&slot[..slot.len() - rest.len()]);
    rest.strip_prefix(&checksum.to_le_bytes())?;
    Some((u64::from_le_bytes(*count), Checkpoint::decode(json)?))
}
