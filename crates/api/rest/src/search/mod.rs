//! Searches for what runs and has run, and single entities. All of it comes from the indexes of the
//! partitions, through [`skep_dispatch::Queries`].
//!
//! **Invariants**
//! - What the index does not have (yet) is absent, never an error: clients wait for it by asking
//!   again until it is there.
//! - A page is joined from the answers of all partitions that can have matching rows. If one of
//!   them does not answer, neither does the gateway: a part would look like the whole.
//! - Rows are filtered by the caller's rights before they are paged or counted.
//! - Memory is bounded by the rows of one page ([`skep_gateway::limits::PAGE_BYTES_MAX`]).
//!
//! **Absent on purpose**: the meaning of filters, sorting and pages, which is in `skep-query`.

mod agents;
mod ask;
mod causes;
mod charts;
mod decisions;
mod definitions;
pub mod describe;
mod entities;
mod instances;
mod job_statistics;
mod job_types;
mod near_matches;
mod operations;
mod routes;
mod row;
mod statistics;
mod subscriptions;
mod variables;

use axum::body::Bytes;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::Value;
use skep_dispatch::QueryError;
use skep_query::RequestError;

use super::asked::{Answer, Asked};
use super::older::Older;
use super::problem::Problem;
use super::shape::Schemas;

pub use ask::{Indexes, counted, other_answer};
pub use causes::get_cause_statistics;
pub use decisions::*;
pub use definitions::*;
pub use entities::*;
pub use instances::*;
pub use job_statistics::*;
pub use operations::*;
pub use routes::searches;
pub use row::Row;
pub use statistics::*;
pub use variables::*;

/// The media type of most answers.
const JSON: &str = "application/json";

/// A request that the indexes answer.
pub struct Call {
    /// The indexes.
    pub indexes: Indexes,
    /// The request.
    pub asked: Asked,
    /// Its body.
    pub body: Bytes,
}

/// An answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply {
    /// JSON.
    Json(String),
    /// The XML of a resource.
    Xml(String),
    /// The content of a resource.
    Bytes(Vec<u8>),
    /// There is nothing to answer.
    Nothing,
}

/// The answer to a [`Call`].
pub type Answered = Result<Reply, Problem>;

impl Answer for Reply {
    /// Routes describe their answers by their entities.
    fn describe(_: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        (200, Some((JSON, Value::Object(Default::default()))))
    }

    fn respond(self, _: Option<Older>) -> Response {
        let (kind, body) = match self {
            Reply::Json(json) => (JSON, json.into_bytes()),
            Reply::Xml(xml) => ("text/xml; charset=UTF-8", xml.into_bytes()),
            Reply::Bytes(bytes) => ("application/octet-stream", bytes),
            Reply::Nothing => return StatusCode::NO_CONTENT.into_response(),
        };
        ([(header::CONTENT_TYPE, kind)], body).into_response()
    }
}

impl Call {
    fn new(asked: Asked, body: Bytes) -> Call {
        let indexes = asked.indexes();
        Call {
            indexes,
            asked,
            body,
        }
    }

    /// Extends the call to all rows of the caller's tenants, once another permission was checked.
    fn of_tenants(mut self) -> Call {
        self.indexes = self.indexes.of_tenants();
        self
    }

    /// The key in the path.
    fn key(&self) -> Result<i64, Problem> {
        self.asked.key()
    }

    /// A parameter behind the question mark.
    fn parameter(&self, name: &str) -> Option<String> {
        let value = self.asked.query(name);
        value.filter(|value| !value.is_empty())
    }
}

impl From<RequestError> for Problem {
    fn from(error: RequestError) -> Problem {
        let title = match error {
            RequestError::Json(_) | RequestError::Property(_) => "Bad Request",
            RequestError::Invalid(_) => "INVALID_ARGUMENT",
        };
        Problem::new(StatusCode::BAD_REQUEST, title, error.to_string())
    }
}

impl From<QueryError> for Problem {
    fn from(error: QueryError) -> Problem {
        let (status, title) = match error {
            QueryError::Disabled => (StatusCode::FORBIDDEN, "Forbidden"),
            QueryError::Unavailable(_) => (StatusCode::SERVICE_UNAVAILABLE, "UNAVAILABLE"),
            QueryError::Refused(_) => (StatusCode::BAD_REQUEST, "INVALID_ARGUMENT"),
        };
        Problem::new(status, title, error.to_string())
    }
}
