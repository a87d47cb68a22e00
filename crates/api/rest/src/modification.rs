//! The modification of process instances.

use skep_gateway::commands::instances;
use skep_protocol::values::{
    ActivateInstruction, MoveInstruction, ProcessInstanceModification, TerminateInstruction,
    VariableInstruction,
};

use crate::asked::Asked;
use crate::dry_runs::{Done, execute};
use crate::problem::Problem;
use crate::shape::{Document, Key, requests};

requests! {
    /// Elements to activate and to terminate, together.
    Modification {
        activate_instructions: Vec<Activation>,
        terminate_instructions: Vec<Termination>,
        /// Elements whose instances are terminated, with another one activated for each.
        move_instructions: Vec<Move>,
        operation_reference: Option<i64>,
    }
    /// An element to activate.
    Activation {
        element_id: String,
        variable_instructions: Vec<ScopedVariables>,
        /// The element instance in which it is activated; `-1` lets the engine choose.
        ancestor_element_instance_key: Option<Key>,
    }
    /// Variables for a scope that is created.
    ScopedVariables {
        variables: Document,
        /// The element that gets them; the process by default.
        scope_id: Option<String>,
    }
    /// What to terminate: an element instance, or all instances of an element.
    Termination {
        element_instance_key: Option<Key>,
        element_id: Option<String>,
    }
    /// From where to where tokens are moved.
    Move {
        source_element_instruction: Option<Source>,
        target_element_id: String,
        ancestor_scope_instruction: Option<Ancestor>,
        variable_instructions: Vec<ScopedVariables>,
    }
    /// An element instance, or all instances of an element.
    Source {
        source_element_instance_key: Option<Key>,
        source_element_id: Option<String>,
    }
    /// The element instance in which the target is activated.
    Ancestor {
        /// `direct` with a key, `sourceParent`, or `inferred`: the innermost scope that source and
        /// target have in common.
        ancestor_scope_type: Option<String>,
        ancestor_element_instance_key: Option<Key>,
    }
}

const NO_KEY: i64 = -1;

/// Activates, terminates and moves elements.
pub async fn modify(asked: Asked, sent: Modification) -> Result<Done, Problem> {
    let terms = asked.referred(sent.operation_reference)?;
    let mut modification = ProcessInstanceModification {
        process_instance_key: asked.key()?,
        ..Default::default()
    };
    for one in sent.activate_instructions {
        let ancestor = one.ancestor_element_instance_key;
        modification
            .activate_instructions
            .push(ActivateInstruction {
                element_id: one.element_id,
                ancestor_scope_key: ancestor.map_or(NO_KEY, |key| key.0),
                variable_instructions: scoped(one.variable_instructions),
                ancestor_scope_keys: Vec::new(),
            });
    }
    for one in sent.terminate_instructions {
        match source_of(one.element_instance_key, one.element_id)? {
            (key, None) => modification
                .terminate_instructions
                .push(TerminateInstruction {
                    element_instance_key: key,
                }),
            (_, Some(id)) => modification.terminate_element_ids.push(id),
        }
    }
    for one in sent.move_instructions {
        let instruction = move_of(one)?;
        modification.move_instructions.push(instruction);
    }
    let command = instances::modification_of(modification)?;
    execute(&asked, command, terms).await
}

fn move_of(sent: Move) -> Result<MoveInstruction, Problem> {
    let source = sent.source_element_instruction.unwrap_or_default();
    let (key, id) = source_of(source.source_element_instance_key, source.source_element_id)?;
    let mut instruction = MoveInstruction {
        source_element_instance_key: key,
        source_element_id: id.unwrap_or_default(),
        target_element_id: sent.target_element_id,
        variable_instructions: scoped(sent.variable_instructions),
        ancestor_scope_key: NO_KEY,
        ..Default::default()
    };
    let ancestor = sent.ancestor_scope_instruction.unwrap_or_default();
    match (
        ancestor.ancestor_scope_type.as_deref(),
        ancestor.ancestor_element_instance_key,
    ) {
        (Some("direct") | None, Some(Key(key))) => instruction.ancestor_scope_key = key,
        (None, None) => {}
        (Some("inferred"), None) => instruction.infer_ancestor_scope_from_source_hierarchy = true,
        (Some("sourceParent"), None) => {
            instruction.use_source_parent_key_as_ancestor_scope_key = true;
        }
        (other, _) => {
            return Err(Problem::invalid_argument(format!(
                "The value for ancestorScopeType is '{}' but must be 'direct' with an ancestorElementInstanceKey, or 'inferred' \
                 or 'sourceParent' without one.",
                other.unwrap_or_default()
            )));
        }
    }
    Ok(instruction)
}

/// The element instance with this key, or all of this element.
fn source_of(key: Option<Key>, id: Option<String>) -> Result<(i64, Option<String>), Problem> {
    match (key, id.filter(|id| !id.is_empty())) {
        (Some(Key(key)), None) => Ok((key, None)),
        (None, Some(id)) => Ok((NO_KEY, Some(id))),
        _ => {
            let detail = "Exactly one of [elementId, elementInstanceKey] is required for what is terminated.";
            Err(Problem::invalid_argument(detail))
        }
    }
}

fn scoped(variables: Vec<ScopedVariables>) -> Vec<VariableInstruction> {
    let variables = variables.into_iter().map(|one| VariableInstruction {
        element_id: one.scope_id.unwrap_or_default(),
        variables: one.variables.text(),
    });
    variables.collect()
}
