//! Authentication of clients, by gRPC and by REST.
#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::support::rest::Rest;
use crate::support::{Fake, echo, key, start_with};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use skep_auth::{Authenticator, User};
use skep_gateway::GatewayConfig;
use skep_gateway::proto::gateway_client::GatewayClient;
use skep_gateway::proto::{CancelProcessInstanceRequest, TopologyRequest};
use skep_protocol::{Actor, ActorKind};
use skep_rest::serve_rest;
use skep_tls::{Listener, Protocol};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tonic::transport::Channel;
use tonic::{Code, Request};

/// Only a hanging test takes this long.
const TIMEOUT: Duration = Duration::from_secs(60);

fn config() -> GatewayConfig {
    let user = User {
        name: "demo".to_owned(),
        password: "secret".to_owned(),
    };
    GatewayConfig {
        authenticator: Some(Arc::new(Authenticator::basic(&[user]))),
        ..GatewayConfig::default()
    }
}

fn header(credentials: &str) -> String {
    format!("Basic {}", BASE64_STANDARD.encode(credentials))
}

#[tokio::test]
async fn calls_without_valid_credentials_are_unauthenticated() {
    let mut served = start_with(Fake::new(1, |_, _| panic!("nobody was let in")), config()).await;
    let mut asked = async |header: Option<String>| {
        let mut request = Request::new(TopologyRequest {});
        if let Some(header) = header {
            let value = header.parse().unwrap();
            request.metadata_mut().insert("authorization", value);
        }
        served.client.topology(request).await
    };
    let answer = asked(Some(header("demo:secret"))).await.unwrap();
    assert_eq!(answer.into_inner().partitions_count, 1);
    for stranger in [
        None,
        Some(header("demo:other")),
        Some("Bearer a".to_owned()),
    ] {
        let status = asked(stranger).await.unwrap_err();
        assert_eq!(status.code(), Code::Unauthenticated, "{status}");
        assert!(!status.message().is_empty());
    }
}

#[tokio::test]
async fn commands_say_who_has_given_them() {
    let brokers = Fake::new(1, |_, command| echo(command));
    let mut served = start_with(Arc::clone(&brokers), config()).await;
    let mut request = Request::new(CancelProcessInstanceRequest {
        process_instance_key: key(1, 7),
        operation_reference: None,
    });
    let credentials = header("demo:secret");
    let value = credentials.parse().unwrap();
    request.metadata_mut().insert("authorization", value);
    served
        .client
        .cancel_process_instance(request)
        .await
        .unwrap();
    let rest = Rest::start_with(Arc::clone(&brokers), config()).await;
    let path = format!("/v2/process-instances/{}/cancellation", key(1, 7));
    let credentials = format!("authorization: {credentials}");
    rest.call_with(&credentials, "POST", &path, "{}").await;
    let demo = Some(Arc::new(Actor {
        kind: ActorKind::User,
        id: "demo".to_owned(),
        tool: None,
    }));
    let given = brokers.seen().into_iter().map(|(_, command)| command.actor);
    assert_eq!(given.collect::<Vec<_>>(), [demo.clone(), demo]);
}

#[tokio::test]
async fn requests_with_invalid_credentials_get_401_and_then_429() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let brokers = Fake::new(1, |_, _| panic!("nobody was let in"));
    let (listener, never) = (
        Listener::new(listener, Protocol::Http1, None, 1000).unwrap(),
        std::future::pending(),
    );
    tokio::spawn(serve_rest(listener, config(), brokers, never));
    let asked = async |path: &str, header: Option<String>| {
        let mut stream = TcpStream::connect(address).await.unwrap();
        let header = header.map_or(String::new(), |one| format!("authorization: {one}\r\n"));
        let request =
            format!("GET {path} HTTP/1.1\r\nhost: a\r\nconnection: close\r\n{header}\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap();
        answer
    };
    let answer = asked("/v2/topology", Some(header("demo:secret"))).await;
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    for path in ["/v2/topology", "/v2/absent"] {
        let answer = asked(path, Some(header("demo:other"))).await;
        assert!(answer.starts_with("HTTP/1.1 401"), "{answer}");
        assert!(answer.contains("www-authenticate: Basic"), "{answer}");
        assert!(!answer.contains("other"), "{answer}");
    }
    // Two attempts have failed by now, each on its own connection.
    let mut guesses = (0..).map(|round| header(&format!("demo:{round}")));
    for _ in 2..10 {
        let answer = asked("/v2/topology", guesses.next()).await;
        assert!(answer.starts_with("HTTP/1.1 401"), "{answer}");
    }
    let answer = asked("/v2/topology", None).await;
    assert!(answer.starts_with("HTTP/1.1 401"), "{answer}");
    let end = Instant::now() + TIMEOUT;
    let mut refused = String::new();
    while !refused.starts_with("HTTP/1.1 429") {
        assert!(Instant::now() < end, "{refused}");
        refused = asked("/v2/topology", guesses.next()).await;
    }
    assert!(!refused.contains("www-authenticate"), "{refused}");
}

#[tokio::test]
async fn status_and_licence_need_no_credentials() {
    let brokers = Fake::new(1, |_, _| panic!("nobody was let in"));
    let rest = Rest::start_with(brokers, config()).await;
    for (path, status) in [
        ("/v2/status", 204),
        ("/v2/license", 200),
        ("/v2/topology", 401),
        ("/v2/authentication/me", 401),
    ] {
        let answer = rest.call("GET", path, "").await;
        assert_eq!(answer.status, status, "{path}");
    }
}

#[tokio::test]
async fn rate_limit_of_failed_logins_spares_authenticated_clients() {
    let brokers = Fake::new(1, |_, _| panic!("nobody was let in"));
    let mut served = start_with(brokers, config()).await;
    let asked = async |client: &mut GatewayClient<Channel>, credentials: &str| {
        let mut request = Request::new(TopologyRequest {});
        let value = header(credentials).parse().unwrap();
        request.metadata_mut().insert("authorization", value);
        client.topology(request).await
    };
    asked(&mut served.client, "demo:secret").await.unwrap();
    let address = served.address.clone();
    let mut stranger = GatewayClient::connect(address).await.unwrap();
    // The clock keeps running, and each second allows one more attempt.
    let end = Instant::now() + TIMEOUT;
    for round in 0.. {
        assert!(Instant::now() < end);
        let status = asked(&mut stranger, &format!("demo:{round}"))
            .await
            .unwrap_err();
        if status.code() == Code::ResourceExhausted {
            break;
        }
        assert_eq!(status.code(), Code::Unauthenticated, "{status}");
    }
    asked(&mut served.client, "demo:secret").await.unwrap();
}
