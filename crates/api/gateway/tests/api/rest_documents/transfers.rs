//! Uploads and downloads of several pieces, with faults.

use skep_dispatch::BrokerError;
use skep_gateway::GatewayConfig;
use skep_protocol::values::{DOCUMENT_TRANSFER_BYTES, StoredDocument};
use skep_protocol::{Command, DocumentIntent, Key, RecordValue};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::cluster::{Cluster, with_directory};
use super::{KIND, content, part, start, status, upload};

/// Text in which no two pieces are alike.
fn text(bytes: usize) -> String {
    let mut text: String = (0..=bytes / 1000)
        .map(|line| format!("{line:09} ").repeat(100))
        .collect();
    text.truncate(bytes);
    text
}

#[tokio::test]
async fn documents_of_any_size_leave_nothing_when_deleted() {
    let (rest, cluster) = start().await;
    for size in [
        0,
        1,
        DOCUMENT_TRANSFER_BYTES,
        DOCUMENT_TRANSFER_BYTES + 1,
        7 << 20,
    ] {
        let text = text(size);
        assert_eq!(upload(&rest, "a", &text, "{}").await.status, 201);
        let records = cluster.lock().records.len();
        assert!(content(&rest, "a").await == text, "{size}");
        assert_eq!(status(&rest, "GET", "b").await, 404);
        assert_eq!(cluster.lock().records.len(), records);
        assert_eq!(status(&rest, "DELETE", "a").await, 204);
        assert_eq!(cluster.lock().entries(), 0);
    }
}

#[tokio::test]
async fn transfers_survive_lost_answers_and_back_pressure() {
    let (rest, cluster) = start().await;
    let mut attempts = 0;
    cluster.lock().network = Some(Box::new(move |partitions, partition, command| {
        attempts += 1;
        let message = String::new();
        match attempts % 3 {
            1 => Err(BrokerError::ResourceExhausted { message }),
            2 => partitions
                .execute(partition, command)
                .and(Err(BrokerError::ConnectionLost { message })),
            _ => partitions.execute(partition, command),
        }
    }));
    let text = text(DOCUMENT_TRANSFER_BYTES + 9);
    assert_eq!(upload(&rest, "a", &text, "{}").await.status, 201);
    assert!(content(&rest, "a").await == text);
    // A command and an event for two ranges and the commit.
    assert_eq!(cluster.lock().records.len(), 6);
}

#[tokio::test]
async fn download_of_deleted_or_damaged_content_is_aborted() {
    for deletes in [true, false] {
        let (rest, cluster) = start().await;
        let size = 2 * DOCUMENT_TRANSFER_BYTES;
        assert_eq!(upload(&rest, "a", &text(size), "{}").await.status, 201);
        cluster.lock().network = Some(Box::new(move |partitions, partition, command| {
            let mut answer = partitions.execute(partition, command)?;
            if let Ok(Command {
                value: RecordValue::Document(range),
                ..
            }) = &mut answer
                && !range.content.is_empty()
            {
                if deletes {
                    let value = StoredDocument::for_record(range);
                    let delete = Command::new(Key::NONE, DocumentIntent::Delete, value);
                    partitions.execute(partition, &delete)?.unwrap();
                } else {
                    range.content = vec![b'x'; range.content.len()].into();
                }
            }
            Ok(answer)
        }));
        let mut connection = TcpStream::connect(&rest.address).await.unwrap();
        let request = b"GET /v2/documents/a HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n";
        connection.write_all(request).await.unwrap();
        let mut answer = String::new();
        connection.read_to_string(&mut answer).await.unwrap();
        assert_eq!(cluster.fake.seen_of(DocumentIntent::Fetch).len(), 2);
        assert!(answer.len() < size);
        assert!(answer.is_empty() || answer.contains(&format!("content-length: {size}")));
    }
}

#[tokio::test]
async fn oversized_document_is_refused_and_removed() {
    let cluster = Cluster::new();
    let config = GatewayConfig {
        max_document_size: 1 << 20,
        ..GatewayConfig::default()
    };
    let rest = cluster.serve(config).await;
    let (fits, oversized) = (text(1 << 20), text((1 << 20) + 1));
    let answer = upload(&rest, "a", &oversized, "{}").await;
    assert!(answer.status == 413 && answer.detail().contains("documents.maxSize"));
    cluster.fake.until_seen(DocumentIntent::Abort, 1).await;
    assert_eq!(cluster.lock().entries(), 0);
    let body = part("name=files", "a/b", &oversized) + &part("name=files", "a/b", &fits) + "--b--";
    let answer = rest
        .call_as(KIND, "POST", "/v2/documents/batch", &body)
        .await;
    assert_eq!(answer.body["failedDocuments"][0]["status"], 413);
    assert_eq!(
        answer.body["createdDocuments"][0]["metadata"]["size"],
        1 << 20
    );
}

#[tokio::test]
async fn abandoned_upload_is_invisible_and_expires() {
    let (rest, cluster) = start().await;
    cluster.lock().network = Some(Box::new(|partitions, partition, command| {
        match command.intent == DocumentIntent::Abort.into() {
            true => Err(BrokerError::Timeout),
            false => partitions.execute(partition, command),
        }
    }));
    let unfinished = part("name=file", "a/b", &text(2 * DOCUMENT_TRANSFER_BYTES));
    let answer = rest
        .call_as(KIND, "POST", "/v2/documents?documentId=a", &unfinished)
        .await;
    assert_eq!((answer.status, status(&rest, "GET", "a").await), (400, 404));
    assert!(cluster.lock().entries() > 0);
    cluster.lock().time += skep_engine::limits::DOCUMENT_UPLOAD_IDLE_MS;
    assert_eq!(cluster.lock().entries(), 0);
}

#[tokio::test]
async fn stalled_upload_times_out() {
    let rest = Cluster::new().serve(with_directory(None)).await;
    let mut connection = TcpStream::connect(&rest.address).await.unwrap();
    let request = format!(
        "POST /v2/documents HTTP/1.1\r\nhost: x\r\ncontent-type: {KIND}\r\ncontent-length: 99\r\n\r\n--b"
    );
    connection.write_all(request.as_bytes()).await.unwrap();
    let mut line = [0; 12];
    connection.read_exact(&mut line).await.unwrap();
    assert_eq!(&line, b"HTTP/1.1 408");
}

#[tokio::test]
async fn expired_document_is_removed_and_frees_its_id() {
    let (rest, cluster) = start().await;
    for id in ["a", "b"] {
        let answer = upload(&rest, id, "x", r#"{"expiresAt": "1970-01-01T00:00:01Z"}"#).await;
        assert_eq!((answer.status, status(&rest, "GET", id).await), (201, 200));
    }
    cluster.lock().time = 1000;
    assert_eq!(status(&rest, "GET", "a").await, 404);
    assert_eq!(upload(&rest, "a", "x", "{}").await.status, 201);
    cluster.lock().time = i64::MAX;
    // One document, its upload and its piece.
    assert_eq!(cluster.lock().entries(), 3);
    assert_eq!(content(&rest, "a").await, "x");
}
