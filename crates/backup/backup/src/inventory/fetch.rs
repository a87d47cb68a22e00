//! Reads a chunk and checks everything known about it: its objects exist, are complete and match
//! the hashes in their names; they can be decoded and give the content with the hash in the
//! manifest; and the content matches all other properties in the manifest.
//!
//! The length of an object is not checked: a lost object that was stored again may have been
//! compressed by another version.

use bytes::Bytes;
use skep_blob::{BlobErrorKind, BlobRef, BlobStore};

use crate::background;
use crate::chunk::{
    ChunkError, ChunkInfo, PairRun, Patch, PatchRef, StoredChunk, StoredHeader, StoredObject,
    decode_pairs, decompress,
};
use crate::error::BackupError;
use crate::format::layout::ChunkName;
use crate::retry::RetryPolicy;

/// What is wrong with an object.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DamageKind {
    /// The object does not exist.
    #[error("missing")]
    Missing,
    /// The store has moved it into an archive.
    #[error("in an archive of the store, where it cannot be read")]
    Archived,
    /// It cannot be decrypted.
    #[error("damaged: it was changed, or encrypted with another key")]
    Sealed,
    /// Its bytes are damaged.
    #[error("damaged: {0}")]
    Chunk(#[from] ChunkError),
    /// It is valid but does not match the manifest.
    #[error("differs from the manifest: {0}")]
    Differs(&'static str),
}

/// Why a chunk cannot be read.
#[derive(Debug)]
pub(crate) enum FetchError {
    /// An object is missing or damaged.
    Damage {
        path: String,
        kind: DamageKind,
    },
    Other(BackupError),
}

impl StoredObject {
    pub(crate) fn name(&self) -> ChunkName {
        ChunkName {
            hash: self.hash,
            generation: self.stored.generation,
            of_index: self.stored.of_index,
        }
    }

    fn damaged(&self, kind: DamageKind) -> FetchError {
        let path = self.name().path();
        FetchError::Damage { path, kind }
    }
}

/// Reads a chunk and checks it; `next` is the first key of the following chunk.
pub(crate) async fn fetch_chunk(
    store: &BlobRef,
    chunk: &StoredChunk,
    next: Option<Vec<u8>>,
    retry: &RetryPolicy,
) -> Result<PairRun, FetchError> {
    let object = fetch_object(store, chunk.object(), retry);
    let base = async {
        match chunk.base() {
            Some(base) => fetch_object(store, base.clone(), retry).await.map(Some),
            None => Ok(None),
        }
    };
    let (object, base) = futures::try_join!(object, base)?;
    let chunk = chunk.clone();
    let check = move || check_chunk(&object, base.as_deref(), &chunk, next.as_deref());
    background::run(check)
        .await
        .map_err(|e| FetchError::Other(e.into()))?
}

/// Reads a patched chunk whose base the caller has.
pub(crate) async fn fetch_patch(
    store: &BlobRef,
    chunk: &StoredChunk,
    patch: PatchRef,
    base: Bytes,
    next: Option<Vec<u8>>,
    retry: &RetryPolicy,
) -> Result<PairRun, FetchError> {
    let stored = fetch_object(store, chunk.object(), retry).await?;
    let (object, info) = (chunk.object(), chunk.info.clone());
    let check = move || {
        let raw = check_object(&stored, &object)?;
        let pairs = decode_pairs(patched(&raw, base, &patch, &info)?)?;
        check_pairs(&pairs, &info, next.as_deref()).map(|()| pairs)
    };
    let checked = background::run(check).await;
    let checked = checked.map_err(|e| FetchError::Other(e.into()))?;
    checked.map_err(|kind| chunk.object().damaged(kind))
}

/// Checks a chunk as [`fetch_chunk`] does, but transfers it on the caller's task.
pub(crate) async fn verify_chunk(
    store: &dyn BlobStore,
    chunk: &StoredChunk,
    next: Option<Vec<u8>>,
    retry: &RetryPolicy,
) -> Result<(), FetchError> {
    let object = read_object(store, &chunk.object(), retry).await?;
    let base = match chunk.base() {
        Some(base) => Some(read_object(store, base, retry).await?),
        None => None,
    };
    let chunk = chunk.clone();
    let check = move || check_chunk(&object, base.as_deref(), &chunk, next.as_deref()).map(drop);
    let checked = background::run(check).await;
    checked.map_err(|e| FetchError::Other(e.into()))?
}

/// For an upload: reads an object that must be a whole chunk, and checks it.
pub(crate) async fn fetch_whole(
    store: &BlobRef,
    object: &StoredObject,
    retry: &RetryPolicy,
) -> Result<PairRun, FetchError> {
    let stored = fetch_object(store, object.clone(), retry).await?;
    let object = object.clone();
    let check = move || {
        let pairs = check_object(&stored, &object).and_then(|raw| Ok(decode_pairs(raw)?));
        pairs.map_err(|kind| object.damaged(kind))
    };
    background::run(check)
        .await
        .map_err(|e| FetchError::Other(e.into()))?
}

/// The damaged objects of a chunk, each checked on its own.
pub(crate) async fn damaged_objects(
    store: &BlobRef,
    chunk: &StoredChunk,
    retry: &RetryPolicy,
) -> Result<Vec<(String, DamageKind)>, BackupError> {
    let mut damaged = Vec::new();
    for object in chunk.objects() {
        match fetch_checked(store, object, retry).await {
            Ok(_) => {}
            Err(FetchError::Damage { path, kind }) => damaged.push((path, kind)),
            Err(FetchError::Other(e)) => return Err(e),
        }
    }
    Ok(damaged)
}

/// The stored bytes of an object, which have the content that its name stands for.
pub(crate) async fn fetch_checked(
    store: &BlobRef,
    object: StoredObject,
    retry: &RetryPolicy,
) -> Result<Bytes, FetchError> {
    let stored = fetch_object(store, object.clone(), retry).await?;
    let check = move || match check_object(&stored, &object) {
        Ok(_) => Ok(stored),
        Err(kind) => Err(object.damaged(kind)),
    };
    let checked = background::run(check).await;
    checked.map_err(|e| FetchError::Other(e.into()))?
}

/// The stored bytes of an object.
async fn fetch_object(
    store: &BlobRef,
    object: StoredObject,
    retry: &RetryPolicy,
) -> Result<Bytes, FetchError> {
    let (store, retry) = (BlobRef::clone(store), *retry);
    let read = async move { read_object(store.as_ref(), &object, &retry).await };
    let transferred = background::transfer(read).await;
    transferred.map_err(|e| FetchError::Other(e.into()))?
}

async fn read_object(
    store: &dyn BlobStore,
    object: &StoredObject,
    retry: &RetryPolicy,
) -> Result<Bytes, FetchError> {
    let path = object.name().path();
    // One additional byte reveals an object that is too long; more is read only if its header is
    // plausible.
    let read = |length: u64| {
        let path = &path;
        retry.run(move || store.get_range(path, 0..length.saturating_add(1)))
    };
    let stored = match read(object.stored.stored_bytes).await {
        Ok(stored) => match longer_than_expected(&stored, object) {
            Some(length) => read(length).await,
            None => Ok(stored),
        },
        failed => failed,
    };
    let error = match stored {
        Ok(stored) => return Ok(stored),
        Err(error) => error,
    };
    let kind = match error.kind() {
        BlobErrorKind::NotFound => DamageKind::Missing,
        BlobErrorKind::Archived => DamageKind::Archived,
        BlobErrorKind::Damaged => DamageKind::Sealed,
        _ => return Err(FetchError::Other(error.into())),
    };
    Err(FetchError::Damage { path, kind })
}

/// The length in the object's header, if it exceeds the length in the manifest.
fn longer_than_expected(stored: &[u8], object: &StoredObject) -> Option<u64> {
    let length = StoredHeader::decode(stored).ok()?.stored_bytes();
    let plausible = object.raw_bytes + object.raw_bytes / 128 + 1024;
    (length > object.stored.stored_bytes && length <= plausible).then_some(length)
}

/// The pairs of a chunk, decoded from its object and, for a patch, the base.
fn check_chunk(
    stored: &[u8],
    base: Option<&[u8]>,
    chunk: &StoredChunk,
    next: Option<&[u8]>,
) -> Result<PairRun, FetchError> {
    let object = chunk.object();
    let in_object = |kind| object.damaged(kind);
    let raw = check_object(stored, &object).map_err(in_object)?;
    let content = match chunk.patch.as_ref().zip(base) {
        None => raw,
        Some((patch, base)) => {
            let base = check_object(base, &patch.base).map_err(|kind| patch.base.damaged(kind))?;
            patched(&raw, base, patch, &chunk.info).map_err(in_object)?
        }
    };
    let pairs = decode_pairs(content).map_err(|e| in_object(e.into()))?;
    check_pairs(&pairs, &chunk.info, next).map_err(in_object)?;
    Ok(pairs)
}

fn check_object(stored: &[u8], object: &StoredObject) -> Result<Bytes, DamageKind> {
    let header = StoredHeader::decode(stored)?;
    if u64::from(header.raw_bytes) != object.raw_bytes {
        return Err(DamageKind::Differs("length of the content"));
    }
    if stored.len() as u64 != header.stored_bytes() {
        return Err(DamageKind::Differs("length of the object"));
    }
    Ok(decompress(stored, object.hash)?)
}

fn patched(
    raw: &Bytes,
    base: Bytes,
    expected: &PatchRef,
    info: &ChunkInfo,
) -> Result<Bytes, DamageKind> {
    let patch = Patch::decode(raw)?;
    if patch.base != expected.base.hash {
        return Err(DamageKind::Differs("what the patch is made for"));
    }
    if patch.result != info.hash {
        return Err(DamageKind::Differs("what comes out of the patch"));
    }
    Ok(patch.apply(&decode_pairs(base)?, info)?)
}

fn check_pairs(pairs: &PairRun, chunk: &ChunkInfo, next: Option<&[u8]>) -> Result<(), DamageKind> {
    if pairs.len() as u64 != chunk.pairs {
        return Err(DamageKind::Differs("number of pairs"));
    }
    let (first, last) = pairs.ends();
    if first != Some(chunk.first_key.as_slice()) {
        return Err(DamageKind::Differs("first key"));
    }
    if next.is_some_and(|next| last >= Some(next)) {
        return Err(DamageKind::Differs("it runs into the next chunk"));
    }
    Ok(())
}
