//! Instructions that name elements, and moves: they become instructions to terminate element
//! instances and to activate elements.
//!
//! **Invariant**: what is inside of an element instance that ends is neither moved nor terminated by
//! itself.

use std::collections::{BTreeMap, BTreeSet};

use skep_bpmn::model::{ElementIndex, Process};
use skep_protocol::{Key, values};

use super::Possible;
use super::validation::listed;
use crate::instances::ElementInstance;
use crate::tables::element_instances::ElementState;

/// The instructions without moves and ids of elements that end.
pub(super) fn resolve(
    root: &ElementInstance,
    instances: &[ElementInstance],
    value: &values::ProcessInstanceModification,
) -> Possible<values::ProcessInstanceModification> {
    let mut resolved = value.clone();
    if value.move_instructions.is_empty() && value.terminate_element_ids.is_empty() {
        return Ok(resolved);
    }
    check(&root.process, value)?;
    let found = Instances {
        process: &root.process,
        by_key: instances.iter().map(|one| (one.key, one)).collect(),
    };
    let sources = value.move_instructions.iter();
    let sources = sources.map(|one| Key(one.source_element_instance_key));
    let unknown = sources.filter(|key| key.0 > 0 && !found.by_key.contains_key(key));
    if let Some(unknown) = listed(unknown.map(|key| key.to_string())) {
        return Err(format!(
            "it contains one or more move instructions with a source element instance that could not be found: '{unknown}'"
        ));
    }
    let mut moves = BTreeMap::new();
    for instruction in &value.move_instructions {
        match Key(instruction.source_element_instance_key) {
            key if key.0 > 0 => found.carry(&mut resolved, found.by_key[&key], instruction),
            _ => {
                moves.insert(&*instruction.source_element_id, instruction);
            }
        }
    }
    let terminated = resolved.terminate_instructions.iter();
    let mut ended: BTreeSet<Key> = terminated
        .map(|one| Key(one.element_instance_key))
        .collect();
    // Scopes come before what they contain. The process instance itself has no element id.
    for instance in instances.iter().skip(1) {
        let id = &*instance.element().id;
        if ended.contains(&instance.flow_scope_key) {
            ended.insert(instance.key);
        } else if instance.state == ElementState::Terminating {
            continue;
        } else if let Some(instruction) = moves.get(id) {
            found.carry(&mut resolved, instance, instruction);
            ended.insert(instance.key);
        } else if value.terminate_element_ids.iter().any(|one| one == id)
            && ended.insert(instance.key)
        {
            resolved.terminate_instructions.push(end_of(instance));
        }
    }
    Ok(resolved)
}

fn end_of(instance: &ElementInstance) -> values::TerminateInstruction {
    values::TerminateInstruction {
        element_instance_key: instance.key.0,
    }
}

struct Instances<'a> {
    process: &'a Process,
    by_key: BTreeMap<Key, &'a ElementInstance>,
}

impl Instances<'_> {
    /// Ends an element instance, and begins the target in its place.
    fn carry(
        &self,
        resolved: &mut values::ProcessInstanceModification,
        source: &ElementInstance,
        instruction: &values::MoveInstruction,
    ) {
        let ancestor_scope_key = if instruction.use_source_parent_key_as_ancestor_scope_key {
            source.flow_scope_key.0
        } else if instruction.infer_ancestor_scope_from_source_hierarchy {
            self.common_scope(source, &instruction.target_element_id)
        } else {
            instruction.ancestor_scope_key
        };
        resolved.terminate_instructions.push(end_of(source));
        let activate = values::ActivateInstruction {
            element_id: instruction.target_element_id.clone(),
            ancestor_scope_key,
            variable_instructions: instruction.variable_instructions.clone(),
            ancestor_scope_keys: Vec::new(),
        };
        resolved.activate_instructions.push(activate);
    }

    /// The innermost scope around the source to which the target belongs, too.
    fn common_scope(&self, source: &ElementInstance, target: &str) -> i64 {
        let Some(target) = self.process.element_by_id(target) else {
            return Key::NONE.0;
        };
        let around = self.process.flow_scopes(target.index);
        let around: BTreeSet<ElementIndex> = around.map(|scope| scope.index).collect();
        let mut next = self.by_key.get(&source.flow_scope_key);
        while let Some(scope) = next {
            if !scope.is_body() && around.contains(&scope.element) {
                return scope.key.0;
            }
            next = self.by_key.get(&scope.flow_scope_key);
        }
        Key::NONE.0
    }
}

/// Checks what does not depend on running elements.
fn check(process: &Process, value: &values::ProcessInstanceModification) -> Possible<()> {
    let is_unknown = |id: &&String| process.element_by_id(id).is_none();
    let ids = value.terminate_element_ids.iter();
    if let Some(unknown) = listed(ids.filter(is_unknown).cloned()) {
        return Err(format!(
            "it contains one or more terminate instructions with an element that could not be found: '{unknown}'"
        ));
    }
    let moves = &value.move_instructions;
    let refuse = |wrong: &dyn Fn(&values::MoveInstruction) -> bool, problem: &str| {
        let wrong = moves.iter().filter(|one| wrong(one));
        match listed(wrong.map(described)) {
            None => Ok(()),
            Some(wrong) => Err(format!(
                "it contains one or more move instructions with {problem}: '{wrong}'"
            )),
        }
    };
    refuse(
        &|one| {
            let has_source =
                one.source_element_instance_key > 0 || !one.source_element_id.is_empty();
            !has_source || one.target_element_id.is_empty()
        },
        "no source or no target",
    )?;
    refuse(
        &|one| one.source_element_instance_key > 0 && !one.source_element_id.is_empty(),
        "both a source element instance key and a source element id, of which only one is allowed",
    )?;
    refuse(
        &|one| {
            let scopes = [
                one.ancestor_scope_key > 0,
                one.infer_ancestor_scope_from_source_hierarchy,
                one.use_source_parent_key_as_ancestor_scope_key,
            ];
            scopes.iter().filter(|&&is_set| is_set).count() > 1
        },
        "several ancestor scopes, of which only one is allowed",
    )?;
    refuse(
        &|one| !one.source_element_id.is_empty() && is_unknown(&&one.source_element_id),
        "a source element that could not be found",
    )?;
    let mut known = BTreeSet::new();
    let sources = moves.iter().map(|one| &one.source_element_id);
    let twice = sources.filter(|id| !id.is_empty() && !known.insert(*id));
    match listed(twice.cloned()) {
        None => Ok(()),
        Some(twice) => Err(format!(
            "it contains several move instructions with the same source element: '{twice}'"
        )),
    }
}

fn described(instruction: &values::MoveInstruction) -> String {
    let source = match instruction.source_element_instance_key {
        key if key > 0 => key.to_string(),
        _ => instruction.source_element_id.clone(),
    };
    format!("{source} -> {}", instruction.target_element_id)
}
