//! The paths of all objects in the blob store. Described in `docs/internals/formats/manifest.md`.
//!
//! ```text
//! chunks/{hh}/{hash}[.{generation}]          a chunk; hh = first two digits of its hash
//! chunks/{hh}/{hash}.index[.{generation}]    a piece of a file of an index
//! backups/{id:020}/manifest.json             cluster manifest: the backup is complete
//! backups/{id:020}/partition-{p:05}.json     partition manifest: this partition is complete
//! backups/{id:020}/partition-{p:05}.started.json   the upload has begun
//! backups/{id:020}/partition-{p:05}.failed.json    it failed, and why
//! backups/{id:020}/verified-{ms:020}.json    it was read back and is sound, or damaged-…: it is not
//! backups/{id:020}/index-damaged-{ms:020}.json     only its index is damaged
//! backups/{id:020}/deleted.json              the backup is being, or has been, deleted
//! backups/{id:020}.{base:010}/…              the same for a base backup
//! gc/marks/{hash}[.index][.{generation}]     the chunk is condemned
//! gc/lease/{holder}                          a collector is at work
//! catalogue/{name}.json                      what is said of completed backups, for lists
//! ```

use serde::{Deserialize, Serialize};

use crate::chunk::ChunkHash;
use crate::ids::{BackupId, PartitionId};

pub(crate) const BACKUPS: &str = "backups";
pub(crate) const CHUNKS: &str = skep_blob::CHUNKS;
pub(crate) const CATALOGUE: &str = "catalogue";
pub(crate) const MARKS: &str = "gc/marks";
pub(crate) const LEASES: &str = "gc/lease";

/// The name of a chunk's object. If a generation is condemned, the same content is stored under the
/// next one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct ChunkName {
    pub(crate) hash: ChunkHash,
    pub(crate) generation: u32,
    /// Whether it was stored for an index.
    pub(crate) of_index: bool,
}

/// Behind the hash of what was stored for an index.
const OF_INDEX: &str = "index";

impl ChunkName {
    pub(crate) fn path(self) -> String {
        let name = self.file_name();
        format!("{CHUNKS}/{}/{name}", &name[..2])
    }

    pub(crate) fn mark_path(self) -> String {
        format!("{MARKS}/{}", self.file_name())
    }

    /// Parses the last segment of the path of a chunk or mark. Names that we would write
    /// differently do not belong to Skep.
    pub(crate) fn parse(path: &str) -> Option<Self> {
        let name = path.rsplit('/').next()?;
        let mut parts = name.split('.').peekable();
        let hash = ChunkHash::from_hex(parts.next()?)?;
        let of_index = parts.next_if_eq(&OF_INDEX).is_some();
        let generation = match parts.next() {
            Some(generation) => generation.parse().ok().filter(|g| *g > 0)?,
            None => 0,
        };
        let parsed = Self {
            hash,
            generation,
            of_index,
        };
        (parsed.file_name() == name).then_some(parsed)
    }

    fn file_name(self) -> String {
        let mut name = self.hash.to_string();
        if self.of_index {
            name = format!("{name}.{OF_INDEX}");
        }
        match self.generation {
            0 => name,
            generation => format!("{name}.{generation}"),
        }
    }
}

/// What is known about a backup's damage. Later records compare as greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Verification {
    /// The end of the verification by the clock of the verifying process, in milliseconds
    /// since 1970.
    pub at_ms: u64,
    /// False if the state cannot be restored. Damage to the index does not affect it.
    pub sound: bool,
    /// Whether only the index is damaged, so that a restore lacks history.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub index_damaged: bool,
}

impl Verification {
    /// Whether the state or the index is damaged.
    pub const fn has_damage(self) -> bool {
        !self.sound || self.index_damaged
    }

    /// The last segment of the record's path.
    pub(crate) fn file_name(self) -> String {
        let outcome = match (self.sound, self.index_damaged) {
            (false, _) => "damaged",
            (true, true) => "index-damaged",
            (true, false) => "verified",
        };
        format!("{outcome}-{:020}.json", self.at_ms)
    }

    /// Parses the last segment of a path; `None` for other objects.
    pub(crate) fn parse(name: &str) -> Option<Self> {
        let (outcome, at_ms) = name.strip_suffix(".json")?.rsplit_once('-')?;
        let parsed = Self {
            at_ms: at_ms.parse().ok()?,
            sound: outcome != "damaged",
            index_damaged: outcome == "index-damaged",
        };
        (parsed.file_name() == name).then_some(parsed)
    }
}

/// An object in a backup's directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum BackupObject {
    Cluster,
    Deleted,
    Manifest(PartitionId),
    Started(PartitionId),
    Failed(PartitionId),
    Verified(Verification),
}

impl BackupObject {
    /// The partition that the object belongs to.
    pub(crate) fn partition(self) -> Option<PartitionId> {
        match self {
            Self::Cluster | Self::Deleted | Self::Verified(_) => None,
            Self::Manifest(partition) | Self::Started(partition) | Self::Failed(partition) => {
                Some(partition)
            }
        }
    }

    pub(crate) fn path(self, id: BackupId) -> String {
        let dir = backup_dir(id);
        match self {
            Self::Cluster => format!("{dir}/manifest.json"),
            Self::Deleted => format!("{dir}/deleted.json"),
            Self::Manifest(p) => format!("{dir}/partition-{:05}.json", p.0),
            Self::Started(p) => format!("{dir}/partition-{:05}.started.json", p.0),
            Self::Failed(p) => format!("{dir}/partition-{:05}.failed.json", p.0),
            Self::Verified(verification) => format!("{dir}/{}", verification.file_name()),
        }
    }

    /// Parses the path of an object; `None` for objects that do not belong to Skep.
    pub(crate) fn parse(path: &str) -> Option<(BackupId, Self)> {
        let (dir, name) = path
            .strip_prefix(BACKUPS)?
            .strip_prefix('/')?
            .split_once('/')?;
        let id = parse_padded(dir)?;
        let object = match name {
            "manifest.json" => Self::Cluster,
            "deleted.json" => Self::Deleted,
            name if let Some(verification) = Verification::parse(name) => {
                Self::Verified(verification)
            }
            name => {
                let (number, kind) = name.strip_prefix("partition-")?.split_once('.')?;
                let partition = PartitionId(number.parse().ok()?);
                match kind {
                    "json" => Self::Manifest(partition),
                    "started.json" => Self::Started(partition),
                    "failed.json" => Self::Failed(partition),
                    _ => return None,
                }
            }
        };
        (object.path(id) == path).then_some((id, object))
    }
}

pub(crate) fn backup_dir(id: BackupId) -> String {
    format!("{BACKUPS}/{}", padded(id))
}

/// An id in the name of an object.
pub(crate) fn padded(id: BackupId) -> String {
    match id.base {
        0 => format!("{:020}", id.number),
        base => format!("{:020}.{base:010}", id.number),
    }
}

/// The inverse of [`padded`]. The caller compares the whole name, since digits may be missing.
pub(crate) fn parse_padded(text: &str) -> Option<BackupId> {
    let (number, base) = text.split_once('.').unwrap_or((text, "0"));
    Some(BackupId {
        number: number.parse().ok()?,
        base: base.parse().ok()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parsing_is_the_inverse_of_writing() {
        let hash = ChunkHash::of(b"x");
        for (generation, of_index) in [(0, false), (1, false), (12, false), (0, true), (3, true)] {
            let name = ChunkName {
                hash,
                generation,
                of_index,
            };
            assert_eq!(ChunkName::parse(&name.path()), Some(name));
            assert_eq!(ChunkName::parse(&name.mark_path()), Some(name));
        }
        let p = PartitionId(3);
        for object in [
            BackupObject::Cluster,
            BackupObject::Deleted,
            BackupObject::Manifest(p),
            BackupObject::Started(p),
            BackupObject::Failed(p),
            BackupObject::Verified(Verification {
                at_ms: 17,
                sound: false,
                index_damaged: false,
            }),
        ] {
            for id in [BackupId::new(u64::MAX), BackupId::new(0).next_base()] {
                assert_eq!(BackupObject::parse(&object.path(id)), Some((id, object)));
            }
        }
    }

    #[test]
    fn object_names_in_another_form_are_not_recognised() {
        let hash = ChunkHash::of(b"x");
        for name in [
            format!("{hash}.0"),
            format!("{hash}.01"),
            format!("{hash}."),
            format!("{hash}.index.0"),
            format!("{hash}.1.index"),
            format!("{hash}.index.index"),
            "ab".into(),
            format!("{hash}x"),
        ] {
            assert_eq!(ChunkName::parse(&name), None, "{name}");
        }
        for path in [
            "backups/7/manifest.json",
            "backups/00000000000000000007/partition-1.json",
            "backups/00000000000000000007/partition-00001.json.tmp",
            "backups/00000000000000000007/x",
            "backups/00000000000000000007.0000000000/manifest.json",
            "backupsx",
        ] {
            assert_eq!(BackupObject::parse(path), None, "{path}");
        }
    }
}
