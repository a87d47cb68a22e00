//! The items of a batch operation.
//!
//! **Invariant**: a running instance that the filter finds is left out only if it needs no command.
//! If its command is refused, it is a failed item with the reason.

use skep_protocol::values::BatchOperationType;
use skep_query::{Condition, Entity, Relation, Test, Value};

const INSTANCE: &str = "processInstanceKey";
const PARENT: &str = "parentProcessInstanceKey";

/// The items of a batch operation of this type among the rows that its filter finds; `None` if the
/// type is not known here.
pub fn items_of(kind: BatchOperationType, filter: Condition) -> Option<(Entity, Condition)> {
    let instances = Entity::ProcessInstance;
    let running = in_state(&["ACTIVE", "SUSPENDED"]);
    Some(match kind {
        BatchOperationType::CancelProcessInstance => {
            let selected = running.and(filter);
            let root = Relation::new(instances, "rootProcessInstanceKey", INSTANCE);
            let ends_with_root = Condition::Field(PARENT.to_owned(), Test::Exists)
                .and(Condition::Related(root, Box::new(selected.clone())));
            (instances, selected.and(!ends_with_root))
        }
        BatchOperationType::SuspendProcessInstance => {
            (instances, in_state(&["ACTIVE"]).and(filter))
        }
        BatchOperationType::ResumeProcessInstance => {
            (instances, in_state(&["SUSPENDED"]).and(filter))
        }
        BatchOperationType::MigrateProcessInstance | BatchOperationType::ModifyProcessInstance => {
            (instances, running.and(filter))
        }
        BatchOperationType::ResolveIncident => {
            let stuck = with_called(Condition::is("hasIncident", 1).and(filter));
            let owner = Relation::new(instances, INSTANCE, INSTANCE);
            let theirs = Condition::Related(owner, Box::new(stuck));
            (Entity::Incident, in_state(&["ACTIVE"]).and(theirs))
        }
        BatchOperationType::DeleteProcessInstance => {
            let ended = in_state(&["COMPLETED", "TERMINATED"]);
            (instances, ended.and(filter))
        }
        BatchOperationType::DeleteDecisionInstance => (Entity::DecisionInstance, filter),
        BatchOperationType::UpdateJob => {
            let has_ended = Condition::Field("endTime".to_owned(), Test::Exists);
            (Entity::Job, filter.and(!has_ended))
        }
        BatchOperationType::UpdateTimer => (Entity::Timer, filter),
        // The items of a rewind also depend on its point.
        BatchOperationType::Unspecified | BatchOperationType::RewindProcessInstance => return None,
    })
}

/// The matching process instances and all that they called, at any depth.
pub(crate) fn with_called(callers: Condition) -> Condition {
    let ancestor = Relation {
        transitive: true,
        ..Relation::new(Entity::ProcessInstance, PARENT, INSTANCE)
    };
    let called = Condition::Related(ancestor, Box::new(callers.clone()));
    Condition::Any(vec![callers, called])
}

/// The rows in one of these states.
pub fn in_state(states: &[&str]) -> Condition {
    let states = states.iter().map(|state| Value::from(*state));
    Condition::Field("state".to_owned(), Test::OneOf(states.collect()))
}

/// The field with the key of an item.
pub const fn item_field(kind: BatchOperationType) -> &'static str {
    match kind {
        BatchOperationType::ResolveIncident => "incidentKey",
        BatchOperationType::DeleteDecisionInstance => "decisionEvaluationKey",
        BatchOperationType::UpdateJob => "jobKey",
        BatchOperationType::UpdateTimer => "timerKey",
        _ => "processInstanceKey",
    }
}

/// The key under which the engine stores a timer, from the keys in its row.
pub fn timer_owner(key_of: impl Fn(&str) -> Option<i64>) -> Option<i64> {
    key_of("elementInstanceKey").or_else(|| key_of("processDefinitionKey"))
}
