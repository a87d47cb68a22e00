//! The routes of the REST API, in one table. What is served, the API's description, the metrics by
//! route and the list in docs/reference/rest-api.md follow from it.

use std::sync::LazyLock;

use axum::http::Method;
use skep_gateway::{RouteName, Rule};
use skep_protocol::access::{Permission as P, ResourceType as R};

use crate::cluster_backups::TENANT;
use crate::dry_runs::DRY_RUN;
use crate::route::Route;
use crate::search;
use crate::{
    activation, ad_hoc, agents, backup_checks, backup_history, backups, batches, brokers, clock,
    cluster, cluster_backups, cluster_state, cluster_variables, conditionals, decisions,
    deployments, documents, elements, expressions, global_listeners, identity, instances,
    job_pauses, jobs, joins, live, messages, modification, openapi, rebalance, recovery, resources,
    restoration, restoration_jobs, retry_backoffs, rewinds, secrets, skipped_workers, standby,
    timers, usage, user_tasks, whole_cluster,
};

/// All routes.
pub fn table() -> &'static [Route] {
    static TABLE: LazyLock<Vec<Route>> = LazyLock::new(|| {
        let mut routes = commands();
        routes.extend(operations());
        routes.extend(search::searches());
        routes.extend(identity::routes());
        routes.extend(recovery::routes());
        routes.extend(timers::routes());
        routes.extend(retry_backoffs::routes());
        routes.extend(job_pauses::routes());
        routes.extend(rewinds::routes());
        routes.sort_by_key(|route| (route.path, route.method.to_string()));
        routes
    });
    &TABLE
}

/// The labels of each route in metrics.
pub fn names() -> Vec<RouteName> {
    let name = |route: &'static Route| (route.method_name(), route.full_path());
    table().iter().map(name).collect()
}

/// Method and path of each route, with its rule.
pub fn rest_rules() -> impl Iterator<Item = (String, Rule)> {
    table().iter().map(|route| (route.name(), route.rule))
}

/// The routes that applications and workers call for each instance.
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
        Route::new(POST, "/process-instances", Engine(R::ProcessDefinition, P::CreateProcessInstance), "Start a process instance", instances::create),
        Route::new(POST, "/process-instances/{processInstanceKey}/cancellation", Engine(R::ProcessDefinition, P::CancelProcessInstance), "Cancel a process instance", instances::cancel).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/{processInstanceKey}/suspension", Engine(R::ProcessDefinition, P::SuspendProcessInstance), "Suspend a process instance", instances::suspend).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/{processInstanceKey}/resumption", Engine(R::ProcessDefinition, P::SuspendProcessInstance), "Let a suspended process instance go on", instances::resume).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/{processInstanceKey}/migration", UPDATE, "Move a process instance to another version", instances::migrate).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/{processInstanceKey}/business-id-assignment", UPDATE, "Give a business id to a process instance that has none", instances::assign_business_id),
        Route::new(PUT, "/element-instances/{elementInstanceKey}/variables", UPDATE, "Set variables of an instance or an element", elements::set_variables).queried(&[DRY_RUN]),
        Route::new(POST, "/element-instances/{elementInstanceKey}/variables", UPDATE, "The same as `PUT`", elements::set_variables).queried(&[DRY_RUN]),
        Route::new(POST, "/incidents/{incidentKey}/resolution", UPDATE, "Resolve an incident", elements::resolve_incident).queried(&[DRY_RUN]),
        Route::new(POST, "/jobs/activation", Filtered(R::ProcessDefinition, P::UpdateProcessInstance), "Get jobs for a worker; waits if there are none", activation::activate),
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
        Route::new(POST, "/signals/broadcast", UPDATE, "Broadcast a signal", messages::broadcast),
        Route::new(POST, "/decision-definitions/evaluation", Engine(R::DecisionDefinition, P::CreateDecisionInstance), "Evaluate a decision", decisions::evaluate).queried(&[DRY_RUN]),
        Route::new(GET, "/changes", Authenticated, "Tells when something is new to find, as server-sent events", live::changes).queried(&["processInstanceKey"]),
        Route::new(POST, "/user-tasks/{userTaskKey}/completion", Engine(R::ProcessDefinition, P::CompleteUserTask), "Complete a user task", user_tasks::complete).old(),
        Route::new(POST, "/user-tasks/{userTaskKey}/assignment", Engine(R::ProcessDefinition, P::UpdateUserTask), "Assign a user task", user_tasks::assign).old(),
        Route::new(DELETE, "/user-tasks/{userTaskKey}/assignee", Engine(R::ProcessDefinition, P::UpdateUserTask), "Take a user task from its assignee", user_tasks::unassign).old(),
        Route::new(PATCH, "/user-tasks/{userTaskKey}", Engine(R::ProcessDefinition, P::UpdateUserTask), "Change a user task", user_tasks::update).old(),
        Route::new(PATCH, "/user-tasks/{userTaskKey}/update", Engine(R::ProcessDefinition, P::UpdateUserTask), "The same as without `/update`", user_tasks::update_plainly),
    ]
}

#[rustfmt::skip]
// A list of routes, which may be long.
fn operations() -> Vec<Route> {
    use Rule::*;
    const UPDATE: Rule = Engine(R::ProcessDefinition, P::UpdateProcessInstance);
    const DELETE: Method = Method::DELETE;
    const GET: Method = Method::GET;
    const PATCH: Method = Method::PATCH;
    const POST: Method = Method::POST;
    const PUT: Method = Method::PUT;
    vec![
        Route::new(POST, "/deployments", All(R::Resource, P::Create), "Deploy processes, decisions, forms and other files", resources::deploy),
        Route::new(GET, "/deployments", All(R::Resource, P::Read), "List deployments, the newest first", deployments::list).queried(&["before"]),
        Route::new(POST, "/deployments/{deploymentKey}/withdrawal", Handler(R::Resource, P::DeleteProcess), "Undo a deployment: delete all that it has created", deployments::withdraw).queried(&[DRY_RUN]),
        Route::new(POST, "/resources/{resourceKey}/deletion", Engine(R::Resource, P::DeleteProcess), "Delete a process, a file's decisions, a form or another file", resources::delete),
        Route::new(GET, "/process-instances/{processInstanceKey}/waiting-joins", Engine(R::ProcessDefinition, P::ReadProcessInstance), "List the joining gateways at which tokens wait", joins::waiting),
        Route::new(POST, "/process-instances/{processInstanceKey}/modification", Engine(R::ProcessDefinition, P::ModifyProcessInstance), "Activate, terminate and move elements", modification::modify).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instances/{processInstanceKey}/restoration", All(R::Backup, P::Restore), "Bring an ended process instance back from a backup", restoration::bring_back).queried(&[DRY_RUN]),
        Route::new(POST, "/process-instance-restorations", All(R::Backup, P::Read), "Find, preview or restore ended process instances", restoration_jobs::start),
        Route::new(GET, "/process-instance-restorations/{restorationId}", All(R::Backup, P::Read), "Get the result of a restoration", restoration_jobs::get),
        // The path of older Node.js clients.
        Route::new(POST, "/element-instances/ad-hoc-activities/{adHocSubProcessInstanceKey}/activation", UPDATE, "Activate elements of an ad-hoc sub-process", ad_hoc::activate),
        Route::new(POST, "/agent-instances", UPDATE, "Create an agent instance", agents::create),
        Route::new(PATCH, "/agent-instances/{agentInstanceKey}", UPDATE, "Update an agent instance and append to its history", agents::update),
        Route::new(GET, "/jobs/skipped-workers", Filtered(R::ProcessDefinition, P::ReadProcessInstance), "List the workers that lack the permission for waiting jobs", skipped_workers::list),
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
        Route::new(GET, "/backups/all", All(R::Backup, P::Read), "List all backups, base backups too, the newest first", backups::list_all),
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
        Route::new(GET, "/verdict", Diagnostic, "Whether the cluster serves, can lose a broker, and is backed up", crate::verdict::get),
        Route::new(GET, "/license", Open, "The licence, in the form that clients expect", cluster::license),
        Route::new(GET, "/system/configuration", Diagnostic, "Settings that clients may need", cluster::configuration),
        Route::new(GET, "/openapi.json", Open, "This API's description (OpenAPI 3.1)", openapi::describe),
        // The path of older Node.js clients.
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
