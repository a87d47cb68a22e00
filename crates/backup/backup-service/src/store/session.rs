//! A broker's view of the register of writer sessions, and its liveness probe. It decides nothing.
//!
//! **Invariant**: an answer and a new session compete for the same revision, so only one succeeds.

use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use skep_admin::Writer;
use skep_backup::BackupError;
use skep_backup::history::WriterSession;
use skep_backup::testkit::Bug;
use skep_blob::BlobRef;
use skep_ownership::{Liveness, Tenure, answers};
use skep_system::clock::process_nonce;
use tokio::time::Instant;
use tracing::{info, warn};

use crate::store::liveness::{has_ended, own_process};

/// How often the first, the second and every further running member look for a probe.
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
/// The requests of an answer, including a poll that has just missed the probe.
const ANSWER_REQUESTS: u32 = 4;
/// How long after it has read the register a member may begin a write.
pub(super) const WRITE_WINDOW: Duration = Duration::from_secs(2);

const _: () = assert!(POLLS[1].as_millis() < ANSWER_WAIT.as_millis());
const _: () = assert!(WRITE_WINDOW.as_millis() < ANSWER_WAIT.as_millis());

/// A wait for the owner. It outlives the call that began it, which may be cancelled.
#[derive(Clone, Debug)]
struct Probe {
    revision: u64,
    deadline: Instant,
    /// Whether a minority of the same cluster would answer it.
    is_of_minority: bool,
}

#[derive(Debug, Default)]
struct State {
    current: WriterSession,
    /// When the request began that showed it to be current.
    read_at: Option<Instant>,
    latency: Duration,
    probe: Option<Probe>,
    /// The last session that this broker was a member of.
    joined: Option<WriterSession>,
    /// The first revision of the last other session with the same log since then.
    shared_at: Option<u64>,
}

/// One broker's view of the register.
#[derive(Debug)]
pub(super) struct Sessions {
    store: BlobRef,
    pub own: Writer,
    state: Mutex<State>,
    /// Keeps the requests to the register in order.
    requests: tokio::sync::Mutex<()>,
}

pub(super) fn random_name() -> String {
    format!("{:016x}{:016x}", process_nonce(), process_nonce())
}

impl Sessions {
    pub fn new(store: BlobRef, node: u32, place: String) -> Sessions {
        Sessions {
            store,
            own: Writer {
                node,
                run: random_name(),
                place,
                process: own_process(),
            },
            state: Mutex::default(),
            requests: tokio::sync::Mutex::default(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// The session, as last read.
    pub fn current(&self) -> WriterSession {
        self.state().current.clone()
    }

    /// Its revision.
    pub fn revision(&self) -> u64 {
        self.state().current.revision
    }

    /// The sessions up to `own_revision` are known to be this cluster's.
    pub fn tenure(&self, own_revision: u64) -> Tenure {
        let state = self.state();
        match &state.joined {
            None => Tenure::Never,
            Some(_) if state.shared_at > Some(own_revision) => Tenure::Shared,
            Some(_) => Tenure::Exclusive,
        }
    }

    fn note(&self, session: &WriterSession) {
        let mut state = self.state();
        let is_twin = |own: &WriterSession| own.log == session.log && !own.log.is_empty();
        if session.has(&self.own) {
            (state.joined, state.shared_at) = (Some(session.clone()), None);
        } else if session.id != state.current.id && state.joined.as_ref().is_some_and(is_twin) {
            state.shared_at = Some(session.revision);
        }
        state.current = session.clone();
    }

    fn note_time(&self, started: Instant) {
        let mut state = self.state();
        (state.read_at, state.latency) = (Some(started), started.elapsed());
    }

    /// The session as it was at most `age` ago. A member answers an open probe.
    pub async fn read<F: Future<Output = bool>>(
        &self,
        age: Duration,
        has_quorum: impl Fn() -> F,
    ) -> Result<WriterSession, BackupError> {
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
            if session.has(&self.own)
                && session.asked_by.is_some()
                && answers(has_quorum().await, &session.log, session.asked_for.as_ref())
                && let Some(answer) = session.clone().answered().append(store).await?
            {
                warn!(
                    copy = session.asked_by,
                    "a copy of this cluster has asked for the backup store, and was refused"
                );
                session = answer;
            }
            self.note(&session);
            let Some(next) = WriterSession::at(store, session.revision + 1).await? else {
                self.note_time(started);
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
    pub async fn append(&self, session: WriterSession) -> Result<bool, BackupError> {
        let _turn = self.requests.lock().await;
        let started = Instant::now();
        let written = session.append(&*self.store).await?;
        let Some(new) = written.filter(|new| new.revision > self.revision()) else {
            return Ok(false);
        };
        self.note(&new);
        self.note_time(started);
        Ok(true)
    }

    /// Leaves the session, so that the next start need not probe.
    pub async fn leave(&self, is_ending: bool, now_ms: u64) -> Result<(), BackupError> {
        let mut session = self.current();
        while session.has(&self.own) {
            session.members.retain(|one| one.run != self.own.run);
            (session.is_ending, session.time_ms) = (session.is_ending || is_ending, now_ms);
            if self.append(session).await? {
                break;
            }
            // The probe may be that of its own cluster, which has removed it.
            session = self.read(Duration::ZERO, || async { false }).await?;
        }
        Ok(())
    }

    /// Whether a member of this session could answer a probe.
    pub fn may_run(&self, session: &WriterSession) -> bool {
        let is_damaged = session.revision > 0 && session.id.is_empty();
        let have_ended = session.members.iter().all(|one| has_ended(one, &self.own));
        is_damaged && self.state().joined.is_none() || !(session.is_ending || have_ended)
    }

    /// The result of the probe so far. The session was read after `read_at`.
    pub fn liveness(&self, session: &WriterSession, read_at: Instant) -> Liveness {
        let Some(probe) = self.state().probe.clone() else {
            return Liveness::Unknown;
        };
        if !self.may_run(session) || Bug::OwnerNotProbed.is_planted() {
            return Liveness::Silent;
        }
        let has_answered = session.revision > probe.revision && session.asked_by.is_none();
        match read_at >= probe.deadline {
            _ if has_answered => Liveness::Answered,
            true => Liveness::Silent,
            false => Liveness::Awaited,
        }
    }

    /// Asks the members whether they run. Returns false if another change came first.
    pub async fn probe(
        &self,
        session: &WriterSession,
        log: Option<String>,
        has_quorum: bool,
    ) -> Result<bool, BackupError> {
        let quorum_log = log.filter(|_| has_quorum);
        let is_sent =
            session.asked_by.is_some() && (quorum_log.is_none() || quorum_log == session.asked_for);
        let is_of_minority = !has_quorum;
        let question = WriterSession {
            asked_by: Some(self.own.place.clone()),
            asked_for: quorum_log,
            ..session.clone()
        };
        let is_sent = is_sent || self.append(question).await?;
        if is_sent {
            let is_elsewhere = |one: &Writer| one.place != self.own.place;
            let wait = match session.members.iter().all(is_elsewhere) {
                true => ANSWER_WAIT_ELSEWHERE,
                false => ANSWER_WAIT,
            };
            self.await_owner(session, wait);
            self.state()
                .probe
                .iter_mut()
                .for_each(|it| it.is_of_minority = is_of_minority);
        }
        Ok(is_sent)
    }

    /// The probe of a session without running members, which needs no answer.
    pub fn skip_probe(&self, session: &WriterSession) {
        self.await_owner(session, ANSWER_WAIT);
    }

    fn await_owner(&self, session: &WriterSession, wait: Duration) {
        let wait = wait + self.state().latency * ANSWER_REQUESTS;
        if self.may_run(session) {
            info!(
                ?wait,
                "checking whether the owner of the backup store is running"
            );
        }
        self.state().probe = Some(Probe {
            revision: session.revision,
            deadline: Instant::now() + wait,
            is_of_minority: false,
        });
    }

    /// Forgets a probe from before the broker had a quorum: its answer must not isolate the cluster.
    pub fn note_quorum(&self) {
        self.state().probe.take_if(|it| it.is_of_minority);
    }

    /// Forgets the probe. After an outage of the store, the owner has had no chance to answer.
    pub fn withdraw_probe(&self) {
        self.state().probe = None;
    }
}
