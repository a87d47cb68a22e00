//! Writes frames to a connection's stream, as many with one system call as fit into its buffer.
//!
//! All progress is in the value and none in a future, so one thread can finish what another began.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};

use bytes::{Buf, Bytes, BytesMut};
use tokio::io::AsyncWrite;

use crate::compression::compress;
use crate::frame::{Channel, Frame};
use crate::limits::WRITE_STEP;

/// The channels whose frames are compressed.
pub(crate) type Compressed = Arc<[AtomicBool; Channel::COUNT]>;

pub(crate) struct Writer {
    compressed: Compressed,
    stream: Pin<Box<dyn AsyncWrite + Send>>,
    buffer: BytesMut,
    /// A payload that is too large to be copied, and its checksum. They follow the buffer.
    large: Option<(Bytes, [u8; 4])>,
    is_flushed: bool,
}

impl Writer {
    pub fn new(stream: impl AsyncWrite + Send + 'static, compressed: Compressed) -> Writer {
        Writer {
            compressed,
            stream: Box::pin(stream),
            buffer: BytesMut::new(),
            large: None,
            is_flushed: true,
        }
    }

    /// Whether every frame that it has taken is in the socket.
    pub fn is_flushed(&self) -> bool {
        self.is_flushed
    }

    /// Writes and flushes frames until `next` has no more. Takes the first one at once if
    /// [`Writer::is_flushed`].
    pub fn poll_write(
        &mut self,
        context: &mut Context<'_>,
        mut next: impl FnMut() -> Option<Frame>,
    ) -> Poll<io::Result<()>> {
        loop {
            while self.large.is_none()
                && self.buffer.len() < WRITE_STEP
                && let Some(frame) = next()
            {
                self.put(frame);
            }
            if self.buffer.is_empty() && self.large.is_none() {
                break;
            }
            ready!(poll_all(self.stream.as_mut(), context, &mut self.buffer))?;
            if let Some((payload, checksum)) = &mut self.large {
                ready!(poll_all(self.stream.as_mut(), context, payload))?;
                self.buffer.extend_from_slice(checksum);
                self.large = None;
            }
        }
        if !self.is_flushed {
            ready!(self.stream.as_mut().poll_flush(context))?;
            self.is_flushed = true;
        }
        Poll::Ready(Ok(()))
    }

    /// Compresses only here, so that a queued payload keeps its share of the memory budget.
    fn put(&mut self, mut frame: Frame) {
        let channel = &self.compressed[usize::from(frame.channel.number())];
        let smaller = channel
            .load(Ordering::Relaxed)
            .then(|| compress(&frame.payload));
        let is_compressed = smaller.flatten().map(|it| frame.payload = it).is_some();
        let (head, checksum) = frame.head(is_compressed);
        self.is_flushed = false;
        self.buffer.extend_from_slice(&head);
        if frame.size() > WRITE_STEP {
            self.large = Some((frame.payload, checksum));
        } else {
            self.buffer.extend_from_slice(&frame.payload);
            self.buffer.extend_from_slice(&checksum);
        }
    }
}

fn poll_all(
    mut stream: Pin<&mut (dyn AsyncWrite + Send)>,
    context: &mut Context<'_>,
    bytes: &mut impl Buf,
) -> Poll<io::Result<()>> {
    while bytes.has_remaining() {
        match ready!(stream.as_mut().poll_write(context, bytes.chunk()))? {
            0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
            written => bytes.advance(written),
        }
    }
    Poll::Ready(Ok(()))
}
