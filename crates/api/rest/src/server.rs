//! Serves the table of routes: authenticates each request, reads its body, and runs its handler.

use std::future::Future;
use std::pin::pin;
use std::sync::Arc;

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::rejection::RawPathParamsRejection;
use axum::extract::{RawPathParams, Request, State};
use axum::http::request::Parts;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodFilter, on};
use futures::FutureExt;
use futures::future::BoxFuture;
use skep_auth::{Authenticator, Denied, Operator};
use skep_dispatch::{Brokers, Queries};
use skep_gateway::access::{Caller, Rule};
use skep_gateway::commands::Gateway;
use skep_gateway::config::GatewayConfig;
use skep_gateway::failure::Failure;
use skep_gateway::incoming::Client;
use skep_gateway::limits::SHUTDOWN_GRACE;
use skep_gateway::stored_documents::Documents;
use skep_text::Query;
use skep_tls::Listener;
use tokio::time::{Instant, timeout};
use tracing::warn;

use crate::asked::Asked;
use crate::console::{Console, Visit};
use crate::live::Live;
use crate::route::Route;
use crate::routes::table;
use crate::sign_in::check_unasked;
use crate::{Problem, asked, dry_runs, mcp, routes, standard_fields, unsent};

/// Creates the router, for a server that also has other paths. Each request must have its
/// connection's [`Client`] among its extensions.
/// When `shutdown` completes, waiting requests end.
pub fn rest_routes<B: Brokers + Queries>(
    config: GatewayConfig,
    brokers: Arc<B>,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> Router {
    let (gateway, _) = Gateway::new(config, brokers.clone());
    let stop = gateway.stop.clone();
    tokio::spawn(async move {
        shutdown.await;
        stop.send_replace(true);
    });
    router(gateway, brokers)
}

/// Serves until `shutdown` completes, and then until open requests have ended or the grace period
/// is over.
pub async fn serve_rest<B: Brokers + Queries>(
    listener: Listener,
    config: GatewayConfig,
    brokers: Arc<B>,
    shutdown: impl Future<Output = ()>,
) {
    let (gateway, mut out_of_use) = Gateway::new(config, brokers.clone());
    let stop = gateway.stop.clone();
    let shutdown = async move {
        shutdown.await;
        stop.send_replace(true);
    };
    skep_tls::serve_http1(listener, router(gateway, brokers), Client::at, shutdown).await;
    // `None` once the last poll has ended, which may have to return jobs.
    if timeout(SHUTDOWN_GRACE, out_of_use.recv()).await.is_err() {
        warn!(grace = ?SHUTDOWN_GRACE, "requests were still open when the REST API stopped");
    }
}

/// What all requests share.
#[derive(Clone)]
pub struct Served {
    /// The gateway.
    pub gateway: Arc<Gateway>,
    queries: Arc<dyn Queries>,
    console: Option<Arc<Console>>,
    live: Arc<Live>,
    documents: Arc<Documents>,
}

fn router(gateway: Arc<Gateway>, queries: Arc<dyn Queries>) -> Router {
    let console = Console::of(&gateway.config, &gateway.directory);
    let mut router = mcp::routes(&gateway.config);
    for (place, route) in table().iter().enumerate() {
        let answer = move |State(served): State<Served>,
                           parameters: Result<RawPathParams, RawPathParamsRejection>,
                           request: Request| {
            let parameters = parameters.iter().flatten();
            let parameters = parameters.map(|(_, value)| value.to_owned()).collect();
            serve_route(served, request, place, parameters)
        };
        // The table has none of the methods that the router does not know.
        let method = MethodFilter::try_from(route.method.clone()).unwrap_or(MethodFilter::GET);
        if route.is_old {
            router = router.route(&format!("/v1{}", route.path), on(method, answer));
        }
        router = router.route(&route.full_path(), on(method, answer));
    }
    let refuse = |status: StatusCode, detail: &'static str| {
        async move |State(served): State<Served>, request: Request| {
            let request = match &served.console {
                Some(console) => match console.answer(request).await {
                    Ok(answer) => return answer,
                    Err(request) => request,
                },
                None => request,
            };
            let missing = missing_api(request.uri().path());
            let detail = missing
                .filter(|_| status == StatusCode::NOT_FOUND)
                .unwrap_or(detail);
            let refused =
                move |_, _, _| async move { Err(Problem::of_http(status, detail)) }.boxed();
            serve(served, request, None, refused).await
        }
    };
    router
        .fallback(refuse(
            StatusCode::NOT_FOUND,
            "There is nothing at this path. GET /v2/openapi.json says what there is",
        ))
        .method_not_allowed_fallback(refuse(
            StatusCode::METHOD_NOT_ALLOWED,
            "There is something at this path, but not for this method",
        ))
        .with_state(Served {
            documents: Arc::new(Documents::new(&gateway.config, gateway.brokers.clone())),
            gateway,
            queries,
            console: console.map(Arc::new),
            live: Arc::default(),
        })
}

/// The alternative to an API of Camunda that Skep does not have.
fn missing_api(path: &str) -> Option<&'static str> {
    match path.split('/').nth(1)? {
        "v1" => Some(
            "There is nothing at this path. The v1 APIs of Operate and Tasklist are not supported; GET /v2/openapi.json lists their successors",
        ),
        "physical-tenants" => {
            Some("Physical tenants are not supported. Use the path without /physical-tenants/ID")
        }
        "mcp" => Some(
            "There is nothing at this path. With camunda.mcp.enabled, the MCP servers are /mcp/cluster and /mcp/processes",
        ),
        "actuator" => Some(
            "There is nothing at this path. The management API has its own port, 9600 by default",
        ),
        _ => None,
    }
}

pub type Answered = BoxFuture<'static, Result<Response, Problem>>;

/// Answers a request for the route at `place` in the table, with the values in its path.
pub fn serve_route(
    served: Served,
    request: Request,
    place: usize,
    parameters: Vec<String>,
) -> impl Future<Output = Response> {
    let route = &table()[place];
    serve(served, request, Some(place), move |asked, body, stream| {
        let asked = Asked {
            parameters,
            ..asked
        };
        route.run(asked, body, stream)
    })
}

/// Handlers read the first value of a parameter, so another one would be ignored.
fn read_query(text: &str, known: &[&str]) -> Result<Query, Problem> {
    let query = Query::parse(text)?;
    known
        .iter()
        .try_for_each(|name| query.require_single(name))?;
    Ok(query)
}

/// Answers a request: authenticates the client, reads the body, and calls `handler`.
/// Requests are counted by the `place` of their route in the table.
async fn serve(
    served: Served,
    request: Request,
    place: Option<usize>,
    handler: impl FnOnce(Asked, Bytes, Body) -> Answered,
) -> Response {
    let begun = Instant::now();
    let (mut head, body) = request.into_parts();
    let uri = head.uri.clone();
    let (console, mut visit) = (served.console.clone(), Visit::default());
    let route = place.and_then(|place| table().get(place));
    let (config, rule) = (&served.gateway.config, rule_of(route));
    let answered = async {
        if let Some(gate) = config.gate(|| rule) {
            gate.await?;
        }
        let caller = if is_of_operator(&head) || rule == Rule::Open {
            Caller::UNCHECKED
        } else {
            if let Some(console) = &console {
                visit = console.resume(&mut head).await?;
            }
            admit(&served.gateway, &head, rule).await?
        };
        let known = route.map_or(&[][..], |route| route.query);
        let query = read_query(uri.query().unwrap_or_default(), known)?;
        let is_dry_run = dry_runs::is_wanted(&query, known)?;
        let mut stream = Body::empty();
        let mut memory = config.capacity.memory.reservation(!is_new_work(uri.path()));
        route.map_or(Ok(()), |_| check_unasked(&head))?;
        let body = match route {
            Some(route) if route.is_streamed => {
                stream = body;
                Bytes::new()
            }
            Some(_) => {
                let until = begun + config.request_timeout;
                asked::read_request(&head.headers, body, config, until, &mut memory).await?
            }
            None => Bytes::new(),
        };
        dry_runs::refuse_in_body(&body, known)?;
        // A dry run has a response of its own.
        let fields = standard_fields::wanted(&head.headers, route.filter(|_| !is_dry_run))?;
        let asked = Asked {
            gateway: Arc::clone(&served.gateway),
            caller: caller.through(head.extensions.remove()),
            operator: head.extensions.remove(),
            client: head.extensions.remove(),
            queries: Arc::clone(&served.queries),
            live: Arc::clone(&served.live),
            documents: Arc::clone(&served.documents),
            route: route.map_or_else(String::new, Route::name),
            parameters: Vec::new(),
            query,
            headers: head.headers,
            incomplete: Arc::default(),
        };
        let incomplete = Arc::clone(&asked.incomplete);
        let handling = pin!(handler(asked, body, stream));
        let marked = incomplete.mark(served.gateway.unless_abandoned(handling).await);
        let response = standard_fields::limit(fields, marked.await?).await?;
        let is_read = head.method.is_safe() || uri.path().ends_with("/search");
        unsent::count(&config.capacity.memory, response, is_read).await
    };
    let mut response = answered
        .await
        .unwrap_or_else(|problem| problem.at(uri.path()).into_response());
    if let Some(console) = &console {
        console.complete(visit, &mut response);
    }
    leave_inactive_site(&served.gateway, &mut response);
    (config.calls).end_request(routes::names, place, response.status(), begun.elapsed());
    response
}

fn is_new_work(path: &str) -> bool {
    matches!(
        path.rsplit('/').next(),
        Some("process-instances" | "publication" | "correlation" | "broadcast" | "evaluation")
    )
}

/// Closes the connection unless the site is the primary, since a TCP proxy chooses the site only for
/// a new one. This includes reads, which would otherwise stay on a standby and lag unnoticed.
pub fn leave_inactive_site(gateway: &Gateway, response: &mut Response) {
    if gateway.brokers.topology().require_primary().is_err() {
        let close = header::HeaderValue::from_static("close");
        response.headers_mut().insert(header::CONNECTION, close);
    }
}

/// The caller of a request; 401 without valid credentials, or 429 after too many failures.
pub async fn admit(gateway: &Gateway, head: &Parts, rule: Rule) -> Result<Caller, Problem> {
    let Some(admission) = &gateway.admission else {
        return Ok(Caller::UNCHECKED);
    };
    let client = head.extensions.get();
    let Client(peer) = client.expect("each request has its connection's");
    let admitted = match admission.admit_at_once(&head.headers, peer, rule) {
        Some(admitted) => admitted,
        None => Box::pin(admission.admit(&head.headers, peer, rule)).await,
    };
    admitted.map_err(|failure| match failure {
        Failure::Denied(denied) => refused(denied, &admission.authenticator),
        failure => failure.into(),
    })
}

/// The problem of a client that is not let in.
pub fn refused(denied: Denied, authenticator: &Authenticator) -> Problem {
    let problem = Problem::from(Failure::Denied(denied));
    match problem.status() {
        StatusCode::UNAUTHORIZED => {
            problem.with_header(header::WWW_AUTHENTICATE, authenticator.challenge())
        }
        _ => problem,
    }
}

fn rule_of(route: Option<&Route>) -> Rule {
    route.map_or(Rule::Diagnostic, |route| route.rule)
}

fn is_of_operator(head: &Parts) -> bool {
    let operator = head.extensions.get::<Operator>();
    operator.is_some_and(|it| it.replaces_client)
}
