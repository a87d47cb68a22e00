//! What operators were told can be restored. It must stay so until they delete it, it is damaged,
//! or the retention policy gives it up.

use skep_admin::{Point, Selection};
use skep_backup::{BackupId, BackupState, RestoreError};
use skep_system::clock::now_ms;

use super::restorer::{Attempt, Restored, at, summary};
use crate::ledger::Orders;
use crate::settings::{HOUR_MS, Retention};
use crate::violation::{Check, ensure};
use crate::world::World;

/// A completed backup, or a restore point that was once the newest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Promise {
    pub is_encrypted: bool,
    pub selection: Selection,
    pub timeline: u32,
    pub base: BackupId,
    pub time_ms: u64,
    pub orders: Orders,
}

impl Promise {
    pub const fn is_backup(&self) -> bool {
        matches!(self.selection.point, Point::Backup(_))
    }

    /// After a clock was set back, later work can have an earlier time. `exact` limits it.
    fn is_kept_by(&self, attempt: &Attempt) -> bool {
        attempt
            .as_ref()
            .is_ok_and(|restored| self.orders.is_subset(&restored.orders))
    }
}

pub const fn backup(id: BackupId) -> Selection {
    Selection {
        point: Point::Backup(id),
        timeline: None,
    }
}

impl World {
    /// The promises about the configured part of the store.
    pub fn promised(&self) -> impl Iterator<Item = &Promise> {
        self.promises
            .iter()
            .filter(|promise| promise.is_encrypted == self.primary.settings.key.is_some())
    }

    pub fn promise(&mut self, Restored { plan, orders }: &Restored) {
        let (base, time_ms) = (plan.moment.base.cluster.backup_id, plan.moment.time_ms);
        let promise = Promise {
            is_encrypted: self.primary.settings.key.is_some(),
            selection: plan
                .moment
                .cut
                .map_or(backup(base), |_| at(time_ms, plan.timeline)),
            timeline: plan.timeline,
            base,
            time_ms,
            orders: orders.clone(),
        };
        if self
            .promised()
            .all(|known| known.selection != promise.selection)
        {
            self.promises.push(promise);
        }
    }

    fn completed_backups(&self) -> Check<Vec<BackupId>> {
        let backups = self.recorded()?.backups.into_iter();
        Ok(backups
            .filter(|one| one.state == BackupState::Completed)
            .map(|one| one.backup_id)
            .collect())
    }

    /// Takes note of new backups, and checks the deletion of old ones.
    pub fn promise_backups(&mut self) -> Check {
        let completed = self.completed_backups()?;
        for selection in completed.iter().map(|id| backup(*id)) {
            if self
                .promised()
                .all(|promise| promise.selection != selection)
            {
                match self.try_restore(&self.store(), selection)? {
                    Err(_) if self.faults.damage => {}
                    restored => self.promise(&restored?),
                }
            }
        }
        if self
            .promised()
            .any(|promise| !completed.contains(&promise.base))
        {
            self.check_promises()?;
        }
        Ok(())
    }

    /// A time in the cluster's own past needs no timeline, unless the restore asks for one.
    pub fn check_sample(&mut self, promise: &Promise) -> Check {
        if !promise.is_kept_by(&self.try_restore(&self.store(), promise.selection)?) {
            return self.check_promises();
        }
        // After a promotion, a time means the new primary, even if the old one kept working.
        let history = self.recorded()?.history;
        let successor = history
            .get(promise.timeline)
            .and_then(|it| history.successor_of(&it.log));
        if promise.orders.is_subset(&self.primary.orders)
            && successor.is_none_or(|it| promise.time_ms < it.began_ms)
            && !promise.is_backup()
            && !self.faults.skew
        {
            let attempt = self.try_restore(
                &self.store(),
                Selection {
                    timeline: None,
                    ..promise.selection
                },
            )?;
            let asks = matches!(
                attempt,
                Err(RestoreError::Ambiguous { .. } | RestoreError::Hidden(_))
            );
            ensure!(
                asks || promise.is_kept_by(&attempt),
                "past",
                "without its timeline, {promise:?} gives {}",
                summary(&attempt)
            );
        }
        self.check_newer_work(promise.timeline)
    }

    /// Removes the promises that no longer hold, and returns them.
    pub fn withdraw_broken(&mut self) -> Check<Vec<Promise>> {
        let mut broken = Vec::new();
        for mut promise in std::mem::take(&mut self.promises) {
            if promise.is_encrypted == self.primary.settings.key.is_some() {
                let attempt = self.try_restore(&self.store(), promise.selection)?;
                if !promise.is_kept_by(&attempt) {
                    println!(
                        "    {:?} now gives {}",
                        promise.selection,
                        summary(&attempt)
                    );
                    broken.push(promise);
                    continue;
                }
                promise.base = attempt?.plan.moment.base.cluster.backup_id;
            }
            self.promises.push(promise);
        }
        Ok(broken)
    }

    pub fn check_promises(&mut self) -> Check {
        for promise in self.withdraw_broken()? {
            let Retention { count, hours } = self.primary.settings.retention;
            ensure!(count > 0 || hours > 0, "durable", "{promise:?} is gone");
            let reason = self.reason_to_keep(&promise, &self.completed_backups()?);
            ensure!(
                reason.is_none(),
                "retention",
                "{promise:?} is gone, although {reason:?}"
            );
        }
        Ok(())
    }

    fn reason_to_keep(&self, lost: &Promise, left: &[BackupId]) -> Option<&'static str> {
        let Retention { count, hours } = self.primary.settings.retention;
        let is_past = lost.orders.is_subset(&self.primary.orders);
        let survives = self
            .promised()
            .any(|other| lost.orders.is_subset(&other.orders));
        let newer = left.iter().filter(|id| **id > lost.base).count();
        let is_in_window =
            hours > 0 && lost.time_ms + hours * HOUR_MS >= now_ms() && !self.faults.skew;
        let reasons = [
            (
                !is_past && (lost.is_backup() || !survives),
                "the present lacks its work",
            ),
            (is_past && is_in_window, "it is within the window"),
            (
                lost.is_backup() && newer < count.max(1),
                "too few backups are left",
            ),
            (
                is_past && hours == 0 && left.contains(&lost.base),
                "its base is kept",
            ),
        ];
        reasons
            .into_iter()
            .find_map(|(applies, reason)| applies.then_some(reason))
    }
}
