//! The history as it is stored: `docs/internals/formats/history.md`.
//!
//! Each change creates the next `history/{revision}.json`, which contains all timelines, by a
//! conditional write. So concurrent changes have one winner, and nothing is overwritten.
//! `owner.json` follows, for the brokers' frequent check and for earlier releases.

use std::collections::BTreeSet;

use futures::FutureExt;
use futures::future::{BoxFuture, try_join, try_join3};
use serde::{Deserialize, Serialize};
use skep_blob::{BlobStore, list_sorted};

use crate::error::BackupError;
use crate::format::document::{self, Format};
use crate::format::manifest::PartitionManifest;
use crate::format::store_owner::StoreOwner;
use crate::history::bases::Bases;
use crate::history::layouts::StoredLayout;
use crate::history::legacy::{self, Traces};
use crate::history::timeline::{Cause, History, Timeline};
use crate::ids::{BackupId, PartitionId};
use crate::inventory::status::BackupStatus;
use crate::limits::TIMELINES_MAX;
use crate::retry::RetryPolicy;

const DIRECTORY: &str = "history";
const FORMAT: Format = Format {
    name: "skep-history",
    version: 1,
};

#[derive(Debug, Default, Serialize, Deserialize)]
struct Revision {
    /// The owner from this revision on.
    owner: Option<StoreOwner>,
    /// The key in the `owner.json` that this revision supersedes.
    replaces: Option<String>,
    timelines: History,
}

fn path(revision: u32) -> String {
    format!("{DIRECTORY}/{revision:010}.json")
}

/// The newest revision that can be read, and the number of the newest one of all.
async fn read_revision(
    store: &dyn BlobStore,
    retry: &RetryPolicy,
) -> Result<(Revision, u32), BackupError> {
    let listed = retry
        .run(|| list_sorted(store, DIRECTORY, TIMELINES_MAX))
        .await?;
    let numbers = listed.iter().rev().filter_map(|meta| {
        let number = meta.path.rsplit('/').next()?.strip_suffix(".json")?;
        number
            .parse()
            .ok()
            .filter(|number| path(*number) == meta.path)
    });
    let numbers: Vec<u32> = numbers.collect();
    let newest = numbers.first().copied().unwrap_or(0);
    for number in numbers {
        match document::read::<Revision>(store, &path(number), FORMAT, retry).await {
            Ok(Some((read, _))) if read.timelines.is_ordered() => return Ok((read, newest)),
            Ok(_) | Err(BackupError::Damaged { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    Ok((Revision::default(), newest))
}

/// The same with the traces of the timelines that it lacks.
async fn read_traced(
    store: &dyn BlobStore,
    retry: &RetryPolicy,
) -> Result<(Revision, u32, Traces), BackupError> {
    let ((read, revision), listed) =
        try_join(read_revision(store, retry), Traces::list(store, retry)).await?;
    let traces = Traces::read(store, listed, &read.timelines, retry).await?;
    Ok((read, revision, traces))
}

/// Reads `owner.json`; `None` if it does not exist.
pub async fn read_owner(
    store: &dyn BlobStore,
    retry: &RetryPolicy,
) -> Result<Option<StoreOwner>, BackupError> {
    let read = document::read(store, StoreOwner::PATH, StoreOwner::FORMAT, retry).await?;
    Ok(read.map(|(owner, _)| owner))
}

/// The history as far as it decides which site is active. Reading it lists no backups, so it lacks
/// the timelines of earlier releases that no revision has yet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Head {
    /// The timelines.
    pub history: History,
    /// The number of the newest revision; 0 if there is none.
    pub revision: u32,
}

impl Head {
    /// Reads the newest revision, and the promotions whose revision is late, damaged or replaced.
    pub async fn read(store: &dyn BlobStore, retry: &RetryPolicy) -> Result<Head, BackupError> {
        let (read, revision, traces) = read_traced(store, retry).await?;
        let mut history = read.timelines;
        traces.complete_fences(&mut history);
        Ok(Head { history, revision })
    }

    /// Whether the store has a promotion that this history lacks. This takes one listing.
    pub async fn lacks_promotion(&self, store: &dyn BlobStore) -> Result<bool, BackupError> {
        let (mut history, retry) = (self.history.clone(), &RetryPolicy::never());
        let listed = Traces::list(store, retry).await?;
        Traces::read(store, listed, &self.history, retry)
            .await?
            .complete_fences(&mut history);
        Ok(history != self.history)
    }

    /// Whether the next revision exists. This takes one request.
    pub async fn is_outdated(&self, store: &dyn BlobStore) -> Result<bool, BackupError> {
        let next = path(self.revision.saturating_add(1));
        Ok(document::exists(store, &next, &RetryPolicy::never()).await?)
    }
}

/// What a store records about its history.
#[derive(Clone, Debug)]
pub struct Recorded {
    /// All timelines, including those that were inferred.
    pub history: History,
    /// The cluster of the current timeline, if it is known.
    pub owner: Option<StoreOwner>,
    /// All backups in any state, by id.
    pub backups: Vec<BackupStatus>,
    pub(crate) bases: Bases,
    revision: u32,
}

impl Recorded {
    /// Reads the history and the list of backups.
    pub async fn read(
        store: &dyn BlobStore,
        now_ms: u64,
        retry: &RetryPolicy,
    ) -> Result<Recorded, BackupError> {
        let listing = async { Ok(BackupStatus::list("", store, 0, now_ms, retry).await?.0) };
        Recorded::after(store, listing.boxed(), retry).boxed().await
    }

    /// The same for a caller that has just listed the backups.
    pub async fn with_backups(
        store: &dyn BlobStore,
        backups: Vec<BackupStatus>,
        retry: &RetryPolicy,
    ) -> Result<Recorded, BackupError> {
        Recorded::after(store, async { Ok(backups) }.boxed(), retry)
            .boxed()
            .await
    }

    /// Takes four round trips: clients wait for it during a switchover.
    async fn after(
        store: &dyn BlobStore,
        backups: BoxFuture<'_, Result<Vec<BackupStatus>, BackupError>>,
        retry: &RetryPolicy,
    ) -> Result<Recorded, BackupError> {
        let stated = async {
            match read_owner(store, retry).await {
                Err(BackupError::Damaged { .. }) => Ok(None),
                read => read,
            }
        };
        // Backups and the owner are written after their revision, so they must be read before.
        let (backups, cached, stated) =
            try_join3(backups, Bases::cached(store, retry), stated).await?;
        let bases = Bases::read(store, &backups, cached, retry);
        let (bases, (read, revision, traces)) = try_join(bases, read_traced(store, retry)).await?;
        let mut owner = match (stated, read.owner) {
            (Some(stated), Some(recorded)) => {
                let is_superseded = match stated.revision {
                    Some(_) => stated.revision <= recorded.revision,
                    // An earlier release wrote it, before or after the revision.
                    None => {
                        read.replaces.as_ref() == Some(&stated.key)
                            && !traces.ended.contains(&recorded.key)
                    }
                };
                Some(if is_superseded { recorded } else { stated })
            }
            (stated, recorded) => stated.or(recorded),
        };
        let mut history = read.timelines;
        let key = owner.as_ref().map(|owner| owner.key.as_str());
        traces.complete(&mut history, &bases, key);
        // In a replicated bucket, the owner may be older than a promotion. That is not an undo.
        if let Some((owner, current)) = owner.as_mut().zip(history.current())
            && owner.key != current.log
            && history.successor_of(&owner.key).is_some()
        {
            owner.key.clone_from(&current.log);
            "an unknown place".clone_into(&mut owner.place);
        }
        let key = owner.as_ref().map(|owner| owner.key.as_str());
        let lasting = history
            .all()
            .iter()
            .rfind(|one| !traces.ended.contains(&one.log));
        if let Some((log, last)) = key
            .or(lasting.map(|one| one.log.as_str()))
            .zip(history.current())
            && log != last.log
        {
            history.push(Timeline::new(Cause::Undo, log, last.began_ms));
        }
        Ok(Recorded {
            history,
            owner,
            backups,
            bases,
            revision,
        })
    }

    /// The ids of the backups that restores began with, also of deleted ones.
    pub(crate) async fn restored_ids(
        store: &dyn BlobStore,
        retry: &RetryPolicy,
    ) -> Result<BTreeSet<BackupId>, BackupError> {
        let (read, _, traces) = read_traced(store, retry).await?;
        let history = read.timelines;
        let origins = history.all().iter().filter_map(|one| one.origin.as_ref());
        Ok(origins
            .map(|origin| origin.backup_id)
            .chain(traces.bases())
            .collect())
    }

    /// A partition's manifest in the newest backup of a log, if it can be read.
    pub async fn newest_manifest(
        &self,
        store: &dyn BlobStore,
        log: &str,
        partition: PartitionId,
    ) -> Result<Option<PartitionManifest>, BackupError> {
        let bases = self.bases.of(&self.history, log, None);
        let Some(newest) = bases.iter().find(|base| !base.damaged) else {
            return Ok(None);
        };
        match PartitionManifest::read(store, newest.id, partition, &RetryPolicy::never()).await {
            Err(error) if error.is_of_one_document() => Ok(None),
            read => Ok(read?.map(|(manifest, _)| manifest)),
        }
    }

    /// Writes the second record of how the current timeline began, if its broker was interrupted.
    pub async fn complete_origin(
        &self,
        store: &dyn BlobStore,
        retry: &RetryPolicy,
    ) -> Result<(), BackupError> {
        let current = self.history.current();
        match current.and_then(|current| self.history.first_of(&current.log)) {
            Some(first) if !legacy::has_origin(store, &first.log, retry).await? => {
                legacy::record_origin(store, first, retry).await
            }
            _ => Ok(()),
        }
    }

    /// Saves what the next reader would otherwise have to look up in many manifests.
    pub async fn cache(&self, store: &dyn BlobStore) {
        self.bases.cache(store).await;
    }

    /// Begins a timeline, whose cluster becomes the owner. Returns the new history, or `None` if
    /// it has changed since it was read.
    pub async fn begin(
        &self,
        store: &dyn BlobStore,
        mut timeline: Timeline,
        owner: StoreOwner,
        retry: &RetryPolicy,
    ) -> Result<Option<Recorded>, BackupError> {
        assert_eq!(timeline.log, owner.key, "the owner writes the current log");
        let mut history = self.history.clone();
        if timeline.cause == Cause::Start && history.all().iter().all(|one| one.log.is_empty()) {
            // The cluster was upgraded from a release whose backups name no log.
            history = History::default();
        }
        if let Some(origin) = &mut timeline.origin {
            origin.from = legacy::source(origin, &history, &self.bases);
        }
        // Until its brokers record their own.
        timeline.protection = history.current().map_or(0, |last| last.protection);
        timeline.place = Some(owner.place.clone());
        history.push(timeline.clone());
        if !self
            .replace(store, history.clone(), owner.clone(), retry)
            .await?
        {
            return Ok(None);
        }
        match self.history.last_of(&timeline.log) {
            Some(resumed) => {
                for left in &self.history.all()[resumed.number as usize..] {
                    legacy::end_timeline(store, &left.log, retry).await?;
                }
            }
            None => legacy::record_origin(store, &timeline, retry).await?,
        }
        let revision = self.revision.saturating_add(1);
        let owner = Some(StoreOwner {
            revision: Some(revision),
            ..owner
        });
        Ok(Some(Recorded {
            history,
            owner,
            revision,
            ..self.clone()
        }))
    }

    /// The number of brokers in the owner's last stored layout; 0 if it has none.
    pub async fn owners_size(&self, store: &dyn BlobStore) -> Result<u32, BackupError> {
        let Some(owner) = &self.owner else {
            return Ok(0);
        };
        let layouts = StoredLayout::of_log(store, &owner.key, &RetryPolicy::never()).await?;
        Ok(layouts.last().map_or(0, |it| it.layout.size()))
    }

    /// The history and its revision.
    pub fn head(&self) -> Head {
        Head {
            history: self.history.clone(),
            revision: self.revision,
        }
    }

    /// Records changes to the existing timelines of `self.history`. Returns false if the store's
    /// history has changed since it was read.
    pub async fn amend(
        &mut self,
        store: &dyn BlobStore,
        retry: &RetryPolicy,
    ) -> Result<bool, BackupError> {
        // `owner.json` stays: a late write of it could replace that of a new owner.
        let (timelines, owner) = (self.history.clone(), self.owner.clone());
        let is_written = self.write_next(store, timelines, owner, retry).await?;
        self.revision = self.revision.saturating_add(u32::from(is_written));
        Ok(is_written)
    }

    /// Writes the next revision and the owner. Returns false if the revision exists.
    pub(crate) async fn replace(
        &self,
        store: &dyn BlobStore,
        timelines: History,
        mut owner: StoreOwner,
        retry: &RetryPolicy,
    ) -> Result<bool, BackupError> {
        owner.revision = Some(self.revision.saturating_add(1));
        let stated = owner.encode();
        let is_written = self
            .write_next(store, timelines, Some(owner), retry)
            .await?;
        if is_written {
            retry
                .run(|| store.put(StoreOwner::PATH, stated.clone()))
                .await?;
        }
        Ok(is_written)
    }

    async fn write_next(
        &self,
        store: &dyn BlobStore,
        timelines: History,
        owner: Option<StoreOwner>,
        retry: &RetryPolicy,
    ) -> Result<bool, BackupError> {
        let number = self.revision.saturating_add(1);
        let revision = Revision {
            owner: owner.map(|owner| StoreOwner {
                revision: Some(number),
                ..owner
            }),
            replaces: self.owner.as_ref().map(|owner| owner.key.clone()),
            timelines,
        };
        let (path, bytes) = (path(number), document::encode(FORMAT, &revision));
        Ok(document::create(store, &path, bytes, retry).await?)
    }
}
