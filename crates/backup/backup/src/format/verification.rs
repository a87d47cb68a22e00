//! The time and result of a backup's last verification.
//!
//! The record is an object in the backup's directory. Its *name* contains everything that a status
//! needs, so that listing all backups needs no additional reads. Versions that do not know such
//! names ignore them.

use skep_blob::{BlobStore, list_sorted};

use crate::error::BackupError;
use crate::format::document;
use crate::format::document::Format;
pub use crate::format::layout::Verification;
use crate::format::layout::backup_dir;
use crate::ids::BackupId;
use crate::limits::PARTITIONS_MAX;
use crate::retry::RetryPolicy;

const FORMAT: Format = Format {
    name: "skep-backup-verified",
    version: 1,
};

/// Records the result of a complete verification and removes earlier records.
pub async fn record_verification(
    store: &dyn BlobStore,
    backup: BackupId,
    verification: Verification,
    retry: &RetryPolicy,
) -> Result<(), BackupError> {
    let dir = backup_dir(backup);
    let path = format!("{dir}/{}", verification.file_name());
    let bytes = document::encode(FORMAT, &verification);
    retry.run(|| store.put(&path, bytes.clone())).await?;
    let objects_max = PARTITIONS_MAX as usize * 4;
    let there = retry.run(|| list_sorted(store, &dir, objects_max)).await?;
    let earlier = there.into_iter().map(|meta| meta.path).filter(|other| {
        let name = other.rsplit('/').next().unwrap_or_default();
        Verification::parse(name).is_some_and(|found| found < verification)
    });
    let earlier: Vec<String> = earlier.collect();
    if !earlier.is_empty() {
        // Keys that may not delete leave the earlier records there; the latest one counts.
        let _ = retry.run(|| store.delete(&earlier)).await;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_blob::MemoryBlobStore;

    use super::*;

    #[test]
    fn verification_file_name_holds_time_and_outcome() {
        for (sound, index_damaged) in [(true, false), (true, true), (false, false)] {
            let verification = Verification {
                at_ms: 17,
                sound,
                index_damaged,
            };
            let name = verification.file_name();
            assert_eq!(Verification::parse(&name), Some(verification), "{name}");
        }
        for other in [
            "manifest.json",
            "verified-17.json",
            "partition-00001.json",
            "checked-00000000000000000017.json",
        ] {
            assert_eq!(Verification::parse(other), None, "{other}");
        }
    }

    #[tokio::test]
    async fn the_latest_verification_is_all_that_stays() {
        let store = MemoryBlobStore::new();
        for (at_ms, sound) in [(3, true), (5, false), (9, true)] {
            let verification = Verification {
                at_ms,
                sound,
                index_damaged: false,
            };
            record_verification(
                &store,
                BackupId::new(1),
                verification,
                &RetryPolicy::never(),
            )
            .await
            .unwrap();
        }
        let dir = backup_dir(BackupId::new(1));
        assert_eq!(
            store.paths(),
            [format!("{dir}/verified-00000000000000000009.json")]
        );
    }
}
