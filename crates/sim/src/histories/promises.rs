//! What operators were told can be restored. It must stay so until they delete it, it is damaged,
//! or the retention policy gives it up.

use skep_admin::{Point, Selection};
use skep_backup::{BackupId, RestoreError};

use super::ensure;
use super::ledger::{Branch, State};
use super::restores::{Attempt, Restorer, is_damage, summary};
use super::stores::View;
use super::world::World;
use crate::violation::Check;

/// A backup that was begun.
#[derive(Clone, Copy, Debug)]
pub struct Backup {
    pub view: View,
    pub id: BackupId,
    pub branch: Branch,
    pub state: State,
    pub scheduled: bool,
}

/// A completed backup, or a restore point that was reported as the newest one.
#[derive(Clone, Copy, Debug)]
pub struct Promise {
    pub view: View,
    pub selection: Selection,
    pub base: BackupId,
    pub branch: Branch,
    pub state: State,
    pub time_ms: u64,
}

impl Promise {
    pub const fn is_backup(&self) -> bool {
        matches!(self.selection.point, Point::Backup(_))
    }
}

impl World {
    pub fn backup(&self, id: BackupId) -> Option<&Backup> {
        self.backups
            .iter()
            .rfind(|one| (one.view, one.id) == (self.config.view, id))
    }

    /// The promises about the configured store.
    pub fn promised(&self) -> impl Iterator<Item = &Promise> {
        self.promises
            .iter()
            .filter(|one| one.view == self.config.view)
    }

    /// Records the backups that the leader has just taken.
    pub async fn record_backups(&mut self, scheduled: bool, time_ms: u64) -> Check {
        let Some(leader) = self.leader() else {
            return Ok(());
        };
        let (view, branch, state) = (self.config.view, self.cluster.data.branch, self.present());
        let taken = std::mem::take(&mut *leader.taken.lock().await);
        for (id, is_complete) in taken {
            self.note(format!(
                "backup {id} of state {state}, completed: {is_complete}"
            ));
            self.backups.push(Backup {
                view,
                id,
                branch,
                state,
                scheduled,
            });
            let selection = Selection {
                point: Point::Backup(id.0),
                timeline: None,
            };
            // A new backup may share a chunk whose damage is not known yet.
            let store = self.stores.read_only(view);
            let is_damaged = self.faults.unverified[view as usize]
                && is_damage(
                    &Restorer::open(self, &store)
                        .await?
                        .restore(selection)
                        .await?,
                );
            if is_complete && !is_damaged {
                self.promises.push(Promise {
                    view,
                    selection,
                    base: id,
                    branch,
                    state,
                    time_ms,
                });
            }
        }
        Ok(())
    }

    fn fulfils(&self, attempt: &Attempt, promise: &Promise) -> bool {
        // After a clock was set back, later work can have an earlier time.
        let may_be_later = self.faults.skew && !promise.is_backup();
        attempt.as_ref().is_ok_and(|restored| {
            restored.state == promise.state
                || may_be_later && self.ledger.contains(restored.state, promise.state)
        })
    }

    /// Whether the present descends from this very restore point, and not just from an equal state.
    fn led_to_present(&self, promise: &Promise) -> bool {
        let orders = self
            .ledger
            .orders(self.owner().map_or(0, |owner| self.ledger.tip(owner)));
        let mut later = orders.filter(|(number, _)| *number > promise.state);
        self.owner() == Some(promise.branch)
            || later.any(|(_, order)| order.branch == promise.branch)
    }

    pub async fn check_promise(&self, restorer: &mut Restorer<'_>, promise: &Promise) -> Check {
        let attempt = restorer.restore(promise.selection).await?;
        ensure!(
            self.fulfils(&attempt, promise),
            "durable",
            "{promise:?} now gives {}",
            summary(&attempt)
        );
        let last = self.ledger.orders(promise.state).next();
        let is_own_work = last.is_some_and(|(_, order)| order.branch == promise.branch);
        if !promise.is_backup() && is_own_work && self.led_to_present(promise) && !self.faults.skew
        {
            let attempt = restorer
                .restore(Selection {
                    timeline: None,
                    ..promise.selection
                })
                .await?;
            let is_right = match &attempt {
                Err(RestoreError::Ambiguous { .. }) => self.faults.rival,
                Err(RestoreError::Hidden(_)) => self.faults.mixed,
                attempt => self.fulfils(attempt, promise),
            };
            ensure!(
                is_right,
                "past",
                "without its timeline, {promise:?} gives {}",
                summary(&attempt)
            );
        }
        Ok(())
    }

    pub async fn check_promises(&mut self) -> Check {
        let broken = self.withdraw_broken().await?;
        ensure!(broken.is_empty(), "durable", "{broken:?}");
        Ok(())
    }

    /// Removes the promises that no longer hold, and returns them with what they give instead.
    pub async fn withdraw_broken(&mut self) -> Check<Vec<(Promise, String)>> {
        let store = self.stores.read_only(self.config.view);
        let mut restorer = Restorer::open(self, &store).await?;
        let (mut kept, mut broken) = (Vec::new(), Vec::new());
        for mut promise in self.promises.iter().copied() {
            if promise.view == self.config.view {
                let attempt = restorer.restore(promise.selection).await?;
                match &attempt {
                    Ok(restored) if self.fulfils(&attempt, &promise) => {
                        promise.base = restored.plan.moment.base.cluster.backup_id;
                    }
                    _ => {
                        broken.push((promise, summary(&attempt)));
                        continue;
                    }
                }
            }
            kept.push(promise);
        }
        self.promises = kept;
        for (promise, _) in &broken {
            self.note(format!(
                "gone: state {} as {:?}",
                promise.state, promise.selection
            ));
        }
        Ok(broken)
    }

    /// Compares what a clean-up has removed with the policy.
    pub async fn check_retention(&mut self) -> Check {
        let broken = self.withdraw_broken().await?;
        let left: Vec<_> = self
            .recorded()
            .await?
            .backups
            .iter()
            .map(|one| one.backup_id)
            .collect();
        for (promise, instead) in broken {
            let reason = self.reason_to_keep(&promise, &left);
            ensure!(
                reason.is_none(),
                "retention",
                "{promise:?} gives {instead}, although {}",
                reason.unwrap_or_default()
            );
        }
        Ok(())
    }

    fn reason_to_keep(&self, lost: &Promise, left: &[BackupId]) -> Option<&'static str> {
        let (rules, present) = (self.config.rules, self.present());
        let is_in_window = rules
            .window
            .is_some_and(|window| lost.time_ms + window.as_millis() as u64 >= self.now_ms());
        let is_abandoned = !self.ledger.contains(present, lost.state);
        let counts = |backup: &Backup| rules.manual || backup.scheduled;
        let reasons = if lost.is_backup() {
            let newer = left
                .iter()
                .filter(|id| **id > lost.base)
                .filter_map(|id| self.backup(*id));
            let newer: Vec<_> = newer
                .filter(|one| self.ledger.contains(present, one.state))
                .collect();
            vec![
                (
                    rules.window.is_none() && rules.count == 0,
                    "there is no rule",
                ),
                (is_abandoned, "the present lacks its work"),
                (is_in_window, "it is within the window"),
                (
                    !self.backup(lost.base).is_some_and(counts),
                    "it was taken by hand",
                ),
                (newer.is_empty(), "it is the latest backup"),
                (
                    newer.iter().filter(|one| counts(one)).count() < rules.count,
                    "too few backups are left",
                ),
            ]
        } else {
            let survives = self
                .promised()
                .any(|other| self.ledger.contains(other.state, lost.state));
            let is_past = self.led_to_present(lost) && !self.faults.skew;
            // Retention cannot know that the backup which it keeps instead is damaged.
            let is_informed = !self.faults.unverified[lost.view as usize];
            vec![
                (
                    is_abandoned && !survives && is_informed,
                    "nothing else has its work",
                ),
                (
                    is_in_window && is_past && is_informed,
                    "it is within the window",
                ),
                (
                    rules.window.is_none() && is_past && left.contains(&lost.base),
                    "its base is kept",
                ),
            ]
        };
        reasons
            .into_iter()
            .find_map(|(applies, reason)| applies.then_some(reason))
    }
}
