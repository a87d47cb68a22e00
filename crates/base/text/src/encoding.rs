//! Decodes files.
//!
//! **Invariant**: a file is read in the encoding that it states, or else as UTF-8. No encoding is
//! guessed, because short texts fool any detector, and no character is replaced.

use std::borrow::Cow;

use encoding_rs::{Encoding, REPLACEMENT, UTF_8, UTF_16BE, UTF_16LE};

/// Why a file is not text. The message follows the name of the file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// It has bytes that its encoding does not have.
    #[error("line {line} is not valid {encoding}; save it as UTF-8")]
    Invalid {
        /// The first such line.
        line: usize,
        /// The name of the encoding.
        encoding: &'static str,
    },
    /// It has a zero character, which no text format allows.
    #[error(
        "line {line} has a zero byte, as UTF-16 without a byte order mark and UTF-32 do; save it as UTF-8"
    )]
    ZeroByte {
        /// The first such line.
        line: usize,
    },
    /// An editor may have converted the file, and left its declaration.
    #[error(
        "line {line} is valid both in UTF-8 and in the encoding that line 1 declares, with different letters; save it as UTF-8, and declare encoding=\"UTF-8\""
    )]
    Ambiguous {
        /// The first line that is not ASCII.
        line: usize,
    },
    /// It declares an encoding for which there is no decoder.
    #[error(
        "line 1 declares an encoding that is not supported; save it as UTF-8, and declare encoding=\"UTF-8\""
    )]
    Unsupported,
    /// A character reference stands for no character.
    #[error(
        "line {line} has a reference (&#…;) to half of a surrogate pair, or to no character; write the character itself"
    )]
    Reference {
        /// The first such line.
        line: usize,
    },
}

/// The text of a file in UTF-8, or in UTF-16 with a byte order mark.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, DecodeError> {
    let (encoding, mark) = Encoding::for_bom(bytes).unwrap_or((UTF_8, 0));
    decode_as(encoding, &bytes[mark..])
}

/// Like [`decode`], but an XML declaration may name another encoding.
pub fn decode_xml(bytes: &[u8]) -> Result<Cow<'_, str>, DecodeError> {
    let declaration = match bytes {
        // A declaration in UTF-16 (XML 1.0, appendix F).
        [b'<', 0, b'?', 0, ..] => return decode_as(UTF_16LE, bytes),
        [0, b'<', 0, b'?', ..] => return decode_as(UTF_16BE, bytes),
        [b'<', b'?', b'x', b'm', b'l', space, ..] if space.is_ascii_whitespace() => {
            let declaration = bytes.split(|byte| *byte == b'>').next();
            String::from_utf8_lossy(declaration.unwrap_or_default()).to_lowercase()
        }
        _ => return decode(bytes),
    };
    let letter = bytes.iter().position(|byte| !byte.is_ascii());
    match (
        xmldecl::parse(bytes),
        letter.map(|at| last_line(&bytes[..at])),
    ) {
        (Some(declared), _) if declared == UTF_8 => decode(bytes),
        (Some(declared), _) if declared == REPLACEMENT => Err(DecodeError::Unsupported),
        (None, Some(_)) if declaration.contains("encoding") => Err(DecodeError::Unsupported),
        (None, _) => decode(bytes),
        (Some(_), Some(line)) if str::from_utf8(bytes).is_ok() => {
            Err(DecodeError::Ambiguous { line })
        }
        // The Encoding Standard takes these names for Windows-1252, which would be a guess.
        (Some(_), Some(line))
            if declaration.contains("ascii") || declaration.contains("ansi_x3") =>
        {
            let encoding = "US-ASCII";
            Err(DecodeError::Invalid { line, encoding })
        }
        (Some(declared), _) => decode_as(declared, bytes),
    }
}

/// Refuses XML with a character reference such as `&#xD83D;`, which its parser would replace.
pub fn refuse_surrogate_references(xml: &str) -> Result<(), DecodeError> {
    for (at, start) in xml.match_indices("&#") {
        let mut words = xml[at + start.len()..].split(|it: char| !it.is_ascii_alphanumeric());
        let number = words.next().unwrap_or_default();
        let code = match number.strip_prefix('x') {
            Some(digits) => u32::from_str_radix(digits, 16),
            None => number.parse(),
        };
        if code.is_ok_and(|code| char::from_u32(code).is_none()) {
            let line = last_line(&xml.as_bytes()[..at]);
            return Err(DecodeError::Reference { line });
        }
    }
    Ok(())
}

fn decode_as<'a>(
    encoding: &'static Encoding,
    bytes: &'a [u8],
) -> Result<Cow<'a, str>, DecodeError> {
    let Some(text) = encoding.decode_without_bom_handling_and_without_replacement(bytes) else {
        let (replaced, _) = encoding.decode_without_bom_handling(bytes);
        let valid = replaced.split(char::REPLACEMENT_CHARACTER).next();
        return Err(DecodeError::Invalid {
            line: last_line(valid.unwrap_or_default().as_bytes()),
            encoding: encoding.name(),
        });
    };
    match text.split_once('\0') {
        Some((before, _)) => Err(DecodeError::ZeroByte {
            line: last_line(before.as_bytes()),
        }),
        None => Ok(text),
    }
}

fn last_line(text: &[u8]) -> usize {
    memchr::memchr_iter(b'\n', text).count() + 1
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    fn utf_16(text: &str, to_bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(to_bytes).collect()
    }

    fn declaring(encoding: &str, name: &str) -> String {
        format!("<?xml version=\"1.0\" encoding=\"{encoding}\"?>\n<a name=\"{name}\"/>")
    }

    #[test]
    fn a_byte_order_mark_selects_the_encoding() {
        let marked = "\u{feff}a: Müller";
        for bytes in [
            "a: Müller".as_bytes().to_vec(),
            marked.as_bytes().to_vec(),
            utf_16(marked, u16::to_le_bytes),
            utf_16(marked, u16::to_be_bytes),
        ] {
            assert_eq!(decode(&bytes).unwrap(), "a: Müller");
            assert_eq!(decode_xml(&bytes).unwrap(), "a: Müller");
        }
    }

    #[test]
    fn other_files_are_refused_with_their_line() {
        let invalid = |line, encoding| DecodeError::Invalid { line, encoding };
        for (bytes, error) in [
            (&b"a: 1\r\nb: M\xfcller"[..], invalid(2, "UTF-8")),
            (b"\xff\xfea\0\n\0b", invalid(2, "UTF-16LE")),
            (b"a\0:\0", DecodeError::ZeroByte { line: 1 }),
            (b"\xff\xfe\0\0a\0\0\0", DecodeError::ZeroByte { line: 1 }),
        ] {
            assert_eq!(decode(bytes), Err(error));
        }
    }

    #[test]
    fn xml_is_read_as_declared() {
        for (label, name) in [
            ("ISO-8859-1", "Größe"),
            ("windows-1252", "€–"),
            ("windows-1250", "Łódź"),
            ("KOI8-R", "Заявка"),
            ("Shift_JIS", "注文書"),
            ("GBK", "订单"),
            ("EUC-KR", "주문"),
            ("ISO-2022-JP", "注文書"),
        ] {
            let text = declaring(label, name);
            let (bytes, ..) = Encoding::for_label(label.as_bytes()).unwrap().encode(&text);
            assert_eq!(decode_xml(&bytes).unwrap(), text);
            let converted = decode_xml(text.as_bytes());
            assert_eq!(converted, Err(DecodeError::Ambiguous { line: 2 }));
        }
        let text = declaring("UTF-16", "Größe");
        for bytes in [
            utf_16(&text, u16::to_le_bytes),
            utf_16(&text, u16::to_be_bytes),
            // As .NET writes it. A declaration that is readable as ASCII is not UTF-16.
            text.as_bytes().to_vec(),
        ] {
            assert_eq!(decode_xml(&bytes).unwrap(), text);
        }
    }

    #[test]
    fn an_unknown_declaration_admits_only_ascii() {
        let plain = declaring("cp850", "size");
        assert_eq!(decode_xml(plain.as_bytes()).unwrap(), plain);
        let other = declaring("cp850", "Größe");
        assert_eq!(decode_xml(other.as_bytes()), Err(DecodeError::Unsupported));
    }

    #[test]
    fn another_instruction_declares_no_encoding() {
        let bytes = b"<?xml-stylesheet encoding=\"ISO-8859-5\"?><a name=\"\xfc\"/>";
        let error = decode_xml(bytes).unwrap_err().to_string();
        assert_eq!(error, "line 1 is not valid UTF-8; save it as UTF-8");
    }

    #[test]
    fn references_to_surrogates_are_refused() {
        assert_eq!(refuse_surrogate_references("&#10;&#x1F600;&#"), Ok(()));
        for xml in ["\n&#xD83D;&#xDE00;", "&#9;\n&#55357;"] {
            let error = DecodeError::Reference { line: 2 };
            assert_eq!(refuse_surrogate_references(xml), Err(error));
        }
    }

    #[test]
    fn a_declared_encoding_stands_for_no_other() {
        for (label, error) in [
            ("US-ASCII", "line 2 is not valid US-ASCII"),
            ("ANSI_X3.4-1968", "line 2 is not valid US-ASCII"),
            ("ISO-2022-KR", "line 1 declares an encoding that is not"),
        ] {
            let text = declaring(label, "Größe");
            let bytes = Vec::from_iter(text.chars().map(|letter| letter as u8));
            let message = decode_xml(&bytes).unwrap_err().to_string();
            assert!(message.starts_with(error), "{message}");
        }
        let plain = declaring("US-ASCII", "size");
        assert_eq!(decode_xml(plain.as_bytes()).unwrap(), plain);
    }
}
