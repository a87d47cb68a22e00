//! The topology that clients see. The gateway answers from its own view, so this never fails.

use skep_dispatch::{BrokerInfo, GATEWAY_VERSION, Health, PartitionInfo, Role};
use tonic::{Request, Status};

use crate::access::Caller;
use crate::commands::Gateway;
use crate::proto::partition::{PartitionBrokerHealth, PartitionBrokerRole};
use crate::proto::{self, TopologyRequest, TopologyResponse};

pub async fn topology(
    gateway: &Gateway,
    _: &Caller,
    _: Request<TopologyRequest>,
) -> Result<TopologyResponse, Status> {
    let topology = gateway.brokers.topology();
    Ok(TopologyResponse {
        brokers: topology.brokers().iter().map(broker).collect(),
        cluster_size: topology.cluster_size() as i32,
        partitions_count: topology.partition_count() as i32,
        replication_factor: topology.replication_factor() as i32,
        cluster_id: gateway.brokers.cluster_id().unwrap_or_default(),
        gateway_version: GATEWAY_VERSION.to_owned(),
    })
}

fn broker(info: &BrokerInfo) -> proto::BrokerInfo {
    proto::BrokerInfo {
        node_id: info.node.0 as i32,
        broker_id: info.node.0.to_string(),
        zone: String::new(),
        host: info.host.clone(),
        port: i32::from(info.port),
        partitions: info.partitions.iter().map(partition).collect(),
        version: info.version.clone(),
    }
}

fn partition(info: &PartitionInfo) -> proto::Partition {
    let role = match info.role {
        Role::Leader => PartitionBrokerRole::Leader,
        Role::Follower => PartitionBrokerRole::Follower,
        Role::Inactive => PartitionBrokerRole::Inactive,
    };
    let health = match info.health {
        Health::Healthy => PartitionBrokerHealth::Healthy,
        Health::Unhealthy => PartitionBrokerHealth::Unhealthy,
        Health::Dead => PartitionBrokerHealth::Dead,
    };
    proto::Partition {
        partition_id: info.partition.0 as i32,
        role: role as i32,
        health: health as i32,
    }
}
