//! An established connection between two nodes: its writer, its reader and its requests.
//!
//! One task runs all three, so answers that are ready together cost one wake-up and one write.

use std::collections::HashMap;
use std::future::poll_fn;
use std::io;
use std::panic::AssertUnwindSafe;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures::StreamExt;
use futures::future::{AbortHandle, Abortable, BoxFuture, CatchUnwind, FutureExt, abortable};
use futures::stream::FuturesUnordered;
use skep_protocol::NodeId;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, BufReader, Take};
use tokio::task::coop::unconstrained;
use tokio::time::timeout;
use tracing::debug;

use crate::compression::READS_COMPRESSED;
use crate::frame::{self, Channel, Frame, FrameError, Kind, LENGTH};
use crate::hello::Identity;
use crate::lanes::{self, Lanes};
use crate::limits::{
    PAYLOAD_BYTES_MAX, PING_INTERVAL, READ_STEP, REQUESTS_SERVED_MAX, SERVED_BYTES_MAX,
    SILENCE_MAX, UNREAD_BYTES_MAX,
};
use crate::node::{Handler, Stream};
use crate::outbox::{Outbox, Refused};
use crate::pending::Pending;
use crate::writer::{Compressed, Writer};
use crate::{RequestError, SendError};

/// The shared part of a connection, used for sending.
pub(crate) struct Connection {
    pub peer: Identity,
    /// The node that opened the connection.
    pub dialled_by: NodeId,
    /// 0, or the number of the lane that it is.
    pub number: u8,
    pub lanes: Lanes,
    outbox: Outbox,
    compressed: Compressed,
    pending: Pending,
    /// Requests being served, by channel, so that slow requests on one channel do not block the
    /// others.
    served: [Served; Channel::COUNT],
}

/// Number and size of the peer's requests being served.
#[derive(Default)]
struct Served {
    count: AtomicUsize,
    bytes: AtomicUsize,
}

/// Why a connection ended.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Ended {
    #[error("{0}")]
    Io(#[from] io::Error),
    #[error("{0}")]
    Frame(#[from] FrameError),
    #[error("nothing was received for {SILENCE_MAX:?}")]
    Silence,
    #[error("it was replaced by another connection, or one of its lanes has ended")]
    Closed,
}

impl Connection {
    pub fn new(peer: Identity, dialled_by: NodeId) -> Connection {
        Connection::lane(peer, dialled_by, 0)
    }

    pub fn lane(peer: Identity, dialled_by: NodeId, number: u8) -> Connection {
        Connection {
            peer,
            dialled_by,
            number,
            lanes: Lanes::default(),
            outbox: Outbox::default(),
            compressed: Compressed::default(),
            pending: Pending::default(),
            served: Default::default(),
        }
    }

    pub fn tell(&self, channel: Channel, payload: Bytes) -> Result<(), SendError> {
        self.send(Kind::Message, channel, 0, payload)
    }

    fn send(&self, kind: Kind, channel: Channel, id: u64, payload: Bytes) -> Result<(), SendError> {
        let node = self.peer.node;
        if payload.len() > PAYLOAD_BYTES_MAX {
            let bytes = payload.len();
            return Err(SendError::TooLarge { node, bytes });
        }
        let frame = Frame {
            kind,
            channel,
            id,
            payload,
        };
        // From outside the runtime, waking the connection's task costs more than the write. Messages
        // are queued all the same, since they come in bursts.
        let sent = match kind {
            Kind::Request | Kind::Answer if tokio::task::try_id().is_none() => {
                self.outbox.write_or_push(frame)
            }
            _ => self.outbox.push(frame),
        };
        sent.map_err(|refused| match refused {
            Refused::Full => SendError::Full(node),
            Refused::Closed => SendError::NotConnected(node),
        })
    }

    /// Queues a request at once. The future waits for the answer; dropping it withdraws the
    /// request.
    pub fn request(
        self: &Arc<Self>,
        channel: Channel,
        payload: Bytes,
        time_limit: Duration,
    ) -> BoxFuture<'static, Result<Bytes, RequestError>> {
        let node = self.peer.node;
        let Some(mut waiting) = self.pending.begin(channel) else {
            return async move { Err(SendError::Full(node).into()) }.boxed();
        };
        if let Err(error) = self.send(Kind::Request, channel, waiting.id, payload) {
            self.pending.forget(waiting.id);
            return async move { Err(error.into()) }.boxed();
        }
        let asked = Asked {
            connection: Arc::clone(self),
            channel,
            id: waiting.id,
        };
        async move {
            let _asked = asked;
            match timeout(time_limit, &mut waiting.answer).await {
                Ok(Ok(Ok(answer))) => Ok(answer),
                Ok(Ok(Err(reason))) => Err(RequestError::Refused { node, reason }),
                Ok(Err(_)) => Err(RequestError::Lost(node)),
                Err(_) => Err(RequestError::Timeout(node)),
            }
        }
        .boxed()
    }

    /// Closes the connection: it accepts no more frames, and open requests fail.
    pub fn close(&self) {
        self.outbox.close();
        self.pending.close();
        self.lanes.all().for_each(|lane| lane.close());
    }

    pub fn is_closed(&self) -> bool {
        self.outbox.is_closed()
    }

    /// [Runs](Connection::run) on the halves of a stream.
    pub async fn run_on(self: &Arc<Self>, stream: Stream, handler: &Arc<dyn Handler>) -> Ended {
        match stream {
            Stream::Plain(stream) => {
                let (reader, writer) = stream.into_split();
                self.run(reader, writer, handler).await
            }
            stream => {
                let (reader, writer) = tokio::io::split(stream);
                self.run(reader, writer, handler).await
            }
        }
    }

    /// Reads and writes until one of the two ends.
    pub async fn run(
        self: &Arc<Self>,
        reader: impl AsyncRead + Unpin,
        writer: impl AsyncWrite + Send + 'static,
        handler: &Arc<dyn Handler>,
    ) -> Ended {
        self.outbox
            .set_writer(Writer::new(writer, Arc::clone(&self.compressed)));
        let ping = READS_COMPRESSED | lanes::offer(handler.lanes());
        self.ping(ping);
        let both = async {
            tokio::select! {
                ended = self.write(ping) => ended,
                ended = self.read(reader, handler) => ended,
            }
        };
        let name = match self.number {
            0 => format!("node-{}", self.peer.node),
            _ => format!("lane-{}", self.peer.node),
        };
        let ended = skep_tls::repolling(name, both).await;
        self.close();
        ended.err().unwrap_or(Ended::Closed)
    }

    async fn write(&self, ping: u64) -> Result<(), Ended> {
        loop {
            let writing = poll_fn(|context| self.outbox.poll_write(context));
            if let Ok(ended) = timeout(PING_INTERVAL, writing).await {
                return Ok(ended?);
            }
            if self.outbox.was_silent() {
                self.ping(ping);
            }
        }
    }

    fn ping(&self, id: u64) {
        // If the outbox is closed, the connection ends anyway.
        let _ = self.send(Kind::Ping, Channel::new(0), id, Bytes::new());
    }

    async fn read(
        self: &Arc<Self>,
        reader: impl AsyncRead + Unpin,
        handler: &Arc<dyn Handler>,
    ) -> Result<(), Ended> {
        let mut reader = BufReader::with_capacity(READ_STEP, reader);
        // Dropped together with the connection, which aborts all requests being served.
        let mut serving = Serving::default();
        loop {
            let mut next = pin!(read_frame(&mut reader));
            let frame = poll_fn(|context| {
                let frame = next.as_mut().poll(context);
                if frame.is_pending() {
                    serving.advance(context);
                }
                frame
            });
            let frame = frame.await?;
            if self.is_closed() {
                return Err(Ended::Closed);
            }
            self.take(frame, handler, &mut serving);
        }
    }

    fn take(self: &Arc<Self>, frame: Frame, handler: &Arc<dyn Handler>, serving: &mut Serving) {
        let node = self.peer.node;
        match frame.kind {
            Kind::Ping if frame.id & READS_COMPRESSED != 0 => {
                self.lanes.agree(lanes::offer(handler.lanes()), frame.id);
                for (number, channel) in (0..).zip(self.compressed.iter()) {
                    channel.store(handler.compresses(Channel::new(number)), Ordering::Relaxed);
                }
            }
            Kind::Ping => {}
            Kind::Message => handler.message(node, frame.channel, frame.payload),
            Kind::Answer => self.pending.answer(frame.id, Ok(frame.payload)),
            Kind::Refusal => {
                let reason = String::from_utf8_lossy(&frame.payload).into_owned();
                self.pending.answer(frame.id, Err(reason));
            }
            Kind::Request => self.serve(frame, handler, serving),
            Kind::Withdrawal => serving.withdraw(frame.id),
        }
    }

    /// Starts to serve requests in the order of their arrival. Requests that have to wait do so
    /// concurrently.
    fn serve(self: &Arc<Self>, frame: Frame, handler: &Arc<dyn Handler>, serving: &mut Serving) {
        let (channel, id, bytes) = (frame.channel, frame.id, frame.payload.len());
        let Some(turn) = Turn::begin(self, channel, bytes) else {
            return self.answer(channel, id, Err("it serves too many requests".to_owned()));
        };
        let mut served = handler.request(self.peer.node, channel, frame.payload);
        if let Some(answer) = served.as_mut().now_or_never() {
            return self.answer(channel, id, answer);
        }
        let task = served.map(move |answer| turn.connection.answer(channel, id, answer));
        serving.add(id, task.boxed());
    }

    fn answer(&self, channel: Channel, id: u64, answer: Result<Bytes, String>) {
        let (kind, payload) = match answer {
            Ok(payload) => (Kind::Answer, payload),
            Err(reason) => (Kind::Refusal, Bytes::from(reason)),
        };
        if let Err(error) = self.send(kind, channel, id, payload) {
            // The peer's own timeout ends its wait.
            debug!(%error, "an answer could not be sent");
        }
    }
}

/// A request sent by this node; dropping it before the answer arrives withdraws it.
struct Asked {
    connection: Arc<Connection>,
    channel: Channel,
    id: u64,
}

impl Drop for Asked {
    fn drop(&mut self) {
        let (connection, nothing) = (&self.connection, Bytes::new());
        if connection.pending.forget(self.id) {
            // If the queue is full, the peer serves the request in vain.
            let _ = connection.send(Kind::Withdrawal, self.channel, self.id, nothing);
        }
    }
}

/// The peer's requests that wait for something.
#[derive(Default)]
struct Serving {
    tasks: FuturesUnordered<Task>,
    by_request: HashMap<u64, AbortHandle>,
}

/// Gives the id of a request once it is answered or withdrawn, or has panicked.
struct Task {
    id: u64,
    work: Abortable<CatchUnwind<AssertUnwindSafe<BoxFuture<'static, ()>>>>,
}

impl Future for Task {
    type Output = u64;

    fn poll(mut self: Pin<&mut Task>, context: &mut Context<'_>) -> Poll<u64> {
        self.work.poll_unpin(context).map(|_| self.id)
    }
}

impl Serving {
    fn add(&mut self, id: u64, work: BoxFuture<'static, ()>) {
        let (work, abort) = abortable(AssertUnwindSafe(work).catch_unwind());
        self.tasks.push(Task { id, work });
        self.by_request.insert(id, abort);
    }

    /// Polls the requests that were woken. tokio's budget is meant for one, and not for thousands.
    fn advance(&mut self, context: &mut Context<'_>) {
        while let Poll::Ready(Some(id)) = unconstrained(self.tasks.next()).poll_unpin(context) {
            self.by_request.remove(&id);
        }
    }

    fn withdraw(&mut self, id: u64) {
        if let Some(task) = self.by_request.remove(&id) {
            task.abort();
        }
    }
}

/// A request being served; counted until it is dropped.
struct Turn {
    connection: Arc<Connection>,
    channel: Channel,
    bytes: usize,
}

impl Turn {
    fn begin(connection: &Arc<Connection>, channel: Channel, bytes: usize) -> Option<Turn> {
        let turn = Turn {
            connection: Arc::clone(connection),
            channel,
            bytes,
        };
        let served = turn.served();
        let count = served.count.fetch_add(1, Ordering::Relaxed);
        let before = served.bytes.fetch_add(bytes, Ordering::Relaxed);
        let is_read = connection.outbox.bytes(channel) < UNREAD_BYTES_MAX;
        (is_read && count < REQUESTS_SERVED_MAX && before + bytes <= SERVED_BYTES_MAX)
            .then_some(turn)
    }

    fn served(&self) -> &Served {
        &self.connection.served[usize::from(self.channel.number())]
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let served = self.served();
        served.count.fetch_sub(1, Ordering::Relaxed);
        served.bytes.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

/// Reads one frame. It may take long as long as bytes keep arriving. Memory is allocated as the
/// bytes arrive, not by the announced length.
async fn read_frame(reader: &mut BufReader<impl AsyncRead + Unpin>) -> Result<Frame, Ended> {
    if reader.buffer().is_empty() {
        heard(reader.fill_buf()).await?;
    }
    // Most frames are in the buffer as a whole, and need no timer.
    if let Some((length, rest)) = reader.buffer().split_first_chunk()
        && let Some(rest) = rest.get(..frame::checked_length(*length)?)
    {
        let (frame, bytes) = (frame::decode(*length, rest)?, LENGTH + rest.len());
        reader.consume(bytes);
        return Ok(frame);
    }
    let mut length = [0; LENGTH];
    heard(reader.read_exact(&mut length)).await?;
    let bytes = frame::checked_length(length)?;
    let mut read = Reading::new(reader, bytes);
    while !heard(read.step()).await? {}
    Ok(frame::decode(length, read.done())?)
}

/// The result of a read, or an error if the peer is silent for too long.
async fn heard<T>(read: impl Future<Output = io::Result<T>>) -> Result<T, Ended> {
    let read = timeout(SILENCE_MAX, read).await;
    Ok(read.map_err(|_| Ended::Silence)??)
}

/// Reads exactly `bytes` bytes.
pub(crate) async fn read_exactly(
    reader: &mut (impl AsyncRead + Unpin),
    bytes: usize,
) -> io::Result<Bytes> {
    let mut read = Reading::new(reader, bytes);
    while !read.step().await? {}
    Ok(read.done())
}

/// A fixed number of bytes that are being read.
struct Reading<R> {
    reader: Take<R>,
    read: BytesMut,
}

impl<R: AsyncRead + Unpin> Reading<R> {
    fn new(reader: R, bytes: usize) -> Reading<R> {
        Reading {
            reader: reader.take(bytes as u64),
            read: BytesMut::with_capacity(bytes.min(READ_STEP)),
        }
    }

    /// Reads the available bytes. Returns whether all have arrived.
    async fn step(&mut self) -> io::Result<bool> {
        if self.reader.limit() > 0 && self.reader.read_buf(&mut self.read).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        Ok(self.reader.limit() == 0)
    }

    fn done(self) -> Bytes {
        self.read.freeze()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use tokio::io::AsyncWriteExt;

    use super::*;
    use crate::hello::Shape;
    use crate::testkit::Nothing;

    /// The size of the answer to a large request of a peer whose keep-alive has this id.
    async fn answer_bytes(keep_alive: u64) -> usize {
        let peer = Identity {
            node: NodeId(1),
            life: 1,
            cluster: String::new(),
            incarnation: [0; 16],
            shape: Shape::default(),
            address: String::new(),
        };
        let (near, mut far) = tokio::io::duplex(1 << 20);
        tokio::spawn(async move {
            let (reader, writer) = tokio::io::split(near);
            let handler: Arc<dyn Handler> = Arc::new(Nothing);
            let connection = Arc::new(Connection::new(peer, NodeId(1)));
            connection.run(reader, writer, &handler).await
        });
        let payload = Bytes::from(vec![7; 10_000]);
        let ping = (Kind::Ping, keep_alive, Bytes::new());
        let request = |id| (Kind::Request, id, payload.clone());
        for (kind, id, payload) in [ping, request(1), request(2)] {
            let channel = Channel::new(1);
            let frame = Frame {
                kind,
                channel,
                id,
                payload,
            };
            let (head, checksum) = frame.head(false);
            far.write_all(&[&head[..], &frame.payload, &checksum].concat())
                .await
                .unwrap();
        }
        let mut far = BufReader::with_capacity(READ_STEP, far.take(u64::MAX));
        let mut frames = Vec::new();
        for _ in 0..3 {
            let frame = read_frame(&mut far).await.unwrap();
            frames.push((frame.kind, frame.id, frame.payload));
        }
        let answer = |id| (Kind::Answer, id, payload.clone());
        let ping = (Kind::Ping, READS_COMPRESSED, Bytes::new());
        assert_eq!(frames, [ping, answer(1), answer(2)]);
        (u64::MAX - far.get_ref().limit()) as usize / 2
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_peer_that_says_so_gets_compressed_frames() {
        assert!(answer_bytes(0).await > 10_000);
        assert!(answer_bytes(READS_COMPRESSED).await < 100);
    }

    #[tokio::test(start_paused = true)]
    async fn a_frame_may_take_long_as_long_as_some_of_it_comes() {
        let payload = Bytes::from(vec![7; 300_000]);
        let sent = Frame {
            kind: Kind::Message,
            channel: Channel::new(1),
            id: 0,
            payload: payload.clone(),
        };
        let (head, checksum) = sent.head(false);
        let bytes = [&head[..], &payload[..], &checksum[..]].concat();
        let (near, mut far) = tokio::io::duplex(1 << 20);
        let mut near = BufReader::new(near);
        let slowly = async {
            for piece in bytes.chunks(40_000) {
                tokio::time::sleep(SILENCE_MAX / 2).await;
                far.write_all(piece).await.unwrap();
            }
        };
        let (frame, ()) = tokio::join!(read_frame(&mut near), slowly);
        assert_eq!(frame.unwrap().payload, payload);
        far.write_all(&bytes[..10_000]).await.unwrap();
        let ended = read_frame(&mut near).await.err().unwrap();
        assert!(matches!(ended, Ended::Silence), "{ended}");
    }
}
