//! The measured calls over HTTP/1.1 and JSON: start an instance, get jobs, complete a job.
//!
//! A refused call has the status that gRPC has for the same reason, so that both APIs are treated
//! alike.

use http_body_util::{BodyExt, Full};
use hyper::body::Bytes;
use hyper::{Method, Request, StatusCode, header};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use serde::Deserialize;
use serde_json::json;
use serde_json::value::RawValue;
use tokio::sync::Semaphore;
use tonic::{Code, Status};

/// Calls under way at once, besides those that wait for jobs: a connection of HTTP/1.1 carries one
/// at a time, and clients have pools of about this size.
const CALLS_MAX: usize = 100;

/// A client of the REST API, with a pool of connections.
pub struct Rest {
    address: String,
    client: Client<HttpConnector, Full<Bytes>>,
    calls: Semaphore,
    authorization: Option<String>,
}

/// A job for a worker.
#[derive(Debug, PartialEq, Eq)]
pub struct Job {
    /// Its key, as paths have it.
    pub key: String,
    /// The id of its task.
    pub element_id: String,
    /// The variables of its instance, as JSON.
    pub variables: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Created {
    process_instance_key: String,
}

#[derive(Deserialize)]
struct Activated<'a> {
    #[serde(borrow)]
    jobs: Vec<ActivatedJob<'a>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ActivatedJob<'a> {
    job_key: String,
    element_id: String,
    #[serde(borrow)]
    variables: &'a RawValue,
}

impl Rest {
    /// A client for the API at an address such as `http://127.0.0.1:8080`.
    pub fn new(address: String) -> Rest {
        let mut connector = HttpConnector::new();
        connector.set_nodelay(true);
        Rest {
            address,
            client: Client::builder(TokioExecutor::new()).build(connector),
            calls: Semaphore::new(CALLS_MAX),
            authorization: None,
        }
    }

    /// Sends this `authorization` header with every request.
    pub fn authorized(mut self, header: String) -> Rest {
        self.authorization = Some(header);
        self
    }

    /// Starts an instance of the latest version; `variables` is a JSON object or empty.
    pub async fn start(&self, process: &str, variables: &str) -> Result<i64, Status> {
        let variables = if variables.is_empty() {
            "{}"
        } else {
            variables
        };
        let body = format!(r#"{{"processDefinitionId":"{process}","variables":{variables}}}"#);
        let answer = self.call("/process-instances", body).await?;
        let created: Created = read(&answer)?;
        let key = created.process_instance_key.parse();
        key.map_err(|_| Status::internal("the key of a new instance is no number"))
    }

    /// Gets at most `count` jobs of a type, and waits if there are none.
    pub async fn activate(
        &self,
        kind: &str,
        count: i32,
        variables: &[&str],
        (timeout, wait): (i64, i64),
    ) -> Result<Vec<Job>, Status> {
        let body = json!({
            "type": kind, "worker": "load", "timeout": timeout, "maxJobsToActivate": count, "requestTimeout": wait,
            "fetchVariable": variables,
        });
        let answer = self
            .send(Method::POST, "/jobs/activation", body.to_string())
            .await?;
        jobs(&answer)
    }

    /// Completes a job without variables.
    pub async fn complete(&self, job: &str) -> Result<(), Status> {
        let path = format!("/jobs/{job}/completion");
        self.call(&path, "{}".to_owned()).await.map(|_| ())
    }

    /// Posts to a path below `/v2`.
    pub async fn call(&self, path: &str, body: String) -> Result<Bytes, Status> {
        self.in_turn(Method::POST, path, body).await
    }

    /// Sends a PUT without a body.
    pub async fn put(&self, path: &str) -> Result<Bytes, Status> {
        self.in_turn(Method::PUT, path, String::new()).await
    }

    /// Sends a GET request.
    pub async fn get(&self, path: &str) -> Result<Bytes, Status> {
        self.in_turn(Method::GET, path, String::new()).await
    }

    async fn in_turn(&self, method: Method, path: &str, body: String) -> Result<Bytes, Status> {
        let place = self.calls.acquire().await;
        let _place = place.map_err(|_| Status::cancelled("the run has ended"))?;
        self.send(method, path, body).await
    }

    async fn send(&self, method: Method, path: &str, body: String) -> Result<Bytes, Status> {
        let product = concat!("skep-load/", env!("CARGO_PKG_VERSION"));
        let mut request = Request::builder()
            .method(method)
            .header(header::USER_AGENT, product);
        if let Some(value) = &self.authorization {
            request = request.header(header::AUTHORIZATION, value);
        }
        let request = request
            .uri(format!("{}/v2{path}", self.address))
            .header(header::CONTENT_TYPE, "application/json")
            .body(Full::from(body))
            .map_err(|error| Status::invalid_argument(error.to_string()))?;
        let lost = |error: String| Status::unavailable(error);
        let answer = self.client.request(request).await;
        let answer = answer.map_err(|error| lost(error.to_string()))?;
        let status = answer.status();
        let body = answer.into_body().collect().await;
        let body = body.map_err(|error| lost(error.to_string()))?.to_bytes();
        match status.is_success() {
            true => Ok(body),
            false => Err(refusal(status, &body)),
        }
    }
}

fn read<'a, T: Deserialize<'a>>(answer: &'a [u8]) -> Result<T, Status> {
    serde_json::from_slice(answer).map_err(|error| Status::internal(error.to_string()))
}

fn jobs(answer: &[u8]) -> Result<Vec<Job>, Status> {
    let Activated { jobs } = read(answer)?;
    let jobs = jobs.into_iter().map(|job| Job {
        key: job.job_key,
        element_id: job.element_id,
        variables: job.variables.get().to_owned(),
    });
    Ok(jobs.collect())
}

/// The status that a refused call would have in gRPC, as far as the load treats it differently.
fn refusal(status: StatusCode, problem: &[u8]) -> Status {
    let text = String::from_utf8_lossy(problem);
    let code = match status {
        StatusCode::SERVICE_UNAVAILABLE if text.contains("RESOURCE_EXHAUSTED") => {
            Code::ResourceExhausted
        }
        StatusCode::SERVICE_UNAVAILABLE => Code::Unavailable,
        StatusCode::BAD_GATEWAY => Code::Aborted,
        StatusCode::NOT_FOUND => Code::NotFound,
        _ => Code::Unknown,
    };
    Status::new(code, format!("{status}: {text}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jobs_keep_their_variables_as_they_are() {
        let answer =
            br#"{"jobs":[{"jobKey":"7","variables":{"planned":1.50},"elementId":"a","retries":3}]}"#;
        let job = Job {
            key: "7".to_owned(),
            element_id: "a".to_owned(),
            variables: r#"{"planned":1.50}"#.to_owned(),
        };
        assert_eq!(jobs(answer).ok(), Some(vec![job]));
        assert_eq!(jobs(br#"{"jobs":[]}"#).ok(), Some(Vec::new()));
    }

    #[test]
    fn backpressure_is_told_from_other_refusals() {
        let problem = br#"{"title":"RESOURCE_EXHAUSTED","status":503}"#;
        let of = |status, problem: &[u8]| refusal(status, problem).code();
        let busy = StatusCode::SERVICE_UNAVAILABLE;
        assert_eq!(of(busy, problem), Code::ResourceExhausted);
        assert_eq!(of(busy, b"{}"), Code::Unavailable);
        assert_eq!(of(StatusCode::NOT_FOUND, b""), Code::NotFound);
    }
}
