//! What a broker knows of the restores in place that it takes part in or leads.

use std::sync::Arc;

use antidote::{Mutex, MutexGuard};
use skep_admin::orders::{FailedRestore, Order, Report};
use skep_admin::{PartStage, Reply, RequestError, Selection};
use skep_backup::Cancel;
use tokio::sync::watch;

use crate::in_place::host::Host;
use crate::in_place::part::{Attempt, OwnPart};

/// This broker's part in restores of the running cluster.
pub struct InPlace {
    pub(super) host: Host,
    led: Mutex<Option<Arc<Led>>>,
    /// Held during every change of the data directory: orders can overtake each other.
    pub(super) changing: tokio::sync::Mutex<()>,
    /// True as soon as this broker has to start again with other content.
    switches: watch::Sender<bool>,
}

/// A restore that this broker leads or has led since it started.
pub struct Led {
    /// Its id.
    pub id: String,
    /// What the cluster goes back to.
    pub back_to: BackTo,
    /// Whether the current identity replaces that of the restored data.
    pub keeps_identity: bool,
    /// What the operator has chosen.
    pub options: Options,
    /// Gives it up, unless it is decided.
    pub cancel: Cancel,
    /// Why it has ended without a switch.
    pub ended: Mutex<Option<String>>,
}

/// What a restore does with the facts that otherwise survive it.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// Whether users and rights are those of the restored data.
    pub restore_identity: bool,
    /// Whether data that was erased after the restore point comes back.
    pub restore_erased: bool,
    /// Whether the running cluster began empty, so that only the store has the newest identity.
    pub is_empty: bool,
}

/// What a cluster goes back to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackTo {
    /// What the backup store has.
    Stored(Selection),
    /// What was there before a restore, which is undone.
    Before(String),
}

impl Led {
    /// Why it has ended without a switch, if it has.
    pub fn failure(&self) -> Option<String> {
        self.ended.lock().clone()
    }

    /// Fails if it was given up.
    pub fn check_cancelled(&self) -> Reply<()> {
        match self.cancel.is_cancelled() {
            true => Err(RequestError::Conflict("it was cancelled".to_owned())),
            false => Ok(()),
        }
    }
}

impl InPlace {
    /// A broker that has just started.
    pub(super) fn new(host: Host) -> InPlace {
        InPlace {
            host,
            led: Mutex::default(),
            changing: tokio::sync::Mutex::default(),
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
    pub(super) fn leave(&self) {
        self.switches.send_replace(true);
    }

    /// Its part in the restore that is in progress.
    pub(super) fn part(&self) -> MutexGuard<'_, Option<OwnPart>> {
        self.host.participation.lock()
    }

    /// The last restore that it leads or has led.
    pub(super) fn led(&self) -> MutexGuard<'_, Option<Arc<Led>>> {
        self.led.lock()
    }

    /// Changes its part, unless it has left that attempt.
    pub(super) fn update(&self, attempt: &Arc<Attempt>, change: impl FnOnce(&mut OwnPart)) {
        if let Some(part) = self
            .part()
            .as_mut()
            .filter(|part| Arc::ptr_eq(&part.attempt, attempt))
        {
            change(part);
        }
    }

    /// The stage of its part, unless it has left that attempt.
    pub(super) fn stage(&self, attempt: &Arc<Attempt>) -> Option<PartStage> {
        let part = self.part();
        let part = part.as_ref()?;
        Arc::ptr_eq(&part.attempt, attempt).then_some(part.stage)
    }

    /// The attempt that it takes part in, if that has this id and coordinator.
    pub(super) fn attempt(&self, id: &str, led_by: Option<u32>) -> Option<Arc<Attempt>> {
        let attempt = Arc::clone(&self.part().as_ref()?.attempt);
        (attempt.id == id && led_by.is_none_or(|one| one == attempt.led_by)).then_some(attempt)
    }

    /// All brokers of the cluster. Fails if one of them is not connected.
    pub(super) fn everybody(&self) -> Reply<Vec<u32>> {
        let all = self.host.peers.members().into_iter();
        let is_away = |node: &u32| *node != self.host.id && !self.host.peers.is_connected(*node);
        let away: Vec<String> = all
            .clone()
            .filter(is_away)
            .map(|node| node.to_string())
            .collect();
        if away.is_empty() {
            return Ok(all.collect());
        }
        Err(RequestError::Unavailable(format!(
            "all brokers must run for this, and there is no connection to nodeId {}",
            away.join(", ")
        )))
    }

    /// Gives another broker an order.
    pub(super) async fn ask_other(&self, broker: u32, order: &Order) -> Reply<Report> {
        let report = self.host.peers.send(broker, order.clone()).await;
        report.map_err(|error| match error {
            RequestError::Transport(cause) => RequestError::Unavailable(cause.message()),
            refusal => RequestError::Conflict(format!("broker {broker}: {refusal}")),
        })
    }

    /// The restore that this broker leads.
    pub(super) fn leads(&self) -> Option<String> {
        let led = self.led();
        let led = led.as_ref().filter(|led| led.failure().is_none());
        led.map(|led| led.id.clone())
    }

    /// The last restore that this broker has led, if that came to nothing.
    pub(super) fn last_failure(&self) -> Option<FailedRestore> {
        let led = self.led();
        let (id, reason) = led.as_ref().map(|led| (led.id.clone(), led.failure()))?;
        Some(FailedRestore {
            id,
            reason: reason?,
        })
    }

    /// Gives up the restore that this broker leads, unless it is decided.
    pub(super) fn cancel(&self) {
        if let Some(led) = &*self.led() {
            led.cancel.cancel();
        }
    }
}
