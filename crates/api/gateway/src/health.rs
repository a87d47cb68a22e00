//! The standard health service: reports SERVING from the first accepted connection until the
//! gateway is told to stop.

use std::future::ready;
use std::sync::Arc;

use futures::stream::BoxStream;
use futures::{StreamExt, stream};
use tokio::sync::{Semaphore, watch};
use tonic::{Request, Response, Status};

use crate::grpc::{Call, Running};
use crate::limits::{HEALTH_REQUEST_BYTES_MAX, HEALTH_WATCHERS_MAX};
use crate::proto::health::health_check_response::ServingStatus;
use crate::proto::health::{HealthCheckRequest, HealthCheckResponse};
use crate::rpc;

pub const SERVICE: &str = "grpc.health.v1.Health";

/// The known services; the empty name stands for the whole server.
const SERVICES: [&str; 2] = ["", rpc::SERVICE];

/// The health service.
#[derive(Debug)]
pub struct HealthCalls {
    stopped: watch::Receiver<bool>,
    /// Limits the number of watching clients, since they need no authentication.
    watchers: Arc<Semaphore>,
}

impl HealthCalls {
    pub fn new(stopped: watch::Receiver<bool>) -> HealthCalls {
        HealthCalls {
            stopped,
            watchers: Arc::new(Semaphore::new(HEALTH_WATCHERS_MAX)),
        }
    }
}

fn response(status: ServingStatus) -> HealthCheckResponse {
    HealthCheckResponse {
        status: status as i32,
    }
}

fn of_stopped(stopped: bool) -> HealthCheckResponse {
    response(if stopped {
        ServingStatus::NotServing
    } else {
        ServingStatus::Serving
    })
}

type Statuses = BoxStream<'static, Result<HealthCheckResponse, Status>>;

impl HealthCalls {
    /// Starts a call of this service.
    pub fn start<'a>(&'a self, call: Call<'a>) -> Running<'a> {
        let bytes_max = HEALTH_REQUEST_BYTES_MAX;
        match call.route().1 {
            "Check" => call.unary(bytes_max, |request| ready(self.check(request))),
            "Watch" => call.streaming(bytes_max, None, |request| ready(self.watch(request))),
            _ => call.refuse(Status::unimplemented("The service has no such method")),
        }
    }

    fn check(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<HealthCheckResponse>, Status> {
        let service = &request.get_ref().service;
        if !SERVICES.contains(&service.as_str()) {
            return Err(Status::not_found(format!(
                "There is no service '{service}'"
            )));
        }
        Ok(Response::new(of_stopped(*self.stopped.borrow())))
    }

    fn watch(&self, request: Request<HealthCheckRequest>) -> Result<Response<Statuses>, Status> {
        let Ok(place) = Arc::clone(&self.watchers).try_acquire_owned() else {
            return Err(Status::resource_exhausted(format!(
                "{HEALTH_WATCHERS_MAX} calls watch the health of this gateway, as many as may; use Check"
            )));
        };
        let known = SERVICES.contains(&request.get_ref().service.as_str());
        let first = if known {
            of_stopped(*self.stopped.borrow())
        } else {
            response(ServingStatus::ServiceUnknown)
        };
        let mut stopped = self.stopped.clone();
        // The protocol keeps the stream open for unknown services too. Both kinds of stream end
        // with the gateway.
        let last = async move {
            // An error means that the gateway is gone, which is a stop as well.
            let _ = stopped.wait_for(|stopped| *stopped).await;
            drop(place);
            known.then_some(Ok(of_stopped(true)))
        };
        let last = stream::once(last).filter_map(ready);
        let statuses = stream::iter([Ok(first)]).chain(last);
        Ok(Response::new(Box::pin(statuses)))
    }
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;

    #[tokio::test]
    async fn health_watches_are_limited_and_checks_are_not() {
        let (_stop, stopped) = watch::channel(false);
        let health = HealthCalls::new(stopped);
        let request = || Request::new(HealthCheckRequest::default());
        let mut watching = Vec::new();
        for _ in 0..HEALTH_WATCHERS_MAX {
            watching.push(health.watch(request()).unwrap().into_inner());
        }
        let refused = health.watch(request()).err().unwrap();
        assert_eq!(refused.code(), Code::ResourceExhausted);
        let checked = health.check(request()).unwrap().into_inner();
        assert_eq!(checked.status(), ServingStatus::Serving);
        let mut one = watching.pop().unwrap();
        assert!(one.next().await.is_some(), "the status at present");
        drop(one);
        assert!(health.watch(request()).is_ok());
    }
}
