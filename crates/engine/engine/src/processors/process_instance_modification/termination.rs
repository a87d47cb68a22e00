//! The instructions to terminate element instances, and the scopes that end with them.

use std::collections::{BTreeMap, BTreeSet};

use skep_protocol::{Key, ProcessInstanceIntent, values};

use super::{Possible, activation};
use crate::behaviours::{conditions, lifecycle, task_listeners};
use crate::instances::ElementInstance;
use crate::limits;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;

/// The outermost element instances to terminate; those inside them end as well.
pub(super) fn plan(
    root: &ElementInstance,
    instances: &[ElementInstance],
    activations: &activation::Plan,
    instructions: &[values::TerminateInstruction],
) -> Possible<Vec<Key>> {
    let by_key: BTreeMap<Key, &ElementInstance> = instances
        .iter()
        .map(|instance| (instance.key, instance))
        .collect();
    let mut terminated: BTreeSet<Key> = instructions
        .iter()
        .map(|instruction| Key(instruction.element_instance_key))
        .collect();
    // Children come after their scope in the list, so in reverse order each scope is checked after
    // its children.
    let refilled = activations.scopes();
    let mut ending: BTreeMap<Key, usize> = BTreeMap::new();
    for instance in instances.iter().rev() {
        let ended = ending.get(&instance.key).copied().unwrap_or(0);
        let is_emptied = ended > 0
            && ended == instance.children as usize
            && instance.tokens == 0
            && !refilled.contains(&instance.key);
        if is_emptied {
            terminated.insert(instance.key);
        }
        if terminated.contains(&instance.key) {
            *ending.entry(instance.flow_scope_key).or_default() += 1;
        }
    }
    if terminated.contains(&root.key) && root.parent_process_instance_key.is_some() {
        return Err(
            "the given instructions would terminate the instance. The instance was created by a call activity in the parent \
             process. To terminate this instance please modify the parent process instead."
                .to_owned(),
        );
    }
    let is_inside = |key: &Key| {
        by_key
            .get(key)
            .is_some_and(|instance| has_ancestor_in(instance, &by_key, &terminated))
    };
    Ok(terminated
        .iter()
        .filter(|key| !is_inside(key))
        .copied()
        .collect())
}

/// Terminates the `outermost` element instances of the plan, and before them the `named` ones.
pub(super) fn execute(p: &mut Processing, named: &[Key], outermost: &[Key]) -> Result<()> {
    for &key in outermost {
        let instance = p.existing_instance(key)?;
        task_listeners::leave_out(p, &instance)?;
        // The variables of the modification may have made a condition true.
        conditions::close_where(p, &instance, &|_| true)?;
    }
    // Any others end with their scope, and so do all if a termination is already under way.
    let mut count = limits::TERMINATING_CHILDREN_MAX;
    for &key in outermost {
        if p.existing_instance(key)?.state == ElementState::Terminating {
            count = 0;
        }
    }
    for mut key in named.iter().copied().take(count) {
        while !outermost.contains(&key)
            && let Some(instance) = p.instance(key)?
            && instance.children == 0
            && p.existing_instance(instance.flow_scope_key)?
                .admits(instance.element)
            && instance.state != ElementState::Terminating
            && !instance.called_process_instance_key.is_some()
        {
            assert!(
                !lifecycle::terminating(p, &instance)?,
                "listeners were left out"
            );
            lifecycle::end(p, &instance, ProcessInstanceIntent::ElementTerminated)?;
            key = instance.flow_scope_key;
        }
    }
    for &key in outermost {
        let instance = p.existing_instance(key)?;
        if instance.state != ElementState::Terminating {
            lifecycle::schedule_termination(p, &instance);
        }
    }
    Ok(())
}

fn has_ancestor_in(
    instance: &ElementInstance,
    by_key: &BTreeMap<Key, &ElementInstance>,
    terminated: &BTreeSet<Key>,
) -> bool {
    let mut next = by_key.get(&instance.flow_scope_key);
    while let Some(scope) = next {
        if terminated.contains(&scope.key) {
            return true;
        }
        next = by_key.get(&scope.flow_scope_key);
    }
    false
}
