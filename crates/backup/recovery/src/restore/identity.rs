//! Decides which users and rights a restore leaves to its broker.

use std::path::Path;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use skep_backup::history::Planner;
use skep_backup::{RestoreError, RestorePoint};
use skep_blob::BlobRef;
use skep_config::BrokerConfig;
use skep_data_dir::{IdentityFile, KeptIdentity, RestoreMarker};

use super::{RestoreRequest, WantedPoint};
use crate::identity::stored::{self, Newest};

const REMEDY: &str = "To accept those of the restore point, add --restore-identity";

/// The newest identity, if the restore is to keep it.
pub(super) async fn to_keep(
    (config, request): (&BrokerConfig, &RestoreRequest),
    store: &BlobRef,
    planner: &mut Planner<'_>,
    (point, log): (RestorePoint, Option<&str>),
) -> Result<Newest, RestoreError> {
    let gateway = config.gateway.as_ref();
    if !request.keeps_identity || gateway.is_some_and(|it| it.authentication.is_none()) {
        return Ok(Newest::Unknown);
    }
    // Any other point gets a snapshot even if nothing has changed. The cluster applies one snapshot
    // for each restore, so that of a broker which is restored later cannot undo a change.
    let is_last = request.point == WantedPoint::Newest && request.timeline.is_none();
    let newest = stored::newest(store, planner, log, is_last.then_some(point)).await;
    newest.map_err(|cause| RestoreError::Omission {
        subject: "the newest users and rights".to_owned(),
        cause: Box::new(cause),
        remedy: REMEDY,
    })
}

impl Newest {
    /// What the operator should know about it.
    pub(super) fn note(&self) -> Option<String> {
        let Newest::Snapshot { gap: Some(gap), .. } = self else {
            return None;
        };
        Some(format!(
            "the log archive has a gap ({gap}). Changes of users and rights that only it had are lost: repeat them before clients connect"
        ))
    }

    /// Leaves it to the broker that starts on the restored data.
    pub(super) fn save(&self, staging: &Path, marker: &RestoreMarker) -> Result<(), RestoreError> {
        let Newest::Snapshot { snapshot, .. } = self else {
            return Ok(());
        };
        let kept = KeptIdentity {
            restore_id: format!("{:032x}", u128::from_be_bytes(marker.incarnation.0)),
            snapshot: BASE64_STANDARD.encode(snapshot),
        };
        kept.write(staging)
    }
}
