//! Finds the newest users and rights in a backup store, for a restore without a running cluster.

use skep_backup::history::{Goal, Planner, Tail, Timeline};
use skep_backup::journal::RecentSegments;
use skep_backup::{RestoreError, RestorePoint, RetryPolicy};
use skep_blob::BlobRef;
use skep_engine::tables::identity;
use skep_protocol::CutId;

use super::tables::Tables;

/// The newest identity of a cluster.
pub(crate) enum Newest {
    /// The restored data has it.
    Restored,
    /// It has to replace that of the restored data.
    Snapshot {
        snapshot: Vec<u8>,
        /// Why some changes may be missing.
        gap: Option<String>,
    },
    /// The store has recorded no timeline for the restore point.
    Unknown,
}

/// Reads the end of the last timeline that has the same root as `log`: an empty start makes another
/// cluster, whose users must not replace these. `last` is the restore point if it is the newest.
pub(crate) async fn newest(
    store: &BlobRef,
    planner: &mut Planner<'_>,
    log: Option<&str>,
    last: Option<RestorePoint>,
) -> Result<Newest, RestoreError> {
    let history = planner.recorded().history.clone();
    let Some(own) = log.and_then(|log| history.first_of(log)) else {
        return Ok(Newest::Unknown);
    };
    let root = history.ancestry(own).last();
    let related = history.all().iter().rev();
    let mut gap = None;
    for timeline in related.filter(|one| history.ancestry(one).last() == root) {
        let first = history.first_of(&timeline.log).unwrap_or(timeline);
        if let Some(found) = at_end(store, planner, (first, timeline), (last, &mut gap)).await? {
            return Ok(found);
        }
    }
    Ok(Newest::Unknown)
}

/// `None` if the timeline has no identity of its own yet. `first` is the one that began its log.
/// `gap` keeps the first gap in this or a later timeline.
async fn at_end(
    store: &BlobRef,
    planner: &mut Planner<'_>,
    (first, timeline): (&Timeline, &Timeline),
    (last, gap): (Option<RestorePoint>, &mut Option<String>),
) -> Result<Option<Newest>, RestoreError> {
    let goal = Goal::Before(timeline.clone(), u64::MAX);
    let Some(end) = planner.rebase(&goal, &RecentSegments::default()).await? else {
        return Ok(None);
    };
    let damaged = planner.recorded().damaged_at_end_of(&timeline.log).pop();
    let is_later = |backup: &_| *backup != end.moment.base.cluster.backup_id;
    if let Some(backup) = damaged
        .filter(is_later)
        .filter(|_| end.moment.cut.is_none())
    {
        return Err(RestoreError::KnownDamaged { backup });
    }
    // Partition 1 may have archived changes after the last restore point.
    let mut tail = Tail::at(&end.cursor, first);
    let read_tail = async |tail: &mut Option<Tail>, tables: &mut Tables| match tail {
        Some(tail) => tail.read(&**store, &mut |batch| tables.apply(batch)).await,
        None => Ok(None),
    };
    let point = RestorePoint {
        backup: end.moment.base.cluster.backup_id,
        cut: end.moment.cut.unwrap_or(CutId::NONE),
    };
    if last == Some(point) {
        let mut changes = Tables::default();
        if read_tail(&mut tail.clone(), &mut changes).await?.is_none() && changes.is_empty() {
            return Ok(Some(Newest::Restored));
        }
    }
    let mut tables = Tables::of_moment(store, &end.moment, RetryPolicy::default()).await;
    let base = planner.base_only(&end, &goal);
    // The planner reads only the segments at both ends.
    if let Err(RestoreError::JournalDamaged { .. }) = tables
        && let Some(after_base) = Tail::at(&base.cursor, first)
    {
        tail = Some(after_base);
        tables = Tables::of_moment(store, &base.moment, RetryPolicy::default()).await;
    }
    let mut tables = tables?;
    let own_gap = read_tail(&mut tail, &mut tables).await?;
    let tail = tail.filter(|_| own_gap.is_some());
    *gap = gap.take().or(own_gap);
    let internal = |error: skep_state::StateError| RestoreError::Internal(error.to_string());
    let head = identity::head(&tables).map_err(internal)?;
    let kept = timeline.kept_identity.as_ref();
    // Behind a gap, the head would not show that the gap had the replacement.
    if head.is_replacing || kept.is_some_and(|id| *id != head.restore_id) {
        return Ok(None);
    }
    if let Some(mut tail) = tail {
        let mut apply = |batch: &[u8]| tables.apply(batch);
        tail.salvage(&**store, &mut apply).await?;
    }
    let head = identity::head(&tables).map_err(internal)?;
    Ok(Some(match head.version {
        0 => Newest::Restored,
        _ => Newest::Snapshot {
            snapshot: identity::load(&tables).map_err(internal)?.encode(),
            gap: gap.take(),
        },
    }))
}
