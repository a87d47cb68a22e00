//! Reads the erasures and version counters that a restore leaves to its broker.

use std::path::Path;

use skep_backup::history::{Cause, Origin, Recorded, Timeline};
use skep_backup::journal::shown;
use skep_backup::{RestoreError, RestoreOptions, RestorePoint, RetryPolicy};
use skep_blob::BlobRef;
use skep_config::BrokerConfig;
use skep_data_dir::{IdentityFile, RestoreMarker};
use skep_protocol::{CutId, Feature, FeatureLevel};
use skep_system::clock::now_ms;

use super::outage::outlast;
use crate::facts::{FactSets, Restoration, stored};
use crate::in_place::hex;

/// Stands for the key of the new log.
const UNRECORDED: &str = "unrecorded";

const DAMAGED: &str = "A later backup or a part of the log archive is damaged. Deletions, version numbers and audit entries that only it had are lost: erase again what has returned";
const HELD: &str = "The cluster is held at feature level 5, at which erased data returns, and version numbers and the audit log go back to the restore point";

/// What becomes of data that was erased after the restore point.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Erased {
    /// It is erased again.
    StaysErased,
    /// It comes back.
    Returns,
    /// No later facts are read, since the restore is only a check or a rehearsal.
    Ignored,
}

/// The facts from after the restore point.
pub(super) struct Later {
    facts: FactSets,
    has_gap: bool,
}

impl Later {
    /// Reads them from the store; `None` if they are ignored.
    pub async fn read(
        store: &BlobRef,
        marker: &RestoreMarker,
        erased: Erased,
        options: &RestoreOptions,
    ) -> Result<Option<Later>, RestoreError> {
        if erased == Erased::Ignored {
            return Ok(None);
        }
        match outlast(options, || read(store, marker)).await {
            Ok((facts, has_gap)) => Ok(Some(Later { facts, has_gap })),
            Err(RestoreError::Cancelled) => Err(RestoreError::Cancelled),
            Err(cause) => Err(RestoreError::Omission {
                subject: "the erasures and versions after the restore point".to_owned(),
                cause: Box::new(cause),
                remedy: "Repeat the restore when the store is available",
            }),
        }
    }

    /// What the operator should know about them.
    pub fn note(&self) -> Option<String> {
        self.has_gap.then(|| DAMAGED.to_owned())
    }

    /// Saves them in the staging directory.
    pub fn save(
        self,
        marker: &RestoreMarker,
        staging: &Path,
        erased: Erased,
    ) -> Result<(), RestoreError> {
        let point = RestorePoint {
            backup: marker.backup_id,
            cut: CutId(marker.cut),
        };
        let restoration = Restoration {
            id: hex(marker.incarnation),
            description: format!("Offline restore to {}", describe(point)),
            restores_erased: erased == Erased::Returns,
        };
        restoration.keep(self.facts).write(staging)
    }
}

/// The note for a cluster that is held at a feature level without facts.
pub(super) fn level_note(config: &BrokerConfig) -> Option<String> {
    let limit = FeatureLevel(config.cluster.max_feature_level?);
    (!limit.supports(Feature::Facts)).then(|| HELD.to_owned())
}

fn describe(point: RestorePoint) -> String {
    match point.cut {
        CutId::NONE => format!("backup {}", point.backup),
        cut => shown(cut.0.unsigned_abs()),
    }
}

async fn read(store: &BlobRef, marker: &RestoreMarker) -> Result<(FactSets, bool), RestoreError> {
    let recorded = Recorded::read(&**store, now_ms(), &RetryPolicy::default()).await?;
    // The brokers record their timeline only when they run.
    let mut history = recorded.history.clone();
    history.push(Timeline {
        origin: Some(Origin {
            backup_id: marker.backup_id,
            cut: marker.cut,
            from: marker.timeline.clone(),
            partition_count: marker.partition_count,
        }),
        ..Timeline::new(Cause::Restore, UNRECORDED, now_ms())
    });
    let partitions = marker.partitions.iter().map(|partition| partition.0);
    stored::missing(
        store,
        &recorded,
        (&history, UNRECORDED),
        partitions.collect(),
    )
    .await
}
