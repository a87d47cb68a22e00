//! A standby, and a fenced primary.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use skep_dispatch::Role;
use skep_gateway::proto::{ActivateJobsRequest, StreamActivatedJobsRequest, TopologyRequest};
use skep_protocol::node_message::SiteRole;
use skep_protocol::{JobBatchIntent, PartitionId};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tonic::Code;

use crate::support::rest::Rest;
use crate::support::*;

#[tokio::test]
async fn standby_refuses_rest_commands_and_closes_the_connection() {
    let rest = Rest::echoing().await;
    rest.brokers
        .set_topology(topology(2, &[1, 2], Role::Follower).with_site(SiteRole::Standby));
    for (path, body) in [
        ("process-instances", r#"{"processDefinitionId":"p"}"#),
        (
            "messages/publication",
            r#"{"name":"m","correlationKey":"k"}"#,
        ),
        (
            "jobs/activation",
            r#"{"type":"t","timeout":1,"maxJobsToActivate":1}"#,
        ),
    ] {
        let mut connection = TcpStream::connect(&rest.address).await.unwrap();
        let length = body.len();
        let request = format!(
            "POST /v2/{path} HTTP/1.1\r\nhost: x\r\ncontent-type: application/json\r\ncontent-length: {length}\r\n\r\n{body}"
        );
        connection.write_all(request.as_bytes()).await.unwrap();
        let mut text = String::new();
        connection.read_to_string(&mut text).await.unwrap();
        for expected in ["HTTP/1.1 503", "connection: close", "is a standby"] {
            assert!(text.contains(expected), "{text}");
        }
    }
    assert!(rest.brokers.seen().is_empty());
}

#[tokio::test]
async fn refused_grpc_call_ends_its_connection() {
    let brokers = Fake::new(1, |_, command| echo(command));
    brokers.set_topology(topology(1, &[1], Role::Leader).with_site(SiteRole::Fenced));
    let mut served = start(brokers).await;
    let stream = TcpStream::connect(served.address.trim_start_matches("http://")).await;
    let (mut client, connection) = h2::client::handshake(stream.unwrap()).await.unwrap();
    let connection = tokio::spawn(connection);
    let request = http::Request::post("http://x/gateway_protocol.Gateway/CompleteJob")
        .header("content-type", "application/grpc");
    let (answer, _) = client
        .send_request(request.body(()).unwrap(), true)
        .unwrap();
    assert_eq!(answer.await.unwrap().headers()["grpc-status"], "14");
    let _ = connection.await.unwrap();
    assert!(client.ready().await.is_err());
    served.client.topology(TopologyRequest {}).await.unwrap();
}

#[tokio::test]
async fn fence_ends_open_polls_and_streams() {
    let brokers = Fake::new(1, |_, _| batch(Vec::new()));
    let mut client = start(brokers.clone()).await.client;
    let poll = ActivateJobsRequest {
        r#type: "pay".to_owned(),
        timeout: 1_000,
        max_jobs_to_activate: 1,
        request_timeout: 60_000,
        ..Default::default()
    };
    let mut polls = Vec::new();
    for _ in 0..3 {
        polls.push(
            client
                .activate_jobs(poll.clone())
                .await
                .unwrap()
                .into_inner(),
        );
    }
    let stream = client.stream_activated_jobs(StreamActivatedJobsRequest {
        r#type: "ship".to_owned(),
        timeout: 1_000,
        ..Default::default()
    });
    let mut stream = stream.await.unwrap().into_inner();
    brokers.until_seen(JobBatchIntent::Activate, 1).await;
    brokers.set_topology(topology(1, &[1], Role::Leader).with_site(SiteRole::Fenced));
    brokers.announce_on(PartitionId(1), None);
    assert_eq!(
        stream.message().await.unwrap_err().code(),
        Code::Unavailable
    );
    for mut poll in polls {
        assert!(
            poll.message()
                .await
                .unwrap_err()
                .message()
                .contains("fenced")
        );
    }
}
