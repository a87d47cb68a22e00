//! Blocks of numbers: the values of one column in some thousand rows.
//!
//! A block has either the distance of each value to the least one, or, where that is shorter, the
//! distance to the value before, as in keys of rows that follow one another.

use std::sync::Arc;

use crate::bytes::{Broken, Bytes};
use crate::memory::NULL;

/// Marks a block with distances to the value before. The other bits are the bytes of a distance.
const STEPS: u8 = 0x10;

/// What is known about the values of a block without reading it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Summary {
    /// The least value; [`NULL`] if no row has one.
    pub min: i64,
    /// The greatest value.
    pub max: i64,
    /// Whether some row has no value.
    pub has_null: bool,
}

impl Summary {
    /// The summary of these values.
    pub fn of(values: &[i64]) -> Summary {
        let (mut min, mut max, mut has_null) = (i64::MAX, NULL, false);
        for value in values {
            // The value that stands for none is the least, so that only `min` has to leave it out.
            has_null |= *value == NULL;
            min = min.min(if *value == NULL { i64::MAX } else { *value });
            max = max.max(*value);
        }
        if max == NULL {
            min = NULL;
        }
        Summary { min, max, has_null }
    }

    /// What is known about the values of two blocks together.
    #[must_use]
    pub fn and(self, other: Summary) -> Summary {
        let min = match (self.min, other.min) {
            (NULL, min) | (min, NULL) => min,
            (one, other) => one.min(other),
        };
        Summary {
            min,
            max: self.max.max(other.max),
            has_null: self.has_null || other.has_null,
        }
    }

    /// The value that all rows have, if it is one.
    pub const fn constant(&self) -> Option<i64> {
        if self.min == self.max && (!self.has_null || self.min == NULL) {
            return Some(self.min);
        }
        None
    }
}

/// The values of a block.
#[derive(Debug, Clone)]
pub enum Numbers {
    /// All are the same.
    Constant(i64),
    /// One for each row.
    Each(Arc<Vec<i64>>),
    /// The same, for values that are near each other.
    Near(Arc<Near>),
}

/// Values as distances of one byte.
#[derive(Debug)]
pub struct Near {
    base: i64,
    has_null: bool,
    distances: Vec<u8>,
}

impl Near {
    /// The value with this distance.
    pub const fn value(&self, distance: u8) -> i64 {
        if self.has_null && distance == 0 {
            return NULL;
        }
        self.base.wrapping_add(distance as i64)
    }

    /// The distances of all rows.
    pub fn distances(&self) -> &[u8] {
        &self.distances
    }
}

impl Numbers {
    /// The value of a row.
    pub fn get(&self, row: usize) -> i64 {
        match self {
            Numbers::Constant(value) => *value,
            Numbers::Each(values) => values[row],
            Numbers::Near(near) => near.value(near.distances[row]),
        }
    }

    /// The first of some sorted rows whose value is not below `least`.
    pub fn first_from(&self, least: i64, rows: usize) -> usize {
        let (mut low, mut high) = (0, rows);
        while low < high {
            let middle = low.midpoint(high);
            if self.get(middle) < least {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }

    /// Bytes of memory.
    pub fn bytes(&self) -> usize {
        match self {
            Numbers::Constant(_) => 0,
            Numbers::Each(values) => values.len() * size_of::<i64>(),
            Numbers::Near(near) => near.distances.len(),
        }
    }
}

/// Reads a block with this number of rows.
pub fn read(bytes: Vec<u8>, form: u8, summary: &Summary, rows: usize) -> Result<Numbers, Broken> {
    if form == 1 && bytes.len() == rows {
        return Ok(Numbers::Near(Arc::new(Near {
            base: summary.min.wrapping_sub(i64::from(summary.has_null)),
            has_null: summary.has_null,
            distances: bytes,
        })));
    }
    let values = decode(&bytes, form, summary, rows)?;
    Ok(Numbers::Each(Arc::new(values)))
}

/// Appends a block, and returns its form.
pub fn encode(values: &[i64], summary: &Summary, out: &mut Vec<u8>) -> u8 {
    if summary.constant().is_some() {
        return 0;
    }
    let base = summary.min.wrapping_sub(i64::from(summary.has_null));
    let range = bytes_of(summary.max.wrapping_sub(base) as u64);
    if !summary.has_null && range > 1 {
        let pairs = values.windows(2).map(|pair| step(pair[0], pair[1]));
        let steps = bytes_of(pairs.fold(0, |all, step| all | step));
        if steps < range {
            out.extend_from_slice(&values[0].to_le_bytes());
            let pairs = values.windows(2).map(|pair| step(pair[0], pair[1]));
            put(pairs, steps, out);
            return STEPS | steps;
        }
    }
    let distance = |value: &i64| match *value {
        NULL => 0,
        value => value.wrapping_sub(base) as u64,
    };
    put(values.iter().map(distance), range, out);
    range
}

/// The distance between two values as a number without sign that is small for small distances.
const fn step(before: i64, value: i64) -> u64 {
    let distance = value.wrapping_sub(before);
    ((distance << 1) ^ (distance >> 63)) as u64
}

const fn bytes_of(number: u64) -> u8 {
    match number {
        0..=0xff => 1,
        0x100..=0xffff => 2,
        0x1_0000..=0xffff_ffff => 4,
        _ => 8,
    }
}

fn put(numbers: impl ExactSizeIterator<Item = u64>, bytes: u8, out: &mut Vec<u8>) {
    let start = out.len();
    out.resize(start + numbers.len() * usize::from(bytes), 0);
    let out = &mut out[start..];
    match bytes {
        1 => {
            for (to, number) in out.iter_mut().zip(numbers) {
                *to = number as u8;
            }
        }
        2 => {
            for (to, number) in out.as_chunks_mut().0.iter_mut().zip(numbers) {
                *to = (number as u16).to_le_bytes();
            }
        }
        4 => {
            for (to, number) in out.as_chunks_mut().0.iter_mut().zip(numbers) {
                *to = (number as u32).to_le_bytes();
            }
        }
        _ => {
            for (to, number) in out.as_chunks_mut().0.iter_mut().zip(numbers) {
                *to = number.to_le_bytes();
            }
        }
    }
}

/// Decodes a block with this number of rows.
pub fn decode(bytes: &[u8], form: u8, summary: &Summary, rows: usize) -> Result<Vec<i64>, Broken> {
    let mut bytes = Bytes(bytes);
    if form & STEPS != 0 {
        let mut value = bytes.i64()?;
        let steps = distances(bytes.0, form & !STEPS, rows - 1)?;
        let mut values = Vec::with_capacity(rows);
        values.push(value);
        values.extend(steps.into_iter().map(|step| {
            let step = step as u64;
            value = value.wrapping_add((step >> 1) as i64 ^ -((step & 1) as i64));
            value
        }));
        return Ok(values);
    }
    let base = summary.min.wrapping_sub(i64::from(summary.has_null));
    let mut values = distances(bytes.0, form, rows)?;
    if summary.has_null {
        for value in &mut values {
            *value = if *value == 0 {
                NULL
            } else {
                base.wrapping_add(*value)
            };
        }
    } else {
        for value in &mut values {
            *value = base.wrapping_add(*value);
        }
    }
    Ok(values)
}

fn distances(bytes: &[u8], width: u8, rows: usize) -> Result<Vec<i64>, Broken> {
    if bytes.len() != rows * usize::from(width) {
        return Err("a block of numbers has another length");
    }
    Ok(match width {
        1 => bytes.iter().map(|byte| i64::from(*byte)).collect(),
        2 => {
            let numbers = bytes.as_chunks().0.iter();
            numbers.map(|n| i64::from(u16::from_le_bytes(*n))).collect()
        }
        4 => {
            let numbers = bytes.as_chunks().0.iter();
            numbers.map(|n| i64::from(u32::from_le_bytes(*n))).collect()
        }
        8 => {
            let numbers = bytes.as_chunks().0.iter();
            numbers.map(|n| i64::from_le_bytes(*n)).collect()
        }
        _ => return Err("a block has an unknown form"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn back(values: &[i64]) -> usize {
        let summary = Summary::of(values);
        let mut bytes = Vec::new();
        let form = encode(values, &summary, &mut bytes);
        match summary.constant() {
            Some(constant) => assert!(values.iter().all(|value| *value == constant)),
            None => {
                let decoded = decode(&bytes, form, &summary, values.len());
                assert_eq!(decoded.unwrap(), values);
                assert!(decode(&bytes[1..], form, &summary, values.len()).is_err());
            }
        }
        bytes.len()
    }

    #[test]
    fn numbers_take_few_bytes_and_are_read_back() {
        assert_eq!(back(&[7; 100]), 0);
        assert_eq!(back(&[NULL; 100]), 0);
        assert_eq!(back(&[1_000, NULL, 1_200]), 3);
        let keys: Vec<i64> = (0..100).map(|key| (2 << 51) + 17 * key).collect();
        assert_eq!(back(&keys), 8 + 99);
        back(&[i64::MAX, NULL + 1]);
        back(&[i64::MAX, NULL + 1, NULL]);
        back(&[0, 255, NULL]);
        back(&[5, NULL]);
        back(&[-3, 400_000, 12]);
        back(&[1]);
    }
}
