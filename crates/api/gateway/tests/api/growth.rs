//! A cluster whose number of partitions rises.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use skep_dispatch::{BrokerError, Role};
use skep_gateway::GatewayConfig;
use skep_protocol::{
    ClusterVariableIntent, Key, PartitionId, ProcessInstanceCreationIntent, Rejection,
    RejectionType, ScaleIntent, values,
};

use crate::support::rest::Rest;
use crate::support::{Fake, echo, event, topology};

/// Creates instances, and returns the partitions that were asked.
async fn create(rest: &Rest, count: usize) -> Vec<u32> {
    let intent = ProcessInstanceCreationIntent::Create;
    let before = rest.brokers.seen_of(intent).len();
    for _ in 0..count {
        let body = r#"{"processDefinitionId":"p"}"#;
        let answer = rest.call("POST", "/v2/process-instances", body).await;
        assert_eq!(answer.status, 200, "{}", answer.detail());
    }
    let seen = rest.brokers.seen_of(intent);
    let mut asked = Vec::from_iter(seen[before..].iter().map(|(partition, _)| partition.0));
    asked.sort_unstable();
    asked
}

#[tokio::test]
async fn instances_go_to_active_partitions_that_take_them() {
    let brokers = Fake::new(1, |partition, command| match partition {
        PartitionId(3) => Err(BrokerError::PartitionLeaderMismatch { partition }),
        _ => echo(command),
    });
    let rest = Rest::start(brokers).await;
    let grown = topology(3, &[1, 2, 3], Role::Leader);
    rest.brokers
        .set_topology(grown.clone().with_active_partitions(1));
    assert_eq!(create(&rest, 3).await, [1, 1, 1]);
    rest.brokers.set_topology(grown);
    assert_eq!(create(&rest, 3).await, [1, 1, 2, 3]);
}

#[tokio::test]
async fn a_change_that_is_held_back_is_sent_again() {
    let attempts = AtomicU32::new(0);
    let brokers = Fake::new(1, move |_, command| {
        match attempts.fetch_add(1, Ordering::Relaxed) {
            0 => Ok(Err(Rejection::new(RejectionType::ResourceExhausted, ""))),
            _ => echo(command),
        }
    });
    let config = GatewayConfig {
        request_timeout: Duration::from_secs(60),
        ..GatewayConfig::default()
    };
    let rest = Rest::start_with(brokers, config).await;
    let body = r#"{"name":"a","value":1}"#;
    let answer = rest
        .call("POST", "/v2/cluster-variables/global", body)
        .await;
    assert_eq!(answer.status, 200, "{}", answer.detail());
    assert_eq!(rest.brokers.seen_of(ClusterVariableIntent::Create).len(), 2);
}

#[tokio::test]
async fn a_growth_is_complete_when_partition_1_says_so() {
    for (intent, expected) in [
        (ScaleIntent::ScalingUp, false),
        (ScaleIntent::ScaledUp, true),
    ] {
        let answer = move |_, _: &_| event(Key::NONE.0, intent, values::Scale::default());
        let brokers = Fake::new(2, answer);
        assert_eq!(
            skep_gateway::scale_up(&*brokers, 2).await.unwrap(),
            expected
        );
        assert_eq!(brokers.seen_of(ScaleIntent::ScaleUp)[0].0, PartitionId(1));
    }
}
