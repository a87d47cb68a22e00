//! What clients ask first: the topology, and whether the cluster works.

use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::Value;
use skep_dispatch::{GATEWAY_VERSION, Health, Role};

use crate::asked::{Answer, Asked, Json};
use crate::older::Older;
use crate::problem::Problem;
use crate::shape::{Schemas, answers};

answers! {
    /// The cluster, as this gateway knows it.
    Topology {
        brokers: Vec<Broker>,
        cluster_id: Option<String>,
        /// Number of members. `brokers` may also list running brokers that are none.
        cluster_size: u32,
        partitions_count: u32,
        replication_factor: u32,
        /// The version of the API.
        gateway_version: &'static str,
        last_completed_change_id: String,
    }
    /// A broker with its replicas.
    Broker {
        node_id: u32,
        broker_id: String,
        host: String,
        port: u16,
        partitions: Vec<Partition>,
        version: String,
    }
    /// A replica of a partition.
    Partition {
        partition_id: u32,
        /// `leader`, `follower` or `inactive`.
        role: &'static str,
        /// `healthy`, `unhealthy` or `dead`.
        health: &'static str,
        state: &'static str,
    }
    /// Skep is free software; clients ask for this.
    License {
        valid_license: bool,
        license_type: &'static str,
        is_commercial: bool,
        expires_at: Option<String>,
    }
    /// Settings that clients may need.
    Configuration {
        job_metrics: JobMetrics,
        components: Components,
        deployment: DeploymentSettings,
        authentication: AuthenticationSettings,
        cloud: Cloud,
    }
    /// Statistics of jobs.
    JobMetrics {
        enabled: bool,
        export_interval: &'static str,
        max_worker_name_length: u32,
        max_job_type_length: u32,
        max_tenant_id_length: u32,
        max_unique_keys: u32,
    }
    /// Web applications of the cluster.
    Components { active: Vec<String> }
    /// Limits of deployments.
    DeploymentSettings {
        is_multi_tenancy_enabled: bool,
        /// Largest request in bytes.
        max_request_size: u64,
    }
    /// How users log in.
    AuthenticationSettings { can_logout: bool, is_login_delegated: bool }
    /// There is none.
    Cloud { stage: Option<String> }
}

/// The topology. The gateway answers from its own view, so this never fails.
pub async fn topology(asked: Asked, (): ()) -> Result<Json<Topology>, Problem> {
    let last_completed_change_id = last_change(&asked).await;
    let topology = asked.gateway.brokers.topology();
    Ok(Json(Topology {
        brokers: topology.brokers().iter().map(broker).collect(),
        cluster_id: asked.gateway.brokers.cluster_id(),
        cluster_size: topology.cluster_size(),
        partitions_count: topology.partition_count(),
        replication_factor: topology.replication_factor(),
        gateway_version: GATEWAY_VERSION,
        last_completed_change_id,
    }))
}

/// The id of the last completed purge, for which Camunda Process Test waits; -1 if there is none.
pub async fn last_change(asked: &Asked) -> String {
    let id = match &asked.gateway.config.operations {
        Some(operations) => operations.last_purge().await,
        None => None,
    };
    id.map_or_else(|| "-1".to_owned(), |id| id.to_string())
}

fn broker(info: &skep_dispatch::BrokerInfo) -> Broker {
    Broker {
        node_id: info.node.0,
        broker_id: info.node.0.to_string(),
        host: info.host.clone(),
        port: info.port,
        partitions: info.partitions.iter().map(partition).collect(),
        version: info.version.clone(),
    }
}

/// A replica as the topology has it.
pub fn partition(info: &skep_dispatch::PartitionInfo) -> Partition {
    Partition {
        partition_id: info.partition.0,
        role: match info.role {
            Role::Leader => "leader",
            Role::Follower => "follower",
            Role::Inactive => "inactive",
        },
        health: match info.health {
            Health::Healthy => "healthy",
            Health::Unhealthy => "unhealthy",
            Health::Dead => "dead",
        },
        state: match info.role {
            Role::Leader | Role::Follower => "active",
            Role::Inactive => "unknown",
        },
    }
}

/// Whether a partition has a healthy leader.
pub struct Status(bool);

impl Answer for Status {
    fn describe(_: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        (204, None)
    }

    /// Both answers have no body, which load balancers ignore anyway.
    fn respond(self, _: Option<Older>) -> Response {
        let status = match self.0 {
            true => StatusCode::NO_CONTENT,
            false => StatusCode::SERVICE_UNAVAILABLE,
        };
        status.into_response()
    }
}

/// Whether a partition can take commands.
pub async fn status(asked: Asked, (): ()) -> Result<Status, Problem> {
    let topology = asked.gateway.brokers.topology();
    let mut replicas = topology
        .brokers()
        .iter()
        .flat_map(|broker| &broker.partitions);
    let leads = |one: &skep_dispatch::PartitionInfo| {
        (one.role, one.health) == (Role::Leader, Health::Healthy)
    };
    Ok(Status(replicas.any(leads)))
}

/// The licence.
pub async fn license(_: Asked, (): ()) -> Result<Json<License>, Problem> {
    Ok(Json(License {
        valid_license: false,
        license_type: "unknown",
        is_commercial: false,
        expires_at: None,
    }))
}

/// Settings that clients may need.
pub async fn configuration(asked: Asked, (): ()) -> Result<Json<Configuration>, Problem> {
    Ok(Json(Configuration {
        job_metrics: JobMetrics {
            enabled: false,
            export_interval: "PT5M",
            max_worker_name_length: 100,
            max_job_type_length: 100,
            max_tenant_id_length: 30,
            max_unique_keys: 9500,
        },
        components: Components { active: Vec::new() },
        deployment: DeploymentSettings {
            is_multi_tenancy_enabled: asked.gateway.config.checks.tenants,
            max_request_size: asked.gateway.config.max_message_size as u64,
        },
        authentication: AuthenticationSettings {
            can_logout: false,
            is_login_delegated: false,
        },
        cloud: Cloud { stage: None },
    }))
}
