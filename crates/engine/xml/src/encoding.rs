//! Converts a resource to the encoding in which it is stored.

use std::borrow::Cow;

use skep_text::DecodeError;

use crate::XmlError;

/// Decodes the text of a resource, without its byte order mark.
pub(crate) fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, DecodeError> {
    match skep_text::decode_xml(bytes) {
        // Deployments refuse these, but release 0.1.0 has stored them, and they have run as UTF-8.
        Err(error @ (DecodeError::Ambiguous { .. } | DecodeError::Unsupported)) => {
            skep_text::decode(bytes).or(Err(error))
        }
        decoded => decoded,
    }
}

/// A new resource in the form that every program can read: UTF-8, declared as such, without a byte
/// order mark. `None` if it already has this form, or is no text, which its parser then reports.
///
/// # Errors
/// If its bytes contradict its declaration.
pub fn in_plain_utf8(bytes: &[u8]) -> Result<Option<Vec<u8>>, XmlError> {
    let Ok(mut text) = crate::text(bytes) else {
        return Ok(None);
    };
    skep_text::decode_xml(bytes)?;
    if text.trim_start().starts_with('<') {
        skep_text::refuse_surrogate_references(&text)?;
    }
    if let Some([before, name, after]) = around_encoding(&text)
        && !name.eq_ignore_ascii_case("utf-8")
    {
        text = Cow::Owned([before, "UTF-8", after].concat());
    }
    Ok((text.as_bytes() != bytes).then(|| text.into_owned().into_bytes()))
}

/// Splits a text around the name of the encoding in its declaration.
fn around_encoding(text: &str) -> Option<[&str; 3]> {
    let end = text
        .find("?>")
        .filter(|_| text.starts_with("<?xml") && !text.starts_with("<?xml-"))?;
    let quote_after = |at: usize| Some(at + text[at..end].find(['"', '\''])?);
    let start = quote_after(text[..end].find("encoding")?)? + 1;
    let stop = quote_after(start)?;
    Some([&text[..start], &text[start..stop], &text[stop..]])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn declaring(encoding: &str) -> String {
        format!("<?xml version=\"1.0\" encoding='{encoding}'?><a name=\"Größe\"/>")
    }

    #[test]
    fn converted_documents_declare_utf8() {
        let plain = declaring("UTF-8");
        for bytes in [plain.as_bytes(), b"{}", b"\xff", b""] {
            assert_eq!(in_plain_utf8(bytes), Ok(None));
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
            assert_eq!(in_plain_utf8(&bytes), Ok(Some(plain.clone().into_bytes())));
        }
        assert_eq!(in_plain_utf8(b"\xef\xbb\xbf{}"), Ok(Some(b"{}".to_vec())));
    }

    #[test]
    fn an_outdated_declaration_is_refused_unless_it_is_stored() {
        let text = declaring("ISO-8859-1");
        let ambiguous = DecodeError::Ambiguous { line: 1 };
        assert_eq!(in_plain_utf8(text.as_bytes()), Err(ambiguous.into()));
        assert_eq!(decode(text.as_bytes()).as_deref(), Ok(&*text));
    }
}
