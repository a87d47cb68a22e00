//! Asks the other brokers about their relation to the backup store.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use skep_admin::{GetStoreKey, GetWriter, RequestError, WriterStatus};
use skep_backup_service::store::Peers;
use skep_cluster::router::Router;
use skep_protocol::NodeId;

use crate::operations::admin_of;

const TIMEOUT: Duration = Duration::from_secs(1);

/// The other brokers, as the backup service sees them.
pub struct StorePeers(pub Arc<Router>);

impl fmt::Debug for StorePeers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StorePeers")
    }
}

impl StorePeers {
    async fn writer_of(&self, broker: NodeId) -> Result<Option<WriterStatus>, RequestError> {
        match admin_of(&self.0, broker, TIMEOUT).call(GetWriter {}).await {
            Err(RequestError::Unsupported) => Ok(None),
            answer => answer,
        }
    }

    async fn key_of(&self, broker: NodeId) -> Option<String> {
        let admin = admin_of(&self.0, broker, TIMEOUT);
        admin.call(GetStoreKey {}).await.ok()?
    }
}

impl Peers for StorePeers {
    fn writers(&self) -> BoxFuture<'_, Vec<Option<WriterStatus>>> {
        Box::pin(async {
            let brokers = self.0.nodes.brokers().into_iter();
            let answers = join_all(brokers.map(|broker| self.writer_of(broker))).await;
            answers.into_iter().flatten().collect()
        })
    }

    fn connected(&self) -> Vec<u32> {
        self.0.nodes.brokers().iter().map(|node| node.0).collect()
    }

    fn store_keys(&self) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async {
            let brokers = self.0.nodes.brokers().into_iter();
            let keys = join_all(brokers.map(|broker| self.key_of(broker))).await;
            keys.into_iter().flatten().collect()
        })
    }
}
