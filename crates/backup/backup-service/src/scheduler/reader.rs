//! Reads back what is stored, slowly, and mends what is damaged.
//!
//! Content that the store has once more is found there. For the rest, a new backup is taken: it
//! uploads condemned content again, from the live replicas.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use skep_backup::journal::read_segments;
use skep_backup::{
    BackupError, BackupId, BackupState, BackupStatus, Damage, Finding, PARTS, PartsRead, ReadBack,
    RetryPolicy, Verification, apart, condemn_damaged, read_parts, record_finding,
    record_verification, repair_backup, repair_cluster_manifest, stored_bytes,
};
use skep_blob::BlobRef;
use skep_system::clock::{now_ms, process_nonce};
use skep_system::shutdown;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};
use tracing::{error, info, warn};

use crate::scheduler::cluster::Cluster;
use crate::scheduler::figures::Shown;
use crate::scheduler::requests::{KeeperError, see, take, usable_id};
use crate::scheduler::settings::KeeperSettings;

/// Pause after the start and before each further visit: a broker that has just begun to lead has
/// other things to do, and nothing here is urgent.
const PAUSE: Duration = Duration::from_secs(60);

/// How much a visit reads, about. A visit that is interrupted begins anew.
const VISIT_BYTES: u64 = 256 << 20;

/// Reads are never slower than this, in bytes per second: it takes a hundredth of a processor.
const RATE_MIN: u64 = 1 << 20;

/// How long the backup may take that uploads content again.
const BACKUP_TIMEOUT: Duration = Duration::from_secs(2 * 60 * 60);
/// Pause between two looks at that backup.
const BACKUP_PAUSE: Duration = Duration::from_secs(10);

/// Reads back while this broker is the keeper.
pub struct Reader<C> {
    /// The cluster.
    pub cluster: Arc<C>,
    /// The store.
    pub store: BlobRef,
    /// The settings.
    pub settings: Arc<KeeperSettings>,
    /// Where the progress is shown.
    pub shown: Arc<Shown>,
}

impl<C: Cluster> Reader<C> {
    /// Works until the broker stops.
    pub fn start(self, stopped: &watch::Receiver<bool>) -> JoinHandle<()> {
        let stopped = shutdown::requested(stopped.clone());
        let this = Arc::new(self);
        tokio::spawn(shutdown::unless(stopped, async move {
            let mut told = None;
            loop {
                sleep(PAUSE).await;
                if !this.cluster.is_keeper() {
                    this.shown.set_read(None);
                    continue;
                }
                let reader = Arc::clone(&this);
                let failed = match apart(async move { reader.visit(now_ms()).await }).await {
                    Ok(visited) => visited.err().map(|error| error.to_string()),
                    Err(error) => Some(error.to_string()),
                };
                if let Some(error) = failed.as_ref().filter(|_| failed != told) {
                    warn!(error, "the backups could not be read back; trying again");
                }
                told = failed;
            }
        }))
    }

    /// Reads the parts that are due, and mends what is damaged in them. Returns how many were read.
    pub async fn visit(&self, now_ms: u64) -> Result<usize, KeeperError> {
        let Some(within) = self.settings.verify_within else {
            return Ok(0);
        };
        let retry = RetryPolicy::default();
        let mut read_back = ReadBack::load(&*self.store, &retry).await?;
        self.shown.set_read(Some(read_back.since_ms()));
        // A tenth of the time is left for the visit itself, and for a change of the keeper.
        let period = within * 9 / 10;
        let period_ms = u64::try_from(period.as_millis()).unwrap_or(u64::MAX);
        let before_ms = now_ms.saturating_sub(period_ms).max(1);
        if read_back.next(before_ms, 1).is_empty() {
            return Ok(0);
        }
        let backups = self.cluster.backups().await?;
        let stored = stored_bytes(&backups);
        let parts = match stored {
            0 => 1,
            stored => (VISIT_BYTES * PARTS as u64 / stored).clamp(1, PARTS as u64),
        };
        let parts = read_back.next(before_ms, parts as usize);
        let is_complete = |status: &&BackupStatus| status.state == BackupState::Completed;
        let complete: Vec<&BackupStatus> = backups.iter().filter(is_complete).collect();
        let ids: Vec<BackupId> = complete.iter().map(|status| status.backup_id).collect();
        let rate = (stored / period.as_secs().max(1)).max(RATE_MIN);
        let read = read_parts(&self.store, &ids, &parts, rate, &retry).await?;
        let bytes = read.bytes + self.read_journals(&parts, rate).await?;
        let hopeless = complete.iter().filter(|status| {
            let verified = status.verified;
            verified.is_some_and(Verification::has_damage)
        });
        let hopeless: BTreeSet<BackupId> = hopeless.map(|status| status.backup_id).collect();
        let damaged = self.mend(read, &hopeless).await?;
        read_back.note(&parts, now_ms);
        read_back.save(&*self.store, &retry).await?;
        self.shown.set_read(Some(read_back.since_ms()));
        for status in complete {
            let index_damaged = match damaged.get(&status.backup_id) {
                None => false,
                // Earlier releases recorded damage to the index as damage to the state.
                Some(true) if status.verified.is_some_and(|last| !last.sound) => true,
                Some(_) => continue,
            };
            if let Some(mut verification) = read_back.verification(status, within) {
                verification.index_damaged = index_damaged;
                let id = status.backup_id;
                record_verification(&*self.store, id, verification, &retry).await?;
            }
        }
        info!(
            parts = parts.len(),
            of = PARTS,
            bytes,
            "read back a part of the backups"
        );
        Ok(parts.len())
    }

    /// Reads back these parts of the journals. The scheduler takes a new backup if the present
    /// depends on what is damaged. Returns the number of bytes.
    async fn read_journals(&self, parts: &BTreeSet<usize>, rate: u64) -> Result<u64, KeeperError> {
        if !self.settings.continuous {
            return Ok(0);
        }
        let (store, retry) = (&*self.store, RetryPolicy::default());
        let read = read_segments(store, parts, rate, &retry).await?;
        for damaged in &read.damaged {
            warn!(
                path = damaged.path,
                reason = damaged.reason,
                "a part of the journal is damaged: what was done between this moment and the next backup can only be restored with that backup"
            );
        }
        if !read.damaged.is_empty() {
            self.shown.note_store_change();
        }
        Ok(read.bytes)
    }

    /// Mends what was found, records what is left, and returns these backups with whether only
    /// their index is damaged. A new backup is not taken for those that one could not mend before.
    async fn mend(
        &self,
        read: PartsRead,
        hopeless: &BTreeSet<BackupId>,
    ) -> Result<BTreeMap<BackupId, bool>, KeeperError> {
        let mut given_up = BTreeMap::new();
        for (id, reason) in &read.unreadable {
            warn!(
                backup = %id,
                reason, "a manifest of this backup is damaged"
            );
            let mended = repair_cluster_manifest(&*self.store, *id, &RetryPolicy::default()).await;
            match mended {
                Ok(true) => info!(backup = %id, "its manifest has been written again"),
                _ => {
                    self.give_up(*id, Finding::Unreadable, reason).await?;
                    given_up.insert(*id, false);
                }
            }
        }
        if read.damages.is_empty() {
            return Ok(given_up);
        }
        for (id, damages) in &read.damages {
            let first = damages
                .first()
                .map(|one| format!("{} is {}", one.path, one.kind));
            warn!(
                backup = %id,
                objects = damages.len(),
                first,
                "stored objects of this backup are damaged; they are being mended"
            );
        }
        let all: Vec<Damage> = read.damages.values().flatten().cloned().collect();
        condemn_damaged(&*self.store, &all, &RetryPolicy::default()).await?;
        let mut left = self.repair(read.damages).await?;
        if left.keys().any(|id| !hopeless.contains(id)) {
            match self.upload_again().await {
                Ok(()) => left = self.repair(left).await?,
                Err(error) => {
                    warn!(%error, "no backup could be taken to upload damaged content again")
                }
            }
        }
        for (id, damages) in left {
            let reason = format!("{} objects exist nowhere else", damages.len());
            self.give_up(id, Finding::Partial(&damages), &reason)
                .await?;
            given_up.insert(id, damages.iter().all(|damage| damage.of_index));
        }
        Ok(given_up)
    }

    /// Mends backups from what the store has. Returns the damage that is left.
    async fn repair(
        &self,
        damages: BTreeMap<BackupId, Vec<Damage>>,
    ) -> Result<BTreeMap<BackupId, Vec<Damage>>, BackupError> {
        let mut left = BTreeMap::new();
        for (id, damages) in damages {
            let holder = format!("keeper-{:016x}-{}", process_nonce(), now_ms());
            let retry = RetryPolicy::default();
            match repair_backup(&self.store, id, &damages, &holder, &retry).await {
                Ok(report) if report.left.is_empty() => {
                    info!(
                        backup = %id,
                        objects = report.mended.len(),
                        "the backup is whole again"
                    );
                }
                Ok(report) => drop(left.insert(id, report.left)),
                Err(BackupError::NotFound { .. } | BackupError::Deleted { .. }) => {}
                Err(error) if error.is_transient() => return Err(error),
                Err(error) => {
                    warn!(backup = %id, %error, "the backup could not be repaired");
                    left.insert(id, damages);
                }
            }
        }
        Ok(left)
    }

    /// Takes a backup and waits for it.
    async fn upload_again(&self) -> Result<(), KeeperError> {
        let seen = see(&*self.cluster, &self.store, &self.settings).await?;
        let id = match self.cluster.has_base_ids() {
            true => seen.next_base_id(),
            false => seen.next_id(),
        };
        let id = usable_id(&self.store, id).await?;
        take(&*self.cluster, &self.store, &self.settings, id, now_ms()).await?;
        let deadline = Instant::now() + BACKUP_TIMEOUT;
        while Instant::now() < deadline {
            let backups = self.cluster.backups().await?;
            let taken = backups.iter().find(|status| status.backup_id == id);
            match taken.map(|status| status.state) {
                Some(BackupState::InProgress | BackupState::Incomplete) => {}
                _ => break,
            }
            sleep(BACKUP_PAUSE).await;
        }
        Ok(())
    }

    /// Records that a backup is damaged and cannot be mended.
    async fn give_up(
        &self,
        id: BackupId,
        finding: Finding<'_>,
        reason: &str,
    ) -> Result<(), BackupError> {
        match finding {
            Finding::Partial(damages) if damages.iter().all(|damage| damage.of_index) => warn!(
                backup = %id,
                reason, "the search index in this backup is damaged; a restore will lack history"
            ),
            _ => error!(
                backup = %id,
                reason,
                "this backup is damaged and cannot be restored. Use another one, or put the objects back from a copy of the store"
            ),
        }
        record_finding(&*self.store, id, finding, now_ms(), &RetryPolicy::default()).await?;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
