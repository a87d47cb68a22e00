//! The paths of the management API, and their limits.

pub(crate) mod guard;

use std::future::Future;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::extract::{DefaultBodyLimit, Request, State};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use skep_admin::Admin;
use skep_admin::audit::Auditor;
use skep_tls::Listener;
use tower::ServiceExt;

use crate::admission::{Admission, BODY_BYTES_MAX, LimitedAdmin, least_http_timeout, within};
use crate::audit::{LateAuditor, audited};
use crate::endpoints::{Endpoint, Exposure, ROUTES};
use crate::health::{self, HealthNow, MetricsNow};
use crate::link::{Answered, Asked, Link};
use crate::permissions::{Callers, LateCallers, enforce};
use crate::remote::{self, Remote, remote_admin};
use crate::responses::{failed, nothing};
use crate::{Loggers, Node, loggers};

/// The management API of a node. Clones share their state.
#[derive(Clone)]
pub struct Api {
    router: Router,
    /// Further paths that are served at the same ports.
    beside: Arc<OnceLock<Router>>,
    callers: LateCallers,
    auditor: LateAuditor,
    admin: Arc<dyn Admin>,
    exposure: Exposure,
}

impl Api {
    /// Creates the API of a broker.
    pub fn of_broker(
        node: Arc<dyn Node>,
        admin: Arc<dyn Admin>,
        loggers: Arc<dyn Loggers>,
        exposure: &Exposure,
        timeout: Duration,
    ) -> Api {
        let (mut routes, auditor) = (Router::new(), LateAuditor::default());
        for route in ROUTES.iter().filter(|route| route.is_exposed(exposure)) {
            routes = routes.route(
                route.path,
                route.handlers(audited(Arc::clone(&admin), &auditor)),
            );
        }
        let router = of_process(exposure, node, loggers).merge(limited(routes));
        let admin = LimitedAdmin {
            admin,
            admission: Admission::default(),
            timeout,
        };
        Api::new(bounded(router, timeout), Arc::new(admin), exposure, auditor)
    }

    /// Creates the API of a standalone gateway, which uses the admin service of any broker.
    pub fn of_gateway(
        node: Arc<dyn Node>,
        link: Arc<dyn Link>,
        loggers: Arc<dyn Loggers>,
        exposure: &Exposure,
        timeout: Duration,
    ) -> Api {
        let exposed = ROUTES.iter().filter(|route| route.is_exposed(exposure));
        let (mut routes, auditor) = (Router::new(), LateAuditor::default());
        for route in exposed.filter(|route| route.is_forwarded) {
            let admin = Arc::new(Remote {
                link: Arc::clone(&link),
                endpoint: route.required_of_broker(),
            });
            routes = routes.route(route.path, route.handlers(audited(admin, &auditor)));
        }
        let router = of_process(exposure, node, loggers).merge(limited(routes));
        Api::new(
            bounded(router, timeout),
            remote_admin(link),
            exposure,
            auditor,
        )
    }

    fn new(
        router: Router,
        admin: Arc<dyn Admin>,
        exposure: &Exposure,
        auditor: LateAuditor,
    ) -> Api {
        Api {
            auditor,
            router,
            beside: Arc::default(),
            callers: Arc::default(),
            admin,
            exposure: exposure.clone(),
        }
    }

    /// Serves these paths too from now on. Only the first call has an effect.
    pub fn serve_beside(&self, router: Router) {
        let _ = self.beside.set(router);
    }

    /// The same API without the further paths, for a port that must not serve them.
    pub fn alone(&self) -> Api {
        Api {
            beside: Arc::default(),
            ..self.clone()
        }
    }

    /// Checks permissions with these callers from now on. Only the first call has an effect.
    pub fn admit(&self, callers: Box<dyn Callers>) {
        let _ = self.callers.set(callers);
    }

    /// Records the operations of operators from now on. Only the first call has an effect.
    pub fn audit(&self, auditor: Arc<dyn Auditor>) {
        let _ = self.auditor.set(auditor);
    }

    /// Leaves the node's problems out of health responses.
    pub fn without_health_details(mut self) -> Api {
        self.router = self.router.layer(Extension(health::HideDetails));
        self
    }

    /// Answers a request that another node has forwarded.
    pub async fn answer(&self, asked: Asked) -> Answered {
        remote::answer(&*self.admin, &self.exposure, &asked).await
    }

    /// The admin service for this node's REST API, whichever endpoints are exposed.
    pub fn admin(&self) -> Arc<dyn Admin> {
        Arc::clone(&self.admin)
    }
}

/// Serves until `shutdown` completes, and then until open requests have ended or the grace period
/// is over. Handlers of the further paths find the result of `client` for the connection's address
/// among a request's extensions.
pub async fn serve<C: Clone + Send + Sync + 'static>(
    listener: Listener,
    api: Api,
    client: impl Fn(SocketAddr) -> C,
    shutdown: impl Future<Output = ()>,
) {
    let beside = api.beside;
    let router = api.router.fallback(move |request: Request| async move {
        match beside.get().cloned() {
            Some(router) => router.oneshot(request).await.into_response(),
            None => nothing().await,
        }
    });
    let router = router.layer(middleware::from_fn_with_state(api.callers, enforce));
    skep_tls::serve_http1(listener, router, client, shutdown).await;
}

/// Paths that every node has.
fn of_process(exposure: &Exposure, node: Arc<dyn Node>, loggers: Arc<dyn Loggers>) -> Router {
    let about = Arc::clone(&node);
    let active = health::active(Arc::clone(&node));
    let probed = Arc::clone(&node);
    let health: HealthNow = Arc::new(move || (probed.health(), probed.conditions()));
    let metrics: MetricsNow =
        Arc::new(move || health::condition_metric(&about.conditions()) + &about.metrics());
    let mut router = Router::new();
    if exposure.has(Endpoint::JobStreams) {
        let node = Arc::clone(&node);
        let list = axum::routing::get(async move || axum::Json(node.job_streams()));
        let refuse = axum::routing::any(crate::partitions::refuse_client_streams);
        router = router.merge(limited(
            Router::new()
                .route("/actuator/jobstreams/remote", list)
                .route("/actuator/jobstreams/client", refuse.clone())
                .route("/actuator/jobstreams", refuse),
        ));
    }
    if exposure.has(Endpoint::Health) {
        router = router.merge(health::routes(&health, node)).merge(active);
    }
    if exposure.has(Endpoint::Prometheus) {
        router = router.merge(health::metrics(&metrics));
    }
    if exposure.has(Endpoint::Loggers) {
        router = router.merge(limited(loggers::routes(loggers)));
    }
    router
}

/// Limits the number of concurrent requests and their rate.
async fn in_turn(State(limits): State<Arc<Admission>>, request: Request, next: Next) -> Response {
    match limits.admit() {
        Ok(_permit) => next.run(request).await,
        Err(error) => failed(&error),
    }
}

/// Limits requests that use partitions or the backup store, or change log levels. Health probes
/// have no limit.
fn limited(router: Router) -> Router {
    let limits = Arc::new(Admission::default());
    router.layer(middleware::from_fn_with_state(limits, in_turn))
}

fn bounded(router: Router, request_timeout: Duration) -> Router {
    router
        .fallback(nothing)
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .layer(middleware::from_fn_with_state(request_timeout, within_time))
}

/// Answers every request within the timeout.
async fn within_time(State(timeout): State<Duration>, request: Request, next: Next) -> Response {
    let timeout = timeout.max(least_http_timeout(request.method(), request.uri().path()));
    let response = within(timeout, next.run(request)).await;
    response.unwrap_or_else(|error| failed(&error))
}

#[cfg(test)]
mod tests;
