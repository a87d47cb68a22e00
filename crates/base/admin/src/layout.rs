//! The layout of a cluster: its brokers, the placement of replicas, and the routing of requests.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{ClusterBroker, ClusterPartition};

/// Larger clusters have not been tested. Node ids are below this number.
pub const BROKERS_MAX: u32 = 64;
/// Each replica has its own threads; more partitions are better served by another cluster.
pub const PARTITIONS_MAX: u32 = 128;

/// One version of the layout.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Layout {
    /// 0 for the layout with which the cluster was configured. It rises with each step of a change.
    pub version: u64,
    /// The node ids of the members.
    pub brokers: BTreeSet<u32>,
    /// The number of replicas that plans give each partition.
    pub replication_factor: u32,
    /// The voters of each partition, the preferred leader first. It includes a partition that is
    /// being bootstrapped, which `routing` does not count yet.
    pub placement: BTreeMap<u32, Vec<u32>>,
    /// The replica that is catching up.
    pub learner: Option<Learner>,
    /// How requests are spread over the partitions.
    pub routing: Routing,
}

/// A replica that does not vote yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Learner {
    /// Its partition.
    pub partition: u32,
    /// Its broker.
    pub broker: u32,
}

/// How requests are spread over the partitions.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Routing {
    /// The number of partitions.
    pub partition_count: u32,
    /// How many of them have all definitions, and receive new instances.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub active_partitions: u32,
    /// How many of them receive messages. A change leaves this number alone.
    pub message_partitions: u32,
}

/// A record without these numbers is written back as it was read.
pub(crate) fn is_zero<T: Default + PartialEq>(number: &T) -> bool {
    *number == T::default()
}

impl Layout {
    /// The numbers of brokers, partitions and replicas.
    pub fn numbers(&self) -> [u32; 3] {
        [self.size(), self.partition_count(), self.replication_factor]
    }

    /// A configured layout: the brokers `0..size`, and the replicas of each partition from 1 on.
    pub fn configured(size: u32, replication_factor: u32, replicas: Vec<Vec<u32>>) -> Layout {
        let count = replicas.len() as u32;
        Layout {
            version: 0,
            brokers: (0..size).collect(),
            replication_factor,
            placement: (1..).zip(replicas).collect(),
            learner: None,
            routing: Routing {
                partition_count: count,
                active_partitions: count,
                message_partitions: count,
            },
        }
    }

    /// Zeebe's distribution: each partition has its replicas on consecutive brokers, and starts one
    /// broker after the previous partition.
    pub fn round_robin(partitions: u32, size: u32, replication_factor: u32) -> Layout {
        let replicas = |partition: u32| {
            let node = |step: u32| (partition + step) % size;
            (0..replication_factor).map(node).collect()
        };
        let all = (0..partitions).map(replicas).collect();
        Layout::configured(size, replication_factor, all)
    }

    /// The number of brokers.
    pub fn size(&self) -> u32 {
        self.brokers.len() as u32
    }

    /// The number of partitions.
    pub fn partition_count(&self) -> u32 {
        self.routing.partition_count
    }

    /// The voters of a partition, the preferred leader first; none if it does not exist.
    pub fn replicas(&self, partition: u32) -> &[u32] {
        self.placement.get(&partition).map_or(&[], Vec::as_slice)
    }

    /// The voters of a partition, and then its learner.
    pub fn replicas_with_learner(&self, partition: u32) -> Vec<u32> {
        let learner = self.learner.filter(|it| it.partition == partition);
        let voters = self.replicas(partition).iter().copied();
        voters.chain(learner.map(|it| it.broker)).collect()
    }

    /// Whether a broker is a voter of a partition.
    pub fn keeps(&self, broker: u32, partition: u32) -> bool {
        self.replicas(partition).contains(&broker)
    }

    /// The partitions of which a broker has a voter or a learner.
    pub fn partitions_of(&self, broker: u32) -> BTreeSet<u32> {
        let learner = self.learner.filter(|it| it.broker == broker);
        let all = self.placement.keys().copied();
        all.filter(|partition| self.keeps(broker, *partition))
            .chain(learner.map(|it| it.partition))
            .collect()
    }

    /// This layout for data that has no change in progress: that of a restore or a standby.
    #[must_use]
    pub fn settled(mut self) -> Layout {
        let count = self.routing.partition_count;
        self.placement.retain(|partition, _| *partition <= count);
        self.routing.active_partitions = count;
        self.learner = None;
        self
    }

    /// The settled layout with at least `count` partitions. The new ones go round robin, so brokers
    /// that add them in different steps agree, also on the version.
    #[must_use]
    pub fn with_partitions(self, count: u32) -> Layout {
        let mut layout = self.settled();
        for partition in layout.partition_count() + 1..=count {
            let brokers = layout.brokers.iter().copied().cycle();
            let replicas = brokers.skip(partition as usize - 1);
            let wanted = layout.replication_factor.min(layout.size()) as usize;
            let replicas = replicas.take(wanted).collect();
            layout.placement.insert(partition, replicas);
            layout.routing.partition_count = partition;
            layout.version += 1;
        }
        layout.settled()
    }

    /// The brokers with their voters, as in Zeebe's `/actuator/cluster`.
    pub fn describe(&self) -> Vec<ClusterBroker> {
        let of = |broker: &u32| {
            let kept = self.placement.iter().filter_map(|(id, replicas)| {
                let place = replicas.iter().position(|replica| replica == broker)?;
                Some(ClusterPartition {
                    id: *id,
                    state: "ACTIVE".to_owned(),
                    priority: (replicas.len() - place) as u32,
                })
            });
            ClusterBroker {
                id: *broker,
                state: "ACTIVE".to_owned(),
                partitions: kept.collect(),
            }
        };
        self.brokers.iter().map(of).collect()
    }
}
