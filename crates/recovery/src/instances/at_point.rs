//! Reads instances at one restore point, which is consistent across partitions.

use std::collections::BTreeSet;

use skep_admin::instances::{Mode, PointKind, RestorePoint};
use skep_engine::past::{self, Underway};
use skep_protocol::Key;
use skep_state::Read;

use super::limits::PAGE;
use super::messages;
use super::run::Run;
use crate::past::{PastError, PastState, Point};

pub(super) fn describe(point: &Point) -> RestorePoint {
    let (time_ms, kind) = match &point.moment {
        Some(moment) => (moment.time_ms, PointKind::Archive),
        None => (point.base_time_ms(), PointKind::Backup),
    };
    RestorePoint {
        time_ms,
        backup_id: point.base.cluster.backup_id.0,
        kind,
    }
}

/// Reads the instances with these keys, or up to `limit` root instances.
pub(super) fn read(
    run: &mut Run,
    point: &Point,
    keys: Option<&BTreeSet<Key>>,
    limit: usize,
) -> Result<(), PastError> {
    let (mut states, mut bytes_left) = (Vec::new(), run.restorer.limits.change_bytes);
    for manifest in &point.base.partitions {
        let mut state = PastState::new(run.reader, manifest, bytes_left);
        if let Some(moment) = &point.moment {
            state.replay(run.reader, moment)?;
        }
        bytes_left -= state.bytes();
        states.push(state);
    }
    let (earlier, at): (BTreeSet<Key>, _) = (run.found.keys().copied().collect(), describe(point));
    for index in 0..states.len() {
        let (state, partition) = (&states[index], states[index].partition());
        let others = states.iter().filter(|other| other.partition() != partition);
        let others: Vec<_> = others
            .map(|other| (other.partition(), other as &dyn Read))
            .collect();
        let underway = match run.mode {
            Mode::Find => Underway::default(),
            _ => Underway::read(state, partition, &others)?,
        };
        match keys {
            Some(keys) => {
                for key in keys
                    .iter()
                    .filter(|key| key.partition() == i64::from(partition.0))
                {
                    run.add(state, &underway, *key, at)?;
                    run.checkpoint()?;
                }
            }
            None => search(run, state, &underway, at, limit)?,
        }
        states[index].drop_cache(run.reader);
    }
    let mut added: BTreeSet<Key> = run
        .found
        .keys()
        .copied()
        .filter(|key| !earlier.contains(key))
        .collect();
    run.look_up(&added);
    added.retain(|key| !run.is_running(*key) && run.found[key].content.is_some());
    messages::restore_at(run, point, states, &added)
}

fn search(
    run: &mut Run,
    state: &dyn Read,
    underway: &Underway,
    at: RestorePoint,
    limit: usize,
) -> Result<(), PastError> {
    for definition in past::definitions(state)? {
        let mut after = Key(0);
        while run.sees(&definition) && run.wants_process(&definition.bpmn_process_id) {
            let keys =
                past::instances_of(state, Key(definition.process_definition_key), after, PAGE)?;
            let Some(&last) = keys.last() else { break };
            after = last;
            for key in keys {
                if run.found.len() >= limit {
                    return Ok(());
                }
                if past::find(state, key)?.is_some_and(|found| !found.called_by.is_some()) {
                    run.add(state, underway, key, at)?;
                }
                run.checkpoint()?;
            }
        }
    }
    Ok(())
}
