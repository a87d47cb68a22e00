//! Reads instances at one restore point, which is consistent across partitions, or at the end of a
//! side timeline, which need not be.

use std::collections::BTreeSet;

use skep_admin::instances::{Mode, PointKind, RestorePoint};
use skep_engine::past::{self, Underway};
use skep_protocol::Key;
use skep_state::{Read, StateError};

use super::limits::PAGE;
use super::messages;
use super::run::Run;
use crate::past::{PastError, PastState, Point};

/// Describes a point, or a later `end_ms` up to which the archive was read.
pub(super) fn describe(point: &Point, end_ms: u64) -> RestorePoint {
    let (time_ms, kind) = match &point.moment {
        Some(moment) => (moment.time_ms.max(end_ms), PointKind::Archive),
        None if end_ms > 0 => (end_ms, PointKind::Archive),
        None => (point.base_time_ms(), PointKind::Backup),
    };
    RestorePoint {
        time_ms,
        backup_id: point.base.cluster.backup_id,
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
    let mut ends = Vec::new();
    for manifest in point.manifests() {
        let mut state = PastState::new(run.reader, manifest, bytes_left);
        let mut end = (0, None);
        if point.is_open_ended {
            end = state.replay_all(run.reader, point)?;
        } else if let Some(moment) = &point.moment {
            state.replay(run.reader, moment)?;
        }
        bytes_left -= state.bytes();
        states.push(state);
        ends.push(end);
    }
    let earlier: BTreeSet<Key> = run.found.keys().copied().collect();
    for (index, (end_ms, gap)) in ends.into_iter().enumerate() {
        let (state, partition) = (&states[index], states[index].partition());
        let at = describe(point, end_ms);
        run.end_ms = run.end_ms.max(end_ms);
        let mut warnings =
            Vec::from_iter(gap.map(|gap| {
                format!("work after a gap in the log archive will be repeated ({gap})")
            }));
        let underway = match run.mode {
            Mode::Find => Underway::default(),
            _ => underway(state, &states, point, &mut warnings)?,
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
        for (key, candidate) in &mut run.found {
            if key.partition() == i64::from(partition.0) {
                warnings
                    .iter()
                    .for_each(|text| candidate.warn(text.clone()));
            }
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
    if point.is_open_ended {
        // No message was consumed later.
        return Ok(());
    }
    added.retain(|key| !run.is_running(*key) && run.found[key].content.is_some());
    messages::restore_at(run, point, states, &added)
}

/// Reads what was in transit to the instances of a partition.
fn underway(
    state: &PastState,
    all: &[PastState],
    point: &Point,
    warnings: &mut Vec<String>,
) -> Result<Underway, StateError> {
    let (partition, mut senders) = (state.partition(), Vec::new());
    for other in all.iter().filter(|other| other.partition() != partition) {
        let sender = (other.partition(), other as &dyn Read);
        // A sender that is ahead has deleted the commands whose receipt is not archived.
        if point.is_open_ended
            && matches!(
                Underway::read(state, partition, &[sender]),
                Err(StateError::Corrupt { .. })
            )
        {
            warnings.push(format!("its partition's log archive ends before that of partition {}, so messages from there may be missing", sender.0));
        } else {
            senders.push(sender);
        }
    }
    Underway::read(state, partition, &senders)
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
