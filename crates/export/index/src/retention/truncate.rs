//! Deletes the earlier steps of an instance that would displace the history of the others.

use std::collections::{BTreeMap, BTreeSet};

use skep_query::{Column, Condition, Entity, Test, Value};
use tracing::warn;

use super::sample::Sample;
use super::{
    INSTANCE, ROOT, dying_with, exists, is_called, keys, of_instances, related, remove,
    unless_held, view,
};
use crate::IndexError;
use crate::limits::{KEPT_STEPS, LARGE_SHARE, SAMPLES};
use crate::merge::rewrite;
use crate::storage::Shared;

/// What a loop accumulates.
const STEPS: [Entity; 7] = [
    Entity::ProcessInstance,
    Entity::ElementInstance,
    Entity::VariableValue,
    Entity::SequenceFlow,
    Entity::JobAttempt,
    Entity::Incident,
    Entity::AgentHistory,
];

/// Truncates each root instance with a large share of the samples, and returns those.
pub fn truncate_large(shared: &Shared, samples: &[Sample]) -> Result<Vec<i64>, IndexError> {
    let (mut counts, mut truncated) = (BTreeMap::new(), Vec::new());
    for root in samples.iter().filter_map(|it| it.root) {
        *counts.entry(root).or_insert(0) += 1;
    }
    let mut parts = BTreeSet::new();
    for (root, count) in counts {
        if count * LARGE_SHARE > SAMPLES && truncate(shared, root, &mut parts)? {
            warn!(
                process_instance_key = root,
                "the index is full; deleted the earlier steps of a very large instance"
            );
            truncated.push(root);
        }
    }
    // A few dead rows may be most of a part, so only this tells how much space they have freed.
    for number in parts {
        match rewrite(shared, number) {
            // On a full disk, retention must go on.
            Ok(_) | Err(IndexError::File { .. }) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(truncated)
}

/// Returns whether there was anything to delete, and adds the parts that had it.
fn truncate(shared: &Shared, root: i64, parts: &mut BTreeSet<u64>) -> Result<bool, IndexError> {
    let in_tree = Condition::Field(ROOT.to_owned(), Test::OneOf(vec![Value::Number(root)]));
    let mut has_deleted = false;
    for entity in STEPS {
        let steps = match entity {
            Entity::ProcessInstance => in_tree.clone().and(is_called()).and(exists("endDate")),
            Entity::ElementInstance => in_tree.clone().and(exists("endDate")),
            Entity::Incident => in_tree.clone().and(Condition::is("state", "RESOLVED")),
            _ => related(Entity::ProcessInstance, INSTANCE, INSTANCE, in_tree.clone()),
        };
        let steps = unless_held(steps, entity.stamp().and(shared.settings.hold.get().1));
        loop {
            let (snapshot, opened) = view(shared);
            let mut earlier = keys(shared, &snapshot, entity, &steps)?;
            earlier.truncate(earlier.len().saturating_sub(KEPT_STEPS));
            let dying = dying_with(&snapshot.parts, references(entity), &earlier, || {
                shared.check_open()
            })?;
            parts.extend(dying.iter().map(|it| it.part));
            if !remove(shared, (&snapshot, opened), dying)? {
                break;
            }
            has_deleted = true;
        }
    }
    Ok(has_deleted)
}

/// The columns by which rows belong to a step.
fn references(step: Entity) -> Vec<(Entity, Column)> {
    let of_element = |(entity, _): (Entity, Column)| {
        let name = match entity {
            // The newest stay: retention rules ask for incidents, and a conversation can outlast its element.
            Entity::Incident | Entity::AgentHistory => return None,
            Entity::Variable | Entity::VariableValue => "scopeKey",
            _ => "elementInstanceKey",
        };
        Some((entity, entity.schema().column(name)?))
    };
    match step {
        Entity::ProcessInstance => of_instances().collect(),
        Entity::ElementInstance => of_instances().filter_map(of_element).collect(),
        _ => vec![(step, Column::KEY)],
    }
}
