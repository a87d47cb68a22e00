//! Problem documents (RFC 9457): the answers to failed requests.

use axum::http::{HeaderName, HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use skep_gateway::failure::Failure;
use skep_gateway::outcome::{Doubt, Outcome};
use skep_protocol::access::Forbidden;

use super::shape::answers;

/// Why a request failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    status: StatusCode,
    title: &'static str,
    detail: String,
    instance: String,
    header: Option<(HeaderName, &'static str)>,
}

answers! {
    /// Why a request failed.
    ProblemDocument {
        r#type: &'static str,
        /// What kind of failure it is; programs can rely on it.
        title: &'static str,
        /// The status of the answer.
        status: u16,
        /// What happened, for people.
        detail: String,
        /// The path of the request.
        instance: String,
    }
}

impl Problem {
    /// Creates a problem; [`Problem::at`] adds the request's path.
    pub fn new(status: StatusCode, title: &'static str, detail: impl Into<String>) -> Problem {
        Problem {
            status,
            title,
            detail: detail.into(),
            instance: String::new(),
            header: None,
        }
    }

    /// A problem with the name that HTTP has for its status.
    pub fn of_http(status: StatusCode, detail: impl Into<String>) -> Problem {
        Problem::new(
            status,
            status.canonical_reason().unwrap_or_default(),
            detail,
        )
    }

    /// A value in the request breaks a rule.
    pub fn invalid_argument(detail: impl Into<String>) -> Problem {
        Problem::new(StatusCode::BAD_REQUEST, "INVALID_ARGUMENT", detail)
    }

    /// There is no such thing.
    pub fn not_found(detail: impl Into<String>) -> Problem {
        Problem::new(StatusCode::NOT_FOUND, "NOT_FOUND", detail)
    }

    /// A part of the request has been executed, or may have been.
    pub fn interrupted(detail: impl Into<String>) -> Problem {
        let (_, status, title) = Outcome::Unknown(Doubt::Interrupted).statuses();
        Problem::new(status, title, detail)
    }

    /// The cluster does not offer this.
    pub fn forbidden(detail: impl Into<String>) -> Problem {
        Problem::of_http(StatusCode::FORBIDDEN, detail)
    }

    /// The status of the answer.
    pub fn status(&self) -> StatusCode {
        self.status
    }

    /// Status, title and detail.
    pub fn parts(self) -> (u16, &'static str, String) {
        (self.status.as_u16(), self.title, self.detail)
    }

    /// The problem document, as JSON.
    pub fn document(self) -> String {
        let document = ProblemDocument {
            r#type: "about:blank",
            title: self.title,
            status: self.status.as_u16(),
            detail: self.detail,
            instance: self.instance,
        };
        serde_json::to_string(&document).unwrap_or_default()
    }

    /// Adds a header to the answer.
    #[must_use]
    pub fn with_header(mut self, name: HeaderName, value: &'static str) -> Problem {
        self.header = Some((name, value));
        self
    }

    /// Sets the path of the request.
    #[must_use]
    pub fn at(self, path: &str) -> Problem {
        Problem {
            instance: as_uri(path),
            ..self
        }
    }
}

impl From<Failure> for Problem {
    fn from(failure: Failure) -> Problem {
        let (_, status, title) = failure.outcome().statuses();
        let title = match &failure {
            Failure::Rejected { rejection, .. } => rejection.rejection_type.name(),
            _ => title,
        };
        Problem::new(status, title, failure.text())
    }
}

impl From<Forbidden> for Problem {
    fn from(forbidden: Forbidden) -> Problem {
        Failure::from(forbidden).into()
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let (status, extra) = (self.status, self.header.clone());
        let kind = HeaderValue::from_static("application/problem+json");
        let mut response =
            (status, [(header::CONTENT_TYPE, kind)], self.document()).into_response();
        if let Some((name, value)) = extra {
            let value = HeaderValue::from_static(value);
            response.headers_mut().insert(name, value);
        }
        response
    }
}

impl From<skep_text::QueryError> for Problem {
    fn from(error: skep_text::QueryError) -> Problem {
        Problem::invalid_argument(format!("{error}."))
    }
}

/// A path as a valid URI: Java's clients cannot read the problem otherwise.
fn as_uri(path: &str) -> String {
    const ILLEGAL: &AsciiSet = &CONTROLS
        .add(b' ')
        .add(b'"')
        .add(b'#')
        .add(b'<')
        .add(b'>')
        .add(b'?')
        .add(b'[')
        .add(b'\\')
        .add(b']')
        .add(b'^')
        .add(b'`')
        .add(b'{')
        .add(b'|')
        .add(b'}');
    utf8_percent_encode(path, ILLEGAL).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instance_is_a_valid_uri_whatever_the_path_was() {
        assert_eq!(as_uri("/v2/jobs/1%20a/x"), "/v2/jobs/1%20a/x");
        assert_eq!(as_uri("/v2/<a>|{\"}ü"), "/v2/%3Ca%3E%7C%7B%22%7D%C3%BC");
    }
}
