//! The id of a backup, as text and in JSON (docs/internals/decisions/base-backups.md).
//!
//! **Invariant**: an id of the backup API is a JSON number, and that of a base backup never is.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use skep_protocol::CheckpointId;

/// Separates the two parts of a base backup's id.
const BASE: &str = "-base";

/// Id of a backup; equal to the id of its checkpoint. Base backups, such as `3-base1`, sort
/// between the ids of the backup API, so that they use none of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BackupId {
    /// The id of the backup API that this is, or that this base backup follows.
    pub number: u64,
    /// Counts the base backups after `number`, from 1; 0 for an id of the backup API.
    pub base: u32,
}

impl BackupId {
    /// The highest id of the backup API: requests and checkpoints hold signed 64-bit numbers.
    pub const MAX: BackupId = BackupId::new(i64::MAX as u64);

    /// An id of the backup API.
    pub const fn new(number: u64) -> BackupId {
        BackupId { number, base: 0 }
    }

    /// Whether the cluster took this backup as a base of its continuous backup.
    pub const fn is_base(self) -> bool {
        self.base > 0
    }

    /// The id for the backup API; `None` for a base backup.
    pub const fn of_api(self) -> Option<u64> {
        match self.base {
            0 => Some(self.number),
            _ => None,
        }
    }

    /// The id of the first base backup after this backup.
    pub const fn next_base(self) -> BackupId {
        BackupId {
            number: self.number,
            base: self.base.saturating_add(1),
        }
    }

    /// The next id of the same kind, if there is one.
    pub fn successor(self) -> Option<BackupId> {
        match self.base {
            0 => (self < BackupId::MAX).then(|| BackupId::new(self.number + 1)),
            base => (base < u32::MAX).then(|| self.next_base()),
        }
    }

    /// The id of a checkpoint; `None` for [`CheckpointId::NONE`].
    pub fn of_checkpoint(id: CheckpointId) -> Option<BackupId> {
        Some(BackupId {
            number: id.number.try_into().ok()?,
            base: id.base,
        })
    }
}

impl From<CheckpointId> for BackupId {
    fn from(id: CheckpointId) -> BackupId {
        BackupId::of_checkpoint(id).unwrap_or_default()
    }
}

impl From<BackupId> for CheckpointId {
    fn from(id: BackupId) -> CheckpointId {
        CheckpointId {
            number: id.number.cast_signed(),
            base: id.base,
        }
    }
}

impl fmt::Display for BackupId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.base {
            0 => self.number.fmt(f),
            base => f.pad(&format!("{}{BASE}{base}", self.number)),
        }
    }
}

/// A text is no backup id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a backup id is a whole number from 1 to 9223372036854775807, or names a base backup, such as 3-base1"
)]
pub struct InvalidBackupId;

impl FromStr for BackupId {
    type Err = InvalidBackupId;

    /// Accepts 0, which `skep dev` of release 0.3.0 has stored.
    fn from_str(text: &str) -> Result<BackupId, InvalidBackupId> {
        let (number, base) = match text.split_once(BASE) {
            Some((number, base)) => (number, base.parse().ok().filter(|base| *base > 0)),
            None => (text, Some(0)),
        };
        let number = number.parse().ok().filter(|n| *n <= BackupId::MAX.number);
        let (number, base) = number.zip(base).ok_or(InvalidBackupId)?;
        Ok(BackupId { number, base })
    }
}

impl Serialize for BackupId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.of_api() {
            Some(number) => serializer.serialize_u64(number),
            None => serializer.collect_str(self),
        }
    }
}

impl<'de> Deserialize<'de> for BackupId {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<BackupId, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged, expecting = "a backup id")]
        enum Written {
            Number(u64),
            Text(String),
        }
        match Written::deserialize(deserializer)? {
            Written::Number(number) => Ok(BackupId::new(number)),
            Written::Text(text) => text.parse().map_err(de::Error::custom),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use super::*;

    #[test]
    fn base_backups_sort_between_the_ids_of_the_api() {
        let texts = ["0-base1", "1", "1-base2", "1-base10", "2", "10"];
        let ids = texts.map(|text| text.parse::<BackupId>().unwrap());
        assert!(ids.is_sorted());
        assert_eq!(ids.map(|id| id.to_string()), texts);
        assert_eq!(ids.map(|id| CheckpointId::from(id).to_string()), texts);
        let json = serde_json::to_string(&ids).unwrap();
        assert_eq!(json, r#"["0-base1",1,"1-base2","1-base10",2,10]"#);
        assert_eq!(serde_json::from_str::<[BackupId; 6]>(&json).unwrap(), ids);
    }

    #[test]
    fn other_texts_are_no_ids() {
        for text in [
            "",
            "-1",
            "1-base",
            "1-base0",
            "base1",
            "9223372036854775808",
        ] {
            assert_eq!(text.parse::<BackupId>(), Err(InvalidBackupId), "{text}");
        }
    }
}
