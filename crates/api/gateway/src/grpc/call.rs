//! One call: its request, its handler, and the response with its status.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use futures::Stream;
use futures::future::BoxFuture;
use h2::server::SendResponse;
use h2::{Reason, RecvStream, SendStream};
use http::header::CONTENT_TYPE;
use http::{Extensions, HeaderMap, HeaderValue, Uri};
use prost::Message;
use skep_system::memory::{LARGE_BYTES, Reservation};
use tokio::time::{Instant, timeout, timeout_at};
use tonic::metadata::MetadataMap;
use tonic::{Code, Request, Response, Status};

use super::message;
use crate::call_stats::{Begun, CallStats};
use crate::limits::{CLIENT_TIMEOUT_MAX, STREAM_CHUNK_BYTES};
use crate::rpc::deadline::client_timeout;

/// A call that is being served. It fails if its client has left.
pub type Running<'a> = BoxFuture<'a, Result<(), h2::Error>>;

/// A call whose headers have arrived.
pub struct Call<'a> {
    uri: Uri,
    metadata: MetadataMap,
    body: RecvStream,
    respond: SendResponse<Bytes>,
    counted: Option<(&'a CallStats, Begun)>,
    /// Where the request is accounted for.
    pub memory: Option<Reservation>,
}

impl<'a> Call<'a> {
    pub(super) fn new(request: http::Request<RecvStream>, respond: SendResponse<Bytes>) -> Self {
        let (head, body) = request.into_parts();
        Call {
            uri: head.uri,
            metadata: MetadataMap::from_headers(head.headers),
            body,
            respond,
            counted: None,
            memory: None,
        }
    }

    /// Service and method; both are empty unless the path is `/<service>/<method>`.
    pub fn route(&self) -> (&str, &str) {
        let path = self.uri.path().strip_prefix('/');
        path.and_then(|path| path.split_once('/'))
            .unwrap_or_default()
    }

    pub fn headers(&self) -> &HeaderMap {
        self.metadata.as_ref()
    }

    /// Has the call counted when it is answered, or when its stream begins.
    pub fn count_in(&mut self, stats: &'a CallStats) {
        self.counted = Some((stats, CallStats::begin(self.uri.path())));
    }

    /// Answers without reading the request.
    pub fn refuse(mut self, status: Status) -> Running<'a> {
        Box::pin(std::future::ready(self.fail(status)))
    }

    /// Answers a request of at most `bytes_max` with one message. The handler has to observe the
    /// client's deadline.
    pub fn unary<Q, A, F>(
        mut self,
        bytes_max: usize,
        handler: impl FnOnce(Request<Q>) -> F + Send + 'a,
    ) -> Running<'a>
    where
        Q: Message + Default,
        A: Message,
        F: Future<Output = Result<Response<A>, Status>> + Send,
    {
        Box::pin(async move {
            let message = self.read(bytes_max).await;
            let mut answer = pin!(match self.decode(message) {
                Ok(request) => handler(request),
                Err(status) => return self.fail(status),
            });
            let answer = poll_fn(|context| match answer.as_mut().poll(context) {
                Poll::Ready(answer) => Poll::Ready(Ok(answer)),
                Poll::Pending => {
                    check_reset(self.respond.poll_reset(context))?;
                    Poll::<Result<_, h2::Error>>::Pending
                }
            });
            let (metadata, answer, _) = match answer.await? {
                Ok(response) => response.into_parts(),
                Err(status) => return self.fail(status),
            };
            self.count(Code::Ok);
            let mut body = Vec::new();
            message::encode(&answer, &mut body);
            let body = match self.memory.as_ref().filter(|_| body.len() >= LARGE_BYTES) {
                Some(memory) => Bytes::from_owner(memory.pool().count_unsent(body)),
                None => body.into(),
            };
            let mut stream = self.send_headers(metadata)?;
            stream.send_data(body, false)?;
            stream.send_trailers(trailers(Ok(())))
        })
    }

    /// The same with a stream of messages. The response's headers wait up to `header_delay` for the
    /// first one, so that both leave in one packet. The stream ends at the client's deadline.
    pub fn streaming<Q, A, S, F>(
        mut self,
        bytes_max: usize,
        header_delay: Option<Duration>,
        handler: impl FnOnce(Request<Q>) -> F + Send + 'a,
    ) -> Running<'a>
    where
        Q: Message + Default,
        A: Message,
        S: Stream<Item = Result<A, Status>> + Send,
        F: Future<Output = Result<Response<S>, Status>> + Send,
    {
        Box::pin(async move {
            let deadline = client_timeout(&self.metadata).map(|limit| Instant::now() + limit);
            let message = self.read(bytes_max).await;
            let opened = match self.decode(message) {
                Ok(request) => handler(request),
                Err(status) => return self.fail(status),
            };
            let (metadata, messages, _) = match opened.await {
                Ok(response) => response.into_parts(),
                Err(status) => return self.fail(status),
            };
            self.count(Code::Ok);
            let mut messages = pin!(messages);
            let mut chunk = Chunk::default();
            if let Some(delay) = header_delay {
                let first = poll_fn(|context| {
                    check_reset(self.respond.poll_reset(context))?;
                    chunk
                        .poll_fill(messages.as_mut(), context)
                        .map(Ok::<_, h2::Error>)
                });
                timeout(delay, first).await.unwrap_or(Ok(()))?;
            }
            let mut stream = self.send_headers(metadata)?;
            let sent = send_messages(&mut stream, chunk, messages);
            let end = match deadline {
                Some(deadline) => timeout_at(deadline, sent).await,
                None => Ok(sent.await),
            };
            let expired = |_| {
                Ok(Err(Status::deadline_exceeded(
                    "The call's deadline has passed",
                )))
            };
            stream.send_trailers(trailers(end.unwrap_or_else(expired)?))
        })
    }

    async fn read(&mut self, bytes_max: usize) -> Result<Bytes, Status> {
        let time_limit = client_timeout(&self.metadata).unwrap_or(CLIENT_TIMEOUT_MAX);
        let message = message::read(&self.metadata, &mut self.body, bytes_max, &mut self.memory);
        let message = timeout(time_limit, message).await;
        message.unwrap_or_else(|_| Err(Status::cancelled("Timeout expired")))
    }

    fn decode<Q: Message + Default>(
        &mut self,
        message: Result<Bytes, Status>,
    ) -> Result<Request<Q>, Status> {
        let message = Q::decode(message?).map_err(|error| Status::internal(error.to_string()))?;
        let metadata = std::mem::take(&mut self.metadata);
        Ok(Request::from_parts(metadata, Extensions::new(), message))
    }

    fn send_headers(&mut self, metadata: MetadataMap) -> Result<SendStream<Bytes>, h2::Error> {
        const GRPC: HeaderValue = HeaderValue::from_static("application/grpc");
        let mut response = http::Response::new(());
        *response.headers_mut() = metadata.into_headers();
        response.headers_mut().insert(CONTENT_TYPE, GRPC);
        self.respond.send_response(response, false)
    }

    /// Sends a response that has only a status.
    fn fail(&mut self, status: Status) -> Result<(), h2::Error> {
        self.count(status.code());
        self.respond
            .send_response(status.into_http(), true)
            .map(drop)
    }

    fn count(&self, code: Code) {
        if let Some((stats, begun)) = self.counted {
            stats.end(begun, code);
        }
    }
}

/// Messages of a stream that were ready together, and its status if it has ended after them.
#[derive(Default)]
struct Chunk {
    body: Vec<u8>,
    end: Option<Result<(), Status>>,
}

impl Chunk {
    /// Is ready when there is something to send.
    fn poll_fill<A: Message>(
        &mut self,
        mut messages: Pin<&mut impl Stream<Item = Result<A, Status>>>,
        context: &mut Context<'_>,
    ) -> Poll<()> {
        while self.end.is_none() && self.body.len() < STREAM_CHUNK_BYTES {
            match messages.as_mut().poll_next(context) {
                Poll::Ready(Some(Ok(next))) => message::encode(&next, &mut self.body),
                Poll::Ready(Some(Err(status))) => self.end = Some(Err(status)),
                Poll::Ready(None) => self.end = Some(Ok(())),
                Poll::Pending if self.body.is_empty() => return Poll::Pending,
                Poll::Pending => break,
            }
        }
        Poll::Ready(())
    }
}

/// Sends a chunk and all further messages. Returns the status with which they end.
async fn send_messages<A: Message>(
    stream: &mut SendStream<Bytes>,
    mut chunk: Chunk,
    mut messages: Pin<&mut impl Stream<Item = Result<A, Status>>>,
) -> Result<Result<(), Status>, h2::Error> {
    loop {
        if !chunk.body.is_empty() {
            let is_large = chunk.body.len() >= STREAM_CHUNK_BYTES;
            send_data(stream, std::mem::take(&mut chunk.body)).await?;
            if is_large {
                // A message counts against the memory budget until the next one is asked for.
                await_room(stream).await?;
            }
        }
        if let Some(end) = chunk.end {
            return Ok(end);
        }
        let next = poll_fn(|context| {
            check_reset(stream.poll_reset(context))?;
            chunk
                .poll_fill(messages.as_mut(), context)
                .map(Ok::<_, h2::Error>)
        });
        next.await?;
    }
}

/// Sends data once the client has room for the first byte: h2 itself would buffer any amount.
async fn send_data(stream: &mut SendStream<Bytes>, data: Vec<u8>) -> Result<(), h2::Error> {
    await_room(stream).await?;
    stream.send_data(data.into(), false)
}

/// Waits until the client has room for more than what has been sent.
async fn await_room(stream: &mut SendStream<Bytes>) -> Result<(), h2::Error> {
    stream.reserve_capacity(1);
    let room = poll_fn(|context| {
        while stream.capacity() == 0 {
            ready!(stream.poll_capacity(context)).ok_or(Reason::CANCEL)??;
        }
        Poll::Ready(Ok::<_, h2::Error>(()))
    });
    room.await
}

/// Fails if the client has cancelled the call.
fn check_reset(reset: Poll<Result<Reason, h2::Error>>) -> Result<(), h2::Error> {
    match reset {
        Poll::Ready(reason) => Err(reason?.into()),
        Poll::Pending => Ok(()),
    }
}

fn trailers(end: Result<(), Status>) -> HeaderMap {
    let mut trailers = HeaderMap::with_capacity(1);
    match end {
        Ok(()) => drop(trailers.insert(Status::GRPC_STATUS, HeaderValue::from_static("0"))),
        Err(status) => status
            .add_header(&mut trailers)
            .expect("its texts are escaped"),
    }
    trailers
}
