//! Damage to stored objects, and the verification that finds it.

use rand::seq::IndexedRandom;
use skep_backup::journal::read_segments;
use skep_backup::{
    BackupError, BackupId, BackupState, Finding, PARTS, RetryPolicy, Sample, StoreOwner,
    condemn_damaged, read_backup, record_finding, verify_backup,
};
use skep_blob::{BlobRef, list_sorted};
use skep_system::clock::now_ms;

use crate::checks::restorer::{Silent, decrypted};
use crate::violation::Check;
use crate::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Object {
    Segment,
    Chunk,
    Manifest,
    IndexChunk,
    /// The newest revision of the history.
    History,
    Owner,
}

impl Object {
    pub const ALL: [Object; 6] = [
        Object::Segment,
        Object::Chunk,
        Object::Manifest,
        Object::IndexChunk,
        Object::History,
        Object::Owner,
    ];
}

async fn paths(store: &BlobRef, prefix: &str) -> Check<Vec<String>> {
    Ok(list_sorted(&**store, prefix, usize::MAX)
        .await?
        .into_iter()
        .map(|object| object.path)
        .collect())
}

async fn objects(store: &BlobRef, kind: Object, backups: &[BackupId]) -> Check<Vec<String>> {
    let mut found = match kind {
        Object::Segment => paths(store, "journal").await?,
        Object::Manifest => paths(store, "backups").await?,
        Object::Chunk | Object::IndexChunk => paths(store, skep_blob::CHUNKS).await?,
        Object::History => paths(store, "history").await?.pop().into_iter().collect(),
        Object::Owner => vec![StoreOwner::PATH.to_owned()],
    };
    let mut hashes = Vec::new();
    for id in backups {
        let read = read_backup(&**store, *id, &RetryPolicy::never()).await;
        for manifest in read.into_iter().flat_map(|(_, manifests)| manifests) {
            let chunks = match kind {
                Object::IndexChunk => manifest.index.map_or(Vec::new(), |index| index.chunks),
                _ => manifest.chunks,
            };
            hashes.extend(
                chunks
                    .iter()
                    .flat_map(|chunk| chunk.objects())
                    .map(|it| it.hash.to_string()),
            );
        }
    }
    found.retain(|path| match kind {
        Object::Segment => path.ends_with(".log"),
        Object::Manifest => {
            path.matches('.').count() == 1
                && (path.contains("manifest") || path.contains("partition"))
        }
        Object::Chunk | Object::IndexChunk => hashes.iter().any(|hash| path.contains(hash)),
        Object::History | Object::Owner => true,
    });
    Ok(found)
}

/// `skep backup verify`, for all backups and the archive.
async fn verify(store: &BlobRef, backups: &[BackupId]) -> Check {
    let retry = RetryPolicy::never();
    for id in backups {
        let damages = match verify_backup(store, *id, Sample::ALL, &Silent, 1, &retry).await {
            Err(BackupError::Damaged { .. } | BackupError::NotFound { .. }) => None,
            report => Some(report?.damages),
        };
        if let Some(damages) = &damages {
            condemn_damaged(&**store, damages, &retry).await?;
        }
        let finding = damages
            .as_deref()
            .map_or(Finding::Unreadable, Finding::Complete);
        record_finding(&**store, *id, finding, now_ms(), &retry).await?;
    }
    read_segments(&**store, &(0..PARTS).collect(), u64::MAX, &retry).await?;
    Ok(())
}

impl World {
    /// Changes a byte of an object, or deletes the object.
    pub fn damage(&mut self, kind: Object, deletes: bool) -> Check {
        let store = decrypted(self.platform.store(), self.primary.settings.key);
        let completed = self
            .recorded()?
            .backups
            .into_iter()
            .filter(|one| one.state == BackupState::Completed);
        let backups: Vec<_> = completed.map(|one| one.backup_id).collect();
        let candidates = self.runtime.block_on(objects(&store, kind, &backups))?;
        let Some(path) = candidates.choose(&mut self.random) else {
            return Ok(());
        };
        println!("    {path}");
        self.runtime.block_on(async {
            let mut bytes = Vec::from(store.get(path).await?);
            let middle = bytes.len() / 2;
            bytes[middle] = bytes[middle].wrapping_add(1);
            match deletes {
                true => store.delete(std::slice::from_ref(path)).await?,
                false => store.put(path, bytes.into()).await?,
            }
            verify(&store, &backups).await
        })?;
        match kind {
            Object::IndexChunk => self.faults.index_damage = true,
            Object::History | Object::Owner => self.faults.history_damage = true,
            Object::Segment | Object::Chunk | Object::Manifest => {
                self.faults.damage = true;
                self.withdraw_broken()?;
            }
        }
        self.check_promises()
    }
}
