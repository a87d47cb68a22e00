//! Some thousand rows, in memory or in a part, and which of them are selected.

use skep_query::{Column, Entity, Field, Kind, Value};

use crate::IndexError;
use crate::dead::Mask;
use crate::memory::{NULL, Texts};
use crate::part::{BLOCK_ROWS, Numbers, Summary};
use crate::snapshot::LivePart;

/// Where some rows are.
#[derive(Debug, Clone, Copy)]
pub enum Source<'a> {
    /// In memory, at most as many as a block has.
    Memory(&'a [&'a [i64]], &'a Texts),
    /// In a block of a part.
    Block(&'a LivePart, Entity, usize),
}

/// The values of a column in some rows.
#[derive(Debug)]
pub enum Values<'a> {
    /// A column of rows in memory.
    Memory(&'a [&'a [i64]], Column),
    /// Of a block.
    Block(Numbers),
}

impl Values<'_> {
    /// The value that all rows have, if this is known.
    pub const fn constant(&self) -> Option<i64> {
        match self {
            Values::Block(Numbers::Constant(value)) => Some(*value),
            _ => None,
        }
    }

    /// What values there are in a block; `None` in memory.
    pub fn summary(&self) -> Option<Summary> {
        match self {
            Values::Memory(..) => None,
            Values::Block(Numbers::Constant(value)) => Some(Summary::of(&[*value])),
            Values::Block(Numbers::Each(values)) => Some(Summary::of(values)),
            Values::Block(Numbers::Near(near)) => {
                let mut has = [false; 256];
                for distance in near.distances() {
                    has[usize::from(*distance)] = true;
                }
                let distances = (0..=u8::MAX).filter(|one| has[usize::from(*one)]);
                let values: Vec<i64> = distances.map(|one| near.value(one)).collect();
                Some(Summary::of(&values))
            }
        }
    }

    /// The value of a row.
    pub fn get(&self, row: usize) -> i64 {
        match self {
            Values::Memory(rows, column) => rows[row][column.index()],
            Values::Block(numbers) => numbers.get(row),
        }
    }
}

impl<'a> Source<'a> {
    /// The values of a column.
    pub fn values(&self, column: Column) -> Result<Values<'a>, IndexError> {
        Ok(match self {
            Source::Memory(rows, _) => Values::Memory(rows, column),
            Source::Block(live, entity, block) => {
                Values::Block(live.part.numbers(*entity, column, *block)?)
            }
        })
    }

    /// All rows that are not dead.
    pub fn live(&self) -> Selection {
        match self {
            Source::Memory(rows, _) => Selection::first(rows.len()),
            Source::Block(live, entity, block) => {
                let rows = live
                    .part
                    .table(*entity)
                    .map_or(0, |table| table.rows_of(*block));
                let mut selection = Selection::first(rows);
                if let Some(dead) = live.dead(*entity).of(*block) {
                    selection.remove(dead);
                }
                selection
            }
        }
    }

    /// The dead rows of a block.
    pub fn dead(&self) -> Selection {
        let dead = match self {
            Source::Memory(..) => None,
            Source::Block(live, entity, block) => live.dead(*entity).of(*block),
        };
        dead.map_or(Selection::NONE, |mask| Selection(*mask))
    }

    /// A value as it is answered: a number stays one, and the number of a text becomes the text.
    pub fn value(&self, column: Column, field: &Field, number: i64) -> Result<Value, IndexError> {
        if number == NULL {
            return Ok(Value::Null);
        }
        if field.kind.is_number() {
            return Ok(Value::Number(number));
        }
        match self {
            Source::Memory(_, texts) => Ok(Value::from(texts.get(number))),
            Source::Block(live, entity, _) => live
                .part
                .text(*entity, column, number, |text| Value::from(text)),
        }
    }

    /// A value as nodes of all versions understand it: with the names of enumerated ones.
    pub fn named(&self, column: Column, field: &Field, number: i64) -> Result<Value, IndexError> {
        match field.kind {
            Kind::Choice(names) if number != NULL => {
                let name = names.get(number as usize).copied().unwrap_or("UNKNOWN");
                Ok(Value::from(name))
            }
            _ => self.value(column, field, number),
        }
    }
}

/// Some rows of a source.
#[derive(Debug, Clone)]
pub struct Selection(Mask);

impl Selection {
    fn first(rows: usize) -> Selection {
        let mut mask = [0; BLOCK_ROWS / 64];
        mask[..rows / 64].fill(u64::MAX);
        if let Some(word) = mask.get_mut(rows / 64) {
            *word = (1 << (rows % 64)) - 1;
        }
        Selection(mask)
    }

    /// No row.
    pub const NONE: Selection = Selection([0; BLOCK_ROWS / 64]);

    /// Number of rows.
    pub fn count(&self) -> u64 {
        self.0.iter().map(|word| u64::from(word.count_ones())).sum()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.iter().all(|word| *word == 0)
    }

    /// Leaves rows out.
    pub fn remove(&mut self, rows: &Mask) {
        for (word, rows) in self.0.iter_mut().zip(rows) {
            *word &= !rows;
        }
    }

    /// The rows as a mask.
    pub const fn mask(&self) -> &Mask {
        &self.0
    }

    /// Adds rows.
    pub fn add(&mut self, rows: &Selection) {
        for (word, rows) in self.0.iter_mut().zip(&rows.0) {
            *word |= rows;
        }
    }

    /// Keeps the rows that pass.
    pub fn keep(&mut self, mut passes: impl FnMut(usize) -> bool) {
        for (index, word) in self.0.iter_mut().enumerate() {
            let mut left = *word;
            while left != 0 {
                let bit = left.trailing_zeros() as usize;
                left &= left - 1;
                if !passes(index * 64 + bit) {
                    *word &= !(1 << bit);
                }
            }
        }
    }

    /// Keeps the rows whose number passes.
    pub fn keep_with(&mut self, values: &Values<'_>, passes: impl Fn(i64) -> bool) {
        match values {
            Values::Block(Numbers::Each(all)) => self.keep_blocks(all, |value| passes(*value)),
            Values::Block(Numbers::Near(near)) => {
                let passed: [bool; 256] = std::array::from_fn(|one| passes(near.value(one as u8)));
                self.keep_blocks(near.distances(), |one| passed[usize::from(*one)]);
            }
            Values::Block(Numbers::Constant(value)) => {
                if !passes(*value) {
                    *self = Selection::NONE;
                }
            }
            Values::Memory(..) => self.keep(|row| passes(values.get(row))),
        }
    }

    /// Keeps rows without branches, which is several times as fast as row by row.
    fn keep_blocks<T>(&mut self, all: &[T], passes: impl Fn(&T) -> bool) {
        for (word, values) in self.0.iter_mut().zip(all.chunks(64)) {
            if *word != 0 {
                let bits = values.iter().enumerate();
                let passed = bits.map(|(bit, value)| u64::from(passes(value)) << bit);
                *word &= passed.fold(0, |all, bit| all | bit);
            }
        }
    }

    /// The rows.
    pub fn rows(&self) -> impl Iterator<Item = usize> {
        self.0.iter().enumerate().flat_map(|(index, word)| {
            let mut left = *word;
            std::iter::from_fn(move || {
                let bit = left.trailing_zeros() as usize;
                (left != 0).then(|| {
                    left &= left - 1;
                    index * 64 + bit
                })
            })
        })
    }
}
