//! A broker's part in the restore that is in progress.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use antidote::{Mutex, MutexGuard};
use skep_admin::PartStage;
use skep_admin::orders::Part;
use skep_backup::Cancel;
use skep_data_dir::Incarnation;

use crate::in_place::read::Read;

/// An incarnation as orders and reports carry it.
pub fn hex(incarnation: Incarnation) -> String {
    format!("{:032x}", u128::from_be_bytes(incarnation.0))
}

/// A broker's part, if it has one. Clones share it.
#[derive(Clone, Default)]
pub struct Participation(Arc<Mutex<Option<OwnPart>>>);

impl Participation {
    /// Whether this broker may have to leave its data at any moment.
    pub fn has_promised(&self) -> bool {
        let stage = self.lock().as_ref().map(|part| part.stage);
        matches!(stage, Some(PartStage::Promised | PartStage::Switching))
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Option<OwnPart>> {
        self.0.lock()
    }
}

/// One participation in a restore. Tasks that outlive it recognise it by its address, since two
/// coordinators can choose the same id.
pub struct Attempt {
    /// The restore.
    pub id: String,
    /// The coordinator.
    pub led_by: u32,
    /// What was read for it.
    pub read: Arc<Read>,
    /// Stops the preparation.
    pub cancel: Cancel,
}

/// This broker's part in a restore.
pub struct OwnPart {
    /// The restore.
    pub attempt: Arc<Attempt>,
    /// How far it is.
    pub stage: PartStage,
    /// The incarnation of what is prepared.
    pub incarnation: Option<Incarnation>,
    /// Why it has failed.
    pub failure: Option<String>,
}

impl OwnPart {
    /// What others see of it.
    pub fn shown(&self) -> Part {
        Part {
            id: self.attempt.id.clone(),
            stage: self.stage,
            read_bytes: self.attempt.read.done.load(Ordering::Relaxed),
            total_bytes: self.attempt.read.total.load(Ordering::Relaxed),
            incarnation: self.incarnation.map(hex),
            failure: self.failure.clone(),
        }
    }
}
