//! Writes databases for tests and benchmarks, in the form of Zeebe's lowest level: table format 5,
//! blocks of 32 KiB, LZ4. RocksDB opens them too. Nothing is synced to disk.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::Path;

use crate::rocksdb::database::table_path;
use crate::rocksdb::input::masked_crc;
use crate::rocksdb::rows::VALUE;
use crate::rocksdb::table::{FOOTER, MAGIC};
use crate::rocksdb::{log, manifest};

const BLOCK_SIZE: usize = 32 * 1024;
/// A table ends when it reaches this size, which leaves room below 64 MB for its index.
const TABLE_SIZE: u64 = 56_000_000;
const RESTART_INTERVAL: usize = 16;
const LEVEL: u64 = 3;
/// The tag of every row: a value with the sequence number 0.
const TAG: [u8; 8] = (VALUE as u64).to_le_bytes();

/// Writes `rows`, whose keys must ascend strictly, as a new database in `dir`. It creates the
/// directory if necessary, and fails if there is a database already.
pub fn write(dir: &Path, rows: impl Iterator<Item = (Vec<u8>, Vec<u8>)>) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    let mut current = File::create_new(dir.join("CURRENT"))?;
    let mut edit = Vec::new();
    put_varints(&mut edit, &[manifest::COMPARATOR]);
    put_string(&mut edit, manifest::BYTEWISE);
    let (mut rows, mut number, mut previous) = (rows.peekable(), 2, None);
    while rows.peek().is_some() {
        let mut table = TableWriter::create(&table_path(dir, number))?;
        while table.size < TABLE_SIZE
            && let Some((key, value)) = rows.next()
        {
            if previous.as_ref().is_some_and(|previous| *previous >= key) {
                let message = format!("the key {} is out of order", key.escape_ascii());
                return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
            }
            table.add(&key, &value)?;
            previous = Some(key);
        }
        table.finish(number, &mut edit)?;
        number += 1;
    }
    put_varints(
        &mut edit,
        &[manifest::LOG_NUMBER, 0, manifest::LAST_SEQUENCE, 0],
    );
    put_varints(&mut edit, &[manifest::NEXT_FILE_NUMBER, number]);
    File::create_new(dir.join("MANIFEST-000001"))?.write_all(&log_file(&edit))?;
    current.write_all(b"MANIFEST-000001\n")
}

/// The bytes of a log with one record.
fn log_file(record: &[u8]) -> Vec<u8> {
    let fragments = record.chunks(log::PAGE - log::HEADER);
    let last = fragments.len() - 1;
    let mut file = Vec::new();
    for (position, payload) in fragments.enumerate() {
        let kind = match (position == 0, position == last) {
            (true, true) => log::FULL,
            (true, false) => log::FIRST,
            (false, false) => log::MIDDLE,
            (false, true) => log::LAST,
        };
        let covered = [&[kind], payload].concat();
        file.extend(masked_crc(&covered).to_le_bytes());
        file.extend((payload.len() as u16).to_le_bytes());
        file.extend(covered);
    }
    file
}

fn put_varints(output: &mut Vec<u8>, values: &[u64]) {
    for mut value in values.iter().copied() {
        while value >= 0x80 {
            output.push(value as u8 | 0x80);
            value >>= 7;
        }
        output.push(value as u8);
    }
}

fn varints(values: &[u64]) -> Vec<u8> {
    let mut output = Vec::new();
    put_varints(&mut output, values);
    output
}

fn put_string(output: &mut Vec<u8>, string: &[u8]) {
    put_varints(output, &[string.len() as u64]);
    output.extend_from_slice(string);
}

#[derive(Default)]
struct BlockWriter {
    bytes: Vec<u8>,
    restarts: Vec<u32>,
    entries: usize,
    last_key: Vec<u8>,
}

impl BlockWriter {
    fn add(&mut self, key: &[u8], value: &[u8]) {
        if self.entries.is_multiple_of(RESTART_INTERVAL) {
            self.restarts.push(self.bytes.len() as u32);
            self.last_key.clear();
        }
        let pairs = key.iter().zip(&self.last_key);
        let shared = pairs.take_while(|(new, old)| new == old).count();
        let lengths = [shared, key.len() - shared, value.len()];
        put_varints(&mut self.bytes, &lengths.map(|length| length as u64));
        self.bytes.extend_from_slice(&key[shared..]);
        self.bytes.extend_from_slice(value);
        key.clone_into(&mut self.last_key);
        self.entries += 1;
    }

    fn finish(mut self) -> Vec<u8> {
        self.restarts.push(self.restarts.len() as u32);
        self.bytes
            .extend(self.restarts.iter().flat_map(|word| word.to_le_bytes()));
        self.bytes
    }
}

struct TableWriter {
    file: BufWriter<File>,
    size: u64,
    rows: u64,
    key_bytes: u64,
    value_bytes: u64,
    block: BlockWriter,
    index: BlockWriter,
    /// The first and the latest internal key.
    smallest: Vec<u8>,
    largest: Vec<u8>,
}

impl TableWriter {
    fn create(path: &Path) -> io::Result<Self> {
        Ok(Self {
            file: BufWriter::with_capacity(1 << 20, File::create_new(path)?),
            size: 0,
            rows: 0,
            key_bytes: 0,
            value_bytes: 0,
            block: BlockWriter::default(),
            index: BlockWriter::default(),
            smallest: Vec::new(),
            largest: Vec::new(),
        })
    }

    fn add(&mut self, key: &[u8], value: &[u8]) -> io::Result<()> {
        key.clone_into(&mut self.largest);
        self.largest.extend(TAG);
        if self.rows == 0 {
            self.smallest = self.largest.clone();
        }
        self.rows += 1;
        self.key_bytes += self.largest.len() as u64;
        self.value_bytes += value.len() as u64;
        self.block.add(&self.largest, value);
        if self.block.bytes.len() >= BLOCK_SIZE {
            self.write_data()?;
        }
        Ok(())
    }

    fn write_data(&mut self) -> io::Result<()> {
        const LZ4: u8 = 4;
        let block = std::mem::take(&mut self.block).finish();
        let mut compressed = varints(&[block.len() as u64]);
        compressed.extend(lz4_flex::block::compress(&block));
        let handle = self.write_block(compressed, LZ4)?;
        self.index.add(&self.largest, &handle);
        Ok(())
    }

    /// Returns the encoded handle of the block.
    fn write_block(&mut self, mut block: Vec<u8>, compression: u8) -> io::Result<Vec<u8>> {
        let handle = varints(&[self.size, block.len() as u64]);
        block.push(compression);
        block.extend(masked_crc(&block).to_le_bytes());
        self.file.write_all(&block)?;
        self.size += block.len() as u64;
        Ok(handle)
    }

    /// Completes the file, and adds it to the version edit `edit`.
    fn finish(mut self, number: u64, edit: &mut Vec<u8>) -> io::Result<()> {
        const CRC32C: u8 = 1;
        if self.block.entries > 0 {
            self.write_data()?;
        }
        let mut properties = BlockWriter::default();
        properties.add(b"rocksdb.comparator", manifest::BYTEWISE);
        properties.add(b"rocksdb.data.size", &varints(&[self.size]));
        properties.add(b"rocksdb.num.entries", &varints(&[self.rows]));
        // RocksDB divides by the sum of these two.
        properties.add(b"rocksdb.raw.key.size", &varints(&[self.key_bytes]));
        properties.add(b"rocksdb.raw.value.size", &varints(&[self.value_bytes]));
        let index = std::mem::take(&mut self.index).finish();
        let index = self.write_block(index, 0)?;
        let mut metaindex = BlockWriter::default();
        metaindex.add(
            b"rocksdb.properties",
            &self.write_block(properties.finish(), 0)?,
        );
        let metaindex = self.write_block(metaindex.finish(), 0)?;
        let mut footer = [vec![CRC32C], metaindex, index].concat();
        footer.resize(FOOTER - 12, 0);
        footer.extend(5_u32.to_le_bytes());
        footer.extend(MAGIC.to_le_bytes());
        self.file.write_all(&footer)?;
        put_varints(
            edit,
            &[
                manifest::NEW_FILE_4,
                LEVEL,
                number,
                self.size + FOOTER as u64,
            ],
        );
        put_string(edit, &self.smallest);
        put_string(edit, &self.largest);
        put_varints(edit, &[0, 0, manifest::END_OF_FIELDS]);
        self.file.flush()
    }
}
