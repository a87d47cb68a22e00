//! HTTP/1.1 messages whose head is forwarded byte for byte, so that signatures stay valid.

use std::io::{self, BufRead, Read, Write};

use http::StatusCode;

/// A longer head closes the connection.
const HEAD_BYTES_MAX: u64 = 64 * 1024;

/// A request or a response.
#[derive(Debug)]
pub(super) struct Message {
    /// The first line and the headers, with the empty line after them.
    head: String,
    pub(super) body: Vec<u8>,
    /// Whether the end of the connection marks the end of the body.
    unframed: bool,
}

impl Message {
    pub(super) fn response(status: StatusCode, document: String) -> Self {
        let length = document.len();
        Self {
            head: format!(
                "HTTP/1.1 {status}\r\ncontent-type: application/xml\r\ncontent-length: {length}\r\n\r\n"
            ),
            body: document.into_bytes(),
            unframed: false,
        }
    }

    pub(super) fn read_head(from: &mut dyn BufRead) -> io::Result<Self> {
        let (mut from, mut head) = (from.take(HEAD_BYTES_MAX), String::new());
        while !head.ends_with("\r\n\r\n") {
            head.push_str(&read_line(&mut from)?);
        }
        Ok(Self {
            head,
            body: Vec::new(),
            unframed: false,
        })
    }

    pub(super) fn read_request_body(&mut self, from: &mut dyn BufRead) -> io::Result<()> {
        self.read_bytes(from, self.length().unwrap_or(0))
    }

    pub(super) fn read_response(from: &mut dyn BufRead, request: &Self) -> io::Result<Self> {
        let mut response = Self::read_head(from)?;
        while response.word(1) == "100" {
            response = Self::read_head(from)?;
        }
        if request.method() == "HEAD" || matches!(response.word(1), "204" | "304") {
            return Ok(response);
        }
        if response.is_chunked() {
            response.read_chunks(from)?;
        } else if let Some(length) = response.length() {
            response.read_bytes(from, length)?;
        } else {
            from.read_to_end(&mut response.body)?;
            response.unframed = true;
        }
        Ok(response)
    }

    fn read_bytes(&mut self, from: &mut dyn BufRead, length: u64) -> io::Result<()> {
        match from.take(length).read_to_end(&mut self.body)? as u64 == length {
            true => Ok(()),
            false => Err(io::ErrorKind::UnexpectedEof.into()),
        }
    }

    /// Joins the chunks, and replaces the encoding by a length.
    fn read_chunks(&mut self, from: &mut dyn BufRead) -> io::Result<()> {
        loop {
            let length = u64::from_str_radix(read_line(from)?.trim(), 16);
            let length = length.map_err(io::Error::other)?;
            self.read_bytes(from, length)?;
            while read_line(from)? != "\r\n" {}
            if length == 0 {
                break;
            }
        }
        let length = format!("content-length: {}\r\n", self.body.len());
        let lines = self.head.split_inclusive('\n').map(|line| {
            match line.to_ascii_lowercase().starts_with("transfer-encoding:") {
                true => length.as_str(),
                false => line,
            }
        });
        self.head = lines.collect();
        Ok(())
    }

    pub(super) fn write(&self, to: &mut dyn Write) -> io::Result<()> {
        to.write_all(&[self.head.as_bytes(), &self.body].concat())?;
        to.flush()
    }

    fn word(&self, index: usize) -> &str {
        self.head.split_whitespace().nth(index).unwrap_or_default()
    }

    pub(super) fn method(&self) -> &str {
        self.word(0)
    }

    pub(super) fn target(&self) -> &str {
        self.word(1)
    }

    /// The percent-encoded object key of a path-style request; empty for the bucket itself.
    pub(super) fn key(&self) -> &str {
        let path = self.target().split('?').next().unwrap_or_default();
        // A request to a proxy has the host before the first slash.
        let path = path.strip_prefix("http://").unwrap_or(path);
        path.splitn(3, '/').nth(2).unwrap_or_default()
    }

    pub(super) fn parameter(&self, name: &str) -> Option<&str> {
        let pairs = self.target().split_once('?')?.1.split('&');
        let mut pairs = pairs.map(|pair| pair.split_once('=').unwrap_or((pair, "")));
        pairs.find_map(|(found, value)| (found == name).then_some(value))
    }

    /// All headers, with their names in lower case.
    pub(super) fn headers(&self) -> impl Iterator<Item = (String, &str)> {
        let headers = self
            .head
            .lines()
            .skip(1)
            .filter_map(|line| line.split_once(':'));
        headers.map(|(name, value)| (name.to_ascii_lowercase(), value.trim()))
    }

    pub(super) fn header(&self, name: &str) -> Option<&str> {
        self.headers()
            .find_map(|(found, value)| (found == name).then_some(value))
    }

    pub(super) fn length(&self) -> Option<u64> {
        self.header("content-length")?.parse().ok()
    }

    pub(super) fn is_chunked(&self) -> bool {
        self.header("transfer-encoding").is_some()
    }

    pub(super) fn closes(&self) -> bool {
        self.unframed || self.header("connection") == Some("close")
    }
}

fn read_line(from: &mut dyn BufRead) -> io::Result<String> {
    let mut line = String::new();
    match from.read_line(&mut line)? {
        0 => Err(io::ErrorKind::UnexpectedEof.into()),
        _ => Ok(line),
    }
}
