//! The gRPC server: services, admission of calls, start and stop.

use std::future::ready;
use std::sync::Arc;

use futures::future::BoxFuture;
use http::HeaderMap;
use skep_admin::introduction::{self, ApiKind};
use skep_dispatch::Brokers;
use skep_tls::{Accepted, Listener};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tonic::{Request, Response, Status};
use tracing::{debug, info, warn};

use crate::access::Caller;
use crate::commands::Gateway;
use crate::config::GatewayConfig;
use crate::failure::Failure;
use crate::grpc::{Call, Running, serve_connection};
use crate::health::{self, HealthCalls};
use crate::incoming::Client;
use crate::limits::{METADATA_BYTES_MAX, SHUTDOWN_GRACE};
use crate::rpc;

/// Serves clients until `shutdown` completes, and then until open calls have ended or the grace
/// period is over.
pub async fn serve(
    listener: Listener,
    config: GatewayConfig,
    brokers: Arc<dyn Brokers>,
    shutdown: impl Future<Output = ()> + Send,
) {
    boxed_server(listener, config, brokers, Box::pin(shutdown)).await;
}

/// Neither generic nor `async`, so that the server is compiled once, in this optimised crate.
fn boxed_server(
    listener: Listener,
    config: GatewayConfig,
    brokers: Arc<dyn Brokers>,
    shutdown: BoxFuture<'_, ()>,
) -> BoxFuture<'_, ()> {
    Box::pin(run(listener, config, brokers, shutdown))
}

async fn run(
    mut listener: Listener,
    config: GatewayConfig,
    brokers: Arc<dyn Brokers>,
    mut shutdown: BoxFuture<'_, ()>,
) {
    let (gateway, mut out_of_use) = Gateway::new(config, brokers);
    let health = HealthCalls::new(gateway.stop.subscribe());
    let services = Arc::new(Services { gateway, health });
    let mut connections = JoinSet::new();
    loop {
        let (stream, from) = tokio::select! {
            () = &mut shutdown => break,
            accepted = listener.accept() => accepted,
        };
        while connections.try_join_next().is_some() {}
        connections.spawn(Arc::clone(&services).serve(stream, Client::at(from)));
    }
    info!("the gateway stops");
    services.gateway.stop.send_replace(true);
    drop((listener, services));
    // `None` once the last connection and the last poll have ended.
    if timeout(SHUTDOWN_GRACE, out_of_use.recv()).await.is_err() {
        warn!(grace = ?SHUTDOWN_GRACE, "calls were still open when the gateway stopped");
        // They can still be answered while the rest of the node stops.
        connections.detach_all();
    }
}

/// The available services. Every authority and user agent may call them.
struct Services {
    gateway: Arc<Gateway>,
    health: HealthCalls,
}

impl Services {
    async fn serve(self: Arc<Services>, stream: Accepted, client: Client) {
        let mut stopped = self.gateway.stop.subscribe();
        let close = Notify::new();
        let stop = async {
            tokio::select! {
                biased;
                _ = stopped.wait_for(|stopped| *stopped) => {}
                () = close.notified() => {}
            }
        };
        if let Err(error) =
            serve_connection(stream, |call| self.start(call, &client, &close), stop).await
        {
            debug!(%error, "a connection ended");
        }
    }

    fn start<'a>(&'a self, mut call: Call<'a>, client: &Client, close: &Notify) -> Running<'a> {
        let too_much = too_much_metadata(call.headers());
        match call.route().0 {
            rpc::SERVICE => {
                call.count_in(&self.gateway.config.calls);
                let method = call.route().1;
                let is_new_work = ["Create", "Publish", "Broadcast", "Evaluate"]
                    .iter()
                    .any(|verb| method.starts_with(verb));
                call.memory = Some(
                    self.gateway
                        .config
                        .capacity
                        .memory
                        .reservation(!is_new_work),
                );
                if let Err(error) = self.gateway.brokers.topology().require_primary()
                    && call.route().1 != "Topology"
                {
                    // A TCP proxy chooses the site only for a new connection.
                    close.notify_one();
                    return call.refuse(Failure::from(error).into());
                }
                match too_much {
                    Some(status) => call.refuse(status),
                    None => self.pass_gate(call, client),
                }
            }
            _ if let Some(status) = too_much => call.refuse(status),
            health::SERVICE => self.health.start(call),
            introduction::SERVICE => call.unary(0, |_: Request<()>| ready(self.introduce())),
            _ => call.refuse(Status::unimplemented("The gateway has no such service")),
        }
    }

    fn introduce(&self) -> Result<Response<()>, Status> {
        let own = self.gateway.brokers.introduction(ApiKind::Gateway);
        let text = serde_json::json!(own).to_string();
        let value = text.parse().expect("it is printable ASCII");
        let mut response = Response::new(());
        response
            .metadata_mut()
            .insert(introduction::METADATA, value);
        Ok(response)
    }

    fn pass_gate<'a>(&'a self, call: Call<'a>, client: &Client) -> Running<'a> {
        let Some(gate) = self.gateway.config.gate(|| rpc::rule(call.route().1)) else {
            return self.admit(call, client);
        };
        let client = client.clone();
        Box::pin(async move {
            match gate.await {
                Ok(()) => self.admit(call, &client).await,
                Err(failure) => call.refuse(failure.into()).await,
            }
        })
    }

    /// Starts a call of the gateway service. The health service needs no credentials.
    fn admit<'a>(&'a self, call: Call<'a>, Client(peer): &Client) -> Running<'a> {
        let Some(admission) = &self.gateway.admission else {
            return rpc::start(&self.gateway, Caller::UNCHECKED, call);
        };
        let start = move |admitted: Result<Caller, Failure>, call: Call<'a>| match admitted {
            Ok(caller) => rpc::start(&self.gateway, caller, call),
            Err(failure) => call.refuse(failure.into()),
        };
        let rule = rpc::rule(call.route().1);
        if let Some(admitted) = admission.admit_at_once(call.headers(), peer, rule) {
            return start(admitted, call);
        }
        let peer = Arc::clone(peer);
        Box::pin(async move {
            let admitted = admission.admit(call.headers(), &peer, rule).await;
            start(admitted, call).await
        })
    }
}

/// The status for a call with too much metadata.
fn too_much_metadata(headers: &HeaderMap) -> Option<Status> {
    let bytes: usize = headers
        .iter()
        .map(|(name, value)| name.as_str().len() + value.len() + 32)
        .sum();
    (bytes > METADATA_BYTES_MAX).then(|| {
        Status::resource_exhausted(format!(
            "Expected at most {METADATA_BYTES_MAX} bytes of metadata, but the call has {bytes}"
        ))
    })
}
