//! Signing in to the web console of a whole broker, and the stream of changes.
#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use crate::common::cluster::Cluster;
use crate::common::{Place, Running, SKEP};

/// Only a hanging test takes this long.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A browser's connection, with what has come on it and was not read yet.
struct Connection(TcpStream, String);

impl Connection {
    fn open(port: u16, method: &str, path: &str, (lines, body): (&str, &str)) -> Connection {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let length = body.len();
        let request = format!(
            "{method} {path} HTTP/1.1\r\nhost: x\r\n{lines}content-length: {length}\r\n\r\n{body}"
        );
        stream.write_all(request.as_bytes()).unwrap();
        Connection(stream, String::new())
    }

    /// What comes up to this text.
    fn until(&mut self, end: &str) -> String {
        loop {
            if let Some((found, rest)) = self.1.split_once(end) {
                let found = found.to_owned();
                self.1 = rest.to_owned();
                return found;
            }
            let mut bytes = [0; 4096];
            let read = self.0.read(&mut bytes).unwrap();
            assert!(read > 0, "the connection ended after {:?}", self.1);
            self.1 += std::str::from_utf8(&bytes[..read]).unwrap();
        }
    }
}

#[test]
fn whoever_signs_in_hears_of_changes_as_they_happen() {
    let mut place = Place::without_store(1);
    let rest = place.serve_rest();
    for (name, value) in [("MODE", "BASIC"), ("BASIC_USERS", "demo:sesame")] {
        let below = "ZEEBE_BROKER_GATEWAY_SECURITY_AUTHENTICATION";
        place.set(&format!("{below}_{name}"), value);
    }
    let broker = place.start();
    let head = |method: &str, path: &str, given: (&str, &str)| {
        let mut connection = Connection::open(rest, method, path, given);
        connection.until("\r\n\r\n")
    };
    let page = head("GET", "/incidents", ("", ""));
    assert!(page.starts_with("HTTP/1.1 200"), "{page}");
    assert!(page.contains("content-security-policy: "), "{page}");
    assert!(head("GET", "/v2/changes", ("", "")).starts_with("HTTP/1.1 401"));

    let credentials = r#"{"username": "demo", "password": "sesame"}"#;
    let signed_in = head("POST", "/sign-in", ("", credentials));
    let cookie = signed_in.split("set-cookie: ").nth(1).expect(&signed_in);
    let (cookie, _) = cookie.split_once(';').unwrap();
    let lines = format!("cookie: {cookie}\r\nx-skep-request: 1\r\n");

    let mut changes = Connection::open(rest, "GET", "/v2/changes", (&lines, ""));
    for number in 0..3 {
        changes.until("event: change\n");
        let message = format!(r#"{{"name": "{number}", "correlationKey": "a"}}"#);
        let published = head("POST", "/v2/messages/publication", (&lines, &message));
        assert!(published.starts_with("HTTP/1.1 200"), "{published}");
    }
    // The stream does not hold up the broker's end.
    assert_eq!(broker.stop(), Some(0));
}

#[test]
fn standalone_gateway_hears_of_changes_on_all_brokers() {
    let mut cluster = Cluster::new(2, 2, 1);
    cluster.set("ZEEBE_BROKER_GATEWAY_ENABLE", "false");
    let contact = cluster.places[0].variable("ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT");
    let contact = format!("127.0.0.1:{contact}");
    let mut front = Place::without_store(1);
    let rest = front.serve_rest();
    let port = front
        .variable("ZEEBE_BROKER_GATEWAY_NETWORK_PORT")
        .to_owned();
    front.set("ZEEBE_GATEWAY_NETWORK_PORT", &port);
    front.set("ZEEBE_GATEWAY_NETWORK_HOST", "127.0.0.1");
    front.set("ZEEBE_GATEWAY_CLUSTER_INITIALCONTACTPOINTS", &contact);
    let mut gateway = Running::spawn_until(front.command(SKEP).arg("gateway"), "looks for brokers");
    let brokers = cluster.start();
    gateway.line("the gateway is running");

    for partition in [1_i64, 2] {
        let path = format!("/v2/changes?processInstanceKey={}", (partition << 51) + 1);
        let mut changes = Connection::open(rest, "GET", &path, ("", ""));
        let complete = "event: change\ndata: {\"behindMs\":0}\n";
        changes.until(complete);
        // Some of them go to each partition.
        for key in 0..20 {
            let message = format!(r#"{{"name": "a", "correlationKey": "{key}"}}"#);
            let mut published =
                Connection::open(rest, "POST", "/v2/messages/publication", ("", &message));
            assert_eq!(published.until("\r\n"), "HTTP/1.1 200 OK");
        }
        changes.until(complete);
    }
    assert_eq!(gateway.stop(), Some(0));
    drop(brokers);
}
