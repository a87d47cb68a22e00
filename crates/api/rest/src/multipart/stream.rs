//! Reads a multipart body as it arrives.

use std::time::Duration;

use axum::body::{Body, BodyDataStream, Bytes};
use axum::http::{StatusCode, header};
use futures::StreamExt;
use skep_gateway::limits::UPLOAD_PROGRESS_BYTES;
use tokio::time::{Instant, timeout};

use super::{Event, Parser, Part};
use crate::problem::Problem;

/// The parts of a body, one after the other.
pub struct PartStream {
    parser: Parser,
    body: BodyDataStream,
    /// How long the client may take for [`UPLOAD_PROGRESS_BYTES`]. Time spent waiting for the
    /// brokers does not count.
    timeout: Duration,
    waited: Duration,
    received: u64,
    /// The size limit of the body.
    limit: u64,
}

impl PartStream {
    pub fn new(parser: Parser, body: Body, timeout: Duration, limit: u64) -> PartStream {
        PartStream {
            parser,
            body: body.into_data_stream(),
            timeout,
            waited: Duration::ZERO,
            received: 0,
            limit,
        }
    }

    /// The next part, without its content. Skips the rest of the current one.
    pub async fn next_part(&mut self) -> Result<Option<Part>, Problem> {
        loop {
            match self.next_event().await? {
                Event::Part(part) => return Ok(Some(part)),
                Event::End => return Ok(None),
                Event::Content(_) | Event::PartEnd => {}
            }
        }
    }

    /// More content of the current part; `None` at its end.
    pub async fn content(&mut self) -> Result<Option<Bytes>, Problem> {
        Ok(match self.next_event().await? {
            Event::Content(content) => Some(content),
            _ => None,
        })
    }

    async fn next_event(&mut self) -> Result<Event, Problem> {
        loop {
            if let Some(event) = self.parser.next_event()? {
                return Ok(event);
            }
            self.receive().await?;
        }
    }

    async fn receive(&mut self) -> Result<(), Problem> {
        let begun = Instant::now();
        let chunk = match timeout(self.timeout.saturating_sub(self.waited), self.body.next()).await
        {
            Ok(Some(Ok(chunk))) => chunk,
            Ok(None) => return Err(self.parser.truncated()),
            Ok(Some(Err(error))) => {
                let detail = format!("The body ended early: {error}");
                return Err(Problem::of_http(StatusCode::BAD_REQUEST, detail));
            }
            Err(_) => {
                let detail = format!(
                    "Expected the next {UPLOAD_PROGRESS_BYTES} bytes of the body within the gateway's request timeout"
                );
                let problem = Problem::of_http(StatusCode::REQUEST_TIMEOUT, detail);
                return Err(problem.with_header(header::CONNECTION, "close"));
            }
        };
        let step = self.received / UPLOAD_PROGRESS_BYTES;
        self.received += chunk.len() as u64;
        self.waited += begun.elapsed();
        if self.received / UPLOAD_PROGRESS_BYTES > step {
            self.waited = Duration::ZERO;
        }
        if self.received > self.limit {
            let detail = format!(
                "Expected a body of at most {} bytes. The limit follows from documents.maxSize",
                self.limit
            );
            return Err(Problem::of_http(StatusCode::PAYLOAD_TOO_LARGE, detail));
        }
        self.parser.push(chunk);
        Ok(())
    }
}
