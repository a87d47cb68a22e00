//! Asks the other brokers about their relation to the backup store.

use std::fmt;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use skep_admin::{GetStoreKey, GetWriter, RequestError, WriterStatus};
use skep_backup_service::store::{ClusterView, OwnedStore, Peers, StoreKey};
use skep_cluster::membership::Membership;
use skep_cluster::router::Router;
use skep_data_dir::EmptyStart;
use skep_protocol::{NodeId, PartitionId};

use crate::operations::admin_of;

const TIMEOUT: Duration = Duration::from_secs(1);

/// The other brokers, as the backup service sees them.
struct StorePeers {
    router: Arc<Router>,
    /// Weak, since it has the store.
    membership: Weak<Membership>,
}

impl fmt::Debug for StorePeers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StorePeers")
    }
}

impl StorePeers {
    async fn writer_of(&self, broker: NodeId) -> Result<Option<WriterStatus>, RequestError> {
        let admin = admin_of(&self.router, broker, TIMEOUT);
        admin.call(GetWriter {}).await
    }

    async fn key_of(&self, broker: NodeId) -> Option<StoreKey> {
        let admin = admin_of(&self.router, broker, TIMEOUT);
        Some(StoreKey::parse(&admin.call(GetStoreKey {}).await.ok()??))
    }
}

impl Peers for StorePeers {
    fn writers(&self) -> BoxFuture<'_, Vec<Option<WriterStatus>>> {
        Box::pin(async {
            let brokers = self.router.nodes.brokers().into_iter();
            let answers = join_all(brokers.map(|broker| self.writer_of(broker))).await;
            answers.into_iter().flatten().collect()
        })
    }

    fn view(&self) -> ClusterView {
        let Router { nodes, view, .. } = &*self.router;
        let (record, led) = (
            self.router
                .local
                .role
                .record()
                .and_then(|it| it.record())
                .unwrap_or_default(),
            view.led(),
        );
        let ownership = self.router.local.role.ownership();
        ClusterView {
            is_unchecked: ownership.is_some_and(|it| it.empty_start() == EmptyStart::Unchecked),
            connected: nodes.brokers().iter().map(|node| node.0).collect(),
            is_member: self
                .membership
                .upgrade()
                .is_some_and(|it| it.knows_layout() && it.is_member()),
            leads: led.iter().any(|id| view.leads(PartitionId(*id))),
            has_leaders: led.len() as u32 >= view.topology().partition_count(),
            timeline: record.timeline.map(|it| it.id),
            ownership: record.ownership,
        }
    }

    fn store_keys(&self) -> BoxFuture<'_, Vec<StoreKey>> {
        Box::pin(async {
            let brokers = self.router.nodes.brokers().into_iter();
            let keys = join_all(brokers.map(|broker| self.key_of(broker))).await;
            keys.into_iter().flatten().collect()
        })
    }
}

/// Lets the store's guard see the cluster.
pub fn connect(store: &OwnedStore, router: &Arc<Router>, membership: &Arc<Membership>) {
    store.meet_others(Arc::new(StorePeers {
        router: Arc::clone(router),
        membership: Arc::downgrade(membership),
    }));
}
