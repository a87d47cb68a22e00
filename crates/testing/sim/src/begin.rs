//! Worlds that begin with restored states: of a backup, of a moment behind it, or of a cut that was
//! never stored.

use bytes::Bytes;
use prost::Message as _;
use skep_backup::PartitionManifest;
use skep_backup::history::Wanted;
use skep_backup::journal::Moment;
use skep_engine::tables::checkpoint::Checkpoint;
use skep_partition::{Bookkeeping, LocalPosition};
use skep_protocol::{CUT_KEY, CheckpointId, Cut, CutId, Position};
use skep_state::{MemoryStore, Store};

use crate::backups::StoredPairs;
use crate::cuts;
use crate::moments::Restored;
use crate::settings::{ClusterRates, Rates};
use crate::violation::{Check, Violation};
use crate::world::World;

/// What a partition of a restored cluster begins with.
struct Begin {
    progress: Bookkeeping,
    latest: Checkpoint,
    /// The cut of the moment, or [`CutId::NONE`].
    cut: CutId,
    pairs: StoredPairs,
}

/// How many faults a restored world has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Weather {
    /// None in some worlds, as many as before in others.
    Any,
    /// As many as before.
    Same,
}

/// Creates a new world from a backup, as a broker's restore does.
pub fn restored_world(from: &World, id: CheckpointId) -> Check<World> {
    let count = from.partitions.len() as u32;
    let (found, contents) = from.backups.restore(id, count, from.now)?;
    let partitions = (1..).zip(contents).map(|(partition, pairs)| {
        let manifest = found.partition(skep_backup::PartitionId(partition));
        let Some(manifest) = manifest else {
            return Err(Violation::new(
                "restored",
                "a partition is missing in a backup",
            ));
        };
        let identity = &manifest.identity;
        let position = Position(identity.checkpoint_position as i64);
        let progress = Bookkeeping {
            epoch: identity.epoch,
            sequence: 0,
            position: position.0,
            time: manifest.restored_time_ms() as i64,
            state_version: identity.state_version,
        };
        let latest = Checkpoint {
            id,
            position,
            generation: 0,
        };
        Ok(Begin {
            progress,
            latest,
            cut: CutId::NONE,
            pairs,
        })
    });
    let partitions = partitions.collect::<Check<Vec<_>>>()?;
    let mut world = new_world(from, id, partitions, Weather::Any)?;
    if from.journals.are_on() {
        world
            .backups
            .go_on_with(from.backups.stores.copy(), timeline_after(from));
        world.backups.begin_life((id, CutId::NONE, None), from.now);
    }
    Ok(world)
}

/// Creates a new world from the moment that was wanted, as a broker's restore does. Returns `None` if
/// nothing can be restored yet.
pub fn world_of_moment(from: &World, wanted: Wanted) -> Check<Option<World>> {
    let Some((moment, restored)) = from.read_moment(wanted)? else {
        return Ok(None);
    };
    let mut world = restored_moment(from, &moment, restored, Weather::Any)?;
    world
        .backups
        .go_on_with(from.backups.stores.copy(), timeline_after(from));
    world.backups.begin_life(origin_of(&moment), from.now);
    Ok(Some(world))
}

/// What the store has to know of a cluster that was restored to a moment: the backup, and the cut
/// behind it with its timeline.
pub fn origin_of(moment: &Moment) -> (CheckpointId, CutId, Option<String>) {
    let id = CheckpointId::from(moment.base.cluster.backup_id);
    let cut = moment.cut.unwrap_or(CutId::NONE);
    let timeline = moment.timeline.clone().filter(|_| cut != CutId::NONE);
    (id, cut, timeline)
}

/// Creates a new world from a moment that was read.
pub fn restored_moment(
    from: &World,
    moment: &Moment,
    restored: Vec<Restored>,
    weather: Weather,
) -> Check<World> {
    let (id, cut, _) = origin_of(moment);
    let begin = |(manifest, restored): (&PartitionManifest, Restored)| Begin {
        progress: Bookkeeping {
            epoch: restored.reached.epoch.0,
            sequence: restored.reached.sequence.0,
            position: restored.reached.position.0,
            time: restored.reached.time,
            state_version: manifest.identity.state_version,
        },
        latest: Checkpoint {
            id,
            position: Position(manifest.identity.checkpoint_position as i64),
            generation: 0,
        },
        cut,
        pairs: restored.pairs,
    };
    let partitions = moment.base.partitions.iter().zip(restored);
    new_world(from, id, partitions.map(begin).collect(), weather)
}

fn timeline_after(from: &World) -> String {
    format!("{}-restored", from.backups.timeline)
}

/// Creates a new world from the states at a cut, as if they had been restored from a backup and the
/// logs after it.
pub fn world_at(from: &World, moment: &cuts::Moment) -> Check<World> {
    let latest = moment.partitions.iter().map(|reached| reached.latest.id);
    let id = latest
        .max()
        .map_or(CheckpointId::new(0), |id| id.max(CheckpointId::new(0)));
    let partitions = moment.partitions.iter().map(|reached| Begin {
        progress: Bookkeeping {
            sequence: 0,
            ..reached.progress.clone()
        },
        // The same in all partitions: otherwise, one would go on with a checkpoint of the former
        // cluster when another has it.
        latest: Checkpoint {
            id,
            ..reached.latest
        },
        cut: CutId::NONE,
        pairs: reached.cut.pairs.to_vec(),
    });
    new_world(from, id, partitions.collect(), Weather::Any)
}

/// Creates a new world whose latest checkpoint is `id`.
fn new_world(
    from: &World,
    id: CheckpointId,
    partitions: Vec<Begin>,
    weather: Weather,
) -> Check<World> {
    let at = LocalPosition::RESTORED;
    let stores = partitions.into_iter().map(|begin| store_of(begin, at));
    let stores = stores.collect::<Check<Vec<_>>>()?;
    let mut settings = from.settings.clone();
    settings.seed ^= id.number as u64;
    let calm = weather == Weather::Any && settings.seed.is_multiple_of(2);
    let rates = if calm { Rates::CALM } else { settings.rates };
    if let Some(cluster) = settings.cluster.as_mut().filter(|_| calm) {
        cluster.rates = ClusterRates::CALM;
    }
    let mut world = World::new(settings, rates, from.now, stores, at)?;
    if calm {
        world.calm_clients();
    }
    world.clients.go_on_after(&from.clients);
    world.backups.go_on_after(id.max(from.backups.latest()));
    Ok(world)
}

fn store_of(begin: Begin, at: LocalPosition) -> Check<MemoryStore> {
    let store = MemoryStore::default();
    let mut pairs = begin.pairs;
    for (key, value) in [begin.progress.to_pair(), begin.latest.to_pair()] {
        pairs.push((Bytes::from(key), Bytes::from(value)));
    }
    if begin.cut != CutId::NONE {
        let (id, is_last) = (begin.cut, false);
        pairs.push((Bytes::from_static(&CUT_KEY), Cut { id, is_last }.encode()));
    }
    pairs.sort();
    let mut writes = pairs
        .iter()
        .map(|(key, value)| (key.as_ref(), Some(value.as_ref())));
    let meta = at.encode_to_vec().into();
    store
        .write(&mut writes, &meta)
        .map_err(|error| Violation::new("state", error.to_string()))?;
    Ok(store)
}
