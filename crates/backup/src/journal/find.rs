//! Finds the moment that lies at or before a time.
//!
//! A cluster's life is followed as it was: what was backed up or restored last before the wanted
//! time says which timeline was the present one then. Behind its base, the journal leads to the
//! latest cut that all partitions have.

use std::collections::BTreeSet;
use std::time::{SystemTime, UNIX_EPOCH};

use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::BlobStore;
use skep_protocol::{CutId, Index};

use crate::format::manifest::PartitionManifest;
use crate::ids::{BackupId, PartitionId};
use crate::inventory::status::{BackupState, BackupStatus, list_backups};
use crate::journal::moment::{JournalGap, Moment, Part, Stretch, shown, timeline_of};
use crate::journal::names::{JournalName, SegmentName, cover, list_from};
use crate::journal::place::{Effect, LogPlace};
use crate::journal::segment::{self, Segment};
use crate::journal::timelines::{Origin, read_ended, read_origins};
use crate::limits::{MANIFEST_READS, RESTORES_CHAINED_MAX};
use crate::restore::partition::{RestorableBackup, find_restorable};
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

/// Index of the first log entry of a restored partition.
pub const FIRST_OF_RESTORED: Index = Index(2);

/// Longest time between a checkpoint and the beginning of its upload, for the choice of backups that
/// are looked at.
const UPLOAD_BEGINS_MS_MAX: u64 = 60 * 60 * 1_000;

/// How much later the journal of one partition may begin than those of others, before something is
/// missing.
const LAG_MS_MAX: u64 = 60_000;

/// Which moment is wanted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wanted {
    /// The latest one.
    Newest,
    /// The latest one at or before this time.
    Before(SystemTime),
}

/// What a moment has to suit, and how to look for it.
#[derive(Clone, Copy, Debug)]
pub struct Search {
    /// Number of partitions of the cluster.
    pub partition_count: u32,
    /// The latest version of tables and values that this broker reads.
    pub state_version_max: u32,
    /// The time, in milliseconds since 1970.
    pub now_ms: u64,
    /// Applies to each call to the store.
    pub retry: RetryPolicy,
}

/// Up to where a journal is followed.
#[derive(Clone, Copy, Debug)]
enum Until {
    /// The latest cut at or before this time.
    Time(i64),
    /// Exactly this cut.
    Cut(CutId),
}

/// What the journal behind a place has to go on from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Start {
    /// The checkpoint of the base.
    Checkpoint,
    /// The beginning of a restored cluster's log.
    Restored,
}

/// Finds a moment. Reads manifests and listings, and a segment or two of each partition.
pub async fn find_moment(
    store: &dyn BlobStore,
    wanted: Wanted,
    search: &Search,
) -> Result<Moment, RestoreError> {
    let until = match wanted {
        Wanted::Newest => u64::MAX,
        Wanted::Before(time) => {
            let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
            u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
        }
    };
    let ended = read_ended(store, &search.retry).await?;
    let origins = read_origins(store, &search.retry).await?;
    let finder = Finder {
        store,
        search,
        origins,
        ended,
    };
    finder.find(until).await
}

/// Why this cluster needs a new backup for its journal to be of use; `None` if its latest moment can
/// be restored.
pub async fn needs_base(
    store: &dyn BlobStore,
    timeline: &str,
    search: &Search,
) -> Result<Option<String>, RestoreError> {
    let nothing = || Some("it has no backup yet".to_owned());
    let origins = read_origins(store, &search.retry).await?;
    let was_restored = origins.iter().any(|origin| origin.timeline == timeline);
    let moment = match find_moment(store, Wanted::Newest, search).await {
        Err(RestoreError::NothingBefore { .. }) => return Ok(nothing()),
        Err(RestoreError::NotFound { backup }) => {
            return Ok(Some(format!("its base backup {backup} was deleted")));
        }
        found => found?,
    };
    let is_own = moment.timeline.as_deref() == Some(timeline);
    Ok(match moment.gap {
        Some(gap) => Some(gap.to_string()),
        None if is_own || was_restored => None,
        None => nothing(),
    })
}

struct Finder<'a> {
    store: &'a dyn BlobStore,
    search: &'a Search,
    /// The latest first.
    origins: Vec<Origin>,
    /// The timelines that were undone. What they have counts only for clusters that were restored
    /// from them before.
    ended: BTreeSet<String>,
}

impl Finder<'_> {
    fn lasting(&self) -> impl Iterator<Item = &Origin> {
        let origins = self.origins.iter();
        origins.filter(|origin| !self.ended.contains(&origin.timeline))
    }

    /// Finds the moment, and says what there is behind it.
    async fn find(&self, until: u64) -> Result<Moment, RestoreError> {
        let origin = self.lasting().find(|one| one.began_ms <= until);
        let began = origin.map_or(0, |origin| origin.began_ms);
        let backups = self.backups_since(began).await?;
        let mut moment = self.find_among(&backups, origin, until).await?;
        let later = self.lasting().map(|origin| origin.began_ms);
        let later = later.filter(|began| *began > until);
        let base = moment.base.cluster.backup_id;
        let others = backups.iter().filter(|status| status.backup_id != base);
        let newest = others.map(begun_ms).chain(later).max();
        moment.newest_ms = newest.unwrap_or(0).max(moment.newest_ms);
        Ok(moment)
    }

    async fn find_among(
        &self,
        backups: &[BackupStatus],
        origin: Option<&Origin>,
        until: u64,
    ) -> Result<Moment, RestoreError> {
        let time = Until::Time(i64::try_from(until).unwrap_or(i64::MAX));
        // An upload begins soon after its checkpoint.
        let begun_until = until.saturating_add(UPLOAD_BEGINS_MS_MAX);
        let mut best: Option<Moment> = None;
        let mut damage = None;
        let begun = |status: &&BackupStatus| begun_ms(status) <= begun_until;
        for status in backups.iter().filter(begun) {
            let found = match self.restorable(status.backup_id).await {
                Ok(found) => found,
                // An older one leads to the same moment, if the journal is whole.
                Err(error) if is_of_one_backup(&error) => {
                    damage = damage.or(Some(error));
                    continue;
                }
                Err(error) => return Err(error),
            };
            if timeline_of(&found).is_some_and(|timeline| self.ended.contains(timeline)) {
                continue;
            }
            let mut moment = Moment::of(found);
            if moment.time_ms > until {
                continue;
            }
            let timeline = moment.timeline.clone();
            if let Some(timeline) = &timeline {
                self.go_on(&mut moment, timeline, Start::Checkpoint, time)
                    .await?;
            }
            if best
                .as_ref()
                .is_none_or(|best| best.time_ms < moment.time_ms)
            {
                best = Some(moment);
            }
            // Brokers of earlier versions take backups that no journal continues.
            if timeline.is_some() {
                break;
            }
        }
        if best.as_ref().is_some_and(|best| best.timeline.is_some()) {
            return Ok(best.expect("it was looked at"));
        }
        let restored = match origin {
            Some(origin) => Some(self.behind(origin, time).await),
            None => None,
        };
        match (best, restored) {
            (Some(best), Some(Ok(restored))) if restored.time_ms > best.time_ms => Ok(restored),
            (Some(best), _) => Ok(best),
            (None, Some(restored)) => restored,
            (None, None) => Err(damage.unwrap_or_else(|| nothing_before(until, backups))),
        }
    }

    /// The latest moment of a restored cluster that has no backup yet.
    async fn behind(&self, origin: &Origin, time: Until) -> Result<Moment, RestoreError> {
        let mut moment = self.begin_of(origin, 0).await?;
        let backed_up = moment.base.cluster.partition_count;
        if origin.partition_count > backed_up {
            moment.gap = Some(JournalGap {
                partition: PartitionId(backed_up + 1),
                after_ms: moment.time_ms,
                reason: "the restore has added this partition, and no backup has it yet".to_owned(),
            });
            return Ok(moment);
        }
        let timeline = &origin.timeline;
        self.go_on(&mut moment, timeline, Start::Restored, time)
            .await?;
        Ok(moment)
    }

    /// The completed backups since a time, the latest first.
    async fn backups_since(&self, began_ms: u64) -> Result<Vec<BackupStatus>, RestoreError> {
        let Search { now_ms, retry, .. } = self.search;
        let all = list_backups(self.store, 0, *now_ms, retry).await?;
        let is_wanted = |status: &BackupStatus| {
            status.state == BackupState::Completed && begun_ms(status) >= began_ms
        };
        let mut wanted: Vec<_> = all.into_iter().filter(is_wanted).collect();
        wanted.sort_by_key(|status| std::cmp::Reverse((begun_ms(status), status.backup_id)));
        Ok(wanted)
    }

    async fn restorable(&self, backup: BackupId) -> Result<RestorableBackup, RestoreError> {
        let search = self.search;
        find_restorable(
            self.store,
            backup,
            search.partition_count,
            search.state_version_max,
            search.now_ms,
            &search.retry,
        )
        .await
    }

    /// What a restored cluster began with.
    fn begin_of<'a>(
        &'a self,
        origin: &'a Origin,
        depth: usize,
    ) -> BoxFuture<'a, Result<Moment, RestoreError>> {
        Box::pin(async move {
            let mut moment = Moment::of(self.restorable(origin.backup_id).await?);
            let cut = CutId(origin.cut);
            let Some(from) = origin.from.as_ref().filter(|_| cut != CutId::NONE) else {
                return Ok(moment);
            };
            let mut start = Start::Checkpoint;
            if timeline_of(&moment.base) != Some(from) {
                let before = self.origins.iter().find(|one| one.timeline == *from);
                let before = before.filter(|_| depth < RESTORES_CHAINED_MAX);
                let before = before.ok_or_else(|| lost(PartitionId(1), from, cut))?;
                moment = self.begin_of(before, depth + 1).await?;
                start = Start::Restored;
            }
            self.go_on(&mut moment, from, start, Until::Cut(cut))
                .await?;
            match (moment.cut == Some(cut), moment.gap.take()) {
                (true, _) => {
                    // What came after it was given up with the restore.
                    moment.newest_ms = moment.time_ms;
                    Ok(moment)
                }
                (false, Some(gap)) => Err(RestoreError::JournalDamaged {
                    partition: gap.partition,
                    detail: gap.to_string(),
                }),
                (false, None) => Err(lost(PartitionId(1), from, cut)),
            }
        })
    }

    /// Continues a moment with the journal of a timeline, if that leads to a later one.
    async fn go_on(
        &self,
        moment: &mut Moment,
        timeline: &str,
        start: Start,
        until: Until,
    ) -> Result<(), RestoreError> {
        let mut looks = Vec::new();
        for manifest in &moment.base.partitions {
            looks.push(self.look(timeline, manifest, start, until));
        }
        let found: Vec<(PartitionId, Ahead)> = stream::iter(looks)
            .buffered(MANIFEST_READS)
            .try_collect()
            .await?;
        let time_ms = moment.time_ms;
        let after = |ahead: &Ahead| ahead.latest.0.max(0) as u64;
        let newest = found.iter().map(|(_, ahead)| ahead.newest.0.max(0) as u64);
        let newest = newest.max().unwrap_or(0);
        moment.newest_ms = newest.max(moment.newest_ms);
        let gaps = found.iter().filter_map(|(partition, ahead)| {
            // All partitions have cuts soon after one has.
            let nothing = (ahead.part.is_none() && newest > time_ms + LAG_MS_MAX)
                .then(|| "nothing behind it is stored".to_owned());
            Some(JournalGap {
                partition: *partition,
                after_ms: after(ahead).max(time_ms),
                reason: ahead.lacks.clone().or(nothing)?,
            })
        });
        // One behind the wanted time does not matter.
        let gaps = gaps.filter(|gap| match until {
            Until::Time(time) => gap.after_ms <= time.max(0) as u64,
            Until::Cut(_) => true,
        });
        moment.gap = gaps.min_by_key(|gap| gap.after_ms);
        let Some(cut) = common(found.iter().map(|(_, ahead)| ahead), until) else {
            return Ok(());
        };
        let parts = found.into_iter().filter_map(|(_, ahead)| ahead.part);
        moment.stretches.push(Stretch {
            timeline: timeline.to_owned(),
            cut,
            parts: parts.map(|part| up_to(part, cut)).collect(),
        });
        moment.cut = Some(cut);
        moment.timeline = Some(timeline.to_owned());
        moment.time_ms = cut.0.max(0) as u64;
        Ok(())
    }

    /// Looks at the journal of one partition behind its base.
    async fn look(
        &self,
        timeline: &str,
        manifest: &PartitionManifest,
        start: Start,
        until: Until,
    ) -> Result<(PartitionId, Ahead), RestoreError> {
        let partition = manifest.identity.partition;
        let all = JournalName::all(self.store, timeline, partition, &self.search.retry);
        let mut latest = None;
        for journal in all.await? {
            let ahead = self.look_into(&journal, manifest, start, until).await?;
            if ahead.part.is_some() {
                return Ok((partition, ahead));
            }
            latest.get_or_insert(ahead);
            // A restored cluster goes on with its latest log.
            if start == Start::Restored {
                break;
            }
        }
        Ok((partition, latest.unwrap_or_default()))
    }

    async fn look_into(
        &self,
        journal: &JournalName,
        manifest: &PartitionManifest,
        start: Start,
        until: Until,
    ) -> Result<Ahead, RestoreError> {
        let retry = &self.search.retry;
        let from = match (start, &manifest.log) {
            (Start::Checkpoint, Some(log)) => Index(log.index + 1),
            _ => FIRST_OF_RESTORED,
        };
        let names = list_from(self.store, journal, from.0, retry).await?;
        let mut ahead = Ahead {
            newest: names.iter().map(|name| name.cut).max().unwrap_or_default(),
            ..Ahead::default()
        };
        let cover = cover(&names, from.0);
        let Some(first) = cover.first() else {
            ahead.lacks = (!names.is_empty()).then(|| format!("entry {from} is not stored"));
            return Ok(ahead);
        };
        let read = segment::read(self.store, journal, *first, retry).await?;
        let begun = read.and_then(|segment| Ok((begin(&segment, from)?, segment)));
        let ((place, began), segment) = match begun {
            Ok(begun) => begun,
            Err(damage) => {
                let path = first.path(journal);
                ahead.lacks = Some(format!("{path} is damaged: {damage}"));
                return Ok(ahead);
            }
        };
        if start == Start::Checkpoint && !is_at(&place, manifest) {
            ahead.lacks = Some("it does not continue the backup".to_owned());
            return Ok(ahead);
        }
        ahead.before = match start {
            Start::Checkpoint if place.cut != CutId::NONE => place.cut,
            // Where a journal begins, the latest cut before it may not be known.
            _ => self.before_cuts(journal, &segment, &cover, from).await?,
        };
        if start == Start::Restored {
            // If the same restore was repeated, the journal of a partition may still be that of the
            // first time. Its cuts are older than the others' beginning.
            ahead.before = ahead.before.max(CutId(began - 1));
        }
        let last = cover.last().map_or(0, |last| last.last);
        if names.last().is_some_and(|name| name.first > last + 1) {
            ahead.lacks = Some(format!("entry {} is not stored", last + 1));
        }
        let cuts = segment.cuts.iter().filter(|cut| cut.index >= from);
        let in_first: Vec<_> = cuts.map(|cut| cut.id).collect();
        let latest = cover[1..].iter().rev().map(|name| name.cut);
        let latest = latest.chain(in_first.iter().rev().copied());
        ahead.latest = latest.max().unwrap_or_default();
        if let Until::Time(time) = until {
            ahead.wanted = self
                .latest_until(journal, (&cover[1..], &in_first), time)
                .await?;
        }
        ahead.part = Some(Part {
            journal: journal.clone(),
            start: place,
            names,
        });
        Ok(ahead)
    }

    /// The id right before the first cut behind a place.
    async fn before_cuts(
        &self,
        journal: &JournalName,
        first: &Segment,
        cover: &[SegmentName],
        from: Index,
    ) -> Result<CutId, RestoreError> {
        let mut cut = first.cuts.iter().find(|cut| cut.index >= from);
        let later = cover[1..].iter().find(|name| name.cut != CutId::NONE);
        let read;
        if let (None, Some(name)) = (cut, later) {
            skep_protocol::marks::hit("first-segment-without-cut");
            read = segment::read(self.store, journal, *name, &self.search.retry).await?;
            // Its name has its last cut, which is late enough if it is damaged.
            cut = read.as_ref().ok().and_then(|segment| segment.cuts.first());
        }
        let cut = cut.map(|cut| cut.id).or(later.map(|name| name.cut));
        Ok(CutId(cut.unwrap_or_default().0 - 1))
    }

    /// The latest cut at or before a time. Names are enough but for the segment in which it lies.
    async fn latest_until(
        &self,
        journal: &JournalName,
        (cover, in_first): (&[SegmentName], &[CutId]),
        time: i64,
    ) -> Result<CutId, RestoreError> {
        let among = |cuts: &[CutId]| cuts.iter().rev().find(|cut| cut.0 <= time).copied();
        let mut found = among(in_first).unwrap_or_default();
        if in_first.last().is_some_and(|last| last.0 > time) {
            return Ok(found);
        }
        for name in cover {
            if name.cut.0 <= time {
                found = found.max(name.cut);
                continue;
            }
            let retry = &self.search.retry;
            let read = segment::read(self.store, journal, *name, retry).await?;
            // If it is damaged, the moment lies before it.
            if let Ok(segment) = read {
                let cuts: Vec<_> = segment.cuts.iter().map(|cut| cut.id).collect();
                found = found.max(among(&cuts).unwrap_or_default());
            }
            break;
        }
        Ok(found)
    }
}

/// What the journal of a partition has behind a place.
#[derive(Debug, Default)]
struct Ahead {
    /// Cuts up to this one lie before the place.
    before: CutId,
    /// The latest cut at or before the wanted time.
    wanted: CutId,
    /// The latest cut before the first gap.
    latest: CutId,
    /// The latest cut of all.
    newest: CutId,
    /// What is missing, if anything is.
    lacks: Option<String>,
    /// `None` if nothing can be read.
    part: Option<Part>,
}

/// The cut that all partitions have behind their places.
fn common<'a>(all: impl Iterator<Item = &'a Ahead> + Clone, until: Until) -> Option<CutId> {
    let reached = all.clone().map(|ahead| ahead.latest).min()?;
    let cut = match until {
        Until::Cut(cut) => Some(cut).filter(|cut| *cut <= reached)?,
        Until::Time(_) => all.clone().map(|ahead| ahead.wanted).max()?.min(reached),
    };
    let is_behind = |ahead: &Ahead| ahead.part.is_some() && ahead.before < cut;
    (cut != CutId::NONE && all.clone().all(is_behind)).then_some(cut)
}

/// Leaves out the segments behind a cut.
fn up_to(mut part: Part, cut: CutId) -> Part {
    let needed = cover(&part.names, part.from().0);
    let end = needed.iter().find(|name| name.cut >= cut);
    if let Some(end) = end {
        part.names.retain(|name| name.first <= end.last);
    }
    part
}

/// The place before an entry of a segment, and when the first epoch behind it began.
fn begin(segment: &Segment, from: Index) -> Result<(LogPlace, i64), String> {
    let mut walk = segment.walk();
    let said = |error: skep_protocol::DecodeError| error.to_string();
    walk.pass_until(from).map_err(said)?;
    let place = walk.place;
    while let Some((_, effect)) = walk.pass().map_err(said)? {
        if effect == Effect::Epoch {
            return Ok((place, walk.place.time));
        }
    }
    Ok((place, place.time))
}

/// Whether a place is that of the backup's checkpoint.
fn is_at(place: &LogPlace, manifest: &PartitionManifest) -> bool {
    let identity = &manifest.identity;
    let times = manifest.checkpoint_time_ms;
    place.epoch.0 == identity.epoch
        && place.position.0 as u64 == identity.checkpoint_position
        && times.is_none_or(|time| time == place.time.max(0) as u64)
}

/// When the first upload of a backup began.
pub(crate) fn begun_ms(status: &BackupStatus) -> u64 {
    let begun = status.details.iter().filter_map(|part| part.created_at_ms);
    begun.min().unwrap_or(0)
}

/// Whether another backup may be of use nevertheless.
const fn is_of_one_backup(error: &RestoreError) -> bool {
    matches!(
        error,
        RestoreError::ManifestDamaged { .. }
            | RestoreError::NotFound { .. }
            | RestoreError::Incomplete { .. }
    )
}

fn lost(partition: PartitionId, timeline: &str, cut: CutId) -> RestoreError {
    let time = shown(cut.0.max(0) as u64);
    RestoreError::JournalDamaged {
        partition,
        detail: format!(
            "the cluster was restored to {time} of timeline {timeline}, whose journal is gone"
        ),
    }
}

fn nothing_before(until: u64, backups: &[BackupStatus]) -> RestoreError {
    let oldest = backups.iter().map(begun_ms).min();
    RestoreError::NothingBefore {
        wanted: match until {
            u64::MAX => "now".to_owned(),
            until => shown(until),
        },
        oldest: oldest.map(shown),
    }
}
