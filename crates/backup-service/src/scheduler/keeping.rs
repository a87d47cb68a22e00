//! Follows the schedule and the rules for retention.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use skep_backup::{BackupId, ScheduledBackup};
use skep_blob::BlobRef;
use skep_system::clock::now_ms;
use skep_system::shutdown;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tracing::{info, warn};

use crate::scheduler::cluster::Cluster;
use crate::scheduler::figures::{Figures, Shown};
use crate::scheduler::plan::{Seen, Step, taken_at_ms};
use crate::scheduler::requests::{KeeperError, ask, see, take, usable_id};
use crate::scheduler::retention::{Decided, decide, forget};
use crate::scheduler::settings::KeeperSettings;

/// How often a broker looks whether it is the keeper.
const ROLE_PAUSE: Duration = Duration::from_secs(1);
/// How often the backups are looked at when nothing is due, for the metrics.
const LOOK_PAUSE: Duration = Duration::from_secs(5 * 60);
/// How often it is asked whether the journal continues a backup, which takes a listing.
const BASE_MS: u64 = 5 * 60 * 1000;
/// The same for a new keeper, doubling up to that: a gap shows only once a segment is stored.
const FIRST_BASE_MS: u64 = 5 * 1000;
/// Age of the last backup at which the journal gets a new one to continue.
const BASE_AGE_MS_MAX: u64 = 24 * 60 * 60 * 1000;
/// Pause before the first look after a start without a schedule.
const FIRST_PAUSE: Duration = Duration::from_secs(60);
/// Pause after the first failure to look at them, and the longest one.
const FAILED_PAUSE: Duration = Duration::from_secs(1);
const FAILED_PAUSE_MAX: Duration = Duration::from_secs(60);

/// Keeps the backups while this broker leads partition 1.
pub struct Keeper<C> {
    cluster: Arc<C>,
    store: BlobRef,
    settings: Arc<KeeperSettings>,
    shown: Arc<Shown>,
    /// When superfluous backups were last deleted, or this broker became the keeper.
    cleaned_at_ms: Option<u64>,
    /// What it has deleted: partitions go on telling of backups that had failed.
    deleted: BTreeSet<BackupId>,
    /// Backups of another life of this cluster, which was lost or undone. They stay.
    foreign: BTreeSet<BackupId>,
    /// When the journal was last seen to continue a backup, and how long that answer is used.
    has_base_at_ms: Option<(u64, u64)>,
    /// How often it could not look in a row.
    troubles: u32,
}

impl<C: Cluster> Keeper<C> {
    /// A keeper that has not begun.
    pub fn new(
        cluster: Arc<C>,
        store: BlobRef,
        settings: Arc<KeeperSettings>,
        shown: Arc<Shown>,
    ) -> Keeper<C> {
        Keeper {
            cluster,
            store,
            settings,
            shown,
            cleaned_at_ms: None,
            deleted: BTreeSet::new(),
            foreign: BTreeSet::new(),
            has_base_at_ms: None,
            troubles: 0,
        }
    }

    /// Works until the broker stops.
    pub fn start(mut self, stopped: &watch::Receiver<bool>) -> JoinHandle<()> {
        let stopped = shutdown::requested(stopped.clone());
        tokio::spawn(shutdown::unless(stopped, async move {
            if self.settings.schedule.is_none() && !self.settings.continuous {
                // There is only something to show and to delete.
                tokio::time::sleep(FIRST_PAUSE).await;
            }
            loop {
                let pause = self.turn().await;
                tokio::time::sleep(pause).await;
            }
        }))
    }

    /// Does what is due; returns the pause until the next look.
    async fn turn(&mut self) -> Duration {
        if !self.cluster.is_keeper() {
            self.shown.set(None);
            (self.cleaned_at_ms, self.has_base_at_ms) = (None, None);
            return ROLE_PAUSE;
        }
        let now = now_ms();
        match self.look(now).await {
            Ok(next) => {
                self.troubles = 0;
                let recheck = self.has_base_at_ms.map(|(at, valid_ms)| at + valid_ms);
                let next = recheck
                    .filter(|at| *at > now)
                    .map_or(next, |at| at.min(next));
                Duration::from_millis(next.saturating_sub(now)).clamp(ROLE_PAUSE, LOOK_PAUSE)
            }
            Err(error) => {
                if self.troubles == 0 {
                    warn!(%error, "the backups cannot be looked after; trying again");
                }
                self.troubles = self.troubles.saturating_add(1);
                self.shown.fails(self.troubles);
                FAILED_PAUSE_MAX.min(FAILED_PAUSE * (1 << self.troubles.min(16)))
            }
        }
    }

    /// Takes a backup and deletes others, if that is due. Returns when something is due next.
    pub async fn look(&mut self, now_ms: u64) -> Result<u64, KeeperError> {
        let seen = see(&*self.cluster, &self.store).await?;
        self.show(&seen);
        // After a reset of the backup state, a new backup may get the id of one that is gone.
        let exists = |id: &BackupId| {
            seen.backups
                .binary_search_by_key(id, |one| one.backup_id)
                .is_ok()
        };
        self.deleted.retain(exists);
        self.foreign.retain(exists);
        let schedule = self.settings.schedule.as_ref();
        let mut due = schedule.map_or(u64::MAX, |schedule| {
            seen.due(schedule, now_ms, &self.settings.zone)
        });
        if self.lacks_base(&seen, now_ms).await? {
            due = due.min(seen.base_due(now_ms));
        }
        let mut next = match seen.step(due, now_ms) {
            Step::Wait(until) => until,
            Step::Resume(id) if usable_id(&self.store, id).await? == id => {
                let records = seen.scheduled.iter();
                let records = records.filter(|record| record.backup_id == id);
                let records: Vec<ScheduledBackup> = records.copied().collect();
                ask(&*self.cluster, &self.store, id, &records).await?;
                now_ms
            }
            Step::Take(id) | Step::Resume(id) => {
                let id = usable_id(&self.store, id).await?;
                take(&*self.cluster, &self.store, id, now_ms).await?;
                now_ms
            }
        };
        if let Some(cleanup) = &self.settings.cleanup {
            let last = *self.cleaned_at_ms.get_or_insert(now_ms);
            let due = cleanup.next_after(last.min(now_ms), &self.settings.zone);
            if due <= now_ms {
                self.clean_up(&seen, now_ms).await?;
                self.cleaned_at_ms = Some(now_ms);
            } else {
                next = next.min(due);
            }
        }
        Ok(next)
    }

    /// Whether the partitions' logs are stored, but continue no backup.
    async fn lacks_base(&mut self, seen: &Seen, now_ms: u64) -> Result<bool, KeeperError> {
        let is_known = self
            .has_base_at_ms
            .is_some_and(|(at, valid_ms)| now_ms < at.saturating_add(valid_ms));
        if !self.settings.continuous || is_known || seen.is_taking() {
            return Ok(false);
        }
        // A journal of many days is slow to restore, and grows until nothing can read it.
        let last = seen.last_good().and_then(taken_at_ms);
        if last.is_some_and(|last| last.saturating_add(BASE_AGE_MS_MAX) < now_ms) {
            info!("the journal needs a new backup to continue, since the last one is a day old");
            return Ok(true);
        }
        let missing = self.cluster.missing_base(now_ms).await?;
        let valid_ms = self
            .has_base_at_ms
            .map_or(FIRST_BASE_MS, |(_, last)| BASE_MS.min(2 * last));
        self.has_base_at_ms = missing.is_none().then_some((now_ms, valid_ms));
        if let Some(reason) = &missing {
            info!(reason, "the journal needs a new backup to continue");
        }
        Ok(missing.is_some())
    }

    fn show(&self, seen: &Seen) {
        let damaged = seen.backups.iter().filter_map(|status| status.verified);
        self.shown.set(Some(Figures {
            completed_at_ms: Some(seen.last_good().and_then(taken_at_ms).unwrap_or(0)),
            failures: seen.failures(),
            damaged: damaged.filter(|verified| !verified.sound).count() as u32,
        }));
    }

    async fn clean_up(&mut self, seen: &Seen, now_ms: u64) -> Result<(), KeeperError> {
        if !self.store.deletes() {
            return Ok(());
        }
        let there = seen.backups.iter();
        let there = there.filter(|status| !self.deleted.contains(&status.backup_id));
        let there: Vec<_> = there.collect();
        let (store, settings) = (Arc::clone(&self.store), Arc::clone(&self.settings));
        let seen_of = (&*there, &*seen.scheduled);
        let Decided {
            superfluous,
            foreign,
        } = decide(&*store, &settings, seen_of, &self.foreign, now_ms).await?;
        if !foreign.is_empty() {
            let ids: Vec<u64> = foreign.iter().map(|id| id.0).collect();
            warn!(
                backups = ?ids,
                "these backups are of another life of this cluster, which was lost or undone, so they stay. If data is missing, restore one of them; otherwise delete them"
            );
            self.foreign.extend(foreign);
        }
        let mut left: BTreeSet<BackupId> = there.iter().map(|status| status.backup_id).collect();
        if !superfluous.is_empty() {
            self.cluster.delete(&superfluous).await?;
            let ids: Vec<u64> = superfluous.iter().map(|id| id.0).collect();
            info!(backups = ?ids, "deleted backups that no rule keeps");
            left.retain(|id| !superfluous.contains(id));
            self.deleted.extend(superfluous);
        }
        let trimmed = forget(&*store, &settings, &seen.scheduled, &left, now_ms).await?;
        if trimmed.segments > 0 {
            info!(
                segments = trimmed.segments,
                bytes = trimmed.bytes,
                "trimmed the journal"
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
