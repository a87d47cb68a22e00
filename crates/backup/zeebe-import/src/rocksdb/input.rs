//! Bounds-checked decoding of RocksDB's integers and strings, and the opening of its files.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use crate::rocksdb::error::{Error, Fault};

const SHORT: Fault = Fault::Damaged("a field exceeds its block or record");

/// Opens a file for reading, and returns its size too.
pub fn open(path: &Path) -> Result<(File, u64), Error> {
    let failed = |error| Error::io(path, error);
    let metadata = fs::metadata(path).map_err(failed)?;
    // Opening a named pipe would block.
    if !metadata.is_file() {
        return Err(failed(io::Error::other("not a regular file")));
    }
    Ok((File::open(path).map_err(failed)?, metadata.len()))
}

/// CRC32c in the masked form that RocksDB stores.
pub fn masked_crc(bytes: &[u8]) -> u32 {
    crc32c::crc32c(bytes)
        .rotate_right(15)
        .wrapping_add(0xa282_ead8)
}

/// Splits an internal key into the user's key and the tag: `sequence << 8 | type`.
pub fn split_key(internal: &[u8]) -> Result<(&[u8], u64), Fault> {
    let (key, tag) = internal.split_last_chunk().ok_or(SHORT)?;
    Ok((key, u64::from_le_bytes(*tag)))
}

/// The bytes that are not decoded yet. Fixed-size integers are little-endian.
pub struct Input<'a>(pub &'a [u8]);

impl<'a> Input<'a> {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn take(&mut self, length: u64) -> Result<&'a [u8], Fault> {
        let length = usize::try_from(length).map_err(|_| SHORT)?;
        self.0.split_off(..length).ok_or(SHORT)
    }

    /// Removes bytes from the end.
    pub fn take_last(&mut self, length: u64) -> Result<Self, Fault> {
        let kept = (self.0.len() as u64).checked_sub(length).ok_or(SHORT)?;
        self.0.split_off(kept as usize..).map(Self).ok_or(SHORT)
    }

    pub fn byte(&mut self) -> Result<u8, Fault> {
        self.0.split_off_first().copied().ok_or(SHORT)
    }

    /// An integer of at most eight bytes.
    pub fn fixed(&mut self, length: u64) -> Result<u64, Fault> {
        let bytes = self.take(length)?.iter().rev();
        Ok(bytes.fold(0, |value, byte| value << 8 | u64::from(*byte)))
    }

    pub fn varint(&mut self) -> Result<u64, Fault> {
        let (mut value, mut shift) = (0, 0);
        while shift < 64 {
            let byte = self.byte()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(value);
            }
            shift += 7;
        }
        Err(Fault::Damaged("an integer is too long"))
    }

    /// Bytes that follow their length.
    pub fn string(&mut self) -> Result<&'a [u8], Fault> {
        let length = self.varint()?;
        self.take(length)
    }
}
