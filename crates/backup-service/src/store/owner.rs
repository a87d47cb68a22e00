//! The owner of a backup store, so that two clusters neither use nor delete each other's backups.
//!
//! `owner.json` in the store contains the name of the cluster and its *key*, a number that the
//! cluster's brokers also keep beside their data. A cluster that finds a store without an owner
//! takes ownership. If it finds another key, all its requests are refused, unless it is a successor
//! of the owner:
//! - another of its brokers has the key: that broker was the first one to use the store;
//! - it was restored from a backup of the owner. Its key is its incarnation, which all of its
//!   brokers know. From then on the original cluster is refused, if it still runs;
//! - it has never had a store, and its data is in the same place as the owner's data was: that
//!   cluster no longer exists, or the two could not both run. Pods of different namespaces have the
//!   same host names and paths, so this does not count in Kubernetes.
//!
//! An operator may transfer the ownership explicitly.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use skep_backup::journal::{end_timeline, note_empty};
use skep_backup::{BackupError, BackupState, RetryPolicy, StoreOwner, list_backups, read_backup};
use skep_blob::{BlobError, BlobErrorKind, BlobRef, Guard, PutOutcome};
use skep_data_dir::DataDirState;
use skep_system::clock::{now_ms, process_nonce};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

const OWNER: &str = StoreOwner::PATH;

/// File below a broker's data directory with a copy of the owner document, and so the key.
const KEY_FILE: &str = "backup-store.json";

/// File that says whose a data directory is. Every broker that has run there has written it.
const DATA_OWNER: &str = "owner.json";

/// How long a positive check is valid: the owner changes rarely, and the store is used all the
/// time.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// How long a refusal is valid; its cause may be resolved soon.
const REFUSAL_INTERVAL: Duration = Duration::from_secs(1);

/// How many times the other brokers of a new cluster are asked whether they have just taken
/// ownership, and the pause between two questions.
const QUESTIONS: u32 = 25;
const QUESTION_PAUSE: Duration = Duration::from_millis(200);

/// The backup that this broker was restored from.
#[derive(Debug)]
struct Restored {
    cluster: String,
    key: String,
}

type Checked = (Instant, Result<(), BlobError>);

/// A store that can only be used by the cluster that owns it.
#[derive(Debug)]
pub struct OwnedStore {
    store: BlobRef,
    cluster: String,
    place: String,
    key_file: PathBuf,
    restored: Option<Restored>,
    is_alone: bool,
    others: OnceLock<Arc<dyn Peers>>,
    last: Mutex<Option<Checked>>,
}

/// The other brokers of the cluster.
pub trait Peers: std::fmt::Debug + Send + Sync {
    /// The store keys of the brokers that are connected and answer in time.
    fn store_keys(&self) -> BoxFuture<'_, Vec<String>>;
}

/// A single line, whatever characters the name of a cluster or directory contains.
fn line(text: &str) -> String {
    text.chars()
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}

/// Whether this process runs in a pod of Kubernetes.
fn is_pod() -> bool {
    std::env::var_os("KUBERNETES_SERVICE_HOST").is_some()
}

fn place(data: &Path) -> String {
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
    /// For the cluster with this name; `is_alone` if this broker is its only one. `found` is the
    /// state in which its data directory was found.
    pub fn new(
        store: BlobRef,
        (cluster, is_alone): (&str, bool),
        data: &Path,
        found: &DataDirState,
    ) -> OwnedStore {
        let restored = match found {
            DataDirState::Restored(marker) => Some(Restored {
                cluster: line(&marker.cluster_id),
                key: hexadecimal(&marker.incarnation.0),
            }),
            _ => None,
        };
        OwnedStore {
            store,
            cluster: line(cluster),
            place: place(data),
            key_file: data.join(KEY_FILE),
            restored,
            is_alone,
            others: OnceLock::new(),
            last: Mutex::new(None),
        }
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
        self.key_file.with_file_name(DATA_OWNER).exists() && self.key().as_deref() != Some(key)
    }

    /// The key in this broker's data directory, if there is one.
    pub fn key(&self) -> Option<String> {
        let kept = fs::read(&self.key_file).ok()?;
        StoreOwner::decode(&kept).map(|owner| owner.key)
    }

    /// Transfers the ownership to this cluster, whoever the present owner is.
    pub async fn take_over(&self) -> Result<(), BlobError> {
        let mut last = self.last.lock().await;
        match self.key() {
            None if self.restored.is_none() => self.own_without_data().await?,
            key => self.own(key).await?,
        }
        *last = None;
        Ok(())
    }

    /// The same after the undo of a restore, whose cluster owns the store: what that one has stored
    /// is not looked for any more.
    pub async fn take_over_from_undone(&self) -> Result<(), BackupError> {
        if let Some(undone) = self.unproven_owner().await? {
            // This comes first: after a crash, nobody would know the key any more.
            end_timeline(&*self.store, &undone.key, &RetryPolicy::default()).await?;
        }
        Ok(self.take_over().await?)
    }

    /// Checks whether this cluster may use the store.
    pub async fn checked(&self) -> Result<(), BlobError> {
        let mut last = self.last.lock().await;
        if let Some((at, answer)) = &*last {
            let interval = match answer {
                Ok(()) => CHECK_INTERVAL,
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

    /// Checks the owner. Asks the other brokers up to `questions` times for the owner's key.
    async fn check(&self, questions: u32) -> Result<(), BlobError> {
        let kept = self.key();
        let Some(owner) = self.owner().await? else {
            return self.take_unowned(kept, questions).await;
        };
        let own = kept.as_ref().or(self.restored.as_ref().map(|of| &of.key));
        if own == Some(&owner.key) {
            return self.keep(&owner);
        }
        let is_new = kept.is_none();
        let restored = self.restored.as_ref().filter(|_| is_new);
        if restored.is_some_and(|of| [&of.cluster, &self.cluster].contains(&&owner.cluster)) {
            return self.own(None).await;
        }
        let questions = if is_new { questions } else { 1 };
        if self.others_have(&owner.key, questions).await {
            return self.keep(&owner);
        }
        let is_new = is_new && self.restored.is_none();
        if is_new && owner.place == self.place && !is_pod() {
            return self.own_without_data().await;
        }
        Err(self.refusal(&owner))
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

    /// Takes ownership of a store that is new, or was used by versions that did not record an
    /// owner.
    async fn take_unowned(&self, kept: Option<String>, questions: u32) -> Result<(), BlobError> {
        let ancestor = self.restored.as_ref().map(|of| &of.cluster);
        if kept.is_none()
            && let Some(cluster) = self.newest_cluster().await?
            && cluster != self.cluster
            && Some(&cluster) != ancestor
        {
            let (key, place) = (String::new(), "an unknown place".to_owned());
            return Err(self.refusal(&StoreOwner {
                cluster,
                key,
                place,
            }));
        }
        let owner = self.as_owner(kept);
        let bytes = owner.encode();
        match self.store.put_if_absent(OWNER, bytes).await {
            Ok(PutOutcome::Created) => self.keep(&owner),
            // Another broker was faster, either of this cluster or of another one.
            Ok(PutOutcome::AlreadyExists) => Box::pin(self.check(questions)).await,
            Err(e) if e.kind() == BlobErrorKind::NotSupported => self.own(Some(owner.key)).await,
            Err(e) if e.is_transient() => Err(e),
            // The store has no other owner. A full store can still be read and emptied.
            Err(_) => Ok(()),
        }
    }

    /// The cluster of the newest complete backup.
    async fn newest_cluster(&self) -> Result<Option<String>, BlobError> {
        let retry = RetryPolicy::never();
        let all = match list_backups(&*self.store, 1, now_ms(), &retry).await {
            Err(BackupError::Store(error)) if error.is_transient() => return Err(error),
            // Unreadable backups are ignored here; listing the backups reports the reason.
            all => all.unwrap_or_default(),
        };
        let mut complete = all.iter().rev().filter(|backup| {
            let mut parts = backup.details.iter();
            parts.all(|part| part.state == BackupState::Completed)
        });
        let Some(newest) = complete.next() else {
            return Ok(None);
        };
        match read_backup(&*self.store, newest.backup_id, &retry).await {
            Err(BackupError::Store(error)) if error.is_transient() => Err(error),
            read => Ok(read.ok().map(|(manifest, _)| line(&manifest.cluster_id))),
        }
    }

    fn as_owner(&self, key: Option<String>) -> StoreOwner {
        let restored = || self.restored.as_ref().map(|of| of.key.clone());
        let new = || format!("{:016x}{:016x}", process_nonce(), process_nonce());
        StoreOwner {
            cluster: self.cluster.clone(),
            key: key.or_else(restored).unwrap_or_else(new),
            place: self.place.clone(),
        }
    }

    async fn own(&self, key: Option<String>) -> Result<(), BlobError> {
        let owner = self.as_owner(key);
        self.store.put(OWNER, owner.encode()).await?;
        self.keep(&owner)
    }

    /// The same for a cluster that has never had a backup store. If it only began because a disk
    /// was lost, a restore must not take its state for the one that is missed.
    async fn own_without_data(&self) -> Result<(), BlobError> {
        let key = self.as_owner(None).key;
        note_empty(&*self.store, &key, now_ms(), &RetryPolicy::never()).await?;
        self.own(Some(key)).await
    }

    fn keep(&self, owner: &StoreOwner) -> Result<(), BlobError> {
        if self.key().as_ref() == Some(&owner.key) {
            return Ok(());
        }
        fs::write(&self.key_file, owner.encode()).map_err(|e| {
            let text = format!("write {}: {e}", self.key_file.display());
            self.error(text)
        })
    }

    /// Whether another broker of this cluster has the key. In a cluster that is new to the store, a
    /// broker may be about to save it, so the question is repeated.
    async fn others_have(&self, key: &str, questions: u32) -> bool {
        let Some(peers) = self.others.get().filter(|_| !self.is_alone) else {
            return false;
        };
        for question in 0..questions {
            if question > 0 {
                sleep(QUESTION_PAUSE).await;
            }
            if peers.store_keys().await.iter().any(|theirs| theirs == key) {
                return true;
            }
        }
        false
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
        Box::pin(self.checked())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_backup::BackupId;
    use skep_blob::MemoryBlobStore;
    use skep_data_dir::{Incarnation, RestoreMarker};

    use super::*;

    fn broker(store: &BlobRef, cluster: &str, data: &Path, from: Option<(&str, u8)>) -> OwnedStore {
        fs::create_dir_all(data).unwrap();
        let found = match from {
            None => DataDirState::Empty,
            Some((cluster, incarnation)) => DataDirState::Restored(RestoreMarker {
                backup_id: BackupId(1),
                cut: 0,
                timeline: None,
                cluster_id: cluster.to_owned(),
                incarnation: Incarnation([incarnation; 16]),
                nonce: String::new(),
                partition_count: 1,
                message_partitions: None,
                partitions: Vec::new(),
                restored_at_ms: 1,
                started_at_ms: None,
            }),
        };
        OwnedStore::new(Arc::clone(store), (cluster, true), data, &found)
    }

    async fn may_use(store: &OwnedStore) {
        store.checked().await.unwrap();
    }

    #[tokio::test]
    async fn a_store_that_another_cluster_uses_is_refused_by_name() {
        let directory = tempfile::tempdir().unwrap();
        let [one, two] = ["one", "two"].map(|name| directory.path().join(name));
        let store: BlobRef = Arc::new(MemoryBlobStore::new());
        may_use(&broker(&store, "orders", &one, None)).await;
        for name in ["orders", "billing"] {
            let other = broker(&store, name, &two, None);
            let refused = other.checked().await.unwrap_err().to_string();
            for part in ["'orders'", one.to_str().unwrap(), "basePath", "takeOver"] {
                assert!(refused.contains(part), "{refused}");
            }
        }
        // The owner's broker can still use the store, also after a restart.
        may_use(&broker(&store, "orders", &one, None)).await;

        let heir = broker(&store, "billing", &two, None);
        heir.take_over().await.unwrap();
        may_use(&heir).await;
        let before = broker(&store, "orders", &one, None).checked().await;
        assert!(before.unwrap_err().to_string().contains("'billing'"));
    }

    #[tokio::test]
    async fn a_restored_cluster_goes_on_with_its_store() {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        let store: BlobRef = Arc::new(MemoryBlobStore::new());
        may_use(&broker(&store, "orders", &at("old"), None)).await;
        for node in ["new-0", "new-1"] {
            may_use(&broker(&store, "orders", &at(node), Some(("orders", 7)))).await;
        }
        let old = broker(&store, "orders", &at("old"), None).checked().await;
        assert!(old.is_err(), "two lives of a cluster share no store");
        let stranger = broker(&store, "billing", &at("stranger"), Some(("billing", 8)));
        assert!(stranger.checked().await.is_err());
    }

    #[tokio::test]
    async fn broker_with_removed_data_keeps_its_backup_store() {
        let directory = tempfile::tempdir().unwrap();
        let data = directory.path().join("data");
        let store: BlobRef = Arc::new(MemoryBlobStore::new());
        may_use(&broker(&store, "orders", &data, None)).await;
        fs::remove_dir_all(&data).unwrap();
        may_use(&broker(&store, "orders", &data, None)).await;
    }
}
