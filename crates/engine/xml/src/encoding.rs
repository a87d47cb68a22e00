//! Decodes text, for XML and for other files that users save as text: forms are JSON.
//!
//! The encoding is determined by the byte order mark; without one, by the first two bytes (for
//! UTF-16); then by the XML declaration; the default is UTF-8. A declaration is often not updated
//! when a file is converted: bytes that are clearly UTF-8 are read as UTF-8 whatever it says.
//!
//! Invariant: text that is invalid in its encoding is rejected, never decoded with replacement
//! characters.

use std::borrow::Cow;

use encoding_rs::{Encoding, ISO_2022_JP, REPLACEMENT, UTF_8, UTF_16BE, UTF_16LE};

use crate::XmlError;

/// Number of bytes in which a declaration is searched for.
const DECLARATION_BYTES_MAX: usize = 256;

/// Decodes the text of a resource, without its byte order mark.
pub(crate) fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, XmlError> {
    match bytes {
        [0xff, 0xfe, 0, 0, rest @ ..] => utf32(rest, u32::from_le_bytes),
        [0, 0, 0xfe, 0xff, rest @ ..] => utf32(rest, u32::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] => utf8(rest).map(Cow::Borrowed),
        [0xff, 0xfe, rest @ ..] => utf16(rest, UTF_16LE),
        [0xfe, 0xff, rest @ ..] => utf16(rest, UTF_16BE),
        [1..=0x7f, 0, ..] => utf16(bytes, UTF_16LE),
        [0, 1..=0x7f, ..] => utf16(bytes, UTF_16BE),
        _ => declared_or_utf8(bytes),
    }
}

fn declared_or_utf8(bytes: &[u8]) -> Result<Cow<'_, str>, XmlError> {
    let name = declared(bytes);
    let text = utf8(bytes);
    let Some(encoding) = Encoding::for_label(name.as_bytes()).filter(|it| *it != REPLACEMENT)
    else {
        // If the name is unknown, non-ASCII letters can only be trusted if the text is clearly
        // UTF-8.
        return match text {
            Ok(text) => Ok(Cow::Borrowed(text)),
            Err(error) if name.is_empty() => Err(error),
            Err(_) => Err(XmlError::Encoding(crate::quote(name))),
        };
    };
    // Its two bytes per character would have been noticed.
    let impossible = [UTF_8, UTF_16LE, UTF_16BE].contains(&encoding);
    match text {
        Ok(text) if impossible || is_surely_utf8(text, encoding) => Ok(Cow::Borrowed(text)),
        Err(error) if impossible => Err(error),
        text => match encoding.decode_without_bom_handling_and_without_replacement(bytes) {
            Some(decoded) => Ok(decoded),
            None => text
                .map(Cow::Borrowed)
                .map_err(|_| XmlError::NotAsDeclared(encoding.name())),
        },
    }
}

/// Whether text that is valid UTF-8 is unlikely to be so by accident. In single-byte encodings, it
/// would have to consist of improbable pairs of letters; in multi-byte encodings, short texts of
/// pairs may be valid by accident.
fn is_surely_utf8(text: &str, declared: &'static Encoding) -> bool {
    // ISO-2022-JP is excluded because it writes its characters as sequences of ASCII bytes.
    declared != ISO_2022_JP
        && (declared.is_single_byte()
            || text.is_ascii()
            || text.chars().any(|char| char.len_utf8() > 2))
}

fn utf8(bytes: &[u8]) -> Result<&str, XmlError> {
    std::str::from_utf8(bytes).map_err(|error| XmlError::NotUtf8(error.valid_up_to()))
}

fn utf16<'a>(bytes: &'a [u8], encoding: &'static Encoding) -> Result<Cow<'a, str>, XmlError> {
    encoding
        .decode_without_bom_handling_and_without_replacement(bytes)
        .ok_or(XmlError::NotUtf16)
}

fn utf32(bytes: &[u8], unit: fn([u8; 4]) -> u32) -> Result<Cow<'_, str>, XmlError> {
    let (units, rest) = bytes.as_chunks::<4>();
    let text: Option<String> = units.iter().map(|&it| char::from_u32(unit(it))).collect();
    text.filter(|_| rest.is_empty())
        .map(Cow::Owned)
        .ok_or(XmlError::NotUtf16)
}

/// The same resource in the form that every program can read: UTF-8, declared as such, without a
/// byte order mark. `None` if it already has this form or cannot be decoded.
#[must_use]
pub fn in_plain_utf8(bytes: &[u8]) -> Option<Vec<u8>> {
    let text = crate::text(bytes).ok()?;
    let name = declared(text.as_bytes());
    let text = match name.is_empty() || name.eq_ignore_ascii_case("utf-8") {
        true => text,
        // The name is a slice of the text, so the difference of their addresses is its offset.
        false => {
            let at = name.as_ptr() as usize - text.as_ptr() as usize;
            Cow::Owned([&text[..at], "UTF-8", &text[at + name.len()..]].concat())
        }
    };
    (text.as_bytes() != bytes).then(|| text.into_owned().into_bytes())
}

/// The encoding in the XML declaration; empty if there is none.
fn declared(bytes: &[u8]) -> &str {
    let head = &bytes[..bytes.len().min(DECLARATION_BYTES_MAX)];
    let head = match std::str::from_utf8(head) {
        Ok(head) => head,
        // Only the ASCII part at the beginning, which contains the declaration.
        Err(error) => std::str::from_utf8(&head[..error.valid_up_to()]).unwrap_or_default(),
    };
    let declaration = head
        .strip_prefix('\u{feff}')
        .unwrap_or(head)
        .strip_prefix("<?xml")
        .and_then(|rest| rest.split_once("?>"))
        .map_or("", |(declaration, _)| declaration);
    let value = declaration
        .split_once("encoding")
        .and_then(|(_, rest)| rest.trim_start().strip_prefix('='))
        .map_or("", str::trim_start);
    let mut parts = value.split(['"', '\'']);
    parts.nth(1).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MODEL: &str = "<?xml version=\"1.0\" encoding=\"ENCODING\"?><a name=\"Größe\"/>";

    fn read(bytes: &[u8]) -> Result<String, XmlError> {
        let text = decode(bytes)?;
        let tree = crate::tree(&text)?;
        Ok(tree
            .root_element()
            .attribute("name")
            .unwrap_or_default()
            .to_owned())
    }

    fn declaring(encoding: &str) -> String {
        MODEL.replace("ENCODING", encoding)
    }

    #[test]
    fn every_encoding_gives_the_same_text() {
        let size = Ok("Größe".to_owned());
        assert_eq!(read(declaring("UTF-8").as_bytes()), size);
        assert_eq!(
            read(format!("\u{feff}{}", declaring("utf-8")).as_bytes()),
            size
        );
        for encoding in ["ISO-8859-1", "windows-1252"] {
            let bytes: Vec<u8> = declaring(encoding).chars().map(|char| char as u8).collect();
            assert_eq!(read(&bytes), size, "{encoding}");
        }
        let text = declaring("UTF-16");
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        assert_eq!(read(&little), size);
        assert_eq!(read(&big), size);
        assert_eq!(read(&[&[0xff, 0xfe][..], &little].concat()), size);
        assert_eq!(read(&[&[0xfe, 0xff][..], &big].concat()), size);
    }

    #[test]
    fn windows_has_characters_of_its_own() {
        let text = declaring("windows-1252").replace("Größe", "EURO");
        let at = text.find("EURO").unwrap();
        let mut bytes = text.into_bytes();
        bytes.splice(at..at + 4, [0x80, 0x96]);
        assert_eq!(read(&bytes), Ok("€–".to_owned()));
    }

    #[test]
    fn invalid_or_unknown_encodings_are_refused() {
        assert_eq!(read(b"<a>\xff</a>"), Err(XmlError::NotUtf8(3)));
        assert_eq!(read(b"\xff\xfe<\0a"), Err(XmlError::NotUtf16));
        assert_eq!(read(b"\xff\xfe<\0\x00\xd8"), Err(XmlError::NotUtf16));
        let latin = |text: &str| -> Vec<u8> { text.chars().map(|char| char as u8).collect() };
        let unknown = read(&latin(&declaring("cp850")));
        assert_eq!(unknown, Err(XmlError::Encoding("cp850".to_owned())));
        let wrong = read(&latin(&declaring("EUC-KR").replace('ß', "\u{ff}")));
        assert_eq!(wrong, Err(XmlError::NotAsDeclared("EUC-KR")));
    }

    #[test]
    fn code_pages_are_read_as_declared() {
        for (name, text) in [
            ("windows-1250", "Łódź"),
            ("ISO-8859-2", "Łódź"),
            ("windows-1251", "Заявка"),
            ("KOI8-R", "Заявка"),
            ("windows-1253", "Αίτηση"),
            ("windows-1254", "Sipariş"),
            ("Shift_JIS", "注文書"),
            ("GBK", "订单"),
            ("Big5", "訂單"),
            ("EUC-KR", "주문"),
            ("macintosh", "Größe"),
            ("ISO-2022-JP", "注文書"),
        ] {
            let model = declaring(name).replace("Größe", text);
            let encoding = Encoding::for_label(name.as_bytes()).unwrap();
            let (bytes, _, lossy) = encoding.encode(&model);
            assert!(!lossy, "{name}");
            assert_eq!(read(&bytes), Ok(text.to_owned()), "{name}");
            // Converted to UTF-8, with the old declaration.
            assert_eq!(read(model.as_bytes()), Ok(text.to_owned()), "{name}");
        }
        for name in ["utf-16", "UTF-16LE", "unicode", "nonsense"] {
            assert_eq!(
                read(declaring(name).as_bytes()),
                Ok("Größe".to_owned()),
                "{name}"
            );
        }
    }

    #[test]
    fn converted_documents_declare_utf8() {
        let plain = declaring("UTF-8");
        for bytes in [plain.as_bytes(), b"{}", b"\xff", b""] {
            assert_eq!(in_plain_utf8(bytes), None);
        }
        let utf16: Vec<u8> = declaring("utf-16")
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect();
        let latin: Vec<u8> = declaring("iso-8859-1")
            .chars()
            .map(|char| char as u8)
            .collect();
        let marked = format!("\u{feff}{plain}").into_bytes();
        for bytes in [utf16, latin, marked, declaring("utf-16").into_bytes()] {
            assert_eq!(in_plain_utf8(&bytes).as_deref(), Some(plain.as_bytes()));
        }
        assert_eq!(
            in_plain_utf8(b"\xef\xbb\xbf{}").as_deref(),
            Some(&b"{}"[..])
        );
    }
}
