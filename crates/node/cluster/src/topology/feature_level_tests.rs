//! How the views of three brokers agree on the feature level.

use skep_transport::GATEWAY_MIN;

use super::*;

const SHAPE: Shape = Shape {
    cluster_size: 3,
    partitions: 1,
    replication_factor: 3,
    is_recorded: false,
    is_changed: false,
};
const OLD: FeatureLevel = FeatureLevel::MINIMUM;
const NEW: FeatureLevel = FeatureLevel::LATEST;

fn broker(max: Option<u32>, is_new: bool) -> ClusterView {
    let view = ClusterView::of_broker(NodeId(0), String::new(), SHAPE, [], None);
    view.allow_feature_level(max, is_new);
    view
}

fn status(view: &ClusterView) -> NodeStatus {
    view.own_status().expect("it is a broker")
}

/// The status of a starting broker whose release supports a level, and which allows another.
fn released(supported: u32, allowed: u32) -> NodeStatus {
    NodeStatus {
        features: Some(FeatureStatus {
            supported: FeatureLevel(supported),
            allowed: FeatureLevel(allowed),
            committed: FeatureLevel::UNRECORDED,
            is_new: false,
        }),
        ..NodeStatus::default()
    }
}

fn join(view: &ClusterView, node: u32, status: NodeStatus) {
    view.connected(NodeId(node), String::new(), SHAPE);
    view.heard(NodeId(node), status);
}

#[test]
fn level_rises_only_while_all_brokers_allow_it() {
    let view = broker(None, false);
    join(&view, 1, status(&view));
    assert_eq!(view.target_feature_level(), OLD, "one is unknown");
    for obstacle in [released(5, 5), status(&broker(Some(5), false))] {
        join(&view, 2, obstacle);
        assert_eq!(view.target_feature_level(), OLD);
    }
    view.disconnected(NodeId(1));
    join(&view, 2, status(&view));
    assert_eq!(view.target_feature_level(), OLD, "one is down");
    join(&view, 1, status(&view));
    assert_eq!(view.target_feature_level(), NEW);
    assert_eq!(view.feature_level(), OLD, "it is not committed yet");
}

#[test]
fn majority_of_new_brokers_starts_at_the_latest_level() {
    let view = broker(None, true);
    assert_eq!(view.target_feature_level(), OLD);
    join(&view, 1, status(&broker(None, false)));
    assert_eq!(view.target_feature_level(), OLD, "only a disk was replaced");
    join(&view, 1, status(&view));
    assert_eq!(view.target_feature_level(), NEW);
    join(&view, 2, released(5, 5));
    view.disconnected(NodeId(2));
    assert_eq!(view.target_feature_level(), OLD);
}

#[test]
fn committed_level_spreads_and_excludes_older_brokers() {
    let (raised, view) = (broker(None, false), broker(Some(5), false));
    assert_eq!(view.incompatibility(NodeId(2), &released(5, 5)), None);
    raised.feature_level_applied(NEW);
    assert_eq!(raised.incompatibility(NodeId(2), &status(&view)), None);
    join(&view, 1, status(&raised));
    join(&view, 1, status(&broker(None, true)));
    view.feature_level_applied(OLD);
    assert_eq!(
        (view.feature_level(), view.target_feature_level()),
        (NEW, NEW)
    );
    assert!(view.incompatibility(NodeId(2), &released(5, 5)).is_some());
    let gateway = ClusterView::of_gateway(GATEWAY_MIN);
    join(&gateway, 0, status(&view));
    gateway.disconnected(NodeId(0));
    assert_eq!(gateway.feature_level(), NEW);
}

#[test]
fn broker_that_allows_less_than_the_minimum_is_refused() {
    for view in [broker(None, false), ClusterView::of_gateway(GATEWAY_MIN)] {
        assert_eq!(view.feature_level(), FeatureLevel::MINIMUM);
        for (status, remedy) in [
            (NodeStatus::default(), "Stop all brokers"),
            (released(4, 4), "Stop all brokers"),
            (released(5, 4), "maxFeatureLevel=5"),
        ] {
            let reason = view.incompatibility(NodeId(1), &status).unwrap_or_default();
            assert!(reason.contains(remedy), "{reason}");
        }
        assert_eq!(view.incompatibility(NodeId(1), &released(5, 5)), None);
    }
}

#[test]
fn older_data_is_raised_only_with_brokers_that_allow_it() {
    let view = broker(None, false);
    view.feature_level_applied(FeatureLevel(4));
    let reported = status(&view).features.map(|it| it.committed);
    assert_eq!(reported, Some(FeatureLevel(4)));
    view.connected(NodeId(1), String::new(), SHAPE);
    assert!(!view.may_replicate_with(NodeId(1)));
    view.heard(NodeId(1), released(5, 5));
    assert!(view.may_replicate_with(NodeId(1)));
    assert_eq!(view.target_feature_level(), FeatureLevel::MINIMUM);
}

#[test]
fn with_a_record_only_the_record_raises_the_level() {
    let view = broker(None, false);
    view.set_recorded_level(OLD);
    (1..3).for_each(|node| join(&view, node, status(&view)));
    assert_eq!(
        (view.allowed_level(), view.target_feature_level()),
        (NEW, OLD)
    );
    view.set_recorded_level(NEW);
    assert_eq!(
        (view.feature_level(), view.target_feature_level()),
        (NEW, NEW)
    );
}
