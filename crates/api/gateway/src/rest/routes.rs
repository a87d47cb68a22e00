//! The routes of the REST API, in one table. What is served, the API's description, the metrics by
//! route and the list in docs/reference/rest-api.md follow from it.

use std::future::Future;
use std::sync::LazyLock;

use axum::body::{Body, Bytes};
use axum::http::{Method, StatusCode};
use axum::response::Response;
use futures::FutureExt;
use futures::future::BoxFuture;
use serde_json::Value;
use skep_protocol::access::{Permission as P, ResourceType as R};

use super::asked::{Answer, Asked, Content};
use super::cluster_backups::TENANT;
use super::dry_runs::DRY_RUN;
use super::older::Older;
use super::problem::Problem;
use super::shape::Schemas;
use super::{
    activation, ad_hoc, agents, backup_checks, backup_history, backups, batches, brokers, clock,
    cluster, cluster_backups, cluster_state, cluster_variables, conditionals, decisions, documents,
    elements, expressions, global_listeners, identity, instances, jobs, live, messages,
    modification, openapi, rebalance, recovery, resources, restoration, restoration_jobs, search,
    secrets, skipped_workers, standby, usage, user_tasks, whole_cluster,
};
use crate::access::Rule;

/// Media type and schema of a content, if there is one.
type Described = Option<(&'static str, Value)>;
type DescribeRequest = dyn Fn(&mut Schemas) -> Described + Send + Sync;
type DescribeAnswer = dyn Fn(&mut Schemas) -> (u16, Described) + Send + Sync;
type Handler =
    dyn Fn(Asked, Bytes, Body) -> BoxFuture<'static, Result<Response, Problem>> + Send + Sync;

/// A method of a path.
pub struct Route {
    pub method: Method,
    /// The path below `/v2`, or a whole path below `/cluster/v2`.
    pub path: &'static str,
    /// What it does, in a few words.
    pub summary: &'static str,
    /// Names of parameters behind the question mark.
    pub query: &'static [&'static str],
    /// Describes the body of requests.
    pub request: Box<DescribeRequest>,
    /// Describes the answer: its status and body.
    pub answer: Box<DescribeAnswer>,
    /// What it requires of its caller.
    pub rule: Rule,
    /// Whether it is served below `/v1`, too, as in Zeebe 8.5.
    pub is_old: bool,
    /// Whether the handler gets the body as a stream, and not as bytes.
    pub is_streamed: bool,
    pub(super) handler: Box<Handler>,
}

impl Route {
    /// A route whose types follow from its handler.
    pub fn new<C, A, F>(
        method: Method,
        path: &'static str,
        rule: Rule,
        summary: &'static str,
        handler: impl Fn(Asked, C) -> F + Clone + Send + Sync + 'static,
    ) -> Route
    where
        C: Content + 'static,
        A: Answer + 'static,
        F: Future<Output = Result<A, Problem>> + Send + 'static,
    {
        let answered = move |asked: Asked, body: Bytes, stream: Body| {
            let handler = handler.clone();
            let answered = async move {
                let older = Older::of(&asked.headers);
                let content = C::read(&asked.headers, body)?.with_stream(stream);
                let answer = handler(asked, content).await?;
                Ok(answer.respond(older))
            };
            answered.boxed()
        };
        Route {
            method,
            path,
            summary,
            query: &[],
            request: Box::new(C::describe),
            answer: Box::new(A::describe),
            rule,
            is_old: false,
            is_streamed: C::IS_STREAMED,
            handler: Box::new(answered),
        }
    }

    /// Runs the handler under the rule. A refused request has had no effect, and runs once more if
    /// the caller's rights turn out to have changed.
    pub fn run(&'static self, mut asked: Asked, body: Bytes, stream: Body) -> super::Answered {
        if !asked.caller.is_checked() {
            return (self.handler)(asked, body, stream);
        }
        Box::pin(async move {
            let (refusal, stream) = match self.rule.check(&asked.caller, asked.parameter(0)) {
                Err(failure) => (failure.into(), stream),
                Ok(()) => match (self.handler)(asked.clone(), body.clone(), stream).await {
                    Err(problem)
                        if problem.status() == StatusCode::FORBIDDEN && !self.is_streamed =>
                    {
                        (problem, Body::empty())
                    }
                    answer => return answer,
                },
            };
            asked.caller = asked.caller.refreshed().await.ok_or(refusal)?;
            self.rule.check(&asked.caller, asked.parameter(0))?;
            (self.handler)(asked, body, stream).await
        })
    }

    /// The method's name.
    pub fn method_name(&self) -> &str {
        self.method.as_str()
    }

    /// Method and path, as clients call it.
    pub fn name(&self) -> String {
        format!("{} {}", self.method, self.full_path())
    }

    /// The path that clients call.
    pub fn full_path(&self) -> String {
        match self.path.starts_with(whole_cluster::PREFIX) {
            true => self.path.to_owned(),
            false => format!("/v2{}", self.path),
        }
    }

    /// It has these parameters behind the question mark.
    pub fn queried(mut self, names: &'static [&'static str]) -> Route {
        self.query = names;
        self
    }

    /// It is served below `/v1`, too.
    fn old(mut self) -> Route {
        self.is_old = true;
        self
    }
}

/// All routes.
pub fn table() -> &'static [Route] {
    static TABLE: LazyLock<Vec<Route>> = LazyLock::new(|| {
        let mut routes = commands();
        routes.extend(search::searches());
        routes.extend(identity::routes());
        routes.extend(recovery::routes());
        routes.extend(super::timers::routes());
        routes.extend(super::retry_backoffs::routes());
        routes.sort_by_key(|route| (route.path, route.method.to_string()));
        routes
    });
    &TABLE
}

/// Method and path of each route, with its rule.
pub fn rest_rules() -> impl Iterator<Item = (String, Rule)> {
    table().iter().map(|route| (route.name(), route.rule))
}

#[rustfmt::skip]
// A list of routes, which may be long.
fn commands() -> Vec<Route> {
    use Rule::*;
    const UPDATE: Rule = Engine(R::ProcessDefinition, P::UpdateProcessInstance);
    const DELETE: Method = Method::DELETE;
    const GET: Method = Method::GET;
    const PATCH: Method = Method::PATCH;
    const POST: Method = Method::POST;
    const PUT: Method = Method::PUT;
    vec![
        Route::new(POST, "/deployments", All(R::Resource, P::Create), "Deploy processes, decisions, forms and other files", resources::deploy),
        Route::new(POST, "/resources/{resourceKey}/deletion", Engine(R::Resource, P::DeleteProcess), "Delete a process, a file's decisions, a form or another file", resources::delete),
        Route::new(POST, "/process-instances", Engine(R::ProcessDefinition, P::CreateProcessInstance), "Start a process instance", instances::create),
        Route::new(POST, "/process-instances/{processInstanceKey}/cancellation", Engine(R::ProcessDefinition, P::CancelProcessInstance), "Cancel a process instance", instances::cancel).queried(&[DRY_RUN]),
        Route::new(GET, "/process-instances/{processInstanceKey}/waiting-joins", Engine(R::ProcessDefinition, P::ReadProcessInstance), "List the joining gateways at which tokens wait", super::joins::waiting),
        Route::new(POST, "/process-instances/{processInstanceKey}/suspension", Engine(R::ProcessDefinition, P::SuspendProcessInstance), "Suspend a process instance", instances::suspend).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/{processInstanceKey}/resumption", Engine(R::ProcessDefinition, P::SuspendProcessInstance), "Let a suspended process instance go on", instances::resume).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/{processInstanceKey}/modification", Engine(R::ProcessDefinition, P::ModifyProcessInstance), "Activate, terminate and move elements", modification::modify).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/{processInstanceKey}/migration", UPDATE, "Move a process instance to another version", instances::migrate).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/{processInstanceKey}/business-id-assignment", UPDATE, "Give a business id to a process instance that has none", instances::assign_business_id),
        Route::new(POST, "/process-instances/{processInstanceKey}/restoration", All(R::Backup, P::Restore), "Bring an ended process instance back from a backup", restoration::bring_back).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instance-restorations", All(R::Backup, P::Read), "Find, preview or restore ended process instances", restoration_jobs::start),
        Route::new(GET, "/process-instance-restorations/{restorationId}", All(R::Backup, P::Read), "Get the result of a restoration", restoration_jobs::get),
        Route::new(PUT, "/element-instances/{elementInstanceKey}/variables", UPDATE, "Set variables of an instance or an element", elements::set_variables).queried(&[DRY_RUN]),
        // The path of older Node.js clients.
        Route::new(POST, "/element-instances/{elementInstanceKey}/variables", UPDATE, "The same as `PUT`", elements::set_variables).queried(&[DRY_RUN]),
        Route::new(POST, "/element-instances/ad-hoc-activities/{adHocSubProcessInstanceKey}/activation", UPDATE, "Activate elements of an ad-hoc sub-process", ad_hoc::activate),
        Route::new(POST, "/agent-instances", UPDATE, "Create an agent instance", agents::create),
        Route::new(PATCH, "/agent-instances/{agentInstanceKey}", UPDATE, "Update an agent instance and append to its history", agents::update),
        Route::new(POST, "/incidents/{incidentKey}/resolution", UPDATE, "Resolve an incident", elements::resolve_incident).queried(&[DRY_RUN]),
        Route::new(POST, "/jobs/activation", Filtered(R::ProcessDefinition, P::UpdateProcessInstance), "Get jobs for a worker; waits if there are none", activation::activate),
        Route::new(GET, "/jobs/skipped-workers", Filtered(R::ProcessDefinition, P::ReadProcessInstance), "List the workers that lack the permission for waiting jobs", skipped_workers::list),
        Route::new(POST, "/jobs/{jobKey}/completion", UPDATE, "Complete a job", jobs::complete),
        Route::new(POST, "/jobs/{jobKey}/failure", UPDATE, "Fail a job", jobs::fail),
        Route::new(POST, "/jobs/{jobKey}/error", UPDATE, "Throw an error of BPMN", jobs::throw_error),
        Route::new(PATCH, "/jobs/{jobKey}", UPDATE, "Change the retries, the timeout or the priority of a job", jobs::update),
        Route::new(POST, "/messages/publication", Engine(R::Message, P::Create), "Publish a message", messages::publish),
        Route::new(POST, "/messages/correlation", UPDATE, "Give a message to one waiting instance", messages::correlate),
        Route::new(POST, "/documents", All(R::Document, P::Create), "Store a document", documents::create).queried(&["documentId", "storeId", "tenantId"]),
        Route::new(POST, "/documents/batch", All(R::Document, P::Create), "Store several documents", documents::create_all).queried(&["storeId", "tenantId"]),
        Route::new(GET, "/documents/{documentId}", Path(R::Document, P::Read), "Read a document", documents::read).queried(&["contentHash", "storeId", "tenantId"]),
        Route::new(DELETE, "/documents/{documentId}", Path(R::Document, P::Delete), "Delete a document", documents::delete).queried(&["contentHash", "storeId", "tenantId"]),
        Route::new(POST, "/documents/{documentId}/links", Path(R::Document, P::Create), "Refused: the store has no links", documents::link).queried(&["storeId"]),
        Route::new(GET, "/system/usage-metrics", All(R::System, P::ReadUsageMetric), "Numbers of started instances, decisions and assignees", usage::metrics).queried(&["startTime", "endTime", "tenantId", "withTenants"]),
        Route::new(POST, "/expression/evaluation", All(R::Expression, P::Evaluate), "Evaluate a FEEL expression", expressions::evaluate),
        Route::new(POST, "/secrets/resolve", Filtered(R::Secret, P::Reveal), "Get the values of secrets", secrets::resolve).queried(&["tenantId"]),
        Route::new(POST, "/secrets/list", Filtered(R::Secret, P::Read), "List the references to all secrets", secrets::list).queried(&["tenantId"]),
        Route::new(POST, "/cluster-variables/global", Engine(R::ClusterVariable, P::Create), "Create a variable that all processes can read", cluster_variables::create),
        Route::new(GET, "/cluster-variables/global/{name}", Handler(R::ClusterVariable, P::Read), "Get a cluster variable", cluster_variables::get),
        Route::new(PUT, "/cluster-variables/global/{name}", Engine(R::ClusterVariable, P::Update), "Change a cluster variable", cluster_variables::update),
        Route::new(DELETE, "/cluster-variables/global/{name}", Engine(R::ClusterVariable, P::Delete), "Delete a cluster variable", cluster_variables::delete),
        Route::new(POST, "/cluster-variables/tenants/{tenantId}", Engine(R::ClusterVariable, P::Create), "Create a variable for the processes of a tenant", cluster_variables::create),
        Route::new(GET, "/cluster-variables/tenants/{tenantId}/{name}", Handler(R::ClusterVariable, P::Read), "Get a cluster variable of a tenant", cluster_variables::get),
        Route::new(PUT, "/cluster-variables/tenants/{tenantId}/{name}", Engine(R::ClusterVariable, P::Update), "Change a cluster variable of a tenant", cluster_variables::update),
        Route::new(DELETE, "/cluster-variables/tenants/{tenantId}/{name}", Engine(R::ClusterVariable, P::Delete), "Delete a cluster variable of a tenant", cluster_variables::delete),
        Route::new(POST, "/global-task-listeners", Engine(R::GlobalListener, P::CreateTaskListener), "Add a listener of all user tasks", global_listeners::create),
        Route::new(PUT, "/global-task-listeners/{id}", Engine(R::GlobalListener, P::UpdateTaskListener), "Change a listener of all user tasks", global_listeners::update),
        Route::new(DELETE, "/global-task-listeners/{id}", Engine(R::GlobalListener, P::DeleteTaskListener), "Delete a listener of all user tasks", global_listeners::delete),
        Route::new(GET, "/clock", Authenticated, "Get the time of the clock", clock::get),
        Route::new(POST, "/clock/add", All(R::System, P::Update), "Move the clock, for tests", clock::add),
        Route::new(PUT, "/clock", All(R::System, P::Update), "Stop the clock, for tests", clock::pin),
        Route::new(POST, "/clock/reset", All(R::System, P::Update), "Let the clock go on", clock::reset),
        Route::new(POST, "/process-instances/cancellation", Handler(R::Batch, P::CreateBatchOperationCancelProcessInstance), "Cancel many process instances", batches::cancel).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/suspension", Handler(R::Batch, P::CreateBatchOperationSuspendProcessInstance), "Suspend many process instances", batches::suspend).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/resumption", Handler(R::Batch, P::CreateBatchOperationSuspendProcessInstance), "Let many suspended process instances go on", batches::resume).queried(&[DRY_RUN]),
        Route::new(POST, "/jobs/batch-update", Handler(R::Batch, P::CreateBatchOperationUpdateJob), "Change many jobs", batches::update_jobs),
        Route::new(POST, "/process-instances/incident-resolution", Handler(R::Batch, P::CreateBatchOperationResolveIncident), "Resolve incidents of many process instances", batches::resolve_incidents).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/migration", Handler(R::Batch, P::CreateBatchOperationMigrateProcessInstance), "Migrate many process instances", batches::migrate).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/modification", Handler(R::Batch, P::CreateBatchOperationModifyProcessInstance), "Move tokens of many process instances", batches::modify).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/deletion", Handler(R::Batch, P::CreateBatchOperationDeleteProcessInstance), "Delete the history of many ended process instances", batches::delete_instances),
        Route::new(POST, "/process-instances/{processInstanceKey}/deletion", Handler(R::ProcessDefinition, P::DeleteProcessInstance), "Delete the history of an ended process instance", batches::delete_instance),
        Route::new(POST, "/process-instances/{processInstanceKey}/incident-resolution", Handler(R::Batch, P::CreateBatchOperationResolveIncident), "Resolve all incidents of a process instance", batches::resolve_incidents_of).queried(&[DRY_RUN]),
        Route::new(POST, "/decision-instances/deletion", Handler(R::Batch, P::CreateBatchOperationDeleteDecisionInstance), "Delete many decision instances", batches::delete_decisions),
        Route::new(POST, "/decision-instances/{decisionEvaluationKey}/deletion", Handler(R::DecisionDefinition, P::DeleteDecisionInstance), "Delete a decision instance", batches::delete_decision),
        Route::new(POST, "/batch-operations/{batchOperationKey}/cancellation", Path(R::Batch, P::Update), "End a batch operation", batches::cancel_batch),
        Route::new(POST, "/batch-operations/{batchOperationKey}/suspension", Path(R::Batch, P::Update), "Stop a batch operation for now", batches::suspend_batch),
        Route::new(POST, "/batch-operations/{batchOperationKey}/resumption", Path(R::Batch, P::Update), "Let a batch operation go on", batches::resume_batch),
        Route::new(POST, "/signals/broadcast", UPDATE, "Broadcast a signal", messages::broadcast),
        Route::new(POST, "/decision-definitions/evaluation", Engine(R::DecisionDefinition, P::CreateDecisionInstance), "Evaluate a decision", decisions::evaluate).queried(&[DRY_RUN]),
        Route::new(POST, "/conditionals/evaluation", Engine(R::ProcessDefinition, P::CreateProcessInstance), "Start the processes whose conditions are true", conditionals::evaluate),
        Route::new(POST, "/backups/runtime", All(R::Backup, P::Create), "Take a backup of the running cluster", backups::take),
        Route::new(GET, "/backups/runtime", All(R::Backup, P::Read), "List backups, the newest first", backups::list).queried(&["prefix"]),
        Route::new(GET, "/backups/runtime/state", All(R::Backup, P::Read), "Get the latest checkpoint and backup of each partition", backups::state),
        Route::new(DELETE, "/backups/runtime/state", All(R::Backup, P::Delete), "Reset the backup state, to allow lower ids again", backups::reset_state),
        Route::new(POST, "/backups/runtime/state/sync", All(R::Backup, P::Read), "Get the backup state, which is always read from the store", backups::state),
        Route::new(GET, "/backups/runtime/{backupId}", All(R::Backup, P::Read), "Get a backup", backups::get),
        Route::new(DELETE, "/backups/runtime/{backupId}", All(R::Backup, P::Delete), "Delete a backup", backups::delete),
        Route::new(POST, "/backups/runtime/{backupId}/verification", All(R::Backup, P::Create), "Start to verify a backup", backup_checks::verify),
        Route::new(POST, "/backups/runtime/{backupId}/rehearsal", All(R::Backup, P::Restore), "Start to rehearse the restore of a backup", backup_checks::rehearse),
        Route::new(GET, "/backups/checks", All(R::Backup, P::Read), "List recent verifications and rehearsals", backup_checks::list),
        Route::new(GET, "/backups/recovery", All(R::Backup, P::Read), "Get the recovery status and the current RPO", backup_history::status),
        Route::new(GET, "/backups/schedule", All(R::Backup, P::Read), "Get the time of the next scheduled backup", backup_history::schedule),
        Route::new(GET, "/backups/timelines", All(R::Backup, P::Read), "Get the timelines, restorable ranges and gaps", backup_history::timelines).queried(&["sinceMs"]),
        Route::new(GET, "/backups/restore-preview", All(R::Backup, P::Read), "Preview a restore of the cluster", backup_history::preview).queried(&["backupId", "to", "timeline"]),
        Route::new(GET, "/brokers", All(R::System, P::Read), "How the brokers are, in numbers", brokers::list),
        Route::new(GET, "/cluster-state", All(R::System, P::Read), "The placement of replicas, and the running change", cluster_state::get),
        Route::new(POST, "/exporters/{exporterId}/acknowledgement", All(R::System, P::Update), "Acknowledge gaps of an exporter", brokers::acknowledge_gaps),
        Route::new(GET, "/exporting", All(R::Exporter, P::Pause), "Whether exporting is paused", brokers::exporting),
        Route::new(GET, "/cluster/v2/exporting", All(R::Exporter, P::Pause), "The same as `/v2/exporting`", brokers::exporting),
        Route::new(POST, "/exporting/pause", All(R::Exporter, P::Pause), "Pause exporting on all brokers", brokers::pause_exporting).queried(&["soft"]),
        Route::new(POST, "/exporting/resume", All(R::Exporter, P::Pause), "Resume exporting on all brokers", brokers::resume_exporting),
        Route::new(POST, "/cluster/v2/exporting/pause", All(R::Exporter, P::Pause), "Pause exporting on all brokers", brokers::pause_exporting).queried(&["soft"]),
        Route::new(POST, "/cluster/v2/exporting/resume", All(R::Exporter, P::Pause), "Resume exporting on all brokers", brokers::resume_exporting),
        Route::new(POST, "/cluster/v2/backups/runtime", All(R::Backup, P::Create), "Take a backup", cluster_backups::take).queried(&[TENANT]),
        Route::new(GET, "/cluster/v2/backups/runtime", All(R::Backup, P::Read), "List backups", cluster_backups::list).queried(&[TENANT, "prefix"]),
        Route::new(GET, "/cluster/v2/backups/runtime/state", All(R::Backup, P::Read), "Get the backup state", cluster_backups::state).queried(&[TENANT]),
        Route::new(POST, "/cluster/v2/backups/runtime/state/sync", All(R::Backup, P::Read), "Get the backup state", cluster_backups::state).queried(&[TENANT]),
        Route::new(DELETE, "/cluster/v2/backups/runtime/state", All(R::Backup, P::Delete), "Reset the backup state", cluster_backups::reset_state).queried(&[TENANT]),
        Route::new(GET, "/cluster/v2/backups/runtime/{backupId}", All(R::Backup, P::Read), "Get a backup", cluster_backups::get).queried(&[TENANT]),
        Route::new(DELETE, "/cluster/v2/backups/runtime/{backupId}", All(R::Backup, P::Delete), "Delete a backup", cluster_backups::delete).queried(&[TENANT]),
        Route::new(GET, "/cluster/v2/rebalance", All(R::System, P::Read), "Get the current and preferred leaders", rebalance::get),
        Route::new(POST, "/cluster/v2/rebalance", All(R::System, P::Update), "Transfer leaderships to the preferred brokers", rebalance::start).queried(&[DRY_RUN]),
        Route::new(DELETE, "/cluster/v2/rebalance", All(R::System, P::Update), "Does nothing: a rebalance ends with its request", rebalance::cancel),
        Route::new(GET, "/cluster/v2/status/upgrade", Open, "Whether the cluster has reached the latest feature level", whole_cluster::upgrade),
        Route::new(GET, "/cluster/v2/status", Open, "Whether the cluster is healthy, degraded or down", whole_cluster::status),
        Route::new(GET, "/cluster/v2/topology", Diagnostic, "The topology, as that of one physical tenant", whole_cluster::topology),
        Route::new(GET, "/topology", Diagnostic, "Brokers, partitions and their leaders", cluster::topology).old(),
        Route::new(GET, "/status", Open, "Whether a partition can take commands", cluster::status),
        Route::new(GET, "/standby", Diagnostic, "The role of this site, and a standby's lag", standby::status),
        Route::new(GET, "/license", Open, "The licence, in the form that clients expect", cluster::license),
        Route::new(GET, "/system/configuration", Diagnostic, "Settings that clients may need", cluster::configuration),
        Route::new(GET, "/changes", Authenticated, "Tells when something is new to find, as server-sent events", live::changes).queried(&["processInstanceKey"]),
        Route::new(GET, "/openapi.json", Open, "This API's description (OpenAPI 3.1)", openapi::describe),
        Route::new(POST, "/user-tasks/{userTaskKey}/completion", Engine(R::ProcessDefinition, P::CompleteUserTask), "Complete a user task", user_tasks::complete).old(),
        Route::new(POST, "/user-tasks/{userTaskKey}/assignment", Engine(R::ProcessDefinition, P::UpdateUserTask), "Assign a user task", user_tasks::assign).old(),
        Route::new(DELETE, "/user-tasks/{userTaskKey}/assignee", Engine(R::ProcessDefinition, P::UpdateUserTask), "Take a user task from its assignee", user_tasks::unassign).old(),
        Route::new(PATCH, "/user-tasks/{userTaskKey}", Engine(R::ProcessDefinition, P::UpdateUserTask), "Change a user task", user_tasks::update).old(),
        // The path of older Node.js clients.
        Route::new(PATCH, "/user-tasks/{userTaskKey}/update", Engine(R::ProcessDefinition, P::UpdateUserTask), "The same as without `/update`", user_tasks::update_plainly),
    ]
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;

    use super::*;

    #[test]
    fn the_manual_lists_every_route() {
        let mut text = "| request | what it does | requires |\n|---|---|---|\n".to_owned();
        for route in table() {
            let _ = writeln!(
                text,
                "| `{}` | {} | {} |",
                route.name(),
                route.summary,
                route.rule
            );
        }
        skep_reference::check("rest-api.md", "-p skep-gateway the_manual_lists", &text);
    }

    #[test]
    fn a_method_of_a_path_has_one_route() {
        for pair in table().windows(2) {
            assert_ne!(pair[0].name(), pair[1].name());
        }
    }
}
