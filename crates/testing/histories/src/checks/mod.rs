//! What must hold for the backup store after every step.

pub mod costs;
mod first_change;
mod history;
pub mod promises;
pub mod restorer;
pub mod size;

use std::sync::Arc;
use std::time::{Duration, Instant};

use rand::seq::IteratorRandom;
use serde_json::Value;
use skep_admin::{RecoveryStatus, Selection};
use skep_backup::RestoreError;
use skep_backup::history::{Omission, Planner};
use skep_blob::BlobRef;
use skep_blob::testkit::{Op, RecordingBlobStore};
use skep_system::clock::now_ms;

use crate::settings::ARCHIVE_INTERVAL;
use crate::violation::{Check, ensure};
use crate::world::World;
use restorer::{NEWEST, Restored, search, summary};

const STATUS: &str = "/actuator/backupRecovery";

impl World {
    /// The reported lag covers every order that a restore lacks, within the archive interval.
    pub fn check_lag(&mut self) -> Check {
        let (asked, asked_ms) = (Instant::now(), now_ms());
        let Ok(status) = self.primary.admin().get::<RecoveryStatus>(STATUS) else {
            return Ok(());
        };
        let is_explained = status.restorable || !status.continuous || status.problem.is_some();
        ensure!(is_explained, "status", "no problem is named: {status:?}");
        let Some(lag_ms) = status
            .milliseconds_behind
            .filter(|lag| status.restorable || *lag == 0)
        else {
            return Ok(());
        };
        let attempt = self.restore_current(&self.store())?;
        // After a clock has gone back, work is dated in the future, and ages only from that date.
        let skew_ms = self.platform.simulation().map_or(0, |it| it.skew_ms());
        let age_max = match status.restore_point_ms.filter(|_| self.faults.skew) {
            Some(point_ms) => Duration::from_millis(
                asked_ms
                    .saturating_add_signed(skew_ms)
                    .saturating_sub(point_ms),
            ),
            None => Duration::MAX,
        };
        let is_true = attempt.as_ref().is_ok_and(|restored| {
            let is_admitted = |number| {
                let age = asked.duration_since(self.ledger.orders[number].acknowledged);
                lag_ms > 0
                    && age
                        .min(age_max)
                        .saturating_sub(ARCHIVE_INTERVAL)
                        .as_millis()
                        <= lag_ms.into()
            };
            let present = &self.primary.orders;
            restored.orders.is_subset(present)
                && present.difference(&restored.orders).all(is_admitted)
        });
        ensure!(
            is_true,
            "status",
            "of {:?}, a restore gives {}, but {status:?}",
            self.primary.orders,
            summary(&attempt)
        );
        Ok(())
    }

    /// The primary gets the store, and makes its present state restorable by itself.
    pub fn await_protection(&mut self) -> Check {
        if !self.primary.settings.continuous {
            return self.back_up();
        }
        self.attend(|world| {
            let status: RecoveryStatus = world.primary.admin().get(STATUS)?;
            ensure!(
                status.restorable && status.milliseconds_behind == Some(0),
                "protected",
                "{status:?}"
            );
            world
                .primary
                .admin()
                .get::<Value>("/actuator/health/active")
                .map(drop)
        })
    }

    /// Checks the store of a cluster that claims to have stored everything.
    pub fn check_store(&mut self) -> Check {
        let recording = RecordingBlobStore::new(self.store());
        let newest = self.restore_current(&(Arc::new(recording.clone()) as BlobRef))?;
        let calls = recording.take_calls();
        let lists_archive = calls
            .iter()
            .any(|call| call.op == Op::List && ["", "journal"].contains(&&*call.path));
        // With both kinds of backups, the store is asked for the first name of each archive.
        ensure!(
            !lists_archive || self.faults.mixed,
            "requests",
            "a restore lists the whole archive"
        );
        let present = &self.primary.orders;
        ensure!(
            newest.as_ref().is_ok_and(|it| it.orders == *present),
            "newest",
            "of {present:?}, a restore gives {}",
            summary(&newest)
        );
        println!("    newest: {}", summary(&newest));
        self.promise(&newest?);
        self.promise_backups()?;
        self.check_latest()?;
        let earlier = self
            .promised()
            .cloned()
            .collect::<Vec<_>>()
            .into_iter()
            .choose(&mut self.random);
        earlier.map_or(Ok(()), |promise| self.check_sample(&promise))?;
        if self.faults.mixed {
            let other = self.store_with(self.primary.settings.key.xor(Some(1)));
            if let Ok(Restored { plan, .. }) = self.try_restore(&other, NEWEST)? {
                let is_named = plan
                    .notes
                    .iter()
                    .any(|note| note.omission == Omission::OtherEncryption);
                ensure!(
                    is_named,
                    "newer work",
                    "the other part of the store is not named"
                );
            }
        }
        Ok(())
    }

    /// `latest` has no abandoned work, and no backup of the current timeline is newer.
    fn check_latest(&self) -> Check {
        let store = self.store();
        let planner = self.runtime.block_on(Planner::open(&*store, search()))?;
        let (latest, current) = (
            planner.latest_backup(),
            planner.recorded().history.all().len(),
        );
        for backup in self.promised().filter(|promise| promise.is_backup()) {
            let is_right = match Some(backup.base) == latest {
                true => backup.orders.is_subset(&self.primary.orders),
                false => backup.timeline as usize != current || Some(backup.base) < latest,
            };
            ensure!(
                is_right,
                "latest",
                "latest is {latest:?}, despite {backup:?}"
            );
        }
        Ok(())
    }

    /// The end of a timeline names every timeline whose restorable work is newer.
    fn check_newer_work(&self, timeline: u32) -> Check {
        let selection = Selection {
            timeline: Some(timeline),
            ..NEWEST
        };
        let Restored { plan, orders } = match self.try_restore(&self.store(), selection)? {
            Err(RestoreError::Ambiguous { .. }) => return Ok(()),
            Err(_) if self.faults.damage => return Ok(()),
            restored => restored?,
        };
        let history = self.recorded()?.history;
        let log = |number: u32| {
            history
                .all()
                .iter()
                .find(|one| one.number == number)
                .map(|one| &one.log)
        };
        for newer in self
            .promised()
            .filter(|promise| promise.orders.last() > orders.last())
        {
            let is_named = plan.notes.iter().any(|note| match note.omission {
                Omission::Timeline(number) => log(number) == log(newer.timeline),
                Omission::Backup(id) => id == newer.base,
                Omission::Unexamined => true,
                Omission::ArchiveTail | Omission::Purge | Omission::OtherEncryption => false,
            });
            // A timeline that another one continues ends there.
            let is_continuation =
                newer.timeline != timeline && log(newer.timeline) == log(timeline);
            ensure!(
                is_named || is_continuation,
                "newer work",
                "timeline {timeline} ends with {orders:?}, and {:?} omit {newer:?}",
                plan.notes
            );
        }
        Ok(())
    }
}
