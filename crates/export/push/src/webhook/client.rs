//! Posts one batch at a time, and interprets the status.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::{Batch, BatchLimits, Blocking, Destination, SendError};
use bytes::{Bytes, BytesMut};
use http::{HeaderValue, Method, Request, StatusCode};
use http_body_util::{BodyExt, Full};
use skep_http_client::{Client, Connector, Error, ErrorKind, Proxies, ProxyUse, causes};
use skep_protocol::{Intent, PartitionId, RecordType};
use skep_system::clock::now_ms;

use crate::webhook::Endpoint;
use crate::webhook::limits::{BATCH_BYTES, CONNECT_TIMEOUT, DRAIN_TIMEOUT, RETRY_AFTER_MAX};

/// The client of one partition.
pub(crate) struct Webhook {
    endpoint: Arc<Endpoint>,
    partition: PartitionId,
    session: Option<(Client, Blocking)>,
    /// Its memory is used again once a request has ended.
    buffer: BytesMut,
    /// Whether the receiver has accepted a request of this process.
    is_verified: bool,
    /// Until when the receiver wants no request, and its last answer.
    paused: Option<(Instant, String)>,
}

/// The content of a request.
struct Message<'a> {
    id: String,
    /// In epoch milliseconds.
    timestamp: i64,
    /// JSON objects, separated by commas.
    records: &'a [u8],
}

impl Webhook {
    pub fn new(endpoint: Arc<Endpoint>, partition: PartitionId) -> Webhook {
        Webhook {
            endpoint,
            partition,
            session: None,
            buffer: BytesMut::new(),
            is_verified: false,
            paused: None,
        }
    }

    fn body(&mut self, message: &Message<'_>) -> Bytes {
        let time = jiff::Timestamp::from_millisecond(message.timestamp).unwrap_or_default();
        let head = format!(r#"{{"type":"skep.records","timestamp":"{time:.3}","data":["#);
        let parts = [head.as_bytes(), message.records, b"]}"];
        if message.records.len() > BATCH_BYTES {
            return parts.concat().into();
        }
        self.buffer.reserve(parts.iter().map(|it| it.len()).sum());
        for part in parts {
            self.buffer.extend_from_slice(part);
        }
        self.buffer.split().freeze()
    }

    fn post(&mut self, message: &Message<'_>) -> Result<(), SendError> {
        let body = self.body(message);
        let (endpoint, id) = (&*self.endpoint, &message.id);
        let bytes_max = endpoint.config.request_bytes_max;
        if body.len() > bytes_max {
            let reason = format!("maxRequestSize is {bytes_max} bytes. Raise it");
            return Err(SendError::TooLarge(reason));
        }
        if let Some((_, reason)) = self.paused.as_ref().filter(|it| Instant::now() < it.0) {
            return Err(SendError::Failed(reason.clone()));
        }
        let (client, runtime) = self.session.as_ref().expect("connected first");
        let answer = runtime.run(exchange(client, endpoint, id, &body));
        let (status, pause) = answer.map_err(|error| unanswered(&endpoint.name, &error))?;
        let result = interpret(&endpoint.name, status);
        if let (Err(SendError::Failed(reason)), Some(pause)) = (&result, pause) {
            self.paused = Some((Instant::now() + pause, reason.clone()));
        }
        result
    }
}

/// The pause that a `Retry-After` asks for, in seconds or with a date.
fn pause(retry_after: &str, now: jiff::Timestamp) -> Option<Duration> {
    let pause = match retry_after.trim().parse() {
        Ok(seconds) => Duration::from_secs(seconds),
        Err(_) => {
            let time = jiff::fmt::rfc2822::DateTimeParser::new().parse_timestamp(retry_after);
            now.duration_until(time.ok()?).try_into().ok()?
        }
    };
    Some(pause.min(RETRY_AFTER_MAX))
}

/// Returns the status, and the pause that the receiver asks for.
async fn exchange(
    client: &Client,
    endpoint: &Endpoint,
    id: &str,
    body: &Bytes,
) -> Result<(StatusCode, Option<Duration>), Error> {
    let seconds = now_ms() / 1000;
    let signature = endpoint.signer.sign(id, seconds, body);
    let mut request = Request::new(Full::new(body.clone()).map_err(io::Error::other).boxed());
    *request.method_mut() = Method::POST;
    *request.uri_mut() = endpoint.url.clone();
    let headers = request.headers_mut();
    headers.clone_from(&endpoint.headers);
    let value = |text: &str| HeaderValue::from_str(text).expect("it is printable ASCII");
    headers.insert("webhook-id", value(id));
    headers.insert("webhook-timestamp", seconds.into());
    headers.insert("webhook-signature", value(&signature));
    let (head, mut body) = client.stream(request).await?.into_parts();
    let drain = async { while let Some(Ok(_)) = body.frame().await {} };
    // The status alone decides, however long or broken the body is.
    let _ = tokio::time::timeout(DRAIN_TIMEOUT, drain).await;
    let now = jiff::Timestamp::from_millisecond(now_ms().cast_signed()).unwrap_or_default();
    let retry_after = head.headers.get(http::header::RETRY_AFTER);
    let pause = retry_after.and_then(|value| pause(value.to_str().ok()?, now));
    Ok((head.status, pause))
}

fn interpret(name: &str, status: StatusCode) -> Result<(), SendError> {
    let text = |advice| format!("the webhook at {name} answers {status}. {advice}");
    Err(SendError::Failed(text(match status.as_u16() {
        200..=299 => return Ok(()),
        413 => {
            return Err(SendError::TooLarge(text(
                "Raise its limit for request bodies",
            )));
        }
        300..=399 => "Redirects are not followed: set url to the final address",
        401 | 403 => "Check secret and headers, and that the clocks agree",
        404 | 405 | 410 => "Check url, or disable the exporter",
        408 | 429 | 500.. => "The exporter retries",
        _ => "Check secret and the receiver's log. No record is skipped: it must answer with 2xx",
    })))
}

fn unanswered(name: &str, error: &Error) -> SendError {
    let advice = match error.kind() {
        ErrorKind::Certificate => "For a private certificate authority, set certificatePath",
        ErrorKind::Timeout => "If it is only slow, raise requestTimeout or lower maxBatchSize",
        ErrorKind::Closed | ErrorKind::Interrupted => {
            "If it closes the connection on large requests, set maxRequestSize"
        }
        _ => "Check url, and that the receiver runs",
    };
    let reason = format!("the webhook at {name}: {}. {advice}", causes(error));
    match error.kind().is_disconnect() {
        true => SendError::Disconnected(reason),
        false => SendError::Failed(reason),
    }
}

impl Destination for Webhook {
    fn stream(&self, record_type: RecordType, intent: Intent) -> Option<usize> {
        let selection = &self.endpoint.selection;
        selection.wants(record_type, intent).then_some(0)
    }

    fn selects(&self, json: &[u8]) -> bool {
        self.endpoint.selection.wants_process(json)
    }

    fn limits(&self) -> BatchLimits {
        let config = &self.endpoint.config;
        BatchLimits {
            records: config.batch_records,
            bytes: BATCH_BYTES.min(config.request_bytes_max),
        }
    }

    fn connect(&mut self) -> Result<(), SendError> {
        // The file is read again, so that a renewed certificate needs no restart.
        let tls = self.endpoint.tls();
        let tls = tls.map_err(|error| SendError::Failed(error.to_string()))?;
        let connector = Connector::new(tls, Proxies::from_env(ProxyUse::Https), CONNECT_TIMEOUT);
        let client = Client::new(connector, self.endpoint.config.request_timeout);
        self.session = Some((client, Blocking::new()?));
        if !self.is_verified {
            // A wrong address or secret must show before the first selected record, which may be an
            // alert. Later attempts leave the receiver's rate limit to the records.
            let now = now_ms();
            self.post(&Message {
                id: format!("msg_{}_{now}", self.partition.0),
                timestamp: now.cast_signed(),
                records: b"",
            })?;
            self.is_verified = true;
        }
        Ok(())
    }

    fn send(&mut self, _stream: usize, batch: Batch<'_>) -> Result<(), SendError> {
        self.post(&Message {
            id: format!("msg_{}_{}", self.partition.0, batch.id()),
            timestamp: batch.timestamp(),
            records: batch.joined(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_after_is_read_in_both_forms_and_limited() {
        let now = "2027-01-03T10:00:00Z".parse().unwrap();
        for (text, seconds) in [
            ("30", Some(30)),
            ("Sun, 03 Jan 2027 10:01:00 GMT", Some(60)),
            ("Sun, 03 Jan 2027 09:00:00 GMT", None),
            ("86400", Some(RETRY_AFTER_MAX.as_secs())),
            ("soon", None),
        ] {
            assert_eq!(pause(text, now), seconds.map(Duration::from_secs), "{text}");
        }
    }
}
