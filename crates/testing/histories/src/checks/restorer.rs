//! Runs the offline restore, and reads the orders in the restored data directory.

use std::path::Path;
use std::sync::Arc;

use skep_admin::{Point, Selection};
use skep_backup::history::{Plan, Planner, Recorded, Search};
use skep_backup::{Cancel, PartitionId, Progress, RestoreError, RetryPolicy};
use skep_blob::{BlobRef, MasterKey, ReadOnlyStore, SealedStore};
use skep_recovery::planning;
use skep_recovery::restore::{LayoutSource, RestoreRequest, restore};
use skep_state::{KeyRange, Read, Visit};
use skep_store::{PartitionStore, StoreOptions};
use skep_system::clock::now_ms;

use crate::ledger::{Orders, tags};
use crate::operations::volumes::erase;
use crate::platform::Variables;
use crate::settings::{DISCARD, encryption_key};
use crate::violation::{Check, ensure};
use crate::world::World;

pub const NEWEST: Selection = Selection {
    point: Point::Newest,
    timeline: None,
};

pub const fn at(time_ms: u64, timeline: u32) -> Selection {
    Selection {
        point: Point::At(time_ms as i64),
        timeline: Some(timeline),
    }
}

pub fn search() -> Search {
    Search::any(now_ms(), RetryPolicy::never())
}

pub fn master_key(number: u8) -> MasterKey {
    MasterKey::parse(&encryption_key(number)).expect("64 hexadecimal digits are a key")
}

pub struct Restored {
    pub plan: Plan,
    pub orders: Orders,
}

/// A restore, or the product's refusal.
pub type Attempt = Result<Restored, RestoreError>;

pub fn summary(attempt: &Attempt) -> String {
    match attempt {
        Ok(Restored { plan, orders }) => format!(
            "{orders:?} (timeline {} at {}, from backup {})",
            plan.timeline, plan.moment.time_ms, plan.moment.base.cluster.backup_id
        ),
        Err(error) => format!("exit code {}: {error}", error.exit_code()),
    }
}

pub struct Silent;

impl Progress for Silent {
    fn begin(&self, _: PartitionId, _: u64, _: u64) {}
    fn advance(&self, _: PartitionId, _: u64, _: u64) {}
}

fn read_orders(volume: &Path, partitions: u32) -> Check<Orders> {
    let mut orders = Orders::new();
    for partition in 1..=partitions {
        let directory = skep_data_dir::partition_directory(volume, partition);
        PartitionStore::open(&directory, &StoreOptions::default())?.scan(
            KeyRange::ALL,
            &mut |_, value| {
                orders.extend(tags(value));
                Visit::Next
            },
        )?;
    }
    Ok(orders)
}

pub fn decrypted(store: BlobRef, key: Option<u8>) -> BlobRef {
    match key {
        Some(key) => Arc::new(SealedStore::existing(store, master_key(key))),
        None => store,
    }
}

impl World {
    /// The primary's store, read-only.
    pub fn store(&self) -> BlobRef {
        self.store_with(self.primary.settings.key)
    }

    pub fn store_with(&self, key: Option<u8>) -> BlobRef {
        decrypted(Arc::new(ReadOnlyStore::new(self.platform.store())), key)
    }

    pub fn recorded(&self) -> Check<Recorded> {
        Ok(self.runtime.block_on(Recorded::read(
            &*self.store(),
            now_ms(),
            &RetryPolicy::never(),
        ))?)
    }

    /// `skep restore offline` into an emptied volume.
    pub fn restore_offline(
        &self,
        mut variables: Variables,
        store: &BlobRef,
        selection: Selection,
    ) -> Check<Result<(), RestoreError>> {
        let config = crate::settings::parse(variables.clone())?;
        erase(&config.data.directory)?;
        let request = RestoreRequest {
            keeps_identity: false,
            erased: skep_recovery::restore::Erased::Ignored,
            patience: std::time::Duration::ZERO,
            defers_history: self.incident.defers_history,
            layout: LayoutSource::InEffect,
            point: selection.point.into(),
            timeline: selection.timeline,
            nonce: String::new(),
            dry_run: false,
        };
        let restoring = restore(&config, store, &request, Arc::new(Silent), Cancel::new());
        let restored = self.runtime.block_on(restoring).map(drop);
        let discard = (format!("ZEEBE_BROKER_{DISCARD}"), "true".to_owned());
        let is_advised = |it: &RestoreError| it.to_string().contains("discardMissingHistory");
        if self.faults.index_damage
            && restored.as_ref().is_err_and(is_advised)
            && !variables.contains(&discard)
        {
            variables.push(discard);
            return self.restore_offline(variables, store, selection);
        }
        Ok(restored)
    }

    /// Whatever is restored must be a state that a cluster had, and not later than was asked for.
    pub fn try_restore(&self, store: &BlobRef, selection: Selection) -> Check<Attempt> {
        let attempt = self
            .platform
            .exclusively(|| self.plan_and_restore(store, selection))?;
        if let Ok(Restored { orders, .. }) = &attempt {
            self.ledger.check_exact(orders)?;
            if let Point::At(time_ms) = selection.point {
                let is_earlier = |number| self.ledger.orders[number].sent_ms as i64 <= time_ms;
                ensure!(
                    orders.iter().all(is_earlier),
                    "exact",
                    "{selection:?} gives later work: {orders:?}"
                );
            }
        }
        Ok(attempt)
    }

    fn plan_and_restore(&self, store: &BlobRef, selection: Selection) -> Check<Attempt> {
        let plan = self.runtime.block_on(async {
            let mut planner = Planner::open(&**store, search()).await?;
            // A restore always rechecks, which would hide a backup that is wrongly recorded as damaged.
            if self.faults.damage {
                planner = planner.rechecking();
            }
            planning::plan(&mut planner, selection.point.into(), selection.timeline).await
        });
        let partitions = plan
            .as_ref()
            .map_or(self.primary.settings.partitions.into(), |plan| {
                plan.moment.partition_count()
            });
        let mut variables = self.scratch.variables(0);
        variables.retain(|(name, _)| !name.ends_with("PARTITIONSCOUNT"));
        variables.push((
            "ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT".into(),
            partitions
                .max(self.primary.settings.partitions.into())
                .to_string(),
        ));
        variables.push(("ZEEBE_BROKER_INDEX_ENABLED".into(), "false".into()));
        let result = self.restore_offline(variables, store, selection)?;
        let (dry, real) = (plan.as_ref().err(), result.as_ref().err());
        let is_damage =
            self.faults.damage && real.is_some_and(|error| (20..=22).contains(&error.exit_code()));
        let agrees = dry.map(RestoreError::exit_code) == real.map(RestoreError::exit_code);
        ensure!(
            agrees || is_damage,
            "dry run",
            "{selection:?} gives {real:?}, but its dry run {dry:?}"
        );
        Ok(match result.and(plan) {
            Ok(plan) => {
                let orders = read_orders(&self.scratch.volume(0), partitions)?;
                Ok(Restored {
                    plan,
                    orders: self.ledger.acknowledged(orders)?,
                })
            }
            Err(error) => Err(error),
        })
    }

    /// The newest state, for an operator who answers an ambiguity with the current timeline.
    pub fn restore_current(&self, store: &BlobRef) -> Check<Attempt> {
        match self.try_restore(store, NEWEST)? {
            Err(RestoreError::Ambiguous { .. } | RestoreError::Hidden(_)) => {
                let timeline = self
                    .recorded()?
                    .history
                    .current()
                    .map(|current| current.number);
                self.try_restore(store, Selection { timeline, ..NEWEST })
            }
            attempt => Ok(attempt),
        }
    }
}
