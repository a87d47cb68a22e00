//! The list of a dictionary's blocks. With large values it takes 2 % of a part, so memory has only one
//! entry for each page of it, and pages are read from the part's directory on demand.

use std::sync::Arc;

use super::cache::Cached;
use super::layout::{Block, ColumnLayout, Hint};
use super::numbers::Summary;
use super::reader::Part;
use crate::IndexError;
use crate::bytes::{Broken, Bytes};

/// Blocks that a page lists.
pub const PAGE_BLOCKS: usize = if cfg!(test) { 32 } else { 128 };

/// The content of a page.
#[derive(Debug)]
pub struct Entries {
    pub blocks: Vec<Block>,
    /// Empty in version 1.
    pub hints: Vec<Hint>,
}

impl Entries {
    /// Bytes in memory.
    pub fn bytes(&self) -> usize {
        let starts = self.hints.iter().map(|hint| hint.start.len());
        size_of_val(&*self.blocks) + size_of_val(&*self.hints) + starts.sum::<usize>()
    }
}

#[derive(Debug)]
enum Location {
    Memory(Arc<Entries>),
    /// The ranges of the directory with the blocks, and with their hints.
    File(Block, Block),
}

/// What is known about a page without reading it.
#[derive(Debug)]
pub struct Page {
    /// Number of blocks.
    pub blocks: usize,
    /// The number of the last text.
    pub last: i64,
    /// The start of the first text.
    pub start: Option<String>,
    /// The least and the greatest of the blocks' longest texts.
    pub longest: Option<(u32, u32)>,
    text_bytes: u64,
    location: Location,
}

/// The mean size of a text in the file.
fn text_bytes(blocks: &[Block]) -> u64 {
    let stored = blocks.iter().map(|it| u64::from(it.stored)).sum::<u64>();
    let texts = blocks
        .iter()
        .map(|it| it.summary.max.abs_diff(it.summary.min).saturating_add(1));
    stored / texts.fold(0, u64::saturating_add).max(1)
}

/// Describes the items at an offset as a block, so that a later read is checked, and advances it.
fn range<T>(items: &[T], put: fn(&T, &mut Vec<u8>), offset: &mut u64) -> Block {
    let mut bytes = Vec::new();
    items.iter().for_each(|item| put(item, &mut bytes));
    let block = Block {
        offset: *offset,
        stored: bytes.len() as u32,
        length: bytes.len() as u32,
        checksum: crc32c::crc32c(&bytes),
        form: 0,
        summary: Summary::of(&[]),
    };
    *offset += bytes.len() as u64;
    block
}

impl Page {
    /// The pages of a column that was read from a file.
    pub fn all(column: &ColumnLayout) -> Vec<Page> {
        let (mut texts_offset, mut hints_offset) = (column.texts_offset, column.hints_offset);
        let mut hints = column.hints.chunks(PAGE_BLOCKS);
        let pages = column.texts.chunks(PAGE_BLOCKS).map(|blocks| {
            let hints = hints.next().unwrap_or_default();
            let longest = hints.iter().map(|hint| hint.longest);
            Page {
                blocks: blocks.len(),
                last: blocks[blocks.len() - 1].summary.max,
                start: hints.first().map(|hint| hint.start.clone()),
                longest: longest.clone().min().zip(longest.max()),
                text_bytes: text_bytes(blocks),
                location: match column.texts.len() <= PAGE_BLOCKS {
                    true => Location::Memory(Arc::new(Entries {
                        blocks: blocks.to_vec(),
                        hints: hints.to_vec(),
                    })),
                    false => Location::File(
                        range(blocks, Block::put, &mut texts_offset),
                        range(hints, Hint::put, &mut hints_offset),
                    ),
                },
            }
        });
        pages.collect()
    }

    /// Bytes in memory.
    pub fn bytes(&self) -> usize {
        let entries = match &self.location {
            Location::Memory(entries) => entries.bytes(),
            Location::File(..) => 0,
        };
        size_of::<Page>() + self.start.as_ref().map_or(0, String::len) + entries
    }

    /// Estimates the size of one of its texts in the file, without a read.
    pub fn text_bytes(&self, number: i64) -> u64 {
        let Location::Memory(entries) = &self.location else {
            return self.text_bytes;
        };
        let index = entries.blocks.partition_point(|it| it.summary.max < number);
        entries.blocks.get(index..=index).map_or(0, text_bytes)
    }
}

impl Part {
    /// The content of a page.
    pub(super) fn entries(&self, page: &Page) -> Result<Arc<Entries>, IndexError> {
        let (blocks, hints) = match &page.location {
            Location::Memory(entries) => return Ok(Arc::clone(entries)),
            Location::File(blocks, hints) => (blocks, hints),
        };
        let place = (self.number, blocks.offset);
        if let Some(Cached::Page(entries)) = self.cache.page(place) {
            return Ok(entries);
        }
        let entries = Arc::new(Entries {
            blocks: self.items(blocks, Block::read)?,
            hints: self.items(hints, Hint::read)?,
        });
        self.cache
            .insert(place, &Cached::Page(Arc::clone(&entries)));
        Ok(entries)
    }

    fn items<T>(
        &self,
        range: &Block,
        read: fn(&mut Bytes<'_>) -> Result<T, Broken>,
    ) -> Result<Vec<T>, IndexError> {
        let bytes = self.read(range)?;
        let (mut bytes, mut items) = (Bytes(&bytes), Vec::with_capacity(PAGE_BLOCKS));
        while !bytes.0.is_empty() {
            items.push(read(&mut bytes).map_err(self.broken())?);
        }
        Ok(items)
    }
}
