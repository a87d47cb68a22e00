//! The latest checkpoints of all partitions, in the newest generation of backup ids.

use futures::future::join_all;
use skep_admin::{BackupId, RequestError};

use crate::operations::node::{BackupNode, KnownBackup};

/// The latest checkpoints of all partitions.
#[derive(Debug)]
pub struct Checkpoints {
    /// The highest generation of any partition.
    pub generation: u64,
    /// The latest id in that generation, for each partition in order.
    pub ids: Vec<Option<BackupId>>,
    /// Whether an interrupted reset has left a partition in an earlier generation.
    pub is_mixed: bool,
}

impl Checkpoints {
    /// Asks the leaders of all partitions.
    pub async fn read(node: &dyn BackupNode) -> Result<Checkpoints, RequestError> {
        let all = (1..=node.partition_count()).map(|partition| node.latest_checkpoint(partition));
        let all: Vec<_> = join_all(all).await.into_iter().collect::<Result<_, _>>()?;
        let generation = all.iter().map(|one| one.generation).max().unwrap_or(0);
        let ids = all
            .iter()
            .map(|one| one.id.filter(|_| one.generation == generation));
        Ok(Checkpoints {
            generation,
            ids: ids.collect(),
            is_mixed: all.iter().any(|one| one.generation < generation),
        })
    }

    /// The highest id; 0 if there is none.
    pub fn highest(&self) -> BackupId {
        self.ids.iter().flatten().max().copied().unwrap_or_default()
    }
}

/// Brings all partitions to a generation.
pub async fn begin_generation(node: &dyn BackupNode, generation: u64) -> Result<(), RequestError> {
    let all =
        (1..=node.partition_count()).map(|partition| node.begin_generation(partition, generation));
    join_all(all).await.into_iter().collect()
}

/// The running and failed backups of all partitions. Fails unless every partition answers.
pub async fn unfinished(node: &dyn BackupNode) -> Result<Vec<KnownBackup>, RequestError> {
    let all = (1..=node.partition_count()).map(|partition| node.known_backups(partition));
    let all: Vec<_> = join_all(all).await.into_iter().collect::<Result<_, _>>()?;
    Ok(all.concat())
}

/// The highest id of the backup API that a backup in any state has; 0 if there is none.
pub async fn highest_existing(node: &dyn BackupNode) -> Result<u64, RequestError> {
    // In this order: a backup leaves the partition's state only after it has reached the store.
    let known = unfinished(node).await?.into_iter().map(|one| one.id);
    let stored = node.stored_backups("").await?;
    let all = known.chain(stored.iter().map(|one| one.backup_id));
    Ok(all.filter_map(BackupId::of_api).max().unwrap_or(0))
}
