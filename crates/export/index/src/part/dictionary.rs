//! Reads the dictionaries of columns: all texts of a column in a part, sorted by their bytes and
//! numbered from 0.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use skep_query::{Column, Entity};

use super::cache::Cached;
use super::layout::{Block, START_BYTES};
use super::reader::Part;
use super::texts::TextBlock;
use crate::IndexError;

impl Part {
    /// Blocks of the dictionary of a column.
    pub fn text_blocks(&self, entity: Entity, column: Column) -> usize {
        let column = self.column(entity, column);
        column.map_or(0, |column| column.texts.len())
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
    ) -> Result<&Block, IndexError> {
        let column = self.column(entity, column);
        let block = column.and_then(|column| column.texts.get(index));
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
        let texts = TextBlock::read(&self.read(block)?).map_err(self.broken())?;
        if texts.len() as i64 != block.summary.max - block.summary.min + 1 {
            return Err(self.broken()("a block of texts has another length"));
        }
        Ok((block.summary.min, Arc::new(texts)))
    }

    /// The block of a column's dictionary that has the text with this number, or the end.
    pub fn text_block_of(&self, entity: Entity, column: Column, number: i64) -> usize {
        let column = self.column(entity, column);
        let blocks = column.map_or(&[][..], |column| &column.texts);
        blocks.partition_point(|block| block.summary.max < number)
    }

    /// Calls `read` with the text that has this number in the dictionary of a column.
    pub fn text<T>(
        &self,
        entity: Entity,
        column: Column,
        number: i64,
        read: impl FnOnce(&str) -> T,
    ) -> Result<T, IndexError> {
        let index = self.text_block_of(entity, column, number);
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
        let (mut low, mut high) = self.text_blocks_around(entity, column, text);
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
        let (mut low, mut high) = self.text_blocks_around(entity, column, text);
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
    fn text_blocks_around(&self, entity: Entity, column: Column, text: &str) -> (usize, usize) {
        let Some(of_column) = self.column(entity, column) else {
            return (0, 0);
        };
        let hints = &of_column.hints;
        if hints.is_empty() {
            return (0, of_column.texts.len());
        }
        let high = hints.partition_point(|hint| hint.start.as_str() <= text);
        // Of a long text, the directory has the start only.
        let is_unsure = |start: &str| start.len() + 3 >= START_BYTES && text.starts_with(start);
        let before = hints[..high].iter();
        let low = before.rev().position(|hint| !is_unsure(&hint.start));
        (high - low.map_or(high, |back| back + 1), high)
    }

    /// Whether all texts of a block are shorter than this.
    pub fn is_shorter(&self, entity: Entity, column: Column, block: usize, bytes: usize) -> bool {
        let column = self.column(entity, column);
        let hint = column.and_then(|column| column.hints.get(block));
        hint.is_some_and(|hint| (hint.longest as usize) < bytes)
    }
}
