//! Immutable objects in a store that outlives the cluster: a bucket in a cloud, a directory, or
//! memory.
//!
//! Owns the small interface [`BlobStore`] that backups use, its implementations, the typed errors,
//! and the probe that determines at start what a store supports. Only `mixed` and the encryption of
//! names depend on the layout of backups.
//!
//! # Invariants
//! - A `put` is atomic: a reader sees the whole object or none, even after a crash during the call.
//! - When a `put` has returned, the object survives a power failure (as far as the store guarantees
//!   it).
//! - `put_if_absent` lets exactly one of several concurrent callers create the object. If the
//!   response to an earlier attempt was lost, a caller may receive `AlreadyExists` for its *own*
//!   object, so callers compare the content.
//! - A listing that starts after a write or delete has returned includes its effect (S3 guarantees
//!   this since 2020).
//! - No error message contains a credential, a signature or a presigned URL.
//!
//! # Deliberately absent
//! Multipart uploads (objects here have a few MiB), copy, rename, metadata, and additional retries:
//! the clients retry within `api_call_timeout`, and the caller decides about anything longer.

mod answers;
mod append_only;
mod aws_signer;
mod azure;
mod azure_container;
mod check;
mod cloud;
#[cfg(feature = "testkit")]
mod conformance;
mod connect;
mod credentials;
mod error;
mod gcs;
mod guarded;
mod local;
mod memory;
mod mixed;
mod object_lock;
mod ordered;
mod pace;
mod path;
mod probe;
mod profile;
mod provider;
mod read_only;
mod reason;
mod s3;
#[cfg(feature = "testkit")]
mod s3_checker;
mod s3_client;
mod s3_writer;
mod sealed;
#[cfg(feature = "testkit")]
pub mod testkit;
mod unusable;

use std::fmt::Debug;
use std::ops::Range;
use std::sync::Arc;
use std::time::SystemTime;

use async_trait::async_trait;
use bytes::Bytes;
use futures::stream::{BoxStream, StreamExt};

pub use append_only::AppendOnlyStore;
pub use aws_signer::AwsSigner;
pub use azure::{AzureConfig, AzureConfigError, AzureCredentials};
pub use check::{CheckOutcome, CheckReport, CheckStep, StoreCheck};
pub use cloud::CloudBlobStore;
pub use error::{BlobError, BlobErrorKind};
pub use gcs::{GcsConfig, GcsConfigError};
pub use guarded::{Guard, GuardedStore};
pub use local::LocalBlobStore;
pub use memory::MemoryBlobStore;
pub use mixed::{EncryptionGuard, hidden_backups, refuse_if_sealed, refuse_plain_writes};
pub use object_lock::{LockMode, ObjectLock};
pub use pace::due;
pub use path::{BasePath, InvalidPath};
pub use probe::{Capabilities, is_write_once, probe};
pub use profile::ProfileError;
pub use read_only::ReadOnlyStore;
pub use s3::{Credentials, S3Config, S3ConfigError, S3Encryption};
pub use sealed::{
    InvalidKey, KeyId, MasterKey, SEALED, SealedStore, add_key, has_derived_data_key, key_ids,
    remove_key, rotate_data_key,
};
pub use unusable::UnusableStore;

/// The name of directories with large, long-lived objects. Only these get a configured storage
/// class.
pub const CHUNKS: &str = "chunks";

/// The result of every call in this crate.
pub type Result<T> = std::result::Result<T, BlobError>;

/// A shared store.
pub type BlobRef = Arc<dyn BlobStore>;

/// The properties of an object that a store returns without reading it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlobMeta {
    /// Path relative to the store's base path.
    pub path: String,
    /// Length in bytes.
    pub size: u64,
    /// When the object was written, by the *store's* clock. All times of a store are comparable.
    pub modified: SystemTime,
}

/// Identifies a version of an object, if the store supports versions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Version(pub(crate) String);

/// The result of [`BlobStore::put_if_absent`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PutOutcome {
    /// This call has created the object.
    Created,
    /// The object already existed (perhaps from an earlier attempt of ours whose response was
    /// lost).
    AlreadyExists,
}

/// Objects with a relative path of `[A-Za-z0-9._-]` segments joined with `/`.
///
/// If a future is dropped, a write is either done or not done, never partly.
#[async_trait]
pub trait BlobStore: Debug + Send + Sync + 'static {
    /// The location for messages: scheme, bucket or directory, and base path. Never contains
    /// credentials.
    fn location(&self) -> String;

    /// The whole object.
    async fn get(&self, path: &str) -> Result<Bytes>;

    /// The bytes of `range` up to the end of the object; empty if the object ends before the range.
    async fn get_range(&self, path: &str, range: Range<u64>) -> Result<Bytes>;

    /// Size and time of the object.
    async fn head(&self, path: &str) -> Result<BlobMeta>;

    /// Writes the object; replaces an existing one.
    async fn put(&self, path: &str, bytes: Bytes) -> Result<()>;

    /// Writes the object unless it exists. `NotSupported` if the store cannot do this atomically.
    async fn put_if_absent(&self, path: &str, bytes: Bytes) -> Result<PutOutcome>;

    /// The object with its version, for [`BlobStore::put_if_match`].
    async fn get_versioned(&self, path: &str) -> Result<(Bytes, Version)>;

    /// Replaces the object if it still has this version; otherwise fails with `Changed`.
    async fn put_if_match(&self, path: &str, bytes: Bytes, version: &Version) -> Result<()>;

    /// All objects below the directory `prefix` (whole segments; empty for all objects), in any
    /// order. Pages are loaded as they are consumed, so the number of objects is not limited by
    /// memory.
    fn list(&self, prefix: &str) -> BoxStream<'static, Result<BlobMeta>>;

    /// The objects below the directory `prefix` whose paths sort after `after`, in ascending order.
    /// A cloud store starts the listing there, and loads pages only as they are consumed.
    /// `after` is relative to the store, like a path, but need not name an object. The default
    /// reads the whole directory, so a wrapper must forward this call.
    fn list_after(&self, prefix: &str, after: &str) -> BoxStream<'static, Result<BlobMeta>> {
        ordered::sorted(self.list(prefix), self.location(), after.to_owned())
    }

    /// Deletes the objects; missing ones count as deleted.
    async fn delete(&self, paths: &[String]) -> Result<()>;

    /// The encryption layer of this store, if it has one. A wrapper must forward this call.
    fn sealed(&self) -> Option<&SealedStore> {
        None
    }

    /// Whether this program deletes anything in this store. If not, whoever would delete old
    /// objects leaves it to a program whose keys may, and does not even begin.
    fn deletes(&self) -> bool {
        true
    }
}

/// Collects a listing, sorted by path; fails if there are more than `limit` objects.
pub async fn list_sorted(
    store: &dyn BlobStore,
    prefix: &str,
    limit: usize,
) -> Result<Vec<BlobMeta>> {
    let mut found = Vec::new();
    let mut listing = store.list(prefix);
    while let Some(meta) = listing.next().await {
        if found.len() == limit {
            let detail = format!("more than {limit} objects below this prefix");
            return Err(BlobError::new(
                BlobErrorKind::Other,
                &store.location(),
                prefix,
                detail,
            ));
        }
        found.push(meta?);
    }
    found.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(found)
}
