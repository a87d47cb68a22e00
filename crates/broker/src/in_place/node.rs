//! What a broker knows of the restores in place that it takes part in or leads.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use skep_backup::Cancel;
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_data_dir::{Incarnation, Places};
use thiserror::Error;
use tokio::sync::watch;

use crate::in_place::messages::{FailedRestore, Part, PartStage, Point};
use crate::in_place::read::Read;

/// Why a cluster does not go back.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum InPlaceError {
    /// The request is wrong.
    #[error("{0}")]
    Invalid(String),
    /// There is no such restore.
    #[error("{0}")]
    NotFound(String),
    /// It cannot be done as things are.
    #[error("{0}")]
    Refused(String),
    /// Not all brokers can be reached.
    #[error("{0}")]
    Unavailable(String),
    /// A fault of this program or of a disk.
    #[error("{0}")]
    Failed(String),
}

impl From<skep_backup::RestoreError> for InPlaceError {
    fn from(error: skep_backup::RestoreError) -> InPlaceError {
        InPlaceError::Failed(error.to_string())
    }
}

/// This broker's part in restores of the running cluster.
pub struct InPlace {
    /// Its configuration.
    pub config: Arc<BrokerConfig>,
    /// Reaches the other brokers.
    pub router: Arc<Router>,
    /// The directories whose content is switched.
    pub places: Places,
    part: Mutex<Option<OwnPart>>,
    led: Mutex<Option<Arc<Led>>>,
    /// Held while content is prepared.
    pub filling: tokio::sync::Mutex<()>,
    /// True as soon as this broker has to start again with other content.
    switches: watch::Sender<bool>,
}

/// This broker's part in a restore.
pub struct OwnPart {
    /// The restore.
    pub id: String,
    /// How far it is.
    pub stage: PartStage,
    /// What was read for it.
    pub read: Arc<Read>,
    /// Gives up what is being prepared.
    pub cancel: Cancel,
    /// The incarnation of what is prepared.
    pub incarnation: Option<Incarnation>,
    /// Why it has failed.
    pub failure: Option<String>,
}

impl OwnPart {
    /// A part that has just begun.
    pub fn new(id: &str, stage: PartStage) -> OwnPart {
        OwnPart {
            id: id.to_owned(),
            stage,
            read: Arc::default(),
            cancel: Cancel::new(),
            incarnation: None,
            failure: None,
        }
    }

    /// What others see of it.
    pub fn shown(&self) -> Part {
        Part {
            id: self.id.clone(),
            stage: self.stage,
            read_bytes: self.read.done.load(Ordering::Relaxed),
            total_bytes: self.read.total.load(Ordering::Relaxed),
            incarnation: self.incarnation,
            failure: self.failure.clone(),
        }
    }
}

/// A restore that this broker leads or has led since it started.
pub struct Led {
    /// Its id.
    pub id: String,
    /// What the cluster goes back to.
    pub back_to: BackTo,
    /// Gives it up, unless it is decided.
    pub cancel: Cancel,
    /// Why it has ended without a switch.
    pub ended: Mutex<Option<String>>,
}

/// What a cluster goes back to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackTo {
    /// What the backup store has.
    Stored(Point),
    /// What was there before a restore, which is undone.
    Before(String),
}

impl Led {
    /// Why it has ended without a switch, if it has.
    pub fn failure(&self) -> Option<String> {
        let failure = self.ended.lock();
        failure.unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Fails if it was given up.
    pub fn check_cancelled(&self) -> Result<(), InPlaceError> {
        match self.cancel.is_cancelled() {
            true => Err(InPlaceError::Refused("it was cancelled".to_owned())),
            false => Ok(()),
        }
    }
}

impl InPlace {
    /// A broker that has just started.
    pub fn new(config: &Arc<BrokerConfig>, router: &Arc<Router>) -> InPlace {
        InPlace {
            places: places(config),
            config: Arc::clone(config),
            router: Arc::clone(router),
            part: Mutex::default(),
            led: Mutex::default(),
            filling: tokio::sync::Mutex::default(),
            switches: watch::Sender::new(false),
        }
    }

    /// Waits until this broker has to start again, with other content.
    pub async fn switched(&self) {
        let mut switches = self.switches.subscribe();
        // The sender lives as long as this.
        let _ = switches.wait_for(|switches| *switches).await;
    }

    /// Lets this broker start again, with other content.
    pub fn leave(&self) {
        self.switches.send_replace(true);
    }

    /// Its part in the restore that is in progress.
    pub fn part(&self) -> MutexGuard<'_, Option<OwnPart>> {
        // Every change leaves the value consistent.
        self.part.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The last restore that it leads or has led.
    pub fn led(&self) -> MutexGuard<'_, Option<Arc<Led>>> {
        // Every change leaves the value consistent.
        self.led.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes how far its part in a restore is.
    pub fn set_stage(&self, id: &str, stage: PartStage) {
        if let Some(part) = self.part().as_mut().filter(|part| part.id == id) {
            part.stage = stage;
        }
    }

    /// Whether its part in a restore is at this stage.
    pub fn has_stage(&self, id: &str, stage: PartStage) -> bool {
        let part = self.part();
        part.as_ref()
            .is_some_and(|part| part.id == id && part.stage == stage)
    }

    /// The restore that this broker leads.
    pub fn leads(&self) -> Option<String> {
        let led = self.led();
        let led = led.as_ref().filter(|led| led.failure().is_none());
        led.map(|led| led.id.clone())
    }

    /// The last restore that this broker has led, if that came to nothing.
    pub fn last_failure(&self) -> Option<FailedRestore> {
        let led = self.led();
        let (id, reason) = led.as_ref().map(|led| (led.id.clone(), led.failure()))?;
        Some(FailedRestore {
            id,
            reason: reason?,
        })
    }

    /// Gives up the restore that this broker leads, unless it is decided.
    pub fn cancel(&self) {
        if let Some(led) = &*self.led() {
            led.cancel.cancel();
        }
    }
}

/// The directories of a broker whose content a restore in place switches.
pub fn places(config: &BrokerConfig) -> Places {
    let index = config.index.as_ref();
    Places {
        data: config.data.directory.clone(),
        index: index.map(|index| index.directory.clone()),
    }
}
