//! Turns a selection into a plan: resolves its keys, its restore point and called instances.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, UNIX_EPOCH};

use skep_admin::instances::{Filter, InstanceKey, Mode, Selection};
use skep_backup::BackupId;
use skep_protocol::Key;

use super::plan::Plan;
use super::run::Run;
use super::{Restorer, at_point, before_end, cluster, comparison, documents, inputs};
use crate::past::{PastError, Point, Reader};
use crate::restore::WantedPoint;

/// The requested restore point.
#[derive(Clone, Copy)]
pub(super) enum At {
    BeforeEnd,
    Point(WantedPoint),
}

pub(super) fn parse_at(selection: &Selection) -> Result<At, PastError> {
    let Some(text) = selection.at.as_deref() else {
        // What was running when a timeline was left has no end on it.
        return Ok(selection
            .timeline
            .map_or(At::BeforeEnd, |_| At::Point(WantedPoint::Newest)));
    };
    Ok(
        match (text, text.parse::<BackupId>(), cluster::millis(text)) {
            ("latest", ..) => At::Point(WantedPoint::LatestBackup),
            ("now", ..) => At::Point(WantedPoint::Newest),
            (_, Ok(_), _) if selection.timeline.is_some() => {
                return Err(PastError::Invalid(
                    "a backup id cannot be combined with a timeline; leave one of them out"
                        .to_owned(),
                ));
            }
            (_, Ok(id), _) => At::Point(WantedPoint::Backup(id)),
            (.., Some(time)) => At::Point(WantedPoint::At(
                UNIX_EPOCH + Duration::from_millis(time.max(0).unsigned_abs()),
            )),
            _ => {
                return Err(PastError::Invalid(
                "'at' must be a time such as 2026-12-18T13:03:00Z, a backup id, 'latest' or 'now'"
                    .to_owned(),
            ));
            }
        },
    )
}

pub(super) fn plan(
    restorer: &Restorer,
    reader: &Reader,
    selection: &Selection,
) -> Result<Plan, PastError> {
    let mut run = Run {
        restorer,
        reader,
        mode: selection.mode,
        filter: selection.filter.clone(),
        current: BTreeMap::new(),
        has_index: true,
        end_ms: 0,
        found: BTreeMap::new(),
        missing: BTreeSet::new(),
        definitions: BTreeMap::new(),
        bytes: 0,
        points: BTreeMap::new(),
    };
    let keys = selected_keys(&mut run, selection)?;
    let at = parse_at(selection)?;
    let point = match at {
        At::Point(wanted) => reader.point(wanted)?,
        At::BeforeEnd => reader.point(WantedPoint::Newest)?,
    };
    // One more than the maximum shows that there are too many.
    let limit = selection.limit.map_or(usize::MAX, |limit| limit as usize);
    let most = restorer.limits.instances;
    if selection.limit.is_some() && limit > most + 1 {
        return Err(PastError::Invalid(format!(
            "the limit must not exceed {most}"
        )));
    }
    let limit = limit.min(most + 1);
    let read = |run: &mut Run, keys: Option<&BTreeSet<Key>>| match (at, keys) {
        (At::BeforeEnd, Some(keys)) => before_end::read(run, &point, keys.clone()),
        _ => at_point::read(run, &point, keys, limit),
    };
    run.missing = keys.clone().unwrap_or_default();
    read(&mut run, keys.as_ref())?;
    if selection.mode != Mode::Find {
        let mut roots: BTreeSet<Key> = run.found.values().map(|one| one.root).collect();
        roots.retain(|root| !run.found.contains_key(root));
        run.look_up(&roots);
        roots.retain(|root| !run.is_running(*root));
        if !roots.is_empty() {
            run.filter = Filter::default();
            read(&mut run, Some(&roots))?;
        }
        merge_called(&mut run, &roots);
    }
    run.checkpoint()?;
    run.points.insert(point.base_time_ms(), point.clone());
    finish(run, selection, &point, limit)
}

/// Checks the instances against the current timeline and the cluster, and adds their inputs.
fn finish(
    mut run: Run,
    selection: &Selection,
    point: &Point,
    limit: usize,
) -> Result<Plan, PastError> {
    let side = comparison::compare(&mut run, selection, point.partition_count())?;
    for (key, candidate) in &mut run.found {
        candidate.report.current = run.current.remove(key);
        if let Some(content) = &mut candidate.content {
            content.again = selection.again;
            content.restores_erased = selection.restore_erased;
        }
    }
    let mut plan = Plan {
        candidates: std::mem::take(&mut run.found)
            .into_values()
            .take(limit)
            .collect(),
        definitions: std::mem::take(&mut run.definitions),
        inputs: Vec::new(),
        consumed: side
            .as_ref()
            .map(inputs::ConsumedMessages::of)
            .unwrap_or_default(),
        not_found: run.missing.iter().map(|key| InstanceKey(key.0)).collect(),
        point: at_point::describe(point, run.end_ms),
        message_partitions: point.message_partitions(),
        has_index: run.has_index,
    };
    if selection.mode != Mode::Find {
        run.reader.runtime.block_on(plan.check(run.restorer))?;
        let side = side.filter(|_| selection.with_inputs).unwrap_or_default();
        plan.inputs = documents::missing(&mut run, &plan.candidates, &side, selection)?;
        plan.inputs.extend(inputs::missing_messages(&run, side)?);
    }
    Ok(plan)
}

/// Whether a selection asks for the inputs of a timeline, and for no instance.
pub(super) fn has_only_inputs(selection: &Selection) -> bool {
    let filter = Filter {
        tenant_id: None,
        ..selection.filter.clone()
    };
    selection.with_inputs
        && selection.timeline.is_some()
        && selection.process_instance_keys.is_empty()
        && filter == Filter::default()
}

/// The keys that the selection names or the index finds; `None` if the past state is to be searched.
fn selected_keys(run: &mut Run, selection: &Selection) -> Result<Option<BTreeSet<Key>>, PastError> {
    let named: BTreeSet<Key> = selection
        .process_instance_keys
        .iter()
        .map(|key| Key(key.0))
        .collect();
    let (filter, restorer) = (&selection.filter, run.restorer);
    if filter.state.is_none() && filter.ended_since.is_none() {
        run.look_up(&named);
        return Ok((!named.is_empty() || has_only_inputs(selection)).then_some(named));
    }
    let matching = cluster::matching(&*restorer.cluster, filter, 10 * restorer.limits.instances);
    run.current = run.reader.runtime.block_on(matching)?;
    let keys = run.current.keys().copied();
    Ok(Some(
        keys.filter(|key| named.is_empty() || named.contains(key))
            .collect(),
    ))
}

/// A called instance is restored as part of its caller, unless the root is still running. `added`
/// are the roots that were read only for their called instances.
fn merge_called(run: &mut Run, added: &BTreeSet<Key>) {
    let ended = run.found.iter().filter(|(key, _)| !run.is_running(**key));
    let contents = ended.filter_map(|(_, one)| one.content.as_ref());
    let included: BTreeSet<Key> = contents
        .flat_map(|content| content.process_instances().skip(1))
        .collect();
    let merged = included.iter().filter_map(|key| run.found.remove(key));
    let needed: BTreeSet<Key> = merged.map(|one| one.root).collect();
    run.found
        .retain(|key, _| needed.contains(key) || !added.contains(key));
    for (key, candidate) in &mut run.found {
        let root = candidate.root;
        if root == *key {
            continue;
        }
        match run.current.get(&root).is_some_and(|root| root.is_running()) {
            true => candidate.warn(format!("its root instance '{root}' is still running, so it is restored alone and returns no result")),
            false => candidate.refuse(format!("it is not part of its root instance '{root}' at that instance's restore point. Choose an earlier one with --at")),
        }
    }
}
