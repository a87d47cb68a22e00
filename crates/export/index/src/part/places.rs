//! In which blocks a key or a text is: for columns whose values are scattered over a part, as keys
//! of process instances that live long, or order numbers in variables. Without it, a search for one
//! of them would read every block whose least and greatest value are around it.

use skep_query::{Column, Entity};

use super::layout::{BLOCK_ROWS, Block, ColumnLayout};
use super::numbers::{self, Numbers};
use super::reader::Part;
use super::writer::PartWriter;
use crate::IndexError;
use crate::memory::NULL;

/// Number of blocks that a search for a key would read on average, from which on places pay.
const SCATTERED: f64 = if cfg!(test) { 1.5 } else { 4.0 };

/// Values that are looked up before they are collected again.
const SEEN: usize = 4_096;

/// Lists of places, above which the values between two others are in too many blocks.
const WIDE: usize = 2;

/// Bits of a block's number in a pair. The others have the distance of the key to the first one.
const BLOCK_BITS: u32 = 16;
const MIDDLE: i64 = 1 << (63 - BLOCK_BITS);

/// Collects the keys of a column with their blocks.
#[derive(Debug, Default)]
pub struct Places {
    first: Option<i64>,
    last: i64,
    pairs: Vec<u64>,
    /// Of the least values, mostly numbers of texts, the block behind the last one that has it.
    seen: Vec<u32>,
    /// Whether a key was too far from the first one. Such a column has no places.
    is_too_wide: bool,
}

impl Places {
    /// Adds the values of the next block.
    pub fn add(&mut self, block: usize, values: &[i64]) {
        self.last = NULL;
        self.seen.resize(SEEN, 0);
        for value in values {
            if *value == NULL || *value == self.last || self.is_too_wide {
                continue;
            }
            self.last = *value;
            if let Some(seen) = self.seen.get_mut(*value as usize) {
                if *seen as usize > block {
                    continue;
                }
                *seen = block as u32 + 1;
            }
            let first = *self.first.get_or_insert(*value);
            let distance = value
                .checked_sub(first)
                .and_then(|far| far.checked_add(MIDDLE));
            match distance {
                Some(distance)
                    if (0..2 * MIDDLE).contains(&distance) && block >> BLOCK_BITS == 0 =>
                {
                    self.pairs
                        .push((distance as u64) << BLOCK_BITS | block as u64);
                }
                _ => self.is_too_wide = true,
            }
        }
    }

    /// Writes the keys in order, and the block of each, if that pays for the column.
    pub fn finish(
        mut self,
        part: &mut PartWriter,
        column: &mut ColumnLayout,
    ) -> Result<(), IndexError> {
        if self.is_too_wide || self.pairs.is_empty() || !is_scattered(&column.numbers) {
            return Ok(());
        }
        self.pairs.sort_unstable();
        self.pairs.dedup();
        let first = self.first.unwrap_or(0);
        column.placed = self.pairs.len() as u32;
        for pairs in self.pairs.chunks(BLOCK_ROWS) {
            let keys = pairs
                .iter()
                .map(|pair| (pair >> BLOCK_BITS) as i64 - MIDDLE + first);
            let blocks = pairs
                .iter()
                .map(|pair| (pair & ((1 << BLOCK_BITS) - 1)) as i64);
            let keys = part.numbers(&keys.collect::<Vec<_>>())?;
            let blocks = part.numbers(&blocks.collect::<Vec<_>>())?;
            column.places.push((keys, blocks));
        }
        Ok(())
    }
}

fn is_scattered(column: &[Block]) -> bool {
    let with_values = column.iter().map(|block| block.summary);
    let with_values = with_values.filter(|summary| summary.min != NULL);
    let (mut min, mut max, mut widths) = (i64::MAX, NULL, 0.0);
    for summary in with_values {
        min = min.min(summary.min);
        max = max.max(summary.max);
        widths += summary.max as f64 - summary.min as f64 + 1.0;
    }
    widths / (max as f64 - min as f64 + 1.0) >= SCATTERED
}

impl Part {
    /// The blocks in which rows may have a value in one of these ranges, in ascending order; `None`
    /// if the part does not know, or if it takes as long to find out as to look.
    pub fn blocks_with(
        &self,
        entity: Entity,
        column: Column,
        ranges: &[(i64, i64)],
    ) -> Result<Option<Vec<usize>>, IndexError> {
        let of_column = self.column(entity, column);
        let Some(of_column) = of_column.filter(|of| !of.places.is_empty()) else {
            return Ok(None);
        };
        let places = &of_column.places;
        let mut found = Vec::new();
        for (from, to) in ranges {
            // A value in many blocks can be at the end of one list and at the beginning of others.
            let first = places.partition_point(|(values, _)| values.summary.max < *from);
            let end = places.partition_point(|(values, _)| values.summary.min <= *to);
            if from < to && end > first + WIDE {
                return Ok(None);
            }
            let lists = places.iter().enumerate().take(end).skip(first);
            for (list, (values, blocks)) in lists {
                let length = BLOCK_ROWS.min(of_column.placed - list * BLOCK_ROWS);
                let values = self.place_numbers(values, length)?;
                let blocks = self.place_numbers(blocks, length)?;
                let first = values.first_from(*from, length);
                let meant = (first..length).take_while(|index| values.get(*index) <= *to);
                found.extend(meant.map(|index| blocks.get(index) as usize));
            }
        }
        found.sort_unstable();
        found.dedup();
        Ok(Some(found))
    }

    fn place_numbers(&self, block: &Block, length: usize) -> Result<Numbers, IndexError> {
        if let Some(constant) = block.summary.constant() {
            return Ok(Numbers::Constant(constant));
        }
        self.cached(block, |bytes| {
            numbers::read(bytes, block.form, &block.summary, length)
        })
    }
}
