//! A standby broker's part in role changes: it runs those that it is asked for, executes the steps
//! of the others, and seals its data when the history names it as a member.

mod promotion;
mod switchover;

use std::sync::Arc;
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use skep_admin::layout::Layout;
use skep_admin::standby::{ChangeOutcome, ChangeReport, RoleChange};
use skep_admin::standby_steps::{Point, Report, Step};
use skep_admin::{Promote, Reply, RequestError, Switchover};
use skep_backup::StoreOwner;
use skep_backup::history::{Cause, Head, History, Origin, Timeline, Wanted, other_part};
use skep_blob::BlobRef;
use skep_system::clock::Clock;
use tokio::sync::{Notify, OwnedMutexGuard, watch};
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use crate::standby::follow::problems::of_error;
use crate::standby::sites::cluster::Peers;
use crate::standby::sites::limits::{
    ANSWER_WAIT, HEARTBEAT_REFUSED_PAUSE, POLL, POLL_TIMEOUT, STEP_TIMEOUT, STEP_WAIT,
};
use crate::standby::sites::local::{Local, Planned};
use crate::standby::sites::messages::{Subscription, send};
use crate::standby::sites::quorum::{Quorum, is_at};
use crate::standby::sites::revisions::{Revisions, bounded, random_id};
use crate::standby::sites::watch::lease_ms;

/// The settings of a standby broker.
#[derive(Clone, Debug)]
pub struct SiteOptions {
    /// The name of its cluster.
    pub cluster: String,
    /// Its host and data directory.
    pub place: String,
    /// Identifies its data.
    pub token: String,
    /// The layout with which it has started. A growth adds partitions to it.
    pub layout: Layout,
    /// How far it stays behind.
    pub delay: Duration,
    /// The lease that it observes as a primary.
    pub lease: Option<Duration>,
}

#[derive(Debug, Default)]
struct State {
    change: Option<RoleChange>,
    /// The last point that could not be reached, and why.
    unreached: Option<(Point, String)>,
    /// The timeline for which the data is being sealed.
    joining: Option<Timeline>,
    tasks: Vec<AbortHandle>,
}

/// A broker of a standby site.
pub struct Site {
    revisions: Revisions,
    local: Box<dyn Local>,
    peers: Arc<dyn Peers>,
    options: SiteOptions,
    state: Mutex<State>,
    /// Held while this broker runs a role change.
    changing: Arc<tokio::sync::Mutex<()>>,
    /// Held while it moves to a point.
    moving: Arc<tokio::sync::Mutex<()>>,
    /// Whether a promotion waits for a switchover to give way.
    preempted: watch::Sender<bool>,
    released: Notify,
}

impl std::fmt::Debug for Site {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Site").finish_non_exhaustive()
    }
}

/// The latest response to the request for a role change.
type Response = watch::Sender<ChangeReport>;

/// The current timeline, if a promotion or switchover has begun it with one of these brokers.
fn joined<'a>(history: &'a History, tokens: &[String]) -> Option<&'a Timeline> {
    let first = history.first_of(&history.current()?.log)?;
    (first.fences() && tokens.iter().any(|token| first.members.contains(token))).then_some(first)
}

fn refused(reason: impl std::fmt::Display) -> RequestError {
    RequestError::Conflict(format!("This site stays a standby: {reason}"))
}

impl Site {
    /// For a store that is opened for writing. Only role changes and a subscription write to it.
    pub fn new(
        store: BlobRef,
        follower: impl Local,
        peers: Arc<dyn Peers>,
        clock: Arc<dyn Clock>,
        options: SiteOptions,
    ) -> Arc<Site> {
        Arc::new(Site {
            revisions: Revisions { store, clock },
            local: Box::new(follower),
            peers,
            options,
            state: Mutex::default(),
            changing: Arc::default(),
            moving: Arc::default(),
            preempted: watch::Sender::new(false),
            released: Notify::new(),
        })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// The role change that this broker runs, or its last failed one.
    pub fn change(&self) -> Option<RoleChange> {
        self.state().change.clone()
    }

    /// Ends the background tasks where they are, as the end of the process does.
    pub fn stop(&self) {
        self.state().tasks.drain(..).for_each(|task| task.abort());
    }

    fn spawn<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> tokio::task::JoinHandle<T> {
        let task = tokio::spawn(work);
        let tasks = &mut self.state().tasks;
        tasks.retain(|task| !task.is_finished());
        tasks.push(task.abort_handle());
        task
    }

    /// Makes this site the primary. It continues if the caller stops waiting.
    pub async fn promote(self: &Arc<Self>, request: Promote) -> Reply<ChangeReport> {
        let wanted = self.wanted(&request)?;
        let response = Response::default();
        if request.dry_run {
            Box::pin(self.run_promotion(&request, wanted, &response)).await?;
            return Ok(response.borrow().clone());
        }
        // The primary may have failed in the middle of a switchover.
        self.preempted.send_replace(true);
        let turn = timeout(STEP_TIMEOUT, Arc::clone(&self.changing).lock_owned()).await;
        let (site, latest) = (Arc::clone(self), response.subscribe());
        let work = async move { site.run_promotion(&request, wanted, &response).await };
        self.start(turn.ok(), latest, Box::pin(work)).await
    }

    /// Exchanges the roles with the primary. It continues if the caller stops waiting.
    pub async fn switchover(self: &Arc<Self>, request: Switchover) -> Reply<ChangeReport> {
        let response = Response::default();
        if request.dry_run {
            Box::pin(self.run_switchover(&request, &response)).await?;
            return Ok(response.borrow().clone());
        }
        let turn = Arc::clone(&self.changing).try_lock_owned();
        let (site, latest) = (Arc::clone(self), response.subscribe());
        let work = async move { site.run_switchover(&request, &response).await };
        self.start(turn.ok(), latest, Box::pin(work)).await
    }

    /// Runs a role change in the background, and responds when it ends or takes long.
    async fn start(
        self: &Arc<Self>,
        turn: Option<OwnedMutexGuard<()>>,
        latest: watch::Receiver<ChangeReport>,
        work: impl Future<Output = Reply<()>> + Send + 'static,
    ) -> Reply<ChangeReport> {
        let busy = "Another role change is in progress: see 'skep standby status'";
        let turn = turn.ok_or_else(|| RequestError::Conflict(busy.to_owned()))?;
        let (site, change_id) = (Arc::clone(self), random_id());
        self.preempted.send_replace(false);
        self.state().change = Some(RoleChange {
            change_id: change_id.clone(),
            step: "checking the brokers and the backup store".to_owned(),
            failure_reason: None,
        });
        let (done, result) = tokio::sync::oneshot::channel();
        self.spawn(async move {
            let result = work.await;
            if let (Err(error), Some(change)) = (&result, &mut site.state().change) {
                warn!(%error, "the role change has not completed");
                match error {
                    RequestError::Lost(unknown) => change.step.clone_from(unknown),
                    _ => change.failure_reason = Some(error.to_string()),
                }
            }
            // The brokers restart after the release, so the response comes first.
            let _ = done.send(result);
            drop(turn);
            site.gather(Step::Release).await;
        });
        if let Ok(result) = timeout(ANSWER_WAIT, result).await {
            result.map_err(|_| RequestError::Lost("The broker is stopping".to_owned()))??;
        }
        Ok(ChangeReport {
            outcome: ChangeOutcome::Started,
            change_id: Some(change_id),
            ..latest.borrow().clone()
        })
    }

    fn progress(&self, step: &str) {
        let mut state = self.state();
        let change = state.change.get_or_insert_default();
        if change.step != step {
            info!("role change: {step}");
            step.clone_into(&mut change.step);
        }
    }

    async fn gather(&self, step: Step) -> Quorum<'_> {
        Quorum::gather(&*self.peers, &self.options.layout, step).await
    }

    async fn plan(&self, wanted: Wanted) -> Result<Planned, String> {
        bounded(async {
            self.local
                .plan(wanted)
                .await
                .map_err(|error| of_error(&error))
        })
        .await
    }

    /// Says so if this site has a lease that its primary does not observe.
    pub fn lease_problem(&self, history: &History) -> Option<String> {
        (self.options.lease.is_some() && history.current()?.lease_ms == 0).then(|| {
            "The lease is not in effect: zeebe.broker.standby.lease is set here, but not on the primary, so both sites may accept commands after a promotion".to_owned()
        })
    }

    /// What is lost when this site's settings replace the primary's.
    fn consequences(&self, history: &History, planned: &Planned) -> Vec<String> {
        let own = self.local.report().point;
        let new = own.map_or(0, |own| self.origin(&own).partition_count);
        let old = planned.point.partition_count;
        let mut notes = Vec::new();
        if new > old {
            notes.push(format!(
                "The number of partitions grows from {old} to {new}, which cannot be reversed"
            ));
        }
        if self.options.lease.is_none() && history.current().is_some_and(|one| one.lease_ms > 0) {
            notes.push("Unlike the old primary, this site will run without a lease: zeebe.broker.standby.lease is not set here".to_owned());
        }
        notes
    }

    fn origin(&self, point: &Point) -> Origin {
        Origin {
            backup_id: point.backup_id,
            cut: point.cut,
            from: Some(point.log.clone()),
            partition_count: (self.options.layout.partition_count()).max(point.partition_count),
        }
    }

    /// A timeline of this site, and its owner.
    fn timeline(
        &self,
        cause: Cause,
        log: String,
        point: &Point,
        members: Vec<String>,
    ) -> (Timeline, StoreOwner) {
        let timeline = Timeline {
            origin: Some(self.origin(point)),
            incarnation: Some(log.clone()),
            members,
            lease_ms: lease_ms(self.options.lease),
            ..Timeline::new(cause, &log, self.revisions.clock.now_ms())
        };
        let owner = StoreOwner {
            cluster: self.options.cluster.clone(),
            key: log,
            place: self.options.place.clone(),
            revision: None,
        };
        (timeline, owner)
    }

    /// Executes a step for the broker that runs a role change.
    pub async fn answer(self: &Arc<Self>, step: Step) -> Reply<Report> {
        let is_free = self.state().joining.is_none();
        match &step {
            // A long rebase delays the hold, but must not cost the broker its membership.
            Step::Hold if is_free => drop(timeout(STEP_WAIT, self.local.hold()).await),
            Step::Reach(point) if is_free => drop(timeout(STEP_WAIT, self.approach(point)).await),
            Step::Report | Step::Hold | Step::Reach(_) => {}
            Step::Release => self.released.notify_one(),
            Step::Seal {
                point,
                log,
                members,
                keeps_identity,
            } => {
                let (mut timeline, _) =
                    self.timeline(Cause::Promotion, log.clone(), point, members.clone());
                timeline.kept_identity = keeps_identity.then(|| log.clone());
                let is_able =
                    is_at(&self.local.report(), point) && members.contains(&self.options.token);
                if !is_able || self.state().joining.get_or_insert(timeline).log != *log {
                    let reason =
                        "it has left the restore point, or takes part in another promotion";
                    return Err(RequestError::Conflict(reason.to_owned()));
                }
            }
        }
        let mut report = self.local.report();
        report.token.clone_from(&self.options.token);
        if let Step::Reach(point) = &step {
            let unreached = self.state().unreached.clone();
            report.problem = unreached.filter(|(at, _)| at == point).map(|(_, why)| why);
            if !is_free {
                report.problem = Some("it is becoming a primary".to_owned());
            }
        }
        Ok(report)
    }

    /// Makes one attempt to reach a point, which outlasts the caller.
    async fn approach(self: &Arc<Self>, point: &Point) {
        let (turn, ()) =
            tokio::join!(biased; Arc::clone(&self.moving).lock_owned(), self.local.hold());
        if is_at(&self.local.report(), point) {
            return;
        }
        let (site, point) = (Arc::clone(self), point.clone());
        let attempt = self.spawn(async move {
            site.state().unreached = match site.local.go_to(&site.origin(&point)).await {
                Ok(true) => None,
                Ok(false) => Some((point, "objects are missing in the backup store".to_owned())),
                Err(error) => Some((point, error.to_string())),
            };
            drop(turn);
        });
        // The report shows the result.
        let _ = attempt.await;
    }

    /// Returns when the data is sealed, so that the broker can restart as a primary.
    pub async fn run(&self) {
        tokio::select! {
            biased;
            () = self.await_seal() => {}
            () = self.subscribe() => {}
        }
    }

    /// Asks a primary that does not know of this standby to resume its heartbeats.
    async fn subscribe(&self) {
        loop {
            sleep(POLL).await;
            if self.local.misses_heartbeats()
                && let Some(point) = self.local.report().point
            {
                if let Err(error) = send(&*self.revisions.store, &point.log, Subscription {}).await
                {
                    warn!(
                        error,
                        "the idle primary writes no heartbeats and cannot be asked for them, so the reported lag grows. If it is running, set zeebe.broker.standby.enabled=true there"
                    );
                }
                sleep(HEARTBEAT_REFUSED_PAUSE).await;
            }
        }
    }

    async fn await_seal(&self) {
        let mut own_read = Head::default();
        let mut first_seen = (String::new(), Instant::now());
        loop {
            let is_released = timeout(POLL / 4, self.released.notified()).await.is_ok();
            let unrecorded = self.state().joining.clone().filter(|one| one.number == 0);
            if is_released
                && unrecorded.is_none()
                && let Ok(Ok(head)) = timeout(POLL_TIMEOUT, self.revisions.head()).await
            {
                own_read = head;
            }
            let followed = self
                .local
                .head()
                .filter(|head| head.revision >= own_read.revision);
            let history = &followed.as_ref().unwrap_or(&own_read).history;
            let mut recorded = joined(history, std::slice::from_ref(&self.options.token));
            // The follower reports a failure.
            if let Some(own) = recorded
                && bounded(self.local.has_run(own)).await != Ok(false)
            {
                recorded = None;
            }
            let joining = {
                let mut state = self.state();
                state.joining.take_if(|one| one.number > 0);
                state.joining = state.joining.take().or(recorded.cloned());
                state.joining.clone()
            };
            let Some(timeline) = joining else {
                if is_released {
                    self.local.release();
                }
                continue;
            };
            if first_seen.0 != timeline.log {
                // A primary without the key renews its lease until it sees the marker.
                if !history.lease_to_await(&timeline).is_zero()
                    && let Err(error) =
                        bounded(other_part::mark(&*self.revisions.store, history)).await
                {
                    self.progress(&format!("retrying to fence the old primary: {error}"));
                    continue;
                }
                if timeline.number > 0 {
                    // It also confirms this site's data at a start without the key.
                    // Without a lease, a failure only delays the marker until this site runs.
                    let marking = bounded(other_part::mark(&*self.revisions.store, history));
                    let _ = timeout(POLL_TIMEOUT, marking).await;
                }
                first_seen = (timeline.log.clone(), Instant::now());
            }
            if first_seen.1.elapsed() < history.lease_to_await(&timeline) {
                self.progress("waiting for the old primary's lease to expire");
                continue;
            }
            match self.local.seal(&timeline).await {
                Ok(true) => break,
                Ok(false) => self.progress("waiting for objects in the backup store"),
                Err(error) => self.progress(&format!("retrying to seal the data: {error}")),
            }
        }
        self.progress("restarting as a primary");
        // This broker may have read the commit before the change that it runs has responded.
        let _ = timeout(STEP_WAIT, self.changing.lock()).await;
    }
}
