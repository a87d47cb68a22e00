//! A request as handlers see it, and the contents of requests and answers.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes, HttpBody};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use futures::StreamExt;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use skep_dispatch::Queries;
use skep_gateway::access::Caller;
use skep_gateway::commands::{Gateway, Terms};
use skep_gateway::config::GatewayConfig;
use skep_gateway::incoming::Client;
use skep_gateway::limits::CLIENT_TIMEOUT_MAX;
use skep_gateway::stored_documents::Documents;
use skep_protocol::{Actor, OperationReference, Tenant};
use skep_system::memory::Reservation;
use skep_text::{Query, replace_unpaired_surrogates};
use tokio::time::{Instant, timeout_at};

use super::incomplete::Incomplete;
use super::live::Live;
use super::older::Older;
use super::problem::Problem;
use super::search::Indexes;
use super::shape::{Schemas, Shape};

const JSON: &str = "application/json";

/// A request without its body.
#[derive(Clone)]
pub struct Asked {
    pub gateway: Arc<Gateway>,
    pub caller: Caller,
    /// The operator who has sent it, if one has.
    pub operator: Option<skep_auth::Operator>,
    /// Its connection.
    pub client: Option<Client>,
    /// What runs and has run.
    pub queries: Arc<dyn Queries>,
    /// Those who listen for changes.
    pub live: Arc<Live>,
    /// The files that clients upload.
    pub documents: Arc<Documents>,
    /// Method and path of its route, for texts.
    pub route: String,
    /// The values in its path, decoded, in order.
    pub parameters: Vec<String>,
    /// What stands behind the question mark.
    pub query: Query,
    pub headers: HeaderMap,
    /// Whether its searches lacked history.
    pub incomplete: Arc<Incomplete>,
}

impl Asked {
    /// The `index`th value in the path.
    pub fn parameter(&self, index: usize) -> &str {
        self.parameters.get(index).map_or("", String::as_str)
    }

    /// The key in the path.
    pub fn key(&self) -> Result<i64, Problem> {
        let text = self.parameter(0);
        text.parse().map_err(|_| {
            Problem::invalid_argument(format!(
                "Expected a key, which is a whole number, but the path has '{text}'"
            ))
        })
    }

    /// The value of a parameter behind the question mark.
    pub fn query(&self, name: &str) -> Option<String> {
        self.query.get(name).map(str::to_owned)
    }

    /// The time limit of the gateway, and no reference.
    pub fn terms(&self) -> Terms {
        self.terms_within(self.gateway.config.request_timeout)
    }

    fn terms_within(&self, timeout: Duration) -> Terms {
        Terms::of(
            &self.caller,
            Instant::now() + timeout.min(CLIENT_TIMEOUT_MAX),
        )
    }

    /// The same with the client's reference to the operation.
    pub fn referred(&self, reference: Option<i64>) -> Result<Terms, Problem> {
        self.referred_within(reference, 0)
    }

    /// The same if the client waits for `milliseconds`; 0 means the gateway's time limit.
    pub fn referred_within(
        &self,
        reference: Option<i64>,
        milliseconds: i64,
    ) -> Result<Terms, Problem> {
        let timeout = match u64::try_from(milliseconds) {
            Ok(milliseconds @ 1..) => Duration::from_millis(milliseconds),
            _ => self.gateway.config.request_timeout,
        };
        let reference = match reference {
            None => OperationReference::NONE,
            Some(reference @ 1..) => OperationReference(reference),
            Some(other) => {
                return Err(Problem::invalid_argument(format!(
                    "The value for operationReference is '{other}' but must be greater than 0."
                )));
            }
        };
        Ok(Terms {
            reference,
            ..self.terms_within(timeout)
        })
    }

    /// Who the client is, as its valid credentials say.
    pub fn user(&self) -> String {
        let actor = self.actor().filter(|actor| !actor.id.is_empty());
        actor.map_or_else(|| "anonymous".to_owned(), |actor| actor.id.clone())
    }

    /// The client for records; `None` if everybody is let in.
    pub fn actor(&self) -> Option<Arc<Actor>> {
        self.caller.actor()
    }

    /// The indexes of all partitions.
    pub fn indexes(&self) -> Indexes {
        Indexes {
            brokers: Arc::clone(&self.gateway.brokers),
            queries: Arc::clone(&self.queries),
            rights: self.caller.rights(),
            incomplete: Some(Arc::clone(&self.incomplete)),
            time_limit: self.gateway.config.request_timeout,
            memory: Arc::clone(&self.gateway.config.capacity.memory),
        }
    }

    /// The tenant that the request names, if the caller may act in it.
    pub fn tenant(&self, id: Option<&str>) -> Result<Tenant, Problem> {
        let request = format_args!("request {}", self.route);
        Ok(self.caller.tenant(request, id.unwrap_or_default())?)
    }

    /// The same for a request that starts new work, which counts towards the tenant's rate limit.
    pub fn enter_tenant(&self, id: Option<&str>) -> Result<Tenant, Problem> {
        let (request, id) = (
            format_args!("request {}", self.route),
            id.unwrap_or_default(),
        );
        Ok(self.gateway.enter_tenant(&self.caller, request, id)?)
    }
}

/// The body of a request, read by its type.
pub trait Content: Sized + Send {
    /// Whether the handler reads the body as it arrives, and enforces its limits.
    const IS_STREAMED: bool = false;
    /// Media type and schema; `None` if there is none.
    fn describe(schemas: &mut Schemas) -> Option<(&'static str, Value)>;
    /// Reads it.
    fn read(headers: &HeaderMap, body: Bytes) -> Result<Self, Problem>;
    /// Takes the body if it is streamed. [`Content::read`] has then been given none.
    fn with_stream(self, _: Body) -> Self {
        self
    }
}

/// Nothing is read. Clients may send an empty document.
impl Content for () {
    fn describe(_: &mut Schemas) -> Option<(&'static str, Value)> {
        None
    }

    fn read(_: &HeaderMap, _: Bytes) -> Result<(), Problem> {
        Ok(())
    }
}

/// JSON that its handler reads itself.
pub struct JsonText(pub Bytes);

impl Content for JsonText {
    fn describe(_: &mut Schemas) -> Option<(&'static str, Value)> {
        Some((JSON, Value::Object(Default::default())))
    }

    fn read(headers: &HeaderMap, body: Bytes) -> Result<JsonText, Problem> {
        let kind = kind(headers);
        if body.is_empty() || kind.is_empty() || is_json(&kind) {
            return Ok(JsonText(body));
        }
        let detail = format!("Expected a body of type {JSON}, but it is '{kind}'");
        Err(Problem::of_http(StatusCode::UNSUPPORTED_MEDIA_TYPE, detail))
    }
}

/// An object of a type that [`requests!`](super::shape::requests) defines. An empty body is an
/// empty object.
impl<T: Shape + DeserializeOwned + Default + Send> Content for T {
    fn describe(schemas: &mut Schemas) -> Option<(&'static str, Value)> {
        Some((JSON, T::schema(schemas)))
    }

    fn read(headers: &HeaderMap, body: Bytes) -> Result<T, Problem> {
        let JsonText(body) = JsonText::read(headers, body)?;
        let unreadable = |problem: String| {
            let detail = format!("The body cannot be read: {problem}");
            Problem::of_http(StatusCode::BAD_REQUEST, detail)
        };
        match body.trim_ascii_start().first() {
            None => Ok(T::default()),
            // serde would also accept an array with the fields in order.
            Some(b'[') => Err(unreadable(
                "it must be an object, but is an array".to_owned(),
            )),
            Some(_) => serde_json::from_slice(&body).map_err(|error| unreadable(error.to_string())),
        }
    }
}

/// The media type of a body, in lower case and without parameters.
pub fn kind(headers: &HeaderMap) -> String {
    let value = headers.get(header::CONTENT_TYPE);
    let value = value
        .and_then(|kind| kind.to_str().ok())
        .unwrap_or_default();
    let kind = value.split(';').next().unwrap_or_default();
    kind.trim().to_ascii_lowercase()
}

fn is_json(kind: &str) -> bool {
    kind == JSON || kind.ends_with("+json")
}

/// Whatever a handler answers if the request succeeded.
pub trait Answer {
    /// Status, media type and schema.
    fn describe(schemas: &mut Schemas) -> (u16, Option<(&'static str, Value)>);
    /// The response.
    fn respond(self, older: Option<Older>) -> Response;
}

/// Nothing but success.
impl Answer for () {
    fn describe(_: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        (204, None)
    }

    fn respond(self, _: Option<Older>) -> Response {
        StatusCode::NO_CONTENT.into_response()
    }
}

/// JSON that its handler has written itself.
impl Answer for String {
    fn describe(_: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        (200, Some((JSON, Value::Object(Default::default()))))
    }

    fn respond(self, _: Option<Older>) -> Response {
        ([(header::CONTENT_TYPE, JSON)], self).into_response()
    }
}

/// An object of a type that [`answers!`](super::shape::answers) defines.
pub struct Json<T>(pub T);

impl<T: Shape + Serialize> Answer for Json<T> {
    fn describe(schemas: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        (200, Some((JSON, T::schema(schemas))))
    }

    fn respond(self, older: Option<Older>) -> Response {
        // Types of answers have a JSON form.
        let mut body = serde_json::to_vec(&self.0).unwrap_or_default();
        if let Some(older) = older {
            body = older.cut(body);
        }
        ([(header::CONTENT_TYPE, JSON)], body).into_response()
    }
}

/// The same with status 201.
pub struct Created<T>(pub T);

impl<T: Shape + Serialize> Answer for Created<T> {
    fn describe(schemas: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        (201, Json::<T>::describe(schemas).1)
    }

    fn respond(self, older: Option<Older>) -> Response {
        (StatusCode::CREATED, Json(self.0).respond(older)).into_response()
    }
}

/// Reads the body of a request to the API. Only multipart bodies are not JSON.
pub async fn read_request(
    headers: &HeaderMap,
    body: Body,
    config: &GatewayConfig,
    until: Instant,
    memory: &mut Reservation,
) -> Result<Bytes, Problem> {
    let body = read(body, config.max_message_size, until, Some(memory)).await?;
    Ok(match replace_unpaired_surrogates(&body) {
        Some(replaced) if !kind(headers).starts_with("multipart/") => replaced.into(),
        _ => body,
    })
}

/// Reads a body of at most `bytes_max`.
pub async fn read(
    body: Body,
    bytes_max: usize,
    until: Instant,
    mut memory: Option<&mut Reservation>,
) -> Result<Bytes, Problem> {
    if body.is_end_stream() {
        return Ok(Bytes::new());
    }
    let mut whole = Bytes::new();
    let mut joined = Vec::new();
    let mut chunks = body.into_data_stream();
    loop {
        let chunk = match timeout_at(until, chunks.next()).await {
            Ok(None) => break,
            Ok(Some(Ok(chunk))) => chunk,
            Ok(Some(Err(error))) => {
                let detail = format!("The body ended early: {error}");
                return Err(Problem::of_http(StatusCode::BAD_REQUEST, detail));
            }
            Err(_) => {
                let detail = "Expected the whole body within the gateway's request timeout";
                let problem = Problem::of_http(StatusCode::REQUEST_TIMEOUT, detail);
                return Err(problem.with_header(header::CONNECTION, "close"));
            }
        };
        if whole.len() + joined.len() + chunk.len() > bytes_max {
            let detail = format!("Expected a body of at most {bytes_max} bytes (maxMessageSize)");
            return Err(Problem::of_http(StatusCode::PAYLOAD_TOO_LARGE, detail));
        }
        if let Some(memory) = &mut memory {
            memory
                .grow(chunk.len())
                .map_err(skep_gateway::failure::Failure::Memory)?;
        }
        // Most bodies come in one piece, which is not copied.
        if whole.is_empty() && joined.is_empty() {
            whole = chunk;
        } else {
            joined.extend_from_slice(&std::mem::take(&mut whole));
            joined.extend_from_slice(&chunk);
        }
    }
    Ok(if joined.is_empty() {
        whole
    } else {
        joined.into()
    })
}
