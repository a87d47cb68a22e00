//! Bodies of requests and responses that leave room for commands.
//!
//! The threads that serve commands also serve the sockets of a store. Copying and encrypting a chunk
//! in one go would keep one of them for milliseconds. They must not wait for a turn of the governor,
//! so the body pauses instead.

use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use hyper::body::{Body, Frame, SizeHint};
use skep_governor::{PIECE_BYTES, has_commands};
use tokio::time::{Sleep, sleep};

/// The shortest pause that the runtime can make.
const PAUSE: Duration = Duration::from_millis(1);

/// A body that pauses after each [`PIECE_BYTES`] while there are commands.
pub(crate) struct Gradual<B> {
    body: B,
    /// What is left of the body's last frame.
    rest: Bytes,
    /// Bytes since the last pause.
    passed: usize,
    pause: Option<Pin<Box<Sleep>>>,
    has_commands: fn() -> bool,
}

impl<B> Gradual<B> {
    pub(crate) fn new(body: B) -> Self {
        Self {
            body,
            rest: Bytes::new(),
            passed: 0,
            pause: None,
            has_commands,
        }
    }

    /// Takes as much of the rest as may pass now.
    fn poll_piece(&mut self, context: &mut Context<'_>) -> Poll<Bytes> {
        if !(self.has_commands)() {
            return Poll::Ready(std::mem::take(&mut self.rest));
        }
        if self.passed == PIECE_BYTES {
            let pause = self.pause.get_or_insert_with(|| Box::pin(sleep(PAUSE)));
            ready!(pause.as_mut().poll(context));
            (self.pause, self.passed) = (None, 0);
        }
        let length = self.rest.len().min(PIECE_BYTES - self.passed);
        self.passed += length;
        Poll::Ready(self.rest.split_to(length))
    }
}

impl<B: Body<Data = Bytes> + Unpin> Body for Gradual<B> {
    type Data = Bytes;
    type Error = B::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, B::Error>>> {
        while self.rest.is_empty() {
            match ready!(Pin::new(&mut self.body).poll_frame(context)) {
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => self.rest = data,
                    Err(trailers) => return Poll::Ready(Some(Ok(trailers))),
                },
                end_or_error => return Poll::Ready(end_or_error),
            }
        }
        self.poll_piece(context)
            .map(|piece| Some(Ok(Frame::data(piece))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint() + SizeHint::with_exact(self.rest.len() as u64)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use std::io;

    use futures::{FutureExt, stream};
    use http_body_util::{BodyExt, Full, StreamBody};

    use super::*;

    fn beside_commands<B>(body: B) -> Gradual<B> {
        Gradual {
            has_commands: || true,
            ..Gradual::new(body)
        }
    }

    fn content(length: usize) -> Bytes {
        (0..length).map(|at| (at % 251) as u8).collect()
    }

    /// What passes between pauses.
    async fn bursts<B>(mut body: Gradual<B>) -> Vec<Vec<u8>>
    where
        B: Body<Data = Bytes, Error: std::fmt::Debug> + Unpin,
    {
        let mut bursts = vec![Vec::new()];
        loop {
            let frame = match body.frame().now_or_never() {
                Some(frame) => frame,
                None => {
                    bursts.push(Vec::new());
                    body.frame().await
                }
            };
            let Some(frame) = frame else { return bursts };
            let data = frame.unwrap().into_data().unwrap();
            bursts.last_mut().unwrap().extend(data);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn beside_commands_a_pause_follows_each_piece_whatever_the_frames_are() {
        for length in [1, PIECE_BYTES, PIECE_BYTES + 1, PIECE_BYTES * 3 + 7] {
            let all = content(length);
            for frame_bytes in [1_000, PIECE_BYTES, PIECE_BYTES + 1, length] {
                let frames = all.chunks(frame_bytes).map(|data| all.slice_ref(data));
                let frames = frames.map(|data| io::Result::Ok(Frame::data(data)));
                let bursts = bursts(beside_commands(StreamBody::new(stream::iter(frames)))).await;
                assert!(
                    bursts.iter().eq(all.chunks(PIECE_BYTES)),
                    "{length} bytes in frames of {frame_bytes}"
                );
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn without_commands_all_passes_at_once() {
        let all = content(PIECE_BYTES * 3);
        let bursts = bursts(Gradual::new(Full::new(all.clone()))).await;
        assert!(bursts == [all]);
    }

    #[tokio::test(start_paused = true)]
    async fn the_length_counts_what_is_held_back() {
        let mut body = beside_commands(Full::new(content(PIECE_BYTES + 7)));
        for left in [PIECE_BYTES as u64 + 7, 7, 0] {
            assert_eq!(body.size_hint().exact(), Some(left));
            assert_eq!(body.is_end_stream(), left == 0);
            body.frame().await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_broken_body_is_not_taken_for_a_short_one() {
        let frames = [
            Ok(Frame::data(content(PIECE_BYTES * 2))),
            Err(io::Error::other("reset")),
        ];
        let body = beside_commands(StreamBody::new(stream::iter(frames)));
        assert_eq!(body.collect().await.unwrap_err().to_string(), "reset");
    }
}
