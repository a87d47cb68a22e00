//! The commit file, which makes the cursor durable together with the state of all partitions:
//! `docs/internals/formats/standby-data.md`.
//!
//! **Invariant**: each store has everything up to the previous commit, and the file has the writes
//! since. So it is replaced only after all stores have taken these.

use std::io::ErrorKind;
use std::path::Path;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use skep_backup::document::{self, Format};
use skep_backup::journal::Cursor;
use skep_backup::{ChunkHash, RestoreError};

use crate::standby::errors::disk;
use crate::standby::index::IndexMark;

const FILE: &str = "commit";
const FORMAT: Format = Format {
    name: "skep-standby-commit",
    version: 1,
};

/// The restore point that a generation is at.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    pub cursor: Cursor,
    /// The name of the cluster that the state comes from.
    pub cluster_id: String,
    /// Number of partitions that messages are spread over.
    pub message_partitions: u32,
    pub stage: Stage,
}

/// What can be done with a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Stage {
    /// Its epoch and clock are a former primary's, so it needs a step before it can be sealed.
    Adopted,
    /// It can advance, and be sealed.
    Following,
    /// Added partitions are completed, so it can only be sealed again.
    Sealed,
}

/// A partition in a commit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    pub partition: u32,
    pub index: Option<IndexMark>,
    pub epoch: u64,
    pub sequence: u64,
    pub position: i64,
    /// The length of its writes.
    pub bytes: usize,
}

/// The content of the file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Commit {
    pub head: Head,
    pub parts: Vec<Part>,
    checksum: ChunkHash,
    /// The encoded writes of all parts, in order.
    #[serde(skip)]
    pub writes: Bytes,
}

impl Commit {
    pub fn new(head: Head, parts: Vec<Part>, writes: Bytes) -> Commit {
        Commit {
            head,
            parts,
            checksum: ChunkHash::of(&writes),
            writes,
        }
    }

    /// Reads the commit of a generation; `None` if it has none.
    pub fn read(directory: &Path) -> Result<Option<Commit>, RestoreError> {
        let path = directory.join(FILE);
        let bytes = match std::fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            read => read.map_err(disk("read", &path))?,
        };
        let decoded = Commit::decode(bytes.into()).map_err(std::io::Error::other);
        decoded.map(Some).map_err(disk("read", &path))
    }

    fn decode(mut bytes: Bytes) -> Result<Commit, String> {
        let line = bytes.iter().position(|byte| *byte == b'\n');
        let line = bytes.split_to(line.map_or(0, |end| end + 1));
        let commit: Commit = document::decode(FORMAT, &line).map_err(|error| error.to_string())?;
        let mut parts = commit.parts.iter();
        let rest = parts.try_fold(bytes.len(), |rest, part| rest.checked_sub(part.bytes));
        if rest != Some(0) || ChunkHash::of(&bytes) != commit.checksum {
            return Err("the checksum or length of its writes does not match".to_owned());
        }
        Ok(Commit {
            writes: bytes,
            ..commit
        })
    }

    pub fn write(&self, directory: &Path) -> Result<(), RestoreError> {
        let path = directory.join(FILE);
        let bytes = [&document::encode(FORMAT, self)[..], &self.writes].concat();
        skep_system::durable::write(&path, &bytes).map_err(disk("write", &path))
    }
}
