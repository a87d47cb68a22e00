//! What every broker of a primary does about the other site: it obeys the history, renews its
//! lease, and becomes a standby when it is superseded. The coordinator also answers requests for a
//! switchover, closes the log, and writes the heartbeat.
//!
//! **Invariant**: a fence is lifted only on a revision that names it, so a stale read lifts none.

mod beat;
mod poll;

use std::sync::Arc;
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use skep_admin::standby::{ChangeOutcome, ChangeReport, SiteRole, StandbyStatus};
use skep_admin::{Reply, RequestError};
use skep_backup::history::{Cause, Head, History, Planner, Search, Timeline, other_part};
use skep_backup::{BackupError, RetryPolicy};
use skep_blob::{BlobRef, refuse_if_sealed};
use skep_protocol::Fence;
use skep_system::clock::Clock;
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use crate::standby::sites::cluster::{Primary, SUPERSEDED};
use crate::standby::sites::handover::{hand_over, open_handover};
use crate::standby::sites::limits::{
    CLOSE_PAUSE, POLL, POLL_TIMEOUT, RELIST_INTERVAL, STORE_TIMEOUT, SWITCHOVER_TIMEOUT_MAX,
};
use crate::standby::sites::messages::{Refusal, Request, peek};
use crate::standby::sites::revisions::{Revisions, active, bounded};

const ISOLATED: &str = "This copy is fenced, because a standby has replaced its original. Its own work is in no archive, so it keeps its data. To set that aside and become a standby, run 'skep standby rejoin --force'";

/// The settings of a primary broker.
#[derive(Clone, Copy, Debug, Default)]
pub struct WatchOptions {
    /// How long it may work after it has last read the history; `None` for no limit.
    pub lease: Option<Duration>,
    /// How often an idle cluster writes the heartbeat; `None` for never.
    pub heartbeat_interval: Option<Duration>,
    /// Its access checks, for [`Timeline::protection`].
    pub protection: u8,
    /// Without the continuous backup, it is fenced like any other, but cannot change its role.
    pub lacks_archive: bool,
}

#[derive(Debug, Default)]
struct State {
    head: Arc<Head>,
    log: Option<String>,
    lease: Option<Duration>,
    /// The timeline that has had this broker's settings. They are recorded only once, so that
    /// brokers with different settings do not take turns: the one that started last decides.
    announced: Option<u32>,
    /// The last request for a switchover that was answered.
    answered: String,
    /// A fence of another process, and when it was first seen.
    foreign: Option<(u64, Instant)>,
    /// The unencrypted history, for a broker with a key.
    plain: Option<Head>,
    /// Whether the store may have encrypted objects.
    has_encrypted: bool,
    /// Whether only a history that this broker cannot write supersedes its log.
    is_superseded_elsewhere: bool,
    /// The number of timelines whose superseded logs are marked.
    marked: usize,
    /// The last revision that was checked for a lost successor.
    repaired: Option<u32>,
    is_demoted: bool,
    read_failure: Option<String>,
    duty_failure: Option<String>,
}

/// Keeps a primary broker in line with the history of its backup store.
pub struct Watch {
    revisions: Revisions,
    primary: Arc<dyn Primary>,
    options: WatchOptions,
    /// When the history was last listed. The lock keeps reads in order.
    listed: tokio::sync::Mutex<Option<Instant>>,
    state: Mutex<State>,
}

impl std::fmt::Debug for Watch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Watch").finish_non_exhaustive()
    }
}

/// The fence that the history prescribes for a log.
fn fence_of(history: &History, log: &str) -> Option<Fence> {
    if history.successor_of(log).is_some() {
        return Some(SUPERSEDED);
    }
    if let Some(open) = open_handover(history, log) {
        return Some(Fence::at(open.fence));
    }
    let own = history.all().iter().filter(|one| one.log == log);
    own.filter_map(|one| Some(Fence::lifted(one.handover.as_ref()?.fence)))
        .max()
}

/// A lease as the history records it.
pub(super) fn lease_ms(lease: Option<Duration>) -> u64 {
    lease.map_or(0, |lease| lease.as_millis().try_into().unwrap_or(u64::MAX))
}

impl Watch {
    /// For a store without the ownership guard. A configured lease starts expired.
    pub fn new(
        store: BlobRef,
        primary: Arc<dyn Primary>,
        clock: Arc<dyn Clock>,
        options: WatchOptions,
    ) -> Arc<Watch> {
        primary.set_lease(options.lease.map(|_| Instant::now()));
        Arc::new(Watch {
            revisions: Revisions { store, clock },
            primary,
            options,
            listed: tokio::sync::Mutex::default(),
            state: Mutex::new(State {
                lease: options.lease,
                ..State::default()
            }),
        })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    fn view(&self) -> Option<(Arc<Head>, String)> {
        let state = self.state();
        let log = state.log.clone().filter(|_| !state.is_superseded_elsewhere);
        Some((Arc::clone(&state.head), log?))
    }

    /// The access checks of the current timeline, as last read.
    pub fn recorded_protection(&self) -> u8 {
        self.state()
            .head
            .history
            .current()
            .map_or(0, |it| it.protection)
    }

    /// Runs until it is dropped.
    pub async fn run(self: Arc<Self>) {
        let working = async {
            loop {
                let failure = Box::pin(self.work()).await.err();
                let before = std::mem::replace(&mut self.state().duty_failure, failure.clone());
                if let Some(failure) = failure.filter(|_| before.is_none()) {
                    warn!("{failure}");
                }
                sleep(POLL).await;
            }
        };
        tokio::join!(biased; self.poll(), working, self.beat());
    }

    /// Reads the history once, and applies it to the fence and the lease.
    pub async fn look(&self) {
        self.look_within(RELIST_INTERVAL).await;
    }

    /// The same, without listing a history that was listed within this time and is unchanged.
    async fn look_within(&self, age: Duration) {
        let mut listed = self.listed.lock().await;
        let started = Instant::now();
        let is_fresh = listed.is_some_and(|at| at.elapsed() < age);
        if !is_fresh || timeout(POLL_TIMEOUT, self.is_unchanged()).await != Ok(true) {
            match self.revisions.head().await {
                Ok(head) => self.state().head = Arc::new(head),
                Err(error) => {
                    self.state().read_failure = Some(error);
                    return self.look_without_key().await;
                }
            }
            *listed = Some(started);
        }
        let head = Arc::clone(&self.state().head);
        let Some(log) = self.primary.log(&head.history).await else {
            self.state().read_failure = None;
            return;
        };
        self.state().log = Some(log.clone());
        let fence = fence_of(&head.history, &log);
        if let Some(fence) = fence.filter(|fence| *fence >= self.primary.fence()) {
            self.primary.raise(fence);
        }
        let own = head.history.last_of(&log);
        let successor = head.history.successor_of(&log);
        let elsewhere = match successor {
            None => bounded(self.look_at_other_part(&log, is_fresh)).await,
            Some(_) => Ok(false),
        };
        self.state().read_failure = elsewhere.clone().err();
        match elsewhere {
            Ok(false) => self.state().is_superseded_elsewhere = false,
            Ok(true) => return self.obey_other_part(),
            Err(_) => return,
        }
        match successor {
            None => self.renew(own, started),
            Some(_) if self.primary.is_isolated() => {}
            Some(successor)
                if !self.options.lacks_archive && own.is_some_and(|own| own.retired) =>
            {
                self.demote(own, successor, false)
            }
            Some(_) => {}
        }
    }

    /// Whether a site with other encryption settings has taken over.
    async fn look_at_other_part(&self, log: &str, is_fresh: bool) -> Result<bool, BackupError> {
        let store = &*self.revisions.store;
        if !is_fresh {
            let has_encrypted = store.sealed().is_some() || refuse_if_sealed(store).await.is_err();
            self.state().has_encrypted = has_encrypted;
        }
        let has_lease = self.state().lease.is_some();
        if !has_lease && !self.state().has_encrypted {
            return Ok(false);
        }
        let mut known = self.state().plain.take().filter(|_| is_fresh);
        let polled = timeout(POLL_TIMEOUT, other_part::poll(store, log, &mut known)).await;
        let result = match polled {
            Ok(result) => result,
            Err(_) => other_part::poll(store, log, &mut known).await,
        };
        self.state().plain = known;
        result
    }

    /// The history may be unreadable because this broker's key is wrong or was removed.
    async fn look_without_key(&self) {
        let (store, head) = (&*self.revisions.store, Arc::clone(&self.state().head));
        let looking = async {
            let log = self.primary.log(&head.history).await?;
            let is_news = head.history.successor_of(&log).is_none();
            Some(
                is_news
                    && (other_part::is_marked(store, &log).await.ok()?
                        || other_part::supersedes(store, &log).await.ok()?),
            )
        };
        if store.sealed().is_some()
            && timeout(POLL_TIMEOUT, Box::pin(looking)).await == Ok(Some(true))
        {
            self.obey_other_part();
        }
    }

    fn obey_other_part(&self) {
        self.primary.raise(SUPERSEDED);
        if !std::mem::replace(&mut self.state().is_superseded_elsewhere, true) {
            warn!("{}", other_part::ADVICE);
        }
    }

    async fn is_unchanged(&self) -> bool {
        let (store, head) = (&*self.revisions.store, Arc::clone(&self.state().head));
        let has_lease = self.state().lease.is_some();
        // A directory that is no longer mounted has no next revision either.
        let previous = Head {
            revision: head.revision.saturating_sub(1),
            history: History::default(),
        };
        matches!(head.is_outdated(store).await, Ok(false))
            && (!has_lease || matches!(previous.is_outdated(store).await, Ok(true)))
    }

    fn renew(&self, own: Option<&Timeline>, started: Instant) {
        let recorded = own.map(|own| Duration::from_millis(own.lease_ms));
        let recorded = recorded.filter(|lease| !lease.is_zero());
        let lease = recorded.into_iter().chain(self.options.lease).min();
        self.state().lease = lease;
        // A promotion waits only for a recorded lease. Another broker may have switched it off.
        let is_announced = own.is_some_and(|own| Some(own.number) == self.state().announced);
        if lease.is_none() || recorded.is_some() || is_announced {
            self.primary
                .set_lease(lease.and_then(|lease| started.checked_add(lease)));
        }
    }

    fn demote(&self, own: Option<&Timeline>, successor: &Timeline, keeps_data: bool) {
        if !std::mem::replace(&mut self.state().is_demoted, true) {
            info!(timeline = successor.number, "this broker becomes a standby");
            let is_switchover = successor.cause == Cause::Switchover;
            let handed = own.filter(|own| is_switchover && own.number + 1 == successor.number);
            let fence = handed.and_then(|own| Some(own.handover.as_ref()?.fence));
            self.primary.demote(successor, fence, keeps_data);
        }
    }

    /// Does what the last read of the history calls for.
    async fn work(&self) -> Result<(), String> {
        let Some((head, log)) = self.view() else {
            return Ok(());
        };
        let history = &head.history;
        if history.successor_of(&log).is_some() {
            if self.options.lacks_archive {
                return Ok(());
            }
            if self.primary.is_isolated() {
                return Err(ISOLATED.to_owned());
            }
            return self.retire(&log, history.last_of(&log)).await.map_err(|reason| {
                format!("This cluster cannot become a standby yet: {reason}. To continue regardless, run 'skep standby rejoin --force'")
            });
        }
        if let Some(open) = open_handover(history, &log) {
            let aborted = self.abort(&log, open.fence).await;
            return aborted
                .map_err(|error| format!("An unfinished switchover cannot be aborted: {error}"));
        }
        if active(history, &log).is_none() {
            let repaired = self.repair(&log, head.revision).await;
            repaired.map_err(|error| format!("The history cannot be checked: {error}"))?;
        }
        // A lease from the time of the continuous backup binds it until it is withdrawn.
        let has_duties = !self.options.lacks_archive || self.state().lease.is_some();
        let has_other_checks = history
            .current()
            .is_some_and(|it| it.protection != self.options.protection);
        if !owns(history, &log) || !(has_duties || has_other_checks) {
            return Ok(());
        }
        let announced = self.announce(&log, history.current()).await;
        announced.map_err(|error| {
            format!(
                "The lease and the access checks cannot be recorded in the backup store: {error}"
            )
        })?;
        if !self.options.lacks_archive
            && self.primary.coordinates()
            && !self.primary.fence().is_on()
        {
            self.answer(&log).await;
        }
        if self.state().marked != history.all().len() {
            let marked = bounded(other_part::mark(&*self.revisions.store, history)).await;
            marked.map_err(|error| {
                format!("A former primary without the encryption key would not be fenced: {error}")
            })?;
            self.state().marked = history.all().len();
        }
        Ok(())
    }

    /// Writes the revision again that made this cluster the owner, if it was deleted or damaged.
    async fn repair(&self, log: &str, revision: u32) -> Result<(), String> {
        if self.state().repaired == Some(revision) {
            return Ok(());
        }
        let mut recorded = self.revisions.read().await?;
        let is_owner = recorded
            .owner
            .as_ref()
            .is_some_and(|it| it.key == log && it.revision.is_some());
        if is_owner
            && recorded.head().revision == revision
            && active(&recorded.history, log).is_some()
        {
            warn!(
                revision,
                "the history lacks this cluster's timeline, and is repaired"
            );
            bounded(recorded.amend(&*self.revisions.store, &RetryPolicy::never())).await?;
        }
        self.state().repaired = Some(revision);
        Ok(())
    }

    /// Records the settings that a standby must know.
    async fn announce(&self, log: &str, own: Option<&Timeline>) -> Result<(), String> {
        let settings = (lease_ms(self.options.lease), self.options.protection);
        let number = own.map(|own| own.number);
        if own.map_or((0, 0), |own| (own.lease_ms, own.protection)) == settings {
            self.state().announced = number;
        } else if number.is_none() || number != self.state().announced {
            let recording = self.revisions.amend(log, |head, own| {
                if active(&head.history, log).is_some() {
                    (own.lease_ms, own.protection) = settings;
                }
            });
            let recorded = recording.await?;
            self.state().announced = active(&recorded.history, log).map(|own| own.number);
            self.look().await;
        }
        Ok(())
    }

    async fn answer(&self, log: &str) {
        let store = &*self.revisions.store;
        let Some(request) = peek::<Request>(store, log).await else {
            return;
        };
        let last = std::mem::replace(&mut self.state().answered, request.id.clone());
        if last != request.id && peek::<Refusal>(store, &request.id).await.is_none() {
            hand_over(&self.revisions, &*self.primary, log, &request).await;
            self.look().await;
        }
    }

    /// Aborts a handover that this process is not running. The write excludes the commit, so it is
    /// always safe; other brokers than the coordinator only wait in order not to disturb it.
    async fn abort(&self, log: &str, fence: u64) -> Result<(), String> {
        let seen = self.state().foreign.filter(|(seen, _)| *seen == fence);
        let since = seen.map_or_else(Instant::now, |(_, since)| since);
        self.state().foreign = Some((fence, since));
        if self.primary.coordinates() || since.elapsed() > SWITCHOVER_TIMEOUT_MAX {
            let aborting = self.revisions.amend(log, |head, own| {
                let open = open_handover(&head.history, log);
                if let Some(handover) = &mut own.handover {
                    handover.aborted |= open.is_some_and(|open| open.fence == fence);
                }
            });
            aborting.await?;
            self.look().await;
        }
        Ok(())
    }

    /// Saves the last work of a superseded cluster. No broker leaves before that is recorded,
    /// because the others need it for a quorum.
    async fn retire(&self, log: &str, own: Option<&Timeline>) -> Result<(), String> {
        if !self.primary.coordinates() || own.is_some_and(|own| own.retired) {
            return Ok(());
        }
        if own.is_none_or(|own| own.closed.is_none()) {
            if self.state().duty_failure.is_some() {
                sleep(CLOSE_PAUSE).await;
            }
            self.close(log).await?;
        }
        self.primary.exported().await?;
        self.revisions
            .amend(log, |_, own| own.retired = true)
            .await?;
        self.look().await;
        Ok(())
    }

    async fn close(&self, log: &str) -> Result<(), String> {
        let drained = timeout(STORE_TIMEOUT, self.primary.drain(SUPERSEDED)).await;
        let cut = drained.map_err(|_| "its last work is not archived yet")??.0;
        let search = Search::any(self.revisions.clock.now_ms(), RetryPolicy::never());
        let recorded = self.revisions.read().await?;
        let mut planner = Planner::new(&*self.revisions.store, recorded, search);
        let coverage = bounded(planner.coverage(log)).await?;
        let coverage =
            coverage.ok_or("its last work cannot be restored, because it has no backup")?;
        if coverage.is_base || coverage.time_ms < cut.unsigned_abs() {
            let gap = coverage.gap.map(|gap| format!(", because {gap}"));
            return Err(format!(
                "its last work cannot be restored{}",
                gap.unwrap_or_default()
            ));
        }
        self.revisions
            .amend(log, |_, own| own.closed = own.closed.or(Some(cut)))
            .await?;
        Ok(())
    }

    /// The role of this broker, without its id. `active` only means that it is not fenced, and that
    /// the store is not known to be another cluster's.
    pub fn status(&self) -> StandbyStatus {
        let fence = self.primary.fence();
        let state = self.state();
        let (history, log) = (&state.head.history, state.log.as_deref());
        let own = log.and_then(|log| history.last_of(log));
        let mut problems = Vec::from_iter(state.duty_failure.clone());
        if state.is_superseded_elsewhere {
            problems.push(other_part::ADVICE.to_owned());
        } else if let Some(error) = &state.read_failure {
            problems.push(format!(
                "The history cannot be read, so this broker would not see a promotion: {error}"
            ));
        } else if self.options.lease.is_some() && own.is_none_or(|own| own.lease_ms == 0) {
            problems.push("The lease is not recorded in the backup store. The cluster must own the store, and all brokers need the same zeebe.broker.standby.lease".to_owned());
        }
        if fence == SUPERSEDED && problems.is_empty() {
            problems.push("Another site has taken over. This cluster becomes a standby when the leader of partition 1 has found its last work archived and exported".to_owned());
        }
        let is_owner = log.map_or(history.current().is_none(), |log| owns(history, log));
        if !is_owner && !fence.is_on() {
            problems.push("This cluster does not own its backup store, so nothing of it reaches a backup or a standby. If another site is the primary, stop this one, and start it with new data directories and zeebe.broker.standby.enabled=true".to_owned());
        }
        StandbyStatus {
            role: match fence.is_on() {
                true => SiteRole::Fenced,
                false => SiteRole::Primary,
            },
            active: !fence.is_on() && is_owner,
            timeline: own.map(|own| own.number),
            lease_ms: state.lease.map(|lease| lease_ms(Some(lease))),
            problems,
            ..StandbyStatus::default()
        }
    }

    /// With `force`, makes this superseded broker a standby now, and keeps its data aside.
    /// Otherwise it only says what prevents the automatic change.
    pub fn rejoin(&self, force: bool) -> Reply<ChangeReport> {
        if self.state().is_superseded_elsewhere {
            return Err(RequestError::Conflict(other_part::ADVICE.to_owned()));
        }
        let (head, log) = self.view().unwrap_or_default();
        let Some(successor) = head.history.successor_of(&log) else {
            return Err(RequestError::Conflict(match &self.state().read_failure {
                Some(error) => format!("The history of the backup store cannot be read: {error}"),
                None => "No other site has taken over from this cluster. To exchange the roles, run 'skep standby switchover' on the standby".to_owned(),
            }));
        };
        if force {
            self.demote(head.history.last_of(&log), successor, true);
        } else if let Some(failure) = self.state().duty_failure.clone() {
            return Err(RequestError::Conflict(failure));
        }
        Ok(ChangeReport {
            outcome: ChangeOutcome::Started,
            notes: Vec::from_iter(force.then(|| "Unarchived work will not be archived or listed. The old data stays in set-aside/ in each data directory, until you delete it".to_owned())),
            ..ChangeReport::default()
        })
    }
}

/// Whether a cluster with a key owns the store. One of an earlier release has no revision yet.
fn owns(history: &History, log: &str) -> bool {
    history.current().is_none() || active(history, log).is_some()
}
