//! The JSON-RPC 2.0 messages of MCP.

use axum::body::Body;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use serde_json::value::RawValue;
use thiserror::Error;

use super::arguments::{Members, shown};
use crate::problem::Problem;

const JSON: HeaderValue = HeaderValue::from_static("application/json");

/// A message from a client.
pub enum Message<'a> {
    Call(Call<'a>),
    /// It gets no answer. Without sessions, none has an effect.
    Notification,
}

/// A request.
pub struct Call<'a> {
    /// A string or an integer, as JSON text.
    pub id: &'a str,
    pub method: String,
    pub params: Members<'a>,
}

/// An error of the protocol. The failure of a tool is a result instead, so that the model reads it.
#[derive(Debug, Error)]
pub enum RpcError {
    #[error("The body is not JSON: {0}")]
    Parse(String),
    #[error("{0}")]
    InvalidRequest(String),
    #[error("{0}")]
    MethodNotFound(String),
    #[error("{0}")]
    InvalidParams(String),
    /// The request was valid, but was refused or has failed.
    #[error("{0}")]
    Server(String),
}

/// What a tool returns.
pub enum Output {
    /// A JSON object.
    Structured(String),
    Text(String),
}

impl Message<'_> {
    /// Reads the body of a request.
    pub fn read(body: &[u8]) -> Result<Message<'_>, RpcError> {
        let json: &RawValue =
            serde_json::from_slice(body).map_err(|error| RpcError::Parse(error.to_string()))?;
        let invalid = |reason: &str| {
            RpcError::InvalidRequest(format!("Expected one JSON-RPC 2.0 request, but {reason}"))
        };
        let members =
            Members::read(json.get()).map_err(|error| invalid(&format!("the body {error}")))?;
        if members.text("jsonrpc").as_deref() != Some("2.0") {
            return Err(invalid("jsonrpc is not \"2.0\""));
        }
        let method = members.text("method");
        let method = method.ok_or_else(|| invalid("it has no method"))?;
        let id = match members.get("id") {
            None if method.starts_with("notifications/") => return Ok(Message::Notification),
            Some(id) if members.text("id").is_some() || id.parse::<i128>().is_ok() => id,
            _ => {
                let method = shown(&method);
                return Err(invalid(&format!("'{method}' has no string or integer id")));
            }
        };
        let params = Members::read(members.get("params").unwrap_or("{}"));
        let params = params.map_err(|error| invalid(&format!("params {error}")))?;
        Ok(Message::Call(Call { id, method, params }))
    }
}

impl Call<'_> {
    /// An optional parameter that is a string.
    pub fn text(&self, name: &str) -> Result<Option<String>, RpcError> {
        let given = self.params.get(name);
        given.map(|_| self.required_text(name)).transpose()
    }

    /// A required parameter that is a string.
    pub fn required_text(&self, name: &str) -> Result<String, RpcError> {
        let missing = || RpcError::InvalidParams(format!("Expected a string in params.{name}"));
        self.params.text(name).ok_or_else(missing)
    }
}

impl RpcError {
    /// The response. `id` is `None` if the request's is not known.
    pub fn respond(&self, status: StatusCode, id: Option<&str>) -> Response {
        (status, [(header::CONTENT_TYPE, JSON)], self.body(id)).into_response()
    }

    fn body(&self, id: Option<&str>) -> String {
        let code = match self {
            RpcError::Parse(_) => -32700,
            RpcError::InvalidRequest(_) => -32600,
            RpcError::MethodNotFound(_) => -32601,
            RpcError::InvalidParams(_) => -32602,
            RpcError::Server(_) => -32603,
        };
        let error = json!({"code": code, "message": self.to_string()});
        let id = id.unwrap_or("null");
        format!(r#"{{"jsonrpc":"2.0","id":{id},"error":{error}}}"#)
    }
}

/// The response with a result, which is JSON text.
pub fn success(id: &str, result: &str) -> Response {
    let body = format!(r#"{{"jsonrpc":"2.0","id":{id},"result":{result}}}"#);
    ([(header::CONTENT_TYPE, JSON)], body).into_response()
}

/// The status and headers of a problem with a JSON-RPC error, as clients show no other body.
pub fn refusal(problem: Problem) -> Response {
    let (_, _, detail) = problem.clone().parts();
    let error = match problem.status().is_client_error() {
        true => RpcError::InvalidRequest(detail),
        false => RpcError::Server(detail),
    };
    let mut response = problem.into_response();
    response.headers_mut().insert(header::CONTENT_TYPE, JSON);
    response.map(|_| Body::from(error.body(None)))
}

/// Why a tool has failed.
pub enum ToolError {
    /// It has refused the call itself.
    Refused(Problem),
    /// A REST request has failed.
    Failed {
        status: StatusCode,
        detail: String,
        /// The problem document.
        document: String,
    },
}

impl ToolError {
    /// The status that the problem has in REST.
    pub fn status(&self) -> StatusCode {
        match self {
            ToolError::Refused(problem) => problem.status(),
            ToolError::Failed { status, .. } => *status,
        }
    }
}

impl From<Problem> for ToolError {
    fn from(problem: Problem) -> ToolError {
        ToolError::Refused(problem)
    }
}

impl From<ToolError> for RpcError {
    fn from(error: ToolError) -> RpcError {
        match error {
            ToolError::Refused(problem) => RpcError::Server(problem.parts().2),
            ToolError::Failed { status, detail, .. } => match status {
                StatusCode::BAD_REQUEST => RpcError::InvalidParams(detail),
                _ => RpcError::Server(detail),
            },
        }
    }
}

/// The result of a tool call at the server with this path, as JSON text. Structured content is
/// repeated as text, which is all that older clients read.
pub fn tool_result(outcome: Result<Output, ToolError>, path: &str) -> String {
    let is_error = outcome.is_err();
    let output = outcome.unwrap_or_else(|error| match error {
        ToolError::Refused(problem) => Output::Structured(problem.at(path).document()),
        ToolError::Failed { document, .. } => Output::Structured(document),
    });
    let (Output::Structured(text) | Output::Text(text)) = &output;
    let content = json!([{"type": "text", "text": text}]);
    match &output {
        Output::Structured(json) => {
            format!(r#"{{"content":{content},"structuredContent":{json},"isError":{is_error}}}"#)
        }
        Output::Text(_) => format!(r#"{{"content":{content},"isError":{is_error}}}"#),
    }
}
