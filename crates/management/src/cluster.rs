//! The configured distribution of replicas, and returning each leadership to its preferred broker.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use serde_json::json;
use skep_admin::{
    Admin, GetCluster, GetClusterRecord, GetExporterDirectives, GetPurgeStatus, Rebalance,
};

use crate::responses::{no_content, ok};
use crate::{exporters, purge};

/// `GET /actuator/cluster`: the members of the cluster. They do not change while it runs, so the
/// version is always 1.
pub async fn cluster(State(admin): State<Arc<dyn Admin>>) -> Response {
    let brokers = admin.call(GetCluster {}).await;
    // The members are known even while a partition has no leader.
    let purges = admin.call(GetPurgeStatus {}).await.unwrap_or_default();
    let directives = admin
        .call(GetExporterDirectives {})
        .await
        .unwrap_or_default();
    ok(brokers.map(|brokers| {
        let brokers = exporters::topology(&brokers, &directives);
        let mut cluster = json!({"version": 1, "brokers": brokers});
        for (name, change) in purge::recent(purges, &directives) {
            cluster[name] = change;
        }
        cluster
    }))
}

/// `GET /actuator/cluster/record`: a broker's copy of the cluster record.
pub async fn record(State(admin): State<Arc<dyn Admin>>) -> Response {
    ok(admin.call(GetClusterRecord {}).await)
}

/// `POST /actuator/rebalance`: answers 204 once each partition is led by its preferred broker.
pub async fn rebalance(State(admin): State<Arc<dyn Admin>>) -> Response {
    no_content(admin.call(Rebalance {}).await)
}
