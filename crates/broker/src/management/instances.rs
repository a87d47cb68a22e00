//! Connects the restore of individual instances to this broker's store and router.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use serde_json::Value;
use skep_admin::instances::Restoration;
use skep_admin::{Reply, StartInstanceRestoration};
use skep_config::BrokerConfig;
use skep_gateway::RestorationClient;
use skep_query::Entity;
use skep_recovery::instances::{Cluster, Jobs, Limits, Refusal, Restorer, Submission, Submitted};
use skep_recovery::past::PastError;

use crate::management::ManagedNode;

/// The restorations of this broker.
pub struct Restorations {
    /// Its jobs.
    pub jobs: Jobs,
    config: Arc<BrokerConfig>,
    time_limit: Duration,
}

impl Restorations {
    /// `time_limit` applies to each command and search of a job.
    pub fn new(config: &BrokerConfig, time_limit: Duration) -> Restorations {
        Restorations {
            jobs: Jobs::new(time_limit),
            config: Arc::new(config.clone()),
            time_limit,
        }
    }
}

/// Starts a job.
pub async fn start(node: &ManagedNode, request: StartInstanceRestoration) -> Reply<Restoration> {
    let Restorations {
        jobs,
        config,
        time_limit,
    } = &node.restorations;
    let client = RestorationClient::new(
        node.router.clone(),
        node.router.clone(),
        *time_limit,
        request.requester.clone(),
    );
    let restorer = Restorer {
        store: Arc::clone(node.store()?),
        rights: client.rights(),
        cluster: Arc::new(OwnCluster(client)),
        config: Arc::clone(config),
        limits: Limits::BROKER,
    };
    let id = jobs.start(restorer, request.selection, request.requester.clone())?;
    jobs.get(&id, request.requester.as_ref()).await
}

struct OwnCluster(RestorationClient);

fn refusal((status, detail): (u16, String)) -> Refusal {
    Refusal { status, detail }
}

impl Cluster for OwnCluster {
    fn search(&self, entity: Entity, query: Value) -> BoxFuture<'_, Result<Value, PastError>> {
        Box::pin(async move {
            let page = self.0.search(entity, query.to_string().as_bytes()).await;
            serde_json::from_str(&page.map_err(refusal)?)
                .map_err(|error| PastError::Rejected(error.to_string()))
        })
    }

    fn submit(&self, sent: Submission) -> BoxFuture<'_, Result<Submitted, PastError>> {
        Box::pin(async move {
            let version = if sent.is_version_2 { 2 } else { 1 };
            let answer = self.0.submit(
                (sent.key, sent.tenant),
                sent.content,
                version,
                sent.is_dry_run,
            );
            Ok(answer.await.map_err(refusal))
        })
    }
}
