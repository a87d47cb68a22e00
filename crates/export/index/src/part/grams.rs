//! Which blocks of a dictionary may have a text that contains something.
//!
//! A gram is a run of two or four bytes of a text. Each block of texts has a list of bits, in which
//! the hashes of its grams are set. The file has these lists turned: for each bit, the blocks that
//! have it. So a search reads only the bits of the grams that it looks for, and not something of
//! every block.

use std::sync::Arc;

use skep_query::limits::PATTERN_CHARACTERS_MAX;
use skep_query::{Column, Entity};

use super::layout::{Block, ColumnLayout, SEGMENT_VERSION};
use super::numbers::Summary;
use super::reader::Part;
use super::writer::PartWriter;
use crate::IndexError;

/// Bits of a block of texts: few of them are set by texts that count up, and most by random ones.
const BITS: usize = if cfg!(test) { 1 << 10 } else { 1 << 14 };
/// Blocks of texts whose bits are written together, which bounds the memory for them.
const SECTION: usize = if cfg!(test) { 32 } else { 2_048 };
/// Blocks in the file for a section, each with as many bits.
const SECTION_BLOCKS: usize = 64;
/// Bits of a section's block.
const BLOCK_BITS: usize = BITS / SECTION_BLOCKS;
/// Blocks of texts, below which a search reads them all.
const MANY_BLOCKS: usize = if cfg!(test) { 3 } else { 16 };
/// Grams that are looked up: more of them hardly exclude further blocks.
const LOOKED_UP: usize = 24;

const _: () = assert!(SECTION.is_multiple_of(8) && SECTION >= MANY_BLOCKS);

/// Eight blocks of texts: for each bit, those that have it.
type Octet = Box<[u8; BITS]>;

/// Collects the grams of a dictionary.
#[derive(Debug, Default)]
pub struct Grams {
    /// Of the blocks since the last section.
    octets: Vec<Octet>,
    /// Number of those that have ended.
    blocks: usize,
}

impl Grams {
    /// Adds a text to the current block. Its first `known` bytes are those of a text before.
    pub fn add(&mut self, text: &str, known: usize, is_segment: bool) {
        if self.octets.len() == self.blocks / 8 {
            self.octets.push(Box::new([0; BITS]));
        }
        let (octet, block) = (&mut self.octets[self.blocks / 8], 1 << (self.blocks % 8));
        let text = text.as_bytes();
        for two in text[known.saturating_sub(1)..].array_windows::<2>() {
            octet[bit_of(two, is_segment)] |= block;
        }
        for four in text[known.saturating_sub(3)..].array_windows::<4>() {
            octet[bit_of(four, is_segment)] |= block;
        }
    }

    /// Ends the current block, which has a text.
    pub fn end_block(
        &mut self,
        part: &mut PartWriter,
        column: &mut ColumnLayout,
    ) -> Result<(), IndexError> {
        self.blocks += 1;
        if self.blocks == SECTION {
            self.write(part, column)?;
        }
        Ok(())
    }

    /// Writes the last section, if there are enough blocks.
    pub fn finish(
        mut self,
        part: &mut PartWriter,
        column: &mut ColumnLayout,
    ) -> Result<(), IndexError> {
        let is_short = column.grams.is_empty() && self.blocks < MANY_BLOCKS;
        if self.blocks == 0 || is_short {
            return Ok(());
        }
        self.write(part, column)
    }

    fn write(
        &mut self,
        part: &mut PartWriter,
        column: &mut ColumnLayout,
    ) -> Result<(), IndexError> {
        let Grams { octets, blocks } = std::mem::take(self);
        assert_eq!(octets.len(), blocks.div_ceil(8), "each block has a text");
        let mut bytes = Vec::with_capacity(BLOCK_BITS * octets.len());
        for first in (0..BITS).step_by(BLOCK_BITS) {
            bytes.clear();
            for bit in first..first + BLOCK_BITS {
                bytes.extend(octets.iter().map(|octet| octet[bit]));
            }
            column.grams.push(part.block(&bytes, 0, Summary::of(&[]))?);
        }
        Ok(())
    }
}

/// The bit of a gram. Every pattern also reads the blocks that may have an escape, so in a segment,
/// where most bits are set, that has a bit of its own.
#[inline]
fn bit_of(gram: &[u8], is_segment: bool) -> usize {
    if is_segment && gram == br"\u" {
        return 0;
    }
    let number = match *gram {
        [a, b] => 2 << 16 | u64::from(u16::from_be_bytes([a, b])),
        [a, b, c, d] => 4 << 32 | u64::from(u32::from_be_bytes([a, b, c, d])),
        _ => unreachable!("a gram has two or four bytes"),
    };
    let hash = number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    ((hash >> (64 - BITS.ilog2())) as usize).max(usize::from(is_segment))
}

/// The bits of a gram, which is in lower case if `ignores_case`, in each letter case.
fn variants(gram: &[u8], ignores_case: bool, is_segment: bool) -> Vec<usize> {
    let mut all = vec![gram.to_vec()];
    for at in (0..gram.len()).filter(|at| ignores_case && gram[*at].is_ascii_lowercase()) {
        let lower = all.len();
        all.extend_from_within(..);
        all[lower..]
            .iter_mut()
            .for_each(|gram| gram[at].make_ascii_uppercase());
    }
    all.iter().map(|gram| bit_of(gram, is_segment)).collect()
}

/// A text that contains all of these has a bit of each returned list.
fn bits_of(contained: &[String], ignores_case: bool, is_segment: bool) -> Vec<Vec<usize>> {
    let runs = contained.iter().map(String::as_bytes);
    let mut bits: Vec<Vec<usize>> = runs
        .flat_map(|run| run.windows(if run.len() < 4 { 2 } else { 4 }))
        .take(PATTERN_CHARACTERS_MAX)
        .map(|gram| variants(gram, ignores_case, is_segment))
        .collect();
    bits.sort_unstable();
    bits.dedup();
    // Some from everywhere: neighbours mostly occur together.
    let step = bits.len().div_ceil(LOOKED_UP).max(1);
    bits.into_iter().step_by(step).collect()
}

impl Part {
    /// The blocks of a column's dictionary in which a text may contain all of these; `None` if the
    /// part does not know.
    pub fn text_blocks_with(
        &self,
        entity: Entity,
        column: Column,
        contained: &[String],
        ignores_case: bool,
    ) -> Result<Option<Vec<usize>>, IndexError> {
        let bits = bits_of(contained, ignores_case, self.version == SEGMENT_VERSION);
        let of_column = self.column(entity, column);
        let grams = of_column.map_or(&[][..], |column| &column.grams);
        if bits.is_empty() || grams.is_empty() {
            return Ok(None);
        }
        let blocks = self.text_blocks(entity, column);
        let mut found = Vec::new();
        for (section, grams) in grams.chunks(SECTION_BLOCKS).enumerate() {
            let first = section * SECTION;
            let length = SECTION.min(blocks.saturating_sub(first));
            if length == 0 {
                return Err(self.broken()("there are grams of no texts"));
            }
            let width = length.div_ceil(8);
            let mut may_have = vec![u8::MAX; width];
            for variants in &bits {
                let mut has_any = vec![0; width];
                for bit in variants {
                    let Some(block) = grams.get(bit / BLOCK_BITS) else {
                        return Ok(None);
                    };
                    let bytes = self.bytes_of(block, BLOCK_BITS * width)?;
                    let of_bit = bit % BLOCK_BITS * width;
                    for (byte, have) in has_any.iter_mut().zip(&bytes[of_bit..]) {
                        *byte |= have;
                    }
                }
                for (byte, have) in may_have.iter_mut().zip(has_any) {
                    *byte &= have;
                }
                if may_have.iter().all(|byte| *byte == 0) {
                    break;
                }
            }
            let blocks = (0..length).filter(|block| may_have[block / 8] >> (block % 8) & 1 == 1);
            found.extend(blocks.map(|block| first + block));
        }
        Ok(Some(found))
    }

    /// The bits of a section, which are as many bytes.
    fn bytes_of(&self, block: &Block, length: usize) -> Result<Arc<Vec<u8>>, IndexError> {
        let bytes = self.cached_bytes(block)?;
        if bytes.len() != length {
            return Err(self.broken()("a list of grams has another length"));
        }
        Ok(bytes)
    }
}
