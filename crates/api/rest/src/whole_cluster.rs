//! Status and topology below `/cluster/v2`, where Camunda aggregates over physical tenants. Skep
//! has exactly one.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::Value;
use skep_dispatch::{GATEWAY_VERSION, Health, Role};
use skep_protocol::FeatureLevel;

use crate::asked::{Answer, Asked, Json};
use crate::cluster::{Partition, last_change, partition};
use crate::older::Older;
use crate::problem::Problem;
use crate::shape::{Schemas, answers};

/// The only physical tenant.
pub const PHYSICAL_TENANT: &str = "default";

const DOWN: &str = "DOWN";

answers! {
    /// The health of the cluster.
    ClusterStatus {
        /// `HEALTHY` if every partition has a leader and all its replicas, `DOWN` if none has a
        /// leader, otherwise `DEGRADED`.
        status: &'static str,
    }
    /// Whether the last upgrade is complete.
    UpgradeStatus {
        /// `MIGRATED` at the highest feature level of this release, `MIGRATION_IN_PROGRESS` below
        /// it, `UNKNOWN` while no partition has a leader.
        status: &'static str,
    }
    /// The cluster, as this gateway knows it.
    ClusterTopology {
        brokers: Vec<ClusterBroker>,
        cluster_id: Option<String>,
        cluster_size: u32,
        gateway_version: &'static str,
        physical_tenants: Vec<PhysicalTenant>,
    }
    /// A broker.
    ClusterBroker {
        broker_id: String,
        host: String,
        port: u16,
        version: String,
    }
    /// The partitions of a physical tenant.
    PhysicalTenant {
        physical_tenant_id: &'static str,
        partitions_count: u32,
        replication_factor: u32,
        last_completed_change_id: String,
        brokers: Vec<PhysicalTenantBroker>,
    }
    /// The replicas of a broker.
    PhysicalTenantBroker {
        broker_id: String,
        partitions: Vec<Partition>,
    }
}

impl Answer for ClusterStatus {
    fn describe(schemas: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        Json::<Self>::describe(schemas)
    }

    fn respond(self, older: Option<Older>) -> Response {
        let code = match self.status {
            DOWN => StatusCode::SERVICE_UNAVAILABLE,
            _ => StatusCode::OK,
        };
        (code, Json(self).respond(older)).into_response()
    }
}

/// Gets the health of the cluster.
pub async fn status(asked: Asked, (): ()) -> Result<ClusterStatus, Problem> {
    let topology = asked.gateway.brokers.topology();
    let known = topology.brokers().iter();
    let members = known.filter(|one| topology.members().contains(&one.node.0));
    let replicas = members.flat_map(|one| &one.partitions);
    let healthy =
        replicas.filter(|one| one.health == Health::Healthy && one.role != Role::Inactive);
    let is_complete = |id: u32| {
        let mut own = healthy.clone().filter(|one| one.partition.0 == id);
        own.clone().count() >= topology.replication_factor() as usize
            && own.any(|one| one.role == Role::Leader)
    };
    let status = match healthy.clone().any(|one| one.role == Role::Leader) {
        true if (1..=topology.partition_count()).all(is_complete) => "HEALTHY",
        true => "DEGRADED",
        false => DOWN,
    };
    Ok(ClusterStatus { status })
}

/// Gets the upgrade status.
pub async fn upgrade(asked: Asked, (): ()) -> Result<Json<UpgradeStatus>, Problem> {
    let operations = asked.gateway.config.operations.as_ref();
    let status = match operations.and_then(|operations| operations.feature_level()) {
        Some(level) if level >= FeatureLevel::LATEST => "MIGRATED",
        Some(_) => "MIGRATION_IN_PROGRESS",
        None => "UNKNOWN",
    };
    Ok(Json(UpgradeStatus { status }))
}

/// Gets the topology.
pub async fn topology(asked: Asked, (): ()) -> Result<Json<ClusterTopology>, Problem> {
    let last_completed_change_id = last_change(&asked).await;
    let topology = asked.gateway.brokers.topology();
    let brokers = topology.brokers().iter().map(|one| ClusterBroker {
        broker_id: one.node.0.to_string(),
        host: one.host.clone(),
        port: one.port,
        version: one.version.clone(),
    });
    let replicas = topology.brokers().iter().map(|one| PhysicalTenantBroker {
        broker_id: one.node.0.to_string(),
        partitions: one.partitions.iter().map(partition).collect(),
    });
    Ok(Json(ClusterTopology {
        brokers: brokers.collect(),
        cluster_id: asked.gateway.brokers.cluster_id(),
        cluster_size: topology.cluster_size(),
        gateway_version: GATEWAY_VERSION,
        physical_tenants: vec![PhysicalTenant {
            physical_tenant_id: PHYSICAL_TENANT,
            partitions_count: topology.partition_count(),
            replication_factor: topology.replication_factor(),
            last_completed_change_id,
            brokers: replicas.collect(),
        }],
    }))
}
