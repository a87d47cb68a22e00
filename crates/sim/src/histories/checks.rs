//! What must hold after every operation.

use std::sync::Arc;

use skep_admin::RecoveryStatus;
use skep_backup::{BackupId, RestoreError};
use skep_backup_service::scheduler::cluster::Cluster as _;
use skep_blob::BlobRef;
use skep_blob::testkit::{Op, RecordingBlobStore};

use super::ensure;
use super::ledger::Branch;
use super::promises::Promise;
use super::restores::{Attempt, NEWEST, Restored, Restorer, at, is_damage, summary};
use super::world::World;
use crate::violation::Check;

/// An idle partition counts its lag from the cut after the others' work, which is some steps later.
const LAG_TOLERANCE_MS: u64 = 120_000;

impl World {
    pub async fn check(&mut self) -> Check {
        let (view, promised) = (
            self.config.view,
            self.promised().copied().collect::<Vec<_>>(),
        );
        let sample = self.any(&promised);
        let status = match self.leader() {
            Some(leader) => leader.recovery().await,
            None => RecoveryStatus::default(),
        };
        let Some(owner) = self.owner() else {
            ensure!(
                !status.restorable,
                "status",
                "nothing is stored, but {status:?}"
            );
            return Ok(());
        };
        let recording = RecordingBlobStore::new(self.stores.read_only(view));
        let store: BlobRef = Arc::new(recording.clone());
        let mut restorer = Restorer::open(self, &store).await?;
        let mut newest = restorer.restore_after_dry_run(NEWEST).await?;
        let lists_archive = recording
            .take_calls()
            .iter()
            .any(|call| call.op == Op::List && ["", "journal"].contains(&&*call.path));
        // A store with both kinds of backups is asked for the first name of each archive.
        ensure!(
            !lists_archive || self.faults.mixed,
            "requests",
            "a restore lists the whole archive"
        );
        if matches!(newest, Err(RestoreError::Ambiguous { .. })) && self.ledger.began_empty(owner) {
            newest = restorer.restore_current().await?;
        }
        self.check_newest(&newest, owner)?;
        self.check_status(&status, &newest)?;
        self.check_latest(restorer.planner.latest_backup(), owner)?;
        let mut new = None;
        if let Ok(restored) = &newest {
            self.check_newer_work(restored)?;
            let Restored { plan, state, .. } = restored;
            let (base, time_ms) = (plan.moment.base.cluster.backup_id, plan.moment.time_ms);
            let branch = self.timelines[view as usize][plan.timeline as usize - 1];
            let selection = at(time_ms, Some(plan.timeline));
            let is_known = |one: &Promise| {
                (one.state, one.selection.timeline, one.base) == (*state, selection.timeline, base)
            };
            new = Some(Promise {
                view,
                selection,
                base,
                branch,
                state: *state,
                time_ms,
            })
            .filter(|_| !promised.iter().any(is_known));
        }
        for promise in new.iter().chain(&sample) {
            self.check_promise(&mut restorer, promise).await?;
        }
        if let Some(promise) = new {
            self.note(format!("newest: {}", summary(&newest)));
            self.promises.push(promise);
        }
        if self.faults.mixed {
            let store = self.stores.read_only(view.other());
            if let Ok(restored) = Restorer::open(self, &store).await?.restore(NEWEST).await? {
                self.check_newer_work(&restored)?;
            }
        }
        Ok(())
    }

    /// Whether an empty start has left the previous cluster's state as the newest one.
    fn has_nothing_yet(&self, owner: Branch) -> bool {
        self.ledger.began_empty(owner) && self.promised().all(|one| one.branch != owner)
    }

    /// A restore without arguments gives the cluster that used the store last, as far as promised.
    fn check_newest(&self, newest: &Attempt, owner: Branch) -> Check {
        let mut own = self.promised().filter(|one| one.branch == owner);
        let is_right = match newest {
            Ok(restored) if self.ledger.contains(self.ledger.tip(owner), restored.state) => {
                own.all(|one| self.ledger.contains(restored.state, one.state))
            }
            Ok(restored) => self.has_nothing_yet(owner) && !restored.plan.notes.is_empty(),
            Err(RestoreError::Hidden(_)) => self.faults.mixed,
            Err(_) if is_damage(newest) => self.faults.damage,
            Err(_) => own.next().is_none(),
        };
        ensure!(
            is_right,
            "newest",
            "branch {owner} used the store last, but a restore gives {}",
            summary(newest)
        );
        Ok(())
    }

    /// Whether a restore has failed for damage that nothing has read yet.
    pub fn is_unforeseeable(&self, attempt: &Attempt) -> bool {
        self.faults.unverified[self.config.view as usize] && is_damage(attempt)
    }

    fn check_status(&self, status: &RecoveryStatus, newest: &Attempt) -> Check {
        let is_explained = status.restorable || !status.continuous || status.problem.is_some();
        ensure!(is_explained, "status", "no problem is named: {status:?}");
        if !status.restorable && status.milliseconds_behind != Some(0)
            || self.is_unforeseeable(newest)
        {
            return Ok(());
        }
        let is_true = newest.as_ref().is_ok_and(|restored| {
            let lost = self
                .ledger
                .orders(self.present())
                .take_while(|(number, _)| *number != restored.state);
            let age_ms = lost
                .last()
                .map(|(_, order)| self.now_ms().saturating_sub(order.time_ms));
            let is_admitted = |(age_ms, behind): (u64, u64)| {
                behind > 0 && (self.faults.skew || age_ms <= behind + LAG_TOLERANCE_MS)
            };
            self.ledger.contains(self.present(), restored.state)
                && status.restore_point_ms == Some(restored.plan.moment.time_ms)
                && age_ms
                    .zip(status.milliseconds_behind)
                    .is_none_or(is_admitted)
        });
        ensure!(
            is_true,
            "status",
            "in state {}, a restore gives {}, but {status:?}",
            self.present(),
            summary(newest)
        );
        Ok(())
    }

    fn check_latest(&self, latest: Option<BackupId>, owner: Branch) -> Check {
        let own = self
            .promised()
            .filter(|one| one.is_backup() && one.branch == owner)
            .last();
        let backup = latest.and_then(|id| self.backup(id));
        // A backup with a damaged manifest may no longer tell its timeline, but gives no wrong state.
        let is_damaged = self.faults.damage
            && latest.is_some_and(|id| self.promised().all(|one| one.base != id));
        let is_right = match (backup, own) {
            (Some(backup), Some(own)) => backup.branch == owner && backup.id >= own.base,
            (Some(backup), None) => {
                self.has_nothing_yet(owner)
                    || self.ledger.contains(self.ledger.tip(owner), backup.state)
            }
            (None, own) => own.is_none(),
        };
        ensure!(
            is_right || is_damaged,
            "latest",
            "branch {owner} used the store last, but latest is {backup:?}"
        );
        Ok(())
    }

    /// Stored work that is newer than a restore point is never passed over in silence.
    fn check_newer_work(&self, restored: &Restored) -> Check {
        let Restored { plan, state, .. } = restored;
        if self.faults.skew || !plan.notes.is_empty() || plan.moment.gap.is_some() {
            return Ok(());
        }
        for promise in &self.promises {
            let last = self.ledger.orders(promise.state).next();
            ensure!(
                last.is_none_or(|(_, order)| order.time_ms <= plan.moment.time_ms),
                "newer work",
                "a restore gives state {state}, and does not mention {promise:?}"
            );
        }
        Ok(())
    }
}
