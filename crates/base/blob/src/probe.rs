//! Checks at start whether the store can be used and what it supports, instead of at the first
//! backup.

use bytes::Bytes;
use futures::StreamExt;

use crate::{BlobError, BlobErrorKind, BlobStore, PutOutcome, Result};

/// The results of the probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Capabilities {
    /// Whether a second `put_if_absent` of the same path returned `AlreadyExists`.
    pub conditional_put: bool,
    /// Whether an object could be deleted; `None` if this program deletes nothing there anyway.
    /// Backups can be taken without this permission.
    pub deletion: Option<bool>,
    /// Whether an object can be replaced, which a write-once bucket refuses.
    pub overwrite: bool,
}

/// Writes, conditionally writes again, reads, lists and deletes an object at `probe/{nonce}`.
///
/// `nonce` must be new for each call: an object that an earlier one has left would hide that writing
/// fails. Every error says which step failed and what to change. Where nothing is deleted, the
/// object remains; it is small and has its own prefix.
pub async fn probe(store: &dyn BlobStore, nonce: &str) -> Result<Capabilities> {
    let path = format!("probe/{nonce}");
    let probed = probe_at(store, &path, nonce).await;
    if let Err(error) = &probed
        && !error.is_transient()
    {
        // Some servers have written it all the same.
        let _ = store.delete(std::slice::from_ref(&path)).await;
    }
    probed
}

async fn probe_at(store: &dyn BlobStore, path: &str, nonce: &str) -> Result<Capabilities> {
    let content = Bytes::from(format!("skep probe {nonce}\n"));
    let conditional_put = probe_put(store, path, &content).await?;
    let read = store.get(path).await.map_err(|e| {
        e.explained("writing works but reading does not: allow reading objects (s3:GetObject, storage.objects.get)")
    })?;
    if read != content {
        let detail =
            "the object read back differs from the one written: another writer, or a broken store";
        return Err(BlobError::new(
            BlobErrorKind::Other,
            &store.location(),
            path,
            detail,
        ));
    }
    probe_list(store, path).await?;
    let deletion = match store.deletes() {
        false => None,
        // Even a server error here does not prevent backups.
        true => Some(store.delete(&[path.to_owned()]).await.is_ok()),
    };
    // No store forbids replacing an object that may be deleted.
    let overwrite = deletion == Some(true) || probe_overwrite(store, path, content).await?;
    Ok(Capabilities {
        conditional_put,
        deletion,
        overwrite,
    })
}

/// Whether the store accepts a new object at `probe/{nonce}`, but refuses to replace it. This takes
/// three requests. Any other failure leaves the question open, and counts as no.
pub async fn is_write_once(store: &dyn BlobStore, nonce: &str) -> bool {
    let (path, content) = (
        format!("probe/{nonce}"),
        Bytes::from_static(b"skep probe\n"),
    );
    if store.put(&path, content.clone()).await.is_err() {
        return false;
    }
    let overwrite = probe_overwrite(store, &path, content).await;
    // Where it remains, it is small and has its own prefix.
    let _ = store.delete(&[path]).await;
    overwrite == Ok(false)
}

async fn probe_overwrite(store: &dyn BlobStore, path: &str, content: Bytes) -> Result<bool> {
    match store.put(path, content).await {
        Ok(()) => Ok(true),
        Err(e) if [BlobErrorKind::Locked, BlobErrorKind::Unauthorized].contains(&e.kind()) => {
            Ok(false)
        }
        Err(e) => Err(e),
    }
}

/// Whether conditional puts work; the object exists afterwards in any case.
async fn probe_put(store: &dyn BlobStore, path: &str, content: &Bytes) -> Result<bool> {
    let advice =
        "the bucket or directory must exist and be writable (s3:PutObject, storage.objects.create)";
    match store.put_if_absent(path, content.clone()).await {
        // A store that ignores the condition creates the object twice.
        Ok(_) => match store.put_if_absent(path, content.clone()).await {
            Ok(outcome) => Ok(outcome == PutOutcome::AlreadyExists),
            Err(e) => Err(e.explained(advice)),
        },
        Err(e) if e.kind() == BlobErrorKind::NotSupported => {
            store
                .put(path, content.clone())
                .await
                .map_err(|e| e.explained(advice))?;
            Ok(false)
        }
        Err(e) => Err(e.explained(advice)),
    }
}

async fn probe_list(store: &dyn BlobStore, path: &str) -> Result<()> {
    let mut listing = store.list("probe");
    while let Some(meta) = listing.next().await {
        let meta = meta.map_err(|e| {
            e.explained("listing does not work: allow it (s3:ListBucket, storage.objects.list)")
        })?;
        if meta.path == path {
            return Ok(());
        }
    }
    let detail =
        "the object just written is missing from the listing: the store must list consistently";
    Err(BlobError::new(
        BlobErrorKind::Other,
        &store.location(),
        path,
        detail,
    ))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::MemoryBlobStore;
    use crate::testkit::{Fault, FaultyBlobStore, Op, Plan};

    #[tokio::test]
    async fn write_once_bucket_is_told_from_one_that_only_forbids_deletion() {
        let locked = |op| Plan::Every(op, Fault::Refuse(BlobErrorKind::Locked));
        let memory = Arc::new(MemoryBlobStore::new());
        let undeletable = Arc::new(FaultyBlobStore::new(memory, locked(Op::Delete)));
        assert!(probe(&*undeletable, "1").await.unwrap().overwrite);
        let write_once = FaultyBlobStore::new(undeletable, locked(Op::Put));
        assert!(!probe(&write_once, "2").await.unwrap().overwrite);
    }

    #[tokio::test]
    async fn only_a_refused_overwrite_shows_a_write_once_bucket() {
        use BlobErrorKind::{Locked, Unauthorized, Unreachable};
        for (plan, expected) in [
            (Plan::From(1, Fault::Refuse(Locked)), true),
            (Plan::From(1, Fault::Refuse(Unauthorized)), true),
            (Plan::From(1, Fault::Refuse(Unreachable)), false),
            // Read-only credentials, and Object Lock with versioning.
            (Plan::From(0, Fault::Refuse(Unauthorized)), false),
            (Plan::Every(Op::Delete, Fault::Refuse(Locked)), false),
        ] {
            let store = FaultyBlobStore::new(Arc::new(MemoryBlobStore::new()), plan.clone());
            assert_eq!(is_write_once(&store, "1").await, expected, "{plan:?}");
        }
    }
}
