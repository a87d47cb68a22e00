//! The instructions to activate elements: in which scope, and with which variables.

use std::collections::{BTreeMap, BTreeSet};

use skep_bpmn::model::{Element, ElementIndex, Process};
use skep_protocol::{Command, Key, ProcessInstanceIntent, values};

use super::{Possible, is_usable};
use crate::behaviours::incidents::Step;
use crate::behaviours::{ad_hoc, lifecycle, subscriptions, variables};
use crate::elements;
use crate::instances::ElementInstance;
use crate::json::Document;
use crate::processing::{Processing, Result};

/// The elements to activate, in the order of the instructions.
#[derive(Debug, Default)]
pub(super) struct Plan {
    activations: Vec<Activation>,
}

#[derive(Debug)]
struct Activation {
    /// The existing scope.
    within: Key,
    /// Elements to activate in it, from the outermost missing scope to the element itself.
    path: Vec<ElementIndex>,
    /// Whether missing scopes may be shared with an earlier instruction.
    shares_scopes: bool,
    /// Variables for the elements on the path, including existing scopes.
    documents: Vec<(ElementIndex, Document)>,
    /// Existing scopes around the element, innermost first, starting with `within`.
    around: Vec<(ElementIndex, Key)>,
    /// The same with the bodies of multi-instance activities.
    inside: Vec<Key>,
}

impl Plan {
    /// The existing scopes that get children.
    pub fn scopes(&self) -> BTreeSet<Key> {
        self.activations.iter().map(|it| it.within).collect()
    }

    /// Checks that no element is activated in a scope that ends.
    pub fn check(&self, root: &ElementInstance, terminated: &[Key]) -> Possible<()> {
        let lost = self.activations.iter().filter_map(|activation| {
            let target = root.process.element(*activation.path.last()?);
            let mut inside = activation.inside.iter();
            let ending = inside.find(|key| terminated.contains(key))?;
            Some(format!(
                "element '{}' requires flow scope instance '{ending}' which is being terminated",
                target.id
            ))
        });
        let lost: Vec<String> = lost.collect();
        if lost.is_empty() {
            return Ok(());
        }
        Err(format!(
            "it contains one or more activate instructions for elements whose scope is being terminated, too: {}. \
             Choose another ancestor scope for them, or keep this scope.",
            lost.join(", ")
        ))
    }
}

/// Existing scopes by element; for multi-instance activities only the repetitions, not the body.
struct Scopes<'a> {
    by_element: BTreeMap<ElementIndex, Vec<&'a ElementInstance>>,
    by_key: BTreeMap<Key, &'a ElementInstance>,
}

/// Determines the scope for each instruction. The instructions must have been validated.
pub(super) fn plan(
    root: &ElementInstance,
    instances: &[ElementInstance],
    modification: &values::ProcessInstanceModification,
) -> Possible<Plan> {
    let mut scopes = Scopes {
        by_element: BTreeMap::new(),
        by_key: BTreeMap::new(),
    };
    for instance in instances {
        scopes.by_key.insert(instance.key, instance);
        // Each element that is activated in an ad-hoc sub-process has an inner instance of its own.
        if instance.element().scope().is_some()
            && !instance.is_body()
            && !ad_hoc::is_inner(instance)
            && is_usable(instance)
        {
            let of_element = scopes.by_element.entry(instance.element).or_default();
            of_element.push(instance);
        }
    }
    // A token that moves within an inner instance keeps the variables of that instance.
    let left = modification
        .terminate_instructions
        .iter()
        .filter_map(|it| scopes.by_key.get(&Key(it.element_instance_key)));
    let left: BTreeSet<Key> = left.map(|it| it.flow_scope_key).collect();
    if let [key] = Vec::from_iter(left)[..]
        && let Some(&inner) = scopes.by_key.get(&key)
        && ad_hoc::is_inner(inner)
        && is_usable(inner)
    {
        scopes.by_element.insert(inner.element, vec![inner]);
    }
    let mut plan = Plan::default();
    for instruction in &modification.activate_instructions {
        let element = root.process.element_by_id(&instruction.element_id);
        let element = element.expect("the elements of instructions were found to exist");
        let activation = activation(root, &scopes, instruction, element)?;
        plan.activations.push(activation);
    }
    Ok(plan)
}

fn activation(
    root: &ElementInstance,
    scopes: &Scopes<'_>,
    instruction: &values::ActivateInstruction,
    element: &Element,
) -> Possible<Activation> {
    let chosen = Key(instruction.ancestor_scope_key);
    let within = match chosen.0 > 0 {
        true => scopes.by_key[&chosen],
        false => only_ancestor(root, scopes, element)?,
    };
    let mut path = vec![element.index];
    for scope in root.process.flow_scopes(element.index) {
        if scope.index == within.element && !within.is_body() {
            break;
        }
        if scope.multi_instance.is_some() {
            return Err(format!(
                "it contains one or more activate instructions that would result in the activation of multi-instance element \
                 '{}', which is currently unsupported.",
                scope.id
            ));
        }
        path.push(scope.index);
    }
    path.reverse();
    let (around, inside) = around(scopes, within);
    Ok(Activation {
        within: within.key,
        path,
        shares_scopes: chosen.0 <= 0,
        documents: documents(&root.process, instruction)?,
        around,
        inside,
    })
}

/// A scope and the scopes around it, without and with the bodies of multi-instance activities.
fn around(scopes: &Scopes<'_>, within: &ElementInstance) -> (Vec<(ElementIndex, Key)>, Vec<Key>) {
    let (mut found, mut all) = (Vec::new(), Vec::new());
    let mut next = Some(within);
    while let Some(scope) = next {
        all.push(scope.key);
        if !scope.is_body() {
            found.push((scope.element, scope.key));
        }
        next = scopes.by_key.get(&scope.flow_scope_key).copied();
    }
    (found, all)
}

/// The innermost existing scope around an element, if each surrounding element has at most one
/// instance.
fn only_ancestor<'a>(
    root: &'a ElementInstance,
    scopes: &Scopes<'a>,
    element: &Element,
) -> Possible<&'a ElementInstance> {
    let mut within = root;
    let mut around: Vec<&Element> = root.process.flow_scopes(element.index).collect();
    while let Some(scope) = around.pop() {
        match scopes.by_element.get(&scope.index).map(Vec::as_slice) {
            None | Some([]) => break,
            Some([only]) => within = only,
            Some(_) => {
                return Err(format!(
                    "it contains one or more activate instructions for an element that has a flow scope with more than one active \
                     instance: '{}'. Can't decide in which instance of the flow scope the element should be activated. Please \
                     specify an ancestor element instance key for this activate instruction.",
                    scope.id
                ));
            }
        }
    }
    Ok(within)
}

fn documents(
    process: &Process,
    instruction: &values::ActivateInstruction,
) -> Possible<Vec<(ElementIndex, Document)>> {
    let mut documents = Vec::new();
    for of_scope in &instruction.variable_instructions {
        let scope = match of_scope.element_id.as_str() {
            "" => process.root(),
            id => process
                .element_by_id(id)
                .expect("the scopes of variables were found to exist"),
        };
        let document = Document::from_client(&of_scope.variables).map_err(|rejection| {
            format!(
                "it contains one or more variable instructions that are invalid: {}",
                rejection.reason
            )
        })?;
        documents.push((scope.index, document));
    }
    Ok(documents)
}

/// Creates the element instances, and adds the commands that activate them to `later`.
/// Returns the keys of the scopes around each, outermost first.
pub(super) fn execute(
    p: &mut Processing,
    plan: Plan,
    later: &mut Vec<Command>,
) -> Step<Vec<Vec<i64>>> {
    // Created scopes, by their parent scope and element.
    let mut created: BTreeMap<(Key, ElementIndex), Key> = BTreeMap::new();
    let mut ancestors = Vec::new();
    for mut activation in plan.activations {
        for (element, key) in &activation.around {
            merge(p, *key, *element, &mut activation.documents)?;
        }
        reopen(p, activation.within)?;
        // The scope continues without waiting for its start event.
        subscriptions::open_deferred(p, activation.within)?;
        let mut keys: Vec<i64> = activation
            .around
            .iter()
            .rev()
            .map(|(_, key)| key.0)
            .collect();
        let mut scope = activation.within;
        let (target, missing) = activation
            .path
            .split_last()
            .expect("a path ends with the element to be activated");
        for &element in missing {
            let is_inner = {
                let scope = p.existing_instance(scope)?;
                ad_hoc::is_inner_element(scope.process.element(element))
            };
            let known = created.get(&(scope, element)).copied();
            let entered = match known.filter(|_| activation.shares_scopes && !is_inner) {
                Some(known) => {
                    merge(p, known, element, &mut activation.documents)?;
                    known
                }
                None => {
                    let own = take(&mut activation.documents, element);
                    let entered = elements::sub_process::enter_with(p, scope, element, own)?;
                    created.insert((scope, element), entered);
                    entered
                }
            };
            keys.push(entered.0);
            scope = entered;
        }
        later.push(begin(
            p,
            scope,
            *target,
            take(&mut activation.documents, *target),
        )?);
        ancestors.push(keys);
    }
    Ok(ancestors)
}

/// Lets an interrupted scope continue, since an element is activated in it.
fn reopen(p: &mut Processing, scope: Key) -> Result<()> {
    let now = p.existing_instance(scope)?;
    if now.interrupted_by.is_some() && !now.is_interrupted_from_outside() {
        p.instances
            .change(scope, |scope| scope.interrupted_by = None);
    }
    Ok(())
}

fn take(documents: &mut Vec<(ElementIndex, Document)>, element: ElementIndex) -> Vec<Document> {
    let (own, rest) = std::mem::take(documents)
        .into_iter()
        .partition(|(scope, _)| *scope == element);
    *documents = rest;
    let own: Vec<(ElementIndex, Document)> = own;
    own.into_iter().map(|(_, document)| document).collect()
}

fn merge(
    p: &mut Processing,
    scope: Key,
    element: ElementIndex,
    documents: &mut Vec<(ElementIndex, Document)>,
) -> Result<()> {
    for document in take(documents, element) {
        variables::merge_local(p, scope, document)?;
    }
    Ok(())
}

/// Creates the element instance at once, so that it can have variables, and returns its
/// activation.
fn begin(
    p: &mut Processing,
    scope: Key,
    element: ElementIndex,
    documents: Vec<Document>,
) -> Result<Command> {
    let scope = p.existing_instance(scope)?;
    let key = p.next_key()?;
    let instance = lifecycle::enter(p, key, &scope, element, 0);
    for document in documents {
        variables::merge_local(p, key, document)?;
    }
    Ok(Command::new(
        key,
        ProcessInstanceIntent::ActivateElement,
        instance.value(),
    ))
}
