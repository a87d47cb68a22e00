//! A route of the REST API, and the routes that need optimised code. `skep-rest` has the whole table.

use std::future::Future;

use axum::body::{Body, Bytes};
use axum::http::{Method, StatusCode};
use axum::response::Response;
use futures::FutureExt;
use futures::future::BoxFuture;
use serde_json::Value;
use skep_protocol::access::{Permission as P, ResourceType as R};

use super::asked::{Answer, Asked, Content};
use super::dry_runs::DRY_RUN;
use super::older::Older;
use super::problem::Problem;
use super::shape::Schemas;
use super::{
    activation, decisions, documents, elements, instances, jobs, live, messages, user_tasks,
};
use crate::access::Rule;

/// Begins the paths that are not below `/v2`.
pub const CLUSTER_PREFIX: &str = "/cluster/v2/";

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

impl std::fmt::Debug for Route {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.name())
    }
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
        match self.path.starts_with(CLUSTER_PREFIX) {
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
    pub fn old(mut self) -> Route {
        self.is_old = true;
        self
    }
}

/// The routes that applications and workers call for each instance.
#[rustfmt::skip]
// A list of routes, which may be long.
pub fn commands() -> Vec<Route> {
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
