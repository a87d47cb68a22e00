//! The routes of all questions to the indexes.

use std::future::Future;

use axum::http::Method;
use skep_gateway::access::Rule;
use skep_protocol::access::{Permission, ResourceType};
use skep_query::Entity;
use skep_query::access::read_permission;

use super::describe::{self, entity, page};
use super::*;
use crate::asked::{Asked, JsonText};
use crate::route::Route;
use crate::shape::Shape;

const GET: Method = Method::GET;
const POST: Method = Method::POST;

/// The answer has only the rows that the caller may read.
const fn filtered(entity: Entity) -> Rule {
    let (resource_type, permission, _) = read_permission(entity);
    Rule::Filtered(resource_type, permission)
}

/// The caller must be allowed to read the entity in the path.
const fn by_key(entity: Entity) -> Rule {
    let (resource_type, permission, _) = read_permission(entity);
    Rule::Handler(resource_type, permission)
}

/// A question whose body, if it has one, is JSON.
fn route<F: Future<Output = Answered> + Send + 'static>(
    method: Method,
    path: &'static str,
    rule: Rule,
    summary: &'static str,
    handler: impl Fn(Call) -> F + Clone + Send + Sync + 'static,
) -> Route {
    let has_body = method == POST;
    let mut route = Route::new(
        method,
        path,
        rule,
        summary,
        move |asked: Asked, JsonText(body)| handler(Call::new(asked, body)),
    );
    if !has_body {
        route.request = Box::new(|_| None);
    }
    route
}

impl Route {
    /// It is a search whose filters and answers are those of an entity.
    fn finds(mut self, of: Entity) -> Route {
        self.request = Box::new(move |schemas| Some((JSON, describe::request(schemas, of))));
        self.answer = Box::new(move |schemas| (200, Some((JSON, page(schemas, of)))));
        self
    }

    /// Its request and its answer have these types.
    fn shaped<Q: Shape, A: Shape>(mut self) -> Route {
        self.request = Box::new(|schemas| Some((JSON, Q::schema(schemas))));
        self.answer = Box::new(|schemas| (200, Some((JSON, A::schema(schemas)))));
        self
    }

    /// The answer is one entity.
    fn gets(mut self, of: Entity) -> Route {
        self.answer = Box::new(move |schemas| (200, Some((JSON, entity(schemas, of)))));
        self
    }

    /// The answer is the XML of a resource.
    fn gets_xml(mut self) -> Route {
        self.answer = Box::new(|_| (200, Some(("text/xml", describe::text()))));
        self
    }

    /// It returns a time series or durations.
    fn charts(mut self, shape: &'static charts::Shape) -> Route {
        self.request = Box::new(move |_| Some((JSON, shape.describe_request())));
        self.answer = Box::new(move |_| (200, Some((JSON, shape.describe_answer()))));
        self
    }

    /// It finds the causes of incidents.
    fn counts_causes(mut self) -> Route {
        self.request = Box::new(|_| Some((JSON, causes::describe_request())));
        self.answer = Box::new(|schemas| (200, Some((JSON, causes::describe_answer(schemas)))));
        self.queried(&[causes::MERGE])
    }
}

/// All of them.
pub fn searches() -> Vec<Route> {
    let mut all = instances();
    all.extend(work());
    all.extend(definitions());
    all.extend(statistics());
    all
}

#[rustfmt::skip]
fn instances() -> Vec<Route> {
    use Entity::*;
    const CUT: &[&str] = &["truncateValues"];
    vec![
        route(POST, "/process-instances/search", filtered(ProcessInstance), "Search for process instances", search_process_instances).finds(ProcessInstance),
        route(GET, "/process-instances/{processInstanceKey}", by_key(ProcessInstance), "Get a process instance", get_process_instance).gets(ProcessInstance),
        route(GET, "/process-instances/{processInstanceKey}/call-hierarchy", by_key(ProcessInstance), "Get the process instances that led to one", get_call_hierarchy),
        route(GET, "/process-instances/{processInstanceKey}/sequence-flows", filtered(ProcessInstance), "Get the sequence flows that a process instance has taken", get_sequence_flows),
        route(POST, "/process-instances/{processInstanceKey}/incidents/search", by_key(ProcessInstance), "Search for the incidents of a process instance and of all that it called", search_process_instance_incidents).finds(Incident),
        route(POST, "/element-instances/search", filtered(ElementInstance), "Search for element instances", search_element_instances).finds(ElementInstance),
        route(GET, "/element-instances/{elementInstanceKey}", by_key(ElementInstance), "Get an element instance", get_element_instance).gets(ElementInstance),
        route(POST, "/element-instances/{elementInstanceKey}/incidents/search", by_key(ElementInstance), "Search for the incidents of an element instance and of all below", search_element_instance_incidents).finds(Incident),
        route(POST, "/element-instances/wait-states/search", filtered(ElementInstance), "Search for what element instances wait for", search_wait_states).finds(WaitState),
        route(POST, "/variables/search", filtered(Variable), "Search for variables", search_variables).finds(Variable).queried(CUT),
        route(POST, "/variable-values/search", filtered(VariableValue), "Search for values that variables had earlier", search_variable_values).finds(VariableValue).queried(CUT),
        route(GET, "/variables/{variableKey}", by_key(Variable), "Get a variable with its whole value", get_variable).gets(Variable),
        route(POST, "/incidents/search", filtered(Incident), "Search for incidents", search_incidents).finds(Incident),
        route(GET, "/incidents/{incidentKey}", by_key(Incident), "Get an incident", get_incident).gets(Incident),
        route(POST, "/decision-instances/search", filtered(DecisionInstance), "Search for evaluated decisions", search_decision_instances).finds(DecisionInstance),
        route(GET, "/decision-instances/{decisionEvaluationInstanceKey}", by_key(DecisionInstance), "Get an evaluated decision with its inputs and matched rules", get_decision_instance).gets(DecisionInstance),
        route(POST, "/batch-operations/search", filtered(BatchOperation), "Search for batch operations", search_batch_operations).finds(BatchOperation),
        route(GET, "/batch-operations/{batchOperationKey}", by_key(BatchOperation), "Get a batch operation", get_batch_operation).gets(BatchOperation),
        route(POST, "/batch-operation-items/search", filtered(BatchOperationItem), "Search for items of batch operations", search_batch_operation_items).finds(BatchOperationItem),
        route(POST, "/audit-logs/search", filtered(AuditLog), "Search for commands of persons and programs", search_audit_logs).finds(AuditLog),
        route(GET, "/audit-logs/{auditLogKey}", by_key(AuditLog), "Get a line of the audit log", get_audit_log).gets(AuditLog),
    ]
}

#[rustfmt::skip]
fn work() -> Vec<Route> {
    use Entity::*;
    const CUT: &[&str] = &["truncateValues"];
    vec![
        route(POST, "/jobs/search", filtered(Job), "Search for jobs", search_jobs).finds(Job),
        route(POST, "/job-attempts/search", filtered(JobAttempt), "Search for attempts at jobs that have failed", search_job_attempts).finds(JobAttempt),
        route(POST, "/agent-definitions/search", filtered(AgentDefinition), "Search for agent definitions", search_agent_definitions).finds(AgentDefinition),
        route(GET, "/agent-definitions/{agentDefinitionKey}", by_key(AgentDefinition), "Get an agent definition", get_agent_definition).gets(AgentDefinition),
        route(POST, "/agent-instances/search", filtered(AgentInstance), "Search for agent instances", search_agent_instances).finds(AgentInstance),
        route(GET, "/agent-instances/{agentInstanceKey}", by_key(AgentInstance), "Get an agent instance", get_agent_instance).gets(AgentInstance),
        route(POST, "/agent-instances/{agentInstanceKey}/history/search", by_key(AgentInstance), "Search the conversation history of an agent instance", agents::search_history).finds(AgentHistory),
        route(POST, "/user-tasks/search", filtered(UserTask), "Search for user tasks", search_user_tasks).finds(UserTask),
        route(GET, "/user-tasks/{userTaskKey}", by_key(UserTask), "Get a user task", get_user_task).gets(UserTask),
        route(GET, "/user-tasks/{userTaskKey}/form", by_key(UserTask), "Get the form of a user task", get_user_task_form).gets(Form),
        route(POST, "/user-tasks/{userTaskKey}/variables/search", by_key(UserTask), "Search for the variables that a user task can see", search_user_task_variables).finds(Variable).queried(CUT),
        route(POST, "/user-tasks/{userTaskKey}/effective-variables/search", by_key(UserTask), "Search for the innermost variable of each name that a user task can see", search_effective_user_task_variables).finds(Variable).queried(CUT),
        route(POST, "/element-instances/{elementInstanceKey}/effective-variables/search", by_key(ElementInstance), "Search for the innermost variable of each name that an element instance can see", search_effective_element_variables).finds(Variable).queried(CUT),
        route(POST, "/user-tasks/{userTaskKey}/audit-logs/search", by_key(UserTask), "Search for the commands about a user task", search_user_task_audit_logs).finds(AuditLog),
        route(POST, "/global-task-listeners/search", filtered(GlobalTaskListener), "Search for listeners of all user tasks", search_global_task_listeners).finds(GlobalTaskListener),
        route(GET, "/global-task-listeners/{id}", by_key(GlobalTaskListener), "Get a listener of all user tasks", get_global_task_listener).gets(GlobalTaskListener),
        route(POST, "/message-subscriptions/search", filtered(MessageSubscription), "Search for subscriptions for messages", subscriptions::search).finds(MessageSubscription).queried(&["open"]),
        route(POST, "/messages/search", filtered(Message), "Search for published messages", search_messages).finds(Message),
        route(GET, "/messages/{messageKey}", by_key(Message), "Get a published message", get_message).gets(Message),
        Route::new(GET, "/messages/{messageKey}/near-matches", by_key(Message), "List the subscriptions that nearly match a message", near_matches::list),
        route(POST, "/timers/search", filtered(Timer), "Search for pending timers", search_timers).finds(Timer),
        route(GET, "/timers/{timerKey}", by_key(Timer), "Get a pending timer", get_timer).gets(Timer),
        route(POST, "/job-types/search", filtered(Job), "List job types with their backlog, pollers, retry back-off and pause", job_types::search).shaped::<job_types::JobTypeSearch, job_types::JobTypePage>(),
        route(POST, "/correlated-message-subscriptions/search", filtered(CorrelatedMessageSubscription), "Search for messages that were correlated", search_correlated_message_subscriptions).finds(CorrelatedMessageSubscription),
    ]
}

#[rustfmt::skip]
fn definitions() -> Vec<Route> {
    use Entity::*;
    vec![
        route(POST, "/process-definitions/search", filtered(ProcessDefinition), "Search for process definitions", search_process_definitions).finds(ProcessDefinition),
        route(GET, "/process-definitions/{processDefinitionKey}", by_key(ProcessDefinition), "Get a process definition", get_process_definition).gets(ProcessDefinition),
        route(GET, "/process-definitions/{processDefinitionKey}/xml", by_key(ProcessDefinition), "Get the XML of a process definition", get_process_definition_xml).gets_xml(),
        route(GET, "/process-definitions/{processDefinitionKey}/form", by_key(ProcessDefinition), "Get the form with which a process starts", get_start_form).gets(Form),
        route(POST, "/process-definitions/{processDefinitionKey}/variable-names/search", filtered(ProcessInstance), "Search for the names of variables of a process", search_variable_names),
        route(POST, "/decision-definitions/search", filtered(DecisionDefinition), "Search for decision definitions", search_decision_definitions).finds(DecisionDefinition),
        route(GET, "/decision-definitions/{decisionDefinitionKey}", by_key(DecisionDefinition), "Get a decision definition", get_decision_definition).gets(DecisionDefinition),
        route(GET, "/decision-definitions/{decisionDefinitionKey}/xml", by_key(DecisionDefinition), "Get the XML of a decision", get_decision_definition_xml).gets_xml(),
        route(POST, "/decision-requirements/search", filtered(DecisionRequirements), "Search for decision requirements graphs", search_decision_requirements).finds(DecisionRequirements),
        route(GET, "/decision-requirements/{decisionRequirementsKey}", by_key(DecisionRequirements), "Get a decision requirements graph", get_decision_requirements).gets(DecisionRequirements),
        route(GET, "/decision-requirements/{decisionRequirementsKey}/xml", by_key(DecisionRequirements), "Get the XML of a decision requirements graph", get_decision_requirements_xml).gets_xml(),
        route(POST, "/forms/search", filtered(Form), "Search for forms", search_forms).finds(Form),
        route(GET, "/forms/{formKey}", by_key(Form), "Get a form", get_form).gets(Form),
        route(POST, "/cluster-variables/search", filtered(ClusterVariable), "Search for cluster variables", search_cluster_variables).finds(ClusterVariable).queried(&["truncateValues"]),
        route(POST, "/resources/search", filtered(Resource), "Search for other deployed files", search_resources).finds(Resource),
        route(GET, "/resources/{resourceKey}", by_key(Resource), "Get a deployed file", get_resource).gets(Resource),
        route(GET, "/resources/{resourceKey}/content", by_key(Resource), "Get the content of a deployed file as JSON", get_resource_content),
        route(GET, "/resources/{resourceKey}/content/binary", by_key(Resource), "Get the content of a deployed file", get_resource_bytes),
    ]
}

#[rustfmt::skip]
fn statistics() -> Vec<Route> {
    use Entity::*;
    const METRIC: Rule = Rule::All(ResourceType::System, Permission::ReadJobMetric);
    const SPAN: &[&str] = &["from", "to", "jobType"];
    vec![
        route(GET, "/process-instances/{processInstanceKey}/statistics/element-instances", filtered(ProcessInstance), "Count the elements of a process instance by state", get_element_statistics),
        route(GET, "/process-instances/{processInstanceKey}/statistics/wait-states", filtered(ProcessInstance), "Count the elements at which a process instance waits", get_wait_state_statistics),
        route(POST, "/process-definitions/{processDefinitionKey}/statistics/element-instances", filtered(ProcessInstance), "Count the elements of a process definition's instances by state", get_definition_element_statistics),
        route(POST, "/process-definitions/statistics/process-instances", filtered(ProcessInstance), "Count the running instances of each process", get_process_statistics),
        route(POST, "/process-definitions/statistics/process-instances-by-version", filtered(ProcessInstance), "Count the running instances of each version of a process", get_version_statistics),
        route(POST, "/process-definitions/statistics/message-subscriptions", filtered(ProcessInstance), "Count the open subscriptions of each process definition", get_message_subscription_statistics),
        route(POST, "/incidents/statistics/process-instances-by-error", filtered(ProcessInstance), "Count the process instances with an incident by its message", get_error_statistics),
        route(POST, "/incidents/statistics/process-instances-by-definition", filtered(ProcessInstance), "Count the process instances with an incident by process definition", get_error_statistics_by_definition),
        route(POST, "/incidents/statistics/by-cause", filtered(ProcessInstance), "Count incidents by what is behind them", get_cause_statistics).counts_causes(),
        route(POST, "/process-instances/statistics/time-series", filtered(ProcessInstance), "Count started, completed and canceled process instances over time", charts::instance_series).charts(&charts::INSTANCE_SERIES),
        route(POST, "/process-instances/statistics/durations", filtered(ProcessInstance), "Get counts and durations of process instances by state", charts::instance_durations).charts(&charts::INSTANCE_DURATIONS),
        route(POST, "/element-instances/statistics/durations", filtered(ProcessInstance), "Get counts and durations of element instances by element and state", charts::element_durations).charts(&charts::ELEMENT_DURATIONS),
        route(POST, "/incidents/statistics/time-series", filtered(ProcessInstance), "Count created incidents over time", charts::incident_series).charts(&charts::INCIDENT_SERIES),
        route(GET, "/jobs/statistics/global", METRIC, "Count jobs in a span of time", |call| get_job_statistics(call.of_tenants())).queried(SPAN),
        route(POST, "/jobs/statistics/by-types", METRIC, "Count jobs by type", |call| get_job_statistics_by_type(call.of_tenants())),
        route(POST, "/jobs/statistics/by-workers", METRIC, "Count the jobs of a type by worker", |call| get_job_statistics_by_worker(call.of_tenants())),
        route(POST, "/jobs/statistics/time-series", METRIC, "Count the jobs of a type in spans of equal length", |call| get_job_time_series(call.of_tenants())),
        route(POST, "/jobs/statistics/errors", filtered(ProcessInstance), "Count the errors of a type's jobs", get_job_errors),
    ]
}
