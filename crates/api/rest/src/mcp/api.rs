//! The REST API as tools call it: within the process, on the path of a request from the network.

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use serde_json::Value;
use skep_gateway::access::McpTool;
use skep_gateway::incoming::Client;

use super::arguments::Members;
use super::message::{Call, ToolError};
use crate::problem::Problem;
use crate::route::Route;
use crate::routes::table;
use crate::{Served, serve_route};

/// Method and path of a route.
#[derive(Debug, Clone)]
pub struct Endpoint(pub Method, pub &'static str);

impl Endpoint {
    fn place(&self) -> usize {
        let is_it = |route: &Route| route.method == self.0 && route.path == self.1;
        let place = table().iter().position(is_it);
        place.expect("tools name only routes of the table")
    }

    /// Its row in the table of routes.
    pub fn route(&self) -> &'static Route {
        &table()[self.place()]
    }

    /// The name of the key in its path.
    pub fn key_name(&self) -> Option<&'static str> {
        Some(self.1.split_once('{')?.1.split_once('}')?.0)
    }
}

/// What a REST request has besides its endpoint.
#[derive(Debug, Clone, Default)]
pub struct Input {
    /// The key in the path.
    pub key: Option<i64>,
    /// Nothing, or a question mark and parameters.
    pub query: &'static str,
    /// JSON, or nothing.
    pub body: String,
}

impl Input {
    /// Only a body.
    pub fn body(body: String) -> Input {
        Input {
            body,
            ..Input::default()
        }
    }

    /// Only a key.
    pub fn key(key: Option<i64>) -> Input {
        Input {
            key,
            ..Input::default()
        }
    }
}

/// The REST API for the caller of one MCP request.
pub struct Api<'a> {
    served: &'a Served,
    headers: HeaderMap,
    client: Option<Client>,
    tool: Option<McpTool>,
}

impl<'a> Api<'a> {
    /// Takes over the request's credentials, connection and trace context.
    pub fn new(served: &'a Served, head: &Parts, call: &Call<'_>) -> Api<'a> {
        let mut headers = head.headers.clone();
        // Neither console sessions nor the formats of older Java clients apply to MCP.
        for name in [header::COOKIE, header::USER_AGENT, header::CONTENT_LENGTH] {
            headers.remove(name);
        }
        let json = HeaderValue::from_static("application/json");
        headers.insert(header::CONTENT_TYPE, json);
        // MCP clients send the trace context in the message.
        let meta = call.params.get("_meta").map(Members::read);
        let meta = meta.and_then(Result::ok).unwrap_or_default();
        for name in ["traceparent", "tracestate"] {
            if let Some(Ok(value)) = meta.text(name).map(HeaderValue::try_from) {
                headers.insert(name, value);
            }
        }
        let tool = call.params.text("name");
        Api {
            tool: tool.map(|name| McpTool(name.into())),
            served,
            headers,
            client: head.extensions.get().cloned(),
        }
    }

    /// Largest response that a tool which only reads passes on.
    pub fn result_bytes_max(&self) -> usize {
        self.served.gateway.config.max_message_size
    }

    /// Sends a request. Returns the body of a successful response.
    pub async fn send(&self, endpoint: &Endpoint, input: Input) -> Result<String, ToolError> {
        let parameters = Vec::from_iter(input.key.map(|key| key.to_string()));
        let mut path = endpoint.route().full_path();
        if let (Some(name), Some(key)) = (endpoint.key_name(), parameters.first()) {
            path = path.replace(&format!("{{{name}}}"), key);
        }
        let request = Request::builder()
            .method(&endpoint.0)
            .uri(path + input.query);
        let mut request = request.body(Body::from(input.body)).map_err(internal)?;
        *request.headers_mut() = self.headers.clone();
        if let Some(client) = self.client.clone() {
            request.extensions_mut().insert(client);
        }
        if let Some(tool) = self.tool.clone() {
            request.extensions_mut().insert(tool);
        }
        let served = self.served.clone();
        let response = Box::pin(serve_route(served, request, endpoint.place(), parameters)).await;
        let status = response.status();
        // The routes of tools build their responses in memory, within their own limits.
        let body = to_bytes(response.into_body(), usize::MAX).await;
        let body = String::from_utf8(body.map_err(internal)?.into()).map_err(internal)?;
        if status.is_success() {
            return Ok(body);
        }
        let Ok(problem) = serde_json::from_str::<Value>(&body) else {
            return Err(Problem::of_http(status, body).into());
        };
        Err(ToolError::Failed {
            status,
            detail: problem["detail"].as_str().unwrap_or_default().to_owned(),
            document: body,
        })
    }

    /// The same for a response that the tool reads itself.
    pub async fn fetch(&self, endpoint: &Endpoint, input: Input) -> Result<Value, ToolError> {
        let body = self.send(endpoint, input).await?;
        Ok(serde_json::from_str(&body).map_err(internal)?)
    }
}

fn internal(error: impl std::fmt::Display) -> Problem {
    let detail = format!("The REST request of the tool has failed: {error}");
    Problem::of_http(StatusCode::INTERNAL_SERVER_ERROR, detail)
}
