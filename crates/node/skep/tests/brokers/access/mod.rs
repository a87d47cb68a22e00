//! Authorizations and tenants at the REST and gRPC APIs of a real broker.

mod calls;
mod changes;
mod identity;
mod matrix;
mod objects;
mod protection;
mod tenant_data;
mod workers;

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use serde_json::{Value, json};

use crate::common::{Place, TIMEOUT};

/// A broker with both checks, the user `admin`, and its tenant `north`.
fn secured(mut place: Place) -> (Place, Api) {
    for (name, value) in [
        ("AUTHENTICATION_METHOD", "basic"),
        ("MULTITENANCY_CHECKSENABLED", "true"),
        ("INITIALIZATION_USERS_0_USERNAME", "admin"),
        ("INITIALIZATION_USERS_0_PASSWORD", PASSWORD),
        ("INITIALIZATION_DEFAULTROLES_ADMIN_USERS_0", "admin"),
        ("INITIALIZATION_TENANTS_0_TENANTID", "north"),
        ("INITIALIZATION_TENANTS_0_NAME", "North"),
        ("INITIALIZATION_TENANTS_0_USERS", "admin"),
    ] {
        place.set(&format!("CAMUNDA_SECURITY_{name}"), value);
    }
    // Some tests mix such nodes with open ones.
    place.set("ZEEBE_BROKER_CLUSTER_TRUSTNETWORK", "true");
    let api = Api(place.serve_rest());
    (place, api)
}

/// A standalone gateway for such a broker.
fn gateway_of(place: &Place) -> (Place, Api) {
    let (mut front, api) = secured(Place::without_store(1));
    let port = front
        .variable("ZEEBE_BROKER_GATEWAY_NETWORK_PORT")
        .to_owned();
    let contact = place.variable("ZEEBE_BROKER_NETWORK_INTERNALAPI_PORT");
    front.set("ZEEBE_GATEWAY_NETWORK_PORT", &port);
    front.set("ZEEBE_GATEWAY_NETWORK_HOST", "127.0.0.1");
    front.set(
        "ZEEBE_GATEWAY_CLUSTER_INITIALCONTACTPOINTS",
        &format!("127.0.0.1:{contact}"),
    );
    (front, api)
}

const PASSWORD: &str = "correct horse";
/// Sends no credentials.
const ANONYMOUS: &str = "anonymous";

fn credentials(user: &str) -> Option<String> {
    let encoded = BASE64_STANDARD.encode(format!("{user}:{PASSWORD}"));
    (user != ANONYMOUS).then(|| format!("Basic {encoded}"))
}

/// The port of a REST API.
#[derive(Clone, Copy)]
struct Api(u16);

impl Api {
    /// Sends `METHOD PATH` with JSON or a [`form`]. Of a stream, only the status is read.
    fn send(self, user: &str, request: &str, body: &str) -> (u16, Value) {
        let mut stream = TcpStream::connect(("127.0.0.1", self.0)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let kind = match body.starts_with("--") {
            true => "multipart/form-data; boundary=part",
            false => "application/json",
        };
        let header = credentials(user).map(|it| format!("authorization: {it}\r\n"));
        let (header, length) = (header.unwrap_or_default(), body.len());
        let whole = format!(
            "{request} HTTP/1.0\r\nhost: localhost\r\n{header}content-type: {kind}\r\ncontent-length: {length}\r\n\r\n{body}"
        );
        stream.write_all(whole.as_bytes()).unwrap();
        let (mut reader, mut head, mut body) =
            (BufReader::new(stream), String::new(), String::new());
        while reader.read_line(&mut head).unwrap() > 2 {}
        if !head.contains("text/event-stream") {
            reader.read_to_string(&mut body).unwrap();
        }
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        (status, serde_json::from_str(&body).unwrap_or(body.into()))
    }

    /// A request of `admin` that must succeed.
    #[track_caller]
    fn admin(self, request: &str, body: &str) -> Value {
        let (status, answer) = self.send("admin", request, body);
        assert!(status < 300, "{request} {body}: {answer}");
        answer
    }

    /// Waits until identity can be changed, which needs the feature level.
    fn create_south(self) {
        let south = r#"{"tenantId": "south", "name": "South"}"#;
        eventually("south", || {
            (self.send("admin", "POST /v2/tenants", south).0 == 201).then_some(())
        });
    }

    fn create_user(self, user: &str, tenant: &str) {
        let body = json!({"username": user, "password": PASSWORD});
        self.admin("POST /v2/users", &body.to_string());
        self.admin(&format!("PUT /v2/tenants/{tenant}/users/{user}"), "");
    }

    /// Returns the request that revokes the grant.
    fn grant(self, user: &str, on: &str, permission: &str, id: &str) -> String {
        let body = json!({"ownerType": "USER", "ownerId": user, "resourceType": on, "resourceId": id, "permissionTypes": [permission]});
        let created = self.admin("POST /v2/authorizations", &body.to_string());
        format!(
            "DELETE /v2/authorizations/{}",
            text(&created["authorizationKey"])
        )
    }
}

/// A multipart body with files, for the tenant `north` if it is a deployment.
fn form(field: &str, files: &[(&str, &str)]) -> String {
    const PART: &str = "--part\r\ncontent-disposition: form-data; name=";
    let mut body = String::new();
    for (name, content) in files {
        body += &format!("{PART}\"{field}\"; filename=\"{name}\"\r\n\r\n{content}\r\n");
    }
    if field == "resources" {
        body += &format!("{PART}\"tenantId\"\r\n\r\nnorth\r\n");
    }
    body + "--part--\r\n"
}

/// A file beside this one.
fn data(name: &str) -> String {
    skep_reference::source(&format!("crates/node/skep/tests/brokers/access/{name}"))
}

#[track_caller]
fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

#[track_caller]
fn eventually<T>(what: &str, mut attempt: impl FnMut() -> Option<T>) -> T {
    let end = std::time::Instant::now() + TIMEOUT;
    loop {
        if let Some(found) = attempt() {
            return found;
        }
        assert!(std::time::Instant::now() < end, "timed out: {what}");
        std::thread::sleep(crate::common::PAUSE);
    }
}
