//! Chooses the partition for a command.

use std::sync::atomic::{AtomicU32, Ordering};

use skep_dispatch::Topology;
use skep_protocol::routing::{DEPLOYMENT_PARTITION, message_partition};
use skep_protocol::{Key, PartitionId};

use crate::failure::Failure;

/// A counter that cycles through the partitions.
#[derive(Debug, Default)]
pub struct RoundRobin(AtomicU32);

impl RoundRobin {
    /// Where to start this time.
    pub fn next(&self) -> u32 {
        self.0.fetch_add(1, Ordering::Relaxed)
    }
}

/// Smallest number that can be a mistyped key. Smaller numbers were never meant as keys.
const MISTYPED_KEY_MIN: i64 = 1_000_000_000_000_000;

/// The partition that assigned a key.
///
/// A partition that is missing in the topology may not be known yet, so another attempt is
/// worthwhile. No partition has the number 0: a number with as many digits as a key that points to
/// it is a mistyped key. It goes to the first partition, which answers that the entity does not
/// exist.
pub fn of_key(topology: &Topology, key: i64) -> Result<PartitionId, Failure> {
    let bits = match Key(key).partition() {
        0 if key >= MISTYPED_KEY_MIN => i64::from(DEPLOYMENT_PARTITION.0),
        bits => bits,
    };
    u32::try_from(bits)
        .map(PartitionId)
        .ok()
        .filter(|partition| topology.leader(*partition).is_some())
        .ok_or(Failure::UnknownPartition(bits))
}

/// The partition for messages with this correlation key; `None` while no broker has told over how
/// many partitions messages are spread.
pub fn of_message(
    topology: &Topology,
    correlation_key: &str,
) -> Result<Option<PartitionId>, Failure> {
    match topology.partition_count() {
        0 => Err(Failure::NoTopology),
        2.. if topology.brokers().is_empty() => Ok(None),
        _ => Ok(Some(message_partition(
            correlation_key,
            topology.message_partitions(),
        ))),
    }
}

/// All partitions with a leader, cyclically from the `start`th on.
pub fn led(topology: &Topology, start: u32) -> impl Iterator<Item = PartitionId> {
    led_of_first(topology, topology.partition_count(), start)
}

fn led_of_first(topology: &Topology, count: u32, start: u32) -> impl Iterator<Item = PartitionId> {
    (0..count)
        .map(move |step| PartitionId((start % count + step) % count + 1))
        .filter(|partition| topology.has_leader(*partition))
}

/// The partitions for a command that is not bound to one: the active ones that have a leader or,
/// if none has, the first, whose error then explains why.
pub fn candidates(topology: &Topology, start: u32) -> impl Iterator<Item = PartitionId> {
    let count = topology.active_partitions();
    let nobody_leads = led_of_first(topology, count, 0).next().is_none();
    led_of_first(topology, count, start).chain(nobody_leads.then_some(DEPLOYMENT_PARTITION))
}

#[cfg(test)]
mod tests {
    use skep_protocol::NodeId;

    use super::*;
    use skep_dispatch::{BrokerInfo, Health, PartitionInfo, Role};

    fn topology(partition_count: u32, led: &[u32]) -> Topology {
        let partitions = led
            .iter()
            .map(|partition| PartitionInfo {
                partition: PartitionId(*partition),
                role: Role::Leader,
                health: Health::Healthy,
            })
            .collect();
        let broker = BrokerInfo {
            node: NodeId(0),
            host: "localhost".to_owned(),
            port: 26501,
            version: "8.6.0".to_owned(),
            partitions,
        };
        Topology::new(vec![broker], 1, partition_count, 1)
    }

    fn numbers(partitions: impl Iterator<Item = PartitionId>) -> Vec<u32> {
        partitions.map(PartitionId::get).collect()
    }

    #[test]
    fn partitions_without_a_leader_are_skipped() {
        let topology = topology(4, &[1, 2, 4]);
        assert_eq!(numbers(led(&topology, 0)), [1, 2, 4]);
        assert_eq!(numbers(led(&topology, 2)), [4, 1, 2]);
        assert_eq!(numbers(led(&topology, 3)), [4, 1, 2]);
        assert_eq!(numbers(led(&topology, u32::MAX)), [4, 1, 2]);
    }

    #[test]
    fn messages_stay_on_the_partitions_that_a_cluster_had_before() {
        let grown = topology(3, &[1, 2, 3]).with_message_partitions(2);
        for key in ["a", "k-0", "k-1", "order-123"] {
            let partition = of_message(&grown, key).unwrap();
            assert_eq!(partition, Some(message_partition(key, 2)), "{key}");
        }
        let all = topology(3, &[2]);
        assert_eq!(of_message(&all, "k-0").unwrap(), Some(PartitionId(3)));
        let unknown = Topology::new(Vec::new(), 1, 3, 1);
        assert_eq!(of_message(&unknown, "k-0").unwrap(), None);
    }

    #[test]
    fn added_partitions_are_polled_but_get_no_instances_yet() {
        let growing = topology(4, &[1, 2, 3, 4]).with_active_partitions(2);
        assert_eq!(numbers(candidates(&growing, 3)), [2, 1]);
        assert_eq!(numbers(led(&growing, 3)), [4, 1, 2, 3]);
        let only_new = topology(3, &[3]).with_active_partitions(2);
        assert_eq!(numbers(candidates(&only_new, 2)), [1]);
    }

    #[test]
    fn the_first_partition_is_the_last_resort() {
        assert_eq!(numbers(candidates(&topology(3, &[]), 2)), [1]);
        assert_eq!(numbers(candidates(&topology(3, &[3]), 0)), [3]);
    }

    #[test]
    fn a_mistyped_key_is_asked_of_the_first_partition() {
        let topology = topology(2, &[1, 2]);
        for key in [2_251_799_813_600_004, Key::new(PartitionId(1), 0).0 - 1] {
            assert_eq!(of_key(&topology, key).unwrap(), PartitionId(1), "{key}");
        }
    }

    #[test]
    fn nonsense_keys_belong_to_no_partition() {
        let topology = topology(2, &[1, 2]);
        for key in [0, 1, -1, i64::MIN, i64::MAX, Key::new(PartitionId(3), 1).0] {
            let failure = of_key(&topology, key).unwrap_err();
            assert_eq!(failure.code(), tonic::Code::Unavailable, "{key}");
        }
        let key = Key::new(PartitionId(2), 7).0;
        assert_eq!(of_key(&topology, key).unwrap(), PartitionId(2));
    }
}
