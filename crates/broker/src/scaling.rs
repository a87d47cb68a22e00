//! Connects `skep_cluster::scaling` and `skep_cluster::layout` to the parts of this broker.

use std::sync::{Arc, Weak};

use futures::future::BoxFuture;
use skep_admin::orders::Order;
use skep_admin::{Reply, RequestError};
use skep_cluster::layout;
use skep_cluster::scaling::{Host, Scaling, Usage};
use skep_gateway::finish_document_import;
use skep_protocol::PartitionId;
use skep_system::disk::space;
use tokio::task::spawn_blocking;

use crate::broker::request_timeout;
use crate::cluster::{PortRequests, PortSwitch};
use crate::management::ManagedNode;
use crate::management::report::bytes_below;
use crate::replicas::Shared;
use crate::replicas::supervisor::Supervisor;

/// The parts that a change uses.
pub struct BrokerHost {
    shared: Shared,
    supervisor: Arc<Supervisor>,
    port: PortSwitch,
    /// It owns this, hence the weak reference.
    node: Weak<ManagedNode>,
}

/// For a broker whose internal port is bound, or not.
pub fn open(
    shared: &Shared,
    supervisor: &Arc<Supervisor>,
    has_port: bool,
) -> (BrokerHost, PortRequests) {
    let (port, requests) = PortSwitch::new(has_port);
    let host = BrokerHost {
        shared: shared.clone(),
        supervisor: Arc::clone(supervisor),
        port,
        node: Weak::new(),
    };
    (host, requests)
}

impl BrokerHost {
    pub fn into_scaling(self, node: Weak<ManagedNode>) -> Arc<Scaling> {
        let Shared {
            config,
            router,
            membership,
            ..
        } = self.shared.clone();
        Scaling::new(
            &config,
            &router,
            &membership,
            Box::new(BrokerHost { node, ..self }),
        )
    }

    async fn blocking(
        &self,
        ask: impl FnOnce(&Shared) -> Option<String> + Send + 'static,
    ) -> Option<String> {
        let shared = self.shared.clone();
        let asked = spawn_blocking(move || ask(&shared)).await;
        asked.unwrap_or_else(|error| Some(error.to_string()))
    }
}

impl Host for BrokerHost {
    fn obstacle(&self) -> BoxFuture<'_, Option<String>> {
        Box::pin(async {
            let Some(node) = self.node.upgrade() else {
                return Some("The broker is stopping".to_owned());
            };
            if let Err(fenced) = node.site.check_unfenced() {
                return Some(fenced.to_string());
            }
            let report = node.in_place.obey(Order::Report).await.ok()?;
            let restore = report.leads.or(report.part.map(|part| part.id))?;
            Some(format!(
                "The restore {restore} is in progress. Wait for it, or cancel it"
            ))
        })
    }

    fn has_internal_port(&self) -> bool {
        self.port.is_open()
    }

    fn prepare_for_peers(&self) -> BoxFuture<'_, Reply<()>> {
        Box::pin(async {
            let (config, router) = (&self.shared.config, &self.shared.router);
            let documents = config.gateway.as_ref().and_then(|it| it.documents.as_ref());
            if let Some(directory) = documents.filter(|it| it.starts_with(&config.data.directory)) {
                let importing =
                    finish_document_import(directory, router.clone(), request_timeout(config));
                importing.await.map_err(RequestError::Conflict)?;
            }
            self.port.open().await.map_err(RequestError::Conflict)
        })
    }

    fn usage(&self) -> BoxFuture<'_, Usage> {
        let shared = self.shared.clone();
        let measure = move || {
            let local = &shared.router.local;
            let sizes = local.partitions.iter().filter_map(|one| {
                let files = [
                    shared.data.partition(one.id.0),
                    shared.data.chunks(one.id.0),
                ];
                let state = files
                    .iter()
                    .map(|it| bytes_below(it).ok())
                    .sum::<Option<u64>>()?;
                let index = local.indexes.get().map_or(0, |all| all.bytes(one.id));
                Some((one.id.0, state + index))
            });
            let free = space(shared.data.path()).ok().map(|it| it.free);
            Usage {
                free_bytes: free.map(|it| it.saturating_sub(shared.config.data.free_space_bytes)),
                partition_bytes: sizes.collect(),
            }
        };
        Box::pin(async { spawn_blocking(measure).await.unwrap_or_default() })
    }

    fn has_replica(&self, partition: PartitionId) -> bool {
        self.shared.router.local.partitions.get(partition).is_some()
            || self.shared.data.listed_partitions().contains(&partition.0)
    }

    fn has_replicas(&self) -> bool {
        self.shared.router.local.partitions.iter().len() > 0
            || !self.shared.data.listed_partitions().is_empty()
    }

    fn join_obstacle(&self, partition: PartitionId) -> BoxFuture<'_, Option<String>> {
        Box::pin(self.blocking(move |shared| {
            let local = &shared.router.local;
            let index = local
                .indexes
                .get()
                .and_then(|it| it.join_obstacle(partition));
            let exporters = shared.exporters.join_obstacle(partition);
            index
                .or(exporters)
                .or_else(|| local.journals.join_obstacle(partition))
        }))
    }

    fn leave_obstacle(&self, partition: PartitionId) -> BoxFuture<'_, Option<String>> {
        Box::pin(self.blocking(move |shared| shared.exporters.leave_obstacle(partition)))
    }

    fn force_voters(&self, partition: PartitionId, voters: Vec<u32>) -> BoxFuture<'_, ()> {
        // A task completes the restart even if the broker stops meanwhile.
        let supervisor = Arc::clone(&self.supervisor);
        let forcing = tokio::spawn(async move { supervisor.force_voters(partition, voters).await });
        Box::pin(async { drop(forcing.await) })
    }
}

/// Puts each new layout into effect, and tells it to the other nodes. Never ends.
pub async fn follow_layout(shared: Shared) {
    let (config, router) = (&shared.config, &shared.router);
    let following = async {
        while router.nodes.ownership().is_some() {
            let layout = layout::next(config, router).await;
            let store = shared.exporters.store();
            store.inspect(|it| it.set_cluster_size(layout.size()));
            config.cluster.set_layout(layout);
            router.view.changed.notify_waiters();
        }
    };
    tokio::join!(following, layout::announce(router));
}
