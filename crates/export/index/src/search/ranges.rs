//! Sets of numbers that pass a test.

use crate::memory::NULL;
use crate::part::Summary;

/// How many rows of a block pass a test.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Share {
    /// None does.
    None,
    /// Some may.
    Some,
    /// All do.
    All,
}

impl Share {
    /// Whether one of both or neither is certain.
    pub const fn not(self) -> Share {
        match self {
            Share::None => Share::All,
            Share::Some => Share::Some,
            Share::All => Share::None,
        }
    }
}

/// Ranges that are looked up one by one.
const FEW: usize = 64;

/// Numbers as ranges in ascending order, both ends included. "No value" is never among them.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Ranges(Vec<(i64, i64)>);

impl Ranges {
    /// Every number.
    pub fn any() -> Ranges {
        Ranges::between(None, None)
    }

    /// The numbers from one to another.
    pub fn between(from: Option<i64>, to: Option<i64>) -> Ranges {
        let (from, to) = (from.unwrap_or(NULL).max(NULL + 1), to.unwrap_or(i64::MAX));
        Ranges(Vec::from_iter((from <= to).then_some((from, to))))
    }

    /// These numbers.
    pub fn of(mut numbers: Vec<i64>) -> Ranges {
        numbers.sort_unstable();
        let mut ranges = Ranges::default();
        for number in numbers {
            ranges.push(number);
        }
        ranges
    }

    /// Adds a number that is not below the others.
    pub fn push(&mut self, number: i64) {
        match self.0.last_mut() {
            _ if number == NULL => {}
            Some((_, to)) if number.saturating_sub(*to) <= 1 => *to = number,
            _ => self.0.push((number, number)),
        }
    }

    /// Adds numbers above the others.
    pub fn push_range(&mut self, from: i64, to: i64) {
        if from <= to {
            self.push(from);
            if let Some(last) = self.0.last_mut() {
                last.1 = to;
            }
        }
    }

    /// Whether there are none.
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The ranges, if they are few.
    pub fn few(&self) -> Option<&[(i64, i64)]> {
        (self.0.len() <= FEW).then_some(&self.0)
    }

    /// The ends, if all numbers between them are meant.
    pub const fn single(&self) -> Option<(i64, i64)> {
        match self.0.as_slice() {
            [ends] => Some(*ends),
            _ => None,
        }
    }

    /// Whether this number is one of them.
    pub fn has(&self, number: i64) -> bool {
        match self.0.as_slice() {
            [] => false,
            [(from, to)] => (*from..=*to).contains(&number),
            ranges => {
                let index = ranges.partition_point(|(_, to)| *to < number);
                ranges.get(index).is_some_and(|(from, _)| *from <= number)
            }
        }
    }

    /// Whether one of them is between these, both included.
    pub fn has_between(&self, least: i64, greatest: i64) -> bool {
        let index = self.0.partition_point(|(_, to)| *to < least);
        self.0.get(index).is_some_and(|(from, _)| *from <= greatest)
    }

    /// How many rows of a block have such a number.
    pub fn share(&self, block: &Summary) -> Share {
        if block.min == NULL {
            return Share::None;
        }
        let index = self.0.partition_point(|(_, to)| *to < block.min);
        match self.0.get(index) {
            Some((from, to)) if *from <= block.min && block.max <= *to && !block.has_null => {
                Share::All
            }
            Some((from, _)) if *from <= block.max => Share::Some,
            _ => Share::None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_are_skipped_by_their_summaries() {
        let block = |values: &[i64]| Summary::of(values);
        let ranges = Ranges::of(vec![9, 3, 4, 5, 4, NULL]);
        assert_eq!(ranges, Ranges(vec![(3, 5), (9, 9)]));
        assert_eq!(ranges.share(&block(&[3, 5])), Share::All);
        assert_eq!(ranges.share(&block(&[3, 5, NULL])), Share::Some);
        assert_eq!(ranges.share(&block(&[3, 9])), Share::Some);
        assert_eq!(ranges.share(&block(&[6, 8])), Share::None);
        assert_eq!(ranges.share(&block(&[10])), Share::None);
        assert_eq!(Ranges::any().share(&block(&[NULL])), Share::None);
        assert!(ranges.has(4) && ranges.has(9) && !ranges.has(6) && !ranges.has(NULL));
        assert!(!Ranges::any().has(NULL));
        assert!(Ranges::between(Some(5), Some(4)).is_empty());
    }
}
