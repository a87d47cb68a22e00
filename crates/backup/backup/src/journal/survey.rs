//! Finds out how far the archive of one log leads from a backup or from a restore: to the latest
//! cut that all partitions have. Reads listings, and a segment or two of each partition.

use futures::{StreamExt, TryStreamExt, stream};
use skep_blob::BlobStore;
use skep_protocol::{CutId, Index};

use crate::format::manifest::PartitionManifest;
use crate::ids::PartitionId;
use crate::journal::growth::{FIRST_OF_EMPTY, Growth, empty_manifest, growths};
use crate::journal::listing::list_from;
use crate::journal::moment::{JournalGap, Part, Stretch};
use crate::journal::names::{JournalName, SegmentName, cover};
use crate::journal::place::{Effect, LogPlace};
use crate::journal::segment::{self, Segment};
use crate::limits::{ARCHIVE_LAG_MS_MAX, MANIFEST_READS};
use crate::restore::partition::RestorableBackup;
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

/// Index of the first log entry of a restored partition.
pub const FIRST_OF_RESTORED: Index = Index(2);

/// How many segments other partitions may have before one without any lacks something.
const LAG_SEGMENTS_MAX: usize = 2;

/// The time of a segment's first batch with records after the restore point at `time_ms`.
fn first_work_after(segment: &Segment, time_ms: u64) -> Option<u64> {
    let (mut walk, point) = (segment.walk(), time_ms.cast_signed());
    loop {
        let before = walk.place.position;
        walk.pass().ok()??;
        let place = walk.place;
        if place.position > before && (place.cut.0 >= point || place.time > point) {
            return Some(place.time.max(point).unsigned_abs());
        }
    }
}

/// Up to where an archive is followed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Until {
    /// The latest cut at or before this time.
    Time(i64),
    /// Exactly this cut.
    Cut(CutId),
}

impl Until {
    pub(crate) const END: Until = Until::Time(i64::MAX);

    pub(crate) fn time(time_ms: u64) -> Until {
        Until::Time(i64::try_from(time_ms).unwrap_or(i64::MAX))
    }

    /// Whether something of this time is early enough. For a cut, the log decides that.
    pub(crate) fn admits(self, time_ms: u64) -> bool {
        match self {
            Until::Time(time) => time_ms <= time.max(0).unsigned_abs(),
            Until::Cut(_) => true,
        }
    }
}

/// From where an archive is followed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Start {
    /// The checkpoint of the base.
    Checkpoint,
    /// The beginning of a restored cluster's log.
    Restored,
    /// The same for release 6db3a4c5, which gave repetitions of a restore the same key.
    RestoredByLegacy,
    /// The beginning of the log of a partition that a growth has added.
    Empty,
}

impl Start {
    fn index(self, manifest: &PartitionManifest) -> Index {
        match (self, &manifest.log) {
            (Start::Checkpoint, Some(log)) => Index(log.index + 1),
            (Start::Empty, _) => FIRST_OF_EMPTY,
            _ => FIRST_OF_RESTORED,
        }
    }
}

/// What the archive of a log has after a place.
#[derive(Debug)]
pub(crate) struct Survey {
    /// The segments up to the wanted cut; `None` if not all partitions have one.
    pub(crate) stretch: Option<Stretch>,
    partitions: Vec<(PartitionId, Ahead)>,
}

impl Survey {
    /// The latest cut that was seen in any partition.
    pub(crate) fn newest_ms(&self) -> u64 {
        let cuts = self.partitions.iter().map(|(_, ahead)| ahead.newest.0);
        cuts.max().unwrap_or(0).max(0).unsigned_abs()
    }

    /// The segments of the first partition, which has every cut that the others have.
    pub(crate) fn first_part(&self) -> Option<&Part> {
        self.partitions.first()?.1.part.as_ref()
    }

    /// For each partition, the first index that is not archived without a gap.
    pub(crate) fn reached(&self) -> Vec<u64> {
        self.partitions
            .iter()
            .map(|(_, ahead)| ahead.reached)
            .collect()
    }

    /// The first gap between the time of the place and the wanted one.
    pub(crate) fn gap(&self, time_ms: u64, until: Until) -> Option<JournalGap> {
        // All partitions have cuts soon after one has.
        let is_overdue = self.newest_ms() > time_ms + ARCHIVE_LAG_MS_MAX;
        let mut parts = self
            .partitions
            .iter()
            .filter_map(|(_, ahead)| ahead.part.as_ref());
        let have_others_begun = parts.any(|part| part.names.len() > LAG_SEGMENTS_MAX);
        let gaps = self.partitions.iter().filter_map(|(partition, ahead)| {
            let is_missing = match &ahead.growth {
                None => ahead.part.is_none() && is_overdue || ahead.is_absent && have_others_begun,
                Some(growth) => ahead.part.is_none() && growth.is_overdue(self.newest_ms()),
            };
            let nothing = is_missing.then(|| "nothing behind it is stored".to_owned());
            Some(JournalGap {
                partition: *partition,
                after_ms: time_ms.max(ahead.reach().0.max(0).unsigned_abs()),
                reason: ahead.lacks.clone().or(nothing)?,
                is_damage: ahead.is_damage,
            })
        });
        gaps.filter(|gap| until.admits(gap.after_ms))
            .min_by_key(|gap| gap.after_ms)
    }
}

/// Surveys the archive in a store.
pub(crate) struct Surveyor<'a> {
    pub(crate) store: &'a dyn BlobStore,
    pub(crate) retry: &'a RetryPolicy,
}

/// A segment that cannot be read, and why.
type Damage = (SegmentName, String);

impl Surveyor<'_> {
    /// `count` is the number of partitions at the start, which may exceed that of the base.
    pub(crate) async fn survey(
        &self,
        (base, count): (&RestorableBackup, u32),
        log: &str,
        start: Start,
        until: Until,
    ) -> Result<Survey, RestoreError> {
        let empty = |partition| empty_manifest(&base.partitions[0], partition);
        let grown = Vec::from_iter((base.cluster.partition_count + 1..=count).map(empty));
        let manifests = Vec::from_iter(base.partitions.iter().chain(&grown));
        let mut partitions = self.look_at(log, &manifests, start, until).await?;
        let first = partitions[0].1.part.as_ref();
        let names = first.map_or_else(Vec::new, |part| cover(&part.names, part.from().0));
        let (Until::Time(end) | Until::Cut(CutId(end))) = until;
        for growth in growths(&names, count) {
            if growth.after.0 >= end {
                break;
            }
            let added = Vec::from_iter(growth.added.clone().map(empty));
            let added = Vec::from_iter(&added);
            for (partition, mut ahead) in self.look_at(log, &added, Start::Empty, until).await? {
                ahead.growth = Some(growth.clone());
                partitions.push((partition, ahead));
            }
        }
        let all = partitions.iter().map(|(_, ahead)| ahead);
        let stretch = common(all.clone(), until).map(|cut| Stretch {
            timeline: log.to_owned(),
            cut,
            parts: all
                .filter(|ahead| ahead.is_counted_at(cut))
                .filter_map(|ahead| Some(up_to(ahead.part.clone()?, cut)))
                .collect(),
        });
        Ok(Survey {
            stretch,
            partitions,
        })
    }

    async fn look_at(
        &self,
        log: &str,
        manifests: &[&PartitionManifest],
        start: Start,
        until: Until,
    ) -> Result<Vec<(PartitionId, Ahead)>, RestoreError> {
        let mut looks = Vec::new();
        for manifest in manifests {
            looks.push(self.look(log, manifest, start, until));
        }
        stream::iter(looks)
            .buffered(MANIFEST_READS)
            .try_collect()
            .await
    }

    /// The time of the first work or cut after `time_ms` that any partition has archived. Work can be
    /// much older than the cut that follows it, since cuts need a leader.
    pub(crate) async fn first_change_after(
        &self,
        survey: &Survey,
        time_ms: u64,
    ) -> Result<Option<u64>, RestoreError> {
        let is_later = |cut: &CutId| !Until::time(time_ms).admits(cut.0.max(0).unsigned_abs());
        let mut reads = Vec::new();
        for part in survey.partitions.iter().flat_map(|(_, ahead)| &ahead.part) {
            let Some(name) = part.names.iter().find(|name| is_later(&name.cut)) else {
                continue;
            };
            reads.push(async move {
                // A name has only the last cut of its segment.
                let read = segment::read(self.store, &part.journal, *name, self.retry).await?;
                let cuts = read.iter().flat_map(|segment| &segment.cuts);
                let cut = cuts.map(|cut| cut.id).find(is_later).unwrap_or(name.cut);
                let work = read.iter().find_map(|it| first_work_after(it, time_ms));
                Ok::<_, RestoreError>(cut.0.unsigned_abs().min(work.unwrap_or(u64::MAX)))
            });
        }
        let times: Vec<u64> = stream::iter(reads)
            .buffered(MANIFEST_READS)
            .try_collect()
            .await?;
        Ok(times.into_iter().min())
    }

    /// The number of archived records after the cut of a survey.
    pub(crate) async fn records_left(&self, survey: &Survey) -> Result<u64, RestoreError> {
        let mut records = 0;
        for (_, ahead) in &survey.partitions {
            let Some(part) = &ahead.part else { continue };
            let names = cover(&part.names, part.from().0);
            let restored = match &survey.stretch {
                Some(Stretch { cut, .. }) => {
                    let name = names.iter().find(|name| name.cut >= *cut);
                    self.position(part, name, Some(*cut)).await?
                }
                None => Some(part.start.position.0),
            };
            let archived = self.position(part, names.last(), None).await?;
            records += archived
                .zip(restored)
                .map_or(0, |(end, cut)| end.abs_diff(cut));
        }
        Ok(records)
    }

    /// The position at a cut or at the end of a segment; `None` if that cannot be read.
    pub(super) async fn position(
        &self,
        part: &Part,
        name: Option<&SegmentName>,
        cut: Option<CutId>,
    ) -> Result<Option<i64>, RestoreError> {
        let Some(name) = name else { return Ok(None) };
        let Ok(segment) = segment::read(self.store, &part.journal, *name, self.retry).await? else {
            return Ok(None);
        };
        let cut = cut.and_then(|cut| segment.cuts.iter().find(|one| one.id >= cut));
        let mut walk = segment.walk();
        let passed = walk.pass_until(cut.map_or(Index(u64::MAX), |cut| cut.index));
        Ok(passed.ok().map(|()| walk.place.position.0))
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
        let all = JournalName::all(self.store, timeline, partition, self.retry);
        let mut latest = None;
        let mut all = all.await?;
        let skips_later = start == Start::Restored && all.len() > 1;
        if skips_later {
            // A later log began after the partition had lost its data.
            all.drain(..all.len().saturating_sub(1));
        }
        for journal in all {
            let mut ahead = self.look_into(&journal, manifest, start, until).await?;
            if ahead.part.is_some() {
                if (skips_later || latest.is_some()) && ahead.lacks.is_none() {
                    let reason = "the partition continued with another log, for example from an older copy of its data directory";
                    ahead.lacks = Some(reason.to_owned());
                }
                return Ok((partition, ahead));
            }
            latest.get_or_insert(ahead);
            // The latest repetition of a restore counts.
            if start == Start::RestoredByLegacy {
                break;
            }
        }
        Ok((
            partition,
            latest.unwrap_or_else(|| Ahead {
                reached: start.index(manifest).0,
                is_absent: true,
                ..Ahead::default()
            }),
        ))
    }

    /// Segments that turn out to be damaged are left out: others may have the same entries.
    async fn look_into(
        &self,
        journal: &JournalName,
        manifest: &PartitionManifest,
        start: Start,
        until: Until,
    ) -> Result<Ahead, RestoreError> {
        let (Until::Time(end) | Until::Cut(CutId(end))) = until;
        let range = (start.index(manifest).0, CutId(end));
        let listed = list_from(self.store, journal, range, self.retry).await?;
        let newest = listed
            .names
            .iter()
            .map(|name| name.cut)
            .max()
            .unwrap_or_default();
        let mut damages: Vec<Damage> = Vec::new();
        for name in listed.suspects {
            let read = segment::read(self.store, journal, name, self.retry).await?;
            damages.extend(read.err().map(|reason| (name, reason)));
        }
        let mut names = listed.names;
        let mut ahead = loop {
            names.retain(|name| damages.iter().all(|(damaged, _)| damaged != name));
            match self
                .examine((journal, &names), manifest, start, until)
                .await?
            {
                Ok(ahead) => break Ahead { newest, ..ahead },
                Err(damage) => damages.push(damage),
            }
        };
        let is_next = |(name, _): &&Damage| (name.first..=name.last).contains(&ahead.reached);
        if let Some((name, reason)) = damages.iter().find(is_next) {
            ahead.lacks = Some(format!("{} is damaged: {reason}", name.path(journal)));
            ahead.is_damage = true;
        }
        Ok(ahead)
    }

    async fn examine(
        &self,
        (journal, names): (&JournalName, &[SegmentName]),
        manifest: &PartitionManifest,
        start: Start,
        until: Until,
    ) -> Result<Result<Ahead, Damage>, RestoreError> {
        let from = start.index(manifest);
        let cover = cover(names, from.0);
        let reached = cover
            .last()
            .map_or(from.0, |last| last.last.saturating_add(1));
        let has_gap = names.last().is_some_and(|name| name.first > reached);
        let lacks = has_gap.then(|| format!("entry {reached} is not stored"));
        let mut ahead = Ahead {
            reached,
            lacks,
            ..Ahead::default()
        };
        let Some(first) = cover.first() else {
            return Ok(Ok(ahead));
        };
        let read = segment::read(self.store, journal, *first, self.retry).await?;
        let ((place, began), segment) =
            match read.and_then(|segment| Ok((begin(&segment, from)?, segment))) {
                Ok(begun) => begun,
                Err(reason) => return Ok(Err((*first, reason))),
            };
        if start == Start::Checkpoint && !is_at(&place, manifest) {
            ahead.lacks = Some("it does not continue the backup".to_owned());
            ahead.reached = from.0;
            return Ok(Ok(ahead));
        }
        ahead.before = match start {
            Start::Checkpoint if place.cut != CutId::NONE => place.cut,
            // Its empty state fits every earlier cut.
            Start::Empty => CutId::NONE,
            // Where a journal begins, the latest cut before it may not be known.
            _ => self.before_cuts(journal, &segment, &cover, from).await?,
        };
        if start == Start::RestoredByLegacy {
            // If the restore was repeated, the journal of a partition may still be that of the
            // first time. Its cuts are older than the others' beginning.
            ahead.before = ahead.before.max(CutId(began - 1));
        }
        let cuts = segment.cuts.iter().filter(|cut| cut.index >= from);
        let mut cuts: Vec<CutId> = cuts.map(|cut| cut.id).collect();
        if let Until::Time(time) = until
            && cuts.iter().all(|cut| cut.0 <= time)
            && let Some(name) = cover[1..].iter().find(|name| name.cut.0 > time)
        {
            // A name has only the last cut of its segment.
            match segment::read(self.store, journal, *name, self.retry).await? {
                Ok(segment) => cuts.extend(segment.cuts.iter().map(|cut| cut.id)),
                Err(reason) => return Ok(Err((*name, reason))),
            }
        }
        cuts.extend(cover[1..].iter().map(|name| name.cut));
        ahead.latest = cuts.iter().max().copied().unwrap_or_default();
        let wanted = cuts
            .into_iter()
            .filter(|cut| until.admits(cut.0.unsigned_abs()));
        ahead.wanted = wanted.max().unwrap_or_default();
        ahead.part = Some(Part {
            journal: journal.clone(),
            start: place,
            names: names.to_vec(),
        });
        Ok(Ok(ahead))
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
            read = segment::read(self.store, journal, *name, self.retry).await?;
            // Its name has its last cut, which is late enough if it is damaged.
            cut = read.as_ref().ok().and_then(|segment| segment.cuts.first());
        }
        let cut = cut.map(|cut| cut.id).or(later.map(|name| name.cut));
        Ok(CutId(cut.unwrap_or_default().0 - 1))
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
    /// Whether that is a damaged segment.
    is_damage: bool,
    /// Whether the partition has no archive at all.
    is_absent: bool,
    /// The first index that is not archived without a gap.
    reached: u64,
    /// `None` if nothing can be read.
    part: Option<Part>,
    /// What has added the partition, if that is behind the place.
    growth: Option<Growth>,
}

impl Ahead {
    fn is_counted_at(&self, cut: CutId) -> bool {
        self.growth.as_ref().is_none_or(|growth| growth.after < cut)
    }

    /// The latest cut that this partition has, or that does not need it.
    fn reach(&self) -> CutId {
        let uncounted = self.growth.as_ref().map(|growth| growth.after);
        self.latest.max(uncounted.unwrap_or_default())
    }
}

/// The cut that all partitions that are counted there have behind their places.
fn common<'a>(all: impl Iterator<Item = &'a Ahead> + Clone, until: Until) -> Option<CutId> {
    let reached = all.clone().map(Ahead::reach).min()?;
    let cut = match until {
        Until::Cut(cut) => Some(cut).filter(|cut| *cut <= reached)?,
        Until::Time(_) => {
            let counted = all.clone().filter(|one| one.is_counted_at(one.wanted));
            counted.map(|ahead| ahead.wanted).max()?.min(reached)
        }
    };
    let is_behind = |ahead: &Ahead| ahead.part.is_some() && ahead.before < cut;
    let mut counted = all.filter(|ahead| ahead.is_counted_at(cut));
    (cut != CutId::NONE && counted.all(is_behind)).then_some(cut)
}

/// Leaves out the segments behind a cut.
pub(crate) fn up_to(mut part: Part, cut: CutId) -> Part {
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
