//! The upgrade from document directories.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use serde_json::json;
use skep_gateway::{finish_document_import, import_documents};
use skep_protocol::DocumentIntent;
use tempfile::{TempDir, tempdir};

use super::cluster::{Cluster, with_directory};
use super::{content, status, upload};
use crate::support::rest::Rest;

/// Writes a document as release 0.1.1 did.
fn write(directory: &Path, id: &str, text: &str, expires_at: Option<i64>) {
    let line = json!({
        "version": 1, "documentId": id, "contentHash": blake3::hash(text.as_bytes()).to_string(),
        "size": text.len(), "metadata": {"contentType": "text/plain", "expiresAt": expires_at},
    });
    let path = directory.join(format!("{}.document", blake3::hash(id.as_bytes())));
    std::fs::write(path, format!("{line}\n{text}")).unwrap();
}

/// A gateway whose directory has these documents.
async fn gateway(cluster: &Cluster, documents: &[(&str, &str)]) -> (Rest, TempDir) {
    let directory = tempdir().unwrap();
    for (id, text) in documents {
        write(directory.path(), id, text, None);
    }
    let rest = cluster.serve(with_directory(Some(directory.path()))).await;
    (rest, directory)
}

/// Runs the import for a number of IMPORT commands: one for each file, two if it is missing.
async fn import(cluster: &Cluster, directory: &Path, commands: usize) {
    let count = cluster.fake.seen_of(DocumentIntent::Import).len() + commands;
    tokio::select! {
        () = import_documents(with_directory(Some(directory)), Arc::new(cluster.clone())) => {}
        _ = cluster.fake.until_seen(DocumentIntent::Import, count) => {}
    }
}

#[tokio::test]
async fn deleted_documents_are_never_imported_again() {
    let cluster = Cluster::new();
    let documents = [("a", "1"), ("b", "2"), ("c", "3")];
    let (own, directory) = gateway(&cluster, &documents).await;
    assert_eq!(status(&own, "DELETE", "a").await, 204);
    assert_eq!(upload(&own, "b", "new", "{}").await.status, 409);
    import(&cluster, directory.path(), 4).await;
    let other = cluster.serve(with_directory(None)).await;
    assert_eq!(content(&other, "c").await, "3");
    assert_eq!(status(&other, "DELETE", "b").await, 204);
    let records = cluster.lock().records.len();
    import(&cluster, directory.path(), 3).await;
    assert_eq!(cluster.lock().records.len(), records);
    for id in ["a", "b", "d"] {
        assert_eq!(status(&own, "GET", id).await, 404);
        assert_eq!(status(&own, "DELETE", id).await, 404);
    }
    assert_eq!(upload(&own, "b", "new", "{}").await.status, 201);
    assert_eq!(content(&own, "b").await, "new");
}

#[tokio::test]
async fn same_id_in_two_directories_loses_nothing() {
    let cluster = Cluster::new();
    let (first, one) = gateway(&cluster, &[("a", "1")]).await;
    let (second, _two) = gateway(&cluster, &[("a", "2"), ("b", "same")]).await;
    write(one.path(), "b", "same", Some(i64::MAX - 1));
    let other = cluster.serve(with_directory(None)).await;
    for (rest, text) in [(&first, "1"), (&second, "2"), (&first, "1")] {
        assert_eq!(content(rest, "a").await, text);
        assert_eq!(content(rest, "b").await, "same");
        let by_hash = format!("a?contentHash={}", blake3::hash(text.as_bytes()));
        assert_eq!(content(&other, &by_hash).await, text);
    }
    assert_eq!(status(&other, "GET", "a").await, 409);
    cluster.lock().time = i64::MAX;
    assert_eq!(cluster.lock().entries(), 9);
    assert_eq!(content(&other, "b").await, "same");
}

#[tokio::test]
async fn finished_import_leaves_nothing_to_the_directory() {
    let cluster = Cluster::new();
    let (_own, directory) = gateway(&cluster, &[("a", "1"), ("b", "2")]).await;
    let finish = || {
        let brokers = Arc::new(cluster.clone());
        finish_document_import(directory.path(), brokers, Duration::from_secs(60))
    };
    let damaged = directory.path().join("c.document");
    std::fs::write(&damaged, "{").unwrap();
    let refusal = finish().await.unwrap_err();
    assert!(refusal.contains("move them out"), "{refusal}");
    std::fs::remove_file(damaged).unwrap();
    assert_eq!(finish().await, Ok(()));
    let other = cluster.serve(with_directory(None)).await;
    for (id, text) in [("a", "1"), ("b", "2")] {
        assert_eq!(content(&other, id).await, text);
    }
}

#[tokio::test]
async fn damaged_files_do_not_stop_the_import() {
    let cluster = Cluster::new();
    let (own, directory) = gateway(&cluster, &[("a", "1"), ("b", "2"), ("c", "3")]).await;
    let path = |id: &str| {
        directory
            .path()
            .join(format!("{}.document", blake3::hash(id.as_bytes())))
    };
    std::fs::write(path("a"), "{").unwrap();
    std::fs::write(path("b"), std::fs::read_to_string(path("b")).unwrap() + "x").unwrap();
    import(&cluster, directory.path(), 3).await;
    std::fs::write(path("c"), "{").unwrap();
    assert_eq!(content(&own, "c").await, "3");
    for id in ["a", "b"] {
        assert_eq!(status(&own, "GET", id).await, 500);
        assert_eq!(status(&own, "DELETE", id).await, 204);
        assert_eq!(status(&own, "GET", id).await, 404);
    }
}
