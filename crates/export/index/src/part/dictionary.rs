//! Reads the dictionaries of columns: all texts of a column in a part, sorted by their bytes and
//! numbered from 0.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use skep_query::{Column, Entity};

use super::cache::Cached;
use super::layout::{Block, START_BYTES};
use super::pages::{PAGE_BLOCKS, Page};
use super::reader::Part;
use super::texts::TextBlock;
use crate::IndexError;

/// An index whose predecessor passes a test, and which itself does not. Unlike `partition_point`, it
/// allows several such indexes: hints end at a character boundary, so they are not quite in order.
fn boundary<T>(items: &[T], passes: impl Fn(&T) -> bool) -> usize {
    let (mut low, mut high) = (0, items.len());
    while low < high {
        let middle = low.midpoint(high);
        match passes(&items[middle]) {
            true => low = middle + 1,
            false => high = middle,
        }
    }
    low
}

impl Part {
    fn pages(&self, entity: Entity, column: Column) -> &[Page] {
        self.column(entity, column).map_or(&[], |it| &it.pages)
    }

    /// Estimates the size of a text in the file, without a read.
    pub fn text_bytes(&self, entity: Entity, column: Column, number: i64) -> u64 {
        let pages = self.pages(entity, column);
        let page = pages.get(pages.partition_point(|page| page.last < number));
        page.filter(|_| number >= 0)
            .map_or(0, |page| page.text_bytes(number))
    }

    /// Blocks of the dictionary of a column.
    pub fn text_blocks(&self, entity: Entity, column: Column) -> usize {
        let pages = self.pages(entity, column).split_last();
        pages.map_or(0, |(last, full)| full.len() * PAGE_BLOCKS + last.blocks)
    }

    /// Number of texts in the dictionary of a column.
    pub fn texts_of(&self, entity: Entity, column: Column) -> i64 {
        let table = self.table(entity);
        table.map_or(0, |table| table.texts(column))
    }

    fn text_block(
        &self,
        entity: Entity,
        column: Column,
        index: usize,
    ) -> Result<Block, IndexError> {
        let page = self.pages(entity, column).get(index / PAGE_BLOCKS);
        let entries = page.map(|page| self.entries(page)).transpose()?;
        let block = entries.and_then(|it| it.blocks.get(index % PAGE_BLOCKS).copied());
        block.ok_or_else(|| self.broken()("a text is missing"))
    }

    /// A block of the dictionary of a column, and the number of its first text.
    pub fn texts(
        &self,
        entity: Entity,
        column: Column,
        index: usize,
    ) -> Result<(i64, Arc<TextBlock>), IndexError> {
        let block = self.text_block(entity, column, index)?;
        let place = (self.number, block.offset);
        if let Some(Cached::Texts(texts)) = self.cache.get(place) {
            return Ok((block.summary.min, texts));
        }
        let (first, texts) = self.read_texts(entity, column, index)?;
        self.cache.insert(place, &Cached::Texts(Arc::clone(&texts)));
        Ok((first, texts))
    }

    /// The same without the cache, for who reads everything once.
    pub fn read_texts(
        &self,
        entity: Entity,
        column: Column,
        index: usize,
    ) -> Result<(i64, Arc<TextBlock>), IndexError> {
        let block = self.text_block(entity, column, index)?;
        let texts = TextBlock::read(&self.read(&block)?).map_err(self.broken())?;
        if texts.len() as i64 != block.summary.max - block.summary.min + 1 {
            return Err(self.broken()("a block of texts has another length"));
        }
        Ok((block.summary.min, Arc::new(texts)))
    }

    /// The block of a column's dictionary that has the text with this number, or the end.
    pub fn text_block_of(
        &self,
        entity: Entity,
        column: Column,
        number: i64,
    ) -> Result<usize, IndexError> {
        let pages = self.pages(entity, column);
        let index = pages.partition_point(|page| page.last < number);
        let Some(page) = pages.get(index) else {
            return Ok(self.text_blocks(entity, column));
        };
        let blocks = &self.entries(page)?.blocks;
        Ok(index * PAGE_BLOCKS + blocks.partition_point(|block| block.summary.max < number))
    }

    /// The block that has the text with this number, and the number of its last text.
    pub fn text_block_with(
        &self,
        entity: Entity,
        column: Column,
        number: i64,
    ) -> Result<(usize, i64), IndexError> {
        let index = self.text_block_of(entity, column, number)?;
        Ok((index, self.text_block(entity, column, index)?.summary.max))
    }

    /// Calls `read` with the text that has this number in the dictionary of a column.
    pub fn text<T>(
        &self,
        entity: Entity,
        column: Column,
        number: i64,
        read: impl FnOnce(&str) -> T,
    ) -> Result<T, IndexError> {
        let index = self.text_block_of(entity, column, number)?;
        let (first, texts) = self.texts(entity, column, index)?;
        let index = usize::try_from(number.wrapping_sub(first));
        match index.ok().filter(|index| *index < texts.len()) {
            Some(index) => Ok(read(texts.get(index))),
            None => Err(self.broken()("a text is missing")),
        }
    }

    /// Number of texts in the dictionary of a column that come before `text`, and whether it is
    /// there.
    pub fn find_text(
        &self,
        entity: Entity,
        column: Column,
        text: &str,
    ) -> Result<(i64, bool), IndexError> {
        let (mut low, mut high) = self.text_blocks_around(entity, column, text)?;
        let mut before = 0;
        while low < high {
            let middle = low.midpoint(high);
            let (first, texts) = self.texts(entity, column, middle)?;
            let (index, is_there) = texts.find(text);
            before = first + index as i64;
            if is_there || (index > 0 && index < texts.len()) {
                return Ok((before, is_there));
            }
            if index == 0 {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        Ok((before, false))
    }

    /// The block in which `text` is or would be; `None` if it is before all texts. Blocks are read
    /// only where the directory cannot tell them apart, and are kept in `read` for further calls.
    pub fn text_block_for(
        &self,
        (entity, column): (Entity, Column),
        text: &str,
        read: &mut BTreeMap<usize, Arc<TextBlock>>,
    ) -> Result<Option<usize>, IndexError> {
        let (mut low, mut high) = self.text_blocks_around(entity, column, text)?;
        while low + 1 < high {
            // Nearby texts are often in a block that is known, and otherwise close to one.
            let known = read.range(low + 1..high).next().map(|(block, _)| *block);
            let middle = known.unwrap_or_else(|| low.midpoint(high));
            let texts = match read.entry(middle) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(self.texts(entity, column, middle)?.1),
            };
            match texts.find(text) {
                (0, false) => high = middle,
                (index, _) if index < texts.len() => return Ok(Some(middle)),
                _ => low = middle,
            }
        }
        Ok((low < high).then_some(low))
    }

    /// The blocks between which `text` would be: from the last one that begins before it for sure,
    /// to the first one that begins behind it.
    fn text_blocks_around(
        &self,
        entity: Entity,
        column: Column,
        text: &str,
    ) -> Result<(usize, usize), IndexError> {
        let pages = self.pages(entity, column);
        if pages.first().is_none_or(|page| page.start.is_none()) {
            return Ok((0, self.text_blocks(entity, column)));
        }
        let high = self.find_start(pages, |start| start <= text)?;
        // Of a long text, the directory has the start only.
        let is_unsure = |start: &str| start.len() + 3 >= START_BYTES && text.starts_with(start);
        let before = self.find_start(pages, |start| start <= text && !is_unsure(start))?;
        Ok((before.saturating_sub(1), high))
    }

    /// A [`boundary`] among the starts of a dictionary's blocks.
    fn find_start(
        &self,
        pages: &[Page],
        passes: impl Fn(&str) -> bool,
    ) -> Result<usize, IndexError> {
        let passed = boundary(pages, |page| page.start.as_deref().is_some_and(&passes));
        let Some(last) = passed.checked_sub(1) else {
            return Ok(0);
        };
        let hints = &self.entries(&pages[last])?.hints;
        Ok(last * PAGE_BLOCKS + boundary(hints, |hint| passes(&hint.start)))
    }

    /// Whether all texts of a block are known to be shorter than this.
    pub fn is_shorter(&self, entity: Entity, column: Column, block: usize, bytes: usize) -> bool {
        let page = self.pages(entity, column).get(block / PAGE_BLOCKS);
        let Some((page, (least, greatest))) = page.and_then(|it| Some((it, it.longest?))) else {
            return false;
        };
        let is_short = |longest: u32| (longest as usize) < bytes;
        if is_short(least) == is_short(greatest) {
            return is_short(least);
        }
        // After an error the caller reads the block, and meets it again.
        self.entries(page).is_ok_and(|it| {
            it.hints
                .get(block % PAGE_BLOCKS)
                .is_some_and(|hint| is_short(hint.longest))
        })
    }
}
