//! A backup store with its owner: `docs/guides/backup/ownership.md`. `skep_ownership` decides;
//! the modules below observe, execute and enforce.

mod driver;
mod execute;
mod guard;
mod observe;
mod turns;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use antidote::{Mutex, MutexGuard};
use skep_admin::{Ownership, WriterStatus};
use skep_backup::history::{History, Origin, Tips, WriterSession};
use skep_backup::{BackupError, StoreOwner};
use skep_blob::{BlobError, BlobErrorKind, BlobRef};
use skep_data_dir::{RestoreMarker, read_store_owner};
use skep_ownership::{Admission, Permit, Request, State};
use skep_protocol::TimelineName;
use skep_system::clock::now_ms;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tracing::warn;

use self::driver::Outcome;
use self::observe::{branch_key, logs_of};
use crate::error::SetupError;
use crate::store::activation::{STORE_TIMEOUT, StartingData, activate, blank, timeline_name};
use crate::store::check::{ROUTE, foreign_store, line, unproven_owner};
use crate::store::continuity::Continuity;
use crate::store::peers::{ClusterView, Peers, StoreKey};
use crate::store::session::Sessions;

/// How long a recovery waits for the ends of the archives.
const LOSS_TIMEOUT: Duration = Duration::from_secs(2);

/// The broker that uses a store.
#[derive(Clone, Debug)]
pub struct Claimant<'a> {
    /// The name of its cluster.
    pub cluster: &'a str,
    /// The number of brokers.
    pub cluster_size: u32,
    /// Whether the others can have a quorum without this broker, which then rejoins them.
    pub can_rejoin: bool,
    /// Its node id.
    pub node: u32,
    /// See [`place`].
    pub place: String,
    /// Its data directory.
    pub directory: &'a Path,
    /// The restore that its data comes from.
    pub marker: Option<&'a RestoreMarker>,
}

/// What a broker with a new data directory knows of an earlier cluster in its store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Predecessor {
    /// The store has not answered yet.
    #[default]
    Pending,
    /// The store cannot be read, for this reason.
    Unreadable(String),
    /// The store has no backup.
    Absent,
    /// It has backups. With the number of the owner's brokers; 0 if that is unknown.
    Found(u32),
}

/// The restore that a broker's data comes from.
#[derive(Clone, Debug)]
struct Restored {
    /// The name of the cluster that took the backup.
    cluster: String,
    incarnation: String,
    origin: Origin,
    /// The newest restore point when it was made, and the number of the next timeline then.
    newest_ms: Option<u64>,
    next_timeline: u32,
}

/// A store that a broker can use only as far as its permit allows.
#[derive(Debug)]
pub struct OwnedStore {
    store: BlobRef,

    cluster: String,
    cluster_size: AtomicU32,
    can_rejoin: bool,
    directory: PathBuf,
    /// As in the data directory. Most steps need it, and must not wait for the disk.
    owner: watch::Sender<Option<StoreOwner>>,
    restored: Option<Restored>,
    continuity: Arc<Continuity>,
    sessions: Sessions,
    /// The last session that the cluster is known to have had. It outlasts an isolation.
    last_session: Mutex<WriterSession>,
    peers: OnceLock<Arc<dyn Peers>>,
    /// When it first waited for other brokers.
    started: OnceLock<Instant>,
    timeline: Arc<Mutex<TimelineName>>,
    is_read_only: AtomicBool,
    /// Whether another broker has asked for its status, as one does that has lost the session.
    is_prompted: AtomicBool,
    /// Held while steps are taken.
    turn: tokio::sync::Mutex<()>,
    request: watch::Sender<Option<Request>>,
    outcome: Mutex<Option<Outcome>>,
    permit: watch::Sender<Permit>,
}

/// The machine and data directory, as the store names its owner.
pub fn place(data: &Path) -> String {
    #[cfg(target_os = "linux")]
    let machine = fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    #[cfg(not(target_os = "linux"))]
    let machine = String::from(rustix::system::uname().nodename().to_string_lossy());
    let data = std::path::absolute(data).unwrap_or_else(|_| data.to_owned());
    line(&format!("{}:{}", machine.trim(), data.display()))
}

impl OwnedStore {
    /// For a broker, which must call [`OwnedStore::activate`] and then [`OwnedStore::run`].
    pub fn new(store: BlobRef, broker: Claimant<'_>) -> OwnedStore {
        let marker = broker.marker;
        OwnedStore {
            sessions: Sessions::new(Arc::clone(&store), broker.node, broker.place),
            store,

            cluster: line(broker.cluster),
            cluster_size: broker.cluster_size.into(),
            can_rejoin: broker.can_rejoin,
            directory: broker.directory.to_owned(),
            owner: watch::Sender::new(read_store_owner(broker.directory)),
            restored: marker.map(|marker| Restored {
                cluster: line(&marker.cluster_id),
                incarnation: data_encoding::HEXLOWER.encode(&marker.incarnation.0),
                newest_ms: marker.newest_ms,
                next_timeline: marker.next_timeline,
                origin: Origin {
                    backup_id: marker.backup_id,
                    cut: marker.cut,
                    from: marker.timeline.clone(),
                    partition_count: marker.partition_count,
                },
            }),
            continuity: Arc::new(Continuity::new(broker.directory, blank(marker, true))),
            last_session: Mutex::default(),
            peers: OnceLock::new(),
            started: OnceLock::new(),
            timeline: Arc::default(),
            is_read_only: AtomicBool::new(false),
            is_prompted: AtomicBool::new(false),
            turn: tokio::sync::Mutex::default(),
            request: watch::Sender::default(),
            outcome: Mutex::default(),
            permit: watch::Sender::default(),
        }
    }

    fn cluster_size(&self) -> u32 {
        self.cluster_size.load(Ordering::Relaxed)
    }

    /// Notes that the cluster has another number of brokers.
    pub fn set_cluster_size(&self, size: u32) {
        self.cluster_size.store(size, Ordering::Relaxed);
    }

    /// The comparison of the broker's logs with this store.
    pub fn continuity(&self) -> Arc<Continuity> {
        Arc::clone(&self.continuity)
    }

    /// Prepares the start of the broker, and returns its key floor.
    pub async fn activate(&self, data: StartingData<'_>) -> Result<u64, SetupError> {
        self.owner.send_replace(read_store_owner(&self.directory));
        let activation = activate(data, Some(&*self.store), now_ms()).await;
        let known = self
            .key()
            .and_then(|key| activation.timelines.get(&key).copied());
        let log = self.key().unwrap_or_else(|| activation.token.clone());
        self.name_timeline(known.unwrap_or(activation.next_timeline), &log);
        let floor = activation.key_floor;
        self.continuity
            .activate(activation, self.key(), !data.is_first_run);
        if self.ownership().is_some_and(|it| it.verdict.is_isolated()) {
            self.permit.send_replace(Permit::isolated());
        }
        match timeout(STORE_TIMEOUT, self.repetition()).await {
            Ok(Some(timeline)) => Err(SetupError::Superseded {
                directory: self.directory.clone(),
                timeline,
            }),
            _ => Ok(floor),
        }
    }

    /// The timeline of other brokers that have repeated this broker's restore. They have the same
    /// incarnation, so they would accept it as a member.
    async fn repetition(&self) -> Option<u32> {
        let restored = self
            .restored
            .as_ref()
            .filter(|_| self.cluster_size() > 1 && !self.can_rejoin)?;
        let key = self.key()?;
        self.unproven_owner().await.ok()??;
        let recorded = self.recorded().await.ok()?;
        let current = recorded.history.current()?;
        let is_other =
            current.log != key && current.members.len() > 1 && !current.members.contains(&key);
        (is_other && current.incarnation.as_ref() == Some(&restored.incarnation))
            .then_some(current.number)
    }

    /// The timeline in which the cluster's log began.
    pub fn timeline(&self) -> Arc<Mutex<TimelineName>> {
        Arc::clone(&self.timeline)
    }

    /// Whether the other brokers may still name the timeline differently. A single broker's token
    /// becomes the key of its log.
    pub fn is_timeline_provisional(&self) -> bool {
        self.cluster_size() > 1 && self.key().is_none()
    }

    fn name_timeline(&self, number: u32, log: &str) {
        let mut name = self.timeline.lock();
        *name = timeline_name(number, log.as_bytes());
    }

    /// While this is set, the broker reads the store without claiming it, and changes nothing.
    pub fn set_read_only(&self, is_read_only: bool) {
        if self.is_read_only.swap(is_read_only, Ordering::AcqRel) && !is_read_only {
            self.continuity.changed.notify_one();
        }
    }

    fn is_read_only(&self) -> bool {
        self.is_read_only.load(Ordering::Acquire)
    }

    pub(super) fn check_started(&self) -> Result<(), BlobError> {
        let text = "this broker changes nothing before its partitions start; its health says why they wait";
        match self.is_read_only() {
            true => Err(self.error(text)),
            false => Ok(()),
        }
    }

    /// Enables requests to other brokers.
    pub fn meet_others(&self, peers: Arc<dyn Peers>) {
        // A broker starts only once.
        let _ = self.peers.set(peers);
    }

    fn view(&self) -> ClusterView {
        self.peers.get().map(|it| it.view()).unwrap_or_default()
    }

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

    /// Notes the index after the last entry of each partition that is being recovered. Returns
    /// whether the store is known to have no later one.
    pub async fn recover_at(&self, ends: Vec<(u32, u64)>) -> bool {
        self.continuity.set_recovered_ends(&ends);
        matches!(
            timeout(LOSS_TIMEOUT, self.has_recovered_all()).await,
            Ok(Ok(true))
        )
    }

    async fn has_recovered_all(&self) -> Result<bool, BackupError> {
        let evidence = self.continuity.evidence();
        let (log, Some(ends)) = (evidence.log, evidence.recovered_ends) else {
            return Ok(false);
        };
        let tips = Tips::read(&*self.store, &log, &ends, now_ms()).await?;
        Ok(tips.marks.iter().all(|tip| {
            ends.iter()
                .any(|(partition, end)| tip.partition == *partition && tip.index < *end)
        }))
    }

    /// The owner, unless the data directory proves that it is this cluster.
    pub async fn unproven_owner(&self) -> Result<Option<StoreOwner>, BlobError> {
        unproven_owner(&*self.store, &self.directory).await
    }

    /// The key in this broker's data directory, if there is one.
    pub fn key(&self) -> Option<String> {
        self.cached_owner().map(|owner| owner.key)
    }

    /// The same with the owner's name and place.
    pub fn cached_owner(&self) -> Option<StoreOwner> {
        self.owner.borrow().clone()
    }

    fn as_owner(&self, log: &str) -> StoreOwner {
        StoreOwner {
            cluster: self.cluster.clone(),
            key: log.to_owned(),
            place: self.sessions.own.place.clone(),
            revision: None,
        }
    }

    /// The key of the cluster's log, for a caller that has read a history which may be news.
    pub async fn log(&self, history: &History) -> Option<String> {
        let Some(own) = self.key() else {
            return logs_of(history, &self.tokens().await).pop();
        };
        let session = self.sessions.current();
        let has_branched = session.has(&self.sessions.own)
            && history.first_of(&branch_key(&own, &session)).is_some();
        if has_branched || self.is_unrecorded_promotion(history) {
            self.refresh(Duration::ZERO).await;
        }
        self.key()
    }

    /// The store without this guard, for the protocol that decides which site owns it.
    pub fn unguarded(&self) -> BlobRef {
        Arc::clone(&self.store)
    }

    /// What this broker answers to [`Peers::store_keys`].
    pub fn key_or_token(&self) -> StoreKey {
        let key = self.key();
        StoreKey {
            is_restored: key.is_none() && self.restored.is_some(),
            name: key.unwrap_or_else(|| self.continuity.activation().token),
        }
    }

    /// What this broker answers to [`Peers::writers`]. It then polls the register soon.
    pub fn answer_peer(&self) -> WriterStatus {
        self.is_prompted.store(true, Ordering::Relaxed);
        self.writer_status()
    }

    /// This broker's relation to the store.
    pub fn writer_status(&self) -> WriterStatus {
        let ownership = self.ownership();
        let awaits = self.check_started().is_ok()
            && (self.permit().state != State::Owner || self.fork().is_some());
        WriterStatus {
            writer: self.sessions.own.clone(),
            is_member: self.sessions.current().has(&self.sessions.own),
            is_isolated: ownership.iter().any(|it| it.verdict.is_isolated()),
            evidence: self.continuity.evidence(),
            ownership,
            awaits_revision: awaits.then(|| self.settled_at() + 1),
            has_undone: self.key().is_some() && *self.request.borrow() == Some(Request::InPlace),
        }
    }

    /// This broker's cache of the ownership state in the cluster record.
    pub fn ownership(&self) -> Option<Ownership> {
        self.continuity
            .ownership()
            .filter(|it| it.store == self.store.location())
    }

    fn outcome(&self) -> MutexGuard<'_, Option<Outcome>> {
        self.outcome.lock()
    }

    /// What this broker may do, as far as it is known now.
    pub fn permit(&self) -> Permit {
        let decided_on = self.outcome().as_ref().map(|it| it.comparison);
        let permit = *self.permit.borrow();
        match self.continuity.has_diverged() && decided_on != Some(self.continuity.comparison()) {
            true => permit.after_divergence(),
            false => permit,
        }
    }

    /// The permits, for the admission of commands.
    pub fn subscribe(&self) -> watch::Receiver<Permit> {
        self.permit.subscribe()
    }

    /// Waits until the permit satisfies a condition.
    pub async fn await_permit(&self, wanted: impl Fn(Permit) -> bool) {
        let mut changes = self.subscribe();
        while !wanted(self.permit()) && changes.changed().await.is_ok() {}
    }

    /// Whether the broker has started its partitions, and their commands wait for the decision.
    pub fn holds_commands(&self) -> bool {
        self.permit().commands == Admission::Hold && self.check_started().is_ok()
    }

    /// The newest other timeline of a fork that no operator has decided.
    pub fn fork(&self) -> Option<u32> {
        self.outcome().as_ref()?.fork
    }

    /// The last finding while [`ClusterView::is_unchecked`] held.
    pub fn predecessor(&self) -> Predecessor {
        let outcome = self.outcome();
        outcome
            .as_ref()
            .map(|it| it.predecessor.clone())
            .unwrap_or_default()
    }

    /// What the operator has to decide.
    pub fn problem(&self) -> Option<String> {
        let state = self.permit().state;
        if state.needs_choice() {
            let owner = self.outcome().as_ref().and_then(|it| it.owner.clone());
            let place = owner.map(|it| format!(". The owner's data is or was in {}", it.place));
            return Some(format!(
                "{} {ROUTE}{}",
                state.reason(),
                place.unwrap_or_default()
            ));
        }
        let other = self.fork()?;
        Some(format!(
            "This cluster has continued from older data, or beside a copy, and has begun a new timeline. Timeline {other} may have work that it lacks, so a restore asks which one is meant, and retention pauses. To compare them and keep this one, run 'skep backup choose' {ROUTE}; to return to the other, run 'skep restore cluster --timeline={other}'"
        ))
    }

    /// Why the permit does not allow everything.
    pub fn refusal(&self) -> BlobError {
        let (state, outcome) = (self.permit().state, self.outcome().clone());
        match outcome {
            Some(Outcome {
                failure: Some(error),
                ..
            }) => error,
            Some(Outcome {
                owner: Some(owner), ..
            }) if state == State::Foreign => foreign_store(&*self.store, &owner, &self.cluster),
            _ if state == State::Superseded => self.error(state.reason()),
            _ if state.needs_choice() => self.error(self.problem().unwrap_or_default()),
            _ => self.unavailable(state.reason()),
        }
    }

    fn failed(&self, error: BackupError) -> BlobError {
        match error {
            BackupError::Store(error) => error,
            error => self.error(error.to_string()),
        }
    }

    fn error(&self, detail: impl Into<String>) -> BlobError {
        BlobError::new(
            BlobErrorKind::Other,
            &self.store.location(),
            StoreOwner::PATH,
            detail.into(),
        )
    }

    fn unavailable(&self, detail: &str) -> BlobError {
        BlobError::new(
            BlobErrorKind::Unreachable,
            &self.store.location(),
            StoreOwner::PATH,
            detail,
        )
    }
}

#[cfg(test)]
mod copy_tests;
#[cfg(test)]
pub(super) mod tests;
