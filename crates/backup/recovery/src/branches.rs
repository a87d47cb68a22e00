//! Where a timeline leaves the current one.

use std::path::Path;

use skep_backup::RetryPolicy;
use skep_backup::history::{History, Origin, Planner, Search, Timeline};
use skep_backup::journal::Moment;
use skep_blob::BlobStore;
use skep_data_dir::read_store_owner;
use skep_system::clock::now_ms;

/// The last restore point that a timeline shares with the current one.
pub(crate) fn branch_point<'a>(history: &'a History, side: &'a Timeline) -> Option<&'a Origin> {
    let current = history.current()?;
    let is_shared = |one: &&Timeline| history.ancestry(current).any(|other| other.log == one.log);
    let shared = &history.ancestry(side).find(is_shared)?.log;
    let origins = history
        .ancestry(side)
        .chain(history.ancestry(current))
        .filter_map(|one| one.origin.as_ref());
    let exits = origins.filter(|origin| origin.from.as_ref() == Some(shared));
    exits.reduce(|one, other| {
        let is_earlier = match one.cut > 0 && other.cut > 0 {
            true => one.cut < other.cut,
            false => (one.backup_id, one.cut) < (other.backup_id, other.cut),
        };
        if is_earlier { one } else { other }
    })
}

/// Until when a restore point shares its past with the current timeline; `None` if that is unknown.
pub(crate) async fn shared_until_ms(planner: &mut Planner<'_>, point: &Moment) -> Option<u64> {
    log_shared_until_ms(planner, point.timeline.as_deref(), point.time_ms).await
}

/// The same for the data that an in-place restore has replaced.
pub async fn kept_shared_until_ms(store: &dyn BlobStore, kept: &Path) -> Option<u64> {
    // A cluster that has never used the store, such as an empty one, is part of no timeline.
    let Some(owner) = read_store_owner(kept) else {
        return Some(0);
    };
    let search = Search::any(now_ms(), RetryPolicy::default());
    let mut planner = Planner::open(store, search).await.ok()?;
    let shared = log_shared_until_ms(&mut planner, Some(&owner.key), u64::MAX).await;
    // The store has not recorded both timelines yet.
    shared.filter(|time_ms| *time_ms < u64::MAX)
}

async fn log_shared_until_ms(
    planner: &mut Planner<'_>,
    log: Option<&str>,
    time_ms: u64,
) -> Option<u64> {
    let history = planner.recorded().history.across_rollbacks();
    let own = log.and_then(|log| history.last_of(log));
    let Some((own, current)) = own.zip(history.current()) else {
        return Some(time_ms);
    };
    if history.ancestry(own).last() != history.ancestry(current).last() {
        return Some(0);
    }
    let Some(origin) = branch_point(&history, own).filter(|_| own.log != current.log) else {
        return Some(time_ms);
    };
    let branch = planner.branch_moment(origin).await.ok()??;
    Some(branch.time_ms.min(time_ms))
}
