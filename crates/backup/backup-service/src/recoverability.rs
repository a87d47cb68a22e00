//! Whether the present state of a cluster can be restored, and how much work a restore would lose.
//!
//! **Invariant**: the answer comes from the planner that a restore uses. What the leaders have
//! uploaded counts only as far as the planner can reach it from a base backup.

pub mod monitor;

use futures::TryStreamExt as _;
use skep_admin::{ArchiveProgress, RecoveryStatus};
use skep_backup::history::{Coverage, Planner, Recorded, Search};
use skep_backup::testkit::Bug;
use skep_backup::{BackupId, BackupState, RestoreError, RetryPolicy};
use skep_blob::{BlobStore, CHUNKS, hidden_backups};

/// Age at which a base backup is replaced: a long archive is slow to restore.
pub(crate) const BASE_AGE_MS_MAX: u64 = 24 * 60 * 60 * 1000;

/// How far restore points may be dated ahead without a report: an assessment itself takes time.
const CLOCK_AHEAD_S_MAX: u64 = 60;

/// The running cluster.
#[derive(Clone, Debug)]
pub struct Present {
    /// The key of its log; `None` if it has no timeline yet.
    pub log: Option<String>,
    /// With a continuous backup, what each partition's leader reports, if it answers. This must be
    /// read before the store is.
    pub archives: Option<Vec<Option<ArchiveProgress>>>,
    /// The time, in epoch milliseconds.
    pub now_ms: u64,
}

/// Compares the present with the store. A store that cannot be read is a problem, not an error.
pub async fn assess(store: &dyn BlobStore, present: &Present) -> RecoveryStatus {
    let planning = async {
        let search = Search::any(present.now_ms, RetryPolicy::never());
        let mut planner = Planner::open(store, search).await?;
        let current = planner
            .recorded()
            .history
            .current()
            .map(|current| current.log.clone());
        let recorded = planner.recorded().clone();
        let coverage = async {
            match current.filter(|log| Some(log) == present.log.as_ref()) {
                Some(log) => planner.coverage(&log).await,
                None => Ok(None),
            }
        };
        let mut chunks = store.list(CHUNKS);
        let (coverage, hidden, chunk, ()) = tokio::join!(
            biased;
            coverage,
            hidden_backups(store),
            chunks.try_next(),
            recorded.cache(store)
        );
        let mut status = judge(&planner, coverage?.as_ref(), present);
        let own = status.timeline.and(recorded.history.current());
        status.timeline_began_ms = own.map_or(0, |own| own.began_ms);
        // Losses of single chunks are left to scrubbing.
        if let Some(base) = status.base_backup_id
            && has_content(&recorded, base)
            && chunk?.is_none()
        {
            status = RecoveryStatus {
                continuous: status.continuous,
                timeline: status.timeline,
                timeline_began_ms: status.timeline_began_ms,
                needs_backup: true,
                problem: Some(format!(
                    "The backup store has lost all chunks, so backup {base} cannot be restored. Take a new backup, and make sure that no rule of the bucket deletes objects"
                )),
                ..RecoveryStatus::default()
            };
        }
        if status.restorable
            && let Some(hidden) = hidden?
        {
            (status.restorable, status.needs_backup) = (false, true);
            status.milliseconds_behind = status.milliseconds_behind.map(|behind| behind.max(1));
            status.problem = Some(format!(
                "Until the next backup, a restore refuses to choose the newest state: {hidden}"
            ));
        }
        Ok::<_, RestoreError>(status)
    };
    planning
        .await
        .unwrap_or_else(|error| unknown(present, &error.to_string()))
}

/// The status while the store cannot be read.
pub fn unknown(present: &Present, reason: &str) -> RecoveryStatus {
    RecoveryStatus {
        continuous: present.archives.is_some(),
        milliseconds_behind: lag_ms(present).filter(|lag| *lag > 0),
        has_stopped: true,
        problem: Some(format!(
            "This cluster cannot use its backup store, so new work is not backed up: {reason}"
        )),
        ..RecoveryStatus::default()
    }
}

/// The highest lag; `None` unless all leaders report theirs.
fn lag_ms(present: &Present) -> Option<u64> {
    let mut all = present.archives.as_ref()?.iter();
    all.try_fold(0, |highest, one| Some(one.as_ref()?.lag_ms.max(highest)))
}

fn judge(planner: &Planner<'_>, coverage: Option<&Coverage>, present: &Present) -> RecoveryStatus {
    let recorded = planner.recorded();
    let current = recorded.history.current();
    let is_own = current.is_some_and(|current| Some(&current.log) == present.log.as_ref());
    let mut status = RecoveryStatus {
        lacks_index: coverage.is_some_and(|it| lacks_index(recorded, it)),
        continuous: present.archives.is_some(),
        restorable: coverage.is_some(),
        timeline: current.filter(|_| is_own).map(|current| current.number),
        base_backup_id: coverage.map(|coverage| coverage.base),
        restore_point_ms: coverage.map(|coverage| coverage.time_ms),
        ..RecoveryStatus::default()
    };
    if let Some(other) = current.filter(|_| !is_own && present.log.is_some()) {
        status.has_stopped = true;
        status.problem = Some(format!(
            "Another cluster has taken the backup store over (timeline {}), so new work is not backed up. To take it back, run 'skep backup choose'",
            other.number
        ));
        status.command = Some("skep backup choose".to_owned());
        return status;
    }
    let unusable = planner
        .latest_backup()
        .filter(|id| is_own && planner.is_unusable(*id));
    status.needs_backup = unusable.is_some() || coverage.is_none();
    let damaged = unusable.map(damaged_backup);
    (status.problem, status.command) = damaged.or_else(|| failed_backup(recorded)).unzip();
    let Some(archives) = &present.archives else {
        // The archive may remain from before the continuous backup was disabled.
        if let Some(gap) = coverage
            .and_then(|one| one.gap.as_ref())
            .filter(|gap| gap.is_damage)
        {
            status.problem = Some(format!(
                "A restore of the newest state fails: {gap}. Take a new backup"
            ));
            (status.restorable, status.needs_backup) = (false, true);
        }
        return status;
    };
    status.has_stopped = archives.iter().flatten().any(|it| it.failure.is_some());
    let reason = match coverage {
        None => Some("this timeline has no usable base backup".to_owned()),
        Some(_) if Bug::UploadedCounts.is_planted() => None,
        Some(coverage) => interruption(coverage, archives),
    };
    if let Some(reason) = reason {
        let since_ms = status
            .restore_point_ms
            .or(current.map(|current| current.began_ms));
        let age_ms = since_ms
            .filter(|since| *since > 0)
            .map_or(0, |since| present.now_ms.saturating_sub(since));
        status.milliseconds_behind = Some(age_ms.max(lag_ms(present).unwrap_or(0)).max(1));
        status.problem = Some(format!(
            "The present state cannot be restored: {reason}. Point-in-time recovery resumes with the next backup"
        ));
        (status.restorable, status.needs_backup) = (false, true);
    } else if let Some(coverage) = coverage {
        let least_ms = least_lag_ms(coverage, archives, present.now_ms);
        status.milliseconds_behind = lag_ms(present).map(|lag| lag.max(least_ms));
        status.needs_backup |= present.now_ms.abs_diff(coverage.base_ms) > BASE_AGE_MS_MAX;
        let ahead_s = coverage.time_ms.saturating_sub(present.now_ms) / 1000;
        if ahead_s > CLOCK_AHEAD_S_MAX {
            status.problem.get_or_insert_with(|| format!(
                "Restore points are dated {ahead_s} s in the future, because a broker's clock is or was ahead. All work can be restored, but not by its true time. Check the clocks"
            ));
        }
        if let Some(problem) = stalled(archives) {
            (status.restorable, status.problem, status.command) = (false, Some(problem), None);
        }
    }
    status
}

/// The lag that remains even if every leader reports none.
fn least_lag_ms(coverage: &Coverage, archives: &[Option<ArchiveProgress>], now_ms: u64) -> u64 {
    // A cut counts only when all partitions have archived it. One that had no leader lacks the cuts
    // of that time, and knows nothing of them.
    let partial_ms = coverage
        .partial_since_ms
        .map_or(0, |since| now_ms.saturating_sub(since).max(1));
    // A new leader cannot tell what is missing before it has found the end of its archive.
    let is_starting = archives.iter().flatten().any(|one| one.next_index == 0);
    match is_starting && coverage.is_base {
        // The work since the backup may be from before archiving was enabled.
        true => now_ms.saturating_sub(coverage.time_ms).max(1),
        false => partial_ms.max(is_starting.into()),
    }
}

/// Why new work does not become restorable, although the archive is intact so far.
fn stalled(archives: &[Option<ArchiveProgress>]) -> Option<String> {
    (1..).zip(archives).find_map(|(partition, archive)| {
        let Some(archive) = archive else {
            return Some(format!("Partition {partition} has no leader that reports on its log archive. Without it, new work in the other partitions cannot be restored either"));
        };
        let failure = archive.failure.as_ref()?;
        Some(format!("Log archiving fails, so new work cannot be restored: {failure}"))
    })
}

/// Why the archive does not lead from the base to the leaders' positions.
fn interruption(coverage: &Coverage, archives: &[Option<ArchiveProgress>]) -> Option<String> {
    if let Some(gap) = &coverage.gap {
        return Some(gap.to_string());
    }
    // It may have fewer partitions: a new one runs before partition 1 has archived its growth.
    if coverage.reached.is_empty() && !archives.is_empty() {
        return Some(format!(
            "the log archive does not continue backup {}",
            coverage.base
        ));
    }
    (1..)
        .zip(archives.iter().zip(&coverage.reached))
        .find_map(|(partition, (archive, reached))| {
            let is_missing = archive.as_ref()?.next_index > *reached;
            is_missing
                .then(|| format!("the log archive of partition {partition} lacks entry {reached}"))
        })
}

/// A backup of an empty state without an index has no chunks.
fn has_content(recorded: &Recorded, backup: BackupId) -> bool {
    let found = recorded.backups.iter().filter(|it| it.backup_id == backup);
    found
        .flat_map(|it| &it.details)
        .any(|one| one.stored_bytes > Some(0) || one.index_bytes > Some(0))
}

fn lacks_index(recorded: &Recorded, coverage: &Coverage) -> bool {
    let base = recorded
        .backups
        .iter()
        .find(|it| it.backup_id == coverage.base);
    base.is_some_and(|it| {
        it.verified.is_some_and(|verified| verified.index_damaged)
            || it.details.iter().any(|one| one.index_bytes.is_none())
    })
}

/// The problem of a latest backup that is damaged, and its command.
fn damaged_backup(id: BackupId) -> (String, String) {
    let command = format!("skep backup verify {id} --repair");
    let problem =
        format!("The latest backup, {id}, is damaged. Take a new one, or run '{command}'");
    (problem, command)
}

/// The problem of a last backup that has failed, and its command.
fn failed_backup(recorded: &Recorded) -> Option<(String, String)> {
    let last = recorded
        .backups
        .last()
        .filter(|last| last.state == BackupState::Failed)?;
    let id = last.backup_id;
    let command = format!("skep backup show {id}");
    let problem = format!("The last backup, {id}, has failed. '{command}' gives the reason");
    Some((problem, command))
}
