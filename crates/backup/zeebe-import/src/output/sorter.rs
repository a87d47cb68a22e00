//! Sorts the converted rows of all partitions with bounded memory.
//!
//! Each full buffer becomes a sorted *run* in a temporary file, and readers merge the runs. The file
//! has no name, so nothing is left if the process is killed.
//!
//! A row is the lengths of its key and value (4 bytes each), its partition (4 bytes, big-endian,
//! counted as part of the key), its key and its value.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::Rows;
use crate::limits::SORT_INDEX_INTERVAL_BYTES;

const PARTITION_BYTES: usize = 4;

struct Run {
    /// The key and offset of the first row, and of further ones at intervals.
    index: Vec<(Vec<u8>, u64)>,
    end: u64,
}

pub(crate) struct Sorter {
    sorted: Sorted,
    buffer: Vec<u8>,
    /// The offsets of the rows in the buffer.
    offsets: Vec<usize>,
    buffer_bytes_max: usize,
}

/// The lengths of the key and the value at the beginning of a row.
fn lengths(row: &[u8]) -> (usize, usize) {
    let length = |at: usize| u32::from_le_bytes([row[at], row[at + 1], row[at + 2], row[at + 3]]);
    (length(0) as usize, length(4) as usize)
}

fn key(row: &[u8]) -> &[u8] {
    &row[8..8 + lengths(row).0]
}

impl Sorter {
    pub fn new(directory: &Path, buffer_bytes_max: usize) -> io::Result<Sorter> {
        Ok(Sorter {
            sorted: Sorted {
                file: tempfile::tempfile_in(directory)?,
                runs: Vec::new(),
                bytes: 0,
            },
            buffer: Vec::new(),
            offsets: Vec::new(),
            buffer_bytes_max,
        })
    }

    pub fn add(&mut self, partition: u32, rows: &Rows) -> io::Result<()> {
        for (key, value) in &rows.0 {
            self.offsets.push(self.buffer.len());
            self.buffer
                .extend(((PARTITION_BYTES + key.len()) as u32).to_le_bytes());
            self.buffer.extend((value.len() as u32).to_le_bytes());
            self.buffer.extend(partition.to_be_bytes());
            self.buffer.extend(key);
            self.buffer.extend(value);
            self.sorted.bytes += (key.len() + value.len()) as u64;
            if self.buffer.len() >= self.buffer_bytes_max {
                self.write_run()?;
            }
        }
        Ok(())
    }

    fn write_run(&mut self) -> io::Result<()> {
        let buffer = &self.buffer;
        self.offsets
            .sort_unstable_by_key(|&offset| key(&buffer[offset..]));
        let mut run = Run {
            index: Vec::new(),
            end: self.sorted.runs.last().map_or(0, |run| run.end),
        };
        let mut writer = BufWriter::with_capacity(1 << 20, &self.sorted.file);
        for offset in self.offsets.drain(..) {
            let row = &buffer[offset..];
            if run
                .index
                .last()
                .is_none_or(|(_, at)| run.end - at >= SORT_INDEX_INTERVAL_BYTES)
            {
                run.index.push((key(row).to_vec(), run.end));
            }
            let (key_bytes, value_bytes) = lengths(row);
            let row = &row[..8 + key_bytes + value_bytes];
            writer.write_all(row)?;
            run.end += row.len() as u64;
        }
        writer.flush()?;
        self.sorted.runs.push(run);
        self.buffer.clear();
        Ok(())
    }

    pub fn finish(mut self) -> io::Result<Sorted> {
        if !self.offsets.is_empty() {
            self.write_run()?;
        }
        Ok(self.sorted)
    }
}

/// The rows of all partitions.
pub(crate) struct Sorted {
    file: File,
    runs: Vec<Run>,
    /// The size of all keys and values.
    pub bytes: u64,
}

/// A range of the file, with a position of its own.
struct Range<'a> {
    file: &'a File,
    offset: u64,
    end: u64,
}

impl Read for Range<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let wanted = (buffer.len() as u64).min(self.end - self.offset) as usize;
        let read = self.file.read_at(&mut buffer[..wanted], self.offset)?;
        self.offset += read as u64;
        Ok(read)
    }
}

/// A key with its partition, and a value.
type Pair = (Vec<u8>, Vec<u8>);

/// Reads the next row into the buffers of an earlier one.
fn next(run: &mut BufReader<Range<'_>>, (mut key, mut value): Pair) -> io::Result<Option<Pair>> {
    if run.buffer().is_empty() && run.get_ref().offset == run.get_ref().end {
        return Ok(None);
    }
    let mut head = [0; 8];
    run.read_exact(&mut head)?;
    let (key_bytes, value_bytes) = lengths(&head);
    key.resize(key_bytes, 0);
    value.resize(value_bytes, 0);
    run.read_exact(&mut key)?;
    run.read_exact(&mut value)?;
    Ok(Some((key, value)))
}

impl Sorted {
    /// Visits a partition's rows from a key on, in order, while `visit` returns true.
    pub fn scan(
        &self,
        partition: u32,
        from: &[u8],
        visit: &mut dyn FnMut(&[u8], &[u8]) -> bool,
    ) -> io::Result<()> {
        let from = [&partition.to_be_bytes(), from].concat();
        let (mut readers, mut heads) = (Vec::new(), BinaryHeap::new());
        for (number, run) in self.runs.iter().enumerate() {
            let before = run.index.partition_point(|(key, _)| *key < from);
            let range = Range {
                file: &self.file,
                offset: run.index[before.saturating_sub(1)].1,
                end: run.end,
            };
            let mut reader = BufReader::with_capacity(64 << 10, range);
            heads.extend(next(&mut reader, Pair::default())?.map(|pair| Reverse((pair, number))));
            readers.push(reader);
        }
        while let Some(Reverse((pair, number))) = heads.pop() {
            let (of, key) = pair.0.split_at(PARTITION_BYTES);
            if pair.0 >= from && (of != partition.to_be_bytes() || !visit(key, &pair.1)) {
                break;
            }
            heads.extend(next(&mut readers[number], pair)?.map(|pair| Reverse((pair, number))));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use skep_state::Txn;

    use super::*;

    #[test]
    fn runs_are_merged_from_any_key_of_a_partition() -> io::Result<()> {
        let mut sorter = Sorter::new(&std::env::temp_dir(), 600 << 10)?;
        for step in 0..5_000_u32 {
            let mut rows = Rows::default();
            let number = step * 7 % 5_000;
            rows.put(&number.to_be_bytes(), vec![number as u8; 1_000]);
            sorter.add(1 + number % 2, &rows)?;
        }
        let sorted = sorter.finish()?;
        assert!(sorted.runs.len() > 5 && sorted.runs[0].index.len() > 1);
        for (partition, from) in [
            (1, 0_u32),
            (2, 0),
            (1, 2_501),
            (2, 4_999),
            (2, 5_000),
            (3, 0),
        ] {
            let mut found = Vec::new();
            sorted.scan(partition, &from.to_be_bytes(), &mut |key, value| {
                assert_eq!(value, [key[3]; 1_000]);
                found.push(key.to_vec());
                true
            })?;
            let expected = (from..5_000).filter(|number| 1 + number % 2 == partition);
            assert_eq!(
                found,
                Vec::from_iter(expected.map(|it| it.to_be_bytes().to_vec()))
            );
        }
        Ok(())
    }
}
