//! The completed backups of a store, each with the log that it belongs to.
//!
//! Only partition manifests name the log, so `backup-logs.json` caches it. An entry is valid for
//! the backup with the same id, start time and position; the object may be deleted at any time.

use std::collections::BTreeMap;

use futures::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use skep_blob::BlobStore;

use crate::error::BackupError;
use crate::format::document::{self, Format};
use crate::format::manifest::PartitionManifest;
use crate::history::timeline::{History, Timeline};
use crate::ids::{BackupId, PartitionId};
use crate::inventory::status::{BackupState, BackupStatus, list_backups};
use crate::limits::MANIFEST_READS;
use crate::retry::RetryPolicy;
use crate::testkit::Bug;

const CACHE: &str = "backup-logs.json";
const FORMAT: Format = Format {
    name: "skep-backup-logs",
    version: 1,
};
/// Number of manifests that must have been read before the cache is rewritten.
const WORTH_CACHING: usize = 4;

/// A completed backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BaseBackup {
    pub(crate) id: BackupId,
    /// `None` if the manifest names none, or cannot be read.
    pub(crate) log: Option<String>,
    /// When the upload began.
    pub(crate) begun_ms: u64,
    /// The clock of partition 1 at the checkpoint.
    pub(crate) time_ms: u64,
    /// The position of that checkpoint.
    pub(crate) position: u64,
    /// When the state was last purged, if ever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) purged_at_ms: Option<u64>,
    /// Whether its state is known to be damaged.
    #[serde(skip)]
    pub(crate) damaged: bool,
}

impl BaseBackup {
    /// The log that the backup belongs to. If it names none, only its time can tell.
    pub(crate) fn log_in<'a>(&'a self, history: &'a History) -> &'a str {
        self.log.as_deref().unwrap_or_else(|| {
            let may_own = |one: &&Timeline| one.legacy || self.damaged;
            let mut owners = history.all().iter().filter(may_own);
            let owner = owners.rfind(|one| one.began_ms <= self.begun_ms);
            let owner = owner.or(history.all().first());
            owner.map_or("", |owner| &owner.log)
        })
    }

    /// Whether it is older than a backup with a lower id. That happens in a store of copies, after
    /// the ids were reset.
    fn precedes(&self, lower: &BaseBackup) -> bool {
        self.log == lower.log && self.position < lower.position && self.time_ms < lower.time_ms
    }
}

/// The completed backups, the oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct Bases {
    pub(crate) all: Vec<BaseBackup>,
    uncached: usize,
}

impl Bases {
    /// The entries of the cache.
    pub(crate) async fn cached(
        store: &dyn BlobStore,
        retry: &RetryPolicy,
    ) -> Result<Vec<BaseBackup>, BackupError> {
        match document::read(store, CACHE, FORMAT, retry).await {
            Err(error) if error.is_of_one_document() => Ok(Vec::new()),
            read => Ok(read?.map(|(entries, _)| entries).unwrap_or_default()),
        }
    }

    /// Those among `backups`, which are ordered by id.
    pub(crate) async fn read(
        store: &dyn BlobStore,
        backups: &[BackupStatus],
        cached: Vec<BaseBackup>,
        retry: &RetryPolicy,
    ) -> Result<Bases, BackupError> {
        let cache: BTreeMap<_, _> = cached.into_iter().map(|entry| (entry.id, entry)).collect();
        let mut reads = Vec::new();
        for status in backups
            .iter()
            .filter(|one| one.state == BackupState::Completed)
        {
            reads.push(describe(store, status, cache.get(&status.backup_id), retry));
        }
        let read: Vec<_> = stream::iter(reads)
            .buffered(MANIFEST_READS)
            .try_collect()
            .await?;
        let mut bases = Bases::default();
        for (base, was_read) in read {
            bases.uncached += usize::from(was_read);
            let place = bases.all.iter().position(|lower| base.precedes(lower));
            bases.all.insert(place.unwrap_or(bases.all.len()), base);
        }
        Ok(bases)
    }

    /// Rewrites the cache if that saves requests.
    pub(crate) async fn cache(&self, store: &dyn BlobStore) {
        if self.uncached >= WORTH_CACHING {
            let is_known = |base: &&BaseBackup| base.log.is_some() || !base.damaged;
            let known: Vec<_> = self.all.iter().filter(is_known).collect();
            // Without the cache, the manifests are read.
            let _ = store.put(CACHE, document::encode(FORMAT, &known)).await;
        }
    }

    pub(crate) fn get(&self, id: BackupId) -> Option<&BaseBackup> {
        self.all.iter().find(|base| base.id == id)
    }

    /// The backups of a log up to and including `last`, the newest first.
    pub(crate) fn of<'a>(
        &'a self,
        history: &History,
        log: &str,
        last: Option<BackupId>,
    ) -> Vec<&'a BaseBackup> {
        let place = self.all.iter().position(|base| Some(base.id) == last);
        let is_early = |at: usize, base: &BaseBackup| match place {
            Some(place) => at <= place,
            None => last.is_none_or(|last| base.id <= last),
        };
        let all = self.all.iter().enumerate().rev();
        let own = all.filter(|(at, base)| is_early(*at, base) && base.log_in(history) == log);
        own.map(|(_, base)| base).collect()
    }

    /// The backups that the last state of a timeline's log descends from, the newest first.
    pub(crate) fn lineage<'a>(&'a self, history: &History, of: &Timeline) -> Vec<&'a BaseBackup> {
        let (mut lineage, mut last) = (Vec::new(), None);
        for timeline in history.ancestry(of) {
            if history.first_of(&timeline.log) == Some(timeline) {
                lineage.extend(self.of(history, &timeline.log, last));
                last = timeline.origin.as_ref().map(|origin| origin.backup_id);
            }
        }
        lineage
    }
}

/// Adds the backups that the catalogue and this cache lack, so that a reader with a time limit
/// does not have to read their manifests.
pub async fn refresh_caches(
    store: &dyn BlobStore,
    now_ms: u64,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let backups = list_backups(store, 0, now_ms, retry).await?;
    let cached = Bases::cached(store, retry).await?;
    Bases::read(store, &backups, cached, retry)
        .await?
        .cache(store)
        .await;
    Ok(())
}

/// Also returns whether a manifest had to be read.
async fn describe(
    store: &dyn BlobStore,
    status: &BackupStatus,
    cached: Option<&BaseBackup>,
    retry: &RetryPolicy,
) -> Result<(BaseBackup, bool), BackupError> {
    let parts = &status.details;
    let begun_ms = parts
        .iter()
        .filter_map(|part| part.created_at_ms)
        .min()
        .unwrap_or(0);
    let position = parts.first().and_then(|part| part.checkpoint_position);
    let mut base = BaseBackup {
        id: status.backup_id,
        log: None,
        begun_ms,
        time_ms: begun_ms,
        position: position.unwrap_or(0),
        purged_at_ms: None,
        damaged: status.verified.is_some_and(|verified| {
            !verified.sound || Bug::IndexDamageBlocks.is_planted() && verified.index_damaged
        }),
    };
    if let Some(cached) =
        cached.filter(|one| (one.begun_ms, one.position) == (begun_ms, base.position))
    {
        (base.log, base.time_ms) = (cached.log.clone(), cached.time_ms);
        base.purged_at_ms = cached.purged_at_ms;
        return Ok((base, false));
    }
    // Release fd00b61 recorded neither this size nor the log.
    if parts.iter().all(|part| part.new_bytes.is_none()) {
        return Ok((base, false));
    }
    match PartitionManifest::read(store, base.id, PartitionId(1), retry).await {
        Ok(Some((manifest, _))) => {
            base.time_ms = manifest.restored_time_ms();
            base.purged_at_ms = manifest.purged_at_ms;
            base.log = manifest.log.map(|log| log.timeline);
        }
        Err(error) if !error.is_of_one_document() => return Err(error),
        Ok(None) | Err(_) => base.damaged = true,
    }
    Ok((base, true))
}
