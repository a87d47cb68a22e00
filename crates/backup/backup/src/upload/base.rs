//! The base of the first backup after a restart: the newest backup of the partition in the store.
//!
//! It is unknown which keys were written since, so all content is read. But unchanged chunks are
//! known to be stored, and changed ones are compared with their earlier versions and stored as
//! patches. So the upload is proportional to the changes, at the price of downloading the base's
//! versions of the changed chunks.
//!
//! A base is only a hint: if it or one of its chunks has a problem, the backup is taken without it.

use std::cmp::Ordering;
use std::sync::Arc;

use skep_blob::BlobStore;

use crate::chunk::PairRun;
use crate::error::BackupError;
use crate::format::layout::BackupObject;
use crate::format::manifest::{PartitionIdentity, PartitionManifest};
use crate::ids::BackupId;
use crate::inventory::status::all_backups;
use crate::limits::CHUNK_CHANGED_KEYS_MAX;
use crate::retry::RetryPolicy;
use crate::upload::dirty::DirtyChunks;
use crate::upload::index::ChunkIndex;
use crate::upload::keys::KeySet;

/// An earlier backup that probably has chunks in common with this one.
#[derive(Clone, Debug)]
pub struct BaseBackup {
    /// Its id. If it was deleted meanwhile, its chunks are looked up one by one.
    pub backup_id: BackupId,
    /// Its index, and the keys written between its checkpoint and this one.
    pub dirty: Arc<DirtyChunks>,
}

/// How to find the base.
#[derive(Clone, Debug)]
pub enum Base {
    /// There is none: only chunks that happen to be stored are shared.
    None,
    /// It is known, together with the keys written since.
    Given(BaseBackup),
    /// It is the newest backup in the store.
    Newest,
}

impl Base {
    /// A failing store is an error; an unreadable backup is just not used as the base.
    pub(crate) async fn find(
        &self,
        store: &dyn BlobStore,
        identity: &PartitionIdentity,
        retry: &RetryPolicy,
    ) -> Result<Option<BaseBackup>, BackupError> {
        match self {
            Self::None => Ok(None),
            Self::Given(base) => Ok(Some(base.clone())),
            Self::Newest => match newest_base(store, identity, retry).await {
                Err(e) if e.is_of_one_document() => Ok(None),
                found => found,
            },
        }
    }
}

/// The newest earlier complete backup of this partition, without known changes since. Backups of
/// other clusters do not count.
pub async fn newest_base(
    store: &dyn BlobStore,
    identity: &PartitionIdentity,
    retry: &RetryPolicy,
) -> Result<Option<BaseBackup>, BackupError> {
    let complete = BackupObject::Manifest(identity.partition);
    let backups = all_backups(store, retry).await?;
    let mut earlier = backups.range(..identity.backup_id).rev();
    let newest = earlier.find(|(_, objects)| {
        objects.contains(&complete) && !objects.contains(&BackupObject::Deleted)
    });
    let Some((&backup_id, _)) = newest else {
        return Ok(None);
    };
    let read = PartitionManifest::read(store, backup_id, identity.partition, retry).await?;
    let ours = read.filter(|(manifest, _)| manifest.identity.cluster_id == identity.cluster_id);
    Ok(ours.map(|(manifest, _)| BaseBackup {
        backup_id,
        dirty: Arc::new(DirtyChunks::all(Arc::new(ChunkIndex::of_stored(
            &manifest.chunks,
        )))),
    }))
}

/// The keys in which two runs of pairs differ, unless there are more than are recorded for one
/// chunk.
pub(crate) fn differences(before: &PairRun, now: &PairRun) -> Option<KeySet> {
    let mut changed = KeySet::default();
    let (mut before, mut now) = (before.iter().peekable(), now.iter().peekable());
    loop {
        let order = match (before.peek(), now.peek()) {
            (None, None) => return Some(changed),
            (Some(_), None) => Ordering::Less,
            (None, Some(_)) => Ordering::Greater,
            (Some((old, _)), Some((new, _))) => old.cmp(new),
        };
        let old = before.next_if(|_| order != Ordering::Greater);
        let new = now.next_if(|_| order != Ordering::Less);
        if old != new
            && let Some((key, _)) = old.or(new)
        {
            changed.insert(key);
        }
        if changed.bytes() > CHUNK_CHANGED_KEYS_MAX {
            return None;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use proptest::collection::{btree_map, vec};
    use proptest::prelude::*;

    use super::*;
    use crate::chunk::{ChunkBuilder, decode_pairs};

    type Pairs = BTreeMap<Vec<u8>, Vec<u8>>;

    fn run(pairs: &Pairs) -> PairRun {
        let mut builder = ChunkBuilder::default();
        pairs
            .iter()
            .for_each(|(key, value)| builder.push(key, value));
        builder
            .finish()
            .map_or_else(PairRun::end, |chunk| decode_pairs(chunk.encoding).unwrap())
    }

    proptest! {
        #[test]
        fn comparison_finds_exactly_the_changed_keys(
            before in btree_map(vec(0..3u8, 0..4), vec(0..2u8, 0..2), 0..30),
            now in btree_map(vec(0..3u8, 0..4), vec(0..2u8, 0..2), 0..30),
        ) {
            let keys: BTreeSet<_> = before.keys().chain(now.keys()).collect();
            let differing = keys.into_iter().filter(|key| before.get(*key) != now.get(*key));
            let found = differences(&run(&before), &run(&now)).unwrap();
            prop_assert!(found.iter().eq(differing.map(Vec::as_slice)));
        }
    }

    #[test]
    fn comparison_gives_up_beyond_the_limit_of_changed_keys() {
        let pairs = |value: u8| -> Pairs {
            let keys = (0..10_000_u32).map(|n| n.to_be_bytes().to_vec());
            keys.map(|key| (key, vec![value])).collect()
        };
        assert!(differences(&run(&pairs(1)), &run(&pairs(2))).is_none());
        assert!(
            differences(&run(&pairs(1)), &run(&pairs(1)))
                .unwrap()
                .is_empty()
        );
    }
}
