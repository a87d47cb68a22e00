//! A stream whose output is held back until its owner flushes it.
//!
//! h2 flushes after every DATA frame of more than a few hundred bytes. Without this, each such
//! answer would take one system call, and its trailers another.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use antidote::{Mutex, MutexGuard};
use tokio::io::{AsyncRead, AsyncWrite, BufWriter, ReadBuf};

use crate::limits::WRITE_BUFFER_BYTES;

/// Clones share the stream. They belong to one task, so the lock is never contended.
pub struct Corked<S>(Arc<Mutex<BufWriter<S>>>);

impl<S> Clone for Corked<S> {
    fn clone(&self) -> Corked<S> {
        Corked(Arc::clone(&self.0))
    }
}

impl<S: AsyncWrite + Unpin> Corked<S> {
    pub fn new(stream: S) -> Corked<S> {
        let buffered = BufWriter::with_capacity(WRITE_BUFFER_BYTES, stream);
        Corked(Arc::new(Mutex::new(buffered)))
    }

    /// Sends what was held back.
    pub fn poll_uncork(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.stream()).poll_flush(context)
    }

    fn stream(&self) -> MutexGuard<'_, BufWriter<S>> {
        self.0.lock()
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for Corked<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.stream()).poll_read(context, buffer)
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Corked<S> {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut *self.stream()).poll_write(context, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.stream()).poll_shutdown(context)
    }
}
