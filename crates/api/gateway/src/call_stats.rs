//! Counts gRPC calls and REST requests and measures their duration, by method or route and status,
//! without locks. Also counts the refusals of rate limits.

use std::array::from_fn;
use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use antidote::Mutex;
use axum::http::StatusCode;
use skep_protocol::Tenant;
use skep_system::histogram::{Bounds, Histogram, Seen};
use tonic::Code;

use crate::job_streams::StreamListing;
use crate::limits::RATE_LIMITED_TENANTS_MAX;
use crate::pollers::Pollers;
use crate::rpc::CALLS;
use crate::skipped_workers::SkippedWorkers;

/// All methods, and one more for unknown ones.
const METHODS: usize = CALLS.len() + 1;

const CODES: [&str; 17] = [
    "OK",
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
];

const TOOK: Bounds = Bounds::of_micros(&[
    1_000, 2_000, 5_000, 10_000, 20_000, 50_000, 100_000, 200_000, 500_000, 1_000_000, 2_000_000,
    5_000_000, 10_000_000,
]);

/// Statuses of REST answers; others are counted under the last one.
const STATUSES: [u16; 20] = [
    200, 201, 204, 207, 400, 401, 403, 404, 405, 406, 408, 409, 413, 415, 429, 501, 502, 503, 504,
    500,
];

/// The calls of one gateway.
#[derive(Debug)]
pub struct CallStats {
    calls: [[Histogram; CODES.len()]; METHODS],
    /// By route in the table, and one more for unknown paths. Most combinations never occur.
    requests: OnceLock<(Vec<RouteName>, Vec<RouteCounts>)>,
    rate_limited: Mutex<BTreeMap<Tenant, u64>>,
    pub skipped: SkippedWorkers,
    /// The workers that ask for jobs.
    pub pollers: Pollers,
    /// The open job streams.
    pub streams: StreamListing,
}

/// The method and the path of a REST route.
pub type RouteName = (&'static str, String);

/// The requests to one route, by status.
type RouteCounts = [OnceLock<Box<Histogram>>; STATUSES.len()];

impl Default for CallStats {
    fn default() -> CallStats {
        CallStats {
            calls: from_fn(|_| from_fn(|_| Histogram::new(TOOK))),
            requests: OnceLock::new(),
            rate_limited: Mutex::default(),
            skipped: SkippedWorkers::default(),
            pollers: Pollers::default(),
            streams: StreamListing::default(),
        }
    }
}

/// REST requests to one route that were answered with one status.
#[derive(Debug, Clone, PartialEq)]
pub struct RequestsSeen {
    /// The HTTP method.
    pub method: &'static str,
    /// The path, with names of its parameters instead of values.
    pub path: String,
    /// The status.
    pub status: u16,
    /// Their number and durations.
    pub took: Seen,
}

/// Calls of one method that ended with one status.
#[derive(Debug, Clone, PartialEq)]
pub struct CallsSeen {
    /// The method.
    pub method: &'static str,
    /// The status.
    pub status: &'static str,
    /// Their number and durations.
    pub took: Seen,
}

/// A call in progress.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Begun {
    method: usize,
    at: Instant,
}

impl CallStats {
    /// Starts measuring a call; `path` is its HTTP path.
    pub(crate) fn begin(path: &str) -> Begun {
        let name = path.rsplit('/').next().unwrap_or_default();
        let method = CALLS.iter().position(|(method, _)| *method == name);
        Begun {
            method: method.unwrap_or(CALLS.len()),
            at: Instant::now(),
        }
    }

    /// Counts an answered call.
    pub(crate) fn end(&self, begun: Begun, code: Code) {
        self.count(begun.method, code, begun.at.elapsed());
    }

    fn count(&self, method: usize, code: Code, took: Duration) {
        self.calls[method][code as usize].observe(took);
    }

    /// Counts an answered REST request by the place of its route in the table; `None` if there is
    /// no such route.
    pub fn end_request(
        &self,
        table: fn() -> Vec<RouteName>,
        route: Option<usize>,
        status: StatusCode,
        took: Duration,
    ) {
        let status = STATUSES.iter().position(|one| *one == status.as_u16());
        let (table, requests) = self.requests.get_or_init(|| {
            let table = table();
            let counts = (0..=table.len()).map(|_| Default::default()).collect();
            (table, counts)
        });
        let of_route = &requests[route.unwrap_or(table.len())];
        let histogram = &of_route[status.unwrap_or(STATUSES.len() - 1)];
        histogram
            .get_or_init(|| Box::new(Histogram::new(TOOK)))
            .observe(took);
    }

    pub(crate) fn count_rate_limited(&self, tenant: &Tenant) {
        let mut counts = self.rate_limited.lock();
        if counts.len() > RATE_LIMITED_TENANTS_MAX {
            counts.clear();
        }
        *counts.entry(tenant.clone()).or_default() += 1;
    }

    /// The number of requests that each tenant's rate limit has refused.
    pub fn rate_limited(&self) -> BTreeMap<Tenant, u64> {
        self.rate_limited.lock().clone()
    }

    /// The number of activations that have skipped jobs for lack of a permission.
    pub fn skipping_activations(&self) -> u64 {
        self.skipped.activations()
    }

    /// All counts of REST requests.
    pub fn requests_seen(&self) -> Vec<RequestsSeen> {
        let mut seen = Vec::new();
        let Some((table, requests)) = self.requests.get() else {
            return seen;
        };
        for (place, of_route) in requests.iter().enumerate() {
            let route = table.get(place);
            for (histogram, status) in of_route.iter().zip(STATUSES) {
                if let Some(histogram) = histogram.get() {
                    seen.push(RequestsSeen {
                        method: route.map_or("UNKNOWN", |route| route.0),
                        path: route.map_or_else(|| "/**".to_owned(), |route| route.1.clone()),
                        status,
                        took: histogram.seen(),
                    });
                }
            }
        }
        seen
    }

    /// All counts, without combinations of method and status that never occurred.
    pub fn seen(&self) -> Vec<CallsSeen> {
        let all = self
            .calls
            .iter()
            .zip(CALLS.iter().map(|(method, _)| *method).chain(["unknown"]))
            .flat_map(|(of_method, method)| {
                let of_method = of_method.iter().zip(CODES);
                of_method.map(move |(histogram, status)| CallsSeen {
                    method,
                    status,
                    took: histogram.seen(),
                })
            });
        all.filter(|seen| seen.took.count > 0).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_are_counted_by_name_by_end_and_by_time() {
        let stats = CallStats::default();
        assert_eq!(stats.seen(), []);
        let complete = CallStats::begin("/gateway_protocol.Gateway/CompleteJob");
        for millis in [0, 1, 3, 20_000] {
            stats.count(complete.method, Code::Ok, Duration::from_millis(millis));
        }
        stats.end(CallStats::begin("/else/Nothing"), Code::Unimplemented);
        let seen = stats.seen();
        assert_eq!(seen.len(), 2);
        assert_eq!((seen[0].method, seen[0].status), ("CompleteJob", "OK"));
        let took = &seen[0].took;
        assert_eq!((took.count, took.seconds), (4, 20.004));
        let filled: Vec<(f64, u64)> = took.buckets.clone();
        let filled: Vec<_> = filled.into_iter().filter(|(_, count)| *count > 0).collect();
        assert_eq!(filled, [(0.001, 2), (0.005, 1), (f64::INFINITY, 1)]);
        assert_eq!(
            (seen[1].method, seen[1].status),
            ("unknown", "UNIMPLEMENTED")
        );
    }

    #[test]
    fn requests_are_counted_by_route_and_status() {
        let stats = CallStats::default();
        let table = || vec![("POST", "/v2/jobs/activation".to_owned())];
        let activation = Some(0);
        stats.end_request(table, activation, StatusCode::OK, Duration::from_millis(3));
        stats.end_request(table, None, StatusCode::IM_A_TEAPOT, Duration::ZERO);
        let seen = stats.requests_seen();
        let seen = seen
            .iter()
            .map(|one| (one.method, &*one.path, one.status, one.took.count));
        let expected = [
            ("POST", "/v2/jobs/activation", 200, 1),
            ("UNKNOWN", "/**", 500, 1),
        ];
        assert_eq!(seen.collect::<Vec<_>>(), expected);
    }
}
