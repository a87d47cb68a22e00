//! Plans and reads restores with the production code, from a read-only store into memory.

use std::sync::mpsc::{Sender, channel};

use bytes::Bytes;
use skep_admin::{Point, Selection};
use skep_backup::chunk::PairRun;
use skep_backup::history::{Plan, Planner, key_ceiling};
use skep_backup::journal::{Moment, read_journal};
use skep_backup::{
    PartitionId, Progress, RestoreError, RestoreOptions, RestorePoint, RestoreSink, RetryPolicy,
    SinkError, restore_partition,
};
use skep_blob::BlobRef;
use skep_data_dir::{Incarnation, RestoreMarker};
use skep_protocol::CutId;
use skep_recovery::planning;

use super::cluster::Data;
use super::ledger::State;
use super::node::{CLUSTER_NAME, Replicated};
use super::partition::{Orders, Partition};
use super::stores::View;
use super::world::World;
use super::{ensure, failed};
use crate::violation::Check;

pub const NEWEST: Selection = Selection {
    point: Point::Newest,
    timeline: None,
};

pub const fn at(time_ms: u64, timeline: Option<u32>) -> Selection {
    Selection {
        point: Point::At(time_ms as i64),
        timeline,
    }
}

pub struct Restored {
    pub plan: Plan,
    pub state: State,
    partitions: Vec<Partition>,
}

/// A restore, or the product's refusal.
pub type Attempt = Result<Restored, RestoreError>;

pub fn summary(attempt: &Attempt) -> String {
    match attempt {
        Ok(Restored { plan, state, .. }) => format!(
            "state {state} (timeline {} at {}, from backup {})",
            plan.timeline, plan.moment.time_ms, plan.moment.base.cluster.backup_id
        ),
        Err(error) => format!("exit code {}: {error}", error.exit_code()),
    }
}

pub fn is_damage(attempt: &Attempt) -> bool {
    attempt
        .as_ref()
        .is_err_and(|error| (20..=22).contains(&error.exit_code()))
}

pub struct Silent;

impl Progress for Silent {
    fn begin(&self, _: PartitionId, _: u64, _: u64) {}
    fn advance(&self, _: PartitionId, _: u64, _: u64) {}
}

struct Sink(Orders, Sender<Orders>);

impl RestoreSink for Sink {
    fn write(&mut self, pairs: &PairRun) -> Result<(), SinkError> {
        pairs.iter().for_each(|(key, value)| self.0.put(key, value));
        Ok(())
    }

    fn finish(&mut self) -> Result<(), SinkError> {
        self.1
            .send(std::mem::take(&mut self.0))
            .expect("the restore waits");
        Ok(())
    }
}

pub async fn read(store: &BlobRef, moment: &Moment) -> Result<Vec<Partition>, RestoreError> {
    let (mut partitions, options) = (Vec::new(), RestoreOptions::default());
    for manifest in &moment.base.partitions {
        let (sender, finished) = channel();
        restore_partition(
            store,
            manifest,
            Box::new(Sink(Orders::default(), sender)),
            &Silent,
            &options,
        )
        .await?;
        let mut orders = finished
            .try_recv()
            .expect("a successful restore finishes its sink");
        let mut apply = |entry: Bytes| {
            orders.apply(&entry);
            Ok(())
        };
        let reached = read_journal(
            store,
            moment,
            manifest.identity.partition,
            &options.retry,
            &mut apply,
        )
        .await?;
        let cut = moment.cut.unwrap_or(CutId::NONE);
        partitions.push(Partition::restored(orders, &reached, cut));
    }
    Ok(partitions)
}

/// Restores from a store that does not change meanwhile.
pub struct Restorer<'a> {
    world: &'a World,
    store: &'a BlobRef,
    pub planner: Planner<'a>,
}

impl<'a> Restorer<'a> {
    pub async fn open(world: &'a World, store: &'a BlobRef) -> Check<Restorer<'a>> {
        let planner = Box::pin(Planner::open(&**store, world.search()))
            .await
            .map_err(failed)?
            .rechecking();
        Ok(Restorer {
            world,
            store,
            planner,
        })
    }

    /// Whatever is restored must be a state that a cluster had, and not later than was asked for.
    pub async fn restore(&mut self, selection: Selection) -> Check<Attempt> {
        let restoring = Box::pin(async {
            let plan = planning::plan(
                &mut self.planner,
                selection.point.into(),
                selection.timeline,
            )
            .await?;
            Ok((read(self.store, &plan.moment).await?, plan))
        });
        let (partitions, plan) = match restoring.await {
            Ok(restored) => restored,
            Err(error) => return Ok(Err(error)),
        };
        let World { ledger, faults, .. } = self.world;
        let state = ledger.identify(
            &partitions
                .iter()
                .flat_map(|one| one.orders.0.clone())
                .collect(),
        )?;
        if let (Point::At(time_ms), false) = (selection.point, faults.skew) {
            ensure!(
                ledger
                    .orders(state)
                    .all(|(_, order)| order.time_ms as i64 <= time_ms),
                "exact",
                "{selection:?} gives the later state {state}"
            );
        }
        Ok(Ok(Restored {
            plan,
            state,
            partitions,
        }))
    }

    /// The newest state, for an operator who answers an ambiguity with the current timeline.
    pub async fn restore_current(&mut self) -> Check<Attempt> {
        match self.restore(NEWEST).await? {
            Err(RestoreError::Ambiguous { .. }) => {
                // After an empty start without a backup, the newest candidate is an earlier timeline.
                let newest = self.planner.newest().await.map(|plan| plan.timeline);
                let current = self.planner.recorded().history.current();
                let timeline = newest.ok().or(current.map(|one| one.number));
                self.restore(Selection { timeline, ..NEWEST }).await
            }
            attempt => Ok(attempt),
        }
    }

    /// Restores after a dry run, which must agree unless damage is in content that it does not read.
    pub async fn restore_after_dry_run(&mut self, selection: Selection) -> Check<Attempt> {
        let preview = Box::pin(planning::preview(
            &**self.store,
            self.world.search(),
            selection,
        ))
        .await;
        let attempt = self.restore(selection).await?;
        let agrees = match (&preview, &attempt) {
            (Ok(dry), Ok(Restored { plan, .. })) => {
                (dry.timeline, dry.time_ms, dry.base_backup_id)
                    == (
                        plan.timeline,
                        plan.moment.time_ms,
                        plan.moment.base.cluster.backup_id.0,
                    )
            }
            (Err(dry), Err(real)) => dry.exit_code() == real.exit_code(),
            (Ok(_), Err(_)) => self.world.faults.unverified.contains(&true) && is_damage(&attempt),
            (Err(_), Ok(_)) => false,
        };
        ensure!(
            agrees,
            "dry run",
            "{selection:?} gives {}, but its dry run {preview:?}",
            summary(&attempt)
        );
        Ok(attempt)
    }
}

impl World {
    /// Restores data for so many brokers, with at least so many partitions. `None` if it is refused.
    pub async fn restore_data(
        &mut self,
        view: View,
        selection: Selection,
        brokers: usize,
        count: usize,
    ) -> Check<Option<Data>> {
        let store = self.stores.read_only(view);
        let mut restorer = Restorer::open(self, &store).await?;
        let attempt = restorer.restore_after_dry_run(selection).await?;
        let recorded = restorer.planner.recorded();
        let key_ceiling = key_ceiling(&*store, &recorded.backups, &RetryPolicy::never())
            .await
            .map_err(failed)?;
        let next_timeline = recorded.history.all().len() as u32 + 1;
        self.note(summary(&attempt));
        let Ok(Restored {
            plan: Plan { moment, .. },
            state,
            mut partitions,
        }) = attempt
        else {
            return Ok(None);
        };
        let added = Partition::new(Orders::default(), partitions[0].begin);
        partitions.resize(count.max(partitions.len()), added);
        let (backup, partition_count) = (moment.base.cluster.backup_id, partitions.len() as u32);
        let incarnation = match moment.cut.zip(moment.timeline.as_ref()) {
            Some((cut, log)) => Incarnation::of_moment(RestorePoint { backup, cut }, log, ""),
            None => Incarnation::derive(backup, &moment.base.checksum, ""),
        };
        let marker = RestoreMarker {
            backup_id: backup,
            cut: moment.cut.map_or(0, |cut| cut.0),
            timeline: moment.timeline,
            cluster_id: CLUSTER_NAME.to_owned(),
            incarnation: incarnation.with_partitions(partition_count),
            nonce: String::new(),
            partition_count,
            message_partitions: None,
            partitions: (1..=partition_count).map(PartitionId).collect(),
            restored_at_ms: self.now_ms(),
            started_at_ms: None,
            key_ceiling,
            next_timeline,
        };
        let replicated = Replicated::new(partitions, backup.0);
        Ok(Some(Data::new(
            self.ledger.branch(Some(state)),
            replicated,
            Some(marker),
            brokers,
        )))
    }
}
