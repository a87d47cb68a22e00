//! Gives the cluster the listeners of all user tasks that the configuration has.
//!
//! The broker that leads the first partition does so. As long as the state has the same listeners,
//! no command is written.

use std::sync::Arc;
use std::time::Duration;

use skep_cluster::partition::Partition;
use skep_cluster::router::Router;
use skep_config::GlobalListenerConfig;
use skep_engine::tables::global_listeners::are_configured;
use skep_gateway::configure_global_listeners;
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::{GlobalListener, GlobalListenerSource};
use skep_system::shutdown::{requested, unless};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tracing::{info, warn};

/// How long the partition may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
/// Pause before another attempt, such as while brokers are being upgraded.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Does so until the node stops.
pub fn start(
    listeners: &[GlobalListenerConfig],
    router: &Arc<Router>,
    stopped: &watch::Receiver<bool>,
) -> JoinHandle<()> {
    let listeners = Vec::from_iter(listeners.iter().map(value_of));
    let router = Arc::clone(router);
    let configures = async move {
        router
            .local
            .partitions
            .for_each(|one| configure(&router, one, &listeners))
            .await;
    };
    tokio::spawn(unless(requested(stopped.clone()), configures))
}

fn value_of(listener: &GlobalListenerConfig) -> GlobalListener {
    GlobalListener {
        id: listener.id.clone(),
        job_type: listener.job_type.clone(),
        event_types: listener.event_types.clone(),
        retries: listener.retries,
        after_non_global: listener.after_non_global,
        priority: listener.priority,
        source: GlobalListenerSource::Configuration.into(),
        ..GlobalListener::default()
    }
}

/// Configures the cluster whenever this node begins to lead it; ends only if it never can.
async fn configure(router: &Router, replica: Arc<Partition>, listeners: &[GlobalListener]) {
    if replica.id != DEPLOYMENT_PARTITION {
        return;
    }
    loop {
        router.view.until(|| replica.leads()).await;
        let mut told = None;
        while replica.leads() && !has(&replica, listeners).await {
            let sent = configure_global_listeners(router, listeners.to_vec(), ANSWER_TIMEOUT);
            match sent.await {
                Ok(()) => info!(
                    count = listeners.len(),
                    "the listeners of all user tasks are as configured"
                ),
                Err(reason) => {
                    if told.as_ref() != Some(&reason) {
                        warn!(
                            reason,
                            "the listeners of all user tasks are not as configured yet"
                        );
                        told = Some(reason);
                    }
                    tokio::time::sleep(RETRY_INTERVAL).await;
                }
            }
        }
        router.view.until(|| !replica.leads()).await;
    }
}

/// Whether the state has these listeners already, or cannot tell: then the replica stops by itself.
async fn has(replica: &Partition, listeners: &[GlobalListener]) -> bool {
    let listeners = listeners.to_vec();
    let same = replica.inspect(move |replica| are_configured(&replica.state, &listeners));
    same.await.and_then(Result::ok).unwrap_or(true)
}
