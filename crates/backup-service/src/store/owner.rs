//! Guards a backup store, so that two clusters neither use nor delete each other's backups.
//!
//! `owner.json` in the store has the key of the current timeline's log, and each broker keeps a copy
//! beside its data. If they differ, `claim` decides whether the broker may use the store.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use futures::future::{BoxFuture, try_join_all};
use skep_backup::history::{
    Cause, History, Origin, Recorded, Rollback, key_ceiling, next_key_floor, publish_key_floor,
    read_owner,
};
use skep_backup::journal::archive_reaches;
use skep_backup::{BackupError, PartitionId, RetryPolicy, StoreOwner};
use skep_blob::{BlobError, BlobErrorKind, BlobRef, Guard};
use skep_data_dir::{
    Activation, DataDirState, IdentityFile, KeptIdentity, Owner, read_store_owner,
    write_store_owner,
};
use skep_protocol::{Index, TimelineName};
use skep_system::clock::{Clock, SystemClock, process_nonce};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};
use tracing::warn;

use crate::error::SetupError;
use crate::store::activation::{STORE_TIMEOUT, StartingData, activate, blank, save, timeline_name};
use crate::store::claim::{
    Claim, ClaimError, Peers, RESTORED, Restored, Settled, joined_log, line,
};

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
    cluster_size: u32,
    place: String,
    directory: PathBuf,
    restored: Option<Restored>,
    activation: std::sync::Mutex<Activation>,
    timeline: Arc<std::sync::Mutex<TimelineName>>,
    others: OnceLock<Arc<dyn Peers>>,
    last: Mutex<Option<Checked>>,
    is_read_only: AtomicBool,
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
            cluster_size,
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
            activation: blank(marker, true).into(),
            timeline: Arc::default(),
            others: OnceLock::new(),
            last: Mutex::new(None),
            is_read_only: AtomicBool::new(false),
            can_rejoin: false,
            superseded: OnceLock::new(),
        }
    }

    /// The same with another clock than the system's.
    #[must_use]
    pub fn with_clock(self, clock: Arc<dyn Clock>) -> OwnedStore {
        OwnedStore { clock, ..self }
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
        *self.activation() = activation;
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
            .filter(|_| self.cluster_size > 1 && !self.can_rejoin)?;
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

    /// Begins a timeline if the store is ahead of a single broker's logs, which end before these
    /// indexes: its data directory is an older copy, such as a volume snapshot. Returns the new key
    /// floor.
    pub async fn branch_if_rolled_back(&self, ends: &[(PartitionId, Index)]) -> Option<u64> {
        let (store, key, retry) = (&*self.store, self.key()?, RetryPolicy::never());
        let probing = async {
            let recorded = Recorded::read(store, self.clock.now_ms(), &retry).await?;
            let probes = ends.iter().map(async |&(partition, end)| {
                let log = (key.as_str(), partition);
                let is_archived = archive_reaches(store, log, end, &retry).await?;
                let is_backed_up = recorded.backup_reaches(store, log, end, &retry).await?;
                Ok::<_, BackupError>(is_archived || is_backed_up)
            });
            let is_ahead = try_join_all(probes).await?.contains(&true);
            Ok::<_, BackupError>(is_ahead.then_some(recorded))
        };
        let recorded = timeout(STORE_TIMEOUT, probing).await.ok()?.ok()??;
        warn!(
            "the data directory is older than the backups. The later work stays restorable: see 'skep backup timeline'"
        );
        let ceiling = key_ceiling(store, &recorded.backups, &retry).await.ok()?;
        let floor = {
            let mut activation = self.activation();
            activation.key_floor =
                next_key_floor(ceiling.max(activation.key_floor), process_nonce());
            activation.token = blank(None, false).token;
            save(&activation, &self.directory);
            activation.key_floor
        };
        let mut claim = self.claim();
        if claim.may_branch(&recorded).await {
            (claim.key, claim.restored) = (Some(claim.token.clone()), None);
            let ends = ends.iter().map(|(id, end)| (id.0, end.0)).collect();
            claim.rollback = Some(Rollback { from: key, ends });
            let begun = match claim.take_over(Cause::TakeOver).await {
                Ok(settled) => self.keep(settled).await,
                Err(error) => Err(self.failed(error)),
            };
            if let Err(error) = begun {
                warn!(%error, "no timeline could be begun for the older data");
            }
        }
        Some(floor)
    }

    /// The timeline in which the cluster's log began.
    pub fn timeline(&self) -> Arc<std::sync::Mutex<TimelineName>> {
        Arc::clone(&self.timeline)
    }

    /// Whether the other brokers may still name the timeline differently. A single broker's token
    /// becomes the key of its log.
    pub fn is_timeline_provisional(&self) -> bool {
        self.cluster_size > 1 && self.key().is_none()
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
            return Some(own.key);
        }
        let answers = match self.others.get() {
            Some(peers) => peers.store_keys().await,
            None => Vec::new(),
        };
        joined_log(history, &self.activation().token, &answers)
    }

    /// The store without this guard, for the protocol that decides which site owns it.
    pub fn unguarded(&self) -> BlobRef {
        Arc::clone(&self.store)
    }

    /// What this broker answers to [`Peers::store_keys`].
    pub fn key_or_token(&self) -> String {
        let mark = self.restored.as_ref().map_or("", |_| RESTORED);
        self.key()
            .unwrap_or_else(|| format!("{}{mark}", self.activation().token))
    }

    /// Transfers the ownership to this cluster, whoever the present owner is.
    pub async fn take_over(&self) -> Result<(), BlobError> {
        self.take(Cause::TakeOver).await
    }

    /// The same after the undo of a restore, whose cluster owns the store.
    pub async fn take_over_from_undone(&self) -> Result<(), BackupError> {
        // Without a key there is no log to continue, and each broker would begin its own timeline.
        if self.key().is_some() {
            self.take(Cause::Undo).await?;
        }
        Ok(())
    }

    async fn take(&self, cause: Cause) -> Result<(), BlobError> {
        let mut last = self.last.lock().await;
        let settled = self.claim().take_over(cause).await;
        self.keep(settled.map_err(|error| self.failed(error))?)
            .await?;
        *last = None;
        Ok(())
    }

    /// Checks whether this cluster may use the store.
    pub async fn checked(&self) -> Result<(), BlobError> {
        self.checked_within(CHECK_INTERVAL).await
    }

    /// Checks whether it may read the store and archive its log, as a superseded cluster still may.
    pub async fn checked_for_archive(&self) -> Result<(), BlobError> {
        let checked = self.checked().await;
        self.superseded.get().map_or(checked, |_| Ok(()))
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
                Err(_) => REFUSAL_INTERVAL,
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
            if let Some(settled) = settled.map_err(|error| self.failed(error))? {
                self.keep(settled).await?;
            }
        }
        let floor = self.activation().key_floor;
        match publish_key_floor(&*self.store, floor, &retry).await {
            Err(error) if error.is_transient() => Err(self.failed(error.into())),
            // A full store can still be read and emptied; the next check tries again.
            _ => Ok(()),
        }
    }

    fn claim(&self) -> Claim<'_> {
        // A damaged file prevents the start of the broker.
        let kept = KeptIdentity::read(&self.directory).ok().flatten();
        let activation = self.activation();
        Claim {
            kept_identity: kept.map(|kept| kept.restore_id),
            store: &*self.store,
            peers: self.others.get().map(|peers| &**peers),
            cluster: &self.cluster,
            cluster_size: self.cluster_size,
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

    fn activation(&self) -> MutexGuard<'_, Activation> {
        // Every change leaves the value consistent.
        self.activation
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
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
        let mut activation = self.activation();
        let timeline = *activation
            .timelines
            .entry(owner.key.clone())
            .or_insert(*timeline);
        self.name_timeline(timeline, &owner.key);
        save(&activation, &self.directory);
        write_store_owner(&self.directory, owner).map_err(|error| self.error(error.to_string()))
    }

    fn failed(&self, error: ClaimError) -> BlobError {
        match error {
            ClaimError::Foreign(owner) => self.refusal(&owner),
            ClaimError::Store(BackupError::Store(error)) => error,
            ClaimError::Store(error) => self.error(error.to_string()),
            ClaimError::Superseded(_) | ClaimError::SupersededInOtherPart => {
                self.error(error.to_string())
            }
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
        if let Some(refusal) = self.read_only_refusal() {
            return Box::pin(async { Err(refusal) });
        }
        // Chunks and segments are frequent, and harm no other cluster.
        let is_checked = match self.superseded.get() {
            Some((archive, _)) => !path.starts_with(archive),
            None => path.starts_with("backups/"),
        };
        match is_checked {
            true => Box::pin(self.checked_within(FENCE_INTERVAL)),
            false => Box::pin(async { Ok(()) }),
        }
    }

    fn before_delete(&self) -> BoxFuture<'_, Result<(), BlobError>> {
        if let Some(refusal) = self.read_only_refusal() {
            return Box::pin(async { Err(refusal) });
        }
        Box::pin(self.checked_within(FENCE_INTERVAL))
    }
}

#[cfg(test)]
mod tests;
