//! Which rows of a part are dead: deleted, or replaced by a newer version.

use std::sync::Arc;

use crate::part::BLOCK_ROWS;

/// One bit for each row of a block.
pub type Mask = [u64; BLOCK_ROWS / 64];

/// The dead rows of one entity in a part. A copy shares the blocks that do not change.
#[derive(Debug, Clone, Default)]
pub struct Dead {
    /// Shorter than the list of blocks if the last ones have no dead rows.
    blocks: Vec<Option<Arc<Mask>>>,
    count: u64,
}

impl Dead {
    /// Number of dead rows.
    pub const fn count(&self) -> u64 {
        self.count
    }

    /// The dead rows of a block, if it has any.
    pub fn of(&self, block: usize) -> Option<&Mask> {
        self.blocks.get(block)?.as_deref()
    }

    /// Whether a row is dead.
    pub fn has(&self, block: usize, row: usize) -> bool {
        self.of(block)
            .is_some_and(|mask| mask[row / 64] >> (row % 64) & 1 == 1)
    }

    /// Marks a row; `false` if it was dead before.
    pub fn mark(&mut self, block: usize, row: usize) -> bool {
        if self.has(block, row) {
            return false;
        }
        self.mask(block)[row / 64] |= 1 << (row % 64);
        self.count += 1;
        true
    }

    /// Marks all rows of a mask.
    pub fn mark_all(&mut self, block: usize, rows: &Mask) {
        let mask = self.mask(block);
        let mut new = 0;
        for (word, rows) in mask.iter_mut().zip(rows) {
            new += u64::from((rows & !*word).count_ones());
            *word |= rows;
        }
        self.count += new;
    }

    fn mask(&mut self, block: usize) -> &mut Mask {
        if self.blocks.len() <= block {
            self.blocks.resize(block + 1, None);
        }
        let mask = self.blocks[block].get_or_insert_with(|| Arc::new([0; BLOCK_ROWS / 64]));
        Arc::make_mut(mask)
    }

    /// Blocks that have dead rows, with these.
    pub fn blocks(&self) -> impl Iterator<Item = (usize, &Mask)> {
        let blocks = self.blocks.iter().enumerate();
        blocks.filter_map(|(block, mask)| Some((block, mask.as_deref()?)))
    }
}
