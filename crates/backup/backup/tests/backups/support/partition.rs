//! A partition with a sequence of backups.

use std::sync::Arc;

use skep_backup::*;
use skep_blob::BlobRef;

use super::{Pairs, content, identity, key, noise, options, request};

/// A partition that records written keys as a broker does.
pub struct Partition {
    pub store: BlobRef,
    pub pairs: Pairs,
    pub base: Option<(BackupId, DirtyChunks)>,
    pub next: u64,
}

/// The result and the cost of a backup.
pub struct Taken {
    pub manifest: PartitionManifest,
    pub stats: UploadStats,
}

impl Taken {
    pub fn patched(&self) -> Vec<&StoredChunk> {
        let chunks = self.manifest.chunks.iter();
        chunks.filter(|chunk| chunk.patch.is_some()).collect()
    }
}

impl Partition {
    pub fn new(store: &BlobRef, pairs: Pairs) -> Self {
        Self {
            store: Arc::clone(store),
            pairs,
            base: None,
            next: 1,
        }
    }

    pub fn write(&mut self, key: Vec<u8>, value: Option<Vec<u8>>) {
        if let Some((_, dirty)) = &mut self.base {
            dirty.mark(&key);
        }
        match value {
            Some(value) => self.pairs.insert(key, value),
            None => self.pairs.remove(&key),
        };
    }

    pub fn change(&mut self, n: u64) {
        self.write(key(n), Some(noise(n + 77_000 + self.next, 20_000)));
    }

    pub async fn try_back_up(
        &mut self,
        during: &[(u64, Option<usize>)],
    ) -> Result<Taken, BackupError> {
        let mut request = request(self.next, 1, &content(self.pairs.clone()));
        self.next += 1;
        if let Some((backup_id, dirty)) = &self.base {
            request.base = Base::Given(BaseBackup {
                backup_id: *backup_id,
                dirty: Arc::new(dirty.clone()),
            });
        }
        let index = self
            .base
            .as_ref()
            .map(|(_, dirty)| Arc::clone(dirty.index()));
        let mut since = DirtyChunks::clean(index.unwrap_or_default());
        for (n, len) in during {
            since.mark(&key(*n));
            self.write(key(*n), len.map(|len| noise(n + self.next, len)));
        }
        let draft = upload_chunks(&self.store, &request, &options()).await?;
        let (index, stats) = (Arc::new(draft.index()), draft.stats);
        let manifest = publish(&self.store, draft, &options(), &request.cancel).await?;
        self.base = Some((manifest.identity.backup_id, since.rebase(index)));
        Ok(Taken { manifest, stats })
    }

    pub async fn back_up(&mut self) -> Taken {
        self.try_back_up(&[]).await.unwrap()
    }

    /// The written keys are unknown after a restart, and the base is looked up in the store.
    pub async fn restart(&mut self) {
        let identity = identity(self.next, 1);
        let retry = RetryPolicy::never();
        let base = newest_base(self.store.as_ref(), &identity, &retry);
        let base = base.await.unwrap();
        self.base = base.map(|base| (base.backup_id, (*base.dirty).clone()));
    }
}
