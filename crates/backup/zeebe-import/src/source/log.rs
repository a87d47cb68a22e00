//! Reads the Raft log of a replica, only to learn how far Zeebe has processed.
//!
//! A segment has a descriptor and frames. A frame has a checksum and a Raft entry, which may have a
//! batch of records. Their headers are in Simple Binary Encoding (SBE): the length of the fixed
//! fields comes first, so fields of later versions can be skipped.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};

use super::metadata;
use crate::error::{ImportError, Result};
use crate::limits::LOG_ENTRY_BYTES_MAX;

/// What a log says about the progress of its partition. Positions are -1 if there is no such record.
#[derive(Debug, Clone)]
pub(super) struct LogEnd {
    /// The last record.
    pub position: i64,
    /// The last command whose results are in the log.
    pub processed: i64,
    /// The last command that the engine has written for itself to process later.
    pub follow_up: i64,
    /// The time of the last record, in epoch milliseconds.
    pub time: Option<i64>,
    /// The version of the broker that wrote the last record.
    pub version: Option<String>,
    /// The index of the last Raft entry.
    pub index: Option<u64>,
    /// The index before the last segment's first. After a received snapshot, that may have no entry.
    base: i64,
}

/// Reads all segments in a partition's directory.
pub(super) fn read(directory: &Path, partition: u32) -> Result<LogEnd> {
    let flushed = metadata::flushed_index(directory, partition)?;
    let number = |path: &PathBuf| -> Option<u64> {
        let name = path.file_name()?.to_str()?.strip_suffix(".log")?;
        name.rsplit_once('-')?.1.parse().ok()
    };
    let mut segments = metadata::entries(directory)?;
    segments.retain(|path| number(path).is_some());
    segments.sort_by_key(number);
    let mut end = LogEnd {
        position: -1,
        processed: -1,
        follow_up: -1,
        time: None,
        version: None,
        index: None,
        base: 0,
    };
    for path in &segments {
        let file = File::open(path).map_err(ImportError::reading(path))?;
        read_segment(&mut BufReader::new(file), flushed, &mut end).map_err(|error| match error
            .kind()
        {
            io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof => {
                let after = end.index.map(|index| format!(" after entry {index}"));
                let (path, after) = (path.display(), after.unwrap_or_default());
                ImportError::Damaged(format!("{path} is damaged{after}: {error}"))
            }
            _ => ImportError::reading(path)(error),
        })?;
    }
    Ok(end)
}

fn invalid(problem: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, problem)
}

/// Reads an SBE message without variable fields, and returns its fixed ones.
fn read_message(file: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut header = [0; 8];
    file.read_exact(&mut header)?;
    let mut fields = vec![0; u16::from_le_bytes([header[0], header[1]]).into()];
    file.read_exact(&mut fields)?;
    Ok(fields)
}

fn read_segment(file: &mut impl Read, flushed: Option<i64>, end: &mut LogEnd) -> io::Result<()> {
    let mut marker = [0];
    // From 8.2 on, Zeebe allocates the next segment in advance, and writes nothing until it needs it.
    if file.read(&mut marker)? == 0 || marker == [0] {
        let read = end.index.map_or(0, u64::cast_signed).max(end.base);
        return match flushed.filter(|flushed| *flushed > read) {
            Some(flushed) => Err(invalid(&format!(
                "it is empty, but Zeebe has flushed the entries up to {flushed}"
            ))),
            None => Ok(()),
        };
    }
    if marker != [2] {
        return Err(invalid("unknown version of the segment"));
    }
    // The checksum of the descriptor, and the descriptor.
    read_message(file)?;
    end.base = i64_at(&read_message(file)?, 8).map_or(0, |first| first.saturating_sub(1));
    let mut frame = Vec::new();
    while file.read(&mut marker)? == 1 && marker != [0] {
        let head = read_message(file)?;
        let (checksum, length) = (u32_at(&head, 0), u32_at(&head, 8));
        let length = length.filter(|&it| marker == [1] && it as usize <= LOG_ENTRY_BYTES_MAX);
        frame.resize(length.ok_or_else(|| invalid("invalid frame"))? as usize, 0);
        file.read_exact(&mut frame)?;
        if Some(crc32c::crc32c(&frame)) != checksum {
            return Err(invalid("wrong checksum"));
        }
        let (fields, entry) = message(&frame).ok_or_else(|| invalid("invalid entry"))?;
        let index = i64_at(fields, 0).map(i64::cast_unsigned);
        if end.index.is_some_and(|last| last.checked_add(1) != index) {
            return Err(invalid("entries are missing"));
        }
        read_entry(entry, end).ok_or_else(|| invalid("invalid entry"))?;
        end.index = index;
    }
    Ok(())
}

fn u32_at(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

pub(super) fn i64_at(bytes: &[u8], offset: usize) -> Option<i64> {
    Some(i64::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

/// The fixed fields of an SBE message, and what follows them.
pub(super) fn message(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (header, rest) = bytes.split_first_chunk::<8>()?;
    rest.split_at_checked(u16::from_le_bytes([header[0], header[1]]).into())
}

/// A variable field of an SBE message.
pub(super) fn variable(bytes: &[u8]) -> Option<&[u8]> {
    bytes.get(4..)?.get(..u32_at(bytes, 0)? as usize)
}

fn read_entry(entry: &[u8], end: &mut LogEnd) -> Option<()> {
    const APPLICATION_ENTRY: u8 = 0;
    let (term_and_type, rest) = message(variable(entry)?)?;
    if *term_and_type.get(8)? != APPLICATION_ENTRY {
        return Some(());
    }
    let mut batch = variable(message(rest)?.1)?;
    while !batch.is_empty() {
        let length = u32_at(batch, 0)? as usize;
        read_record(batch.get(12..length)?, end)?;
        batch = batch.get(length.next_multiple_of(8)..).unwrap_or_default();
    }
    Some(())
}

fn read_record(record: &[u8], end: &mut LogEnd) -> Option<()> {
    const COMMAND: u8 = 1;
    // From 8.2 on, most follow-up commands are processed with their source, and marked.
    let is_processed = record.get(2)? & 1 != 0;
    let (position, source) = (i64_at(record, 4)?, i64_at(record, 12)?);
    let metadata = record.get(40..)?;
    let (fields, _) = message(metadata)?;
    if *fields.first()? == COMMAND && source >= 0 && !is_processed {
        end.follow_up = position;
    }
    (end.position, end.time) = (position, i64_at(record, 28));
    end.processed = end.processed.max(source);
    // Version 4 of the schema has moved the rejection type behind the broker's version.
    let offset = if metadata[6] >= 4 { 17 } else { 18 };
    let [major, minor, patch] = [0, 4, 8].map(|field| u32_at(fields, offset + field));
    end.version = Some(format!("{}.{}.{}", major?, minor?, patch?));
    Some(())
}
