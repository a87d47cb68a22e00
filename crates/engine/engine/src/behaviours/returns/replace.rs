//! Removes the present state of a running instance, so that a past one can take its place.
//!
//! **Invariants**
//! - A process instance that runs at both moments keeps its key, and so do the elements that contain
//!   or have called it. Their variables keep their keys too.
//! - Everything else is terminated within this evaluation. No listener, boundary event or
//!   compensation runs, since the path is abandoned and not continued.
//! - What an operator or client has attached to the instance stays: its suspension, its business id,
//!   its trace, and a request that waits for its result.

use std::collections::{BTreeMap, BTreeSet};

use skep_protocol::values::{self, PathKeys};
use skep_protocol::{Key, ProcessInstanceIntent, RecordValue, VariableIntent};

use super::variable_value;
use crate::behaviours::banned::process_instance_of;
use crate::behaviours::{
    business_ids, compensation, deletions, deliveries, incidents, instance_tree, jobs, joins,
    lifecycle, message_starts, subscriptions, suspension, task_listeners,
};
use crate::instances::ElementInstance;
use crate::past::{PastElement, PastInstance};
use crate::processing::{Processing, Result};
use crate::tables::element_instances::{self, ElementState};
use crate::tables::suspensions::Phase;
use crate::tables::variables::StoredVariable;
use crate::tables::{continuations, event_triggers, lists, variables};

/// What is left of the present state. It is empty for an instance that has ended.
#[derive(Default)]
pub(super) struct Present {
    /// For each past key that is not renewed, its present one.
    pub kept_keys: BTreeMap<i64, i64>,
    /// The element instances that stay, by their present key.
    kept: BTreeMap<Key, Kept>,
    /// The called instances that were terminated.
    ended: Vec<ElementInstance>,
    /// The keys of variables that did not exist at the point.
    pub deleted_variables: Vec<i64>,
}

struct Kept {
    before: ElementInstance,
    variables: BTreeMap<String, StoredVariable>,
    suspension: Option<Phase>,
}

impl Present {
    /// Removes the state of the running instance `root`, and adapts the past one to what stays.
    pub fn remove(p: &mut Processing, root: Key, past: &mut PastInstance) -> Result<Present> {
        let mut present = Present {
            kept_keys: keys_to_keep(p, root, past)?,
            ..Present::default()
        };
        let kept: BTreeSet<Key> = present.kept_keys.values().copied().map(Key).collect();
        let tree = tree(p, root)?;
        drop_steps(p, &tree)?;
        deliveries::clear(p, root)?;
        for instance in tree.into_iter().rev() {
            let instance = p.existing_instance(instance.key)?;
            let suspension = suspension::discard(p, &instance)?;
            if !kept.contains(&instance.key) {
                terminate(p, &instance)?;
                present
                    .ended
                    .extend(instance.is_process().then_some(instance));
                continue;
            }
            stop_waiting(p, &instance)?;
            let kept = Kept {
                variables: empty(p, &instance)?,
                before: instance,
                suspension,
            };
            present.kept.insert(kept.before.key, kept);
        }
        // The past state is written to the tables directly.
        p.instances.flush(p.txn);
        p.instances.clear();
        for element in &mut past.elements {
            present.adapt(element, root);
        }
        Ok(present)
    }

    fn adapt(&mut self, element: &mut PastElement, root: Key) {
        let present = |key: i64| self.kept.get(&Key(*self.kept_keys.get(&key)?));
        let mut given = element.instance.given.take().unwrap_or_default();
        if let Some(process) = present(element.instance.process_instance_key) {
            given.business_id = process.before.business_id();
        }
        given.trace = self.kept[&root].before.trace().cloned();
        element.instance.given = (given != Default::default()).then_some(given);
        let Some(kept) = present(element.key) else {
            return;
        };
        element.instance.has_awaited_result = kept.before.has_awaited_result;
        element.instance.has_agents = kept.before.has_agents;
        element.instance.started_at = kept.before.started_at;
        element.agents.clear();
        element.started_for.clear();
        let same = element.variables.iter();
        let same =
            same.filter_map(|one| Some((one.variable.key, kept.variables.get(&one.name)?.key)));
        let same = Vec::from_iter(same);
        self.kept_keys.extend(same);
    }

    /// Stores an element instance of the past, which has its final key.
    pub fn store(&self, p: &mut Processing, element: &PastElement) {
        let key = Key(element.key);
        match self.kept.get(&key) {
            Some(kept) => {
                element_instances::update(p.txn, key, &element.instance, kept.before.process.key);
            }
            None => element_instances::create(p.txn, key, &element.instance),
        }
    }

    /// Writes the events for an element instance that stays. Returns whether it is one.
    pub fn tell(&self, p: &mut Processing, instance: &ElementInstance) -> Result<bool> {
        let Some(Kept { before, .. }) = self.kept.get(&instance.key) else {
            return Ok(false);
        };
        business_ids::instance_ended(p, before);
        if before.process.key != instance.process.key {
            let intent = ProcessInstanceIntent::ElementMigrated;
            p.event(instance.key, intent, instance.value());
        }
        if instance.is_process() && before.process.id != instance.process.id {
            message_starts::instance_migrated(p, instance.key, &instance.process.id)?;
        }
        Ok(true)
    }

    /// The event of a variable that has its past value again; `None` if it is unchanged.
    pub fn variable_intent(
        &mut self,
        scope: Key,
        name: &str,
        value: &str,
    ) -> Option<VariableIntent> {
        let before = self
            .kept
            .get_mut(&scope)
            .and_then(|it| it.variables.remove(name));
        match before {
            None => Some(VariableIntent::Created),
            // The items of a list in pages have no events of their own.
            Some(before) if before.value == value && before.pages.is_none() => None,
            Some(_) => Some(VariableIntent::Updated),
        }
    }

    /// Finishes after the past state was stored. Only now is it known which definitions are unused.
    pub fn finish(&mut self, p: &mut Processing) -> Result<()> {
        for (key, kept) in std::mem::take(&mut self.kept) {
            let instance = p.existing_instance(key)?;
            // Zeebe's records cannot delete a variable.
            for (name, variable) in kept.variables {
                let value = variable_value(&instance, name, "null".to_owned());
                p.event(Key(variable.key), VariableIntent::Updated, value);
                self.deleted_variables.push(variable.key);
            }
            match kept.suspension {
                Some(Phase::Suspended) => suspension::suspend(p, &instance)?,
                Some(_) => _ = p.event(key, ProcessInstanceIntent::Resumed, instance.value()),
                None => {}
            }
            if instance.is_process() {
                deletions::instance_ended(p, &kept.before)?;
            }
        }
        let mut ended = std::mem::take(&mut self.ended).into_iter();
        ended.try_for_each(|instance| lifecycle::release(p, &instance))
    }

    /// The parts of the past state that get new keys.
    pub fn replaced(&self, past: &PastInstance) -> PathKeys {
        let mut keys = PathKeys::default();
        for PastElement { key, instance, .. } in &past.elements {
            if instance.flow_scope_key > 0 && !self.kept_keys.contains_key(key) {
                keys.elements.push(*key);
            }
            keys.jobs
                .extend(Some(instance.job_key).filter(|key| *key > 0));
            keys.user_tasks
                .extend(Some(instance.user_task_key).filter(|key| *key > 0));
        }
        keys
    }
}

/// The root, and each called instance that is active at both moments, with all that leads to it.
fn keys_to_keep(p: &Processing, root: Key, past: &PastInstance) -> Result<BTreeMap<i64, i64>> {
    let top = past.key().0;
    let (mut kept, mut active) = (BTreeMap::from([(top, root.0)]), BTreeMap::new());
    for PastElement { key, instance, .. } in &past.elements[1..] {
        let is_process = instance.flow_scope_key < 0;
        let outer = match is_process {
            true => instance.parent_element_instance_key,
            false => instance.flow_scope_key,
        };
        let is_active = instance.state() == ElementState::Activated
            && (outer == top || active.contains_key(&outer))
            && element_instances::get(p.txn, Key(*key))?
                .is_some_and(|now| now.state() == ElementState::Activated);
        if !is_active {
            continue;
        }
        active.insert(*key, outer);
        let mut next = *key;
        while is_process && !kept.contains_key(&next) {
            kept.insert(next, next);
            next = active[&next];
        }
    }
    Ok(kept)
}

/// The element instances of a root and of all that it has called, each before what it contains or
/// has called.
fn tree(p: &mut Processing, root: Key) -> Result<Vec<ElementInstance>> {
    let (mut found, mut processes) = (Vec::new(), vec![root]);
    while let Some(process) = processes.pop() {
        let process = p.existing_instance(process)?;
        for instance in instance_tree::all(p, &process)? {
            let called = instance.called_process_instance_key;
            processes.extend(called.is_some().then_some(called));
            found.push(instance);
        }
    }
    Ok(found)
}

/// Deletes the steps that are still to be evaluated: they could refer to a key that stays.
fn drop_steps(p: &mut Processing, tree: &[ElementInstance]) -> Result<()> {
    let instances: BTreeSet<Key> = tree.iter().map(|it| it.process_instance_key).collect();
    for position in continuations::positions(p.txn, usize::MAX)? {
        let Some(command) = continuations::get(p.txn, position)? else {
            continue;
        };
        let instance = match &command.value {
            RecordValue::ProcessInstance(_)
            | RecordValue::ProcessInstanceBatch(_)
            | RecordValue::ConditionalSubscription(_) => process_instance_of(&command),
            RecordValue::BufferedCommand(values::BufferedCommand {
                process_instance_key,
                ..
            }) => Some(Key(*process_instance_key)),
            _ => None,
        };
        if instance.is_some_and(|instance| instances.contains(&instance)) {
            continuations::delete(p.txn, position);
        }
    }
    Ok(())
}

fn stop_waiting(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    compensation::forget_at_once(p, instance)?;
    jobs::cancel_of(p, instance)?;
    task_listeners::cancel_without_listeners(p, instance)?;
    subscriptions::close(p, instance)?;
    incidents::resolve_of(p, instance.key)
}

fn terminate(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    if instance.state != ElementState::Terminating {
        let intent = ProcessInstanceIntent::ElementTerminating;
        p.event(instance.key, intent, instance.value());
    }
    stop_waiting(p, instance)?;
    lifecycle::end(p, instance, ProcessInstanceIntent::ElementTerminated)
}

/// Deletes the content of a scope that stays, and returns its variables.
fn empty(p: &mut Processing, scope: &ElementInstance) -> Result<BTreeMap<String, StoredVariable>> {
    let found = variables::unassembled_of_scope(p.txn, scope.key)?;
    variables::delete_scope(p.txn, scope.key)?;
    lists::delete_scope(p.txn, scope.key)?;
    for (trigger, _) in event_triggers::of_scope(p.txn, scope.key)? {
        event_triggers::delete(p.txn, scope.key, trigger);
    }
    joins::forget(p, scope.key)?;
    Ok(found.into_iter().collect())
}
