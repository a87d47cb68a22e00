//! Facts that survive a restore: `docs/internals/decisions/facts.md`.

use super::{HistoryDeletion, JobPause};

/// Facts that a partition merges with its own. Merging them again changes nothing.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Facts {
    /// Where they come from, if the partition has to remember that. The audit entries of a source
    /// that it knows up to this position are ignored.
    #[prost(message, optional, tag = "1")]
    pub source: Option<FactSource>,
    /// Deletions of history and documents.
    #[prost(message, repeated, tag = "2")]
    pub erasures: Vec<Erasure>,
    /// Version numbers that have been assigned.
    #[prost(message, repeated, tag = "3")]
    pub versions: Vec<VersionCounter>,
    /// Entries for the audit log.
    #[prost(message, repeated, tag = "4")]
    pub audit_entries: Vec<AuditEntry>,
    /// In the event: the offset from the position of a record to the key of its audit entry.
    #[prost(int64, tag = "5")]
    pub audit_key_offset: i64,
    /// Pauses and resumptions of job types.
    #[prost(message, repeated, tag = "6")]
    pub job_pauses: Vec<JobPause>,
}

impl Facts {
    /// Without the lists, whose effects have events of their own.
    #[must_use]
    pub fn for_record(&self) -> Facts {
        Facts {
            source: self.source.clone(),
            audit_key_offset: self.audit_key_offset,
            ..Facts::default()
        }
    }
}

/// A restore, or the log of an abandoned timeline.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct FactSource {
    /// The id of the restore, or the key of the log.
    #[prost(string, tag = "1")]
    pub id: String,
    /// The last position in that log whose facts have been merged.
    #[prost(int64, tag = "2")]
    pub position: i64,
}

/// A deletion that a user has requested. It has keys only, and none of the deleted data.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Erasure {
    /// When it happened. It distinguishes repeated deletions of one instance.
    #[prost(int64, tag = "1")]
    pub time: i64,
    /// The tenant, in its stored form.
    #[prost(string, tag = "2")]
    pub tenant: String,
    /// The deleted history, unless it is a document.
    #[prost(message, optional, tag = "3")]
    pub history: Option<HistoryDeletion>,
    /// The upload of the deleted document.
    #[prost(string, tag = "4")]
    pub upload_id: String,
    /// Whether an operator has chosen to restore the data, so that it is not deleted again.
    #[prost(bool, tag = "5")]
    pub is_revoked: bool,
}

/// The highest version of a process, decision, form or other resource.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct VersionCounter {
    /// The key of its id in the state's table of latest versions.
    #[prost(bytes = "vec", tag = "1")]
    pub key: Vec<u8>,
    /// The highest number that was assigned.
    #[prost(int32, tag = "2")]
    pub highest: i32,
}

/// An audit entry that follows from no other record of this log.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct AuditEntry {
    /// The key that it has on another timeline; 0 for a new entry.
    #[prost(int64, tag = "1")]
    pub key: i64,
    /// A JSON object with the fields of the search API. Keys and times are numbers.
    #[prost(string, tag = "2")]
    pub fields: String,
}
