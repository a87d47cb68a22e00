//! The objects below `timelines/`, from which the history of a store of release 6db3a4c5 is
//! inferred. They are still written: that release can then read the store, and they replace a
//! damaged history.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use skep_blob::{BlobMeta, BlobStore, list_sorted};

use crate::error::BackupError;
use crate::format::document::{self, Format};
use crate::history::bases::Bases;
use crate::history::timeline::{Cause, History, Origin, Timeline};
use crate::ids::BackupId;
use crate::limits::TIMELINES_MAX;
use crate::retry::RetryPolicy;

pub(crate) const TIMELINES: &str = "timelines";
const RESTORED: Format = Format {
    name: "skep-timeline",
    version: 1,
};
const EMPTY: Format = Format {
    name: "skep-empty-timeline",
    version: 1,
};

#[derive(Serialize, Deserialize)]
struct Restored {
    timeline: String,
    began_ms: u64,
    /// Earlier releases recorded none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    members: Vec<String>,
    /// Only for a promotion or a switchover, like the incarnation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cause: Option<Cause>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    incarnation: Option<String>,
    #[serde(flatten)]
    origin: Origin,
}

#[derive(Serialize, Deserialize)]
struct Empty {
    began_ms: u64,
}

/// Records how a log began.
pub async fn record_origin(
    store: &dyn BlobStore,
    timeline: &Timeline,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let began_ms = timeline.began_ms;
    let (kind, bytes) = match (timeline.origin.clone(), timeline.cause) {
        (Some(origin), _) => {
            let cause = timeline.fences().then_some(timeline.cause);
            let incarnation = cause.and(timeline.incarnation.clone());
            let (timeline, members) = (timeline.log.clone(), timeline.members.clone());
            (
                "json",
                document::encode(
                    RESTORED,
                    &Restored {
                        timeline,
                        began_ms,
                        members,
                        cause,
                        incarnation,
                        origin,
                    },
                ),
            )
        }
        (None, Cause::EmptyStart) => ("empty", document::encode(EMPTY, &Empty { began_ms })),
        (None, _) => return Ok(()),
    };
    let path = format!("{TIMELINES}/{}.{kind}", timeline.log);
    Ok(retry.run(|| store.put(&path, bytes.clone())).await?)
}

/// Whether the beginning of a log is recorded.
pub(crate) async fn has_origin(
    store: &dyn BlobStore,
    log: &str,
    retry: &RetryPolicy,
) -> Result<bool, BackupError> {
    let [restored, empty] = ["json", "empty"].map(|kind| format!("{TIMELINES}/{log}.{kind}"));
    Ok(document::exists(store, &restored, retry).await?
        || document::exists(store, &empty, retry).await?)
}

/// Records that a log was left by an undo.
pub async fn end_timeline(
    store: &dyn BlobStore,
    log: &str,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let path = format!("{TIMELINES}/{log}.ended");
    Ok(retry.run(|| store.put(&path, Bytes::new())).await?)
}

/// What these objects say about logs that a history lacks.
#[derive(Debug, Default)]
pub(crate) struct Traces {
    begun: BTreeMap<String, Timeline>,
    pub(crate) ended: BTreeSet<String>,
}

impl Traces {
    pub(crate) async fn list(
        store: &dyn BlobStore,
        retry: &RetryPolicy,
    ) -> Result<Vec<BlobMeta>, BackupError> {
        Ok(retry
            .run(|| list_sorted(store, TIMELINES, TIMELINES_MAX))
            .await?)
    }

    pub(crate) async fn read(
        store: &dyn BlobStore,
        listed: Vec<BlobMeta>,
        known: &History,
        retry: &RetryPolicy,
    ) -> Result<Traces, BackupError> {
        let mut traces = Traces::default();
        for meta in listed {
            let name = meta.path.rsplit('/').next().unwrap_or_default();
            let (log, kind) = name.rsplit_once('.').unwrap_or_default();
            if kind == "ended" {
                traces.ended.insert(log.to_owned());
            } else if known.first_of(log).is_none() {
                let begun = match read_one(store, &meta.path, (log, kind), retry).await {
                    // The log then has no known parent, and needs a backup of its own.
                    Err(BackupError::Damaged { .. }) => None,
                    read => read?,
                };
                traces
                    .begun
                    .extend(begun.map(|begun| (log.to_owned(), begun)));
            }
        }
        Ok(traces)
    }

    /// The backups that restores began with.
    pub(crate) fn bases(&self) -> impl Iterator<Item = BackupId> {
        self.begun
            .values()
            .filter_map(|one| Some(one.origin.as_ref()?.backup_id))
    }

    /// Appends only the promotions and switchovers that the history lacks.
    pub(crate) fn complete_fences(&self, history: &mut History) {
        let mut missing = Vec::from_iter(self.begun.values().filter(|one| one.fences()));
        missing.sort_by_key(|timeline| timeline.began_ms);
        for timeline in missing {
            history.push(timeline.clone());
        }
    }

    /// Appends a timeline for each log that the history lacks. Nothing records their order, so they
    /// are sorted by time, but never before their parents.
    pub(crate) fn complete(&self, history: &mut History, bases: &Bases, owner: Option<&str>) {
        let mut missing = self.begun.clone();
        let named = bases
            .all
            .iter()
            .filter_map(|base| Some((base.log.as_deref()?, base.time_ms)));
        let last_ms = bases.all.iter().map(|base| base.begun_ms + 1).max();
        for (log, began_ms) in named.chain(owner.map(|log| (log, last_ms.unwrap_or(0)))) {
            if history.first_of(log).is_none() {
                let timeline = || Timeline::new(Cause::TakeOver, log, began_ms);
                missing.entry(log.to_owned()).or_insert_with(timeline);
            }
        }
        let mut missing: Vec<Timeline> = missing.into_values().collect();
        missing.sort_by_key(|timeline| (timeline.cause != Cause::TakeOver, timeline.began_ms));
        if history.all().is_empty() {
            let first = match missing.first() {
                Some(first) if first.cause == Cause::TakeOver => Some(missing.remove(0).log),
                _ => bases
                    .all
                    .iter()
                    .any(|base| base.log.is_none())
                    .then(String::new),
            };
            if let Some(log) = first {
                history.push(Timeline {
                    legacy: true,
                    ..Timeline::new(Cause::Start, &log, 0)
                });
            }
        }
        missing.sort_by_key(|timeline| timeline.began_ms);
        while !missing.is_empty() {
            let is_ready = |timeline: &Timeline| {
                let from = timeline
                    .origin
                    .as_ref()
                    .and_then(|origin| source(origin, history, bases));
                missing
                    .iter()
                    .all(|other| Some(&other.log) != from.as_ref())
            };
            let mut next = missing.remove(missing.iter().position(is_ready).unwrap_or(0));
            if let Some(origin) = &mut next.origin {
                origin.from = source(origin, history, bases);
            }
            history.push(Timeline {
                legacy: next.members.is_empty(),
                ..next
            });
        }
    }
}

/// The log of a restore point. Earlier releases did not record it for a backup that was restored by
/// its id, and retention may have deleted that backup since.
pub(crate) fn source(origin: &Origin, history: &History, bases: &Bases) -> Option<String> {
    origin.from.clone().or_else(|| {
        let before = || bases.all.iter().rfind(|base| base.id < origin.backup_id);
        let base = bases.get(origin.backup_id).or_else(before)?;
        Some(base.log_in(history).to_owned())
    })
}

async fn read_one(
    store: &dyn BlobStore,
    path: &str,
    (log, kind): (&str, &str),
    retry: &RetryPolicy,
) -> Result<Option<Timeline>, BackupError> {
    Ok(match kind {
        "json" => {
            let read = document::read::<Restored>(store, path, RESTORED, retry).await?;
            // Otherwise the object is a copy under another name.
            let read = read.filter(|(restored, _)| restored.timeline == log);
            read.map(|(restored, _)| Timeline {
                origin: Some(restored.origin),
                members: restored.members,
                incarnation: restored.incarnation,
                ..Timeline::new(
                    restored.cause.unwrap_or(Cause::Restore),
                    log,
                    restored.began_ms,
                )
            })
        }
        "empty" => {
            let read = document::read::<Empty>(store, path, EMPTY, retry).await?;
            read.map(|(empty, _)| Timeline::new(Cause::EmptyStart, log, empty.began_ms))
        }
        _ => None,
    })
}
