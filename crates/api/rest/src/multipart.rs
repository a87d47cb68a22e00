//! Bodies of several parts (RFC 7578), which bring files. `multer` finds the parts.

mod headers;
mod stream;

use std::convert::Infallible;

use axum::body::Bytes;
use axum::http::{HeaderMap, StatusCode};
use futures::FutureExt;
use futures::channel::mpsc::{UnboundedSender, unbounded};
use multer::{Field, Multipart};

pub use self::stream::PartStream;
use super::problem::Problem;
use skep_gateway::limits::{PART_HEADERS_BYTES_MAX, PARTS_MAX};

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

/// An incremental parser. `multer` buffers all input that is ready, without a limit, so it gets
/// each chunk only when it has used the one before.
pub struct Parser {
    input: UnboundedSender<Result<Bytes, Infallible>>,
    multipart: Multipart<'static>,
    field: Option<Field<'static>>,
    parts: usize,
    /// The bytes that have arrived since the last event.
    buffered: usize,
}

impl Parser {
    /// A parser for the body of a request with these headers.
    pub fn new(headers: &HeaderMap) -> Result<Parser, Problem> {
        let (input, chunks) = unbounded();
        Ok(Parser {
            input,
            multipart: Multipart::new(chunks, headers::boundary(headers)?),
            field: None,
            parts: 0,
            buffered: 0,
        })
    }

    fn push(&mut self, chunk: Bytes) {
        self.buffered += chunk.len();
        let sent = self.input.unbounded_send(Ok(chunk));
        sent.expect("the parser owns the receiver");
    }

    /// The next element; `None` if more input is needed.
    fn next_event(&mut self) -> Result<Option<Event>, Problem> {
        let event = match &mut self.field {
            Some(field) => field.chunk().now_or_never().map(|chunk| {
                let chunk = chunk.map_err(unreadable)?;
                Ok(chunk.map_or(Event::PartEnd, Event::Content))
            }),
            None => (self.multipart.next_field().now_or_never()).map(|field| {
                let field = field.map_err(unreadable)?;
                field.map_or(Ok(Event::End), |field| self.begin(field))
            }),
        };
        let event = event.transpose()?;
        match event {
            None if self.buffered > PART_HEADERS_BYTES_MAX => return Err(long_headers()),
            None => {}
            Some(Event::PartEnd) => self.field = None,
            Some(_) => self.buffered = 0,
        }
        Ok(event)
    }

    fn begin(&mut self, field: Field<'static>) -> Result<Event, Problem> {
        self.parts += 1;
        if self.parts > PARTS_MAX {
            return Err(broken(&format!("it has more than {PARTS_MAX} parts")));
        }
        let lines = field.headers().iter();
        let bytes = lines.map(|(name, value)| name.as_str().len() + value.len());
        if bytes.sum::<usize>() > PART_HEADERS_BYTES_MAX {
            return Err(long_headers());
        }
        let part = headers::part(field.headers())?;
        self.field = Some(field);
        Ok(Event::Part(part))
    }

    /// The problem of a body that ends here.
    fn truncated(&self) -> Problem {
        broken(match self.parts {
            0 => "it has no complete part with the boundary of its content type",
            _ => "its last part has no end",
        })
    }
}

fn unreadable(error: multer::Error) -> Problem {
    broken(&error.to_string())
}

fn long_headers() -> Problem {
    broken(&format!(
        "a part has more than {PART_HEADERS_BYTES_MAX} bytes of headers"
    ))
}

#[cfg(test)]
mod tests {
    use axum::http::header;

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
        assert!(read(&body.replace("%C3%BC", "%FC")).is_err());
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
