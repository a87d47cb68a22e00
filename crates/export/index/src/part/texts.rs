//! Blocks of texts: a stretch of a column's dictionary, in which all texts are sorted by bytes.

use memchr::memmem::Finder;

use crate::bytes::{Broken, Bytes, put_length};

/// Texts that follow one another in a dictionary.
#[derive(Debug, Default)]
pub struct TextBlock {
    /// All texts, one behind the other.
    bytes: String,
    ends: Vec<u32>,
}

impl TextBlock {
    /// Adds a text.
    pub fn push(&mut self, text: &str) {
        self.bytes.push_str(text);
        // A block ends long before this.
        self.ends.push(self.bytes.len() as u32);
    }

    /// Number of texts.
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// Bytes of all texts.
    pub fn bytes(&self) -> usize {
        self.bytes.len() + 4 * self.ends.len()
    }

    /// The texts that contain something, which is not empty.
    pub fn containing<'a>(&'a self, contained: &'a str) -> impl Iterator<Item = usize> + 'a {
        let (finder, mut from) = (Finder::new(contained), 0);
        std::iter::from_fn(move || {
            loop {
                let start = from + finder.find(&self.bytes.as_bytes()[from..])?;
                let index = self.ends.partition_point(|end| *end as usize <= start);
                from = *self.ends.get(index)? as usize;
                // Otherwise it is partly in the next text.
                if start + contained.len() <= from {
                    return Some(index);
                }
            }
        })
    }

    /// The same texts with ASCII letters in lower case. They are no longer sorted.
    pub fn to_ascii_lowercase(&self) -> TextBlock {
        TextBlock {
            bytes: self.bytes.to_ascii_lowercase(),
            ends: self.ends.clone(),
        }
    }

    /// The text that was added last.
    pub fn last(&self) -> Option<&str> {
        self.len().checked_sub(1).map(|last| self.get(last))
    }

    /// Bytes of the longest text.
    pub fn longest(&self) -> usize {
        let lengths = (0..self.len()).map(|index| self.get(index).len());
        lengths.max().unwrap_or(0)
    }

    /// One of the texts.
    pub fn get(&self, index: usize) -> &str {
        let start = index.checked_sub(1).map_or(0, |before| self.ends[before]);
        &self.bytes[start as usize..self.ends[index] as usize]
    }

    /// Removes all texts.
    pub fn clear(&mut self) {
        self.bytes.clear();
        self.ends.clear();
    }

    /// Number of texts before `text`, and whether it is there.
    pub fn find(&self, text: &str) -> (usize, bool) {
        let (mut low, mut high) = (0, self.len());
        while low < high {
            let middle = low.midpoint(high);
            match self.get(middle).cmp(text) {
                std::cmp::Ordering::Equal => return (middle, true),
                std::cmp::Ordering::Less => low = middle + 1,
                std::cmp::Ordering::Greater => high = middle,
            }
        }
        (low, false)
    }

    /// Appends the block.
    pub fn put(&self, out: &mut Vec<u8>) {
        put_length(out, self.ends.len());
        for end in &self.ends {
            out.extend_from_slice(&end.to_le_bytes());
        }
        out.extend_from_slice(self.bytes.as_bytes());
    }

    /// Reads a block.
    pub fn read(bytes: &[u8]) -> Result<TextBlock, Broken> {
        let mut bytes = Bytes(bytes);
        let ends = bytes.list(4, |bytes| bytes.u32())?;
        let texts = std::str::from_utf8(bytes.0).map_err(|_| "a text is not UTF-8")?;
        let is_whole = ends.is_sorted()
            && ends.last().map_or(0, |last| *last as usize) == texts.len()
            && ends.iter().all(|end| texts.is_char_boundary(*end as usize));
        if !is_whole {
            return Err("a block of texts is not whole");
        }
        Ok(TextBlock {
            bytes: texts.to_owned(),
            ends,
        })
    }
}
