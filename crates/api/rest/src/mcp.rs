//! Servers of the Model Context Protocol (MCP): Streamable HTTP without sessions or event streams.
//!
//! **Invariants**
//! - A tool has no access to the cluster but [`Api`], which sends REST requests with the caller's
//!   credentials. Authentication, permissions, tenants, limits and metrics are those of the routes.
//! - An argument that the tool's schema lacks is refused, never dropped.
//! - Variables and keys stay JSON text on their way, so that no number is rounded.
//!
//! **Absent on purpose**: resources, prompts, and messages from the server to the client.

mod api;
mod arguments;
mod guard;
mod message;
mod processes;
mod schemas;
mod tools;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use serde_json::{Value, json};
use skep_dispatch::GATEWAY_VERSION;
use skep_gateway::access::Rule;
use skep_gateway::config::GatewayConfig;
use tokio::time::Instant;

use self::api::Api;
use self::arguments::shown;
use self::message::{Call, Message, RpcError};
use crate::asked::{self, Content, JsonText};
use crate::problem::Problem;
use crate::{Served, admit, leave_inactive_site};

/// The supported revisions of the protocol, the latest first.
const REVISIONS: [&str; 3] = ["2025-11-25", "2025-06-18", "2025-03-26"];

const DISABLED: &str = "MCP is disabled. Set camunda.mcp.enabled (CAMUNDA_MCP_ENABLED) to true on this broker or gateway, and restart it";

/// A set of tools with a path of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Server {
    Cluster,
    Processes,
}

impl Server {
    const ALL: [Server; 2] = [Server::Cluster, Server::Processes];

    fn path(self) -> &'static str {
        match self {
            Server::Cluster => "/mcp/cluster",
            Server::Processes => "/mcp/processes",
        }
    }

    fn instructions(self) -> &'static str {
        match self {
            Server::Cluster => {
                "Inspects and operates BPMN processes, their instances, incidents, user tasks and variables. Pass keys as strings. A change can take a moment to appear in searches."
            }
            Server::Processes => {
                "Starts deployed BPMN processes. A process tool returns a processInstanceKey without waiting for the result; follow the instance with getProcessInstance, searchVariables and searchIncidents. Pass keys as strings."
            }
        }
    }
}

/// The paths of MCP. If it is disabled, they say how to enable it.
pub(super) fn routes(config: &GatewayConfig) -> Router<Served> {
    let mut router = guard::metadata_routes(config);
    for server in Server::ALL {
        let handler = move |State(served): State<Served>, request| serve(served, server, request);
        router = router.route(server.path(), any(handler));
    }
    router
}

async fn serve(served: Served, server: Server, request: Request) -> Response {
    let begun = Instant::now();
    let (head, body) = request.into_parts();
    let config = &served.gateway.config;
    let answered = async {
        admit_request(&served, &head).await?;
        // The REST request of a tool is admitted again, with the priority of its route.
        let mut memory = config.capacity.memory.reservation(true);
        let until = begun + config.request_timeout;
        let body = asked::read_request(&head.headers, body, config, until, &mut memory).await?;
        let JsonText(body) = JsonText::read(&head.headers, body)?;
        let response = answer(&served, server, &head, &body).await;
        crate::unsent::count(&config.capacity.memory, response, false).await
    };
    let mut response = answered
        .await
        .unwrap_or_else(|problem| message::refusal(problem.at(server.path())));
    guard::add_challenge(config, &head.headers, &mut response);
    leave_inactive_site(&served.gateway, &mut response);
    // Tool calls are counted under their routes.
    if !response.status().is_success() {
        let calls = &config.calls;
        calls.end_request(
            crate::routes::names,
            None,
            response.status(),
            begun.elapsed(),
        );
    }
    response
}

/// The checks before the body is read. Even the list of tools needs valid credentials.
async fn admit_request(served: &Served, head: &Parts) -> Result<(), Problem> {
    let config = &served.gateway.config;
    if config.mcp.is_none() {
        return Err(Problem::of_http(StatusCode::NOT_FOUND, DISABLED));
    }
    guard::check_origin(config, &head.headers)?;
    if let Some(gate) = config.gate(|| Rule::Diagnostic) {
        gate.await?;
    }
    admit(&served.gateway, head, Rule::Diagnostic).await?;
    if head.method != Method::POST {
        let detail = "This MCP server has no sessions and no event stream. Send each message with POST (Streamable HTTP)";
        let problem = Problem::of_http(StatusCode::METHOD_NOT_ALLOWED, detail);
        return Err(problem.with_header(header::ALLOW, "POST"));
    }
    Ok(())
}

async fn answer(served: &Served, server: Server, head: &Parts, body: &[u8]) -> Response {
    let call = match Message::read(body) {
        Ok(Message::Call(call)) => call,
        Ok(Message::Notification) => return StatusCode::ACCEPTED.into_response(),
        Err(error) => return error.respond(StatusCode::BAD_REQUEST, None),
    };
    // Newer clients probe with a method of their revision, and fall back if it is unknown.
    if matches!(call.method.as_str(), "ping" | "tools/list" | "tools/call")
        && let Err(error) = check_revision(head.headers.get("mcp-protocol-version"))
    {
        return error.respond(StatusCode::BAD_REQUEST, Some(call.id));
    }
    let api = Api::new(served, head, &call);
    match dispatch(&api, server, &call).await {
        Ok(result) => message::success(call.id, &result),
        Err(error) => error.respond(StatusCode::OK, Some(call.id)),
    }
}

fn check_revision(given: Option<&HeaderValue>) -> Result<(), RpcError> {
    match given {
        Some(given) if !REVISIONS.iter().any(|known| given == known) => {
            Err(RpcError::InvalidRequest(format!(
                "The MCP-Protocol-Version '{}' is not supported. Use one of: {}",
                shown(&String::from_utf8_lossy(given.as_bytes())),
                REVISIONS.join(", ")
            )))
        }
        _ => Ok(()),
    }
}

/// Returns the result as JSON text.
async fn dispatch(api: &Api<'_>, server: Server, call: &Call<'_>) -> Result<String, RpcError> {
    match call.method.as_str() {
        "initialize" => Ok(initialize(server, call)?.to_string()),
        "ping" => Ok("{}".to_owned()),
        "tools/list" => Ok(list_tools(api, server, call).await?.to_string()),
        "tools/call" => call_tool(api, server, call).await,
        other => Err(RpcError::MethodNotFound(format!(
            "The method '{}' is not supported. Use initialize, ping, tools/list or tools/call",
            shown(other)
        ))),
    }
}

fn initialize(server: Server, call: &Call<'_>) -> Result<Value, RpcError> {
    let wanted = call.required_text("protocolVersion")?;
    let revision = REVISIONS.into_iter().find(|known| *known == wanted);
    Ok(json!({
        "protocolVersion": revision.unwrap_or(REVISIONS[0]),
        "capabilities": {"tools": {"listChanged": false}},
        "serverInfo": {"name": "Skep", "version": GATEWAY_VERSION},
        "instructions": server.instructions(),
    }))
}

async fn list_tools(api: &Api<'_>, server: Server, call: &Call<'_>) -> Result<Value, RpcError> {
    let cursor = call.text("cursor")?;
    let mut listed = Vec::new();
    if cursor.is_none() {
        listed.extend(tools::of(server).map(tools::Tool::describe));
    } else if server == Server::Cluster {
        let text = "The list of tools has one page. Omit params.cursor";
        return Err(RpcError::InvalidParams(text.to_owned()));
    }
    if server == Server::Processes {
        let page = processes::list(api, cursor).await?;
        listed.extend(page.tools);
        if let Some(next) = page.next_cursor {
            return Ok(json!({"tools": listed, "nextCursor": next}));
        }
    }
    Ok(json!({"tools": listed}))
}

async fn call_tool(api: &Api<'_>, server: Server, call: &Call<'_>) -> Result<String, RpcError> {
    let name = call.required_text("name")?;
    let arguments = call.params.get("arguments").unwrap_or("{}");
    let outcome = match tools::of(server).find(|tool| tool.name == name) {
        Some(tool) => Some(tool.call(api, arguments).await),
        None if server == Server::Processes => {
            processes::call(api, &name, arguments).await.transpose()
        }
        None => None,
    };
    let outcome = outcome.ok_or_else(|| {
        RpcError::InvalidParams(format!(
            "There is no tool '{}' at {}. tools/list returns those that you can use",
            shown(&name),
            server.path()
        ))
    })?;
    Ok(message::tool_result(outcome, server.path()))
}
