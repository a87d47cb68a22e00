//! Verifies and rehearses backups in the background, because both outlast a request.
//!
//! **Invariants**
//! - One check runs at a time.
//! - A rehearsal is recorded in the store before its end is shown. Of a verification, the store has
//!   only the finding.

mod schedule;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use antidote::Mutex;
use futures::future::LocalBoxFuture;
use skep_admin::checks::{Check, Kind};
use skep_admin::{Backup, BackupState, Reply, RequestError};
use skep_backup::history::Search;
use skep_backup::journal::verify_archive;
use skep_backup::{
    BackupError, BackupId, Cancel, Finding, PartitionId, Progress, RehearsalRecord, Rehearsals,
    RetryPolicy, Sample, condemn_damaged, find_restorable, read_backup, recheck_damaged,
    record_finding, record_shared_damage, verify_backup,
};
use skep_backup_service::scheduler::figures::Shown;
use skep_blob::BlobRef;
use skep_config::BrokerConfig;
use skep_system::clock::now_ms;
use skep_system::disk;
use skep_system::memory::{BUDGET_BYTES_MIN, Budget};
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;
use tracing::{Instrument, info, info_span, warn};

use crate::planning::continuation;

/// Results that a broker remembers.
const KEPT_MAX: usize = 32;
/// Chunks that are read at once: few, since the broker also serves clients.
const READS: usize = 2;
/// A rehearsal gets one in so many parts of the broker's memory and of the spare disk space.
const REHEARSAL_PARTS: u64 = 4;

type Outcome<T = String> = Result<T, Box<dyn Error>>;

/// Rehearses a restore. This starts a broker, which only the crate above can do.
pub type Rehearse = for<'a> fn(
    &'a BrokerConfig,
    &'a BlobRef,
    BackupId,
    Arc<dyn Progress>,
    Cancel,
) -> LocalBoxFuture<'a, Outcome<Rehearsed>>;

/// The running process instances by the id of their process.
pub type Running = BTreeMap<String, u64>;

/// A rehearsal that has shown that the backup can be restored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rehearsed {
    /// The backup.
    pub backup: BackupId,
    /// When it was begun, in milliseconds since 1970.
    pub taken_at_ms: u64,
    /// Up to when the journal continues it; what was done later would be missing. `None` if it does
    /// not.
    pub continued_until_ms: Option<u64>,
    /// Number of partitions.
    pub partitions: u32,
    /// The instances that went on.
    pub running: Running,
    /// How long the restore took.
    pub restored_in: Duration,
    /// How long the broker took until it led all partitions.
    pub started_in: Duration,
    /// What the restore leaves out.
    pub notes: Vec<String>,
}

/// The checks of this broker. Dropping it cancels a rehearsal.
pub struct Checks {
    config: Arc<BrokerConfig>,
    /// Newest first, so only the first can be running.
    recent: Mutex<VecDeque<Check>>,
    /// The store's newest records, as they were last read.
    recorded: Mutex<Vec<RehearsalRecord>>,
    /// That of the latest check. Each needs its own, because a restore that fails sets it.
    cancel: Mutex<Cancel>,
    rehearse: Rehearse,
}

impl Checks {
    /// Creates an empty list.
    pub fn new(config: &BrokerConfig, rehearse: Rehearse) -> Checks {
        Checks {
            config: Arc::new(config.clone()),
            recent: Mutex::default(),
            recorded: Mutex::default(),
            cancel: Mutex::default(),
            rehearse,
        }
    }

    /// Reads the store's records of rehearsals, which others may have added.
    pub async fn refresh(&self, store: &BlobRef, shown: &Shown) -> Result<(), BackupError> {
        let (known, retry) = (self.recorded.lock().clone(), RetryPolicy::default());
        let all = Rehearsals::list(&**store, &retry).await?;
        shown.set_rehearsed(Some(all.last_passed_ms().unwrap_or(0)));
        let records = all.read(&**store, KEPT_MAX, &known, &retry).await?;
        *self.recorded.lock() = records;
        Ok(())
    }

    /// The last check of each kind for the backups that were checked recently, newest first.
    pub fn list(&self) -> Vec<Check> {
        let mut all = Vec::from(self.recent.lock().clone());
        all.extend(self.recorded.lock().iter().map(|record| {
            let outcome = if record.passed { Ok } else { Err };
            Check {
                backup_id: record.backup_id,
                kind: Kind::Rehearsal,
                started_ms: record.started_ms,
                outcome: Some(outcome(record.detail.clone())),
            }
        }));
        all.sort_by_key(|check| Reverse((check.outcome.is_none(), check.started_ms)));
        let mut seen = BTreeSet::new();
        all.retain(|check| seen.insert((check.backup_id, check.kind == Kind::Rehearsal)));
        all
    }

    /// Starts a check, unless another is running.
    pub fn start(
        self: &Arc<Self>,
        store: BlobRef,
        shown: Arc<Shown>,
        backup: &Backup,
        kind: Kind,
    ) -> Reply<Check> {
        self.begin(store, shown, completed(backup)?, kind)
    }

    fn begin(
        self: &Arc<Self>,
        store: BlobRef,
        shown: Arc<Shown>,
        id: BackupId,
        kind: Kind,
    ) -> Reply<Check> {
        let (rehearse, blobs) = (self.rehearse, store.clone());
        let check = self.register(id, kind)?;
        let (config, cancel) = (Arc::clone(&self.config), Cancel::new());
        *self.cancel.lock() = cancel.clone();
        // A rehearsal reads whole partitions with blocking calls.
        let work = spawn_blocking(move || {
            let work = async {
                info!("the check of a backup begins");
                match kind {
                    Kind::Verification => verification(&store, id).await,
                    Kind::Rehearsal => {
                        let config = rehearsal_config(&config, &store, id).await?;
                        // A restore records no damage, and tolerates that of an index.
                        verification(&store, id).await?;
                        let done =
                            rehearse(&config, &store, id, Arc::new(NoProgress), cancel).await?;
                        Ok(done.findings())
                    }
                }
            };
            let work = work.instrument(info_span!("check", ?kind, backup = %id));
            Handle::current()
                .block_on(work)
                .map_err(|error| error.to_string())
        });
        let (checks, started_ms) = (Arc::downgrade(self), check.started_ms);
        tokio::spawn(async move {
            let outcome = work.await.unwrap_or_else(|error| Err(error.to_string()));
            info!(
                ?kind,
                backup = %id,
                ?outcome,
                "the check of a backup has ended"
            );
            shown.note_store_change();
            // The broker has stopped and cancelled it, which says nothing about the backup.
            let Some(checks) = checks.upgrade() else {
                return;
            };
            if kind == Kind::Rehearsal {
                match record_rehearsal(&blobs, id, started_ms, outcome.clone()).await {
                    Ok(()) if outcome.is_ok() => shown.set_rehearsed(Some(started_ms)),
                    Ok(()) => {}
                    Err(error) => warn!(%error, "the rehearsal cannot be recorded in the store"),
                }
            }
            if let Some(running) = checks.recent.lock().front_mut() {
                running.outcome = Some(outcome);
            }
        });
        Ok(check)
    }

    fn register(&self, id: BackupId, kind: Kind) -> Reply<Check> {
        let mut recent = self.recent.lock();
        if let Some(running) = recent.front().filter(|check| check.outcome.is_none()) {
            return Err(RequestError::Conflict(format!(
                "Backup {} is being checked. Try again when that has finished",
                running.backup_id
            )));
        }
        let check = Check {
            backup_id: id,
            kind,
            started_ms: now_ms(),
            outcome: None,
        };
        recent.retain(|earlier| (earlier.backup_id, earlier.kind) != (id, kind));
        recent.push_front(check.clone());
        recent.truncate(KEPT_MAX);
        Ok(check)
    }
}

impl Drop for Checks {
    fn drop(&mut self) {
        self.cancel.lock().cancel();
    }
}

/// The configuration for a rehearsal, unless it could exhaust the resources of the serving broker.
async fn rehearsal_config(
    config: &BrokerConfig,
    store: &BlobRef,
    id: BackupId,
) -> Outcome<BrokerConfig> {
    let (count, retry) = (config.partitions_count(), RetryPolicy::default());
    let backup = find_restorable(&**store, id, count, u32::MAX, now_ms(), &retry).await?;
    let sizes = backup.cluster.partitions.iter();
    let bytes = sizes
        .map(|it| it.raw_bytes + it.index_bytes.unwrap_or(0))
        .sum();
    let free = disk::space(&std::env::temp_dir()).map_or(0, |space| space.free);
    require_capacity(
        id,
        bytes,
        config.memory,
        free.saturating_sub(config.data.free_space_bytes),
    )?;
    Ok(BrokerConfig {
        memory: Budget(BUDGET_BYTES_MIN.max(config.memory.0 / REHEARSAL_PARTS)),
        ..config.clone()
    })
}

fn require_capacity(id: BackupId, bytes: u64, memory: Budget, spare_disk: u64) -> Outcome<()> {
    let limit = memory.0.min(spare_disk) / REHEARSAL_PARTS;
    if bytes < limit {
        return Ok(());
    }
    let text = format!(
        "The rehearsal was not started: backup {id} has {} MiB, but the broker's memory budget and its TMPDIR allow {} MiB. Run 'skep backup rehearse {id}' on another machine.",
        bytes.div_ceil(1 << 20),
        limit >> 20
    );
    Err(text.into())
}

fn completed(backup: &Backup) -> Reply<BackupId> {
    let id = backup.backup_id;
    match backup.state {
        BackupState::Completed => Ok(id),
        BackupState::DoesNotExist => Err(RequestError::NotFound(format!(
            "There is no backup with the id {id}"
        ))),
        state => Err(RequestError::Conflict(format!(
            "Backup {id} is {}. Only a completed backup can be checked",
            state.as_str()
        ))),
    }
}

struct NoProgress;

impl Progress for NoProgress {
    fn begin(&self, _: PartitionId, _: u64, _: u64) {}
    fn advance(&self, _: PartitionId, _: u64, _: u64) {}
}

/// Reads a backup and the log archive after it, and records damage as `skep backup verify` does.
async fn verification(store: &BlobRef, id: BackupId) -> Outcome {
    let (blobs, retry) = (&**store, RetryPolicy::default());
    let report = verify_backup(store, id, Sample::ALL, &NoProgress, READS, &retry).await;
    if report.is_err()
        && let Err(BackupError::Damaged { .. }) = read_backup(blobs, id, &retry).await
    {
        record_finding(blobs, id, Finding::Unreadable, now_ms(), &retry).await?;
    }
    let damages = report?.damages;
    if record_finding(blobs, id, Finding::Complete(&damages), now_ms(), &retry).await? {
        recheck_damaged(store, now_ms(), &retry).await?;
    }
    if let Some(first) = damages.first() {
        condemn_damaged(blobs, &damages, &retry).await?;
        record_shared_damage(blobs, &damages, now_ms(), &retry).await?;
        let (count, path, kind) = (damages.len(), &first.path, &first.kind);
        let text = format!(
            "Damaged objects: {count}; {path} is {kind}. Run 'skep backup verify {id} --repair'."
        );
        return Err(text.into());
    }
    let plan = continuation(blobs, Search::any(now_ms(), retry), id).await?;
    let Some(plan) = plan else {
        return Ok("The backup is sound.".to_owned());
    };
    verify_archive(store, &plan.moment, &retry).await?;
    let verdict = match plan.moment.cut {
        Some(_) => "The backup and the log archive after it are sound.",
        None => "The backup is sound.",
    };
    Ok(with_notes(
        verdict,
        plan.notes.iter().map(|note| &note.text),
    ))
}

impl Rehearsed {
    /// The result in a few sentences.
    pub fn findings(&self) -> String {
        // Process ids are left out: the reader may not belong to their tenants.
        let verdict = format!(
            "Restored{} in {:.1} s, started in {:.1} s. Running instances: {}.",
            self.continued_until_ms
                .map_or("", |_| " with the log archive"),
            self.restored_in.as_secs_f64(),
            self.started_in.as_secs_f64(),
            self.running.values().sum::<u64>(),
        );
        with_notes(&verdict, self.notes.iter())
    }
}

/// Records the findings of a rehearsal in the store, or why it failed.
pub async fn record_rehearsal(
    store: &BlobRef,
    backup_id: BackupId,
    started_ms: u64,
    outcome: Result<String, String>,
) -> Result<(), BackupError> {
    let record = RehearsalRecord {
        backup_id,
        started_ms,
        passed: outcome.is_ok(),
        detail: outcome.unwrap_or_else(|reason| reason),
    };
    record.save(&**store, &RetryPolicy::default()).await
}

fn with_notes<'a>(verdict: &str, notes: impl Iterator<Item = &'a String>) -> String {
    notes.fold(verdict.to_owned(), |text, note| {
        format!("{text} Note: {}.", note.trim_end_matches('.'))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rehearsal_needs_spare_memory_and_disk_space() {
        let fits =
            |memory, disk| require_capacity(BackupId::new(1), 100, Budget(memory), disk).is_ok();
        assert!(fits(500, 500));
        assert!(!fits(300, 500) && !fits(500, 300));
    }
}
