//! Keys of tables: one byte for the table, then the fields, encoded so that the byte order is the
//! order of the fields.
//!
//! Integers are big-endian with an inverted sign bit. Texts end with two zero bytes, and zero bytes
//! inside them are escaped, so that no text is a prefix of another.

use std::borrow::Cow;

use crate::KeyBytes;

/// Builds a key; keys of usual sizes need no allocation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TableKey {
    bytes: KeyBytes,
}

impl TableKey {
    /// Starts a key of the given table. Without fields, it is the prefix of the whole table.
    #[inline]
    pub fn new(table: u8) -> TableKey {
        let bytes = KeyBytes::from(&[table][..]);
        TableKey { bytes }
    }

    /// Appends an integer.
    #[must_use]
    #[inline]
    pub fn i64(mut self, value: i64) -> TableKey {
        self.bytes
            .extend(&((value as u64) ^ (1 << 63)).to_be_bytes());
        self
    }

    /// Appends an unsigned integer.
    #[must_use]
    #[inline]
    pub fn u64(mut self, value: u64) -> TableKey {
        self.bytes.extend(&value.to_be_bytes());
        self
    }

    /// Appends an unsigned integer of 32 bits.
    #[must_use]
    #[inline]
    pub fn u32(mut self, value: u32) -> TableKey {
        self.bytes.extend(&value.to_be_bytes());
        self
    }

    /// Appends a byte.
    #[must_use]
    #[inline]
    pub fn u8(mut self, value: u8) -> TableKey {
        self.bytes.extend(&[value]);
        self
    }

    /// Appends a text.
    #[must_use]
    pub fn text(mut self, text: &str) -> TableKey {
        for part in text.as_bytes().split_inclusive(|&byte| byte == 0) {
            self.bytes.extend(part);
            if part.ends_with(&[0]) {
                self.bytes.extend(&[0xff]);
            }
        }
        self.bytes.extend(&[0, 0]);
        self
    }

    /// The encoded key.
    #[inline]
    pub fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// The first possible key after all keys with this prefix.
    pub fn end(&self) -> KeyBytes {
        prefix_end(&self.bytes).expect("a table number is below 255")
    }
}

impl AsRef<[u8]> for TableKey {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// The first possible key after all keys with this prefix; `None` if there is none.
pub fn prefix_end(prefix: &[u8]) -> Option<KeyBytes> {
    let last = prefix.iter().rposition(|&byte| byte != 0xff)?;
    let mut end = KeyBytes::from(&prefix[..last]);
    end.extend(&[prefix[last] + 1]);
    Some(end)
}

/// Decodes the fields of a key. Missing fields are a broken invariant, since only our own code
/// writes keys.
#[derive(Debug, Clone)]
pub struct KeyReader<'a> {
    rest: &'a [u8],
}

impl<'a> KeyReader<'a> {
    /// Starts after the table byte of `key`.
    pub fn new(key: &'a [u8]) -> KeyReader<'a> {
        assert!(!key.is_empty(), "a key has at least its table byte");
        KeyReader { rest: &key[1..] }
    }

    fn take<const N: usize>(&mut self) -> [u8; N] {
        let (field, rest) = self
            .rest
            .split_first_chunk::<N>()
            .expect("a key has the fields that its table defines");
        self.rest = rest;
        *field
    }

    /// Reads an integer.
    pub fn i64(&mut self) -> i64 {
        (u64::from_be_bytes(self.take()) ^ (1 << 63)) as i64
    }

    /// Reads an unsigned integer.
    pub fn u64(&mut self) -> u64 {
        u64::from_be_bytes(self.take())
    }

    /// Reads an unsigned integer of 32 bits.
    pub fn u32(&mut self) -> u32 {
        u32::from_be_bytes(self.take())
    }

    /// Reads a text, which is borrowed unless it contains zero bytes.
    pub fn borrowed_text(&mut self) -> Cow<'a, str> {
        let length = self.rest.iter().take_while(|&&byte| byte != 0).count();
        let (text, [0, 0, rest @ ..]) = self.rest.split_at(length) else {
            return self.text().into();
        };
        self.rest = rest;
        str::from_utf8(text)
            .expect("only texts are written as texts")
            .into()
    }

    /// Reads a text.
    pub fn text(&mut self) -> String {
        let mut text = Vec::new();
        loop {
            let [byte] = self.take();
            if byte == 0 {
                let [escape] = self.take();
                if escape == 0 {
                    return String::from_utf8(text).expect("only texts are written as texts");
                }
            }
            text.push(byte);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn keys_come_apart_as_they_were_built(a: i64, b: u64, text: String, c: u32) {
            let key = TableKey::new(3).i64(a).text(&text).u64(b).u32(c);
            let mut reader = KeyReader::new(key.as_bytes());
            prop_assert_eq!((reader.i64(), reader.text(), reader.u64(), reader.u32()), (a, text, b, c));
        }

        #[test]
        fn zero_bytes_in_texts_are_kept(a in "[a\0]{0,4}", b in "[b\0]{0,40}") {
            let key = TableKey::new(3).text(&a).text(&b);
            let mut reader = KeyReader::new(key.as_bytes());
            prop_assert_eq!([reader.borrowed_text(), reader.borrowed_text()], [a, b]);
        }

        #[test]
        fn byte_order_is_field_order(a: (i64, String, u64), b: (i64, String, u64)) {
            let key = |fields: &(i64, String, u64)| TableKey::new(1).i64(fields.0).text(&fields.1).u64(fields.2);
            prop_assert_eq!(a.cmp(&b), key(&a).as_bytes().cmp(key(&b).as_bytes()));
        }
    }

    #[test]
    fn the_end_of_a_prefix_skips_bytes_that_cannot_grow() {
        assert_eq!(prefix_end(&[1, 2]).unwrap()[..], [1, 3]);
        assert_eq!(prefix_end(&[1, 0xff]).unwrap()[..], [2]);
        assert_eq!(prefix_end(&[0xff]), None);
    }
}
