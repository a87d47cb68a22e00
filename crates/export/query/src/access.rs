//! The rows that a caller may read, as a condition that becomes part of each question.
//!
//! Conditions on related rows are not restricted: those of a filter never leave the process instance
//! of the row.

use skep_protocol::Tenant;
use skep_protocol::access::{IdSet, Permission, ResourceType, Rights, TaskProperty};

use crate::{Condition, Entity, Question, Relation, Test, Value};

const TENANT: &str = "tenantId";
const PROCESS: &str = "processDefinitionId";
const INSTANCE: &str = "processInstanceKey";
const BATCH: &str = "batchOperationKey";
const NOTHING: Condition = Condition::Any(Vec::new());

/// The permission to read an entity, and the field with the resource id. Without such a field, the
/// process instance of the row decides.
pub const fn read_permission(entity: Entity) -> (ResourceType, Permission, Option<&'static str>) {
    use {Entity as E, Permission as P, ResourceType as R};
    let (resource_type, permission, field) = match entity {
        E::VariableValue | E::JobAttempt | E::AgentHistory | E::Tombstone => {
            return (R::ProcessDefinition, P::ReadProcessInstance, None);
        }
        E::ProcessInstance
        | E::ElementInstance
        | E::SequenceFlow
        | E::Variable
        | E::Incident
        | E::Job
        | E::Timer
        | E::MessageSubscription
        | E::CorrelatedMessageSubscription
        | E::AgentInstance => (R::ProcessDefinition, P::ReadProcessInstance, PROCESS),
        E::WaitState => (
            R::ProcessDefinition,
            P::ReadProcessInstance,
            "bpmnProcessId",
        ),
        E::UserTask => (R::ProcessDefinition, P::ReadUserTask, PROCESS),
        E::ProcessDefinition | E::AgentDefinition => {
            (R::ProcessDefinition, P::ReadProcessDefinition, PROCESS)
        }
        E::DecisionDefinition => (
            R::DecisionDefinition,
            P::ReadDecisionDefinition,
            "decisionDefinitionId",
        ),
        E::DecisionInstance => (
            R::DecisionDefinition,
            P::ReadDecisionInstance,
            "decisionDefinitionId",
        ),
        E::DecisionRequirements => (
            R::DecisionRequirementsDefinition,
            P::Read,
            "decisionRequirementsId",
        ),
        E::Message => (R::Message, P::Read, "name"),
        E::RetryBackoff => (R::System, P::ReadJobMetric, "jobType"),
        E::Form => (R::Resource, P::Read, "formId"),
        E::Resource => (R::Resource, P::Read, "resourceId"),
        E::BatchOperation | E::BatchOperationItem => (R::Batch, P::Read, BATCH),
        E::AuditLog => (R::AuditLog, P::Read, "category"),
        E::ClusterVariable => (R::ClusterVariable, P::Read, "name"),
        E::GlobalTaskListener => (R::GlobalListener, P::ReadTaskListener, "id"),
    };
    (resource_type, permission, Some(field))
}

/// The rows of an entity that the caller may read.
pub fn visible(entity: Entity, rights: &Rights) -> Condition {
    let (resource_type, permission, field) = read_permission(entity);
    let Some(field) = field else {
        let instances = visible(Entity::ProcessInstance, rights);
        return match instances.is_everything() {
            true => instances,
            false => related(Entity::ProcessInstance, INSTANCE, instances),
        };
    };
    let ids = rights.ids(resource_type, permission);
    let permitted = match (entity, resource_type) {
        (Entity::UserTask, _) => Condition::Any(vec![among(field, ids), granted_tasks(rights)]),
        (_, ResourceType::Batch) => among_keys(field, ids),
        _ => among(field, ids),
    };
    let mut tenants = of_tenants(entity, &rights.tenants);
    if entity == Entity::AuditLog && !tenants.is_everything() && ids.contains("ADMIN") {
        // Only the batch operation has the tenants of such an entry, and a restore may drop it.
        let batch = related(Entity::BatchOperation, BATCH, Condition::everything());
        tenants = Condition::Any(vec![tenants, lacks(TENANT).and(!batch)]);
    }
    tenants.and(permitted)
}

/// The question about only those rows that the caller may read.
pub fn restrict(mut question: Question, rights: &Rights) -> Question {
    let (entity, condition) = match &mut question {
        Question::Search(search) => (&search.entity, &mut search.condition),
        Question::Count(count) => (&count.entity, &mut count.condition),
        Question::Summarize(summary) => (&summary.entity, &mut summary.condition),
        Question::Histogram(query) => (&query.entity, &mut query.condition),
        Question::Changes(_) => return question,
    };
    let visible = Entity::of_name(entity).map_or(NOTHING, |entity| visible(entity, rights));
    if !visible.is_everything() {
        *condition = std::mem::replace(condition, NOTHING).and(visible);
    }
    question
}

/// The rows whose text field has one of these ids.
pub fn among(field: &str, ids: &IdSet) -> Condition {
    match ids {
        IdSet::All => Condition::everything(),
        IdSet::Only(ids) if ids.is_empty() => NOTHING,
        IdSet::Only(ids) => Condition::Field(field.to_owned(), one_of(ids)),
    }
}

fn among_keys(field: &str, ids: &IdSet) -> Condition {
    let IdSet::Only(ids) = ids else {
        return Condition::everything();
    };
    // Commands compare ids as text, so "+7" must not grant the key 7 here.
    let key = |id: &String| id.parse::<i64>().ok().filter(|key| key.to_string() == *id);
    let keys = ids.iter().filter_map(key).map(Value::Number);
    Condition::Field(field.to_owned(), Test::OneOf(keys.collect()))
}

fn one_of<'a>(texts: impl IntoIterator<Item = &'a String>) -> Test {
    Test::OneOf(texts.into_iter().cloned().map(Value::Text).collect())
}

fn related(entity: Entity, key: &str, condition: Condition) -> Condition {
    Condition::Related(Relation::new(entity, key, key), Box::new(condition))
}

fn lacks(field: &str) -> Condition {
    !Condition::Field(field.to_owned(), Test::Exists)
}

fn of_tenants(entity: Entity, tenants: &IdSet) -> Condition {
    let IdSet::Only(ids) = tenants else {
        return Condition::everything();
    };
    // Batch operations and items of the default tenant have no value, as in earlier releases.
    let of_default = |field| match tenants.contains(Tenant::DEFAULT_ID) {
        true => lacks(field),
        false => NOTHING,
    };
    let own = among(TENANT, tenants);
    Condition::Any(match entity {
        Entity::GlobalTaskListener => return Condition::everything(),
        Entity::ClusterVariable => vec![own, Condition::is("scope", "GLOBAL")],
        Entity::RetryBackoff => vec![own, Condition::is(TENANT, IdSet::WILDCARD)],
        Entity::BatchOperationItem => vec![own, of_default(TENANT)],
        // Its filter and its counts reveal something about each of its tenants.
        Entity::BatchOperation => vec![
            Condition::Field("tenantIds".to_owned(), Test::Every(Box::new(one_of(ids)))),
            of_default("tenantIds"),
        ],
        Entity::AuditLog => {
            let batches = of_tenants(Entity::BatchOperation, tenants);
            let spans_tenants = lacks(TENANT).and(related(Entity::BatchOperation, BATCH, batches));
            vec![own, Condition::is("category", "ADMIN"), spans_tenants]
        }
        _ => return own,
    })
}

/// The tasks that the caller may read by their key or a property, as in [`Rights::require_task`].
fn granted_tasks(rights: &Rights) -> Condition {
    let member = |test| Test::Member(Box::new(test));
    let mut any = vec![among_keys(
        "userTaskKey",
        rights.ids(ResourceType::UserTask, Permission::Read),
    )];
    for &property in TaskProperty::ALL {
        if rights.has_by_property(Permission::Read, property) {
            let test = match property {
                TaskProperty::Assignee => one_of(&rights.username),
                TaskProperty::CandidateUsers => member(one_of(&rights.username)),
                TaskProperty::CandidateGroups => member(one_of(&rights.groups)),
            };
            any.push(Condition::Field(property.name().to_owned(), test));
        }
    }
    Condition::Any(any)
}
