//! What the broker does that was asked to take the cluster back: it leads all others.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::future::join_all;
use jiff::Timestamp;
use skep_backup::Cancel;
use skep_data_dir::Incarnation;
use skep_protocol::NodeId;
use tokio::time::sleep;
use tracing::{info, warn};

use crate::in_place::messages::{KeptState, Order, PartStage, Point, Report};
use crate::in_place::node::{BackTo, InPlace, InPlaceError, Led};

/// How often the others are asked how far they are.
const LOOK_INTERVAL: Duration = Duration::from_millis(500);
/// How often a broker is told that it is decided. One that does not hear it finds out by itself.
const TELLINGS: u32 = 3;

impl InPlace {
    /// All brokers of the cluster.
    ///
    /// # Errors
    /// If one of them is not connected.
    fn everybody(&self) -> Result<Vec<NodeId>, InPlaceError> {
        let connected = self.router.nodes.brokers();
        let all = (0..self.config.cluster.size).map(NodeId);
        let is_away = |node: &NodeId| *node != self.router.own && !connected.contains(node);
        let away: Vec<String> = all
            .clone()
            .filter(is_away)
            .map(|node| node.to_string())
            .collect();
        if away.is_empty() {
            return Ok(all.collect());
        }
        Err(InPlaceError::Unavailable(format!(
            "all brokers must run for this, and there is no connection to nodeId {}",
            away.join(", ")
        )))
    }

    /// Gives a broker an order.
    pub async fn ask(
        self: &Arc<Self>,
        broker: NodeId,
        order: &Order,
    ) -> Result<Report, InPlaceError> {
        match broker == self.router.own {
            true => self.obey(order.clone()).await,
            false => self.ask_other(broker, order).await,
        }
    }

    /// Gives all brokers an order; the first refusal is the answer.
    async fn ask_all(
        self: &Arc<Self>,
        brokers: &[NodeId],
        order: &Order,
    ) -> Result<Vec<Report>, InPlaceError> {
        let all = brokers.iter().map(|broker| self.ask(*broker, order));
        join_all(all).await.into_iter().collect()
    }

    /// How all brokers are.
    pub async fn reports(self: &Arc<Self>, order: &Order) -> Result<Vec<Report>, InPlaceError> {
        self.ask_all(&self.everybody()?, order).await
    }

    /// Finds out whether all brokers could restore this, and changes nothing. Also returns what this
    /// broker has found, so that the others get the same moment.
    pub async fn preview(
        self: &Arc<Self>,
        point: Point,
    ) -> Result<(Point, Vec<Report>), InPlaceError> {
        let brokers = self.everybody()?;
        let reports = self.ask_all(&brokers, &Order::Report).await?;
        let releases = reports.iter().map(|report| &report.release);
        if let Some(other) = releases
            .clone()
            .find(|release| **release != reports[0].release)
        {
            return Err(InPlaceError::Refused(format!(
                "the brokers run different releases ({} and {other}). Finish the upgrade first",
                reports[0].release
            )));
        }
        let own = self.ask(self.router.own, &Order::Check { point }).await?;
        let point = own.check.map_or(point, |check| check.found);
        let reports = self.ask_all(&brokers, &Order::Check { point }).await?;
        Ok((point, reports))
    }

    /// What all brokers have kept from before earlier restores, with its size in all.
    pub async fn kept(self: &Arc<Self>) -> Result<Vec<KeptState>, InPlaceError> {
        let reports = self.reports(&Order::ReportKept).await?;
        let mut all: Vec<KeptState> = Vec::new();
        for kept in reports.into_iter().flat_map(|report| report.kept) {
            match all.iter_mut().find(|one| one.restore_id == kept.restore_id) {
                Some(one) => one.bytes += kept.bytes,
                None => all.push(kept),
            }
        }
        all.sort_by(|one, other| one.restore_id.cmp(&other.restore_id));
        Ok(all)
    }

    /// Begins to take the cluster back; returns the id of the restore.
    pub async fn begin_to_lead(self: &Arc<Self>, back_to: BackTo) -> Result<String, InPlaceError> {
        let (back_to, brokers) = match back_to {
            BackTo::Stored(point) => {
                let (found, reports) = self.preview(point).await?;
                (BackTo::Stored(found), reports)
            }
            before => (before, self.reports(&Order::Report).await?),
        };
        let busy = brokers.iter().find_map(|report| report.leads.as_deref());
        let kept = self.kept().await?;
        // It names a folder, which operators read, and is higher than those before.
        let id = Timestamp::now().strftime("%Y%m%dT%H%M%SZ").to_string();
        if busy.is_some() || kept.iter().any(|kept| kept.restore_id >= id) {
            let text = format!("the restore {} is in progress", busy.unwrap_or(&id));
            return Err(InPlaceError::Refused(text));
        }
        let led = Arc::new(Led {
            id: id.clone(),
            back_to,
            cancel: Cancel::new(),
            ended: Mutex::default(),
        });
        {
            let mut leads = self.led();
            if leads.as_ref().is_some_and(|led| led.failure().is_none()) {
                let text = "another restore has just begun";
                return Err(InPlaceError::Refused(text.to_owned()));
            }
            *leads = Some(Arc::clone(&led));
        }
        info!(id, back_to = ?led.back_to, "the cluster goes back in place");
        tokio::spawn(Arc::clone(self).lead(led));
        Ok(id)
    }

    /// Gives up the restore that some broker leads, unless it is decided.
    pub async fn cancel_anywhere(self: &Arc<Self>) -> Result<(), InPlaceError> {
        let reports = self.reports(&Order::Report).await?;
        let Some(leads) = reports.iter().find(|report| report.leads.is_some()) else {
            let text = "no restore is in progress";
            return Err(InPlaceError::NotFound(text.to_owned()));
        };
        let leading = NodeId(leads.broker_id);
        self.ask(leading, &Order::Cancel).await.map(|_| ())
    }

    async fn lead(self: Arc<Self>, led: Arc<Led>) {
        let decided = match self.everybody() {
            Ok(brokers) => match self.try_to_decide(&led, &brokers).await {
                Ok(()) => Ok(brokers),
                Err(error) => {
                    let id = led.id.clone();
                    // One that is not reached finds out that nobody leads this any more.
                    self.ask_each(&brokers, &Order::Drop { id }).await;
                    Err(error)
                }
            },
            Err(error) => Err(error),
        };
        match decided {
            Ok(brokers) => {
                let id = led.id.clone();
                info!(
                    id,
                    "all brokers start again with what the cluster goes back to"
                );
                let others = brokers.into_iter().filter(|node| *node != self.router.own);
                let others: Vec<NodeId> = others.collect();
                self.ask_each(&others, &Order::Switch { id }).await;
                self.leave();
            }
            Err(error) => {
                warn!(id = led.id, %error, "the cluster does not go back; nothing has changed");
                let mut failure = led.ended.lock().unwrap_or_else(PoisonError::into_inner);
                *failure = Some(error.to_string());
            }
        }
    }

    /// Gives brokers an order, several times if they do not answer.
    async fn ask_each(self: &Arc<Self>, brokers: &[NodeId], order: &Order) {
        let all = brokers.iter().map(|broker| async move {
            for _ in 0..TELLINGS {
                match self.ask(*broker, order).await {
                    Err(InPlaceError::Unavailable(_)) => sleep(LOOK_INTERVAL).await,
                    _ => return,
                }
            }
        });
        join_all(all).await;
    }

    /// Has everything prepared, gets the promises of all, and decides.
    async fn try_to_decide(
        self: &Arc<Self>,
        led: &Led,
        brokers: &[NodeId],
    ) -> Result<(), InPlaceError> {
        let (incarnation, undone) = match &led.back_to {
            BackTo::Stored(point) => (self.prepare_all(led, brokers, *point).await?, None),
            BackTo::Before(id) => {
                let before = self.places.incarnation_before(id)?;
                let text = || InPlaceError::NotFound(format!("nothing is kept from before {id}"));
                (before.ok_or_else(text)?, Some(id.clone()))
            }
        };
        led.check_cancelled()?;
        let promise = Order::Promise {
            id: led.id.clone(),
            incarnation,
            decided_by: self.config.node_id,
            undone,
        };
        self.ask_all(brokers, &promise).await?;
        // The decision: if this broker dies before, nobody switches, and if it dies afterwards, all
        // do.
        self.decide(&led.id).await
    }

    async fn prepare_all(
        self: &Arc<Self>,
        led: &Led,
        brokers: &[NodeId],
        point: Point,
    ) -> Result<Incarnation, InPlaceError> {
        let prepare = Order::Prepare {
            id: led.id.clone(),
            point,
            led_by: self.config.node_id,
        };
        self.ask_all(brokers, &prepare).await?;
        loop {
            sleep(LOOK_INTERVAL).await;
            led.check_cancelled()?;
            let reports = self.ask_all(brokers, &Order::Report).await?;
            let parts = reports.iter().map(|report| {
                let part = report.part.as_ref().filter(|part| part.id == led.id);
                let why = || "it has started again meanwhile".to_owned();
                match part {
                    Some(part) if part.stage != PartStage::Failed => Ok(part),
                    Some(part) => Err((report.broker_id, part.failure.clone().unwrap_or_default())),
                    None => Err((report.broker_id, why())),
                }
            });
            let parts: Result<Vec<_>, _> = parts.collect();
            let parts = parts.map_err(|(broker, reason)| {
                InPlaceError::Refused(format!("broker {broker} cannot prepare it: {reason}"))
            })?;
            if parts.iter().any(|part| part.stage == PartStage::Preparing) {
                continue;
            }
            let incarnation = parts[0].incarnation;
            if parts.iter().any(|part| part.incarnation != incarnation) {
                let text = "the brokers have prepared different content; restore again";
                return Err(InPlaceError::Refused(text.to_owned()));
            }
            return incarnation
                .ok_or_else(|| InPlaceError::Failed("nothing was prepared".to_owned()));
        }
    }

    /// Lets all brokers delete what was there before a restore.
    pub async fn let_all_go(self: &Arc<Self>, id: &str) -> Result<(), InPlaceError> {
        if !self.kept().await?.iter().any(|kept| kept.restore_id == id) {
            let text = format!("nothing is kept from before a restore {id}");
            return Err(InPlaceError::NotFound(text));
        }
        if let Some(led) = self.leads() {
            let text = format!("the restore {led} is in progress; try again when it has ended");
            return Err(InPlaceError::Refused(text));
        }
        let id = id.to_owned();
        self.reports(&Order::LetGo { id }).await.map(|_| ())
    }
}
