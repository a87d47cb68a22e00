//! Damage to stored objects, and the verification that finds it.

use skep_backup::journal::read_segments;
use skep_backup::{
    BackupError, BackupState, Finding, PARTS, RetryPolicy, Sample, StoreOwner, condemn_damaged,
    read_backup, record_finding, verify_backup,
};
use skep_blob::{BlobRef, list_sorted};

use super::failed;
use super::restores::Silent;
use super::world::World;
use crate::violation::Check;

/// A kind of object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Object {
    Segment,
    Chunk,
    Manifest,
    IndexChunk,
    /// The newest revision of the history, or the owner.
    History,
}

async fn paths(store: &BlobRef, prefix: &str) -> Check<Vec<String>> {
    let listed = list_sorted(&**store, prefix, usize::MAX)
        .await
        .map_err(failed)?;
    Ok(listed.into_iter().map(|meta| meta.path).collect())
}

impl World {
    /// The objects of a kind, in an order that does not depend on random names.
    async fn objects(&self, store: &BlobRef, kind: Object) -> Check<Vec<String>> {
        let (recorded, mut found) = (self.recorded().await?, Vec::new());
        match kind {
            Object::Segment => {
                for timeline in recorded.history.all() {
                    found.extend(paths(store, &format!("journal/{}", timeline.log)).await?);
                }
                found.retain(|path| path.ends_with(".log"));
            }
            Object::Manifest => {
                found = paths(store, "backups").await?;
                found.retain(|path| {
                    path.matches('.').count() == 1
                        && (path.contains("manifest") || path.contains("partition"))
                });
            }
            Object::Chunk | Object::IndexChunk => {
                let stored = paths(store, skep_blob::CHUNKS).await?;
                for backup in &recorded.backups {
                    let read = read_backup(&**store, backup.backup_id, &RetryPolicy::never()).await;
                    for manifest in read.into_iter().flat_map(|(_, manifests)| manifests) {
                        let chunks = match kind {
                            Object::Chunk => manifest.chunks,
                            _ => manifest.index.map_or(Vec::new(), |index| index.chunks),
                        };
                        for object in chunks.iter().flat_map(|chunk| chunk.objects()) {
                            let hash = object.hash.to_string();
                            found
                                .extend(stored.iter().filter(|path| path.contains(&hash)).cloned());
                        }
                    }
                }
            }
            // The history is meant to survive damage to one object.
            Object::History if self.faults.history_damage || !self.has_store() => {}
            Object::History => {
                found.extend(paths(store, "history").await?.pop());
                found.push(StoreOwner::PATH.to_owned());
            }
        }
        Ok(found)
    }

    /// Changes a byte of an object, or deletes the object.
    pub async fn damage(&mut self, kind: Object, deletes: bool) -> Check {
        let store = self.stores.writable(self.config.view);
        let objects = self.objects(&store, kind).await?;
        let Some(path) = self.any(&objects) else {
            return Ok(());
        };
        let Ok(mut bytes) = store.get(&path).await.map(Vec::from) else {
            return Ok(());
        };
        self.note(&path);
        let middle = bytes.len() / 2;
        bytes[middle] = bytes[middle].wrapping_add(1);
        match deletes {
            true => store.delete(&[path]).await.map_err(failed)?,
            false => store.put(&path, bytes.into()).await.map_err(failed)?,
        }
        match kind {
            Object::IndexChunk => self.faults.index_damage = true,
            Object::History => self.faults.history_damage = true,
            _ => {
                self.faults.damage = true;
                self.faults.unverified[self.config.view as usize] = true;
                self.withdraw_broken().await?;
            }
        }
        Ok(())
    }

    /// Reads all backups and segments. From then on, no damage excuses a wrong status or dry run.
    pub async fn verify(&mut self) -> Check {
        let (store, retry) = (self.stores.writable(self.config.view), RetryPolicy::never());
        let backups = self.recorded().await?.backups;
        for backup in backups
            .iter()
            .filter(|one| one.state == BackupState::Completed)
        {
            let report =
                verify_backup(&store, backup.backup_id, Sample::ALL, &Silent, 1, &retry).await;
            let finding = match &report {
                Ok(report) => {
                    condemn_damaged(&*store, &report.damages, &retry)
                        .await
                        .map_err(failed)?;
                    Finding::Complete(&report.damages)
                }
                Err(BackupError::Damaged { .. } | BackupError::NotFound { .. }) => {
                    Finding::Unreadable
                }
                Err(error) => return Err(failed(error)),
            };
            record_finding(&*store, backup.backup_id, finding, self.now_ms(), &retry)
                .await
                .map_err(failed)?;
        }
        read_segments(&*store, &(0..PARTS).collect(), u64::MAX, &retry)
            .await
            .map_err(failed)?;
        self.faults.unverified[self.config.view as usize] = false;
        Ok(())
    }
}
