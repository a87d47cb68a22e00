//! The stream of changes: who is told what, and when the brokers are asked.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::sync::Arc;
use std::time::Duration;

use crate::support::rest::Rest;
use crate::support::{Fake, echo, topology};
use skep_dispatch::{QueryError, Role};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// Only a hanging test takes this long.
const TIMEOUT: Duration = Duration::from_secs(60);

fn brokers() -> Arc<Fake> {
    Fake::new(2, |_, command| echo(command))
}

/// A client that listens.
struct Listening {
    connection: TcpStream,
    text: String,
}

impl Listening {
    async fn to(rest: &Rest, path: &str) -> Listening {
        let mut connection = TcpStream::connect(&rest.address).await.unwrap();
        let request = format!("GET {path} HTTP/1.1\r\nhost: x\r\n\r\n");
        connection.write_all(request.as_bytes()).await.unwrap();
        let text = String::new();
        Listening { connection, text }
    }

    /// What comes next up to this text.
    async fn until(&mut self, end: &str) -> String {
        let reading = async {
            loop {
                if let Some((found, rest)) = self.text.split_once(end) {
                    let found = found.to_owned();
                    self.text = rest.to_owned();
                    return found;
                }
                let mut bytes = [0; 1024];
                let read = self.connection.read(&mut bytes).await.unwrap();
                assert!(read > 0, "the stream ended after {:?}", self.text);
                self.text += std::str::from_utf8(&bytes[..read]).unwrap();
            }
        };
        timeout(TIMEOUT, reading).await.unwrap()
    }

    /// Name and data of the next event.
    async fn event(&mut self) -> (String, String) {
        self.until("event: ").await;
        let name = self.until("\ndata: ").await;
        (name, self.until("\n\n").await)
    }
}

fn changed() -> (String, String) {
    ("change".to_owned(), "{\"behindMs\":0}".to_owned())
}

#[tokio::test]
async fn all_who_listen_are_told_of_a_change() {
    let rest = Rest::start(brokers()).await;
    let mut all = Vec::new();
    for path in [
        "/v2/changes",
        "/v2/changes",
        "/v2/changes?processInstanceKey=4503599627370497",
    ] {
        let mut listening = Listening::to(&rest, path).await;
        let head = listening.until("\r\n\r\n").await;
        assert!(head.contains("content-type: text/event-stream"), "{head}");
        listening.event().await;
        all.push(listening);
    }
    // One that looks again only when it hears of something new.
    for position in 2..5 {
        rest.brokers.set_indexed(Ok(position));
        for listening in &mut all {
            while listening.event().await != changed() {}
        }
    }
}

#[tokio::test]
async fn added_partitions_are_followed() {
    let rest = Rest::start(brokers()).await;
    let mut listening = Listening::to(&rest, "/v2/changes").await;
    listening.event().await;
    let grown = topology(3, &[1, 2, 3], Role::Leader);
    rest.brokers.set_topology(grown);
    let path = "/v2/changes?processInstanceKey=6755399441055745";
    let mut of_added = Listening::to(&rest, path).await;
    while of_added.event().await != changed() {}
    listening.event().await;
}

#[tokio::test]
async fn nobody_is_asked_once_nobody_listens() {
    let rest = Rest::start(brokers()).await;
    assert_eq!(rest.brokers.indexed.receiver_count(), 0);
    for _ in 0..2 {
        let mut listening = Listening::to(&rest, "/v2/changes").await;
        listening.event().await;
        let both_asked = async {
            while rest.brokers.indexed.receiver_count() < 2 {
                tokio::task::yield_now().await;
            }
        };
        timeout(TIMEOUT, both_asked).await.unwrap();
        drop(listening);
        let none_asked = async {
            while rest.brokers.indexed.receiver_count() > 0 {
                tokio::task::yield_now().await;
            }
        };
        timeout(TIMEOUT, none_asked).await.unwrap();
    }
}

#[tokio::test]
async fn brokers_that_cannot_say_mean_look_again() {
    let rest = Rest::start(brokers()).await;
    let earlier = QueryError::Unavailable("an earlier release".to_owned());
    rest.brokers.set_indexed(Err(earlier));
    let mut listening = Listening::to(&rest, "/v2/changes").await;
    listening.event().await;
    for _ in 0..2 {
        let (name, data) = listening.event().await;
        assert_eq!((&*name, &*data), ("change", "{\"behindMs\":null}"));
    }
    // Once all brokers are upgraded, they can.
    rest.brokers.set_indexed(Ok(7));
    while listening.event().await.1 != "{\"behindMs\":0}" {}
}

#[tokio::test]
async fn what_nobody_answers_for_grows_older() {
    let rest = Rest::start(brokers()).await;
    rest.brokers.set_indexed(Ok(7));
    let mut listening = Listening::to(&rest, "/v2/changes").await;
    while listening.event().await.1 != "{\"behindMs\":0}" {}
    let silent = QueryError::Unavailable("no replica answers".to_owned());
    rest.brokers.set_indexed(Err(silent));
    let is_older = |data: &str| !data.contains("null") && !data.contains(":0}");
    while !is_older(&listening.event().await.1) {}
}

#[tokio::test]
async fn without_index_or_instance_there_is_no_stream() {
    let rest = Rest::start(brokers()).await;
    let instance = "/v2/changes?processInstanceKey=";
    for (key, status) in [("x", 400), ("1", 404), ("6755399441055745", 404)] {
        let answer = rest.call("GET", &format!("{instance}{key}"), "").await;
        assert_eq!(answer.status, status, "{key}: {}", answer.detail());
    }
    rest.brokers.set_indexed(Err(QueryError::Disabled));
    let answer = rest.call("GET", "/v2/changes", "").await;
    assert_eq!(answer.status, 403);
    assert!(answer.detail().contains("zeebe.broker.index.enabled"));
}
