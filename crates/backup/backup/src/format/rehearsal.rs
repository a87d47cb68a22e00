//! Records of rehearsals. Each is an object of its own, which an append-only store accepts.
//!
//! The *name* has the time and the outcome, so that one listing gives the age of the last success.

use serde::{Deserialize, Serialize};
use skep_blob::{BlobStore, list_sorted};

use crate::error::BackupError;
use crate::format::document::{self, Format};
use crate::ids::BackupId;
use crate::limits::{REHEARSALS_KEPT, REHEARSALS_LISTED_MAX};
use crate::retry::RetryPolicy;

const FORMAT: Format = Format {
    name: "skep-rehearsal",
    version: 1,
};

const DIRECTORY: &str = "rehearsals";

/// A rehearsal that has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RehearsalRecord {
    /// The backup that it restored.
    pub backup_id: BackupId,
    /// When it began, in epoch milliseconds.
    pub started_ms: u64,
    /// Whether the backup could be restored.
    pub passed: bool,
    /// Its findings, or why it failed.
    pub detail: String,
}

/// What the name of a record says.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Name {
    started_ms: u64,
    passed: bool,
}

impl Name {
    fn path(self) -> String {
        let outcome = if self.passed { "passed" } else { "failed" };
        format!("{DIRECTORY}/{:020}-{outcome}.json", self.started_ms)
    }

    fn parse(path: &str) -> Option<Name> {
        let (time, rest) = path.rsplit('/').next()?.split_once('-')?;
        let name = Name {
            started_ms: time.parse().ok()?,
            passed: rest == "passed.json",
        };
        (name.path() == path).then_some(name)
    }
}

impl RehearsalRecord {
    fn name(&self) -> Name {
        Name {
            started_ms: self.started_ms,
            passed: self.passed,
        }
    }

    /// Stores the record. Old ones are deleted, except that of the last success.
    pub async fn save(
        &self,
        store: &dyn BlobStore,
        retry: &RetryPolicy,
    ) -> Result<(), BackupError> {
        let (path, bytes) = (self.name().path(), document::encode(FORMAT, self));
        retry.run(|| store.put(&path, bytes.clone())).await?;
        let all = Rehearsals::list(store, retry).await?;
        let old = all.0.iter().skip(REHEARSALS_KEPT);
        let old = old.filter(|name| Some(name.started_ms) != all.last_passed_ms());
        let old = Vec::from_iter(old.map(|name| name.path()));
        if !old.is_empty() && store.deletes() {
            // Keys that may not delete leave them there.
            let _ = retry.run(|| store.delete(&old)).await;
        }
        Ok(())
    }
}

/// The rehearsals that a store has recorded, newest first.
pub struct Rehearsals(Vec<Name>);

impl Rehearsals {
    /// Lists them without reading any record.
    pub async fn list(store: &dyn BlobStore, retry: &RetryPolicy) -> Result<Self, BackupError> {
        let listed = retry.run(|| list_sorted(store, DIRECTORY, REHEARSALS_LISTED_MAX));
        let listed = listed.await?;
        let names = listed.iter().rev().filter_map(|it| Name::parse(&it.path));
        Ok(Rehearsals(names.collect()))
    }

    /// When each began, in epoch milliseconds.
    pub fn times(&self) -> impl Iterator<Item = u64> {
        self.0.iter().map(|name| name.started_ms)
    }

    /// When the last one began that has passed.
    pub fn last_passed_ms(&self) -> Option<u64> {
        let passed = self.0.iter().find(|name| name.passed);
        passed.map(|name| name.started_ms)
    }

    /// Reads up to `count` of the newest records, unless they are `known`. Damaged ones are left out.
    pub async fn read(
        &self,
        store: &dyn BlobStore,
        count: usize,
        known: &[RehearsalRecord],
        retry: &RetryPolicy,
    ) -> Result<Vec<RehearsalRecord>, BackupError> {
        let mut records = Vec::new();
        for name in self.0.iter().take(count) {
            if let Some(record) = known.iter().find(|record| record.name() == *name) {
                records.push(record.clone());
                continue;
            }
            match document::read(store, &name.path(), FORMAT, retry).await {
                Ok(read) => records.extend(read.map(|(record, _)| record)),
                Err(BackupError::Damaged { .. } | BackupError::TooNew { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(records)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_blob::MemoryBlobStore;

    use super::*;

    fn record(started_ms: u64, passed: bool) -> RehearsalRecord {
        RehearsalRecord {
            backup_id: BackupId::new(7),
            started_ms,
            passed,
            detail: "Running instances: 3.".to_owned(),
        }
    }

    #[tokio::test]
    async fn last_success_outlives_any_number_of_failures() {
        let (store, retry) = (MemoryBlobStore::new(), RetryPolicy::never());
        let last = REHEARSALS_KEPT as u64 + 10;
        for time in 1..=last {
            record(time, time <= 2).save(&store, &retry).await.unwrap();
        }
        assert_eq!(store.paths().len(), REHEARSALS_KEPT + 1);
        let damaged = record(last, false).name().path();
        store.put(&damaged, "rotten".into()).await.unwrap();
        let all = Rehearsals::list(&store, &retry).await.unwrap();
        assert_eq!(all.last_passed_ms(), Some(2));
        let read = all.read(&store, 2, &[], &retry).await.unwrap();
        assert_eq!(read, [record(last - 1, false)]);
    }

    #[tokio::test]
    async fn format_1_of_a_rehearsal_is_still_the_same() {
        let (store, retry) = (MemoryBlobStore::new(), RetryPolicy::never());
        record(17, true).save(&store, &retry).await.unwrap();
        let golden = include_str!("../../../../../testdata/golden/rehearsal-v1.json");
        let written = store.get("rehearsals/00000000000000000017-passed.json");
        assert_eq!(str::from_utf8(&written.await.unwrap()).unwrap(), golden);
        let read: RehearsalRecord = document::decode(FORMAT, golden.as_bytes()).unwrap();
        assert_eq!(read, record(17, true));
    }
}
