//! Chunks: where content is cut, and how a chunk is encoded, named and stored.
//!
//! Invariant: the same pairs give the same cuts, the same bytes and so the same names, on every
//! replica and in every version that writes format 1. Compression is not part of the name and may
//! differ between uploaders, as may the way in which a chunk is stored: whole, or as a patch of
//! another chunk. The format is described in `docs/internals/formats/chunk.md`.

mod boundary;
mod encoding;
mod hash;
mod patch;
mod stored;

pub(crate) use boundary::Cutter;
pub(crate) use encoding::{ChunkBuilder, EncodedChunk};
pub use encoding::{ChunkError, PairRun, decode_pairs};
pub use hash::hex_bytes;
pub use hash::{ChunkHash, RootHash, root_hash};
pub use patch::Patch;
pub(crate) use patch::encode_patch;
pub use stored::{STORED_HEADER_BYTES, StoredHeader, compress, decompress};

use serde::{Deserialize, Serialize};

/// The properties of a chunk that follow from its content alone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChunkInfo {
    /// Its first key.
    #[serde(with = "hash::hex_bytes")]
    pub first_key: Vec<u8>,
    /// Hash of its canonical encoding.
    pub hash: ChunkHash,
    /// Length of its canonical encoding.
    pub raw_bytes: u64,
    /// Number of pairs.
    pub pairs: u64,
}

/// A chunk in the blob store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredChunk {
    /// The chunk's content.
    #[serde(flatten)]
    pub info: ChunkInfo,
    /// The stored object: the chunk itself or its patch.
    #[serde(flatten)]
    pub stored: Stored,
    /// The patch, if the chunk is not stored whole.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub patch: Option<PatchRef>,
}

/// The object that an upload stored for an encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stored {
    /// Part of the object's name: a chunk that the collector has marked for deletion is stored
    /// again under the next generation.
    pub generation: u32,
    /// Length of the object.
    pub stored_bytes: u64,
    /// CRC-32C of the object's bytes after its header.
    pub stored_checksum: u32,
    /// Part of the object's name, too: whether it was stored for an index. Releases that know no
    /// indexes in backups overlook such objects, and so they do not delete them.
    #[serde(default, skip_serializing_if = "is_false")]
    pub of_index: bool,
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde asks for it")]
const fn is_false(of_index: &bool) -> bool {
    !*of_index
}

/// A patch and the chunk that it applies to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PatchRef {
    /// Hash of the patch's encoding.
    pub hash: ChunkHash,
    /// Its length.
    pub raw_bytes: u64,
    /// The base, a chunk that is stored whole.
    pub base: StoredObject,
}

/// An object that holds a chunk or a patch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredObject {
    /// Hash of the encoding in the object.
    pub hash: ChunkHash,
    /// Length of the encoding.
    pub raw_bytes: u64,
    /// The object.
    #[serde(flatten)]
    pub stored: Stored,
}

impl StoredChunk {
    /// The object that was stored for this chunk.
    pub fn object(&self) -> StoredObject {
        let (hash, raw_bytes) = match &self.patch {
            Some(patch) => (patch.hash, patch.raw_bytes),
            None => (self.info.hash, self.info.raw_bytes),
        };
        StoredObject {
            hash,
            raw_bytes,
            stored: self.stored,
        }
    }

    /// The object that the patch is applied to.
    pub fn base(&self) -> Option<&StoredObject> {
        self.patch.as_ref().map(|patch| &patch.base)
    }

    /// All objects needed to read the chunk.
    pub fn objects(&self) -> impl Iterator<Item = StoredObject> {
        [self.object()].into_iter().chain(self.base().cloned())
    }

    /// The total length of these objects.
    pub fn stored_bytes(&self) -> u64 {
        self.objects()
            .map(|object| object.stored.stored_bytes)
            .sum()
    }
}
