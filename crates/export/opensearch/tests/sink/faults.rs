//! Failed items, limits, failover and authentication.

use std::process::Command;

use serde_json::json;
use skep_tls::testkit::Authority;
use skep_tls::{Acceptor, Protocol};

use crate::stand_in::StandIn;
use crate::*;

fn counters(server: &StandIn) -> Vec<i64> {
    server
        .column("/sequence")
        .iter()
        .map(|one| one.as_i64().unwrap() - (1 << 51))
        .collect()
}

#[test]
fn failed_item_is_repeated_whole_with_its_sequence() {
    for (status, kind) in [
        (429, "rejected_execution_exception"),
        (403, "cluster_block_exception"),
        (503, "unavailable_shards_exception"),
        (400, "index_closed_exception"),
        (400, "validation_exception"),
        (400, "mapper_parsing_exception"),
    ] {
        let server = StandIn::start();
        let mut exporter = open(&server.url, "");
        server.state().refusal = Some(("1-2", status, kind));
        assert_fails(export(&mut exporter, 1, &variables(3)), kind);
        assert!(exporter.flush().is_err());
        server.state().refusal = None;
        let mut next = open(&server.url, "");
        assert_eq!(next.state().claim, None);
        export(&mut next, 1, &variables(1)).unwrap();
        export(&mut next, 2, &variables(3)).unwrap();
        assert_eq!(counters(&server), [1, 2, 3, 4]);
        assert_eq!(server.column("/value/value"), ["1"; 4]);
        assert_eq!(reopen(&mut next), Some(4));
    }
}

#[test]
fn restore_after_an_incomplete_bulk_repeats_no_sequence() {
    let server = StandIn::start();
    server.state().refusal = Some(("1-2", 429, "busy"));
    assert_fails(export(&mut open(&server.url, ""), 1, &variables(2)), "busy");
    let mut restored = open(&server.url, "");
    restored.set_timeline(TimelineName { number: 2, id: 0xb });
    export(&mut restored, 1, &variables(2)).unwrap();
    assert_eq!(counters(&server), [1, 3, 4]);
}

#[test]
fn oversized_bulk_is_split_and_oversized_record_reduced() {
    let server = StandIn::start();
    server.state().bytes_max = Some(20_000);
    let values = [9000, 9000, 30_000, 9000].map(|length| "1".repeat(length));
    let mut exporter = open(&server.url, "");
    export(
        &mut exporter,
        1,
        &values.each_ref().map(|value| variable("a", value)),
    )
    .unwrap();
    assert_eq!(
        server.column("/value/value"),
        [&values[0], &values[1], "null", &values[3]]
    );
    assert_eq!(
        json!(server.column("/reduced")),
        json!([null, null, true, null])
    );
    assert_eq!(exporter.take_skipped(), 1);
}

#[test]
fn unavailable_and_silent_nodes_are_passed_over() {
    let (good, bad) = (StandIn::start(), StandIn::start());
    bad.answer("", 503, json!({}));
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let urls = format!(
        "{}/, {}, {}",
        good.url,
        bad.url,
        silent.local_addr().unwrap()
    );
    export(
        &mut open(&urls, "request-timeout-ms: 2000"),
        1,
        &variables(2),
    )
    .unwrap();
    assert_eq!(
        (counters(&good), bad.state().received.len()),
        (vec![1, 2], 1)
    );
}

#[test]
fn success_without_items_does_not_move_the_position() {
    let server = StandIn::start();
    server.answer("POST /_bulk", 200, json!({"items": []}));
    let mut exporter = open(&server.url, "");
    assert_fails(export(&mut exporter, 1, &variables(1)), "Check the url");
    assert_eq!(reopen(&mut exporter), None);
}

#[test]
fn restricted_user_exports_with_a_private_authority() {
    let (directory, authority) = (tempfile::tempdir().unwrap(), Authority::new("private"));
    let files = authority.sign(directory.path(), "server");
    let identity = skep_tls::Identity {
        certificate_chain: files.certificate,
        private_key: files.key,
        client_authorities: None,
    };
    let server = StandIn::restricted(Some(Acceptor::open(&identity, Protocol::Http1).unwrap()));
    server.state().credentials = vec!["authorization: Basic dXNlcjpodW50ZXIy\r\n"];
    let mut args = String::new();
    for (argument, value) in [
        (
            "security.certificatePath",
            authority.file(directory.path(), "ca").to_str().unwrap(),
        ),
        ("authentication", "{username: user, password: hunter2}"),
        ("index.createTemplate", "false"),
    ] {
        assert_fails(open_as(OPENSEARCH, &server.url, &args), argument);
        args += &format!("{argument}: {value}, ");
    }
    export(&mut open(&server.url, &args), 1, &variables(1)).unwrap();
    assert_eq!(counters(&server), [1]);
    assert!(!format!("{:?}", config(OPENSEARCH, &server.url, &args)).contains("hunter2"));
}

#[test]
fn requests_to_aws_are_signed() {
    // The keys come from the environment, so the test repeats itself in a child process.
    if std::env::var("AWS_ACCESS_KEY_ID").as_deref() != Ok("STANDIN") {
        let child = Command::new(std::env::current_exe().unwrap())
            .arg("requests_to_aws_are_signed")
            .env_clear()
            .envs(std::env::vars().filter(|(name, _)| name == "LD_LIBRARY_PATH"))
            .envs([
                ("AWS_ACCESS_KEY_ID", "STANDIN"),
                ("AWS_SECRET_ACCESS_KEY", "hunter2"),
                ("AWS_REGION", "eu-west-1"),
            ])
            .output()
            .unwrap();
        let output = String::from_utf8_lossy(&child.stdout);
        return assert!(output.contains("ok. 1 passed"), "{child:?}");
    }
    let server = StandIn::start();
    server.state().credentials = vec![
        "AWS4-HMAC-SHA256 Credential=STANDIN/",
        "/eu-west-1/es/aws4_request",
        "x-amz-content-sha256: ",
    ];
    export(
        &mut open(&server.url, "aws.enabled: true"),
        1,
        &variables(1),
    )
    .unwrap();
    assert_eq!(counters(&server), [1]);
}
