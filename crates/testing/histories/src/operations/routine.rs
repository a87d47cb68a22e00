//! Backups, restarts and changes of settings, none of which may lose anything.

use std::thread::sleep;
use std::time::Duration;

use serde_json::{Value, json};
use skep_backup::history::Planner;
use skep_backup::{BackupId, CopyError, CopyOptions, RetryPolicy, StoreOwner, copy_backup};
use skep_blob::{add_key, remove_key};
use skep_system::clock::now_ms;

use crate::checks::promises::backup;
use crate::checks::restorer::{Silent, master_key, search, summary};
use crate::settings::{ARCHIVE_INTERVAL, HOUR_MS, Settings};
use crate::violation::{Check, ensure, within};
use crate::world::World;

/// The scheduler deletes nothing in its first minute.
const CLEANUP: Duration = Duration::from_secs(70);
/// Partitions follow a forward jump of the clock within this time.
const CLOCK_JUMP: Duration = Duration::from_secs(35);
/// A backup whose broker was killed may stay in progress; the operator then takes another.
const BACKUP_TIMEOUT: Duration = Duration::from_secs(20);

impl World {
    /// Work over several cuts.
    pub fn burst(&mut self) -> Check {
        for _ in 0..3 {
            self.work()?;
            sleep(ARCHIVE_INTERVAL * 2 / 5);
        }
        Ok(())
    }

    pub fn back_up(&mut self) -> Check {
        let id = self.attend(|world| {
            let (admin, id) = (world.primary.admin(), world.next_backup_id()?);
            admin.post("/actuator/backupRuntime", &json!({"backupId": id}))?;
            within(BACKUP_TIMEOUT, || {
                let backup: Value = admin.get(&format!("/actuator/backupRuntime/{id}"))?;
                ensure!(backup["state"] == "COMPLETED", "protected", "{backup}");
                Ok(id)
            })
        })?;
        let restored = self.try_restore(&self.store(), backup(id))??;
        ensure!(
            restored.orders == self.primary.orders,
            "exact",
            "backup {id} has {:?}",
            restored.orders
        );
        self.promise(&restored);
        Ok(())
    }

    /// The scheduler uses the ids in between.
    pub fn next_backup_id(&mut self) -> Check<BackupId> {
        let highest = self
            .recorded()?
            .backups
            .last()
            .map_or(0, |last| last.backup_id.number);
        self.last_backup_id = (self.last_backup_id.max(highest) + 1).next_multiple_of(100);
        Ok(BackupId::new(self.last_backup_id))
    }

    pub fn delete_backup(&mut self, id: BackupId) -> Check {
        if self.faults.skew {
            // A clock that has jumped ahead makes retention due.
            self.check_promises()?;
        }
        let path = format!("/actuator/backupRuntime/{id}");
        self.attend(|world| world.primary.admin().call("DELETE", &path, &Value::Null))?;
        for promise in self.withdraw_broken()? {
            ensure!(
                promise.base == id,
                "durable",
                "{promise:?} is gone with backup {id}"
            );
        }
        Ok(())
    }

    pub fn age(&mut self, hours: u64) -> Check {
        self.primary.stop(self.primary.brokers())?;
        skep_sim_os::hibernate(Duration::from_millis(hours * HOUR_MS));
        self.primary.settings.cleans_up = true;
        self.primary.start(self.primary.brokers())?;
        sleep(CLEANUP);
        self.primary.settings.cleans_up = false;
        self.primary.stop(self.primary.brokers())?;
        self.promise_backups()?;
        self.check_promises()
    }

    pub fn skew(&mut self, ms: i64) {
        self.faults.skew = true;
        self.platform
            .simulation()
            .inspect(|simulation| simulation.set_skew(ms));
        sleep(CLOCK_JUMP);
    }

    pub fn outage(&mut self) -> Check {
        self.platform
            .simulation()
            .inspect(|simulation| simulation.bucket.disconnect(self.primary.id));
        self.work()?;
        sleep(3 * ARCHIVE_INTERVAL);
        if let Some(standby) = &self.standby {
            self.check_standby_lag(standby)?;
        }
        self.check_lag()
    }

    pub fn stop_with_slow_store(&mut self) -> Check {
        let platform = self.platform.clone();
        let set_latency = |ms| {
            let latency = Duration::from_millis(ms);
            platform
                .simulation()
                .inspect(|it| it.bucket.set_latency(latency));
        };
        set_latency(1_500);
        self.configure(self.primary.settings)?;
        set_latency(0);
        Ok(())
    }

    /// What health calls safe must be safe.
    pub fn fail_over(&mut self, broker: usize) -> Check {
        self.await_safe_to_stop()?;
        self.primary.kill([broker]);
        self.check_present()?;
        ensure!(
            !self.primary.is("safeToStop"),
            "safe to stop",
            "a second broker may be stopped"
        );
        Ok(())
    }

    pub fn await_safe_to_stop(&mut self) -> Check {
        self.attend(|World { primary, .. }| {
            let is_safe = primary.settings.brokers == 1 || primary.is("safeToStop");
            ensure!(is_safe, "liveness", "not all brokers vote");
            Ok(())
        })
    }

    pub fn configure(&mut self, settings: Settings) -> Check {
        self.work()?;
        self.primary.stop(self.primary.brokers())?;
        if self.primary.settings.continuous && !self.incident.has_injection {
            let newest = self.restore_current(&self.store())?;
            let is_whole = newest
                .as_ref()
                .is_ok_and(|it| it.orders == self.primary.orders);
            ensure!(
                is_whole,
                "clean stop",
                "a restore gives {}",
                summary(&newest)
            );
        }
        if settings.key.is_some() != self.primary.settings.key.is_some() {
            (self.faults.mixed, self.incident.timelines) = (true, None);
            (self.snapshot, self.restored_from, self.undo) = (None, None, None);
        }
        self.primary.settings = settings;
        Ok(())
    }

    pub fn upgrade(&mut self) -> Check {
        self.primary.settings.holds_level = false;
        if let Some(standby) = &mut self.standby {
            standby.settings.holds_level = false;
            standby.stop(standby.brokers())?;
            standby.start(standby.brokers())?;
        }
        for broker in self.primary.brokers() {
            self.primary.stop(broker..broker + 1)?;
            self.primary.start([broker])?;
            self.check_present()?;
        }
        Ok(())
    }

    pub fn rotate_key(&mut self) -> Check {
        let (store, number) = (
            self.platform.store(),
            self.primary.settings.key.unwrap_or_default(),
        );
        let (old, new) = (master_key(number), master_key(number + 1));
        self.runtime.block_on(add_key(&*store, &old, &new))?;
        self.configure(Settings {
            key: Some(number + 1),
            ..self.primary.settings
        })?;
        self.runtime
            .block_on(remove_key(&*store, &new, &old.id()))?;
        let opened = self
            .runtime
            .block_on(self.store_with(Some(number)).get(StoreOwner::PATH));
        ensure!(opened.is_err(), "sealed", "a removed key opens the store");
        Ok(())
    }

    /// A copy of `latest` gives what the store gives.
    pub fn copy_off_site(&mut self) -> Check {
        let store = self.store();
        let Some(latest) = self
            .runtime
            .block_on(Planner::open(&*store, search()))?
            .latest_backup()
        else {
            return Ok(());
        };
        let options = CopyOptions {
            verify_within: None,
            parallelism: 2,
            holder: format!("copy-{}", now_ms()),
            now_ms: now_ms(),
            retry: RetryPolicy::never(),
        };
        match self.runtime.block_on(copy_backup(
            &store,
            &self.off_site,
            latest,
            &Silent,
            &options,
        )) {
            Err(CopyError::Damaged { .. } | CopyError::Source(_))
                if self.faults.damage || self.faults.index_damage =>
            {
                return Ok(());
            }
            copied => copied?,
        };
        let copied = self.restore_current(&self.off_site)?;
        let is_whole = copied
            .as_ref()
            .is_ok_and(|it| it.orders == self.primary.orders);
        ensure!(is_whole, "copy", "the copy gives {}", summary(&copied));
        Ok(())
    }
}
