//! The paths of the management API, and their limits.

mod guard;

use std::future::Future;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use serde_json::{Value, json};
use skep_rate::{Bucket, Rate};
use skep_tls::Listener;
use tokio::sync::Semaphore;
use tower::ServiceExt;

use crate::endpoints::{Endpoint, Exposure, ROUTES};
use crate::health::{self, HealthNow, MetricsNow};
use crate::relay::{self, Answered, Asked, GatewayNode};
use crate::{ForClients, Loggers, Node, clients, loggers};

/// Largest body: requests about backups contain only a number.
pub(crate) const BODY_BYTES_MAX: usize = 16 << 10;

/// Concurrent requests about partitions and backups, and as many about loggers; more are refused.
/// No client needs as many.
const REQUESTS_MAX: usize = 64;

/// Rate of these requests: far higher than a waiting operator needs, and low enough not to slow
/// down partitions.
const REQUESTS: Rate = Rate::new(100, 500);

/// Spring has a media type of its own, which 8.1 uses unless the client asks for plain JSON. Both
/// are JSON.
const JSON: &str = "application/json";

/// State shared by all handlers.
pub struct Shared {
    /// The node.
    pub node: Arc<dyn Node>,
    /// Timeout of a request.
    pub request_timeout: Duration,
}

impl Shared {
    /// Timeout of the backup store if there is an answer without it.
    pub fn store_timeout(&self) -> Duration {
        self.request_timeout / 2
    }
}

/// The management API of a node. Clones share their state.
#[derive(Clone)]
pub struct Api {
    router: Router,
    /// Further paths that are served at the same ports.
    beside: Arc<OnceLock<Router>>,
    clients: ForClients,
}

impl Api {
    /// Creates the API of a broker.
    pub fn of_broker(
        node: Arc<dyn Node>,
        loggers: Arc<dyn Loggers>,
        exposure: &Exposure,
        request_timeout: Duration,
    ) -> Api {
        let shared = Arc::new(Shared {
            node: Arc::clone(&node),
            request_timeout,
        });
        let clients = limited(clients::routes()).with_state(Arc::clone(&shared));
        let clients = ForClients::Broker(bounded(clients, request_timeout));
        let of_replicas = limited(of_replicas(exposure)).with_state(shared);
        let about = Arc::clone(&node);
        let health = Arc::new(move || (node.health(), node.problems()));
        let metrics = Arc::new(move || about.metrics());
        let router = of_process(exposure, health, metrics, loggers).merge(of_replicas);
        Api::new(bounded(router, request_timeout), clients)
    }

    /// Creates the API of a standalone gateway, which forwards requests about partitions and
    /// backups to a broker.
    pub fn of_gateway(
        node: Arc<dyn GatewayNode>,
        loggers: Arc<dyn Loggers>,
        exposure: &Exposure,
        request_timeout: Duration,
    ) -> Api {
        let relayed = limited(relay::routes(exposure)).with_state(Arc::clone(&node));
        let clients = ForClients::Gateway(Arc::clone(&node));
        let about = Arc::clone(&node);
        let health = Arc::new(move || (node.health(), node.problems()));
        let metrics = Arc::new(move || about.metrics());
        let router = of_process(exposure, health, metrics, loggers).merge(relayed);
        Api::new(bounded(router, request_timeout), clients)
    }

    fn new(router: Router, clients: ForClients) -> Api {
        Api {
            router,
            beside: Arc::default(),
            clients,
        }
    }

    /// Serves these paths too from now on. Only the first call has an effect.
    pub fn serve_beside(&self, router: Router) {
        let _ = self.beside.set(router);
    }

    /// The same API without the further paths, for a port that must not serve them.
    pub fn alone(&self) -> Api {
        Api::new(self.router.clone(), self.clients.clone())
    }

    /// Leaves the node's problems out of health responses.
    pub fn without_health_details(mut self) -> Api {
        self.router = self.router.layer(Extension(health::HideDetails));
        self
    }

    /// Answers a request that another node has forwarded.
    pub async fn answer(&self, asked: Asked) -> Answered {
        match asked.target.starts_with(clients::BEGINNING) {
            true => self.clients.answer(asked).await,
            false => relay::answer(self.router.clone(), asked).await,
        }
    }

    /// What answers the clients of this node's REST API.
    pub fn for_clients(&self) -> ForClients {
        self.clients.clone()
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
    skep_tls::serve_http1(listener, router, client, shutdown).await;
}

async fn nothing() -> Response {
    json_response(
        StatusCode::NOT_FOUND,
        &json!({"message": "There is nothing at this path"}),
    )
}

/// Paths that every node has.
fn of_process(
    exposure: &Exposure,
    health: HealthNow,
    metrics: MetricsNow,
    loggers: Arc<dyn Loggers>,
) -> Router {
    let mut router = Router::new();
    if exposure.has(Endpoint::Health) {
        router = router.merge(health::routes(&health));
    }
    if exposure.has(Endpoint::Prometheus) {
        router = router.merge(health::metrics(&metrics));
    }
    if exposure.has(Endpoint::Loggers) {
        router = router.merge(limited(loggers::routes(loggers)));
    }
    router
}

/// Paths that only brokers have.
fn of_replicas(exposure: &Exposure) -> Router<Arc<Shared>> {
    let exposed = ROUTES.iter().filter(|route| route.is_exposed(exposure));
    exposed.fold(Router::new(), |router, route| {
        router.route(route.path, (route.methods)())
    })
}

/// Limits for the requests of one node.
struct Turns {
    places: Semaphore,
    rate: Bucket,
}

/// Limits the number of concurrent requests and their rate.
async fn in_turn(State(turns): State<Arc<Turns>>, request: Request, next: Next) -> Response {
    if !turns.rate.take(Instant::now()) {
        let text = "There are too many requests in this second; try again later";
        return json_response(StatusCode::TOO_MANY_REQUESTS, &json!({"message": text}));
    }
    let Ok(_place) = turns.places.try_acquire() else {
        let text = format!("More than {REQUESTS_MAX} requests are being answered; try again");
        return json_response(StatusCode::SERVICE_UNAVAILABLE, &json!({"message": text}));
    };
    next.run(request).await
}

/// Limits requests that use partitions or the backup store, or change log levels. Health probes
/// have no limit.
fn limited<S: Clone + Send + Sync + 'static>(router: Router<S>) -> Router<S> {
    let turns = Arc::new(Turns {
        places: Semaphore::new(REQUESTS_MAX),
        rate: Bucket::new(REQUESTS, Instant::now()),
    });
    router.layer(middleware::from_fn_with_state(turns, in_turn))
}

fn bounded(router: Router, request_timeout: Duration) -> Router {
    router
        .fallback(nothing)
        .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
        .layer(middleware::from_fn_with_state(request_timeout, within_time))
}

/// Answers every request within the timeout.
async fn within_time(State(timeout): State<Duration>, request: Request, next: Next) -> Response {
    match tokio::time::timeout(timeout, next.run(request)).await {
        Ok(response) => response,
        Err(_) => json_response(
            StatusCode::GATEWAY_TIMEOUT,
            &json!({"message": format!("Request from gateway to broker timed out. No answer within {:?}; look at /actuator/partitions and at the backup store", timeout)}),
        ),
    }
}

pub(crate) fn json_response(status: StatusCode, body: &Value) -> Response {
    (status, [(header::CONTENT_TYPE, JSON)], body.to_string()).into_response()
}

#[cfg(test)]
mod tests;
