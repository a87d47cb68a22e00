//! A broker's membership in the writer session of its backup store:
//! `docs/internals/store-ownership.md`.
//!
//! **Invariants**
//! - A broker joins a session only through a running member that it is connected to.
//! - A session is replaced only if its members have ended or do not answer, or by an operator.
//! - An answer and a replacement compete for the same revision, so only one of them succeeds.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::{Writer, WriterStatus};
use skep_backup::history::{WriterSession, read_owner};
use skep_backup::testkit::Bug;
use skep_backup::{BackupError, RetryPolicy, StoreOwner};
use skep_blob::BlobRef;
use skep_protocol::quorum;
use skep_system::clock::process_nonce;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use crate::store::claim::{Claim, ClaimError, Gate};
use crate::store::continuity::Continuity;
use crate::store::liveness::{
    ACTIVITY_WAIT, has_ended, last_activity, own_process, sessionless_activity,
};

/// How often the first, the second and every further running member look for a question.
pub(super) const POLLS: [Duration; 3] = [
    Duration::from_secs(1),
    Duration::from_secs(3),
    Duration::from_secs(15),
];
/// How long members have for their answer, in addition to the time of their requests.
const ANSWER_WAIT: Duration = Duration::from_secs(5);
/// The same if a broker asks from another place. It is then probably no restart, and the owner may
/// have a slower connection to the store.
const ANSWER_WAIT_ELSEWHERE: Duration = Duration::from_secs(15);
/// The requests of an answer, including a poll that has just missed the question.
const ANSWER_REQUESTS: u32 = 4;
/// How long after it has read the register a member may begin a write.
pub(super) const WRITE_WINDOW: Duration = Duration::from_secs(2);
/// How often a broker that has asked looks for the answer.
const ANSWER_POLL: Duration = Duration::from_millis(500);
/// How often a change is repeated after other brokers have changed the register first.
const ATTEMPTS: u32 = 32;

const _: () = assert!(POLLS[1].as_millis() < ANSWER_WAIT.as_millis());
const _: () = assert!(WRITE_WINDOW.as_millis() < ANSWER_WAIT.as_millis());

/// Whether a broker's cluster is the one that may write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It is being determined.
    Pending,
    /// The broker waits for a sign of life from the owner.
    Asking,
    /// The cluster has the session.
    Owner,
    /// The store cannot be used, or belongs to another cluster.
    Unavailable,
    /// The cluster is a copy of one that was running.
    Isolated,
}

/// A wait for the owner. It outlives the call that began it, which may be cancelled.
#[derive(Clone, Copy, Debug)]
struct Question {
    revision: u64,
    deadline: Instant,
    /// The last activity of an owner that cannot answer.
    activity: Option<u64>,
}

#[derive(Debug, Default)]
struct State {
    current: WriterSession,
    /// When the request began that showed it to be current.
    read_at: Option<Instant>,
    latency: Duration,
    question: Option<Question>,
    /// The last session that this broker was a member of.
    joined: Option<String>,
    has_left: bool,
    /// Whether the standing was determined although the logs had diverged.
    cannot_branch: bool,
}

/// One broker's view of the register.
#[derive(Debug)]
pub(super) struct Sessions {
    store: BlobRef,
    pub own: Writer,
    continuity: Arc<Continuity>,
    state: Mutex<State>,
    /// Keeps the requests to the register in order.
    requests: tokio::sync::Mutex<()>,
    pub standing: watch::Sender<Standing>,
}

fn random_name() -> String {
    format!("{:016x}{:016x}", process_nonce(), process_nonce())
}

impl Gate for Sessions {
    fn admit<'a>(
        &'a self,
        claim: &'a Claim<'a>,
        owner: &'a StoreOwner,
    ) -> BoxFuture<'a, Result<bool, ClaimError>> {
        Box::pin(self.acquire(claim, owner))
    }
}

impl Sessions {
    pub fn new(store: BlobRef, node: u32, place: &str, continuity: Arc<Continuity>) -> Sessions {
        Sessions {
            store,
            own: Writer {
                node,
                run: random_name(),
                place: place.to_owned(),
                process: own_process(),
            },
            continuity,
            state: Mutex::default(),
            requests: tokio::sync::Mutex::default(),
            standing: watch::Sender::new(Standing::Pending),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        // Every change leaves the value consistent.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The session, as last read.
    pub fn current(&self) -> WriterSession {
        self.state().current.clone()
    }

    pub fn standing(&self) -> Standing {
        *self.standing.borrow()
    }

    /// Records the result of an attempt to become the writer.
    pub fn conclude(&self, standing: Standing) {
        let cannot_branch = standing == Standing::Unavailable && self.continuity.has_diverged();
        self.state().cannot_branch = cannot_branch;
        self.withdraw_question();
        self.set_standing(standing);
        // The end of a divergence is a change too.
        self.standing.send_modify(|_| {});
    }

    /// The standing, which a new divergence makes pending again.
    pub fn effective_standing(&self) -> Standing {
        let must_branch = self.continuity.has_diverged() && !self.state().cannot_branch;
        match self.standing() {
            Standing::Owner | Standing::Unavailable if must_branch => Standing::Pending,
            standing => standing,
        }
    }

    /// Only membership ends an isolation.
    pub fn set_standing(&self, new: Standing) {
        self.standing.send_if_modified(|old| {
            *old != Standing::Isolated && std::mem::replace(old, new) != new
        });
    }

    /// Whether this broker and a quorum have met a running owner, in this run or an earlier one.
    pub fn is_isolated(&self) -> bool {
        self.continuity.activation().isolated_from == Some(self.store.location())
    }

    fn note(&self, session: &WriterSession, read_at: Instant) {
        let mut state = self.state();
        (state.current, state.read_at) = (session.clone(), Some(read_at));
        state.latency = read_at.elapsed();
        if session.has(&self.own) {
            state.joined = Some(session.id.clone());
        } else if self.standing() == Standing::Owner && !state.has_left {
            self.set_standing(Standing::Pending);
        }
    }

    /// The session as it was at most `age` ago. A member answers an open question.
    pub async fn read(&self, age: Duration) -> Result<WriterSession, BackupError> {
        let called = Instant::now();
        let cached = || {
            let state = self.state();
            let is_recent = state.read_at.is_some_and(|at| at + age > called);
            (is_recent && state.current.asked_by.is_none()).then(|| state.current.clone())
        };
        if let Some(session) = cached() {
            return Ok(session);
        }
        let _turn = self.requests.lock().await;
        if let Some(session) = cached() {
            return Ok(session);
        }
        let (store, mut session) = (&*self.store, self.current());
        if self.state().read_at.is_none() {
            session = WriterSession::read(store).await?;
        }
        loop {
            let started = Instant::now();
            if session.has(&self.own) && session.asked_by.is_some() {
                let mut answer = session.clone();
                let copy = answer.asked_by.take();
                if let Some(answer) = answer.append(store).await? {
                    warn!(
                        copy,
                        "a copy of this cluster has asked for the backup store, and was refused"
                    );
                    session = answer;
                }
            }
            let Some(next) = WriterSession::at(store, session.revision + 1).await? else {
                self.note(&session, started);
                return Ok(session);
            };
            session = next;
        }
    }

    /// Lists the register again if its last version has gone or differs: the store was emptied or
    /// replaced, or has no conditional writes.
    pub async fn verify(&self) -> Result<(), BackupError> {
        let _turn = self.requests.lock().await;
        let known = self.current();
        if WriterSession::at(&*self.store, known.revision).await? != Some(known) {
            self.state().read_at = None;
        }
        Ok(())
    }

    /// Returns false if another change came first.
    async fn append(&self, session: WriterSession) -> Result<bool, BackupError> {
        let _turn = self.requests.lock().await;
        let started = Instant::now();
        let written = session.append(&*self.store).await?;
        let is_newer = |new: &WriterSession| new.revision > self.current().revision;
        let written = written.filter(is_newer);
        Ok(written.inspect(|new| self.note(new, started)).is_some())
    }

    /// Changes the session, if this broker is a member.
    pub async fn amend(&self, change: impl Fn(&mut WriterSession)) -> Result<(), ClaimError> {
        let mut session = self.current();
        for _ in 0..ATTEMPTS {
            let mut changed = session.clone();
            change(&mut changed);
            if !session.has(&self.own) || changed == session || self.append(changed).await? {
                return Ok(());
            }
            session = self.read(Duration::ZERO).await?;
        }
        Err(ClaimError::Undecided)
    }

    /// Leaves the session for good, so that the next start need not ask.
    pub async fn leave(&self, is_ending: bool, now_ms: u64) -> Result<(), ClaimError> {
        self.state().has_left = true;
        let leaving = self.amend(|session| {
            session.members.retain(|one| one.run != self.own.run);
            session.is_ending |= is_ending;
            session.time_ms = now_ms;
        });
        leaving.await
    }

    /// Joins the session of the broker's cluster, or begins one in place of that of `owner`.
    /// Returns false if the store has got another owner meanwhile.
    pub async fn acquire(&self, claim: &Claim<'_>, owner: &StoreOwner) -> Result<bool, ClaimError> {
        let mut conflicts = 0;
        while conflicts < ATTEMPTS && !self.state().has_left {
            let mut session = self.read(Duration::ZERO).await?;
            if session.has(&self.own) {
                self.state().question = None;
                self.continuity.set_isolated_from(None);
                if self.standing() != Standing::Owner {
                    self.standing.send_replace(Standing::Pending);
                }
                return Ok(true);
            }
            let peers = claim.writers().await;
            if peers.iter().flatten().any(|peer| session.has(&peer.writer)) {
                session.admit(&self.own);
                session.asked_by = None;
            } else if !claim.is_forced && self.is_replaced(owner).await? {
                return Ok(false);
            } else if claim.is_forced || self.is_vacant(claim, owner, &session, &peers).await? {
                session = self.successor(claim, owner, &session, &peers);
            } else {
                sleep(ANSWER_POLL).await;
                continue;
            }
            conflicts += u32::from(!self.append(session).await?);
        }
        Err(ClaimError::Undecided)
    }

    async fn is_replaced(&self, owner: &StoreOwner) -> Result<bool, BackupError> {
        let is_later = |new: StoreOwner| new.key != owner.key && new.revision > owner.revision;
        match read_owner(&*self.store, &RetryPolicy::never()).await {
            Err(BackupError::Damaged { .. }) => Ok(false),
            read => Ok(read?.is_some_and(is_later)),
        }
    }

    /// A session of all connected brokers, so that every later quorum knows one of its members.
    fn successor(
        &self,
        claim: &Claim<'_>,
        owner: &StoreOwner,
        former: &WriterSession,
        peers: &[Option<WriterStatus>],
    ) -> WriterSession {
        let is_copy = self.is_isolated() || claim.is_forced && !self.have_ended(former);
        let joined = self.state().joined.clone();
        let was_displaced = joined.is_some_and(|id| id != former.id && !former.id.is_empty());
        // Another cluster has had this log since the comparison.
        if self.is_isolated() {
            self.continuity.branch_from(claim.log());
        } else if (is_copy || was_displaced) && former.log == owner.key {
            self.continuity.branch_from(&former.log);
        }
        let mut session = WriterSession {
            revision: former.revision,
            id: random_name(),
            log: owner.key.clone(),
            abandoned: former.abandoned.filter(|_| former.log == owner.key),
            time_ms: claim.now_ms,
            ..WriterSession::default()
        };
        let others = peers.iter().flatten().map(|peer| &peer.writer);
        for writer in others.chain([&self.own]) {
            session.admit(writer);
        }
        session
    }

    fn have_ended(&self, session: &WriterSession) -> bool {
        session.members.iter().all(|one| has_ended(one, &self.own))
    }

    /// Whether no other cluster writes to the store; false while that is being asked.
    async fn is_vacant(
        &self,
        claim: &Claim<'_>,
        owner: &StoreOwner,
        session: &WriterSession,
        peers: &[Option<WriterStatus>],
    ) -> Result<bool, ClaimError> {
        let is_quorum = quorum::is_majority(peers.len() + 1, claim.cluster_size as usize);
        if self.is_isolated() || peers.iter().flatten().any(|peer| peer.is_isolated) {
            return Err(self.isolate(is_quorum));
        }
        if !is_quorum && !self.continuity.has_led() {
            return Err(ClaimError::Undecided);
        }
        if Bug::OwnerNotProbed.is_planted() {
            return Ok(true);
        }
        // A promotion has given the store to this cluster, whoever has the session.
        let is_superseded =
            claim.log() == owner.key && session.log != owner.key && !session.id.is_empty();
        let is_damaged = session.revision > 0 && session.id.is_empty();
        let may_answer = is_damaged && self.state().joined.is_none()
            || !(is_superseded || session.is_ending || self.have_ended(session));
        let asked = self.state().question;
        let Some(question) = asked else {
            if may_answer {
                self.ask(session).await?;
                return Ok(false);
            }
            return Ok(!self.observe(claim, owner, session, peers).await?);
        };
        let is_over = Instant::now() >= question.deadline;
        let has_answered =
            may_answer && session.revision > question.revision && session.asked_by.is_none();
        let is_active = match question.activity {
            Some(before) => last_activity(&*self.store, &owner.key).await? > before,
            None => false,
        };
        if has_answered || is_active {
            return Err(self.isolate(is_quorum));
        }
        Ok(is_over)
    }

    async fn ask(&self, session: &WriterSession) -> Result<(), BackupError> {
        let question = WriterSession {
            asked_by: Some(self.own.place.clone()),
            ..session.clone()
        };
        if session.asked_by.is_some() || self.append(question).await? {
            let is_elsewhere = |one: &Writer| one.place != self.own.place;
            let wait = match session.members.iter().all(is_elsewhere) {
                true => ANSWER_WAIT_ELSEWHERE,
                false => ANSWER_WAIT,
            };
            self.await_owner(session, wait, None);
        }
        Ok(())
    }

    /// Begins to watch an owner that may run a release without sessions. Returns whether it has.
    async fn observe(
        &self,
        claim: &Claim<'_>,
        owner: &StoreOwner,
        session: &WriterSession,
        peers: &[Option<WriterStatus>],
    ) -> Result<bool, BackupError> {
        let is_here = |writer: &Writer| claim.is_place_unique && writer.place == owner.place;
        let is_owner = |peer: &Option<WriterStatus>| {
            peer.as_ref()
                .is_none_or(|peer| peer.is_member || is_here(&peer.writer))
        };
        let has_sessions = session.log == owner.key && !session.members.is_empty();
        let has_joined = self.state().joined.is_some();
        if has_sessions || has_joined || is_here(&self.own) || peers.iter().any(is_owner) {
            return Ok(false);
        }
        let reading = sessionless_activity(&*self.store, &owner.key, session.time_ms, claim.now_ms);
        let activity = reading.await?;
        if activity.is_some() {
            self.await_owner(session, ACTIVITY_WAIT, activity);
        }
        Ok(activity.is_some())
    }

    fn await_owner(&self, session: &WriterSession, wait: Duration, activity: Option<u64>) {
        let mut state = self.state();
        let wait = wait + state.latency * ANSWER_REQUESTS;
        info!(
            ?wait,
            "checking whether the owner of the backup store is running"
        );
        state.question = Some(Question {
            revision: session.revision,
            deadline: Instant::now() + wait,
            activity,
        });
        self.set_standing(Standing::Asking);
    }

    /// After an outage of the store, the owner has had no chance to answer.
    fn withdraw_question(&self) {
        self.state().question = None;
    }

    /// A minority may only be cut off from its own cluster, so it does not record the result.
    fn isolate(&self, is_quorum: bool) -> ClaimError {
        self.withdraw_question();
        if is_quorum {
            self.continuity
                .set_isolated_from(Some(self.store.location()));
        }
        self.set_standing(Standing::Isolated);
        ClaimError::Isolated
    }
}
