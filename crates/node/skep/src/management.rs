//! The management API of a broker.

use std::time::Duration;

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::Value;

use crate::addressing::{ApiKind, Target};
use crate::credentials::{self, OPERATOR_NAME, OPERATOR_PASSWORD, OPERATOR_TOKEN};
use crate::failure::{Code, Failure};
use crate::http::{Caller, Server};
use crate::text;

/// A broker's management API.
pub struct Management(Caller);

impl Management {
    /// The API of the target.
    pub async fn connect(target: &Target) -> Result<Management, Failure> {
        Management::with_hint(target, "--management").await
    }

    /// The same, with the advice to give if it cannot be reached.
    pub async fn with_hint(target: &Target, hint: &'static str) -> Result<Management, Failure> {
        let server = Server {
            name: "management API",
            option: hint,
            example: "http://127.0.0.1:9600",
        };
        let caller = Caller::new(target.url(ApiKind::Management).await?, server, &target.tls)?;
        caller
            .authorized(credentials::of_operator()?)
            .map(Management)
    }

    /// The same with another time limit for each request.
    pub fn with_timeout(self, timeout: Duration) -> Management {
        Management(self.0.with_timeout(timeout))
    }

    /// Its address, for messages.
    pub fn address(&self) -> String {
        self.0.address()
    }

    /// Sends a request; returns the status and body of the response.
    pub async fn call(
        &self,
        method: Method,
        path: &str,
        body: Option<String>,
    ) -> Result<(StatusCode, Bytes), Failure> {
        let body = body.map(|body| ("application/json", body));
        let (status, body) = self.0.call(method, path, body).await?;
        if status == StatusCode::UNAUTHORIZED {
            let problem = match self.0.is_authorized() {
                true => "rejected the credentials",
                false => "requires credentials",
            };
            let address = self.address();
            let text = format!(
                "the management API at {address} {problem}: set {OPERATOR_NAME} and {OPERATOR_PASSWORD} to a user of the cluster or of management.server.authentication.basic.users, or {OPERATOR_TOKEN} to a token"
            );
            return Err(Failure::new(Code::Refused, text));
        }
        Ok((status, body))
    }
}

/// The failure for an error response of the management API.
pub fn refused(status: StatusCode, content: &Value) -> Failure {
    let text = match content["message"].as_str() {
        Some(message) => text::line(message),
        None => format!("the broker answered {status} without a reason"),
    };
    let code = match status {
        StatusCode::NOT_FOUND => Code::NotFound,
        StatusCode::BAD_GATEWAY | StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT => {
            Code::Unreachable
        }
        _ => Code::Refused,
    };
    Failure::new(code, text)
}
