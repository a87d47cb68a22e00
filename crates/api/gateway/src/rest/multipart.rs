//! Bodies of several parts (RFC 7578), which bring files.

mod stream;

use axum::body::Bytes;
use axum::http::{HeaderMap, StatusCode, header};

pub use self::stream::PartStream;
use super::asked::kind;
use super::problem::Problem;
use crate::limits::{BOUNDARY_BYTES_MAX, PART_HEADERS_BYTES_MAX, PARTS_MAX};

/// A part of a body.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Part {
    /// The name of its field.
    pub name: String,
    /// The name of the file that it is.
    pub file_name: Option<String>,
    /// Its media type, if it has one.
    pub kind: Option<String>,
    /// Its header `X-Document-Metadata`.
    pub document_metadata: Option<String>,
    pub content: Bytes,
}

impl Part {
    /// The content as text.
    pub fn text(&self) -> Result<&str, Problem> {
        std::str::from_utf8(&self.content).map_err(|_| {
            let detail = format!(
                "Expected the part '{}' to be text, but it is not UTF-8",
                self.name
            );
            Problem::invalid_argument(detail)
        })
    }
}

/// Splits a body into its parts.
pub fn parts(headers: &HeaderMap, body: &Bytes) -> Result<Vec<Part>, Problem> {
    let mut parser = Parser::new(headers)?;
    parser.push(body.clone());
    let mut parts: Vec<Part> = Vec::new();
    loop {
        match (parser.next_event()?, parts.last_mut()) {
            (Some(Event::Part(part)), _) => parts.push(part),
            // The parser has the whole body, so a complete part has one such event.
            (Some(Event::Content(content)), Some(part)) => part.content = content,
            (Some(Event::End), _) => return Ok(parts),
            (Some(_), _) => {}
            (None, _) => return Err(parser.truncated()),
        }
    }
}

fn broken(what: &str) -> Problem {
    let detail = format!("The body cannot be read as multipart/form-data: {what}");
    Problem::of_http(StatusCode::BAD_REQUEST, detail)
}

/// An element of a body.
enum Event {
    /// The headers of a part.
    Part(Part),
    Content(Bytes),
    PartEnd,
    End,
}

/// What the parser reads next.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Position {
    Start,
    Preamble,
    Headers,
    Content,
}

/// An incremental parser. Of earlier input it keeps at most the headers of one part.
pub struct Parser {
    delimiter: Vec<u8>,
    input: Bytes,
    position: Position,
    parts: usize,
}

impl Parser {
    /// A parser for the body of a request with these headers.
    pub fn new(headers: &HeaderMap) -> Result<Parser, Problem> {
        let kind = kind(headers);
        if kind != "multipart/form-data" {
            let detail = format!("Expected a body of type multipart/form-data, but it is '{kind}'");
            return Err(Problem::of_http(StatusCode::UNSUPPORTED_MEDIA_TYPE, detail));
        }
        let value = headers
            .get(header::CONTENT_TYPE)
            .map(|value| value.as_bytes());
        let value = String::from_utf8_lossy(value.unwrap_or_default());
        let boundary = parameter(&value, "boundary").filter(|boundary| !boundary.is_empty());
        let boundary = boundary.ok_or_else(|| broken("its content type has no boundary"))?;
        if boundary.len() > BOUNDARY_BYTES_MAX {
            return Err(broken(&format!(
                "its boundary has more than {BOUNDARY_BYTES_MAX} bytes"
            )));
        }
        Ok(Parser {
            delimiter: format!("\r\n--{boundary}").into_bytes(),
            input: Bytes::new(),
            position: Position::Start,
            parts: 0,
        })
    }

    fn push(&mut self, more: Bytes) {
        self.input = match self.input.is_empty() {
            true => more,
            false => [&self.input[..], &more[..]].concat().into(),
        };
    }

    fn advance(&mut self, bytes: usize, position: Position) {
        self.input = self.input.slice(bytes..);
        self.position = position;
    }

    /// The next element; `None` if more input is needed.
    fn next_event(&mut self) -> Result<Option<Event>, Problem> {
        loop {
            // The first delimiter may stand at the very beginning.
            let first = &self.delimiter[2..];
            match self.position {
                Position::Start if self.input.len() < first.len() => return Ok(None),
                Position::Start if self.input.starts_with(first) => {
                    self.advance(first.len(), Position::Headers)
                }
                Position::Start => self.position = Position::Preamble,
                Position::Preamble => {
                    if self.content().is_none() {
                        return Ok(None);
                    }
                }
                Position::Headers => return self.headers(),
                Position::Content => return Ok(self.content()),
            }
        }
    }

    fn content(&mut self) -> Option<Event> {
        let length = match find(&self.input, &self.delimiter) {
            Some(0) => {
                self.advance(self.delimiter.len(), Position::Headers);
                return Some(Event::PartEnd);
            }
            Some(length) => length,
            // The input may end within a delimiter.
            None => self.input.len().saturating_sub(self.delimiter.len() - 1),
        };
        (length > 0).then(|| Event::Content(self.input.split_to(length)))
    }

    fn headers(&mut self) -> Result<Option<Event>, Problem> {
        if self.input.starts_with(b"--") {
            return Ok(Some(Event::End));
        }
        let searched = &self.input[..self.input.len().min(PART_HEADERS_BYTES_MAX)];
        let Some(end) = find(searched, b"\r\n\r\n") else {
            return match searched.len() < PART_HEADERS_BYTES_MAX {
                true => Ok(None),
                false => Err(broken(&format!(
                    "a part has more than {PART_HEADERS_BYTES_MAX} bytes of headers"
                ))),
            };
        };
        // The empty line may also be the start of the next delimiter, which then has to be seen.
        let Some(head) = self.input.get(..end + 2 + self.delimiter.len()) else {
            return Ok(None);
        };
        if find(head, &self.delimiter).is_some() {
            return Err(broken("a part has no end of its headers"));
        }
        self.parts += 1;
        if self.parts > PARTS_MAX {
            return Err(broken(&format!("it has more than {PARTS_MAX} parts")));
        }
        let part = part_of(&head[..end])?;
        self.advance(end + 4, Position::Content);
        Ok(Some(Event::Part(part)))
    }

    /// The problem of a body that ends here.
    fn truncated(&self) -> Problem {
        broken(match self.position {
            Position::Start | Position::Preamble => "it has no boundary",
            Position::Headers | Position::Content => "its last part has no end",
        })
    }
}

/// A header line as text: UTF-8, or else ISO 8859-1, which the Java client sends.
fn decoded(line: &[u8]) -> String {
    match std::str::from_utf8(line) {
        Ok(text) => text.to_owned(),
        Err(_) => line.iter().copied().map(char::from).collect(),
    }
}

fn part_of(head: &[u8]) -> Result<Part, Problem> {
    let head: String = head
        .split_inclusive(|byte| *byte == b'\n')
        .map(decoded)
        .collect();
    let value_of = |name: &str| {
        head.split("\r\n").find_map(|line| {
            let (header, value) = line.split_once(':')?;
            header
                .trim()
                .eq_ignore_ascii_case(name)
                .then(|| value.trim())
        })
    };
    let disposition = value_of("content-disposition").unwrap_or_default();
    let name = parameter(disposition, "name").ok_or_else(|| broken("a part has no name"))?;
    let extended = parameter(disposition, "filename*").and_then(|value| {
        let encoded = value.split('\'').nth(2)?;
        Some(decoded(&percent_decoded(encoded)))
    });
    Ok(Part {
        name,
        file_name: extended.or_else(|| parameter(disposition, "filename")),
        kind: value_of("content-type").map(str::to_owned),
        document_metadata: value_of("x-document-metadata").map(str::to_owned),
        content: Bytes::new(),
    })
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

/// Resolves `%3A` and the like. What is no escape stays.
pub fn percent_decoded(text: &str) -> Vec<u8> {
    let mut decoded = Vec::new();
    let mut bytes = text.as_bytes().iter();
    while let Some(&byte) = bytes.next() {
        let rest = bytes.as_slice();
        let hex = (byte == b'%').then(|| rest.get(..2)).flatten();
        let hex = hex.and_then(|hex| u8::from_str_radix(std::str::from_utf8(hex).ok()?, 16).ok());
        if hex.is_some() {
            bytes.nth(1);
        }
        decoded.push(hex.unwrap_or(byte));
    }
    decoded
}

/// Where `wanted` begins.
fn find(bytes: &[u8], wanted: &[u8]) -> Option<usize> {
    let (first, rest) = wanted.split_first()?;
    let mut at = 0;
    loop {
        at += bytes[at..].iter().position(|byte| byte == first)?;
        if bytes[at + 1..].starts_with(rest) {
            return Some(at);
        }
        at += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(body: &str) -> Result<Vec<Part>, Problem> {
        let mut headers = HeaderMap::new();
        let kind = "multipart/form-data; charset=UTF-8; boundary=\"a b\"";
        headers.insert(header::CONTENT_TYPE, kind.parse().expect("a header"));
        parts(&headers, &Bytes::copy_from_slice(body.as_bytes()))
    }

    #[test]
    fn parts_have_names_file_names_and_exact_content() {
        let body = "--a b\r\nContent-Disposition: form-data; name=\"resources\"; filename=\"x;\\\"y.bpmn\"\r\n\
                    Content-Type: text/xml\r\n\r\n\r\n<a>\r\n--a\r\n\r\n--a b  \r\n\
                    content-disposition:form-data;name=tenantId\r\n\r\n<default>\r\n--a b--\r\nrest";
        let parts = read(body).unwrap_or_default();
        assert_eq!(parts.len(), 2);
        assert_eq!(parts[0].name, "resources");
        assert_eq!(parts[0].file_name.as_deref(), Some("x;\"y.bpmn"));
        assert_eq!(parts[0].kind.as_deref(), Some("text/xml"));
        assert_eq!(&parts[0].content[..], b"\r\n<a>\r\n--a\r\n");
        assert_eq!(parts[1].name, "tenantId");
        assert_eq!(
            (&parts[1].file_name, &parts[1].content[..]),
            (&None, &b"<default>"[..])
        );
    }

    #[test]
    fn extended_file_name_wins_and_is_decoded() {
        let body = "--a b\r\nContent-Disposition: form-data; name=\"f\"; filename=\"?.dmn\"; filename*=UTF-8''%C3%BC%2.dmn\r\n\r\n\r\n--a b--";
        let parts = read(body).unwrap_or_default();
        assert_eq!(parts[0].file_name.as_deref(), Some("ü%2.dmn"));
        assert!(parts[0].content.is_empty());
    }

    #[test]
    fn broken_bodies_are_refused_wherever_they_end() {
        let whole = "--a b\r\nContent-Disposition: form-data; name=\"f\"\r\n\r\nx\r\n--a b--";
        assert_eq!(read(whole).map(|parts| parts.len()).ok(), Some(1));
        for end in 0..whole.len() - 2 {
            assert!(read(&whole[..end]).is_err(), "{end}");
        }
    }
}
