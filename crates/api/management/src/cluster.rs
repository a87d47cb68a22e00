//! The state of the cluster, and returning each leadership to its preferred broker.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use skep_admin::exporters::Directives;
use skep_admin::scaling::ClusterState;
use skep_admin::{
    Admin, GetClusterRecord, GetClusterState, GetExporterDirectives, GetPurgeStatus, Rebalance,
    Reply,
};

use crate::changes::Changes;
use crate::responses::{no_content, ok};
use crate::views::{self, ClusterView};

/// `GET /actuator/cluster`.
pub async fn cluster(State(admin): State<Arc<dyn Admin>>) -> Response {
    ok(async { describe(&*admin, state(&*admin).await?).await }.await)
}

/// The layout and its changes.
pub async fn state(admin: &dyn Admin) -> Reply<ClusterState> {
    admin.call(GetClusterState {}).await
}

/// The directives for exporters, if the broker has any to tell.
pub async fn directives(admin: &dyn Admin) -> Directives {
    admin
        .call(GetExporterDirectives {})
        .await
        .unwrap_or_default()
}

/// A state with the exporters, and with the changes of all kinds.
pub async fn describe(admin: &dyn Admin, state: ClusterState) -> Reply<ClusterView> {
    let directives = &directives(admin).await;
    let view = views::cluster(&state, directives);
    // The members are known even while a partition has no leader.
    let purges = admin.call(GetPurgeStatus {}).await.unwrap_or_default();
    let changes = Changes {
        state: &state,
        directives,
        purges: purges.unwrap_or_default(),
    };
    let pending_change = changes.running().next();
    Ok(ClusterView {
        last_change: changes.last(),
        pending_change,
        ..view
    })
}

/// `GET /actuator/cluster/record`: a broker's copy of the cluster record.
pub async fn record(State(admin): State<Arc<dyn Admin>>) -> Response {
    ok(admin.call(GetClusterRecord {}).await)
}

/// `POST /actuator/rebalance`: answers 204 once each partition is led by its preferred broker.
pub async fn rebalance(State(admin): State<Arc<dyn Admin>>) -> Response {
    no_content(admin.call(Rebalance {}).await)
}
