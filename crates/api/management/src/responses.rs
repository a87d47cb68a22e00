//! Results of the admin service as responses of the management API.

use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde::Serialize;
use serde_json::{Value, json};
use skep_admin::{Reply, RequestError};

/// Spring has a media type of its own, which 8.1 uses unless the client asks for plain JSON. Both
/// are JSON.
pub const JSON: &str = "application/json";

/// The message for a path that is unknown or not exposed.
pub const NOTHING: &str = "There is nothing at this path";

/// A response with a JSON body.
pub fn json_response(status: StatusCode, body: &Value) -> Response {
    (status, [(header::CONTENT_TYPE, JSON)], body.to_string()).into_response()
}

/// A response with only a message.
pub fn message(status: StatusCode, text: &str) -> Response {
    json_response(status, &json!({ "message": text }))
}

/// The handler of unknown paths.
pub async fn nothing() -> Response {
    message(StatusCode::NOT_FOUND, NOTHING)
}

/// 200 with the result, or the error.
pub fn ok(reply: Reply<impl Serialize>) -> Response {
    match reply {
        Ok(body) => json_response(StatusCode::OK, &json!(body)),
        Err(error) => failed(&error),
    }
}

/// 204, or the error.
pub fn no_content(reply: Reply<()>) -> Response {
    match reply {
        Ok(()) => StatusCode::NO_CONTENT.into_response(),
        Err(error) => failed(&error),
    }
}

/// The response for an error.
pub fn failed(error: &RequestError) -> Response {
    message(status(error), &error.message())
}

/// The status of an error.
pub fn status(error: &RequestError) -> StatusCode {
    use RequestError as E;
    match error {
        E::Disabled | E::NoStore | E::Invalid(_) => StatusCode::BAD_REQUEST,
        E::Forbidden(_) => StatusCode::FORBIDDEN,
        E::NotFound(_) => StatusCode::NOT_FOUND,
        E::Conflict(_) => StatusCode::CONFLICT,
        E::RateLimited(_) => StatusCode::TOO_MANY_REQUESTS,
        E::Failed(_) => StatusCode::INTERNAL_SERVER_ERROR,
        E::NoLeader(_) | E::Lost(_) => StatusCode::BAD_GATEWAY,
        E::Unsupported | E::Unavailable(_) | E::Exhausted(_) => StatusCode::SERVICE_UNAVAILABLE,
        E::Timeout(_) => StatusCode::GATEWAY_TIMEOUT,
        E::Transport(cause) => status(cause),
    }
}
