//! The parts of this broker that a change uses.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use skep_admin::{Reply, RequestError};
use skep_cluster::scaling::{self, Usage};
use skep_data_dir::bytes_below;
use skep_gateway::{finish_document_import, scale_up};
use skep_protocol::PartitionId;
use skep_system::disk::space;
use tokio::task::spawn_blocking;

use super::parts::Parts;
use super::port::{PortRequests, PortSwitch};
use super::supervisor::Supervisor;

/// The broker, as a change needs it.
pub struct Host {
    pub(super) parts: Parts,
    supervisor: Arc<Supervisor>,
    port: PortSwitch,
    request_timeout: Duration,
}

impl Host {
    /// For a broker whose internal port is bound, or not.
    pub fn new(
        supervisor: &Arc<Supervisor>,
        has_port: bool,
        request_timeout: Duration,
    ) -> (Host, PortRequests) {
        let (port, requests) = PortSwitch::new(has_port);
        let host = Host {
            parts: supervisor.parts.clone(),
            supervisor: Arc::clone(supervisor),
            port,
            request_timeout,
        };
        (host, requests)
    }

    async fn blocking(
        &self,
        ask: impl FnOnce(&Parts) -> Option<String> + Send + 'static,
    ) -> Option<String> {
        let parts = self.parts.clone();
        let asked = spawn_blocking(move || ask(&parts)).await;
        asked.unwrap_or_else(|error| Some(error.to_string()))
    }
}

impl scaling::Host for Host {
    fn prepare_for_peers(&self) -> BoxFuture<'_, Reply<()>> {
        Box::pin(async move {
            let (config, router) = (&self.parts.config, &self.parts.router);
            let documents = config.gateway.as_ref().and_then(|it| it.documents.as_ref());
            if let Some(directory) = documents.filter(|it| it.starts_with(&config.data.directory)) {
                let importing =
                    finish_document_import(directory, router.clone(), self.request_timeout);
                importing.await.map_err(RequestError::Conflict)?;
            }
            self.port.open().await.map_err(RequestError::Conflict)
        })
    }

    fn usage(&self) -> BoxFuture<'_, Usage> {
        Box::pin(async move {
            let Parts {
                config,
                data,
                router,
                ..
            } = self.parts.clone();
            let measure = move || {
                let local = &router.local;
                let sizes = local.partitions.iter().map(|one| {
                    let state = bytes_below(&data.partition(one.id.0))
                        + bytes_below(&data.chunks(one.id.0));
                    let index = local.role.indexes().map_or(0, |all| all.bytes(one.id));
                    (one.id.0, state + index)
                });
                let free = space(data.path()).ok().map(|it| it.free);
                Usage {
                    free_bytes: free.map(|it| it.saturating_sub(config.data.free_space_bytes)),
                    partition_bytes: sizes.collect(),
                }
            };
            spawn_blocking(measure).await.unwrap_or_default()
        })
    }

    fn has_replica(&self, partition: PartitionId) -> bool {
        self.parts.router.local.partitions.get(partition).is_some()
            || self.parts.data.listed_partitions().contains(&partition.0)
    }

    fn has_replicas(&self) -> bool {
        self.parts.router.local.partitions.iter().len() > 0
            || !self.parts.data.listed_partitions().is_empty()
    }

    fn join_obstacle(&self, partition: PartitionId) -> BoxFuture<'_, Option<String>> {
        Box::pin(async move {
            self.blocking(move |parts| {
                let local = &parts.router.local;
                let index = local
                    .role
                    .indexes()
                    .and_then(|it| it.join_obstacle(partition));
                let exporters = parts.exporters.join_obstacle(partition);
                index
                    .or(exporters)
                    .or_else(|| local.journals.join_obstacle(partition))
            })
            .await
        })
    }

    fn leave_obstacle(&self, partition: PartitionId) -> BoxFuture<'_, Option<String>> {
        Box::pin(async move {
            self.blocking(move |parts| parts.exporters.leave_obstacle(partition))
                .await
        })
    }

    fn force_voters(&self, partition: PartitionId, voters: Vec<u32>) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            // A task completes the restart even if the broker stops meanwhile.
            let supervisor = Arc::clone(&self.supervisor);
            let forcing =
                tokio::spawn(async move { supervisor.force_voters(partition, voters).await });
            drop(forcing.await);
        })
    }

    fn has_port(&self) -> bool {
        self.port.is_open()
    }

    fn grow(&self, count: u32) -> BoxFuture<'_, Reply<bool>> {
        Box::pin(async move { scale_up(&*self.parts.router, count).await })
    }
}
