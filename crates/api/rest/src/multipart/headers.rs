//! The headers of a multipart body and of its parts. `multer` would drop file names in ISO 8859-1,
//! which the Java client sends, and those in `filename*`.

use axum::body::Bytes;
use axum::http::{HeaderMap, StatusCode, header};
use percent_encoding::percent_decode_str;
use skep_gateway::limits::BOUNDARY_BYTES_MAX;

use super::{Part, broken};
use crate::asked::kind;
use crate::problem::Problem;

/// The boundary between the parts of a request with these headers.
pub fn boundary(headers: &HeaderMap) -> Result<String, Problem> {
    let kind = kind(headers);
    if kind != "multipart/form-data" {
        let detail = format!("Expected a body of type multipart/form-data, but it is '{kind}'");
        return Err(Problem::of_http(StatusCode::UNSUPPORTED_MEDIA_TYPE, detail));
    }
    let value = value(headers, header::CONTENT_TYPE.as_str()).unwrap_or_default();
    let boundary = parameter(&value, "boundary").filter(|boundary| !boundary.is_empty());
    let boundary = boundary.ok_or_else(|| broken("its content type has no boundary"))?;
    if boundary.len() > BOUNDARY_BYTES_MAX {
        return Err(broken(&format!(
            "its boundary has more than {BOUNDARY_BYTES_MAX} bytes"
        )));
    }
    Ok(boundary)
}

/// The part with these headers, without its content.
pub fn part(headers: &HeaderMap) -> Result<Part, Problem> {
    let disposition = value(headers, "content-disposition").unwrap_or_default();
    let name = parameter(&disposition, "name").ok_or_else(|| broken("a part has no name"))?;
    let extended = parameter(&disposition, "filename*");
    let extended = extended.as_deref().map(extended_value).transpose()?;
    Ok(Part {
        name,
        file_name: extended.or_else(|| parameter(&disposition, "filename")),
        kind: value(headers, "content-type"),
        document_metadata: value(headers, "x-document-metadata"),
        content: Bytes::new(),
    })
}

/// A value that names its encoding (RFC 8187).
fn extended_value(value: &str) -> Result<String, Problem> {
    let mut fields = value.splitn(3, '\'');
    let (charset, encoded) = (fields.next().unwrap_or_default(), fields.nth(1));
    let bytes = encoded.map(|encoded| Vec::from_iter(percent_decode_str(encoded)));
    let text = bytes.and_then(|bytes| match &*charset.to_ascii_lowercase() {
        "utf-8" => String::from_utf8(bytes).ok(),
        "iso-8859-1" => Some(bytes.into_iter().map(char::from).collect()),
        _ => None,
    });
    text.ok_or_else(|| broken("filename* must be UTF-8, as in UTF-8''%C3%BC.txt"))
}

fn value(headers: &HeaderMap, name: &str) -> Option<String> {
    Some(decoded(headers.get(name)?.as_bytes().trim_ascii()))
}

/// A header as text: UTF-8, or else ISO 8859-1, which is that of HTTP and of the Java client.
fn decoded(line: &[u8]) -> String {
    match std::str::from_utf8(line) {
        Ok(text) => text.to_owned(),
        Err(_) => line.iter().copied().map(char::from).collect(),
    }
}

/// A parameter of a header's value, such as `name` in `form-data; name="a"`. Within quotes a
/// backslash stands before a quote or another backslash; browsers write `%22` for a quote.
fn parameter(value: &str, wanted: &str) -> Option<String> {
    let mut rest = value.split_once(';')?.1;
    loop {
        let (name, after) = rest.split_once('=')?;
        let (found, after) = match after.trim_start().strip_prefix('"') {
            Some(quoted) => unquoted(quoted)?,
            None => {
                let (plain, after) = after.split_once(';').unwrap_or((after, ""));
                (plain.trim().to_owned(), after)
            }
        };
        if name.trim().eq_ignore_ascii_case(wanted) {
            return Some(found);
        }
        rest = after.trim_start().trim_start_matches(';');
    }
}

/// The text up to the closing quote, and what follows.
fn unquoted(quoted: &str) -> Option<(String, &str)> {
    let mut text = String::new();
    let mut letters = quoted.char_indices().peekable();
    while let Some((at, letter)) = letters.next() {
        match letter {
            '"' => return Some((text.replace("%22", "\""), &quoted[at + 1..])),
            '\\' if matches!(letters.peek(), Some((_, '"' | '\\'))) => {
                text.extend(letters.next().map(|(_, escaped)| escaped));
            }
            letter => text.push(letter),
        }
    }
    None
}
