//! Texts in memory. Cells of rows have their numbers.
//!
//! A text that occurs again mostly gets the same number, but need not.

use std::hash::Hasher as _;
use std::ops::Range;
use std::sync::Arc;

use rustc_hash::{FxHashMap, FxHasher};

/// Texts of a piece.
const PIECE: usize = 256;
/// A piece with this many bytes is not copied if a search reads it: a new one begins.
const COPIED_BYTES: usize = 16 << 10;

#[derive(Debug, Clone, Default)]
struct Piece {
    bytes: String,
    ends: Vec<usize>,
}

/// Texts by number, as they were at one moment.
#[derive(Debug, Clone, Default)]
pub struct Texts(Vec<Arc<Piece>>);

impl Texts {
    /// The text with this number.
    pub fn get(&self, number: i64) -> &str {
        let (bytes, range) = self.locate(number);
        &bytes[range]
    }

    /// Whether the text with this number is `text`.
    #[inline]
    pub fn is(&self, number: i64, text: &str) -> bool {
        let (bytes, range) = self.locate(number);
        bytes.as_bytes()[range] == *text.as_bytes()
    }

    #[inline]
    fn locate(&self, number: i64) -> (&str, Range<usize>) {
        let number = number as usize;
        let piece = &self.0[number / PIECE];
        let index = number % PIECE;
        let start = index.checked_sub(1).map_or(0, |before| piece.ends[before]);
        (&piece.bytes, start..piece.ends[index])
    }

    /// Above the numbers of all texts.
    pub fn end(&self) -> usize {
        self.0.len() * PIECE
    }
}

/// Adds texts.
#[derive(Debug, Default)]
pub struct TextWriter {
    texts: Texts,
    /// Numbers of texts by hash. Of two texts with one hash, the second is always added anew.
    known: FxHashMap<u64, u32>,
    bytes: usize,
}

impl TextWriter {
    /// The texts so far.
    pub const fn texts(&self) -> &Texts {
        &self.texts
    }

    /// Bytes of memory in use, roughly.
    pub fn bytes(&self) -> usize {
        self.bytes + self.known.capacity() * 16
    }

    /// The number of a text, which is added if it is new.
    pub fn add(&mut self, text: &str) -> i64 {
        let mut hasher = FxHasher::default();
        hasher.write(text.as_bytes());
        let hash = hasher.finish();
        if let Some(number) = self.known.get(&hash) {
            let number = i64::from(*number);
            if self.texts.is(number, text) {
                return number;
            }
            return i64::from(self.push(text));
        }
        let number = self.push(text);
        self.known.insert(hash, number);
        i64::from(number)
    }

    /// Adds a text that [`TextWriter::add`] will not find.
    pub fn push(&mut self, text: &str) -> u32 {
        self.bytes += text.len() + size_of::<usize>();
        let pieces = &mut self.texts.0;
        let has_room = pieces.last_mut().is_some_and(|last| {
            last.ends.len() < PIECE
                && (last.bytes.len() < COPIED_BYTES || Arc::get_mut(last).is_some())
        });
        if !has_room {
            pieces.push(Arc::default());
        }
        let number = (pieces.len() - 1) * PIECE;
        let last = pieces.last_mut().expect("a piece with room was added");
        let last = Arc::make_mut(last);
        last.bytes.push_str(text);
        last.ends.push(last.bytes.len());
        (number + last.ends.len() - 1) as u32
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_keep_their_numbers_while_others_are_added() {
        let mut writer = TextWriter::default();
        let mut views = Vec::new();
        let mut numbers = Vec::new();
        for index in 0..3_000 {
            let text = format!("text {index} {}", "x".repeat(index % 700));
            numbers.push((writer.add(&text), text));
            if index % 100 == 0 {
                views.push((writer.texts().clone(), numbers.len()));
            }
        }
        for (view, length) in views {
            for (number, text) in &numbers[..length] {
                assert_eq!(view.get(*number), text);
            }
        }
        let (first, text) = &numbers[0];
        assert_eq!(writer.add(text), *first);
    }
}
