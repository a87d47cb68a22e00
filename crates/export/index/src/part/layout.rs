//! The directory of a part: where which block is, and what is known about it.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use super::numbers::Summary;
use crate::bytes::{Broken, Bytes, put_length, put_text, unpack, unpack_zstd};

/// Rows of a block of numbers; few in tests, so that little data has many blocks.
pub const BLOCK_ROWS: usize = if cfg!(test) { 128 } else { 8192 };

/// First bytes of a part.
pub const MAGIC: &[u8; 8] = b"SKEPIDX\n";
/// Version of the format. Files of version 1 have neither hints, grams nor tallies.
pub const VERSION: u32 = 2;
/// The version of a segment, which differs in its compression and in the bits of its grams.
pub const SEGMENT_VERSION: u32 = 3;
/// Bytes before the first block: magic, version, and their checksum.
pub const HEADER_BYTES: usize = 16;
/// Bytes behind the directory: its place, its length, its checksum, and theirs.
pub const FOOTER_BYTES: usize = 24;

/// A block in the file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Block {
    /// Where it is.
    pub offset: u64,
    /// Its bytes in the file.
    pub stored: u32,
    /// Its bytes when unpacked. If they are as many as in the file, it is not packed.
    pub length: u32,
    /// Checksum of the bytes in the file.
    pub checksum: u32,
    /// The form of numbers.
    pub form: u8,
    /// Of numbers their summary, and of texts the numbers of the first and the last one.
    pub summary: Summary,
}

/// A column of an entity.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ColumnLayout {
    /// Name of the field.
    pub name: String,
    /// Whether values are numbers of texts.
    pub is_text: bool,
    /// Names of enumerated values.
    pub names: Vec<String>,
    /// Values of all rows.
    pub numbers: Vec<Block>,
    /// The dictionary.
    pub texts: Vec<Block>,
    /// Keys in ascending order, and for each a block that has it. Only scattered ones have this.
    pub places: Vec<(Block, Block)>,
    /// Number of these keys.
    pub placed: u32,
    /// What is known about each block of the dictionary.
    pub hints: Vec<Hint>,
    /// Which blocks of the dictionary have which grams.
    pub grams: Vec<Block>,
    /// Where the first item of `texts` is in the file from which this was read.
    pub texts_offset: u64,
    /// The same for `hints`.
    pub hints_offset: u64,
}

/// What is known about a block of texts without reading it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Hint {
    /// The first text, or its first [`START_BYTES`].
    pub start: String,
    /// Bytes of the longest text.
    pub longest: u32,
}

/// Bytes of a block's first text that the directory has: most texts differ within.
pub const START_BYTES: usize = if cfg!(test) { 6 } else { 64 };

/// The rows of an entity.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct TableLayout {
    /// Name of the entity.
    pub name: String,
    /// Number of rows.
    pub rows: u32,
    /// Columns; the first one has the keys.
    pub columns: Vec<ColumnLayout>,
    /// How many rows have which values, if there are many.
    pub tallies: Option<Block>,
}

const BLOCK_BYTES: usize = 38;

impl Hint {
    pub(super) fn put(&self, out: &mut Vec<u8>) {
        put_text(out, &self.start);
        out.extend_from_slice(&self.longest.to_le_bytes());
    }

    pub(super) fn read(bytes: &mut Bytes<'_>) -> Result<Hint, Broken> {
        Ok(Hint {
            start: bytes.text()?.to_owned(),
            longest: bytes.u32()?,
        })
    }
}

impl Block {
    pub(super) fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(&self.offset.to_le_bytes());
        out.extend_from_slice(&self.stored.to_le_bytes());
        out.extend_from_slice(&self.length.to_le_bytes());
        out.extend_from_slice(&self.checksum.to_le_bytes());
        out.push(self.form);
        out.push(u8::from(self.summary.has_null));
        out.extend_from_slice(&self.summary.min.to_le_bytes());
        out.extend_from_slice(&self.summary.max.to_le_bytes());
    }

    pub(super) fn read(bytes: &mut Bytes<'_>) -> Result<Block, Broken> {
        Ok(Block {
            offset: bytes.u64()?,
            stored: bytes.u32()?,
            length: bytes.u32()?,
            checksum: bytes.u32()?,
            form: bytes.u8()?,
            summary: Summary {
                has_null: bytes.u8()? != 0,
                min: bytes.i64()?,
                max: bytes.i64()?,
            },
        })
    }
}

/// Reads a block, and checks its bytes.
pub fn read_block(file: &File, version: u32, block: &Block) -> io::Result<Result<Vec<u8>, Broken>> {
    let mut stored = vec![0; block.stored as usize];
    file.read_exact_at(&mut stored, block.offset)?;
    if crc32c::crc32c(&stored) != block.checksum {
        return Ok(Err("a block has another checksum"));
    }
    if block.stored == block.length {
        return Ok(Ok(stored));
    }
    let unpack = if version == SEGMENT_VERSION {
        unpack_zstd
    } else {
        unpack
    };
    Ok(unpack(&stored, block.length as usize))
}

fn put_blocks(blocks: &[Block], out: &mut Vec<u8>) {
    put_length(out, blocks.len());
    for block in blocks {
        block.put(out);
    }
}

impl ColumnLayout {
    fn put(&self, out: &mut Vec<u8>) {
        put_text(out, &self.name);
        out.push(u8::from(self.is_text));
        put_length(out, self.names.len());
        for name in &self.names {
            put_text(out, name);
        }
        put_blocks(&self.numbers, out);
        put_blocks(&self.texts, out);
        out.extend_from_slice(&self.placed.to_le_bytes());
        put_length(out, self.places.len());
        for (keys, blocks) in &self.places {
            keys.put(out);
            blocks.put(out);
        }
        put_length(out, self.hints.len());
        for hint in &self.hints {
            hint.put(out);
        }
        put_blocks(&self.grams, out);
    }

    /// Its bytes in the file, with those in the directory.
    pub fn bytes(&self) -> u64 {
        let mut directory = Vec::new();
        self.put(&mut directory);
        directory.len() as u64 + self.blocks().map(|it| u64::from(it.stored)).sum::<u64>()
    }

    /// All its blocks.
    pub fn blocks(&self) -> impl Iterator<Item = &Block> {
        let places = self.places.iter().flat_map(|(keys, blocks)| [keys, blocks]);
        [&self.numbers, &self.texts, &self.grams]
            .into_iter()
            .flatten()
            .chain(places)
    }

    fn read(bytes: &mut Bytes<'_>, version: u32, end: u64) -> Result<ColumnLayout, Broken> {
        let after_length = |bytes: &Bytes<'_>| end - bytes.0.len() as u64 + 4;
        let mut column = ColumnLayout {
            name: bytes.text()?.to_owned(),
            is_text: bytes.u8()? != 0,
            names: bytes.list(4, |bytes| bytes.text().map(str::to_owned))?,
            numbers: bytes.list(BLOCK_BYTES, Block::read)?,
            texts_offset: after_length(bytes),
            texts: bytes.list(BLOCK_BYTES, Block::read)?,
            placed: bytes.u32()?,
            places: bytes.list(2 * BLOCK_BYTES, |bytes| {
                Ok((Block::read(bytes)?, Block::read(bytes)?))
            })?,
            hints_offset: after_length(bytes),
            hints: Vec::new(),
            grams: Vec::new(),
        };
        if version > 1 {
            column.hints = bytes.list(8, Hint::read)?;
            column.grams = bytes.list(BLOCK_BYTES, Block::read)?;
        }
        Ok(column)
    }
}

/// Identifies a file by its directory, which has the checksums of all the rest.
pub fn digest(directory: &[u8]) -> u128 {
    let hash = blake3::hash(directory);
    u128::from_be_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
}

/// Writes a directory.
pub fn put_directory(tables: &[TableLayout], out: &mut Vec<u8>) {
    put_length(out, tables.len());
    for table in tables {
        put_text(out, &table.name);
        out.extend_from_slice(&table.rows.to_le_bytes());
        put_length(out, table.columns.len());
        for column in &table.columns {
            column.put(out);
        }
        put_blocks(table.tallies.as_slice(), out);
    }
}

/// Reads a directory that ends at an offset, and checks that every column has a value for every row.
pub fn read_directory(bytes: &[u8], version: u32, end: u64) -> Result<Vec<TableLayout>, Broken> {
    let mut bytes = Bytes(bytes);
    let tables = bytes.list(12, |bytes| {
        let mut table = TableLayout {
            name: bytes.text()?.to_owned(),
            rows: bytes.u32()?,
            columns: bytes.list(25, |bytes| ColumnLayout::read(bytes, version, end))?,
            tallies: None,
        };
        if version > 1 {
            table.tallies = bytes.list(BLOCK_BYTES, Block::read)?.pop();
        }
        let blocks = (table.rows as usize).div_ceil(BLOCK_ROWS);
        let mut columns = table.columns.iter();
        let is_whole = |column: &ColumnLayout| {
            column.numbers.len() == blocks
                && column.places.len() == (column.placed as usize).div_ceil(BLOCK_ROWS)
                && (version == 1 || column.hints.len() == column.texts.len())
        };
        if !columns.all(is_whole) {
            return Err("a column does not have all rows");
        }
        Ok(table)
    })?;
    bytes.end()?;
    Ok(tables)
}
