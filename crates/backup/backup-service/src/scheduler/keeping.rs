//! Follows the schedule and the rules for retention.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use skep_backup::testkit::Bug;
use skep_backup::{BackupId, RetentionScope, ScheduledBackup};
use skep_blob::BlobRef;
use skep_system::backoff::Backoff;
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
/// How often it looks whether the feature level has risen.
const LEVEL_PAUSE: Duration = Duration::from_millis(200);
/// How often the backups are looked at when nothing is due, for the metrics.
const LOOK_PAUSE: Duration = Duration::from_secs(5 * 60);
/// Pause after a backup that was needed for recovery. It doubles while the need remains.
const BASE_PAUSE_MS: u64 = 5_000;
const BASE_PAUSE_MS_MAX: u64 = 10 * 60_000;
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
    /// Backups that stay for the work of abandoned timelines, and were reported.
    foreign: BTreeSet<BackupId>,
    /// When the last backup was taken that recovery needed, and the pause after it.
    base_attempt: Option<(u64, u64)>,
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
            base_attempt: None,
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
                let had_base_ids = self.cluster.has_base_ids();
                let pause = self.turn().await;
                tokio::select! {
                    biased;
                    () = self.shown.need_changed() => {}
                    () = await_base_ids(&*self.cluster), if !had_base_ids => {}
                    () = tokio::time::sleep(pause) => {}
                }
            }
        }))
    }

    /// Does what is due; returns the pause until the next look.
    async fn turn(&mut self) -> Duration {
        if !self.cluster.is_keeper() {
            self.shown.set(None);
            self.shown.set_obstacle(None);
            (self.cleaned_at_ms, self.base_attempt) = (None, None);
            return ROLE_PAUSE;
        }
        let now = now_ms();
        let looked = self.look(now).await;
        let obstacle = looked.as_ref().err();
        let obstacle = obstacle.filter(|error| matches!(error, KeeperError::IdsExhausted));
        self.shown.set_obstacle(obstacle.map(ToString::to_string));
        match looked {
            Ok(next) => {
                self.troubles = 0;
                Duration::from_millis(next.saturating_sub(now)).clamp(ROLE_PAUSE, LOOK_PAUSE)
            }
            Err(error) => {
                if self.troubles == 0 {
                    warn!(%error, "backup maintenance failed; trying again");
                }
                self.troubles = self.troubles.saturating_add(1);
                self.shown.fails(self.troubles);
                Backoff::new(FAILED_PAUSE, FAILED_PAUSE_MAX).after(self.troubles)
            }
        }
    }

    /// Takes a backup and deletes others, if that is due. Returns when something is due next.
    pub async fn look(&mut self, now_ms: u64) -> Result<u64, KeeperError> {
        let seen = see(&*self.cluster, &self.store, &self.settings).await?;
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
        let scheduled_due = schedule.map_or(u64::MAX, |schedule| {
            seen.due(schedule, now_ms, &self.settings.zone)
        });
        let base_due = self.base_due(&seen, now_ms).await;
        let due =
            scheduled_due.min(base_due.map_or(u64::MAX, |due| seen.after_running(due, now_ms)));
        let mut next = match seen.step(due, now_ms) {
            Step::Wait(until) => until,
            Step::Resume(id) if usable_id(&self.store, id).await? == id => {
                let records = seen.scheduled.iter();
                let records = records.filter(|record| record.backup_id == id);
                let records: Vec<ScheduledBackup> = records.copied().collect();
                ask(&*self.cluster, &self.store, id, &records).await?;
                now_ms
            }
            Step::Take | Step::Resume(_) if due > now_ms && self.settings.schedule.is_none() => due,
            Step::Take | Step::Resume(_) => {
                let is_base = self.settings.continuous
                    && scheduled_due > now_ms
                    && self.cluster.has_base_ids();
                let from = if is_base {
                    seen.next_base_id()
                } else {
                    seen.next_id()
                };
                let id = usable_id(&self.store, from).await?;
                take(&*self.cluster, &self.store, &self.settings, id, now_ms).await?;
                self.shown.note_store_change();
                let pause_ms = self
                    .base_attempt
                    .map_or(BASE_PAUSE_MS, |(_, last)| BASE_PAUSE_MS_MAX.min(2 * last));
                self.base_attempt = base_due.map(|_| (now_ms, pause_ms));
                now_ms
            }
        };
        if let Some(cleanup) = &self.settings.cleanup {
            let last = *self.cleaned_at_ms.get_or_insert(now_ms);
            let mut due = cleanup.next_after(last.min(now_ms), &self.settings.zone);
            if due <= now_ms {
                due = cleanup.next_after(now_ms, &self.settings.zone);
                if self.cluster.may_delete() {
                    self.clean_up(&seen, now_ms).await?;
                }
                self.cleaned_at_ms = Some(now_ms);
            }
            next = next.min(due);
        }
        Ok(next)
    }

    /// When to take a backup because the present cannot be restored without one.
    async fn base_due(&mut self, seen: &Seen, now_ms: u64) -> Option<u64> {
        let has_ids = self.cluster.has_base_ids();
        if !has_ids && self.settings.schedule.is_none() && !self.settings.bases_take_api_ids {
            return None;
        }
        let last = self.shown.recovery();
        let began_ms = last.as_ref().map_or(0, |last| last.timeline_began_ms);
        let is_wanted = has_ids
            && self.settings.continuous
            && self.settings.rules.scope == RetentionScope::Bases
            && seen.lacks_recent_base(began_ms, now_ms);
        // Without a continuous backup, the schedule itself takes the first one and repeats failed
        // ones; only the loss of a backup is made up for.
        let is_suspected = match self.settings.continuous {
            true => is_wanted || last.is_none_or(|last| last.needs_backup),
            false => {
                self.settings.schedule.is_some()
                    && last.is_some_and(|last| last.needs_backup)
                    && self
                        .shown
                        .get()
                        .0
                        .is_some_and(|figures| figures.failures == 0)
            }
        };
        let status = match is_suspected {
            true => Some(self.cluster.recovery().await),
            false => None,
        };
        let status = status.filter(|status| status.needs_backup || is_wanted && status.restorable);
        let Some(status) = status.filter(|_| !Bug::BaseNotTaken.is_planted()) else {
            self.base_attempt = None;
            return None;
        };
        let Some((at_ms, pause_ms)) = self.base_attempt else {
            info!(reason = status.problem, "recovery needs a new base backup");
            return Some(now_ms);
        };
        // The clock may have been set back.
        Some(if at_ms > now_ms {
            now_ms
        } else {
            at_ms + pause_ms
        })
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
        let records = [&*seen.former_bases, &*seen.scheduled].concat();
        let seen_of = (&*there, &*records);
        let Decided {
            superfluous,
            mut foreign,
        } = decide(&*store, &settings, seen_of, now_ms).await?;
        foreign.retain(|id| !self.foreign.contains(id));
        if !foreign.is_empty() {
            let ids = listed(&foreign);
            warn!(
                backups = %ids,
                "retention keeps these backups, because they may lead to work that the current timeline does not contain ('skep backup timeline'). Delete them if it is not needed"
            );
            self.foreign.extend(foreign);
        }
        let mut left: BTreeSet<BackupId> = there.iter().map(|status| status.backup_id).collect();
        if !superfluous.is_empty() {
            self.cluster.delete(&superfluous).await?;
            let ids = listed(&superfluous);
            info!(backups = %ids, "deleted backups that no rule keeps");
            left.retain(|id| !superfluous.contains(id));
            self.deleted.extend(superfluous);
        }
        let trimmed = forget(&*store, &settings, &records, &left, now_ms).await?;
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

fn listed(ids: &[BackupId]) -> String {
    let ids: Vec<String> = ids.iter().map(ToString::to_string).collect();
    format!("[{}]", ids.join(", "))
}

/// Waits until the feature level has risen, as it does soon after a first start or an upgrade.
async fn await_base_ids(cluster: &impl Cluster) {
    while !cluster.has_base_ids() {
        tokio::time::sleep(LEVEL_PAUSE).await;
    }
}

#[cfg(test)]
mod tests;
