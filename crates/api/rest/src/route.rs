//! A route of the REST API.

use std::future::Future;

use axum::body::{Body, Bytes};
use axum::http::{Method, StatusCode};
use axum::response::Response;
use futures::FutureExt;
use futures::future::BoxFuture;
use serde_json::Value;
use skep_gateway::access::Rule;

use super::asked::{Answer, Asked, Content};
use super::older::Older;
use super::problem::Problem;
use super::shape::Schemas;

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
