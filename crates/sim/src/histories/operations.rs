//! What operators do, and what happens to them. A new operation needs a variant, a weight in
//! [`World::choose`] and an arm in [`World::apply`].

#[cfg(test)]
mod tests;

use std::sync::atomic::Ordering;

use skep_admin::Selection;
use skep_backup::{
    BackupId, CopyError, CopyOptions, RetentionRules, RetryPolicy, StoreOwner, copy_backup,
};
use skep_backup_service::scheduler::cluster::Cluster as _;
use skep_blob::{BlobStore, SealedStore, add_key, remove_key};

use super::cluster::Cluster;
use super::damage::Object;
use super::partition::Partition;
use super::restores::{NEWEST, Restorer, Silent, at, summary};
use super::sites::SiteOperation;
use super::stores::{View, master_key};
use super::world::{HOUR_MS, World, empty_data, random_rules};
use super::{ensure, failed, node};
use crate::random::Random;
use crate::violation::Check;

#[derive(Clone, Copy, Debug)]
pub enum Operation {
    /// Clients create orders, and so many partitions archive them.
    Work {
        orders: u64,
        archived: usize,
    },
    Backup,
    DeleteBackup(BackupId),
    /// Time passes, and the scheduler takes backups and applies retention.
    Maintain {
        after_hours: u64,
    },
    /// The logs reach their size limit before they are archived.
    Compact,
    /// All disks are replaced by restored ones.
    Restore(Restore),
    RestoreInPlace(Selection),
    Undo,
    /// Both ends of every range that the overview shows are restored.
    Drill,
    /// A restored cluster runs for a while on the production store.
    Rival(Selection),
    TakeOver,
    Copy,
    Verify,
    RotateKey,
    Configure(Setting),
    Stop,
    Kill,
    Start,
    LoseOneDisk,
    /// The cluster starts empty afterwards.
    LoseAllDisks,
    /// It begins after so many requests, often in the middle of an operation.
    Outage {
        after: u64,
    },
    EndOutage,
    Damage {
        object: Object,
        deletes: bool,
    },
    Skew {
        ms: i64,
    },
    Site(SiteOperation),
}

#[derive(Clone, Copy, Debug)]
pub struct Restore {
    from: View,
    selection: Selection,
    brokers: usize,
    partitions: usize,
    /// A broker that starts empty instead.
    omitted: Option<usize>,
}

impl Restore {
    /// The same from this store, without added partitions.
    pub const fn in_same_shape(self, from: View) -> Restore {
        Restore {
            from,
            partitions: 1,
            ..self
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub enum Setting {
    Continuous(bool),
    Schedule(bool),
    Index(bool),
    Encryption(View),
    Retention(RetentionRules),
}

impl World {
    pub fn choose(&mut self) -> Operation {
        use Operation::*;
        let (restore, setting) = (self.choose_restore(), self.choose_setting());
        let backups: Vec<_> = self.promised().map(|one| one.base).collect();
        let backup = self.any(&backups).unwrap_or(BackupId(1));
        let when = |condition: bool, weight: u64| weight * u64::from(condition);
        let (runs, has_store) = (self.cluster.running.is_some(), self.has_store());
        let (random, outage) = (&mut self.random, self.stores.has_outage);
        let objects = [
            Object::Segment,
            Object::Segment,
            Object::Chunk,
            Object::Manifest,
            Object::History,
        ];
        let weighted = [
            (
                when(runs, 50),
                Work {
                    orders: 1 + random.below(2),
                    archived: *random.pick(&[0, 1, 3, 3, 3, 3]),
                },
            ),
            (when(runs, 18), Backup),
            (5, DeleteBackup(backup)),
            (
                when(runs, 20),
                Maintain {
                    after_hours: *random.pick(&[0, 0, 2, 30]),
                },
            ),
            (when(runs, 3), Compact),
            (10 + when(!runs, 50), Restore(restore)),
            (
                when(runs && has_store, 14),
                RestoreInPlace(restore.selection),
            ),
            (when(runs && !self.cluster.kept.is_empty(), 20), Undo),
            (3, Drill),
            (when(!outage, 2), Rival(restore.selection)),
            (when(runs && !outage, 1 + when(!has_store, 60)), TakeOver),
            (5, Copy),
            (
                2 + when(
                    self.faults.unverified.contains(&true) || self.faults.index_damage,
                    15,
                ),
                Verify,
            ),
            (
                when(has_store && self.config.view == View::Encrypted, 8),
                RotateKey,
            ),
            (8 + when(!self.config.continuous, 8), Configure(setting)),
            (when(runs, 5), Stop),
            (when(runs, 4), Kill),
            (when(!runs, 60), Start),
            (
                when(runs && has_store && self.cluster.size() > 1, 5),
                LoseOneDisk,
            ),
            (3, LoseAllDisks),
            (
                when(!outage, 5),
                Outage {
                    after: random.below(2) * random.below(80),
                },
            ),
            (when(outage, 60), EndOutage),
            (
                when(self.config.index && !self.faults.index_damage, 8),
                Damage {
                    object: Object::IndexChunk,
                    deletes: false,
                },
            ),
            (
                6,
                Damage {
                    object: *random.pick(&objects),
                    deletes: random.chance(300),
                },
            ),
            (
                2,
                Skew {
                    ms: *random.pick(&[
                        -50 * HOUR_MS as i64,
                        -20_000,
                        -3_000,
                        20_000,
                        50 * HOUR_MS as i64,
                    ]),
                },
            ),
        ];
        // Sequences of rare operations need histories in which these are frequent.
        let mut emphasis = Random::new(self.emphasis);
        let weighted = weighted.map(|(weight, operation)| {
            let factor = if emphasis.chance(250) {
                (40 / weight.max(1)).max(2)
            } else {
                1
            };
            (weight * factor, operation)
        });
        let mut left = random.below(weighted.iter().map(|(weight, _)| weight).sum());
        for (weight, operation) in weighted {
            match left.checked_sub(weight) {
                Some(rest) => left = rest,
                None => return operation,
            }
        }
        unreachable!("the number is below the sum of the weights")
    }

    fn choose_restore(&mut self) -> Restore {
        let (view, promised) = (
            self.config.view,
            self.promised().copied().collect::<Vec<_>>(),
        );
        let selection = match (self.any(&promised), self.random.below(6)) {
            (Some(promise), 0..=2) => promise.selection,
            (Some(promise), 3) => at(promise.time_ms + self.random.below(3_000), None),
            _ => NEWEST,
        };
        let has_copy = !self.timelines[view.copy() as usize].is_empty();
        let brokers = *self
            .random
            .pick(&[1, 3, self.cluster.size(), self.cluster.size()]);
        Restore {
            from: if has_copy && self.random.chance(400) {
                view.copy()
            } else {
                view
            },
            selection,
            brokers,
            partitions: *self.random.pick(&[1, 1, 1, 1, 1, 2, 2, 3]),
            omitted: (brokers > 1 && self.has_store() && self.random.chance(200))
                .then(|| self.random.below(3) as usize),
        }
    }

    fn choose_setting(&mut self) -> Setting {
        match self.random.below(8) {
            0 => Setting::Schedule(!self.config.scheduled),
            1 => Setting::Index(!self.config.index),
            2 | 3 => Setting::Encryption(self.config.view.other()),
            4 => Setting::Retention(random_rules(&mut self.random)),
            _ => Setting::Continuous(!self.config.continuous),
        }
    }

    pub async fn step(&mut self, number: u32, operation: Operation) -> Check {
        self.pass(1_000).await;
        self.trace
            .push(format!("{number:2}. at {}: {operation:?}", self.now_ms()));
        Box::pin(self.apply(operation)).await?;
        if self.sites.exist {
            self.check_standbys().await?;
        }
        Box::pin(self.check()).await
    }

    pub async fn apply(&mut self, operation: Operation) -> Check {
        match operation {
            Operation::Work { orders, archived } => {
                self.work(orders).await?;
                if let Some(leader) = self.leader().filter(|_| archived > 0) {
                    leader.archive(archived).await;
                }
            }
            Operation::Backup => self.back_up().await?,
            Operation::DeleteBackup(id) => self.delete_backup(id).await?,
            Operation::Maintain { after_hours } => {
                self.archive().await;
                self.pass(after_hours * HOUR_MS).await;
                self.maintain().await?;
            }
            Operation::Compact => {
                self.work(1).await?;
                let partitions = &mut self.cluster.data.replicated.lock().await.partitions;
                partitions.iter_mut().for_each(Partition::compact);
            }
            Operation::Restore(restore) => self.restore(restore).await?,
            Operation::RestoreInPlace(selection) => self.restore_in_place(selection).await?,
            Operation::Undo => self.undo().await?,
            Operation::Drill => self.drill().await?,
            Operation::Rival(selection) => self.rival(selection).await?,
            Operation::TakeOver => self.take_over().await?,
            Operation::Copy => self.copy().await?,
            Operation::Verify => self.verify().await?,
            Operation::RotateKey => self.rotate_key().await?,
            Operation::Configure(setting) => self.configure(setting).await?,
            Operation::Stop => self.stop().await?,
            Operation::Kill => self.cluster.running = None,
            Operation::Start => self.start().await?,
            Operation::LoseOneDisk => {
                self.cluster.replace_disk(self.random.below(3) as usize);
                self.start().await?;
            }
            Operation::LoseAllDisks => {
                let partitions = self.partition_count().await;
                let data = empty_data(&mut self.ledger, partitions, self.cluster.size());
                self.cluster = Cluster::new(self.cluster.directory.clone(), data);
                self.start().await?;
            }
            Operation::Outage { after } => self.stores.set_outage(Some(after)),
            Operation::EndOutage => {
                self.stores.set_outage(None);
                self.connect().await?;
            }
            Operation::Damage { object, deletes } => self.damage(object, deletes).await?,
            Operation::Site(operation) => Box::pin(self.apply_to_sites(operation)).await?,
            Operation::Skew { ms } => {
                self.faults.skew = true;
                self.clock.skew_ms.store(ms, Ordering::Relaxed);
            }
        }
        Ok(())
    }

    pub async fn partition_count(&self) -> usize {
        self.cluster.data.replicated.lock().await.partitions.len()
    }

    async fn back_up(&mut self) -> Check {
        let leader = self.leader().expect("the cluster runs");
        let id = self.backups.iter().map(|one| one.id.0).max().unwrap_or(0) + 1;
        let (now_ms, taken) = (self.now_ms(), leader.back_up(BackupId(id)).await);
        ensure!(
            taken.is_ok() || !self.has_store(),
            "operation",
            "backup {id}: {taken:?}"
        );
        self.record_backups(false, now_ms).await
    }

    async fn delete_backup(&mut self, id: BackupId) -> Check {
        node::delete(
            &self.stores.writable(self.config.view),
            &[id],
            self.now_ms(),
        )
        .await
        .map_err(failed)?;
        for (promise, instead) in self.withdraw_broken().await? {
            ensure!(
                promise.base == id || !promise.is_backup(),
                "durable",
                "{promise:?} now gives {instead}"
            );
        }
        Ok(())
    }

    /// Starts a cluster that is entitled to the store.
    async fn start_as_owner(&mut self) -> Check {
        Box::pin(self.start()).await?;
        ensure!(
            self.has_store() || self.stores.has_outage,
            "timeline",
            "the cluster has not begun a timeline"
        );
        Ok(())
    }

    async fn restore(&mut self, restore: Restore) -> Check {
        let Restore {
            from,
            selection,
            brokers,
            partitions,
            omitted,
        } = restore;
        let Some(data) = self
            .restore_data(from, selection, brokers, partitions)
            .await?
        else {
            return Ok(());
        };
        self.cluster = Cluster::new(self.cluster.directory.clone(), data);
        if let Some(broker) = omitted {
            self.cluster.replace_disk(broker);
        }
        self.start_as_owner().await
    }

    async fn restore_in_place(&mut self, selection: Selection) -> Check {
        let (brokers, partitions) = (self.cluster.size(), self.partition_count().await);
        let Some(data) = self
            .restore_data(self.config.view, selection, brokers, partitions)
            .await?
        else {
            return Ok(());
        };
        if self.random.chance(700) {
            self.archive().await;
        }
        self.cluster.switch(data.with_nonce());
        if self.random.chance(100) {
            self.note("an outage begins");
            self.stores.set_outage(Some(self.random.below(40)));
        }
        self.start_as_owner().await
    }

    async fn undo(&mut self) -> Check {
        if self.random.chance(700) {
            self.archive().await;
        }
        let kept = &mut self.cluster.kept;
        let mut data = kept.remove(self.random.below(kept.len() as u64) as usize);
        data.locals
            .iter_mut()
            .for_each(|local| local.is_undone = true);
        self.cluster.switch(data);
        self.note(format!(
            "back in state {} of branch {}",
            self.present(),
            self.cluster.data.branch
        ));
        self.start_as_owner().await
    }

    async fn drill(&self) -> Check {
        let store = self.stores.read_only(self.config.view);
        let mut restorer = Restorer::open(self, &store).await?;
        for range in restorer.planner.overview(0).await.map_err(failed)?.ranges {
            for time_ms in [range.from_ms, range.to_ms] {
                let attempt = restorer.restore(at(time_ms, Some(range.timeline))).await?;
                ensure!(
                    attempt.is_ok() || self.is_unforeseeable(&attempt),
                    "status",
                    "{range:?} is shown, but {time_ms} gives {}",
                    summary(&attempt)
                );
            }
        }
        Ok(())
    }

    async fn rival(&mut self, selection: Selection) -> Check {
        let Some(data) = self.restore_data(self.config.view, selection, 1, 1).await? else {
            return Ok(());
        };
        self.faults.rival = true;
        let rival = Cluster::new(self.directory.path().join("rival"), data);
        let production = std::mem::replace(&mut self.cluster, rival);
        self.start_as_owner().await?;
        self.work(1).await?;
        if self.random.chance(500) {
            self.back_up().await?;
        }
        self.archive().await;
        self.cluster = production;
        // Production goes on writing until it checks the owner again.
        self.work(1).await?;
        self.archive().await;
        self.pass(60_000).await;
        self.connect().await
    }

    async fn take_over(&mut self) -> Check {
        let running = self.cluster.running.as_ref().expect("the cluster runs");
        self.random
            .pick(&running.brokers)
            .take_over()
            .await
            .map_err(failed)?;
        self.connect().await
    }

    /// A copy of `latest` must give what the store gives.
    async fn copy(&mut self) -> Check {
        let view = self.config.view;
        let (from, to) = (
            self.stores.read_only(view),
            self.stores.writable(view.copy()),
        );
        let mut source = Restorer::open(self, &from).await?;
        let Some(latest) = source.planner.latest_backup() else {
            return Ok(());
        };
        let original = source.restore_current().await?;
        let now_ms = self.now_ms();
        let options = CopyOptions {
            parallelism: 1,
            holder: format!("copy-{now_ms}"),
            now_ms,
            retry: RetryPolicy::never(),
        };
        match Box::pin(copy_backup(&from, &to, latest, &Silent, &options)).await {
            Ok(_) => {}
            Err(CopyError::Damaged { .. } | CopyError::Source(_))
                if self.faults.damage || self.faults.index_damage =>
            {
                return Ok(());
            }
            Err(CopyError::Taken { .. })
                if self.backups.iter().filter(|one| one.id == latest).count() > 1 =>
            {
                return Ok(());
            }
            Err(error) => return Err(failed(error)),
        }
        self.timelines[view.copy() as usize] = self.timelines[view as usize].clone();
        let copied = Restorer::open(self, &to).await?.restore_current().await?;
        self.note(format!(
            "backup {latest}; the copy gives {}",
            summary(&copied)
        ));
        // The copy may have more: what was deleted or damaged since an earlier one.
        let is_whole = original.as_ref().ok().is_none_or(|original| {
            copied.as_ref().is_ok_and(|copied| {
                copied.plan.timeline > original.plan.timeline
                    || self.ledger.contains(copied.state, original.state)
            })
        });
        ensure!(is_whole, "copy", "the store gives {}", summary(&original));
        Ok(())
    }

    async fn rotate_key(&mut self) -> Check {
        let (old, new) = (master_key(self.stores.key), master_key(self.stores.key + 1));
        let bucket = self.stores.bucket.clone();
        add_key(&*bucket, &old, &new).await.map_err(failed)?;
        self.stores.key += 1;
        self.start().await?;
        remove_key(&*bucket, &new, &old.id())
            .await
            .map_err(failed)?;
        let opened = SealedStore::existing(bucket, old)
            .get(StoreOwner::PATH)
            .await;
        ensure!(opened.is_err(), "sealed", "a removed key opens the store");
        Ok(())
    }

    async fn configure(&mut self, setting: Setting) -> Check {
        self.stop().await?;
        match setting {
            Setting::Continuous(on) => self.config.continuous = on,
            Setting::Schedule(on) => self.config.scheduled = on,
            Setting::Index(on) => self.config.index = on,
            Setting::Encryption(view) => (self.config.view, self.faults.mixed) = (view, true),
            Setting::Retention(rules) => self.config.rules = rules,
        }
        self.start().await
    }

    /// Stops cleanly, with clients at work until the end.
    async fn stop(&mut self) -> Check {
        self.work(1).await?;
        self.archive().await;
        let Some(running) = self.cluster.running.take() else {
            return Ok(());
        };
        if self.config.continuous && running.leader.recovery().await.restorable {
            let store = self.stores.read_only(self.config.view);
            let attempt = Restorer::open(self, &store)
                .await?
                .restore_current()
                .await?;
            ensure!(
                attempt
                    .as_ref()
                    .is_ok_and(|one| one.state == self.present())
                    || self.is_unforeseeable(&attempt),
                "clean stop",
                "a restore gives {}",
                summary(&attempt)
            );
        }
        Ok(())
    }
}
