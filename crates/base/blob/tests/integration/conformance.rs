//! Stores without a server of their own keep the guarantees of every store. The tests of whole
//! brokers check those of clouds, with servers that `./test` installs.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::sync::Arc;

use skep_blob::testkit::conforms;
use skep_blob::{LocalBlobStore, MemoryBlobStore};

#[tokio::test]
async fn memory_conforms() {
    conforms(Arc::new(MemoryBlobStore::new()), 1_100).await;
}

#[tokio::test]
async fn a_directory_conforms() {
    let dir = tempfile::tempdir().unwrap();
    conforms(Arc::new(LocalBlobStore::open(dir.path()).unwrap()), 50).await;
    let staged = std::fs::read_dir(dir.path().join(".staging"))
        .unwrap()
        .count();
    assert_eq!(staged, 0, "no temporary file is left");
}

#[test]
fn missing_directory_is_refused_with_advice() {
    let e = LocalBlobStore::open(std::path::Path::new("/does/not/exist")).unwrap_err();
    assert!(e.to_string().contains("create it"), "{e}");
}
