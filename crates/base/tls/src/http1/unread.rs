//! Bodies that a handler does not read to their end. hyper closes such a connection, and a client
//! that still sends may then see a broken connection instead of the answer.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use axum::body::{Bytes, HttpBody};
use hyper::body::{Frame, Incoming, SizeHint};
use tokio::time::timeout;

/// Bytes to read and drop for one request. Beyond that the connection is closed, which is cheaper
/// for both sides.
const UNREAD_BYTES_MAX: u64 = 16 << 20;
/// How long the client may take to send them.
const UNREAD_TIMEOUT: Duration = Duration::from_secs(20);

/// A request's body. What is unread when it is dropped is read in the background.
pub struct WholeBody(Option<Incoming>);

impl WholeBody {
    /// Wraps a body.
    pub fn new(incoming: Incoming) -> WholeBody {
        WholeBody(Some(incoming))
    }
}

impl HttpBody for WholeBody {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, hyper::Error>>> {
        let Some(incoming) = &mut self.0 else {
            return Poll::Ready(None);
        };
        let polled = Pin::new(incoming).poll_frame(cx);
        if let Poll::Ready(None | Some(Err(_))) = &polled {
            self.0 = None;
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.0.as_ref().is_none_or(HttpBody::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        self.0
            .as_ref()
            .map_or_else(|| SizeHint::with_exact(0), HttpBody::size_hint)
    }
}

impl Drop for WholeBody {
    fn drop(&mut self) {
        let unread = self.0.take().filter(|incoming| {
            !incoming.is_end_stream() && incoming.size_hint().lower() <= UNREAD_BYTES_MAX
        });
        // Without a runtime the process is ending.
        if let (Some(incoming), Ok(runtime)) = (unread, tokio::runtime::Handle::try_current()) {
            runtime.spawn(timeout(UNREAD_TIMEOUT, skip(incoming)));
        }
    }
}

/// Reads a body until it ends, fails or exceeds the limit.
async fn skip(mut incoming: Incoming) {
    let mut bytes = 0;
    while bytes <= UNREAD_BYTES_MAX {
        let frame = std::future::poll_fn(|cx| Pin::new(&mut incoming).poll_frame(cx)).await;
        let Some(Ok(frame)) = frame else {
            return;
        };
        bytes += frame.data_ref().map_or(0, |data| data.len() as u64);
    }
}
