//! The routes of the REST API, in one table. What is served, the API's description, the metrics by
//! route and the list in docs/reference/rest-api.md follow from it.

use std::future::Future;
use std::sync::LazyLock;

use axum::body::{Body, Bytes};
use axum::http::Method;
use axum::response::Response;
use futures::FutureExt;
use futures::future::BoxFuture;
use serde_json::Value;

use super::asked::{Answer, Asked, Content};
use super::cluster_backups::TENANT;
use super::dry_runs::DRY_RUN;
use super::older::Older;
use super::problem::Problem;
use super::shape::Schemas;
use super::{
    activation, ad_hoc, agents, backup_history, backups, batches, brokers, clock, cluster,
    cluster_backups, cluster_variables, conditionals, decisions, documents, elements, expressions,
    global_listeners, identity, instances, jobs, live, messages, modification, openapi, rebalance,
    recovery, resources, restoration, restoration_jobs, search, secrets, usage, user_tasks,
    whole_cluster,
};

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
    /// Whether clients need no credentials.
    pub is_open: bool,
    /// Whether the cluster has what it is about. The others only answer that it does not.
    pub is_offered: bool,
    /// Whether it is served below `/v1`, too, as in Zeebe 8.5.
    pub is_old: bool,
    /// Whether the handler gets the body as a stream, and not as bytes.
    pub is_streamed: bool,
    pub handler: Box<Handler>,
}

impl Route {
    /// A route whose types follow from its handler.
    pub fn new<C, A, F>(
        method: Method,
        path: &'static str,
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
            is_open: false,
            is_offered: true,
            is_old: false,
            is_streamed: C::IS_STREAMED,
            handler: Box::new(answered),
        }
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

    /// It needs no credentials.
    fn open(mut self) -> Route {
        self.is_open = true;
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
        routes.sort_by_key(|route| (route.path, route.method.to_string()));
        routes
    });
    &TABLE
}

#[rustfmt::skip]
// A list of routes, which may be long.
fn commands() -> Vec<Route> {
    const DELETE: Method = Method::DELETE;
    const GET: Method = Method::GET;
    const PATCH: Method = Method::PATCH;
    const POST: Method = Method::POST;
    const PUT: Method = Method::PUT;
    vec![
        Route::new(POST, "/deployments", "Deploy processes, decisions, forms and other files", resources::deploy),
        Route::new(POST, "/resources/{resourceKey}/deletion", "Delete a process, a file's decisions, a form or another file", resources::delete),
        Route::new(POST, "/process-instances", "Start a process instance", instances::create),
        Route::new(POST, "/process-instances/{processInstanceKey}/cancellation", "Cancel a process instance", instances::cancel).queried(&[DRY_RUN]),
        Route::new(GET, "/process-instances/{processInstanceKey}/waiting-joins", "List the joining gateways at which tokens wait", super::joins::waiting),
        Route::new(POST, "/process-instances/{processInstanceKey}/suspension", "Suspend a process instance", instances::suspend).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/{processInstanceKey}/resumption", "Let a suspended process instance go on", instances::resume).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/{processInstanceKey}/modification", "Activate, terminate and move elements", modification::modify).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/{processInstanceKey}/migration", "Move a process instance to another version", instances::migrate).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/{processInstanceKey}/business-id-assignment", "Give a business id to a process instance that has none", instances::assign_business_id),
        Route::new(POST, "/process-instances/{processInstanceKey}/restoration", "Bring an ended process instance back from a backup", restoration::bring_back).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instance-restorations", "Find, preview or restore ended process instances", restoration_jobs::start),
        Route::new(GET, "/process-instance-restorations/{restorationId}", "Get the result of a restoration", restoration_jobs::get),
        Route::new(PUT, "/element-instances/{elementInstanceKey}/variables", "Set variables of an instance or an element", elements::set_variables).queried(&[DRY_RUN]),
        // The path of older Node.js clients.
        Route::new(POST, "/element-instances/{elementInstanceKey}/variables", "The same as `PUT`", elements::set_variables).queried(&[DRY_RUN]),
        Route::new(POST, "/element-instances/ad-hoc-activities/{adHocSubProcessInstanceKey}/activation", "Activate elements of an ad-hoc sub-process", ad_hoc::activate),
        Route::new(POST, "/agent-instances", "Create an agent instance", agents::create),
        Route::new(PATCH, "/agent-instances/{agentInstanceKey}", "Update an agent instance and append to its history", agents::update),
        Route::new(POST, "/incidents/{incidentKey}/resolution", "Resolve an incident", elements::resolve_incident).queried(&[DRY_RUN]),
        Route::new(POST, "/jobs/activation", "Get jobs for a worker; waits if there are none", activation::activate),
        Route::new(POST, "/jobs/{jobKey}/completion", "Complete a job", jobs::complete),
        Route::new(POST, "/jobs/{jobKey}/failure", "Fail a job", jobs::fail),
        Route::new(POST, "/jobs/{jobKey}/error", "Throw an error of BPMN", jobs::throw_error),
        Route::new(PATCH, "/jobs/{jobKey}", "Change the retries, the timeout or the priority of a job", jobs::update),
        Route::new(POST, "/messages/publication", "Publish a message", messages::publish),
        Route::new(POST, "/messages/correlation", "Give a message to one waiting instance", messages::correlate),
        Route::new(POST, "/documents", "Store a document", documents::create).queried(&["documentId", "storeId"]),
        Route::new(POST, "/documents/batch", "Store several documents", documents::create_all).queried(&["storeId"]),
        Route::new(GET, "/documents/{documentId}", "Read a document", documents::read).queried(&["contentHash", "storeId"]),
        Route::new(DELETE, "/documents/{documentId}", "Delete a document", documents::delete).queried(&["storeId"]),
        Route::new(POST, "/documents/{documentId}/links", "Refused: the store has no links", documents::link).queried(&["storeId"]),
        Route::new(GET, "/system/usage-metrics", "Numbers of started instances, decisions and assignees", usage::metrics).queried(&["startTime", "endTime", "tenantId", "withTenants"]),
        Route::new(POST, "/expression/evaluation", "Evaluate a FEEL expression", expressions::evaluate),
        Route::new(POST, "/secrets/resolve", "Get the values of secrets", secrets::resolve),
        Route::new(POST, "/secrets/list", "List the references to all secrets", secrets::list),
        Route::new(POST, "/cluster-variables/global", "Create a variable that all processes can read", cluster_variables::create),
        Route::new(GET, "/cluster-variables/global/{name}", "Get a cluster variable", cluster_variables::get),
        Route::new(PUT, "/cluster-variables/global/{name}", "Change a cluster variable", cluster_variables::update),
        Route::new(DELETE, "/cluster-variables/global/{name}", "Delete a cluster variable", cluster_variables::delete),
        Route::new(POST, "/cluster-variables/tenants/{tenantId}", "Create a variable for the processes of a tenant", cluster_variables::create),
        Route::new(GET, "/cluster-variables/tenants/{tenantId}/{name}", "Get a cluster variable of a tenant", cluster_variables::get),
        Route::new(PUT, "/cluster-variables/tenants/{tenantId}/{name}", "Change a cluster variable of a tenant", cluster_variables::update),
        Route::new(DELETE, "/cluster-variables/tenants/{tenantId}/{name}", "Delete a cluster variable of a tenant", cluster_variables::delete),
        Route::new(POST, "/global-task-listeners", "Add a listener of all user tasks", global_listeners::create),
        Route::new(PUT, "/global-task-listeners/{id}", "Change a listener of all user tasks", global_listeners::update),
        Route::new(DELETE, "/global-task-listeners/{id}", "Delete a listener of all user tasks", global_listeners::delete),
        Route::new(GET, "/clock", "Get the time of the clock", clock::get),
        Route::new(POST, "/clock/add", "Move the clock, for tests", clock::add),
        Route::new(PUT, "/clock", "Stop the clock, for tests", clock::pin),
        Route::new(POST, "/clock/reset", "Let the clock go on", clock::reset),
        Route::new(POST, "/process-instances/cancellation", "Cancel many process instances", batches::cancel).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/suspension", "Suspend many process instances", batches::suspend).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/resumption", "Let many suspended process instances go on", batches::resume).queried(&[DRY_RUN]),
        Route::new(POST, "/jobs/batch-update", "Change many jobs", batches::update_jobs),
        Route::new(POST, "/process-instances/incident-resolution", "Resolve incidents of many process instances", batches::resolve_incidents).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/migration", "Migrate many process instances", batches::migrate).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/modification", "Move tokens of many process instances", batches::modify).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/deletion", "Delete the history of many ended process instances", batches::delete_instances),
        Route::new(POST, "/process-instances/{processInstanceKey}/deletion", "Delete the history of an ended process instance", batches::delete_instance),
        Route::new(POST, "/process-instances/{processInstanceKey}/incident-resolution", "Resolve all incidents of a process instance", batches::resolve_incidents_of).queried(&[DRY_RUN]),
        Route::new(POST, "/decision-instances/deletion", "Delete many decision instances", batches::delete_decisions),
        Route::new(POST, "/decision-instances/{decisionEvaluationKey}/deletion", "Delete a decision instance", batches::delete_decision),
        Route::new(POST, "/batch-operations/{batchOperationKey}/cancellation", "End a batch operation", batches::cancel_batch),
        Route::new(POST, "/batch-operations/{batchOperationKey}/suspension", "Stop a batch operation for now", batches::suspend_batch),
        Route::new(POST, "/batch-operations/{batchOperationKey}/resumption", "Let a batch operation go on", batches::resume_batch),
        Route::new(POST, "/signals/broadcast", "Broadcast a signal", messages::broadcast),
        Route::new(POST, "/decision-definitions/evaluation", "Evaluate a decision", decisions::evaluate).queried(&[DRY_RUN]),
        Route::new(POST, "/conditionals/evaluation", "Start the processes whose conditions are true", conditionals::evaluate),
        Route::new(POST, "/backups/runtime", "Take a backup of the running cluster", backups::take),
        Route::new(GET, "/backups/runtime", "List backups, the newest first", backups::list).queried(&["prefix"]),
        Route::new(GET, "/backups/runtime/state", "Get the latest checkpoint and backup of each partition", backups::state),
        Route::new(DELETE, "/backups/runtime/state", "Reset the backup state, to allow lower ids again", backups::reset_state),
        Route::new(POST, "/backups/runtime/state/sync", "Get the backup state, which is always read from the store", backups::state),
        Route::new(GET, "/backups/runtime/{backupId}", "Get a backup", backups::get),
        Route::new(DELETE, "/backups/runtime/{backupId}", "Delete a backup", backups::delete),
        Route::new(GET, "/backups/recovery", "Get the recovery status and the current RPO", backup_history::status),
        Route::new(GET, "/backups/schedule", "Get the time of the next scheduled backup", backup_history::schedule),
        Route::new(GET, "/backups/timelines", "Get the timelines, restorable ranges and gaps", backup_history::timelines).queried(&["sinceMs"]),
        Route::new(GET, "/backups/restore-preview", "Preview a restore of the cluster", backup_history::preview).queried(&["backupId", "to", "timeline"]),
        Route::new(GET, "/brokers", "How the brokers are, in numbers", brokers::list),
        Route::new(GET, "/exporting", "Whether exporting is paused", brokers::exporting),
        Route::new(GET, "/cluster/v2/exporting", "The same as `/v2/exporting`", brokers::exporting),
        Route::new(POST, "/exporting/pause", "Pause exporting on all brokers", brokers::pause_exporting).queried(&["soft"]),
        Route::new(POST, "/exporting/resume", "Resume exporting on all brokers", brokers::resume_exporting),
        Route::new(POST, "/cluster/v2/exporting/pause", "Pause exporting on all brokers", brokers::pause_exporting).queried(&["soft"]),
        Route::new(POST, "/cluster/v2/exporting/resume", "Resume exporting on all brokers", brokers::resume_exporting),
        Route::new(POST, "/cluster/v2/backups/runtime", "Take a backup", cluster_backups::take).queried(&[TENANT]),
        Route::new(GET, "/cluster/v2/backups/runtime", "List backups", cluster_backups::list).queried(&[TENANT, "prefix"]),
        Route::new(GET, "/cluster/v2/backups/runtime/state", "Get the backup state", cluster_backups::state).queried(&[TENANT]),
        Route::new(POST, "/cluster/v2/backups/runtime/state/sync", "Get the backup state", cluster_backups::state).queried(&[TENANT]),
        Route::new(DELETE, "/cluster/v2/backups/runtime/state", "Reset the backup state", cluster_backups::reset_state).queried(&[TENANT]),
        Route::new(GET, "/cluster/v2/backups/runtime/{backupId}", "Get a backup", cluster_backups::get).queried(&[TENANT]),
        Route::new(DELETE, "/cluster/v2/backups/runtime/{backupId}", "Delete a backup", cluster_backups::delete).queried(&[TENANT]),
        Route::new(GET, "/cluster/v2/rebalance", "Get the current and preferred leaders", rebalance::get),
        Route::new(POST, "/cluster/v2/rebalance", "Transfer leaderships to the preferred brokers", rebalance::start).queried(&[DRY_RUN]),
        Route::new(DELETE, "/cluster/v2/rebalance", "Does nothing: a rebalance ends with its request", rebalance::cancel),
        Route::new(GET, "/cluster/v2/status/upgrade", "Whether the cluster has reached the latest feature level", whole_cluster::upgrade).open(),
        Route::new(GET, "/cluster/v2/status", "Whether the cluster is healthy, degraded or down", whole_cluster::status).open(),
        Route::new(GET, "/cluster/v2/topology", "The topology, as that of one physical tenant", whole_cluster::topology),
        Route::new(GET, "/topology", "Brokers, partitions and their leaders", cluster::topology).old(),
        Route::new(GET, "/status", "Whether a partition can take commands", cluster::status).open(),
        Route::new(GET, "/license", "The licence, in the form that clients expect", cluster::license).open(),
        Route::new(GET, "/authentication/me", "Who the client is", cluster::me),
        Route::new(POST, "/authentication/me/authorizations/search", "Answers that authorizations are disabled", identity::own_authorizations),
        Route::new(GET, "/system/configuration", "Settings that clients may need", cluster::configuration),
        Route::new(GET, "/changes", "Tells when something is new to find, as server-sent events", live::changes).queried(&["processInstanceKey"]),
        Route::new(GET, "/openapi.json", "This API's description (OpenAPI 3.1)", openapi::describe).open(),
        Route::new(POST, "/user-tasks/{userTaskKey}/completion", "Complete a user task", user_tasks::complete).old(),
        Route::new(POST, "/user-tasks/{userTaskKey}/assignment", "Assign a user task", user_tasks::assign).old(),
        Route::new(DELETE, "/user-tasks/{userTaskKey}/assignee", "Take a user task from its assignee", user_tasks::unassign).old(),
        Route::new(PATCH, "/user-tasks/{userTaskKey}", "Change a user task", user_tasks::update).old(),
        // The path of older Node.js clients.
        Route::new(PATCH, "/user-tasks/{userTaskKey}/update", "The same as without `/update`", user_tasks::update_plainly),
    ]
}

#[cfg(test)]
mod tests {
    use std::fmt::Write as _;

    use super::*;

    #[test]
    fn the_manual_lists_every_route() {
        let mut text = "| request | what it does |\n|---|---|\n".to_owned();
        for route in table().iter().filter(|route| route.is_offered) {
            let _ = writeln!(text, "| `{}` | {} |", route.name(), route.summary);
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
