//! Turns a standby's data into the restored data with which a timeline begins.
//!
//! **Invariant**: the result depends only on the timeline, and not on the backup that this broker
//! has loaded: it has the data of a restore of the timeline's origin. Sealing reads no state from the
//! store: the role change is committed by then, and the origin's backup may have been deleted.

use serde::Deserialize as _;
use skep_backup::history::{Cause, Origin, Planner, Search, Timeline};
use skep_backup::{
    ClusterManifest, PartitionId, PartitionManifest, RestoreError, RestorePoint, RetryPolicy,
    StoreOwner, read_backup,
};
use skep_data_dir::{
    IdentityFile, Incarnation, KeptFacts, KeptIdentity, RestoreMarker, RoleChange, StandbyRecord,
};
use skep_engine::tables::checkpoint::Checkpoint;
use skep_engine::tables::keys;
use skep_partition::Bookkeeping;
use skep_protocol::{CheckpointId, CutId, FEATURE_LEVEL_KEY, Position};
use skep_state::{Layer, Op, StateError};
use skep_system::clock::now_ms;

use crate::drill::{self, DrillError};
use crate::restore::journal::{note_cut, put};
use crate::restore::{added, grown};
use crate::standby::commit::{Head, Stage};
use crate::standby::data::StandbyData;
use crate::standby::generation::{Partition, apply};
use crate::standby::open::clear_checkpoints;

impl StandbyData {
    /// Seals the data where it is, with a timeline that no store records. Copies of several brokers
    /// form a cluster only if they are at the same point.
    pub(crate) async fn seal_for_drill(&self) -> Result<(), DrillError> {
        let head = self
            .current()
            .head()
            .filter(|it| it.stage != Stage::Adopted);
        let cursor = head.ok_or(DrillError::NoState)?.cursor;
        drill::mark(&self.config)?;
        let point = RestorePoint {
            backup: cursor.base,
            cut: CutId(cursor.cut),
        };
        let incarnation = Incarnation::of_moment(point, &cursor.log, "drill");
        let incarnation = format!("{:032x}", u128::from_be_bytes(incarnation.0));
        let timeline = Timeline {
            origin: Some(Origin {
                backup_id: cursor.base,
                cut: cursor.cut,
                from: Some(cursor.log),
                partition_count: self.config.partitions_count(),
            }),
            incarnation: Some(incarnation.clone()),
            // As in a promotion, rights that were revoked after this point stay revoked.
            kept_identity: self.has_other_identity().then(|| incarnation.clone()),
            ..Timeline::new(Cause::Restore, &incarnation, now_ms())
        };
        Ok(self.seal_at(&timeline, 0).await?)
    }

    pub(super) async fn seal_at(
        &self,
        timeline: &Timeline,
        key_ceiling: u64,
    ) -> Result<(), RestoreError> {
        if self.record.lock().change.is_some() {
            return Ok(());
        }
        let origin = origin_of(timeline)?.clone();
        self.keep_identity(timeline).await?;
        Box::pin(self.keep_facts(timeline)).await?;
        let timeline = timeline.clone();
        self.blocking(move |data| {
            let (head, counter) = data.seal_state(&timeline, &origin)?;
            let marker = RestoreMarker {
                partitions: data.partitions().into_iter().map(PartitionId).collect(),
                // The store may not have the primary's latest floor.
                key_ceiling: key_ceiling.max(counter),
                ..data.marker(&timeline, head.cluster_id, head.message_partitions)?
            };
            data.record_seal(&timeline, marker)
        })
        .await
    }

    /// Records that the broker starts next as a replica without data of the cluster whose log began
    /// in this timeline. Its marker keeps it from beginning an empty partition.
    pub async fn join_empty(&self, timeline: &Timeline) -> Result<(), RestoreError> {
        let backup = origin_of(timeline)?.backup_id;
        let base = read_backup(&*self.store, backup, &RetryPolicy::never()).await;
        let (cluster_id, spread) = match (base, self.current().head()) {
            (Ok((base, _)), _) => (base.cluster_id.clone(), base.message_partitions()),
            // Retention may have deleted that backup. All related timelines spread messages alike.
            (Err(_), Some(head)) => (head.cluster_id, head.message_partitions),
            (Err(error), None) => {
                let (base, _) = self.latest_backup().await?.ok_or(error)?;
                (base.cluster_id.clone(), base.message_partitions())
            }
        };
        let (marker, timeline) = (self.marker(timeline, cluster_id, spread)?, timeline.clone());
        self.blocking(move |data| {
            // An interrupted seal may have left it.
            KeptIdentity::remove(&data.places.data)?;
            KeptFacts::remove(&data.places.data)?;
            // The cluster may have grown since its timeline began.
            let count = data.config.partitions_count().max(marker.partition_count);
            data.fit_timeline((timeline.number, count), spread)?;
            data.record_seal(&timeline, marker)
        })
        .await
    }

    async fn latest_backup(
        &self,
    ) -> Result<Option<(ClusterManifest, Vec<PartitionManifest>)>, RestoreError> {
        let retry = RetryPolicy::default();
        let planner = Planner::open(&*self.store, Search::any(now_ms(), retry)).await?;
        match planner.latest_backup() {
            Some(latest) => Ok(Some(read_backup(&*self.store, latest, &retry).await?)),
            None => Ok(None),
        }
    }

    /// Gives the layout the partitions of the timeline with this number, durably.
    fn fit_timeline(&self, (number, count): (u32, u32), spread: u32) -> Result<(), RestoreError> {
        let present = self.config.partitions_count();
        if present > count {
            let advice = match self.config.cluster.layout().version {
                0 => format!("Set partitionsCount to {count}"),
                _ => format!(
                    "Stop it, move the content of its data directory aside, and start it with partitionsCount={count}"
                ),
            };
            return Err(RestoreError::Internal(format!(
                "timeline {number} has {count} partitions, but this broker has {present}. {advice}"
            )));
        }
        self.adopt_layout(&self.grown(count, spread));
        self.store_layout()
    }

    /// The marker of a directory without partitions.
    fn marker(
        &self,
        timeline: &Timeline,
        cluster_id: String,
        spread: u32,
    ) -> Result<RestoreMarker, RestoreError> {
        let origin = origin_of(timeline)?;
        let incarnation = Incarnation::deserialize(&serde_json::json!(timeline.incarnation));
        let invalid = |error| {
            RestoreError::Internal(format!(
                "the incarnation of timeline {}: {error}",
                timeline.number
            ))
        };
        Ok(RestoreMarker {
            backup_id: origin.backup_id,
            cut: origin.cut,
            timeline: origin.from.clone(),
            cluster_id,
            incarnation: incarnation.map_err(invalid)?,
            // A restore of the same point must not take the directory for its own result.
            nonce: timeline.log.clone(),
            partition_count: origin.partition_count,
            message_partitions: (spread < origin.partition_count).then_some(spread),
            partitions: Vec::new(),
            added_partitions: 0,
            restored_at_ms: now_ms(),
            started_at_ms: None,
            key_ceiling: 0,
            next_timeline: timeline.number,
            layout: None,
            newest_ms: None,
        })
    }

    fn record_seal(&self, timeline: &Timeline, marker: RestoreMarker) -> Result<(), RestoreError> {
        let owner = StoreOwner {
            cluster: self.config.cluster_name.clone(),
            key: timeline.log.clone(),
            place: self.places.data.display().to_string(),
            revision: StoreOwner::UNRECORDED.filter(|_| timeline.number == 0),
        };
        let change = Some(RoleChange::Seal {
            marker: Box::new(marker),
            owner,
        });
        self.record(|record| StandbyRecord {
            change,
            ..record.clone()
        })?;
        self.current().close();
        Ok(())
    }

    /// Writes the last pairs to the stores. Returns the head, and the highest key counter.
    fn seal_state(
        &self,
        timeline: &Timeline,
        origin: &Origin,
    ) -> Result<(Head, u64), RestoreError> {
        let generation = self.current();
        let (mut writer, head) = generation.writer()?;
        if !head.cursor.is_at(origin) {
            return Err(RestoreError::Internal(
                "the state is not at the branch point".to_owned(),
            ));
        }
        if head.stage == Stage::Adopted {
            return Err(generation.give_up("it still has the bookkeeping of a primary"));
        }
        let begin = (timeline.number, origin.partition_count);
        self.fit_timeline(begin, head.message_partitions)?;
        if generation.state().partitions.len() < self.partitions().len() {
            return Err(generation.give_up("the promotion has added partitions"));
        }
        let (mut all, mut counter) = (Vec::new(), 0);
        for (&id, partition) in &generation.state().partitions {
            let fault = generation.fault(id);
            counter = counter.max(keys::given(&partition.overlay).map_err(&fault)?);
            all.push(last_writes((id, partition), &head, origin).map_err(fault)?);
        }
        let mut state = generation.state_mut();
        state.head = None;
        for (partition, (writes, applied)) in state.partitions.values_mut().zip(all) {
            apply(&mut partition.overlay, writes);
            partition.applied = applied;
        }
        state.head = Some(Head {
            stage: Stage::Sealed,
            ..head.clone()
        });
        drop(state);
        generation.commit(&mut writer)?;
        generation.await_stores(&mut writer)?;
        if let Some(folders) = &self.folders {
            folders.sweep(&generation.state().marks());
        }
        Ok((head, counter))
    }
}

fn origin_of(timeline: &Timeline) -> Result<&Origin, RestoreError> {
    let missing = || format!("timeline {} has no branch point", timeline.number);
    let origin = timeline.origin.as_ref();
    origin.ok_or_else(|| RestoreError::Internal(missing()))
}

/// Replaces everything that depends on the loaded backup with neutral values.
fn last_writes(
    (id, partition): (u32, &Partition),
    head: &Head,
    origin: &Origin,
) -> Result<(Layer, Bookkeeping), StateError> {
    let (mut writes, mut applied) = (
        clear_checkpoints(&partition.overlay)?,
        partition.applied.clone(),
    );
    writes.write(&FEATURE_LEVEL_KEY[..], Op::Delete);
    let checkpoint = Checkpoint {
        id: CheckpointId::from(origin.backup_id),
        position: Position::NONE,
        generation: 0,
    };
    put(&mut writes, checkpoint.to_pair());
    applied.sequence = 0;
    put(&mut writes, applied.to_pair());
    if origin.cut != 0 {
        note_cut(&mut writes, CutId(origin.cut));
    }
    let last = if id > head.cursor.partition_count {
        added::completion(&partition.overlay)?
    } else if id > head.message_partitions && applied.position == 0 {
        // A partition that a restore has added begins at the position of partition 1 instead.
        grown::completion(&partition.overlay)?
    } else {
        Layer::default()
    };
    for (key, op) in last {
        writes.write(key, op);
    }
    Ok((writes, applied))
}
