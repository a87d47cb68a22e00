//! Reads entries from the partition's other replicas when a snapshot has removed them from the
//! local log. Those replicas keep every entry that no exporter has made durable.

use std::sync::Arc;

use bytes::Bytes;
use skep_protocol::Index;

use crate::handover::Survey;
use crate::{ExportError, Progress};

/// What a replica has for an exporter.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Retained {
    /// Consecutive committed entries from the requested one on; empty if the log no longer has it.
    pub entries: Vec<Bytes>,
    /// The exporter's durable progress there; `None` if it is not configured there.
    pub durable: Option<Progress>,
    /// The first entry of its log; `None` if it is not configured there, or the release is older.
    pub first: Option<Index>,
}

/// Another replica of the partition.
pub trait OtherReplica: Send + Sync {
    /// Reads entries for the exporter with this id. An error names the replica and the cause.
    fn read(&self, exporter: &str, from: Index) -> Result<Retained, String>;
}

/// The other replicas of a partition, which change while the broker runs.
pub trait OtherReplicas: Send + Sync {
    /// The present ones.
    fn all(&self) -> Vec<Arc<dyn OtherReplica>>;
}

impl OtherReplicas for Vec<Arc<dyn OtherReplica>> {
    fn all(&self) -> Vec<Arc<dyn OtherReplica>> {
        self.clone()
    }
}

/// The result of a search for an entry.
pub(crate) enum Found {
    /// The entry and some that follow it.
    Entries(Vec<Bytes>),
    /// A former leader has exported everything up to here.
    Exported(Progress),
    /// Every replica has answered, and none has the entry.
    Lost,
}

/// The other replicas, as one exporter uses them.
#[derive(Default)]
pub(crate) struct Replicas {
    pub exporter: String,
    pub others: Option<Arc<dyn OtherReplicas>>,
    /// The place in their list of the one that has last had entries. It probably has the next too.
    pub preferred: usize,
}

impl Replicas {
    /// The earliest place that the exporter has reached on the replicas that answer.
    pub fn position(&self) -> Option<Progress> {
        Survey::of(&self.exporter, &**self.others.as_ref()?)
            .position()
            .ok()?
    }
    /// Searches for an entry. Fails if a replica that may have it does not answer.
    pub fn find(&mut self, index: Index) -> Result<Found, ExportError> {
        let (mut exported, mut failure) = (Vec::new(), None);
        let all = self.others.as_ref().map_or_else(Vec::new, |it| it.all());
        for step in 0..all.len() {
            let at = (self.preferred + step) % all.len();
            match all[at].read(&self.exporter, index) {
                Ok(retained) if !retained.entries.is_empty() => {
                    self.preferred = at;
                    return Ok(Found::Entries(retained.entries));
                }
                Ok(retained) => exported.extend(retained.durable.filter(|one| one.next > index)),
                Err(reason) => failure = Some(reason),
            }
        }
        match (exported.into_iter().min_by_key(|one| one.next), failure) {
            (Some(progress), _) => Ok(Found::Exported(progress)),
            (None, Some(reason)) => Err(ExportError::Replica { index, reason }),
            (None, None) => Ok(Found::Lost),
        }
    }
}
