//! Finds the damaged block of a table file. The engine only reports that a checksum does not match,
//! but not where.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use xxhash_rust::xxh3::{Xxh3Default, xxh3_128};

use crate::archive::{self, Reader, Section};
use crate::error::Unreadable;

const MAGIC: [u8; 4] = *b"LSM\x03";
/// Bytes of a block's header that its checksum covers: magic, kind, checksum and length of the
/// payload, uncompressed length.
const PROTECTED_BYTES: usize = 4 + 1 + 16 + 4 + 4;
const HEADER_BYTES: usize = PROTECTED_BYTES + 4;
/// Sections that do not consist of blocks.
const WITHOUT_BLOCKS: [&[u8]; 2] = [b"table_version", b"linked_blob_files"];
/// Bytes to read at a time.
const BUFFER_BYTES: usize = 256 << 10;

/// Offset of the first damaged block. The file is known to be damaged, so if all blocks are intact,
/// it is the section without blocks.
pub(crate) fn find_damage(file: &File) -> Result<Option<u64>, Unreadable> {
    let sections = archive::sections(file)?;
    let mut unprotected = sections.iter().filter(|section| !has_blocks(section));
    let unprotected = unprotected.next().map(|section| section.from);
    Ok(find_damaged_block(file)?.or(unprotected))
}

/// Offset of the first damaged block, if there is one.
pub(crate) fn find_damaged_block(file: &File) -> Result<Option<u64>, Unreadable> {
    for section in archive::sections(file)?
        .iter()
        .filter(|one| has_blocks(one))
    {
        let mut at = section.from;
        while at < section.end() {
            match sound_block(file, at, section.end())? {
                Some(bytes) => at += bytes,
                None => return Ok(Some(at)),
            }
        }
    }
    Ok(None)
}

fn has_blocks(section: &Section) -> bool {
    !WITHOUT_BLOCKS.contains(&section.name.as_slice())
}

/// Length of the block at `at`, if it is intact and ends within its section.
fn sound_block(file: &File, at: u64, end: u64) -> io::Result<Option<u64>> {
    if end - at < HEADER_BYTES as u64 {
        return Ok(None);
    }
    let mut header = [0; HEADER_BYTES];
    file.read_exact_at(&mut header, at)?;
    let (protected, checksum) = header.split_at(PROTECTED_BYTES);
    // The engine stores only the lower four bytes.
    if protected[..MAGIC.len()] != MAGIC
        || checksum != &xxh3_128(protected).to_le_bytes()[..checksum.len()]
    {
        return Ok(None);
    }
    let mut fields = Reader(&protected[MAGIC.len()..]);
    let (Some(_kind), Some(payload_checksum), Some(payload_bytes)) =
        (fields.u8(), fields.u128(), fields.u32())
    else {
        return Ok(None);
    };
    let payload_at = at + HEADER_BYTES as u64;
    let block_end = payload_at + u64::from(payload_bytes);
    let sound = block_end <= end && checksum_of(file, payload_at, block_end)? == payload_checksum;
    Ok(sound.then_some(block_end - at))
}

fn checksum_of(file: &File, mut from: u64, to: u64) -> io::Result<u128> {
    let mut hasher = Xxh3Default::new();
    let mut buffer = vec![0; BUFFER_BYTES.min((to - from) as usize)];
    while from < to {
        let part = &mut buffer[..BUFFER_BYTES.min((to - from) as usize)];
        file.read_exact_at(part, from)?;
        hasher.update(part);
        from += part.len() as u64;
    }
    Ok(hasher.digest128())
}
