#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::pin::pin;
use std::sync::Arc;

use futures::FutureExt as _;
use skep_dispatch::BrokerError;
use skep_partition::{FlowControl, Receiver, inbox};
use skep_protocol::node_message::JobWait;
use skep_protocol::values::{Job, JobBatch};
use skep_protocol::{Command, JobIntent, Key, NodeId, PartitionId, Response};
use skep_transport::Shape;
use tokio::sync::oneshot;
use tokio::time::advance;

use super::*;
use crate::drain::participant;
use crate::drain::wire::Request;
use crate::partition::{Partition, Partitions};
use crate::topology::ClusterView;

const ID: PartitionId = PartitionId(1);
const LEASE: Duration = Duration::from_secs(5);

fn broker() -> (LocalPartitions, Receiver) {
    let shape = Shape {
        cluster_size: 1,
        partitions: 1,
        replication_factor: 1,
        is_recorded: false,
        is_changed: false,
    };
    let view = ClusterView::of_broker(NodeId(0), String::new(), shape, [ID], None);
    let (inbox, receiver) = inbox(FlowControl::default());
    let partitions = Partitions::new(Arc::new(view), vec![Partition::new(ID, inbox)]);
    (
        LocalPartitions::new(
            crate::role::NodeRole::Gateway,
            partitions,
            FlowControl::default(),
        ),
        receiver,
    )
}

fn command() -> Command {
    Command::new(Key(1), JobIntent::Complete, Job::default())
}

/// Executes a command, with `meanwhile` between its submission and its answer.
async fn execute(
    (local, receiver): &(LocalPartitions, Receiver),
    meanwhile: impl Future,
) -> Result<(), BrokerError> {
    let mut executing = pin!(local.execute(ID, command()));
    if let Some(refused) = (&mut executing).now_or_never() {
        return refused.map(drop);
    }
    meanwhile.await;
    while let Some(admitted) = receiver.admission().take() {
        if let skep_partition::admission::Work::Command(_, Some(request)) = admitted.work {
            local.requests.respond(Response {
                request,
                result: Ok(command()),
            });
        }
    }
    executing.await.map(drop)
}

#[tokio::test]
async fn fence_refuses_new_commands_and_answers_earlier_ones() {
    let broker = broker();
    execute(&broker, async { broker.0.raise_fence(Fence::at(2)) })
        .await
        .unwrap();
    broker.0.raise_fence(Fence::lifted(1));
    assert!(matches!(
        execute(&broker, async {}).await,
        Err(BrokerError::NotActive { .. })
    ));
    broker.0.raise_fence(Fence::lifted(2));
    execute(&broker, async {}).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn nothing_is_acknowledged_after_the_lease() {
    let broker = broker();
    broker.0.set_lease(Some(Instant::now() + LEASE));
    assert!(matches!(
        execute(&broker, advance(LEASE)).await,
        Err(BrokerError::ConnectionLost { .. })
    ));
    assert!(matches!(
        execute(&broker, async {}).await,
        Err(BrokerError::NotActive { .. })
    ));
    assert!(!broker.0.admits_waiters(ID));
    broker.0.set_lease(Some(Instant::now() + LEASE));
    execute(&broker, async {}).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn waits_for_jobs_end_with_the_lease() {
    let (local, _receiver) = broker();
    local.set_lease(Some(Instant::now() + LEASE));
    let wanted = JobBatch {
        job_type: "work".into(),
        timeout: 1,
        max_jobs_to_activate: 1,
        fills_secrets: true,
        ..JobBatch::default()
    };
    let wait = JobWait {
        scope: Default::default(),
        wanted,
        only_new: true,
    };
    let (_kept, withdrawal) = oneshot::channel();
    tokio::select! {
        () = local.watch_lease() => unreachable!(),
        ended = timeout(LEASE, local.await_jobs(&wait, true, withdrawal)) => {
            assert!(matches!(ended, Ok(Err(BrokerError::NotActive { .. }))));
        }
    }
    assert_eq!(local.partitions.view.topology().site(), SiteRole::Fenced);
}

#[tokio::test]
async fn exchange_of_fences_keeps_the_pause_of_a_stopping_broker() {
    let (local, _receiver) = broker();
    local.raise_fence(Fence::lifted(2));
    let pause = Request {
        pause: vec![1],
        ..Request::default()
    };
    participant::answer(&local, NodeId(1), false, &pause).await;
    let exchange = <Request as prost::Message>::decode(&b"\x22\x02\x08\x02"[..]).unwrap();
    assert_eq!(exchange.fence, Some(Fence::at(2)));
    let answer = participant::answer(&local, NodeId(1), false, &exchange).await;
    assert_eq!(answer.fence, Some(Fence::lifted(2)));
    assert!(!local.gate.accepts(ID));
}
