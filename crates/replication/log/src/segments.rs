//! Segment files: their names, and how they are prepared, reused and removed.
//!
//! Invariants: a file gets its final name only after it is filled, has its header and is synced;
//! the directory is synced after every change of names.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::files::{File, FileSystem};
use crate::frame::{self, SegmentHeader};

/// How much is written at once when a segment is filled with zeros. Each part is synced, so that
/// the writer's own sync never waits behind a large one.
const FILL_BYTES: usize = 1 << 20;

#[derive(Clone)]
pub(crate) struct Segment {
    pub number: u64,
    pub salt: u64,
    pub bytes: u64,
    pub path: PathBuf,
    pub file: Arc<dyn File>,
    /// The length of the file if it differs from its original length, which a crash does not cause.
    pub cut_to: Option<u64>,
}

impl Segment {
    /// Makes the data found in the segment durable, above all the batch at `unproven`. The process
    /// may have died before the sync of that batch, or because the sync had failed: in that case
    /// the kernel considers it written, and syncs it only if it is written again.
    pub fn make_durable(&self, unproven: Option<Range<u64>>) -> io::Result<()> {
        if let Some(range) = unproven {
            let mut batch =
                vec![0; (range.end.next_multiple_of(frame::SECTOR) - range.start) as usize];
            let read = self.file.read_at(range.start, &mut batch)?;
            self.file.write_at(range.start, &batch[..read])?;
        }
        self.file.sync()
    }
}

pub(crate) fn name(number: u64) -> String {
    format!("segment-{number:016x}.log")
}

pub(crate) fn number_of(name: &str) -> Option<u64> {
    let digits = name.strip_prefix("segment-")?.strip_suffix(".log")?;
    (digits.len() == 16).then(|| u64::from_str_radix(digits, 16).ok())?
}

/// Leftovers of an interrupted preparation or removal.
pub(crate) fn is_leftover(name: &str) -> bool {
    name.starts_with("segment-") && (name.ends_with(".tmp") || name.ends_with(".spare"))
}

/// The name under which an invalid segment is kept for later investigation.
pub(crate) fn aside(path: &Path) -> PathBuf {
    path.with_extension("log.damaged")
}

/// Creates and removes segments in a directory.
pub(crate) struct Yard {
    pub files: Arc<dyn FileSystem>,
    pub dir: PathBuf,
    pub segment_bytes: u64,
    pub salt: u64,
    /// An old segment, reused by the next preparation instead of filling a new file.
    spare: Option<(PathBuf, Arc<dyn File>)>,
}

impl Yard {
    pub fn new(files: Arc<dyn FileSystem>, dir: &Path, segment_bytes: u64, salt: u64) -> Self {
        Self {
            files,
            dir: dir.to_owned(),
            segment_bytes,
            salt,
            spare: None,
        }
    }

    /// Creates a durable, empty segment.
    pub fn prepare(&mut self, number: u64) -> io::Result<Segment> {
        self.prepare_sized(number, self.segment_bytes)
    }

    /// The same with any size. Atomically replaces an unused segment with this number.
    pub fn prepare_sized(&mut self, number: u64, bytes: u64) -> io::Result<Segment> {
        let is_regular = bytes == self.segment_bytes;
        let (from, file) = match &self.spare {
            Some((path, file)) if is_regular => (path.clone(), Arc::clone(file)),
            _ => self.fill(number, bytes)?,
        };
        let salt = mix(self.salt ^ number);
        let header = SegmentHeader {
            number,
            salt,
            bytes,
        };
        file.write_at(0, &frame::encode_segment_header(&header))?;
        file.sync()?;
        let path = self.dir.join(name(number));
        self.files.rename(&from, &path)?;
        // From here on the name may be durable, so the file must not be reused again.
        if is_regular {
            self.spare = None;
        }
        self.files.sync_dir(&self.dir)?;
        Ok(Segment {
            number,
            salt,
            bytes,
            path,
            file,
            cut_to: None,
        })
    }

    fn fill(&mut self, number: u64, bytes: u64) -> io::Result<(PathBuf, Arc<dyn File>)> {
        let path = self.dir.join(format!("segment-{number:016x}.tmp"));
        let file = self.files.create(&path)?;
        let filled = Self::fill_file(&*file, bytes);
        if let Err(error) = filled {
            // Frees the space, which may be needed more urgently elsewhere.
            let _ = self.files.remove(&path);
            return Err(error);
        }
        Ok((path, file))
    }

    fn fill_file(file: &dyn File, size: u64) -> io::Result<()> {
        let zeros = vec![0; FILL_BYTES.min(size as usize)];
        let mut offset = 0;
        while offset < size {
            let bytes = zeros.len().min((size - offset) as usize);
            file.write_at(offset, &zeros[..bytes])?;
            file.sync()?;
            offset += bytes as u64;
        }
        Ok(())
    }

    /// Removes the file that was kept for reuse.
    pub fn discard_spare(&mut self) {
        if let Some((path, _)) = self.spare.take()
            && let Err(error) = self.files.remove(&path)
        {
            tracing::warn!(
                "remove {}: {error}; the next start tries again",
                path.display()
            );
        }
    }

    /// Removes a segment that is no longer needed, or keeps its file for the next preparation.
    pub fn retire(&mut self, segment: &Segment, may_reuse: bool) -> io::Result<()> {
        if may_reuse && self.spare.is_none() && segment.bytes == self.segment_bytes {
            let path = self
                .dir
                .join(format!("segment-{:016x}.spare", segment.number));
            self.files.rename(&segment.path, &path)?;
            self.files.sync_dir(&self.dir)?;
            self.spare = Some((path, Arc::clone(&segment.file)));
            return Ok(());
        }
        self.files.remove(&segment.path)?;
        self.files.sync_dir(&self.dir)
    }
}

/// Spreads the bits of a number over the whole word (the finaliser of splitmix64).
fn mix(number: u64) -> u64 {
    let z = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}
