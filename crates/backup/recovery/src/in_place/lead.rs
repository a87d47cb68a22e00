//! What the broker does that was asked to take the cluster back: it leads all others.

use std::sync::Arc;
use std::time::Duration;

use antidote::Mutex;
use futures::future::join_all;
use jiff::Timestamp;
use skep_admin::orders::{Order, Report};
use skep_admin::{
    BrokerCheck, BrokerProgress, PartStage, Point, PreviousData, Reply, RequestError,
    ResolvedTarget, RestoreCheck, RestoreProgress, RestoreState, RestoreTarget, Selection,
    timestamp,
};
use skep_backup::Cancel;
use tracing::{info, warn};

use crate::in_place::host::FromStore;
use crate::in_place::node::{BackTo, InPlace, Led, Options};
use crate::in_place::part::hex;

/// How often the others are asked how far they are.
const LOOK_INTERVAL: Duration = Duration::from_millis(500);
/// How often a broker is told that it is decided. One that does not hear it finds out by itself.
const TELLINGS: u32 = 3;

const ERASED_RETURNS: &str =
    "History and documents that were deleted after the restore point come back.";

impl InPlace {
    /// Gives a broker an order.
    async fn ask(self: &Arc<Self>, broker: u32, order: &Order) -> Reply<Report> {
        match broker == self.host.id {
            true => self.obey(order.clone()).await,
            false => self.ask_other(broker, order).await,
        }
    }

    /// Gives all brokers an order; the first refusal is the answer.
    async fn ask_all(self: &Arc<Self>, brokers: &[u32], order: &Order) -> Reply<Vec<Report>> {
        let all = brokers.iter().map(|broker| self.ask(*broker, order));
        join_all(all).await.into_iter().collect()
    }

    /// How all brokers are.
    async fn reports(self: &Arc<Self>, order: &Order) -> Reply<Vec<Report>> {
        self.ask_all(&self.everybody()?, order).await
    }

    /// Checks a restore on all brokers, and changes nothing.
    async fn plan(self: &Arc<Self>, target: RestoreTarget, options: Options) -> Reply<Plan> {
        self.check_restorable()?;
        let mut reports = self.reports(&Order::ReportKept).await?;
        if let Some(other) = reports.iter().find(|one| one.release != self.host.release) {
            return Err(RequestError::Conflict(format!(
                "the brokers run different releases ({} and {}). Finish the upgrade first",
                self.host.release, other.release
            )));
        }
        let kept = sum_kept(&reports);
        let (back_to, mut notes) = match target {
            RestoreTarget::Stored(selection) => {
                // Pins restore point and timeline: the store changes while the others read it.
                let from_store = FromStore {
                    identity: options.is_empty && !options.restore_identity,
                    // Otherwise the running brokers have them.
                    facts: options.is_empty,
                };
                let own = self.host.disk.check(selection, from_store).await?;
                let selection = own.found;
                reports = self.reports(&Order::Check { selection }).await?;
                (BackTo::Stored(selection), own.notes)
            }
            RestoreTarget::Undo(id) => {
                let mut ids = kept.iter().map(|kept| kept.restore_id.clone());
                let Some(found) = ids.rfind(|one| id.as_ref().is_none_or(|id| id == one)) else {
                    let text = "nothing is kept from before such a restore";
                    return Err(RequestError::NotFound(text.to_owned()));
                };
                let lacks = |one: &&Report| one.kept.iter().all(|kept| kept.restore_id != found);
                if let Some(Report { broker_id, .. }) = reports.iter().find(lacks) {
                    return Err(RequestError::Conflict(format!(
                        "broker {broker_id} does not have the data from before the restore {found}. Restore that state from the backup store instead: 'skep backup timeline' shows its timeline for 'skep restore cluster --timeline'"
                    )));
                }
                self.host.disk.incarnation_before(found.clone()).await?;
                (BackTo::Before(found), Vec::new())
            }
        };
        let undone = match &back_to {
            BackTo::Before(id) => Some(id.as_str()),
            BackTo::Stored(_) => None,
        };
        let keeps_identity = match &self.host.identity {
            Some(_) if options.is_empty && !options.restore_identity => false,
            Some(keeper) => (keeper.decide(options.restore_identity, undone, &mut notes)).await?,
            None => false,
        };
        notes.extend(options.restore_erased.then(|| ERASED_RETURNS.to_owned()));
        Ok(Plan {
            keeps_identity,
            back_to,
            reports,
            kept,
            notes,
        })
    }

    /// What a restore would do.
    pub async fn check(
        self: &Arc<Self>,
        target: RestoreTarget,
        options: Options,
    ) -> Reply<RestoreCheck> {
        let plan = self.plan(target, options).await?;
        let mut checks = plan.reports.iter().filter_map(|it| it.check.as_ref());
        let dropped_after_ms = checks.find_map(|check| check.shared_until_ms);
        let brokers = plan.reports.into_iter().map(|report| BrokerCheck {
            broker_id: report.broker_id,
            estimate: report.check.map(|check| check.estimate),
        });
        Ok(RestoreCheck {
            back_to: describe(plan.back_to),
            brokers: brokers.collect(),
            kept: plan.kept,
            notes: plan.notes,
            dropped_after_ms,
            dropped: None,
        })
    }

    /// The progress of the running restore, or why the last one failed.
    pub async fn progress(self: &Arc<Self>) -> Reply<RestoreProgress> {
        let reports = self.reports(&Order::Report).await?;
        let running = reports.iter().find_map(|report| report.leads.clone());
        let failed = reports.iter().filter_map(|report| report.failed.clone());
        let latest = failed.max_by(|one, other| one.id.cmp(&other.id));
        let (id, failure) = match (running, latest) {
            (Some(id), _) => (id, None),
            (None, Some(failed)) => (failed.id, Some(failed.reason)),
            (None, None) => {
                let text = "no restore is in progress";
                return Err(RequestError::NotFound(text.to_owned()));
            }
        };
        let brokers = reports.iter().filter_map(|report| {
            let part = report.part.as_ref().filter(|part| part.id == id)?;
            Some(BrokerProgress {
                broker_id: report.broker_id,
                state: part.stage,
                read_bytes: part.read_bytes,
                total_bytes: part.total_bytes,
            })
        });
        Ok(RestoreProgress {
            brokers: brokers.collect(),
            restore_id: id,
            state: match failure {
                Some(_) => RestoreState::Failed,
                None => RestoreState::InProgress,
            },
            failure_reason: failure,
        })
    }

    /// What all brokers have kept from before earlier restores, with its size in all.
    pub async fn kept(self: &Arc<Self>) -> Reply<Vec<PreviousData>> {
        let reports = self.reports(&Order::ReportKept).await?;
        Ok(sum_kept(&reports))
    }

    /// Begins to take the cluster back; returns the id of the restore.
    pub async fn begin_to_lead(
        self: &Arc<Self>,
        target: RestoreTarget,
        options: Options,
    ) -> Reply<String> {
        let Plan {
            keeps_identity,
            back_to,
            reports,
            kept,
            ..
        } = self.plan(target, options).await?;
        if let Some(busy) = reports.iter().find_map(|report| report.leads.as_ref()) {
            let text = format!("the restore {busy} is in progress");
            return Err(RequestError::Conflict(text));
        }
        let failed = reports.into_iter().filter_map(|one| Some(one.failed?.id));
        let used = kept.into_iter().map(|kept| kept.restore_id).chain(failed);
        let id = next_id(self.host.clock.now_ms(), used);
        let led = Arc::new(Led {
            id: id.clone(),
            back_to,
            keeps_identity,
            options,
            cancel: Cancel::new(),
            ended: Mutex::default(),
        });
        {
            let mut leads = self.led();
            if leads.as_ref().is_some_and(|led| led.failure().is_none()) {
                let text = "another restore has just begun";
                return Err(RequestError::Conflict(text.to_owned()));
            }
            *leads = Some(Arc::clone(&led));
        }
        info!(id, back_to = ?led.back_to, keeps_identity, "starting an in-place restore");
        self.host.clock.spawn(Box::pin(Arc::clone(self).lead(led)));
        Ok(id)
    }

    /// Gives up the restore that some broker leads, unless it is decided.
    pub async fn cancel_anywhere(self: &Arc<Self>) -> Reply<()> {
        let reports = self.reports(&Order::Report).await?;
        let Some(leads) = reports.iter().find(|report| report.leads.is_some()) else {
            let text = "no restore is in progress";
            return Err(RequestError::NotFound(text.to_owned()));
        };
        let leading = leads.broker_id;
        self.ask(leading, &Order::Cancel).await.map(|_| ())
    }

    async fn lead(self: Arc<Self>, led: Arc<Led>) {
        let decided = match self.everybody() {
            Ok(brokers) => match self.try_to_decide(&led, &brokers).await {
                Ok(()) => Ok(brokers),
                Err(error) => {
                    let (id, led_by) = (led.id.clone(), Some(self.host.id));
                    // One that is not reached finds out that nobody leads this any more.
                    self.ask_each(&brokers, &Order::Drop { id, led_by }).await;
                    Err(error)
                }
            },
            Err(error) => Err(error),
        };
        match decided {
            Ok(brokers) => {
                let id = led.id.clone();
                info!(id, "restarting all brokers with the restored data");
                let others = brokers.into_iter().filter(|node| *node != self.host.id);
                let others: Vec<u32> = others.collect();
                self.ask_each(&others, &Order::Switch { id }).await;
                self.leave();
            }
            Err(error) => {
                warn!(id = led.id, %error, "the in-place restore was aborted; nothing has changed");
                let mut failure = led.ended.lock();
                *failure = Some(error.to_string());
            }
        }
    }

    /// Gives brokers an order, several times if they do not answer.
    async fn ask_each(self: &Arc<Self>, brokers: &[u32], order: &Order) {
        let all = brokers.iter().map(|broker| async move {
            for _ in 0..TELLINGS {
                match self.ask(*broker, order).await {
                    Err(RequestError::Unavailable(_)) => self.host.clock.sleep(LOOK_INTERVAL).await,
                    _ => return,
                }
            }
        });
        join_all(all).await;
    }

    /// Has everything prepared, gets the promises of all, and decides.
    async fn try_to_decide(self: &Arc<Self>, led: &Led, brokers: &[u32]) -> Reply<()> {
        let (incarnation, undone) = match &led.back_to {
            BackTo::Stored(point) => (self.prepare_all(led, brokers, *point).await?, None),
            BackTo::Before(id) => {
                let before = self.host.disk.incarnation_before(id.clone()).await?;
                let text = || RequestError::NotFound(format!("nothing is kept from before {id}"));
                (hex(before.ok_or_else(text)?), Some(id.clone()))
            }
        };
        led.check_cancelled()?;
        let promise = Order::Promise {
            id: led.id.clone(),
            incarnation,
            decided_by: self.host.id,
            undone,
        };
        self.ask_all(brokers, &promise).await?;
        if self.host.identity.is_some() {
            self.ask_all(brokers, &keep(led)).await?;
        }
        self.check_restorable()?;
        // The decision: if this broker dies before, nobody switches, and if it dies afterwards, all
        // do.
        self.commit(&led.id).await
    }

    async fn prepare_all(
        self: &Arc<Self>,
        led: &Led,
        brokers: &[u32],
        selection: Selection,
    ) -> Reply<String> {
        let prepare = Order::Prepare {
            id: led.id.clone(),
            selection,
            led_by: self.host.id,
            stored_identity: led.options.is_empty && !led.options.restore_identity,
        };
        self.ask_all(brokers, &prepare).await?;
        loop {
            self.host.clock.sleep(LOOK_INTERVAL).await;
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
                RequestError::Conflict(format!("broker {broker} cannot prepare it: {reason}"))
            })?;
            if parts.iter().any(|part| part.stage == PartStage::Preparing) {
                continue;
            }
            let incarnation = parts[0].incarnation.clone();
            if parts.iter().any(|part| part.incarnation != incarnation) {
                let text = "the brokers have prepared different content; restore again";
                return Err(RequestError::Conflict(text.to_owned()));
            }
            return incarnation
                .ok_or_else(|| RequestError::Failed("nothing was prepared".to_owned()));
        }
    }

    /// Lets all brokers delete what was there before a restore.
    pub async fn discard_previous(self: &Arc<Self>, id: &str) -> Reply<()> {
        let reports = self.reports(&Order::ReportKept).await?;
        if !sum_kept(&reports).iter().any(|kept| kept.restore_id == id) {
            let text = format!("nothing is kept from before a restore {id}");
            return Err(RequestError::NotFound(text));
        }
        if let Some(led) = reports.iter().find_map(|report| report.leads.as_ref()) {
            let text = format!("the restore {led} is in progress; try again when it has ended");
            return Err(RequestError::Conflict(text));
        }
        let id = id.to_owned();
        self.reports(&Order::LetGo { id }).await.map(|_| ())
    }
}

/// A restore that all brokers have checked.
struct Plan {
    keeps_identity: bool,
    back_to: BackTo,
    reports: Vec<Report>,
    kept: Vec<PreviousData>,
    notes: Vec<String>,
}

fn keep(led: &Led) -> Order {
    let description = match describe(led.back_to.clone()) {
        ResolvedTarget::Undo { before } => format!("Undo of the restore {before}"),
        ResolvedTarget::Backup { backup_id } => format!("In-place restore to backup {backup_id}"),
        ResolvedTarget::Time { time, .. } => format!("In-place restore to {time}"),
    };
    Order::Keep {
        id: led.id.clone(),
        description,
        keeps_identity: led.keeps_identity,
        restores_erased: led.options.restore_erased,
    }
}

fn sum_kept(reports: &[Report]) -> Vec<PreviousData> {
    let mut all: Vec<PreviousData> = Vec::new();
    for kept in reports.iter().flat_map(|report| &report.kept) {
        match all.iter_mut().find(|one| one.restore_id == kept.restore_id) {
            Some(one) => one.bytes += kept.bytes,
            None => all.push(kept.clone()),
        }
    }
    all.sort_by(|one, other| one.restore_id.cmp(&other.restore_id));
    all
}

/// An id names a folder that operators read. It is above the used ones even if the clock is behind.
fn next_id(now_ms: i64, used: impl Iterator<Item = String>) -> String {
    let used = used.filter_map(|id| id.parse::<Timestamp>().ok());
    let at = used.fold(now_ms, |at, used| at.max(used.as_millisecond() + 1_000));
    let at = Timestamp::from_millisecond(at).unwrap_or_default();
    at.strftime("%Y%m%dT%H%M%SZ").to_string()
}

fn describe(back_to: BackTo) -> ResolvedTarget {
    let Selection { point, timeline } = match back_to {
        BackTo::Before(before) => return ResolvedTarget::Undo { before },
        BackTo::Stored(selection) => selection,
    };
    let time = match point {
        Point::Backup(backup_id) => return ResolvedTarget::Backup { backup_id },
        Point::At(ms) => timestamp(ms.try_into().ok()).unwrap_or_default(),
        Point::Newest | Point::LatestBackup => "now".to_owned(),
    };
    ResolvedTarget::Time { time, timeline }
}
