//! Applies the rules for retention: for the keeper and, where brokers may not delete, for whoever
//! may.

use std::collections::BTreeSet;

use skep_backup::RestoreError;
use skep_backup::history::{Planner, Recorded, Search, TrimReport, trim, trim_stored_from};
use skep_backup::{
    BackupError, BackupId, BackupStatus, Kept, RetentionScope, RetryPolicy, ScheduledBackup,
    delete_backup, forget_scheduled, list_backups, list_scheduled,
};
use skep_blob::{BlobRef, BlobStore};
use skep_config::BrokerConfig;

use crate::error::SetupError;
use crate::scheduler::settings::KeeperSettings;

/// How long the record of a deleted backup stays at least.
const RECORD_MS: u64 = 24 * 60 * 60 * 1000;

/// What the rules say.
pub type Decided = skep_backup::history::Expiry;

/// The last base backup that was taken under a chosen rule, and those since, the oldest first. The
/// default rule deletes only the latter: it may apply merely because a setting was lost.
fn of_default_rule(
    records: &[ScheduledBackup],
) -> (Option<&ScheduledBackup>, Vec<&ScheduledBackup>) {
    let mut bases = Vec::from_iter(records.iter().filter(|one| one.backup_id.is_base()));
    bases.sort_by_key(|one| one.asked_at_ms);
    let chosen = bases.iter().rposition(|one| !one.by_default);
    let own = bases.split_off(chosen.map_or(0, |at| at + 1));
    (bases.pop(), own)
}

/// Decides which of these backups are superfluous.
pub async fn decide(
    store: &dyn BlobStore,
    settings: &KeeperSettings,
    (backups, scheduled): (&[&BackupStatus], &[ScheduledBackup]),
    now_ms: u64,
) -> Result<Decided, RestoreError> {
    let scheduled = match settings.rules.scope {
        RetentionScope::Bases => of_default_rule(scheduled).1,
        _ => scheduled.iter().collect(),
    };
    let scheduled: BTreeSet<BackupId> = scheduled.iter().map(|one| one.backup_id).collect();
    let rules = |some: &[&BackupStatus]| {
        let kept = some
            .iter()
            .filter_map(|status| Kept::new(status, scheduled.contains(&status.backup_id)));
        settings
            .rules
            .superfluous(&kept.collect::<Vec<_>>(), now_ms, &settings.zone)
    };
    if !settings.rules.are_given() {
        return Ok(Decided::default());
    }
    let search = Search::any(now_ms, RetryPolicy::default());
    let all = backups.iter().copied().cloned().collect();
    let recorded = Recorded::with_backups(store, all, &search.retry).await?;
    Planner::new(store, recorded, search).expiry(&rules).await
}

/// Removes what only deleted backups needed beside their chunks: their records, and the journal
/// behind them. `left` are the backups that there are.
pub async fn forget(
    store: &dyn BlobStore,
    settings: &KeeperSettings,
    scheduled: &[ScheduledBackup],
    left: &BTreeSet<BackupId>,
    now_ms: u64,
) -> Result<TrimReport, BackupError> {
    let retry = RetryPolicy::default();
    // The latest record says when the schedule was followed last, and a partition that does not
    // answer may hide a backup that has just begun.
    let mut forgotten = scheduled.to_vec();
    forgotten.pop();
    let last_scheduled = scheduled.iter().rfind(|one| !one.backup_id.is_base());
    // These two mark where the archive of the default rule begins.
    let (last_chosen, own) = of_default_rule(scheduled);
    let first_base = own.first().copied();
    forgotten.retain(|record| {
        let is_old = record.asked_at_ms.saturating_add(RECORD_MS) < now_ms;
        let is_needed = [last_scheduled, last_chosen, first_base].contains(&Some(record));
        is_old && !is_needed && !left.contains(&record.backup_id)
    });
    forget_scheduled(store, &forgotten, &retry).await?;
    if !settings.continuous {
        return Ok(TrimReport::default());
    }
    // Within the window every moment can be restored, before it the backups that are left.
    let window_ms = settings.rules.window.map(|window| window.as_millis());
    let window_ms = window_ms.map(|ms| u64::try_from(ms).unwrap_or(u64::MAX));
    let since_ms = window_ms.map_or(0, |window_ms| now_ms.saturating_sub(window_ms));
    if settings.rules.scope != RetentionScope::Bases {
        return trim(store, since_ms, now_ms, &retry).await;
    }
    let mut report = trim(store, 0, now_ms, &retry).await?;
    if let Some(first) = first_base.filter(|first| first.asked_at_ms < since_ms) {
        let own = trim_stored_from(store, first.asked_at_ms, since_ms, now_ms, &retry).await?;
        report.segments += own.segments;
        report.bytes += own.bytes;
    }
    Ok(report)
}

/// Why the rules could not be applied to a store.
#[derive(Debug, thiserror::Error)]
pub enum RetentionError {
    /// The configuration is wrong.
    #[error(transparent)]
    Settings(#[from] SetupError),
    /// No rule is configured.
    #[error(
        "no rule says which backups stay, so all do: zeebe.broker.data.backup.retention.window is none. Set a period, or another rule"
    )]
    NoRule,
    /// The store could not be read or written.
    #[error(transparent)]
    Store(#[from] BackupError),
    /// The history of the store could not be read.
    #[error(transparent)]
    History(#[from] skep_backup::RestoreError),
}

/// Deletes the backups that no rule of the configuration keeps, straight from the store; with
/// `dry_run`, only says which. Their chunks are left to a collector.
pub async fn clean_store(
    store: &BlobRef,
    config: &BrokerConfig,
    zone: skep_bpmn::timer::TimeZone,
    now_ms: u64,
    dry_run: bool,
) -> Result<Decided, RetentionError> {
    let settings = KeeperSettings::new(&config.backup, zone)?;
    if !settings.rules.are_given() {
        return Err(RetentionError::NoRule);
    }
    let (store, retry) = (&**store, RetryPolicy::default());
    let backups = list_backups(store, config.partitions_count(), now_ms, &retry).await?;
    let scheduled = list_scheduled(store, &retry).await?;
    let all: Vec<&BackupStatus> = backups.iter().collect();
    let decided = decide(store, &settings, (&all, &scheduled), now_ms).await?;
    if dry_run {
        return Ok(decided);
    }
    let mut left: BTreeSet<BackupId> = backups.iter().map(|status| status.backup_id).collect();
    for id in &decided.superfluous {
        delete_backup(store, *id, &retry).await?;
        left.remove(id);
    }
    forget(store, &settings, &scheduled, &left, now_ms).await?;
    Ok(decided)
}
