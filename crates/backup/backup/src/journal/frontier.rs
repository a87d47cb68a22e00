//! Finds the next cut that all partitions have after a cursor.
//!
//! **Invariant**: a poll that finds nothing new costs one listing, which starts at the cursor.

use std::sync::Arc;

use futures::{StreamExt, TryStreamExt, stream};
use skep_protocol::{CutId, Index};

use crate::error::BackupError;
use crate::ids::PartitionId;
use crate::journal::growth::{FIRST_OF_EMPTY, Growth, growths};
use crate::journal::listing::{list_from, list_next, list_page};
use crate::journal::mark::Mark;
use crate::journal::moment::{Part, Stretch};
use crate::journal::names::{JournalName, SegmentName, cover};
use crate::journal::place::LogPlace;
use crate::journal::recent::Segments;
use crate::journal::segment::Segment;
use crate::journal::step::Cursor;
use crate::journal::survey::{FIRST_OF_RESTORED, Until, up_to};
use crate::limits::{MANIFEST_READS, STEP_BYTES, STEP_SEGMENTS};
use crate::testkit::Bug;

/// How far one step goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stride {
    /// To the next segment with a cut, to get as close to damage as possible.
    Short,
    /// As far as can be applied at once.
    Normal,
    /// As far as the archive of one log leads, for a plan.
    Whole,
}

/// Why there is no step.
#[derive(Debug)]
pub(crate) enum Halt {
    /// Not all partitions have archived a later cut.
    End,
    /// The next cut is later than the wanted one.
    Beyond,
    /// The archive continues, but not at the cursor.
    Gap(String),
    /// The path of a segment that cannot be read, and the reason.
    Unreadable(String, String),
    Failed(BackupError),
}

impl<E: Into<BackupError>> From<E> for Halt {
    fn from(error: E) -> Halt {
        Halt::Failed(error.into())
    }
}

/// The archive of a partition after a cursor.
struct Ahead {
    part: Part,
    /// Its segments up to the first gap.
    cover: Vec<SegmentName>,
    /// The next cut must be later than this one.
    floor: CutId,
    /// The last cut that does not count the partition, if it is added after the cursor.
    uncounted: CutId,
    /// Why nothing follows them, if later segments exist.
    gap: Option<String>,
}

impl Ahead {
    /// The last cut after `floor` that fits into a step, or the first one if none does.
    fn reach(&self, floor: CutId, (segments, bytes_max): (usize, u64)) -> Result<CutId, Halt> {
        let floor = floor.max(self.uncounted);
        let (mut reach, mut bytes) = (floor, 0);
        for (count, name) in self.cover.iter().enumerate() {
            bytes += name.bytes;
            if reach > floor && (count > segments || bytes > bytes_max) {
                break;
            }
            reach = reach.max(name.cut);
        }
        match reach > floor {
            true => Ok(reach),
            false => Err(self.gap.clone().map_or(Halt::End, Halt::Gap)),
        }
    }
}

impl Segments<'_> {
    async fn read(self, journal: &JournalName, name: SegmentName) -> Result<Arc<Segment>, Halt> {
        let read = self
            .recent
            .read(self.store, journal, name, self.retry)
            .await?;
        let segment = read.map_err(|reason| Halt::Unreadable(name.path(journal), reason))?;
        self.recent.keep(journal, name, &segment);
        Ok(segment)
    }

    async fn place(
        self,
        journal: &JournalName,
        name: SegmentName,
        index: Index,
    ) -> Result<LogPlace, Halt> {
        let segment = self.read(journal, name).await?;
        let mut walk = segment.walk();
        let passed = walk.pass_until(index);
        passed.map_err(|error| Halt::Unreadable(name.path(journal), error.to_string()))?;
        Ok(walk.place)
    }

    /// Where the partitions are at the end of a stretch.
    pub(crate) async fn marks(self, stretch: &Stretch) -> Result<Vec<Mark>, Halt> {
        let marks = Vec::from_iter(
            stretch
                .parts
                .iter()
                .map(|part| self.mark(part, stretch.cut)),
        );
        stream::iter(marks)
            .buffered(MANIFEST_READS)
            .try_collect()
            .await
    }

    async fn mark(self, part: &Part, cut: CutId) -> Result<Mark, Halt> {
        let names = cover(&part.names, part.from().0);
        let name = *names.iter().find(|name| name.cut >= cut).ok_or(Halt::End)?;
        let segment = self.read(&part.journal, name).await?;
        let mut cuts = segment.cuts.iter();
        let Some(found) = cuts.find(|one| one.index >= part.from() && one.id >= cut) else {
            let reason = "it lacks the cut in its name".to_owned();
            return Err(Halt::Unreadable(name.path(&part.journal), reason));
        };
        let place = self.place(&part.journal, name, found.index).await?;
        Ok(Mark::of((part.journal.life, name.first), &place))
    }
}

/// The search for one step.
pub(crate) struct Frontier<'a> {
    pub(crate) segments: Segments<'a>,
    pub(crate) cursor: &'a Cursor,
    /// The cursor's log, or one that begins at the cursor.
    pub(crate) log: &'a str,
    /// The number of partitions at the cursor, or with which that log begins.
    pub(crate) partition_count: u32,
    pub(crate) until: Until,
    pub(crate) stride: Stride,
}

/// The paths of unreadable segments, with the reasons.
type Unreadable = [(String, String)];

impl Frontier<'_> {
    /// The next stretch and the marks at its end. Unreadable segments are left out: another leader
    /// may have stored the same entries.
    pub(crate) async fn find(&self) -> Result<(Stretch, Vec<Mark>), Halt> {
        let mut unreadable = Vec::new();
        loop {
            match self.find_without(&unreadable).await {
                Err(Halt::Unreadable(path, reason)) if unreadable.len() < STEP_SEGMENTS => {
                    unreadable.push((path, reason));
                }
                found => return found,
            }
        }
    }

    async fn find_without(&self, unreadable: &Unreadable) -> Result<(Stretch, Vec<Mark>), Halt> {
        // Every partition gets every cut, so the first one tells whether anything is new.
        let first = self.look(PartitionId(1), unreadable).await?;
        let looks = (2..=self.partition_count).map(|id| self.look(PartitionId(id), unreadable));
        let looks = stream::iter(Vec::from_iter(looks)).buffered(MANIFEST_READS);
        let mut all: Vec<Ahead> = looks.try_collect().await?;
        all.insert(0, first);
        let floor = all.iter().map(|one| one.floor).max().unwrap_or_default();
        let mut cut = self.choose(&all, floor).await?;
        let newest = all[0].cover.iter().map(|name| name.cut).max();
        let newest = newest.unwrap_or_default();
        for growth in growths(&all[0].cover, self.partition_count) {
            if cut <= growth.after {
                break;
            }
            let later = match self.look_at_added(&growth, floor, unreadable).await {
                Ok(added) => {
                    all.extend(added);
                    self.choose(&all, floor).await
                }
                Err(halt) => Err(halt),
            };
            cut = match later {
                Err(Halt::End | Halt::Gap(_)) if growth.after > floor => growth.after,
                Err(Halt::End) if growth.is_overdue(newest.0.unsigned_abs()) => {
                    let (first, last) = growth.added.into_inner();
                    return Err(Halt::Gap(format!(
                        "not all of the added partitions {first} to {last} have archived a cut"
                    )));
                }
                later => later?,
            };
        }
        all.retain(|one| one.uncounted < cut);
        let stretch = Stretch {
            timeline: self.log.to_owned(),
            cut,
            parts: all.into_iter().map(|one| up_to(one.part, cut)).collect(),
        };
        let marks = self.segments.marks(&stretch).await?;
        Ok((stretch, marks))
    }

    async fn look_at_added(
        &self,
        growth: &Growth,
        floor: CutId,
        unreadable: &Unreadable,
    ) -> Result<Vec<Ahead>, Halt> {
        let look = |id| async move {
            let journal = JournalName::first(self.log, PartitionId(id));
            let ahead = self.look_into(journal, (FIRST_OF_EMPTY, None), unreadable);
            Ok(Ahead {
                floor,
                uncounted: growth.after,
                ..ahead.await?
            })
        };
        let looks = stream::iter(Vec::from_iter(growth.added.clone().map(look)));
        looks.buffered(MANIFEST_READS).try_collect().await
    }

    async fn choose(&self, all: &[Ahead], floor: CutId) -> Result<CutId, Halt> {
        let limits = match self.stride {
            Stride::Short => (0, 0),
            Stride::Normal => (STEP_SEGMENTS, STEP_BYTES / all.len() as u64),
            Stride::Whole => (usize::MAX, u64::MAX),
        };
        let mut cut = CutId(i64::MAX);
        for one in all {
            cut = cut.min(one.reach(floor, limits)?);
        }
        match self.until {
            Until::Cut(wanted) => cut = cut.min(wanted),
            Until::Time(time) if time < cut.0 && !Bug::DelayOvershot.is_planted() => {
                cut = floor;
                for one in all {
                    cut = cut.max(self.last_cut(one, CutId(time)).await?);
                }
            }
            Until::Time(_) => {}
        }
        (cut > floor).then_some(cut).ok_or(Halt::Beyond)
    }

    /// The last cut of a partition that is not after `end`.
    async fn last_cut(&self, ahead: &Ahead, end: CutId) -> Result<CutId, Halt> {
        let mut cuts = Vec::from_iter(ahead.cover.iter().map(|name| name.cut));
        if let Some(name) = ahead.cover.iter().find(|name| name.cut > end) {
            let segment = self.segments.read(&ahead.part.journal, *name).await?;
            cuts.extend(segment.cuts.iter().map(|cut| cut.id));
        }
        Ok(cuts
            .into_iter()
            .filter(|cut| ahead.uncounted < *cut && *cut <= end)
            .max()
            .unwrap_or_default())
    }

    fn enters(&self) -> bool {
        self.log != self.cursor.log
    }

    fn mark(&self, partition: PartitionId) -> Option<&Mark> {
        self.cursor.marks.get(partition.0 as usize - 1)
    }

    async fn look(&self, partition: PartitionId, unreadable: &Unreadable) -> Result<Ahead, Halt> {
        let Segments { store, retry, .. } = self.segments;
        let first = JournalName::first(self.log, partition);
        let Some(mark) = self.mark(partition).filter(|_| !self.enters()) else {
            return self
                .look_into(first, (FIRST_OF_RESTORED, None), unreadable)
                .await;
        };
        let from = Index(mark.index);
        if let Some((life, segment)) = mark.segment {
            let journal = JournalName { life, ..first };
            return self
                .look_into(journal, (from, Some(segment)), unreadable)
                .await;
        }
        let mut latest = None;
        for journal in JournalName::all(store, self.log, partition, retry).await? {
            match self.look_into(journal, (from, None), unreadable).await {
                Err(halt @ (Halt::End | Halt::Gap(_))) => latest = latest.or(Some(halt)),
                found => return found,
            }
        }
        Err(latest.unwrap_or(Halt::End))
    }

    /// `segment` is the first index of a segment that is known to have entry `from`.
    async fn list(
        &self,
        journal: &JournalName,
        (from, segment): (Index, Option<u64>),
    ) -> Result<Vec<SegmentName>, Halt> {
        let Segments { store, retry, .. } = self.segments;
        if self.stride == Stride::Whole {
            let (Until::Time(end) | Until::Cut(CutId(end))) = self.until;
            return Ok(list_from(store, journal, (from.0, CutId(end)), retry)
                .await?
                .names);
        }
        if let (Some(first), Stride::Normal, Until::Time(_)) = (segment, self.stride, self.until) {
            let names = list_page(store, journal, first, retry).await?;
            // Otherwise an earlier segment of another leader may fill the hole.
            if cover(&names, from.0).last().map(|name| name.last)
                == names.iter().map(|name| name.last).max()
            {
                return Ok(names);
            }
        }
        Ok(list_next(store, journal, from.0, retry).await?)
    }

    async fn look_into(
        &self,
        journal: JournalName,
        (from, segment): (Index, Option<u64>),
        unreadable: &Unreadable,
    ) -> Result<Ahead, Halt> {
        let mut names = self.list(&journal, (from, segment)).await?;
        let last = names.iter().map(|name| name.last).max();
        names.retain(|name| {
            unreadable
                .iter()
                .all(|(path, _)| *path != name.path(&journal))
        });
        let cover = cover(&names, from.0);
        let next = cover
            .last()
            .map_or(from.0, |name| name.last.saturating_add(1));
        let directory = journal.directory();
        let gap = (last >= Some(next)).then(|| {
            match unreadable
                .iter()
                .rfind(|(path, _)| path.starts_with(&directory))
            {
                Some((path, reason)) => format!("{path} cannot be read: {reason}"),
                None => format!("entry {next} of {directory} is not in the store"),
            }
        });
        let mut floor = CutId(if self.enters() { 0 } else { self.cursor.cut });
        if cover.iter().all(|name| name.cut <= floor) {
            return Err(gap.map_or(Halt::End, Halt::Gap));
        }
        let start = self.segments.place(&journal, cover[0], from).await?;
        if let Some(mark) = self.mark(journal.partition) {
            let is_same_time = self.enters() || mark.time.is_none_or(|time| time == start.time);
            if (mark.epoch, mark.position) != (start.epoch.0, start.position.0) || !is_same_time {
                return Err(Halt::Gap(format!(
                    "{directory} does not continue the state"
                )));
            }
        }
        if floor == CutId::NONE {
            // As for a restore, so that it can reach every point that a standby can.
            floor = match start.cut {
                cut if cut != CutId::NONE && !self.enters() => cut,
                _ => CutId(self.first_cut(&journal, &cover, from).await?.0 - 1),
            };
        }
        let part = Part {
            journal,
            start,
            names,
        };
        Ok(Ahead {
            part,
            cover,
            floor,
            uncounted: CutId::NONE,
            gap,
        })
    }

    async fn first_cut(
        &self,
        journal: &JournalName,
        cover: &[SegmentName],
        from: Index,
    ) -> Result<CutId, Halt> {
        for name in cover {
            if name.cut != CutId::NONE {
                let segment = self.segments.read(journal, *name).await?;
                if let Some(cut) = segment.cuts.iter().find(|cut| cut.index >= from) {
                    return Ok(cut.id);
                }
            }
        }
        Err(Halt::End)
    }
}
