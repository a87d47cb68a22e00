//! The protocol as a bare HTTP/2 client sees it, in memory and on a paused clock.

use std::future::{pending, ready};
use std::io::Write;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::task::Context;
use std::time::Duration;

use bytes::Bytes;
use flate2::write::GzEncoder;
use futures::future::join_all;
use futures::stream;
use h2::SendStream;
use h2::client::{ResponseFuture, SendRequest};
use tokio::io::{AsyncWriteExt, DuplexStream, WriteHalf};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tonic::{Code, Request, Response, Status};

use super::*;
use crate::grpc::message::encode;
use crate::limits::{KEEP_ALIVE_INTERVAL, POLL_HEADER_DELAY};

const BYTES_MAX: usize = 2_000;

#[derive(Default)]
struct Server {
    writes: AtomicUsize,
    streamed: AtomicUsize,
    release: Notify,
    stop: Notify,
    /// Each running handler has a clone.
    handlers: Arc<()>,
}

impl Server {
    fn start<'a>(&'a self, call: Call<'a>) -> Running<'a> {
        let guard = Arc::clone(&self.handlers);
        match call.route().1 {
            "Echo" => call.unary(BYTES_MAX, |request: Request<String>| {
                assert_ne!(request.get_ref(), "panic");
                ready(Ok(Response::new(request.into_inner())))
            }),
            "Wait" => call.unary(BYTES_MAX, move |request: Request<String>| async move {
                let _guard = guard;
                self.release.notified().await;
                Ok(Response::new(request.into_inner()))
            }),
            "Poll" => call.streaming(
                BYTES_MAX,
                Some(POLL_HEADER_DELAY),
                move |request: Request<String>| async move {
                    Ok(Response::new(stream::once(async move {
                        let _guard = guard;
                        self.release.notified().await;
                        Ok(request.into_inner())
                    })))
                },
            ),
            _ => call.streaming(
                BYTES_MAX,
                None,
                move |request: Request<String>| async move {
                    Ok(Response::new(stream::repeat_with(move || {
                        let _guard = &guard;
                        self.streamed.fetch_add(1, Ordering::Relaxed);
                        Ok(request.get_ref().clone())
                    })))
                },
            ),
        }
    }

    fn running(&self) -> usize {
        Arc::strong_count(&self.handlers) - 1
    }
}

struct Counting(WriteHalf<DuplexStream>, Arc<Server>);

impl AsyncWrite for Counting {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.1.writes.fetch_add(1, Ordering::Relaxed);
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

struct Client {
    sender: SendRequest<Bytes>,
    server: Arc<Server>,
    served: JoinHandle<io::Result<()>>,
}

impl Client {
    async fn connect() -> Client {
        let (near, far) = tokio::io::duplex(1 << 20);
        let server = Arc::new(Server::default());
        let own = Arc::clone(&server);
        let served = tokio::spawn(async move {
            let (reader, writer) = tokio::io::split(far);
            let stream = tokio::io::join(reader, Counting(writer, Arc::clone(&own)));
            serve_connection(stream, |call| own.start(call), own.stop.notified()).await
        });
        let (sender, connection) = h2::client::handshake(near).await.unwrap();
        tokio::spawn(connection);
        until_idle().await;
        Client {
            sender,
            server,
            served,
        }
    }

    fn open(
        &self,
        method: &str,
        (name, value): (&str, &str),
    ) -> (ResponseFuture, SendStream<Bytes>) {
        let request = http::Request::post(format!("http://test/Test/{method}"));
        let request = request.header(CONTENT_TYPE, "application/grpc");
        let request = request.header(name, value).body(()).unwrap();
        self.sender.clone().send_request(request, false).unwrap()
    }

    fn send(&self, method: &str, encoding: &str, chunks: &[&[u8]]) -> ResponseFuture {
        let (response, mut stream) = self.open(method, ("grpc-encoding", encoding));
        for chunk in chunks {
            stream.send_data(chunk.to_vec().into(), false).unwrap();
        }
        stream.send_data(Bytes::new(), true).unwrap();
        response
    }

    fn call(&self, method: &str, text: &str) -> ResponseFuture {
        self.send(method, "identity", &[&body(text)])
    }
}

/// A paused clock advances only when no task can run.
async fn until_idle() {
    tokio::time::sleep(Duration::from_millis(1)).await;
}

fn body(text: &str) -> Vec<u8> {
    let mut body = Vec::new();
    encode(&text.to_owned(), &mut body);
    body
}

fn gzipped(text: &str) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Default::default());
    encoder.write_all(&body(text)[5..]).unwrap();
    let message = encoder.finish().unwrap();
    [&[1][..], &(message.len() as u32).to_be_bytes(), &message].concat()
}

async fn answer(response: ResponseFuture) -> Result<Vec<u8>, Code> {
    let (head, mut stream) = response.await.unwrap().into_parts();
    assert_eq!(head.headers["content-type"], "application/grpc");
    if let Some(status) = Status::from_header_map(&head.headers) {
        return Err(status.code());
    }
    let mut body = Vec::new();
    while let Some(chunk) = stream.data().await {
        body.extend(chunk.unwrap());
    }
    assert_eq!(
        stream.trailers().await.unwrap().unwrap()["grpc-status"],
        "0"
    );
    Ok(body)
}

#[tokio::test(start_paused = true)]
async fn answers_that_are_ready_together_take_one_write() {
    let client = Client::connect().await;
    client.server.writes.store(0, Ordering::Relaxed);
    let text = "x".repeat(1_500);
    let calls = ["Wait", "Poll", "Wait", "Poll"].map(|method| client.call(method, &text));
    until_idle().await;
    client.server.release.notify_waiters();
    assert_eq!(join_all(calls.map(answer)).await, vec![Ok(body(&text)); 4]);
    assert_eq!(client.server.writes.load(Ordering::Relaxed), 1);
}

#[tokio::test(start_paused = true)]
async fn request_may_be_split_anywhere() {
    let client = Client::connect().await;
    for whole in [body("hello"), gzipped("hello")] {
        for at in 0..whole.len() {
            let response = client.send("Echo", "gzip", &[&whole[..at], &whole[at..]]);
            assert_eq!(answer(response).await, Ok(body("hello")), "{at}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn bad_requests_and_panics_fail_only_their_calls() {
    let client = Client::connect().await;
    let large = "x".repeat(BYTES_MAX);
    for (encoding, sent, code) in [
        ("identity", Vec::new(), Code::Internal),
        ("identity", body("cut")[..7].to_vec(), Code::Internal),
        ("identity", body("twice").repeat(2), Code::Internal),
        ("identity", vec![0, 0, 0, 0, 1, 0xff], Code::Internal),
        ("identity", gzipped("a"), Code::Internal),
        (
            "identity",
            body(&large)[..5].to_vec(),
            Code::ResourceExhausted,
        ),
        ("gzip", gzipped(&large), Code::ResourceExhausted),
        ("gzip", vec![1, 0, 0, 0, 1, 0], Code::Internal),
        ("gzip", vec![2, 0, 0, 0, 0], Code::Internal),
        ("zstd", body("a"), Code::Unimplemented),
    ] {
        let response = client.send("Echo", encoding, &[&sent]);
        assert_eq!(answer(response).await, Err(code), "{sent:?}");
    }
    let (stalled, _open) = client.open("Echo", ("grpc-timeout", "1S"));
    assert_eq!(answer(stalled).await, Err(Code::Cancelled));
    assert!(client.call("Echo", "panic").await.unwrap_err().is_reset());
    let largest = &large[3..];
    assert_eq!(
        answer(client.call("Echo", largest)).await,
        Ok(body(largest))
    );
}

#[tokio::test(start_paused = true)]
async fn cancelled_calls_drop_their_handlers() {
    let client = Client::connect().await;
    let with_headers = client.call("Poll", "a").await.unwrap();
    let calls = ["Wait", "Poll", "Endless"].map(|method| client.call(method, "a"));
    until_idle().await;
    assert_eq!(client.server.running(), 4);
    drop((with_headers, calls));
    until_idle().await;
    assert_eq!(client.server.running(), 0);
}

#[tokio::test(start_paused = true)]
async fn stream_advances_only_as_its_client_reads() {
    let client = Client::connect().await;
    let response = client.call("Endless", &"x".repeat(1_000));
    let mut stream = response.await.unwrap().into_body();
    until_idle().await;
    let streamed = || client.server.streamed.load(Ordering::Relaxed);
    assert!(streamed() <= 132, "the client's window and two chunks");
    while streamed() < 1_000 {
        let chunk = stream.data().await.unwrap().unwrap();
        stream.flow_control().release_capacity(chunk.len()).unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn open_call_outlasts_pings_and_the_stop() {
    let client = Client::connect().await;
    let open = client.call("Wait", "a");
    tokio::time::sleep(KEEP_ALIVE_INTERVAL * 10).await;
    client.server.stop.notify_one();
    until_idle().await;
    client.server.release.notify_one();
    assert_eq!(answer(open).await, Ok(body("a")));
    client.served.await.unwrap().unwrap();
}

#[tokio::test(start_paused = true)]
async fn client_that_answers_no_ping_is_disconnected() {
    let (mut near, far) = tokio::io::duplex(1 << 10);
    near.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        .await
        .unwrap();
    let served = serve_connection(far, |_| unreachable!(), pending()).await;
    assert_eq!(served.unwrap_err().kind(), io::ErrorKind::TimedOut);
}

#[tokio::test(start_paused = true)]
async fn idle_and_blocked_streams_end_at_their_deadline() {
    let client = Client::connect().await;
    for method in ["Poll", "Endless"] {
        let (response, mut request) = client.open(method, ("grpc-timeout", "5S"));
        request.send_data(body("a").into(), true).unwrap();
        let mut stream = response.await.unwrap().into_body();
        for running in [1, 0] {
            tokio::time::sleep(Duration::from_secs(3)).await;
            assert_eq!(client.server.running(), running, "{method}");
        }
        while let Some(chunk) = stream.data().await {
            stream
                .flow_control()
                .release_capacity(chunk.unwrap().len())
                .unwrap();
        }
        let trailers = stream.trailers().await.unwrap().unwrap();
        assert_eq!(
            Status::from_header_map(&trailers).unwrap().code(),
            Code::DeadlineExceeded
        );
    }
}

#[tokio::test(start_paused = true)]
async fn requests_that_are_not_grpc_get_an_http_error() {
    let mut client = Client::connect().await;
    for (method, content_type, expected) in [
        ("GET", None, 415),
        ("POST", Some("text/plain"), 415),
        ("POST", Some("application/grpc-web"), 415),
        ("GET", Some("application/grpc"), 405),
        ("POST", Some("application/grpc+proto"), 200),
        ("POST", Some("Application/gRPC; charset=utf-8"), 200),
    ] {
        let mut request = http::Request::builder().method(method);
        if let Some(value) = content_type {
            request = request.header(CONTENT_TYPE, value);
        }
        let request = request.uri("http://test/Test/Echo").body(()).unwrap();
        let (response, _) = client.sender.send_request(request, true).unwrap();
        assert_eq!(
            response.await.unwrap().status(),
            expected,
            "{content_type:?}"
        );
    }
}
