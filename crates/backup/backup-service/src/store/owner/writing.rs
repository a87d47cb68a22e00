//! What precedes a cluster's writes to its store and its sinks: it has the writer session, has
//! compared its logs with the store, and has begun a timeline if they differ.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::{LogEvidence, WriterStatus};
use skep_backup::history::{Cause, Recorded, Rollback, Tips, WriterSession, publish_key_floor};
use skep_backup::{BackupError, ChunkHash, RetryPolicy};
use skep_blob::{BlobError, BlobErrorKind, BlobRef, Guard, GuardedStore};
use skep_system::backoff::Backoff;
use tokio::time::{Instant, sleep, timeout};
use tracing::{debug, warn};

use super::{CHECK_INTERVAL, OWNER, OwnedStore, hexadecimal};
use crate::store::activation::STORE_TIMEOUT;
use crate::store::claim::{Claim, ClaimError};
use crate::store::session::{POLLS, Sessions, Standing, WRITE_WINDOW};

/// A store that takes longer to show its register counts as unreachable.
const REGISTER_TIMEOUT: Duration = Duration::from_secs(10);
/// Limits one attempt to become the writer, which may list all backups.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(120);
/// Pause while the other brokers are still connecting.
const QUORUM_PAUSE: Duration = Duration::from_millis(200);

/// Why a cluster may not write to its sinks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SinkRefusal {
    /// It will be known within seconds.
    #[error("checking whether this cluster is a copy of one that is running")]
    Undecided,
    /// It is a copy.
    #[error("{}", ClaimError::Isolated)]
    Isolated,
    /// A related cluster has taken its store over.
    #[error(
        "another cluster has taken over the backup store, and the exporters' databases with it. To take both back, stop that cluster and send POST /actuator/backupStore/takeOver to this one"
    )]
    Displaced,
}

/// The key of a log that branches from another during a session. All members derive the same one.
pub(super) fn branch_key(log: &str, session: &WriterSession) -> String {
    let hash = ChunkHash::of(format!("{log}/{}", session.id).as_bytes());
    hexadecimal(&hash.as_bytes()[..16])
}

/// Where the brokers' logs ended at their start. A partition's new leader knows that best; otherwise
/// the shortest log counts, which has no abandoned entry.
fn branch_point(own: &LogEvidence, peers: &[WriterStatus]) -> Rollback {
    let (mut ends, mut time_ms) = (BTreeMap::new(), 0);
    let all = peers.iter().map(|peer| &peer.evidence).chain([own]);
    for evidence in all.filter(|one| one.log == own.log) {
        time_ms = evidence.time_ms.max(time_ms);
        for &(partition, end) in &evidence.ends {
            let has_led = evidence.epochs.iter().any(|one| one.partition == partition);
            let ranked = (end > 0 && !has_led, end);
            let best = ends.entry(partition).or_insert(ranked);
            *best = ranked.min(*best);
        }
    }
    Rollback {
        from: own.log.clone(),
        ends: ends
            .into_iter()
            .map(|(partition, (_, end))| (partition, end))
            .collect(),
        time_ms,
    }
}

impl OwnedStore {
    /// Reads what new leaders compare their logs with. `ends` has each partition of the broker with
    /// the index after its last entry. No replica may have started.
    pub async fn prepare_comparison(&self, ends: &[(u32, u64)]) {
        if self.continuity.set_partitions(ends)
            && !matches!(timeout(STORE_TIMEOUT, self.compare(true)).await, Ok(Ok(())))
        {
            warn!(
                "the backup store cannot be read in time, so the log is compared with it later; until then, keys jump"
            );
        }
    }

    async fn compare(&self, precedes_start: bool) -> Result<(), BackupError> {
        if let Some((log, partitions)) = self.key().zip(self.continuity.uncompared()) {
            let tips = Tips::read(&*self.store, &log, &partitions, self.clock.now_ms()).await?;
            self.continuity.set_tips(&log, tips, precedes_start);
        }
        Ok(())
    }

    /// Whether this cluster is the one that may write, as far as it is known now.
    pub fn standing(&self) -> Standing {
        self.sessions
            .as_ref()
            .map_or(Standing::Owner, Sessions::effective_standing)
    }

    /// Waits until the standing satisfies a condition.
    pub async fn await_standing(&self, wanted: impl Fn(Standing) -> bool) {
        if let Some(sessions) = &self.sessions {
            let mut changes = sessions.standing.subscribe();
            while !wanted(self.standing()) && changes.changed().await.is_ok() {}
        } else if !wanted(self.standing()) {
            std::future::pending::<()>().await;
        }
    }

    /// Waits until the standing is determined.
    pub async fn decided(&self) {
        let is_decided = |now| !matches!(now, Standing::Pending | Standing::Asking);
        self.await_standing(is_decided).await;
    }

    /// Whether exporters may write. An outage of the store does not stop them.
    pub fn check_sinks(&self) -> Result<(), SinkRefusal> {
        match self.standing() {
            Standing::Unavailable if self.is_displaced.load(Ordering::Acquire) => {
                Err(SinkRefusal::Displaced)
            }
            Standing::Owner | Standing::Unavailable => Ok(()),
            Standing::Pending | Standing::Asking => Err(SinkRefusal::Undecided),
            Standing::Isolated => Err(SinkRefusal::Isolated),
        }
    }

    /// Whether this cluster has learnt that a standby has replaced it. It does not ask the store.
    pub fn is_superseded(&self) -> bool {
        self.superseded.get().is_some()
    }

    /// Whether clients may belong to another cluster with the same data.
    pub fn is_contested(&self) -> bool {
        matches!(self.standing(), Standing::Asking | Standing::Isolated)
            || self.check_sinks() == Err(SinkRefusal::Displaced)
    }

    /// What the operator has to decide: an isolation, or work that the cluster has lost.
    pub fn problem(&self) -> Option<String> {
        let sessions = self.sessions.as_ref()?;
        if sessions.standing() == Standing::Isolated {
            return Some(format!("Isolated: {}", ClaimError::Isolated));
        }
        let session = sessions.current();
        let left = session.abandoned.filter(|_| session.has(&sessions.own))?;
        Some(format!(
            "This cluster has continued from older data, or from its last replica, and has begun a new timeline. Any archived work that it lacks stays in timeline {left}: see 'skep backup timeline'. To give up the work since and return there, run 'skep restore cluster --timeline={left}', with --restore-identity for its users and rights too. To accept the present state: POST /actuator/backupStore/takeOver"
        ))
    }

    /// What this broker answers to [`crate::store::Peers::writers`].
    pub fn writer_status(&self) -> Option<WriterStatus> {
        let sessions = self.sessions.as_ref()?;
        Some(WriterStatus {
            writer: sessions.own.clone(),
            is_member: sessions.current().has(&sessions.own),
            is_isolated: sessions.is_isolated(),
            evidence: self.continuity.evidence(),
        })
    }

    /// Like [`OwnedStore::writable`], before the key of the log is chosen for a backup or an
    /// archive: the leader that knows of a loss may be another broker.
    pub async fn confirm_log(&self) -> Result<(), BlobError> {
        self.hear_peers().await;
        self.writable_within(Duration::ZERO).await
    }

    async fn hear_peers(&self) -> Vec<WriterStatus> {
        let peers = Vec::from_iter(self.claim().writers().await.into_iter().flatten());
        for peer in &peers {
            self.continuity.hear(&peer.evidence);
        }
        peers
    }

    /// Waits until this cluster may write, or fails with the reason why it may not.
    pub async fn writable(&self) -> Result<(), BlobError> {
        self.writable_within(WRITE_WINDOW).await
    }

    pub(super) async fn writable_within(&self, age: Duration) -> Result<(), BlobError> {
        self.read_only_refusal().map_or(Ok(()), Err)?;
        let Some(sessions) = &self.sessions else {
            return Ok(());
        };
        self.checked_for_archive().await?;
        if self.superseded.get().is_some() {
            return Ok(());
        }
        let read = sessions.read(age).await;
        read.map_err(|error| self.failed(error.into()))?;
        self.establish(sessions).await
    }

    fn is_established(&self, sessions: &Sessions) -> bool {
        let session = sessions.current();
        sessions.standing() == Standing::Owner
            && session.has(&sessions.own)
            && session.log == self.continuity.evidence().log
            && self.continuity.is_verified()
    }

    /// Determines the standing, unless this cluster is known to be the writer.
    pub(super) async fn establish(&self, sessions: &Sessions) -> Result<(), BlobError> {
        self.read_only_refusal().map_or(Ok(()), Err)?;
        if self.is_established(sessions) {
            return Ok(());
        }
        let _turn = self.establishing.lock().await;
        if self.is_established(sessions) {
            return Ok(());
        }
        let result = Box::pin(self.become_writer(sessions)).await;
        let standing = match &result {
            Ok(standing) => *standing,
            Err(ClaimError::Undecided) => Standing::Pending,
            Err(_) => Standing::Unavailable,
        };
        sessions.conclude(standing);
        result.map(drop).map_err(|error| self.failed(error))
    }

    async fn become_writer(&self, sessions: &Sessions) -> Result<Standing, ClaimError> {
        let checked = self.checked_within(Duration::ZERO).await;
        if self.superseded.get().is_some() {
            return Ok(Standing::Unavailable);
        }
        let Some(mut owner) = self.kept() else {
            // A full store without an owner can still be emptied.
            checked?;
            return Ok(Standing::Unavailable);
        };
        if checked.is_ok() {
            let stated = self.owner().await.ok().flatten();
            owner = stated.filter(|one| one.key == owner.key).unwrap_or(owner);
            if !sessions.acquire(&self.claim(), &owner).await? {
                return Err(ClaimError::Undecided);
            }
        }
        self.compare(false).await?;
        self.hear_peers().await;
        match self.continuity.has_diverged() {
            true => self.branch(sessions, self.claim()).await?,
            false => checked?,
        }
        self.record_log(sessions).await?;
        Ok(Standing::Owner)
    }

    /// Names the cluster's log in its session, which tells the other members of a new timeline.
    async fn record_log(&self, sessions: &Sessions) -> Result<(), ClaimError> {
        self.compare(false).await?;
        let log = self.continuity.evidence().log;
        if sessions.current().log != log {
            // Another member may have begun a later timeline.
            if self.owner().await?.is_some_and(|owner| owner.key != log) {
                return Err(ClaimError::Undecided);
            }
            let recorded = self.recorded().await?;
            // After a second rollback, the latest work is not in the log that the volumes had.
            let branch = recorded
                .history
                .current()
                .filter(|one| one.rollback.is_some());
            let left = branch.map(|one| one.number - 1).filter(|left| *left > 0);
            let former = sessions.current().log;
            let naming = sessions.amend(|session| {
                if session.log == former && former != log {
                    (session.log, session.abandoned) = (log.clone(), left);
                }
            });
            naming.await?;
        }
        match sessions.current().has(&sessions.own) && self.continuity.is_verified() {
            true => Ok(()),
            false => Err(ClaimError::Undecided),
        }
    }

    async fn recorded(&self) -> Result<Recorded, BackupError> {
        Recorded::read(&*self.store, self.clock.now_ms(), &RetryPolicy::never()).await
    }

    /// Begins a timeline with a new key for the cluster's log.
    async fn branch(&self, sessions: &Sessions, mut claim: Claim<'_>) -> Result<(), ClaimError> {
        let (recorded, peers) = (self.recorded().await?, self.hear_peers().await);
        let own = self.continuity.evidence();
        if !own.has_diverged || own.log != claim.log() {
            // It has joined the timeline that another member has begun.
            return Ok(());
        }
        claim.check_branch(&recorded, &peers).await?;
        if let Some(owner) = &recorded.owner
            && !sessions.acquire(&claim, owner).await?
        {
            return Err(ClaimError::Undecided);
        }
        claim.token = branch_key(&own.log, &sessions.current());
        (claim.key, claim.restored) = (Some(claim.token.clone()), None);
        claim.rollback = Some(branch_point(&own, &peers));
        let floor = self.continuity.published_floor();
        publish_key_floor(&*self.store, floor, &RetryPolicy::never()).await?;
        Ok(self.begin(claim, Cause::TakeOver).await?)
    }

    /// Makes this cluster the owner. Only an operator's take-over displaces a running one.
    pub(super) async fn take(&self, cause: Cause) -> Result<(), ClaimError> {
        let Some(sessions) = &self.sessions else {
            return Ok(self.begin(self.claim(), cause).await?);
        };
        let _turn = self.establishing.lock().await;
        let mut claim = self.claim();
        claim.is_forced = cause == Cause::TakeOver;
        let recorded = self.recorded().await?;
        claim.check_unfenced(&recorded).await?;
        let owner = recorded.owner.unwrap_or_else(|| claim.owner(claim.log()));
        // An undo does not wait for a quorum: it is the decision of the owner's own brokers.
        claim.cluster_size = 1;
        if !sessions.acquire(&claim, &owner).await? {
            return Err(ClaimError::Undecided);
        }
        self.compare(false).await?;
        self.hear_peers().await;
        match claim.key.is_some() && self.continuity.has_diverged() {
            true => self.branch(sessions, claim).await?,
            false => self.begin(self.claim(), cause).await?,
        }
        self.record_log(sessions).await?;
        sessions.amend(|session| session.abandoned = None).await?;
        sessions.conclude(Standing::Owner);
        self.continuity.changed.notify_one();
        // A broker that restarts before it has learnt of this would isolate the cluster again.
        let end = Instant::now() + REGISTER_TIMEOUT * 2;
        while self.hear_peers().await.iter().any(|peer| peer.is_isolated) && Instant::now() < end {
            sleep(QUORUM_PAUSE).await;
        }
        Ok(())
    }

    /// Acquires the session, and answers the questions of copies, until it is dropped.
    pub async fn keep_session(self: Arc<Self>) {
        if let Some(sessions) = &self.sessions {
            // A long comparison must not delay an answer.
            tokio::join!(biased; self.pursue(sessions), self.poll(sessions));
        }
    }

    async fn pursue(&self, sessions: &Sessions) {
        let mut backoff = Backoff::new(QUORUM_PAUSE, CHECK_INTERVAL);
        while self.superseded.get().is_none() {
            let attempt = async {
                match timeout(REGISTER_TIMEOUT, sessions.read(WRITE_WINDOW)).await {
                    Ok(Ok(_)) => timeout(ATTEMPT_TIMEOUT, self.establish(sessions))
                        .await
                        .ok(),
                    _ => None,
                }
            };
            if !self.is_established(sessions) && attempt.await.is_none() {
                sessions.conclude(Standing::Unavailable);
            }
            let is_established = self.is_established(sessions);
            let retry = async {
                match is_established {
                    true => std::future::pending().await,
                    false => drop(timeout(backoff.pause(), self.peer_is_member()).await),
                }
            };
            tokio::select! {
                biased;
                () = self.continuity.changed.notified() => backoff.reset(),
                () = retry => { backoff.advance(); }
            }
        }
        sessions.conclude(Standing::Unavailable);
    }

    /// Waits until another broker has the session and this one has not. It costs no store request.
    async fn peer_is_member(&self) {
        loop {
            sleep(POLLS[0]).await;
            let is_member = self.writer_status().is_some_and(|own| own.is_member);
            if !is_member && self.hear_peers().await.iter().any(|peer| peer.is_member) {
                return;
            }
        }
    }

    async fn poll(&self, sessions: &Sessions) {
        let (mut polled, mut verified) = (Instant::now(), Instant::now());
        let (mut seen, mut is_news) = (0, false);
        while self.superseded.get().is_none() {
            sleep(POLLS[0]).await;
            let session = sessions.current();
            let connected = self.others.get().map(|peers| peers.connected());
            let connected = connected.unwrap_or_default();
            let members = session.members.iter().map(|one| one.node);
            let before = members.filter(|id| *id < sessions.own.node && connected.contains(id));
            let interval = POLLS[before.count().min(POLLS.len() - 1)];
            if session.has(&sessions.own) && polled.elapsed() >= interval {
                polled = Instant::now();
                let polling = async {
                    if is_news || verified.elapsed() >= CHECK_INTERVAL {
                        verified = polled;
                        sessions.verify().await?;
                    }
                    sessions.read(Duration::ZERO).await
                };
                // The store's other users report an outage.
                let _ = timeout(REGISTER_TIMEOUT, polling).await;
            }
            let revision = sessions.current().revision;
            is_news = std::mem::replace(&mut seen, revision) != revision;
            if is_news && sessions.standing() != Standing::Isolated {
                self.continuity.changed.notify_one();
            }
        }
    }

    /// Leaves the session at a stop. `is_ending` says that all brokers stop for an in-place restore.
    pub async fn leave_session(&self, is_ending: bool) {
        if let Some(sessions) = &self.sessions {
            let leaving = sessions.leave(is_ending, self.clock.now_ms());
            if !matches!(timeout(STORE_TIMEOUT, leaving).await, Ok(Ok(()))) {
                debug!("the writer session was not released, so the next start asks for it");
            }
        }
    }

    /// The store for the protocol between sites: every cluster reads it, but no copy writes.
    pub fn for_sites(self: &Arc<Self>) -> BlobRef {
        let guard = Arc::new(SiteGuard(Arc::clone(self)));
        Arc::new(GuardedStore::new(self.unguarded(), guard))
    }

    /// Refuses a segment that was made before its log got another key.
    pub(super) fn check_segment(&self, path: &str) -> Result<(), BlobError> {
        let segment = path
            .strip_prefix("journal/")
            .filter(|_| path.ends_with(".log"));
        let is_of = |log: &String| segment.is_some_and(|rest| rest.starts_with(log.as_str()));
        if !self.continuity.former_logs().iter().any(is_of) {
            return Ok(());
        }
        let (kind, detail) = (
            BlobErrorKind::Other,
            "the cluster has begun another timeline",
        );
        Err(BlobError::new(kind, &self.store.location(), OWNER, detail))
    }
}

#[derive(Debug)]
struct SiteGuard(Arc<OwnedStore>);

impl Guard for SiteGuard {
    fn admit(&self) -> BoxFuture<'_, Result<(), BlobError>> {
        Box::pin(async { Ok(()) })
    }

    fn before_write<'a>(&'a self, _path: &'a str) -> BoxFuture<'a, Result<(), BlobError>> {
        Box::pin(self.0.writable_within(CHECK_INTERVAL))
    }
}
