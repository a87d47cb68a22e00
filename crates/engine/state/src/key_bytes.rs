//! The bytes of a key in memory. Most keys are a table and a few integers: they need no allocation,
//! and are compared as integers.
//!
//! **Invariant**: keys are ordered like their bytes.

use std::cmp::Ordering;
use std::fmt;
use std::ops::Deref;

use bytes::Bytes;

const INLINE_BYTES: usize = 2 * size_of::<u128>();

/// An owned key.
#[derive(Clone, PartialEq, Eq)]
pub struct KeyBytes(Storage);

#[derive(Clone, PartialEq, Eq)]
enum Storage {
    /// Every key that fits, padded with zeros.
    Inline {
        bytes: [u8; INLINE_BYTES],
        length: u8,
    },
    Heap(Vec<u8>),
}

impl KeyBytes {
    /// Appends bytes.
    #[inline]
    pub(crate) fn extend(&mut self, more: &[u8]) {
        if let Storage::Inline { bytes, length } = &mut self.0
            && let Some(room) = bytes[usize::from(*length)..].get_mut(..more.len())
        {
            room.copy_from_slice(more);
            *length += more.len() as u8;
        } else {
            self.extend_on_heap(more);
        }
    }

    fn extend_on_heap(&mut self, more: &[u8]) {
        match &mut self.0 {
            Storage::Heap(bytes) => bytes.extend_from_slice(more),
            Storage::Inline { .. } => self.0 = Storage::Heap([&self[..], more].concat()),
        }
    }
}

impl From<&[u8]> for KeyBytes {
    #[inline]
    fn from(bytes: &[u8]) -> KeyBytes {
        let mut key = KeyBytes(Storage::Inline {
            bytes: [0; INLINE_BYTES],
            length: 0,
        });
        key.extend(bytes);
        key
    }
}

impl From<Bytes> for KeyBytes {
    fn from(bytes: Bytes) -> KeyBytes {
        KeyBytes::from(&bytes[..])
    }
}

impl Deref for KeyBytes {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        match &self.0 {
            Storage::Inline { bytes, length } => &bytes[..usize::from(*length)],
            Storage::Heap(bytes) => bytes,
        }
    }
}

impl Ord for KeyBytes {
    #[inline]
    fn cmp(&self, other: &KeyBytes) -> Ordering {
        let (
            Storage::Inline {
                bytes: left,
                length,
            },
            Storage::Inline {
                bytes: right,
                length: other_length,
            },
        ) = (&self.0, &other.0)
        else {
            return self[..].cmp(&other[..]);
        };
        let half =
            |bytes: &[u8; INLINE_BYTES], at: usize| u128::from_be_bytes(bytes.as_chunks().0[at]);
        // If the padded bytes are equal, one key is a prefix of the other.
        half(left, 0)
            .cmp(&half(right, 0))
            .then_with(|| (half(left, 1), length).cmp(&(half(right, 1), other_length)))
    }
}

impl PartialOrd for KeyBytes {
    #[inline]
    fn partial_cmp(&self, other: &KeyBytes) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Debug for KeyBytes {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self[..].fmt(formatter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_of_all_lengths_are_ordered_like_their_bytes() {
        let mut keys = Vec::new();
        for length in 0..INLINE_BYTES + 3 {
            for end in [&[][..], &[0], &[1], &[0, 0xff], &[0xff, 0]] {
                let start = vec![0; length];
                let mut key = KeyBytes::from(&start[..]);
                key.extend(end);
                keys.push((key, [&start, end].concat()));
            }
        }
        for (key, bytes) in &keys {
            assert_eq!(key[..], bytes[..]);
            for (other, other_bytes) in &keys {
                assert_eq!(key.cmp(other), bytes.cmp(other_bytes));
                assert_eq!(key == other, bytes == other_bytes);
            }
        }
    }
}
