//! Searches and single entities that are answered just as the indexes have them.

use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_query::{Condition, Entity, SearchRequest, Test, Value};

use super::ask::{counted, not_found};
use super::row::instance_of;
use super::{Answered, Call, Reply};
use crate::problem::Problem;

/// A page of the entities that match the request and `condition`.
pub async fn page(call: &Call, entity: Entity, condition: Condition) -> Answered {
    let mut request = SearchRequest::read(entity, &call.body)?;
    // Deleted definitions are kept for their instances, and found by their state only.
    if entity.schema().column("isDeleted").is_some() && !request.condition.names("state") {
        request.condition = request.condition.and(!Condition::is("isDeleted", 1));
    }
    request.condition = request.condition.and(condition);
    let mut page = call.indexes.page(&request, |_| {}).await?;
    if entity == Entity::UserTask {
        mark_suspended(
            call,
            page.items.iter_mut().map(|item| &mut item.json).collect(),
        )
        .await?;
    }
    Ok(Reply::Json(request.response(&page)))
}

async fn one(call: &Call, entity: Entity) -> Answered {
    let key = call.key()?;
    let row = call.indexes.row(entity, key, &[]).await?;
    let mut row = row.ok_or_else(|| not_found(entity, key))?;
    if entity == Entity::UserTask {
        mark_suspended(call, vec![&mut row]).await?;
    }
    Ok(Reply::Json(row))
}

/// Adds `isSuspended` to user tasks. Only the row of the process instance has that state.
async fn mark_suspended(call: &Call, tasks: Vec<&mut String>) -> Result<(), Problem> {
    let (entity, key) = (Entity::ProcessInstance, "processInstanceKey");
    let instance = |task: &&mut String| instance_of(task).map_or(Value::Null, Value::Number);
    let instances: Vec<Value> = tasks.iter().map(instance).collect();
    let condition = Condition::Field(key.to_owned(), Test::OneOf(instances.clone()));
    let suspended = counted(
        entity,
        condition.and(Condition::is("state", "SUSPENDED")),
        &[key],
    );
    let suspended = call.indexes.of_tenants().count(entity, suspended).await?;
    for (task, instance) in tasks.into_iter().zip(instances) {
        let found = suspended.binary_search_by(|group| group.values[0].cmp(&instance));
        // The row is an object with members.
        task.pop();
        task.push_str(&format!(",\"isSuspended\":{}}}", found.is_ok()));
    }
    Ok(())
}

macro_rules! searches {
    ($( $(#[$doc:meta])* $name:ident = $entity:ident; )+) => {
        $( $(#[$doc])* pub async fn $name(call: Call) -> Answered {
            page(&call, Entity::$entity, Condition::everything()).await
        } )+
    };
}

macro_rules! singles {
    ($( $(#[$doc:meta])* $name:ident = $entity:ident; )+) => {
        $( $(#[$doc])* pub async fn $name(call: Call) -> Answered {
            one(&call, Entity::$entity).await
        } )+
    };
}

searches! {
    /// Searches for process instances.
    search_process_instances = ProcessInstance;
    /// Searches for element instances.
    search_element_instances = ElementInstance;
    /// Searches for incidents.
    search_incidents = Incident;
    /// Searches for jobs.
    search_jobs = Job;
    /// Searches for failed attempts at jobs.
    search_job_attempts = JobAttempt;
    /// Searches for user tasks.
    search_user_tasks = UserTask;
    /// Searches for what element instances wait for.
    search_wait_states = WaitState;
    /// Searches for published messages.
    search_messages = Message;
    /// Searches for pending timers.
    search_timers = Timer;
    /// Searches for messages that were correlated.
    search_correlated_message_subscriptions = CorrelatedMessageSubscription;
    /// Searches for process definitions.
    search_process_definitions = ProcessDefinition;
    /// Searches for decision definitions.
    search_decision_definitions = DecisionDefinition;
    /// Searches for decision requirements graphs.
    search_decision_requirements = DecisionRequirements;
    /// Searches for evaluated decisions.
    search_decision_instances = DecisionInstance;
    /// Searches for forms.
    search_forms = Form;
    /// Searches for deployed files that are neither processes, decisions nor forms.
    search_resources = Resource;
    /// Searches for items of batch operations.
    search_batch_operation_items = BatchOperationItem;
    /// Searches for commands of persons and programs.
    search_audit_logs = AuditLog;
    /// Searches for listeners of all user tasks.
    search_global_task_listeners = GlobalTaskListener;
    /// Searches for agent definitions.
    search_agent_definitions = AgentDefinition;
    /// Searches for agent instances.
    search_agent_instances = AgentInstance;
}

singles! {
    /// Gets a published message.
    get_message = Message;
    /// Gets a pending timer.
    get_timer = Timer;
    /// Gets a process instance.
    get_process_instance = ProcessInstance;
    /// Gets an element instance.
    get_element_instance = ElementInstance;
    /// Gets a variable with its whole value.
    get_variable = Variable;
    /// Gets an incident.
    get_incident = Incident;
    /// Gets a user task.
    get_user_task = UserTask;
    /// Gets a process definition.
    get_process_definition = ProcessDefinition;
    /// Gets a decision definition.
    get_decision_definition = DecisionDefinition;
    /// Gets a decision requirements graph.
    get_decision_requirements = DecisionRequirements;
    /// Gets a form.
    get_form = Form;
    /// Gets a deployed file that is neither a process, nor decisions, nor a form.
    get_resource = Resource;
    /// Gets a line of the audit log.
    get_audit_log = AuditLog;
    /// Gets an agent definition.
    get_agent_definition = AgentDefinition;
    /// Gets an agent instance.
    get_agent_instance = AgentInstance;
}

/// Gets a listener of all user tasks by its id.
pub async fn get_global_task_listener(call: Call) -> Answered {
    let (entity, id) = (Entity::GlobalTaskListener, call.asked.parameter(0));
    let with_id = Condition::is("id", id);
    let found = call
        .indexes
        .first(DEPLOYMENT_PARTITION, entity, with_id, &[])
        .await?;
    found.map(Reply::Json).ok_or_else(|| not_found(entity, id))
}

/// Searches for the commands about a user task.
pub async fn search_user_task_audit_logs(call: Call) -> Answered {
    let key = call.key()?;
    let condition = Condition::is("userTaskKey", key);
    // Entries outlive their task; then only the permission on the audit log shows them.
    let is_readable = call.indexes.rights.is_some()
        && call
            .indexes
            .row(Entity::UserTask, key, &[])
            .await?
            .is_some();
    let call = if is_readable { call.of_tenants() } else { call };
    page(&call, Entity::AuditLog, condition).await
}
