//! The newest entries that a store has of a log, and whether a leader's log can contain them.

use futures::future::{try_join, try_join_all};
use skep_admin::LogMark;
use skep_blob::BlobStore;
use skep_protocol::Index;

use crate::error::BackupError;
use crate::history::key_floors::key_ceiling;
use crate::history::record::Recorded;
use crate::ids::PartitionId;
use crate::journal::{JournalName, find_end};
use crate::retry::RetryPolicy;
use crate::testkit::Bug;

/// The ends of a log's archive, and the checkpoints of its newest backup.
#[derive(Clone, Debug, Default)]
pub struct Tips {
    /// Up to two for each partition.
    pub marks: Vec<LogMark>,
    /// An upper bound of the key counters that the store knows of.
    pub key_ceiling: u64,
}

impl Tips {
    /// Reads those of some partitions, each with an index near which its archive should end.
    pub async fn read(
        store: &dyn BlobStore,
        log: &str,
        partitions: &[(u32, u64)],
        now_ms: u64,
    ) -> Result<Tips, BackupError> {
        let retry = &RetryPolicy::never();
        let mut archives = Vec::new();
        for &(partition, near) in partitions {
            archives.push(archive_tip(store, log, partition, Index(near)));
        }
        let backups = async {
            let recorded = Recorded::read(store, now_ms, retry).await?;
            let mut manifests = Vec::new();
            for (partition, _) in partitions {
                manifests.push(recorded.newest_manifest(store, log, PartitionId(*partition)));
            }
            let ceiling = key_ceiling(store, &recorded.backups, retry);
            try_join(try_join_all(manifests), ceiling).await
        };
        let (archived, (manifests, key_ceiling)) =
            try_join(try_join_all(archives), backups).await?;
        let checkpoints = manifests.into_iter().flatten().filter_map(|manifest| {
            Some(LogMark {
                partition: manifest.identity.partition.0,
                index: manifest.log.filter(|place| place.timeline == log)?.index,
                epoch: manifest.identity.epoch,
                position: manifest.identity.checkpoint_position.cast_signed(),
                time: manifest.checkpoint_time_ms.map(u64::cast_signed),
            })
        });
        Ok(Tips {
            marks: archived.into_iter().flatten().chain(checkpoints).collect(),
            key_ceiling,
        })
    }

    fn of(&self, partition: u32) -> impl Iterator<Item = &LogMark> {
        let all = self.marks.iter();
        all.filter(move |tip| tip.partition == partition && !Bug::ArchiveNotCompared.is_planted())
    }

    /// Whether the store has an entry at or after the beginning of an epoch. If it was read before
    /// that began, the leader lacks committed entries.
    pub fn reach(&self, epoch: &LogMark) -> bool {
        self.of(epoch.partition).any(|tip| tip.index >= epoch.index)
    }

    /// Whether no log can have both a tip and the beginning of an epoch. This holds whenever the
    /// store was read, so a former leader that is merely behind finds no contradiction.
    pub fn contradict(&self, epoch: &LogMark) -> bool {
        self.of(epoch.partition).any(|tip| {
            let is_older = tip.time.is_some() && tip.time < epoch.time;
            match tip.index < epoch.index {
                true => tip.epoch >= epoch.epoch || tip.position > epoch.position,
                false => tip.epoch < epoch.epoch || tip.position < epoch.position || is_older,
            }
        })
    }
}

/// The last archived entry of a partition, which is expected near an index.
pub async fn archive_tip(
    store: &dyn BlobStore,
    log: &str,
    partition: u32,
    near: Index,
) -> Result<Option<LogMark>, BackupError> {
    let retry = &RetryPolicy::never();
    let journals = JournalName::all(store, log, PartitionId(partition), retry).await?;
    let Some(latest) = journals.first() else {
        return Ok(None);
    };
    let end = find_end(store, latest, near, retry).await?;
    Ok(end.map(|end| end.place()).map(|place| LogMark {
        partition,
        index: place.next.0.saturating_sub(1),
        epoch: place.epoch.0,
        position: place.position.0,
        time: Some(place.time),
    }))
}
