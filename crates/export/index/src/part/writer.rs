//! Writes a part: blocks, and at the end their directory.

use std::fs::File;
use std::io::{self, BufWriter, Write as _};
use std::path::{Path, PathBuf};

use skep_governor::{Unsynced, give_way};
use zstd::zstd_safe::CParameter;

use super::layout::{
    Block, FOOTER_BYTES, HEADER_BYTES, MAGIC, SEGMENT_VERSION, TableLayout, VERSION, digest,
    put_directory, read_block,
};
use super::numbers::{self, Numbers, Summary};
use super::tallies;
use crate::IndexError;

/// Bytes that are written with one call.
const BUFFER_BYTES: usize = 256 << 10;

/// Part of a segment's identity: after a change, replicas of two releases share no new segment.
const ZSTD_LEVEL: i32 = 3;
/// Shorter matches in random digits cost more than they save.
const ZSTD_MATCH: CParameter = CParameter::MinMatch(6);

/// A part that is being written.
pub struct PartWriter {
    path: PathBuf,
    out: BufWriter<File>,
    offset: u64,
    tables: Vec<TableLayout>,
    /// Bytes of a block.
    block: Vec<u8>,
    packed: Vec<u8>,
    is_merged: bool,
    version: u32,
    /// Only a segment has one.
    zstd: Option<zstd::bulk::Compressor<'static>>,
    unsynced: Unsynced,
}

impl PartWriter {
    /// Creates the file, or replaces one that was not finished.
    pub fn create(path: &Path) -> Result<PartWriter, IndexError> {
        PartWriter::with_version(path, VERSION)
    }

    fn with_version(path: &Path, version: u32) -> Result<PartWriter, IndexError> {
        let mut options = File::options();
        let file = options.read(true).write(true).create(true).truncate(true);
        let file = file.open(path).map_err(IndexError::file("create", path))?;
        let mut writer = PartWriter {
            path: path.to_owned(),
            out: BufWriter::with_capacity(BUFFER_BYTES, file),
            offset: 0,
            tables: Vec::new(),
            block: Vec::new(),
            packed: Vec::new(),
            is_merged: false,
            version,
            zstd: None,
            unsynced: Unsynced::default(),
        };
        let mut header = Vec::with_capacity(HEADER_BYTES);
        header.extend_from_slice(MAGIC);
        header.extend_from_slice(&version.to_le_bytes());
        header.extend_from_slice(&crc32c::crc32c(&header).to_le_bytes());
        writer.write(&header)?;
        Ok(writer)
    }

    /// Creates the file of a merged part. It also gets what makes searches in many rows fast, for
    /// which a flush has no time.
    pub fn create_merged(path: &Path) -> Result<PartWriter, IndexError> {
        let mut writer = PartWriter::create(path)?;
        writer.is_merged = true;
        Ok(writer)
    }

    /// Creates the file of a segment: a merged part with stronger compression.
    pub fn create_segment(path: &Path) -> Result<PartWriter, IndexError> {
        let zstd = zstd::bulk::Compressor::new(ZSTD_LEVEL)
            .and_then(|mut it| it.set_parameter(ZSTD_MATCH).map(|()| it))
            .map_err(IndexError::file("create", path))?;
        Ok(PartWriter {
            is_merged: true,
            zstd: Some(zstd),
            ..PartWriter::with_version(path, SEGMENT_VERSION)?
        })
    }

    /// Whether it is a segment.
    pub const fn is_segment(&self) -> bool {
        self.zstd.is_some()
    }

    /// Whether it is a merged part.
    pub const fn is_merged(&self) -> bool {
        self.is_merged
    }

    fn write(&mut self, bytes: &[u8]) -> Result<(), IndexError> {
        let mut written = self.out.write_all(bytes);
        if self.unsynced.add(bytes.len()) {
            written = written.and_then(|()| self.sync());
        }
        written.map_err(IndexError::file("write", &self.path))?;
        self.offset += bytes.len() as u64;
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        self.out.flush()?;
        self.out.get_ref().sync_data()
    }

    /// Writes the values of one column in some rows.
    pub fn numbers(&mut self, values: &[i64]) -> Result<Block, IndexError> {
        let summary = Summary::of(values);
        let mut block = std::mem::take(&mut self.block);
        block.clear();
        let form = numbers::encode(values, &summary, &mut block);
        let written = self.block(&block, form, summary);
        self.block = block;
        written
    }

    /// Writes a block.
    pub fn block(&mut self, bytes: &[u8], form: u8, summary: Summary) -> Result<Block, IndexError> {
        give_way();
        let mut packed = std::mem::take(&mut self.packed);
        packed.resize(lz4_flex::block::get_maximum_output_size(bytes.len()), 0);
        let length = match &mut self.zstd {
            Some(zstd) => zstd
                .compress_to_buffer(bytes, &mut packed[..])
                .unwrap_or(usize::MAX),
            None => lz4_flex::block::compress_into(bytes, &mut packed).unwrap_or(usize::MAX),
        };
        // Unpacking takes time at every search, so it has to pay.
        let is_packed = length < bytes.len() / 8 * 7;
        let stored = if is_packed { &packed[..length] } else { bytes };
        let block = Block {
            offset: self.offset,
            stored: stored.len() as u32,
            length: bytes.len() as u32,
            checksum: crc32c::crc32c(stored),
            form,
            summary,
        };
        let written = self.write(stored);
        self.packed = packed;
        written.map(|()| block)
    }

    /// Adds a table whose blocks are written.
    pub fn table(&mut self, table: TableLayout) {
        self.tables.push(table);
    }

    /// Counts the rows of large tables by their values, which are read back for that.
    fn tally(&mut self) -> Result<(), IndexError> {
        self.out
            .flush()
            .map_err(IndexError::file("write", &self.path))?;
        let mut tables = std::mem::take(&mut self.tables);
        for table in &mut tables {
            let blocks = table.columns[0].numbers.len();
            if blocks < tallies::MANY_BLOCKS && !(self.is_segment() && blocks > 1) {
                continue;
            }
            let bytes = tallies::encode(table, |block, rows| {
                if let Some(constant) = block.summary.constant() {
                    return Ok(Numbers::Constant(constant));
                }
                let bytes = read_block(self.out.get_ref(), self.version, block);
                let bytes = bytes.map_err(IndexError::file("read", &self.path))?;
                bytes
                    .and_then(|bytes| numbers::read(bytes, block.form, &block.summary, rows))
                    .map_err(|what| IndexError::damaged(&self.path, what))
            })?;
            table.tallies = Some(self.block(&bytes, 0, Summary::of(&[]))?);
        }
        self.tables = tables;
        Ok(())
    }

    /// Writes the directory, and syncs the file. Returns the digest of a segment.
    pub fn finish(mut self) -> Result<Option<u128>, IndexError> {
        if self.is_merged {
            self.tally()?;
        }
        let mut end = Vec::new();
        put_directory(&self.tables, &mut end);
        let digest = self.is_segment().then(|| digest(&end));
        let length = end.len();
        let checksum = crc32c::crc32c(&end);
        end.extend_from_slice(&self.offset.to_le_bytes());
        end.extend_from_slice(&(length as u64).to_le_bytes());
        end.extend_from_slice(&checksum.to_le_bytes());
        let checksum = crc32c::crc32c(&end[length..]);
        end.extend_from_slice(&checksum.to_le_bytes());
        assert_eq!(
            end.len(),
            length + FOOTER_BYTES,
            "the format's page says so"
        );
        self.write(&end)?;
        let synced = self.sync();
        synced.map_err(IndexError::file("write", &self.path))?;
        Ok(digest)
    }
}
