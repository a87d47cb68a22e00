//! Connects the restore of individual instances to this broker's store and router.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use prost::Message;
use serde_json::Value;
use skep_admin::diverged::Divergence;
use skep_admin::instances::{Requester, Restoration};
use skep_admin::{ListDiverged, Reply, RequestError, StartInstanceRestoration, StartRewindPreview};
use skep_blob::BlobRef;
use skep_cluster::batch_operations::rewinds;
use skep_cluster::router::Router;
use skep_config::BrokerConfig;
use skep_protocol::node_message::SiteRole;
use skep_protocol::values::BatchOperationCreation;
use skep_query::Entity;
use skep_recovery::diverged::Divergences;
use skep_recovery::instances::{Cluster, Jobs, Limits, Refusal, Restorer, Submission, Submitted};
use skep_recovery::past::PastError;
use skep_rest::RestorationClient;

use crate::management::ManagedNode;

/// The restorations of this broker.
pub struct Restorations {
    /// Its jobs.
    pub jobs: Jobs,
    divergences: Divergences,
    config: Arc<BrokerConfig>,
    time_limit: Duration,
}

impl Restorations {
    /// `time_limit` applies to each command and search of a job.
    pub fn new(config: &BrokerConfig, time_limit: Duration) -> Restorations {
        Restorations {
            jobs: Jobs::new(time_limit),
            divergences: Divergences::default(),
            config: Arc::new(config.clone()),
            time_limit,
        }
    }

    /// Lists the work of a side timeline.
    pub async fn diverged(
        &self,
        store: &BlobRef,
        router: &Arc<Router>,
        request: ListDiverged,
    ) -> Reply<Divergence> {
        let ListDiverged { query, requester } = request;
        let restorer = self.restorer(store, router, requester.clone());
        let is_current = router.view.topology().site() != SiteRole::Fenced;
        self.divergences
            .list(restorer, query, requester, is_current)
            .await
    }

    fn restorer(
        &self,
        store: &BlobRef,
        router: &Arc<Router>,
        requester: Option<Requester>,
    ) -> Restorer {
        let client =
            RestorationClient::new(router.clone(), router.clone(), self.time_limit, requester);
        Restorer {
            store: Arc::clone(store),
            rights: client.rights(),
            cluster: Arc::new(OwnCluster(client)),
            config: Arc::clone(&self.config),
            limits: Limits::BROKER,
        }
    }
}

/// Starts a job.
pub async fn start(node: &ManagedNode, request: StartInstanceRestoration) -> Reply<Restoration> {
    let (restorations, jobs) = (&node.restorations, &node.restorations.jobs);
    let restorer = restorations.restorer(node.store()?, &node.router, request.requester.clone());
    let id = jobs.start(restorer, request.selection, request.requester.clone())?;
    jobs.get(&id, request.requester.as_ref()).await
}

impl ManagedNode {
    /// Reads the continuous backup for rewinds.
    pub fn archive(&self) -> Reply<Restorer> {
        let restorations = &self.restorations;
        match self.store() {
            Ok(store) if restorations.config.backup.continuous.is_some() => {
                Ok(restorations.restorer(store, &self.router, None))
            }
            _ => Err(RequestError::Invalid(
                "A rewind reads the past from the continuous backup, but this cluster has none. It needs a backup store, and data.backup.continuous must not be false".to_owned(),
            )),
        }
    }
}

/// Starts the preview of a rewind.
pub async fn preview_rewind(node: &ManagedNode, request: StartRewindPreview) -> Reply<Restoration> {
    let (restorer, router) = (node.archive()?, Arc::clone(&node.router));
    let creation = BatchOperationCreation::decode(&*request.operation);
    let mut creation = creation.map_err(|error| RequestError::Invalid(error.to_string()))?;
    creation.entity_filter = request.filter;
    let (jobs, owner) = (
        &node.restorations.jobs,
        (router.own, request.requester.clone()),
    );
    let work = async move { rewinds::preview(&router, &restorer, creation).await };
    let id = jobs.start_rewind_preview(owner, work)?;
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
            let answer = self.0.submit(
                (sent.key, sent.tenant),
                sent.content,
                sent.version,
                sent.is_dry_run,
            );
            Ok(answer.await.map_err(refusal))
        })
    }
}
