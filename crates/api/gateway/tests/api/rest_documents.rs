//! Documents over REST.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod cluster;
mod import;
mod transfers;

use serde_json::json;
use skep_gateway::GatewayConfig;
use skep_state::Op;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use self::cluster::{Cluster, with_directory};
use crate::support::rest::{Answer, Rest};

const KIND: &str = "multipart/form-data; boundary=b";

async fn start() -> (Rest, Cluster) {
    let cluster = Cluster::new();
    (cluster.serve(GatewayConfig::default()).await, cluster)
}

async fn upload(rest: &Rest, id: &str, content: &str, metadata: &str) -> Answer {
    let body = part("name=file", "text/plain", content)
        + &part("name=metadata", "application/json", metadata)
        + "--b--";
    rest.call_as(
        KIND,
        "POST",
        &format!("/v2/documents?documentId={id}"),
        &body,
    )
    .await
}

async fn content(rest: &Rest, id: &str) -> String {
    rest.text("GET", &format!("/v2/documents/{id}"), "").await.1
}

async fn status(rest: &Rest, method: &str, id: &str) -> u16 {
    rest.call(method, &format!("/v2/documents/{id}"), "")
        .await
        .status
}

fn part(disposition: &str, kind: &str, content: &str) -> String {
    format!(
        "--b\r\nContent-Disposition: form-data; {disposition}\r\nContent-Type: {kind}\r\n\r\n{content}\r\n"
    )
}

#[tokio::test]
async fn uploaded_document_is_read_back_and_deleted() {
    let (rest, _) = start().await;
    let metadata = r#"{"customProperties": {"a": [1]}, "processInstanceKey": "7", "expiresAt": "2999-01-01T00:00Z"}"#;
    let body = part(
        "name=\"file\"; filename=\"a.json\"",
        "application/json",
        "{\"x\":1}",
    ) + &part("name=\"metadata\"", "application/json", metadata)
        + "--b--";
    let answer = rest.call_as(KIND, "POST", "/v2/documents", &body).await;
    assert_eq!(answer.status, 201, "{:?}", answer.body);
    let expected = json!({
        "contentType": "application/json", "fileName": "a.json", "expiresAt": "2999-01-01T00:00:00.000Z", "size": 7,
        "processDefinitionId": null, "processInstanceKey": "7", "customProperties": {"a": [1]},
    });
    assert_eq!(answer.body["metadata"], expected);
    let (id, hash) = (&answer.body["documentId"], &answer.body["contentHash"]);
    let path = format!("/v2/documents/{}", id.as_str().unwrap());
    let right = format!("{path}?contentHash={}", hash.as_str().unwrap());
    for path in [&path, &right] {
        let answer = rest.call("GET", path, "").await;
        assert_eq!(
            (&*answer.kind, &answer.body),
            ("application/json", &json!({"x": 1}))
        );
    }
    let wrong = format!("{path}?contentHash=0");
    assert_eq!(rest.call("GET", &wrong, "").await.status, 400);
    assert_eq!(
        rest.call("POST", &format!("{path}/links"), "{}")
            .await
            .status,
        400
    );
    assert_eq!(rest.call("DELETE", &path, "").await.status, 204);
    assert_eq!(rest.call("GET", &path, "").await.status, 404);
}

#[tokio::test]
async fn chosen_id_is_taken_once_and_is_no_path() {
    let directory = tempfile::tempdir().unwrap();
    let config = with_directory(Some(&directory.path().join("documents")));
    let rest = Cluster::new().serve(config).await;
    let body = part("name=\"file\"", "text/plain", "x") + "--b--";
    let path = "/v2/documents?documentId=..%2F..%2Fa";
    assert_eq!(rest.call_as(KIND, "POST", path, &body).await.status, 201);
    assert_eq!(rest.call_as(KIND, "POST", path, &body).await.status, 409);
    assert_eq!(
        rest.call("GET", "/v2/documents/..%2F..%2Fa", "")
            .await
            .status,
        200
    );
    assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 0);
}

#[tokio::test]
async fn bad_document_of_several_is_named_and_the_others_are_stored() {
    let (rest, _) = start().await;
    let file = |name: &str| {
        part(
            &format!("name=\"files\"; filename=\"{name}\""),
            "text/plain",
            "x",
        )
    };
    let metadata = |text: &str| part("name=\"metadataList\"", "application/json", text);
    let bad = r#"{"expiresAt": "tomorrow"}"#;
    let body = file("a") + &file("b") + &metadata("{}") + &metadata(bad) + "--b--";
    let answer = rest
        .call_as(KIND, "POST", "/v2/documents/batch", &body)
        .await;
    assert_eq!(answer.status, 207);
    assert_eq!(
        answer.body["createdDocuments"].as_array().map(Vec::len),
        Some(1)
    );
    let failed = &answer.body["failedDocuments"][0];
    assert_eq!(
        (&failed["fileName"], &failed["status"]),
        (&json!("b"), &json!(400))
    );
    let fewer = file("a") + &file("b") + &metadata("{}") + "--b--";
    assert_eq!(
        rest.call_as(KIND, "POST", "/v2/documents/batch", &fewer)
            .await
            .status,
        400
    );
}

#[tokio::test]
async fn metadata_comes_from_the_list_or_else_from_headers() {
    let (rest, _) = start().await;
    let file = part(
        "name=files; filename=part\r\nX-Document-Metadata: {\"fileName\": \"header\"}",
        "a/b",
        "x",
    );
    let list = |text| part("name=metadataList", "application/json", text);
    for (metadata, names) in [
        (String::new(), ["header", "header"]),
        (list(r#"{"fileName": "1"}"#) + &list("{}"), ["1", "part"]),
        (
            list(r#"[{"fileName": "1"}, {"fileName": "2"}]"#),
            ["1", "2"],
        ),
    ] {
        let body = format!("{file}{metadata}{file}--b--");
        let answer = rest
            .call_as(KIND, "POST", "/v2/documents/batch", &body)
            .await;
        let name =
            |place: usize| answer.body["createdDocuments"][place]["metadata"]["fileName"].clone();
        assert_eq!([name(0), name(1)], names);
    }
}

#[tokio::test]
async fn empty_metadata_is_absent_and_bad_metadata_is_refused() {
    let (rest, _) = start().await;
    let answer = upload(&rest, "a", "x", r#"{"contentType": "", "fileName": ""}"#).await;
    let metadata = &answer.body["metadata"];
    assert_eq!(
        [&metadata["contentType"], &metadata["fileName"]],
        ["text/plain", "a"]
    );
    let answer = upload(&rest, "b", "x", r#"{"customProperties": {"a": 1e999}}"#).await;
    assert_eq!(answer.status, 400);
    assert!(answer.detail().contains("customProperties"));
}

#[tokio::test]
async fn id_comes_from_the_query_or_from_a_field() {
    let (rest, _) = start().await;
    assert_eq!(upload(&rest, "a+b%2Bc", "x", "{}").await.status, 201);
    assert_eq!(content(&rest, "a%20b+c").await, "x");
    // About half of the uploads that precede their id begin on the other partition.
    for number in 0..24 {
        let id = number.to_string();
        let mut parts = [
            part("name=documentId", "text/plain", &id),
            part("name=file", "a/b", &id),
        ];
        parts.rotate_left(number.min(1));
        let answer = rest
            .call_as(KIND, "POST", "/v2/documents", &(parts.concat() + "--b--"))
            .await;
        assert_eq!((answer.status, content(&rest, &id).await), (201, id));
    }
}

#[tokio::test]
async fn latin_1_form_is_read_in_chunks_of_any_size() {
    let (rest, _) = start().await;
    let body = b"preamble\r\n--b\r\nContent-Disposition: form-data; name=files; filename=\"\xdcbersicht.pdf\"\r\n\
                 X-Document-Metadata: {\"customProperties\":{\"k\":\"\xe4\"}}\r\n\r\n\r\n--a\r\n-\r\n--b--\r\n";
    for size in 1..12 {
        let mut request = format!(
            "POST /v2/documents?documentId={size} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\
             content-type: {KIND}\r\ntransfer-encoding: chunked\r\n\r\n"
        )
        .into_bytes();
        for chunk in body.chunks(size).chain([&b""[..]]) {
            request.extend([format!("{:x}\r\n", chunk.len()).as_bytes(), chunk, b"\r\n"].concat());
        }
        let mut connection = TcpStream::connect(&rest.address).await.unwrap();
        connection.write_all(&request).await.unwrap();
        let mut answer = String::new();
        connection.read_to_string(&mut answer).await.unwrap();
        assert!(
            answer.contains("Übersicht.pdf") && answer.contains(r#"{"k":"ä"}"#),
            "{answer}"
        );
        assert_eq!(content(&rest, &size.to_string()).await, "\r\n--a\r\n-");
    }
}

#[tokio::test]
async fn form_cannot_fill_the_memory() {
    let config = GatewayConfig {
        max_message_size: 64 << 10,
        ..GatewayConfig::default()
    };
    let rest = Cluster::new().serve(config).await;
    let long = "x".repeat(65 << 10);
    for (parts, detail) in [
        (part("name=files", &long, ""), "bytes of headers"),
        (part("name=metadataList", "a/b", &long), "maxMessageSize"),
        (
            part("name=files", "a/b", "").repeat(51),
            "more than 50 parts",
        ),
    ] {
        let answer = rest
            .call_as(KIND, "POST", "/v2/documents/batch", &(parts + "--b--"))
            .await;
        assert!(answer.detail().contains(detail), "{}", answer.body);
    }
}

#[tokio::test]
async fn state_of_feature_level_3_is_read() {
    let (rest, cluster) = start().await;
    let piece = "x".repeat(32 << 10);
    let whole = format!("{piece}y");
    let (id, hash) = (blake3::hash(b"b"), blake3::hash(whole.as_bytes()));
    let names = format!("\x0a\x01b\x1a\x01u\x22\x40{hash}").into_bytes();
    let pairs = [
        (
            format!("\x67\0\0\0\0\0\0{id}\0\0{hash}\0\0"),
            [&names[..], b"\x28\x81\x80\x02"].concat(),
        ),
        (
            "\x68u\0\0".to_owned(),
            [&b"\x08\x81\x80\x02\x1a\x48"[..], &names].concat(),
        ),
        ("\x6au\0\0\0\0\0\0\0\0\0\0".to_owned(), piece.into_bytes()),
        ("\x6au\0\0\0\0\0\0\0\0\0\x01".to_owned(), b"y".to_vec()),
    ];
    let writes = pairs.map(|(key, value)| (bytes::Bytes::from(key), Op::Put(value.into())));
    cluster.lock().states[0].1.apply(writes);
    assert!(content(&rest, "b").await == whole);
    assert_eq!(status(&rest, "DELETE", "b").await, 204);
    assert_eq!(cluster.lock().entries(), 0);
}
