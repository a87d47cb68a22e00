//! Reads and writes numbers and texts in files. Every length is checked before it is used.

use std::cell::RefCell;

use zstd::bulk::Decompressor;
use zstd::zstd_safe::get_frame_content_size;

/// Why bytes cannot be read.
pub type Broken = &'static str;

/// Bytes that are read from the front.
#[derive(Debug, Clone, Copy)]
pub struct Bytes<'a>(pub &'a [u8]);

impl<'a> Bytes<'a> {
    /// The next bytes.
    pub fn take(&mut self, length: usize) -> Result<&'a [u8], Broken> {
        let (taken, rest) = self.0.split_at_checked(length).ok_or("it is cut off")?;
        self.0 = rest;
        Ok(taken)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Broken> {
        let (taken, rest) = self.0.split_first_chunk().ok_or("it is cut off")?;
        self.0 = rest;
        Ok(*taken)
    }

    /// The next byte.
    pub fn u8(&mut self) -> Result<u8, Broken> {
        self.array().map(u8::from_le_bytes)
    }

    /// The next two bytes.
    pub fn u16(&mut self) -> Result<u16, Broken> {
        self.array().map(u16::from_le_bytes)
    }

    /// The next four bytes.
    pub fn u32(&mut self) -> Result<u32, Broken> {
        self.array().map(u32::from_le_bytes)
    }

    /// The next eight bytes.
    pub fn u64(&mut self) -> Result<u64, Broken> {
        self.array().map(u64::from_le_bytes)
    }

    /// The next eight bytes, as a number with a sign.
    pub fn i64(&mut self) -> Result<i64, Broken> {
        self.array().map(i64::from_le_bytes)
    }

    /// A text behind its length.
    pub fn text(&mut self) -> Result<&'a str, Broken> {
        let length = self.u32()? as usize;
        std::str::from_utf8(self.take(length)?).map_err(|_| "a text is not UTF-8")
    }

    /// A list behind its length, whose items have at least `item_bytes` each.
    pub fn list<T>(
        &mut self,
        item_bytes: usize,
        mut item: impl FnMut(&mut Bytes<'a>) -> Result<T, Broken>,
    ) -> Result<Vec<T>, Broken> {
        let length = self.u32()? as usize;
        if length > self.0.len() / item_bytes {
            return Err("a list is longer than the file");
        }
        (0..length).map(|_| item(self)).collect()
    }

    /// Nothing may be left.
    pub fn end(&self) -> Result<(), Broken> {
        self.0.is_empty().then_some(()).ok_or("it is too long")
    }
}

/// Appends a text behind its length.
pub fn put_text(out: &mut Vec<u8>, text: &str) {
    put_length(out, text.len());
    out.extend_from_slice(text.as_bytes());
}

/// Appends the length of a list or text.
pub fn put_length(out: &mut Vec<u8>, length: usize) {
    // Parts and their blocks have limits far below.
    out.extend_from_slice(&(length as u32).to_le_bytes());
}

/// Unpacks bytes that were packed by lz4 and had `length` bytes before.
pub fn unpack(packed: &[u8], length: usize) -> Result<Vec<u8>, Broken> {
    // No byte of lz4 stands for more than 255.
    if length / 255 > packed.len() {
        return Err("a block is too short");
    }
    let unpacked = lz4_flex::block::decompress(packed, length);
    let unpacked = unpacked.map_err(|_| "a block cannot be unpacked")?;
    if unpacked.len() != length {
        return Err("a block has another length");
    }
    Ok(unpacked)
}

/// The same for a Zstandard frame.
pub fn unpack_zstd(packed: &[u8], length: usize) -> Result<Vec<u8>, Broken> {
    thread_local! {
        static CONTEXT: RefCell<Decompressor<'static>> = RefCell::default();
    }
    if get_frame_content_size(packed).ok().flatten() != Some(length as u64) {
        return Err("a block has another length");
    }
    CONTEXT
        .with_borrow_mut(|it| it.decompress(packed, length))
        .map_err(|_| "a block cannot be unpacked")
}
