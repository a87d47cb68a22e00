//! Guards a backup store, so that two clusters neither use nor delete each other's backups.
//!
//! `owner.json` in the store has the key of the current timeline's log, and each broker keeps a copy
//! beside its data. If they differ, `claim` decides whether the broker may use the store.

mod writing;

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, OnceLock, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use skep_backup::history::{Cause, Head, History, Origin, Recorded, publish_key_floor, read_owner};
use skep_backup::{BackupError, RetryPolicy, StoreOwner};
use skep_blob::{BlobError, BlobErrorKind, BlobRef, Guard};
use skep_data_dir::{
    DataDirState, IdentityFile, KeptIdentity, Owner, read_store_owner, write_store_owner,
};
use skep_protocol::TimelineName;
use skep_system::clock::{Clock, SystemClock};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use crate::error::SetupError;
use crate::store::activation::{STORE_TIMEOUT, StartingData, activate, blank, timeline_name};
use crate::store::claim::{
    Claim, ClaimError, Peers, RESTORED, Restored, Settled, joined_log, line,
};
use crate::store::continuity::Continuity;
use crate::store::session::{Sessions, Standing};

pub use writing::SinkRefusal;

const OWNER: &str = StoreOwner::PATH;

/// How long a positive check is valid: the owner changes rarely, and the store is used all the
/// time.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// The same before a deletion or a change to a backup, which would harm a new owner.
const FENCE_INTERVAL: Duration = Duration::from_secs(1);
/// How long a refusal is valid; its cause may be resolved soon.
const REFUSAL_INTERVAL: Duration = Duration::from_secs(1);

/// How many times a broker without a key asks the others, which may still be connecting.
const QUESTIONS: u32 = 25;

type Checked = (Instant, Result<(), BlobError>);

/// A store that can only be used by the cluster that owns it.
#[derive(Debug)]
pub struct OwnedStore {
    store: BlobRef,
    clock: Arc<dyn Clock>,
    cluster: String,
    cluster_size: AtomicU32,
    place: String,
    directory: PathBuf,
    restored: Option<Restored>,
    continuity: Arc<Continuity>,
    /// `None` for a command, which has no log to write.
    sessions: Option<Sessions>,
    /// Held while the standing is determined.
    establishing: Mutex<()>,
    timeline: Arc<std::sync::Mutex<TimelineName>>,
    others: OnceLock<Arc<dyn Peers>>,
    last: Mutex<Option<Checked>>,
    is_read_only: AtomicBool,
    /// Whether the store has this cluster's log in its history, but another owner.
    is_displaced: AtomicBool,
    /// Whether the others can have a quorum without this broker, which then rejoins them.
    pub(super) can_rejoin: bool,
    /// Once a standby has replaced the cluster: the directory of its log archive, which it may
    /// still complete, and the error for every other change.
    superseded: OnceLock<(String, BlobError)>,
}

/// Whether this process runs in a pod of Kubernetes. Pods of different namespaces have the same
/// host names and paths.
fn is_pod() -> bool {
    std::env::var_os("KUBERNETES_SERVICE_HOST").is_some()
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

fn hexadecimal(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut text, byte| {
        // Writing to a string cannot fail.
        let _ = write!(text, "{byte:02x}");
        text
    })
}

impl OwnedStore {
    /// For the cluster with this name and number of brokers. `found` is the state in which the
    /// broker's data directory was found.
    pub fn new(
        store: BlobRef,
        (cluster, cluster_size): (&str, u32),
        data: &Path,
        found: &DataDirState,
    ) -> OwnedStore {
        let marker = match found {
            DataDirState::Restored(marker) => Some(marker),
            _ => None,
        };
        OwnedStore {
            store,
            clock: Arc::new(SystemClock),
            cluster: line(cluster),
            cluster_size: cluster_size.into(),
            place: place(data),
            directory: data.to_owned(),
            restored: marker.map(|marker| Restored {
                cluster: line(&marker.cluster_id),
                incarnation: hexadecimal(&marker.incarnation.0),
                origin: Origin {
                    backup_id: marker.backup_id,
                    cut: marker.cut,
                    from: marker.timeline.clone(),
                    partition_count: marker.partition_count,
                },
            }),
            continuity: Arc::new(Continuity::new(data, blank(marker, true))),
            sessions: None,
            establishing: Mutex::default(),
            timeline: Arc::default(),
            others: OnceLock::new(),
            last: Mutex::new(None),
            is_read_only: AtomicBool::new(false),
            is_displaced: AtomicBool::new(false),
            can_rejoin: false,
            superseded: OnceLock::new(),
        }
    }

    /// The same with another clock than the system's.
    #[must_use]
    pub fn with_clock(self, clock: Arc<dyn Clock>) -> OwnedStore {
        OwnedStore { clock, ..self }
    }

    /// The same for a broker, which must run [`OwnedStore::keep_session`].
    #[must_use]
    pub fn of_broker(self, node: u32) -> OwnedStore {
        let sessions = Sessions::new(self.unguarded(), node, &self.place, self.continuity());
        OwnedStore {
            sessions: Some(sessions),
            ..self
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
        let activation = activate(data, Some(&*self.store), self.clock.now_ms()).await;
        let known = self
            .key()
            .and_then(|key| activation.timelines.get(&key).copied());
        let log = self.key().unwrap_or_else(|| activation.token.clone());
        self.name_timeline(known.unwrap_or(activation.next_timeline), &log);
        let floor = activation.key_floor;
        self.continuity
            .activate(activation, self.key(), !data.is_first_run);
        if let Some(sessions) = self.sessions.as_ref().filter(|one| one.is_isolated()) {
            sessions.set_standing(Standing::Isolated);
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
        let recorded = Recorded::read(&*self.store, self.clock.now_ms(), &RetryPolicy::never())
            .await
            .ok()?;
        let current = recorded.history.current()?;
        let is_other =
            current.log != key && current.members.len() > 1 && !current.members.contains(&key);
        (is_other && current.incarnation.as_ref() == Some(&restored.incarnation))
            .then_some(current.number)
    }

    /// The timeline in which the cluster's log began.
    pub fn timeline(&self) -> Arc<std::sync::Mutex<TimelineName>> {
        Arc::clone(&self.timeline)
    }

    /// Whether the other brokers may still name the timeline differently. A single broker's token
    /// becomes the key of its log.
    pub fn is_timeline_provisional(&self) -> bool {
        self.cluster_size() > 1 && self.key().is_none()
    }

    fn name_timeline(&self, number: u32, log: &str) {
        let mut name = self.timeline.lock().unwrap_or_else(PoisonError::into_inner);
        *name = timeline_name(number, log.as_bytes());
    }

    /// While this is set, the broker reads the store without claiming it, and changes nothing.
    pub fn set_read_only(&self, is_read_only: bool) {
        self.is_read_only.store(is_read_only, Ordering::Release);
    }

    fn read_only_refusal(&self) -> Option<BlobError> {
        let text = "this broker changes nothing before its partitions start; its health says why they wait";
        self.is_read_only
            .load(Ordering::Acquire)
            .then(|| self.error(text.to_owned()))
    }

    /// Enables questions to other brokers.
    pub fn meet_others(&self, peers: Arc<dyn Peers>) {
        // A broker starts only once.
        let _ = self.others.set(peers);
    }

    /// Rejects the store if it belongs to another cluster, for commands that cannot ask the other
    /// brokers. Clusters may have the same name, so the key counts where a broker has run.
    pub async fn check_name(&self) -> Result<(), BlobError> {
        match self.owner().await? {
            Some(owner) if owner.cluster != self.cluster || self.has_another(&owner.key) => {
                Err(self.refusal(&owner))
            }
            _ => Ok(()),
        }
    }

    /// The owner, unless the data directory proves that it is this cluster.
    pub async fn unproven_owner(&self) -> Result<Option<StoreOwner>, BlobError> {
        let owner = self.owner().await?;
        Ok(owner.filter(|owner| self.key().as_ref() != Some(&owner.key)))
    }

    /// Whether a broker has run in the data directory and does not have this key.
    fn has_another(&self, key: &str) -> bool {
        !matches!(Owner::read(&self.directory), Ok(None)) && self.key().as_deref() != Some(key)
    }

    /// The key in this broker's data directory, if there is one.
    pub fn key(&self) -> Option<String> {
        self.kept().map(|owner| owner.key)
    }

    fn kept(&self) -> Option<StoreOwner> {
        read_store_owner(&self.directory)
    }

    /// The key of the cluster's log. A broker without one asks the history and the other brokers.
    pub async fn log(&self, history: &History) -> Option<String> {
        if let Some(own) = self.kept() {
            if own.revision == StoreOwner::UNRECORDED && history.first_of(&own.key).is_none() {
                // The check records the promotion, which stops the old primary. The store's other
                // users report a failure.
                let _ = self.checked_within(FENCE_INTERVAL).await;
            }
            if history
                .current()
                .is_some_and(|one| Some(&one.log) == self.branch_key().as_ref())
            {
                // The check joins the timeline that another broker has begun.
                let _ = self.checked_within(Duration::ZERO).await;
                return self.key();
            }
            return Some(own.key);
        }
        let answers = match self.others.get() {
            Some(peers) => peers.store_keys().await,
            None => Vec::new(),
        };
        joined_log(history, &self.continuity.activation().token, &answers)
    }

    /// The store without this guard, for the protocol that decides which site owns it.
    pub fn unguarded(&self) -> BlobRef {
        Arc::clone(&self.store)
    }

    /// What this broker answers to [`Peers::store_keys`].
    pub fn key_or_token(&self) -> String {
        let mark = self.restored.as_ref().map_or("", |_| RESTORED);
        self.key()
            .unwrap_or_else(|| format!("{}{mark}", self.continuity.activation().token))
    }

    /// Transfers the ownership to this cluster, whoever the present owner is.
    pub async fn take_over(&self) -> Result<(), BlobError> {
        Box::pin(self.take(Cause::TakeOver))
            .await
            .map_err(|error| self.failed(error))
    }

    /// The same after the undo of a restore, whose cluster owns the store.
    pub async fn take_over_from_undone(&self) -> Result<(), BackupError> {
        // Without a key there is no log to continue, and each broker would begin its own timeline.
        if self.key().is_some() {
            Box::pin(self.take(Cause::Undo))
                .await
                .map_err(|error| self.failed(error))?;
        }
        Ok(())
    }

    async fn begin(&self, claim: Claim<'_>, cause: Cause) -> Result<(), BlobError> {
        let mut last = self.last.lock().await;
        let settled = claim.take_over(cause).await;
        self.keep(settled.map_err(|error| self.failed(error))?)
            .await?;
        *last = None;
        self.is_displaced.store(false, Ordering::Release);
        Ok(())
    }

    /// Checks whether this cluster may use the store.
    pub async fn checked(&self) -> Result<(), BlobError> {
        if let Some(sessions) = &self.sessions {
            if self.standing() == Standing::Isolated {
                return Err(self.failed(ClaimError::Isolated));
            }
            if self.continuity.has_diverged() {
                // Reads show the new timeline, but also work if it cannot be begun.
                let _ = self.establish(sessions).await;
            }
        }
        self.checked_within(CHECK_INTERVAL).await
    }

    /// Checks whether it may read the store and archive its log, as a superseded cluster still may.
    pub async fn checked_for_archive(&self) -> Result<(), BlobError> {
        let checked = self.checked().await;
        let is_original = self.standing() != Standing::Isolated;
        self.superseded
            .get()
            .filter(|_| is_original)
            .map_or(checked, |_| Ok(()))
    }

    async fn checked_within(&self, valid_for: Duration) -> Result<(), BlobError> {
        if self.read_only_refusal().is_some() {
            return Ok(());
        }
        if let Some((_, refusal)) = self.superseded.get() {
            return Err(refusal.clone());
        }
        let mut last = self.last.lock().await;
        if let Some((at, answer)) = &*last {
            let interval = match answer {
                Ok(()) => valid_for,
                Err(_) => REFUSAL_INTERVAL.min(valid_for),
            };
            if at.elapsed() < interval {
                return answer.clone();
            }
        }
        // After a first refusal, later checks ask only once, because each call waits for the
        // result.
        let questions = if last.is_none() { QUESTIONS } else { 1 };
        let answer = match self.check(questions).await {
            // An unavailable store has not changed its owner; the call itself reports the problem.
            Err(error) if error.is_transient() && matches!(*last, Some((_, Ok(())))) => Ok(()),
            Err(error) if error.is_transient() => return Err(error),
            answer => answer,
        };
        *last = Some((Instant::now(), answer.clone()));
        answer
    }

    async fn check(&self, questions: u32) -> Result<(), BlobError> {
        let retry = RetryPolicy::never();
        let owner = match read_owner(&*self.store, &retry).await {
            // The history has a copy.
            Err(BackupError::Damaged { .. }) => None,
            read => read.map_err(|error| self.failed(error.into()))?,
        };
        if owner.is_none_or(|owner| Some(owner.key) != self.key()) {
            let settled = Box::pin(self.claim().settle(questions)).await;
            if let Err(error @ ClaimError::Superseded(own)) = &settled {
                if self.key().is_none() {
                    self.keep_locally(own)?;
                }
                let archive = format!("journal/{}/", own.0.key);
                let refusal = self.error(error.to_string());
                self.superseded.get_or_init(|| (archive, refusal));
            }
            if let (Err(ClaimError::Foreign(_)), Some(key)) = (&settled, self.key()) {
                let head = Head::read(&*self.store, &retry).await;
                let history = head.map_err(|error| self.failed(error.into()))?.history;
                self.is_displaced
                    .store(history.first_of(&key).is_some(), Ordering::Release);
            }
            if let Some(settled) = settled.map_err(|error| self.failed(error))? {
                self.keep(settled).await?;
            }
        }
        self.is_displaced.store(false, Ordering::Release);
        let floor = self.continuity.published_floor();
        match publish_key_floor(&*self.store, floor, &retry).await {
            Err(error) if error.is_transient() => Err(self.failed(error.into())),
            // A full store can still be read and emptied; the next check tries again.
            _ => Ok(()),
        }
    }

    fn claim(&self) -> Claim<'_> {
        // A damaged file prevents the start of the broker.
        let kept = KeptIdentity::read(&self.directory).ok().flatten();
        let activation = self.continuity.activation();
        Claim {
            kept_identity: kept.map(|kept| kept.restore_id),
            store: &*self.store,
            peers: self.others.get().map(|peers| &**peers),
            gate: self.sessions.as_ref().map(|sessions| sessions as _),
            is_forced: false,
            branch_key: self.branch_key(),
            cluster: &self.cluster,
            cluster_size: self.cluster_size(),
            place: &self.place,
            is_place_unique: !is_pod(),
            key: self.key(),
            is_unrecorded: self.kept().and_then(|own| own.revision) == StoreOwner::UNRECORDED,
            token: activation.token.clone(),
            is_first_run: activation.is_first_run,
            restored: self.restored.as_ref(),
            rollback: None,
            now_ms: self.clock.now_ms(),
        }
    }

    fn branch_key(&self) -> Option<String> {
        let sessions = self.sessions.as_ref()?;
        let session = Some(sessions.current()).filter(|one| one.has(&sessions.own))?;
        Some(writing::branch_key(&self.key()?, &session))
    }

    async fn owner(&self) -> Result<Option<StoreOwner>, BlobError> {
        let bytes = match self.store.get(OWNER).await {
            Err(e) if e.kind() == BlobErrorKind::NotFound => return Ok(None),
            read => read?,
        };
        let damaged = "it is damaged, or of a newer version; restore it from a copy, or take the store \
                       over: POST /actuator/backupStore/takeOver";
        StoreOwner::decode(&bytes)
            .map(Some)
            .ok_or_else(|| self.error(damaged.to_owned()))
    }

    /// Records the owner beside the data, and in the store if its broker was interrupted.
    async fn keep(&self, (owner, timeline): Settled) -> Result<(), BlobError> {
        let stated = self.owner().await.ok().flatten();
        if stated.is_none_or(|stated| {
            let is_replaced = stated.revision == owner.revision && stated.key != owner.key;
            is_replaced || stated.revision < owner.revision
        }) {
            self.store.put(OWNER, owner.encode()).await?;
        }
        self.keep_locally(&(owner, timeline))
    }

    fn keep_locally(&self, (owner, timeline): &Settled) -> Result<(), BlobError> {
        let known = self
            .continuity
            .activation()
            .timelines
            .get(&owner.key)
            .copied();
        self.name_timeline(known.unwrap_or(*timeline), &owner.key);
        write_store_owner(&self.directory, owner).map_err(|error| self.error(error.to_string()))?;
        // Last, so that a crash cannot leave the former key without the evidence against it.
        self.continuity.set_log(&owner.key, *timeline);
        Ok(())
    }

    fn failed(&self, error: ClaimError) -> BlobError {
        match error {
            ClaimError::Foreign(owner) => self.refusal(&owner),
            ClaimError::Store(BackupError::Store(error)) => error,
            ClaimError::Store(error) => self.error(error.to_string()),
            ClaimError::Superseded(_)
            | ClaimError::SupersededInOtherPart
            | ClaimError::Isolated => self.error(error.to_string()),
            ClaimError::Undecided => BlobError::new(
                BlobErrorKind::Unreachable,
                &self.store.location(),
                OWNER,
                error.to_string(),
            ),
        }
    }

    fn refusal(&self, owner: &StoreOwner) -> BlobError {
        self.error(format!(
            "it belongs to the cluster '{}', whose data is or was in {}, and not to this cluster \
             '{}'. Give each cluster a place of its own (basePath, among the \
             store's keys below zeebe.broker.data.backup). If the other cluster no longer exists, or uses another store now, take this one over: POST /actuator/backupStore/takeOver",
            owner.cluster, owner.place, self.cluster
        ))
    }

    fn error(&self, detail: String) -> BlobError {
        let location = self.store.location();
        BlobError::new(BlobErrorKind::Other, &location, OWNER, detail)
    }
}

impl Guard for OwnedStore {
    fn admit(&self) -> BoxFuture<'_, Result<(), BlobError>> {
        Box::pin(self.checked_for_archive())
    }

    fn before_write<'a>(&'a self, path: &'a str) -> BoxFuture<'a, Result<(), BlobError>> {
        Box::pin(async move {
            // Chunks are frequent, and harm no other cluster.
            match path.starts_with(skep_blob::CHUNKS) {
                true => self.writable_within(CHECK_INTERVAL).await?,
                false => self.writable().await?,
            }
            let is_checked = match self.superseded.get() {
                Some((archive, _)) => !path.starts_with(archive) || self.continuity.has_diverged(),
                None => path.starts_with("backups/"),
            };
            if is_checked {
                self.checked_within(FENCE_INTERVAL).await?;
            }
            self.check_segment(path)
        })
    }

    fn before_delete(&self) -> BoxFuture<'_, Result<(), BlobError>> {
        Box::pin(async {
            self.read_only_refusal().map_or(Ok(()), Err)?;
            match self.writable().await {
                Err(error) if error.is_transient() || self.is_contested() => Err(error),
                // A full store has no room for a session, but can still be emptied.
                _ => self.checked_within(FENCE_INTERVAL).await,
            }
        })
    }
}

#[cfg(test)]
mod copy_tests;
#[cfg(test)]
mod tests;
