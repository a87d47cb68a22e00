//! Stands in for `prost` in messages with fields of the type [`Name`](crate::Name), since prost has
//! no custom string types. Such a message sets `prost_path` to this module, and declares its names
//! as `bytes`.
//!
//! **Invariant**: a name is encoded and checked exactly like a protobuf string.

pub use prost::*;

/// The encodings of prost, with that of names in the place of `bytes`.
pub mod encoding {
    pub use prost::encoding::*;

    /// The encoding of names.
    pub mod bytes {
        use prost::DecodeError;
        use prost::bytes::{Buf, BufMut};
        use prost::encoding::{
            DecodeContext, WireType, encode_key, encode_varint, encoded_len_varint, key_len, string,
        };

        use crate::Name;

        /// Appends a field.
        #[inline]
        pub fn encode(tag: u32, name: &Name, out: &mut impl BufMut) {
            encode_key(tag, WireType::LengthDelimited, out);
            encode_varint(name.len() as u64, out);
            out.put_slice(name.as_bytes());
        }

        /// Size of an encoded field.
        #[inline]
        pub fn encoded_len(tag: u32, name: &Name) -> usize {
            key_len(tag) + encoded_len_varint(name.len() as u64) + name.len()
        }

        /// Decodes a field.
        pub fn merge(
            wire_type: WireType,
            name: &mut Name,
            input: &mut impl Buf,
            context: DecodeContext,
        ) -> Result<(), DecodeError> {
            if wire_type == WireType::LengthDelimited
                && let [length @ ..0x80, rest @ ..] = input.chunk()
                && let Some(Ok(text)) = rest.get(..usize::from(*length)).map(str::from_utf8)
            {
                *name = text.into();
                input.advance(1 + name.len());
                return Ok(());
            }
            // Long names and all errors.
            let mut text = String::new();
            string::merge(wire_type, &mut text, input, context)?;
            *name = text.into();
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use prost::Message;

    use crate::Name;

    /// Like the message that prost makes of a `String`.
    #[derive(PartialEq, Message)]
    #[prost(prost_path = "crate::with_names")]
    struct Named(#[prost(bytes, tag = "1")] Name);

    proptest! {
        #[test]
        fn a_name_is_encoded_like_a_string(text in ".{0,90}") {
            let (named, bytes) = (Named(text.as_str().into()), text.encode_to_vec());
            prop_assert_eq!(&named.encode_to_vec(), &bytes);
            prop_assert_eq!(named.encoded_len(), bytes.len());
            prop_assert_eq!(Named::decode(&bytes[..]), Ok(named));
        }

        #[test]
        fn a_name_is_checked_like_a_string(key in 9u8..11, length in 1u8..4, text: [u8; 2]) {
            let bytes = [[key, length], text].concat();
            let name = Named::decode(&bytes[..]).map(|named| String::from(named.0));
            prop_assert_eq!(name.ok(), String::decode(&bytes[..]).ok());
        }
    }
}
