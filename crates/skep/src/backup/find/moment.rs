//! The moment that is looked at, in all partitions.

use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use jiff::Timestamp;
use jiff::tz::TimeZone;
use skep_backup::history::{Search, Wanted, find_moment};
use skep_backup::journal::Moment;
use skep_backup::{
    BackupId, PartitionId, RestorableBackup, RestoreError, RetryPolicy, find_restorable,
};
use skep_partition::Bookkeeping;
use skep_system::clock::now_ms;

use super::state::{PastState, WRITES_BYTES_MAX};
use crate::backup::store::Store;
use crate::backup::to_restore;
use crate::failure::Failure;
use crate::restore::RestoreChoice;

/// What all partitions had at a moment.
pub struct Past {
    /// The backup that was looked into.
    pub backup: BackupId,
    /// The moment, in milliseconds since 1970.
    pub time_ms: u64,
    /// Whether the journal led from the backup to the moment.
    pub has_journal: bool,
    /// The state of each partition.
    pub partitions: Vec<(PartitionId, Arc<PastState>)>,
}

impl Past {
    /// Finds the moment, and opens the state of all partitions.
    pub async fn open(store: &Store, at: RestoreChoice) -> Result<Past, Failure> {
        let (base, moment) = match find(store, at, store.parts().1.partitions_count).await {
            // Whoever only looks need not have the configuration of the cluster.
            Err(Found::Failed(RestoreError::PartitionCount { found, .. })) => {
                find(store, at, found).await
            }
            found => found,
        }?;
        let moment = moment.filter(|moment| moment.cut.is_some());
        let (mut partitions, mut room) = (Vec::new(), WRITES_BYTES_MAX);
        for manifest in &base.partitions {
            let partition = manifest.identity.partition;
            let (blobs, moment) = (store.parts().0, moment.as_ref());
            let state = PastState::open(blobs, manifest.clone(), moment, &mut room).await?;
            partitions.push((partition, Arc::new(state)));
        }
        let times = base.partitions.iter().map(|one| one.restored_time_ms());
        let of_backup = times.max().unwrap_or(base.cluster.created_at_ms);
        Ok(Past {
            backup: base.cluster.backup_id,
            time_ms: moment.as_ref().map_or(of_backup, |moment| moment.time_ms),
            has_journal: moment.is_some(),
            partitions,
        })
    }

    /// The moment and where it comes from, for people.
    pub fn shown(&self) -> String {
        let from = match self.has_journal {
            true => format!("backup {} and the journal behind it", self.backup),
            false => format!("backup {}", self.backup),
        };
        format!("{} ({from})", shown_time(self.time_ms))
    }
}

/// A time as the clock on the wall has it.
pub fn shown_time(time_ms: u64) -> String {
    let time = i64::try_from(time_ms).ok();
    let time = time.and_then(|time| Timestamp::from_millisecond(time).ok());
    let zoned = time
        .unwrap_or_default()
        .to_zoned_datetime(TimeZone::system());
    zoned.strftime("%Y-%m-%d %H:%M:%S%:z").to_string()
}

/// Why no moment was found.
enum Found {
    Failed(RestoreError),
    Other(Failure),
}

impl From<RestoreError> for Found {
    fn from(error: RestoreError) -> Found {
        Found::Failed(error)
    }
}

impl From<Found> for Failure {
    fn from(found: Found) -> Failure {
        match found {
            Found::Failed(error) => error.into(),
            Found::Other(failure) => failure,
        }
    }
}

async fn find(
    store: &Store,
    at: RestoreChoice,
    partition_count: u32,
) -> Result<(RestorableBackup, Option<Moment>), Found> {
    let (blobs, retry) = (store.parts().0, RetryPolicy::default());
    let state_version_max = Bookkeeping::VERSION;
    let wanted = match at {
        RestoreChoice::Backup(named) => {
            let id = to_restore(blobs, named).await.map_err(Found::Other)?;
            let found = find_restorable(
                &**blobs,
                id,
                partition_count,
                state_version_max,
                now_ms(),
                &retry,
            );
            return Ok((found.await?, None));
        }
        RestoreChoice::At { time, .. } => {
            let since = time.as_millisecond().max(0).unsigned_abs();
            Wanted::Before(UNIX_EPOCH + Duration::from_millis(since))
        }
        RestoreChoice::Newest => Wanted::Newest,
    };
    let search = Search {
        partition_count,
        state_version_max,
        now_ms: now_ms(),
        retry,
    };
    let moment = find_moment(&**blobs, wanted, &search).await?;
    Ok((moment.base.clone(), Some(moment)))
}
