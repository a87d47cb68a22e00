use std::sync::Arc;

use axum::routing::get;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;

use super::*;
use crate::identity::Protocol;

const LONG: Duration = Duration::from_secs(60 * 60);
/// Only a hanging test takes this long.
const UNTIL: Duration = Duration::from_secs(60);

async fn listening() -> (Listener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address");
    let listener = Listener::new(listener, Protocol::Http1, None, 10);
    (listener.expect("it listens"), address)
}

async fn dialled(address: SocketAddr, says: &str) -> TcpStream {
    let mut stream = TcpStream::connect(address).await.expect("it listens");
    let said = stream.write_all(says.as_bytes()).await;
    said.expect("it is connected");
    stream
}

/// Everything received until the connection ends.
async fn heard(mut stream: TcpStream) -> String {
    let mut bytes = Vec::new();
    let ended = timeout(UNTIL, stream.read_to_end(&mut bytes)).await;
    // The connection may end regularly or with an error.
    let _ = ended.expect("the connection ends");
    String::from_utf8_lossy(&bytes).into_owned()
}

#[tokio::test]
async fn unfinished_requests_end_at_the_shutdown_deadline() {
    let timeouts = Timeouts {
        head: LONG,
        idle: LONG,
        end: Duration::from_millis(10),
    };
    let (listener, address) = listening().await;
    let begun = Arc::new(Notify::new());
    let seen = Arc::clone(&begun);
    let endless = async move || {
        seen.notify_one();
        std::future::pending::<()>().await
    };
    let router = Router::new().route("/", get(endless));
    let asked = dialled(address, "GET / HTTP/1.1\r\nhost: a\r\n\r\n").await;
    let half = dialled(address, "GET / HTTP/1.1\r\n").await;
    let serving = serve(timeouts, listener, router, |_| (), begun.notified());
    assert!(timeout(UNTIL, serving).await.is_ok());
    assert_eq!(heard(asked).await, "");
    assert_eq!(heard(half).await, "");
}

#[tokio::test]
async fn request_under_way_at_shutdown_is_still_answered() {
    let timeouts = Timeouts {
        head: LONG,
        idle: LONG,
        end: LONG,
    };
    let (listener, address) = listening().await;
    let [begun, stopped] = [(); 2].map(|()| Arc::new(Notify::new()));
    let (seen, told) = (Arc::clone(&begun), Arc::clone(&stopped));
    let slow = async move || {
        seen.notify_one();
        told.notified().await;
        "late"
    };
    let router = Router::new().route("/", get(slow));
    let shutdown = async {
        begun.notified().await;
        stopped.notify_one();
    };
    let asked = dialled(address, "GET / HTTP/1.1\r\nhost: a\r\n\r\n").await;
    let serving = serve(timeouts, listener, router, |_| (), shutdown);
    assert!(timeout(UNTIL, serving).await.is_ok());
    let answer = heard(asked).await;
    assert!(answer.starts_with("HTTP/1.1 200") && answer.ends_with("late"));
}

#[tokio::test]
async fn incomplete_and_idle_http_connections_time_out() {
    let timeouts = Timeouts {
        head: Duration::from_millis(50),
        idle: Duration::from_millis(100),
        end: LONG,
    };
    let (listener, address) = listening().await;
    let router = Router::new().route("/", get(async || "there"));
    let never = std::future::pending();
    let serving = tokio::spawn(serve(timeouts, listener, router, |_| (), never));
    let half = dialled(address, "GET / HTTP/1.1\r\nhost: a\r\n").await;
    let idle = dialled(address, "GET / HTTP/1.1\r\nhost: a\r\n\r\n").await;
    assert!(!heard(half).await.contains("there"));
    assert!(heard(idle).await.ends_with("there"));
    serving.abort();
}

#[tokio::test]
async fn connection_goes_on_after_a_body_that_nobody_reads() {
    let timeouts = Timeouts {
        head: LONG,
        idle: LONG,
        end: LONG,
    };
    let (listener, address) = listening().await;
    let router = Router::new().route("/", get(async || "there"));
    let never = std::future::pending();
    let serving = tokio::spawn(serve(timeouts, listener, router, |_| (), never));
    // More than all buffers on the way hold, for a path that does not exist.
    let body = "x".repeat(12 << 20);
    let length = body.len();
    let head = format!("POST /none HTTP/1.1\r\nhost: a\r\ncontent-length: {length}\r\n\r\n");
    let next = "GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n";
    let asked = dialled(address, &format!("{head}{body}{next}")).await;
    let answers = heard(asked).await;
    assert!(answers.starts_with("HTTP/1.1 404"), "{answers}");
    assert!(answers.ends_with("there"), "{answers}");
    serving.abort();
}

#[tokio::test]
async fn idle_connection_stays_until_the_listener_is_full() {
    let timeouts = Timeouts {
        head: Duration::from_millis(50),
        idle: LONG,
        end: LONG,
    };
    let (listener, address) = listening().await;
    let router = Router::new().route("/", get(async || "there"));
    let never = std::future::pending();
    let serving = tokio::spawn(serve(timeouts, listener, router, |_| (), never));
    let request = "GET / HTTP/1.1\r\nhost: a\r\n\r\n";
    let last = "GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n";
    let mut idle = dialled(address, request).await;
    for _ in 0..2 {
        let half = dialled(address, "GET / HTTP/1.1\r\n").await;
        assert!(!heard(half).await.contains("there"));
    }
    idle.write_all(last.as_bytes()).await.expect("it is open");
    assert_eq!(heard(idle).await.matches("there").count(), 2);

    let mut crowd = Vec::new();
    for _ in 0..10 {
        crowd.push(dialled(address, request).await);
    }
    assert!(heard(dialled(address, last).await).await.ends_with("there"));
    serving.abort();
}
