//! A place in a partition's archive, in the form that a standby saves.

use serde::{Deserialize, Serialize};

use crate::format::manifest::PartitionManifest;
use crate::journal::place::LogPlace;

/// What the next entry of a partition has to follow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Mark {
    /// The life and first index of a segment with that entry; `None` at a backup.
    pub(crate) segment: Option<(u32, u64)>,
    pub(crate) index: u64,
    pub(crate) epoch: u64,
    pub(crate) position: i64,
    pub(crate) time: Option<i64>,
}

impl Mark {
    /// `None` if the backup does not know its place in the log.
    pub(crate) fn of_checkpoint(manifest: &PartitionManifest) -> Option<Mark> {
        Some(Mark {
            segment: None,
            index: manifest.log.as_ref()?.index + 1,
            epoch: manifest.identity.epoch,
            position: manifest.identity.checkpoint_position.cast_signed(),
            time: manifest.checkpoint_time_ms.map(u64::cast_signed),
        })
    }

    pub(crate) fn of(segment: (u32, u64), place: &LogPlace) -> Mark {
        Mark {
            segment: Some(segment),
            index: place.next.0,
            epoch: place.epoch.0,
            position: place.position.0,
            time: Some(place.time),
        }
    }
}
