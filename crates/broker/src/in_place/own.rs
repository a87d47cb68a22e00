//! What a single broker does for a restore in place.

use std::sync::Arc;
use std::time::Duration;

use skep_backup::{Cancel, RestoreError};
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_data_dir::{Incarnation, Places, Promise, Stage, Switch};
use skep_protocol::{CutId, NodeId};
use skep_recovery::restore::Outcome;
use skep_system::disk;
use tokio::time::sleep;
use tracing::{info, warn};

use crate::VERSION;
use crate::in_place::content::{fill, incarnation};
use crate::in_place::messages::{Check, KeptState, Order, PartStage, Point, Report};
use crate::in_place::node::{InPlace, InPlaceError, OwnPart};
use crate::in_place::read::Read;

/// How often a broker looks whether its disk has room while it prepares, and whether a promise still
/// holds.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// Content on the disk is at most about so many times as large as in the backup store, where it is
/// compressed better.
const GROWTH: u64 = 2;

impl InPlace {
    /// For a broker that has just started. It goes on with a promise from before.
    pub fn start(config: &Arc<BrokerConfig>, router: &Arc<Router>) -> Arc<InPlace> {
        let in_place = Arc::new(InPlace::new(config, router));
        in_place.remember_promise();
        in_place
    }

    /// Does what the leading broker says.
    pub async fn obey(self: &Arc<Self>, order: Order) -> Result<Report, InPlaceError> {
        let (mut check, mut kept) = (None, Vec::new());
        match order {
            Order::Report => {}
            Order::ReportKept => kept = self.on_disk(|places| places.kept()).await?,
            Order::Check { point } => check = Some(self.check(point).await?),
            Order::Prepare { id, point, led_by } => self.prepare(&id, point, led_by)?,
            Order::Promise {
                id,
                incarnation,
                decided_by,
                undone,
            } => {
                let switch = Switch {
                    takes_store: undone.is_some() && decided_by == self.config.node_id,
                    stage: Stage::Promised,
                    id,
                    incarnation,
                    decided_by,
                    undone,
                };
                self.promise(switch).await?;
            }
            Order::Switch { id } => self.decide(&id).await?,
            Order::Drop { id } => self.give_up(&id).await?,
            Order::LetGo { id } => self.let_go(id).await?,
            Order::Cancel => self.cancel(),
        }
        let kept = kept.into_iter().map(|kept| KeptState {
            restore_id: kept.id,
            bytes: kept.bytes,
        });
        Ok(Report {
            broker_id: self.config.node_id,
            release: VERSION.to_owned(),
            part: self.part().as_ref().map(OwnPart::shown),
            leads: self.leads(),
            failed: self.last_failure(),
            kept: kept.collect(),
            check,
        })
    }

    /// Works on the directories without holding up others.
    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Places) -> Result<T, RestoreError> + Send + 'static,
    ) -> Result<T, InPlaceError> {
        let places = self.places.clone();
        let worked = tokio::task::spawn_blocking(move || work(&places)).await;
        let worked = worked.map_err(|error| InPlaceError::Failed(error.to_string()))?;
        Ok(worked?)
    }

    /// Room on the disk, without what is reserved for processing.
    fn free_bytes(&self) -> Result<u64, InPlaceError> {
        let space = disk::space(&self.places.data);
        let space = space.map_err(|error| InPlaceError::Failed(error.to_string()))?;
        let reserved = self.config.data.free_space_bytes;
        Ok(space.free.saturating_sub(reserved))
    }

    async fn check(&self, point: Point) -> Result<Check, InPlaceError> {
        // What an interrupted restore has left is no reason against the next one.
        let directory = self.places.next().join("check");
        let read = Arc::default();
        let point = (point, "check");
        let found = fill(&self.config, point, (&directory, true), read, Cancel::new()).await?;
        let Outcome::WouldDo {
            partitions,
            stored_bytes,
            ..
        } = found.outcome
        else {
            return Err(InPlaceError::Failed("nothing was checked".to_owned()));
        };
        let (needed_bytes, free_bytes) = (stored_bytes * GROWTH, self.free_bytes()?);
        if needed_bytes > free_bytes {
            return Err(InPlaceError::Refused(format!(
                "the disk of the data directory {} has {free_bytes} bytes left beside what is reserved for processing, and the restored content needs up to {needed_bytes}, since that of today is kept. Let go what earlier restores have kept, or make room",
                self.places.data.display()
            )));
        }
        let found = match found.point.cut {
            CutId::NONE => Point::Backup(found.point.backup.0),
            cut => Point::At(cut.0),
        };
        Ok(Check {
            found,
            partitions,
            read_bytes: stored_bytes,
            needed_bytes,
            free_bytes,
        })
    }

    fn prepare(self: &Arc<Self>, id: &str, point: Point, led_by: u32) -> Result<(), InPlaceError> {
        let part = OwnPart::new(id, PartStage::Preparing);
        let work = (Arc::clone(&part.read), part.cancel.clone());
        self.begin(part)?;
        tokio::spawn(Arc::clone(self).prepare_while_led(id.to_owned(), NodeId(led_by)));
        let (in_place, id) = (Arc::clone(self), id.to_owned());
        tokio::spawn(async move {
            let prepared = in_place.restore_beside((point, &id), work).await;
            let mut part = in_place.part();
            let Some(part) = part.as_mut().filter(|part| part.id == id) else {
                return;
            };
            match prepared {
                Ok(incarnation) => {
                    info!(id, "everything is prepared for the restore in place");
                    (part.stage, part.incarnation) = (PartStage::Prepared, Some(incarnation));
                }
                Err(error) => {
                    warn!(id, %error, "the restore in place cannot be prepared; nothing has changed");
                    (part.stage, part.failure) = (PartStage::Failed, Some(error.to_string()));
                }
            }
        });
        Ok(())
    }

    /// Forgets what this broker prepares if the leading broker has started again meanwhile.
    async fn prepare_while_led(self: Arc<Self>, id: String, leading: NodeId) {
        while self.has_stage(&id, PartStage::Preparing) || self.has_stage(&id, PartStage::Prepared)
        {
            sleep(LOOK_INTERVAL).await;
            if leading == self.router.own {
                continue;
            }
            if let Ok(report) = self.ask_other(leading, &Order::Report).await
                && report.leads.as_deref() != Some(id.as_str())
                && let Err(error) = self.give_up(&id).await
            {
                warn!(id, %error, "what was prepared for a restore in place cannot be removed yet");
            }
        }
    }

    /// Begins to take part in a restore, unless this broker takes part in another one.
    fn begin(&self, new: OwnPart) -> Result<(), InPlaceError> {
        let mut part = self.part();
        match &*part {
            Some(part) if part.stage != PartStage::Failed => {
                let text = format!("the restore {} is in progress", part.id);
                Err(InPlaceError::Refused(text))
            }
            _ => {
                *part = Some(new);
                Ok(())
            }
        }
    }

    async fn restore_beside(
        &self,
        (point, id): (Point, &str),
        (read, cancel): (Arc<Read>, Cancel),
    ) -> Result<Incarnation, InPlaceError> {
        let _filling = self.filling.lock().await;
        self.on_disk(Places::drop_next).await?;
        let directory = self.places.next();
        let place = (directory.as_path(), false);
        let mut filling =
            std::pin::pin!(fill(&self.config, (point, id), place, read, cancel.clone()));
        let filled = loop {
            tokio::select! {
                filled = &mut filling => break filled,
                () = sleep(LOOK_INTERVAL) => {}
            }
            if self.free_bytes().is_ok_and(|free| free == 0) {
                cancel.cancel();
                let _ = filling.await;
                let text = "the disk has become too full to go on. Make room, and restore again";
                break Err(InPlaceError::Refused(text.to_owned()));
            }
        };
        let found = match filled {
            Ok(_) => incarnation(&directory).map_err(InPlaceError::from),
            Err(error) => Err(error),
        };
        if found.is_err() {
            self.on_disk(Places::drop_next).await?;
        }
        found
    }

    async fn promise(self: &Arc<Self>, switch: Switch) -> Result<(), InPlaceError> {
        let (id, wanted) = (switch.id.clone(), Some(switch.incarnation));
        let there = match &switch.undone {
            Some(undone) => {
                let undone = undone.clone();
                self.begin(OwnPart::new(&id, PartStage::Prepared))?;
                self.on_disk(move |places| places.incarnation_before(&undone))
                    .await?
            }
            None => {
                let part = self.part();
                let prepared = part.as_ref().filter(|part| {
                    (part.id.as_str(), part.stage) == (id.as_str(), PartStage::Prepared)
                });
                prepared.and_then(|part| part.incarnation)
            }
        };
        if there != wanted {
            if switch.undone.is_some() {
                *self.part() = None;
            }
            let text = "this broker does not have what the others would switch to";
            return Err(InPlaceError::Refused(text.to_owned()));
        }
        let noted = switch.clone();
        let note = move |places: &Places| match places.switch()? {
            Some(before) if before.stage == Stage::Placed => Ok(false),
            _ => places.note(&noted).map(|()| true),
        };
        if !self.on_disk(note).await? {
            let text = "this broker has to take the backup store over first, after the undo before; its health says what hinders it";
            return Err(InPlaceError::Refused(text.to_owned()));
        }
        self.set_stage(&id, PartStage::Promised);
        tokio::spawn(Arc::clone(self).keep_promise(switch));
        Ok(())
    }

    fn remember_promise(self: &Arc<Self>) {
        let Ok(Some(switch)) = self.places.switch() else {
            return;
        };
        if switch.stage == Stage::Promised {
            let mut part = OwnPart::new(&switch.id, PartStage::Promised);
            part.incarnation = Some(switch.incarnation);
            *self.part() = Some(part);
            tokio::spawn(Arc::clone(self).keep_promise(switch));
        }
    }

    /// Finds out what has become of a restore if this broker is not told.
    async fn keep_promise(self: Arc<Self>, switch: Switch) {
        let id = switch.id.as_str();
        loop {
            sleep(LOOK_INTERVAL).await;
            if !self.has_stage(id, PartStage::Promised) {
                return;
            }
            let has_switched = self.router.nodes.has_refused(switch.incarnation.0);
            let is_led = match has_switched || switch.decided_by == self.config.node_id {
                true => None,
                false => {
                    let report = self
                        .ask_other(NodeId(switch.decided_by), &Order::Report)
                        .await;
                    report
                        .ok()
                        .map(|report| report.leads.as_deref() == Some(id))
                }
            };
            let ended = match Promise::judge(has_switched, is_led) {
                Promise::Keep => continue,
                Promise::Forget => self.give_up(id).await,
                Promise::Follow => {
                    info!(
                        id,
                        "other brokers have gone back to a backup; this one follows"
                    );
                    self.decide(id).await
                }
            };
            if let Err(error) = ended {
                warn!(id, %error, "what was promised for a restore in place cannot be done yet");
            }
        }
    }

    /// Switches: from now on this broker goes on with the other content, whatever happens.
    pub async fn decide(&self, id: &str) -> Result<(), InPlaceError> {
        if self.has_stage(id, PartStage::Switching) {
            return Ok(());
        }
        if !self.has_stage(id, PartStage::Promised) {
            let text = format!("this broker has promised nothing for the restore {id}");
            return Err(InPlaceError::Refused(text));
        }
        let decided = |places: &Places| match places.switch()? {
            Some(switch) if switch.stage == Stage::Promised => places.note(&Switch {
                stage: Stage::Keeping,
                ..switch
            }),
            _ => Ok(()),
        };
        self.on_disk(decided).await?;
        self.set_stage(id, PartStage::Switching);
        // The leading broker goes last, when it has told the others.
        if self.leads().as_deref() != Some(id) {
            self.leave();
        }
        Ok(())
    }

    /// Forgets a restore that was not decided.
    async fn give_up(&self, id: &str) -> Result<(), InPlaceError> {
        match self.part().as_ref().filter(|part| part.id == id) {
            Some(part) if part.stage != PartStage::Switching => part.cancel.cancel(),
            _ => return Ok(()),
        }
        let _filling = self.filling.lock().await;
        let forget = |places: &Places| {
            if matches!(places.switch()?, Some(switch) if switch.stage == Stage::Promised) {
                places.forget()?;
            }
            places.drop_next()
        };
        self.on_disk(forget).await?;
        self.part().take_if(|part| part.id == id);
        Ok(())
    }

    async fn let_go(&self, id: String) -> Result<(), InPlaceError> {
        self.on_disk(move |places| {
            let kept = places.kept()?;
            match kept.iter().any(|kept| kept.id == id) {
                true => places.let_go(&id),
                false => Ok(()),
            }
        })
        .await
    }
}
