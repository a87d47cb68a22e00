//! The role that a data directory gives its broker, and the change from primary to standby.

use skep_backup::RestoreError;
use skep_backup::history::Origin;
use skep_config::BrokerConfig;
use skep_data_dir::{
    Adopted, DataDirState, Hold, IdentityFile, Owner, Places, RestoreMarker, RoleChange,
    StandbyRecord, inspect_data_dir,
};
use skep_partition::Bookkeeping;
use skep_system::clock::now_ms;
use tracing::{info, warn};

use crate::in_place::places;
use crate::standby::commit::{Commit, Part};
use crate::standby::errors::disk;
use crate::standby::index::IndexFolders;
use crate::standby::limits::LOCK_TIMEOUT;
use crate::standby::newest_identity::Followed;

/// Entries of a data directory in which a primary has run.
const OF_PRIMARY: [&str; 2] = ["log", "partitions"];

/// What a broker starts as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// An ordinary broker.
    Primary,
    /// A broker that follows the archive.
    Standby,
}

/// How the data of a former primary becomes a standby's.
#[derive(Clone, Debug, Default)]
pub struct Adoption {
    /// The branch point of the switchover that has ended this broker's log, and the revision of its
    /// fence. Without it, the data is only a source of chunks for a rebase.
    pub handover: Option<(Origin, u64)>,
    /// Whether the data is set aside whole, because it has work that the backup store lacks.
    pub keeps_previous: bool,
}

/// Completes a recorded change of role, and returns the role. A directory without data is a
/// standby's if `enabled`. Blocks.
pub fn settle(config: &BrokerConfig, enabled: bool) -> Result<Role, RestoreError> {
    let (places, mut held) = (places(config), None);
    places.recover()?;
    loop {
        let record = match inspect_data_dir(&places.data) {
            Ok(DataDirState::Standby(record)) if record.change.is_some() => record,
            Ok(DataDirState::Standby(_)) => return Ok(Role::Standby),
            Ok(state) if enabled && is_unused(&state, &places) => {
                return Ok(Role::Standby);
            }
            // The broker reports an error when it opens the directory.
            _ => return Ok(Role::Primary),
        };
        if held.is_none() {
            // Another process may complete the change before it releases the lock.
            held = Some(lock(config)?);
            continue;
        }
        if let Some(RoleChange::Seal { marker, .. }) = &record.change {
            seal_indexes(config, record.generation, marker)?;
        }
        Followed::remove(&places.data)?;
        places.change_role(&record)?;
        info!("the data directory has changed its role");
        let kept = match &record.change {
            Some(RoleChange::Adopt { id, .. }) => places.aside(id).data,
            _ => places.generation(record.generation),
        };
        if kept.exists() {
            warn!(directory = %kept.display(), "former data was set aside; delete it when it is no longer needed");
        }
    }
}

/// Whether a directory has no broker's data.
pub(super) fn is_unused(state: &DataDirState, places: &Places) -> bool {
    matches!(state, DataDirState::Empty | DataDirState::Occupied { .. })
        && !OF_PRIMARY
            .iter()
            .any(|name| places.data.join(name).exists())
        && matches!(Owner::read(&places.data), Ok(None))
        && matches!(places.current_generation(), Ok(0))
}

/// Gives the indexes of a sealed generation to the primary. Can be repeated.
fn seal_indexes(
    config: &BrokerConfig,
    generation: u64,
    marker: &RestoreMarker,
) -> Result<(), RestoreError> {
    let (Some(folders), places) = (IndexFolders::new(config), places(config)) else {
        return Ok(());
    };
    if marker.partitions.is_empty() {
        folders.sweep(&[]);
        return Ok(());
    }
    // A later step deletes the commit.
    let commit = Commit::read(&places.generation(generation))?;
    for part in commit.into_iter().flat_map(|commit| commit.parts) {
        let Part {
            partition,
            index,
            epoch,
            sequence,
            position,
            ..
        } = part;
        let state = Bookkeeping {
            epoch,
            sequence,
            position,
            ..Bookkeeping::default()
        };
        std::fs::create_dir_all(places.data.join("partitions"))
            .and_then(|()| folders.seal(partition, index, &places.data, &state))
            .map_err(disk("hand over the search index of", &places.data))?;
    }
    Ok(())
}

/// Records that a primary's data is a standby's from the next start on. Blocks.
pub fn adopt(config: &BrokerConfig, adoption: Adoption) -> Result<(), RestoreError> {
    let places = places(config);
    let marker = match inspect_data_dir(&places.data)? {
        DataDirState::Standby(_) => return Ok(()),
        DataDirState::Restored(marker) => Some(marker),
        _ => None,
    };
    places.drop_generations(None)?;
    let record = StandbyRecord {
        adopted: Some(Adopted {
            handover: adoption.handover,
            partition_count: config.partitions_count(),
            marker,
        }),
        change: Some(RoleChange::Adopt {
            id: now_ms().to_string(),
            keeps_previous: adoption.keeps_previous,
        }),
        ..StandbyRecord::new(shape(config), places.current_generation()?.max(1))
    };
    record.write(&places.data)
}

/// Locks the data directory, and creates it if necessary.
pub(super) fn lock(config: &BrokerConfig) -> Result<Hold, RestoreError> {
    let path = &config.data.directory;
    let held = std::fs::create_dir_all(path).and_then(|()| {
        let in_use = "another broker or a restore is using it. Stop it, or choose another directory with ZEEBE_BROKER_DATA_DIRECTORY";
        Hold::take(path, LOCK_TIMEOUT)?.ok_or_else(|| std::io::Error::other(in_use))
    });
    held.map_err(disk("lock data directory", path))
}

/// See [`StandbyRecord::shape`].
pub(super) fn shape(config: &BrokerConfig) -> String {
    let cluster = &config.cluster;
    let replicas = (1..=config.partitions_count()).map(|one| cluster.replicas(one));
    let replicas: Vec<_> = replicas.collect();
    format!("{}/{} {replicas:?}", config.node_id, cluster.size())
}

/// Whether a shape only has further partitions.
pub(super) fn extends(shape: &str, earlier: &str) -> bool {
    let replicas = earlier.strip_suffix(']');
    replicas.is_some_and(|replicas| shape.starts_with(replicas))
}
