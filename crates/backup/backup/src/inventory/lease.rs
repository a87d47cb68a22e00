//! A lease in the blob store, so that at most one collector runs at a time.
//!
//! *Announce, then look*: a collector writes its own object, then lists all of them. If another one
//! has not expired, the collector removes its own object and gives up. Of two that try at once, the
//! one that lists later sees the other, so both never continue (both may give up). This needs no
//! conditional put, and no clocks of two machines are compared: ages are differences between times
//! of the *store*, and a holder measures its own lease from before its announcement.
//!
//! A holder that hangs can send a deletion after its lease has expired only if the request had
//! begun before. Such a request lasts at most `REQUEST_LINGERS_MAX`, and other collectors ignore
//! the lease only after that time has passed, too.
//!
//! A holder that needs longer *renews* its lease: it announces itself again under the same name
//! while the lease is still valid. Others ignore a lease only long after it has expired for its
//! holder, so they cannot have ignored this one, and no other collector can have run in between:
//! everything that the holder has read from the store before stays valid. The renewed lease, too,
//! is measured from before its announcement. An expired lease is never renewed, as another
//! collector may have held one since.

use std::time::SystemTime;

use antidote::{Mutex, MutexGuard};
use bytes::Bytes;
use skep_blob::{BlobMeta, BlobStore, list_sorted};
use tokio::time::Instant;

use crate::error::BackupError;
use crate::format::layout::LEASES;
use crate::limits::{LEASE_EXPIRED, LEASE_VALID};
use crate::retry::RetryPolicy;

/// More than the number of attempts that ever collide.
const LEASES_MAX: usize = 10_000;

/// The exclusive right to collect.
#[derive(Debug)]
pub(crate) struct Lease {
    path: String,
    valid_until: Mutex<Instant>,
    /// The store's time at the first announcement.
    pub(crate) now: SystemTime,
}

impl Lease {
    /// `holder` names this attempt: the node, and a number that this node has never used before.
    pub(crate) async fn acquire(
        store: &dyn BlobStore,
        holder: &str,
        retry: &RetryPolicy,
    ) -> Result<Self, BackupError> {
        let path = format!("{LEASES}/{holder}");
        let (valid_until, all) = announce(store, &path, retry).await?;
        let Some(ours) = all.iter().find(|meta| meta.path == path) else {
            // Another collector considered our lease expired and removed it, so this attempt has
            // taken far too long.
            return Err(BackupError::CollectorBusy {
                holder: "unknown".to_owned(),
            });
        };
        let lease = Self {
            path: path.clone(),
            valid_until: Mutex::new(valid_until),
            now: ours.modified,
        };
        let (expired, live): (Vec<_>, Vec<_>) = all
            .iter()
            .filter(|meta| meta.path != path)
            .partition(|meta| is_expired(meta, lease.now));
        if let Some(other) = live.first() {
            lease.release(store, retry).await?;
            return Err(BackupError::CollectorBusy {
                holder: other.path.clone(),
            });
        }
        let expired: Vec<String> = expired.into_iter().map(|meta| meta.path.clone()).collect();
        retry.run(|| store.delete(&expired)).await?;
        Ok(lease)
    }

    /// Renews the lease if half of it has passed. Returns whether a request that starts now is
    /// covered.
    pub(crate) async fn keep(
        &self,
        store: &dyn BlobStore,
        retry: &RetryPolicy,
    ) -> Result<bool, BackupError> {
        let now = Instant::now();
        let valid_until = self.valid_until();
        if now >= valid_until || now + LEASE_VALID / 2 < valid_until {
            return Ok(self.is_valid());
        }
        let (renewed, all) = announce(store, &self.path, retry).await?;
        let ours = all.iter().find(|meta| meta.path == self.path);
        let alone = ours.is_some_and(|ours| {
            let mut others = all.iter().filter(|meta| meta.path != self.path);
            others.all(|other| is_expired(other, ours.modified))
        });
        // Any other collector will give up; continuing only without one is the safe choice.
        *self.locked() = if alone { renewed } else { Instant::now() };
        Ok(self.is_valid())
    }

    fn locked(&self) -> MutexGuard<'_, Instant> {
        self.valid_until.lock()
    }

    fn valid_until(&self) -> Instant {
        *self.locked()
    }

    fn is_valid(&self) -> bool {
        Instant::now() < self.valid_until()
    }

    pub(crate) async fn release(
        &self,
        store: &dyn BlobStore,
        retry: &RetryPolicy,
    ) -> Result<(), BackupError> {
        let path = std::slice::from_ref(&self.path);
        Ok(retry.run(|| store.delete(path)).await?)
    }
}

/// Writes the lease and lists all leases. Also returns how long the holder may rely on its own.
async fn announce(
    store: &dyn BlobStore,
    path: &str,
    retry: &RetryPolicy,
) -> Result<(Instant, Vec<BlobMeta>), BackupError> {
    let valid_until = Instant::now() + LEASE_VALID;
    let bytes = Bytes::from(format!("{path}\n"));
    retry.run(|| store.put(path, bytes.clone())).await?;
    let all = retry.run(|| list_sorted(store, LEASES, LEASES_MAX)).await?;
    Ok((valid_until, all))
}

fn is_expired(lease: &BlobMeta, now: SystemTime) -> bool {
    now.duration_since(lease.modified).unwrap_or_default() > LEASE_EXPIRED
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use skep_blob::MemoryBlobStore;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn second_collector_waits_for_release_or_expiry_of_the_lease() {
        let (store, retry) = (MemoryBlobStore::new(), RetryPolicy::never());
        let first = Lease::acquire(&store, "a", &retry).await.unwrap();
        let busy = Lease::acquire(&store, "b", &retry).await;
        assert!(matches!(busy, Err(BackupError::CollectorBusy { .. })));
        assert_eq!(
            store.paths(),
            ["gc/lease/a"],
            "the loser takes its announcement back"
        );
        first.release(&store, &retry).await.unwrap();
        Lease::acquire(&store, "c", &retry).await.unwrap();
        store.advance(LEASE_EXPIRED);
        assert!(Lease::acquire(&store, "d", &retry).await.is_err());
        store.advance(Duration::from_secs(1));
        Lease::acquire(&store, "e", &retry).await.unwrap();
        assert_eq!(store.paths(), ["gc/lease/e"]);
    }

    #[tokio::test(start_paused = true)]
    async fn lease_holder_stops_before_the_lease_expires_for_others() {
        let store = MemoryBlobStore::new();
        let lease = Lease::acquire(&store, "a", &RetryPolicy::never())
            .await
            .unwrap();
        assert!(lease.is_valid());
        tokio::time::advance(LEASE_VALID).await;
        assert!(!lease.is_valid());
    }

    #[tokio::test(start_paused = true)]
    async fn a_lease_that_is_kept_stays_valid_and_others_wait_for_it() {
        let (store, retry) = (MemoryBlobStore::new(), RetryPolicy::never());
        let lease = Lease::acquire(&store, "a", &retry).await.unwrap();
        for _ in 0..20 {
            let passes = LEASE_VALID * 2 / 3;
            tokio::time::advance(passes).await;
            store.advance(passes);
            assert!(lease.keep(&store, &retry).await.unwrap());
            let busy = Lease::acquire(&store, "b", &retry).await;
            assert!(matches!(busy, Err(BackupError::CollectorBusy { .. })));
        }
        lease.release(&store, &retry).await.unwrap();
        assert!(store.paths().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn expired_or_contested_lease_is_not_renewed() {
        let (store, retry) = (MemoryBlobStore::new(), RetryPolicy::never());
        let late = Lease::acquire(&store, "a", &retry).await.unwrap();
        tokio::time::advance(LEASE_VALID).await;
        assert!(!late.keep(&store, &retry).await.unwrap());
        late.release(&store, &retry).await.unwrap();

        let shared = Lease::acquire(&store, "b", &retry).await.unwrap();
        let other = format!("{LEASES}/c");
        store.put(&other, Bytes::new()).await.unwrap();
        tokio::time::advance(LEASE_VALID / 2).await;
        assert!(!shared.keep(&store, &retry).await.unwrap());
        store.delete(&[other]).await.unwrap();
        assert!(!shared.keep(&store, &retry).await.unwrap());
    }
}
