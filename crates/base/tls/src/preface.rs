//! Reads the first bytes of a connection, to check that the client is there and sends something.

use std::io;

use tokio::io::{AsyncReadExt, ReadBuf};

use crate::connection::Connection;
use crate::identity::Protocol;

/// The connection preface of HTTP/2 (RFC 9113, section 3.4).
const PREFACE: &[u8; BYTES] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const BYTES: usize = 24;

/// Bytes read for this check; the server reads them again.
pub struct Preface {
    bytes: [u8; BYTES],
    read: usize,
    given: usize,
}

impl Preface {
    /// Waits for the first byte, or for the complete HTTP/2 preface. Other openings are passed on
    /// for the server to refuse.
    pub async fn of(connection: &mut Connection, protocol: Protocol) -> io::Result<Preface> {
        let mut preface = Preface {
            bytes: [0; BYTES],
            read: 0,
            given: 0,
        };
        while !preface.is_whole(protocol) {
            match connection.read(&mut preface.bytes[preface.read..]).await? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                read => preface.read += read,
            }
        }
        Ok(preface)
    }

    fn is_whole(&self, protocol: Protocol) -> bool {
        let read = &self.bytes[..self.read];
        match protocol {
            Protocol::Http2 => read.len() == BYTES || !PREFACE.starts_with(read),
            Protocol::Http1 | Protocol::Nodes | Protocol::Kafka => !read.is_empty(),
        }
    }

    /// Copies the remaining bytes into the buffer, as far as they fit. Returns whether there were
    /// any.
    pub fn give(&mut self, buffer: &mut ReadBuf<'_>) -> bool {
        let rest = &self.bytes[self.given..self.read];
        let given = rest.len().min(buffer.remaining());
        buffer.put_slice(&rest[..given]);
        self.given += given;
        given > 0
    }
}
