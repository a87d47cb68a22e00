//! Decodes files in various text encodings.

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

/// Lines at the start of a file that may declare its encoding, as editors expect it.
const DECLARATION_LINES: usize = 2;

/// Decodes a file by its byte-order mark, else as UTF-16 or UTF-8 if it is valid, else as its first
/// lines declare (`# coding: …`), else as Windows-1252, which Western editors use.
pub(crate) fn decode(bytes: &[u8]) -> Result<String, String> {
    let encoding = match (Encoding::for_bom(bytes), bytes) {
        (Some((encoding, _)), _) => encoding,
        // YAML starts with an ASCII character, so the position of the zero byte shows the byte
        // order.
        (None, [0, 1..=255, ..]) => UTF_16BE,
        (None, [1..=255, 0, ..]) => UTF_16LE,
        (None, _) if std::str::from_utf8(bytes).is_ok() => UTF_8,
        (None, _) => declared(bytes).unwrap_or(WINDOWS_1252),
    };
    let (text, encoding, has_errors) = encoding.decode(bytes);
    match has_errors {
        false => Ok(text.into_owned()),
        true => Err(format!(
            "it is not valid {}; save it as UTF-8",
            encoding.name()
        )),
    }
}

/// The encoding declared by `coding:` or `coding=`.
fn declared(bytes: &[u8]) -> Option<&'static Encoding> {
    let lines = bytes.split(|byte| *byte == b'\n').take(DECLARATION_LINES);
    let mut comments = lines.filter(|line| line.trim_ascii_start().starts_with(b"#"));
    comments.find_map(|line| {
        let line = String::from_utf8_lossy(line);
        let (_, rest) = line.split_once("coding")?;
        let label = rest.strip_prefix([':', '='])?.trim_start();
        let end = label.find(|c: char| !c.is_ascii_alphanumeric() && !"-_.:".contains(c));
        Encoding::for_label(&label.as_bytes()[..end.unwrap_or(label.len())])
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "a: Müller\n";

    #[test]
    fn files_are_read_in_the_encodings_that_editors_save() {
        let utf_16 = |to_bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            TEXT.encode_utf16().flat_map(to_bytes).collect()
        };
        let (little, big) = (utf_16(u16::to_le_bytes), utf_16(u16::to_be_bytes));
        let with = |mark: &[u8], rest: &[u8]| [mark, rest].concat();
        for bytes in [
            TEXT.as_bytes().to_vec(),
            with(b"\xef\xbb\xbf", TEXT.as_bytes()),
            with(b"\xff\xfe", &little),
            with(b"\xfe\xff", &big),
            little,
            big,
            b"a: M\xfcller\n".to_vec(),
        ] {
            assert_eq!(decode(&bytes).as_deref(), Ok(TEXT), "{bytes:?}");
        }
        assert_eq!(decode(b"").as_deref(), Ok(""));
    }

    #[test]
    fn a_declared_encoding_counts_where_the_file_is_no_utf_8() {
        let latin_2 = b"# -*- coding: iso-8859-2 -*-\na: \xb1\n";
        assert_eq!(decode(latin_2).unwrap().lines().last(), Some("a: ą"));
        let wrong = "# coding=iso-8859-2\na: ą\n";
        assert_eq!(decode(wrong.as_bytes()).as_deref(), Ok(wrong));
    }

    #[test]
    fn half_a_letter_is_refused() {
        let error = decode(b"\xff\xfea\0b").unwrap_err();
        assert!(error.contains("UTF-16LE"), "{error}");
    }
}
