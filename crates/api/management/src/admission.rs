//! Limits the size, rate, concurrency and duration of requests.

use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::{Body, Bytes, to_bytes};
use axum::http::{Method, StatusCode};
use axum::response::Response as HttpResponse;
use futures::future::BoxFuture;
use skep_admin::orders::Order;
use skep_admin::{Admin, Reply, Request, RequestError, Response, RestoreStep};
use skep_system::rate::{Bucket, Rate};
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::responses::message;

/// Largest body: requests about backups contain only a number.
pub(crate) const BODY_BYTES_MAX: usize = 16 << 10;

/// Concurrent requests about partitions and backups, and as many about loggers; more are refused.
/// No client needs as many.
pub(crate) const REQUESTS_MAX: usize = 64;

/// Rate of these requests: far higher than a waiting operator needs, and low enough not to slow
/// down partitions.
const REQUESTS: Rate = Rate::new(100, 500);

/// Least timeout of a request that checks an in-place restore. The check reads the store for as long
/// as its latency and size require, and raising the configured timeout would need a restart.
const RESTORE_CHECK_TIMEOUT: Duration = Duration::from_secs(5 * 60);

/// The time that a request gets even if the configured timeout is shorter.
pub(crate) fn least_timeout(request: &Request) -> Duration {
    match request {
        Request::CheckRestore(_)
        | Request::StartRestore(_)
        | Request::RestoreStep(RestoreStep {
            order: Order::Check { .. },
        }) => RESTORE_CHECK_TIMEOUT,
        _ => Duration::ZERO,
    }
}

/// The same for an HTTP request.
pub(crate) fn least_http_timeout(method: &Method, path: &str) -> Duration {
    match (method, path) {
        (&Method::POST, "/v2/restore") => RESTORE_CHECK_TIMEOUT,
        _ => Duration::ZERO,
    }
}

/// Reads a body, or returns the response that refuses it.
pub async fn read_body(body: Body) -> Result<Bytes, Box<HttpResponse>> {
    to_bytes(body, BODY_BYTES_MAX).await.map_err(|_| {
        let text = format!("A body of more than {BODY_BYTES_MAX} bytes is not read");
        Box::new(message(StatusCode::PAYLOAD_TOO_LARGE, &text))
    })
}

/// The rate and concurrency limits of one group of requests.
pub struct Admission {
    places: Semaphore,
    rate: Bucket,
}

impl Default for Admission {
    fn default() -> Admission {
        Admission {
            places: Semaphore::new(REQUESTS_MAX),
            rate: Bucket::new(REQUESTS, Instant::now()),
        }
    }
}

impl Admission {
    /// Admits a request, which holds the permit until it is answered.
    pub fn admit(&self) -> Reply<SemaphorePermit<'_>> {
        if !self.rate.take(Instant::now()) {
            let text = "There are too many requests in this second; try again later";
            return Err(RequestError::RateLimited(text.to_owned()).in_transport());
        }
        self.places.try_acquire().map_err(|_| {
            let text = format!("More than {REQUESTS_MAX} requests are being answered; try again");
            RequestError::Exhausted(text).in_transport()
        })
    }
}

/// Abandons a request after the timeout.
pub async fn within<T>(timeout: Duration, request: impl Future<Output = T>) -> Reply<T> {
    tokio::time::timeout(timeout, request).await.map_err(|_| {
        let text = format!(
            "No answer within {timeout:?}; look at /actuator/partitions and at the backup store"
        );
        RequestError::timed_out(&text).in_transport()
    })
}

/// The admin service for the REST API and other nodes. Its limits are separate from those of the
/// management port, so that clients cannot lock operators out.
pub struct LimitedAdmin {
    /// The service.
    pub admin: Arc<dyn Admin>,
    /// Its limits.
    pub admission: Admission,
    /// Timeout of a request.
    pub timeout: Duration,
}

impl Admin for LimitedAdmin {
    fn execute(&self, request: Request) -> BoxFuture<'_, Reply<Response>> {
        Box::pin(async move {
            // Any reader of jobs causes these, and must not use up the operators' rate.
            if matches!(request, Request::ListPollers(_) | Request::ReportPollers(_)) {
                return self.admin.execute(request).await;
            }
            let _permit = self.admission.admit()?;
            let timeout = self.timeout.max(least_timeout(&request));
            within(timeout, self.admin.execute(request)).await?
        })
    }
}
