//! Asks the other brokers for their keys of the backup store.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, join_all};
use skep_backup_service::store::Peers;
use skep_cluster::router::Router;
use skep_management::Asked;
use skep_protocol::NodeId;

use crate::operations::{answered, request};

const TIMEOUT: Duration = Duration::from_secs(1);

/// The other brokers, as the backup service sees them.
pub struct StorePeers(pub Arc<Router>);

impl fmt::Debug for StorePeers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("StorePeers")
    }
}

impl StorePeers {
    async fn key_of(&self, broker: NodeId) -> Option<String> {
        let asked = Asked {
            method: "GET".to_owned(),
            target: "/actuator/backupStore/key".to_owned(),
            body: Vec::new(),
        };
        let answer = self.0.nodes.ask(broker, request(asked), TIMEOUT).await;
        let body = answered(broker, answer).ok()?.body;
        let body: serde_json::Value = serde_json::from_slice(&body).ok()?;
        body["key"].as_str().map(str::to_owned)
    }
}

impl Peers for StorePeers {
    fn store_keys(&self) -> BoxFuture<'_, Vec<String>> {
        Box::pin(async {
            let brokers = self.0.nodes.brokers().into_iter();
            let keys = join_all(brokers.map(|broker| self.key_of(broker))).await;
            keys.into_iter().flatten().collect()
        })
    }
}
