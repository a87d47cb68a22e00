//! Saves a restored or promoted cluster an election timeout. Its preferred leaders request votes as
//! they start, which is before their broker has any connection.

use std::sync::Arc;

use futures::future::join_all;
use skep_config::Distribution;

use crate::router::Router;

/// Repeats each of these requests once, as soon as a quorum is connected.
pub async fn repeat_when_connected(router: Arc<Router>, distribution: Distribution) {
    let view = &router.view;
    let all = router.local.partitions.iter().map(|partition| {
        let replicas = distribution.replicas(partition.id.0);
        let has_quorum = move || {
            let topology = view.topology();
            let connected = topology
                .brokers()
                .iter()
                .filter(|one| replicas.contains(&one.node.0));
            connected.count() > replicas.len() / 2
        };
        async move {
            view.until(has_quorum).await;
            if let Some(raft) = partition.raft.get() {
                raft.repeat_candidacy().await;
            }
        }
    });
    join_all(all).await;
}
