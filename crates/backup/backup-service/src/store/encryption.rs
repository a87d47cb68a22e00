//! Monitors the encryption of a broker's store, which other processes can change at any time.

use std::time::Duration;

use skep_blob::{BlobError, BlobErrorKind, refuse_plain_writes};
use skep_ownership::Access;
use tracing::{info, warn};

use super::StoreOfBroker;

/// The time between two checks. Writes do not depend on them.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// The same without a key and without a problem, where a change is unlikely.
const PLAIN_CHECK_INTERVAL: Duration = Duration::from_secs(600);

/// Reports a missing or removed key in the store's health, repairs the key ring, and replaces a
/// derived data key. Never returns.
pub async fn watch_encryption(store: StoreOfBroker, allow_unencrypted: bool) {
    loop {
        let problem = match check(&store, allow_unencrypted).await {
            Ok(problem) => Some(problem),
            // Such failures say nothing about the keys, and the failing backups report them.
            Err(error) if error.is_transient() || error.kind() == BlobErrorKind::Unauthorized => {
                None
            }
            Err(error) => Some(Some(format!("Backups fail until this is fixed: {error}"))),
        };
        let is_plain = problem == Some(None) && store.blobs.sealed().is_none();
        let interval = if is_plain {
            PLAIN_CHECK_INTERVAL
        } else {
            CHECK_INTERVAL
        };
        if let Some(problem) = problem {
            let mut known = store.health.encryption.lock();
            if problem.is_some() && *known != problem {
                warn!(problem, "backup encryption needs attention");
            }
            *known = problem;
        }
        tokio::time::sleep(interval).await;
    }
}

/// Fails if no backup can be written; returns a lesser problem as text.
async fn check(
    store: &StoreOfBroker,
    allow_unencrypted: bool,
) -> Result<Option<String>, BlobError> {
    let Some(sealed) = store.blobs.sealed() else {
        if !allow_unencrypted
            && let Err(error) = refuse_plain_writes(&*store.blobs).await
            && (error.is_transient() || error.kind() == BlobErrorKind::WrongKey)
        {
            return Err(error);
        }
        return Ok(None);
    };
    sealed.refresh_keys().await?;
    // The owner may be another cluster.
    if store.owned.require(Access::Read).await.is_err() {
        return Ok(None);
    }
    match sealed.upgrade_keys().await {
        Ok(true) => info!("backups are now encrypted with a random data key"),
        Ok(false) => {}
        Err(error) if error.is_transient() => return Err(error),
        Err(error) => {
            return Ok(Some(format!(
                "The first encryption key of the backup store still opens new backups; run 'skep backup keys --rotate': {error}"
            )));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use std::sync::Arc;

    use skep_blob::{
        BlobRef, MasterKey, MemoryBlobStore, SealedStore, add_key, has_derived_data_key, remove_key,
    };

    use super::*;
    use crate::store::owner::tests::broker;

    #[tokio::test(start_paused = true)]
    async fn derived_key_is_replaced_and_a_removed_one_is_reported() {
        let [old, new] = ["b", "c"].map(|digit| MasterKey::parse(&digit.repeat(64)).unwrap());
        let path = format!("sealed-keys/{}", old.id());
        let golden = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../../testdata/golden/sealed-store-v1"
        );
        let plain: BlobRef = Arc::new(MemoryBlobStore::new());
        plain
            .put(
                &path,
                std::fs::read(format!("{golden}/{path}")).unwrap().into(),
            )
            .await
            .unwrap();
        let blobs: BlobRef = Arc::new(SealedStore::new(plain.clone(), old.clone()));
        let data = tempfile::tempdir().unwrap();
        let owned = broker(&blobs, "orders", data.path(), None).await;
        let store = StoreOfBroker {
            blobs,
            owned,
            health: Arc::default(),
        };
        let watch = || {
            tokio::time::timeout(
                Duration::from_secs(1),
                watch_encryption(store.clone(), false),
            )
        };
        assert_eq!(has_derived_data_key(&*plain).await, Ok(true));
        watch().await.unwrap_err();
        assert_eq!(has_derived_data_key(&*plain).await, Ok(false));
        assert_eq!(store.health.problem(), None);
        add_key(&*plain, &old, &new).await.unwrap();
        remove_key(&*plain, &new, &old.id()).await.unwrap();
        watch().await.unwrap_err();
        assert!(store.health.problem().unwrap().contains(&new.id()));
    }
}
