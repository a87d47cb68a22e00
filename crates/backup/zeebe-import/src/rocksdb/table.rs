//! One SST file in the block-based format: its footer, properties and index, and verified reads of
//! its blocks. Caching is the database's job.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;

use xxhash_rust::{xxh3::xxh3_64, xxh32::xxh32, xxh64::xxh64};

use crate::rocksdb::block::{self, Handle, IndexFormat, TRAILER};
use crate::rocksdb::compression::decompress;
use crate::rocksdb::error::{Error, Fault};
use crate::rocksdb::input::{self, Input, masked_crc};
use crate::rocksdb::limits::BLOCK_BYTES;
use crate::rocksdb::manifest::TableFile;
use crate::rocksdb::rows::Rows;

pub const MAGIC: u64 = 0x88e2_41b7_85f4_cff7;
pub const FOOTER: usize = 53;

const PARTITIONED_INDEX: u64 = 2;
const INDEX_WITH_FIRST_KEYS: u64 = 3;

/// An open table.
pub struct Table {
    path: PathBuf,
    file: File,
    size: u64,
    checksum_type: u8,
    /// From format 6 on, a checksum also depends on this number and on the offset.
    checksum_context: u32,
    global_sequence: Option<u64>,
    /// A row for each data block; the partitions of an index are joined.
    pub index: Rows,
}

impl Table {
    pub fn open(path: PathBuf, listed: &TableFile) -> Result<Self, Error> {
        let (file, size) = input::open(&path)?;
        if size != listed.size || size < FOOTER as u64 {
            let fault = Fault::Damaged("its size differs from that in the MANIFEST");
            return Err(fault.at(&path, size.min(listed.size)));
        }
        let mut table = Self {
            path,
            file,
            size,
            checksum_type: 0,
            checksum_context: 0,
            global_sequence: None,
            index: Rows::default(),
        };
        let (mut footer, offset) = ([0; FOOTER], size - FOOTER as u64);
        table.read_at(&mut footer, offset)?;
        let handles = table.decode_footer(footer, offset);
        let (metaindex, index) = handles.map_err(|fault| fault.at(&table.path, offset))?;
        let (properties, index) = table.read(metaindex, |block| decode_metaindex(block, index))?;
        let properties = table.read(properties, Properties::decode)?;
        table.global_sequence = properties.ingested.then_some(listed.largest_sequence);
        table.index = table.read_index(index, &properties)?;
        Ok(table)
    }

    /// Reads a data block.
    pub fn rows(&self, handle: Handle) -> Result<Rows, Error> {
        self.read(handle, |block| block::data(block, self.global_sequence))
    }

    /// Returns the locations of the metaindex and, before format 6, of the index.
    fn decode_footer(
        &mut self,
        mut footer: [u8; FOOTER],
        offset: u64,
    ) -> Result<(Handle, Option<Handle>), Fault> {
        let mut input = Input(&footer);
        if input.take_last(8)?.fixed(8)? != MAGIC {
            return Err(Fault::Damaged("it does not end like a block-based table"));
        }
        let version = input.take_last(4)?.fixed(4)?;
        if !(2..=6).contains(&version) {
            return Err(Fault::Unsupported(format!("table format {version}")));
        }
        self.checksum_type = input.byte()?;
        if version < 6 {
            return Ok((
                Handle::decode(&mut input)?,
                Some(Handle::decode(&mut input)?),
            ));
        }
        // A second magic number, which the checksum covers.
        input.take(4)?;
        let stored = input.fixed(4)?;
        self.checksum_context = input.fixed(4)? as u32;
        let size = input.fixed(4)?;
        let reserved = input.take_last(8)?.fixed(8)?;
        footer[5..9].fill(0);
        self.verify(&footer, offset, stored)?;
        if reserved != 0 {
            return Err(Fault::unsupported("an extension of table format 6"));
        }
        let offset = offset.wrapping_sub(size + TRAILER);
        Ok((Handle { offset, size }, None))
    }

    fn read_index(&self, handle: Handle, properties: &Properties) -> Result<Rows, Error> {
        let append = |handle, rows: &mut Rows| {
            self.read(handle, |block| block::index(block, properties.index, rows))
        };
        let mut index = Rows::default();
        append(handle, &mut index)?;
        if properties.partitioned {
            let partitions = std::mem::take(&mut index);
            let mut end = 0;
            for partition in (0..).map_while(|at| partitions.get(at)).map(Handle::of) {
                // Otherwise a small file could ask for any amount of work.
                if partition.offset < end {
                    let fault = Fault::Damaged("partitions of the index overlap");
                    return Err(fault.at(&self.path, handle.offset));
                }
                end = partition.end();
                append(partition, &mut index)?;
            }
        }
        index.shrink();
        Ok(index)
    }

    /// Reads, verifies, decompresses and decodes a block.
    fn read<T>(
        &self,
        handle: Handle,
        decode: impl FnOnce(&[u8]) -> Result<T, Fault>,
    ) -> Result<T, Error> {
        decode(&self.block(handle)?).map_err(|fault| fault.at(&self.path, handle.offset))
    }

    fn block(&self, handle: Handle) -> Result<Vec<u8>, Error> {
        let located = |fault: Fault| fault.at(&self.path, handle.offset);
        if handle.end() > self.size {
            return Err(located(Fault::Damaged("a block exceeds the file")));
        }
        if handle.size > BLOCK_BYTES as u64 {
            return Err(located(Fault::too_large("a block", BLOCK_BYTES)));
        }
        let size = handle.size as usize;
        let mut block = vec![0; size + TRAILER as usize];
        self.read_at(&mut block, handle.offset)?;
        let (covered, stored) = block.split_at(size + 1);
        let stored = Input(stored).fixed(4).map_err(located)?;
        self.verify(covered, handle.offset, stored)
            .map_err(located)?;
        let compression = block[size];
        block.truncate(size);
        decompress(compression, block).map_err(located)
    }

    fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<(), Error> {
        let read = self.file.read_exact_at(buffer, offset);
        read.map_err(|error| Error::io(&self.path, error))
    }

    fn verify(&self, bytes: &[u8], offset: u64, stored: u64) -> Result<(), Fault> {
        let mut sum = match (self.checksum_type, bytes) {
            (0, _) => return Err(Fault::unsupported("tables without checksums")),
            (1, _) => masked_crc(bytes),
            (2, _) => xxh32(bytes, 0),
            (3, _) => xxh64(bytes, 0) as u32,
            (4, [rest @ .., last]) => {
                xxh3_64(rest) as u32 ^ u32::from(*last).wrapping_mul(0x6b90_83d9)
            }
            (other, _) => return Err(Fault::Unsupported(format!("checksum type {other}"))),
        };
        if self.checksum_context != 0 {
            let position = (offset as u32).wrapping_add((offset >> 32) as u32);
            sum = sum.wrapping_add(self.checksum_context ^ position);
        }
        if u64::from(sum) != stored {
            return Err(Fault::Damaged("a checksum does not match"));
        }
        Ok(())
    }
}

/// Returns the locations of the properties and of the index, which the footer may have given.
fn decode_metaindex(block: &[u8], index: Option<Handle>) -> Result<(Handle, Handle), Fault> {
    let blocks = block::meta(block)?;
    if blocks.find(b"rocksdb.range_del").is_some() {
        return Err(Fault::unsupported("range deletions"));
    }
    if blocks.find(b"rocksdb.compression_dict").is_some() {
        return Err(Fault::unsupported("a compression dictionary"));
    }
    let handle = |name: &[u8]| match blocks.find(name) {
        Some(row) => Handle::decode(&mut Input(row.value)),
        None => Err(Fault::Damaged("the properties or the index are missing")),
    };
    let index = index.map_or_else(|| handle(b"rocksdb.index"), Ok)?;
    Ok((handle(b"rocksdb.properties")?, index))
}

/// The properties that decide how a table is read.
struct Properties {
    index: IndexFormat,
    partitioned: bool,
    ingested: bool,
}

impl Properties {
    fn decode(block: &[u8]) -> Result<Self, Fault> {
        let properties = block::meta(block)?;
        let value = |name: &str| properties.find(name.as_bytes()).map(|row| Input(row.value));
        let varint = |name| value(name).map_or(Ok(0), |mut value| value.varint());
        let fixed = |name| value(name).map_or(Ok(0), |mut value| value.fixed(4));
        if varint("rocksdb.merge.operands")? > 0 {
            return Err(Fault::unsupported("merge operands"));
        }
        let index_type = fixed("rocksdb.block.based.table.index.type")?;
        if index_type > INDEX_WITH_FIRST_KEYS {
            return Err(Fault::Unsupported(format!("index type {index_type}")));
        }
        Ok(Self {
            index: IndexFormat {
                user_keys: varint("rocksdb.index.key.is.user.key")? != 0,
                deltas: varint("rocksdb.index.value.is.delta.encoded")? != 0,
                first_keys: index_type == INDEX_WITH_FIRST_KEYS,
            },
            partitioned: index_type == PARTITIONED_INDEX,
            ingested: fixed("rocksdb.external_sst_file.version")? >= 2,
        })
    }
}
