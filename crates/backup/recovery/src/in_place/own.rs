//! A participant of an in-place restore.

use std::sync::Arc;
use std::time::Duration;

use skep_admin::orders::{Order, Report};
use skep_admin::{PartStage, Reply, RequestError, Selection};
use skep_backup::Cancel;
use skep_data_dir::{Incarnation, Promise, Stage, Switch};
use tracing::{info, warn};

use crate::facts::Restoration;
use crate::in_place::host::{FromStore, Host};
use crate::in_place::node::InPlace;
use crate::in_place::part::{Attempt, OwnPart, hex};

/// How often a participant checks whether its restore is still coordinated.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// For how many intervals a promise waits for connections. This is within an order's timeout.
const CONNECT_LOOKS: u32 = 5;

impl InPlace {
    /// For a broker that has just started with this switch record. It keeps an earlier promise.
    pub fn start(host: Host, switch: Option<Switch>) -> Arc<InPlace> {
        let in_place = Arc::new(InPlace::new(host));
        if let Some(switch) = switch.filter(|switch| switch.stage == Stage::Promised)
            && let Ok(attempt) = in_place.begin(switch.id, switch.decided_by, PartStage::Promised)
        {
            in_place.update(&attempt, |part| part.incarnation = Some(switch.incarnation));
        }
        in_place
    }

    /// Executes an order of the coordinator.
    pub async fn obey(self: &Arc<Self>, order: Order) -> Reply<Report> {
        let (mut check, mut kept) = (None, Vec::new());
        match order {
            Order::Report => {}
            Order::ReportKept => kept = self.host.disk.previous().await?,
            Order::Check { selection } => {
                check = Some(
                    self.host
                        .disk
                        .check(selection, FromStore::default())
                        .await?,
                )
            }
            Order::Prepare {
                id,
                selection,
                led_by,
                stored_identity,
            } => {
                let attempt = self.begin(id, led_by, PartStage::Preparing)?;
                let preparing = Arc::clone(self).prepare(attempt, (selection, stored_identity));
                self.host.clock.spawn(Box::pin(preparing));
            }
            Order::Promise {
                id,
                incarnation,
                decided_by,
                undone,
            } => {
                let attempt = match undone {
                    Some(_) => self.begin(id, decided_by, PartStage::Prepared)?,
                    None => self.attempt(&id, Some(decided_by)).ok_or_else(lacks_data)?,
                };
                self.promise(&attempt, &incarnation, undone).await?;
            }
            Order::Keep {
                id,
                description,
                keeps_identity,
                restores_erased,
            } => {
                let restoration = Restoration {
                    id,
                    description,
                    restores_erased,
                };
                self.keep(restoration, keeps_identity).await?;
            }
            Order::Switch { id } => self.commit(&id).await?,
            Order::Drop { id, led_by } => {
                if let Some(attempt) = self.attempt(&id, led_by) {
                    self.abort(&attempt).await?;
                }
            }
            Order::LetGo { id } => self.discard(id).await?,
            Order::Cancel => self.cancel(),
        }
        let part = self.part().as_ref().map(OwnPart::shown);
        Ok(Report {
            broker_id: self.host.id,
            release: self.host.release.clone(),
            part,
            leads: self.leads(),
            failed: self.last_failure(),
            kept,
            check,
        })
    }

    /// Restored data has neither a fence nor a change: a restore would make a fenced site a second
    /// primary, and brokers could restore different layouts.
    pub(super) fn check_restorable(&self) -> Reply<()> {
        if let Some(change) = self.host.peers.change() {
            return Err(RequestError::Conflict(format!(
                "the change {change} of the cluster is in progress. Wait for it, or end it with 'skep cluster cancel'"
            )));
        }
        let text = "this site is fenced, because another site has taken over or is about to. Restore the active site instead";
        match self.host.peers.is_fenced() {
            true => Err(RequestError::Conflict(text.to_owned())),
            false => Ok(()),
        }
    }

    /// Begins to take part in a restore, unless this broker takes part in another one.
    fn begin(self: &Arc<Self>, id: String, led_by: u32, stage: PartStage) -> Reply<Arc<Attempt>> {
        let mut part = self.part();
        check_idle(part.as_ref())?;
        let attempt = Arc::new(Attempt {
            id,
            led_by,
            read: Arc::default(),
            cancel: Cancel::new(),
        });
        *part = Some(OwnPart {
            attempt: Arc::clone(&attempt),
            stage,
            incarnation: None,
            failure: None,
        });
        let watching = Arc::clone(self).await_outcome(Arc::clone(&attempt));
        self.host.clock.spawn(Box::pin(watching));
        Ok(attempt)
    }

    async fn prepare(self: Arc<Self>, attempt: Arc<Attempt>, selection: (Selection, bool)) {
        let _changing = self.changing.lock().await;
        if self.stage(&attempt).is_none() {
            return;
        }
        let prepared = self.restore_beside(&attempt, selection).await;
        let id = &attempt.id;
        self.update(&attempt, |part| match prepared {
            Ok(incarnation) => {
                info!(id, "the in-place restore is prepared");
                (part.stage, part.incarnation) = (PartStage::Prepared, Some(incarnation));
            }
            Err(error) => {
                warn!(id, %error, "the in-place restore cannot be prepared; nothing has changed");
                (part.stage, part.failure) = (PartStage::Failed, Some(error.message()));
            }
        });
    }

    async fn restore_beside(
        &self,
        attempt: &Attempt,
        selection: (Selection, bool),
    ) -> Reply<Incarnation> {
        let (disk, id) = (&self.host.disk, attempt.id.clone());
        let (read, cancel) = (Arc::clone(&attempt.read), attempt.cancel.clone());
        disk.drop_prepared().await?;
        let prepared = disk.prepare(selection, id, read, cancel).await;
        if prepared.is_err() {
            disk.drop_prepared().await?;
        }
        prepared
    }

    async fn promise(
        &self,
        attempt: &Arc<Attempt>,
        wanted: &str,
        undone: Option<String>,
    ) -> Reply<()> {
        self.check_restorable()?;
        if undone.is_some() {
            self.await_connections().await?;
        }
        let _changing = self.changing.lock().await;
        let disk = &self.host.disk;
        let there = match &undone {
            _ if self.stage(attempt) != Some(PartStage::Prepared) => None,
            Some(undone) => disk.incarnation_before(undone.clone()).await?,
            None => self.incarnation(),
        };
        let there = there.filter(|there| hex(*there) == wanted);
        let incarnation = there.ok_or_else(lacks_data)?;
        if matches!(disk.switch().await?, Some(before) if before.stage == Stage::Placed) {
            let text = "this broker has to take the backup store over first, after the undo before; its health says what hinders it";
            return Err(RequestError::Conflict(text.to_owned()));
        }
        let switch = Switch {
            takes_store: undone.is_some() && attempt.led_by == self.host.id,
            stage: Stage::Promised,
            id: attempt.id.clone(),
            incarnation,
            decided_by: attempt.led_by,
            undone,
        };
        disk.record(Some(switch)).await?;
        self.update(attempt, |part| {
            (part.stage, part.incarnation) = (PartStage::Promised, Some(incarnation));
        });
        Ok(())
    }

    async fn keep(&self, restoration: Restoration, keeps_identity: bool) -> Reply<()> {
        let attempt = self.attempt(&restoration.id, None).ok_or_else(lacks_data)?;
        let _changing = self.changing.lock().await;
        match (&self.host.identity, self.stage(&attempt)) {
            (Some(keeper), Some(PartStage::Promised)) => {
                keeper.save(restoration, keeps_identity).await
            }
            _ => Err(lacks_data()),
        }
    }

    /// A broker that was last seen with the previous data would look as if it had committed an undo.
    async fn await_connections(&self) -> Reply<()> {
        for _ in 0..CONNECT_LOOKS {
            if self.everybody().is_ok() {
                break;
            }
            self.host.clock.sleep(LOOK_INTERVAL).await;
        }
        self.everybody().map(drop)
    }

    fn incarnation(&self) -> Option<Incarnation> {
        self.part().as_ref()?.incarnation
    }

    /// Finds out the outcome of a restore, in case the coordinator's order does not arrive.
    async fn await_outcome(self: Arc<Self>, attempt: Arc<Attempt>) {
        let id = attempt.id.as_str();
        loop {
            self.host.clock.sleep(LOOK_INTERVAL).await;
            let promised = match self.stage(&attempt) {
                None | Some(PartStage::Switching | PartStage::Failed) => return,
                Some(PartStage::Preparing | PartStage::Prepared) => None,
                Some(PartStage::Promised) => self.incarnation(),
            };
            let has_switched = promised.is_some_and(|one| self.host.peers.has_refused(one));
            let is_led = match has_switched || attempt.led_by == self.host.id {
                true => None,
                false => {
                    let report = self.ask_other(attempt.led_by, &Order::Report).await.ok();
                    report.map(|report| report.leads.as_deref() == Some(id))
                }
            };
            let ended = match Promise::judge(has_switched, is_led) {
                Promise::Keep => continue,
                Promise::Forget => self.abort(&attempt).await,
                Promise::Follow => {
                    info!(id, "other brokers have committed the in-place restore");
                    self.commit(id).await
                }
            };
            if let Err(error) = ended {
                warn!(id, %error, "the in-place restore cannot be ended yet; retrying");
            }
        }
    }

    /// From now on this broker continues with the restored data, whatever happens.
    pub(super) async fn commit(&self, id: &str) -> Reply<()> {
        let unpromised = || {
            let text = format!("this broker has promised nothing for the restore {id}");
            RequestError::Conflict(text)
        };
        let attempt = self.attempt(id, None).ok_or_else(unpromised)?;
        let _changing = self.changing.lock().await;
        match self.stage(&attempt) {
            Some(PartStage::Switching) => return Ok(()),
            Some(PartStage::Promised) => {}
            _ => return Err(unpromised()),
        }
        let mut switch = self.host.disk.switch().await?.ok_or_else(unpromised)?;
        switch.stage = Stage::Keeping;
        self.host.disk.record(Some(switch)).await?;
        self.update(&attempt, |part| part.stage = PartStage::Switching);
        // The coordinator restarts last, after it has told the others.
        if attempt.led_by != self.host.id {
            self.leave();
        }
        Ok(())
    }

    /// Forgets a restore that was not committed.
    async fn abort(&self, attempt: &Arc<Attempt>) -> Reply<()> {
        attempt.cancel.cancel();
        let _changing = self.changing.lock().await;
        if matches!(self.stage(attempt), None | Some(PartStage::Switching)) {
            return Ok(());
        }
        let disk = &self.host.disk;
        // This includes a commit record whose write has reported an error.
        if matches!(disk.switch().await?, Some(switch) if switch.stage <= Stage::Keeping) {
            disk.record(None).await?;
        }
        disk.drop_prepared().await?;
        self.part()
            .take_if(|part| Arc::ptr_eq(&part.attempt, attempt));
        Ok(())
    }

    /// An undo that has begun may need the data. One that begins later waits for the lock.
    async fn discard(&self, id: String) -> Reply<()> {
        let _changing = self.changing.lock().await;
        check_idle(self.part().as_ref())?;
        self.host.disk.discard(id).await
    }
}

fn check_idle(part: Option<&OwnPart>) -> Reply<()> {
    match part {
        Some(part) if part.stage != PartStage::Failed => {
            let text = format!("the restore {} is in progress", part.attempt.id);
            Err(RequestError::Conflict(text))
        }
        _ => Ok(()),
    }
}

fn lacks_data() -> RequestError {
    let text = "this broker does not have what the others would switch to";
    RequestError::Conflict(text.to_owned())
}
