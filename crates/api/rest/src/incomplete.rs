//! Says in a response that an index lacked history or may be out of date, whichever handler has asked it.

use std::sync::atomic::{AtomicBool, Ordering};

use axum::body::{Body, to_bytes};
use axum::http::{HeaderName, HeaderValue, StatusCode, header};
use axum::response::Response;

use super::Problem;

const HEADER: HeaderName = HeaderName::from_static("skep-history-incomplete");
const STALE_HEADER: HeaderName = HeaderName::from_static("skep-index-stale");
const FIELD: &[u8] = b",\"isHistoryIncomplete\":true}";

/// What the indexes have said during one request.
#[derive(Debug, Default)]
pub struct Incomplete {
    is_noted: AtomicBool,
    is_stale: AtomicBool,
}

/// The problem of a request that needs all history.
pub(super) fn restoring() -> Problem {
    let detail = "The history is incomplete, because it is still being restored or its index has failed. Try again when 'skep status' no longer reports that";
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, "UNAVAILABLE", detail)
}

impl Incomplete {
    pub(super) fn note(&self) {
        self.is_noted.store(true, Ordering::Relaxed);
    }

    /// Notes that a partition without a leader has answered.
    pub(super) fn note_stale(&self) {
        self.is_stale.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_noted(&self) -> bool {
        self.is_noted.load(Ordering::Relaxed)
    }

    /// Marks a response. What was not found may still arrive.
    pub(super) async fn mark(
        &self,
        mut answered: Result<Response, Problem>,
    ) -> Result<Response, Problem> {
        if let (Ok(response), true) = (&mut answered, self.is_stale.load(Ordering::Relaxed)) {
            let headers = response.headers_mut();
            headers.insert(STALE_HEADER, HeaderValue::from_static("true"));
        }
        if !self.is_noted() {
            return answered;
        }
        let (mut head, mut body) = answered
            .map_err(|problem| match problem.status() {
                StatusCode::NOT_FOUND => restoring(),
                _ => problem,
            })?
            .into_parts();
        head.headers
            .insert(HEADER, HeaderValue::from_static("true"));
        if head
            .headers
            .get(header::CONTENT_TYPE)
            .is_some_and(|it| it == "application/json")
        {
            // Handlers build JSON in memory, within their own limits.
            let json = to_bytes(body, usize::MAX).await;
            let json = json.map_err(|error| {
                Problem::of_http(StatusCode::INTERNAL_SERVER_ERROR, error.to_string())
            })?;
            body = match json.strip_suffix(b"}").filter(|open| open.len() > 1) {
                Some(open) => Body::from([open, FIELD].concat()),
                None => Body::from(json),
            };
            head.headers.remove(header::CONTENT_LENGTH);
        }
        Ok(Response::from_parts(head, body))
    }
}
