//! One pass over the archive of a side timeline, from its branch point to its last entry.
//!
//! **Invariant**: record positions decide what lies after the branch point and what is missing, not
//! clocks. They continue from a timeline into its children.

use std::time::{Duration, UNIX_EPOCH};

use skep_admin::diverged::Divergence;
use skep_backup::history::{Ancestry, Cause, History, Planner, Search, Target, Timeline, Wanted};
use skep_backup::journal::{JournalCursor, Moment, NextBatches, read_journal};
use skep_backup::{PartitionId, RestoreError, RetryPolicy, SinkError};
use skep_protocol::{Batch, LogEntry};
use skep_system::clock::now_ms;

use super::work::{Place, Work};
use crate::branches::branch_point;
use crate::past::{PastError, Reader, decode};

/// Adds the side timeline's records to `work`, and describes the timeline.
pub(super) fn read(
    reader: &Reader,
    wanted: Option<u32>,
    work: &mut Work,
) -> Result<Divergence, PastError> {
    let search = Search::any(now_ms(), RetryPolicy::default());
    let mut planner = reader
        .runtime
        .block_on(Planner::open(&*reader.store, search))?;
    let history = planner.recorded().history.clone();
    let Some(side) = side_timeline(&history, wanted)? else {
        return Ok(Divergence {
            is_complete: true,
            ..Divergence::default()
        });
    };
    let number = side.number;
    if branch_point(&history, side).is_none()
        && let Some(found) = read_rolled_back(reader, &mut planner, side, work)?
    {
        return Ok(found);
    }
    let origin = branch_point(&history, side).ok_or_else(|| {
        PastError::Invalid(format!("timeline {number} does not branch off the current one. 'skep backup timeline' lists the timelines"))
    })?;
    let branch = reader.runtime.block_on(planner.branch_moment(origin))?.ok_or_else(|| {
        PastError::Invalid(format!("the store no longer has the branch point of timeline {number}: retention has removed it, or objects are missing"))
    })?;
    let moments = reader
        .runtime
        .block_on(moments(&mut planner, side, &branch))?;
    let tip = moments.last().unwrap_or(&branch);
    let (mut notes, mut to_ms) = (Vec::new(), tip.time_ms);
    match side.closed {
        None => notes.push(format!("The cluster of timeline {number} has not closed its log, so it may have acknowledged more. A former primary archives the rest when it starts again, unless it has lost its data or rejoined with --force")),
        Some(cut) if tip.time_ms < cut.unsigned_abs() => notes.push(format!("The store does not have the end of timeline {number}")),
        Some(_) => {}
    }
    for partition in (1..=tip.partition_count()).map(PartitionId) {
        let mut pass = Pass {
            reader,
            partition,
            position: position_at(reader, &branch, partition)?,
            read: -1,
            time_ms: 0,
            missing: 0,
        };
        let mut gap = None;
        for moment in &moments {
            gap = pass.follow(moment, work)?.or(gap);
        }
        to_ms = to_ms.max(pass.time_ms);
        if pass.missing > 0 || gap.is_some() {
            let detail = gap.unwrap_or_else(|| format!("{} records are missing", pass.missing));
            notes.push(format!("The log archive of partition {partition} has a gap, whose work is not listed: {detail}"));
        }
    }
    for other in left_by_last_promotion(&history) {
        if wanted.is_none() && other.log != side.log {
            notes.push(format!("The same promotion has also left out timeline {0}. List its work with --timeline {0}", other.number));
        }
    }
    let is_complete = notes.is_empty();
    if wanted.is_none() {
        notes.extend(other_timelines(&history, side));
    }
    Ok(Divergence {
        timeline: Some(number),
        from_ms: branch.time_ms,
        to_ms,
        is_complete,
        notes,
        ..Divergence::default()
    })
}

/// The same for work that rolled-back volumes have left behind. Each partition then has its own
/// branch point, which is no restore point. `None` if the timelines are not related in this way.
fn read_rolled_back(
    reader: &Reader,
    planner: &mut Planner<'_>,
    side: &Timeline,
    work: &mut Work,
) -> Result<Option<Divergence>, PastError> {
    let (history, runtime) = (
        planner.recorded().history.across_rollbacks(),
        &reader.runtime,
    );
    let is_related = |current: &&Timeline| {
        current.log != side.log && history.ancestry(current).any(|one| one.log == side.log)
    };
    let Some(current) = history.current().filter(is_related) else {
        return Ok(None);
    };
    let tip = runtime.block_on(planner.find(Target {
        wanted: Wanted::Newest,
        timeline: Some(side.number),
    }))?;
    let mut found = Divergence {
        timeline: Some(side.number),
        from_ms: tip.time_ms,
        to_ms: tip.time_ms,
        notes: vec!["The volumes were rolled back, so only archived work is listed".to_owned()],
        ..Divergence::default()
    };
    for partition in 1..=tip.partition_count() {
        let ancestry = Ancestry {
            store: reader.store.clone(),
            history: history.clone(),
            log: side.log.clone(),
            partition: PartitionId(partition),
        };
        let Some(shared) = runtime.block_on(ancestry.agreement(&current.log))? else {
            found.notes.push(format!("The log archive of partition {partition} does not have the branch point, so its work is not listed. 'skep backup find --timeline {}' shows its instances", side.number));
            continue;
        };
        let mut archive = runtime.block_on(ancestry.read_after(shared))?;
        while let Some(read) = runtime.block_on(archive.read())? {
            for (entry, after) in read.batches {
                reader.pace()?;
                let time_ms = after.time.max(0).unsigned_abs();
                found.from_ms = found.from_ms.min(time_ms);
                found.to_ms = found.to_ms.max(time_ms);
                for record in &decode(&entry)?.records {
                    work.add(record, Place { partition, time_ms });
                }
            }
        }
    }
    Ok(Some(found))
}

fn other_timelines(history: &History, side: &Timeline) -> Option<String> {
    let others = left_by_promotions(history).filter(|one| one.log != side.log);
    let others = Vec::from_iter(others.map(|one| one.number.to_string())).join(", ");
    (!others.is_empty())
        .then(|| format!("Promotions have left other timelines, which --timeline lists: {others}"))
}

/// For each promotion, the last first: the timeline that it branched off, and those up to its own.
fn left_by_promotions(history: &History) -> impl Iterator<Item = &Timeline> {
    let promotions = history
        .all()
        .iter()
        .rev()
        .filter(|one| one.cause == Cause::Promotion);
    let left = promotions.flat_map(|one| one.parent.unwrap_or(one.number)..one.number);
    left.filter_map(|number| history.get(number))
}

/// The timelines that may have work which the last promotion has left out.
pub(super) fn left_by_last_promotion(history: &History) -> impl Iterator<Item = &Timeline> {
    let last = history
        .all()
        .iter()
        .rfind(|one| one.cause == Cause::Promotion);
    let origin = last.and_then(|one| one.origin.as_ref());
    let is_included = move |one: &Timeline| {
        origin.zip(one.closed).is_some_and(|(origin, end)| {
            origin.from.as_ref() == Some(&one.log) && end <= origin.cut
        })
    };
    let left = last.map_or(0..0, |one| one.parent.unwrap_or(one.number)..one.number);
    left.filter_map(|number| history.get(number))
        .filter(move |one| !is_included(one))
}

fn side_timeline(
    history: &History,
    wanted: Option<u32>,
) -> Result<Option<&Timeline>, RestoreError> {
    let count = history.all().len();
    let side = match wanted {
        Some(number) => Some(
            history
                .get(number)
                .ok_or(RestoreError::NoTimeline { number, count })?,
        ),
        None => left_by_last_promotion(history)
            .next()
            .or(left_by_promotions(history).next()),
    };
    Ok(side.and_then(|side| history.last_of(&side.log)))
}

/// A restore point for each base backup of the side timeline back to the branch point, oldest first.
/// The later ones lead across gaps.
async fn moments(
    planner: &mut Planner<'_>,
    side: &Timeline,
    branch: &Moment,
) -> Result<Vec<Moment>, RestoreError> {
    let is_of_side = |moment: &Moment| moment.timeline.as_ref() == Some(&side.log);
    let (mut moments, mut wanted) = (Vec::<Moment>::new(), Wanted::Newest);
    loop {
        let moment = match planner
            .find(Target {
                wanted,
                timeline: Some(side.number),
            })
            .await
        {
            Err(RestoreError::NothingBefore { .. } | RestoreError::Ambiguous { .. })
                if !moments.is_empty() =>
            {
                break;
            }
            found => found?,
        };
        let base_ms = moment.base.time_ms();
        if !is_of_side(&moment)
            || moments
                .last()
                .is_some_and(|later| later.base.time_ms() <= base_ms)
        {
            break;
        }
        moments.push(moment);
        if base_ms <= branch.base.time_ms() {
            break;
        }
        wanted = Wanted::Before(UNIX_EPOCH + Duration::from_millis(base_ms - 1));
    }
    moments.reverse();
    Ok(moments)
}

/// The position of a partition's last record at a restore point.
fn position_at(
    reader: &Reader,
    moment: &Moment,
    partition: PartitionId,
) -> Result<i64, RestoreError> {
    if moment.manifest(partition).is_none() {
        return Ok(0);
    }
    let (cancel, retry) = (&reader.cancel, RetryPolicy::default());
    let mut skip = |_| match cancel.is_cancelled() {
        true => Err(SinkError {
            detail: "cancelled".to_owned(),
        }),
        false => Ok(()),
    };
    let read = read_journal(&reader.store, moment, partition, &retry, &mut skip);
    Ok(reader.runtime.block_on(read)?.position.0)
}

/// The pass over one partition.
struct Pass<'a> {
    reader: &'a Reader,
    partition: PartitionId,
    /// Of the last record that is shared or was added.
    position: i64,
    /// The position before the last batch that was read.
    read: i64,
    /// Of the last record that was added.
    time_ms: u64,
    /// Records that the archive lacks.
    missing: i64,
}

impl Pass<'_> {
    /// Reads from the base of a restore point to the end of the archive, or to a gap, which it
    /// describes. Does nothing if an earlier call has passed that base.
    fn follow(&mut self, moment: &Moment, work: &mut Work) -> Result<Option<String>, PastError> {
        let (reader, Some(manifest)) = (self.reader, moment.manifest(self.partition)) else {
            return Ok(None);
        };
        let checkpoint = manifest.identity.checkpoint_position as i64;
        if checkpoint < self.read {
            return Ok(None);
        }
        self.missing += (checkpoint - self.position).max(0);
        self.position = self.position.max(checkpoint);
        let mut archive = JournalCursor::new(
            &*reader.store,
            manifest,
            Some(moment),
            RetryPolicy::default(),
        );
        loop {
            let entries = match reader.runtime.block_on(archive.advance())? {
                NextBatches::Batches(entries) => entries,
                NextBatches::End => return Ok(None),
                NextBatches::Gap(detail) => return Ok(Some(detail)),
            };
            for entry in entries {
                reader.pace()?;
                let header = LogEntry::decode_header(&entry).ok().flatten();
                self.read = header.map_or(self.position, |header| header.first_position.0 - 1);
                if self.read >= self.position {
                    self.add(&decode(&entry)?, work);
                }
            }
        }
    }

    fn add(&mut self, batch: &Batch, work: &mut Work) {
        let first = batch.header.first_position.0;
        let place = Place {
            partition: self.partition.0,
            time_ms: batch.header.time.max(0).unsigned_abs(),
        };
        for record in &batch.records {
            work.add(record, place);
            self.time_ms = place.time_ms;
        }
        self.position = first + batch.records.len() as i64 - 1;
    }
}
