//! An index as it was at one position, in a directory of its own: the manifest of a generation and
//! its parts.
//!
//! **Invariant**: its files are links to those of the running index, which never change, so they
//! take no time to make, and no room until a merge or retention removes the originals.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::time::Instant;

use antidote::Mutex;
use skep_exporter::Mark;

use crate::bytes::Bytes;
use crate::limits::UNSEALED_SHARE;
use crate::manifest::{self, ListedPart, Manifest};
use crate::part::Part;
use crate::segments::{Extent, Segment, plan, seal};
use crate::{IndexError, Settings, Storage};

/// Offset, length and checksum of a part's directory, and their own checksum.
const PART_END_BYTES: u64 = 24;

/// A file of an index that does not change.
#[derive(Debug, Clone)]
pub struct PinnedFile {
    /// Where it is.
    pub path: PathBuf,
    /// Its length.
    pub bytes: u64,
    /// What distinguishes it from all other files: it has the checksums of all the rest.
    pub summary: Vec<u8>,
}

/// Keeps an index as it was at a mark, in a new directory. Its writer must not have gone on beyond
/// a later mark that was acknowledged.
pub fn pin(index: &Path, mark: Mark, directory: &Path) -> Result<(), IndexError> {
    let Mark([generation, number, _]) = mark;
    let path = manifest::path(index, generation);
    let manifest = Manifest::read(index, generation)?;
    if manifest.index != number {
        return Err(IndexError::damaged(&path, "it belongs to another index"));
    }
    std::fs::create_dir_all(directory).map_err(IndexError::file("create", directory))?;
    let parts = present(&manifest, index).map(|part| index.join(part.name()));
    for file in parts.chain([path]) {
        let link = directory.join(file.file_name().unwrap_or_default());
        std::fs::hard_link(&file, &link).map_err(IndexError::file("link", &file))?;
    }
    Ok(())
}

/// The parts, without the pending ones that have not arrived.
fn present<'a>(manifest: &'a Manifest, directory: &Path) -> impl Iterator<Item = &'a ListedPart> {
    let pending = manifest.pending.segments.iter();
    pending
        .filter(|it| directory.join(it.name()).exists())
        .chain(&manifest.parts)
}

/// The names of the segments that a pinned index lists, but does not have.
pub fn pinned_pending(directory: &Path) -> Result<Vec<String>, IndexError> {
    let mut names = newest(directory)?.1.pending.names();
    names.retain(|name| !directory.join(name).exists());
    Ok(names)
}

/// Whether a pinned index has lost no history, and awaits none.
pub fn is_pinned_complete(directory: &Path) -> Result<bool, IndexError> {
    let is_intact = newest(directory)?.1.coverage.lost_until.is_none();
    Ok(is_intact && pinned_pending(directory)?.is_empty())
}

/// The files of a pinned index.
pub fn pinned_files(directory: &Path) -> Result<Vec<PinnedFile>, IndexError> {
    let (_, manifest) = newest(directory)?;
    let parts = present(&manifest, directory)
        .map(|part| part_file(&directory.join(part.name()), part.segment));
    let mut files = parts.collect::<Result<Vec<_>, _>>()?;
    let path = manifest::path(directory, manifest.generation);
    let summary = std::fs::read(&path).map_err(IndexError::file("read", &path))?;
    files.push(PinnedFile {
        path,
        bytes: summary.len() as u64,
        summary,
    });
    Ok(files)
}

/// The mark with which an index that was pinned can be opened.
pub fn pinned_mark(directory: &Path) -> Result<Mark, IndexError> {
    newest(directory).map(|(mark, _)| mark)
}

/// Seals the history of a pinned index that has ended by `now`, so that it has the segments of any
/// other replica at its position. After an error, or at the deadline, it is unchanged.
pub fn seal_pinned(
    directory: &Path,
    settings: Settings,
    now: i64,
    deadline: Instant,
) -> Result<(), IndexError> {
    // Bounds memory, and keeps two attempts at one backup apart.
    static TURN: Mutex<()> = Mutex::new(());
    let _turn = TURN.lock();
    let (mark, manifest) = newest(directory)?;
    let (mut all, mut unsealed) = (0, 0);
    for part in &manifest.parts {
        let path = directory.join(part_name(part.number, part.segment));
        let bytes = path
            .metadata()
            .map_err(IndexError::file("read", &path))?
            .len();
        all += bytes;
        unsealed += if part.segment.is_none() { bytes } else { 0 };
    }
    if unsealed <= all / UNSEALED_SHARE || !manifest.pending.segments.is_empty() {
        return Ok(());
    }
    let mut storage = Storage::new(directory, settings)?;
    storage.shared.deadline.get_or_init(|| deadline);
    storage.open(Some(mark))?;
    match seal_all(&mut storage, now) {
        Ok(sealed) => storage.acknowledged(sealed),
        Err(error) => storage.open(Some(mark)).and(Err(error)),
    }
}

fn seal_all(storage: &mut Storage, now: i64) -> Result<Mark, IndexError> {
    let missing = plan(&storage.shared, now, Extent::All)?;
    let parts = || storage.shared.lock().rows.parts().clone();
    let before = parts();
    for span in missing {
        seal(&storage.shared, span)?;
    }
    // Other merges would only replace files that the store has.
    for live in parts() {
        let has_given = before
            .iter()
            .any(|it| it.part.number == live.part.number && it.rows() != live.rows());
        if has_given && live.dead_bytes() * 3 > live.part.bytes {
            crate::merge::rewrite(&storage.shared, live.part.number)?;
        }
    }
    storage.flush()
}

/// The name of a part. That of a segment ends with its digest.
pub fn part_name(number: u64, segment: Option<Segment>) -> String {
    match segment {
        Some(Segment { digest, .. }) => format!("part-{number:016x}-{digest:032x}"),
        None => format!("part-{number:016x}"),
    }
}

fn digest_in(name: &str) -> Option<u128> {
    u128::from_str_radix(name.split('-').nth(2)?, 16).ok()
}

/// The segments in a directory, by digest.
pub fn segment_files(directory: &Path) -> BTreeMap<u128, PathBuf> {
    let files = std::fs::read_dir(directory).into_iter().flatten().flatten();
    files
        .filter_map(|file| Some((digest_in(file.file_name().to_str()?)?, file.path())))
        .collect()
}

/// Creates a file from an intact one of these segments, if its name has the same digest.
pub fn link_segment(segments: &BTreeMap<u128, PathBuf>, to: &Path) -> bool {
    let digest = to.file_name().and_then(|name| digest_in(name.to_str()?));
    let Some(from) = digest.and_then(|digest| segments.get(&digest)) else {
        return false;
    };
    Part::verify(from).ok() == digest && skep_system::durable::link_or_copy(from, to).is_ok()
}

/// Checks all bytes of a part. A manifest is checked whenever it is read.
pub fn verify_file(path: &Path) -> Result<(), IndexError> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    match name.starts_with("part-") {
        true => Part::verify(path).map(drop),
        false => Ok(()),
    }
}

/// The last manifest in a directory.
pub fn newest(directory: &Path) -> Result<(Mark, Manifest), IndexError> {
    let failed = || IndexError::file("read", directory);
    let mut generations = Vec::new();
    for file in std::fs::read_dir(directory).map_err(failed())? {
        let name = file.map_err(failed())?.file_name();
        let number = name
            .to_str()
            .and_then(|name| name.strip_prefix("manifest-"));
        generations.extend(number.and_then(|number| u64::from_str_radix(number, 16).ok()));
    }
    let Some(generation) = generations.into_iter().max() else {
        return Err(IndexError::damaged(directory, "it has no manifest"));
    };
    let manifest = Manifest::read(directory, generation)?;
    Ok((Mark([manifest.generation, manifest.index, 0]), manifest))
}

fn part_file(path: &Path, segment: Option<Segment>) -> Result<PinnedFile, IndexError> {
    let failed = || IndexError::file("read", path);
    let file = File::open(path).map_err(failed())?;
    let bytes = file.metadata().map_err(failed())?.len();
    let mut end = [0; PART_END_BYTES as usize];
    let ends_at = bytes.saturating_sub(PART_END_BYTES);
    file.read_exact_at(&mut end, ends_at).map_err(failed())?;
    let (content, checksum) = end.split_at(end.len() - 4);
    let begins_at = Bytes(content).u64();
    let begins_at = begins_at.map_err(|what| IndexError::damaged(path, what))?;
    if crc32c::crc32c(content).to_le_bytes() != checksum || begins_at > ends_at {
        return Err(IndexError::damaged(path, "its end is damaged"));
    }
    if let Some(segment) = segment {
        // The directories of all segments would not fit into memory.
        return Ok(PinnedFile {
            path: path.to_owned(),
            bytes,
            summary: segment.digest.to_be_bytes().to_vec(),
        });
    }
    let mut summary = vec![0; (bytes - begins_at) as usize];
    let read = file.read_exact_at(&mut summary, begins_at);
    read.map_err(failed())?;
    Ok(PinnedFile {
        path: path.to_owned(),
        bytes,
        summary,
    })
}
