//! The upgrade from document directories.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use skep_gateway::{finish_document_import, import_documents};
use skep_protocol::{DocumentIntent, FeatureLevel};
use tempfile::{TempDir, tempdir};

use super::cluster::{Cluster, with_directory};
use super::{content, status, upload};
use crate::support::rest::Rest;

/// A gateway whose directory has these documents.
async fn gateway(cluster: &Cluster, documents: &[(&str, &str)]) -> (Rest, TempDir) {
    let directory = tempdir().unwrap();
    let rest = cluster.serve(with_directory(Some(directory.path()))).await;
    for (id, text) in documents {
        assert_eq!(upload(&rest, id, text, "{}").await.status, 201);
        assert_eq!(content(&rest, id).await, *text);
    }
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
    let cluster = Cluster::new(FeatureLevel::V2);
    let documents = [("a", "1"), ("b", "2"), ("c", "3"), ("d", "4")];
    let (own, directory) = gateway(&cluster, &documents).await;
    assert_eq!(status(&own, "DELETE", "d").await, 204);
    cluster.lock().level = FeatureLevel::V3;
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

    // A gateway that has just started does not fall back to the directory.
    cluster.lock().level = FeatureLevel::V2;
    let restarted = cluster.serve(with_directory(Some(directory.path()))).await;
    assert_eq!(status(&restarted, "GET", "a").await, 503);
}

#[tokio::test]
async fn same_id_in_two_directories_loses_nothing() {
    let cluster = Cluster::new(FeatureLevel::V2);
    let (first, _one) = gateway(&cluster, &[("a", "1")]).await;
    let (second, _two) = gateway(&cluster, &[("a", "2"), ("b", "same")]).await;
    let expiring = r#"{"expiresAt": "2999-01-01T00:00Z"}"#;
    assert_eq!(upload(&first, "b", "same", expiring).await.status, 201);
    cluster.lock().level = FeatureLevel::V3;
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
    let cluster = Cluster::new(FeatureLevel::V2);
    let (_own, directory) = gateway(&cluster, &[("a", "1"), ("b", "2")]).await;
    cluster.lock().level = FeatureLevel::V3;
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
    let cluster = Cluster::new(FeatureLevel::V2);
    let (own, directory) = gateway(&cluster, &[("a", "1"), ("b", "2"), ("c", "3")]).await;
    let path = |id: &str| {
        directory
            .path()
            .join(format!("{}.document", blake3::hash(id.as_bytes())))
    };
    std::fs::write(path("a"), "{").unwrap();
    std::fs::write(path("b"), std::fs::read_to_string(path("b")).unwrap() + "x").unwrap();
    cluster.lock().level = FeatureLevel::V3;
    import(&cluster, directory.path(), 3).await;
    std::fs::write(path("c"), "{").unwrap();
    assert_eq!(content(&own, "c").await, "3");
    for id in ["a", "b"] {
        assert_eq!(status(&own, "GET", id).await, 500);
        assert_eq!(status(&own, "DELETE", id).await, 204);
        assert_eq!(status(&own, "GET", id).await, 404);
    }
}
