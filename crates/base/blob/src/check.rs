//! The store check: tries every operation that backups use, and verifies its effect.
//!
//! [`crate::probe`] runs at every start and so writes one small object. This check runs on request,
//! continues after a failure, and names everything that is missing.
//!
//! # Invariants
//! - Only the check's own objects below `probe/` are written or deleted. In particular, it creates
//!   no data key, which would bind an empty store to the configured encryption key.
//! - A step passes only if its effect was observed; a successful response is not enough.
//!
//! Deliberately absent: `put_if_match`, which backups do not use, and listings of several pages,
//! which would take over a thousand objects.

mod report;

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use futures::TryStreamExt;
use http::HeaderMap;

use crate::sealed::{SEALED, has_data_key};
use crate::{
    BlobErrorKind, BlobRef, CHUNKS, CloudBlobStore, MasterKey, PutOutcome, Result, object_lock,
    refuse_plain_writes,
};
use CheckOutcome::{Failed, Passed, Skipped, Warning};
pub use report::{CheckOutcome, CheckReport, CheckStep};

/// The size of a full chunk; reverse proxies often limit requests to less.
const LARGE_BYTES: usize = 4 * 1024 * 1024;

/// The clock difference from which S3 rejects requests.
const CLOCK_SKEW_MAX: Duration = Duration::from_secs(15 * 60);

const FIRST: Bytes = Bytes::from_static(b"Test object of skep backup check-store.\n");
const SECOND: Bytes = Bytes::from_static(b"Replaced test object of skep backup check-store.\n");

/// Each step with the steps that must have passed before it.
const PLAN: [(CheckStep, &[CheckStep]); 15] = [
    (CheckStep::List, &[]),
    (CheckStep::Write, &[]),
    (CheckStep::Read, &[CheckStep::Write]),
    (CheckStep::RangeRead, &[CheckStep::Read]),
    (CheckStep::Metadata, &[CheckStep::Read]),
    (CheckStep::MissingObject, &[CheckStep::Read]),
    (CheckStep::ConditionalWrite, &[CheckStep::Read]),
    (CheckStep::Overwrite, &[CheckStep::Read]),
    (CheckStep::LargeObject, &[CheckStep::Read]),
    (
        CheckStep::ListAfterWrite,
        &[CheckStep::List, CheckStep::Write],
    ),
    (CheckStep::OrderedList, &[CheckStep::ListAfterWrite]),
    (CheckStep::ServerSideEncryption, &[CheckStep::Read]),
    (CheckStep::ObjectLock, &[CheckStep::Read]),
    (CheckStep::EncryptionKey, &[CheckStep::List]),
    (CheckStep::Delete, &[]),
];

/// A store to check, with the settings that determine what is expected of it.
#[derive(Debug)]
pub struct StoreCheck {
    /// The store, without client-side encryption.
    pub store: BlobRef,
    /// The same store, if it is in a cloud.
    pub cloud: Option<CloudBlobStore>,
    /// The configured encryption key.
    pub key: Option<MasterKey>,
    /// Whether nothing may be deleted, not even the test objects.
    pub append_only: bool,
    /// Whether plain backups may be written beside encrypted ones.
    pub allow_unencrypted: bool,
}

impl StoreCheck {
    /// Runs the check. `nonce` names the test objects and must be new for each call.
    pub async fn run(&self, nonce: &str) -> CheckReport {
        // A policy may allow only the prefix that the brokers use.
        let directory = match self.key {
            Some(_) => format!("{SEALED}/probe"),
            None => "probe".to_owned(),
        };
        let mut run = Run {
            check: self,
            small: format!("{directory}/check-{nonce}"),
            large: format!("{directory}/{CHUNKS}/check-{nonce}"),
            directory,
            written: BTreeMap::new(),
            headers: HeaderMap::new(),
            aborted: false,
            report: CheckReport::default(),
        };
        for (step, needs) in PLAN {
            if self.includes(step) {
                let outcome = run.outcome(step, needs).await;
                run.report.steps.push((step, outcome));
            }
        }
        CheckReport {
            location: self.store.location(),
            versioned: run.is_versioned(),
            leftovers: run.written.into_keys().collect(),
            ..run.report
        }
    }

    fn includes(&self, step: CheckStep) -> bool {
        let s3 = self.cloud.as_ref().and_then(CloudBlobStore::s3_writer);
        match step {
            CheckStep::ServerSideEncryption => s3.is_some_and(|s3| s3.encrypts),
            CheckStep::ObjectLock => s3.is_some_and(|s3| s3.lock.is_some()),
            _ => true,
        }
    }

    fn permission(&self, step: CheckStep) -> &'static str {
        let provider = self.cloud.as_ref().map(CloudBlobStore::provider);
        step.permission(provider, self.includes(CheckStep::ObjectLock))
    }
}

struct Run<'a> {
    check: &'a StoreCheck,
    directory: String,
    small: String,
    large: String,
    /// The test objects that may exist, with their size if it is certain.
    written: BTreeMap<String, Option<u64>>,
    /// What a cloud reports about the small object.
    headers: HeaderMap,
    /// Whether an error has occurred that every further step would only repeat.
    aborted: bool,
    report: CheckReport,
}

fn require(condition: bool, problem: &str) -> CheckOutcome {
    match condition {
        true => Passed,
        false => Failed(problem.to_owned()),
    }
}

fn is_missing(result: Result<()>) -> Result<bool> {
    match result {
        Err(error) if error.kind() == BlobErrorKind::NotFound => Ok(true),
        result => result.map(|()| false),
    }
}

impl Run<'_> {
    async fn outcome(&mut self, step: CheckStep, needs: &[CheckStep]) -> CheckOutcome {
        // The deletion is also the cleanup, so it is tried whenever something was written.
        let aborted = match step {
            CheckStep::Delete => self.written.is_empty(),
            _ => self.aborted,
        };
        if aborted || !needs.iter().all(|need| self.report.passed(*need)) {
            return Skipped("an earlier step failed");
        }
        let error = match self.execute(step).await {
            Ok(outcome) => return outcome,
            Err(error) => error,
        };
        self.aborted |= error.is_transient() || error.blames_configuration();
        if error.kind() != BlobErrorKind::Unauthorized || error.blames_configuration() {
            return error.into();
        }
        let alternative = match step {
            CheckStep::Delete => ", unless zeebe.broker.data.backup.appendOnly is true",
            _ => "",
        };
        let permission = self.check.permission(step);
        Failed(format!("requires {permission}{alternative}: {error}"))
    }

    async fn execute(&mut self, step: CheckStep) -> Result<CheckOutcome> {
        let (store, small) = (&self.check.store, &self.small.clone());
        Ok(match step {
            CheckStep::List => self.listed().await.map(|_| Passed)?,
            CheckStep::Write => self.write(small, FIRST).await.map(|()| Passed)?,
            CheckStep::Read => self.compare(small, &FIRST).await?,
            CheckStep::RangeRead => {
                let inside = store.get_range(small, 5..11).await?;
                let beyond = store.get_range(small, 0..LARGE_BYTES as u64).await?;
                let correct = inside == FIRST.slice(5..11) && beyond == FIRST;
                require(correct, "the store returns wrong bytes for a Range request")
            }
            CheckStep::Metadata => self.metadata().await?,
            CheckStep::MissingObject => {
                let path = format!("{small}-missing");
                let missing = is_missing(store.get(&path).await.map(drop))?
                    && is_missing(store.head(&path).await.map(drop))?;
                require(missing, "the store returns an object that does not exist")
            }
            CheckStep::ConditionalWrite => self.conditional_write().await?,
            CheckStep::Overwrite => {
                self.write(small, SECOND).await?;
                self.compare(small, &SECOND).await?
            }
            CheckStep::LargeObject => {
                let mut content = vec![0; LARGE_BYTES];
                blake3::Hasher::new().finalize_xof().fill(&mut content);
                let (path, content) = (self.large.clone(), Bytes::from(content));
                self.write(&path, content.clone()).await?;
                self.compare(&path, &content).await?
            }
            CheckStep::ListAfterWrite => {
                let listed = self.listed().await?;
                let mut certain = self.written.iter().filter(|(_, size)| size.is_some());
                require(
                    certain.all(|(path, size)| listed.get(path) == size.as_ref()),
                    "a new object is missing from the listing or has a wrong size there; Skep requires strongly consistent listings",
                )
            }
            CheckStep::OrderedList => self.ordered_list().await?,
            CheckStep::ServerSideEncryption => {
                let mut names = self.headers.keys().map(http::HeaderName::as_str);
                require(
                    names.any(|name| name.starts_with("x-amz-server-side-encryption")),
                    "the store does not report the test object as encrypted; use zeebe.broker.data.backup.encryption instead of server-side encryption",
                )
            }
            CheckStep::ObjectLock => self.object_lock(),
            CheckStep::EncryptionKey => {
                self.report.readable = match &self.check.key {
                    Some(key) => has_data_key(&**store, key).await?,
                    None if self.check.allow_unencrypted => true,
                    None => refuse_plain_writes(&**store).await.map(|()| true)?,
                };
                match self.check.key {
                    Some(_) => Passed,
                    None => Skipped("no encryption key is configured"),
                }
            }
            CheckStep::Delete => self.delete().await?,
            CheckStep::Ownership => Skipped("only the broker's configuration names the cluster"),
        })
    }

    async fn write(&mut self, path: &str, content: Bytes) -> Result<()> {
        let size = content.len() as u64;
        let result = self.check.store.put(path, content).await;
        // A write can take effect although it fails, for example if only its retention is rejected.
        let may_exist = match &result {
            Ok(()) => true,
            Err(error) => error.is_transient() || self.check.store.head(path).await.is_ok(),
        };
        if may_exist {
            self.written
                .insert(path.to_owned(), result.is_ok().then_some(size));
        }
        result
    }

    async fn compare(&self, path: &str, expected: &Bytes) -> Result<CheckOutcome> {
        Ok(require(
            self.check.store.get(path).await? == expected,
            "the object read back differs from the one written; Skep requires read-after-write consistency",
        ))
    }

    /// The sizes of the test objects according to a listing.
    async fn listed(&self) -> Result<BTreeMap<String, u64>> {
        let mut listing = self.check.store.list(&self.directory);
        let mut sizes = BTreeMap::new();
        while let Some(meta) = listing.try_next().await? {
            if self.written.contains_key(&meta.path) {
                sizes.insert(meta.path, meta.size);
            }
        }
        Ok(sizes)
    }

    /// Examines the server's own answer, which `list_after` would correct.
    async fn ordered_list(&self) -> Result<CheckOutcome> {
        let after = format!("{}-", self.small);
        let mut listing = match &self.check.cloud {
            Some(cloud) => cloud.request_listing(&self.directory, Some(&after)),
            None => self.check.store.list_after(&self.directory, &after),
        };
        let mut listed = Vec::new();
        let accepted = loop {
            match listing.try_next().await {
                Ok(Some(meta)) if self.written.contains_key(&meta.path) => listed.push(meta.path),
                Ok(Some(_)) => {}
                Err(error) if error.is_transient() => return Err(error),
                end => break end.is_ok(),
            }
        };
        let expected = self
            .listed()
            .await?
            .into_keys()
            .filter(|path| *path > after);
        if accepted && expected.eq(listed) {
            return Ok(Passed);
        }
        let text = "the store does not sort listings or cannot start them at a given name. Skep lists whole directories instead, so restarts and restores slow down as the log archive grows; limit it with a retention rule";
        Ok(Warning(text.to_owned()))
    }

    async fn metadata(&mut self) -> Result<CheckOutcome> {
        let meta = self.check.store.head(&self.small).await?;
        if let Some(cloud) = &self.check.cloud {
            self.headers = cloud.response_headers(&self.small).await?;
        }
        if meta.size != FIRST.len() as u64 {
            return Ok(Failed("the store reports a wrong object size".to_owned()));
        }
        let skew = SystemTime::now().duration_since(meta.modified);
        let skew = skew.unwrap_or_else(|ahead| ahead.duration());
        Ok(match skew > CLOCK_SKEW_MAX {
            true => Warning(format!(
                "the modification time differs from this machine's clock by {} minutes; retention depends on both clocks, so synchronize them",
                skew.as_secs() / 60
            )),
            false => Passed,
        })
    }

    async fn conditional_write(&mut self) -> Result<CheckOutcome> {
        let missing = |how: &str| {
            Failed(format!(
                "the store {how} conditional writes (If-None-Match, or hard links in a directory). Backups can be taken, but concurrent writers can overwrite each other's manifests; upgrade the server or use another store"
            ))
        };
        let (store, path) = (&self.check.store, format!("{}-conditional", self.small));
        self.written.insert(path.clone(), None);
        // After a lost response this is `AlreadyExists` too, so only the content counts.
        match store.put_if_absent(&path, FIRST).await {
            Err(error) if error.kind() == BlobErrorKind::NotSupported => {
                self.written.remove(&path);
                return Ok(missing("does not support"));
            }
            first => first?,
        };
        let second = store.put_if_absent(&path, SECOND).await?;
        let kept = second == PutOutcome::AlreadyExists && store.get(&path).await? == FIRST;
        Ok(if kept { Passed } else { missing("ignores") })
    }

    fn is_versioned(&self) -> bool {
        let names = ["x-amz-version-id", "x-ms-version-id"].into_iter();
        let mut versions = names.filter_map(|name| self.headers.get(name));
        versions.any(|version| !version.is_empty() && version != "null")
    }

    fn object_lock(&self) -> CheckOutcome {
        if self.headers.contains_key(object_lock::UNTIL) {
            Passed
        } else if self.is_versioned() {
            Warning("not verified: the store accepts the retention but does not report it; grant s3:GetObjectRetention and check again".to_owned())
        } else {
            Failed("the store ignores s3.objectLockDays: the test object has neither a retention nor a version; enable Object Lock for the bucket".to_owned())
        }
    }

    async fn delete(&mut self) -> Result<CheckOutcome> {
        if self.check.append_only {
            return Ok(Skipped("zeebe.broker.data.backup.appendOnly is true"));
        }
        let store = &self.check.store;
        let paths: Vec<String> = self.written.keys().cloned().collect();
        // One object and several are different requests. The second one also names an object that
        // no longer exists, as a repeated deletion does.
        for batch in [std::slice::from_ref(&self.small), &paths[..]] {
            match store.delete(batch).await {
                Err(error) if error.kind() == BlobErrorKind::Locked => {
                    let text = "not verified: a retention period protects the test objects";
                    return Ok(Warning(text.to_owned()));
                }
                deleted => deleted?,
            }
            let Some(remaining) = self.remaining(batch).await? else {
                let text = "not verified: the store allows neither listing nor reading";
                return Ok(Warning(text.to_owned()));
            };
            self.written
                .retain(|path, _| !batch.contains(path) || remaining.contains(path));
            if !remaining.is_empty() {
                let text = "the store confirms a deletion, but the object is still there";
                return Ok(Failed(text.to_owned()));
            }
        }
        Ok(Passed)
    }

    /// The objects that can still be listed or read; `None` if neither operation works.
    async fn remaining(&self, paths: &[String]) -> Result<Option<Vec<String>>> {
        let lists = self.report.passed(CheckStep::List);
        let reads = self.report.passed(CheckStep::MissingObject);
        let listed = match lists {
            true => self.listed().await?,
            false => BTreeMap::new(),
        };
        let mut remaining = Vec::new();
        for path in paths {
            if listed.contains_key(path)
                || (reads && !is_missing(self.check.store.head(path).await.map(drop))?)
            {
                remaining.push(path.clone());
            }
        }
        Ok((lists || reads).then_some(remaining))
    }
}
