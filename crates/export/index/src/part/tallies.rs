//! How many rows of each block have which values in the columns that have few: states, names of
//! processes and elements, flags. So a search knows how many rows of a block it finds, and what they
//! are sorted by, before it reads any; and a count adds numbers up.
//!
//! A combination is what some rows have in all these columns together. Of a column with many values,
//! it says whether there is one, and of texts the least and the greatest: the values of a variable
//! depend on its name.

use rustc_hash::FxHashMap;
use skep_query::Column;

use super::layout::{BLOCK_ROWS, Block, ColumnLayout, TableLayout};
use super::numbers::{Numbers, Summary};
use crate::IndexError;
use crate::bytes::{Broken, Bytes, put_length};
use crate::memory::NULL;

/// Combinations of a table. A column that would make more of them is left out.
const COMBINATIONS: usize = if cfg!(test) { 24 } else { 1_024 };

/// Blocks of a table, below which a search reads them all.
pub const MANY_BLOCKS: usize = if cfg!(test) { 1 } else { 16 };

/// Stands for any value, if only its presence is known.
const SOME: i64 = 0;

/// Pairs of a combination and a value that were seen last.
const SEEN: usize = 256;

/// Finds the combinations of a table, column by column.
struct Combinations {
    /// Of each row the number of its combination.
    of_rows: Vec<u16>,
    /// Their values in the columns so far.
    values: Vec<Vec<i64>>,
    /// Numbers of these columns, and whether only presence is known.
    columns: Vec<(u32, bool)>,
    /// Numbers of further columns, with the values of each combination's rows.
    between: Vec<(u32, Vec<Summary>)>,
}

/// The tallies of a table as bytes of a block. `read` gives the values of a block of rows.
pub fn encode(
    table: &TableLayout,
    mut read: impl FnMut(&Block, usize) -> Result<Numbers, IndexError>,
) -> Result<Vec<u8>, IndexError> {
    let mut columns: Vec<(u64, u32)> = (1..table.columns.len())
        .map(|index| (values_of(&table.columns[index]), index as u32))
        .collect();
    // Columns with few values first, since they are counted most and make few combinations.
    columns.sort_unstable();
    let mut combinations = Combinations {
        of_rows: vec![0; table.rows as usize],
        values: vec![Vec::new()],
        columns: Vec::new(),
        between: Vec::new(),
    };
    for (values, index) in columns {
        let column = &table.columns[index as usize];
        let has_few = !column.is_text || values <= COMBINATIONS as u64;
        if (!has_few || !combinations.add(column, (index, false), &mut read)?)
            && column.numbers.iter().any(|block| block.summary.has_null)
        {
            combinations.add(column, (index, true), &mut read)?;
        }
    }
    for (column, index) in table.columns.iter().zip(0..) {
        if column.is_text && !combinations.columns.contains(&(index, false)) {
            combinations.add_between(column, index, &mut read)?;
        }
    }
    Ok(combinations.bytes())
}

/// How many values a column has at most.
fn values_of(column: &ColumnLayout) -> u64 {
    if column.is_text {
        let last = column.texts.last();
        return last.map_or(0, |last| last.summary.max as u64 + 1);
    }
    let summaries = column.numbers.iter().map(|block| block.summary);
    let summaries = summaries.filter(|summary| summary.min != NULL);
    let ends = summaries.fold((i64::MAX, NULL), |(min, max), summary| {
        (min.min(summary.min), max.max(summary.max))
    });
    ends.1.saturating_sub(ends.0).max(0) as u64
}

impl Combinations {
    /// Adds a column; `false` if there would be too many combinations.
    fn add(
        &mut self,
        layout: &ColumnLayout,
        column: (u32, bool),
        read: &mut impl FnMut(&Block, usize) -> Result<Numbers, IndexError>,
    ) -> Result<bool, IndexError> {
        let value_of = |value| {
            if column.1 && value != NULL {
                SOME
            } else {
                value
            }
        };
        let first = layout
            .numbers
            .first()
            .and_then(|block| block.summary.constant());
        let mut all = layout.numbers.iter().map(|block| block.summary.constant());
        if let Some(constant) = first
            && all.all(|one| one == first)
        {
            let values = self.values.iter_mut();
            values.for_each(|values| values.push(value_of(constant)));
            self.columns.push(column);
            return Ok(true);
        }
        let mut of_rows = Vec::with_capacity(self.of_rows.len());
        let mut known: FxHashMap<(u16, i64), u16> = FxHashMap::default();
        let mut pairs: Vec<(u16, i64)> = Vec::new();
        let mut seen = [(u16::MAX, 0, 0); SEEN];
        for (block, before) in layout.numbers.iter().zip(self.of_rows.chunks(BLOCK_ROWS)) {
            let numbers = read(block, before.len())?;
            for (row, before) in before.iter().enumerate() {
                let value = value_of(numbers.get(row));
                let place = (value as usize).wrapping_add(usize::from(*before).wrapping_mul(37));
                let seen = &mut seen[place % SEEN];
                if (seen.0, seen.1) != (*before, value) {
                    let next = pairs.len() as u16;
                    let number = *known.entry((*before, value)).or_insert(next);
                    if number == next {
                        pairs.push((*before, value));
                    }
                    *seen = (*before, value, number);
                }
                of_rows.push(seen.2);
            }
            if pairs.len() > COMBINATIONS {
                return Ok(false);
            }
        }
        let values = pairs.into_iter().map(|(before, value)| {
            let mut values = self.values[usize::from(before)].clone();
            values.push(value);
            values
        });
        self.values = values.collect();
        self.of_rows = of_rows;
        self.columns.push(column);
        Ok(true)
    }

    /// Adds the least and the greatest values of a column.
    fn add_between(
        &mut self,
        layout: &ColumnLayout,
        index: u32,
        read: &mut impl FnMut(&Block, usize) -> Result<Numbers, IndexError>,
    ) -> Result<(), IndexError> {
        let none = Summary::of(&[]);
        let mut summaries = vec![none; self.values.len()];
        for (block, of_rows) in layout.numbers.iter().zip(self.of_rows.chunks(BLOCK_ROWS)) {
            let numbers = read(block, of_rows.len())?;
            for (row, combination) in of_rows.iter().enumerate() {
                let summary = &mut summaries[usize::from(*combination)];
                match numbers.get(row) {
                    NULL => summary.has_null = true,
                    value => {
                        summary.min = match summary.min {
                            NULL => value,
                            min => min.min(value),
                        };
                        summary.max = summary.max.max(value);
                    }
                }
            }
        }
        self.between.push((index, summaries));
        Ok(())
    }

    fn bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        put_length(&mut out, self.columns.len());
        for (column, is_presence) in &self.columns {
            out.extend_from_slice(&column.to_le_bytes());
            out.push(u8::from(*is_presence));
        }
        put_length(&mut out, self.values.len());
        for value in self.values.iter().flatten() {
            out.extend_from_slice(&value.to_le_bytes());
        }
        put_length(&mut out, self.between.len());
        for (column, summaries) in &self.between {
            out.extend_from_slice(&column.to_le_bytes());
            for summary in summaries {
                out.extend_from_slice(&summary.min.to_le_bytes());
                out.extend_from_slice(&summary.max.to_le_bytes());
                out.push(u8::from(summary.has_null));
            }
        }
        let mut rows = vec![0_u16; self.values.len()];
        for block in self.of_rows.chunks(BLOCK_ROWS) {
            rows.fill(0);
            for combination in block {
                rows[usize::from(*combination)] += 1;
            }
            let tallies = rows.iter().enumerate().filter(|(_, rows)| **rows > 0);
            put_length(&mut out, tallies.clone().count());
            for (combination, rows) in tallies {
                out.extend_from_slice(&(combination as u16).to_le_bytes());
                out.extend_from_slice(&rows.to_le_bytes());
            }
        }
        out
    }
}

/// What a combination says about a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Known {
    /// Its value, which may be none.
    Value(i64),
    /// There is one.
    Some,
    /// The values of all such rows.
    Between(Summary),
    /// Nothing.
    Nothing,
}

/// Which rows a part has of an entity.
#[derive(Debug)]
pub struct Tallies {
    /// By column of this program, and in it by combination.
    columns: Vec<Option<Vec<Known>>>,
    combinations: usize,
    /// For each block the end of its tallies.
    ends: Vec<usize>,
    /// Combinations with the number of their rows.
    tallies: Vec<(u16, u16)>,
}

impl Tallies {
    /// Reads the tallies of a table. `columns` gives for each column of this program its number in
    /// the file and what its values mean; a file without it has no values.
    pub fn read(
        bytes: &[u8],
        rows: usize,
        columns: impl Iterator<Item = Option<(u32, impl Fn(i64) -> Result<i64, Broken>)>>,
    ) -> Result<Tallies, Broken> {
        let mut bytes = Bytes(bytes);
        let in_file = bytes.list(5, |bytes| Ok((bytes.u32()?, bytes.u8()? != 0)))?;
        let width = in_file.len();
        let values = bytes.list((8 * width).max(1), |bytes| {
            (0..width)
                .map(|_| bytes.i64())
                .collect::<Result<Vec<_>, _>>()
        })?;
        let between = bytes.list(4, |bytes| {
            let column = bytes.u32()?;
            let summaries = values.iter().map(|_| {
                Ok(Known::Between(Summary {
                    min: bytes.i64()?,
                    max: bytes.i64()?,
                    has_null: bytes.u8()? != 0,
                }))
            });
            Ok((column, summaries.collect::<Result<Vec<_>, Broken>>()?))
        })?;
        let columns = columns.map(|column| {
            let Some((number, meaning)) = column else {
                return Ok(Some(vec![Known::Value(NULL); values.len()]));
            };
            if let Some((_, known)) = between.iter().find(|(one, _)| *one == number) {
                return Ok(Some(known.clone()));
            }
            let Some(place) = in_file.iter().position(|(one, _)| *one == number) else {
                return Ok(None);
            };
            let known = values.iter().map(|values| match values[place] {
                NULL => Ok(Known::Value(NULL)),
                _ if in_file[place].1 => Ok(Known::Some),
                value => meaning(value).map(Known::Value),
            });
            known.collect::<Result<Vec<_>, Broken>>().map(Some)
        });
        let columns = columns.collect::<Result<Vec<_>, Broken>>()?;
        let (mut ends, mut tallies) = (Vec::new(), Vec::new());
        for first in (0..rows).step_by(BLOCK_ROWS) {
            let of_block = bytes.list(4, |bytes| Ok((bytes.u16()?, bytes.u16()?)))?;
            let in_block = of_block
                .iter()
                .map(|(_, rows)| usize::from(*rows))
                .sum::<usize>();
            let mut combinations = of_block.iter().map(|(one, _)| usize::from(*one));
            if in_block != BLOCK_ROWS.min(rows - first)
                || combinations.any(|one| one >= values.len())
            {
                return Err("its tallies do not add up");
            }
            tallies.extend(of_block);
            ends.push(tallies.len());
        }
        bytes.end()?;
        Ok(Tallies {
            columns,
            combinations: values.len(),
            ends,
            tallies,
        })
    }

    /// Number of combinations.
    pub const fn combinations(&self) -> usize {
        self.combinations
    }

    /// What a combination says about a column.
    pub fn known(&self, column: Column, combination: usize) -> Known {
        match &self.columns[column.index()] {
            Some(known) => known[combination],
            None => Known::Nothing,
        }
    }

    /// The value of a column; [`NULL`] if there is none or it is not known.
    pub fn value(&self, column: Column, combination: usize) -> i64 {
        match self.known(column, combination) {
            Known::Value(value) => value,
            Known::Some | Known::Between(_) | Known::Nothing => NULL,
        }
    }

    /// Whether the values of a column are known.
    pub fn has_values(&self, column: Column) -> bool {
        let known = self.columns[column.index()].as_ref();
        let is_value = |known: &Known| matches!(known, Known::Value(_));
        known.is_some_and(|known| known.iter().all(is_value))
    }

    /// Whether anything is known about a column.
    pub fn knows(&self, column: Column) -> bool {
        self.columns[column.index()].is_some()
    }

    /// The combinations in a block, with the number of rows that have them.
    pub fn block(&self, block: usize) -> impl Iterator<Item = (usize, u64)> {
        let first = block.checked_sub(1).map_or(0, |before| self.ends[before]);
        let tallies = self.tallies[first..self.ends[block]].iter();
        tallies.map(|(combination, rows)| (usize::from(*combination), u64::from(*rows)))
    }

    /// Bytes of memory.
    pub fn bytes(&self) -> usize {
        let columns = self.columns.iter().flatten().count();
        columns * self.combinations * size_of::<Known>()
            + self.tallies.len() * 4
            + self.ends.len() * size_of::<usize>()
    }
}

impl Known {
    /// What is known about the values of some rows of a block, if `block` is known about all.
    pub fn summary(self, block: Summary) -> Summary {
        match self {
            Known::Value(value) => Summary::of(&[value]),
            Known::Some => Summary {
                has_null: false,
                ..block
            },
            Known::Between(known) => {
                let (min, max) = (known.min.max(block.min), known.max.min(block.max));
                match min > max || max == NULL {
                    // No row of the block that has a value is meant.
                    true => Summary::of(&[NULL]),
                    false => Summary {
                        min,
                        max,
                        has_null: known.has_null && block.has_null,
                    },
                }
            }
            Known::Nothing => block,
        }
    }
}
