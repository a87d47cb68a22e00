//! The topology that follows from status messages.

use std::sync::Barrier;

use super::*;

fn shape(partitions: u32) -> Shape {
    Shape {
        cluster_size: 3,
        partitions,
        replication_factor: 3,
        is_recorded: false,
        is_changed: false,
    }
}

fn view(partitions: u32) -> ClusterView {
    let ids = (1..=partitions).map(PartitionId);
    ClusterView::of_broker(NodeId(0), "here".to_owned(), shape(partitions), ids, None)
}

fn replica(partition: u32, role: ReplicaRole, epoch: u64) -> ReplicaStatus {
    ReplicaStatus {
        partition: PartitionId(partition),
        role,
        epoch: Epoch(epoch),
    }
}

fn says(view: &ClusterView, node: u32, replicas: Vec<ReplicaStatus>) {
    let status = NodeStatus {
        replicas,
        ..NodeStatus::default()
    };
    view.heard(NodeId(node), status);
}

#[test]
fn concurrent_leader_changes_are_all_visible_in_the_topology() {
    const PARTITIONS: u32 = 64;
    for _ in 0..300 {
        let view = view(PARTITIONS);
        let together = Barrier::new(PARTITIONS as usize);
        std::thread::scope(|scope| {
            for partition in 1..=PARTITIONS {
                let (view, together) = (&view, &together);
                scope.spawn(move || {
                    together.wait();
                    view.set_replica(replica(partition, ReplicaRole::Leader, 1));
                });
            }
        });
        let topology = view.topology();
        for id in (1..=PARTITIONS).map(PartitionId) {
            assert!(topology.has_leader(id), "{topology:?}");
        }
    }
}

#[test]
fn later_epoch_decides_between_two_reported_leaders() {
    let view = view(1);
    view.set_replica(replica(1, ReplicaRole::Leader, 3));
    assert_eq!(view.leader(PartitionId(1)), Some(NodeId(0)));
    view.connected(NodeId(1), "one:1".to_owned(), shape(1));
    let mut news = view.announcements();
    says(&view, 1, vec![replica(1, ReplicaRole::Leader, 4)]);
    assert_eq!(view.leader(PartitionId(1)), Some(NodeId(1)));
    let roles: Vec<Role> = view
        .topology()
        .brokers()
        .iter()
        .map(|broker| broker.partitions[0].role)
        .collect();
    assert_eq!(roles, [Role::Follower, Role::Leader]);
    let heard = news.try_recv().map(|jobs| jobs.job_type);
    assert_eq!(heard, Ok(None), "a new leader may have jobs of any type");
}

#[test]
fn replica_reports_count_only_while_their_node_is_connected() {
    let view = view(2);
    says(&view, 1, vec![replica(1, ReplicaRole::Leader, 1)]);
    assert_eq!(view.leader(PartitionId(1)), None, "it is not connected");
    view.connected(NodeId(1), "one:1".to_owned(), shape(2));
    says(&view, 1, vec![replica(1, ReplicaRole::Leader, 1)]);
    assert_eq!(view.leader(PartitionId(1)), Some(NodeId(1)));
    assert_eq!(view.own_status().map(|own| own.addresses.len()), Some(1));
    view.disconnected(NodeId(1));
    assert_eq!(view.leader(PartitionId(1)), None);
    assert_eq!(view.topology().brokers().len(), 1);
}

#[test]
fn number_of_remembered_refused_nodes_is_limited() {
    let view = view(1);
    for number in 0..10_000 {
        view.refused(NodeId(number), "it is of another cluster");
    }
    assert_eq!(view.problems().len(), REFUSED_PEERS_MAX);
    view.refused(NodeId(0), "it was not restored");
    assert_eq!(view.problems()[0], "it was not restored");
    view.connected(NodeId(0), "zero:1".to_owned(), shape(1));
    assert_eq!(view.problems().len(), REFUSED_PEERS_MAX - 1);
}

#[test]
fn layout_of_a_former_cluster_does_not_route_messages() {
    let view = view(5);
    view.set_layout(&Layout::round_robin(1, 3, 3).with_partitions(5), true);
    assert_eq!(view.topology().message_partitions(), 1);
    view.set_layout(&Layout::round_robin(5, 3, 3), true);
    assert_eq!(view.topology().message_partitions(), 5);
    view.connected(NodeId(1), "one:1".to_owned(), shape(5));
    view.heard(
        NodeId(1),
        NodeStatus {
            message_partitions: 1,
            ..NodeStatus::default()
        },
    );
    assert_eq!(view.topology().message_partitions(), 5);
}
