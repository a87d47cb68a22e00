//! Runs the steps of `skep_ownership`: in the background, and before a use of the store if the facts
//! may have changed.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use skep_admin::{Ownership, WriterStatus};
use skep_backup::history::WriterSession;
use skep_backup::{BackupError, StoreOwner};
use skep_blob::BlobError;
use skep_ownership::{Action, Admission, Comparison, Decision, Request, State, step};
use skep_system::backoff::Backoff;
use skep_system::clock::now_ms;
use tokio::time::{Instant, sleep, timeout};
use tracing::{debug, warn};

use super::observe::{Observation, Stored};
use super::turns::Turns;
use super::{OwnedStore, Predecessor};
use crate::store::activation::STORE_TIMEOUT;
use crate::store::session::POLLS;

/// How long a decision is valid without a request: the owner changes rarely.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// How long a refusal is valid; its cause may be resolved soon.
const REFUSAL_INTERVAL: Duration = Duration::from_secs(1);
/// How long clients and exporters wait for one read or action, before they continue as in an outage.
const PATIENCE: Duration = Duration::from_secs(5);
/// A store that takes longer to show its register counts as unreachable.
const REGISTER_TIMEOUT: Duration = Duration::from_secs(10);
/// Limits one attempt, which may list all backups.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(120);
/// How often a waiting broker compares its view of the cluster, in memory.
const VIEW_PAUSE: Duration = Duration::from_millis(50);
/// How often a new data directory asks a store that cannot be read, and one that has backups: the
/// brokers that it waits for may be removed meanwhile.
const UNCHECKED_PAUSES: [Duration; 2] = [Duration::from_secs(2), Duration::from_secs(20)];
/// Limits the actions of one attempt, other than pauses. Only conflicts need more than ten.
const ACTIONS_MAX: u32 = 64;

/// The end of the last attempt.
#[derive(Clone, Debug)]
pub(super) struct Outcome {
    /// When its facts were last confirmed.
    at: Instant,
    session: WriterSession,
    pub comparison: Comparison,
    pub failure: Option<BlobError>,
    pub owner: Option<StoreOwner>,
    pub fork: Option<u32>,
    pub predecessor: Predecessor,
}

impl OwnedStore {
    pub(super) async fn read_session(&self, age: Duration) -> Result<WriterSession, BackupError> {
        // A connection may outlast its peer, so only responses count.
        let has_quorum = || Box::pin(async { self.is_quorum(self.hear_peers().await.len() + 1) });
        self.sessions.read(age, has_quorum).await
    }

    /// The revision of the session at which this broker last found its cluster to be the owner.
    pub(super) fn settled_at(&self) -> u64 {
        let outcome = self
            .outcome()
            .clone()
            .filter(|_| self.permit.borrow().state == State::Owner);
        outcome.map_or(0, |it| it.session.revision)
    }

    /// The age of the last outcome, unless this broker has learnt something since. A failure is not
    /// kept: its cause may have been removed just now.
    fn age(&self) -> Option<Duration> {
        let outcome = self.outcome().clone()?;
        let is_valid = outcome.session == self.sessions.current()
            && outcome.comparison == self.continuity.comparison()
            && outcome.failure.is_none();
        is_valid.then(|| outcome.at.elapsed())
    }

    /// Updates the permit, unless it was confirmed within this time.
    pub(super) async fn refresh(&self, valid_for: Duration) {
        let called = Instant::now();
        let is_valid = || match self.permit().state {
            State::Superseded => true,
            State::Owner => self.age().is_some_and(|age| age < valid_for),
            state if state.is_decided() && self.age().is_some_and(|age| age < REFUSAL_INTERVAL) => {
                true
            }
            // Callers share the attempt that they have waited for.
            _ => self.outcome().as_ref().is_some_and(|it| it.at > called),
        };
        if is_valid() {
            return;
        }
        let _turn = self.turn.lock().await;
        if !is_valid() && !self.confirm_owner().await {
            self.attempt(None).await;
        }
    }

    /// Whether an owner still is one. A promotion changes the owner before the session.
    async fn confirm_owner(&self) -> bool {
        if self.permit().state != State::Owner || self.age().is_none() {
            return false;
        }
        match self.stated_owner().await {
            // The next check repeats it.
            Ok(Some(owner)) if self.key().as_ref() == Some(&owner.key) => {
                drop(self.publish_floor().await)
            }
            // An unavailable store has not changed its owner; the call itself reports the problem.
            Err(error) if error.is_transient() => {}
            _ => return false,
        }
        self.outcome()
            .iter_mut()
            .for_each(|it| it.at = Instant::now());
        true
    }

    /// Takes steps until a state lasts. The caller has the turn.
    async fn attempt(&self, request: Option<Request>) {
        if self.is_read_only() && !self.view().is_unchecked {
            return;
        }
        let (before, pending) = (self.permit().state, *self.request.borrow());
        let result = Box::pin(self.steps(request.or(pending))).await;
        self.sessions.withdraw_probe();
        match result {
            Ok((seen, state)) => {
                let is_party =
                    state == State::Owner || state == State::Isolated && seen.has_branch();
                *self.outcome() = Some(Outcome {
                    at: Instant::now(),
                    comparison: seen.facts.cluster.comparison,
                    session: seen.session,
                    failure: None,
                    predecessor: seen.stored.predecessor,
                    owner: seen.stored.owner.or(seen.stored.stranger),
                    fork: seen.fork.filter(|_| is_party),
                });
                self.permit
                    .send_modify(|it| *it = it.after(&seen.facts, state));
                if state == State::Owner && pending.is_some() {
                    self.request.send_replace(None);
                }
                if state.needs_choice() && state != before {
                    warn!("{}", state.reason());
                }
            }
            Err(error) => self.fail(self.failed(error)),
        }
    }

    fn fail(&self, error: BlobError) {
        let (former, is_transient) = (self.outcome().clone(), error.is_transient());
        let predecessor = match self.predecessor() {
            Predecessor::Pending | Predecessor::Unreadable(_) => {
                Predecessor::Unreadable(error.to_string())
            }
            known => known,
        };
        *self.outcome() = Some(Outcome {
            at: Instant::now(),
            predecessor,
            session: self.sessions.current(),
            comparison: self.continuity.comparison(),
            failure: Some(error),
            fork: former.as_ref().and_then(|it| it.fork),
            owner: former.and_then(|it| it.owner),
        });
        self.note_outage(is_transient);
    }

    /// An outage that ends before the partitions start must not let a copy serve.
    fn note_outage(&self, is_transient: bool) {
        if !self.is_read_only() {
            self.permit
                .send_modify(|it| *it = it.after_failure(is_transient));
        }
    }

    /// Awaits requests to the store, but lets the cluster continue if they take long.
    async fn patiently<T>(&self, requests: impl Future<Output = T>) -> T {
        let mut requests = Box::pin(requests);
        if let Ok(result) = timeout(PATIENCE, &mut requests).await {
            return result;
        }
        self.note_outage(true);
        requests.await
    }

    async fn steps(
        &self,
        mut request: Option<Request>,
    ) -> Result<(Observation, State), BackupError> {
        let (mut known, mut actions) = (None::<(u64, Stored)>, 0);
        let (mut age, mut turns) = (Duration::ZERO, Turns::default());
        while actions < ACTIONS_MAX {
            let read_at = Instant::now();
            let session = self
                .patiently(timeout(REGISTER_TIMEOUT, self.read_session(age)))
                .await;
            let session = session.map_err(|_| self.unavailable("it does not answer"))??;
            let stored = match known.filter(|(revision, _)| *revision == session.revision) {
                Some((_, stored)) => stored,
                None => self.patiently(self.read_stored()).await?,
            };
            let seen = self
                .patiently(self.observe(session, stored, read_at, request))
                .await?;
            let decision = step(&seen.facts);
            debug!(state = ?decision.state, action = ?decision.action, "store ownership");
            if !seen.facts.cluster.is_held {
                self.remember(&decision, &seen).await;
            }
            let Some(action) = decision.action else {
                if decision.state == State::Owner {
                    self.patiently(self.publish_floor()).await?;
                }
                return Ok((seen, decision.state));
            };
            self.permit
                .send_modify(|it| *it = it.after(&seen.facts, decision.state));
            let action = turns.schedule(action, &seen, self.sessions.own.node);
            let (is_pause, acquires) = (
                action == Action::Pause,
                matches!(action, Action::Acquire(_)),
            );
            let is_valid = self.patiently(self.execute(action, &seen)).await?;
            if acquires && is_valid {
                request = request.map(Request::once_acquired);
            }
            known = is_valid.then(|| (self.sessions.revision(), seen.stored));
            age = if is_valid && !is_pause {
                POLLS[0]
            } else {
                Duration::ZERO
            };
            actions += u32::from(!is_pause);
        }
        Err(self
            .unavailable("other brokers keep changing its owner")
            .into())
    }

    /// Caches the cluster's latest verdict, which the leader of partition 1 then records.
    async fn remember(&self, decision: &Decision<String>, seen: &Observation) {
        let latest = seen.ownership.as_ref().map(|it| (it.verdict, it.revision));
        let decided = decision.verdict.map(|it| (it, seen.session.revision));
        // Each change is a sync, so the steps between two lasting states share one.
        let is_due = |verdict| {
            decision.action.is_none() || self.ownership().is_none_or(|it| it.verdict != verdict)
        };
        if let Some((verdict, revision)) = decided
            .or(latest.filter(|it| it.1 > 0))
            .filter(|it| is_due(it.0))
        {
            let store = self.store.location();
            self.continuity
                .set_ownership(Ownership {
                    store,
                    revision,
                    verdict,
                })
                .await;
        }
    }

    /// Makes this cluster the owner, whoever the present owner is, and rejects all other branches.
    pub async fn choose(&self) -> Result<(), BlobError> {
        self.check_started()?;
        let turn = self.turn.lock().await;
        self.attempt(Some(Request::Choose)).await;
        let (revision, refusal) = (self.settled_at(), self.refusal());
        let has_failed = self
            .outcome()
            .as_ref()
            .is_some_and(|it| it.failure.is_some());
        drop(turn);
        if revision == 0 || has_failed {
            return Err(refusal);
        }
        self.continuity.changed.notify_one();
        // The operator's next command may reach any broker.
        let is_behind = |peer: &WriterStatus| {
            peer.is_isolated || peer.awaits_revision.is_some_and(|it| it <= revision)
        };
        let end = Instant::now() + PATIENCE;
        while self.hear_peers().await.iter().flatten().any(is_behind) && Instant::now() < end {
            sleep(VIEW_PAUSE * 4).await;
        }
        Ok(())
    }

    /// Passes on a request that displaces no running owner. The future ends when it is recorded.
    pub fn request(&self, request: Request) -> impl Future<Output = ()> + use<> {
        self.request.send_replace(Some(request));
        self.continuity.changed.notify_one();
        let mut pending = self.request.subscribe();
        async move {
            if pending.wait_for(Option::is_none).await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// Follows the facts, and answers liveness probes, until it is dropped.
    pub async fn run(self: Arc<Self>) {
        // A long comparison must not delay an answer.
        tokio::join!(biased; self.pursue(), self.poll());
    }

    fn is_settled(&self) -> bool {
        self.permit().state == State::Owner
            && self.age().is_some()
            && self.request.borrow().is_none()
    }

    async fn pursue(&self) {
        let mut backoff = Backoff::new(VIEW_PAUSE * 4, CHECK_INTERVAL);
        let mut floor = 0;
        while self.permit().state != State::Superseded {
            let view = self.view();
            let former_floor = std::mem::replace(&mut floor, self.continuity.published_floor());
            let attempt = async {
                let _turn = self.turn.lock().await;
                if !self.is_settled() {
                    self.attempt(None).await;
                } else if floor > former_floor && !self.is_read_only() {
                    // A restore must know of these keys. After a failure, the next check repeats it.
                    let _ = timeout(STORE_TIMEOUT, self.publish_floor()).await;
                }
            };
            if timeout(ATTEMPT_TIMEOUT, attempt).await.is_err() {
                self.sessions.withdraw_probe();
                self.fail(self.unavailable("it does not answer"));
            }
            let is_settled = self.is_settled();
            let is_waiting = !self.permit().state.is_decided();
            let pause_max = match self.predecessor() {
                _ if !view.is_unchecked => CHECK_INTERVAL,
                Predecessor::Pending | Predecessor::Unreadable(_) => UNCHECKED_PAUSES[0],
                Predecessor::Absent | Predecessor::Found(_) => UNCHECKED_PAUSES[1],
            };
            let view_changed = async {
                while self.view() == view {
                    sleep(VIEW_PAUSE).await;
                }
            };
            tokio::select! {
                biased;
                () = self.continuity.changed.notified() => backoff.reset(),
                () = view_changed, if is_waiting => backoff.reset(),
                () = self.await_permit(|it| it.state != State::Owner), if is_settled => backoff.reset(),
                () = sleep(backoff.pause().min(pause_max)), if !is_settled => { backoff.advance(); }
            }
        }
    }

    /// Whether a member knows more than this broker, which waits for news. It costs no store request.
    async fn is_behind_peers(&self) -> bool {
        let permit = self.permit();
        if permit.state.is_decided()
            && permit.commands == Admission::Accept
            && self.sessions.current().has(&self.sessions.own)
            && self.fork().is_none()
        {
            return false;
        }
        let peers = self.hear_peers().await;
        let has_news = |peer: &WriterStatus| {
            permit.state != State::Owner || peer.awaits_revision != Some(self.settled_at() + 1)
        };
        peers
            .iter()
            .flatten()
            .any(|it| it.is_member && has_news(it))
    }

    async fn poll(&self) {
        let listening = async {
            loop {
                sleep(POLLS[0]).await;
                if !self.is_read_only() && self.is_behind_peers().await {
                    // The store's other users report an outage.
                    let _ = timeout(REGISTER_TIMEOUT, self.read_session(Duration::ZERO)).await;
                    self.continuity.changed.notify_one();
                }
            }
        };
        tokio::select! {
            biased;
            () = self.await_permit(|it| it.state == State::Superseded) => {}
            () = self.poll_register() => {}
            () = listening => {}
        }
    }

    async fn poll_register(&self) {
        let (mut polled, mut verified) = (Instant::now(), Instant::now());
        let (mut seen, mut is_news, own) = (WriterSession::default(), false, &self.sessions.own);
        loop {
            sleep(POLLS[0]).await;
            let (session, connected) = (self.sessions.current(), self.view().connected);
            let members = session.members.iter().map(|one| one.node);
            let before = members.filter(|id| *id < own.node && connected.contains(id));
            let interval = POLLS[before.count().min(POLLS.len() - 1)];
            let is_prompted = self.is_prompted.swap(false, Ordering::Relaxed);
            if session.has(own) && (is_prompted || polled.elapsed() >= interval) {
                polled = Instant::now();
                let polling = async {
                    if is_news || verified.elapsed() >= CHECK_INTERVAL {
                        verified = polled;
                        self.sessions.verify().await?;
                    }
                    self.read_session(Duration::ZERO).await
                };
                // The store's other users report an outage.
                let _ = timeout(REGISTER_TIMEOUT, polling).await;
            }
            is_news = std::mem::replace(&mut seen, self.sessions.current()) != seen;
            if is_news && !self.permit().state.needs_choice() {
                self.continuity.changed.notify_one();
            }
        }
    }

    /// Leaves the session at a stop. `is_ending` says that all brokers stop for an in-place restore.
    pub async fn leave_session(&self, is_ending: bool) {
        self.set_read_only(true);
        let leaving = self.sessions.leave(is_ending, now_ms());
        if !matches!(timeout(STORE_TIMEOUT, leaving).await, Ok(Ok(()))) {
            debug!("the writer session was not released, so the next start asks for it");
        }
    }
}
